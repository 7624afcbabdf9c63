/* SPDX-License-Identifier: MIT */
/* Rules about more than one key; agent/role/rules.py has them for editors. Lines come from
 * the tree, values from the struct: a value that was refused before is not in the struct
 * and causes no second mistake. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "formats/json.h"
#include "role/config/configuration.h"
#include "role/role_decode.h"

struct checker {
	const struct tree_node *root;
	const struct role *role;
	struct role_mistakes *mistakes;
};

/* The entry at "os.root.label", NULL when any of them is missing. */
static const struct tree_node *find(const struct checker *checker, const char *path)
{
	const struct tree_node *node = checker->root;
	char key[32];

	while (node && *path) {
		size_t len = strcspn(path, ".");

		if (len >= sizeof(key))
			return NULL;
		str_copy_bytes(key, sizeof(key), path, len);
		node = tree_child(node, key);
		path += len + (path[len] == '.');
	}
	return node;
}

/* path must not be given, because of why. */
static void forbid(const struct checker *checker, const char *path, const char *why)
{
	const struct tree_node *node = find(checker, path);

	if (node)
		role_mistake_add(
			checker->mistakes, node->key_place, "'%s': %s", node->key, why);
}

/* key must be in the map at path, because of why. */
static void demand(
	const struct checker *checker, const char *path, const char *key, const char *why)
{
	const struct tree_node *map = find(checker, path);

	if (map && map->kind == TREE_MAP && !tree_child(map, key))
		role_mistake_add(checker->mistakes, map->key_place,
			"'%s': '%s' is missing: %s", map->key, key, why);
}

/* Exactly one of the keys must be in the map at path. */
static void demand_one(
	const struct checker *checker, const char *path, const char *const *keys)
{
	const struct tree_node *map = find(checker, path), *first = NULL;
	char words[64] = "";

	if (!map || map->kind != TREE_MAP)
		return;
	for (; *keys; keys++) {
		const struct tree_node *node = tree_child(map, *keys);

		role_list_add(words, sizeof(words), *keys);
		if (node && first)
			role_mistake_add(checker->mistakes, node->key_place,
				"'%s': '%s' and '%s' exclude each other", map->key,
				first->key, node->key);
		if (node && !first)
			first = node;
	}
	if (!first)
		role_mistake_add(checker->mistakes, map->key_place,
			"'%s': must have one of: %s", map->key, words);
}

static bool is_text(const struct tree_node *node, const char *text)
{
	return node && node->kind == TREE_SCALAR && strcmp(node->text, text) == 0;
}

/* The scalar at path is this word. */
static bool says(const struct checker *checker, const char *path, const char *word)
{
	return is_text(find(checker, path), word);
}

static void check_disk(const struct checker *checker, const struct tree_node *disk,
	const char *const *names)
{
	const struct tree_node *name = NULL;

	for (; disk && *names && !name; names++)
		name = tree_child(disk, *names);
	for (const struct tree_node *node = name ? disk->first : NULL; node;
		node = node->next)
		if (node != name)
			role_mistake_add(checker->mistakes, node->key_place,
				"'%s': '%s' and '%s' exclude each other", disk->key,
				name->key, node->key);
}

/* The OS or the agent needs these before the data disks are mounted. */
static bool is_system_directory(const char *path)
{
	static const char *const directories[] = {"/bin", "/boot", "/dev", "/etc", "/lib",
		"/lib64", "/opt/promenade", "/proc", "/root", "/run", "/sbin", "/sys",
		"/tmp", "/usr", "/var/lib/dpkg", "/var/run"};

	for (size_t i = 0; i < ARRAY_LEN(directories); i++)
		if (str_is_beneath(path, directories[i]) ||
			str_is_beneath(directories[i], path))
			return true;
	return str_is_beneath(path, "/var/lib") && strstr(path, "/promenade");
}

