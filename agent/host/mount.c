/* SPDX-License-Identifier: MIT */
#include "host/mount.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>

#include "base/fs.h"
#include "base/str.h"
#include "host/module/module.h"
#include "formats/fstab.h"

bool mount_kernel_knows(const struct env *env, const char *type)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	size_t len = strlen(type);

	if (fs_read(env->run_fd, "proc/filesystems", FS_TEXT_MAX, &text, NULL) < 0)
		return false;
	/* "nodev\toverlay" or "\text4" */
	for (const char *p = buf_text(&text); (p = strstr(p, type)); p += len)
		if (p > text.bytes && p[-1] == '\t' && (p[len] == '\n' || !p[len]))
			return true;
	return false;
}

/* What to do about an errno of mount(2) whose text alone would mislead a person. */
static const char *mount_hint(int code)
{
	switch (code) {
	case ENODEV:
		return "; the kernel has no such file system: pack its module into the initramfs";
	case EINVAL:
		return "; the superblock or a mount option is not valid: look at the kernel log";
	case EUCLEAN: /* XFS and ext4 name corruption so */
	case EIO:
		return "; the file system or the disk is damaged: check it before the next boot";
	default:
		return "";
	}
}

int mount_device(struct env *env, int dirfd, const char *path,
	const struct mount_wish *wish, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open(dirfd, path, O_PATH | O_DIRECTORY);

	if (fd < 0)
		return err_errno(err, -fd, "mount '%s' (%s) on '%s': open the directory",
			wish->source, wish->type, path);
	/* module_load() also brings the code pages that a vfat in the kernel may lack. */
	if (strcmp(wish->type, "vfat") == 0)
		IGNORE_RESULT(module_load(env, wish->type, NULL));
	if (!mount_kernel_knows(env, wish->type) && module_load(env, wish->type, err) < 0)
		return err_wrap(err, "mount '%s' on '%s'", wish->source, path);
	if (env->sys->mount(wish->source, PATH("/proc/self/fd/%d", fd), wish->type,
		    wish->flags, wish->data) < 0) {
		int code = errno;

		return err_set(err, code, "mount '%s' (%s) on '%s': %s%s", wish->source,
			wish->type, path, strerror(code), mount_hint(code));
	}
	return 0;
}

int mount_bind(struct env *env, int dirfd, const char *source, const char *path,
	bool with_mounts, struct err *err)
{
	int from CLEANUP(fd_close) = fs_open(dirfd, source, O_PATH | O_DIRECTORY);
	int to CLEANUP(fd_close) = fs_open(dirfd, path, O_PATH | O_DIRECTORY);
	unsigned long flags = with_mounts ? MS_BIND | MS_REC : MS_BIND;

	if (from < 0 || to < 0)
		return err_errno(err, from < 0 ? -from : -to,
			"bind '%s' to '%s': open the directory", source, path);
	if (env->sys->mount(PATH("/proc/self/fd/%d", from), PATH("/proc/self/fd/%d", to),
		    NULL, flags, NULL) < 0)
		return err_errno(err, errno, "bind '%s' to '%s'", source, path);
	return 0;
}

/* True for a list of mount options of the kernel's, which begin with rw or ro. */
static bool is_rw(const char *options)
{
	return strcmp(options, "rw") == 0 || str_has_prefix(options, "rw,");
}

/* proc_pid_mountinfo(5):
 * 36 35 98:0 /sub /sysroot/var rw,noatime master:1 - ext4 /dev/root rw,errors=continue
 * (1)(2)(3)  (4)  (5)          (6)        (7)     (8)(9)  (10)      (11) */
static int parse_mount(char *line, const char *top, struct mount_point *ret)
{
	char *tail = strstr(line, " - "), path[512], options[512], super[512];
	struct mount_point point = {0};
	struct buf data CLEANUP(buf_done) = BUF_INIT;

	if (!tail)
		return 0;
	*tail = '\0';
	if (sscanf(line, "%*u %*u %*u:%*u %255s %511s %511s", point.folder, path,
		    options) != 3 ||
		sscanf(tail + 3, "%31s %127s %511s", point.type, point.source, super) !=
			3)
		return 0;
	str_unescape_octal(path);
	str_unescape_octal(point.source);
	if (!str_is_beneath(path, top))
		return 0;
	(void)str_copy(point.path, sizeof(point.path), path);
	point.writable = is_rw(options) && is_rw(super);
	TRY(fstab_mount_options(options, &point.flags, &data));
	*ret = point;
	return 1;
}

static int list_points(struct env *env, const char *path, bool devices_only,
	struct mount_points *ret, struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char *save = NULL;

	TRY(fs_read(env->run_fd, "proc/self/mountinfo", 8 * FS_TEXT_MAX, &text, err));
	for (char *line = text.len ? strtok_r(text.bytes, "\n", &save) : NULL; line;
		line = strtok_r(NULL, "\n", &save)) {
		struct mount_point point;
		int rc = parse_mount(line, path, &point);

		if (rc > 0 && (!devices_only || str_has_prefix(point.source, "/dev/")))
			rc = array_append(
				&points.items, &points.count, &point, sizeof(point));
		TRY(OOM_IF(rc < 0, err));
	}
	*ret = points;
	points = (struct mount_points){NULL, 0};
	return 0;
}

int mount_points_beneath(
	struct env *env, const char *path, struct mount_points *ret, struct err *err)
{
	return list_points(env, path, true, ret, err);
}

int mount_points_all(
	struct env *env, const char *path, struct mount_points *ret, struct err *err)
{
	return list_points(env, path, false, ret, err);
}

int mount_set_writable(
	struct env *env, const struct mount_point *point, bool writable, struct err *err)
{
	unsigned long flags =
		point->flags | MS_REMOUNT | (writable ? 0UL : (unsigned long)MS_RDONLY);

	if (point->writable == writable)
		return 0;
	if (env->sys->mount(point->source, point->path, NULL, flags, NULL) < 0)
		return err_errno(err, errno, "remount '%s' (%s) %s", point->path,
			point->source, writable ? "read-write" : "read-only");
	return 0;
}

int mount_remove(struct env *env, const char *path, struct err *err)
{
	if (env->sys->umount2(path, UMOUNT_NOFOLLOW) < 0)
		return err_errno(err, errno, "unmount '%s'", path);
	return 0;
}

void mount_points_done(struct mount_points *points)
{
	free(points->items);
	*points = (struct mount_points){NULL, 0};
}
