/* SPDX-License-Identifier: MIT */
#ifndef PROMENADE_SITE_SEAL_SEAL_FOLLOW_H
#define PROMENADE_SITE_SEAL_SEAL_FOLLOW_H

#include "base/compiler.h"
#include "base/err.h"
#include "site/seal/seal.h"

/* Who follows the log along. All but say may be NULL. */
struct seal_watcher {
	void (*say)(void *context, const char *text); /* a line for a person */
	/* Each line of the log; is_live: it was not there at the start. False: it is no request for a secret. */
	bool (*line)(void *context, const char *line, bool is_live);
	void (*typed)(void *context); /* a person has ended a line */
	/* A code from elsewhere than standard input, which the watcher owns, or NULL. It is asked when the
	 * log was read to its end, and what is said until the next turn is the answer. */
	const char *(*code)(void *context);
	void (*released)(void *context, const char *name); /* after that was said */
	/* About twice a second, also between two lines, once what was there at the start is read. False ends
	 * seal_follow(). */
	bool (*turn)(void *context);
	void *context;
};

/* Reads the access log at path from its beginning, and goes on as it grows, also when it
 * was rotated. A worker's secrets are sealed for the first key that asks after what was
 * there at the start. A control plane is released when a person types the code of its
 * console on standard input. What is done and what is refused is said. Ends with a
 * pipe's writer, or by the watcher. Errors: errno of opening and reading. */
int seal_follow(const struct seal_folders *folders, const char *path,
	const struct seal_watcher *watcher, struct err *err) MUST_USE;

/* The digits of a line that a person has typed as a code, in the form of
 * machine_key_code(). False when they are not eight. */
bool seal_read_code(const char *line, char ret[10]) MUST_USE;

#endif
