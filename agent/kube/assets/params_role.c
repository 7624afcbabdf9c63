/* SPDX-License-Identifier: MIT */
/* The params of a role, from its section cluster. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/str.h"
#include "kube/assets/params.h"

/* A key that the role does not have leaves the default. */
static void copy_param(char *dest, size_t size, const char *text)
{
	if (text)
		(void)str_copy(dest, size, text);
}

static void copy_images(struct cluster_images *images, const struct role_images *role)
{
	copy_param(images->etcd, PARAMS_IMAGE_SIZE, role->etcd);
	copy_param(images->pause, PARAMS_IMAGE_SIZE, role->pause);
	copy_param(images->core_dns, PARAMS_IMAGE_SIZE, role->core_dns);
	copy_param(images->kube_proxy, PARAMS_IMAGE_SIZE, role->kube_proxy);
	copy_param(images->flannel, PARAMS_IMAGE_SIZE, role->flannel);
	copy_param(images->flannel_cni, PARAMS_IMAGE_SIZE, role->flannel_cni);
}

/* The components' own defaults are not written into their commands, as with kubeadm. */
static void copy_leases(struct cluster_params *params, const struct role_leases *leases)
{
	if (leases->duration == 15 && leases->renew_deadline == 10 &&
		leases->retry_period == 2)
		return;
	params->lease_duration = leases->duration;
	params->renew_deadline = leases->renew_deadline;
	params->retry_period = leases->retry_period;
}

static void copy_cluster(
	struct cluster_params *params, const struct role_cluster *cluster)
{
	const struct role_networking *networking = &cluster->networking;

	copy_param(params->cluster_name, sizeof(params->cluster_name), cluster->name);
	copy_param(params->pod_cidr, sizeof(params->pod_cidr), networking->pod_cidr);
	copy_param(params->service_cidr, sizeof(params->service_cidr),
		networking->service_cidr);
	copy_param(
		params->dns_domain, sizeof(params->dns_domain), networking->dns_domain);
	copy_param(params->repository, sizeof(params->repository),
		cluster->images.repository);
	if (strcmp(params->repository, PARAMS_REPOSITORY) == 0)
		copy_param(params->repository, sizeof(params->repository),
			cluster->images.mirror);
	copy_param(params->flannel_registry, sizeof(params->flannel_registry),
		cluster->images.mirror);
	copy_param(params->advertise_address, sizeof(params->advertise_address),
		cluster->advertise_address);
	if (cluster->endpoint && str_has_prefix(cluster->endpoint, "https://"))
		copy_param(params->endpoint, sizeof(params->endpoint),
			cluster->endpoint + 8);
	copy_param(params->key_algorithm, sizeof(params->key_algorithm),
		cluster->keys == ROLE_KEYS_RSA_2048 ? "RSA-2048" : "ECDSA-P256");
	copy_images(&params->images, &cluster->images);
	copy_leases(params, &cluster->leases);
	params->core_dns = cluster->addons.core_dns;
	params->kube_proxy = cluster->addons.kube_proxy;
	params->flannel = cluster->addons.flannel;
	params->probe_factor = cluster->probe_factor;
}

int params_from_role(const struct role *role, struct cluster_params *ret, struct err *err)
{
	struct cluster_params params;

	TRY(params_init(
		&params, role->cluster.version ? role->cluster.version : "none", err));
	copy_cluster(&params, &role->cluster);
	copy_param(params.node_name, sizeof(params.node_name), role->name);
	params.schedulable = role->cluster.schedulable;
	params.kube_proxy_config = role->node.kube_proxy_config;
	params.cgroupfs = !role->node.systemd_cgroup;
	*ret = params;
	return 0;
}

unsigned int params_minor_of(const char *version)
{
	unsigned int minor = 0;

	return sscanf(version + (*version == 'v'), "1.%3u", &minor) == 1 ? minor : 0;
}

bool params_is_version(const char *text, const char *version)
{
	size_t len = strlen(version);

	return text[0] == 'v' && strncmp(text + 1, version, len) == 0 &&
	       !(text[1 + len] >= '0' && text[1 + len] <= '9');
}

bool params_is_kubelet(const struct role *role, const struct role_artifact *artifact)
{
	const char *binary = role->node.kubelet.binary;
	size_t len = strlen(artifact->path);

	if (str_has_suffix(artifact->path, "/kubelet"))
		return true;
	return binary && strncmp(binary, artifact->path, len) == 0 &&
	       binary[len] == (artifact->unpack ? '/' : '\0');
}

