/* SPDX-License-Identifier: MIT */
/* Removes what an earlier role named and the present one does not. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "fetch/artifact/artifact_place.h"
#include "fetch/artifact/artifact_stamp.h"
#include "crypto/verify.h"

static int identify_link(
	const struct env *env, const char *path, char hex[65], struct err *err)
{
	char target[4096];
	int rc = fs_read_link(env->target_fd, path, target, sizeof(target));

	return rc < 0 ? err_errno(err, -rc, "read the link '%s'", path)
		      : verify_sha256_of(target, strlen(target), hex, err);
}

/* By the stamp, where nothing was added or changed since the directory was unpacked. */
static int identify_tree(
	const struct env *env, int fd, const char *path, char hex[65], struct err *err)
{
	struct artifact_stamp stamp CLEANUP(artifact_stamp_done) = {.count = 0};
	struct artifact_stamp now CLEANUP(artifact_stamp_done) = {.count = 0};
	int rc = artifact_stamp_read(env, path, &stamp);

	if (rc == -ENOENT)
		return 0;
	if (rc == 0)
		rc = artifact_stamp_add_tree(&now, fd);
	if (rc < 0)
		return err_errno(err, -rc, "look at '%s'", path);
	if (now.count == stamp.count && artifact_stamp_fits_tree(&stamp, fd))
		(void)str_copy(hex, 65, stamp.sha256);
	return 0;
}

/* By the stamp, which knows the digest of what a file was unpacked from, or by its bytes. */
static int identify_file(struct env *env, int fd, const char *path, const struct stat *st,
	char hex[65], struct err *err)
{
	struct artifact_stamp stamp CLEANUP(artifact_stamp_done) = {.count = 0};

	if (artifact_stamp_read(env, path, &stamp) < 0 || stamp.count != 1 ||
		!artifact_stamp_fits(&stamp.files[0], st))
		return artifact_hash(env, fd, path, hex, err);
	(void)str_copy(hex, 65, stamp.sha256);
	return 0;
}

int artifact_identify(struct env *env, const char *path, char hex[65], struct err *err)
{
	struct stat st;
	int rc = fs_stat(env->target_fd, path, false, &st);
	int fd CLEANUP(fd_close) = -1;

	hex[0] = '\0';
	if (rc == -ENOENT || rc == -ENOTDIR)
		return -ENOENT;
	if (rc < 0)
		return err_errno(err, -rc, "look at '%s'", path);
	if (S_ISLNK(st.st_mode))
		return identify_link(env, path, hex, err);
	if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))
		return 0;
	fd = fs_open(env->target_fd, path, O_RDONLY | O_NOFOLLOW);
	if (fd < 0)
		return err_errno(err, -fd, "open '%s'", path);
	return S_ISREG(st.st_mode) ? identify_file(env, fd, path, &st, hex, err)
				   : identify_tree(env, fd, path, hex, err);
}

bool artifact_is_half_removed(struct env *env, const char *path)
{
	/* ARTIFACT_FILE: a link is not followed. */
	struct artifact artifact = {.kind = ARTIFACT_FILE, .path = path};
	struct artifact_place place CLEANUP(artifact_place_close) = {.parent_fd = -1};
	struct artifact_stamp stamp CLEANUP(artifact_stamp_done) = {.count = 0};

	return artifact_stamp_read(env, path, &stamp) == 0 ||
	       (artifact_place_open(env, &artifact, false, &place, NULL) == 0 &&
		       artifact_place_has_leftover(&place));
}

int artifact_remove_parts(
	struct env *env, const char *path, const struct strlist *wanted, struct err *err)
{
	struct strlist parts CLEANUP(strlist_done) = STRLIST_INIT;
	int folder = (int)(strrchr(path, '/') + 1 - path);
	char text[4096];

	(void)snprintf(text, sizeof(text), "%.*s.*" ARTIFACT_STAGING "*", folder, path);
	TRY(OOM_IF(fs_glob(env->target_fd, text, &parts) < 0, err));
	for (size_t i = 0; i < parts.count; i++) {
		const char *name = strrchr(parts.items[i], '/') + 2; /* after the dot */

		(void)snprintf(text, sizeof(text), "%.*s%.*s", folder, path,
			(int)(strstr(name, ARTIFACT_STAGING) - name), name);
		(void)snprintf(text, sizeof(text), "%s%s", parts.items[i],
			strlist_has(wanted, text) ? ARTIFACT_TREE_DIR : "");
		if (fs_exists(env->target_fd, text))
			TRY(env_remove_tree(env, text, err));
	}
	return 0;
}

int artifact_remove(struct env *env, const char *path, struct err *err)
{
	struct artifact artifact = {.kind = ARTIFACT_FILE, .path = path};
	struct artifact_place place CLEANUP(artifact_place_close) = {.parent_fd = -1};
	const struct sys_ops *sys = env->sys;

	TRY(artifact_place_open(env, &artifact, false, &place, err));
	TRY(artifact_place_clean(&place, err));
	/* First out of the way in one step, then removed file by file. */
	if (sys->renameat2(place.parent_fd, place.name, place.parent_fd, place.staging,
		    RENAME_NOREPLACE) < 0 &&
		errno != ENOENT)
		return err_errno(err, errno, "remove '%s'", path);
	if (sys->fsync(place.parent_fd) < 0)
		return err_errno(err, errno, "remove '%s'", path);
	TRY(artifact_place_clean(&place, err));
	return artifact_stamp_remove(env, path, err);
}
