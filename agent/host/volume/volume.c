/* SPDX-License-Identifier: MIT */
#include "host/volume/volume.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/sysfs.h"
#include "host/volume/btrfs.h"
#include "host/volume/dm.h"
#include "host/volume/lvm.h"
#include "host/volume/md.h"
#include "host/volume/multipath.h"
#include "model/storage.h"

/* In the order in which they lie on each other. Each returns whether a volume came or went. */
static bool (*const kinds[])(struct env *env, struct facts *facts) = {
	multipath_assemble,
	md_assemble,
	lvm_assemble,
	btrfs_judge,
};

bool volume_assemble(struct env *env, struct facts *facts)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (kinds[i](env, facts))
			return true;
	return false;
}

bool volume_is_member(const struct facts *facts, const struct fact_partition *partition,
	const char *type)
{
	const struct fact_disk *disk = storage_disk_of(facts, partition);

	return strcmp(partition->type, type) == 0 && disk && !storage_is_lv(disk) &&
	       storage_member_of(facts, partition) == partition;
}

/* At coldplug, udev's 10-dm.rules believes the event "add" of a device only with this line in
 * the database; else the OS waits 90 s for each of its file systems. */
static void tell_udev(struct env *env, const char *device)
{
	static const char line[] = "E:DM_UDEV_PRIMARY_SOURCE_FLAG=1\n";
	const struct fs_content content = {line, sizeof(line) - 1, 0644};
	char number[24], path[64];
	struct err err = ERR_INIT;

	if (!sysfs_read(env, number, sizeof(number), "sys/block/%s/dev", device))
		return;
	(void)snprintf(path, sizeof(path), "run/udev/data/b%s", number);
	if (fs_replace(env->sys, env->run_fd, path, &content, &err) < 0)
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
