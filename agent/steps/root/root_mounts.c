/* SPDX-License-Identifier: MIT */
/* The file systems of the installed OS: mounts those that its fstab has besides the root,
 * and makes all of them read-write, read-only, or unmounted. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/mount.h"
#include "steps/root/root.h"
#include "steps/root/root_parts.h"

/* What the installed OS mounts from a disk. */
static bool is_wanted(const struct fstab_entry *entry)
{
	return fstab_is_mounted_by_os(entry) && root_is_device_spec(entry->spec);
}

/* The mount that a path of the target is on; links may lead to another than its name says. */
static struct mount_point *mount_of(
	const struct env *env, const struct mount_points *points, const char *path)
{
	struct mount_point *found = NULL;
	char place[4096];
	int fd CLEANUP(fd_close) = -1;

	if (!str_copy(place, sizeof(place), path))
		return NULL;
	(void)fs_go_up(place);
	fd = fs_open_nearest(env->target_fd, place);
	if (fd < 0 || fs_read_link(env->run_fd, PATH("proc/self/fd/%d", fd), place,
			      sizeof(place)) < 0)
		return NULL;
	for (size_t i = 0; i < points->count; i++) /* a parent is before its children */
		if (str_is_beneath(place, points->items[i].path))
			found = &points->items[i];
	return found;
}

/* Makes a missing mount point, as systemd would. What it is on must be writable for that,
 * which it is only for this moment. */
static int make_mount_point(struct env *env, const char *path, struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};
	struct mount_point *point;
	struct err late = ERR_INIT;
	int rc;

	if (fs_exists(env->target_fd, path))
		return 0;
	TRY(mount_points_beneath(env, root_target_path(env), &points, err));
	point = mount_of(env, &points, path);
	if (!point)
		return err_errno(err, ENOENT, "make '%s'", path);
	TRY(mount_set_writable(env, point, true, err));
	rc = fs_make_dirs(env->sys, env->target_fd, path, err);
	point->writable = true;
	if (mount_set_writable(env, point, false, &late) < 0 && rc == 0) {
		*err = late;
		rc = late.code;
	}
	return rc;
}

/* systemd makes the source of a bind mount, too. */
static int mount_directory(
	struct root_run *run, const struct fstab_entry *entry, struct err *err)
{
	struct strlist source CLEANUP(strlist_done) = STRLIST_INIT;

	/* A directory may be bound to itself. */
	TRY(OOM_IF(!str_is_beneath(entry->spec, entry->file) &&
			   strlist_add(&source, entry->spec) < 0,
		err));
	TRY(root_check_visible(run->env, run->facts, &source, err));
	TRY(make_mount_point(run->env, entry->spec, err));
	TRY(make_mount_point(run->env, entry->file, err));
	return mount_bind(run->env, run->env->target_fd, entry->spec, entry->file,
		fstab_has_option(entry, "rbind"), err);
}

/* With X-mount.subdir= the OS sees only that directory of the file system (mount(8)). */
static int show_subdirectory(
	struct env *env, const struct fstab_entry *entry, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	char path[4096];

	TRY(OOM_IF(fstab_option_values(entry, "X-mount.subdir=", &names) < 0, err));
	if (!names.count)
		return 0;
	(void)snprintf(path, sizeof(path), "%s/%s", entry->file, names.items[0]);
	return mount_bind(env, env->target_fd, path, entry->file, false, err);
}

static int mount_partition(struct root_run *run, const struct fstab_entry *entry,
	const struct fact_partition *partition, struct err *err)
{
	struct buf data CLEANUP(buf_done) = BUF_INIT;
	struct mount_wish wish = {.source = partition->path, .type = partition->type};

	TRY(OOM_IF(fstab_mount_options(entry->options, &wish.flags, &data) < 0, err));
	wish.flags |= MS_RDONLY;
	wish.data = data.len ? buf_text(&data) : NULL;
	TRY(make_mount_point(run->env, entry->file, err));
	TRY(mount_device(run->env, run->env->target_fd, entry->file, &wish, err));
	return show_subdirectory(run->env, entry, err);
}

