/* SPDX-License-Identifier: MIT */
#include "member/live/live_parts.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "crypto/base64.h"
#include "formats/json.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "kube/config/overlay.h"
#include "member/config/pod_settings.h"
#include "member/live/addresses.h"
#include "member/live/restarts.h"
#include "member/live/runtime_calls.h"
#include "member/steps/settings.h"
#include "member/steps/steps.h"
#include "steps/run.h"

#define INTERRUPTIONS_MAX 3U
#define TRIAL_STEPS (STEP_BIT(VERSION) | STEP_BIT(UPGRADE))
#define SERVER_PODS                                                                      \
	(1U << COMPONENT_API_SERVER | 1U << COMPONENT_CONTROLLER_MANAGER |               \
		1U << COMPONENT_SCHEDULER)

void live_pass_done(struct live_pass *pass)
{
	role_done(&pass->role);
}

void live_done(struct live *live)
{
	role_text_done(&live->offer);
	role_change_done(&live->change);
}

/* The steps and services that a running machine has would misapply new values of these keys. */
static int keep_boot_values(
	struct env *env, const char *path, struct role_cluster *cluster, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role boot CLEANUP(role_done) = {.name = NULL};
	const struct role_cluster own = *cluster;

	TRY(record_read(env->target_fd, path, &text, err));
	TRY(role_parse_known(&text, &boot, NULL, err));
	cluster->endpoint = boot.cluster.endpoint;
	cluster->advertise_address = boot.cluster.advertise_address;
	cluster->networking = boot.cluster.networking;
	cluster->recover = boot.cluster.recover;
	cluster->images.repository = boot.cluster.images.repository;
	cluster->images.mirror = boot.cluster.images.mirror;
	boot.cluster.endpoint = own.endpoint;
	boot.cluster.advertise_address = own.advertise_address;
	boot.cluster.networking = own.networking;
	boot.cluster.recover = own.recover;
	boot.cluster.images.repository = own.images.repository;
	boot.cluster.images.mirror = own.images.mirror;
	return 0;
}

int live_adjust_accepted(struct env *env, struct role_cluster *cluster, struct err *err)
{
	if (fs_exists(env->target_fd, RECORD_ROLE_OF_BOOT))
		TRY(keep_boot_values(env, RECORD_ROLE_OF_BOOT, cluster, err));
	return OOM_IF(addresses_adopt(env, cluster) < 0, err);
}

int live_make_effective(struct env *env, struct role *role, struct err *err)
{
	TRY(live_adjust_accepted(env, &role->cluster, err));
	return settings_keep(env, role, err);
}

int live_pass_begin(struct live *live, const struct buf *text, uint64_t steps,
	struct live_pass *ret, struct err *err)
{
	const bool is_trial = steps & TRIAL_STEPS;
	const struct upgrade_next next = {.action = is_trial ? NEXT_BEGIN : NEXT_STAY,
		.state = is_trial ? UPGRADE_TRIAL : UPGRADE_NONE,
		.upgrades = is_trial};

	TRY(role_parse(buf_text(text), text->len, &ret->role,
		&(struct role_mistakes){.count = 0}, err));
	if (!fs_exists(live->env->target_fd, RECORD_ROLE_OF_BOOT))
		TRY(keep_boot_values(live->env, RECORD_ROLE, &ret->role.cluster, err));
	TRY(live_make_effective(live->env, &ret->role, err));
	TRY(probe_target(live->env, live->facts, err));
	TRY(plan_make(live->facts, &ret->role, &next, PLAN_END_LIVE, &ret->plan, err));
	ret->plan.live = steps;
	ret->context = (struct step_context){.steps = &all_steps,
		.env = live->env,
		.fetch = live->fetch,
		.facts = live->facts,
		.role = &ret->role,
		.plan = &ret->plan,
		.role_text = text->bytes,
		.role_len = text->len,
		.role_signature =
			live->offer.signature.len ? &live->offer.signature : NULL,
		.site_history = &live->offer.history,
		.has_space =
			live->change.upgrade, /* live_upgrade_prepare() has checked it */
		.is_stale = text != &live->offer.bytes};
	return 0;
}

