/* SPDX-License-Identifier: MIT */
/* What the commands share: reading what a person named, and answering. */
#ifndef PROMENADE_COMMAND_COMMAND_PARTS_H
#define PROMENADE_COMMAND_COMMAND_PARTS_H

#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "check/source.h"
#include "host/env.h"
#include "model/facts.h"
#include "role/role.h"

/* Initializes env with the OS at root as its target. Errors: errno. */
int command_open_root(struct env *env, const char *root, struct err *err) MUST_USE;

/* Flushes standard output. Errors: errno, also of an earlier write. */
int command_flush(struct err *err) MUST_USE;

/* Prints on stdout, as command_flush(). Fails with ENOMEM if text->failed is set. */
int command_print(const struct buf *text, struct err *err) MUST_USE;

/* A path that a person typed: relative to where they are, links followed; "-" is standard
 * input. Errors: errno, E_TOO_BIG above max bytes. */
int command_read_path(
	const char *path, size_t max, struct buf *ret, struct err *err) MUST_USE;

/* Says every mistake of the document called name on stderr, "NAME:LINE:COLUMN: what". The
 * parser's err, if given, has only their number afterwards, so that the first is not said twice. */
void command_print_mistakes(
	const char *name, const struct role_mistakes *mistakes, struct err *err);

/* Writes a file that a person named, at once or not at all. Errors: errno. */
int command_write_path(const struct env *env, const char *path, const struct buf *text,
	struct err *err) MUST_USE;

/* Facts from what `promenade facts` prints, or from its capture; of a capture *ret_source
 * answers questions (caller source_free()s; NULL: not wanted, or a text has none).
 * Errors: E_FORMAT. */
int command_parse_facts(const struct buf *text, struct facts *ret,
	struct source **ret_source, struct err *err) MUST_USE;

#endif
