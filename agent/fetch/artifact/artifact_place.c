/* SPDX-License-Identifier: MIT */
#include "fetch/artifact/artifact_place.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fs.h"
#include "crypto/verify.h"
#include "fetch/unpack/unpack_rules.h"

/* How often env_wait() gets a turn while a file is read. */
#define HASH_SHOW_MS 1000U

#define STAGED_PATH_SIZE 384

int artifact_place_open(struct env *env, const struct artifact *artifact, bool make,
	struct artifact_place *ret, struct err *err)
{
	struct artifact_place place = {.env = env, .artifact = artifact, .mode = 0755};
	char path[4096];
	const char *name;
	int rc = 0;

	if (artifact->kind == ARTIFACT_FILE)
		rc = str_copy(path, sizeof(path), artifact->path) ? 0 : -ENAMETOOLONG;
	else
		rc = fs_follow_links(env->target_fd, artifact->path, path, sizeof(path));
	if (rc < 0)
		return err_errno(err, -rc, "open '%s'", artifact->path);
	int fd CLEANUP(fd_close) =
		make ? fs_make_parent(env->sys, env->target_fd, path, &name, err)
		     : fs_open_parent(env->target_fd, path, &name);

	if (fd < 0)
		return make ? fd
			    : err_errno(err, -fd, "open the directory of '%s'", path);
	if (!name[0] || !str_copy(place.name, sizeof(place.name), name) ||
		/* %.0u writes nothing for 0 */
		snprintf(place.staging, sizeof(place.staging),
			".%s" ARTIFACT_STAGING "%.0u", name, artifact->part) > NAME_MAX ||
		snprintf(place.stamp, sizeof(place.stamp), "%s%s%.0u", artifact->path,
			artifact->part ? "/" : "",
			artifact->part) >= (int)sizeof(place.stamp))
		return err_errno(err, EINVAL, "open '%s'", artifact->path);
	place.parent_fd = fd;
	fd = -1;
	*ret = place;
	return 0;
}

bool artifact_place_has_leftover(const struct artifact_place *place)
{
	return fs_has_entry(place->parent_fd, place->staging);
}

int artifact_place_clean(const struct artifact_place *place, struct err *err)
{
	return fs_remove_tree(place->env->sys, place->parent_fd, place->staging, err);
}

static int stage_error(const struct artifact_place *place, int code, struct err *err)
{
	return err_errno(err, code, "make '%s' beside '%s'", place->staging,
		place->artifact->path);
}

/* Where the bytes are: their digest tells whether the next run can go on. */
static void bytes_path(const struct artifact_place *place, char path[STAGED_PATH_SIZE])
{
	(void)snprintf(
		path, STAGED_PATH_SIZE, "%s/%s", place->staging, place->artifact->sha256);
}

uint64_t artifact_place_fetched(const struct artifact_place *place)
{
	char path[STAGED_PATH_SIZE];
	struct stat st;

	bytes_path(place, path);
	return fs_stat(place->parent_fd, path, false, &st) < 0 ? 0 : (uint64_t)st.st_size;
}

int artifact_place_stage(const struct artifact_place *place, struct err *err)
{
	const struct sys_ops *sys = place->env->sys;
	struct open_how how = {
		.flags = O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW,
		.mode = 0600,
		.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS,
	};
	char path[STAGED_PATH_SIZE];
	int fd;

	bytes_path(place, path);
	if (!fs_exists(place->parent_fd, path)) {
		TRY(artifact_place_clean(place, err));
		if (sys->mkdirat(place->parent_fd, place->staging, 0700) < 0)
			return stage_error(place, errno, err);
	}
	fd = sys->open_write(place->parent_fd, path, &how);
	return fd < 0 ? stage_error(place, errno, err) : fd;
}

