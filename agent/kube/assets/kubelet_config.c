/* SPDX-License-Identifier: MIT */
#include "kube/assets/kubelet_config.h"

#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "kube/assets/blueprint.h"
#include "role/yaml.h"

#define OLDEST_VERSION "1.20.0"
#define INSTANCE_MINOR 34U /* the first with an instance-config.yaml */

int kubelet_config_base(
	const struct cluster_params *params, json_t **ret, struct err *err)
{
	json_t *documents CLEANUP(json_done) = NULL;

	TRY(blueprint_expand(BLUEPRINT_KUBELET_CONFIG, params, &documents, err));
	*ret = json_incref(json_array_get(documents, 0));
	return 0;
}

void kubelet_config_restore_fraction(json_t *config)
{
	static const char key[] = "memoryThrottlingFactor";
	const char *text = json_string_value(json_object_get(config, key));

	if (text)
		IGNORE_RESULT(
			json_object_set_new(config, key, json_real(strtod(text, NULL))));
}

bool kubelet_config_needs_resolved(const json_t *config)
{
	const char *path = json_text_at(config, "resolvConf");

	return str_has_prefix(path, "/run/systemd/resolve/") ||
	       str_has_prefix(path, "/var/run/systemd/resolve/");
}

bool kubelet_config_has_own_resolver(const json_t *config)
{
	const char *path = json_string_value(json_object_get(config, "resolvConf"));

	return path && strcmp(path, "/etc/resolv.conf") != 0 &&
	       !kubelet_config_needs_resolved(config);
}

/* kubeadm uploads the whole configuration of the first control plane, including values that are
 * wrong on any other machine. kubelet_config_merge() keeps those in the machine's own file. */
static void drop_foreign(json_t *config)
{
	static const char *const listeners[] = {"address", "healthzBindAddress"};

	IGNORE_RESULT(json_object_del(config, "providerID"));
	/* Without this key, kubelet uses the endpoint of its own runtime. */
	if (json_equal(json_object_get(config, "imageServiceEndpoint"),
		    json_object_get(config, "containerRuntimeEndpoint")))
		IGNORE_RESULT(json_object_del(config, "imageServiceEndpoint"));
	for (size_t i = 0; i < ARRAY_LEN(listeners); i++) {
		const char *address = json_text_at(config, listeners[i]);
		const bool is_wildcard = !address[strspn(address, "0.:")];

		if (!is_wildcard && !str_has_prefix(address, "127.") &&
			strcmp(address, "::1") != 0)
			IGNORE_RESULT(json_object_del(config, listeners[i]));
	}
}

static int localize(
	json_t *config, unsigned int minor, const struct kubelet_config_local *local)
{
	kubelet_config_restore_fraction(config);
	drop_foreign(config);
	TRY(json_object_set_new(config, "cgroupDriver",
		json_string(local->cgroupfs ? "cgroupfs" : "systemd")));
	/* The flag of this name left kubelet's documentation with 1.27, which has the
	 * field. */
	if (minor >= 27 && local->runtime_endpoint)
		TRY(json_object_set_new(config, "containerRuntimeEndpoint",
			json_string(local->runtime_endpoint)));
	if (local->swap)
		TRY(json_object_set_new(config, "failSwapOn", json_false()));
	/* /etc/resolv.conf names systemd-resolved's address on the host's loopback, where
	 * CoreDNS in its pod would ask itself. */
	if (local->systemd_resolved && !kubelet_config_has_own_resolver(config))
		TRY(json_object_set_new(
			config, "resolvConf", json_string(KUBELET_RESOLVED_CONF)));
	/* An older ConfigMap has the value of the first control plane. */
	if (!local->systemd_resolved && !local->links_to_resolved &&
		kubelet_config_needs_resolved(config))
		IGNORE_RESULT(json_object_del(config, "resolvConf"));
	return 0;
}

int kubelet_config_write(json_t *config, unsigned int minor,
	const struct kubelet_config_local *local, struct buf *ret_config,
	struct buf *ret_instance, struct err *err)
{
	if (minor >= INSTANCE_MINOR && local->runtime_endpoint)
		buf_printf(ret_instance, "containerRuntimeEndpoint: \"%s\"\n",
			local->runtime_endpoint);
	return OOM_IF(ret_instance->failed || localize(config, minor, local) < 0 ||
			      yaml_write(config, ret_config) < 0,
		err);
}

int kubelet_config_alone(const struct role_kubelet *kubelet,
	const struct kubelet_config_local *local, struct buf *ret, struct err *err)
{
	struct cluster_params params;
	struct buf instance CLEANUP(buf_done) = BUF_INIT;
	json_t *config CLEANUP(json_done) = NULL, *dns = json_array();

	for (size_t i = 0; i < kubelet->cluster_dns.count; i++)
		IGNORE_RESULT(json_array_append_new(
			dns, json_string(kubelet->cluster_dns.items[i])));
	if (json_array_size(dns) != kubelet->cluster_dns.count ||
		params_init(&params, OLDEST_VERSION, err) < 0 ||
		kubelet_config_base(&params, &config, err) < 0) {
		json_decref(dns);
		return ERR_OOM(err);
	}
	TRY(OOM_IF(json_object_set_new(config, "clusterDNS", dns) < 0 ||
			   json_object_set_new(config, "clusterDomain",
				   json_string(kubelet->cluster_domain)) < 0,
		err));
	if (!kubelet->cluster_dns.count)
		IGNORE_RESULT(json_object_del(config, "clusterDNS"));
	return kubelet_config_write(config, params.minor, local, ret, &instance, err);
}

const char *kubelet_config_socket(
	const struct kubelet_config_local *local, unsigned int minor)
{
	return minor < INSTANCE_MINOR ? local->runtime_endpoint : NULL;
}

struct str_path kubelet_drop_in_path(const struct role_kubelet *kubelet)
{
	const char *own = role_map_get(&kubelet->extra_args, "config-dir");

	return str_path(
		"%s/50-promenade.conf", own && *own == '/' ? own : KUBELET_DROP_IN_DIR);
}

void kubelet_drop_in_write(const struct role_kubelet *kubelet, struct buf *ret)
{
	json_t *config CLEANUP(json_done) = json_pack("{s:s, s:s}", "apiVersion",
		"kubelet.config.k8s.io/v1beta1", "kind", "KubeletConfiguration");

	ret->failed |= json_object_update_new(config,
			       json_loads(kubelet->config ? kubelet->config : "{}", 0,
				       NULL)) < 0 ||
		       yaml_write(config, ret) < 0;
}
