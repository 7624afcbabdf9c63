/* SPDX-License-Identifier: MIT */
/* ROLE of the command line: a file, "-" or an https URL, fetched with the CAs that the
 * person trusts. */
#ifndef PROMENADE_COMMAND_COMMAND_ROLE_H
#define PROMENADE_COMMAND_COMMAND_ROLE_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "command/command.h"
#include "host/env.h"
#include "fetch/fetch.h"
#include "role/role.h"

/* The client and what it borrows. */
struct command_http {
	struct buf ca;
	struct fetch_config config;
	struct fetch *fetch;
};

/* A client that trusts the CAs in file options->ca, the system's, or both. It stays where
 * it is and borrows env; command_http_done() frees. Errors: errno of the file,
 * those of fetch_new(). */
int command_http_open(struct env *env, const struct options *options,
	struct command_http *ret, struct err *err) MUST_USE;

/* Frees; takes a zeroed one. */
void command_http_done(struct command_http *http);

/* Reads and parses the role called name. Every mistake is said on stderr, as
 * "NAME:LINE:COLUMN: what". ret_text gets the exact bytes (caller buf_done()s), ret the
 * role (caller role_done()s). Blocks as fetch_small(). Errors: those of reading, of
 * fetch_small() and of role_parse(). is_reported: err goes to somebody who does not see stderr,
 * and repeats the first mistake. */
int command_read_role(const struct command_http *http, const char *name, bool is_reported,
	struct buf *ret_text, struct role *ret, struct err *err) MUST_USE;

#endif