static int find_and_mount(
	struct root_run *run, const struct fstab_entry *entry, struct err *err)
{
	const struct fact_partition *partition;

	if (root_is_bind(entry))
		return mount_directory(run, entry, err);
	TRY(root_find_partition(run->env, run->facts, entry, &partition, err));
	if (run->fsck && root_needs_check(run->env, partition)) {
		TRY(root_kit_copy(run->env, err));
		TRY(root_check_filesystem(run->env, partition, err));
	}
	return mount_partition(run, entry, partition, err);
}

/* What the pivot reads: the new init, and the kernel for kexec; and what systemd reads when it
 * starts. */
static bool is_for_pivot(const struct fstab_entry *entry)
{
	return strcmp(entry->file, "/usr") == 0 || strcmp(entry->file, "/boot") == 0 ||
	       strcmp(entry->file, "/etc") == 0;
}

bool root_has_all_disks(const struct facts *facts, const struct fstab *fstab)
{
	for (size_t i = 0; i < fstab->count; i++) {
		const struct fact_partition *partition = NULL;

		if (is_wanted(&fstab->items[i]) &&
			root_resolve_spec(
				facts, fstab->items[i].spec, &partition, NULL) == 0 &&
			!partition)
			return false;
	}
	return true;
}

/* One run of root_mount_others(). */
struct mounting {
	struct root_run *run;
	const struct fstab *fstab;
	bool *tried;         /* of each entry */
	struct strlist left; /* what a disk should have given */
	unsigned int depth;
};

/* So many mounts may wait for each other. */
#define DEPTH_MAX 32U

static int mount_for(struct mounting *mounting, const char *path);

/* systemd mounts these first, also where the line has noauto: what is above the mount point,
 * what a bind mount shows, and what the options name (RequiresMountsFor=). */
static int mount_needed(struct mounting *mounting, const struct fstab_entry *entry)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	char above[4096];

	(void)str_copy(above, sizeof(above), entry->file);
	(void)fs_go_up(above);
	strlist_add(&paths, above);
	if (root_is_bind(entry))
		strlist_add(&paths, entry->spec);
	fstab_option_values(entry, "x-systemd.requires-mounts-for=", &paths);
	if (paths.failed)
		return -ENOMEM;
	for (size_t i = 0; i < paths.count; i++)
		TRY(mount_for(mounting, paths.items[i]));
	return 0;
}

static int try_entry(struct mounting *mounting, size_t i)
{
	const struct fstab_entry *entry = &mounting->fstab->items[i];
	struct err why = ERR_INIT;
	char origin[600];

	if (mounting->tried[i] || mounting->depth == DEPTH_MAX ||
		fstab_find(mounting->fstab, entry->file) != entry ||
		env_is_mounted(mounting->run->env, entry->file))
		return 0;
	mounting->tried[i] = true;
	mounting->depth++;
	TRY(mount_needed(mounting, entry));
	mounting->depth--;
	if (find_and_mount(mounting->run, entry, &why) == 0 ||
		!root_is_device_spec(entry->spec))
		return 0;
	root_say_origin(entry, origin, sizeof(origin));
	return strlist_printf(
		&mounting->left, "'%s' (%s): %s", entry->file, origin, why.text);
}

static int mount_for(struct mounting *mounting, const char *path)
{
	for (size_t i = 0; i < mounting->fstab->count; i++) {
		const char *file = mounting->fstab->items[i].file;

		if (file[0] == '/' && file[1] && str_is_beneath(path, file))
			TRY(try_entry(mounting, i));
	}
	return 0;
}

static int mount_wanted(struct mounting *mounting, const char *only)
{
	const struct fstab *fstab = mounting->fstab;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	for (size_t i = 0; i < fstab->count; i++)
		if (fstab_is_mounted_by_os(&fstab->items[i]) &&
			(!mounting->run->as_is || is_for_pivot(&fstab->items[i])) &&
			(!only || strcmp(fstab->items[i].file, only) == 0))
			TRY(try_entry(mounting, i));
	if (!mounting->left.count || only)
		return 0;
	TRY(buf_add_list(&text, &mounting->left, "; "));
	log_event(LOG_LEVEL_WARN, "root", "warn",
		"not mounted, so that no step may write there: %s", buf_text(&text));
	return 0;
}

