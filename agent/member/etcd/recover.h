/* SPDX-License-Identifier: MIT */
/*
 * cluster.recover (etcd.md#recovery), while no etcd runs on the machine.
 *
 * The machine `on` makes the new data in a folder of its own, from a copy, and writes the id into
 * them: as a key, and as a file. They take the place of the old data in one rename, so a kill leaves
 * either, and the file says which. Every other control plane voids its data, and then joins only a
 * cluster that has the key (member/control/control_plane_join.h). Each machine notes the id last.
 */
#ifndef PROMENADE_MEMBER_ETCD_RECOVER_H
#define PROMENADE_MEMBER_ETCD_RECOVER_H

#include "member/control/control_plane.h"

/* True when the role has a recovery that this machine has not followed. Reads the target. */
bool recover_is_due(const struct env *env, const struct role *role) MUST_USE;

/* True when recover_run() has something to do, which it appends to changes; what keeps it from
 * that goes to warnings. Reads the target. */
bool recover_look(const struct control_plane_config *config, struct strlist *changes,
	struct strlist *warnings) MUST_USE;

/* Follows a recovery that is due. Afterwards the machine is etcd's only member, or has to join.
 * Blocks for seconds to minutes. Errors: E_EXISTS (the disk is another machine's or cluster's),
 * E_ROLE (no such data, no programs), those of etcd_paths_check(), backup_download(), scratch_start() and of getting
 * the keys; the data of the machine `on` are then as before. */
int recover_run(const struct control_plane_config *config, struct err *err) MUST_USE;

#endif
