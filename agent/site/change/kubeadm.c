/* SPDX-License-Identifier: MIT */
#include "site/change/kubeadm.h"

#include <errno.h>
#include <string.h>

#include "formats/json.h"
#include "formats/url.h"
#include "kube/assets/params.h"
#include "kube/config/overlay.h"
#include "role/config/configuration.h"
#include "role/role_decode.h"
#include "role/role_value.h"
#include "role/tree/kube_yaml.h"

/* A setting is taken out of its document when it is converted, so that what is left can be listed. */
struct converter {
	json_t *file, *document;
	struct strlist *rest;
	const char *kind;
};

static const char *const renamed[][2] = {{"clusterName", "name"},
	{"networking.podSubnet", "networking.podCIDR"},
	{"networking.serviceSubnet", "networking.serviceCIDR"},
	{"networking.dnsDomain", "networking.dnsDomain"},
	{"imageRepository", "images.repository"},
	{"apiServer.certSANs", "apiServer.certSANs"},
	{"etcd.local.serverCertSANs", "etcd.serverCertSANs"},
	{"etcd.local.peerCertSANs", "etcd.peerCertSANs"}};

/* Values, as JSON, that Promenade has anyway. */
static const char *const implied[][2] = {{"certificatesDir", "\"/etc/kubernetes/pki\""},
	{"etcd.local.dataDir", "\"/var/lib/etcd\""},
	{"imageRepository", "\"" PARAMS_REPOSITORY "\""},
	{"certificateValidityPeriod", "\"8760h0m0s\""},
	{"caCertificateValidityPeriod", "\"87600h0m0s\""},
	{"apiServer.timeoutForControlPlane", "\"4m0s\""}, {"dns.disabled", "false"},
	{"proxy.disabled", "false"}, {"localAPIEndpoint.bindPort", "6443"},
	{"nodeRegistration.criSocket", "\"unix:///var/run/containerd/containerd.sock\""},
	{"nodeRegistration.criSocket", "\"unix:///run/containerd/containerd.sock\""},
	{"nodeRegistration.imagePullPolicy", "\"IfNotPresent\""},
	{"cgroupDriver", "\"systemd\""},
	{"staticPodPath", "\"/etc/kubernetes/manifests\""},
	{"clusterDomain", "\"cluster.local\""}};

static const char *const hints[][2] = {
	{"bootstrapTokens discovery certificateKey controlPlane.certificateKey",
		"not needed, because each machine gets a sealed credential"},
	{"localAPIEndpoint.advertiseAddress controlPlane.localAPIEndpoint.advertiseAddress nodeRegistration.name",
		"set it in that machine's entry of 'machines'"},
	{"nodeRegistration.taints", "set node.kubelet.taints for that machine"},
	{"etcd.external", "only a stacked etcd is supported"},
	{"etcd.local.dataDir", "mount a disk at /var/lib/etcd"},
	{"kubernetesVersion", "set 'version' to an exact release"},
	{"featureGates",
		"these gates control kubeadm itself; for a component, set feature-gates in its extraArgs"},
	{"timeouts", "see 'timeouts' in promenade-cluster(5)"},
	{"patches", "use extraArgs and node.kubelet.config, or edit the static pods"},
};

static void drop(json_t *object, const char *path)
{
	const char *dot = strrchr(path, '.');

	(void)json_object_del(
		dot ? json_find(object, PATH("%.*s", (int)(dot - path), path)) : object,
		dot ? dot + 1 : path);
}

/* Takes ownership of value. */
static int convert(const struct converter *converter, const char *from, const char *to,
	json_t *value)
{
	TRY(json_put(converter->file, to, value));
	drop(converter->document, from);
	return 0;
}

static int move(const struct converter *converter, const char *from, const char *to)
{
	json_t *value = json_find(converter->document, from);

	return value ? convert(converter, from, to, json_incref(value)) : 0;
}