int live_pass_run(struct live *live, const struct buf *text, uint64_t steps,
	struct live_pass *pass, struct err *err)
{
	/* A rollback must work without the boot server. */
	struct run run = {.context = &pass->context,
		.journal = live->journal,
		.keep_old = text != &live->offer.bytes};

	TRY(live_pass_begin(live, text, steps, pass, err));
	return run_plan(&run, 0, err);
}

static bool has_work(struct live_pass *pass, enum step_kind kind)
{
	struct step_report report CLEANUP(step_report_done) = {.state = STEP_DONE};

	for (size_t i = 0; i < pass->plan.count; i++)
		if (pass->plan.steps[i].kind == kind &&
			step_check(&pass->context, &pass->plan.steps[i], &report,
				&(struct err)ERR_INIT) == 0)
			return report.state == STEP_TODO;
	return false;
}

/* After a failed trial, a netboot stores the role, but keeps the settings of an earlier one. */
static int read_running_role(const struct env *env, struct buf *ret, struct err *err)
{
	const bool keeps = fs_exists(env->target_fd, RECORD_ROLE_OF_VERSION);

	return record_read(
		env->target_fd, keeps ? RECORD_ROLE_OF_VERSION : RECORD_ROLE, ret, err);
}

static void raise_cost(
	struct role_change *change, enum effect_cost cost, const char *unit)
{
	change->cost = cost > change->cost ? cost : change->cost;
	if (unit && !strlist_has(&change->units, unit))
		strlist_add(&change->units, unit);
}

static unsigned int find_changed_pods(const struct env *env, const struct role *role)
{
	json_t *wanted CLEANUP(json_done) = overlay_make_all(&role->cluster);
	json_t *found CLEANUP(json_done) =
		role_runs_control_plane(role) ? pod_settings_read(env, "") : NULL;
	unsigned int pods = 0;

	for (enum component i = COMPONENT_ETCD; found && i < COMPONENT_COUNT; i++)
		if (!json_same(json_object_get(found, component_name(i)),
			    json_object_get(wanted, component_name(i))))
			pods |= 1U << i;
	return pods;
}

/* The files can need more than the difference between the roles shows. */
static int compare_machine(struct live *live, struct err *err)
{
	struct live_pass pass CLEANUP(live_pass_done) = {.role.name = NULL};
	struct role_change *change = &live->change;
	const int rc = live_pass_begin(live, &live->offer.bytes, FILE_STEPS, &pass, err);

	if (rc == -E_ROLE && change->cost > COST_NONE)
		change->cost = COST_REBOOT;
	if (rc < 0 || !pass.role.cluster.update.on_change)
		return rc == -E_ROLE ? 0 : rc;
	if (has_work(&pass, STEP_KIND_SSH_KEYS))
		raise_cost(change, COST_APPLY, NULL);
	if (change->cost == COST_NONE)
		return 0;
	if (pass.role.node.engine == ROLE_ENGINE_CONTAINERD &&
		has_work(&pass, STEP_KIND_ENGINE))
		raise_cost(change, COST_RESTART, EFFECT_CONTAINERD);
	live->pods = find_changed_pods(live->env, &pass.role);
	if (change->upgrade && role_runs_control_plane(&pass.role))
		live->pods |= SERVER_PODS;
	if (change->upgrade && live->pods && live_upgrade_moves_images(live, &pass.role))
		change->cost = COST_REBOOT;
	if (live->pods)
		raise_cost(change,
			role_is_self_hosted(&pass.role) ? COST_REBOOT : COST_RESTART,
			NULL);
	if (change->cost >= COST_RESTART &&
		!(probe_is_own_kernel(live->env) && systemd_runs(live->env)))
		change->cost = COST_REBOOT;
	return OOM_IF(change->units.failed, err);
}

