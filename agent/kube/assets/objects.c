/* SPDX-License-Identifier: MIT */
#include "kube/assets/objects.h"

#include <stdio.h>
#include <string.h>

#include "crypto/verify.h"
#include "formats/json.h"
#include "kube/api/api_status.h"
#include "kube/assets/blueprint.h"
#include "kube/assets/kubelet_config.h"
#include "kube/config/overlay.h"
#include "kube/pki/kubeconfig.h"
#include "role/yaml.h"

/* An upgrade by kubeadm replaces a configuration whose hash shows that nobody has edited
 * it (cmd/kubeadm/app/componentconfigs/checksums.go). */
#define HASH_ANNOTATION "kubeadm.kubernetes.io/component-config.hash"

static int add_blueprint(json_t *objects, enum blueprint blueprint,
	const struct cluster_params *params, struct err *err)
{
	json_t *documents CLEANUP(json_done) = NULL;

	TRY(blueprint_expand(blueprint, params, &documents, err));
	return OOM_IF(json_array_extend(objects, documents) < 0, err);
}

static json_t *config_map(const char *space, const char *name)
{
	return json_pack("{s:s, s:s, s:{s:s, s:s}, s:{}}", "apiVersion", "v1", "kind",
		"ConfigMap", "metadata", "name", name, "namespace", space, "data");
}

/* Puts value as YAML under key into a ConfigMap. */
static int put_yaml(json_t *map, const char *key, const json_t *value, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	return OOM_IF(yaml_write(value, &text) < 0 ||
			      json_object_set_new(json_object_get(map, "data"), key,
				      json_string(buf_text(&text))) < 0,
		err);
}

/* The hash is SHA-256 of all values of data, in the order of their keys. */
static int put_hash(json_t *map, struct err *err)
{
	const json_t *data = json_object_get(map, "data");
	struct buf all CLEANUP(buf_done) = BUF_INIT;
	struct strlist keys CLEANUP(strlist_done) = STRLIST_INIT;
	char digest[7 + 65] = "sha256:";
	const char *key;
	json_t *value;

	json_object_foreach((json_t *)data, key, value)
	{
		strlist_add(&keys, key);
	}
	strlist_sort(&keys);
	for (size_t i = 0; i < keys.count; i++)
		buf_add_str(&all, json_text_at(data, keys.items[i]));
	TRY(OOM_IF(keys.failed || all.failed, err));
	TRY(verify_sha256_of(buf_text(&all), all.len, digest + 7, err));
	return OOM_IF(json_object_set_new(json_object_get(map, "metadata"), "annotations",
			      json_pack("{s:s}", HASH_ANNOTATION, digest)) < 0,
		err);
}

static int add_object(json_t *objects, json_t *object, struct err *err)
{
	return OOM_IF(json_array_append(objects, object) < 0, err);
}

static int add_kubeadm_config(
	json_t *objects, const struct cluster_params *params, struct err *err)
{
	json_t *documents CLEANUP(json_done) = NULL;
	json_t *map CLEANUP(json_done) = config_map("kube-system", "kubeadm-config");
	json_t *overlays CLEANUP(json_done) = overlay_make_all(params->settings);

	TRY(blueprint_expand(BLUEPRINT_CLUSTER_CONFIG, params, &documents, err));
	TRY(OOM_IF(
		overlay_update_kubeadm(map, json_array_get(documents, 0), overlays) < 0,
		err));
	TRY(put_yaml(map, "ClusterConfiguration", json_array_get(documents, 0), err));
	return add_object(objects, map, err);
}

static int add_kubelet_config(
	json_t *objects, const struct cluster_params *params, struct err *err)
{
	json_t *config CLEANUP(json_done) = NULL;
	json_t *map CLEANUP(json_done) =
		config_map("kube-system", params->kubelet_config_map);

	TRY(kubelet_config_base(params, &config, err));
	TRY(put_yaml(map, "kubelet", config, err));
	TRY(put_hash(map, err));
	return add_object(objects, map, err);
}

/* The digest in the pod template makes a change of the configuration restart the pods. */
static int configure_kube_proxy(
	const char *text, json_t *config, json_t *set, struct err *err)
{
	json_t *own CLEANUP(json_done) = json_loads(text, 0, NULL);
	char digest[65];

	TRY(verify_sha256_of(text, strlen(text), digest, err));
	return OOM_IF(
		json_object_update_recursive(config, own) < 0 ||
			json_put(set,
				"spec.template.metadata.annotations.promenade/config",
				json_string(digest)) < 0,
		err);
}

