/* SPDX-License-Identifier: MIT */
/* etcd's members as a control plane sees them: etcd.md#members. */
#ifndef PROMENADE_MEMBER_ETCD_MEMBERS_H
#define PROMENADE_MEMBER_ETCD_MEMBERS_H

#include "member/data/local_etcd.h"
#include "role/role.h"

/* local_etcd_open() for a member that may run and write meanwhile. Errors: its, and E_USAGE on a
 * machine that is no control plane. */
int members_open(struct env *env, struct local_etcd *local, struct err *err) MUST_USE;

/* The members as this machine's own member has them, or else another member of its cluster; no
 * quorum is needed. Caller etcd_members_done()s. Blocks up to 10 s for each. Errors: E_CONFLICT
 * (only another cluster answers), those of etcd_post(). */
int members_list(const struct env *env, const struct local_etcd *local,
	struct etcd_members *ret, struct err *err) MUST_USE;

/* etcd_check_one_cluster() of the members in this machine's data and the control planes in its
 * role: a cluster that was created by mistake knows only itself. */
int members_check_one_cluster(const struct local_etcd *local, const struct role *role,
	struct err *err) MUST_USE;

/* True when this machine's etcd does not run, and all members with a quorum say that the same
 * cluster goes on without it, or that it has run as a learner and has no data of that. Any doubt
 * is false, so that a cluster whose machines all start at once comes back. Blocks up to about 10 s. */
bool members_is_stale(struct env *env) MUST_USE;

/* The member that a join has added, until it has its vote; else 0. Reads the target. */
uint64_t members_learner_id(const struct env *env) MUST_USE;

/* Removes that one, with or without its data. Blocks and fails as members_remove(); errno. */
int members_remove_learner(struct env *env, struct err *err) MUST_USE;

/* The ID of this machine's member, 0 where it is not known. Reads the target. */
uint64_t members_own_id(const struct env *env, const struct local_etcd *local) MUST_USE;

/* For a member that does not run: true when exactly half of the voters that it knows answer, so that
 * its vote decides. Blocks up to 10 s for each. */
bool members_need_own_vote(const struct local_etcd *local) MUST_USE;

/* Succeeds when a member with a quorum answers; local is a struct local_etcd. Blocks up to 10 s for
 * each. Errors: those of etcd_post(). */
int members_probe_quorum(void *local, struct err *err) MUST_USE;

/* Removes the member of this name or ID, if those that stay and answer are a majority of those
 * that stay. Blocks up to a minute. Errors: E_NOT_FOUND, E_CONFLICT (no majority; only
 * another cluster answers), those of etcd_member_remove(). */
int members_remove(struct env *env, struct local_etcd *local, const char *name,
	struct err *err) MUST_USE;

#endif
