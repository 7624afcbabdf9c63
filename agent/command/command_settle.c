/* SPDX-License-Identifier: MIT */
/* `promenade settle`: run by a unit after the boot of an upgrade (kube/upgrade/settle.h). */
#include <stdio.h>

#include "base/fs.h"
#include "command/service.h"
#include "kube/upgrade/settle.h"
#include "steps/kube/member_version.h"

/* The files are put back here, because the next boot may not be a netboot. */
static int go_back(
	struct service *service, const struct upgrade_record *record, struct err *err)
{
	TRY(upgrade_go_back(&service->node.env, record, err));
	TRY(upgrade_forget_policies(&service->node.env, err));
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
		IGNORE_RESULT(
			err_set(&why, E_VERIFY, "the boot ended before it was written"));
	else if (settle_await_node(&node->env, &node->role, record, &why) == 0)
		why = (struct err)ERR_INIT;
	record->state = why.code ? UPGRADE_FAILED : UPGRADE_PROVEN;
	(void)str_copy(record->reason, sizeof(record->reason), why.text);
	return upgrade_write(&node->env, record, err);
}

static int finish(struct service *service, struct upgrade_record *record, struct err *err)
{
	struct node *node = &service->node;
	struct strlist kept CLEANUP(strlist_done) = STRLIST_INIT;
	const struct env *env = &node->env;
	int rc = 1;

	TRY(fs_remove_tree(env->sys, env->target_fd, UPGRADE_DIR, err));
	TRY(fs_remove(env->sys, env->target_fd, VERSION_ROLE_PATH, err));
	if (*record->to.etcd)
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
	if (record.state == UPGRADE_FAILED && fs_exists(env->target_fd, UPGRADE_FILES))
		return go_back(service, &record, err);
	return record.state == UPGRADE_PROVEN ? finish(service, &record, err) : 0;
}

int command_settle(const struct options *options)
{
	return service_run(options, "settle", settle);
}
