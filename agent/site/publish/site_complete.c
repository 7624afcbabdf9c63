/* SPDX-License-Identifier: MIT */
/* Fills in what the cluster file leaves out of a role, and fetches it. */
#include <ctype.h>
#include <string.h>

#include "base/fs.h"
#include "formats/json.h"
#include "kube/assets/versions.h"
#include "kube/pki/ssh_key.h"
#include "model/cmdline.h"
#include "role/cloud/groups.h"
#include "role/yaml.h"
#include "site/addons/addons.h"
#include "site/adopt/erase.h"
#include "site/publish/parts.h"

#define KUBELET "/usr/local/bin/kubelet"
#define SCHEDULABLE "schedulableControlPlanes"

/* The map at a key, which is made if it is missing. Without memory NULL, which jansson takes. */
static json_t *map_at(json_t *map, const char *key)
{
	if (!json_object_get(map, key))
		(void)json_object_set_new(map, key, json_object());
	return json_object_get(map, key);
}

/* Takes value over. */
static int set_default(json_t *map, const char *key, json_t *value, struct err *err)
{
	if (!json_object_get(map, key))
		return OOM_IF(json_object_set_new(map, key, value) < 0, err);
	json_decref(value);
	return 0;
}

/* Appends an artifact, unless it is NULL, to the list at a key; more has further keys for it, and is taken over. */
static int append(
	json_t *map, const char *key, json_t *source, json_t *more, struct err *err)
{
	if (!source) {
		json_decref(more);
		return 0;
	}
	return OOM_IF(json_object_update_new(source, more) < 0 ||
			      set_default(map, key, json_array(), NULL) < 0 ||
			      json_array_append(json_object_get(map, key), source) < 0,
		err);
}

static int complete_os(struct site *site, json_t *role, struct err *err)
{
	json_t *os = map_at(role, "os"), *install = json_object_get(os, "install"),
	       *image = NULL;

	if (install ? json_object_get(install, "image") != NULL
		    : json_object_get(os, "root") != NULL)
		return 0;
	if (site->document.serve.image || site->document.serve.node_os) {
		TRY(site_review_node_os(site, role, err));
		TRY(install ? site_artifact(site, site_arch_of_role(role), SITE_OS, NULL,
				      &image, err)
			    : site_role_artifact(site, role, SITE_OS, NULL, &image, err));
		if (image)
			return set_default(map_at(os, "install"), "image", image, err);
	} else if (install) {
		return err_set(err, E_ROLE,
			"machine '%s' has 'os.install', and no image for it: set 'serve: {nodeOS: true}', or name one as 'serve: {image: FILE}'",
			json_text_at(role, "name"));
	} else {
		screen_say_once(site->screen,
			"warning: no 'serve.image' for blank disks, and no 'os': a machine must have Linux with containerd, on a file system with the label 'root'. To install an OS, set 'serve: {nodeOS: true}'");
	}
	return set_default(os, "root", json_pack("{s:s}", "label", "root"), err);
}

static int add_approval(const struct site *site, json_t *role, struct err *err)
{
	const struct cluster_machine *machine =
		cluster_document_find(&site->document, json_text_at(role, "name"));
	json_t *install = json_find(role, "os.install");

	TRY(erasure_add_to_role(site, role, err));
	return machine && install && *machine->bmc.approved
		       ? set_default(install, "destroy",
				 json_string(machine->bmc.approved), err)
		       : 0;
}

static int add_addon_archives(struct site *site, json_t *role, struct err *err)
{
	json_t *cluster = json_object_get(role, "cluster");

	TRY(set_default(cluster, "archives", json_array(), err));
	TRY(addons_add_archives(site, site_arch_of_role(role),
		json_object_get(cluster, "archives"), err));
	if (!json_array_size(json_object_get(cluster, "archives")))
		(void)json_object_del(cluster, "archives");
	return 0;
}