int live_find(struct live *live, struct err *err)
{
	struct buf accepted CLEANUP(buf_done) = BUF_INIT,
			    running CLEANUP(buf_done) = BUF_INIT;
	struct role_change *change = &live->change,
			   pending CLEANUP(role_change_done) = {.cost = COST_NONE};
	struct upgrade_record record;

	TRY(record_read(live->env->target_fd, RECORD_ROLE, &accepted, err));
	TRY(cost_compare_roles(&accepted, &live->offer.bytes, change, err));
	TRY(upgrade_read(live->env, &record, err));
	TRY(read_running_role(live->env, &running, err));
	TRY(cost_compare_roles(&running, &live->offer.bytes, &pending, err));
	/* The machine has parts of two roles after a failure, or after a netboot that came too early for the new version. */
	if ((record.state == UPGRADE_FAILED && change->cost > COST_NONE) ||
		(record.state == UPGRADE_NONE && pending.upgrade))
		TRY(cost_compare_roles(&running, &live->offer.bytes, change, err));
	/* The role has returned to the version that such a machine has kept. */
	if (change->upgrade && !pending.upgrade) {
		change->upgrade = COST_AS_KIND;
		if (change->cost == COST_DRAIN && pending.cost < COST_DRAIN)
			change->cost = COST_RESTART;
	}
	return change->cost == COST_REBOOT ? 0 : compare_machine(live, err);
}

int live_write_keys(struct live *live, const struct role *role, struct err *err)
{
	const struct plan plan = {
		.steps = {{.kind = STEP_KIND_SSH_KEYS, .reason = "a key is revoked"}},
		.count = 1,
		.live = STEP_BIT(SSH_KEYS)};
	struct step_context context = {.steps = &all_steps,
		.env = live->env,
		.facts = live->facts,
		.role = role,
		.plan = &plan};

	return run_plan(
		&(struct run){.context = &context, .journal = live->journal}, 0, err);
}

int live_prepare(struct live *live, struct err *err)
{
	struct live_pass pass CLEANUP(live_pass_done) = {.role.name = NULL};

	if (strlist_has(&live->change.keys, "registries")) {
		TRY(live_pass_run(
			live, &live->offer.bytes, STEP_BIT(SECRETS), &pass, err));
		if (has_work(&pass, STEP_KIND_SECRETS))
			return err_set(err, E_NOT_YET,
				"a registry's password has not arrived yet");
	}
	return live->change.upgrade ? live_upgrade_prepare(live, err) : 0;
}

static json_t *encode(const struct buf *bytes)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	return base64_add(&text, buf_text(bytes), bytes->len) == 0
		       ? json_string(buf_text(&text))
		       : NULL;
}

static bool decode(const json_t *record, const char *key, struct buf *ret)
{
	const char *text = json_text_at(record, key);

	return base64_decode(text, strlen(text), ret) == 0;
}

int live_store(const struct live *live, struct err *err)
{
	const struct role_change *change = &live->change;
	char boot[ENV_BOOT_ID_SIZE];
	json_t *record CLEANUP(json_done) = json_pack(
		"{s:s, s:b, s:s, s:b, s:b, s:i, s:[], s:o, s:o, s:o}", "boot",
		env_boot_id(live->env, boot), "proven", live->is_proven, "upgrade",
		change->upgrade == COST_DRAIN ? "minor"
		: change->upgrade             ? "patch"
					      : "",
		"switching", live->is_switching, "drained", change->cost == COST_DRAIN,
		"pods", (int)live->pods, "units", "role", encode(&live->offer.bytes),
		"signature", encode(&live->offer.signature), "history",
		encode(&live->offer.history));
	char *text CLEANUP(str_free) = NULL;

	for (size_t i = 0; i < change->units.count; i++)
		TRY(OOM_IF(json_push(record, "units",
				   json_string(change->units.items[i])) < 0,
			err));
	text = json_dumps(record, JSON_INDENT(1));
	return text ? env_write_record(live->env, RECORD_LIVE, BUF_OF(text), err)
		    : ERR_OOM(err);
}

