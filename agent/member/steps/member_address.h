/* SPDX-License-Identifier: MIT */
/* The address of a control plane in this boot: the recorded one, or a new one that it moves to. */
#ifndef PROMENADE_MEMBER_STEPS_MEMBER_ADDRESS_H
#define PROMENADE_MEMBER_STEPS_MEMBER_ADDRESS_H

#include "base/compiler.h"
#include "steps/step.h"

/* Addresses are "" where they are unknown. */
struct member_address {
	char advertised[64]; /* by etcd and the API server after this boot */
	char recorded[64];   /* that the static pods and certificates have now */
	char node[64];       /* that the installed OS will have */
	bool certain;        /* node is so */
	bool moves;          /* move_run() is due (member/identity/move.h) */
	bool is_stuck; /* it cannot move, although the role's endpoint does; warning says why */
	char warning[ERR_TEXT_MAX]; /* what may keep the servers from starting, or "" */
};

/* Reads the role and the target. Errors: those of kubelet_node_ip(). */
int member_address_find(const struct step_context *context, struct member_address *ret,
	struct err *err) MUST_USE;

/* Changes kubelet's address back to the recorded one if advertiseAddress names an address that the
 * machine does not have, and the control plane does not move there. Errors: as above. */
int member_address_for_kubelet(
	const struct step_context *context, char address[64], struct err *err) MUST_USE;

/* True when no other etcd member depends on this control plane's address. Reads the target. */
bool member_address_is_free(const struct env *env, const struct role *role) MUST_USE;

#endif
