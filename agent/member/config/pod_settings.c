/* SPDX-License-Identifier: MIT */
#include "member/config/pod_settings.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "base/log.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "host/env.h"
#include "kube/assets/blueprint.h"
#include "kube/assets/host_path.h"
#include "kube/assets/manifests.h"
#include "kube/config/overlay.h"
#include "member/config/agreement.h"
#include "member/config/secrets.h"
#include "member/control/control_plane.h"
#include "member/data/aside.h"
#include "member/etcd/encryption.h"
#include "record/record.h"
#include "role/yaml.h"

#define CANDIDATE RECORD_SECRETS "/candidate"
#define REPLACED_DIR "/etc/kubernetes/tmp/replaced-files"

json_t *pod_settings_read(const struct env *env, const char *top)
{
	json_t *all CLEANUP(json_done) = json_object();

	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		json_t *pod CLEANUP(json_done) = NULL, *overlay CLEANUP(json_done) = NULL;

		if (manifest_read(env->target_fd, top, i, &pod, NULL) < 0)
			return NULL;
		overlay = overlay_of(pod);
		if (json_object_size(overlay) &&
			json_object_set(all, component_name(i), overlay) < 0)
			return NULL;
	}
	return json_incref(all);
}

/* The host path of the pod's EncryptionConfiguration, or "". */
static const char *key_file_of(const json_t *pod, char ret[HOST_PATH_SIZE])
{
	if (!host_path_of(pod, manifest_flag(pod, OVERLAY_ENCRYPTION_FLAG), ret))
		*ret = '\0';
	return ret;
}

static const char *running_key_file(const struct env *env, char ret[HOST_PATH_SIZE])
{
	json_t *pod CLEANUP(json_done) = NULL;

	IGNORE_RESULT(
		manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &pod, NULL));
	return key_file_of(pod, ret);
}

static int check_keys(
	const struct env *env, const char *running, const char *next, struct err *err)
{
	if (!*running || strcmp(running, next) == 0 || encryption_file_fits(env, next) ||
		!encryption_file_fits(env, running))
		return 0;
	return err_set(err, E_EXISTS,
		"the new settings lack a key of '%.150s' that etcd's data still need: keep that key in the EncryptionConfiguration until all Secrets have been rewritten",
		running);
}

/* A file that Promenade did not write, or that was edited, may be the only copy of something. */
static int write_file(
	const struct env *env, const char *path, const struct buf *text, struct err *err)
{
	struct buf old CLEANUP(secret_done) = BUF_INIT;
	char running[HOST_PATH_SIZE], digest[65];

	TRY(env_read_optional(env, path, &old, err));
	if (old.len && strcmp(old.bytes, buf_text(text)) == 0)
		return 0;
	if (strcmp(running_key_file(env, running), path) == 0) {
		TRY(env_write_record(env, CANDIDATE, text, err));
		TRY(check_keys(env, running, CANDIDATE, err));
	}
	if (old.len) {
		TRY(verify_sha256_of(old.bytes, old.len, digest, err));
		TRY(fs_make_private(env->sys, env->target_fd, REPLACED_DIR, err));
		TRY(env_write(env,
			PATH(REPLACED_DIR "/%.200s.%.12s", str_base_name(path), digest),
			&old, 0600, err));
	}
	return env_write(env, path, text, 0600, err);
}

static int write_audit_policy(const struct env *env, struct err *err)
{
	json_t *documents CLEANUP(json_done) = NULL;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(blueprint_expand(BLUEPRINT_AUDIT_POLICY, NULL, &documents, err));
	TRY(OOM_IF(yaml_write(json_array_get(documents, 0), &text) < 0, err));
	TRY(fs_make_private(env->sys, env->target_fd, OVERLAY_AUDIT_DIR, err));
	return write_file(env, OVERLAY_AUDIT_FILE, &text, err);
}

int pod_settings_write_files(
	const struct secret_source *source, bool keeps_pods, struct err *err)
{
	const struct env *env = source->env;
	char key_file[HOST_PATH_SIZE];

	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		const struct role_component *section =
			overlay_section(&source->role->cluster, i);

		for (size_t k = 0; k < section->file_count; k++) {
			const struct role_pod_file *file = &section->files[k];
			struct buf secret CLEANUP(secret_done) = BUF_INIT;

			if (keeps_pods && fs_exists(env->target_fd, file->path) &&
				strcmp(file->path, running_key_file(env, key_file)) != 0)
				continue;
			if (!file->content &&
				secrets_get(source, file->sealed, &secret, err) < 0)
				return err_wrap(err, "'%s'", file->path);
			TRY(write_file(env, file->path,
				file->content ? BUF_OF(file->content) : &secret, err));
		}
		/* A bootstrap needs these before kubelet has run. */
		for (size_t k = 0; k < section->volume_count; k++)
			if (section->volumes[k].path_type &&
				strcmp(section->volumes[k].path_type,
					"DirectoryOrCreate") == 0)
				IGNORE_RESULT(fs_make_dirs(env->sys, env->target_fd,
					section->volumes[k].host_path, NULL));
	}
	return source->role->cluster.audit ? write_audit_policy(env, err) : 0;
}

