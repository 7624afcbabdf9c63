/* SPDX-License-Identifier: MIT */
/* The key `bmc` of the cluster file. Pure. */
#ifndef PROMENADE_ROLE_RACK_BMC_ADDRESS_H
#define PROMENADE_ROLE_RACK_BMC_ADDRESS_H

#include "role/cluster_document.h"

/* Different spellings of a URL give the same address. */
struct bmc_address {
	bool is_ipmi;
	char host[208]; /* without brackets */
	unsigned int port;
	char origin[240]; /* SCHEME://HOST:PORT */
	char system[208]; /* the path of a Redfish system, or "" */
	char id[448];     /* the origin and that path */
};

/* url has passed value_bmc_url(). */
struct bmc_address bmc_address_of(const char *url) MUST_USE;

/* Adds the mistakes in the machines' merged `bmc` and `match`. written is the file's root before the merge. */
void bmc_check_machines(const struct cluster_document *document,
	const struct tree_node *written, struct role_mistakes *mistakes);

#endif
