/* SPDX-License-Identifier: MIT */
/* `promenade certificates`: lists the node's certificates, or renews those of a control plane. */
#include <string.h>
#include <time.h>

#include "command/command.h"
#include "command/command_parts.h"
#include "command/service.h"
#include "kube/pki/pki_expiry.h"
#include "member/control/control_plane_join.h"
#include "member/running/rotation.h"
#include "record/record.h"
#include "steps/expiry_report.h"

static int rotate(struct service *service, bool is_forced, struct strlist *changes,
	struct strlist *warnings, struct err *err)
{
	struct node *node = &service->node;
	struct buf record CLEANUP(buf_done) = BUF_INIT;
	char address[64];
	const struct control_plane_config config = {.env = &node->env,
		.facts = &node->facts,
		.role = &node->role,
		.address = address,
		.now = (int64_t)time(NULL),
		.renews_all = is_forced};
	int rc = join_record_read(&node->env, &record, err);

	if (rc == 1)
		return err_set(err, E_USAGE,
			"this machine is not a control plane; kubelet renews its own certificate");
	TRY(rc);
	record_value(&record, "address", address, sizeof(address));
	rc = control_plane_can_renew(&config, err);
	/* With an external CA there is nothing to say until a certificate is about to expire. */
	if (rc == -E_TRUST && !is_forced && !expiry_is_urgent(&node->env))
		rc = 0;
	return rc < 0 ? rc : rotation_run(&config, changes, warnings, err);
}

static int run_renewal(
	struct service *service, const struct options *options, struct err *err)
{
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist warnings CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf done CLEANUP(buf_done) = BUF_INIT;
	const bool is_forced = strcmp(options->role, "renew") == 0;
	int rc = rotate(service, is_forced, &changes, &warnings, err);

	buf_add_list(&done, &changes, ", ");
	if (done.len)
		service_tell(service, REPORT_SUCCESS, "%s", done.bytes);
	else if (is_forced && rc == 0)
		service_tell(service, REPORT_SUCCESS,
			"nothing was renewed, because no new certificate would expire later than the current one");
	expiry_warn(&service->node.env, &warnings);
	for (size_t i = 0; i < warnings.count; i++)
		service_tell(service, REPORT_WARN, "%s", warnings.items[i]);
	expiry_report(&service->node.env, service->report);
	return rc;
}

/* The exit status of `etcd watch` is about etcd and its backups, so a failure is only reported. */
static int run_watch(
	struct service *service, const struct options *options, struct err *err)
{
	if (run_renewal(service, options, err) < 0)
		service_tell(service, REPORT_FAIL, "%s", err->text);
	return 0;
}

int command_certificates_watch(const struct options *options, struct err *err)
{
	return service_run(options, "certificates", run_watch, err);
}

int command_certificates(const struct options *options, struct err *err)
{
	struct buf out CLEANUP(buf_done) = BUF_INIT;
	struct env env CLEANUP(env_done) = {.run_fd = -1, .target_fd = -1};
	const int64_t now = (int64_t)time(NULL);
	char text[EXPIRY_TEXT_SIZE];
	struct pki_expiries list;

	if (options->role && strcmp(options->role, "renew") == 0)
		return service_run(options, "certificates", run_renewal, err);
	if (options->role)
		return err_set(
			err, E_USAGE, "'certificates' takes no argument but: renew");
	TRY(command_open_root(&env, options->root, err));
	pki_expiries_read(env.target_fd, &list);
	if (!list.count)
		return err_set(err, E_NOT_FOUND,
			"'/etc/kubernetes' has no certificates: this machine is not in a cluster");
	for (size_t i = 0; i < list.count; i++)
		buf_printf(
			&out, "%s\n", expiry_describe(&list.items[i], NULL, now, text));
	return command_print(&out, err);
}