int live_load(struct live *live, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *record CLEANUP(json_done) = NULL;
	const json_t *units = NULL;
	char boot[ENV_BOOT_ID_SIZE];

	TRY(record_read(live->env->target_fd, RECORD_LIVE, &text, err));
	record = json_loads(buf_text(&text), 0, NULL);
	if (!decode(record, "role", &live->offer.bytes) || !live->offer.bytes.len ||
		!decode(record, "signature", &live->offer.signature) ||
		!decode(record, "history", &live->offer.history))
		return err_set(err, E_FORMAT,
			"'" RECORD_LIVE "' is damaged: netboot the machine");
	live->is_of_this_boot =
		strcmp(json_text_at(record, "boot"), env_boot_id(live->env, boot)) == 0;
	live->is_proven = json_is_true(json_object_get(record, "proven"));
	live->pods = (unsigned int)json_integer_value(json_object_get(record, "pods"));
	live->change.cost = json_is_true(json_object_get(record, "drained"))
				    ? COST_DRAIN
				    : COST_RESTART;
	live->is_switching = json_is_true(json_object_get(record, "switching"));
	if (*json_text_at(record, "upgrade"))
		live->change.upgrade =
			strcmp(json_text_at(record, "upgrade"), "minor") == 0
				? COST_DRAIN
				: COST_RESTART;
	units = json_object_get(record, "units");
	for (size_t i = 0; i < json_array_size(units); i++)
		if (json_is_string(json_array_get(units, i)))
			strlist_add(&live->change.units,
				json_string_value(json_array_get(units, i)));
	return OOM_IF(live->change.units.failed, err);
}

/* Brings the machine from the settings of one role to those of the other. */
static int switch_role(struct live *live, const struct buf *from, const struct buf *to,
	uint64_t steps, struct health *health, struct err *err)
{
	struct live_pass pass CLEANUP(live_pass_done) = {.role.name = NULL};
	struct role previous CLEANUP(role_done) = {.name = NULL};

	TRY(role_parse_known(from, &previous, NULL, err));
	TRY(live_pass_run(live, to, steps, &pass, err));
	return restarts_run(
		&(struct restarts){live->env, &previous, &pass.role, &live->change,
			health, .is_rollback = pass.context.is_stale},
		err);
}

int live_apply(struct live *live, struct health *health, struct err *err)
{
	struct buf running CLEANUP(buf_done) = BUF_INIT;
	uint64_t steps =
		FILE_STEPS | (live->change.cost >= COST_RESTART ? TRIAL_STEPS : 0);

	TRY(read_running_role(live->env, &running, err));
	if (live->change.upgrade)
		TRY(live_upgrade_begin(live, health, &steps, err));
	health->pods = live->pods;
	health->pods_ms = live->env->now_ms();
	return switch_role(live, &running, &live->offer.bytes, steps, health, err);
}

int live_forget_trial(const struct env *env, struct err *err)
{
	TRY(env_remove(env, RECORD_UPGRADE, err));
	return env_remove_tree(env, RECORD_UPGRADE_COPY, err);
}

bool live_is_exhausted(const struct live *live)
{
	uint64_t count = 0;
	char line[24];

	if (fs_read_line(
		    live->env->target_fd, RECORD_INTERRUPTIONS, line, sizeof(line)) == 0)
		IGNORE_RESULT(str_to_u64(line, INTERRUPTIONS_MAX, &count));
	if (++count >= INTERRUPTIONS_MAX)
		return true;
	(void)snprintf(line, sizeof(line), "%u\n", (unsigned int)count);
	return env_write_record(live->env, RECORD_INTERRUPTIONS, BUF_OF(line), NULL) < 0;
}

