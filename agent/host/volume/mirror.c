/* SPDX-License-Identifier: MIT */
#include "host/volume/mirror.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/major.h>
#include <linux/raid/md_p.h>
#include <linux/raid/md_u.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/le.h"
#include "base/random.h"
#include "host/probe/block.h"
#include "host/sysfs.h"
#include "model/raid.h"
#include "model/disk/slots.h"

/* With this many device numbers, the superblock is one sector. */
#define DEVICES 128U
#define SECTOR 512U

union superblock {
	struct mdp_superblock_1 fields;
	unsigned char bytes[RAID_SUPER_SIZE];
};

static uint64_t offset_of(const struct fact_partition *part)
{
	return raid_place(1, part->size_bytes);
}

static bool read_superblock(
	const struct env *env, const struct fact_partition *part, union superblock *ret)
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, part->path, O_RDONLY);

	/* md writes past the page cache. */
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	return pread(fd, ret, sizeof(*ret), (off_t)offset_of(part)) == sizeof(*ret) &&
	       le32toh(ret->fields.magic) == MD_SB_MAGIC;
}

/* Fills in what is specific to the member. The checksum is that of calc_sb_1_csum() in drivers/md/md.c. */
static int write_superblock(const struct env *env, const struct fact_partition *part,
	union superblock *super, bool is_active, struct err *err)
{
	struct mdp_superblock_1 *fields = &super->fields;
	unsigned char *roles = super->bytes + sizeof(*fields);
	uint64_t sum = 0;

	TRY(random_bytes(fields->device_uuid, sizeof(fields->device_uuid), err));
	fields->feature_map = fields->sb_csum = 0;
	fields->data_size = htole64((part->size_bytes - MIRROR_TAIL_BYTES) / SECTOR);
	fields->super_offset = htole64(offset_of(part) / SECTOR);
	fields->events = htole64(is_active ? 2 : 0);
	fields->resync_offset = UINT64_MAX;
	fields->max_dev = htole32(DEVICES);
	memset(roles, 0xff, DEVICES * sizeof(uint16_t));
	if (is_active)
		le_write(roles, 2, 0);
	for (size_t at = 0; at < SECTOR; at += 4)
		sum += le_read(super->bytes + at, 4);
	fields->sb_csum = htole32((uint32_t)(sum + (sum >> 32)));
	return block_write(env, part->path,
		BUF_VIEW((char *)super->bytes, sizeof(*super)), offset_of(part), err);
}

int mirror_create(
	const struct env *env, const struct fact_partition *part, struct err *err)
{
	static const char *const names[] = {"a", "b", "var"};
	union superblock super = {.bytes = {0}};
	struct mdp_superblock_1 *fields = &super.fields;

	TRY(random_bytes(fields->set_uuid, sizeof(fields->set_uuid), err));
	(void)snprintf(fields->set_name, sizeof(fields->set_name),
		SLOTS_ARRAY_PREFIX "%s", names[part->number - SLOT_A]);
	fields->magic = htole32(MD_SB_MAGIC);
	fields->major_version = fields->level = htole32(1);
	fields->ctime = fields->utime = htole64((uint64_t)time(NULL));
	fields->size = htole64((part->size_bytes - MIRROR_TAIL_BYTES) / SECTOR);
	fields->raid_disks = htole32(2);
	return write_superblock(env, part, &super, true, err);
}

static int control(const struct env *env, const char *array, unsigned long request,
	void *argument, struct err *err)
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, array, O_RDONLY);

	return fd < 0 || env->sys->ioctl(fd, request, argument) < 0
		       ? err_errno(err, fd < 0 ? -fd : errno, "change the array '%s'",
				 array)
		       : 0;
}

/*
 * The first device number from start on that has no role in the array. The superblock may still list a disk that is gone. The kernel
 * takes the roles from the newest superblock, so after a power failure a blank disk with that number would count as complete.
 */
