/* SPDX-License-Identifier: MIT */
/* Finds out whether the site directory is older than its cluster, and records that in its history (design.md#site-revisions). */
#ifndef PROMENADE_SITE_CHANGE_LINEAGE_H
#define PROMENADE_SITE_CHANGE_LINEAGE_H

#include "site/cluster_api.h"

/* Adds a revision if the cluster file differs from the one that was last served. Call it before the roles are published.
 * Errors: errno. */
int lineage_advance(const struct site *site, struct err *err) MUST_USE;

/* Compares the site with its cluster. Returns 0 if the site is up to date, and stores its revision in the cluster. Returns 1 if it
 * is out of date. Appends a warning to ret in that case, if another cluster answers, and if the subnet seems to have changed.
 * Errors: those of api_get(), errno. */
int lineage_compare(const struct site *site, const struct lineage_query *query,
	struct buf *ret, struct err *err) MUST_USE;

/* Connects and compares, if the site has a cluster, or with is_dry may have one. Blocks for a few seconds per API server that is silent. Errors: errno. */
int lineage_check(
	const struct site *site, bool is_dry, struct buf *ret, struct err *err) MUST_USE;

/* `serve --confirm`: makes the site supersede everything that the cluster and its members have. Errors: E_NOT_FOUND without a
 * cluster, E_CONFLICT if the file has not been served, E_TRUST if the cluster is not the site's, errno. */
int lineage_confirm(const struct site *site, struct err *err) MUST_USE;

#endif
