/* SPDX-License-Identifier: MIT */
/* What the installed OS mounts and this machine has not mounted hides what is written there. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "steps/root/root.h"
#include "steps/root/root_parts.h"

/* A mount of the OS that is not there now. */
struct missing {
	const struct fstab_entry *entry;
	bool has_point; /* the mount point exists, and is this: */
	dev_t dev;
	ino_t ino;
};

struct missing_list {
	struct missing *items;
	size_t count;
};

static void missing_done(struct missing_list *list)
{
	free(list->items);
}

static int list_missing(
	const struct env *env, const struct fstab *fstab, struct missing_list *ret)
{
	for (size_t i = 0; i < fstab->count; i++) {
		struct missing missing = {.entry = &fstab->items[i]};
		const char *file = missing.entry->file;
		struct stat st;

		if (!fstab_is_mounted_by_os(missing.entry) ||
			fstab_find(fstab, file) != missing.entry ||
			env_is_mounted(env, file))
			continue;
		missing.has_point = fs_stat(env->target_fd, file, true, &st) == 0;
		if (missing.has_point) {
			missing.dev = st.st_dev;
			missing.ino = st.st_ino;
		}
		TRY(array_append(&ret->items, &ret->count, &missing, sizeof(missing)));
	}
	return 0;
}

static const struct fstab_entry *find_point(
	const struct missing_list *list, const struct stat *st)
{
	for (size_t i = 0; i < list->count; i++)
		if (list->items[i].has_point && list->items[i].dev == st->st_dev &&
			list->items[i].ino == st->st_ino)
			return list->items[i].entry;
	return NULL;
}

/* The missing mount that is on the directory fd or on one above it, up to the mount that fd is
 * on. Links on the way to fd do not matter so. Closes fd. */
static const struct fstab_entry *find_above(
	const struct env *env, const struct missing_list *list, int fd)
{
	const struct fstab_entry *found = NULL;
	struct stat top, st;

	if (fstat(env->target_fd, &top) < 0)
		return NULL;
	while (fd >= 0 && !found) {
		int above = fs_open_above(fd);

		if (above >= 0 && fstat(fd, &st) == 0 &&
			(st.st_dev != top.st_dev || st.st_ino != top.st_ino))
			found = find_point(list, &st);
		else
			fd_close(&above);
		fd_close(&fd);
		fd = above;
	}
	fd_close(&fd);
	return found;
}

/* The missing mount beneath which path is, or NULL. */
static const struct fstab_entry *find_hiding(
	const struct env *env, const struct missing_list *list, const char *path)
{
	const struct fstab_entry *found;
	char place[4096];
	struct stat st;

	for (size_t i = 0; i < list->count; i++)
		if (!list->items[i].has_point &&
			str_is_beneath(path, list->items[i].entry->file))
			return list->items[i].entry;
	if (fs_follow_links(env->target_fd, path, place, sizeof(place)) < 0)
		return NULL;
	if (fs_stat(env->target_fd, place, true, &st) == 0 && !S_ISDIR(st.st_mode)) {
		found = find_point(list, &st); /* a single file may be bound */
		if (found)
			return found;
		(void)fs_go_up(place);
	}
	return find_above(env, list, fs_open_nearest(env->target_fd, place));
}

static bool is_in_memory(const struct fstab_entry *entry)
{
	return strcmp(entry->type, "tmpfs") == 0 || strcmp(entry->type, "ramfs") == 0;
}

static int refuse_hidden(const struct env *env, const struct facts *facts,
	const char *path, const struct fstab_entry *entry, struct err *err)
{
	struct err why = ERR_INIT;
	char origin[600];

	root_say_origin(entry, origin, sizeof(origin));
	if (is_in_memory(entry))
		return err_set(err, E_ROOT,
			"'%s' would be lost: the installed OS mounts an empty %s over '%s' (%s); remove that mount, or have the role write elsewhere",
			path, entry->type, entry->file, origin);
	if (!env->initramfs)
		return err_set(err, E_ROOT,
			"'%s' would be lost: the installed OS mounts '%s' over '%s' (%s), which is not mounted now: mount it first",
			path, entry->spec, entry->file, origin);
	root_say_why_not(env, facts, entry, &why);
	return err_set(err, E_ROOT,
		"'%s' would be lost: the installed OS mounts '%s' over '%s' (%s), which is not mounted here: %s; boot this machine without promenade (ipxe/local.ipxe), and prepare the OS while it runs (promenade apply), or put '%s' on a plain partition",
		path, entry->spec, entry->file, origin, why.text, entry->file);
}

int root_blame_boot(struct env *env, const struct facts *facts, struct err *err)
{
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};
	const struct fstab_entry *entry;
	struct err why = ERR_INIT;

	if (err->code != -E_KERNEL || env_is_mounted(env, "/boot") ||
		root_read_fstab(env, &fstab, NULL) < 0 ||
		!(entry = fstab_find(&fstab, "/boot")))
		return err->code;
	if (fstab_is_mounted_by_os(entry))
		root_say_why_not(env, facts, entry, &why);
	return err_set(err, E_KERNEL,
		"kexec: /boot of the installed OS is not mounted: %s",
		why.code ? why.text : "take `noauto` out of its line in fstab");
}

int root_check_visible(const struct env *env, const struct facts *facts,
	const struct strlist *paths, struct err *err)
{
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};
	struct missing_list missing CLEANUP(missing_done) = {NULL, 0};

	if (env->target_fd < 0 || !paths->count)
		return 0;
	TRY(root_read_fstab(env, &fstab, err));
	TRY(OOM_IF(list_missing(env, &fstab, &missing) < 0, err));
	for (size_t i = 0; i < paths->count && missing.count; i++) {
		const struct fstab_entry *entry =
			find_hiding(env, &missing, paths->items[i]);

		if (entry)
			return refuse_hidden(env, facts, paths->items[i], entry, err);
	}
	return 0;
}
