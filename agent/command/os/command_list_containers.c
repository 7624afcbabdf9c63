/* SPDX-License-Identifier: MIT */
/* `promenade list-containers`, which the node OS runs during a shutdown, before it stops the pods. */
#include "command/command.h"

#include "base/log.h"
#include "command/node.h"
#include "command/service.h"
#include "member/upgrade/drain.h"
#include "member/upgrade/turn.h"

/* The longest grace period. A UPS may be what has pressed the power button. */
#define GRACE_MAX_S 120U

static int list_containers(
	struct service *service, const struct options *options UNUSED, struct err *err)
{
	struct node *node = &service->node;
	struct turn turn CLEANUP(turn_done) = {
		&node->env, &node->role, .http = &node->http.config};
	struct drain_target target = {
		&node->env, .name = node->role.name, .seconds = GRACE_MAX_S};

	TRY(drain_write_stop_script(&node->env, err));
	TRY(turn_open(&turn, err));
	target.api = turn.client.api;
	return drain_write_stop_list(&target, err);
}

/* A failure is not reported, because the script then asks the container runtime. */
static int try_listing(
	struct service *service, const struct options *options, struct err *err)
{
	if (list_containers(service, options, err) < 0)
		log_event(LOG_LEVEL_WARN, service->step, "warn",
			"the pods stop without their preStop hooks: %s", err->text);
	return 0;
}

int command_list_containers(const struct options *options, struct err *err)
{
	return service_run(options, "shutdown", try_listing, err);
}
