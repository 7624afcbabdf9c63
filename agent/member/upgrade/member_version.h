/* SPDX-License-Identifier: MIT */
/*
 * The effective role: what a boot applies, derived from the parsed role and upgrade_next().
 *
 * A member that may not upgrade keeps its version, because kubelet must never be newer than an API server and the
 * static pods must not change in part. kubelet (binary, path, extraArgs) and the images then come from the last role
 * with that version. Everything else is applied; kubeadm and kubectl may be newer. The effective role also has the
 * running cluster's endpoint and networks (member/steps/settings.h).
 */
#ifndef PROMENADE_MEMBER_UPGRADE_MEMBER_VERSION_H
#define PROMENADE_MEMBER_UPGRADE_MEMBER_VERSION_H

#include "host/env.h"
#include "model/plan.h"

/* Starts zeroed. The caller calls role_done() on role, also after a failure. */
struct version_choice {
	struct upgrade_next next;
	struct role role;
};

/* text is the role's, and is_stale says that it is from an earlier boot. Reads the target, and asks the cluster for up
 * to 10 s per request. Errors: E_NOT_YET if a running node would have to roll back; for a machine that is not a
 * member, those of join_check_version() and params_check_role(); those of survey_read() and settings_keep(). */
int version_choose(struct env *env, const struct role *role, const struct buf *text,
	bool is_stale, struct version_choice *ret, struct err *err) MUST_USE;

/* The same from captured facts, assuming that the cluster agrees. Errors: E_NEWER, -ENOMEM. */
int version_foresee(const struct facts *facts, const struct role *role,
	const struct buf *text, struct version_choice *ret, struct err *err) MUST_USE;

#endif
