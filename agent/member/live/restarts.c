/* SPDX-License-Identifier: MIT */
#include "member/live/restarts.h"

#include <string.h>

#include "base/log.h"
#include "host/probe/probe.h"
#include "host/systemd.h"
#include "member/live/runtime_calls.h"
#include "steps/time.h"
#include "units/units.h"

static int call(struct env *env, const char *verb, const char *unit, struct err *err)
{
	return systemd_call(env, (const char *const[]){verb, "--", unit, NULL}, err);
}

static const struct role_unit *find_unit(const struct role *role, const char *name)
{
	for (size_t i = 0; i < role->node.unit_count; i++)
		if (strcmp(role->node.units[i].name, name) == 0)
			return &role->node.units[i];
	return NULL;
}

static int restart_unit(
	const struct restarts *restarts, const char *name, struct err *err)
{
	const struct role_unit *before = find_unit(restarts->from, name),
			       *after = find_unit(restarts->to, name);
	struct env *env = restarts->env;
	struct systemd_unit unit;

	TRY(systemd_look(env, name, &unit, err));
	if (!unit.loaded && !before && !after && !str_has_prefix(name, "promenade-"))
		return err_set(err, E_VERIFY,
			"'restart' names %s, which this machine does not have", name);
	if (!unit.loaded || (before && before->enable && !(after && after->enable)))
		return unit.running ? call(env, "stop", name, err) : 0;
	/* systemd refuses to start a unit that has failed too often. */
	if (unit.failed || unit.restarts)
		TRY(call(env, "reset-failed", name, err));
	if (call(env, "restart", name, err) < 0)
		return err_wrap(err, "%s", name);
	health_note_restart(restarts->health, name, strcmp(name, EFFECT_KUBELET) != 0);
	return 0;
}

static int restart(const struct restarts *restarts, const char *name, struct err *err)
{
	char config[256];
	int rc = 0;

	if (strcmp(name, EFFECT_TIME_CLIENT) == 0)
		name = time_client_unit(restarts->env, config, sizeof(config));
	if (name)
		rc = restart_unit(restarts, name, err);
	if (rc < 0 && restarts->is_rollback)
		log_event(LOG_LEVEL_WARN, "update", "warn", "%s", err->text);
	return restarts->is_rollback ? 0 : rc;
}

int restarts_run(const struct restarts *restarts, struct err *err)
{
	const struct strlist *units = &restarts->change->units;
	struct env *env = restarts->env;

	if (!units->count || !probe_is_own_kernel(env) || !systemd_runs(env))
		return 0;
	TRY(systemd_call(env, (const char *const[]){"daemon-reload", NULL}, err));
	for (size_t i = 0; i < units->count; i++)
		if (strcmp(units->items[i], EFFECT_KUBELET) != 0 &&
			strcmp(units->items[i], EFFECT_CONTAINERD) != 0)
			TRY(restart(restarts, units->items[i], err));
	if (strlist_has(units, EFFECT_CONTAINERD))
		TRY(restart(restarts, EFFECT_CONTAINERD, err));
	if (!strlist_has(units, EFFECT_KUBELET))
		return 0;
	/* A restart of containerd repeats the import. kubelet is ordered after that, and would be down meanwhile. */
	runtime_await_import(env);
	if (restarts->change->cost == COST_DRAIN) {
		TRY(call(env, "stop", EFFECT_KUBELET, err));
		TRY(upgrade_forget_policies(env, err));
	}
	return restart(restarts, EFFECT_KUBELET, err);
}
