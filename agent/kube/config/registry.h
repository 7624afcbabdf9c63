/* SPDX-License-Identifier: MIT */
/* What nodes and `promenade serve` both derive from `registries`. Pure. */
#ifndef PROMENADE_KUBE_CONFIG_REGISTRY_H
#define PROMENADE_KUBE_CONFIG_REGISTRY_H

#include <jansson.h>

#include "role/role.h"

/* Its keys are the IDs of the passwords (blueprints/registries.yaml). */
#define REGISTRY_SECRET "/api/v1/namespaces/kube-system/secrets/promenade-registries"

struct registry_mirror {
	bool is_http;
	char host[272];
	char prefix[2048]; /* of repository names: "" or "/PATH" */
};

/* Splits a mirror's URL. A path may begin with /v2, as in containerd's hosts.toml. */
struct registry_mirror registry_mirror_of(const char *url) MUST_USE;

/* The entry of a host, or NULL. */
const struct role_registry *registry_find(
	const struct role_cluster *cluster, const char *host) MUST_USE;

/* Adds a login to Docker's config.json, which kubelet, skopeo and Helm read. Errors: -ENOMEM. */
int registry_add_login(json_t *config, const struct role_registry *registry,
	const struct buf *password) MUST_USE;

/* The base64 of USER:PASSWORD for a host in such a file, or "". Borrowed. */
const char *registry_login(const json_t *config, const char *host) MUST_USE;

/* Appends the objects that give the passwords, in base64 by their IDs, to the workers. Errors: -ENOMEM. */
int registry_add_objects(json_t *objects, json_t *passwords, struct err *err) MUST_USE;

/* containerd's config_path. */
#define REGISTRY_DIR "/etc/containerd/certs.d"

#endif
