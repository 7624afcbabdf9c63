/* SPDX-License-Identifier: MIT */
/* Step cluster in two files: a worker (cluster.c) and a control plane. */
#ifndef PROMENADE_MEMBER_STEPS_CLUSTER_PARTS_H
#define PROMENADE_MEMBER_STEPS_CLUSTER_PARTS_H

#include "base/compiler.h"
#include "kube/assets/kubelet_config.h"
#include "member/upgrade/upgrade.h"
#include "steps/step.h"

/* True when this machine is a worker of the role's cluster already; version[size] is then
 * what cluster.version was when it joined, "" for none. Reads the target. */
bool cluster_worker_version(
	struct env *env, const struct role *role, char *version, size_t size) MUST_USE;

/* The refusals of the step that can be known before any step has written, for member_guard(). Reads
 * only, and blocks as reclaim_check(). Errors: its, those of member_guard_role(), bootstrap_look() and
 * control_plane_join_look(); E_NOT_YET for a move to a new address while the node runs. */
int cluster_control_plane_admit(struct step_context *context, struct err *err) MUST_USE;

/* check of the step (steps/step.h) for a control plane. Reads the target, and asks etcd's
 * other members as members_is_stale() does. Errors:
 * those of bootstrap_look(), control_plane_join_look() and control_plane_renew_look(). */
int cluster_control_plane_check(
	struct step_context *context, struct step_report *ret, struct err *err) MUST_USE;

/* apply of the step for a control plane. Blocks for minutes, up to the role's timeouts.
 * Errors: those of bootstrap_run(), control_plane_join_run() and control_plane_renew(). */
int cluster_control_plane_apply(struct step_context *context, struct err *err) MUST_USE;

/* upgrade_control_plane() of this machine. Errors: its, and those of control_plane_params(). */
int cluster_control_plane_upgrade(struct step_context *context,
	const struct upgrade_record *record, struct err *err) MUST_USE;

#endif