static int add_archives(struct site *site, const struct cluster_params *params,
	json_t *role, struct err *err)
{
	const struct cluster_images *names = &params->images;
	json_t *cluster = json_object_get(role, "cluster");
	json_t *kubelet = json_object_get(json_object_get(role, "node"), "kubelet");
	const char *of_kubelet = json_text_at(kubelet, "image");
	const bool is_worker = strcmp(json_text_at(cluster, "role"), "worker") == 0;
	const struct {
		const char *name;
		bool is_wanted;
	} images[] = {{names->etcd, !is_worker}, {names->api_server, !is_worker},
		{names->controller_manager, !is_worker}, {names->scheduler, !is_worker},
		{names->pause, true}, {names->kube_proxy, params->kube_proxy},
		{names->core_dns, params->core_dns}, {names->flannel, params->flannel},
		{names->flannel_cni, params->flannel}, {of_kubelet, *of_kubelet}};
	bool can_bootstrap = true;

	for (size_t i = 0; i < ARRAY_LEN(images); i++) {
		const char *name = images[i].name;
		json_t *source CLEANUP(json_done) = NULL;

		if (!images[i].is_wanted)
			continue;
		TRY(site_role_artifact(site, role,
			name == of_kubelet ? SITE_IMAGE : SITE_PART_OF_IMAGE(names, name),
			name, &source, err));
		TRY(append(cluster, "archives", source, json_object(), err));
		can_bootstrap &=
			source || (name != names->etcd && name != names->api_server);
		if (!source && name == of_kubelet)
			(void)json_object_del(kubelet, "image");
	}
	if (can_bootstrap || strcmp(json_text_at(cluster, "action"), "bootstrap") != 0)
		return add_addon_archives(site, role, err);

	/* With no archive at all, the machine reports this before it writes to a disk (bootstrap_check_role()). */
	(void)json_object_del(cluster, "archives");
	(void)json_object_del(kubelet, "image");
	screen_say_once(site->screen,
		"warning: %s cannot create the cluster until the images of etcd and kube-apiserver have been fetched",
		json_text_at(role, "name"));
	return 0;
}

static int name_image(json_t *role, const char *key, const char *image, bool is_default,
	struct err *err)
{
	return is_default ? 0
			  : set_default(map_at(map_at(role, "cluster"), "images"), key,
				    json_string(image), err);
}

static int complete_images(
	struct site *site, struct cluster_params *params, json_t *role, struct err *err)
{
	const struct cluster_images *names = &params->images;

	if (!site->has_chosen_images)
		TRY(site_choose_images(site, role, params, err));
	site->has_chosen_images = true;
	TRY(name_image(role, "coreDNS", names->core_dns,
		params->minor < 21 || strstr(names->core_dns, "/coredns/coredns:"), err));
	TRY(name_image(role, "flannel", names->flannel,
		str_has_suffix(names->flannel, ":" VERSION_FLANNEL), err));
	TRY(name_image(role, "flannelCNI", names->flannel_cni,
		str_has_suffix(names->flannel_cni, ":" VERSION_FLANNEL_CNI), err));
	return add_archives(site, params, role, err);
}

static int complete_plugins(struct site *site, json_t *role, struct err *err)
{
	json_t *source CLEANUP(json_done) = NULL;
	char url[PATH_MAX];

	if (json_object_get(json_object_get(role, "cni"), "plugins"))
		return 0;
	TRY(site_choose_plugins(site, url, err));
	TRY(site_role_artifact(site, role, SITE_CNI, url, &source, err));
	return source ? append(map_at(role, "cni"), "plugins", source, json_object(), err)
		      : 0;
}

