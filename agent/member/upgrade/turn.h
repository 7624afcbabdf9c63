/* SPDX-License-Identifier: MIT */
/*
 * Whose turn it is to reboot (upgrades.md#updates). The lock is a ConfigMap with a key
 * for each machine that has a turn, or a FleetLock server. No turn expires: a machine that does
 * not come back stops the others.
 *
 * A note on the machine is written before the turn is asked for, and outlasts it. So after a kill
 * at any instant the machine knows that it may have something to give back.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_TURN_H
#define PROMENADE_MEMBER_UPGRADE_TURN_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "fetch/fetch.h"
#include "host/env.h"
#include "kube/api/client.h"
#include "model/upgrade.h"
#include "role/role.h"

struct turn_note {
	enum turn_state state;
	char role[65],
		before[65]; /* upgrade_digest() of the new and of the accepted role */
	char boot[40];      /* the ID of the boot that has written it */
	char fleet_lock[2049], group[256]; /* where the turn is from; "": the cluster */
};

/* Values of a machine's key in the cluster's lock, besides "worker" and "control-plane". */
#define TURN_LIVE "live" /* a change without a restart */
#define TURN_LIVE_CONTROL_PLANE "live-control-plane"
#define TURN_FAILED "failed"

/* What a machine asks of the cluster's lock. */
struct turn_claim {
	const char *value; /* of its key; static storage */
	unsigned int
		at_once; /* how many machines may hold the lock, if their values allow that */
	char change_id
		[17]; /* of a live change, whose progress limits that number; or "" */
};

/* Begins as all zero but for the first three, which are borrowed. Stays where it is. */
struct turn {
	struct env *env;
	const struct role *role;         /* the accepted one */
	const struct fetch_config *http; /* whom a FleetLock server is trusted by */
	struct client client;            /* the node's */
	struct turn_note note;
	struct turn_claim
		awaited; /* the last claim that other machines were in the way of */
};

/* Reads the note; without one its state is TURN_NONE. Errors: errno. */
int turn_read(const struct env *env, struct turn_note *ret, struct err *err) MUST_USE;

/* Writes the note durably with this state; TURN_NONE removes it. Errors: errno. */
int turn_write(struct turn *turn, enum turn_state state, struct err *err) MUST_USE;

/* Reads the note and the node's certificate; connects to nothing yet. Caller turn_done()s, also on
 * failure. Errors: those of client_open(). */
int turn_open(struct turn *turn, struct err *err) MUST_USE;

/* Wipes and frees. */
void turn_done(struct turn *turn);

/* On a control plane, makes the cluster's lock, and the nodes' rights for the lock and for a drain,
 * where they are missing. Blocks for a few calls. Errors: those of client_open() and api_apply(). */
int turn_make_lock(struct turn *turn, struct err *err) MUST_USE;

/* On a control plane, lets nodes list Nodes and PodDisruptionBudgets. Errors: as turn_make_lock(). */
int turn_grant_lists(struct turn *turn, struct err *err) MUST_USE;

/* Reads the cluster's lock. The caller json_decref()s ret. Errors: E_NOT_YET, those of api_get(). */
int turn_read_lock(struct turn *turn, json_t **ret, struct err *err) MUST_USE;

/* True if that lock allows the claim. Pure. */
bool turn_has_room(
	const json_t *lock, const char *name, struct turn_claim claim) MUST_USE;

/* Sets the machine's key in a lock that was just read. Errors: E_NOT_YET with who comes first; those of api_patch(). */
int turn_claim(struct turn *turn, const json_t *lock, struct turn_claim claim,
	struct err *err) MUST_USE;

/* Sets the key to TURN_FAILED, whoever holds the lock, which stops all other machines. Errors: those of api_patch(). */
int turn_stop_others(struct turn *turn, struct err *err) MUST_USE;

/* On a worker, fails with E_NOT_YET while the cluster is older than the wanted version, which may be NULL. */
int turn_check_order(struct turn *turn, const char *wanted, struct err *err) MUST_USE;

/* Asks once for the turn, for the role next, whose digests the caller has put into the note. A
 * worker does not ask while the cluster is older than next, unless it leaves. Succeeds also where the machine has
 * the turn. Blocks for a few calls. After a failure call turn_end(). Errors: E_NOT_YET with who
 * comes first; those of api_patch() and fetch_small(). */
int turn_take(struct turn *turn, const struct role *next, bool leaves,
	struct err *err) MUST_USE;

/* After turn_take(): asks the cluster's lock again, where a person may have paused the turns or
 * removed the machine's key. Blocks for two calls. Errors: E_NOT_YET; those of api_patch(). */
int turn_confirm(struct turn *turn, const struct role *next, struct err *err) MUST_USE;

/* Uncordons the node, gives the turn back unless state is TURN_KEPT, and writes the note with that
 * state. May be repeated. Blocks for a few calls. Errors: those of api_patch() and fetch_small();
 * the note stays then. */
int turn_end(struct turn *turn, enum turn_state state, struct err *err) MUST_USE;

/* Ends a turn that the cluster knows of and the machine does not: its note was lost with its disk,
 * or etcd was restored from a snapshot of that time. Blocks for a few calls. Says nothing of a
 * failure, for the next update tries again. */
void turn_drop_lost(struct turn *turn);

/* Succeeds when etcd can do without this machine: on a worker; else where all members vote and are
 * healthy, and are one, or three and more. Blocks up to 20 s and the calls. Errors: E_NOT_YET,
 * E_UNSUPPORTED (two members), those of local_etcd_open() and etcd_wait_healthy(). */
int turn_check_etcd(struct turn *turn, struct err *err) MUST_USE;

#endif
