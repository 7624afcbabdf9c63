/* SPDX-License-Identifier: MIT */
/*
 * The guard restarts a machine whose new OS does not pass its trial in time. It is forked before the OS's init runs, so it depends on
 * nothing in that OS but the kernel, and it feeds the hardware watchdog in case the kernel hangs. SIGUSR1 ends it.
 */
#ifndef PROMENADE_PID1_GUARD_H
#define PROMENADE_PID1_GUARD_H

#include "base/guard_names.h"
#include "base/sys.h"

/* The timeout that the worker has asked for, or 0 if no trial begins. */
unsigned int guard_seconds(int root_fd);

/* Forks the guard. dev is the path of a mounted devtmpfs. */
void guard_start(const struct sys_ops *sys, const char *dev, unsigned int seconds);

/* Runs as rdinit= after a kexec: starts the guard, and then the initramfs's own /init. Returns only on failure. */
void guard_main(char **argv);

#endif
