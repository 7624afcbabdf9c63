/* SPDX-License-Identifier: MIT */
#include "model/raid.h"

#include <endian.h>
#include <linux/types.h> /* before md_p.h */

#include <linux/raid/md_p.h>
#include <stdio.h>
#include <string.h>

#include "base/str.h"

uint64_t raid_place(unsigned int place, uint64_t size_bytes)
{
	/* mdadm super1.c, load_super1(); md_p.h, MD_NEW_SIZE_SECTORS. */
	const uint64_t places[] = {(size_bytes & ~65535ULL) - 65536,
		(size_bytes & ~4095ULL) - 8192, 0, 4096};

	return size_bytes < 2 * 65536 ? UINT64_MAX : places[place];
}

static void read_0_90(const mdp_super_t *super, struct raid_member *ret)
{
	ret->minor = 90;
	ret->number = super->this_disk.number;
	(void)snprintf(ret->device, sizeof(ret->device), "%u", ret->number);
	(void)snprintf(ret->name, sizeof(ret->name), "%u", super->md_minor);
	ret->level = (int)super->level;
	ret->layout = super->layout;
	ret->disks = super->raid_disks;
	ret->features = super->minor_version > 90 ? MD_FEATURE_RESHAPE_ACTIVE : 0;
	ret->events = (uint64_t)super->events_hi << 32 | super->events_lo;
	for (unsigned int i = 0; i < MD_SB_DISKS; i++)
		if (super->disks[i].state & 1U << MD_DISK_SYNC)
			ret->roles[i] = (uint16_t)super->disks[i].raid_disk;
}

static void read_1(const struct mdp_superblock_1 *super, struct raid_member *ret)
{
	unsigned int count = le32toh(super->max_dev);

	ret->major = 1;
	ret->number = le32toh(super->dev_number);
	memcpy(ret->device, super->device_uuid, sizeof(super->device_uuid));
	memcpy(ret->name, super->set_name, sizeof(super->set_name));
	ret->level = (int)le32toh(super->level);
	ret->layout = le32toh(super->layout);
	ret->disks = le32toh(super->raid_disks);
	ret->features = le32toh(super->feature_map);
	ret->events = le64toh(super->events);
	ret->data_at = le64toh(super->data_offset) * 512;
	for (unsigned int i = 0; i < count && i < RAID_NUMBERS_MAX; i++)
		ret->roles[i] = le16toh(super->dev_roles[i]);
}

bool raid_read(const void *bytes, uint64_t offset, struct raid_member *ret)
{
	union {
		mdp_super_t old;
		struct mdp_superblock_1 new;
	} super;
	struct fact_partition *part = ret->part;

	_Static_assert(sizeof(super) == RAID_SUPER_SIZE, "md_p.h");
	memcpy(&super, bytes, sizeof(super));
	memset(ret, 0, sizeof(*ret));
	memset(ret->roles, 0xff, sizeof(ret->roles));
	ret->part = part;
	if (le32toh(super.new.magic) != MD_SB_MAGIC)
		return false;
	if (super.old.major_version == 0) {
		read_0_90(&super.old, ret);
		return true;
	}
	read_1(&super.new, ret);
	ret->minor = offset == 4096 ? 2 : offset == 0;
	return le32toh(super.new.major_version) == 1 &&
	       le64toh(super.new.super_offset) == offset / 512;
}

bool raid_is_remnant(const void *end, uint64_t end_offset, const void *front)
{
	const uint64_t seconds = (1ULL << 40) - 1;
	struct mdp_superblock_1 inner, outer;
	mdp_super_t old;

	memcpy(&inner, front, sizeof(inner));
	memcpy(&outer, end, sizeof(outer));
	memcpy(&old, end, sizeof(old));
	return le64toh(inner.data_offset) + le64toh(inner.data_size) > end_offset / 512 &&
	       (le64toh(inner.ctime) & seconds) >=
		       (old.major_version ? le64toh(outer.ctime) & seconds : old.ctime);
}

/* The bit of the place that member says the device with this number has; 0: none. */
static uint64_t place_of(const struct raid_member *member, unsigned int number)
{
	unsigned int role =
		number < RAID_NUMBERS_MAX ? member->roles[number] : MD_DISK_ROLE_SPARE;

	return role < RAID_MEMBERS_MAX ? 1ULL << role : 0;
}

/* True when so many disks may have all data of the array. */
static bool is_enough(const struct raid_member *array, uint64_t places)
{
	unsigned int count = (unsigned int)__builtin_popcountll(places);
	/* near, and far behind it */
	unsigned int copies = (array->layout & 0xff) * (array->layout >> 8 & 0xff);

	if (array->level == 1 || array->level == 10)
		return count * (array->level == 1 ? array->disks : copies) >=
		       array->disks;
	return count + (array->level == 6 ? 2 : array->level == 4 || array->level == 5) >=
	       array->disks;
}

/* The kernel takes a member that missed the last change alone (md.c, super_1_validate()). */
static bool is_fresh(const struct raid_member *newest, const struct raid_member *member)
{
	return newest->events - member->events <= 1;
}

