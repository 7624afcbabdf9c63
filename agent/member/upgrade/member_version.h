/* SPDX-License-Identifier: MIT */
/*
 * Which Kubernetes this machine is on, and shall be on after this boot. A member whose role asks
 * for another version is upgraded (member/upgrade/upgrade.h) where that is allowed now. Else it
 * keeps its version: kubelet must never be newer than an API server, and static pods must not
 * change in part. What belongs to the version in the role then gives way to what the machine has;
 * everything else of the role is applied.
 *
 * A control plane's version is in the static pods of its API server and etcd, a worker's in the
 * record of its join. To it belong kubelet (program, path, extraArgs) and the images; kubeadm and
 * kubectl may be newer. They come from the last role that was accepted with that version, which
 * step state keeps for as long as the accepted one asks for another, or has it on trial.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_MEMBER_VERSION_H
#define PROMENADE_MEMBER_UPGRADE_MEMBER_VERSION_H

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "member/upgrade/upgrade.h"
#include "role/role.h"

/* Reads the role that the machine has its version from; without one ret stays as it is. Caller
 * role_done()s. */
void version_read_earlier(const struct env *env, struct role *ret);

/* Decides that before the role is planned, and sets leaves, upgrades, goes_back and kept in
 * role->cluster; with kept the role becomes one for the version that the machine has. text is the
 * role's; is_stale says that it is an earlier boot's. A machine without kubelet.conf is refused a
 * version that it cannot join or bootstrap with, before anything is written. Reads the target,
 * and asks the cluster, for at most 10 s a call. Errors: E_NOT_YET (a node that runs would have to go back), -ENOMEM, errno of reading, those of
 * join_check_version() and params_check_role(). */
int version_choose(struct env *env, struct role *role, const struct buf *text,
	bool is_stale, struct err *err) MUST_USE;

/* For a machine that runs: 1 when a boot with this role would begin an upgrade now, or take it
 * out of its cluster; 0 when the role asks for neither. Reads and blocks as version_choose(). Errors: why the machine would keep its
 * version; E_NOT_YET where that may pass by itself. */
int version_is_due(struct env *env, const struct role *role, const struct buf *text,
	struct err *err) MUST_USE;

/* Begins the upgrade that version_choose() has allowed. Errors: those of upgrade_begin(). */
int version_begin(struct env *env, const struct role *role, const struct buf *text,
	struct err *err) MUST_USE;

#endif