/* The record of an upgrade stays for `promenade settle`. */
static int end_trial(const struct live *live, struct err *err)
{
	struct upgrade_record record;

	TRY(upgrade_read(live->env, &record, err));
	if (!live->change.upgrade || record.state == UPGRADE_NONE)
		return live_forget_trial(live->env, err);
	record.state = UPGRADE_PROVEN;
	TRY(upgrade_write(live->env, &record, err));
	return env_remove_tree(live->env, RECORD_UPGRADE_COPY, err);
}

int live_prove(struct live *live, struct err *err)
{
	live->is_proven = true;
	TRY(live_store(live, err));
	return end_trial(live, err);
}

/* A key may have been revoked since the trial. */
int live_accept(struct live *live, struct err *err)
{
	struct live_pass pass CLEANUP(live_pass_done) = {.role.name = NULL};

	TRY(end_trial(live, err));
	TRY(live_pass_run(live, &live->offer.bytes,
		(FILE_STEPS & ~STEP_BIT(SSH_KEYS)) | STEP_BIT(STATE) |
			(live->change.upgrade ? BINARY_STEPS : 0),
		&pass, err));
	TRY(env_remove(live->env, RECORD_INTERRUPTIONS, err));
	return env_remove(live->env, RECORD_LIVE, err);
}

int live_blame(struct live *live, const char *reason, struct err *err)
{
	struct upgrade_record begun, record;

	TRY(upgrade_read(live->env, &begun, err));
	TRY(live_make_record(live, &record, err));
	/* Without a record of the trial, the copy may be incomplete. With one, the files no longer show the previous version. */
	if (begun.state == UPGRADE_NONE) {
		TRY(env_remove_tree(live->env, RECORD_UPGRADE_COPY, err));
	} else {
		record.from = begun.from;
		record.to = begun.to;
	}
	TRY(fs_remove(live->env->sys, live->env->run_fd, STAGED_PATH, err));
	record.state = UPGRADE_FAILED;
	(void)str_show(record.reason, sizeof(record.reason), reason ? reason : "");
	if (!reason)
		*record.role = '\0';
	TRY(upgrade_write(live->env, &record, err));
	if (reason)
		TRY(env_remove(live->env, RECORD_INTERRUPTIONS, err));
	if (!live->is_proven)
		return 0;
	live->is_proven = false;
	return live_store(live, err);
}

static int restore(struct live *live, struct health *health, struct err *err)
{
	struct buf running CLEANUP(buf_done) = BUF_INIT;
	struct upgrade_record record;

	TRY(read_running_role(live->env, &running, err));
	TRY(upgrade_read(live->env, &record, err));
	if (fs_exists(live->env->target_fd, UPGRADE_FILES))
		TRY(upgrade_go_back(live->env, &record, err));
	/* The previous images have lost their pins, and may be gone. */
	if (live->change.upgrade &&
		runtime_import_images(live->env, health->turn->role, err) < 0)
		log_event(LOG_LEVEL_WARN, "update", "warn", "%s", err->text);
	return switch_role(live, &live->offer.bytes, &running, FILE_STEPS, health, err);
}

int live_undo(struct live *live, struct health *health, struct err *err)
{
	static const char *const start[] = {"--no-block", "start", EFFECT_KUBELET, NULL};

	health->pods = 0; /* a pod that was never replaced does not restart */
	health->upgrade = NULL;
	if (live->change.upgrade)
		live_upgrade_stop(live, health);
	if (restore(live, health, err) == 0)
		return 0;
	/* The node must not stay down until the rollback succeeds. */
	if (live->is_switching)
		IGNORE_RESULT(systemd_call(live->env, start, &(struct err)ERR_INIT));
	return err->code;
}
