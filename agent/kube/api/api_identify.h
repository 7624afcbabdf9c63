/* SPDX-License-Identifier: MIT */
/* Finds out which cluster answers at a URL, without sending a credential. */
#ifndef PROMENADE_KUBE_API_API_IDENTIFY_H
#define PROMENADE_KUBE_API_API_IDENTIFY_H

#include "base/str.h"
#include "host/env.h"

enum api_owner {
	API_OWNER_NONE, /* no API server answers */
	API_OWNER_OWN,  /* the CA has issued its certificate, which may have expired */
	API_OWNER_OTHER
};

/* ca is PEM, and may be empty. Blocks for a few seconds if the server is silent. */
enum api_owner api_identify(
	struct env *env, const struct buf *ca, const char *server) MUST_USE;

#endif
