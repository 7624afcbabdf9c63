/* SPDX-License-Identifier: MIT */
/* Child processes: a function of the agent in a fork of it, or a program, which gets its
 * arguments as an array and never through a shell. */
#ifndef PROMENADE_BASE_PROC_H
#define PROMENADE_BASE_PROC_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "base/sys.h"

#define PROC_OUTPUT_MAX (256U * 1024U)
/* Exit status of a child that could not do its work, as a shell has it. */
#define PROC_FAILED 127

/* Forks a child that calls run(context) and exits with what that returns, 0 to 255. It
 * has the parent's memory, descriptors and signal handlers, and is killed when the parent
 * dies. Returns its pid, for proc_wait(), or -errno of fork. */
pid_t proc_fork(
	const struct sys_ops *sys, int (*run)(void *context), void *context) MUST_USE;

/* Waits for a child to end and reaps it. Returns its exit status, or -signal when a signal
 * killed it; PROC_FAILED when there is no such child. */
int proc_wait(pid_t pid);

/* A child that works beside a main loop, and reports in lines of text. Zeroed, there is none. */
struct proc_child {
	pid_t pid;
	int output;  /* a file in memory, to which the child writes */
	off_t taken; /* how much of that has been read */
	int status;  /* as from proc_wait(), once has_ended is set */
	bool has_ended;
};

/* As proc_fork(). The child gets a process group of its own, and finds output set. Errors: -errno. */
int proc_child_start(const struct sys_ops *sys, struct proc_child *child,
	int (*run)(void *context), void *context) MUST_USE;

/* Reaps the child if it has ended, and kills what it has left behind. Does not block. */
bool proc_child_has_ended(struct proc_child *child) MUST_USE;

/* Appends the complete lines that have not been read yet, at most 8 MiB of them. Errors: -errno. */
int proc_child_read(struct proc_child *child, struct buf *ret) MUST_USE;

/* Kills the child and its group unless it has ended, and zeroes the struct. */
void proc_child_done(struct proc_child *child);

struct proc_spec {
	const char *const *argv; /* argv[0] is the path executed; NULL-terminated */
	const char *const *envp; /* NULL: an empty environment with PATH only */
	const char *chroot;      /* NULL or a directory to chroot into first */
	unsigned int timeout_ms; /* 0: no limit; at the limit the child is killed */
	bool shares_group; /* the caller is a proc_child, whose group the program stays in */
};

struct proc_result {
	int status; /* exit code, or -signal when killed by one */
	bool timed_out;
	struct buf output; /* stdout and stderr together, cut at PROC_OUTPUT_MAX */
};

/* Runs a program and waits for it, at most timeout_ms. Returns 0 also when the program
 * itself failed: ret->status tells. It has a process group of its own, which is killed at
 * the end, default signals, and no descriptors but 0 to 2. ret: caller
 * proc_result_done()s. Errors: errno of fork or pipe; E_CHILD when it could not be
 * executed. */
int proc_run(const struct sys_ops *sys, const struct proc_spec *spec,
	struct proc_result *ret, struct err *err) MUST_USE;

/* Sets every signal to its default action and blocks none; for a child before it executes
 * a program. */
void proc_reset_signals(void);

/* How it ended, into text[size]: "exit status 1", "killed by signal 9 (Killed)", "timed
 * out". */
void proc_result_text(const struct proc_result *result, char *text, size_t size);

/* Frees the output; takes an empty one. */
void proc_result_done(struct proc_result *result);

#endif
