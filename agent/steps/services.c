/* SPDX-License-Identifier: MIT */
/*
 * Brings what the other steps have written into effect on a system that runs already, where
 * no pivot does that. Sets host name, modules and kernel parameters, has systemd start the
 * units of the role, and restart those that began before their configuration was written.
 * It does not wait for the starts: a unit may be ordered after the one that this program
 * runs in.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "host/systemd.h"
#include "steps/containers/engine_parts.h"
#include "steps/ops.h"
#include "steps/time.h"
#include "units/units.h"

/* Beside the role's units and those of units/table.c. */
#define OWN_SERVICES 5

/* A unit and the file that it reads when it starts. */
struct service {
	const char *unit;
	const char *config; /* NULL: none */
	bool keeps_running; /* else one start a boot is enough */
	bool at_once;       /* others need what it does: it is waited for */
	bool starts_alone;  /* only the boot starts it */
};

struct services {
	struct service *items;
	size_t count;
	char engine_config[256], time_config[256];
};

static void services_done(struct services *services)
{
	free(services->items);
}

static void add_service(struct services *services, const char *unit, const char *config)
{
	services->items[services->count++] =
		(struct service){.unit = unit, .config = config};
}

static void add_running(struct services *services, const char *unit, const char *config)
{
	add_service(services, unit, config);
	services->items[services->count - 1].keeps_running = true;
}

static int add_engine(struct services *services, struct env *env, enum role_engine engine,
	struct err *err)
{
	if (engine == ROLE_ENGINE_NONE)
		return 0;
	add_running(services,
		engine == ROLE_ENGINE_DOCKER ? "docker.service" : "containerd.service",
		services->engine_config);
	return engine_config(env, engine, services->engine_config,
		sizeof(services->engine_config), err);
}

static void add_own(
	struct services *services, const struct step_context *context, bool early)
{
	for (const struct unit *unit = unit_table; unit->name; unit++) {
		if (unit->start == UNIT_START_NEVER ||
			(unit->start == UNIT_START_EARLY) != early ||
			(unit->is_wanted && !unit->is_wanted(context->role)) ||
			(unit->has_work && !unit->has_work(context->env, context->plan)))
			continue;
		(unit->start == UNIT_START_KEEP_RUNNING ? add_running : add_service)(
			services, unit->name, unit->config);
	}
}

/* In the order in which they depend on each other. ret: caller services_done()s. */
static int list_services(
	struct step_context *context, struct services *ret, struct err *err)
{
	const struct env *env = context->env;
	const struct role_node *node = &context->role->node;
	size_t room = node->unit_count + OWN_SERVICES;
	const char *unit;

	for (const struct unit *own = unit_table; own->name; own++)
		room++;
	ret->items = calloc(room, sizeof(*ret->items));
	TRY(OOM_IF(!ret->items, err));
	add_service(ret, "systemd-modules-load.service",
		"/etc/modules-load.d/promenade.conf");
	if (context->role->cluster.update.on_change)
		add_service(ret, SYSCTL_UNIT, "/etc/sysctl.d/90-promenade.conf");
	add_service(ret, "systemd-sysctl.service", "/etc/sysctl.d/90-promenade.conf");
	for (size_t i = 0; i < ret->count; i++)
		ret->items[i].at_once = true;
	TRY(add_engine(ret, context->env, node->engine, err));
	add_own(ret, context, true);
	for (size_t i = 0; i < node->unit_count; i++)
		if (node->units[i].enable && !node->units[i].mask)
			add_service(ret, node->units[i].name, NULL);
	unit = time_client_unit(env, ret->time_config, sizeof(ret->time_config));
	if (unit) {
		add_service(ret, unit, ret->time_config);
		ret->items[ret->count - 1].starts_alone = true;
	}
	add_own(ret, context, false);
	return 0;
}

static int64_t microseconds(const struct timespec *time)
{
	return (int64_t)time->tv_sec * 1000000 + time->tv_nsec / 1000;
}

/* True when the file was written after the unit began. */
static bool is_older(
	const struct env *env, const struct systemd_unit *unit, const char *config)
{
	struct timespec now, since_boot;
	struct stat st;

	if (!config || !unit->began_us || fs_stat(env->target_fd, config, true, &st) < 0)
		return false;
	(void)clock_gettime(CLOCK_REALTIME, &now);
	(void)clock_gettime(CLOCK_MONOTONIC, &since_boot);
	return microseconds(&st.st_mtim) - microseconds(&now) +
		       microseconds(&since_boot) >
	       (int64_t)unit->began_us;
}

/* "start", "restart", or NULL: it is as it should be. */
static const char *verb_for(const struct env *env, const struct service *service,
	const struct systemd_unit *unit)
{
	if (!unit->loaded || unit->queued)
		return NULL;
	if (is_older(env, unit, service->config))
		return "restart";
	if (service->starts_alone ||
		(service->keeps_running ? unit->running : unit->began_us != 0))
		return NULL;
	return "start";
}

static void add_change(
	struct strlist *changes, const struct service *service, const char *verb)
{
	if (strcmp(verb, "restart") == 0)
		strlist_printf(changes, "restart '%s': it began before '%s' was written",
			service->unit, service->config);
	else
		strlist_printf(changes, "%s '%s'", verb, service->unit);
}

static bool is_named(const struct step_context *context)
{
	return fs_line_is(
		context->env->run_fd, "proc/sys/kernel/hostname", context->role->name);
}

static int services_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	struct services services CLEANUP(services_done) = {.count = 0};
	bool stale = false;

	if (!systemd_runs(context->env)) {
		step_report_set(ret, STEP_DONE, 0, "systemd does not run here");
		return 0;
	}
	TRY(list_services(context, &services, err));
	if (!is_named(context))
		strlist_printf(&ret->changes, "name the running system '%s'",
			context->role->name);
	for (size_t i = 0; i < services.count; i++) {
		const struct service *service = &services.items[i];
		struct systemd_unit unit;
		const char *verb;

		TRY(systemd_look(context->env, service->unit, &unit, err));
		stale = stale || unit.stale;
		verb = verb_for(context->env, service, &unit);
		if (verb)
			add_change(&ret->changes, service, verb);
	}
	if (stale)
		strlist_add(&ret->changes, "have systemd read its units anew");
	return 0;
}

/* One unit. A start that others wait for ends first; the others are only asked for. */
static int request_service(
	struct env *env, const struct service *service, struct err *err)
{
	const char *words[] = {NULL, "--", service->unit, NULL, NULL};
	struct systemd_unit unit;
	int rc = systemd_look(env, service->unit, &unit, err);

	words[0] = rc == 0 ? verb_for(env, service, &unit) : NULL;
	if (!words[0])
		return rc;
	if (!service->at_once) {
		words[1] = "--no-block";
		words[2] = "--";
		words[3] = service->unit;
	}
	return systemd_call(env, words, err);
}

static int services_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	static const char *const reload[] = {"daemon-reload", NULL};
	const char *name = context->role->name;
	struct services services CLEANUP(services_done) = {.count = 0};

	TRY(list_services(context, &services, err));
	if (!is_named(context) && context->env->sys->sethostname(name, strlen(name)) < 0)
		return err_errno(err, errno, "name the running system '%s'", name);
	TRY(systemd_call(context->env, reload, err));
	for (size_t i = 0; i < services.count; i++)
		TRY(request_service(context->env, &services.items[i], err));
	return 0;
}

const struct step_ops step_services_ops = {
	.name = "services", .check = services_check, .apply = services_apply};
