/* SPDX-License-Identifier: MIT */
#include "member/live/live_parts.h"

#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "member/live/runtime_calls.h"
#include "member/upgrade/settle.h"
#include "member/upgrade/survey.h"
#include "steps/artifact_step.h"

int live_make_record(const struct live *live, struct upgrade_record *ret, struct err *err)
{
	struct survey survey CLEANUP(survey_done) = {.facts.moment = UPGRADE_AT_TIMER};
	struct role role CLEANUP(role_done) = {.name = NULL};

	TRY(role_parse_known(&live->offer.bytes, &role, NULL, err));
	TRY(survey_read(live->env, &role, &live->offer.bytes, &survey, err));
	return survey_make_record(&survey, &role, ret, err);
}

static bool differ(const char *a, const char *b)
{
	return strcmp(a ? a : "", b ? b : "") != 0;
}

bool live_upgrade_moves_images(const struct live *live, const struct role *effective)
{
	const struct role_images *own = &effective->cluster.images;
	struct role offer CLEANUP(role_done) = {.name = NULL};

	return role_parse_known(&live->offer.bytes, &offer, NULL, NULL) < 0 ||
	       differ(offer.cluster.images.repository, own->repository) ||
	       differ(offer.cluster.images.mirror, own->mirror);
}

/* A step that refuses the machine would also refuse the rollback, and by then the containers may be stopped. */
static int check_steps(struct live_pass *pass, struct err *err)
{
	for (size_t i = 0; i < pass->plan.count; i++) {
		const struct step *step = &pass->plan.steps[i];
		struct step_report report CLEANUP(step_report_done) = {
			.state = STEP_DONE};

		if (!plan_runs(&pass->plan, step->kind))
			continue;
		if (step_check(&pass->context, step, &report, err) < 0)
			return err_wrap(err, "%s", step_kind_name(step->kind));
		if (report.state == STEP_REFUSED)
			return err_set(err, E_CHECK, "%s: %s", step_kind_name(step->kind),
				report.reason);
	}
	return 0;
}

/* A machine that waits for the lock comes here often, and must not hash its downloads each time. */
int live_upgrade_prepare(struct live *live, struct err *err)
{
	struct live_pass pass CLEANUP(live_pass_done) = {.role.name = NULL};
	struct upgrade_record record;

	TRY(live_make_record(live, &record, err));
	if (fs_line_is(live->env->run_fd, STAGED_PATH, record.role))
		return 0;
	TRY(live_pass_begin(
		live, &live->offer.bytes, FILE_STEPS | BINARY_STEPS, &pass, err));
	TRY(check_steps(&pass, err));
	if (artifact_step_stage(&pass.context, err) < 0 ||
		runtime_pull_images(live->env, &pass.role, &record.to, err) < 0)
		return err_wrap(err, "download Kubernetes %s", record.to.kubernetes);
	TRY(env_write_run(live->env, STAGED_PATH, BUF_OF(record.role), 0600, err));
	return 1;
}

int live_prepare_boot(struct live *live, bool upgrades, struct err *err)
{
	struct live_pass pass CLEANUP(live_pass_done) = {.role.name = NULL};
	struct upgrade_record record;
	char digest[65];

	TRY(upgrade_digest(live->offer.bytes.bytes, live->offer.bytes.len, digest, err));
	/* A role that this agent cannot plan is left to the agent of the boot. */
	if (fs_line_is(live->env->run_fd, BOOT_STAGED_PATH, digest) ||
		live_pass_begin(live, &live->offer.bytes,
			BINARY_STEPS | STEP_BIT(CNI) | STEP_BIT(IMAGES), &pass, err) < 0)
		return 0;
	TRY(artifact_step_stage(&pass.context, err));
	if (upgrades && !live_upgrade_moves_images(live, &pass.role)) {
		TRY(live_make_record(live, &record, err));
		TRY(runtime_pull_images(live->env, &pass.role, &record.to, err));
	}
	TRY(env_write_run(live->env, BOOT_STAGED_PATH, BUF_OF(digest), 0600, err));
	return 1;
}

int live_upgrade_begin(
	struct live *live, struct health *health, uint64_t *steps, struct err *err)
{
	struct live_pass pass CLEANUP(live_pass_done) = {.role.name = NULL};
	const struct role *role = &pass.role;

	TRY(live_pass_run(live, &live->offer.bytes, STEP_BIT(VERSION) | STEP_BIT(IMAGES),
		&pass, err));
	TRY(runtime_import_images(live->env, role, err));
	TRY(upgrade_read(live->env, &live->upgrade, err));
	if (role_runs_control_plane(role))
		TRY(settle_mark_trial(live->env, role->name, role->cluster.version, err));
	else
		*steps |= STEP_BIT(CLUSTER); /* reads kubelet-config again */
	*steps |= STEP_BIT(ARTIFACTS);
	health->upgrade = &live->upgrade;
	health->required = HEALTH_ALL;
	live->is_switching = true;
	TRY(live_store(live, err));
	return live->change.upgrade == COST_DRAIN
		       ? runtime_stop_containers(health->turn, role, err)
		       : 0;
}

/* Without a copy, an earlier attempt at the rollback has done this. */
void live_upgrade_stop(struct live *live, const struct health *health)
{
	struct err err = ERR_INIT;

	if (!live->is_switching)
		strlist_done(&live->change.units);
	else if (live->change.upgrade == COST_DRAIN &&
		 fs_exists(live->env->target_fd, UPGRADE_FILES) &&
		 runtime_stop_containers(health->turn, health->turn->role, &err) < 0)
		log_event(LOG_LEVEL_WARN, "update", "warn", "%s", err.text);
}
