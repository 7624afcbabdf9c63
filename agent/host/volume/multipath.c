/* SPDX-License-Identifier: MIT */
#include "host/volume/multipath.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/module/module.h"
#include "host/probe/probe.h"
#include "host/sysfs.h"
#include "host/volume/dm.h"
#include "host/volume/volume.h"
#include "model/storage.h"

/* Appends a line as bindings has it for each "multipath { wwid WWID alias NAME }". */
static void add_aliases(int fd, const char *path, struct buf *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char wwid[80] = "", alias[80] = "";

	IGNORE_RESULT(fs_read(fd, path, FS_TEXT_MAX, &text, NULL));
	for (char *rest = text.bytes, *line; rest && (line = strsep(&rest, "\n"));) {
		line[strcspn(line, "#!")] = '\0';
		if (sscanf(line, " wwid%*[ \t\"]%79[^ \t\"}]", wwid) != 1)
			(void)sscanf(line, " alias%*[ \t\"]%79[^ \t\"}]", alias);
		if (!strchr(line, '}'))
			continue;
		if (wwid[0] && alias[0])
			buf_printf(ret, "\n%s %s\n", alias, wwid);
		wwid[0] = alias[0] = '\0';
	}
}

void multipath_ask(int fd, struct buf *ret)
{
	struct buf names CLEANUP(buf_done) = BUF_INIT;
	struct strlist more CLEANUP(strlist_done) = STRLIST_INIT;

	if (!probe_unit_enabled(fd, "multipathd.service") ||
		fs_read(fd, "etc/multipath/wwids", FS_TEXT_MAX, ret, NULL) < 0)
		return;
	if (!strchr(buf_text(ret), '/')) {
		buf_done(ret); /* multipathd runs, and has no disk */
		return;
	}
	/* The first name of a disk counts here, the last file for multipathd. */
	IGNORE_RESULT(fs_glob(fd, "etc/multipath/conf.d/*.conf", &more));
	for (size_t i = more.count; i > 0 && ret->len < FS_TEXT_MAX; i--)
		add_aliases(fd, more.items[i - 1], ret);
	add_aliases(fd, "etc/multipath.conf", ret);
	if (fs_read(fd, "etc/multipath/bindings", FS_TEXT_MAX, &names, NULL) == 0)
		IGNORE_RESULT(buf_printf(ret, "\n%s", buf_text(&names)));
}

/* The name by which the OS has the disk, whose id is as scsi_id writes it: wwids
 * has "/WWID/", bindings perhaps "mpatha WWID". False when the OS does not map it. */
static bool find_name(const struct env *env, const char *wwid, char name[80])
{
	const char *text = buf_text(&env->multipath), *at, *end;
	char key[96];

	(void)snprintf(key, sizeof(key), "/%s/", wwid);
	if (!strstr(text, key))
		return false;
	(void)snprintf(key, sizeof(key), " %s\n", wwid);
	for (at = end = strstr(text, key); at && at > text && at[-1] != '\n';)
		at--;
	(void)snprintf(name, 80, "%.*s", at ? (int)(end - at) : 79, at ? at : wwid);
	return true;
}

/* Lists all paths to the disk as the table of a map. Errors: -ENOMEM. */
static int list_paths(const struct facts *facts, const struct fact_disk *disk,
	struct env *env, struct buf *ret)
{
	struct buf paths CLEANUP(buf_done) = BUF_INIT;
	unsigned int count = 0;
	char number[24];

	for (size_t i = 0; i < facts->disk_count; i++) {
		const struct fact_disk *other = &facts->disks[i];

		if ((other == disk || storage_is_same_disk(disk, other)) &&
			dm_number(env, other->path, number))
			count += buf_printf(&paths, " %s 1", number) == 0;
	}
	return buf_printf(ret, "0 %llu multipath 0 0 1 1 service-time 0 %u 1%s",
		(unsigned long long)disk->size_bytes / 512, count, buf_text(&paths));
}

