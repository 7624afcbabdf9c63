/* SPDX-License-Identifier: MIT */
/*
 * A control plane's disk in a machine other than the one that its record names. After a mainboard
 * replacement the machine carries on as the same member. A cloned disk looks the same, so the role
 * must match this machine and have the recorded name and address, and no other machine may be
 * running as that member.
 */
#ifndef PROMENADE_MEMBER_IDENTITY_RECLAIM_H
#define PROMENADE_MEMBER_IDENTITY_RECLAIM_H

#include "member/control/control_plane.h"

/* True when the record, or the marker of an unfinished join or bootstrap, names another machine.
 * Reads the target. */
bool reclaim_is_due(const struct control_plane_config *config) MUST_USE;

/* 0 when a member of this disk's etcd cluster answers at the address. Blocks for a few seconds.
 * Errors: those of local_etcd_connect() and etcd_status(). */
int reclaim_ask_etcd(struct env *env, const char *address) MUST_USE;

/* 0 when no other machine is found to run as this disk's member: its etcd does not answer at the
 * recorded address, no other host has that address, and no other member is connected to it. Reads
 * only; blocks for a few seconds per member. Errors: E_EXISTS, with the evidence. */
int reclaim_check_alone(struct env *env, struct err *err) MUST_USE;

/* 0 when this machine may carry on as the member. address is the one that the node will certainly
 * have, else "". Reads and blocks as reclaim_check_alone(). Errors: E_EXISTS, with what to do. */
int reclaim_check(const struct control_plane_config *config, const char *address,
	struct err *err) MUST_USE;

/* Writes this machine into the record and the markers. May be killed and repeated. Errors: errno. */
int reclaim_run(const struct control_plane_config *config, struct err *err) MUST_USE;

#endif
