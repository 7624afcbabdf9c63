/* SPDX-License-Identifier: MIT */
/* The record of an upgrade, and the files on the target. */
#include "member/upgrade/upgrade.h"

#include <errno.h>
#include <string.h>

#include "base/fs_copy.h"
#include "crypto/verify.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "kube/config/overlay.h"
#include "member/config/pod_settings.h"
#include "member/data/aside.h"
#include "member/data/local_etcd.h"
#include "member/etcd/backup.h"
#include "member/upgrade/merge.h"
#include "member/worker/join.h"
#include "record/record.h"
#include "role/yaml.h"

/* A second copy of the files holds the room that the way back needs: the new version's images
 * and logs may fill the disk during the trial. */
#define UPGRADE_ROOM RECORD_UPGRADE_COPY "/room"

static const char *const state_names[] = {UPGRADE_STATE_NAMES, NULL};

#define READ(key, member) record_value(text, key, ret->member, sizeof(ret->member))

int upgrade_parse(const struct buf *text, struct upgrade_record *ret, struct err *err)
{
	char word[48];
	int rc;

	*ret = (struct upgrade_record){.state = UPGRADE_NONE};
	if (!text->len)
		return 0;
	record_value(text, "state", word, sizeof(word));
	rc = record_state(RECORD_UPGRADE, word, state_names, err);
	if (rc < 0)
		return rc;
	ret->state = (enum upgrade_state)rc;
	record_value(text, "newKubelet", word, sizeof(word));
	ret->new_kubelet = *word == '1';
	READ("from", from.kubernetes);
	READ("fromEtcd", from.etcd);
	READ("to", to.kubernetes);
	READ("toEtcd", to.etcd);
	READ("role", role);
	READ("boot", boot);
	READ("reason", reason);
	return 0;
}

int upgrade_read(const struct env *env, struct upgrade_record *ret, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int rc = record_read(env->target_fd, RECORD_UPGRADE, &text, err);

	return rc < 0 && rc != -ENOENT ? rc : upgrade_parse(&text, ret, err);
}

int upgrade_write(
	const struct env *env, const struct upgrade_record *record, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (record->state == UPGRADE_NONE)
		return env_remove(env, RECORD_UPGRADE, err);
	if (record->state == UPGRADE_PROVEN || record->state == UPGRADE_FAILED)
		TRY(env_remove_tree(env, UPGRADE_ROOM, err));
	buf_printf(&text,
		"state=%s\nfrom=%s\nfromEtcd=%s\nto=%s\ntoEtcd=%s\nnewKubelet=%d\nrole=%s\nboot=%s\nreason=%s\n",
		state_names[record->state], record->from.kubernetes, record->from.etcd,
		record->to.kubernetes, record->to.etcd, record->new_kubelet, record->role,
		record->boot, record->reason);
	return env_write_record(env, RECORD_UPGRADE, &text, err);
}

bool upgrade_is_of_settings(const struct upgrade_record *record)
{
	return *record->to.kubernetes &&
	       strcmp(record->from.kubernetes, record->to.kubernetes) == 0 &&
	       strcmp(record->from.etcd, record->to.etcd) == 0;
}

int upgrade_digest(const char *text, size_t len, char hex[65], struct err *err)
{
	json_t *role CLEANUP(json_done) = NULL;
	char *plain CLEANUP(str_free) = NULL;

	if (yaml_read(text, len, "role", &role, NULL) < 0)
		return verify_sha256_of(text, len, hex, err);
	(void)json_object_del(role, "serial");
	(void)json_object_del(role, "notAfter");
	plain = json_dumps(role, JSON_SORT_KEYS);
	return plain ? verify_sha256_of(plain, strlen(plain), hex, err) : ERR_OOM(err);
}

int upgrade_target(const struct role *role, const struct upgrade_version *from,
	struct upgrade_version *ret, struct err *err)
{
	const struct role_cluster *cluster = &role->cluster;
	struct cluster_params params;

	*ret = *from;
	if (cluster->version)
		(void)str_copy(
			ret->kubernetes, sizeof(ret->kubernetes), cluster->version);
	if (*from->etcd && cluster->images.etcd)
		(void)str_copy(ret->etcd, sizeof(ret->etcd), cluster->images.etcd);
	if (!*from->etcd || cluster->images.etcd ||
		strcmp(ret->kubernetes, from->kubernetes) == 0)
		return 0;
	TRY(params_from_role(role, &params, err));
	TRY(params_finish(&params, err));
	if (etcd_version_of(params.images.etcd) > etcd_version_of(from->etcd))
		(void)str_copy(ret->etcd, sizeof(ret->etcd), params.images.etcd);
	return 0;
}

int upgrade_params(struct cluster_params *params, const struct role *role,
	const struct upgrade_version *version, struct err *err)
{
	struct cluster_params of_version;
	struct role other = *role; /* borrows */
	char text[sizeof(version->kubernetes)];

	other.cluster.version = memcpy(text, version->kubernetes, sizeof(text));
	TRY(params_from_role(&other, &of_version, err));
	params->minor = of_version.minor;
	params->patch = of_version.patch;
	memcpy(params->version, of_version.version, sizeof(params->version));
	params->images = of_version.images;
	(void)str_copy(params->images.etcd, sizeof(params->images.etcd), version->etcd);
	return params_finish(params, err);
}

static int make_copy(const struct env *env, const struct strlist *paths, bool has_etcd,
	struct err *err)
{
	TRY(fs_make_private(env->sys, env->target_fd, RECORD_UPGRADE_COPY, err));
	for (size_t i = 0; i < paths->count; i++)
		TRY(fs_copy(env->sys, env->target_fd, paths->items[i],
			PATH(UPGRADE_FILES "%s", paths->items[i]), err));
	TRY(fs_copy(env->sys, env->target_fd, UPGRADE_FILES, UPGRADE_ROOM, err));
	return has_etcd ? fs_copy(env->sys, env->target_fd, etcd_paths(env).member,
				  UPGRADE_ETCD, err)
			: 0;
}

