/* SPDX-License-Identifier: MIT */
/* These rules run on a tree that has been decoded without mistakes, so every value has its declared kind. */
#include "role/config/configuration.h"

#include <string.h>

#include "role/role_decode.h"
#include "role/role_mistake.h"
#include "role/role_tree.h"

#define EACH(entry, map, key)                                                            \
	for (const struct tree_node *entry = first_in(map, key); (entry);                \
		(entry) = (entry)->next)
#define KUBERNETES "/etc/kubernetes/"

struct checker {
	struct role_mistakes *mistakes;
	bool is_role;
};

static const struct tree_node *first_in(const struct tree_node *map, const char *key)
{
	const struct tree_node *node = tree_child(map, key);

	return node ? node->first : NULL;
}

static const char *text_at(const struct tree_node *map, const char *key)
{
	const struct tree_node *node = tree_child(map, key);

	return node && node->text ? node->text : "";
}

/* Refuses those of the keys, separated by spaces, that the map has. */
static void forbid(const struct checker *checker, const struct tree_node *map,
	const char *keys, const char *why)
{
	for (const struct tree_node *entry = map ? map->first : NULL; entry;
		entry = entry->next)
		if (role_has_word(keys, entry->key))
			role_mistake_add(checker->mistakes, entry->key_place, "'%s': %s",
				entry->key, why);
}

static void demand_one(
	const struct checker *checker, const struct tree_node *map, const char *keys)
{
	unsigned int count = 0;

	for (const struct tree_node *entry = map->first; entry; entry = entry->next)
		count += role_has_word(keys, entry->key);
	if (count != 1)
		role_mistake_add(checker->mistakes, map->place,
			"this entry needs exactly one of these keys: %s", keys);
}

static void check_unique(const struct checker *checker, const struct tree_node *map,
	const char *list, const char *key)
{
	if (tree_child(map, list))
		role_check_unique(tree_child(map, list), key, checker->mistakes);
}

static void check_origin(const struct checker *checker, const struct tree_node *item)
{
	if (checker->is_role)
		forbid(checker, item, "file caFile passwordFile",
			"only in a cluster file");
	else
		forbid(checker, item, "sealed", "only in a role; name the file instead");
}

static void check_denials(
	const struct checker *checker, const struct tree_node *section, const char *key)
{
	EACH(entry, section, key)
	{
		const char *name = entry->key ? entry->key : text_at(entry, "name");
		const char *why = configuration_denial(section->key, name,
			entry->text ? entry->text : text_at(entry, "value"));

		if (why)
			role_mistake_add(checker->mistakes, entry->place,
				"'%s' is not allowed here: %s", name, why);
	}
}

static bool is_reserved(const char *path)
{
	const char *name = path + strlen(KUBERNETES), *dot = strrchr(name, '.');

	return str_is_beneath(name, "manifests") || str_is_beneath(name, "parked") ||
	       str_is_beneath(name, "kubelet.conf.d") || strstr(name, "promenade-") ||
	       role_has_word(
		       "pki pki/etcd tmp admin.conf super-admin.conf kubelet.conf bootstrap-kubelet.conf scheduler.conf controller-manager.conf",
		       name) ||
	       (dot && role_has_word(".crt .key .pub", dot) &&
		       role_has_word(
			       "pki/ca pki/sa pki/apiserver pki/apiserver-etcd-client pki/apiserver-kubelet-client pki/front-proxy-ca "
			       "pki/front-proxy-client pki/encryption pki/backup pki/etcd/ca pki/etcd/server pki/etcd/peer pki/etcd/healthcheck-client",
			       PATH("%.*s", (int)(dot - name), name)));
}

static bool clashes(const struct tree_node *file, const struct tree_node *other)
{
	const char *path = text_at(file, "path"), *taken = text_at(other, "path");

	if (strcmp(path, taken) != 0)
		return str_is_beneath(path, taken);
	return strcmp(text_at(file, "content"), text_at(other, "content")) != 0 ||
	       strcmp(text_at(file, "file"), text_at(other, "file")) != 0;
}

static void check_file(const struct checker *checker, const struct tree_node *cluster,
	const struct tree_node *file)
{
	const char *path = text_at(file, "path"), *content = text_at(file, "content");

	check_origin(checker, file);
	demand_one(checker, file, checker->is_role ? "content sealed" : "content file");
	if (!str_has_prefix(path, KUBERNETES))
		forbid(checker, file, "path",
			"must be in /etc/kubernetes; for other paths, use node.files and extraVolumes");
	else if (is_reserved(path))
		forbid(checker, file, "path",
			"Promenade manages this path; choose another");
	if ((strstr(content, "EncryptionConfig") &&
		    (strstr(content, "secret:") || strstr(content, "\"secret\""))) ||
		strstr(content, "client-key-data") || strstr(content, " token: "))
		forbid(checker, file, "content",
			"it has a secret, and anyone can fetch a role; use 'file', which is delivered sealed");
	for (const struct tree_node *section = cluster->first; section;
		section = section->next) {
		EACH(other,
			role_has_word(CONFIGURATION_COMPONENTS, section->key) ? section
									      : NULL,
			"files")
		{
			if (clashes(file, other))
				forbid(checker, file, "path",
					PATH("it conflicts with the file in line %u",
						other->place.line));
		}
	}
}

