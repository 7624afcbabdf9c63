/* SPDX-License-Identifier: MIT */
#include "member/live/health.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "formats/json.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "kube/config/effects.h"
#include "member/running/processes.h"
#include "member/upgrade/settle.h"
#include "member/worker/node_object.h"

#define PAUSE_MS 1000U
/* timeouts.ready covers a whole boot. With its default, a kubelet gets 60 s and a control plane 3 minutes, which is well
 * before the pods of a NotReady node are evicted. */
#define NODE_SHARE 15U
#define CONTROL_PLANE_SHARE 5U
#define LIMIT_MIN_S 40U

static const char *const daemons[] = {
	EFFECT_KUBELET, EFFECT_CONTAINERD, "docker.service"};

/* The time of a Lease, without its zone, so that two can be compared as text. */
static void format_time(time_t seconds_ago, char ret[40])
{
	struct timespec now;
	char text[STR_TIME_SIZE];

	(void)clock_gettime(CLOCK_REALTIME, &now);
	(void)snprintf(ret, 40, "%.19s.%06d", str_time(now.tv_sec - seconds_ago, text),
		(int)(now.tv_nsec / 1000));
}

static int look_at_pods(const struct health *health, struct err *err)
{
	struct env *env = health->turn->env;
	const int64_t since_s = (int64_t)(env->now_ms() - health->pods_ms) / 1000;

	if (!role_runs_control_plane(health->turn->role))
		return 0;
	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		struct processes processes CLEANUP(processes_done) = {.count = 0};

		if (!(health->pods >> i & 1))
			continue;
		TRY(processes_find(env, i, &processes, err));
		if (!processes.count ||
			processes_age_s(env, &processes) > since_s + PROCESSES_ROUNDING_S)
			return err_set(err, E_NOT_YET,
				"%s does not run with its new settings ('crictl ps -a --name %s')",
				component_name(i), component_name(i));
	}
	return settle_look_at_control_plane(env, health->upgrade, err);
}

static int look_at_lease(const struct health *health, struct err *err)
{
	json_t *lease CLEANUP(json_done) = NULL;
	char oldest[40];

	TRY(api_get(health->turn->client.api,
		PATH("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/%s",
			health->turn->role->name),
		&lease, err));
	format_time(
		(time_t)json_integer_value(json_find(lease, "spec.leaseDurationSeconds")),
		oldest);
	if (strcmp(json_find_text(lease, "spec.renewTime"), oldest) < 0 ||
		strcmp(json_find_text(lease, "spec.renewTime"), health->kubelet_time) < 0)
		return err_set(err, E_NOT_YET,
			"kubelet does not report to the cluster ('journalctl -u kubelet')");
	return 0;
}

static int look_at_version(
	const struct health *health, const json_t *node, struct err *err)
{
	const struct upgrade_record *upgrade = health->upgrade;
	const char *version = json_find_text(node, "status.nodeInfo.kubeletVersion");

	if (!upgrade || !upgrade->new_kubelet ||
		params_is_version(version, upgrade->to.kubernetes))
		return 0;
	return err_set(err, E_NOT_YET, "kubelet is %.40s and not v%s", version,
		upgrade->to.kubernetes);
}

/* Returns the parts that do not work. err describes the first one that is required. */
static unsigned int look(struct health *health, struct err *err)
{
	json_t *node CLEANUP(json_done) = NULL;
	struct err why[4] = {ERR_INIT, ERR_INIT, ERR_INIT, ERR_INIT}; /* by bit */
	const int rc = api_get(health->turn->client.api,
		PATH("/api/v1/nodes/%s", health->turn->role->name), &node, &why[1]);
	unsigned int failed = 0;

	if (look_at_pods(health, &why[0]) < 0)
		failed |= HEALTH_CONTROL_PLANE;
	if (rc < 0 && rc != -E_NOT_FOUND)
		failed |= HEALTH_API;
	if (failed & HEALTH_API || look_at_lease(health, &why[2]) < 0 ||
		look_at_version(health, node, &why[2]) < 0)
		failed |= HEALTH_LEASE;
	if (!node_object_is_ready(json_object_get(node, "status")))
		failed |= HEALTH_READY;
	(void)err_wrap(&why[1], "the node does not reach the API");
	(void)err_set(
		&why[3], E_NOT_YET, "the Node is not Ready ('kubectl describe node')");
	for (unsigned int bit = ARRAY_LEN(why); bit-- > 0;) {
		if (failed & health->required & 1U << bit) {
			health->failed = 1U << bit;
			*err = why[bit];
		}
	}
	return failed;
}

void health_begin(struct health *health)
{
	struct env *env = health->turn->env;
	struct err ignored = ERR_INIT;

	health->required = HEALTH_API | (HEALTH_ALL & ~look(health, &ignored));
	health->units = json_object();
	for (size_t i = 0;
		i < ARRAY_LEN(daemons) && probe_is_own_kernel(env) && systemd_runs(env);
		i++) {
		struct systemd_unit unit;

		if (systemd_look(env, daemons[i], &unit, &ignored) == 0 && unit.running &&
			!unit.failed)
			(void)json_object_set_new(
				health->units, daemons[i], json_integer(unit.restarts));
	}
}

void health_note_restart(struct health *health, const char *unit, bool is_required)
{
	if (is_required || json_object_get(health->units, unit))
		(void)json_object_set_new(health->units, unit, json_integer(0));
	if (strcmp(unit, EFFECT_KUBELET) == 0)
		format_time(0, health->kubelet_time);
}

int health_check_units(struct health *health, struct err *err)
{
	const char *name = NULL;
	json_t *restarts = NULL;

	json_object_foreach(health->units, name, restarts)
	{
		struct systemd_unit unit;

		TRY(systemd_look(health->turn->env, name, &unit, err));
		if (unit.failed || unit.restarts > json_integer_value(restarts))
			return err_set(err, E_VERIFY,
				"%s has exited ('journalctl -u %s')", name, name);
	}
	return 0;
}

int health_await(struct health *health, unsigned int ready_s, unsigned int stable_ms,
	struct err *err)
{
	struct env *env = health->turn->env;
	const unsigned int share_s =
		ready_s / (health->pods ? CONTROL_PLANE_SHARE : NODE_SHARE);
	const unsigned int least_s = health->pods ? 2 * LIMIT_MIN_S : LIMIT_MIN_S;
	const uint64_t end_ms =
		env->now_ms() + 1000ULL * (share_s > least_s ? share_s : least_s);

	for (uint64_t bad_ms = env->now_ms();; env->sleep_ms(PAUSE_MS)) {
		unsigned int failed = 0;

		health->failed = 0;
		TRY(health_check_units(health, err));
		failed = look(health, err);
		if (health->failed && env->now_ms() >= end_ms)
			return err->code = -E_VERIFY;
		if (health->failed)
			bad_ms = env->now_ms();
		else if (env->now_ms() - bad_ms >= stable_ms)
			return failed == 0;
	}
}

void health_done(struct health *health)
{
	json_done(&health->units);
}