static void check_data_disk(const struct checker *role, const struct tree_node *item)
{
	const struct checker checker = {item, role->role, role->mistakes};
	const struct tree_node *mount = tree_child(item, "mount");

	if (says(&checker, "filesystem", "raw")) {
		forbid(&checker, "mount", "a raw disk is not mounted");
		forbid(&checker, "disk.pick",
			"a raw entry reserves all disks that match");
		forbid(&checker, "disk.onTie",
			"a raw entry reserves all disks that match");
		return;
	}
	if (!mount && item->kind == TREE_MAP)
		role_mistake_add(checker.mistakes, item->place,
			"'disks': each entry needs 'mount', or 'filesystem: raw'");
	if (!mount || mount->kind != TREE_SCALAR || mount->text[0] != '/')
		return;
	if (strlen(mount->text) > 200)
		forbid(&checker, "mount", "must have at most 200 bytes");
	else if (is_system_directory(mount->text))
		forbid(&checker, "mount",
			"the OS needs this directory; use one such as /var/lib/etcd or /var/mnt/data");
	for (const struct tree_node *other = item->next; other; other = other->next) {
		const struct tree_node *later = tree_child(other, "mount");

		if (later && later->kind == TREE_SCALAR &&
			(str_is_beneath(later->text, mount->text) ||
				str_is_beneath(mount->text, later->text)))
			role_mistake_add(checker.mistakes, later->key_place,
				"'mount': overlaps '%s', the mount point of an earlier entry",
				role_show(mount->text).text);
	}
}

static void check_named_once(const struct checker *checker, const struct tree_node *disk,
	const char *const *names, struct strlist *seen)
{
	check_disk(checker, disk, names);
	for (; disk && *names; names++) {
		const struct tree_node *name = tree_child(disk, *names);

		if (!name || name->kind != TREE_SCALAR)
			continue;
		if (strlist_has(seen, name->text))
			role_mistake_add(checker->mistakes, name->key_place,
				"'%s': the disk '%s' is named twice", name->key,
				role_show(name->text).text);
		strlist_add(seen, name->text);
	}
}

static void check_disks(const struct checker *checker, const char *const *names)
{
	const struct tree_node *list = find(checker, "os.disks");
	struct strlist seen CLEANUP(strlist_done) = STRLIST_INIT;

	check_named_once(checker, find(checker, "os.install.disk"), names, &seen);
	check_named_once(checker, find(checker, "os.install.mirror"), names, &seen);
	if (checker->role->os.install.mirror.present) {
		forbid(checker, "os.install.keepPartitions",
			"not supported with 'mirror'");
		forbid(checker, "os.root",
			"not with 'install.mirror', which finds the root itself");
	}
	for (const struct tree_node *item = list ? list->first : NULL; item;
		item = item->next) {
		check_named_once(checker, tree_child(item, "disk"), names, &seen);
		check_data_disk(checker, item);
	}
}

static void check_os(const struct checker *checker)
{
	static const char *const names[] = {
		"label", "uuid", "partuuid", "lv", "disk", NULL};
	static const char *const disks[] = {"wwn", "serial", "byPath", NULL};

	if (!find(checker, "os.install"))
		demand(checker, "os", "root", "it says which file system holds the OS");
	check_disks(checker, disks);
	demand_one(checker, "os.root", names);
	demand_one(checker, "os.root.disk", disks);
	if (find(checker, "os.root.disk"))
		demand(checker, "os.root", "partition",
			"a disk alone holds no file system");
	else
		forbid(checker, "os.root.partition",
			"only with 'disk'; the other keys name the file system already");
}

/* Each engine is asked for by name: an unknown one was refused already. */
static void check_engine(const struct checker *checker)
{
	bool none = says(checker, "node.engine.name", "none");
	bool docker = says(checker, "node.engine.name", "docker");

	if (none || docker)
		forbid(checker, "node.engine.snapshotter",
			"only with 'name: containerd'");
	if (none || says(checker, "node.engine.name", "containerd"))
		forbid(checker, "node.engine.storageDriver", "only with 'name: docker'");
	if (none) {
		forbid(checker, "node.engine.cgroupDriver", "not with 'name: none'");
		forbid(checker, "node.engine.sandboxImage", "not with 'name: none'");
	}
}

static void check_unit(const struct checker *checker, const struct role_unit *unit,
	const struct tree_node *item)
{
	if (unit->enable && unit->mask)
		role_mistake_add(checker->mistakes, item->place,
			"'units': 'enable' and 'mask' exclude each other");
	else if (tree_child(item, "content") && unit->mask)
		role_mistake_add(checker->mistakes, item->place,
			"'units': 'content' and 'mask' exclude each other: a masked unit never runs");
	else if (!tree_child(item, "content") && !tree_child(item, "enable") &&
		 !tree_child(item, "mask"))
		role_mistake_add(checker->mistakes, item->place,
			"'units': must have at least one of: content, enable, mask");
}