static void check_volume(const struct checker *checker, const struct tree_node *volume)
{
	const char *inside = text_at(volume, "mountPath");

	if (role_has_word(
		    "etcd-data etcd-certs k8s-certs kubeconfig", text_at(volume, "name")))
		forbid(checker, volume, "name", "this default volume cannot be replaced");
	if (*text_at(volume, "hostPath") != '/')
		forbid(checker, volume, "hostPath", "must be an absolute path");
	if (*inside != '/' || strstr(inside, "//") || strstr(inside, "/./") ||
		strstr(inside, "/.."))
		forbid(checker, volume, "mountPath", "must be a plain, absolute path");
	if (str_is_beneath(inside, "/var/lib/etcd") ||
		role_has_word("/ /etc/kubernetes/pki /etc/kubernetes/pki/", inside))
		forbid(checker, volume, "mountPath", "it would hide a default volume");
	if (!role_has_word(
		    "Directory DirectoryOrCreate File FileOrCreate Socket CharDevice BlockDevice",
		    text_at(volume, "pathType")))
		forbid(checker, volume, "pathType",
			"must be Directory, DirectoryOrCreate, File, FileOrCreate, Socket, CharDevice or BlockDevice");
}

static void check_component(const struct checker *checker,
	const struct tree_node *cluster, const struct tree_node *section)
{
	check_denials(checker, section, "extraArgs");
	check_unique(checker, section, "extraVolumes", "name");
	check_unique(checker, section, "extraVolumes", "mountPath");
	check_unique(checker, section, "extraEnvs", "name");
	EACH(volume, section, "extraVolumes")
	{
		check_volume(checker, volume);
		if (role_has_word("apiServer controllerManager", section->key) &&
			strcmp(text_at(volume, "mountPath"), "/etc/ssl/certs") == 0 &&
			strcmp(text_at(volume, "name"), "ca-certs") != 0)
			forbid(checker, volume, "name",
				"to replace the default volume at /etc/ssl/certs, name this one 'ca-certs'");
	}
	EACH(file, section, "files")
	{
		check_file(checker, cluster, file);
	}
	EACH(variable, section, "extraEnvs")
	{
		demand_one(checker, variable, "value valueFrom");
		forbid(checker, tree_child(variable, "valueFrom"),
			"secretKeyRef configMapKeyRef",
			"a static pod cannot read API objects");
		if (role_has_word("ETCD_FORCE_NEW_CLUSTER ETCD_CONFIG_FILE ETCD_WAL_DIR",
			    text_at(variable, "name")))
			forbid(checker, variable, "name",
				"its flag is not allowed, because it can break the member");
	}
}

static void check_registry(
	const struct checker *checker, const struct tree_node *registry)
{
	check_origin(checker, registry);
	if (!tree_child(registry, "username") !=
		!tree_child(registry, checker->is_role ? "sealed" : "passwordFile"))
		forbid(checker, registry, "username sealed passwordFile",
			"set both 'username' and 'passwordFile'");
	if (strchr(text_at(registry, "username"), ':'))
		forbid(checker, registry, "username", "must not have a colon");
	if (!strstr(text_at(registry, "ca"), "-----BEGIN CERTIFICATE-----") ||
		tree_child(registry, "caFile"))
		forbid(checker, registry, "ca",
			"set either 'ca' to PEM certificates, or 'caFile' to the name of their file");
	EACH(mirror, registry, "mirrors")
	{
		if (strchr(mirror->text, '?'))
			forbid(checker, registry, "mirrors",
				"a mirror's URL cannot have a query");
	}
}

