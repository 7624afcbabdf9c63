/* SPDX-License-Identifier: MIT */
/* A temporary server (temporary.h) between fork and exec. */
#ifndef PROMENADE_MEMBER_CONTROL_TEMPORARY_CHILD_H
#define PROMENADE_MEMBER_CONTROL_TEMPORARY_CHILD_H

#include "base/compiler.h"
#include "member/control/temporary.h"

/* How many files a server may have open, also one of a busy cluster. */
#define TEMPORARY_FILES 65536U

/* What a child that could not execute the program writes into the pipe to its parent. The
 * pipe is closed by a successful exec. */
struct temporary_failure {
	int code;      /* errno */
	char what[96]; /* "mount '/proc'" */
};

struct temporary_child {
	const struct env *env;
	const struct temporary_program *program;
	int log_fd;
	int failure_fd; /* O_CLOEXEC */
};

/* The mount points that it needs on the target, NULL-terminated. */
extern const char *const temporary_mount_points[];

/* Executes the program in a mount namespace of its own; for proc_fork(), with a struct
 * temporary_child. Does not return. */
int temporary_child_exec(void *context);

#endif
