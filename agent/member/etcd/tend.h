/* SPDX-License-Identifier: MIT */
/* What a control plane repairs once its API server runs: after a boot, and from its hourly timer. */
#ifndef PROMENADE_MEMBER_ETCD_TEND_H
#define PROMENADE_MEMBER_ETCD_TEND_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "role/role.h"

/* Appends the taints with which a control plane's kubelet registers a Node, as KEY:EFFECT, unless
 * ret has a taint of that key already. None for a role of any other machine. */
void control_plane_taints(const struct role *role, struct strlist *ret);

/* Finishes a move to a new address (member/identity/move.h), corrects etcd's peer URL after a manual
 * restore, and gives a Node that kubelet has registered again the labels and taints of a control
 * plane. Appends a line to changes for each change. An API server that does not answer is an error
 * only during a move. Blocks up to 10 s per request. Errors: those of move_finish() and
 * node_object_mark(). */
int control_plane_tend(struct env *env, const struct role *role, struct strlist *changes,
	struct err *err) MUST_USE;

#endif
