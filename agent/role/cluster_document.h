/* SPDX-License-Identifier: MIT */
/*
 * The cluster document (kind: Cluster), from which `promenade serve` and `render` make everything
 * that a cluster's machines need: read with the tables and the strictness of the role.
 * What belongs to roles alone (os, node, ...) is checked here key by key and handed
 * through as the tree; whether a whole role has all that it needs is told once it is
 * made. Pure: no fd, clock, environment or log.
 */
#ifndef PROMENADE_ROLE_CLUSTER_DOCUMENT_H
#define PROMENADE_ROLE_CLUSTER_DOCUMENT_H

#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "role/cluster_keys.h"
#include "role/role.h"

/* Parses and checks len bytes. On success *ret owns everything (cluster_document_done()).
 * On failure ret is untouched, mistakes lists every mistake in order of line, and err
 * holds the first. Errors: E_ROLE, E_TOO_BIG, -ENOMEM. */
int cluster_document_parse(const char *bytes, size_t len, struct cluster_document *ret,
	struct role_mistakes *mistakes, struct err *err) MUST_USE;

/* True when the bytes are meant as a cluster document and not as a role, with or without mistakes. */
bool cluster_document_is(const char *bytes, size_t len) MUST_USE;

/* Frees everything and zeroes; takes a zeroed one. */
void cluster_document_done(struct cluster_document *document);

extern const struct tree_format cluster_format;

struct cluster_source {
	const char *bytes;
	size_t len;
	/* Reads a file that the cluster file names, or is NULL. */
	int (*read)(
		const void *context, const char *name, struct buf *ret, struct err *err);
	const void *context;
};

/* As cluster_document_parse(), for a file that may have an inventory. */
int cluster_document_load(const struct cluster_source *source,
	struct cluster_document *ret, struct role_mistakes *mistakes,
	struct err *err) MUST_USE;

/* The machine with this name, or NULL. */
const struct cluster_machine *cluster_document_find(
	const struct cluster_document *document, const char *name) MUST_USE;

#endif
