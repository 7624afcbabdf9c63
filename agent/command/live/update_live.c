/* SPDX-License-Identifier: MIT */
#include "command/live/update_live.h"

#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "command/command_etcd.h"
#include "formats/json.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "kube/assets/manifests.h"
#include "member/live/addresses.h"
#include "member/upgrade/update_source.h"
#include "member/upgrade/upgrade.h"
#include "steps/ops.h"
#include "units/units.h"

#define REVISION_PATH "run/promenade/update-revision"

/* How long a machine must work before it releases the lock. The first machine of a change takes twice as long. */
#define APPLY_STABLE_MS 5000U
#define RESTART_STABLE_MS 7000U
#define UNWATCHED_STABLE_MS 20000U /* where no probation follows */
/* After that, a unit that exits still rolls the machine back, and stops the rollout. */
#define PROBATION_LOOKS 12
#define PROBATION_PAUSE_MS 5000U

void update_tell_revision(struct service *service, const char *revision)
{
	const struct env *env = &service->node.env;

	if (fs_line_is(env->run_fd, REVISION_PATH, revision))
		return;
	report_finish(service->report, "revision", REPORT_SUCCESS, revision);
	/* Without the file it is told again. */
	IGNORE_RESULT(env_write_run(env, REVISION_PATH, BUF_OF(revision), 0644, NULL));
}

static int revoke_keys(const struct live_update *update, struct err *err)
{
	struct env *env = update->live->env;

	if (!ssh_keys_are_revoked(env, update->role))
		return 0;
	TRY(update_source_raise_serial(env, update->role, err));
	TRY(live_write_keys(update->live, update->role, err));
	service_tell(update->service, REPORT_SUCCESS, "an SSH key has been removed");
	return 0;
}

int update_apply_urgent(const struct live_update *update)
{
	struct strlist changes CLEANUP(strlist_done) = STRLIST_INIT;
	struct service *service = update->service;
	struct node *node = &service->node;
	struct err err = ERR_INIT;
	int rc = 0;

	if (addresses_add_offered(&node->env, &node->role, update->role, &changes, &err) <
		0)
		log_event(LOG_LEVEL_WARN, service->step, "warn", "%s", err.text);
	for (size_t i = 0; i < changes.count; i++)
		log_event(
			LOG_LEVEL_NOTICE, service->step, "done", "%s", changes.items[i]);
	if (!update->role->cluster.update.on_change)
		return 0;
	if (revoke_keys(update, &err) < 0)
		service_tell_fallback(
			service, PATH("a removed SSH key still works: %s", err.text));
	rc = update_source_follow_policy(&node->env, &node->facts, update->role, &err);
	if (rc < 0) {
		log_event(LOG_LEVEL_WARN, "policy", "warn", "the policy stays: %s",
			err.text);
		report_finish(service->report, "policy", REPORT_WARN,
			PATH("the machine keeps its policy: %s", err.text));
	}
	return rc > 0;
}

static struct str_path describe(const struct role_change *change)
{
	struct str_path text = {""};

	for (size_t i = 0; i < change->keys.count; i++)
		str_add_item(text.text, 200, "%s", change->keys.items[i]);
	return *text.text ? text : str_path("the role");
}

/* reason is NULL unless the change is to blame. The machine keeps the lock in either case, so that no other one follows. */
static int roll_back(const struct live_update *update, struct health *health,
	const char *reason, struct err *err)
{
	const bool has_lost_api = health->failed == HEALTH_API;
	struct live *live = update->live;
	struct turn *turn = update->turn;
	struct err why = ERR_INIT;

	TRY(live_blame(live, reason, err));
	update_tell_revision(update->service, REPORT_REVISION_UNKNOWN);
	/* This fails if the change has broken the API, and is repeated below. */
	if (reason)
		IGNORE_RESULT(turn_stop_others(turn, &why));
	json_done(&health->units);
	if (live_undo(live, health, err) < 0)
		return err_wrap(err, "roll back the live change");
	if (health_await(health,
		    turn->role->cluster.timeouts.ready * (live->pods ? 3 : 1), 0,
		    &why) < 0) {
		log_event(LOG_LEVEL_WARN, "update", "warn", "after the rollback: %s",
			why.text);
		if (has_lost_api && health->failed == HEALTH_API &&
			!live_is_exhausted(live))
			reason = NULL;
	}
	*turn->note.role = '\0';
	if (reason) {
		TRY(upgrade_digest(live->offer.bytes.bytes, live->offer.bytes.len,
			turn->note.role, err));
		IGNORE_RESULT(turn_stop_others(turn, &why));
	}
	TRY(turn_write(turn, TURN_KEPT, err));
	/* Otherwise the end of the turn uncordons the node. */
	IGNORE_RESULT(drain_undo(turn->client.api, turn->role->name, &why));
	if (!reason)
		TRY(live_forget_trial(live->env, err));
	return env_remove(live->env, RECORD_LIVE, err);
}

/* A static pod has no unit that could show a failure, and the rollback of a drain's change needs the drained node. An upgrade
 * is final once its copy is gone. */
static bool has_probation(const struct live *live)
{
	return !live->pods && live->change.cost != COST_DRAIN && !live->change.upgrade;
}

