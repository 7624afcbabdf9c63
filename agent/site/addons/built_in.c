/* SPDX-License-Identifier: MIT */
/* CoreDNS, flannel and kube-proxy. Machines whose node.kubeProxy differs from the default get a variant of its DaemonSet. */
#include "site/addons/parts.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

#include "crypto/verify.h"
#include "formats/json.h"
#include "formats/url.h"
#include "kube/api/api.h"
#include "kube/api/api_status.h"
#include "kube/api/shared_config.h"
#include "kube/assets/blueprint.h"
#include "kube/assets/objects.h"
#include "kube/assets/params.h"
#include "record/record.h"
#include "role/cluster_document.h"
#include "role/role_tree.h"
#include "site/render/render.h"

#define VARIANT_LABEL "promenade/kube-proxy"

static int compare(const json_t *config, const char *path, const char *key,
	const char *wanted, struct err *err)
{
	const char *running = json_find_text(config, path);

	if (!*running || strcasecmp(running, wanted) == 0)
		return 0;
	return err_set(err, E_CONFLICT,
		"%s is %s in the cluster file, but %s in the running cluster", key,
		wanted, running);
}

int built_in_check(
	struct api *api, const struct site *site, bool is_strict, struct err *err)
{
	const struct cluster_params *params = &site->params;
	json_t *config CLEANUP(json_done) = NULL;

	if (shared_config_cluster(api, &config, err) < 0)
		return err->code;
	TRY(compare(config, "networking.podSubnet", "networking.podCIDR",
		params->pod_cidr, err));
	TRY(compare(config, "networking.serviceSubnet", "networking.serviceCIDR",
		params->service_cidr, err));
	TRY(compare(config, "networking.dnsDomain", "networking.dnsDomain",
		params->dns_domain, err));
	if (!is_strict)
		return 0;
	TRY(compare(config, "kubernetesVersion", "version", PATH("v%s", params->version),
		err));
	if (strcasecmp(PATH("%s:" URL_API_PORT,
			       json_text_at(config, "controlPlaneEndpoint")),
		    params->endpoint) != 0)
		TRY(compare(config, "controlPlaneEndpoint", "endpoint", params->endpoint,
			err));
	return pod_network_check(api, &site->document, err);
}

static bool is_same(const char *one, const char *other)
{
	return strcmp(one ? one : "", other ? other : "") == 0;
}

/* A variant is named after its first machine or group, so that a change of its configuration is a rolling update. */
static int add_owner(const struct cluster_document *document, const char *name,
	const char *config, json_t *variants)
{
	const char *known = json_text_at(
		json_object_get(variants, "byConfig"), config ? config : "{}");
	char digest[65];
	json_t *variant;

	if (is_same(config, document->defaults.node.kube_proxy_config))
		return 0;
	TRY(verify_sha256_of(name, strlen(name), digest, NULL));
	variant = *known              ? json_string(known)
		  : strlen(name) > 40 ? json_stringn(digest, 12)
				      : json_string(name);
	TRY(json_object_set_new(json_ensure(variants, "byOwner"), name, variant));
	return json_object_set(
		json_ensure(variants, "byConfig"), config ? config : "{}", variant);
}

static json_t *list_variants(const struct cluster_document *document)
{
	const struct tree_node *groups = tree_child(document->tree.root, "groups"),
			       *group = groups ? groups->first : NULL;
	json_t *variants CLEANUP(json_done) = json_object();

	for (size_t i = 0; group; i++, group = group->next)
		if (document->groups[i].instances.present &&
			add_owner(document, group->key,
				document->groups[i].own.node.kube_proxy_config,
				variants) < 0)
			return NULL;
	for (size_t i = 0; i < document->machine_count; i++)
		if (add_owner(document, document->machines[i].name,
			    document->machines[i].own.node.kube_proxy_config,
			    variants) < 0)
			return NULL;
	return json_incref(variants);
}

static int make_variant(const json_t *made, const char *variant, json_t *objects)
{
	json_t *set = api_json_find(made, "kind", "DaemonSet"),
	       *map = api_json_find(made, "kind", "ConfigMap");
	json_t *volume = api_json_find(
		json_find(set, "spec.template.spec.volumes"), "name", "kube-proxy");
	const struct str_path name = str_path("kube-proxy-%s", variant);

	TRY(json_put(map, "metadata.name", json_string(name.text)));
	TRY(json_put(set, "metadata.name", json_string(name.text)));
	TRY(json_put(volume, "configMap.name", json_string(name.text)));
	TRY(json_put(
		set, "spec.selector.matchLabels." VARIANT_LABEL, json_string(variant)));
	TRY(json_put(set, "spec.template.metadata.labels." VARIANT_LABEL,
		json_string(variant)));
	TRY(json_put(set, "spec.template.spec.nodeSelector." VARIANT_LABEL,
		json_string(variant)));
	TRY(json_array_append(objects, map));
	return json_array_append(objects, set);
}

static int add_kube_proxy(const struct cluster_document *document,
	struct cluster_params *params, json_t *objects, struct err *err)
{
	json_t *variants CLEANUP(json_done) = list_variants(document), *variant;
	const char *config;

