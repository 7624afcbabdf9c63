/* SPDX-License-Identifier: MIT */
/* Large files beneath a directory fd, as in base/fs.h: reading one in place, and copying. */
#ifndef PROMENADE_BASE_FS_COPY_H
#define PROMENADE_BASE_FS_COPY_H

#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/sys.h"

/* A file in memory, read-only. All zero: none. */
struct fs_map {
	const uint8_t *bytes;
	size_t len;
};

/* Maps the file at path. A process that reads what another one has truncated gets SIGBUS.
 * Caller fs_map_done()s. Errors: those of fs_open_file(), errno. */
int fs_map(int dirfd, const char *path, struct fs_map *ret, struct err *err) MUST_USE;

/* Unmaps; takes an empty one. */
void fs_map_done(struct fs_map *map);

/* Copies a file, or the files beneath a directory, with their modes, each as fs_replace() writes
 * it. What is at `to` and not at `from` stays, and a file that is equal already is not written.
 * A missing `from` is success; empty directories and special files are left out. Nobody may
 * write to `from` meanwhile. Blocks on the disk. Errors: errno. */
int fs_copy(const struct sys_ops *sys, int dirfd, const char *from, const char *to,
	struct err *err) MUST_USE;

/* fs_make_dirs(), and the last directory gets mode 0700. Errors: errno. */
int fs_make_private(
	const struct sys_ops *sys, int dirfd, const char *path, struct err *err) MUST_USE;

#endif