int upgrade_begin(struct env *env, const struct strlist *paths, bool with_etcd,
	struct upgrade_record *record, struct err *err)
{
	/* Beside the record of an earlier failure, half a copy would be put back. */
	TRY(env_remove(env, RECORD_UPGRADE, err));
	TRY(env_remove_tree(env, RECORD_UPGRADE_COPY, err));
	if (make_copy(env, paths, with_etcd && *record->from.etcd, err) < 0 ||
		(!with_etcd && *record->from.etcd && !upgrade_is_of_settings(record) &&
			backup_write_snapshot(env, UPGRADE_SNAPSHOT, err) < 0)) {
		/* It may have filled the disk that etcd needs. */
		IGNORE_RESULT(env_remove_tree(env, RECORD_UPGRADE_COPY, NULL));
		return err_wrap(err, "keep a copy of what the upgrade replaces");
	}
	record->state = UPGRADE_BEGUN;
	return upgrade_write(env, record, err);
}

static int upgrade_pod(const struct env *env, const struct cluster_params params[2],
	enum component component, struct err *err)
{
	json_t *before CLEANUP(json_done) = NULL, *after CLEANUP(json_done) = NULL;
	json_t *found CLEANUP(json_done) = NULL, *pod CLEANUP(json_done) = NULL;
	json_t *overlay CLEANUP(json_done) = NULL;
	char path[MANIFEST_PATH_SIZE];

	(void)manifest_path(component, false, path);
	TRY(manifest_read(env->target_fd, UPGRADE_FILES, component, &found, err));
	overlay = overlay_of(found);
	TRY(manifest_make_with(&params[0], component, overlay, &before, err));
	TRY(manifest_make_with(&params[1], component, overlay, &after, err));
	pod = merge_upgrade(before, after, found);
	return pod ? aside_write_pod(env, path, pod, err) : ERR_OOM(err);
}

static int upgrade_kubelet_config(const struct control_plane *node,
	const struct cluster_params params[2], struct err *err)
{
	json_t *before CLEANUP(json_done) = NULL, *after CLEANUP(json_done) = NULL;
	json_t *found CLEANUP(json_done) = NULL, *config CLEANUP(json_done) = NULL;

	TRY(kubelet_config_base(&params[0], &before, err));
	TRY(kubelet_config_base(&params[1], &after, err));
	TRY(manifest_read_file(node->config->env->target_fd,
		UPGRADE_FILES JOIN_KUBELET_CONFIG, &found, err));
	config = merge_upgrade(before, after, found);
	return config ? control_plane_write_kubelet_config(node, config, err)
		      : ERR_OOM(err);
}

int upgrade_control_plane(const struct control_plane *node,
	const struct upgrade_record *record, struct err *err)
{
	struct cluster_params params[2] = {node->params, node->params};

	TRY(upgrade_params(&params[0], node->config->role, &record->from, err));
	TRY(upgrade_params(&params[1], node->config->role, &record->to, err));
	for (int i = 0; i < COMPONENT_COUNT; i++)
		TRY(upgrade_pod(node->config->env, params, (enum component)i, err));
	return upgrade_kubelet_config(node, params, err);
}

int upgrade_forget_policies(const struct env *env, struct err *err)
{
	TRY(env_remove(env, "/var/lib/kubelet/cpu_manager_state", err));
	return env_remove(env, "/var/lib/kubelet/memory_manager_state", err);
}

static bool etcd_has_moved_on(const struct env *env, const struct upgrade_record *record)
{
	const unsigned int minor = ETCD_MINOR(etcd_version_of(record->from.etcd));
	struct etcd_database database;

	if (ETCD_MINOR(etcd_version_of(record->to.etcd)) <= minor)
		return false;
	if (local_etcd_read_database(env, &database, NULL) < 0)
		return true;
	etcd_members_done(&database.members);
	return database.cluster_minor > minor;
}

/* A restore during the trial may have given the pod another hostPath. The saved pod would start
 * etcd on the data that were abandoned. */
static int keep_data_dir(const struct env *env, struct err *err)
{
	json_t *now CLEANUP(json_done) = NULL, *saved CLEANUP(json_done) = NULL;
	struct etcd_paths paths;

	if (etcd_pod_read(env, &now, NULL) != 0 ||
		manifest_read(
			env->target_fd, UPGRADE_FILES, COMPONENT_ETCD, &saved, NULL) < 0)
		return 0;
	paths = etcd_paths_of_pod(now);
	if (!paths.is_db_known || strcmp(paths.data, etcd_paths_of_pod(saved).data) == 0)
		return 0;
	TRY(OOM_IF(etcd_pod_set_data(saved, paths.data) < 0, err));
	return aside_write_pod(env, UPGRADE_FILES MANIFEST_DIR "/etcd.yaml", saved, err);
}

int upgrade_go_back(
	const struct env *env, const struct upgrade_record *record, struct err *err)
{
	if (etcd_has_moved_on(env, record) || aside_is_parked(env))
		TRY(env_remove(env, UPGRADE_FILES MANIFEST_DIR "/etcd.yaml", err));
	TRY(keep_data_dir(env, err));
	TRY(pod_settings_keep_keys(env, UPGRADE_FILES, err));
	TRY(fs_copy(env->sys, env->target_fd, UPGRADE_FILES, "", err));
	return env_remove_tree(env, UPGRADE_FILES, err);
}
