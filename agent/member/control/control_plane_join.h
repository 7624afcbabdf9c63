/* SPDX-License-Identifier: MIT */
/*
 * A machine joins a cluster as a further control plane, before the pivot. It gets the
 * keys that all control planes share, certificates issued from them, kubelet's
 * configuration, a Node, a place among etcd's members, and the static pods. Its servers
 * start after the pivot: etcd begins as a learner and gets its vote from a unit
 * (member/control/promote.h).
 *
 * After a kill the next run goes on: etcd lists its members, and the marker says which of
 * them this machine is (member/control/join_record.h).
 */
#ifndef PROMENADE_MEMBER_CONTROL_CONTROL_PLANE_JOIN_H
#define PROMENADE_MEMBER_CONTROL_CONTROL_PLANE_JOIN_H

#include "base/compiler.h"
#include "base/err.h"
#include "member/control/control_plane.h"
#include "member/control/join_record.h"

/* Reads how far the join is. Errors: those of join_record_look(). */
int control_plane_join_look(const struct control_plane_config *config,
	enum join_state *ret, struct err *err) MUST_USE;

/* Joins, or finishes a join. Blocks up to the role's timeouts. Effects: the target, the
 * Node, etcd's members. Errors: E_ROLE (no address; the role does not fit the cluster),
 * E_NOT_YET (clock; a voter is down), E_TIMEOUT (another learner), E_TRUST, E_NOT_FOUND
 * (the uploaded keys are gone), E_EXISTS (the name is another machine's; a member of our
 * name is alive), E_UNSUPPORTED, those of delivery_get(), api_get() and writing. */
int control_plane_join_run(
	const struct control_plane_config *config, struct err *err) MUST_USE;

/* True when kubeadm has made this machine a control plane of the role's cluster, under the role's
 * name, and the agent has no record of it yet. Reads the target. */
bool control_plane_is_adoptable(const struct control_plane_config *config) MUST_USE;

/* Writes the record of a join for such a machine, which is from then on like one that the agent
 * has made, and renews what does not fit. Errors: errno, those of control_plane_renew(). */
int control_plane_adopt(
	const struct control_plane_config *config, struct err *err) MUST_USE;

/* For a machine that has joined or bootstrapped: appends a line for each certificate or
 * kubeconfig that is missing, does not fit or expires. None where the target does not
 * have the shared keys. ret_warnings, which may be NULL, gets one for each certificate from
 * another issuer. Reads only. Errors: those of control_plane_params(). */
int control_plane_renew_look(const struct control_plane_config *config,
	struct strlist *ret_changes, struct strlist *ret_warnings,
	struct err *err) MUST_USE;

/* Succeeds when this control plane has what it needs to issue certificates. Reads only. Errors:
 * E_TRUST with the cause. */
int control_plane_can_renew(
	const struct control_plane_config *config, struct err *err) MUST_USE;

/* Makes those anew. On a control plane that runs, it requests the restart of the components that
 * use them (member/running/restart.h). Errors: those of control_plane_write_pki(). */
int control_plane_renew(
	const struct control_plane_config *config, struct err *err) MUST_USE;

/* Asks once whether another control plane runs a cluster that has had the role's recovery. 0: one
 * does; 1: none that answers. Blocks for some seconds for each endpoint. Errors: those of getting
 * the keys, -ENOMEM. */
int control_plane_find_recovered(
	const struct control_plane_config *config, struct err *err) MUST_USE;

#endif
