/* SPDX-License-Identifier: MIT */
/* `promenade self-host`, run by a timer and before kubelet starts (member/running/self_host.h), and
 * `promenade ready`, run by keepalived. */
#include <string.h>

#include "base/log.h"
#include "command/command_parts.h"
#include "command/service.h"
#include "member/running/self_host.h"

static int prepare(
	struct service *service, const struct options *options UNUSED, struct err *err)
{
	return self_host_prepare(&service->node.env, err);
}

/* Only changes are reported: this runs twice a minute, also while the servers start. */
static int tend(
	struct service *service, const struct options *options UNUSED, struct err *err)
{
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist warnings CLEANUP(strlist_done) = STRLIST_INIT;
	struct node *node = &service->node;
	int rc;

	if (!node->role.cluster.self_hosted)
		return err_set(
			err, E_USAGE, "the accepted role has no cluster.selfHosted");
	rc = self_host_tend(&node->env, &node->role, &changes, &warnings, err);
	for (size_t i = 0; i < changes.count; i++)
		service_tell(service, REPORT_SUCCESS, "%s", changes.items[i]);
	for (size_t i = 0; i < warnings.count; i++)
		service_tell(service, REPORT_WARN, "%s", warnings.items[i]);
	if (rc < 0)
		log_event(LOG_LEVEL_WARN, service->step, "warn",
			"%s; the timer tries again", err->text);
	return 0;
}

int command_ready(const struct options *options, struct err *err)
{
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};

	TRY(command_open_root(&env, options->root, err));
	return self_host_ask_ready(&env, COMPONENT_API_SERVER, err);
}

int command_self_host(const struct options *options, struct err *err)
{
	if (!options->role)
		return service_run(options, "self-host", tend, err);
	if (strcmp(options->role, "prepare") == 0 && !options->key)
		return service_run(options, "self-host", prepare, err);
	return err_set(err, E_USAGE, "'self-host' takes no word but: prepare");
}
