/* SPDX-License-Identifier: MIT */
#include "member/config/agreement.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "host/env.h"
#include "kube/api/api.h"
#include "kube/api/client.h"
#include "kube/assets/manifests.h"
#include "kube/config/overlay.h"
#include "kube/config/vault.h"
#include "kube/etcd/etcd.h"
#include "member/config/pod_settings.h"
#include "member/config/secrets.h"
#include "member/data/local_etcd.h"
#include "member/etcd/members.h"
#include "member/running/restart.h"
#include "member/upgrade/upgrade.h"
#include "role/yaml.h"

#define MAPS "/api/v1/namespaces/kube-system/configmaps"
#define REPORTS "promenade-control-planes"
#define RESTART_MS 300000U

struct key_name {
	char text[32];
};

struct round {
	struct env *env;
	const char *node;
	struct client client;
	struct etcd_members members;
	json_t *reports; /* the ConfigMap, or NULL */
	struct strlist *changes;
};

static void round_done(struct round *round)
{
	client_done(&round->client);
	etcd_members_done(&round->members);
	json_done(&round->reports);
}

static int name_key(const char *key, struct key_name *ret, struct err *err)
{
	char digest[65];

	TRY(verify_sha256_of(key, strlen(key), digest, err));
	(void)snprintf(ret->text, sizeof(ret->text), "promenade-%.12s", digest);
	return 0;
}

/* The key that the file encrypts with; "" for plain text. */
static struct key_name read_writer(const struct env *env)
{
	json_t *config CLEANUP(json_done) = NULL;
	struct key_name writer = {""};
	const char *name = "";

	if (manifest_read_file(env->target_fd, OVERLAY_ENCRYPTION_FILE, &config, NULL) ==
			0 &&
		json_unpack(config, "{s:[{s:[{s:{s:[{s:s}]}}]}]}", "resources",
			"providers", "secretbox", "keys", "name", &name) == 0)
		(void)str_copy(writer.text, sizeof(writer.text), name);
	return writer;
}

/* The first provider writes, and all of them read. */
static int write_config(const struct env *env, const struct strlist *keys,
	const char *writer, struct err *err)
{
	json_t *providers CLEANUP(json_done) = json_pack("[{s:{}}]", "identity"),
			  *config CLEANUP(json_done) = NULL;
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	for (size_t i = 0; i < keys->count; i++) {
		struct key_name name;

		TRY(name_key(keys->items[i], &name, err));
		TRY(OOM_IF(
			json_array_insert_new(providers,
				strcmp(name.text, writer) == 0 ? 0 : i + 1,
				json_pack("{s:{s:[{s:s, s:s}]}}", "secretbox", "keys",
					"name", name.text, "secret", keys->items[i])) < 0,
			err));
	}
	config = json_pack("{s:s, s:s, s:[{s:[s], s:O}]}", "apiVersion",
		"apiserver.config.k8s.io/v1", "kind", "EncryptionConfiguration",
		"resources", "resources", "secrets", "providers", providers);
	TRY(OOM_IF(!config || yaml_write(config, &text) < 0, err));
	return env_write(env, OVERLAY_ENCRYPTION_FILE, &text, 0600, err);
}

static int get_map(struct api *api, const char *name, json_t **ret, struct err *err)
{
	const int rc = api_get(api, PATH(MAPS "/%s", name), ret, err);

	return rc == -E_NOT_FOUND ? 0 : rc;
}

static int find_writer(struct api *api, const struct strlist *keys, struct key_name *ret,
	struct err *err)
{
	json_t *reports CLEANUP(json_done) = NULL;

	TRY(get_map(api, REPORTS, &reports, err));
	for (size_t i = keys->count; i-- > 0;) {
		struct key_name name;

		TRY(name_key(keys->items[i], &name, err));
		if (json_object_get(json_object_get(reports, "data"), name.text))
			*ret = name;
	}
	return 0;
}

