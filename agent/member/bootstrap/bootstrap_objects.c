/* SPDX-License-Identifier: MIT */
/* Creating the objects of a new cluster: its own, and those of the role's manifests. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "fetch/artifact/artifact.h"
#include "formats/json.h"
#include "kube/api/api_kind.h"
#include "kube/assets/objects.h"
#include "member/bootstrap/bootstrap_parts.h"
#include "member/config/agreement.h"
#include "record/record.h"
#include "role/role_decode.h"
#include "role/tree/kube_yaml.h"
#include "role/yaml.h"

#define MANIFESTS_DIR RECORD_BOOTSTRAP_WORK "/manifests"
#define MANIFEST_BYTES_MAX (16U * 1024U * 1024U)
#define FURTHER_PATH_SIZE (sizeof(MANIFESTS_DIR) + 72)

/* Other manifests may need these, whatever their order in the role. */
static bool comes_first(const json_t *object)
{
	const char *kind = json_text_at(object, "kind");

	return strcmp(kind, "Namespace") == 0 ||
	       strcmp(kind, "CustomResourceDefinition") == 0;
}

static void further_path(const struct role_archive *from, char path[FURTHER_PATH_SIZE])
{
	(void)snprintf(
		path, FURTHER_PATH_SIZE, MANIFESTS_DIR "/%s.yaml", from->source.sha256);
}

struct manifest_file {
	char path[FURTHER_PATH_SIZE];
};

/* Fetches the role's manifests, each bound to the role by its SHA-256. */
static int fetch_manifests(struct bootstrap *bootstrap, struct err *err)
{
	const struct control_plane_config *config = bootstrap->node.config;
	const struct role_cluster *cluster = &config->role->cluster;
	size_t count = cluster->manifest_count;
	struct artifact *artifacts = calloc(count, sizeof(*artifacts));
	struct manifest_file *files = calloc(count, sizeof(*files));
	int rc;

	for (size_t i = 0; artifacts && files && i < count; i++) {
		further_path(&cluster->manifests[i], files[i].path);
		artifacts[i] = (struct artifact){.kind = ARTIFACT_FILE,
			.url = cluster->manifests[i].source.url,
			.sha256 = cluster->manifests[i].source.sha256,
			.path = files[i].path,
			.mode = 0600};
	}
	rc = artifacts && files ? artifacts_apply(config->env, config->fetch, artifacts,
					  count, NULL, err)
				: ERR_OOM(err);
	free(files);
	free(artifacts);
	return rc;
}

/* Released agents accept an unquoted `on` or 1.10 as a string, so the fields that hold strings keep that reading. */
static int keep_strings(json_t *value, json_t *plain)
{
	const char *key;
	json_t *inner;
	struct api_kind known;
	size_t i;

	/* In a custom resource or its schema, these names can hold anything. */
	if (json_object_get(plain, "apiVersion") &&
		(strcmp(json_text_at(plain, "kind"), "CustomResourceDefinition") == 0 ||
			!api_kind_builtin(json_text_at(plain, "apiVersion"),
				json_text_at(plain, "kind"), &known)))
		return keep_strings(json_object_get(value, "metadata"),
			json_object_get(plain, "metadata"));
	json_array_foreach(plain, i, inner)
	{
		TRY(keep_strings(json_array_get(value, i), inner));
	}
	json_object_foreach(plain, key, inner)
	{
		if (json_object_get(value, key) &&
			role_has_word(
				"annotations args command data labels matchLabels name namespace nodeSelector parameters selector stringData value",
				key))
			TRY(json_object_set(value, key, inner));
		else
			TRY(keep_strings(json_object_get(value, key), inner));
	}
	return 0;
}

static int read_manifest(const struct env *env, const struct role_archive *from,
	json_t *objects, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	json_t *found CLEANUP(json_done) = NULL, *plain CLEANUP(json_done) = NULL;
	char path[FURTHER_PATH_SIZE];

	further_path(from, path);
	TRY(fs_read(env->target_fd, path, MANIFEST_BYTES_MAX, &text, err));
	TRY(kube_yaml_read(&text, from->source.url, &found, err));
	if (yaml_read_all(buf_text(&text), text.len, "", &plain, &(struct err)ERR_INIT) ==
			0 &&
		json_array_size(plain) == json_array_size(found))
		TRY(OOM_IF(keep_strings(found, plain) < 0, err));
	return OOM_IF(json_array_extend(objects, found) < 0, err);
}

