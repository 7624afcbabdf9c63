/* SPDX-License-Identifier: MIT */
/* `promenade settle`: run by a unit after an upgrade (member/upgrade/settle.h). */
#include <string.h>

#include "command/command_update.h"
#include "command/service.h"
#include "command/os/settle_os.h"
#include "member/live/rollout.h"
#include "member/upgrade/settle.h"
#include "record/record.h"

/* The files are put back here, because the next boot may not be a netboot. Where /usr is
 * read-only, only a netboot can do it. */
static int go_back(struct service *service, const struct upgrade_record *record,
	bool reboots, struct err *err)
{
	const struct env *env = &service->node.env;
	int rc = upgrade_go_back(env, record, err);

	if (rc == 0)
		rc = upgrade_forget_policies(env, err);
	if (!reboots)
		return rc < 0 ? err_wrap(err, "netboot the machine to roll back") : 0;
	if (rc < 0)
		service_tell(
			service, REPORT_WARN, "%s; a netboot does the rest", err->text);
	if (upgrade_is_of_settings(record))
		service_tell(service, REPORT_FAIL,
			"the node does not work with its new settings, and reboots with the previous ones: %s",
			record->reason);
	else
		service_tell(service, REPORT_FAIL,
			"the upgrade to %s has failed, and the machine reboots into its previous version: %s; it tries again when its configuration changes",
			record->to.kubernetes, record->reason);
	return service_reboot(service, err);
}

/* They have been waiting for the control planes, which no change of the lock shows. */
static void wake_workers(struct node *node, const char *version)
{
	struct turn turn CLEANUP(turn_done) = {.env = &node->env, .role = &node->role};
	struct err ignored = ERR_INIT; /* they also poll */

	if (node->role.cluster.update.on_change && turn_open(&turn, &ignored) == 0)
		IGNORE_RESULT(rollout_wake(&turn, version, &ignored));
}

static int finish(struct service *service, struct upgrade_record *record, struct err *err)
{
	struct node *node = &service->node;
	struct strlist kept CLEANUP(strlist_done) = STRLIST_INIT;
	const struct env *env = &node->env;
	int rc = 1;

	TRY(env_remove_tree(env, RECORD_UPGRADE_COPY, err));
	/* A later boot may have brought a role that the machine does not have yet. */
	if (node->role.cluster.version &&
		strcmp(node->role.cluster.version, record->to.kubernetes) == 0)
		TRY(env_remove(env, RECORD_ROLE_OF_VERSION, err));
	if (node->role.cluster.role != ROLE_NODE_WORKER &&
		!upgrade_is_of_settings(record))
		rc = settle_cluster(&node->env, &node->role, record, &kept, err);
	if (rc < 0)
		return rc;
	if (rc == 0)
		wake_workers(node, record->to.kubernetes);
	for (size_t i = 0; i < kept.count; i++)
		service_tell(service, REPORT_WARN, "%s", kept.items[i]);
	service_tell(service, REPORT_SUCCESS, "this machine is on Kubernetes %s%s",
		record->to.kubernetes,
		upgrade_is_of_settings(record) ? ", and works with its new settings"
		: rc                           ? ""
		     : ", as all control planes and the add-ons are: workers may follow");
	record->state = UPGRADE_NONE;
	return upgrade_write(env, record, err);
}

static int settle(
	struct service *service, const struct options *options UNUSED, struct err *err)
{
	struct survey survey CLEANUP(survey_done) = {.facts.moment = UPGRADE_AT_SETTLE};
	struct upgrade_record *record = &survey.records.upgrade;
	const struct role *role = &service->node.role;
	struct env *env = &service->node.env;
	struct upgrade_next next;
	int rc;

	TRY(survey_read(env, role, &service->node.role_text, &survey, err));
	rc = settle_os(service, &survey, err);
	if (rc != 0)
		return rc < 0 ? rc : 0;
	next = survey_decide(env, &survey, role);
	if (next.action == NEXT_RECORD_VERDICT) {
		record->state = next.state;
		(void)str_copy(record->reason, sizeof(record->reason), next.why.text);
		(void)str_copy(record->boot, sizeof(record->boot), survey.facts.boot);
		TRY(upgrade_write(env, record, err));
		next = survey_decide(env, &survey, role);
	}
	if (next.action == NEXT_ROLL_BACK)
		return go_back(service, record, next.reboots, err);
	if (next.state == UPGRADE_FAILED) {
		(void)err_set(err, E_VERIFY, "this machine rolled back from %s: %s",
			upgrade_is_of_settings(record)
				? "its new settings"
				: PATH("Kubernetes %s", record->to.kubernetes),
			record->reason);
		service_tell_fallback(service, err->text);
	}
	if (record->state == UPGRADE_PROVEN)
		service_tend_agreement(service);
	TRY(turn_read(env, &survey.records.lock, err));
	if (survey_decide(env, &survey, role).action == NEXT_END_LOCK)
		TRY(update_settle(service, &survey, err));
	if (record->state == UPGRADE_NONE && role->cluster.role != ROLE_NODE_WORKER &&
		settle_find_rest(env, record, err) < 0)
		return err->code;
	return survey_decide(env, &survey, role).action == NEXT_FINISH
		       ? finish(service, record, err)
		       : 0;
}

int command_settle(const struct options *options, struct err *err)
{
	return service_run(options, "settle", settle, err);
}