/* An archive of somebody's own has a version of its own. */
static unsigned int minor_in_url(const struct role_artifact *artifact)
{
	const char *at = strstr(artifact->source.url, "://");
	unsigned int minor, patch;

	if (artifact->unpack && !strstr(artifact->source.url, "/kubernetes-"))
		return 0;
	for (at = at ? strchr(at + 3, '/') : NULL; at && (at = strstr(at, "1.")); at++)
		if (at[-1] == 'v' && /* not the version of a mirror's folder */
			sscanf(at, "1.%2u.%2u", &minor, &patch) == 2 &&
			minor >= PARAMS_MINOR_MIN)
			return minor;
	return 0;
}

unsigned int params_kubelet_minor(const struct role *role)
{
	const char *image = role->node.kubelet.image,
		   *tag = image ? strstr(image, ":v1.") : NULL;
	unsigned int minor = 0;

	/* A member that keeps its kubelet may have the name of another one in its role. */
	if (tag && !role->cluster.keeps_version)
		IGNORE_RESULT(sscanf(tag, ":v1.%2u", &minor));
	for (size_t i = 0;
		i < role->artifact_count && !minor && !role->cluster.keeps_version; i++)
		if (params_is_kubelet(role, &role->artifacts[i]))
			minor = minor_in_url(&role->artifacts[i]);
	if (!minor && role->cluster.version)
		IGNORE_RESULT(sscanf(role->cluster.version, "1.%u", &minor));
	return minor;
}

int params_check_role(const struct role *role, struct err *err)
{
	const char *version = role->cluster.version;
	unsigned int kubelet = params_kubelet_minor(role);
	struct cluster_params params = {.minor = kubelet};
	char text[16];

	if (role->cluster.action == ROLE_CLUSTER_NONE)
		return 0;
	if (version)
		TRY(params_init(&params, version, err));
	if (role->cluster.role == ROLE_NODE_CONTROL_PLANE && kubelet > params.minor)
		return err_set(err, E_ROLE,
			"cluster.version is %s, and the role's kubelet is of 1.%u by its URL: kubelet must not be newer than the API server; give both one version",
			version, kubelet);
	(void)snprintf(text, sizeof(text), "1.%u.0", kubelet);
	return kubelet ? params_init(&params, text, err) : 0;
}

static void add_gap(struct strlist *ret, bool is_missing, const char *text)
{
	if (is_missing && !strlist_has(ret, text))
		strlist_add(ret, text);
}

void params_list_gaps(const struct role *role, struct strlist *ret)
{
	bool has_kubelet = role->node.kubelet.image != NULL, has_etcd = false;

	if (role->cluster.action == ROLE_CLUSTER_NONE)
		return;
	for (size_t i = 0; i < role->artifact_count; i++) {
		has_kubelet |= params_is_kubelet(role, &role->artifacts[i]);
		has_etcd |= str_has_suffix(role->artifacts[i].path, "/etcd");
	}
	add_gap(ret, !has_kubelet, "no kubelet in 'artifacts': the OS must have it");
	add_gap(ret, !role->cni.plugin_count,
		"no 'cni.plugins': the OS must have the CNI plugins");
	if (role->cluster.action == ROLE_CLUSTER_BOOTSTRAP)
		add_gap(ret, !role->cluster.archive_count && !has_etcd,
			"no images in 'archives': a cluster cannot be made without those of etcd and kube-apiserver");
	add_gap(ret, !role->cluster.archive_count,
		"no images in 'archives': the machine must reach their registries");
}

/* Support for one minor ends late in each February, June and October (kubernetes.io/releases); for 1.32 it was
 * February 2026. */
void params_check_support(const char *version, int64_t now, struct strlist *ret)
{
	const int minor = version ? (int)params_minor_of(version) : 0;
	struct tm end = {
		.tm_year = 2026 - 1900, .tm_mon = 2 + 4 * (minor - 32), .tm_mday = 1};

	if (minor && now >= timegm(&end))
		strlist_printf(ret,
			"Kubernetes 1.%d is past its end of life and gets no security fixes: use a later version, and upgrade a running cluster one minor version at a time",
			minor);
}
