/* SPDX-License-Identifier: MIT */
/*
 * What follows an upgrade after the pivot: the node must prove that the new version works
 * (member/upgrade/upgrade.h). A unit runs `promenade settle` for that.
 *
 * Only time in which the fault can be this machine's counts against it. A worker waits for as
 * long as no API server answers, and a control plane for as long as the other members of etcd
 * are too few for a quorum with it.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_SETTLE_H
#define PROMENADE_MEMBER_UPGRADE_SETTLE_H

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "member/upgrade/upgrade.h"
#include "role/role.h"

/* Waits until the node has been Ready in this boot for some seconds, with all servers of a
 * control plane. record has the versions that they must have; NULL: any. Blocks for the role's
 * cluster.timeouts.ready of time that counts, and so without a limit. Errors: E_TIMEOUT with what
 * is wrong. */
int settle_await_node(struct env *env, const struct role *role,
	const struct upgrade_record *record, struct err *err) MUST_USE;

/* For a control plane that has proved itself: upgrades the objects of the cluster, unless another
 * API server has another version, whose machine will then do so. Blocks until all others have
 * answered and none of them is on trial, without a limit. ret_kept is as for upgrade_objects(). 1: this was not the last one.
 * Errors: those of upgrade_objects() that do not pass by themselves. */
int settle_cluster(struct env *env, const struct role *role,
	const struct upgrade_record *record, struct strlist *ret_kept,
	struct err *err) MUST_USE;

/* For a control plane without a record: 1 when the cluster's objects are of an older version than
 * its API server, with the record by which settle_cluster() upgrades them. The machine that was to
 * do that may have died. Blocks up to 20 s. Errors: those of api_get(). */
int settle_find_rest(
	struct env *env, struct upgrade_record *ret, struct err *err) MUST_USE;

/* Looks once at what settle_await_node() waits for. Errors: E_NOT_YET with what is wrong, also if the fault may be elsewhere. */
int settle_look(struct env *env, const struct role *role, struct err *err) MUST_USE;

/* The same for etcd and the three servers of a control plane alone. record is as for settle_await_node(). */
int settle_look_at_control_plane(
	struct env *env, const struct upgrade_record *record, struct err *err) MUST_USE;

/* Marks the Node of a control plane as on trial for a version, so that settle_cluster() waits for it. NULL removes the mark.
 * Errors: those of api_patch(). */
int settle_mark_trial(
	struct env *env, const char *name, const char *version, struct err *err) MUST_USE;

#endif