static void check_shared(const struct checker *checker, const struct tree_node *cluster)
{
	const struct tree_node *networking = tree_child(cluster, "networking"),
			       *backup = tree_child(cluster, "backup");
	const char *pods = text_at(networking, "podCIDR"),
		   *services = text_at(networking, "serviceCIDR");

	if (strchr(services, ',') && !strchr(pods, ','))
		forbid(checker, networking, "serviceCIDR",
			"dual-stack Services need two ranges in podCIDR too");
	else if (strchr(pods, ',') &&
		 value_begins_with_ipv6(pods) != value_begins_with_ipv6(services))
		forbid(checker, networking, "podCIDR",
			"its first range must have the same IP family as the first range of serviceCIDR, which is IPv4 by default: swap its two ranges");
	if (strchr(pods, ','))
		forbid(checker,
			tree_child(tree_child(cluster, "controllerManager"), "extraArgs"),
			"node-cidr-mask-size",
			"with dual stack, set node-cidr-mask-size-ipv4 and node-cidr-mask-size-ipv6 instead");
	if (!tree_child(backup, "url") && strcmp(text_at(backup, "encrypt"), "true") == 0)
		forbid(checker, backup, "encrypt",
			"only with 'url': the snapshots on the machine are not encrypted");
	for (const struct tree_node *section = cluster ? cluster->first : NULL; section;
		section = section->next)
		if (role_has_word(CONFIGURATION_COMPONENTS, section->key))
			check_component(checker, cluster, section);
	check_unique(checker, cluster, "registries", "host");
	EACH(registry, cluster, "registries")
	{
		check_registry(checker, registry);
	}
}

void configuration_check_role(
	const struct tree_node *root, struct role_mistakes *mistakes)
{
	const struct tree_node *cluster = tree_child(root, "cluster"),
			       *node = tree_child(root, "node");
	const struct checker checker = {mistakes, true};

	if (mistakes->count)
		return;
	check_shared(&checker, cluster);
	check_denials(&checker, tree_child(node, "kubelet"), "config");
	check_denials(&checker, tree_child(node, "kubeProxy"), "config");
	if (strcmp(text_at(cluster, "role"), "control-plane") != 0)
		forbid(&checker, cluster, CONFIGURATION_COMPONENTS " audit secrets",
			"only for control planes");
	if (strcmp(text_at(tree_child(node, "engine"), "name"), "containerd") != 0)
		forbid(&checker, cluster, "registries",
			"only if node.engine.name is containerd");
	if (str_has_prefix(text_at(cluster, "version"), "1.2"))
		forbid(&checker, tree_child(node, "kubelet"), "config",
			"needs Kubernetes 1.30 or later; use extraArgs");
	if (!tree_child(tree_child(cluster, "secrets"), "backupKey") &&
		strcmp(text_at(tree_child(cluster, "backup"), "encrypt"), "true") == 0)
		forbid(&checker, tree_child(cluster, "backup"), "encrypt",
			"needs cluster.secrets.backupKey, which 'promenade render' writes");
}

static void check_chart(
	const struct checker *checker, const struct tree_node *entry, bool has_version)
{
	const char *chart = text_at(entry, "chart");
	const bool is_oci = str_has_prefix(chart, "oci://");

	if (is_oci)
		forbid(checker, entry, "repo", "not with an oci:// chart");
	else if (strstr(chart, "://") ||
		 (tree_child(entry, "repo") && strchr(chart, '/')))
		forbid(checker, entry, "chart",
			"put the repository's URL in 'repo', and only the chart's name here");
	else if (*chart && !tree_child(entry, "repo"))
		forbid(checker, entry, "version",
			"only with 'repo' or an oci:// chart; a local chart has its own version");
	if ((is_oci || tree_child(entry, "repo")) && !has_version)
		forbid(checker, entry, "chart", "'version' is missing");
}

static void check_manifest(const struct checker *checker, const struct tree_node *entry)
{
	demand_one(checker, entry, "file url chart");
	if (tree_child(entry, "chart"))
		check_chart(checker, entry, tree_child(entry, "version"));
	else
		forbid(checker, entry, "repo version values valuesFiles name",
			"only with 'chart'");
	if (!tree_child(entry, "url"))
		forbid(checker, entry, "sha256", "only with 'url'");
	else if (!tree_child(entry, "sha256") &&
		 !str_has_prefix(text_at(entry, "url"), "https://"))
		forbid(checker, entry, "url",
			"'sha256' is missing; without it, give one https URL");
}

void configuration_check_cluster(
	const struct tree_node *root, struct role_mistakes *mistakes)
{
	const struct tree_node *addons = tree_child(root, "addons");
	const struct checker checker = {mistakes, false};

	if (mistakes->count)
		return;
	check_shared(&checker, root);
	EACH(entry, root, "manifests")
	{
		check_manifest(&checker, entry);
	}
	check_chart(&checker, tree_child(addons, "cilium"), true);
	check_chart(&checker, tree_child(addons, "calico"), true);
	if (strcmp(text_at(addons, "flannel"), "true") == 0 ||
		(tree_child(addons, "cilium") && tree_child(addons, "calico")))
		forbid(&checker, addons, "cilium calico",
			"turn on only one of flannel, cilium and calico");
	if (tree_child(root, "version"))
		return;
	forbid(&checker, root, CONFIGURATION_COMPONENTS " audit encryption registries",
		"needs 'version'; without it there is no cluster");
	forbid(&checker, addons, "cilium calico follow",
		"needs 'version'; without it there is no cluster");
}
