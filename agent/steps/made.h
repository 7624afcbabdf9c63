/* SPDX-License-Identifier: MIT */
/*
 * The record of the files, links and unpacked archives that this agent has made, so that they
 * can be removed when a newer role no longer names them (steps/leftovers.c). Each has a line
 * in /etc/promenade/made, which is written before the thing itself:
 *
 *	STEP SHA256 PATH    a file, a link (digest of its target) or an unpacked archive
 *	STEP+ SHA256 PATH   the same, where others write too: stays while the role has this step
 *	STEP - PATH         took the place of a directory that was there before: stays
 *	STEP absent PATH    there shall be nothing
 *	STEP dir PATH       a directory: goes when it is empty
 *	settled SHA256      last line: only what the role with this digest names is left
 *
 * The first agents that read this record know nothing of originals (steps/edit/original.h): they
 * delete any file that a line names with its digest. Lines about directories, shared files and
 * files that replaced one of the OS therefore begin with "v2 ", which makes older agents skip them.
 */
#ifndef PROMENADE_STEPS_MADE_H
#define PROMENADE_STEPS_MADE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"

struct made_thing {
	char step[16];
	bool shared; /* no step lists it at every boot */
	bool is_v2;  /* its line was read with the prefix "v2 " */
	char sha256[65];
	char *path;
};

/* In place of a digest: nothing is there; a directory is. */
#define MADE_ABSENT "absent"
#define MADE_DIR "dir"

/* Sorted by path, which has a line for each content that it may hold: the last is the
 * newest. */
struct made {
	struct made_thing *things;
	size_t count;
	char settled[65]; /* digest of the role; "" when something was made since */
};

/* Reads the record; without one it is empty, and lines that do not parse are left out.
 * Caller made_done()s. Errors: errno of reading, -ENOMEM. */
int made_read(const struct env *env, struct made *ret, struct err *err) MUST_USE;

/* Adds a copy of a thing and clears made->settled. Errors: -ENOMEM. */
int made_add(struct made *made, const struct made_thing *thing) MUST_USE;

/* The newest thing at path with this digest (NULL: any), or NULL. Borrowed. */
const struct made_thing *made_find(
	const struct made *made, const char *path, const char *sha256) MUST_USE;

/* To be called before a thing is made on the target. Adds it unless it is the newest of its
 * path, with "-" as its digest when a directory is there. Reads the target. Errors: -ENOMEM. */
int made_expect(const struct env *env, struct made *made,
	const struct made_thing *thing) MUST_USE;

/* Adds the directories that will have to be made for the thing, which will be at path. Reads
 * the target. Errors: -ENOMEM. */
int made_expect_parents(const struct env *env, struct made *made,
	const struct made_thing *thing, const char *path) MUST_USE;

/* True when a line was read without the prefix "v2 " and needs it. Reads the target. */
bool made_needs_migration(const struct env *env, const struct made *made) MUST_USE;

/* Writes the record, durably; an empty one is removed. Errors: errno. */
int made_write(const struct env *env, const struct made *made, struct err *err) MUST_USE;

/* Frees all; takes an empty one. */
void made_done(struct made *made);

#endif