static uint32_t find_unused_number(const union superblock *super, unsigned int start)
{
	const unsigned char *roles = super->bytes + sizeof(super->fields);
	uint32_t number = 0;

	for (unsigned int i = 0; i < DEVICES; i++) {
		number = (start + i) % DEVICES;
		if (number != le32toh(super->fields.dev_number) &&
			(number >= le32toh(super->fields.max_dev) ||
				le_read(roles + number * sizeof(uint16_t), 2) >=
					MD_DISK_ROLE_MAX))
			break;
	}
	return number;
}

int mirror_add(const struct env *env, const struct fact_partition *member,
	const struct fact_partition *spare, struct err *err)
{
	mdu_disk_info_t info = {.raid_disk = -1};
	union superblock super;
	struct stat status;
	uint8_t start = 0;

	if (!read_superblock(env, member, &super) ||
		fs_stat(env->run_fd, spare->path, true, &status) < 0)
		return err_errno(
			err, EIO, "read '%s' and '%s'", member->path, spare->path);
	if (spare->holder[0])
		TRY(control(env, spare->holder, (unsigned long)STOP_ARRAY, NULL, err));
	/* A random number, so that the disk which was replaced is not mistaken for this one if it returns. */
	TRY(random_bytes(&start, sizeof(start), err));
	super.fields.dev_number = htole32(find_unused_number(&super, start));
	TRY(write_superblock(env, spare, &super, false, err));
	info.major = (int)major(status.st_rdev);
	info.minor = (int)minor(status.st_rdev);
	return control(env, member->holder, ADD_NEW_DISK, &info, err);
}

bool mirror_ran_alone(const struct env *env, const struct fact_partition *part)
{
	struct raid_member member = {.part = NULL};
	union superblock super;
	unsigned int active = 0;

	if (!read_superblock(env, part, &super) ||
		!raid_read(&super, offset_of(part), &member))
		return false;
	for (unsigned int i = 0; i < RAID_NUMBERS_MAX; i++)
		active += member.roles[i] < member.disks;
	return active == 1 && member.number < RAID_NUMBERS_MAX &&
	       member.roles[member.number] < member.disks;
}

static bool has_state(
	const struct env *env, const struct fact_partition *part, const char *word)
{
	char state[128];

	return part && part->holder[0] &&
	       sysfs_read(env, state, sizeof(state), "sys/block/%s/md/dev-%s/state",
		       str_base_name(part->holder), str_base_name(part->path)) &&
	       strstr(state, word) && !strstr(state, "faulty");
}

bool mirror_is_in_sync(const struct env *env, const struct fact_partition *part)
{
	return has_state(env, part, "in_sync");
}

static enum mirror_health health_of(const struct env *env, const struct facts *facts,
	const struct fact_disk *disk, unsigned int number)
{
	unsigned int complete = 0, spare = 0;

	for (size_t i = 0; i < facts->disk_count; i++) {
		const struct fact_partition *part =
			slots_is_half(disk, &facts->disks[i])
				? slots_partition(&facts->disks[i], number)
				: NULL;

		/* In this order, so that a rebuild which ends in between is not missed. */
		if (has_state(env, part, "spare"))
			spare++;
		else
			complete += mirror_is_in_sync(env, part);
	}
	return complete >= 2       ? MIRROR_COMPLETE
	       : complete && spare ? MIRROR_REBUILDING
				   : MIRROR_DEGRADED;
}

enum mirror_health mirror_get_health(
	const struct env *env, const struct facts *facts, const struct fact_disk *disk)
{
	enum mirror_health worst = MIRROR_COMPLETE;

	for (unsigned int number = SLOT_A; number <= SLOT_VAR; number++) {
		const enum mirror_health health = health_of(env, facts, disk, number);

		worst = health > worst ? health : worst;
	}
	return worst;
}

void mirror_wake(
	const struct env *env, const struct facts *facts, const struct fact_disk *disk)
{
	for (unsigned int number = SLOT_A; number <= SLOT_VAR; number++) {
		const char *array = slots_device(facts, disk, number);

		/* This fails harmlessly on an array that is already writable. */
		if (array && health_of(env, facts, disk, number) == MIRROR_REBUILDING)
			IGNORE_RESULT(control(
				env, array, (unsigned long)RESTART_ARRAY_RW, NULL, NULL));
	}
}
