/* SPDX-License-Identifier: MIT */
/* The local files that a cluster file names. */
#ifndef PROMENADE_SITE_INPUTS_H
#define PROMENADE_SITE_INPUTS_H

#include "site/site.h"

/* Reads a regular file of at most 32 MiB. The caller frees ret. Errors: E_FORMAT, E_TOO_BIG, errno. */
int inputs_read(const char *path, struct buf *ret, struct err *err) MUST_USE;

/* True if the add-on is a chart in a local directory or archive. */
bool inputs_is_local_chart(const struct cluster_addon *addon) MUST_USE;

/* Appends the paths of an add-on's files, sorted within each directory. A directory is listed too, with a slash at the end. */
void inputs_of_addon(
	const struct site *site, const struct cluster_addon *addon, struct strlist *ret);

/* The files on which the last reading of the cluster file depended, whether it succeeded or not. Starts zeroed. */
struct inputs {
	struct input *items;
	size_t count;
	uint64_t last_look; /* how they differed at the last inputs_look() */
};

/* Notes the state of a file that is about to be read, and may be missing. inputs may be NULL. */
void inputs_follow(struct inputs *inputs, const char *path);

/* Notes, in site->inputs, the files that the document names and that parsing it has not read. */
void inputs_follow_document(const struct site *site);

/* INPUTS_CHANGING until they are the same at two calls in a row, because an editor may be writing one. */
enum inputs_state { INPUTS_SAME, INPUTS_CHANGING, INPUTS_CHANGED };

/* Compares the files with their noted states. One that is still being written counts as unchanged. */
enum inputs_state inputs_look(struct inputs *inputs) MUST_USE;

/* Fails with E_CONFLICT while a program is writing that OS image, kernel or initramfs. */
int inputs_check_complete(const char *path, struct err *err) MUST_USE;

/* Forgets all files. */
void inputs_done(struct inputs *inputs);

/* A digest of the names and contents of an add-on's files. Errors: as inputs_read(). */
int inputs_digest(const struct site *site, const struct cluster_addon *addon,
	char ret[65], struct err *err) MUST_USE;

#endif