int agreement_install_keys(const struct secret_source *source, struct api *api,
	bool is_alone, struct err *err)
{
	const char *id = source->role->cluster.secrets.encryption_key;
	struct strlist keys CLEANUP(vault_keys_done) = STRLIST_INIT;
	struct key_name writer = {""};

	if (!*id)
		return 0;
	TRY(secrets_merge_keys(source, id, SECRETS_ENCRYPTION_KEY, &keys, err));
	if (is_alone)
		TRY(name_key(keys.items[0], &writer, err));
	else if (api)
		TRY(find_writer(api, &keys, &writer, err));
	else
		writer = read_writer(source->env);
	TRY(write_config(source->env, &keys, writer.text, err));
	/* Last, because this machine reports that its API server reads the keys in this file. */
	return secrets_install_keys(source, id, SECRETS_ENCRYPTION_KEY, err);
}

static json_t *make_reports(const char *key, const char *value)
{
	return json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:s}}", "apiVersion", "v1", "kind",
		"ConfigMap", "metadata", "name", REPORTS, "namespace", "kube-system",
		"data", key, value);
}

int agreement_add_objects(
	const struct env *env, const struct role *role, json_t *objects, struct err *err)
{
	const struct key_name writer = read_writer(env);

	return OOM_IF(*role->cluster.secrets.encryption_key &&
			      json_array_append_new(
				      objects, make_reports(writer.text, "readable")) < 0,
		err);
}

static const char *reported(const struct round *round, const char *key)
{
	return json_text_at(json_object_get(round->reports, "data"), key);
}

static int report(
	struct round *round, const char *key, const char *value, struct err *err)
{
	json_t *change CLEANUP(json_done) = make_reports(key, value);
	int rc;

	if (strcmp(reported(round, key), value) == 0)
		return 0;
	TRY(OOM_IF(!change, err));
	rc = round->reports
		     ? -E_EXISTS
		     : api_post(round->client.api, MAPS, change, &round->reports, err);
	if (rc != -E_EXISTS)
		return rc;
	json_done(&round->reports);
	return api_patch(round->client.api, API_PATCH_MERGE, MAPS "/" REPORTS, change,
		&round->reports, err);
}

static bool all_report(const struct round *round, const char *topic, const char *prefix)
{
	for (size_t i = 0; i < round->members.count; i++)
		if (!str_has_prefix(
			    reported(round,
				    PATH("%s.%s", round->members.items[i].name, topic)),
			    prefix))
			return false;
	return round->members.count > 0;
}

/* The API server stores an unchanged object again if it was read with another key than the one that writes. */
static int rewrite_secret(void *api, const json_t *secret, struct err *err)
{
	const int rc = api_put(api,
		PATH("/api/v1/namespaces/%s/secrets/%s",
			json_find_text(secret, "metadata.namespace"),
			json_find_text(secret, "metadata.name")),
		secret, err);

	return rc == -E_NOT_FOUND || rc == -E_CONFLICT ? 0 : rc;
}

static int tend_encryption(struct round *round, struct err *err)
{
	const struct str_path own = str_path("%s.encryption", round->node);
	struct strlist keys CLEANUP(vault_keys_done) = STRLIST_INIT;
	struct env *env = round->env;
	struct key_name key;

	TRY(secrets_read_keys(env, SECRETS_ENCRYPTION_KEY, &keys, err));
	TRY(name_key(keys.items[0], &key, err));
	if (strcmp(read_writer(env).text, key.text) != 0) {
		TRY(report(round, own.text, PATH("%s reads", key.text), err));
		if (!all_report(round, "encryption", key.text))
			return 0;
		TRY(restart_request(env, COMPONENT_API_SERVER, err));
		TRY(write_config(env, &keys, key.text, err));
		strlist_add(round->changes,
			"all control planes have the encryption key, so this API server now encrypts new Secrets");
	}
	if (!str_has_prefix(reported(round, own.text), PATH("%s writes", key.text))) {
		TRY(report(round, key.text, "readable", err));
		if (restart_is_pending(env, COMPONENT_API_SERVER))
			TRY(restart_run(env, COMPONENT_API_SERVER,
				env->now_ms() + RESTART_MS, err));
		TRY(report(round, own.text, PATH("%s writes", key.text), err));
	}
	if (str_has_suffix(reported(round, own.text), "done") ||
		!all_report(round, "encryption", PATH("%s writes", key.text)))
		return 0;
	TRY(api_each(round->client.api, "/api/v1/secrets", rewrite_secret,
		round->client.api, err));
	strlist_add(round->changes, "all Secrets are encrypted with the current key");
	return report(round, own.text, PATH("%s writes, done", key.text), err);
}

