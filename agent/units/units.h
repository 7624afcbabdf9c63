/* SPDX-License-Identifier: MIT */
/* The systemd units and scripts that the agent installs. files/ has their texts, and table.c says when each is written,
 * enabled and started. A unit is identified by the name of its file in files/. */
#ifndef PROMENADE_UNITS_UNITS_H
#define PROMENADE_UNITS_UNITS_H

#include "formats/holes.h"
#include "host/env.h"
#include "model/plan.h"

#define UNIT_DIR "/etc/systemd/system"

/* Those that several modules refer to. */
#define MOVE_UNIT "promenade-move.service"
#define PROMOTE_UNIT "promenade-promote.service"
#define SETTLE_UNIT "promenade-settle.service"
#define SYSCTL_UNIT "promenade-sysctl.service"
#define TRIAL_UNIT "promenade-network.service"
#define VIRTUAL_ADDRESS_CONFIG "/etc/keepalived/promenade.conf"

/* What step services does on a running system, where no boot starts the unit. */
enum unit_start {
	UNIT_START_NEVER,
	UNIT_START_EARLY, /* once, before the role's own units */
	UNIT_START_ONCE,
	UNIT_START_KEEP_RUNNING
};

struct unit {
	const char *name;
	enum step_kind step; /* that writes it */
	/* For edits_add_units(), which the steps agent, timer and address call. If NULL, the step names the unit itself. */
	bool (*is_wanted)(const struct role *role);
	const char *why;       /* shown by `promenade plan` */
	const char *path;      /* NULL: its name in UNIT_DIR */
	const char *wanted_by; /* the target for which it is enabled, or NULL */
	enum unit_start start;
	/* A further condition for the start, or NULL. */
	bool (*has_work)(const struct env *env, const struct plan *plan);
	const char *config; /* it is restarted when this changes; or NULL */
};

/* Ends with a row whose name is NULL. */
extern const struct unit unit_table[];

struct unit_paths {
	char file[128];
	char link[128], link_target[64]; /* "" unless the table enables the unit */
};

/* The row with this name, which must be in the table. */
const struct unit *unit_named(const char *name) MUST_USE;

/* Where the unit is installed. */
struct unit_paths unit_paths(const char *name) MUST_USE;

/* The text of a file, with its holes unfilled. The file must exist. Static storage. */
const char *unit_text(const char *name) MUST_USE;

/* Writes and enables a unit without holes. Step leftovers does not revert this. Errors: errno. */
int unit_install(const struct env *env, const char *name, struct err *err) MUST_USE;

/* Reverts unit_install(). Errors: errno. */
int unit_uninstall(const struct env *env, const char *name, struct err *err) MUST_USE;

#endif