	TRY(OOM_IF(!variants, err));
	params->ipv6 = strchr(params->service_ip, ':') != NULL;
	params->kube_proxy_config = document->defaults.node.kube_proxy_config;
	TRY(objects_add_kube_proxy(objects, params, err));
	if (json_object_size(variants))
		TRY(OOM_IF(
			json_push(api_json_find(objects, "kind", "DaemonSet"),
				"spec.template.spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms",
				json_pack("{s:[{s:s, s:s}]}", "matchExpressions", "key",
					VARIANT_LABEL, "operator", "DoesNotExist")) < 0,
			err));
	json_object_foreach(json_object_get(variants, "byConfig"), config, variant)
	{
		json_t *made CLEANUP(json_done) = json_array();
		struct cluster_params own = *params;

		own.kube_proxy_config = config;
		TRY(objects_add_kube_proxy(made, &own, err));
		TRY(OOM_IF(make_variant(made, json_string_value(variant), objects) < 0,
			err));
	}
	return 0;
}

/* With the operator's own archives, this host cannot know which version of flannel the machines have. */
static int keep_flannel_images(struct api *api, const struct role_images *given,
	struct cluster_images *images, struct err *err)
{
	json_t *set CLEANUP(json_done) = NULL;
	const int rc = api_get(api,
		"/apis/apps/v1/namespaces/kube-flannel/daemonsets/kube-flannel-ds", &set,
		err);

	if (rc < 0)
		return rc == -E_NOT_FOUND ? 0 : rc;
	if (!given->flannel)
		(void)str_copy(images->flannel, PARAMS_IMAGE_SIZE,
			json_text_at(
				json_array_get(
					json_find(set, "spec.template.spec.containers"),
					0),
				"image"));
	if (!given->flannel_cni)
		(void)str_copy(images->flannel_cni, PARAMS_IMAGE_SIZE,
			json_text_at(json_array_get(
					     json_find(set,
						     "spec.template.spec.initContainers"),
					     0),
				"image"));
	return 0;
}

static int add_items(
	const json_t *objects, const char *source, const char *keep, json_t *items)
{
	for (size_t i = 0; i < json_array_size(objects); i++)
		TRY(json_object_update_new(
			addon_add_item(items, json_array_get(objects, i)),
			json_pack("{s:b, s:s, s:s*}", "builtIn", true, "source", source,
				"keep", keep)));
	return 0;
}

int built_in_add_items(
	struct api *api, const struct site *site, json_t *items, struct err *err)
{
	json_t *proxy CLEANUP(json_done) = json_array(), *dns CLEANUP(json_done) = NULL,
		      *flannel CLEANUP(json_done) = NULL;
	const struct cluster_machine *first =
		cluster_document_find(&site->document, site->first.name);
	struct cluster_params params = site->params;

	if (!api)
		TRY(render_params(&site->document, &params, err));
	if (params.kube_proxy)
		TRY(add_kube_proxy(&site->document, &params, proxy, err));
	if (params.core_dns)
		TRY(blueprint_expand(BLUEPRINT_CORE_DNS, &params, &dns, err));
	if (api && params.flannel &&
		(site->document.shared.archive_count ||
			(first && first->own.cluster.archive_count)))
		TRY(keep_flannel_images(
			api, &site->document.shared.images, &params.images, err));
	if (params.flannel)
		TRY(blueprint_expand(BLUEPRINT_FLANNEL, &params, &flannel, err));
	return OOM_IF(
		add_items(proxy, "kube-proxy", NULL, items) < 0 ||
			add_items(dns, "CoreDNS", NULL, items) < 0 ||
			add_items(flannel, "flannel", ADDON_KEEP_NETWORK, items) < 0,
		err);
}

struct labeler {
	struct api *api;
	const struct site *site;
	const json_t *by_owner;
};

static int label_node(void *context, const json_t *node, struct err *err)
{
	const struct labeler *labeler = context;
	const char *name = json_find_text(node, "metadata.name");
	struct buf enrollment CLEANUP(buf_done) = BUF_INIT;
	json_t *patch CLEANUP(json_done) = NULL, *variant;
	char group[64] = "";

	if (!cluster_document_find(&labeler->site->document, name) &&
		record_read(labeler->site->fd, PATH(RECORD_SITE_INSTANCES "/%s", name),
			&enrollment, NULL) == 0)
		record_value(&enrollment, "group", group, sizeof(group));
	variant = json_object_get(labeler->by_owner, *group ? group : name);
	if (json_same(variant, json_find(node, "metadata.labels." VARIANT_LABEL)))
		return 0;
	patch = json_pack("{s:{s:{s:O?}}}", "metadata", "labels", VARIANT_LABEL, variant);
	return patch ? api_patch(labeler->api, API_PATCH_MERGE,
			       PATH("/api/v1/nodes/%s", name), patch, NULL, err)
		     : ERR_OOM(err);
}

int built_in_label_nodes(struct api *api, const struct site *site, struct err *err)
{
	json_t *variants CLEANUP(json_done) = list_variants(&site->document);
	struct labeler labeler = {api, site, json_object_get(variants, "byOwner")};

	TRY(OOM_IF(!variants, err));
	return api_each(api,
		labeler.by_owner ? "/api/v1/nodes"
				 : "/api/v1/nodes?labelSelector=" VARIANT_LABEL,
		label_node, &labeler, err);
}
