/* SPDX-License-Identifier: MIT */
#include "kube/config/registry.h"

#include <errno.h>
#include <string.h>

#include "crypto/base64.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/assets/blueprint.h"

struct registry_mirror registry_mirror_of(const char *url)
{
	struct registry_mirror mirror = {.is_http = str_has_prefix(url, "http:")};
	const char *host = url + strlen(mirror.is_http ? "http://" : "https://"),
		   *path = host + strcspn(host, "/");

	str_copy_bytes(mirror.host, sizeof(mirror.host), host, (size_t)(path - host));
	path += str_is_beneath(path, "/v2") ? strlen("/v2") : 0;
	str_copy_bytes(mirror.prefix, sizeof(mirror.prefix), path,
		strlen(path) - str_has_suffix(path, "/"));
	return mirror;
}

const struct role_registry *registry_find(
	const struct role_cluster *cluster, const char *host)
{
	for (size_t i = 0; i < cluster->registry_count; i++)
		if (strcmp(cluster->registries[i].host, host) == 0)
			return &cluster->registries[i];
	return NULL;
}

static const char *login_key(const char *host)
{
	return strcmp(host, "docker.io") == 0 ? "https://index.docker.io/v1/" : host;
}

int registry_add_login(
	json_t *config, const struct role_registry *registry, const struct buf *password)
{
	struct buf pair CLEANUP(secret_done) = BUF_INIT,
			encoded CLEANUP(secret_done) = BUF_INIT;

	TRY(secret_add_str(&pair, PATH("%s:", registry->username)));
	TRY(secret_add(&pair, password->bytes, password->len));
	TRY(base64_add(&encoded, pair.bytes, pair.len));
	return json_object_set_new(json_ensure(config, "auths"),
		login_key(registry->host), json_pack("{s:s}", "auth", encoded.bytes));
}

const char *registry_login(const json_t *config, const char *host)
{
	return json_text_at(
		json_object_get(json_object_get(config, "auths"), login_key(host)),
		"auth");
}

int registry_add_objects(json_t *objects, json_t *passwords, struct err *err)
{
	json_t *made CLEANUP(json_done) = NULL;

	if (!json_object_size(passwords))
		return 0;
	TRY(blueprint_expand(BLUEPRINT_REGISTRIES, NULL, &made, err));
	return OOM_IF(json_object_set(json_array_get(made, 0), "data", passwords) < 0 ||
			      json_array_extend(objects, made) < 0,
		err);
}