/* The list at path when it was decoded: then item i of the struct is entry i of the tree.
 */
static const struct tree_node *find_list(
	const struct checker *checker, const char *path, size_t count)
{
	const struct tree_node *list = find(checker, path);

	return list && list->kind == TREE_LIST && list->count == count ? list->first
								       : NULL;
}

/* In a long list, a set of the texts so far saves the search for each new one. Without memory, all are searched. */
void role_check_unique(
	const struct tree_node *list, const char *key, struct role_mistakes *mistakes)
{
	json_t *seen CLEANUP(json_done) = list->count > 256 ? json_object() : NULL;

	for (const struct tree_node *item = list->first; item; item = item->next) {
		const struct tree_node *node = tree_child(item, key),
				       *first = list->first;

		if (!node || node->kind != TREE_SCALAR)
			continue;
		if (seen && !json_object_get(seen, node->text)) {
			if (json_object_set_nocheck(seen, node->text, json_true()) < 0)
				json_done(&seen);
			continue;
		}
		while (!is_text(tree_child(first, key), node->text))
			first = first->next;
		if (first != item)
			role_mistake_add(mistakes, node->place,
				"'%s': '%s' is given twice; the first is in line %u", key,
				role_show(node->text).text,
				tree_child(first, key)->place.line);
	}
}

static void check_units(const struct checker *checker)
{
	const struct role_node *node = &checker->role->node;
	const struct tree_node *item = find_list(checker, "node.units", node->unit_count);

	if (item)
		role_check_unique(find(checker, "node.units"), "name", checker->mistakes);
	for (size_t i = 0; item; i++, item = item->next)
		if (item->kind == TREE_MAP && node->units[i].name)
			check_unit(checker, &node->units[i], item);
}

/* The place of the value of key, else of the entry itself. */
static struct role_place place_of(const struct tree_node *item, const char *key)
{
	const struct tree_node *child = tree_child(item, key);

	return child ? child->place : item->place;
}

/* containerd before 2.1 looks for plugins in one folder alone. */
static void check_plugins(const struct checker *checker)
{
	const struct role_cni *cni = &checker->role->cni;
	const struct tree_node *item =
		find_list(checker, "cni.plugins", cni->plugin_count);

	for (size_t i = 0; item; i++, item = item->next)
		if (cni->plugins[0].dir && cni->plugins[i].dir &&
			strcmp(cni->plugins[0].dir, cni->plugins[i].dir) != 0)
			role_mistake_add(checker->mistakes, place_of(item, "dir"),
				"'dir': must be '%s', as for the first of 'plugins'",
				role_show(cni->plugins[0].dir).text);
}

/* A file or directory that a step will put in place. */
struct target {
	const char *path;
	struct role_place place;
	bool tree; /* the whole directory is exchanged */
	bool open; /* others may put files into it */
};

static bool comes_after(struct role_place a, struct role_place b)
{
	return a.line > b.line || (a.line == b.line && a.column > b.column);
}

/* True when the two are in each other's way; the mistake stands at the later one. */
static bool check_pair(const struct checker *checker, const struct target *first,
	const struct target *second)
{
	bool swapped = comes_after(first->place, second->place);
	const struct target *old = swapped ? second : first;
	const struct target *new = swapped ? first : second;
	struct role_shown path = role_show(new->path), other = role_show(old->path);

	if (old->open && new->open)
		return false;
	if (strcmp(old->path, new->path) == 0)
		role_mistake_add(checker->mistakes, new->place,
			"path '%s' is given twice; the first is in line %u", path.text,
			old->place.line);
	else if (!old->open && str_is_beneath(new->path, old->path))
		role_mistake_add(checker->mistakes, new->place,
			"path '%s' is beneath '%s' of line %u, which is %s", path.text,
			other.text, old->place.line,
			old->tree ? "exchanged as a whole" : "a file");
	else if (!new->open && str_is_beneath(old->path, new->path))
		role_mistake_add(checker->mistakes, new->place,
			"path '%s' is %s, and '%s' of line %u is beneath it", path.text,
			new->tree ? "exchanged as a whole" : "a file", other.text,
			old->place.line);
	else
		return false;
	return true;
}

