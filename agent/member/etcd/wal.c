/* SPDX-License-Identifier: MIT */
#include "member/etcd/wal.h"

#include <stdio.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "base/log.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "member/data/aside.h"
#include "member/upgrade/upgrade.h"
#include "record/record.h"

/* Beside etcd's data while member/wal is a copy that etcd does not use yet. */
#define MARKER "promenade-wal"

static int check_log(const struct env *env, const char *from, struct err *err)
{
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;
	const struct claim_marker marker = claim_marker(env, MARKER);
	char to[ETCD_PATH_SIZE];

	(void)snprintf(to, sizeof(to), "%s/wal", etcd_paths(env).member);
	TRY(OOM_IF(fs_glob(env->target_fd, PATH("%s/*.wal", from), &files) < 0, err));
	if (!files.count)
		return err_set(err, E_UNSUPPORTED,
			"etcd's --wal-dir '%.100s' has no write-ahead log, or is not mounted. Stop kubelet and etcd, copy the log to '%.100s', and remove that flag from etcd's static pod. If the log is lost, remove the flag and name a snapshot in cluster.recover",
			from, to);
	/* A restore without --wal-dir leaves the log that belongs to its database there. */
	if (fs_exists(env->target_fd, to) && !fs_exists(env->target_fd, marker.path))
		return err_set(err, E_UNSUPPORTED,
			"etcd has a write-ahead log in its --wal-dir '%.100s' and another in '%.100s'. If the second is from a restore, remove that flag from etcd's static pod. Otherwise move the second to a backup directory",
			from, to);
	return 0;
}

static int copy_log(const struct env *env, const char *from, struct err *err)
{
	const struct claim_marker marker = claim_marker(env, MARKER);
	char to[ETCD_PATH_SIZE];

	(void)snprintf(to, sizeof(to), "%s/wal", etcd_paths(env).member);
	TRY(check_log(env, from, err));
	TRY(env_write(env, marker.path, BUF_OF(""), 0600, err));
	TRY(env_remove_tree(env, to, err));
	return fs_copy(env->sys, env->target_fd, from, to, err);
}

/* Also in the pod that a rollback would restore. */
static int clear_flag(const struct env *env, struct err *err)
{
	static const char *const tops[] = {"", RECORD_PARKED, UPGRADE_FILES};

	for (size_t i = 0; i < ARRAY_LEN(tops); i++) {
		json_t *pod CLEANUP(json_done) = NULL;

		if (manifest_read(env->target_fd, tops[i], COMPONENT_ETCD, &pod, NULL) <
				0 ||
			!*etcd_pod_flag(pod, "wal-dir"))
			continue;
		TRY(OOM_IF(host_path_set_flag(pod, "wal-dir", "") < 0, err));
		TRY(aside_write_pod(
			env, PATH("%s" MANIFEST_DIR "/etcd.yaml", tops[i]), pod, err));
	}
	return env_remove(env, claim_marker(env, MARKER).path, err);
}

/* True if --wal-dir is the only reason why the pod does not tell where etcd's data are. Clears that
 * flag in pod. */
static bool find_log(json_t *pod, char ret[HOST_PATH_SIZE])
{
	return etcd_paths_of_pod(pod).unknown &&
	       host_path_of(pod, etcd_pod_flag(pod, "wal-dir"), ret) &&
	       host_path_set_flag(pod, "wal-dir", "") == 0 &&
	       !etcd_paths_of_pod(pod).unknown;
}

int wal_check(const struct env *env, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL;
	char from[HOST_PATH_SIZE];

	if (etcd_pod_read(env, &pod, &(struct err)ERR_INIT) != 0 || !find_log(pod, from))
		return etcd_paths_check(env, err);
	return fs_exists(env->target_fd, etcd_paths(env).member)
		       ? check_log(env, from, err)
		       : 0;
}

int wal_gather(const struct env *env, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL;
	char from[HOST_PATH_SIZE];

	if (etcd_pod_read(env, &pod, &(struct err)ERR_INIT) != 0)
		return 0;
	/* An interrupted run may have cleared the flag in this pod alone. */
	if (!etcd_paths_of_pod(pod).unknown)
		return fs_exists(env->target_fd, claim_marker(env, MARKER).path)
			       ? clear_flag(env, err)
			       : 0;
	if (!find_log(pod, from))
		return 0;
	if (fs_exists(env->target_fd, etcd_paths(env).member))
		TRY(copy_log(env, from, err));
	TRY(clear_flag(env, err));
	log_event(LOG_LEVEL_WARN, "cluster", "warn",
		"the recovery has cleared --wal-dir in etcd's static pod, so the write-ahead log is in '%.100s/wal' from now on. The log in '%.100s' is outdated: do not set the flag again without moving the current log there",
		etcd_paths(env).member, from);
	return 0;
}