int agreement_read_overlays(struct api *api, json_t **ret, struct err *err)
{
	json_t *map CLEANUP(json_done) = NULL;

	TRY(get_map(api, "kubeadm-config", &map, err));
	*ret = overlay_of(map);
	return OOM_IF(!*ret, err);
}

static int tend_kubeadm_config(
	struct round *round, const json_t *overlays, struct err *err)
{
	static const char key[] = "data.ClusterConfiguration";
	json_t *map CLEANUP(json_done) = NULL, *last CLEANUP(json_done) = NULL,
		    *config CLEANUP(json_done) = NULL;
	char *own CLEANUP(str_free) = json_dumps(overlays, JSON_SORT_KEYS);
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char digest[65];

	TRY(get_map(round->client.api, "kubeadm-config", &map, err));
	last = overlay_of(map);
	if (!round->reports && json_equal(last, overlays))
		return 0;
	TRY(own ? verify_sha256_of(own, strlen(own), digest, err) : ERR_OOM(err));
	TRY(report(round, PATH("%s.settings", round->node), digest, err));
	if (!map || json_equal(last, overlays) || !all_report(round, "settings", digest))
		return 0;
	TRY(yaml_read(json_find_text(map, key), strlen(json_find_text(map, key)),
		"kubeadm-config", &config, err));
	TRY(OOM_IF(overlay_update_kubeadm(map, config, overlays) < 0 ||
			   yaml_write(config, &text) < 0 ||
			   json_put(map, key, json_string(text.bytes)) < 0,
		err));
	TRY(api_put(round->client.api, MAPS "/kubeadm-config", map, err));
	strlist_add(round->changes,
		"all control planes have the new settings, and kubeadm-config shows them");
	return 0;
}

static int open_round(struct round *round, struct err *err)
{
	struct local_etcd local CLEANUP(local_etcd_done) = {.pod = NULL};
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(members_open(round->env, &local, err));
	TRY(local_etcd_api_urls(round->env, &local, &urls, err));
	TRY(client_open(round->env, CLIENT_ADMIN, &urls.items[urls.count - 1], 1,
		&round->client, err));
	TRY(get_map(round->client.api, REPORTS, &round->reports, err));
	return etcd_member_list(local.client, &round->members, err);
}

int agreement_tend(struct env *env, const struct role *role, struct strlist *changes,
	struct err *err)
{
	struct round round CLEANUP(round_done) = {env, role->name, .changes = changes};
	json_t *overlays CLEANUP(json_done) = pod_settings_read(env, ""),
			 *pod CLEANUP(json_done) = NULL;
	struct upgrade_record upgrade;

	TRY(upgrade_read(env, &upgrade, err));
	if (!overlays || (upgrade.state != UPGRADE_PROVEN &&
				 fs_exists(env->target_fd, UPGRADE_FILES)))
		return 0;
	/* Other checks report a control plane that is down. */
	if (open_round(&round, err) < 0)
		return json_object_size(overlays) ? err->code : 0;
	TRY(tend_kubeadm_config(&round, overlays, err));
	TRY(manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &pod, err));
	return strcmp(manifest_flag(pod, OVERLAY_ENCRYPTION_FLAG),
		       OVERLAY_ENCRYPTION_FILE) == 0
		       ? tend_encryption(&round, err)
		       : 0;
}
