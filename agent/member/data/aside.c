/* SPDX-License-Identifier: MIT */
#include "member/data/aside.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "formats/json.h"
#include "kube/assets/manifests.h"
#include "record/record.h"
#include "role/yaml.h"

#define POD_PATH MANIFEST_DIR "/etcd.yaml"
#define PARKED_PATH RECORD_PARKED POD_PATH
#define ASIDE_DIR "%s/" RECORD_ETCD_ASIDE "/aside" /* of the data directory */
#define EXCHANGE 2U                                /* RENAME_EXCHANGE of linux/fs.h */

unsigned int aside_recovered(const struct env *env, const char *path)
{
	char line[16];

	return fs_read_line(env->target_fd, path, line, sizeof(line)) == 0
		       ? (unsigned int)strtoul(line, NULL, 10)
		       : 0;
}

int aside_rename(const struct env *env, const char *from, const char *to,
	unsigned int flags, struct err *err)
{
	const char *old_name, *new_name;
	int old CLEANUP(fd_close) = fs_open_parent(env->target_fd, from, &old_name);
	int new CLEANUP(fd_close) =
		fs_make_parent(env->sys, env->target_fd, to, &new_name, err);

	if (new < 0)
		return new;
	if (old < 0 || env->sys->renameat2(old, old_name, new, new_name, flags) < 0 ||
		env->sys->fsync(new) < 0 || env->sys->fsync(old) < 0)
		return err_errno(
			err, old < 0 ? -old : errno, "move '%s' to '%s'", from, to);
	return 0;
}

/* The oldest comes first. */
static int list_aside(const struct env *env, struct strlist *ret)
{
	return fs_glob(env->target_fd,
		PATH(ASIDE_DIR "/[0-9][0-9][0-9][0-9][0-9][0-9]", etcd_paths(env).data),
		ret);
}

bool aside_newest(const struct env *env, char path[ASIDE_PATH_SIZE])
{
	struct strlist all CLEANUP(strlist_done) = STRLIST_INIT;

	return list_aside(env, &all) == 0 && all.count &&
	       str_copy(path, ASIDE_PATH_SIZE, all.items[all.count - 1]);
}

/* Numbers give the order, because the clock may be wrong. */
static int move_aside(
	const struct env *env, const char *from, bool exchange, struct err *err)
{
	struct strlist all CLEANUP(strlist_done) = STRLIST_INIT;
	const struct etcd_paths paths = etcd_paths(env);
	char path[ASIDE_PATH_SIZE];
	const unsigned long last =
		aside_newest(env, path) ? strtoul(str_base_name(path), NULL, 10) : 0;

	(void)snprintf(path, sizeof(path), ASIDE_DIR "/%06lu", paths.data, last + 1);
	TRY(aside_rename(env, from, path, 0, err));
	if (exchange)
		TRY(aside_rename(env, path, paths.member, EXCHANGE, err));
	log_event(LOG_LEVEL_NOTICE, "cluster", "aside", "etcd's earlier data are in '%s'",
		path);
	TRY(OOM_IF(list_aside(env, &all) < 0, err));
	for (size_t i = 0; i + ASIDE_KEEP < all.count; i++)
		TRY(env_remove_tree(env, all.items[i], err));
	return 0;
}

int aside_put(const struct env *env, struct err *err)
{
	const struct etcd_paths paths = etcd_paths(env);

	TRY(etcd_paths_check(env, err));
	return fs_exists(env->target_fd, paths.member)
		       ? move_aside(env, paths.member, false, err)
		       : 0;
}

int aside_replace(const struct env *env, const char *member, struct err *err)
{
	const struct etcd_paths paths = etcd_paths(env);

	TRY(etcd_paths_check(env, err));
	return fs_exists(env->target_fd, paths.member)
		       ? move_aside(env, member, true, err)
		       : aside_rename(env, member, paths.member, 0, err);
}

int aside_park_pod(const struct env *env, struct err *err)
{
	TRY(etcd_paths_check(env, err));
	return fs_exists(env->target_fd, POD_PATH)
		       ? aside_rename(env, POD_PATH, PARKED_PATH, 0, err)
		       : 0;
}

int aside_write_pod(
	const struct env *env, const char *path, const json_t *pod, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(OOM_IF(yaml_write(pod, &text) < 0, err));
	return env_write(env, path, &text, 0600, err);
}

/* Writes the pod beneath top, at path, as one of a cluster that exists. members may be NULL. */
static int make_existing(const struct env *env, const char *top, const char *path,
	const char *members, struct err *err)
{
	json_t *pod CLEANUP(json_done) = NULL;

	TRY(manifest_read(env->target_fd, top, COMPONENT_ETCD, &pod, err));
	if ((members && host_path_set_flag(pod, "initial-cluster", members) < 0) ||
		host_path_set_flag(pod, "initial-cluster-state", "existing") < 0)
		return err_set(err, E_FORMAT, "set the flags of etcd in '%s'", path);
	return aside_write_pod(env, path, pod, err);
}

bool aside_pod_would_begin(const struct env *env)
{
	const struct etcd_paths paths = etcd_paths(env);
	json_t *pod CLEANUP(json_done) = NULL;

	return paths.is_db_known && !fs_exists(env->target_fd, paths.member) &&
	       manifest_read(env->target_fd, "", COMPONENT_ETCD, &pod, NULL) == 0 &&
	       strcmp(etcd_pod_flag(pod, "initial-cluster-state"), "existing") != 0;
}

int aside_forbid_beginning(const struct env *env, struct err *err)
{
	return make_existing(env, "", POD_PATH, NULL, err);
}

int aside_unpark_pod(const struct env *env, const char *members, struct err *err)
{
	TRY(make_existing(env, RECORD_PARKED, PARKED_PATH, members, err));
	TRY(aside_rename(env, PARKED_PATH, POD_PATH, 0, err));
	return env_remove_tree(env, RECORD_PARKED, err);
}
