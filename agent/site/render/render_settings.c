/* SPDX-License-Identifier: MIT */
/* The keys whose form in a role differs from the cluster file: files become sealed, and defaults depend on the site. */
#include "site/render/render_parts.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

#include "base/fs.h"
#include "crypto/base64.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "kube/config/overlay.h"
#include "kube/config/vault.h"
#include "record/record.h"
#include "role/config/configuration.h"
#include "role/role.h"
#include "role/role_decode.h"
#include "role/role_tree.h"
#include "role/yaml.h"
#include "site/render/render.h"

#define KEY_BYTES 32U
/* In RECORD_SITE_KEYS_ISSUED, for a `pki` that is restored from a control plane, which lacks RECORD_SITE_DEFAULTS. */
#define HAD_DEFAULTS RECORD_SITE_DEFAULTS "=present\n"
/* Also there: the pin of the CA that the keys belong to. */
#define ISSUED_CA RECORD_SITE_PKI "/ca.crt"
/* In base64, and together with the CAs, they must fit into a credential. */
#define SEALED_BYTES_MAX (160U * 1024U)

struct sealer {
	struct render *render;
	struct vault vault;
	struct buf issued; /* RECORD_SITE_KEYS_ISSUED: lines of PATH=DIGEST */
	size_t bytes;
};

static void sealer_done(struct sealer *sealer)
{
	vault_done(&sealer->vault);
	buf_done(&sealer->issued);
}

static bool has_file(int out_fd, const char *path)
{
	return out_fd >= 0 && fs_exists(out_fd, path);
}

/* The agent in a site's own netboot image may be too old for the keys. */
bool render_has_new_defaults(const struct cluster_document *document, int out_fd)
{
	struct buf issued CLEANUP(buf_done) = BUF_INIT;

	if (!has_file(out_fd, RECORD_SITE_PKI "/ca.crt"))
		return !document->serve.initramfs;
	return has_file(out_fd, RECORD_SITE_DEFAULTS) ||
	       (record_read(out_fd, RECORD_SITE_KEYS_ISSUED, &issued, NULL) == 0 &&
		       strstr(buf_text(&issued), HAD_DEFAULTS));
}

/* Seals a content, and stores its ID at a key of the role. */
static int seal(
	struct sealer *sealer, const struct buf *plain, json_t *map, const char *key)
{
	struct render *render = sealer->render;
	const struct render_input *input = render->input;
	struct buf encoded CLEANUP(secret_done) = BUF_INIT,
			   sealed CLEANUP(buf_done) = BUF_INIT;
	struct str_path path;
	char id[65];

	TRY(vault_identify(&sealer->vault, plain, id, render->err));
	TRY(OOM_IF(json_put(map, key, json_string(id)) < 0, render->err));
	if (json_object_get(render->secrets, id))
		return 0;
	sealer->bytes += plain->len;
	if (sealer->bytes > SEALED_BYTES_MAX)
		return err_set(render->err, E_ROLE,
			"the sealed files have more than 160 KiB in total; deliver large public files with 'artifacts'");
	TRY(OOM_IF(base64_add(&encoded, plain->bytes, plain->len) < 0 ||
			   json_put(render->secrets, id, json_string(encoded.bytes)) < 0,
		render->err));
	path = str_path("%s/%s",
		input->secrets_url ? RECORD_SITE_SERVED_SECRETS : RECORD_SITE_SECRETS,
		id);
	if (!input->document->credentials_url || has_file(input->out_fd, path.text))
		return 0;
	TRY(vault_seal(&sealer->vault, id, plain, &sealed, render->err));
	return render_add(render, path.text, &sealed);
}

static int generate_key(struct render *render, const char *path, struct buf *ret)
{
	struct buf copy CLEANUP(secret_done) = BUF_INIT;
	uint8_t key[KEY_BYTES];

	if (getrandom(key, sizeof(key), 0) != (ssize_t)sizeof(key))
		return err_errno(render->err, errno, "generate '%s'", path);
	copy.failed = base64_add(ret, key, sizeof(key)) < 0 ||
		      secret_add_str(ret, "\n") < 0 ||
		      secret_add_str(&copy, ret->bytes) < 0;
	explicit_bzero(key, sizeof(key));
	if (has_file(render->input->out_fd, RECORD_SITE_PKI "/ca.crt"))
		strlist_printf(&render->files->gaps,
			"this change adds '%s': back up the directory 'pki' again afterwards, because a recovery needs that key",
			path);
	return render_add(render, path, &copy);
}

/* Data or backups may need any key that a role has ever had. */
static int note_issued(
	struct sealer *sealer, const char *path, const struct strlist *keys)
{
	struct strlist before CLEANUP(strlist_done) = STRLIST_INIT;
	struct err *err = sealer->render->err;
	size_t found = 0;