static size_t collect_targets(const struct checker *checker, struct target *targets)
{
	const struct role *role = checker->role;
	const struct tree_node *item;
	size_t count = 0;

	item = find_list(checker, "artifacts", role->artifact_count);
	for (size_t i = 0; item; i++, item = item->next)
		if (role->artifacts[i].path)
			targets[count++] = (struct target){role->artifacts[i].path,
				place_of(item, "path"), role->artifacts[i].unpack, false};
	item = find(checker, "cni.plugins");
	if (item && item->kind == TREE_LIST)
		item = item->first;
	for (size_t i = 0; i < role->cni.plugin_count; i++, item = item->next)
		if (role->cni.plugins[i].dir)
			targets[count++] = (struct target){role->cni.plugins[i].dir,
				place_of(item, "dir"), true, true};
	item = find_list(checker, "node.files", role->node.file_count);
	for (size_t i = 0; item; i++, item = item->next)
		if (role->node.files[i].path)
			targets[count++] = (struct target){role->node.files[i].path,
				place_of(item, "path"), false, false};
	return count;
}

/* Two writers of one path would undo each other at every boot, and a directory that is
 * exchanged as a whole takes with it what another step put there. */
static int check_targets(const struct checker *checker)
{
	size_t most = checker->role->artifact_count + checker->role->node.file_count +
		      checker->role->cni.plugin_count + 1;
	struct target *targets = calloc(most, sizeof(*targets));
	size_t count;

	if (!targets)
		return -ENOMEM;
	count = collect_targets(checker, targets);
	for (size_t i = 1; i < count; i++)
		for (size_t k = 0; k < i; k++)
			if (check_pair(checker, &targets[k], &targets[i]))
				break;
	free(targets);
	return 0;
}

static void check_artifacts(const struct checker *checker)
{
	const struct role *role = checker->role;
	const struct tree_node *item =
		find_list(checker, "artifacts", role->artifact_count);

	for (size_t i = 0; item; i++, item = item->next) {
		const struct tree_node *mode = tree_child(item, "mode");

		if (mode && role->artifacts[i].unpack)
			role_mistake_add(checker->mistakes, mode->key_place,
				"'mode': not with 'unpack'; the archive has the modes");
	}
}

static void check_control_plane_join(const struct checker *checker)
{
	const struct tree_node *install = find(checker, "node.installAgent");

	if (find(checker, "cluster.token"))
		demand(checker, "cluster", "certificateKey",
			"the cluster's keys are encrypted with it; kubeadm init phase upload-certs prints it");
	if (install && !checker->role->node.install_agent)
		role_mistake_add(checker->mistakes, install->key_place,
			"'installAgent': a control plane that joins needs the agent on its root, which gives its etcd the vote after the boot");
}

static void check_hashes(const struct checker *checker, const char *why)
{
	const struct tree_node *hashes = find(checker, "cluster.caCertHashes");

	demand(checker, "cluster", "caCertHashes", why);
	if (hashes && hashes->kind == TREE_LIST && !hashes->count)
		role_mistake_add(checker->mistakes, hashes->place,
			"'caCertHashes': must have at least one entry");
}

static void check_join(const struct checker *checker)
{
	check_hashes(checker, "without a pin any server could be the API server");
	if (find(checker, "cluster.credential"))
		forbid(checker, "cluster.token",
			"'credential' and 'token' exclude each other");
	if (checker->role->cluster.role == ROLE_NODE_CONTROL_PLANE)
		check_control_plane_join(checker);
}

