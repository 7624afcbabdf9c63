/* SPDX-License-Identifier: MIT */
/* The machine that creates the cluster, and the record that the cluster exists. */
#ifndef PROMENADE_SITE_SITE_FIRST_H
#define PROMENADE_SITE_SITE_FIRST_H

#include "site/site.h"

/* The marked machine, else the one of that name, else the first control plane, else the first without a role. */
struct cluster_machine *site_find_first(
	const struct cluster_document *document, const char *name) MUST_USE;

/* Marks the machine of the document that makes the cluster. Errors: E_ROLE. */
int site_choose_first(const struct site *site, struct cluster_document *document,
	struct site_first *ret, struct err *err) MUST_USE;

/* Records site->first. Errors: as site_put(). */
int site_write_first(const struct site *site, struct err *err) MUST_USE;

/* Writes the record of cluster_record.h unless it is there, and notes it in the site. Errors: errno. */
int site_put_cluster_record(struct site *site, struct err *err) MUST_USE;

#endif