/* kube-proxy's configuration goes into the ConfigMap of its blueprint. */
int objects_add_kube_proxy(
	json_t *objects, const struct cluster_params *params, struct err *err)
{
	json_t *config CLEANUP(json_done) = NULL, *documents CLEANUP(json_done) = NULL;
	json_t *object;
	size_t i;

	TRY(blueprint_expand(BLUEPRINT_KUBE_PROXY_CONFIG, params, &config, err));
	TRY(blueprint_expand(BLUEPRINT_KUBE_PROXY, params, &documents, err));
	if (params->kube_proxy_config)
		TRY(configure_kube_proxy(params->kube_proxy_config,
			json_array_get(config, 0),
			api_json_find(documents, "kind", "DaemonSet"), err));
	json_array_foreach(documents, i, object)
	{
		if (json_object_get(object, "data")) {
			TRY(put_yaml(
				object, "config.conf", json_array_get(config, 0), err));
			TRY(put_hash(object, err));
		}
		TRY(add_object(objects, object, err));
	}
	return 0;
}

/* kube-public/cluster-info, which the controller bootstrapsigner signs for each bootstrap
 * token (cluster.md#cluster-info). */
static int add_cluster_info(json_t *objects, const struct cluster_params *params,
	const char *ca_pem, struct err *err)
{
	char server[sizeof(params->endpoint) + 8];
	const struct kubeconfig_cluster cluster = {
		server, ca_pem, strlen(ca_pem), params->minor};
	json_t *map CLEANUP(json_done) = config_map("kube-public", "cluster-info");
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	(void)snprintf(server, sizeof(server), "https://%s", params->endpoint);
	TRY(OOM_IF(kubeconfig_write_cluster_info(&cluster, &text) < 0 ||
			   json_object_set_new(json_object_get(map, "data"), "kubeconfig",
				   json_string(buf_text(&text))) < 0,
		err));
	return add_object(objects, map, err);
}

int objects_make(const struct cluster_params *params, const char *ca_pem, json_t **ret,
	struct err *err)
{
	json_t *objects CLEANUP(json_done) = json_array();

	TRY(add_blueprint(objects, BLUEPRINT_RBAC, params, err));
	TRY(add_kubeadm_config(objects, params, err));
	TRY(add_kubelet_config(objects, params, err));
	TRY(add_cluster_info(objects, params, ca_pem, err));
	if (params->kube_proxy)
		TRY(objects_add_kube_proxy(objects, params, err));
	if (params->core_dns)
		TRY(add_blueprint(objects, BLUEPRINT_CORE_DNS, params, err));
	TRY(add_blueprint(objects, BLUEPRINT_LEAVE, params, err));
	if (params->flannel)
		TRY(add_blueprint(objects, BLUEPRINT_FLANNEL, params, err));
	*ret = json_incref(objects);
	return 0;
}

/* Each is there only for some versions of Kubernetes (params.c). */
static const struct {
	const char *feature, *key;
} labels[] =
	{
		{"labelExcludeBalancers",
			"node.kubernetes.io/exclude-from-external-load-balancers"},
		{"labelMaster", "node-role.kubernetes.io/master"},
},
  taints[] = {
	  {"taintMaster", "node-role.kubernetes.io/master"},
	  {"taintControlPlane", "node-role.kubernetes.io/control-plane"},
};

json_t *objects_control_plane_marks(const struct cluster_params *params)
{
	json_t *label_map =
		json_pack("{s:s}", "node-role.kubernetes.io/control-plane", "");
	json_t *taint_list = json_array();
	json_t *marks CLEANUP(json_done) = json_pack("{s:{s:o}, s:{s:o}}", "metadata",
		"labels", label_map, "spec", "taints", taint_list);
	bool known;

	for (size_t i = 0; marks && i < ARRAY_LEN(labels); i++)
		if (params_has(params, labels[i].feature, &known) &&
			json_object_set_new(label_map, labels[i].key, json_string("")) <
				0)
			return NULL;
	for (size_t i = 0; marks && !params->schedulable && i < ARRAY_LEN(taints); i++)
		if (params_has(params, taints[i].feature, &known) &&
			json_array_append_new(
				taint_list, json_pack("{s:s, s:s}", "key", taints[i].key,
						    "effect", "NoSchedule")) < 0)
			return NULL;
	return json_incref(marks);
}
