/* SPDX-License-Identifier: MIT */
#include "host/volume/md.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/major.h> /* before md_u.h */
#include <linux/openat2.h>
#include <sys/ioctl.h>

#include <linux/raid/md_u.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/module/module.h"
#include "host/sysfs.h"
#include "host/volume/volume.h"
#include "model/raid.h"
#include "model/disk/slots.h"
#include "model/storage.h"

#define PARAMETERS "sys/module/md_mod/parameters/"

static int set_parameter(
	struct env *env, const char *path, const char *value, struct err *err)
{
	struct open_how how = {.flags = O_WRONLY | O_CLOEXEC};
	int fd CLEANUP(fd_close) = env->sys->open_write(env->run_fd, path, &how);

	return fd < 0 || env->sys->write(fd, value, strlen(value)) < 0
		       ? err_errno(err, errno, "write '%s' to '/%s'", value, path)
		       : 0;
}

/* The N of /dev/mdN, as mdadm chooses it: that of a name like "host:0", else the highest free
 * one from 127 on. */
static unsigned int choose_number(const struct env *env, const char *name)
{
	const char *own = strchr(name, ':');
	unsigned int next = 127;
	uint64_t number;

	if (str_to_u64(own ? own + 1 : name, 511, &number) &&
		!sysfs_number(env, "sys/block/md%u/size", (unsigned int)number))
		return (unsigned int)number;
	while (next && sysfs_number(env, "sys/block/md%u/size", next))
		next--;
	return next;
}

/* Hands over the members that start names, and starts the array. */
static int run_array(struct env *env, int fd, const struct raid_member *members,
	const struct raid_start *start, struct err *err)
{
	/* Without a number of disks: the superblocks say all else. */
	mdu_array_info_t info = {.major_version = (int)members->major,
		.minor_version = (int)members->minor};

	if (env->sys->ioctl(fd, SET_ARRAY_INFO, &info) < 0)
		return err_errno(err, errno, "set its version");
	for (size_t i = 0; i < RAID_MEMBERS_MAX; i++) {
		mdu_disk_info_t disk = {0};
		struct stat st;

		if (!(start->use >> i & 1))
			continue;
		if (fs_stat(env->run_fd, members[i].part->path, true, &st) == 0) {
			disk.major = (int)major(st.st_rdev);
			disk.minor = (int)minor(st.st_rdev);
		}
		if (env->sys->ioctl(fd, ADD_NEW_DISK, &disk) < 0)
			return err_errno(err, errno, "add '%s'%s", members[i].part->path,
				errno == EINVAL
					? " (if it was made shorter, give it its old size back)"
					: "");
	}
	if (env->sys->ioctl(fd, RUN_ARRAY, NULL) == 0)
		return 0;
	/* raid5.c, raid5_run(): "cannot start dirty degraded array" */
	if (errno == EIO && start->warning[0] && members->level >= 4 &&
		members->level <= 6)
		return err_set(err, E_ROOT,
			"it lacks a disk and was not stopped cleanly, so that data may be wrong: `mdadm --assemble --force` in a rescue system accepts that");
	return err_errno(err, errno, "the kernel does not start it");
}

static int start_array(struct env *env, const struct raid_member *members,
	const struct raid_start *start, struct err *err)
{
	char name[32], path[40];
	int rc;

	TRY(module_load(env, "md-mod", err));
	(void)snprintf(name, sizeof(name), "md-level-%d", members->level);
	if (module_load(env, name, NULL) < 0)
		return err_set(err, E_UNSUPPORTED,
			"this image has no driver for its level, %d: add it with `make initramfs ADD=%s`",
			members->level, members->level < 0 ? "linear" : "raid456");
	(void)snprintf(name, sizeof(name), "md%u", choose_number(env, members->name));
	(void)snprintf(path, sizeof(path), "dev/%s", name);
	TRY(set_parameter(env, PARAMETERS "new_array", name, err));
	TRY(set_parameter(env, PARAMETERS "start_ro", "1", err));
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, path, O_RDWR);

	rc = run_array(env, fd, members, start, err);
	if (rc < 0)
		(void)env->sys->ioctl(fd, (unsigned long)STOP_ARRAY, NULL);
	IGNORE_RESULT(set_parameter(env, PARAMETERS "start_ro", "0", NULL));
	/* The kernel looks for partitions when the array is opened next. */
	int again UNUSED CLEANUP(fd_close) = fs_open(env->run_fd, path, O_RDONLY);
	return rc;
}

/* Reads the superblock that counts. Returns 1, 2 when it has passed over a remnant, 0 when there is none. */
static int read_super(int fd, uint64_t size_bytes, struct raid_member *ret)
{
	char super[RAID_SUPER_SIZE], first[RAID_SUPER_SIZE];
	uint64_t first_offset = 0;
	int found = 0;

	for (unsigned int i = 0; i < 4; i++) {
		struct raid_member here = {.part = ret->part};
		uint64_t offset = raid_place(i, size_bytes);

		if (pread(fd, super, sizeof(super), (off_t)offset) != sizeof(super) ||
			!raid_read(super, offset, &here) ||
			(found && (i < 2 || !first_offset ||
					  !raid_is_remnant(first, first_offset, super))))
			continue;
		memcpy(first, super, sizeof(first));
		first_offset = i < 2 ? offset : 0;
		*ret = here;
		found++;
	}
	return found;
}