	if (!sealer->issued.len)
		buf_printf(&sealer->issued, ISSUED_CA "=%s\n", sealer->render->pin);
	TRY(OOM_IF(record_values(&sealer->issued, path, &before) < 0, err));
	for (size_t i = 0; i < keys->count; i++) {
		char digest[65];

		TRY(verify_sha256_of(
			keys->items[i], strlen(keys->items[i]), digest, err));
		if (strlist_has(&before, digest))
			found++;
		else
			buf_printf(&sealer->issued, "%s=%s\n", path, digest);
	}
	if (found < before.count)
		return err_set(err, E_TRUST,
			"'%s' is missing or has lost a key, which data or backups may need: restore it from your backup, or from /etc/kubernetes/pki of a control plane",
			path);
	return 0;
}

static int add_key_file(struct sealer *sealer, const char *path, const char *key)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT,
			canonical CLEANUP(secret_done) = BUF_INIT;
	struct strlist keys CLEANUP(vault_keys_done) = STRLIST_INIT;
	struct render *render = sealer->render;

	TRY(has_file(render->input->out_fd, path) ? render_read(render, path, &text)
						  : generate_key(render, path, &text));
	TRY(vault_read_keys(&text, path, &keys, render->err));
	TRY(note_issued(sealer, path, &keys));
	for (size_t i = 0; i < keys.count; i++)
		TRY(OOM_IF(secret_add_str(&canonical, keys.items[i]) < 0 ||
				   secret_add_str(&canonical, "\n") < 0,
			render->err));
	return seal(sealer, &canonical, render->for_control_planes, key);
}

static bool has_key(const struct sealer *sealer, const char *path)
{
	return has_file(sealer->render->input->out_fd, path) ||
	       strstr(buf_text(&sealer->issued), path);
}

/* A start without the site directory generates keys, which do not count once the cluster's own 'pki' has replaced them. */
static int read_issued(struct sealer *sealer)
{
	struct render *render = sealer->render;
	char pin[CERTIFICATE_PIN_SIZE];

	TRY(render_read(render, RECORD_SITE_KEYS_ISSUED, &sealer->issued));
	record_value(&sealer->issued, ISSUED_CA, pin, sizeof(pin));
	if (*pin && strcmp(pin, render->pin) != 0)
		buf_done(&sealer->issued);
	return 0;
}

static int add_keys(struct sealer *sealer, bool is_new)
{
	struct render *render = sealer->render;
	const struct cluster_document *document = render->input->document;
	const bool is_set = tree_child(document->tree.root, "encryption") != NULL;
	const bool has_own = role_map_get(&document->shared.api_server.args,
				     OVERLAY_ENCRYPTION_FLAG) != NULL;
	const bool had_key = has_key(sealer, RECORD_SITE_ENCRYPTION_KEY);

	if (has_own && document->encryption)
		return err_set(render->err, E_ROLE,
			"'encryption: true' and your own " OVERLAY_ENCRYPTION_FLAG
			" exclude each other");
	if (had_key && is_set && !document->encryption && !has_own)
		return err_set(render->err, E_ROLE,
			"'encryption' cannot be turned off, because Secrets may already be encrypted with '" RECORD_SITE_ENCRYPTION_KEY
			"'. If no cluster exists yet, start over with a new site directory");
	if (!has_own && (had_key || (is_set ? document->encryption : is_new)))
		TRY(add_key_file(
			sealer, RECORD_SITE_ENCRYPTION_KEY, "secrets.encryptionKey"));
	if (document->shared.backup.encrypt || has_key(sealer, RECORD_SITE_BACKUP_KEY))
		TRY(add_key_file(sealer, RECORD_SITE_BACKUP_KEY, "secrets.backupKey"));
	if (is_new && sealer->issued.len && !strstr(sealer->issued.bytes, HAD_DEFAULTS))
		buf_add_str(&sealer->issued, HAD_DEFAULTS);
	return sealer->issued.len
		       ? render_add(render, RECORD_SITE_KEYS_ISSUED, &sealer->issued)
		       : 0;
}

static int add_component(struct sealer *sealer, const struct tree_node *node)
{
	struct render *render = sealer->render;
	json_t *section = yaml_of_node(node), *file;
	size_t i;

	TRY(OOM_IF(json_put(render->for_control_planes, node->key, section) < 0,
		render->err));
	json_array_foreach(json_object_get(section, "files"), i, file)
	{
		const char *text = configuration_file(
			render->input->document, json_text_at(file, "file"));

		if (json_object_del(file, "file") == 0)
			TRY(seal(sealer, BUF_OF(text), file, "sealed"));
	}
	return 0;
}

static int add_registries(struct sealer *sealer, const struct tree_node *node)
{
	struct render *render = sealer->render;
	json_t *list = yaml_of_node(node), *entry;
	size_t i;

	TRY(OOM_IF(json_put(render->for_all, node->key, list) < 0, render->err));
	json_array_foreach(list, i, entry)
	{
		const struct buf password = configuration_password(configuration_file(
			render->input->document, json_text_at(entry, "passwordFile")));
		struct buf ca CLEANUP(buf_done) = BUF_INIT;
		const char *id;

		for (const char *at = configuration_file(
			     render->input->document, json_text_at(entry, "caFile"));
			*at; at++)
			if (*at == '\n' || (*at >= ' ' && *at <= '~'))
				buf_add(&ca, at, 1);
		if (json_object_del(entry, "caFile") == 0)
			TRY(OOM_IF(ca.failed || json_put(entry, "ca",
							json_string(ca.bytes)) < 0,
				render->err));
		if (json_object_del(entry, "passwordFile") < 0)
			continue;
		TRY(seal(sealer, &password, entry, "sealed"));
		id = json_text_at(entry, "sealed");
		TRY(OOM_IF(json_object_set(render->files->passwords, id,
				   json_object_get(render->secrets, id)) < 0,
			render->err));
	}
	return 0;
}

