/* SPDX-License-Identifier: MIT */
#include <errno.h>
#include <string.h>

#include "crypto/base64.h"
#include "crypto/secret.h"
#include "formats/json.h"
#include "kube/api/api_status.h"
#include "kube/pki/kubeconfig.h"
#include "role/yaml.h"

/* The map `inner` of the entry of a list that has this name; "": of the first entry. */
static const json_t *find_entry(const json_t *list, const char *name, const char *inner)
{
	return json_object_get(
		*name ? api_json_find(list, "name", name) : json_array_get(list, 0),
		inner);
}

static int read_data(const json_t *map, const char *key, const char *name,
	struct buf *ret, struct err *err)
{
	const char *text = json_text_at(map, key);
	int rc = base64_decode(text, strlen(text), ret);

	TRY(OOM_IF(rc == -ENOMEM, err));
	return rc < 0 ? err_set(err, E_FORMAT, "read '%s': '%s' is not base64", name, key)
		      : 0;
}

/* Follows the current context, as client-go does. */
static int read_document(struct kubeconfig *config, const char *name, struct err *err)
{
	const json_t *root = config->document, *context, *cluster, *user;
	const char *current = json_text_at(root, "current-context");
	const char *kind = json_text_at(root, "kind");

	if (!json_is_object(root) || (*kind && strcmp(kind, "Config") != 0))
		return err_set(err, E_FORMAT,
			"read '%s': its 'kind' is not Config: this is no kubeconfig",
			name);
	context = *current ? find_entry(json_object_get(root, "contexts"), current,
				     "context")
			   : NULL;
	if (*current && !context)
		return err_set(err, E_FORMAT,
			"read '%s': 'current-context' names a context that is not there",
			name);
	cluster = find_entry(json_object_get(root, "clusters"),
		json_text_at(context, "cluster"), "cluster");
	config->server = json_text_at(cluster, "server");
	if (!*config->server)
		return err_set(err, E_FORMAT,
			"read '%s': it has no cluster with a 'server', the URL of the API",
			name);
	user = find_entry(
		json_object_get(root, "users"), json_text_at(context, "user"), "user");
	config->certificate_path = json_text_at(user, "client-certificate");
	config->ca_path = json_text_at(cluster, "certificate-authority");
	config->key_path = json_text_at(user, "client-key");
	TRY(read_data(cluster, "certificate-authority-data", name, &config->ca_pem, err));
	TRY(read_data(
		user, "client-certificate-data", name, &config->certificate_pem, err));
	return read_data(user, "client-key-data", name, &config->key_pem, err);
}

int kubeconfig_read(const void *bytes, size_t len, const char *name,
	struct kubeconfig *ret, struct err *err)
{
	struct kubeconfig config CLEANUP(kubeconfig_done) = {0};

	TRY(yaml_read(bytes, len, name, &config.document, err));
	TRY(read_document(&config, name, err));
	*ret = config;
	config = (struct kubeconfig){0};
	return 0;
}

void kubeconfig_done(struct kubeconfig *config)
{
	json_done(&config->document);
	buf_done(&config->ca_pem);
	buf_done(&config->certificate_pem);
	secret_done(&config->key_pem);
	*config = (struct kubeconfig){0};
}