struct members {
	const struct raid_member *items;
	size_t count;
	const struct raid_member *newest;
};

/* Whom an array has left behind, his superblock names one who went on. When it names nobody, or
 * only others whom the array has left behind too, he went on himself. One who has dropped him
 * since does not count: all disks of a mirror may have been replaced, one after the other. */
static bool went_on_alone(const struct members *members, const struct raid_member *member)
{
	uint64_t others = 0;

	if (!place_of(member, member->number) ||
		place_of(members->newest, member->number))
		return false;
	for (unsigned int i = 0; i < RAID_NUMBERS_MAX; i++)
		others |= i == member->number ? 0 : place_of(member, i);
	for (size_t i = 0; i < members->count; i++) {
		const struct raid_member *other = &members->items[i];

		if (other->events > member->events && !place_of(other, member->number))
			continue;
		if (!place_of(members->newest, other->number) ||
			!is_fresh(members->newest, other))
			others &= ~place_of(member, other->number);
	}
	return !others;
}

static int check_members(const struct members *members, struct err *err)
{
	for (size_t i = 0; i < members->count; i++) {
		const struct raid_member *member = &members->items[i];

		for (const struct raid_member *other = members->items; other < member;
			other++)
			if (other->events == member->events &&
				memcmp(other->device, member->device,
					sizeof(member->device)) == 0)
				return err_set(err, E_ROOT,
					"%s and %s are copies of one disk: disconnect the wrong one",
					other->part->path, member->part->path);
		if (went_on_alone(members, member))
			return err_set(err, E_ROOT,
				"%s and %s " RAID_DIVERGED
				": take out the one whose data you do not want",
				members->newest->part->path, member->part->path);
	}
	return 0;
}

/* A spare may have counted on when the others were gone (md.c, super_1_load()). */
static bool is_newer(const struct raid_member *a, const struct raid_member *b)
{
	bool is_active = place_of(a, a->number);

	return is_active == !!place_of(b, b->number) ? a->events > b->events : is_active;
}

/* "device 1, 3 (of 0 to 3)", as `mdadm --examine` numbers them. */
static void name_places(
	const struct raid_member *array, uint64_t places, char *text, size_t size)
{
	char list[80] = "";

	for (unsigned int i = 0; i < array->disks; i++)
		if (places >> i & 1)
			str_add_item(list, sizeof(list), "%u", i);
	(void)snprintf(text, size, "device %s (of 0 to %u)", list, array->disks - 1);
}

int raid_judge(const struct raid_member *members, size_t count, enum raid_lack lack,
	struct raid_start *ret, struct err *err)
{
	struct members all = {members, count, members};
	uint64_t missing = 0, here = 0, complete = 0, incomplete;
	char lacks[128];

	memset(ret, 0, sizeof(*ret));
	for (size_t i = 1; i < count; i++)
		if (is_newer(&members[i], all.newest))
			all.newest = &members[i];
	if (!all.newest->disks || all.newest->disks > RAID_MEMBERS_MAX)
		return err_set(err, E_ROOT, "its superblock on %s makes no sense",
			all.newest->part->path);
	TRY(check_members(&all, err));
	for (unsigned int i = 0; i < RAID_NUMBERS_MAX; i++)
		missing |= place_of(all.newest, i);
	for (size_t i = 0; i < count; i++) {
		uint64_t place = place_of(all.newest, members[i].number);

		/* What has failed is no spare, though its own superblock calls it active. */
		if (!is_fresh(all.newest, &members[i]) ||
			(!place && place_of(&members[i], members[i].number)))
			continue;
		ret->use |= 1ULL << i;
		here |= place; /* not by an old disk, whose number another has now */
		if (!(members[i].features & MD_FEATURE_RECOVERY_OFFSET))
			complete |= place;
	}
	missing &= ~here;
	incomplete = (UINT64_MAX >> (RAID_MEMBERS_MAX - all.newest->disks)) & ~complete;
	name_places(all.newest, incomplete, lacks, sizeof(lacks));
	if (!is_enough(all.newest, complete))
		return err_set(err, E_ROOT,
			"%s is missing or has failed, and the others have not all data: connect it%s",
			lacks,
			(size_t)__builtin_popcountll(ret->use) == count
				? ""
				: "; `mdadm --assemble --force` in a rescue system takes back one that dropped out, at the cost of the last writes");
	if (missing && lack != RAID_LACK_ANY && is_enough(all.newest, missing))
		return err_set(err, E_ROOT,
			"%s is missing and may have newer data: connect it, or set `os.degraded: allow` in the role",
			lacks);
	if (missing && lack == RAID_LACK_NOTHING)
		return err_set(err, E_ROOT, "%s is missing: connect it", lacks);
	if (all.newest->features & MD_FEATURE_RESHAPE_ACTIVE)
		return err_set(err, E_UNSUPPORTED,
			"a reshape of it is not complete: start this machine without promenade until /proc/mdstat shows that it is");
	if (incomplete)
		(void)snprintf(ret->warning, sizeof(ret->warning),
			"%s is missing, has failed or is being rebuilt", lacks);
	return 0;
}
