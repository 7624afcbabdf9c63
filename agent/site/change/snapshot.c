/* SPDX-License-Identifier: MIT */
/* The cluster file in a form that can be compared: groups are merged into their machines, and files are digests. */
#include "site/change/change.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "kube/config/vault.h"
#include "record/record.h"
#include "role/cloud/groups.h"
#include "role/config/configuration.h"
#include "role/role_decode.h"
#include "role/role_tree.h"
#include "role/yaml.h"
#include "site/addons/addons.h"
#include "site/inputs.h"
#include "site/render/render.h"

static int digest_files(
	const struct cluster_document *document, const json_t *list, struct err *err)
{
	const char *key;
	json_t *value;

	for (size_t i = 0; i < json_array_size(list); i++) {
		json_object_foreach(json_array_get(list, i), key, value)
		{
			const char *text;
			char digest[65];

			if (!role_has_word("file caFile passwordFile", key) ||
				!json_is_string(value))
				continue;
			text = configuration_file(document, json_string_value(value));
			TRY(verify_sha256_of(text, strlen(text), digest, err));
			TRY(OOM_IF(json_string_set(value, digest) < 0, err));
		}
	}
	return 0;
}

/* A file that has become unreadable is reported when the add-ons are built. */
static int digest_addon(
	const struct site *site, const struct cluster_addon *addon, json_t *entry)
{
	char digest[65] = "";

	IGNORE_RESULT(inputs_digest(site, addon, digest, NULL));
	return entry ? json_put(entry, "files", json_string(digest)) : 0;
}

static int add_addons(const struct site *site, json_t *snapshot)
{
	const struct cluster_document *document = &site->document;

	for (size_t i = 0; i < document->manifest_count; i++) {
		json_t *entry =
			       json_array_get(json_find(snapshot, "shared.manifests"), i),
		       *all = json_ensure(snapshot, "manifests");
		const struct str_path label = addons_label(&document->manifests[i]);

		TRY(json_push(snapshot, "order", json_string(label.text)));
		TRY(digest_addon(site, &document->manifests[i], entry));
		TRY(json_object_set_new(all, label.text,
			json_pack("[O, O*]", entry, json_object_get(all, label.text))));
	}
	(void)json_object_del(json_object_get(snapshot, "shared"), "manifests");
	TRY(digest_addon(
		site, &document->cilium, json_find(snapshot, "shared.addons.cilium")));
	return digest_addon(
		site, &document->calico, json_find(snapshot, "shared.addons.calico"));
}

static int add_machines(const struct cluster_document *document, json_t *machines)
{
	const struct tree_node *node = tree_child(document->tree.root, "machines")->first;

	for (size_t i = 0; i < document->machine_count; i++, node = node->next) {
		json_t *machine = yaml_of_node(node);

		TRY(json_object_set_new(machines, document->machines[i].name, machine));
		TRY(json_put(machine, "role",
			json_string(document->machines[i].role == ROLE_NODE_WORKER
					    ? "worker"
					    : "control-plane")));
	}
	for (node = NULL; (node = groups_next(document, node));)
		TRY(json_object_set_new(
			machines, PATH("group %s", node->key), yaml_of_node(node)));
	return 0;
}

/* Writing a default out is not a change. */
static int add_defaults(const struct site *site, json_t *shared)
{
	const struct cluster_document *document = &site->document;
	const struct role_networking *networking = &document->shared.networking;
	const struct role_addons *addons = &document->shared.addons;
	const bool is_new = render_has_new_defaults(document, site->fd);

	TRY(json_object_update_new(shared,
		json_pack("{s:s, s:{s:s, s:s, s:s}}", "name", document->name,
			"networking", "podCIDR", networking->pod_cidr, "serviceCIDR",
			networking->service_cidr, "dnsDomain", networking->dns_domain)));
	TRY(json_object_update_new(json_ensure(shared, "addons"),
		json_pack("{s:b, s:b, s:b, s:b}", "coreDNS", addons->core_dns,
			"kubeProxy", addons->kube_proxy, "flannel", addons->flannel,
			"follow", addons_follow(site))));
	return json_object_update_missing_new(shared,
		json_pack("{s:b, s:b}", "audit", is_new, "encryption",
			is_new || fs_exists(site->fd, RECORD_SITE_ENCRYPTION_KEY)));
}

/* Only a rotation counts, because the first key comes with the setting that needs it. Rendering reports a damaged file. */
static int add_rotation(
	const struct site *site, const char *path, json_t *shared, const char *key)
{
	struct strlist keys CLEANUP(vault_keys_done) = STRLIST_INIT;
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	char digest[65];

	if (record_read(site->fd, path, &text, NULL) < 0 ||
		vault_read_keys(&text, path, &keys, NULL) < 0 || keys.count < 2)
		return 0;
	TRY(verify_sha256_of(keys.items[0], strlen(keys.items[0]), digest, NULL));
	return json_put(shared, key, json_sprintf("%s of %zu", digest, keys.count));
}

int change_snapshot(const struct site *site, json_t **ret, struct err *err)
{
	const struct cluster_document *document = &site->document;
	json_t *shared;

	*ret = json_pack("{s:{}, s:{}, s:s}", "shared", "machines", "podNetwork",
		addons_pod_network(document));
	shared = json_object_get(*ret, "shared");
	for (const struct tree_node *node = document->tree.root->first; node;
		node = node->next) {
		if (role_has_word("defaults groups machines", node->key))
			continue;
		TRY(OOM_IF(json_put(shared, node->key, yaml_of_node(node)) < 0, err));
		TRY(digest_files(
			document, json_find(shared, PATH("%s.files", node->key)), err));
	}
	TRY(digest_files(document, json_object_get(shared, "registries"), err));
	if (document->version && addons_follow(site)) {
		json_t *objects CLEANUP(json_done) = NULL;

		TRY(addons_list_objects(site, &objects, err));
		TRY(OOM_IF(json_object_set(*ret, "objects", objects) < 0, err));
	}
	return OOM_IF(
		add_addons(site, *ret) < 0 || add_defaults(site, shared) < 0 ||
			add_rotation(site, RECORD_SITE_ENCRYPTION_KEY, shared,
				"secrets.encryptionKey") < 0 ||
			add_rotation(site, RECORD_SITE_BACKUP_KEY, shared,
				"secrets.backupKey") < 0 ||
			add_machines(document, json_object_get(*ret, "machines")) < 0,
		err);
}
