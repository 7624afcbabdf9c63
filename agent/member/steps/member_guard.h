/* SPDX-License-Identifier: MIT */
/*
 * Whether a role may be applied to the control plane that is on this disk. The engine asks before the
 * first step writes, so that a refused machine keeps its host name, kubelet and last good role.
 */
#ifndef PROMENADE_MEMBER_STEPS_MEMBER_GUARD_H
#define PROMENADE_MEMBER_STEPS_MEMBER_GUARD_H

#include "base/compiler.h"
#include "steps/step.h"

/* The part that depends on role and disk alone: the role must not turn a control plane into a worker,
 * rename it, name another cluster or undo a key rotation, and a takeover must be possible. Reads the
 * target. Errors: E_EXISTS or E_UNSUPPORTED with what to do, those of leave_check_pin(). */
int member_guard_role(struct env *env, const struct role *role, struct err *err) MUST_USE;

/* The same, and the checks of hardware, address and etcd's data. Reads the target; after a change of
 * hardware or address it also asks the network, for some seconds. Errors: as above, and those of
 * cluster_control_plane_admit() and site_guard_worker(). */
int member_guard(struct step_context *context, bool is_preview, struct err *err) MUST_USE;

/* 0 when the keys that all control planes share can be read from the target. Errors: E_EXISTS, naming
 * the first file that cannot, and where to get it. */
int member_check_keys(const struct env *env, struct err *err) MUST_USE;

#endif
