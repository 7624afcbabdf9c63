/* SPDX-License-Identifier: MIT */
/* Logical volumes: reads the metadata of all physical ones, and maps by the newest copy. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/volume/dm.h"
#include "host/volume/lvm.h"
#include "model/lvm.h"
#include "model/storage.h"

/* Of one group: a hostile disk may not hold the boot for minutes. */
#define VOLUMES_MAX 1000U

/* The physical volumes that are here. */
struct copies {
	struct lvm_copy *items;
	size_t count;
};

static void copies_done(struct copies *copies)
{
	for (size_t i = 0; i < copies->count; i++)
		lvm_copy_done(&copies->items[i]);
	free(copies->items);
}

static bool read_at(int fd, uint64_t offset, void *ret, size_t size)
{
	return pread(fd, ret, size, (off_t)offset) == (ssize_t)size;
}

/* Reads the text of the metadata area at an offset; NULL: there is none. */
static char *read_text(int fd, uint64_t area)
{
	unsigned char header[LVM_SECTOR];
	struct lvm_place text;
	size_t first;
	char *bytes;

	if (!read_at(fd, area, header, sizeof(header)) || !lvm_find_text(header, &text) ||
		text.size > FS_TEXT_MAX || !(bytes = calloc(1, text.size + 1)))
		return NULL;
	first = text.size < text.area_size - text.offset ? text.size
							 : text.area_size - text.offset;
	if (read_at(fd, area + text.offset, bytes, first) &&
		read_at(fd, area + LVM_SECTOR, bytes + first, text.size - first) &&
		lvm_checksum(bytes, text.size) == text.checksum)
		return bytes;
	free(bytes);
	return NULL;
}

static int add_member(struct env *env, const struct facts *facts,
	struct fact_partition *member, struct copies *ret)
{
	unsigned char front[LVM_LABEL_BYTES];
	uint64_t areas[2] = {0, 0};
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, member->path, O_RDONLY);
	struct lvm_copy copy = {.member = member};

	if (fd < 0 || !dm_number(env, member->path, copy.number))
		return 0;
	for (size_t i = 0; i < ret->count; i++) {
		struct lvm_copy *other = &ret->items[i];

		if (strcmp(other->member->uuid, member->uuid) != 0)
			continue;
		if (storage_is_same(facts, other->member, member))
			return 0; /* by another path */
		/* Which of the two was written last, nobody can tell. */
		(void)snprintf(member->why, sizeof(member->why),
			"%s and %s are copies of one device: disconnect the wrong one",
			other->member->path, member->path);
		(void)str_copy(other->member->why, sizeof(member->why), member->why);
		other->number[0] = other->name[0] = '\0';
		return 0;
	}
	if (read_at(fd, 0, front, sizeof(front)))
		lvm_find_areas(front, areas);
	for (size_t i = 0; i < ARRAY_LEN(areas) && areas[i] && !copy.text; i++)
		copy.text = read_text(fd, areas[i]);
	if (copy.text)
		lvm_parse(&copy);
	if (array_append(&ret->items, &ret->count, &copy, sizeof(copy)) == 0)
		return 0;
	lvm_copy_done(&copy);
	return -ENOMEM;
}

static bool is_same_group(const struct lvm_copy *a, const struct lvm_copy *b)
{
	return a->name[0] && b->name[0] && strcmp(a->id, b->id) == 0;
}

/* Any disk may claim to have the newest copy of a group. It may add to that what it likes, but
 * not change where a volume lies that another disk has. */
static int check_others(
	const struct lvm_copy *newest, const struct lvm_volume *volume, struct err *err)
{
	for (const struct lvm_copy *copy = newest->all;
		copy < newest->all + newest->all_count; copy++)
		if (is_same_group(copy, newest) &&
			strcmp(copy->text, newest->text) != 0 &&
			!lvm_has_volume(copy, volume))
			return err_set(err, E_ROOT,
				"the disks disagree about it; `vgck --updatemetadata %s` in its OS repairs that",
				newest->name);
	return 0;
}

/* Says of all members of a group why a volume was left alone: "vg0/a, vg0/b: reason; ...". A
 * reason that begins with the group needs no name. */
static void refuse(const struct lvm_copy *group, const char *name, const char *reason)
{
	for (const struct lvm_copy *copy = group->all;
		copy < group->all + group->all_count; copy++) {
		struct fact_partition *member = copy->member;
		size_t end = strlen(member->why);
		char *same = end > 2 ? strstr(member->why + 2, reason) : NULL;
		size_t len = same ? (size_t)(same - member->why) - 2 : end;
		char rest[sizeof(member->why)];

		if (!is_same_group(copy, group))
			continue;
		(void)str_copy(rest, sizeof(rest), member->why + len);
		(void)snprintf(member->why + len, sizeof(member->why) - len, "%s%s%s%s",
			same  ? ", "
			: len ? "; "
			      : "",
			name,
			same      ? rest
			: name[0] ? ": "
				  : "",
			same ? "" : reason);
	}
}