int artifact_place_stage_tree(const struct artifact_place *place, struct err *err)
{
	const struct sys_ops *sys = place->env->sys;
	char path[STAGED_PATH_SIZE];
	int fd;

	(void)snprintf(path, sizeof(path), "%s" ARTIFACT_TREE_DIR, place->staging);
	TRY(fs_remove_tree(sys, place->parent_fd, path, err));
	if (sys->mkdirat(place->parent_fd, path, 0700) < 0)
		return stage_error(place, errno, err);
	fd = fs_open(place->parent_fd, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
	return fd < 0 ? stage_error(place, -fd, err) : fd;
}

static int publish_error(const struct artifact_place *place, int code, struct err *err)
{
	const char *path = place->artifact->path;

	if (code == ENOEXEC)
		return err_set(err, E_ARCHIVE,
			"holds no program in the folder of its plugins; 'chmod 755' them and pack it anew");
	if (code == EBUSY || code == EXDEV)
		return err_set(err, code,
			"put '%s' in place: it is a mount point; unmount it or choose a folder in it",
			path);
	if (code == EINVAL)
		return err_set(err, E_UNSUPPORTED,
			"put '%s' in place: its file system cannot exchange two names in one step; use ext4, xfs or btrfs",
			path);
	return err_errno(err, code, "put '%s' in place", path);
}

int artifact_place_stamp_file(const struct artifact_place *place, int fd, struct err *err)
{
	struct artifact_stamp stamp CLEANUP(artifact_stamp_done) = {.count = 0};
	struct stat st;

	(void)str_copy(stamp.sha256, sizeof(stamp.sha256), place->artifact->sha256);
	if (fstat(fd, &st) < 0 || artifact_stamp_add(&stamp, ".", &st) < 0)
		return err_errno(err, errno, "look at '%s'", place->artifact->path);
	return artifact_stamp_write(place->env, place->artifact->path, &stamp, err);
}

/* Puts the file fd, which is at path beneath place->parent_fd, in its place. */
static int publish_file(
	const struct artifact_place *place, int fd, const char *path, struct err *err)
{
	const struct sys_ops *sys = place->env->sys;

	if (sys->fchmod(fd, place->artifact->mode) < 0 || sys->fsync(fd) < 0 ||
		sys->renameat2(place->parent_fd, path, place->parent_fd, place->name, 0) <
			0 ||
		sys->fsync(place->parent_fd) < 0)
		return publish_error(place, errno, err);
	/* after the rename, which changes ctime */
	TRY(artifact_place_stamp_file(place, fd, err));
	return artifact_place_clean(place, err);
}

int artifact_place_publish_file(
	const struct artifact_place *place, int fd, struct err *err)
{
	char path[STAGED_PATH_SIZE];

	bytes_path(place, path);
	return publish_file(place, fd, path, err);
}

int artifact_place_publish_plain(
	const struct artifact_place *place, int fd, struct err *err)
{
	int file CLEANUP(fd_close) = fs_open_file(fd, UNPACK_PLAIN_NAME, O_NOFOLLOW, err);
	char path[STAGED_PATH_SIZE];

	(void)snprintf(path, sizeof(path), "%s" ARTIFACT_TREE_DIR "/" UNPACK_PLAIN_NAME,
		place->staging);
	return file < 0 ? file : publish_file(place, file, path, err);
}

/* Path, beneath the staged directory fd, of the folder that holds the modules. */
static int find_modules(const struct artifact_place *place, int fd, char *ret,
	size_t size, struct err *err)
{
	/* Where archives have it; NULL: their top is the folder. */
	static const char *const parents[] = {
		NULL, "", "lib/modules/", "usr/lib/modules/"};
	const char *release = place->artifact->release;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t i = 0; i < ARRAY_LEN(parents); i++) {
		(void)snprintf(ret, size, "%s%s", parents[i] ? parents[i] : "",
			parents[i] ? release : "");
		if (fs_exists(fd, PATH("%s/modules.dep", ret)))
			return 0;
	}
	IGNORE_RESULT(fs_list(fd, ".", &names)); /* for the message alone */
	return err_set(err, E_ARCHIVE,
		"holds no modules.dep of kernel %s (at its top is '%.80s'); pack /lib/modules/%s of that kernel, after depmod",
		release, names.count ? names.items[0] : "nothing", release);
}

/* Makes the new directory visible in one step. */
static int exchange(const struct artifact_place *place, const char *source)
{
	const struct sys_ops *sys = place->env->sys;
	bool exists = fs_has_entry(place->parent_fd, place->name);

	if (sys->renameat2(place->parent_fd, source, place->parent_fd, place->name,
		    exists ? RENAME_EXCHANGE : RENAME_NOREPLACE) < 0)
		return -errno;
	return sys->fsync(place->parent_fd) < 0 ? -errno : 0;
}