void pod_settings_list_files(const struct role *role, struct strlist *ret)
{
	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		const struct role_component *section = overlay_section(&role->cluster, i);

		for (size_t k = 0; k < section->file_count; k++)
			strlist_add(ret, section->files[k].path);
	}
}

int pod_settings_check(const struct env *env, const struct role *role, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL;
	const char *path;

	TRY(manifest_read(env->target_fd, "", COMPONENT_API_SERVER, &pod, err));
	path = manifest_flag(pod, OVERLAY_ENCRYPTION_FLAG);
	if (!*role->cluster.secrets.encryption_key || !*path ||
		strcmp(path, OVERLAY_ENCRYPTION_FILE) == 0 ||
		strstr(json_find_text(pod, OVERLAY_ANNOTATION),
			"\"" OVERLAY_ENCRYPTION_FLAG "\""))
		return 0;
	return err_set(err, E_ROLE,
		"its API server already encrypts with '%.100s': instead of 'encryption', set " OVERLAY_ENCRYPTION_FLAG
		" in apiServer.extraArgs, and list that file in apiServer.files",
		path);
}

static int update_pod(
	const struct control_plane *node, enum component component, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL, *standard CLEANUP(json_done) = NULL,
		    *last CLEANUP(json_done) = NULL;
	json_t *overlay CLEANUP(json_done) =
		overlay_make(node->params.settings, component);
	const struct env *env = node->config->env;
	char path[MANIFEST_PATH_SIZE], running[HOST_PATH_SIZE], next[HOST_PATH_SIZE];

	TRY(manifest_read(env->target_fd, "", component, &pod, err));
	last = overlay_of(pod);
	if (json_equal(last, overlay))
		return 0;
	(void)key_file_of(pod, running);
	TRY(manifest_make_with(&node->params, component, NULL, &standard, err));
	TRY(OOM_IF(overlay_update_pod(pod, standard, overlay) < 0, err));
	TRY(check_keys(env, running, key_file_of(pod, next), err));
	return aside_write_pod(env, manifest_path(component, false, path), pod, err);
}

int pod_settings_update(const struct control_plane *node, struct err *err)
{
	const struct control_plane_config *config = node->config;
	const struct secret_source source = {
		config->env, config->fetch, config->role, NULL};
	json_t *last CLEANUP(json_done) = pod_settings_read(config->env, "");
	json_t *wanted CLEANUP(json_done) = overlay_make_all(node->params.settings);

	if (!last || json_equal(last, wanted))
		return 0;
	TRY(pod_settings_write_files(&source, false, err));
	TRY(agreement_install_keys(&source, NULL, false, err));
	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++)
		TRY(update_pod(node, i, err));
	return 0;
}

int pod_settings_keep_keys(const struct env *env, const char *top, struct err *err)
{
	json_t *saved CLEANUP(json_done) = NULL;
	char running[HOST_PATH_SIZE], earlier[HOST_PATH_SIZE], path[MANIFEST_PATH_SIZE];
	struct str_path copy;

	if (!*running_key_file(env, running) ||
		manifest_read(env->target_fd, top, COMPONENT_API_SERVER, &saved, NULL) <
			0)
		return 0;
	copy = str_path("%s%s", top, key_file_of(saved, earlier));
	if (check_keys(env, running,
		    *earlier && fs_exists(env->target_fd, copy.text) ? copy.text
								     : earlier,
		    NULL) == 0)
		return 0;
	log_event(LOG_LEVEL_WARN, "version", "warn",
		"'%s' is not rolled back, because Secrets have been encrypted with its keys",
		running);
	TRY(env_remove(env, PATH("%s%s", top, running), err));
	if (strcmp(running, earlier) == 0)
		return 0;
	TRY(encryption_configure(env, running, saved, err));
	return aside_write_pod(env,
		PATH("%s%s", top, manifest_path(COMPONENT_API_SERVER, false, path)),
		saved, err);
}

void pod_settings_warn(const struct control_plane_config *config, struct strlist *ret)
{
	struct control_plane node CLEANUP(control_plane_done) = {.config = config};

	secrets_warn_of_keys(config->env, config->role, ret);
	if (!*config->address || control_plane_params(&node, NULL) < 0)
		return;
	for (enum component i = COMPONENT_ETCD; i < COMPONENT_COUNT; i++) {
		json_t *pod CLEANUP(json_done) = NULL,
			    *standard CLEANUP(json_done) = NULL;
		struct strlist edits CLEANUP(strlist_done) = STRLIST_INIT;
		struct buf list CLEANUP(buf_done) = BUF_INIT;

		/* The default flags of another version would look like edits. */
		if (manifest_read(config->env->target_fd, "", i, &pod, NULL) < 0 ||
			manifest_make_with(&node.params, i, NULL, &standard, NULL) < 0 ||
			(config->upgrades &&
				strcmp(json_text_at(manifest_container(pod), "image"),
					json_text_at(manifest_container(standard),
						"image")) != 0))
			continue;
		if (overlay_list_edits(pod, standard, &edits) == 0 && edits.count &&
			buf_add_list(&list, &edits, ", ") == 0)
			strlist_printf(ret,
				"the static pod of %s differs from the cluster file, and keeps its own values: %.300s",
				component_name(i), list.bytes);
	}
}