/* A role that says where its kubelet is, or brings one, gets none. */
static int complete_kubelet(struct site *site, json_t *role, struct err *err)
{
	json_t *kubelet = map_at(map_at(role, "node"), "kubelet"),
	       *artifacts = json_object_get(role, "artifacts");
	json_t *source CLEANUP(json_done) = NULL;

	for (size_t i = 0; i < json_array_size(artifacts); i++) {
		const char *path = json_text_at(json_array_get(artifacts, i), "path");

		if (str_has_suffix(path, "/kubelet"))
			TRY(set_default(kubelet, "binary", json_string(path), err));
	}
	if (json_object_get(kubelet, "image"))
		TRY(set_default(kubelet, "binary", json_string(KUBELET), err));
	if (json_object_get(kubelet, "binary"))
		return 0;
	TRY(site_role_artifact(site, role, SITE_KUBELET, NULL, &source, err));
	TRY(append(role, "artifacts", source,
		json_pack("{s:s, s:s}", "path", KUBELET, "mode", "0755"), err));
	return set_default(
		kubelet, "binary", json_string(source ? KUBELET : SITE_OS_KUBELET), err);
}

/* With a new disk the first machine gets its keys without a code. Only the other control planes can then tell it that
 * the cluster is there (bootstrap_check_alone()) or let it rejoin, and its role names those that have an address. */
static void warn_of_new_disk(struct site *site)
{
	const struct cluster_document *document = &site->document;

	for (size_t i = 0; i < document->machine_count; i++) {
		const struct cluster_machine *machine = &document->machines[i];

		if (machine->role != ROLE_NODE_WORKER && !machine->bootstrap &&
			!machine->advertise_address)
			screen_say_once(site->screen,
				"warning: with a new disk %s %s %s: give %s an 'advertiseAddress'",
				site->first.name,
				site->first.joins ? "could not rejoin the cluster through"
						  : "would make a second cluster beside",
				machine->name, machine->name);
	}
}

/* For a role that must keep the action bootstrap. Without the CA keys it cannot create the cluster,
 * and a member has them on its disk. A role with a recovery never bootstraps. */
static void withhold_keys(struct site *site, json_t *cluster)
{
	if (!json_object_get(cluster, "recover"))
		(void)json_object_del(cluster, "credential");
	screen_say_once(site->screen,
		"warning: %s cannot rejoin its cluster with a blank disk, and gets the cluster's keys only for a recovery: remove node.installAgent, which a control plane needs to join",
		site->first.name);
}

static void check_login(const struct site *site, const json_t *install)
{
	const json_t *keys = json_object_get(install, "sshKeys");

	if (!install || json_object_get(install, "userData"))
		return;
	for (size_t i = 0; i < json_array_size(keys); i++)
		if (ssh_key_is_intact(json_string_value(json_array_get(keys, i))))
			return;
	screen_say_once(site->screen,
		"warning: nobody can log in to the installed machines%s: add your SSH public key to defaults.os.install.sshKeys in %s",
		site->document.serve.node_os ? "" : ", unless their image has an account",
		str_base_name(site->path));
}

/* A cluster that was created with the taint keeps it, and a site's own netboot image may not know the key. */
static bool runs_pods_alone(const struct site *site)
{
	if (site->document.machine_count != 1 || site->document.serve.initramfs)
		return false;
	return (!site->first.joins && !groups_next(&site->document, NULL)) ||
	       site_role_had(site, site->first.name, SCHEDULABLE ": true");
}

/* The log then shows which user-data a cloud VM has, even before it has enrolled. */
static json_t *make_events_url(const struct site *site, const json_t *role)
{
	if (!site_is_for_cloud(role))
		return json_sprintf("%s/events", site->https);
	return json_sprintf("%s/events?cloud=%s", site->https, site_owner_of_role(role));
}

