/* SPDX-License-Identifier: MIT */
/* A Kubernetes API with another CA at an address of the cluster file: the site directory is missing, or is not that cluster's. */
#ifndef PROMENADE_SITE_OTHER_CLUSTER_H
#define PROMENADE_SITE_OTHER_CLUSTER_H

#include "site/site.h"

/* Probes the addresses of the cluster file. Returns 1 if the site's own cluster answers. Otherwise it records any other cluster, which
 * may stop answering as soon as its control plane netboots. Blocks as cluster_record_probe(). Errors: errno. */
int other_cluster_probe(const struct site *site, struct err *err) MUST_USE;

/* True while no role may be served because of that record. Then appends the warning to ret, which may be NULL. */
bool other_cluster_blocks(const struct site *site, struct buf *ret);

/* Probes without recording, and appends a warning if another cluster answers. */
void other_cluster_warn(const struct site *site, struct buf *ret);

/* `serve --new-cluster`: lets the site create its cluster regardless. Errors: E_EXISTS if it has one, errno. */
int other_cluster_confirm(const struct site *site, struct err *err) MUST_USE;

#endif