/* Keeps the OS's own initramfs from starting half a mirror (steps/behind.c). */
static void refuse_mirror(const struct lvm_copy *group)
{
	char text[300];

	(void)snprintf(text, sizeof(text),
		"VG '%s' has a mirror, and a disk is missing that may have newer data: connect it, or set `os.degraded: allow` in the role",
		group->name);
	refuse(group, "", text);
	for (size_t i = 0; i < group->all_count; i++)
		group->all[i].member->refused |= is_same_group(&group->all[i], group);
}

/* Maps the volumes of one group, and adds their ids to good. Returns how many came. */
static size_t map_group(
	struct env *env, const struct lvm_copy *group, struct strlist *good)
{
	struct lvm_volume volume;
	size_t at = 0, count = 0;
	int rc;

	for (size_t i = 0; i < VOLUMES_MAX; i++) {
		struct err err = ERR_INIT;

		rc = lvm_next_volume(group, &at, &volume, &err);
		if (rc == 0)
			break;
		if (rc > 0)
			rc = check_others(group, &volume, &err);
		if (rc == 0)
			rc = dm_create(env,
				&(struct dm_device){volume.map, volume.uuid,
					buf_text(&volume.table), volume.read_only},
				&err);
		if (rc < 0)
			refuse(group, volume.name, err.text);
		else
			strlist_printf(good, "dm-uuid-%s", volume.uuid);
		count += rc > 0;
		buf_done(&volume.table);
	}
	if (count)
		log_event(LOG_LEVEL_INFO, "disks", "lvm", "%zu LV(s) of '%s'", count,
			group->name);
	return count;
}

/* Maps the group of a copy, unless another copy is newer. */
static size_t try_group(
	struct env *env, const struct lvm_copy *copy, struct strlist *good)
{
	struct err err = ERR_INIT;

	for (const struct lvm_copy *other = copy->all;
		other < copy->all + copy->all_count; other++) {
		if (is_same_group(other, copy) &&
			(other->seqno > copy->seqno ||
				(other->seqno == copy->seqno && other < copy)))
			return 0;
		if (other->name[0] && !is_same_group(other, copy) &&
			strcmp(other->name, copy->name) == 0)
			IGNORE_RESULT(err_set(&err, E_ROOT,
				"another VG is called '%s', too (%s); `vgrename` gives it a name of its own",
				copy->name, other->member->path));
	}
	if (err.code || lvm_check_group(copy, &err) < 0) {
		refuse(copy, "", err.text);
		return 0;
	}
	if (env->raid_lack != RAID_LACK_ANY && lvm_may_be_stale(copy))
		refuse_mirror(copy);
	return map_group(env, copy, good);
}

/* A disk that came late may speak against what was mapped before it. Returns how many volumes
 * went; those that are mounted stay. */
static size_t take_back(
	struct env *env, const struct facts *facts, const struct strlist *good)
{
	size_t count = 0;

	for (size_t d = 0; d < facts->disk_count; d++) {
		const struct fact_disk *disk = &facts->disks[d];

		count += storage_is_lv(disk) && !strlist_has(good, disk->id) &&
			 dm_remove(env, strrchr(disk->path, '/') + 1, NULL) == 0;
	}
	return count;
}

/* By the newest text that has the member's ID: a member need not have a text of its own. */
static void name_group(const struct copies *copies, struct fact_partition *member)
{
	const struct lvm_copy *newest = NULL;

	for (const struct lvm_copy *copy = copies->items;
		copy < copies->items + copies->count; copy++)
		if (copy->name[0] && (!newest || copy->seqno > newest->seqno) &&
			strstr(copy->text, member->uuid))
			newest = copy;
	if (newest)
		lvm_describe(newest, member->group, sizeof(member->group));
}

bool lvm_assemble(struct env *env, struct facts *facts)
{
	struct copies copies CLEANUP(copies_done) = {.count = 0};
	struct strlist good CLEANUP(strlist_done) = STRLIST_INIT;
	size_t count = 0;
	struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts)
		if (storage_may_assemble(facts, part, "LVM2_member") &&
			add_member(env, facts, part, &copies) < 0)
			return false;
	for (size_t i = 0; i < copies.count; i++) {
		copies.items[i].all = copies.items;
		copies.items[i].all_count = copies.count;
	}
	for (size_t i = 0; i < copies.count; i++)
		name_group(&copies, copies.items[i].member);
	for (size_t i = 0; i < copies.count; i++)
		if (copies.items[i].name[0])
			count += try_group(env, &copies.items[i], &good);
	return count + take_back(env, facts, &good) > 0;
}
