/* SPDX-License-Identifier: MIT */
/* `promenade settle`: run by a unit after the boot of an upgrade (member/upgrade/settle.h). */
#include <string.h>

#include "base/fs.h"
#include "command/command_update.h"
#include "command/service.h"
#include "member/upgrade/member_version.h"
#include "member/upgrade/settle.h"
#include "record/record.h"

/* The files are put back here, because the next boot may not be a netboot. Where /usr is
 * read-only, only a netboot can do it. The boot in which the upgrade has failed ends with a
 * reboot, however often this is killed, and no later one does. */
static int go_back(
	struct service *service, const struct upgrade_record *record, struct err *err)
{
	const struct env *env = &service->node.env;
	int rc = upgrade_go_back(env, record, err);

	if (rc == 0)
		rc = upgrade_forget_policies(env, err);
	if (strcmp(record->boot, service->journal.boot_id) != 0)
		return rc < 0 ? err_wrap(err, "boot from the network to go back") : 0;
	if (rc < 0)
		service_tell(
			service, REPORT_WARN, "%s; a netboot does the rest", err->text);
	service_tell(service, REPORT_FAIL,
		"the upgrade to %s has failed, and the machine reboots into the version that it had: %s; a role that is changed is tried again",
		record->to.kubernetes, record->reason);
	return service_reboot(service, err);
}

static int judge(struct service *service, struct upgrade_record *record, struct err *err)
{
	struct node *node = &service->node;
	struct err why = ERR_INIT;

	if (record->state == UPGRADE_BEGUN)
		IGNORE_RESULT(err_set(&why, E_VERIFY,
			"the boot ended before the upgrade was complete"));
	else if (settle_await_node(&node->env, &node->role, record, &why) == 0)
		why = (struct err)ERR_INIT;
	record->state = why.code ? UPGRADE_FAILED : UPGRADE_PROVEN;
	(void)str_copy(record->reason, sizeof(record->reason), why.text);
	(void)str_copy(record->boot, sizeof(record->boot), service->journal.boot_id);
	return upgrade_write(&node->env, record, err);
}

static int finish(struct service *service, struct upgrade_record *record, struct err *err)
{
	struct node *node = &service->node;
	struct strlist kept CLEANUP(strlist_done) = STRLIST_INIT;
	const struct env *env = &node->env;
	int rc = 1;

	TRY(fs_remove_tree(env->sys, env->target_fd, RECORD_UPGRADE_COPY, err));
	/* A later boot may have brought a role that the machine does not have yet. */
	if (node->role.cluster.version &&
		strcmp(node->role.cluster.version, record->to.kubernetes) == 0)
		TRY(fs_remove(env->sys, env->target_fd, RECORD_ROLE_OF_VERSION, err));
	if (node->role.cluster.role != ROLE_NODE_WORKER)
		rc = settle_cluster(&node->env, &node->role, record, &kept, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < kept.count; i++)
		service_tell(service, REPORT_WARN, "%s", kept.items[i]);
	service_tell(service, REPORT_SUCCESS, "this machine is on Kubernetes %s%s",
		record->to.kubernetes,
		rc ? ""
		   : ", as all control planes and the add-ons are: workers may follow");
	record->state = UPGRADE_NONE;
	return upgrade_write(env, record, err);
}

static int settle(
	struct service *service, const struct options *options UNUSED, struct err *err)
{
	const struct env *env = &service->node.env;
	struct upgrade_record record;

	TRY(upgrade_read(env, &record, err));
	if (record.state == UPGRADE_BEGUN || record.state == UPGRADE_TRIAL)
		TRY(judge(service, &record, err));
	if (record.state == UPGRADE_FAILED &&
		(fs_exists(env->target_fd, UPGRADE_FILES) ||
			strcmp(record.boot, service->journal.boot_id) == 0))
		return go_back(service, &record, err);
	if (record.state == UPGRADE_FAILED) {
		(void)err_set(err, E_VERIFY,
			"this machine went back from Kubernetes %s: %s",
			record.to.kubernetes, record.reason);
		service_tell_fallback(service, err->text);
	}
	TRY(update_settle(service, &record, err));
	if (record.state == UPGRADE_NONE &&
		service->node.role.cluster.role != ROLE_NODE_WORKER &&
		settle_find_rest(&service->node.env, &record, err) < 0)
		return err->code;
	return record.state == UPGRADE_PROVEN ? finish(service, &record, err) : 0;
}

int command_settle(const struct options *options)
{
	return service_run(options, "settle", settle);
}