/* The operator's script may give the machine another kernel or other parameters. */
static bool has_own_script(const struct site *site, const json_t *role)
{
	struct str_path uuid = str_path("%s", json_find_text(role, "match.uuid"));
	char mac[18] = "";

	if (cmdline_read_mac(json_find_text(role, "match.mac"), mac))
		str_replace_char(mac, ':', '-');
	for (char *letter = uuid.text; *letter; letter++)
		*letter = (char)tolower((unsigned char)*letter);
	return fs_exists(site->fd, PATH("serve/www/host/%s.ipxe", mac)) ||
	       fs_exists(site->fd, PATH("serve/www/host/%s.ipxe", uuid.text));
}

static int pin_boot_files(const struct site *site, json_t *role, struct err *err)
{
	json_t *cluster = json_object_get(role, "cluster"),
	       *netboot = has_own_script(site, role)
				  ? NULL
				  : site_describe_netboot(site, site_arch_of_role(role));

	if (netboot)
		TRY(set_default(cluster, "netboot", netboot, err));
	return set_default(cluster, "policy",
		json_pack("{s:s+, s:s}", "url", site->https, "/policy.json", "sha256",
			site->policy_digest),
		err);
}

static int complete_role(
	struct site *site, struct cluster_params *params, json_t *role, struct err *err)
{
	json_t *cluster = json_object_get(role, "cluster"), *engine;

	(void)site_arch_require(site, site_arch_of_role(role));
	TRY(set_default(map_at(role, "report"), "url", make_events_url(site, role), err));
	if (!site_is_for_cloud(role)) {
		TRY(complete_os(site, role, err));
		TRY(add_approval(site, role, err));
		check_login(site, json_object_get(map_at(role, "os"), "install"));
	} else if (site->signing_key) {
		screen_say_once(site->screen,
			"warning: cloud VMs do not check the signatures of --key: they trust this server's certificate");
	}
	if (!params || strcmp(json_text_at(cluster, "action"), "none") == 0)
		return 0;
	if (site->has_cluster &&
		strcmp(json_text_at(cluster, "action"), "bootstrap") == 0 &&
		!render_role_can_join(role))
		withhold_keys(site, cluster);
	else if (site->first.joins &&
		 json_object_set_new(cluster, "action", json_string("join")) < 0)
		return ERR_OOM(err);
	if (!site->document.endpoint && !site->document.endpoints.count &&
		strcmp(json_text_at(cluster, "role"), "worker") != 0)
		warn_of_new_disk(site);
	if (*site->policy_digest && !site_is_for_cloud(role))
		TRY(pin_boot_files(site, role, err));
	TRY(complete_kubelet(site, role, err));
	TRY(complete_plugins(site, role, err));
	engine = map_at(map_at(role, "node"), "engine");
	TRY(set_default(engine, "name", json_string("containerd"), err));
	TRY(site_add_runtime(site, role, err));
	if (runs_pods_alone(site))
		TRY(set_default(cluster, SCHEDULABLE, json_true(), err));
	if (json_object_get(cluster, "archives") ||
		strcmp(json_text_at(engine, "name"), "docker") == 0)
		return 0;
	return complete_images(site, params, role, err);
}

int site_complete_role(
	void *context, struct cluster_params *params, json_t *role, struct err *err)
{
	TRY(complete_role(context, params, role, err));
	return site_add_mirrors(context, role, err);
}

int site_prefetch(struct site *site, struct err *err)
{
	const struct cluster_document *document = &site->document;
	const struct tree_node *defaults = tree_child(document->tree.root, "defaults");
	json_t *role CLEANUP(json_done) =
		defaults ? yaml_of_node(defaults) : json_object();
	struct cluster_params params;

	if (!document->version || !(document->serve.node_os || document->serve.runtime))
		return 0;
	TRY(set_default(role, "arch", json_string(site_arch_usual(site)->go), err));
	TRY(render_params(document, &params, err));
	if (tree_child(document->tree.root, "archives"))
		TRY(set_default(map_at(role, "cluster"), "archives", json_array(), err));
	TRY(set_default(
		map_at(role, "cluster"), "role", json_string("control-plane"), err));
	return site_complete_role(site, &params, role, err);
}
