/* SPDX-License-Identifier: MIT */
/* Stops the volumes that are not in use. */
#include <fcntl.h>
#include <linux/major.h> /* before md_u.h */
#include <sys/ioctl.h>

#include <linux/raid/md_u.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/sysfs.h"
#include "host/volume/dm.h"
#include "host/volume/volume.h"

/* Stops the arrays that nobody uses: the next OS starts them under the names that its
 * mdadm.conf gives. Returns how many are left. */
static size_t md_release(struct env *env)
{
	size_t left = 0;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	IGNORE_RESULT(fs_list(env->run_fd, "sys/block", &names));
	for (size_t i = 0; i < names.count; i++) {
		int fd CLEANUP(fd_close) = -1;

		if (str_has_prefix(names.items[i], "md"))
			fd = fs_open(
				env->run_fd, PATH("dev/%s", names.items[i]), O_RDONLY);
		if (fd >= 0)
			left += env->sys->ioctl(fd, (unsigned long)STOP_ARRAY, NULL) < 0;
	}
	return left;
}

/* At coldplug, udev's 10-dm.rules believes the event "add" of a device only with this line in
 * the database; else the OS waits 90 s for each of its file systems. */
static void tell_udev(struct env *env, const char *device)
{
	static const char line[] = "E:DM_UDEV_PRIMARY_SOURCE_FLAG=1\n";
	char number[24];
	struct err err = ERR_INIT;

	if (!sysfs_read(env, number, sizeof(number), "sys/block/%s/dev", device))
		return;
	if (env_write_run(
		    env, PATH("run/udev/data/b%s", number), BUF_OF(line), 0644, &err) < 0)
		log_event(LOG_LEVEL_WARN, "pivot", "warn", "%s, ignoring", err.text);
}

void volume_release(struct env *env)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	char name[128];
	size_t left = 0, before;

	if (!env->initramfs || fs_list(env->run_fd, "sys/block", &names) < 0)
		return;
	/* One may be held by another, so again until none goes. */
	do {
		before = left;
		left = 0;
		for (size_t i = 0; i < names.count; i++)
			if (str_has_prefix(names.items[i], "dm-") &&
				sysfs_read(env, name, sizeof(name),
					"sys/block/%s/dm/name", names.items[i]))
				left += dm_remove(env, name, NULL) < 0;
		left += md_release(env);
	} while (left != before && left);
	for (size_t i = 0; i < names.count; i++)
		if (str_has_prefix(names.items[i], "dm-"))
			tell_udev(env, names.items[i]);
}