static bool is_denied(const struct converter *converter, const char *section,
	const char *name, const json_t *value)
{
	const char *why = configuration_denial(
		section, name, json_is_string(value) ? json_string_value(value) : "");

	if (strcmp(section, "kubelet") == 0 &&
		role_has_word("node-ip hostname-override provider-id providerID", name))
		why = "it belongs to one machine";
	if (why)
		strlist_printf(converter->rest, "%s: %s of %s: %s", converter->kind, name,
			section, why);
	return why != NULL;
}

/* The result is a map, unless a name is repeated. */
static int convert_args(const struct converter *converter, const char *section,
	const char *from, const char *to)
{
	json_t *given = json_find(converter->document, from), *item;
	json_t *all CLEANUP(json_done) =
		json_is_array(given) ? json_copy(given) : json_array();
	json_t *map CLEANUP(json_done) = json_object(),
		    *list CLEANUP(json_done) = json_array();
	const char *name;
	size_t i;

	if (!json_is_array(given) && !json_is_object(given))
		return 0;
	json_object_foreach(given, name, item)
	{
		TRY(json_array_append_new(
			all, json_pack("{s:s, s:O}", "name", name, "value", item)));
	}
	json_array_foreach(all, i, item)
	{
		json_t *value = json_object_get(item, "value");

		name = json_text_at(item, "name");
		if (is_denied(converter, section, name, value))
			continue;
		TRY(json_object_set_new(map, name,
			value && !json_is_null(value) ? json_incref(value)
						      : json_string("")));
		TRY(json_array_append_new(
			list, json_pack("{s:s, s:O}", "name", name, "value",
				      json_object_get(map, name))));
		if (*json_text_at(item, "value") == '/' &&
			(str_has_suffix(name, "file") || str_has_suffix(name, "config")))
			strlist_printf(converter->rest,
				"%s: the file of %s is not copied: add it to %s.files",
				converter->kind, name,
				strcmp(section, "kubelet") == 0 ? "node" : section);
	}
	drop(converter->document, from);
	return json_object_size(map)
		       ? json_put(converter->file, to,
				 json_incref(
					 json_object_size(map) == json_array_size(list)
						 ? map
						 : list))
		       : 0;
}

/* kubeadm itself knows the default tag, so a repository alone stays in the list. */
static int convert_image(const struct converter *converter, const char *section,
	const char *name, const char *to)
{
	json_t *given = json_find(converter->document, section);
	const char *repository = json_text_at(given, "imageRepository");

	if (!*json_text_at(given, "imageTag"))
		return 0;
	if (!*repository)
		repository = json_find_text(converter->file, "images.repository");
	if (!*repository)
		repository = strcmp(name, "coredns") == 0 ? PARAMS_REPOSITORY "/coredns"
							  : PARAMS_REPOSITORY;
	TRY(convert(converter, PATH("%s.imageTag", section), to,
		json_sprintf(
			"%s/%s:%s", repository, name, json_text_at(given, "imageTag"))));
	drop(given, "imageRepository");
	return 0;
}

static json_t *endpoint_url(const char *endpoint)
{
	if (!value_address(endpoint) && strchr(endpoint, ':'))
		return json_sprintf("https://[%s]:" URL_API_PORT, endpoint);
	return json_sprintf("https://%s%s", endpoint,
		strchr(endpoint, ':') && !str_has_suffix(endpoint, "]")
			? ""
			: ":" URL_API_PORT);
}

