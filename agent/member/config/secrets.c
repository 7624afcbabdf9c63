/* SPDX-License-Identifier: MIT */
#include "member/config/secrets.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/base64.h"
#include "crypto/secret.h"
#include "fetch/fetch.h"
#include "formats/json.h"
#include "host/env.h"
#include "kube/api/api.h"
#include "kube/api/client.h"
#include "kube/config/registry.h"
#include "kube/config/vault.h"
#include "kube/pki/authorities.h"
#include "member/control/control_plane.h"
#include "member/steps/steps.h"
#include "record/record.h"
#include "role/role.h"
#include "role/role_value.h"
#include "steps/ops.h"

#define PATIENCE_MS 30000U
#define PAUSE_MS 2000U

int secrets_store_delivered(
	const struct env *env, const struct buf *credential, struct err *err)
{
	json_t *parsed CLEANUP(json_done) =
		json_loadb(buf_text(credential), credential->len, 0, NULL),
		       *value;
	const char *id;

	json_object_foreach(json_object_get(parsed, "secrets"), id, value)
	{
		struct buf plain CLEANUP(secret_done) = BUF_INIT;

		if (value_sha256(id) || !json_is_string(value) ||
			base64_decode(json_string_value(value), json_string_length(value),
				&plain) < 0)
			return err_set(err, E_FORMAT,
				"the credential's 'secrets' are damaged; render it again");
		TRY(env_write_record(env, PATH(RECORD_SECRETS "/%s", id), &plain, err));
	}
	return 0;
}

static int ask_site(const struct secret_source *source, const char *id, struct buf *ret,
	struct err *err)
{
	const char *base = source->role->cluster.secrets.url;
	struct authorities own CLEANUP(authorities_done) = {0};
	struct vault vault CLEANUP(vault_done) = {{0}, {0}};
	struct fetch_answer answer = {.status = 0};
	int rc;

	if (!base)
		return err_set(err, E_ROLE,
			"it did not come with the credential; set credentials.url in the cluster file, and serve the directory 'secrets' beneath it");
	if (!source->fetch)
		return err_set(err, E_NET, "there is no network");
	if (!source->authorities)
		TRY(control_plane_load_keys(source->env, &own, err));
	TRY(vault_of_cluster(
		source->authorities ? source->authorities : &own, &vault, err));
	rc = fetch_small(source->fetch,
		&(struct fetch_request){.url = PATH("%s%s", base, id),
			.limit = FS_TEXT_MAX,
			.identify = true},
		&answer, err);
	if (rc == 0)
		rc = vault_open(&vault, id, &answer.body, ret, err);
	buf_done(&answer.body);
	return rc;
}

static int ask_cluster(const struct secret_source *source, const char *id,
	struct buf *ret, struct err *err)
{
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct client client CLEANUP(client_done) = {.api = NULL};
	json_t *secret CLEANUP(json_done) = NULL;
	const char *text;
	int rc;

	TRY(api_endpoints(&source->role->cluster, &urls, err));
	TRY(client_open(source->env, CLIENT_NODE, urls.items, urls.count, &client, err));
	rc = api_get(client.api, REGISTRY_SECRET, &secret, err);
	if (rc < 0 && rc != -E_NOT_FOUND && rc != -E_FORBIDDEN)
		return rc;
	text = json_text_at(json_object_get(secret, "data"), id);
	if (!*text || base64_decode(text, strlen(text), ret) < 0)
		return err_set(err, E_NOT_YET,
			"it is not in the Secret kube-system/promenade-registries yet, which 'promenade serve' updates");
	return 0;
}

int secrets_get(const struct secret_source *source, const char *id, struct buf *ret,
	struct err *err)
{
	struct env *env = source->env;
	const struct wait wait = {
		.what = "a sealed file", .since_ms = env->now_ms(), .seen = err->text};
	int rc = record_read(env->target_fd, PATH(RECORD_SECRETS "/%s", id), ret, err);

