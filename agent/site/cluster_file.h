/* SPDX-License-Identifier: MIT */
/* Reads a cluster file, and the inventory beside it. */
#ifndef PROMENADE_SITE_CLUSTER_FILE_H
#define PROMENADE_SITE_CLUSTER_FILE_H

#include "role/cluster_document.h"
#include "site/inputs.h"

/* Reads the file, or standard input for "-", as UTF-8. Errors: E_TOO_BIG, errno. */
int cluster_file_read(const char *path, struct buf *ret, struct err *err) MUST_USE;

/* Parses text, or the file itself if text is NULL. Errors: those of cluster_file_read() and cluster_document_parse(). */
int cluster_file_parse(const char *path, const struct buf *text,
	struct cluster_document *ret, struct role_mistakes *mistakes,
	struct err *err) MUST_USE;

/* Parses the file itself, and replaces inputs, which may be NULL, with the files that this reads. Errors: the same. */
int cluster_file_follow(const char *path, struct inputs *inputs,
	struct cluster_document *ret, struct role_mistakes *mistakes,
	struct err *err) MUST_USE;

/* Fails if a stray quote in the inventory would remove a machine from the site directory that is open as site_fd, which may be -1.
 * Errors: E_ROLE, those of cluster_file_read(). */
int cluster_file_check_inventory(const char *path, struct cluster_document *document,
	int site_fd, struct err *err) MUST_USE;

#endif
