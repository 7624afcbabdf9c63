/* SPDX-License-Identifier: MIT */
/*
 * cluster.leave (etcd.md#leaving), while nothing of the node runs.
 *
 * The cluster is changed first: etcd's member, the turn, the Node. Each of these may be repeated.
 * Then a marker is written, and from then on the files go, whatever the next role says. The marker
 * stays under another name, so that a boot that falls back to an earlier role does not join again.
 */
#ifndef PROMENADE_MEMBER_IDENTITY_LEAVE_H
#define PROMENADE_MEMBER_IDENTITY_LEAVE_H

#include "fetch/fetch.h"
#include "host/env.h"
#include "model/facts.h"
#include "role/role.h"

/* All is borrowed. */
struct leave {
	struct env *env;
	const struct facts *facts;
	const struct role *role;
	const struct role *earlier; /* the accepted one; without a name: there is none */
	const struct fetch_config *http; /* for a FleetLock server, or NULL */
};

/* True when the machine has the CA that the role gives up, or is half way out. Reads the target. */
bool leave_is_due(const struct env *env, const struct role *role) MUST_USE;

/* True when the cluster has let the machine go, and files may be left. Reads the target. */
bool leave_has_begun(const struct env *env) MUST_USE;

/* True when the machine has left the role's cluster, and is in none now. Reads the target. */
bool leave_has_left(const struct env *env, const struct role *role) MUST_USE;

/* For a leave that is not due. Reads the target. Error: E_ROLE where the machine is in a cluster
 * that the role neither gives up nor joins, unless it has left the role's one before. */
int leave_check_pin(
	const struct env *env, const struct role *role, struct err *err) MUST_USE;

/* Appends the folders that leave_run() empties. */
void leave_places(struct strlist *ret);

/* For a machine that runs: succeeds unless leave_run() would refuse it whatever the others answer. Reads
 * the target. Errors: E_CONFLICT, those of members_open(). */
int leave_check(const struct leave *leave, struct err *err) MUST_USE;

/* Takes the machine out of its cluster, and appends to warnings what is left for a person to do.
 * Blocks up to about two minutes. Errors: E_NOT_YET (the node runs), E_CONFLICT (etcd would lose
 * its quorum, or the workers their endpoint), those of api_get() and members_remove(), after which
 * the machine is a member as before; errno. */
int leave_run(
	const struct leave *leave, struct strlist *warnings, struct err *err) MUST_USE;

#endif
