/* SPDX-License-Identifier: MIT */
/*
 * The record, in a site directory, that its cluster exists (serve.md#no-second-cluster). While the file is there, no
 * role is rendered that could bootstrap the cluster again. Its content is for people only, so an operator can create
 * it with touch(1).
 */
#ifndef PROMENADE_SITE_RENDER_CLUSTER_RECORD_H
#define PROMENADE_SITE_RENDER_CLUSTER_RECORD_H

#include "formats/url.h"
#include "host/env.h"
#include "role/cluster_document.h"

#define CLUSTER_RECORD_TEXT                                                              \
	"The API server of this cluster has answered, so no role bootstraps it again.\n" \
	"To start over with a new cluster, rename this directory.\n"

/* True when the directory has the record. dir_fd may be -1. */
bool cluster_record_exists(int dir_fd) MUST_USE;

/* True when a server with a certificate from the directory's CA answers at an endpoint or a control plane of the
 * document, or at the server of admin.conf. Any HTTP status counts, and so does an expired certificate: such an API
 * server is still the cluster's. ret_other, unless it is NULL, gets a URL of the document at which a Kubernetes API with
 * another CA answers. dir_fd may be -1. Blocks for a few seconds per address that is silent. */
bool cluster_record_probe(struct env *env, const struct cluster_document *document,
	int dir_fd, char ret_other[URL_SERVER_SIZE]) MUST_USE;

/* Appends the URLs of the API servers that the cluster file names. */
void cluster_record_list_servers(
	const struct cluster_document *document, struct strlist *ret);

#endif
