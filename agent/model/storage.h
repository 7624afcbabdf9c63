/* SPDX-License-Identifier: MIT */
/* What disks and partitions of facts are called, and which are only a part of something
 * larger (RAID, LVM, LUKS), so that they must be neither mounted nor written by themselves. */
#ifndef PROMENADE_MODEL_STORAGE_H
#define PROMENADE_MODEL_STORAGE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "model/facts.h"

struct storage_cursor {
	size_t disk, partition;
};

/* Returns the partition at the cursor, and advances the cursor. NULL after the last one. */
struct fact_partition *storage_next_partition(
	const struct facts *facts, struct storage_cursor *cursor) MUST_USE;

/* Points part at each partition of each disk, in order. It is one loop: `break` ends all of it. */
#define FOR_EACH_PARTITION(part, facts)                                                  \
	for (struct storage_cursor part##_cursor = {0, 0};                               \
		((part) = storage_next_partition(facts, &part##_cursor));)

/* "an LVM physical volume" for a libblkid TYPE that needs a driver or a key before it
 * shows file systems; NULL for any other. Static storage. */
const char *storage_member_name(const char *type) MUST_USE;

/* True for the libblkid TYPE of a file system that can be a root. */
bool storage_is_root_type(const char *type) MUST_USE;

/* True when id names the disk: its serial, its WWN in any spelling, or what udev calls it in
 * /dev/disk/by-id, without "-part1". */
bool storage_has_id(const struct fact_disk *disk, const char *id) MUST_USE;

/* True when path is the link to the partition of disk that udev makes in /dev/disk/by-id or
 * /dev/disk/by-path. */
bool storage_has_link(const struct fact_disk *disk,
	const struct fact_partition *partition, const char *path) MUST_USE;

/* True when name is one of the disk's links in /dev/disk/by-path. */
bool storage_has_by_path(const struct fact_disk *disk, const char *name) MUST_USE;

/* True for a logical volume. */
bool storage_is_lv(const struct fact_disk *disk) MUST_USE;

/* True for two paths to one disk. */
bool storage_is_same_disk(const struct fact_disk *a, const struct fact_disk *b) MUST_USE;

/* How many disks there are, without the volumes on them. */
size_t storage_count_disks(const struct facts *facts) MUST_USE;

/* True when a volume was left alone because its start may lose data. */
bool storage_has_refused(const struct facts *facts) MUST_USE;

/* The disk that the partition, one of facts, is on; NULL for one that is not. */
const struct fact_disk *storage_disk_of(
	const struct facts *facts, const struct fact_partition *partition) MUST_USE;

/* The member of a larger thing that the partition, one of facts, is or belongs to: itself, or
 * its disk as a whole. NULL when it stands alone. */
const struct fact_partition *storage_member_of(
	const struct facts *facts, const struct fact_partition *partition) MUST_USE;

/* Succeeds when the partition, which is one of facts, stands alone. Else it is a member
 * itself, or belongs to the array that its disk as a whole is a member of. Errors:
 * E_ROOT, with a text that follows "it is"; err may be NULL. */
int storage_check_alone(const struct facts *facts, const struct fact_partition *partition,
	struct err *err) MUST_USE;

/* True when a and b, two of facts, are one file system: on a disk that has two paths here,
 * or on several devices (btrfs). Copies are not. */
bool storage_is_same(const struct facts *facts, const struct fact_partition *a,
	const struct fact_partition *b) MUST_USE;

/* Another disk of facts that is the partition's, by another path; NULL: it has one path. */
const struct fact_disk *storage_other_path(
	const struct facts *facts, const struct fact_partition *partition) MUST_USE;

/* Another file system of facts with the partition's UUID, on a disk that was made from the same
 * image; NULL: there is none. A logical volume does not count: it is a virtual machine's. */
const struct fact_partition *storage_find_twin(
	const struct facts *facts, const struct fact_partition *partition) MUST_USE;

/* True when another file system has the partition's label or GPT name. */
bool storage_shares_label(
	const struct facts *facts, const struct fact_partition *partition) MUST_USE;

/* True when an earlier partition of facts is the same file system. */
bool storage_is_repeated(
	const struct facts *facts, const struct fact_partition *partition) MUST_USE;

/* The devices of the btrfs that the partition is on, one after the other and each by one
 * path: the one behind after, or the first for NULL. NULL when there is no other, and
 * for other types. */
const struct fact_partition *storage_next_device(const struct facts *facts,
	const struct fact_partition *partition,
	const struct fact_partition *after) MUST_USE;

/* Succeeds when every device of the partition's file system is there, none twice, and
 * none has been written without another (host/volume/btrfs.h). Errors: E_ROOT, with a text that follows "it is". */
int storage_check_devices(const struct facts *facts,
	const struct fact_partition *partition, struct err *err) MUST_USE;

/* Names the members on all disks that no volume was assembled from, for what is on no
 * partition and may be inside one: "an LVM physical volume (/dev/sda3: why), a LUKS volume
 * (/dev/sdb)", with "..." for those that size (at least 16) has no room for. False when there is none. */
bool storage_list_members(const struct facts *facts, char *text, size_t size) MUST_USE;

/* True for a member of this libblkid TYPE that may be assembled: its disk as a whole is no
 * member, and it is on no logical volume: what is there is the disk of a virtual machine. */
bool storage_may_assemble(const struct facts *facts,
	const struct fact_partition *partition, const char *type) MUST_USE;

#endif
