/* SPDX-License-Identifier: MIT */
#include "kube/api/token.h"

#include <stdio.h>
#include <string.h>

#include "crypto/jws.h"
#include "kube/api/delivery.h"
#include "crypto/secret.h"
#include "kube/api/discovery.h"

#define TOKEN_MAX 256U
#define TOKEN_PAUSE_MS 5000U

static int get_token(const struct token_use *use, struct jws_token *ret, char text[64],
	struct err *err)
{
	const struct delivery delivery = {.env = use->env,
		.fetch = use->fetch,
		.what = "token",
		.url = use->role->cluster.token_url,
		.role = use->role,
		.max = TOKEN_MAX,
		.timeout_s = use->role->cluster.timeouts.api};
	struct buf bytes CLEANUP(secret_done) = BUF_INIT;
	char from[512];

	TRY(delivery_get(&delivery, &bytes, from, sizeof(from), err));
	if (jws_token_parse(bytes.bytes, bytes.len, ret, err) < 0)
		return err_wrap(err, "bootstrap token from %s", from);
	(void)snprintf(text, 64, "%s.%s", ret->id, ret->secret);
	return 0;
}

static int try_token(const struct token_use *use, const struct jws_token *token,
	const char *text, struct err *err)
{
	const struct role_cluster *cluster = &use->role->cluster;
	struct call_config call = api_config(cluster, use->endpoints, NULL);
	struct api *api CLEANUP(api_free) = NULL;

	if (!use->ca->len)
		TRY(discovery_ca(
			use->env, &call, token, &cluster->ca_cert_hashes, use->ca, err));
	call.ca_pem = use->ca->bytes;
	call.token = text;
	TRY(api_new(use->env, &call, &api, err));
	return use->use(use->context, api, err);
}

int token_run(const struct token_use *use, struct err *err)
{
	struct env *env = use->env;
	struct wait wait = {.what = "the cluster to accept the bootstrap token",
		.since_ms = env->now_ms(),
		.seen = err->text};

	wait.end_ms = wait.since_ms + 1000ULL * use->role->cluster.timeouts.api;
	for (;;) {
		struct jws_token token CLEANUP(jws_token_done) = {.id = ""};
		char text[64];
		int rc = get_token(use, &token, text, err);

		if (rc == 0)
			rc = try_token(use, &token, text, err);
		explicit_bzero(text, sizeof(text));
		if (rc != -E_UNAUTHORIZED || env->now_ms() + TOKEN_PAUSE_MS > wait.end_ms)
			return rc;
		env_wait(env, TOKEN_PAUSE_MS, &wait);
	}
}