static int add_manifests(struct bootstrap *bootstrap, json_t *objects, struct err *err)
{
	const struct role_cluster *cluster = &bootstrap->node.config->role->cluster;
	json_t *all CLEANUP(json_done) = json_array();
	json_t *object;
	size_t i;

	if (cluster->manifest_count)
		TRY(fetch_manifests(bootstrap, err));
	for (i = 0; i < cluster->manifest_count; i++)
		TRY(read_manifest(
			bootstrap->node.config->env, &cluster->manifests[i], all, err));
	for (int late = 0; late < 2; late++) {
		json_array_foreach(all, i, object)
		{
			TRY(OOM_IF(comes_first(object) == !late &&
					   json_array_append(objects, object) < 0,
				err));
		}
	}
	return 0;
}

/* A ConfigMap that tells people who made the cluster, and when. */
static int add_origin(struct bootstrap *bootstrap, json_t *objects, struct err *err)
{
	const struct claim *claim = &bootstrap->claim;
	char stamp[STR_TIME_SIZE];

	(void)str_time(bootstrap->node.config->now, stamp);
	return OOM_IF(
		json_array_append_new(objects,
			json_pack(
				"{s:s, s:s, s:{s:s, s:s}, s:{s:s, s:s, s:s, s:s, s:s, s:s}}",
				"apiVersion", "v1", "kind", "ConfigMap", "metadata",
				"name", "promenade-bootstrap", "namespace", "kube-system",
				"data", "machine", claim->machine, "node", claim->node,
				"time", stamp, "version", bootstrap->node.params.version,
				"etcdImage", bootstrap->node.params.images.etcd,
				"apiServerImage",
				bootstrap->node.params.images.api_server)) < 0,
		err);
}

/* Compares data of ConfigMaps only: the server encodes the base64 of a Secret anew and
 * drops empty values, and "data" of a custom kind may mean anything. */
static bool has_data(const json_t *object, const json_t *found)
{
	const json_t *data = json_object_get(object, "data");

	return strcmp(json_text_at(object, "kind"), "ConfigMap") != 0 ||
	       json_object_size(data) == 0 ||
	       json_equal(data, json_object_get(found, "data"));
}

static int check_object(struct api *api, const json_t *object, struct err *err)
{
	struct buf path CLEANUP(buf_done) = BUF_INIT;
	json_t *found CLEANUP(json_done) = NULL;

	TRY(api_object_path(api, object, &path, err));
	TRY(api_get(api, buf_text(&path), &found, err));
	TRY(api_expect_kind(found, json_text_at(object, "kind"), buf_text(&path), err));
	if (!has_data(object, found))
		return err_set(err, E_VERIFY, "its data is not what was applied");
	return 0;
}

/* 0 when the cluster has the object, with the data that was sent. */
static int read_back(struct api *api, const json_t *object, struct err *err)
{
	const char *name = json_text_at(json_object_get(object, "metadata"), "name");

	if (check_object(api, object, err) == 0)
		return 0;
	return err_wrap(
		err, "read back %.60s '%.100s'", json_text_at(object, "kind"), name);
}

int bootstrap_apply_objects(struct bootstrap *bootstrap, struct err *err)
{
	const struct control_plane_config *config = bootstrap->node.config;
	struct api *api = bootstrap->api_client;
	json_t *objects CLEANUP(json_done) = NULL;
	json_t *object;
	size_t i;

	TRY(objects_make(&bootstrap->node.params,
		bootstrap->node.authorities.ca.certificate_pem.bytes, &objects, err));
	TRY(add_origin(bootstrap, objects, err));
	TRY(agreement_add_objects(config->env, config->role, objects, err));
	TRY(secrets_add_objects(
		&(struct secret_source){config->env, config->fetch, config->role, NULL},
		objects, err));
	TRY(add_manifests(bootstrap, objects, err));
	json_array_foreach(objects, i, object)
	{
		TRY(api_apply(api, object, err));
	}
	TRY(control_plane_register(&bootstrap->node, api, err));
	json_array_foreach(objects, i, object)
	{
		if (strcmp(json_text_at(object, "kind"), "List") != 0)
			TRY(read_back(api, object, err));
	}
	return 0;
}