	if (rc != -ENOENT)
		return rc;
	while ((rc = (cluster_is_control_plane(&source->role->cluster)
				? ask_site
				: ask_cluster)(source, id, ret, err)) < 0) {
		if (!source->fetch || err_class(rc) != ERR_CLASS_RETRY ||
			env->now_ms() - wait.since_ms >= PATIENCE_MS)
			return err_wrap(err, "get the secret %.12s", id);
		env_wait(env, PAUSE_MS, &wait);
	}
	return env_write_record(env, PATH(RECORD_SECRETS "/%s", id), ret, err);
}

int secrets_read_keys(
	const struct env *env, const char *path, struct strlist *ret, struct err *err)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	TRY(env_read(env, path, &text, err));
	return vault_read_keys(&text, path, ret, err);
}

/* Returns 1 if the given keys are from before this machine's last rotation. Their first key may have leaked since. */
static int merge_keys(const struct env *env, const struct buf *given, const char *path,
	struct strlist *ret, struct err *err)
{
	struct strlist own CLEANUP(vault_keys_done) = STRLIST_INIT,
			   offered CLEANUP(vault_keys_done) = STRLIST_INIT;
	bool is_outdated;

	if (!fs_exists(env->target_fd, path))
		return vault_read_keys(given, path, ret, err);
	TRY(vault_read_keys(given, path, &offered, err));
	TRY(secrets_read_keys(env, path, &own, err));
	is_outdated = strlist_has(&own, offered.items[0]) &&
		      !strlist_has(&offered, own.items[0]);
	if (is_outdated)
		TRY(secrets_read_keys(env, path, ret, err));
	TRY(vault_read_keys(given, path, ret, err));
	TRY(secrets_read_keys(env, path, ret, err));
	return is_outdated;
}

int secrets_merge_keys(const struct secret_source *source, const char *id,
	const char *path, struct strlist *ret, struct err *err)
{
	struct buf given CLEANUP(secret_done) = BUF_INIT;

	TRY(secrets_get(source, id, &given, err));
	return merge_keys(source->env, &given, path, ret, err) < 0 ? err->code : 0;
}

int secrets_install_keys(const struct secret_source *source, const char *id,
	const char *path, struct err *err)
{
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	struct strlist keys CLEANUP(vault_keys_done) = STRLIST_INIT;

	TRY(secrets_merge_keys(source, id, path, &keys, err));
	for (size_t i = 0; i < keys.count; i++)
		TRY(OOM_IF(secret_add_str(&text, keys.items[i]) < 0 ||
				   secret_add_str(&text, "\n") < 0,
			err));
	return env_write(source->env, path, &text, 0600, err);
}

int secrets_add_objects(
	const struct secret_source *source, json_t *objects, struct err *err)
{
	const struct role_cluster *cluster = &source->role->cluster;
	json_t *passwords CLEANUP(json_done) = json_object();

	for (size_t i = 0; i < cluster->registry_count; i++) {
		struct buf plain CLEANUP(secret_done) = BUF_INIT,
				 encoded CLEANUP(secret_done) = BUF_INIT;
		const char *id = cluster->registries[i].sealed;

		if (!*id)
			continue;
		TRY(secrets_get(source, id, &plain, err));
		TRY(OOM_IF(
			base64_add(&encoded, plain.bytes, plain.len) < 0 ||
				json_put(passwords, id, json_string(encoded.bytes)) < 0,
			err));
	}
	return registry_add_objects(objects, passwords, err);
}

/* As merge_keys(), with keys that were fetched earlier. */
static int merge_stored(
	const struct env *env, const char *id, const char *path, struct strlist *ret)
{
	struct buf given CLEANUP(secret_done) = BUF_INIT;
	struct err ignored = ERR_INIT;

	TRY(record_read(
		env->target_fd, PATH(RECORD_SECRETS "/%s", id), &given, &ignored));
	return merge_keys(env, &given, path, ret, &ignored);
}

