/* SPDX-License-Identifier: MIT */
/*
 * Snapshots of the running member (etcd.md#backups). A file in BACKUP_DIR is named
 * MACHINE-TIME.db, and gets that name when it is complete and checked.
 */
#ifndef PROMENADE_MEMBER_ETCD_BACKUP_H
#define PROMENADE_MEMBER_ETCD_BACKUP_H

#include "fetch/fetch.h"
#include "member/etcd/scratch.h"
#include "record/record.h"

#define BACKUP_DIR RECORD_ETCD "/backups"

struct backup {
	char path[160]; /* "": there is none */
	int64_t age_s;
	uint64_t size_bytes;
	bool uploaded;
	/* Of backup_make() alone. */
	uint64_t keys, revision;
	struct err unchecked; /* why it was not restored; code 0: it was */
};

/* Describes the newest backup on this machine. */
void backup_newest(const struct env *env, const struct role *role, struct backup *ret);

/* Takes a snapshot of this machine's member, which needs no quorum, and checks its sum. Restores
 * it, starts an etcd on it and counts its keys, where the machine has the programs. Then removes
 * the oldest beyond cluster.backup.keep. Blocks for seconds to minutes, also while another process
 * makes one. Errors: ENOSPC before anything is written, E_DIGEST, those of members_open(),
 * etcd_snapshot() and scratch_start(); the backups are then as before. */
int backup_make(struct env *env, const struct role *role, const struct facts *facts,
	struct backup *ret, struct err *err) MUST_USE;

/* Writes a snapshot to a new file outside the backups, and checks only its sum. Errors: as backup_make(). */
int backup_write_snapshot(struct env *env, const char *path, struct err *err) MUST_USE;

/* Uploads a backup to cluster.backup.url, and BOOTSTRAP_BACKUP_NOTE after it if etcd has a leader. Blocks up to an
 * hour. Errors: those of fetch_small(), errno. */
int backup_upload(struct env *env, struct fetch *fetch, const struct role *role,
	const struct backup *backup, struct err *err) MUST_USE;

/* Fetches the snapshot of cluster.recover.url to the new file path. Blocks up to an hour. Errors:
 * E_DIGEST, those of fetch_small(), errno. */
int backup_download(const struct env *env, struct fetch *fetch, const struct role *role,
	const char *path, struct err *err) MUST_USE;

#endif
