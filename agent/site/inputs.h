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

/* Appends the paths of everything that the cluster file names. */
void inputs_list(const struct site *site, struct strlist *ret);

/* A digest of the names and contents of an add-on's files. Errors: as inputs_read(). */
int inputs_digest(const struct site *site, const struct cluster_addon *addon,
	char ret[65], struct err *err) MUST_USE;

#endif