static void check_bootstrap(const struct checker *checker)
{
	const char *own = checker->role->cluster.advertise_address,
		   *services = checker->role->cluster.networking.service_cidr;

	/* kube-apiserver would exit: "service IP family must match public address family". */
	if (own && services && !strchr(own, ':') != !value_begins_with_ipv6(services))
		forbid(checker, "cluster.advertiseAddress",
			"'networking.serviceCIDR' must be of its family, such as 10.96.0.0/12 or fd00:10:96::/112");
	if (!find(checker, "cluster.role") || says(checker, "cluster.role", "worker"))
		role_mistake_add(checker->mistakes,
			find(checker, "cluster.action")->place,
			"'action': bootstrap makes a control plane; add 'role: control-plane' or join");
	/* By the pin the agent also knows whether the keys on the disk are of this cluster,
	 * after a bootstrap that was interrupted. */
	check_hashes(checker,
		"it says which CA is the cluster's; 'promenade render' writes it into the roles");
	forbid(checker, "cluster.token", "only to join: a new cluster has no tokens yet");
}

/* What the control plane's own components would refuse when they start
 * (k8s.io/client-go tools/leaderelection NewLeaderElector, its jitter factor 1.2). */
void role_check_leases(const struct tree_node *node, const struct role_leases *leases,
	struct role_mistakes *mistakes)
{
	if (!node || node->kind != TREE_MAP || !leases->duration ||
		!leases->renew_deadline || !leases->retry_period)
		return;
	if (leases->duration <= leases->renew_deadline)
		role_mistake_add(mistakes, node->place,
			"'leases': durationSeconds must be greater than renewDeadlineSeconds");
	if (leases->renew_deadline * 10 <= leases->retry_period * 12)
		role_mistake_add(mistakes, node->place,
			"'leases': renewDeadlineSeconds must be greater than 1.2 times retryPeriodSeconds");
}

void role_check_resolvable(const struct tree_node *node, const char *endpoint,
	struct role_mistakes *mistakes)
{
	const char *host = endpoint ? endpoint + strlen("https://") : "";

	if (node && (*host == '[' || !host[strspn(host, "0123456789.:")] ||
			    !str_has_suffix(host, ":6443") ||
			    strcasecmp(host, "localhost:6443") == 0))
		role_mistake_add(mistakes, node->key_place,
			"'%s': only with an 'endpoint' that has a name and port 6443, such as https://api.lab.internal:6443",
			node->key);
}

/* /etc/hosts has the machine's own name already. */
static void check_control_planes(const struct checker *checker)
{
	const char *endpoint = checker->role->cluster.endpoint,
		   *name = checker->role->name;
	const char *host;

	if (!endpoint || !name || !find(checker, "cluster.controlPlanes"))
		return;
	role_check_resolvable(
		find(checker, "cluster.controlPlanes"), endpoint, checker->mistakes);
	host = endpoint + strlen("https://");
	if (strncasecmp(host, name, strlen(name)) == 0 && host[strlen(name)] == ':')
		forbid(checker, "cluster.endpoint",
			"it has the name of this machine, and is to stand for all control planes; take another, such as https://api.lab.internal:6443");
}

static bool is_in_any(const char *address, const char *const *networks, size_t count)
{
	for (size_t i = 0; i < count; i++)
		for (const char *at = networks[i]; at && *at; at += *at == ',') {
			const int len = (int)strcspn(at, ",");

			if (role_address_is_in(address, PATH("%.*s", len, at)))
				return true;
			at += len;
		}
	return false;
}

static void check_virtual_address(const struct checker *checker)
{
	const struct role_cluster *cluster = &checker->role->cluster;
	const char *address = cluster->virtual_address.address;
	const char *own = cluster->advertise_address;
	/* The networks in a role that joins may be defaults, and not those of its cluster. */
	const char *const taken[] = {own, "0.0.0.0/8", "127.0.0.0/8", "224.0.0.0/3",
		"::/127", "fe80::/10", "ff00::/8",
		cluster->action == ROLE_CLUSTER_BOOTSTRAP
			? cluster->networking.service_cidr
			: NULL};

	if (!address)
		return;
	if (cluster->role != ROLE_NODE_CONTROL_PLANE || !own ||
		!checker->role->node.install_agent)
		forbid(checker, "cluster.virtualAddress",
			"only for a control plane with 'advertiseAddress', and with the agent installed");
	else if (!strchr(address, ':') != !strchr(own, ':') ||
		 is_in_any(address, taken, ARRAY_LEN(taken)) ||
		 is_in_any(address, (const char *const *)cluster->control_planes.items,
			 cluster->control_planes.count))
		forbid(checker, "cluster.virtualAddress",
			"it must be a free address in the network of 'advertiseAddress': no machine's own, and none of 'serviceCIDR'");
}

