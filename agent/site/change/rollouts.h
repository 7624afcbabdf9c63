/* SPDX-License-Identifier: MIT */
/* The recent saves that have changed the roles of running machines, and how far each has got. Only the status page uses them. */
#ifndef PROMENADE_SITE_CHANGE_ROLLOUTS_H
#define PROMENADE_SITE_CHANGE_ROLLOUTS_H

#include "site/change/revisions.h"

/* Adds a rollout, after the roles have been written. keys is an array, and roles a set of names of machines and groups.
 * Errors: errno. */
int rollouts_record(const struct site *site, json_t *keys, const json_t *roles,
	struct err *err) MUST_USE;

/* [{time, keys, done, waiting, skipped}], the newest first, or NULL without any. The caller json_decref()s. A machine has skipped
 * a rollout if a later one has replaced it. */
json_t *rollouts_view(struct revisions *revisions, const struct site *site) MUST_USE;

#endif
