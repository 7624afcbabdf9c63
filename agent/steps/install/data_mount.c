/* SPDX-License-Identifier: MIT */
/* Formats and mounts one data disk. */
#include "steps/install/data_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "formats/fstab.h"
#include "host/env.h"
#include "host/mount.h"
#include "host/os_run.h"
#include "model/disk/disk_rule.h"
#include "steps/root/root_parts.h"

bool data_is_essential(const char *mount)
{
	static const char *const directories[] = {"/var/lib/containerd",
		"/var/lib/docker", "/var/lib/etcd", "/var/lib/kubelet"};

	for (size_t i = 0; i < ARRAY_LEN(directories); i++)
		if (str_is_beneath(mount, directories[i]))
			return true;
	return false;
}

bool data_lacks_essential(const struct env *env)
{
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};

	IGNORE_RESULT(
		root_read_fstab(env, &fstab, NULL)); /* the step `root` has read it too */
	for (size_t i = 0; i < fstab.count; i++)
		if (fstab_has_option(&fstab.items[i], DISK_FSTAB_OPTION) &&
			data_is_essential(fstab.items[i].file) &&
			!env_is_mounted(env, fstab.items[i].file))
			return true;
	return false;
}

int data_seal(const struct sys_ops *sys, int root_fd, const char *path, struct err *err)
{
	int fd CLEANUP(fd_close) = -1, flags = 0;

	TRY(fs_make_dirs(sys, root_fd, path, err));
	fd = fs_open(root_fd, path, O_RDONLY | O_DIRECTORY);
	if (fd < 0 || sys->ioctl(fd, FS_IOC_GETFLAGS, &flags) < 0 ||
		sys->ioctl(fd, FS_IOC_SETFLAGS, &(int){flags | FS_IMMUTABLE_FL}) < 0 ||
		sys->syncfs(fd) < 0)
		return err_errno(err, fd < 0 ? -fd : errno,
			"make the mount point '%s' immutable", path);
	return 0;
}

struct str_path data_find_mkfs(const struct env *env, const char *type)
{
	const struct str_path path = str_path("/usr/sbin/mkfs.%s", type);

	if (fs_exists(env->target_fd, path.text))
		return path;
	return str_path(
		"%s", fs_exists(env->target_fd, path.text + 4) ? path.text + 4 : "");
}

struct move {
	struct env *env;
	const char *from;
};

static int copy_files(void *context, int fd, struct err *err)
{
	const struct move *move = context;

	/* Databases refuse a directory that is not empty. e2fsck recreates this one when it needs it. */
	TRY(fs_remove_tree(move->env->sys, fd, "lost+found", err));
	if (!fs_exists(move->env->target_fd, move->from))
		return 0;
	return os_run(move->env,
		(const char *[]){"/bin/cp", "--archive", PATH("%s/.", move->from),
			OS_RUN_DIR, NULL},
		err);
}

int data_format(struct env *env, const struct data_claim *claim, const char *device,
	const char *type, struct err *err)
{
	const struct str_path program = data_find_mkfs(env, type);
	const bool is_xfs = strcmp(type, "xfs") == 0;

	TRY(os_run(env,
		(const char *[]){program.text, "-q", is_xfs ? "-f" : "-F", "-L",
			DISK_DATA_LABEL, is_xfs ? "-m" : "-U",
			PATH("%s%s", is_xfs ? "uuid=" : "", claim->uuid), device, NULL},
		err));
	return os_with_mounted(env, &(struct mount_wish){.source = device, .type = type},
		copy_files, &(struct move){env, claim->mount}, err);
}

/* With nofail the OS boots without the disk, so that an operator can log in. */
int data_write_fstab(const struct env *env, const struct data_claim *claim,
	const char *type, struct err *err)
{
	static const char *const services[] = {"containerd", "docker", "kubelet"};
	struct buf old CLEANUP(buf_done) = BUF_INIT, new CLEANUP(buf_done) = BUF_INIT;
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};
	const struct fstab_entry *replaced;
	unsigned int number = 1;

	TRY(env_read_optional(env, "/etc/fstab", &old, err));
	TRY(OOM_IF(fstab_parse(buf_text(&old), old.len, &fstab) < 0, err));
	replaced = fstab_find(&fstab, claim->mount);
	for (char *rest = old.bytes; rest && *rest; number++) {
		const char *line = strsep(&rest, "\n");

		if (!replaced || replaced->line != number)
			buf_printf(&new, "%s\n", line);
	}
	buf_printf(&new,
		"UUID=%s %s %s nofail," DISK_FSTAB_OPTION
		",x-systemd.wanted-by=local-fs.target",
		claim->uuid, claim->mount, type);
	for (size_t i = 0; i < ARRAY_LEN(services); i++) {
		buf_printf(&new, ",x-systemd.before=%s.service", services[i]);
		if (data_is_essential(claim->mount))
			buf_printf(
				&new, ",x-systemd.required-by=%s.service", services[i]);
	}
	/* systemd never retries a failed dependency, and udev can be slow while a mirror is rebuilt. */
	if (data_is_essential(claim->mount))
		buf_add_str(&new, ",x-systemd.device-timeout=15min");
	buf_add_str(&new, " 0 2\n");
	return env_write(env, "/etc/fstab", &new, 0644, err);
}

int data_mount(struct env *env, const struct data_claim *claim, const char *device,
	const char *type, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	if (env_is_mounted(env, claim->mount))
		TRY(mount_remove(env, PATH("%s%s", env->target_path, claim->mount), err));
	if (strcmp(claim->state, "new") == 0)
		IGNORE_RESULT(fs_list(
			env->target_fd, claim->mount, &names)); /* it may not exist */
	for (size_t i = 0; i < names.count; i++) {
		struct err why = ERR_INIT;

		if (env_remove_tree(
			    env, PATH("%s/%s", claim->mount, names.items[i]), &why) < 0)
			log_event(LOG_LEVEL_WARN, "disks", "warn",
				"an unused copy stays beneath the mount point: %s",
				why.text);
	}
	TRY(data_seal(env->sys, env->target_fd, claim->mount, err));
	return mount_device(env, env->target_fd, claim->mount,
		&(struct mount_wish){.source = device, .type = type}, err);
}
