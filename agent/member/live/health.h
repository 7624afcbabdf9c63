/* SPDX-License-Identifier: MIT */
/*
 * The trial of a live change. A Node stays Ready for most of a minute after its kubelet has died, so the evidence comes from the
 * processes: systemd has not had to restart them, and the new kubelet has renewed the Node's Lease. A change is blamed only for
 * what worked before it, so that a broken machine can still get its repair.
 */
#ifndef PROMENADE_MEMBER_LIVE_HEALTH_H
#define PROMENADE_MEMBER_LIVE_HEALTH_H

#include <jansson.h>

#include "member/upgrade/turn.h"
#include "member/upgrade/upgrade.h"

enum health_part {
	HEALTH_CONTROL_PLANE = 1,
	HEALTH_API = 2, /* the node reaches it */
	HEALTH_LEASE = 4,
	HEALTH_READY = 8,
	HEALTH_ALL = 15
};

/* Starts zeroed, except for turn. Pointers are borrowed. */
struct health {
	struct turn *turn;
	unsigned int required; /* enum health_part */
	json_t *units; /* that must not fail, each with its count of automatic restarts */
	unsigned int pods;     /* a bit for each enum component that must restart */
	uint64_t pods_ms;      /* when their manifests were written */
	char kubelet_time[40]; /* when kubelet was restarted, as a Lease has it; or "" */
	const struct upgrade_record *upgrade; /* the versions that must run, or NULL */
	unsigned int failed; /* the part for which health_await() has failed, or 0 */
};

/* Notes what works now. Blocks for a few calls. */
void health_begin(struct health *health);

/* Call this after each restart of a unit. is_required is false for a unit that may have been broken already. */
void health_note_restart(struct health *health, const char *unit, bool is_required);

/* Fails with E_VERIFY if one of the units has failed or exited. */
int health_check_units(struct health *health, struct err *err) MUST_USE;

/* Waits until all that is required has worked for stable_ms, and returns 1 if everything else works too. Errors: E_VERIFY, at
 * once for a unit, and otherwise after a part of the role's timeouts.ready. */
int health_await(struct health *health, unsigned int ready_s, unsigned int stable_ms,
	struct err *err) MUST_USE;

/* Frees the units. */
void health_done(struct health *health);

#endif
