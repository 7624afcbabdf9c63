/* SPDX-License-Identifier: MIT */
/* Cilium and Calico: their charts, and the values that follow from the cluster file. */
#include "site/addons/parts.h"

#include <string.h>

#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/api.h"
#include "kube/assets/versions.h"
#include "site/addons/addons.h"
#include "site/render/render.h"

#define APPS "/apis/apps/v1/namespaces/"

const char *addons_pod_network(const struct cluster_document *document)
{
	if (document->cilium.present || document->calico.present)
		return document->cilium.present ? "cilium" : "calico";
	return document->shared.addons.flannel ? "flannel" : "";
}

struct cluster_addon pod_network_chart(const struct cluster_document *document)
{
	const bool is_cilium = document->cilium.present;
	struct cluster_addon addon = is_cilium ? document->cilium : document->calico;

	if (!addon.chart && !addon.repo)
		addon.repo = (char *)(is_cilium ? "https://helm.cilium.io"
						: "https://docs.tigera.io/calico/charts");
	if (!addon.chart)
		addon.chart = (char *)(is_cilium ? "cilium" : "tigera-operator");
	if (!addon.version)
		addon.version = (char *)(is_cilium ? &VERSION_CILIUM[1] : VERSION_CALICO);
	addon.name = (char *)addons_pod_network(document);
	addon.namespace = (char *)(is_cilium ? "kube-system" : "tigera-operator");
	return addon;
}

/* Hubble is off, because nothing would renew the certificates that its chart generates. Two operators need two nodes.
 * The pods read their ConfigMap only when they start, so they must roll out when it changes. */
static json_t *cilium_values(const struct cluster_document *document,
	const struct cluster_params *params, const char *host, const char *port)
{
	return json_pack(
		"{s:s, s:s, s:b, s:{s:s}, s:{s:b}, s:{s:b}, s:s, s:{s:b}, s:b, s:{s:b}, s:{s:b, s:i}}",
		"k8sServiceHost", host, "k8sServicePort", port, "kubeProxyReplacement",
		!params->kube_proxy, "ipam", "mode", "kubernetes", "ipv4", "enabled",
		params->pod_ipv4, "ipv6", "enabled", params->pod_ipv6, "underlayProtocol",
		params->pod_ipv4 ? "ipv4" : "ipv6", "hubble", "enabled", false,
		"rollOutCiliumPods", true, "envoy", "rollOutPods", true, "operator",
		"rollOutPods", true, "replicas", document->machine_count > 1 ? 2 : 1);
}

/* VXLAN needs neither BGP nor anything from the switches. */
static json_t *calico_values(
	const struct cluster_params *params, const char *host, const char *port)
{
	const char *const ranges[] = {params->pod_cidr_v4, params->pod_cidr_v6};
	json_t *values CLEANUP(json_done) = json_pack(
		"{s:{s:s, s:s}, s:{s:b}, s:{s:b}, s:{s:s, s:{s:s, s:s}}}",
		"kubernetesServiceEndpoint", "host", host, "port", port, "goldmane",
		"enabled", false, "whisker", "enabled", false, "installation",
		"flexVolumePath", "None", "calicoNetwork", "bgp", "Disabled",
		"linuxDataplane", params->kube_proxy ? "Iptables" : "BPF");

	for (size_t i = 0; i < ARRAY_LEN(ranges); i++)
		if (*ranges[i] && json_push(values, "installation.calicoNetwork.ipPools",
					  json_pack("{s:s, s:s, s:s}", "cidr", ranges[i],
						  "encapsulation", "VXLAN", "natOutgoing",
						  "Enabled")) < 0)
			return NULL;
	return json_incref(values);
}

json_t *pod_network_values(const struct cluster_document *document, const char *endpoint)
{
	const char *port = strrchr(endpoint, ':') + 1;
	struct cluster_params params;
	char host[URL_HOST_SIZE];

	if (render_params(document, &params, NULL) < 0 || !url_host(endpoint, host))
		return json_object(); /* rendering the roles reports the mistake */
	return document->cilium.present ? cilium_values(document, &params, host, port)
					: calico_values(&params, host, port);
}

int pod_network_add_images(const struct cluster_document *document, json_t *images)
{
	static const char *const names[] = {
		"apiserver", "cni", "kube-controllers", "node", "typha"};
	const char *version = pod_network_chart(document).version;

	for (size_t i = 0; document->calico.present && document->calico.mirror_images &&
			   i < ARRAY_LEN(names);
		i++)
		TRY(json_object_set_new(images,
			PATH(CALICO_REPOSITORY "/%s:v%s", names[i],
				version + (*version == 'v')),
			json_true()));
	return 0;
}

/* ipPools is an atomic list, so any difference from the operator's version is a conflict. */
int pod_network_keep_defaults(json_t *object, const json_t *live)
{
	static const char path[] = "spec.calicoNetwork.ipPools";
	json_t *pool;
	size_t i;

	json_array_foreach(json_find(object, path), i, pool)
	{
		json_t *found = api_json_find(
			json_find(live, path), "cidr", json_text_at(pool, "cidr"));

		if (found)
			TRY(json_object_update_missing(pool, found));
	}
	return 0;
}

int pod_network_check(
	struct api *api, const struct cluster_document *document, struct err *err)
{
	static const char *const signs[][2] = {
		{"flannel", "kube-flannel/daemonsets/kube-flannel-ds"},
		{"cilium", "kube-system/daemonsets/cilium"},
		{"calico", "tigera-operator/deployments/tigera-operator"},
		{"calico", "calico-system/daemonsets/calico-node"},
		{"another flannel", "kube-system/daemonsets/kube-flannel-ds"},
		{"another calico", "kube-system/daemonsets/calico-node"}};
	const char *wanted = addons_pod_network(document);

	for (size_t i = 0; *wanted && i < ARRAY_LEN(signs); i++) {
		const int rc =
			strcmp(signs[i][0], wanted) == 0
				? -E_NOT_FOUND
				: api_get(api, PATH(APPS "%s", signs[i][1]), NULL, err);

		if (rc == 0)
			return err_set(err, E_CONFLICT,
				"the cluster file asks for %s, but the cluster runs %s (%s): see \"Changing the pod network\" in how-to/pod-network.md",
				wanted, signs[i][0], signs[i][1]);
		if (rc != -E_NOT_FOUND)
			return rc;
	}
	return 0;
}
