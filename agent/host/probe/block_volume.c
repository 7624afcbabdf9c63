/* SPDX-License-Identifier: MIT */
#include "host/probe/block_volume.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "host/probe/block_id.h"
#include "host/sysfs.h"

/* "LVM-" and the ids of VG and LV; a hidden part of an LV has a suffix (lvm2, build_dm_uuid()). */
#define LV_UUID_LEN (4 + 32 + 32)

static bool read_uuid(struct env *env, const char *name, char *uuid, size_t size)
{
	return sysfs_read(env, uuid, size, "sys/block/%s/dm/uuid", name);
}

unsigned int block_map_number(struct env *env, const char *name)
{
	unsigned int number = 0;
	char uuid[160];

	return read_uuid(env, name, uuid, sizeof(uuid)) &&
			       sscanf(uuid, "part%u-", &number) == 1
		       ? number
		       : 0;
}

bool block_is_volume(struct env *env, const char *name)
{
	char uuid[160];

	if (str_has_prefix(name, "md"))
		return true;
	return read_uuid(env, name, uuid, sizeof(uuid)) &&
	       !sysfs_number(env, "sys/block/%s/dm/suspended", name) &&
	       !block_map_number(env, name) &&
	       (!str_has_prefix(uuid, "LVM-") || strlen(uuid) == LV_UUID_LEN);
}

void block_path(struct env *env, const char *name, char *path, size_t size)
{
	char map[128];

	if (sysfs_read(env, map, sizeof(map), "sys/block/%s/dm/name", name)) {
		(void)snprintf(path, size, "/dev/mapper/%s", map);
		return;
	}
	/* Names in sysfs have '!' where the device node's have '/' (cciss!c0d0). */
	(void)snprintf(path, size, "/dev/%s", name);
	str_replace_char(path, '!', '/');
}

/* "vg-a/root" of "vg--a-root": a hyphen of a name is doubled. */
static void name_lv(const char *map, char *ret, size_t size)
{
	size_t len = 0;

	for (; *map && len + 1 < size; map++) {
		ret[len++] = *map == '-' && map[1] != '-' ? '/' : *map;
		map += *map == '-' && map[1] == '-';
	}
	ret[len] = '\0';
}

void block_identify_volume(struct env *env, const char *name, struct fact_disk *disk)
{
	struct strlist members CLEANUP(strlist_done) = STRLIST_INIT;
	char uuid[160], folder[80];

	(void)snprintf(folder, sizeof(folder), "sys/block/%s/slaves", name);
	IGNORE_RESULT(fs_list(env->run_fd, folder, &members));
	for (size_t i = 0; i < members.count; i++) /* disks, or partitions of such */
		disk->removable |=
			sysfs_number(env, "%s/%s/removable", folder, members.items[i]) ||
			sysfs_number(env, "%s/%s/../removable", folder, members.items[i]);
	if (!read_uuid(env, name, uuid, sizeof(uuid)))
		return;
	(void)snprintf(disk->id, sizeof(disk->id), "dm-uuid-%s", uuid);
	if (str_has_prefix(uuid, "LVM-"))
		name_lv(strrchr(disk->path, '/') + 1, disk->name, sizeof(disk->name));
	if (str_has_prefix(uuid, "mpath-") && members.count)
		block_identify(env, members.items[0], disk);
}

void block_find_holder(struct env *env, const char *folder, struct fact_partition *part)
{
	struct strlist holders CLEANUP(strlist_done) = STRLIST_INIT;
	char uuid[160];

	if (fs_list(env->run_fd, PATH("sys/block/%s/holders", folder), &holders) < 0 ||
		!holders.count || block_map_number(env, holders.items[0]))
		return;
	block_path(env, holders.items[0], part->holder, sizeof(part->holder));
	if (read_uuid(env, holders.items[0], uuid, sizeof(uuid)) &&
		str_has_prefix(uuid, "mpath-"))
		(void)str_copy(part->type, sizeof(part->type), "mpath_member");
}
