/* SPDX-License-Identifier: MIT */
/*
 * Servers of the installed OS as plain child processes, before that OS has booted: the
 * temporary control plane (cluster.md#bootstrap). Each is chrooted into the target in a
 * mount and host name namespace of its own, so that it finds its loader, its files by
 * their final paths, /proc and a small /dev, and nothing of the agent's. It dies with
 * the agent. Its output is appended to a file in TEMPORARY_LOG_DIR on the target.
 */
#ifndef PROMENADE_MEMBER_CONTROL_TEMPORARY_H
#define PROMENADE_MEMBER_CONTROL_TEMPORARY_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "record/record.h"

#define TEMPORARY_LOG_DIR RECORD_LOGS

/* What to run. Borrowed during the call; name must outlive the process. */
struct temporary_program {
	const char *name;              /* "etcd": for messages and its log */
	const char *path;              /* of its binary beneath the target */
	const struct strlist *command; /* argv, argv[0] included */
	const char *node, *address;    /* its host name, and what that resolves to */
};

struct temporary;

/* Brings the loopback link up, which the installed OS would do later. Errors: errno. */
int temporary_loopback_up(const struct env *env, struct err *err) MUST_USE;

/* Starts a program; returns once it is executed. Makes missing mount points (/proc,
 * /dev, /run, /tmp) and the log's folder on the target. Caller temporary_free()s.
 * Errors: errno; E_CHILD naming what the child could not do. */
int temporary_start(struct env *env, const struct temporary_program *program,
	struct temporary **ret, struct err *err) MUST_USE;

/* 0 while it runs, else E_CHILD with how it ended and the line of its log that explains
 * most. / */
int temporary_check(struct temporary *program, struct err *err) MUST_USE;

struct temporary_probe {
	/* 0 when the program serves, else err says what is missing. May block a few
	 * seconds. */
	int (*ready)(void *context, struct err *err);
	void *context;
	unsigned int timeout_s;
};

/* Waits until the program serves. Errors: those of temporary_check() at once; E_TIMEOUT
 * with the last error of the probe, a line of the log, and the key of the role that
 * gives more time. */
int temporary_wait(struct temporary *program, const struct temporary_probe *probe,
	struct err *err) MUST_USE;

/* Waits until a program that is no server has ended with status 0. Errors: E_TIMEOUT, those of
 * temporary_check(). */
int temporary_finish(
	struct temporary *program, unsigned int timeout_s, struct err *err) MUST_USE;

/* Sends SIGTERM, waits at most timeout_s seconds for the end, and frees; takes NULL.
 * Errors: E_TIMEOUT when it had to be killed; E_CHILD when it had ended before. */
int temporary_stop(
	struct temporary **program, unsigned int timeout_s, struct err *err) MUST_USE;

/* Kills what still runs, reaps it and frees; takes NULL. For CLEANUP. */
void temporary_free(struct temporary **program);

#endif