static int convert_cluster(const struct converter *converter)
{
	const json_t *document = converter->document;
	const char *version = json_text_at(document, "kubernetesVersion"),
		   *endpoint = json_text_at(document, "controlPlaneEndpoint");
	const char *algorithm = json_text_at(document, "encryptionAlgorithm");

	if (!value_kube_version(version + (*version == 'v')))
		TRY(convert(converter, "kubernetesVersion", "version",
			json_string(version + (*version == 'v'))));
	if (*endpoint)
		TRY(convert(converter, "controlPlaneEndpoint", "endpoint",
			endpoint_url(endpoint)));
	if (role_has_word("RSA-2048 ECDSA-P256", algorithm))
		TRY(convert(converter, "encryptionAlgorithm", "keys",
			json_string(*algorithm == 'R' ? "rsa-2048" : "ecdsa-p256")));
	if (json_is_true(json_find(document, "dns.disabled")))
		TRY(convert(converter, "dns.disabled", "addons.coreDNS", json_false()));
	if (json_is_true(json_find(document, "proxy.disabled")))
		TRY(convert(
			converter, "proxy.disabled", "addons.kubeProxy", json_false()));
	for (size_t i = 0; i < ARRAY_LEN(renamed); i++)
		TRY(move(converter, renamed[i][0], renamed[i][1]));
	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		const char *from = overlay_kubeadm_path(i),
			   *to = i == COMPONENT_ETCD ? "etcd" : from;

		TRY(convert_args(converter, to, PATH("%s.extraArgs", from),
			PATH("%s.extraArgs", to)));
		TRY(move(converter, PATH("%s.extraVolumes", from),
			PATH("%s.extraVolumes", to)));
		TRY(move(
			converter, PATH("%s.extraEnvs", from), PATH("%s.extraEnvs", to)));
	}
	TRY(convert_image(converter, "etcd.local", "etcd", "images.etcd"));
	return convert_image(converter, "dns", "coredns", "images.coreDNS");
}

/* Its kubelet flags are for the first machine or for those that join, so they become a group. */
static int convert_node(const struct converter *converter, const char *group)
{
	json_t *phases = json_object_get(converter->document, "skipPhases"),
	       *taints = json_find(converter->document, "nodeRegistration.taints");

	for (size_t i = json_array_size(phases); i-- > 0;) {
		const char *phase = json_string_value(json_array_get(phases, i));

		if (!phase ||
			!role_has_word("addon addon/coredns addon/kube-proxy", phase))
			continue;
		if (!strstr(phase, "coredns"))
			TRY(json_put(converter->file, "addons.kubeProxy", json_false()));
		if (!strstr(phase, "kube-proxy"))
			TRY(json_put(converter->file, "addons.coreDNS", json_false()));
		(void)json_array_remove(phases, i);
	}
	if (json_is_array(taints) && !json_array_size(taints) &&
		strcmp(group, "init") == 0)
		TRY(json_put(converter->file, "schedulableControlPlanes", json_true()));
	TRY(convert_args(converter, "kubelet", "nodeRegistration.kubeletExtraArgs",
		PATH("groups.%s.node.kubelet.extraArgs", group)));
	if (json_find(converter->file, PATH("groups.%s", group)))
		strlist_printf(converter->rest,
			"%s: kubeletExtraArgs apply only to machines that you give 'groups: [%s]'",
			converter->kind, group);
	return 0;
}

static int convert_component(const struct converter *converter, const char *section)
{
	const char *name;
	json_t *value;

	if (strcmp(json_text_at(converter->document, "cgroupDriver"), "cgroupfs") == 0)
		TRY(move(converter, "cgroupDriver", "defaults.node.engine.cgroupDriver"));
	json_object_foreach(converter->document, name, value)
	{
		if (!is_denied(converter, section, name, value))
			TRY(json_object_set(
				json_ensure(converter->file,
					PATH("defaults.node.%s.config", section)),
				name, value));
	}
	return json_object_clear(converter->document);
}

/* kubeadm prints unset fields as null, "" or 0s. In flags, in conntrack and as resolvConf, such a value has a meaning. */
static void drop_unset(json_t *map)
{
	const char *key;
	json_t *value;
	void *next;

	json_object_foreach_safe(map, next, key, value)
	{
		const char *text = json_string_value(value);

		if (!role_has_word("extraArgs kubeletExtraArgs", key))
			drop_unset(value);
		if (json_is_null(value) ||
			(json_is_object(value) && !json_object_size(value)) ||
			(text && (!*text || strcmp(text, "0s") == 0) &&
				!role_has_word(
					"resolvConf tcpEstablishedTimeout tcpCloseWaitTimeout",
					key)))
			(void)json_object_del(map, key);
	}
}