bool md_has_remnant(int fd, uint64_t size_bytes)
{
	struct raid_member member = {.part = NULL};

	return read_super(fd, size_bytes, &member) > 1;
}

uint64_t md_data_at(int fd, uint64_t size_bytes)
{
	struct raid_member member = {.part = NULL};

	return read_super(fd, size_bytes, &member) ? member.data_at : 0;
}

static bool read_member(struct env *env, struct raid_member *ret)
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, ret->part->path, O_RDONLY);

	return read_super(fd, ret->part->size_bytes, ret) > 0;
}

/* Reads the members of the array with this uuid, a disk with two paths once. */
static size_t find_members(struct env *env, struct facts *facts, const char *uuid,
	struct raid_member members[RAID_MEMBERS_MAX])
{
	size_t count = 0;
	struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts) {
		if (strcmp(part->uuid, uuid) != 0 ||
			!storage_may_assemble(facts, part, "linux_raid_member") ||
			storage_is_repeated(facts, part))
			continue;
		if (count == RAID_MEMBERS_MAX)
			return 0;
		members[count].part = part;
		count += read_member(env, &members[count]);
	}
	return count;
}

/* A member that came late may speak against an array that runs without it. Stops that, unless the OS
 * is mounted, so that the next round judges all members. True when volumes have gone. */
static bool take_back(struct env *env, const struct raid_member *members, size_t count,
	uint64_t running)
{
	struct raid_start start;

	if (env->target_fd >= 0 || (size_t)__builtin_popcountll(running) == count ||
		(raid_judge(members, count, RAID_LACK_ANY, &start, NULL) == 0 &&
			!(running & ~start.use)))
		return false;
	volume_release(env);
	return true;
}

/* Starts an array, or says in its members why not. */
static bool try_array(struct env *env, const struct raid_member *members, size_t count,
	enum raid_lack lack)
{
	struct raid_start start;
	struct err err = ERR_INIT;
	/* The mirror of the node OS starts with either half, once the other has had time to appear. */
	const bool is_own = lack != RAID_LACK_NOTHING &&
			    str_has_prefix(members->name, SLOTS_ARRAY_PREFIX);
	bool started = raid_judge(members, count, is_own ? RAID_LACK_ANY : lack, &start,
			       &err) == 0 &&
		       start_array(env, members, &start, &err) == 0;

	if (started && start.warning[0])
		log_event(LOG_LEVEL_WARN, "root", "warn", "md array '%s': %s",
			members->name, start.warning);
	for (size_t i = 0; i < count; i++) {
		members[i].part->refused = err.code == -E_ROOT;
		(void)snprintf(members[i].part->why, sizeof(members[i].part->why),
			"array '%s': %s", members->name, started ? "runs" : err.text);
	}
	return started;
}

/* A bit for each member that is in a running array. */
static uint64_t find_running(const struct raid_member *members, size_t count)
{
	uint64_t running = 0;

	for (size_t i = 0; i < count; i++)
		running |= (uint64_t) !!members[i].part->holder[0] << i;
	return running;
}

bool md_assemble(struct env *env, struct facts *facts)
{
	struct raid_member *members = calloc(RAID_MEMBERS_MAX, sizeof(*members));
	bool changed = false;
	const struct fact_partition *part;

	if (!members)
		return false;
	FOR_EACH_PARTITION (part, facts) {
		uint64_t running;
		size_t count = 0;

		if (strcmp(part->type, "linux_raid_member") == 0 && !part->why[0])
			count = find_members(env, facts, part->uuid, members);
		running = find_running(members, count);
		changed |=
			running ? take_back(env, members, count, running)
				: count && try_array(env, members, count, env->raid_lack);
	}
	free(members);
	return changed;
}

bool md_start_degraded(struct env *env, struct facts *facts, const struct strlist *uuids)
{
	struct raid_member *members = calloc(RAID_MEMBERS_MAX, sizeof(*members));
	bool started = false;

	for (size_t i = 0; members && !started && i < uuids->count; i++) {
		const size_t count = find_members(env, facts, uuids->items[i], members);

		started = count && !find_running(members, count) &&
			  try_array(env, members, count, RAID_LACK_ANY);
	}
	free(members);
	return started;
}

void md_name_arrays(struct facts *facts)
{
	const struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts) {
		const char *uuid = part->uuid, *name = strchr(part->label, ':');
		struct fact_disk *array = facts->disks;

		while (array < facts->disks + facts->disk_count &&
			strcmp(array->path, part->holder) != 0)
			array++;
		if (strcmp(part->type, "linux_raid_member") != 0 ||
			array == facts->disks + facts->disk_count || strlen(uuid) != 36)
			continue;
		/* mdadm spells it with colons, libblkid with hyphens. */
		(void)snprintf(array->id, sizeof(array->id),
			"md-uuid-%.8s:%.4s%.4s:%.4s%.4s:%s", uuid, uuid + 9, uuid + 14,
			uuid + 19, uuid + 24, uuid + 28);
		(void)snprintf(array->name, sizeof(array->name), "md/%s",
			name ? name + 1 : part->label);
	}
}
