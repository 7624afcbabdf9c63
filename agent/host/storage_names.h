/* SPDX-License-Identifier: MIT */
/* The names by which storage servers know a machine. A server takes two machines with one name for one machine. */
#ifndef PROMENADE_HOST_STORAGE_NAMES_H
#define PROMENADE_HOST_STORAGE_NAMES_H

#include "host/env.h"

#define STORAGE_NAME_COUNT 3U

struct storage_name {
	const char *path, *prefix; /* a UUID follows the prefix */
	const char *user;          /* the binary that needs the file */
};

extern const struct storage_name storage_names[STORAGE_NAME_COUNT];

/* The name in the target's file, without comments. "" if there is none. */
struct str_path storage_name_read(
	const struct env *env, const struct storage_name *name) MUST_USE;

/* True if the target has such a file or its binary, but no name. */
bool storage_names_are_missing(const struct env *env) MUST_USE;

/* Empties the files that the target has. Errors: errno. */
int storage_names_clear(const struct env *env, struct err *err) MUST_USE;

/* Writes the missing names. They derive from the machine ID, so a repeated update gives the same ones. Errors: errno. */
int storage_names_fill(const struct env *env, struct err *err) MUST_USE;

#endif