/* Makes the map of the disk and, as kpartx does, a map NAME-partN of each partition. */
static int map_disk(struct env *env, const struct facts *facts,
	const struct fact_disk *disk, const char *wwid, const char *map, struct err *err)
{
	struct buf table CLEANUP(buf_done) = BUF_INIT;
	char name[100], uuid[120], path[100], number[24];
	struct dm_device device = {.name = name, .uuid = uuid};

	TRY(OOM_IF(list_paths(facts, disk, env, &table) < 0, err));
	TRY(module_load(env, "dm-multipath", err));
	TRY(module_load(env, "dm-service-time", err));
	(void)str_copy(name, sizeof(name), map);
	(void)snprintf(uuid, sizeof(uuid), "mpath-%s", wwid);
	(void)snprintf(path, sizeof(path), "/dev/mapper/%s", map);
	device.table = buf_text(&table);
	int rc = dm_create(env, &device, err);

	for (size_t i = 0; rc > 0 && i < disk->partition_count; i++) {
		const struct fact_partition *part = &disk->partitions[i];

		if (!part->number || !dm_number(env, path, number))
			continue;
		buf_done(&table);
		(void)snprintf(name, sizeof(name), "%s-part%u", map, part->number);
		(void)snprintf(uuid, sizeof(uuid), "part%u-mpath-%s", part->number, wwid);
		buf_printf(&table, "0 %llu linear %s %llu",
			(unsigned long long)part->size_bytes / 512, number,
			(unsigned long long)sysfs_number(env, "sys/class/block/%s/start",
				strrchr(part->path, '/') + 1));
		device.table = buf_text(&table);
		rc = dm_create(env, &device, err);
	}
	return rc;
}

static bool is_mapped(const struct facts *facts, const char *wwid)
{
	char id[120];

	(void)snprintf(id, sizeof(id), "dm-uuid-mpath-%s", wwid);
	for (size_t i = 0; i < facts->disk_count; i++)
		if (strcmp(facts->disks[i].id, id) == 0)
			return true;
	return false;
}

/* scsi_id writes the number of a name's type before it (SPC-4 7.8.6.1). */
static bool spell_wwid(const struct fact_disk *disk, char ret[80])
{
	if (str_has_prefix(disk->wwn, "0x"))
		return snprintf(ret, 80, "3%s", disk->wwn + 2) > 0;
	return str_has_prefix(disk->wwn, "eui.") &&
	       snprintf(ret, 80, "2%s", disk->wwn + 4) > 0;
}

/* The kernel makes no map with a path that it has taken offline. */
static bool is_up(const struct env *env, const struct fact_disk *disk)
{
	char state[32];

	return !sysfs_read(env, state, sizeof(state), "sys/block/%s/device/state",
		       strrchr(disk->path, '/') + 1) ||
	       !str_has_suffix(state, "offline");
}

bool multipath_assemble(struct env *env, struct facts *facts)
{
	struct err err = ERR_INIT;
	char wwid[80], map[80];
	bool any = false;
	int rc = 0;

	for (size_t i = 0; env->multipath.len && i < facts->disk_count && rc >= 0; i++) {
		const struct fact_disk *disk = &facts->disks[i];

		/* Also one whose other paths are down: the OS maps it, too. */
		if (!spell_wwid(disk, wwid) || disk->id[0] || !disk->partition_count ||
			strcmp(disk->partitions->type, "mpath_member") == 0)
			continue;
		if (is_mapped(facts, wwid) || !find_name(env, wwid, map) ||
			!is_up(env, disk))
			continue;
		/* Once, as it would take the maps of other disks away, too. */
		if (!any)
			volume_release(env); /* what was mapped on one path */
		any = true;
		rc = map_disk(env, facts, disk, wwid, map, &err);
	}
	if (rc < 0) {
		log_event(LOG_LEVEL_WARN, "disks", "multipath",
			"%s, going on with one path", err.text);
		buf_done(&env->multipath);
		IGNORE_RESULT(buf_printf(&env->multipath, "-")); /* not again */
		volume_release(env);
	}
	return any; /* facts have what was released */
}
