/* SPDX-License-Identifier: MIT */
/* Using a bootstrap token, which is fetched just before its use, and again when the
 * cluster no longer knows it. */
#ifndef PROMENADE_KUBE_API_TOKEN_H
#define PROMENADE_KUBE_API_TOKEN_H

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "fetch/fetch.h"
#include "kube/api/api.h"

/* What is done with a token. All borrowed. */
struct token_use {
	struct env *env;
	struct fetch *fetch;     /* NULL: no network; the token must be injected */
	const struct role *role; /* whose token it is */
	const struct strlist *endpoints; /* of the API */
	struct buf *ca; /* of the cluster: empty until a token has verified it */
	/* One attempt, by a client that has one token. E_UNAUTHORIZED asks for another token. */
	int (*use)(void *context, struct api *api, struct err *err);
	void *context;
};

/* Calls use with a token, and while that gives E_UNAUTHORIZED again with a new one, until
 * cluster.timeouts.api: a token may expire while a slow machine boots. Blocks. Errors: those of
 * delivery_get(), discovery_ca() and use. */
int token_run(const struct token_use *use, struct err *err) MUST_USE;

#endif