static bool has_backup_key(const struct env *env, const char *id)
{
	struct strlist own CLEANUP(vault_keys_done) = STRLIST_INIT,
			   merged CLEANUP(vault_keys_done) = STRLIST_INIT;

	if (!*id)
		return true;
	if (merge_stored(env, id, SECRETS_BACKUP_KEY, &merged) < 0 ||
		secrets_read_keys(env, SECRETS_BACKUP_KEY, &own, &(struct err)ERR_INIT) <
			0 ||
		own.count != merged.count)
		return false;
	for (size_t i = 0; i < own.count; i++)
		if (strcmp(own.items[i], merged.items[i]) != 0)
			return false;
	return true;
}

static void warn_of_keys(
	const struct env *env, const char *id, const char *path, struct strlist *ret)
{
	struct strlist keys CLEANUP(vault_keys_done) = STRLIST_INIT;

	if (*id && merge_stored(env, id, path, &keys) > 0)
		strlist_printf(ret,
			"the site directory lacks this machine's current key, which stays in use: copy '%s' to the site's directory 'pki', and save the cluster file again",
			path);
}

void secrets_warn_of_keys(
	const struct env *env, const struct role *role, struct strlist *ret)
{
	warn_of_keys(
		env, role->cluster.secrets.encryption_key, SECRETS_ENCRYPTION_KEY, ret);
	warn_of_keys(env, role->cluster.secrets.backup_key, SECRETS_BACKUP_KEY, ret);
}

static int secrets_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err UNUSED)
{
	const struct role_cluster *cluster = &context->role->cluster;

	if (context->put_off.code) {
		strlist_printf(&ret->warnings,
			"%s; 'promenade update' or the next boot tries again",
			context->put_off.text);
		context->put_off.code = 0;
		return 0;
	}
	for (size_t i = 0; i < cluster->registry_count; i++)
		if (*cluster->registries[i].sealed &&
			!fs_exists(context->env->target_fd,
				PATH(RECORD_SECRETS "/%s",
					cluster->registries[i].sealed)))
			strlist_printf(&ret->changes, "get the password for %s",
				cluster->registries[i].host);
	if (!has_backup_key(context->env, cluster->secrets.backup_key))
		strlist_add(&ret->changes, "get the key of the backups");
	return 0;
}

/* One missing secret does not hold up the others. */
static int get_all(const struct secret_source *source, struct err *err)
{
	const struct role_cluster *cluster = &source->role->cluster;
	int rc = *cluster->secrets.backup_key
			 ? secrets_install_keys(source, cluster->secrets.backup_key,
				   SECRETS_BACKUP_KEY, err)
			 : 0;

	for (size_t i = 0; i < cluster->registry_count; i++) {
		struct buf password CLEANUP(secret_done) = BUF_INIT;
		struct err why = ERR_INIT;

		if (*cluster->registries[i].sealed &&
			secrets_get(source, cluster->registries[i].sealed, &password,
				&why) < 0) {
			*err = why;
			rc = why.code;
		}
	}
	return rc;
}

int secrets_catch_up(const struct secret_source *source, struct err *err)
{
	struct step_context context = {.env = source->env, .role = source->role};
	struct step_report report CLEANUP(step_report_done) = {.edits = EDITS_INIT};
	int rc;

	TRY(secrets_check(&context, NULL, &report, err));
	if (!report.changes.count)
		return 0;
	rc = get_all(source, err);
	TRY(step_compute(&context, &step_registries_ops, &report.edits, err));
	TRY(edits_apply(source->env, &report.edits, err));
	return rc < 0 ? rc : 1;
}

/* A failure is only a warning, because a member must boot while its cluster or its site is down. */
static int secrets_apply(struct step_context *context, const struct step *step UNUSED,
	struct err *err UNUSED)
{
	struct err why = ERR_INIT;

	if (get_all(&(struct secret_source){context->env, context->fetch, context->role,
			    NULL},
		    &why) < 0)
		context->put_off = why;
	return 0;
}

const struct step_ops step_secrets_ops = {.name = "secrets",
	.writes_target = true,
	.check = secrets_check,
	.apply = secrets_apply};