int root_mount_others(struct root_run *run, const struct fstab *fstab, const char *only,
	struct err *err)
{
	struct mounting mounting = {.run = run,
		.fstab = fstab,
		.tried = calloc(fstab->count + 1, sizeof(bool))};
	int rc = mounting.tried ? mount_wanted(&mounting, only) : -ENOMEM;

	free(mounting.tried);
	strlist_done(&mounting.left);
	return rc < 0 ? err_errno(err, -rc, "mount what fstab names") : 0;
}

/* The fstab line of a mount of the target, or NULL. */
static const struct fstab_entry *entry_of(
	const struct env *env, const struct fstab *fstab, const struct mount_point *point)
{
	const char *path = point->path + strlen(root_target_path(env));

	return fstab_find(fstab, *path ? path : "/");
}

int root_make_writable(struct env *env, struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};

	if (!env->initramfs) {
		env->target_writable = true;
		return 0;
	}
	TRY(root_read_fstab(env, &fstab, err));
	TRY(mount_points_beneath(env, root_target_path(env), &points, err));
	for (size_t i = 0; i < points.count; i++) {
		const struct fstab_entry *entry = entry_of(env, &fstab, &points.items[i]);

		/* The OS itself is written whatever its line says. */
		if (i == 0 || !entry || is_for_pivot(entry) ||
			!fstab_has_option(entry, "ro"))
			TRY(mount_set_writable(env, &points.items[i], true, err));
	}
	env->target_writable = true;
	return 0;
}

int root_open_place(struct env *env, const char *path, struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};
	const struct mount_point *point;

	if (!env->initramfs)
		return 0;
	TRY(mount_points_beneath(env, root_target_path(env), &points, err));
	point = mount_of(env, &points, path);
	return !point || point->writable ? 0 : mount_set_writable(env, point, true, err);
}

int root_open_places(struct env *env, const struct strlist *paths, struct err *err)
{
	for (size_t i = 0; env->target_writable && i < paths->count; i++)
		TRY(root_open_place(env, paths->items[i], err));
	return 0;
}

static int hand_over_point(struct env *env, const struct fstab *fstab,
	const struct mount_point *point, struct err *err)
{
	const char *path = point->path + strlen(root_target_path(env));
	const struct fstab_entry *entry = entry_of(env, fstab, point);
	bool is_etc = strcmp(path, "/etc") == 0;
	struct err why = ERR_INIT;

	if (*path && strcmp(path, "/usr") != 0 && !is_etc)
		return mount_remove(env, point->path, err);
	if (entry && (!is_etc || fstab_has_option(entry, "ro")))
		return mount_set_writable(env, point, false, err);
	/* A disk that takes no writes any more is the OS's to deal with. */
	if (mount_set_writable(env, point, true, &why) < 0)
		log_event(LOG_LEVEL_WARN, "root", "warn", "%s, ignoring", why.text);
	return 0;
}

int root_make_read_only(struct env *env, struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};

	if (!env->initramfs)
		return 0;
	root_try_fstab(env, &fstab);
	TRY(mount_points_beneath(env, root_target_path(env), &points, err));
	for (size_t i = points.count; i > 0; i--)
		TRY(hand_over_point(env, &fstab, &points.items[i - 1], err));
	env->target_writable = false;
	return 0;
}

int root_unmount(struct env *env, struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};

	if (!env->initramfs)
		return 0;
	fd_close(&env->target_fd);
	TRY(mount_points_all(env, root_target_path(env), &points, err));
	for (size_t i = points.count; i > 0; i--)
		TRY(mount_remove(env, points.items[i - 1].path, err));
	env->target_writable = false;
	return 0;
}
