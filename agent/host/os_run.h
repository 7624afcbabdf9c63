/* SPDX-License-Identifier: MIT */
/* Runs a program of the mounted OS from the initramfs. */
#ifndef PROMENADE_HOST_OS_RUN_H
#define PROMENADE_HOST_OS_RUN_H

#include "host/env.h"
#include "host/mount.h"

/* A directory that every OS has and leaves empty, where another file system can be mounted for such a program. */
#define OS_RUN_DIR "/run"

/* Runs argv, chrooted to the target, with /dev and /proc. Blocks without a limit. Errors: E_INSTALL with its output; errno. */
int os_run(struct env *env, const char *const *argv, struct err *err) MUST_USE;

/* Mounts a file system on OS_RUN_DIR, calls work with that directory, and flushes and unmounts it. Errors: those of work; errno. */
int os_with_mounted(struct env *env, const struct mount_wish *wish,
	int (*work)(void *context, int fd, struct err *err), void *context,
	struct err *err) MUST_USE;

#endif
