/* SPDX-License-Identifier: MIT */
/* What a change costs a running machine with update.onChange: the table of effects.h, applied to the values. Pure. */
#ifndef PROMENADE_KUBE_CONFIG_COST_H
#define PROMENADE_KUBE_CONFIG_COST_H

#include "kube/config/effects.h"

/* Gets a value that differs. before or after is NULL if the key is absent. */
typedef int cost_visit(void *context, const char *path, json_t *before, json_t *after);

/* Visits the differences beneath path, which may be "". A list counts as one value. Errors: those of visit, -ENOMEM. */
int cost_walk(const char *path, json_t *before, json_t *after, cost_visit *visit,
	void *context) MUST_USE;

/* The properties of a machine that make some restarts impossible. */
struct cost_machine {
	bool is_self_hosted, has_docker;
	bool has_own_lock; /* kured or FleetLock decides when the node is drained for an upgrade */
	enum effect_cost upgrade; /* cost_of_upgrade() of the same change */
};

/* The cost of a change of `version`, which also covers the binaries and images that come with it. COST_AS_KIND if there is no such
 * change, or if it needs a reboot. */
enum effect_cost cost_of_upgrade(
	struct cost_machine machine, const char *before, const char *after) MUST_USE;

/* The cost of one such difference. Appends the units to restart to ret_units, unless that is NULL. */
enum effect_cost cost_of(struct cost_machine machine, const char *path, json_t *before,
	json_t *after, struct strlist *ret_units) MUST_USE;

/* The difference between two roles of one machine. */
struct role_change {
	enum effect_cost cost;    /* COST_NONE or higher */
	bool changes_revision;    /* by more than the addresses of the control planes */
	enum effect_cost upgrade; /* the highest cost_of_upgrade() */
	struct strlist keys, units;
	char id[17]; /* the same on all machines that get the same values */
};

/* Adds the difference to ret, which starts zeroed. The caller role_change_done()s it. Errors: E_FORMAT, -ENOMEM. */
int cost_compare_roles(const struct buf *before, const struct buf *after,
	struct role_change *ret, struct err *err) MUST_USE;

/* Frees the lists. */
void role_change_done(struct role_change *change);

#endif