/* A role has only what a bootstrap applies by itself. */
static int add_addons(const struct cluster_document *document, json_t *cluster)
{
	const struct tree_node *addons = tree_child(document->tree.root, "addons"),
			       *manifests = tree_child(document->tree.root, "manifests");

	for (const struct tree_node *entry = addons ? addons->first : NULL; entry;
		entry = entry->next)
		if (role_has_word("coreDNS kubeProxy flannel", entry->key))
			TRY(json_put(cluster, PATH("addons.%s", entry->key),
				yaml_of_node(entry)));
	if (!document->shared.addons.flannel)
		TRY(json_put(cluster, "addons.flannel", json_false()));
	if (!document->shared.addons.kube_proxy)
		TRY(json_put(cluster, "addons.kubeProxy", json_false()));
	for (const struct tree_node *entry = manifests ? manifests->first : NULL; entry;
		entry = entry->next)
		if (tree_child(entry, "sha256") && !tree_child(entry, "namespace"))
			TRY(json_push(cluster, "manifests",
				json_pack("{s:o, s:o}", "url",
					yaml_of_node(tree_child(entry, "url")), "sha256",
					yaml_of_node(tree_child(entry, "sha256")))));
	return 0;
}

const char *render_needs_serve(const struct cluster_document *document)
{
	const char *shared = document->defaults.node.kube_proxy_config;

	if (document->cilium.present || document->calico.present)
		return document->cilium.present ? "addons.cilium" : "addons.calico";
	for (size_t i = 0; i < document->manifest_count; i++)
		if (!*document->manifests[i].sha256 || document->manifests[i].namespace)
			return "a manifest with other keys than 'url' and 'sha256'";
	for (size_t i = 0; i < document->machine_count; i++) {
		const char *own = document->machines[i].own.node.kube_proxy_config;

		if (strcmp(own ? own : "", shared ? shared : "") != 0)
			return "node.kubeProxy outside of 'defaults'";
	}
	return document->follow ? "addons.follow" : NULL;
}

static int add_url(const struct render *render)
{
	const char *base = render->input->document->credentials_url;

	if (!base || !json_object_size(render->secrets))
		return 0;
	return json_put(render->for_control_planes, "secrets.url",
		render->input->secrets_url
			? json_string(render->input->secrets_url)
			: json_sprintf("%s%s" RECORD_SITE_SECRETS "/", base,
				  str_has_suffix(base, "/") ? "" : "/"));
}

int render_settings(struct render *render)
{
	const struct cluster_document *document = render->input->document;
	const bool is_new = render_has_new_defaults(document, render->input->out_fd);
	struct sealer sealer CLEANUP(sealer_done) = {.render = render};
	struct buf marker CLEANUP(buf_done) = BUF_INIT;

	if (!render->input->secrets_url && render_needs_serve(document))
		return err_set(render->err, E_ROLE,
			"%s needs 'promenade serve', which also works with your own servers (how-to/own-servers.md)",
			render_needs_serve(document));
	render->secrets = json_object();
	render->for_all = json_object();
	render->for_control_planes = json_object();
	render->files->passwords = json_object();
	buf_add_str(&marker,
		"While this file exists, encryption, audit and addons.follow default to true.\n");
	if (has_file(render->input->out_fd, RECORD_SITE_PKI "/ca.crt"))
		TRY(read_issued(&sealer));
	else if (!is_new && !tree_child(document->tree.root, "encryption"))
		strlist_add(&render->files->gaps,
			"encryption, audit and addons.follow are off, because the agent in serve.initramfs may be too old for them: set them to true");
	if (is_new && !has_file(render->input->out_fd, RECORD_SITE_DEFAULTS))
		TRY(render_add(render, RECORD_SITE_DEFAULTS, &marker));
	TRY(vault_of_cluster(&render->authorities, &sealer.vault, render->err));
	TRY(add_keys(&sealer, is_new));
	for (const struct tree_node *node = document->tree.root->first; node;
		node = node->next)
		if (role_has_word(CONFIGURATION_COMPONENTS, node->key))
			TRY(add_component(&sealer, node));
		else if (strcmp(node->key, "registries") == 0)
			TRY(add_registries(&sealer, node));
	if (tree_child(document->tree.root, "audit") ? document->audit : is_new)
		TRY(OOM_IF(json_put(render->for_control_planes, "audit", json_true()) < 0,
			render->err));
	return OOM_IF(add_addons(document, render->for_all) < 0 || add_url(render) < 0,
		render->err);
}
