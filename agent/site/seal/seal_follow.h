/* SPDX-License-Identifier: MIT */
#ifndef PROMENADE_SITE_SEAL_SEAL_FOLLOW_H
#define PROMENADE_SITE_SEAL_SEAL_FOLLOW_H

#include "base/compiler.h"
#include "base/err.h"
#include "site/seal/seal.h"

/* Answers the requests for secrets in an access log. The caller sets the first four members, and zeroes the rest. */
struct seal_follower {
	const struct seal_folders *folders;
	void (*say)(void *context, const char *text); /* what was done or refused */
	void (*released)(
		void *context, const char *name); /* after that was said; or NULL */
	void *context;
	struct asked *asked; /* each name with each key, once */
	size_t asked_count;
	unsigned int told; /* a bit for each enum seal_line that was reported */
};

/* Takes a line of the log. A worker's secrets are sealed to the first key that asks in a live line. */
void seal_take_request(struct seal_follower *follow, const char *line, bool is_live);

/* Takes the code that a person has read on a console, and releases that machine. */
void seal_take_code(struct seal_follower *follow, const char *line);

/* Frees it. */
void seal_follower_done(struct seal_follower *follow);

/* The digits of a line that a person has typed as a code, in the form of
 * machine_key_code(). False when they are not eight. */
bool seal_read_code(const char *line, char ret[10]) MUST_USE;

#endif