/* Writes a stamp before the directory is there: the agent may be killed between the two,
 * and the next run must know that the directory is ours to replace. */
static int claim(const struct artifact_place *place, const struct artifact_stamp *old,
	struct err *err)
{
	struct artifact_stamp none = {.sha256 = "none yet"};

	if (place->artifact->kind != ARTIFACT_TREE || old->sha256[0])
		return 0;
	return artifact_stamp_write(place->env, place->stamp, &none, err);
}

int artifact_place_publish_tree(const struct artifact_place *place, int fd,
	const struct artifact_stamp *old, struct err *err)
{
	const struct sys_ops *sys = place->env->sys;
	enum artifact_kind kind = place->artifact->kind;
	struct artifact_stamp ours CLEANUP(artifact_stamp_done) = {.count = 0};
	char source[1024] = "", folder[512] = "";
	int rc;

	if (kind == ARTIFACT_MODULES)
		TRY(find_modules(place, fd, folder, sizeof(folder), err));
	(void)snprintf(source, sizeof(source), "%s" ARTIFACT_TREE_DIR "%s%s",
		place->staging, folder[0] ? "/" : "", folder);
	if (sys->fchmod(fd, place->mode) < 0 || sys->syncfs(fd) < 0)
		return publish_error(place, errno, err);
	TRY(claim(place, old, err));
	rc = kind == ARTIFACT_PLUGINS ? artifact_plugins_move(place, fd, &ours)
				      : exchange(place, source);
	if (rc == 0 && kind == ARTIFACT_TREE)
		rc = artifact_stamp_add_tree(&ours, fd);
	if (rc < 0)
		return publish_error(place, -rc, err);
	(void)str_copy(ours.sha256, sizeof(ours.sha256), place->artifact->sha256);
	/* Modules need none: modules.dep says that they are complete. */
	if (kind != ARTIFACT_MODULES)
		TRY(artifact_stamp_write(place->env, place->stamp, &ours, err));
	return artifact_place_clean(place, err);
}

int artifact_hash(
	struct env *env, int fd, const char *path, char hex[65], struct err *err)
{
	struct verify_sha256 *sha CLEANUP(verify_sha256_free) = NULL;
	char what[200], seen[64];
	struct wait wait = {.what = what, .since_ms = env->now_ms(), .seen = seen};
	uint64_t done = 0, shown_ms = wait.since_ms;
	unsigned char chunk[65536];
	struct stat st;
	ssize_t n;
	int rc;

	hex[0] = '\0';
	if (fstat(fd, &st) < 0)
		return err_errno(err, errno, "look at '%s'", path);
	if ((uint64_t)st.st_size > ARTIFACT_BYTES_MAX)
		return 0;
	if (lseek(fd, 0, SEEK_SET) < 0)
		return err_errno(err, errno, "read '%s'", path);
	TRY(verify_sha256_new(&sha, err));
	(void)snprintf(what, sizeof(what), "the SHA-256 of '%.150s'", path);
	/* The file may grow meanwhile. */
	while ((n = read(fd, chunk, sizeof(chunk))) > 0 && done <= ARTIFACT_BYTES_MAX) {
		verify_sha256_update(sha, chunk, (size_t)n);
		done += (uint64_t)n;
		if (env->now_ms() - shown_ms < HASH_SHOW_MS)
			continue;
		shown_ms = env->now_ms();
		(void)snprintf(seen, sizeof(seen), "%llu of %llu MiB are read",
			(unsigned long long)done >> 20,
			(unsigned long long)st.st_size >> 20);
		env_wait(env, 0, &wait);
	}
	rc = n < 0 ? err_errno(err, errno, "read '%s'", path) : 0;
	wait_end(&env->waits, NULL);
	return rc == 0 && n == 0 ? verify_sha256_finish(sha, hex, err) : rc;
}

void artifact_place_close(struct artifact_place *place)
{
	fd_close(&place->parent_fd);
}
