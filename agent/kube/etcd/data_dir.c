/* SPDX-License-Identifier: MIT */
#include "kube/etcd/data_dir.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "record/record.h"

static struct etcd_paths paths_at(const char *data, const char *unknown)
{
	struct etcd_paths paths = {.unknown = unknown, .is_db_known = !unknown};

	(void)str_copy(paths.data, sizeof(paths.data), data);
	(void)snprintf(paths.member, sizeof(paths.member), "%s/member", paths.data);
	(void)snprintf(paths.db, sizeof(paths.db), "%s/snap/db", paths.member);
	return paths;
}

/* etcd takes each flag from the environment too. NULL: the pod sets neither. */
static const char *setting(const json_t *pod, const char *flag, const char *variable)
{
	const json_t *variables = json_object_get(manifest_container(pod), "env");
	const char *value = host_path_flag(pod, flag);

	for (size_t i = json_array_size(variables); !value && i-- > 0;)
		if (strcmp(json_text_at(json_array_get(variables, i), "name"),
			    variable) == 0)
			value = json_text_at(json_array_get(variables, i), "value");
	return value;
}

/* True when a path in the container is DATA/below on the host. */
static bool is_at(
	const json_t *pod, const char *path, const char *data, const char *below)
{
	char found[HOST_PATH_SIZE];

	return host_path_of(pod, path, found) && str_has_prefix(found, data) &&
	       strcmp(found + strlen(data), below) == 0;
}

/* True when no other volume is mounted over DATA/below. */
static bool is_together(
	const json_t *pod, const char *inside, const char *data, const char *below)
{
	char path[ETCD_PATH_SIZE];

	(void)snprintf(path, sizeof(path), "%s%s", inside, below);
	return is_at(pod, path, data, below);
}

struct etcd_paths etcd_paths_of_pod(const json_t *pod)
{
	const char *inside = setting(pod, "data-dir", "ETCD_DATA_DIR");
	const char *wal = setting(pod, "wal-dir", "ETCD_WAL_DIR");
	char data[HOST_PATH_SIZE];
	struct etcd_paths paths;

	if (setting(pod, "config-file", "ETCD_CONFIG_FILE"))
		return paths_at(ETCD_DEFAULT_DATA_DIR, "it uses --config-file");
	if (!inside)
		return paths_at(ETCD_DEFAULT_DATA_DIR, "it has no --data-dir");
	if (!host_path_of(pod, inside, data))
		return paths_at(ETCD_DEFAULT_DATA_DIR,
			"its --data-dir is not a plain path on a hostPath volume");
	if (!is_together(pod, inside, data, "/member/snap"))
		return paths_at(data, "a second volume is mounted inside its --data-dir");
	paths = paths_at(data, NULL);
	if (wal && *wal ? !is_at(pod, wal, data, "/member/wal")
			: !is_together(pod, inside, data, "/member/wal"))
		paths.unknown =
			"it keeps the write-ahead log elsewhere, by --wal-dir or a second volume";
	return paths;
}

int etcd_pod_set_data(json_t *pod, const char *data)
{
	const struct etcd_paths paths = etcd_paths_of_pod(pod);

	if (paths.is_db_known && strcmp(paths.data, data) == 0)
		return 0;
	TRY(host_path_set_flag(pod, "data-dir", ETCD_DEFAULT_DATA_DIR));
	return host_path_mount(
		pod, &(struct host_mount){"etcd-data", ETCD_DEFAULT_DATA_DIR, data,
			     "DirectoryOrCreate", false});
}

const char *etcd_pod_flag(const json_t *pod, const char *name)
{
	const char *value = host_path_flag(pod, name);

	return value ? value : "";
}

int etcd_pod_read(const struct env *env, json_t **ret, struct err *err)
{
	int rc = manifest_read(env->target_fd, "", COMPONENT_ETCD, ret, err);

	if (rc == -ENOENT)
		rc = manifest_read(
			env->target_fd, RECORD_PARKED, COMPONENT_ETCD, ret, err);
	return rc == -ENOENT ? 1 : rc;
}

struct etcd_paths etcd_paths(const struct env *env)
{
	json_t *pod CLEANUP(json_done) = NULL;
	const int rc = etcd_pod_read(env, &pod, &(struct err)ERR_INIT);

	return rc == 0 ? etcd_paths_of_pod(pod)
		       : paths_at(ETCD_DEFAULT_DATA_DIR,
				 rc < 0 ? "it cannot be read as plain YAML" : NULL);
}

int etcd_paths_check(const struct env *env, struct err *err)
{
	const char *unknown = etcd_paths(env).unknown;

	return unknown ? err_set(err, E_UNSUPPORTED,
				 "cannot tell where etcd's data are from its static pod '%s" MANIFEST_DIR
				 "/etcd.yaml': %s. Edit the pod so that --data-dir names one directory on a hostPath volume that holds all of the data",
				 aside_is_parked(env) ? RECORD_PARKED : "", unknown)
		       : 0;
}

bool aside_is_parked(const struct env *env)
{
	return fs_exists(env->target_fd, RECORD_PARKED MANIFEST_DIR "/etcd.yaml");
}
