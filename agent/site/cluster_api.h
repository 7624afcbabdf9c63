/* SPDX-License-Identifier: MIT */
/* The API of the site's cluster, and the minor version that the cluster runs. */
#ifndef PROMENADE_SITE_CLUSTER_API_H
#define PROMENADE_SITE_CLUSTER_API_H

#include "kube/api/client.h"
#include "site/site.h"

/* Opens an administrator's client that tries each server once. The caller client_done()s it. Errors: as client_open(). */
int nodes_connect(
	const struct site *site, struct client *client, struct err *err) MUST_USE;

/* The same with short timeouts, for a command that somebody waits for. */
int nodes_connect_briefly(
	const struct site *site, struct client *client, struct err *err) MUST_USE;

/* Reads the minor version from kubeadm-config. Errors: E_FORMAT, those of api_get(). */
int version_ask_cluster(struct api *api, unsigned int *ret, struct err *err) MUST_USE;

/* Records a minor version as the cluster's. Errors: errno. */
int version_write_minor(
	const struct site *site, unsigned int minor, struct err *err) MUST_USE;

/* Records the cluster's version. Errors: E_FORMAT, errno, those of api_get(). */
int version_record(const struct site *site, struct api *api, struct err *err) MUST_USE;

/* What a client has found out for the comparison of the site with its cluster (site/change/lineage.h). */
struct lineage_query {
	struct api *api; /* NULL: the cluster does not answer, so the last result holds */
	/* The objects that a round of add-ons would prune or change, or NULL if that is not known. */
	const struct strlist *at_risk;
	int failure; /* without api: why, as an error code */
	bool is_dry; /* nothing is written, to the site or to the cluster */
};

#endif