/* A new role ends the probation early. */
static int serve_probation(
	const struct live_update *update, struct health *health, struct err *err)
{
	for (int i = 0;
		update->wait && has_probation(update->live) && i < PROBATION_LOOKS; i++) {
		const bool has_news = rollout_await(update->live->env, update->turn->role,
			update->wait, PROBATION_PAUSE_MS);

		/* systemctl also fails during a shutdown. */
		if (health_check_units(health, err) == -E_VERIFY)
			return err->code;
		if (has_news)
			break;
	}
	return 0;
}

/* The next attempt ends the turn if this fails. */
static void release(const struct live_update *update, bool is_healthy)
{
	struct turn *turn = update->turn;
	struct err why = ERR_INIT;

	if (is_healthy && rollout_pass(turn, update->live->change.id, &why) < 0)
		log_event(LOG_LEVEL_WARN, "update", "warn", "%s, ignoring", why.text);
	if (turn_end(turn, TURN_NONE, &why) < 0)
		log_event(LOG_LEVEL_WARN, "update", "warn", "%s", why.text);
	service_tell(update->service, REPORT_SUCCESS, "applied %s without a reboot",
		describe(&update->live->change).text);
	update_tell_revision(update->service, update->revision);
}

int update_try_live(const struct live_update *update, bool is_first, struct err *err)
{
	struct health health CLEANUP(health_done) = {.turn = update->turn};
	struct live *live = update->live;
	const unsigned int stable_ms = live->change.cost == COST_APPLY ? APPLY_STABLE_MS
				       : has_probation(live) || live->change.upgrade
					       ? RESTART_STABLE_MS
					       : UNWATCHED_STABLE_MS;
	struct err why = ERR_INIT;
	int rc = 0;

	health_begin(&health);
	TRY(live_forget_trial(live->env, err));
	TRY(live_store(live, err));
	service_tell(update->service, REPORT_SUCCESS, "applying %s",
		describe(&live->change).text);
	rc = live_apply(live, &health, &why);
	if (rc == 0)
		rc = health_await(&health, update->role->cluster.timeouts.ready,
			is_first ? 2 * stable_ms : stable_ms, &why);
	if (rc >= 0) {
		TRY(live_prove(live, err));
		/* This may restart the API server again, which would fail the next machine's trial. */
		if (live->pods)
			service_tend_agreement(update->service);
		release(update, rc > 0);
		rc = serve_probation(update, &health, &why);
	}
	if (rc == 0)
		return live_accept(live, err);
	log_event(LOG_LEVEL_ERROR, "update", "failed", "the change is rolled back: %s",
		why.text);
	if (err_class(rc) == ERR_CLASS_RETRY && !live_is_exhausted(live))
		return roll_back(update, &health, NULL, err);
	return roll_back(update, &health, why.text, err);
}

int update_make_room(const struct live_update *update, const struct drain_target *target,
	struct err *err)
{
	struct role_change *change = &update->live->change;

	if (update->live->pods >> COMPONENT_ETCD & 1 ||
		(update->live->pods && change->upgrade)) {
		TRY(turn_check_etcd(update->turn, err));
		TRY(etcd_have_backup(update->service, ETCD_RECENT_BACKUP_S, err));
	}
	if (!target->seconds || !strlist_has(&change->units, EFFECT_KUBELET))
		return 0;
	if (change->cost != COST_DRAIN) {
		const int rc = drain_find_misfit(target, err);

		if (rc <= 0)
			return rc;
	}
	return drain_node(target, err) < 0 ? err->code : 1;
}

void update_start_settle(struct service *service)
{
	struct env *env = &service->node.env;
	struct upgrade_record record;
	struct err err = ERR_INIT;

	if (upgrade_read(env, &record, &err) < 0 || record.state != UPGRADE_PROVEN ||
		!probe_is_own_kernel(env) || !systemd_runs(env))
		return;
	if (systemd_call(env,
		    (const char *const[]){"--no-block", "start", SETTLE_UNIT, NULL},
		    &err) < 0)
		log_event(LOG_LEVEL_WARN, "update", "warn", "%s", err.text);
}

int update_resume_live(const struct live_update *update, struct err *err)
{
	struct health health CLEANUP(health_done) = {.turn = update->turn};
	struct turn *turn = update->turn;
	struct live *live = update->live;
	struct upgrade_record record;

	TRY(live_load(live, err));
	TRY(upgrade_read(live->env, &record, err));
	/* A reboot during the probation may be the change's fault. With this boot's ID in the note, the next attempt releases the lock. */
	if (live->is_proven && record.state != UPGRADE_FAILED &&
		(live->is_of_this_boot || !has_probation(live) ||
			record_holds(
				live->env->target_fd, RECORD_ROLE, &live->offer.bytes))) {
		if (turn->note.state != TURN_NONE)
			TRY(turn_write(turn, TURN_BEGUN, err));
		if (live->pods)
			service_tend_agreement(update->service);
		return live_accept(live, err);
	}
	/* What worked before is not known any more, so the next trial must not begin before the node has recovered. */
	health.required = HEALTH_ALL;
	log_event(LOG_LEVEL_WARN, "update", "warn",
		"a live change was interrupted, and is rolled back");
	if (record.state == UPGRADE_FAILED && *record.role)
		return roll_back(update, &health, record.reason, err);
	return roll_back(update, &health,
		live_is_exhausted(live)
			? "the machine or the agent has stopped three times during this change"
			: NULL,
		err);
}
