/* SPDX-License-Identifier: MIT */
/* etcd's write-ahead log, where --wal-dir keeps it outside of the data directory. */
#ifndef PROMENADE_MEMBER_ETCD_WAL_H
#define PROMENADE_MEMBER_ETCD_WAL_H

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"

/* Copies the log into the data directory and clears --wal-dir in the static pod, so that one rename
 * can replace all of the member's data. The original log stays. Does nothing unless that flag is
 * the only reason why etcd_paths_check() fails. No etcd may run. May be killed and repeated.
 * Errors: E_UNSUPPORTED with what to do, errno. */
int wal_gather(const struct env *env, struct err *err) MUST_USE;

/* Succeeds if wal_gather() would, and etcd_paths_check() after it. Reads the target. Errors: theirs. */
int wal_check(const struct env *env, struct err *err) MUST_USE;

#endif
