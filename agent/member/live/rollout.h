/* SPDX-License-Identifier: MIT */
/*
 * The order in which machines take a live change, and how they learn of one. Both use the cluster's lock (member/upgrade/turn.h),
 * which every machine with update.onChange watches. Any node can write its annotations, so they only decide when a machine
 * fetches or applies its role, never what it applies.
 */
#ifndef PROMENADE_MEMBER_LIVE_ROLLOUT_H
#define PROMENADE_MEMBER_LIVE_ROLLOUT_H

#include "kube/config/cost.h"
#include "member/upgrade/turn.h"

/* Takes the lock for a change. Until a machine has passed it, only one may try it; after that the others follow while the
 * changed ones are Ready. Returns 1 if this machine is the first. After a failure call turn_end(). Errors: as turn_take(). */
int rollout_take(struct turn *turn, const struct role_change *change,
	const struct role *next, struct err *err) MUST_USE;

/* Records that this machine works with the change. Errors: those of api_patch(). */
int rollout_pass(struct turn *turn, const char *change_id, struct err *err) MUST_USE;

/* Makes all machines fetch their roles, unless LOCK_ROLES already has this value. Errors: those of api_patch(). */
int rollout_wake(struct turn *turn, const char *news, struct err *err) MUST_USE;

/* What a machine waits for between two attempts. Starts zeroed. */
struct rollout_wait {
	char roles[72]; /* the last value of LOCK_ROLES that it has seen */
	bool is_idle; /* the last attempt had nothing to do, and the roles have not changed since */
	bool is_stopped;         /* a machine had failed when that was read */
	struct turn_claim claim; /* it waits for room for this; value may be NULL */
};

/* Reads LOCK_ROLES, which must precede fetching the role. A failure only makes the next wait end early. */
void rollout_look(struct turn *turn, struct rollout_wait *wait);

/* Blocks until the roles have changed, the claim has room or is stopped, or so much time has passed. Returns true if the roles have changed,
 * or may have, because the lock could not be watched for a minute. */
bool rollout_await(struct env *env, const struct role *role, struct rollout_wait *wait,
	uint64_t limit_ms) MUST_USE;

#endif
