/* SPDX-License-Identifier: MIT */
#include "kube/api/client.h"

#include "crypto/secret.h"
#include "formats/url.h"

/* Reads what the kubeconfig names by a path. */
static int read_named(
	const struct env *env, const char *path, struct buf *pem, struct err *err)
{
	return pem->len ? 0 : env_read(env, path, pem, err);
}

int client_open(struct env *env, const char *path, char *const *urls, size_t count,
	struct client *client, struct err *err)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	struct kubeconfig *config = &client->config;
	struct call_config call = {
		.endpoints = &client->urls, .limits = CALL_LIMITS_ONCE};

	TRY(env_read(env, path, &text, err));
	TRY(kubeconfig_read(text.bytes, text.len, path, config, err));
	TRY(read_named(env, config->certificate_path, &config->certificate_pem, err));
	TRY(read_named(env, config->key_path, &config->key_pem, err));
	for (size_t i = 0; i < (count ? count : 1); i++)
		strlist_add(&client->urls, count ? urls[i] : config->server);
	TRY(OOM_IF(client->urls.failed, err));
	call.ca_pem = config->ca_pem.bytes;
	call.client_cert_pem = config->certificate_pem.bytes;
	call.client_key_pem = config->key_pem.bytes;
	return api_new(env, &call, &client->api, err);
}

const char *client_endpoint(const struct client *admin, const char *of_role)
{
	return of_role && url_is_loopback(admin->config.server) ? of_role
								: admin->config.server;
}

void client_done(struct client *client)
{
	api_free(&client->api);
	kubeconfig_done(&client->config);
	strlist_done(&client->urls);
}

int client_ask_health(struct env *env, char *url, struct err *err)
{
	const struct strlist urls = {.items = &url, .count = 1};
	const struct call_config config = {
		.endpoints = &urls, .unverified = true, .limits = CALL_LIMITS_ONCE};
	struct api *api CLEANUP(api_free) = NULL;

	TRY(api_new(env, &config, &api, err));
	return api_get(api, "/healthz", NULL, err);
}

int client_version_at(struct env *env, const char *path, char *url,
	char version[API_VERSION_SIZE], struct err *err)
{
	struct client client CLEANUP(client_done) = {.api = NULL};

	TRY(client_open(env, path, &url, 1, &client, err));
	return api_get_version(client.api, version, err);
}
