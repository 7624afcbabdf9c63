/* SPDX-License-Identifier: MIT */
/*
 * Artifacts: bytes named by URL and SHA-256 that become a file or a directory of the
 * installed OS. They are fetched to a file beside the final name, hashed, and unpacked if they
 * are an archive; one rename publishes them. An agent that is killed leaves the old or the new
 * version, never a part; the next run goes on with what was fetched.
 *
 * A stamp remembers what was published (/var/lib/promenade/artifacts/NAME in the target):
 * the digest, and size, mtime, ctime and inode of each file. While they fit, a check reads
 * no artifact again.
 */
#ifndef PROMENADE_FETCH_ARTIFACT_ARTIFACT_H
#define PROMENADE_FETCH_ARTIFACT_ARTIFACT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "fetch/fetch.h"
#include "fetch/unpack/unpack_rules.h"

enum artifact_kind {
	ARTIFACT_FILE,    /* the bytes are the file */
	ARTIFACT_TREE,    /* an archive whose tree is the directory; refuses to replace a
			   * directory that was not made by us */
	ARTIFACT_PLUGINS, /* an archive of programs; what others put into the directory is
			     kept */
	ARTIFACT_MODULES  /* an archive of the modules of kernel `release` */
};

/* What shall be. All borrowed. */
struct artifact {
	enum artifact_kind kind;
	const char *url;     /* or several of the same bytes, with blanks between them */
	const char *sha256;  /* 64 lower-case hex digits */
	const char *path;    /* in the target, absolute */
	mode_t mode;         /* ARTIFACT_FILE */
	bool plain;          /* ARTIFACT_FILE: where the bytes are compressed, the file
			      * is what they unpack to */
	const char *release; /* ARTIFACT_MODULES: of the running kernel */
	unsigned int part;   /* ARTIFACT_PLUGINS: 0, 1, .. where several have one path */
};

/* True in *ret_done when the artifact is published and nothing is left over beside it;
 * else change[size] says what apply would do. Reads only; a file without stamp is hashed.
 * Errors: errno of reading; EEXIST for a directory that ARTIFACT_TREE must not replace;
 * EISDIR, ENOTDIR for what is no file or no directory.
 */
int artifact_check(struct env *env, const struct artifact *artifact, bool *ret_done,
	char *change, size_t size, struct err *err) MUST_USE;

/* Refuses, before anything is fetched, what cannot fit: asks the servers how large the
 * artifacts are that are not published yet, and compares with what is free on each file
 * system. What a server does not say, and what an archive unpacks to beyond its own size,
 * counts as nothing, so that nothing is refused that would have fitted. Blocks on the
 * network, not for long. Errors: ENOSPC, naming the file system and what is missing;
 * -ENOMEM. */
int artifacts_check_space(struct env *env, struct fetch *fetch,
	const struct artifact *artifacts, size_t count, struct err *err) MUST_USE;

/* Fetches and publishes the artifacts that are not there, several at once. A failure of one
 * does not stop the others; the error is that of the first. Blocks. May be killed at any
 * instant. progress may be NULL, and fetch where nothing has to be fetched.
 * Errors: E_DIGEST, E_NET, those of fetch_streams() and unpack_archive(), errno of writing. */
int artifacts_apply(struct env *env, struct fetch *fetch,
	const struct artifact *artifacts, size_t count,
	const struct fetch_progress *progress, struct err *err) MUST_USE;

/* Only fetches and verifies them. A later artifacts_apply() then needs no server. Errors: as that function. */
int artifacts_stage(struct env *env, struct fetch *fetch,
	const struct artifact *artifacts, size_t count, struct err *err) MUST_USE;

/* What is at path, as the digest by which a role or made_thing names it: of a file's
 * bytes or of those that it was unpacked from, of a link's target, of the archive that a
 * directory was unpacked from; "" when it is none of these, or a directory that was
 * changed since. A large file is read. Errors: -ENOENT (without message) when nothing is
 * there, errno. */
int artifact_identify(
	struct env *env, const char *path, char hex[65], struct err *err) MUST_USE;

/* True when a download to path, or its removal, was interrupted and left something beside
 * it, or a stamp, by which another directory would be taken for ours. */
bool artifact_is_half_removed(struct env *env, const char *path) MUST_USE;

/* Removes what was fetched for the folder of path and was not published, but for the
 * artifacts of these paths: of theirs what was fetched stays, and what was unpacked goes.
 * Errors: errno. */
int artifact_remove_parts(struct env *env, const char *path, const struct strlist *wanted,
	struct err *err) MUST_USE;

/* Removes what is at path, a whole directory too, with its stamp and what an interrupted
 * run left beside it. The name goes in one step; a link is not followed. May be killed at
 * any instant and called again. Errors: errno. */
int artifact_remove(struct env *env, const char *path, struct err *err) MUST_USE;

#endif
