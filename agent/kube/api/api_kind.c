/* SPDX-License-Identifier: MIT */
#include "kube/api/api_kind.h"

#include <stdio.h>
#include <string.h>

#include "formats/json.h"

/* Without versions: a kind has the same plural and scope in all versions of its group. */
static const struct {
	const char *group;
	const char *kind;
	const char *plural;
	bool namespaced;
} kinds[] = {
	{"", "ConfigMap", "configmaps", true},
	{"", "Endpoints", "endpoints", true},
	{"", "LimitRange", "limitranges", true},
	{"", "Namespace", "namespaces", false},
	{"", "Node", "nodes", false},
	{"", "PersistentVolume", "persistentvolumes", false},
	{"", "PersistentVolumeClaim", "persistentvolumeclaims", true},
	{"", "Pod", "pods", true},
	{"", "ResourceQuota", "resourcequotas", true},
	{"", "Secret", "secrets", true},
	{"", "Service", "services", true},
	{"", "ServiceAccount", "serviceaccounts", true},
	{"admissionregistration.k8s.io", "MutatingWebhookConfiguration",
		"mutatingwebhookconfigurations", false},
	{"admissionregistration.k8s.io", "ValidatingWebhookConfiguration",
		"validatingwebhookconfigurations", false},
	{"apiextensions.k8s.io", "CustomResourceDefinition", "customresourcedefinitions",
		false},
	{"apiregistration.k8s.io", "APIService", "apiservices", false},
	{"apps", "DaemonSet", "daemonsets", true},
	{"apps", "Deployment", "deployments", true},
	{"apps", "StatefulSet", "statefulsets", true},
	{"batch", "CronJob", "cronjobs", true},
	{"batch", "Job", "jobs", true},
	{"certificates.k8s.io", "CertificateSigningRequest", "certificatesigningrequests",
		false},
	{"coordination.k8s.io", "Lease", "leases", true},
	{"networking.k8s.io", "Ingress", "ingresses", true},
	{"networking.k8s.io", "IngressClass", "ingressclasses", false},
	{"networking.k8s.io", "NetworkPolicy", "networkpolicies", true},
	{"node.k8s.io", "RuntimeClass", "runtimeclasses", false},
	{"policy", "PodDisruptionBudget", "poddisruptionbudgets", true},
	{"rbac.authorization.k8s.io", "ClusterRole", "clusterroles", false},
	{"rbac.authorization.k8s.io", "ClusterRoleBinding", "clusterrolebindings", false},
	{"rbac.authorization.k8s.io", "Role", "roles", true},
	{"rbac.authorization.k8s.io", "RoleBinding", "rolebindings", true},
	{"scheduling.k8s.io", "PriorityClass", "priorityclasses", false},
	{"storage.k8s.io", "CSIDriver", "csidrivers", false},
	{"storage.k8s.io", "StorageClass", "storageclasses", false},
};

static bool group_is(const char *api_version, const char *group)
{
	const char *slash = strchr(api_version, '/');
	size_t len = slash ? (size_t)(slash - api_version) : 0;

	return strlen(group) == len && strncmp(api_version, group, len) == 0;
}

void api_kind_list_builtin(const char *prefix, struct strlist *ret)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		strlist_printf(ret, "%s%s%sv1/%s", prefix, kinds[i].group,
			*kinds[i].group ? "/" : "", kinds[i].kind);
}

bool api_kind_builtin(const char *api_version, const char *kind, struct api_kind *ret)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if (strcmp(kinds[i].kind, kind) != 0 ||
			!group_is(api_version, kinds[i].group))
			continue;
		ret->namespaced = kinds[i].namespaced;
		return str_copy(ret->plural, sizeof(ret->plural), kinds[i].plural);
	}
	return false;
}

bool api_kind_discover(const json_t *resources, const char *kind, struct api_kind *ret)
{
	const json_t *list = json_object_get(resources, "resources"), *resource;
	size_t i;

	json_array_foreach(list, i, resource)
	{
		const char *name = json_text_at(resource, "name");

		/* "pods/status" has the kind Pod, too. */
		if (strcmp(json_text_at(resource, "kind"), kind) != 0 || !name[0] ||
			strchr(name, '/') ||
			!str_copy(ret->plural, sizeof(ret->plural), name))
			continue;
		ret->namespaced = json_is_true(json_object_get(resource, "namespaced"));
		return true;
	}
	return false;
}

int api_kind_segment(struct buf *path, const char *segment, struct err *err)
{
	static const char plain[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~:";

	if (!segment[0] || strcmp(segment, ".") == 0 || strcmp(segment, "..") == 0 ||
		strpbrk(segment, "/%"))
		return err_set(err, E_INVALID,
			"'%.100s' cannot be the name of an object; fix its metadata.name or namespace",
			segment);
	buf_add_str(path, "/");
	for (const char *p = segment; *p; p++)
		if (strchr(plain, *p))
			buf_add(path, p, 1);
		else
			buf_printf(path, "%%%02X", (unsigned int)(unsigned char)*p);
	return OOM_IF(path->failed, err);
}

int api_kind_root(const char *api_version, struct buf *ret, struct err *err)
{
	const char *slash = strchr(api_version, '/');
	char group[128];

	if (!slash) {
		buf_add_str(ret, "/api");
		return api_kind_segment(ret, api_version, err);
	}
	if ((size_t)(slash - api_version) >= sizeof(group))
		return err_set(
			err, E_INVALID, "apiVersion '%.100s' is too long", api_version);
	(void)snprintf(
		group, sizeof(group), "%.*s", (int)(slash - api_version), api_version);
	buf_add_str(ret, "/apis");
	TRY(api_kind_segment(ret, group, err));
	return api_kind_segment(ret, slash + 1, err);
}
