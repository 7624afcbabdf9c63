/* SPDX-License-Identifier: MIT */
/* The names that the guard of an OS trial (pid1/guard.h) shares with those who start and stop it. */
#ifndef PROMENADE_BASE_GUARD_NAMES_H
#define PROMENADE_BASE_GUARD_NAMES_H

/* Its process name, and its file in the OS's initramfs. */
#define GUARD_NAME "promenade-guard"
/* Its timeout in seconds: after a kexec, and for PID 1. */
#define GUARD_VARIABLE "PROMENADE_GUARD"
#define GUARD_FILE "run/promenade/guard"

#endif