/* Before 1.22 a DaemonSet cannot start a new pod beside the old one (maxSurge). */
static void check_self_hosted(const struct checker *checker)
{
	const struct role_cluster *cluster = &checker->role->cluster;

	if (cluster->self_hosted && cluster->role == ROLE_NODE_CONTROL_PLANE &&
		(!checker->role->node.install_agent ||
			(cluster->version &&
				(str_has_prefix(cluster->version, "1.20.") ||
					str_has_prefix(cluster->version, "1.21.")))))
		forbid(checker, "cluster.selfHosted",
			"only for Kubernetes 1.22 and later, and with the agent installed");
}

static void check_kubelet_image(const struct checker *checker)
{
	const struct role *role = checker->role;
	const char *binary = role->node.kubelet.binary;

	if (!role->cluster.archive_count)
		forbid(checker, "node.kubelet.image",
			"only with 'cluster.archives', which must hold it: the agent pulls no image");
	for (size_t i = 0; binary && i < role->artifact_count; i++)
		if (role->artifacts[i].path &&
			str_is_beneath(binary, role->artifacts[i].path))
			forbid(checker, "node.kubelet.image",
				"an artifact brings 'binary' too; take one of them out");
}

static void check_netboot(const struct checker *checker)
{
	const struct role_cluster *cluster = &checker->role->cluster;
	const char *cmdline = cluster->netboot.cmdline;

	if (!cluster->update.on_change)
		forbid(checker, "cluster.netboot", "only with 'cluster.update.onChange'");
	else if (cmdline && (!strstr(cmdline, "promenade.role=") ||
				    strstr(cmdline, "promenade.start")))
		forbid(checker, "cluster.netboot.cmdline",
			"it must have promenade.role=, and must not have promenade.start=");
}

static void check_cluster(const struct checker *checker)
{
	const struct role_cluster *cluster = &checker->role->cluster;

	role_check_leases(
		find(checker, "cluster.leases"), &cluster->leases, checker->mistakes);
	configuration_check_role(checker->root, checker->mistakes);
	if (says(checker, "node.engine.name", "docker"))
		forbid(checker, "cluster.archives",
			"only with containerd: docker does not serve images to kubelet");
	if (find(checker, "cluster.recover.url")) {
		demand(checker, "cluster.recover", "sha256",
			"it says which snapshot is meant");
		forbid(checker, "cluster.recover.file", "only without 'url'");
	} else {
		forbid(checker, "cluster.recover.sha256", "only with 'url'");
	}
	if (cluster_is_control_plane(cluster))
		forbid(checker, "cluster.credential.group", "only for workers");
	check_kubelet_image(checker);
	check_netboot(checker);
	if (cluster->action == ROLE_CLUSTER_NONE)
		return;
	check_control_planes(checker);
	check_virtual_address(checker);
	check_self_hosted(checker);
	if (cluster->leave.ca_cert_hash &&
		role_has_pin(cluster, cluster->leave.ca_cert_hash))
		forbid(checker, "cluster.leave",
			"it names the cluster that the role joins; to leave that one, write 'action: none'");
	demand(checker, "cluster", "endpoint", "it says where the API server is");
	if (says(checker, "cluster.role", "control-plane"))
		demand(checker, "cluster", "version",
			"a control plane's flags and files depend on it");
	if (!find(checker, "cluster.token"))
		forbid(checker, "cluster.certificateKey",
			"only with 'token': a credential brings the keys itself");
	if (cluster->action == ROLE_CLUSTER_JOIN)
		check_join(checker);
	else
		check_bootstrap(checker);
}

int role_check(const struct tree_node *root, const struct role *role,
	struct role_mistakes *mistakes)
{
	struct checker checker = {root, role, mistakes};

	if (says(&checker, "match.cloud", "false"))
		forbid(&checker, "match.cloud", "write true, or leave the key out");
	check_os(&checker);
	check_engine(&checker);
	check_units(&checker);
	check_artifacts(&checker);
	check_plugins(&checker);
	check_cluster(&checker);
	TRY(role_check_network(find(&checker, "network"), mistakes));
	return check_targets(&checker);
}