static void list_rest(const struct converter *converter, const char *path, json_t *value)
{
	const char *key, *hint = NULL;
	json_t *inner;

	for (size_t i = 0; i < ARRAY_LEN(hints); i++)
		if (role_has_word(hints[i][0], path))
			hint = hints[i][1];
	if (json_is_array(value) && !json_array_size(value))
		return;
	if (hint || !json_is_object(value)) {
		strlist_printf(converter->rest, "%s: %s: %s", converter->kind, path,
			hint ? hint : "there is no equivalent");
		return;
	}
	json_object_foreach(value, key, inner)
	{
		list_rest(converter, PATH("%s%s%s", path, *path ? "." : "", key), inner);
	}
}

static int convert_document(const struct converter *converter)
{
	drop_unset(converter->document);
	drop(converter->document, "apiVersion");
	drop(converter->document, "kind");
	for (size_t i = 0; i < ARRAY_LEN(implied); i++) {
		json_t *value CLEANUP(json_done) =
			json_loads(implied[i][1], JSON_DECODE_ANY, NULL);

		if (json_equal(value, json_find(converter->document, implied[i][0])))
			drop(converter->document, implied[i][0]);
	}
	if (strcmp(converter->kind, "ClusterConfiguration") == 0)
		TRY(convert_cluster(converter));
	else if (role_has_word("InitConfiguration JoinConfiguration", converter->kind))
		TRY(convert_node(converter, *converter->kind == 'I' ? "init" : "join"));
	else
		TRY(convert_component(
			converter, strcmp(converter->kind, "KubeletConfiguration") == 0
					   ? "kubelet"
					   : "kubeProxy"));
	list_rest(converter, "", converter->document);
	return 0;
}

/* Appends the documents in the output of `kubectl get configmap -o yaml`. */
static int unwrap(json_t *documents, const json_t *object, struct err *err)
{
	const char *key;
	json_t *value;

	for (size_t i = 0; i < json_array_size(json_object_get(object, "items")); i++)
		TRY(unwrap(documents, json_array_get(json_object_get(object, "items"), i),
			err));
	json_object_foreach(json_object_get(object, "data"), key, value)
	{
		json_t *inner CLEANUP(json_done) = NULL;

		if (!role_has_word("ClusterConfiguration kubelet config.conf", key) ||
			!json_is_string(value))
			continue;
		TRY(kube_yaml_read(BUF_OF(json_string_value(value)), key, &inner, err));
		TRY(OOM_IF(json_array_extend(documents, inner) < 0, err));
	}
	return 0;
}

int kubeadm_convert(const struct buf *text, const char *name, json_t *file,
	struct strlist *rest, struct err *err)
{
	struct strlist seen CLEANUP(strlist_done) = STRLIST_INIT;
	json_t *documents CLEANUP(json_done) = NULL, *document;
	size_t i;

	TRY(kube_yaml_read(text, name, &documents, err));
	json_array_foreach(documents, i, document)
	{
		const struct str_path kind =
			str_path("%s", json_text_at(document, "kind"));
		const char *version = json_text_at(document, "apiVersion");

		if (str_has_prefix(version, "kubeadm.k8s.io/") &&
			!role_has_word("v1beta3 v1beta4", str_base_name(version)))
			return err_set(err, E_UNSUPPORTED,
				"'%s' is %.60s; only v1beta3 and v1beta4 are converted, so run 'kubeadm config migrate' first",
				name, version);
		if (role_has_word("ConfigMap List", kind.text))
			TRY(unwrap(documents, document, err));
		else if (
			strlist_has(&seen, kind.text) ||
			!role_has_word(
				"ClusterConfiguration InitConfiguration JoinConfiguration KubeletConfiguration KubeProxyConfiguration",
				kind.text))
			strlist_printf(rest,
				"document %zu: its kind, '%.60s', is repeated or has no equivalent",
				i + 1, kind.text);
		else
			TRY(OOM_IF(strlist_add(&seen, kind.text) < 0 ||
					   convert_document(&(struct converter){
						   file, document, rest, kind.text}) < 0,
				err));
	}
	return seen.count ? OOM_IF(rest->failed, err)
			  : err_set(err, E_FORMAT, "'%s' has no kubeadm configuration",
				    name);
}
