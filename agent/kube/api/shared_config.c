/* SPDX-License-Identifier: MIT */
#include "kube/api/shared_config.h"

#include <stdio.h>
#include <string.h>

#include "formats/json.h"
#include "role/yaml.h"

#define NAMES_MAX 64U
#define NAME_CHARACTERS                                                                  \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"

/* The YAML text beneath a key of a ConfigMap's data. 1: no such key. */
static int read_data(const json_t *map, const char *key, const char *name, json_t **ret,
	struct err *err)
{
	const char *text = json_text_at(json_object_get(map, "data"), key);

	return *text ? yaml_read(text, strlen(text), name, ret, err) : 1;
}

/* Where kubeadm keeps it (cmd/kubeadm/app/constants, KubeletBaseConfigurationConfigMap);
 * before 1.24 its name had the minor. */
int shared_config_kubelet(
	struct api *api, unsigned int minor, json_t **ret, struct err *err)
{
	json_t *map CLEANUP(json_done) = NULL;
	char path[128], suffix[16] = "";
	int rc;

	if (minor < 24)
		(void)snprintf(suffix, sizeof(suffix), "-1.%u", minor);
	(void)snprintf(path, sizeof(path),
		"/api/v1/namespaces/kube-system/configmaps/kubelet-config%s", suffix);
	rc = api_get_early(api, path, &map, err);
	if (rc == -E_NOT_FOUND || rc == -E_FORBIDDEN)
		return err_set(err, -rc,
			"ConfigMap kube-system/kubelet-config%s cannot be read by this node; run 'kubeadm init phase upload-config kubelet' in the cluster",
			suffix);
	if (rc < 0)
		return rc;
	rc = read_data(map, "kubelet", "ConfigMap kubelet-config", ret, err);
	if (rc == 1)
		return err_set(err, E_FORMAT,
			"ConfigMap kube-system/kubelet-config%s has no key 'kubelet'; run 'kubeadm init phase upload-config kubelet' in the cluster",
			suffix);
	return rc;
}

int shared_config_cluster(struct api *api, json_t **ret, struct err *err)
{
	json_t *map CLEANUP(json_done) = NULL;
	int rc = api_get(api, "/api/v1/namespaces/kube-system/configmaps/kubeadm-config",
		&map, err);

	if (rc < 0)
		return rc == -E_NOT_FOUND ? 1 : rc;
	return read_data(
		map, "ClusterConfiguration", "ConfigMap kubeadm-config", ret, err);
}

static int check_network(const json_t *config, const char *key, const char *role_key,
	const char *wanted, struct err *err)
{
	const char *text = json_text_at(json_object_get(config, "networking"), key);

	if (!*text || strcmp(text, wanted) == 0)
		return 0;
	return err_set(err, E_ROLE,
		"the cluster's %s is '%.100s' (ConfigMap kube-system/kubeadm-config), and the role has cluster.networking.%s: '%.100s': make them equal",
		key, text, role_key, wanted);
}

static int check_minor(
	const json_t *config, const struct cluster_params *params, struct err *err)
{
	const char *version = json_text_at(config, "kubernetesVersion");
	unsigned int minor;

	if (sscanf(version + (*version == 'v'), "1.%u", &minor) != 1 ||
		minor == params->minor)
		return 0;
	return err_set(err, E_ROLE,
		"the cluster runs Kubernetes %.30s, and the role says cluster.version %s: give the role a version of the cluster's minor; upgrade this control plane later, with the others",
		version, params->version);
}

static int check_etcd(const json_t *config, struct err *err)
{
	if (json_object_get(json_object_get(config, "etcd"), "external"))
		return err_set(err, E_UNSUPPORTED,
			"the cluster's etcd is external (ConfigMap kube-system/kubeadm-config), and this agent can only join an etcd that runs on the control planes: boot it with a role that has no 'cluster', then run 'kubeadm join'");
	return 0;
}

static bool is_name(const char *text, const char *characters, size_t size)
{
	return *text && strlen(text) < size && strspn(text, characters) == strlen(text);
}

static int add_api_names(const json_t *config, struct strlist *names, struct err *err)
{
	const json_t *list =
		json_object_get(json_object_get(config, "apiServer"), "certSANs");

	for (size_t i = 0; i < json_array_size(list) && names->count < NAMES_MAX; i++) {
		const char *name = json_string_value(json_array_get(list, i));

		if (name && is_name(name, NAME_CHARACTERS ":*", 254) &&
			!strlist_has(names, name))
			strlist_add(names, name);
	}
	return OOM_IF(names->failed, err);
}

int shared_config_adopt(const json_t *config, struct cluster_params *params,
	struct strlist *api_names, struct err *err)
{
	const char *name = json_text_at(config, "clusterName");

	TRY(check_network(
		config, "serviceSubnet", "serviceCIDR", params->service_cidr, err));
	TRY(check_network(config, "podSubnet", "podCIDR", params->pod_cidr, err));
	TRY(check_network(config, "dnsDomain", "dnsDomain", params->dns_domain, err));
	TRY(check_minor(config, params, err));
	TRY(check_etcd(config, err));
	if (is_name(name, NAME_CHARACTERS, sizeof(params->cluster_name)))
		(void)str_copy(params->cluster_name, sizeof(params->cluster_name), name);
	return add_api_names(config, api_names, err);
}
