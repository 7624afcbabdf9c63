/* SPDX-License-Identifier: MIT */
/* The addresses that change while a node runs: those of the control planes, in /etc/hosts, and a worker's own. */
#ifndef PROMENADE_MEMBER_LIVE_ADDRESSES_H
#define PROMENADE_MEMBER_LIVE_ADDRESSES_H

#include "member/upgrade/turn.h"

/* Puts the control planes that /etc/hosts knows before those of a stored role. Errors: -ENOMEM. */
int addresses_adopt(const struct env *env, struct role_cluster *cluster) MUST_USE;

/* Adds the control planes of a role from the server to /etc/hosts, for a node that has lost all that it knew. Errors: errno. */
int addresses_add_offered(struct env *env, const struct role *own,
	const struct role *offered, struct strlist *ret_changes,
	struct err *err) MUST_USE;

/* Makes /etc/hosts list the cluster's control planes. One that is down stays for as long as it has a Node. Appends a line for
 * a change. Blocks for a few calls. Errors: those of api_get(); errno. */
int addresses_follow_cluster(
	struct turn *turn, struct strlist *ret_changes, struct err *err) MUST_USE;

/* If a worker has lost the address that its boot gave kubelet, moves kubelet and the pod network to its new one. May be killed and
 * repeated. Errors: those of systemd_call() and api_get(); errno. */
int addresses_follow_lease(
	struct turn *turn, struct strlist *ret_changes, struct err *err) MUST_USE;

#endif
