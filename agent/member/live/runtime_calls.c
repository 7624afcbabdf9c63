/* SPDX-License-Identifier: MIT */
#include "member/live/runtime_calls.h"

#include "base/log.h"
#include "base/proc.h"
#include "host/systemd.h"
#include "member/upgrade/drain.h"
#include "units/units.h"

#define IMAGES_UNIT "promenade-images.service"
#define STOP_UNIT "promenade-stop-containers.service"
#define IMPORT_WAIT_S 600U
#define PULL_MS 1800000U
#define UNDRAINED_GRACE_S 120U /* with drainSeconds: 0 */
#define POLL_MS 250U

int runtime_pull_images(struct env *env, const struct role *role,
	const struct upgrade_version *version, struct err *err)
{
	struct proc_result result CLEANUP(proc_result_done) = {.output = BUF_INIT};
	struct cluster_params params;
	const struct cluster_images *images = &params.images;
	const char *const argv[] = {"/bin/sh", "-c", unit_text("pull-images.sh"),
		"pull-images",
		role->node.engine == ROLE_ENGINE_DOCKER ? "docker" : "crictl",
		version->etcd, images->api_server, images->controller_manager,
		images->scheduler, NULL};

	if (role->cluster.archive_count || !role_runs_control_plane(role) ||
		!fs_exists(env->target_fd, argv[0]))
		return 0;
	TRY(params_from_role(role, &params, err));
	TRY(params_finish(&params, err));
	TRY(proc_run(env->sys, &(struct proc_spec){argv, .timeout_ms = PULL_MS}, &result,
		err));
	if (result.status == 0)
		return 0;
	(void)err_set(err, E_NET, "pull the control plane's images: %.300s",
		buf_text(&result.output));
	/* The role's mirrors may not be in effect yet, and only kubelet has some of its logins. */
	if (!role->cluster.registry_count)
		return err->code;
	log_event(LOG_LEVEL_WARN, "update", "warn", "%s; kubelet tries again", err->text);
	return 0;
}

static void await_unit(struct env *env, const char *name, uint64_t limit_s)
{
	const uint64_t end_ms = env->now_ms() + 1000 * limit_s;
	struct systemd_unit unit;

	while (env->now_ms() < end_ms && systemd_look(env, name, &unit, NULL) == 0 &&
		(unit.queued || unit.starting))
		env->sleep_ms(POLL_MS);
}

/* systemd_call() does not wait long enough for these units. */
static int run_unit(struct env *env, const char *name, uint64_t limit_s, struct err *err)
{
	TRY(systemd_call(env, (const char *const[]){"daemon-reload", NULL}, err));
	TRY(systemd_call(
		env, (const char *const[]){"--no-block", "restart", name, NULL}, err));
	await_unit(env, name, limit_s);
	return 0;
}

int runtime_import_images(struct env *env, const struct role *role, struct err *err)
{
	return role->cluster.archive_count
		       ? run_unit(env, IMAGES_UNIT, IMPORT_WAIT_S, err)
		       : 0;
}

void runtime_await_import(struct env *env)
{
	await_unit(env, IMAGES_UNIT, IMPORT_WAIT_S);
}

int runtime_stop_containers(
	const struct turn *turn, const struct role *role, struct err *err)
{
	const unsigned int drain_s = role->cluster.update.drain_seconds;
	const struct drain_target target = {turn->env, turn->client.api, role->name,
		.seconds = drain_s ? drain_s : UNDRAINED_GRACE_S};
	struct err why = ERR_INIT;

	if (drain_write_stop_list(&target, &why) < 0)
		log_event(LOG_LEVEL_WARN, "update", "warn",
			"the containers stop without their preStop hooks: %s", why.text);
	TRY(drain_write_stop_script(turn->env, err));
	TRY(env_write_run(turn->env, "run/systemd/system/" STOP_UNIT,
		BUF_OF(unit_text(STOP_UNIT)), 0644, err));
	/* The script has two runs of two stages, and bounds each of them itself. */
	return run_unit(turn->env, STOP_UNIT, 4ULL * target.seconds + IMPORT_WAIT_S, err);
}
