/* SPDX-License-Identifier: MIT */
/* Where a recovery (member/etcd/recover.h) takes its data from, and why it may be refused. Nothing
 * here writes. */
#ifndef PROMENADE_MEMBER_ETCD_RECOVER_CHECK_H
#define PROMENADE_MEMBER_ETCD_RECOVER_CHECK_H

#include "member/control/control_plane.h"
#include "member/etcd/scratch.h"
#include "record/record.h"

/* In the directory 'member' of recovered data; holds the id of the recovery. */
#define RECOVER_ID_FILE "/" RECORD_RECOVERED_MARKER
#define RECOVER_FAILED "recover etcd, whose data are as before"

struct recover_source {
	char path[SCRATCH_PATH_SIZE]; /* on the target; "" for a recovery from a URL */
	bool is_aside; /* these data were set aside for an earlier recovery that never finished */
};

/* True if cluster.recover.on names this machine. */
bool recover_is_on(const struct role *role) MUST_USE;

/* True if the data of the role's recovery are in place already. Reads the target. */
bool recover_has_data(const struct env *env, const struct role *role) MUST_USE;

/* The snapshot or the member's data that a recovery starts from. Reads the target. */
struct recover_source recover_source_of(
	const struct env *env, const struct role_recover *recover) MUST_USE;

/* Succeeds if path is a complete snapshot or the data of a member. Errors: E_ROLE, E_FORMAT. */
int recover_check_source(
	const struct env *env, const char *path, struct err *err) MUST_USE;

/* Succeeds if it is certain where this machine's own data are. Errors: E_ROLE, those of wal_check(). */
int recover_check_disk(
	const struct control_plane_config *config, struct err *err) MUST_USE;

/* For a machine that has lost its record: succeeds unless another member or the newest backup shows
 * that this recovery has taken place. node has its clients. Blocks for seconds. Errors: E_NOT_YET,
 * E_EXISTS. */
int recover_check_not_done(const struct control_plane *node, struct err *err) MUST_USE;

/* All refusals of a due recovery that need neither a download nor etcd, so that they can come before
 * the first step writes. Errors: those above, and those of control_plane_check(). */
int recover_admit(const struct control_plane_config *config, struct err *err) MUST_USE;

#endif
