/* SPDX-License-Identifier: MIT */
#include "host/probe/block.h"

#include <blkid/blkid.h>
#include <ctype.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/fs.h"
#include "crypto/verify.h"
#include "host/probe/block_id.h"
#include "host/probe/block_volume.h"
#include "host/sysfs.h"
#include "host/volume/md.h"
#include "host/volume/volume.h"
#include "model/disk/slots.h"
#include "model/storage.h"

/* sysfs counts in units of 512 bytes whatever the device's sector is (block/genhd.c). */
#define SYSFS_SECTOR 512U

/* UEFI 2.10, table 5.5: where a GPT header has the last block that partitions may use. */
#define GPT_LAST_USABLE 48

/* What Intel's and DDF's arrays leave free before their superblock, at least (mdadm
 * super-intel.c MPB_SECTOR_CNT, super-ddf.c). */
#define FIRMWARE_RAID_TAIL (1U << 20)

/* Where a btrfs has its first superblock, and the number of its devices there. */
#define BTRFS_SUPER (64 << 10)
#define BTRFS_NUM_DEVICES 136

/* So much of a partition without a UUID stands for its data. Ceph's BlueStore, squashfs and
 * dm-integrity have what tells one from the next within it. */
#define HEAD_BYTES (64 << 10)

/* So much at the ends of a blank disk is erased. The second MiB has the superblock of the first
 * partition where only the table was removed. An empty table takes less than TABLE_BYTES at each end. */
#define FRONT_BYTES (2 << 20)
#define BACK_BYTES (1 << 20)
#define TABLE_BYTES (24U << 10)

/* Paths, arrays, arrays of these, volumes, and some to spare: a hostile disk may have arrays in
 * arrays without end. */
#define ROUNDS_MAX 8U

static void probe_free(blkid_probe *probe)
{
	blkid_free_probe(*probe); /* takes NULL */
	*probe = NULL;
}

static void copy_value(blkid_probe probe, const char *name, char *dest, size_t size)
{
	const char *value = NULL;

	dest[0] = '\0';
	if (blkid_probe_lookup_value(probe, name, &value, NULL) == 0 && value)
		(void)str_copy(dest, size, value); /* a longer label matches nothing */
}

static void copy_content(blkid_probe probe, struct fact_partition *ret)
{
	copy_value(probe, "TYPE", ret->type, sizeof(ret->type));
	copy_value(probe, "LABEL", ret->label, sizeof(ret->label));
	copy_value(probe, "UUID", ret->uuid, sizeof(ret->uuid));
	copy_value(probe, "UUID_SUB", ret->uuid_sub, sizeof(ret->uuid_sub));
	/* An ext4 has the UUID of its journal's device, an xfs log that of its xfs. */
	if (!ret->uuid_sub[0])
		copy_value(probe, "EXT_JOURNAL", ret->uuid_sub, sizeof(ret->uuid_sub));
	if (!ret->uuid_sub[0])
		copy_value(probe, "LOGUUID", ret->uuid_sub, sizeof(ret->uuid_sub));
	ret->refused = blkid_probe_has_value(probe, "SBBADCSUM");
	if (!ret->refused)
		return;
	ret->uuid[0] = '\0'; /* no array takes it */
	(void)str_copy(ret->why, sizeof(ret->why),
		"its superblock is damaged: take this disk out, or add it to its array anew with mdadm");
}

/* libblkid passes over a superblock of md whose checksum is wrong. Where that is at the end, what is
 * on the mirror shows on this half, and nobody may write to it there. */
static void find_damaged_member(blkid_probe probe, struct fact_partition *ret)
{
	char type[] = "linux_raid_member", *types[] = {type, NULL};

	if (!ret->type[0] || strcmp(ret->type, type) == 0)
		return;
	(void)blkid_probe_set_superblocks_flags(
		probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_BADCSUM);
	(void)blkid_probe_filter_superblocks_type(probe, BLKID_FLTR_ONLYIN, types);
	if (blkid_do_safeprobe(probe) == 0)
		copy_content(probe, ret);
}

/* On how many devices a btrfs is: btrfs_super_block.num_devices, le64 (kernel
 * include/uapi/linux/btrfs_tree.h). */
static unsigned int count_devices(int fd, uint64_t start)
{
	uint64_t count = 0;

	if (pread(fd, &count, sizeof(count),
		    (off_t)start + BTRFS_SUPER + BTRFS_NUM_DEVICES) !=
		(ssize_t)sizeof(count))
		return 0;
	count = le64toh(count);
	return count <= UINT32_MAX ? (unsigned int)count : 0;
}

static int hash_head(int fd, uint64_t start, struct fact_partition *ret)
{
	char *head CLEANUP(str_free) = malloc(HEAD_BYTES), hex[65];
	ssize_t len;

	if (!head)
		return -ENOMEM;
	len = pread(fd, head, HEAD_BYTES, (off_t)start);
	if (len <= 0)
		return 0;
	TRY(verify_sha256_of(head, (size_t)len, hex, NULL));
	(void)str_copy(ret->content, sizeof(ret->content), hex);
	return 0;
}

int block_probe_content(int fd, struct fact_partition *ret)
{
	uint64_t size;

	TRY(block_probe_range(fd, 0, 0, ret));
	size = ret->size_bytes;
	if (strcmp(ret->type, "linux_raid_member") != 0 || !md_has_remnant(fd, size))
		return 0;
	TRY(block_probe_range(
		fd, 0, size / 2, ret)); /* libblkid looks at the end first */
	ret->size_bytes = size;
	return 0;
}

int block_probe_range(
	int fd, uint64_t start_bytes, uint64_t size_bytes, struct fact_partition *ret)
{
	blkid_probe probe CLEANUP(probe_free) = blkid_new_probe();

	if (!probe)
		return -ENOMEM;
	errno = 0;
	if (blkid_probe_set_device(
		    probe, fd, (blkid_loff_t)start_bytes, (blkid_loff_t)size_bytes) < 0)
		return errno ? -errno : -EIO;
	(void)blkid_probe_enable_superblocks(probe, 1);
	(void)blkid_probe_set_superblocks_flags(
		probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_LABEL | BLKID_SUBLKS_UUID);
	/* Ambivalent results (two signatures) count as unknown content: a wrong guess
	 * would mount the wrong thing. */
	if (blkid_do_safeprobe(probe) == 0)
		copy_content(probe, ret);
	find_damaged_member(probe, ret);
	if (!ret->uuid[0])
		TRY(hash_head(fd, start_bytes, ret));
	ret->devices =
		strcmp(ret->type, "btrfs") == 0 ? count_devices(fd, start_bytes) : 0;
	ret->size_bytes = (uint64_t)blkid_probe_get_size(probe);
	return 0;
}

static void lower(char *text)
{
	for (; *text; text++)
		*text = (char)tolower((unsigned char)*text);
}

/* The first byte behind all that a partition table disposes of. */
static uint64_t table_end(int fd, blkid_probe probe, blkid_partlist list)
{
	blkid_parttable table = blkid_partlist_get_table(list);
	uint64_t end = 0, block = 0;

	for (int i = 0; i < blkid_partlist_numof_partitions(list); i++) {
		blkid_partition entry = blkid_partlist_get_partition(list, i);
		uint64_t last = (uint64_t)(blkid_partition_get_start(entry) +
					   blkid_partition_get_size(entry));

		if (last * SYSFS_SECTOR > end)
			end = last * SYSFS_SECTOR;
	}
	if (table && strcmp(blkid_parttable_get_type(table), "gpt") == 0 &&
		pread(fd, &block, sizeof(block),
			blkid_parttable_get_offset(table) + GPT_LAST_USABLE) ==
			(ssize_t)sizeof(block))
		block = (le64toh(block) + 1) * blkid_probe_get_sectorsize(probe);
	return block > end ? block : end;
}

/* PARTUUID, name and type of each partition of disk, from its partition table. Returns
 * where that ends, 0 when it cannot be read. */
static uint64_t probe_table(int fd, struct fact_disk *disk)
{
	blkid_probe probe CLEANUP(probe_free) = blkid_new_probe();
	blkid_parttable table;
	blkid_partlist list;

	if (!probe || blkid_probe_set_device(probe, fd, 0, 0) < 0)
		return 0;
	(void)blkid_probe_enable_partitions(probe, 1);
	if (!disk->partition_count)
		(void)blkid_probe_set_partitions_flags(probe, BLKID_PARTS_FORCE_GPT);
	list = blkid_probe_get_partitions(probe);
	table = list ? blkid_partlist_get_table(list) : NULL;
	if (table)
		(void)str_copy(disk->table, sizeof(disk->table),
			blkid_parttable_get_id(table) ? blkid_parttable_get_id(table)
						      : blkid_parttable_get_type(table));
	for (size_t i = 0; list && i < disk->partition_count; i++) {
		struct fact_partition *part = &disk->partitions[i];
		blkid_partition entry =
			blkid_partlist_get_partition_by_partno(list, (int)part->number);
		const char *uuid = entry ? blkid_partition_get_uuid(entry) : NULL;
		const char *name = entry ? blkid_partition_get_name(entry) : NULL;
		const char *type = entry ? blkid_partition_get_type_string(entry) : NULL;

		if (uuid)
			(void)str_copy(part->partuuid, sizeof(part->partuuid), uuid);
		if (name)
			(void)str_copy(part->partlabel, sizeof(part->partlabel), name);
		if (type)
			(void)str_copy(part->part_type, sizeof(part->part_type), type);
		if (entry)
			part->start_bytes =
				SYSFS_SECTOR * (uint64_t)blkid_partition_get_start(entry);
		lower(part->part_type);
	}
	return list ? table_end(fd, probe, list) : 0;
}

static int by_number(const void *a, const void *b)
{
	const struct fact_partition *x = a, *y = b;

	return x->number < y->number ? -1 : x->number > y->number;
}

/* Adds the partition whose folder is sys/block/FOLDER; number 0 says that it is none. */
static int add_partition(
	struct env *env, const char *folder, uint64_t number, struct fact_disk *disk)
{
	struct fact_partition part = {.number = (unsigned int)number};

	if (!part.number)
		return 0;
	part.size_bytes = SYSFS_SECTOR * sysfs_number(env, "sys/block/%s/size", folder);
	block_path(env, str_base_name(folder), part.path, sizeof(part.path));
	block_find_holder(env, folder, &part);
	return array_append(
		&disk->partitions, &disk->partition_count, &part, sizeof(part));
}

/* The partitions are the sub-folders of sys/block/DISK that have a file "partition"; those of
 * a multipath map are among its holders. */
static int find_partitions(struct env *env, const char *name, struct fact_disk *disk)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist holders CLEANUP(strlist_done) = STRLIST_INIT;
	char path[512];

	(void)snprintf(path, sizeof(path), "sys/block/%s", name);
	IGNORE_RESULT(fs_list(env->run_fd, path, &names));
	for (size_t i = 0; i < names.count; i++) {
		(void)snprintf(path, sizeof(path), "%s/%s", name, names.items[i]);
		TRY(add_partition(env, path,
			sysfs_number(env, "sys/block/%s/partition", path), disk));
	}
	(void)snprintf(path, sizeof(path), "sys/block/%s/holders", name);
	IGNORE_RESULT(fs_list(env->run_fd, path, &holders));
	for (size_t i = 0; i < holders.count; i++)
		TRY(add_partition(env, holders.items[i],
			block_map_number(env, holders.items[i]), disk));
	return 0;
}

/* What a disk has that shows neither partitions nor one file system. */
enum traces { TRACES_NONE, TRACES_EMPTY_TABLE, TRACES_SOME };

/* Two signatures that contradict each other are traces, and so is a table that the kernel has not
 * read. */
static enum traces find_traces(int fd)
{
	blkid_probe probe CLEANUP(probe_free) = blkid_new_probe();
	blkid_partlist list;

	if (!probe || blkid_probe_set_device(probe, fd, 0, 0) < 0)
		return TRACES_SOME;
	(void)blkid_probe_set_superblocks_flags(
		probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_BADCSUM);
	if (blkid_do_probe(probe) != 1)
		return TRACES_SOME;
	list = blkid_probe_get_partitions(probe);
	if (!list || !blkid_partlist_get_table(list))
		return TRACES_NONE;
	return blkid_partlist_numof_partitions(list) ? TRACES_SOME : TRACES_EMPTY_TABLE;
}

/* Nothing is mounted by these, but any of them may be the one that is in use. A partition with a table
 * of its own is a virtual machine's disk. */
static void add_signatures(int fd, bool with_table, struct fact_disk *disk)
{
	blkid_probe probe CLEANUP(probe_free) = blkid_new_probe();
	char type[32];

	if (!disk->kind[0] || !probe || blkid_probe_set_device(probe, fd, 0, 0) < 0)
		return;
	(void)blkid_probe_enable_partitions(probe, with_table);
	while (blkid_do_probe(probe) == 0) {
		copy_value(probe,
			blkid_probe_has_value(probe, "PTTYPE") ? "PTTYPE" : "TYPE", type,
			sizeof(type));
		str_add_item(disk->signatures, sizeof(disk->signatures), "%s", type);
	}
}

/* Flash that was never written reads as zeros or as ones (NVMe, DLFEAT). */
static bool is_erased(const char *bytes, size_t len)
{
	return (bytes[0] == '\0' || bytes[0] == '\xff') &&
	       memcmp(bytes, bytes + 1, len - 1) == 0;
}

/* libblkid reads one table. Entries of another one, such as the second copy of a GPT, still lead to
 * data. So only the MBR and the two headers may have anything in them, and the MBR no type of a
 * partition but the protective one (UEFI 2.10, tables 5.1 and 5.2). */
static bool has_entries(int fd, const char *ends, size_t len)
{
	int sector = SYSFS_SECTOR;

	for (size_t at = 450; at < 510; at += 16)
		if (!is_erased(ends + at, 1) && ends[at] != '\xee')
			return true;
	(void)ioctl(fd, BLKSSZGET, &sector);
	for (size_t at = (size_t)sector; at < TABLE_BYTES; at++)
		if (!is_erased(ends + len - 1 - at, 1) ||
			(at >= 2 * (size_t)sector && !is_erased(ends + at, 1)))
			return true;
	return false;
}

/* The hash in it does not count for a signature with this UUID unless the note names that. */
static bool read_note(int fd, const char *uuid, struct fact_disk *disk)
{
	char first[SYSFS_SECTOR], note[sizeof(first)] = BLOCK_BEGUN, begin[9];
	const size_t at = sizeof(BLOCK_BEGUN) - 1, len = sizeof(disk->given_up) - 1;

	if (pread(fd, first, sizeof(first), 0) != sizeof(first))
		return false;
	memcpy(note + at, first + at, strnlen(first + at, BLOCK_NOTE_BYTES - at));
	if (memcmp(first, note, sizeof(note)) != 0)
		return false;
	(void)str_copy(begin, sizeof(begin), uuid);
	disk->given_up[0] = '\0';
	if (strspn(note + at, "0123456789abcdef") == len && strstr(note + at, begin))
		memcpy(disk->given_up, note + at, len);
	return true;
}

static bool has_kept(int fd)
{
	char found[sizeof(BLOCK_KEPT_SIGNATURE)];

	return pread(fd, found, sizeof(found), BLOCK_KEPT_OFFSET) == sizeof(found) &&
	       memcmp(found, BLOCK_KEPT_SIGNATURE, sizeof(found)) == 0;
}

/* Both halves of a mirror go by the GUID of the disk that was installed. */
static void probe_slots(int fd, struct fact_disk *disk)
{
	char sector[SLOT_STATE_BYTES];
	struct slots_state state;

	for (unsigned int number = SLOT_ESP; number <= SLOT_VAR; number++) {
		const struct fact_partition *part = slots_partition(disk, number);

		if (!part || (number != SLOT_ESP &&
				     !str_has_prefix(part->partlabel, "promenade-")))
			return;
	}
	if (pread(fd, sector, sizeof(sector), SLOT_STATE_OFFSET) != sizeof(sector))
		return;
	state = slot_state_parse(sector);
	if (*state.id)
		disk->slots = state;
	if (disk->slots.is_mirrored)
		(void)str_copy(disk->table, sizeof(disk->table), state.guid);
}

/* Fills in disk->content by both ends of the disk. Whoever uses a disk that has the note writes to its
 * first or its last MiB; a signature between the two is in the part of an image that nobody has verified. */
static int probe_ends(int fd, struct fact_disk *disk)
{
	const size_t len = FRONT_BYTES + BACK_BYTES;
	char *ends CLEANUP(str_free) = malloc(len), hex[65];
	enum traces traces = find_traces(fd);
	size_t table = traces == TRACES_EMPTY_TABLE ? TABLE_BYTES : 0;
	const char *content = hex;
	bool has_note = read_note(fd, "", disk);

	if (!ends)
		return -ENOMEM;
	if (pread(fd, ends, FRONT_BYTES, 0) != FRONT_BYTES ||
		pread(fd, ends + FRONT_BYTES, BACK_BYTES,
			(off_t)disk->size_bytes - BACK_BYTES) != BACK_BYTES)
		return 0;
	if (has_note &&
		(traces != TRACES_SOME ||
			(is_erased(ends + SYSFS_SECTOR, (1U << 20) - SYSFS_SECTOR) &&
				is_erased(ends + FRONT_BYTES, BACK_BYTES))))
		content = FACT_CONTENT_BEGUN;
	else if (traces != TRACES_SOME && is_erased(ends + table, len - 2 * table) &&
		 !has_entries(fd, ends, len))
		content = FACT_CONTENT_BLANK;
	else
		TRY(verify_sha256_of(ends, len, hex, NULL));
	(void)str_copy(disk->content, sizeof(disk->content), content);
	/* libblkid reads the second copy of a GPT whose first one is damaged or zeroed, which the
	 * kernel does not. Behind a note, that copy is of an installation that has not ended. */
	if (content == hex && !has_note)
		(void)probe_table(fd, disk);
	return 0;
}

/* A disk without partitions may be one file system as a whole. */
static int probe_whole(int fd, const struct fact_partition *empty, struct fact_disk *disk)
{
	struct fact_partition whole = *empty;

	disk->has_kept = read_note(fd, "", disk) && has_kept(fd);
	if (read_note(fd, "", disk) && probe_ends(fd, disk) == 0 &&
		strcmp(disk->content, FACT_CONTENT_BEGUN) == 0)
		return 0;
	disk->content[0] = '\0';
	if (block_probe_content(fd, &whole) < 0 || !whole.type[0]) {
		add_signatures(fd, false, disk);
		return disk->kind[0] ? probe_ends(fd, disk) : 0;
	}
	(void)read_note(fd, whole.uuid, disk);
	return array_append(
		&disk->partitions, &disk->partition_count, &whole, sizeof(whole));
}

/* The end of the largest array that a superblock leaves room for. */
static uint64_t array_end(blkid_probe probe, const char *type)
{
	char text[24];
	uint64_t offset = UINT64_MAX;

	copy_value(probe, "SBMAGIC_OFFSET", text, sizeof(text));
	if (str_to_u64(text, UINT64_MAX, &offset) &&
		(strcmp(type, "isw_raid_member") == 0 ||
			strcmp(type, "ddf_raid_member") == 0))
		offset -= FIRMWARE_RAID_TAIL;
	return offset;
}

/* A disk with partitions may be a RAID member as a whole: a mirror that has its
 * superblock at the end shows the array's partitions on each disk. A partition table that
 * reaches further than the array can was made for the disk alone, after it had left the
 * array; then the superblock is a remnant. */
static int probe_member(int fd, uint64_t table_ends, const struct fact_partition *empty,
	struct fact_disk *disk)
{
	blkid_probe probe CLEANUP(probe_free) = blkid_new_probe();
	struct fact_partition whole = *empty;

	if (!probe)
		return -ENOMEM;
	if (blkid_probe_set_device(probe, fd, 0, 0) < 0)
		return 0;
	(void)blkid_probe_enable_superblocks(probe, 1);
	(void)blkid_probe_set_superblocks_flags(
		probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_LABEL | BLKID_SUBLKS_UUID |
			       BLKID_SUBLKS_MAGIC | BLKID_SUBLKS_BADCSUM);
	(void)blkid_probe_filter_superblocks_usage(
		probe, BLKID_FLTR_ONLYIN, BLKID_USAGE_RAID);
	while (blkid_do_probe(probe) == 0) {
		copy_content(probe, &whole);
		if (table_ends <= array_end(probe, whole.type))
			return array_append(&disk->partitions, &disk->partition_count,
				&whole, sizeof(whole));
	}
	return 0;
}

static int probe_disk(struct env *env, const char *name, struct fact_disk *disk)
{
	struct fact_partition whole = {.size_bytes = disk->size_bytes};

	(void)str_copy(whole.path, sizeof(whole.path), disk->path);
	block_find_holder(env, name, &whole);
	if (whole.type[0]) /* a path of a multipath map, which has the partitions */
		return array_append(
			&disk->partitions, &disk->partition_count, &whole, sizeof(whole));
	TRY(find_partitions(env, name, disk));
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, disk->path, O_RDONLY);

	if (fd < 0)
		return 0; /* listed without contents */
	if (!disk->partition_count)
		return probe_whole(fd, &whole, disk);
	for (size_t i = 0; i < disk->partition_count; i++) {
		struct fact_partition *part = &disk->partitions[i];
		uint64_t size = part->size_bytes;
		int part_fd CLEANUP(fd_close) =
			fs_open(env->run_fd, part->path, O_RDONLY);

		if (part_fd < 0 || block_probe_content(part_fd, part) < 0)
			part->type[0] = '\0'; /* unreadable: nothing can be mounted */
		else if (!part->type[0])
			add_signatures(part_fd, true, disk);
		part->size_bytes = size ? size : part->size_bytes;
	}
	add_signatures(fd, false, disk);
	TRY(probe_member(fd, probe_table(fd, disk), &whole, disk));
	probe_slots(fd, disk);
	return 0;
}

/* True for real hardware with a medium and for volumes, but for the hidden devices that nvme
 * makes for each path to a disk. */
static bool is_disk(struct env *env, const char *name)
{
	if (str_has_prefix(name, "sr") || str_has_prefix(name, "fd"))
		return false;
	if (!fs_exists(env->run_fd, PATH("sys/block/%s/device", name)) &&
		!block_is_volume(env, name))
		return false;
	return !sysfs_number(env, "sys/block/%s/hidden", name) &&
	       sysfs_number(env, "sys/block/%s/size", name);
}

static int add_disk(struct env *env, const char *name, struct facts *facts)
{
	const struct fact_disk empty = {.path = ""};
	struct fact_disk *disk;
	int rc;

	TRY(array_append(&facts->disks, &facts->disk_count, &empty, sizeof(empty)));
	disk = &facts->disks[facts->disk_count - 1];
	disk->sequence = sysfs_number(env, "sys/block/%s/diskseq", name);
	block_path(env, name, disk->path, sizeof(disk->path));
	disk->size_bytes = SYSFS_SECTOR * sysfs_number(env, "sys/block/%s/size", name);
	disk->read_only = sysfs_number(env, "sys/block/%s/ro", name) != 0;
	disk->removable = sysfs_number(env, "sys/block/%s/removable", name) != 0;
	block_identify(env, name, disk);
	block_identify_volume(env, name, disk);
	rc = probe_disk(env, name, disk);
	if (disk->partition_count)
		qsort(disk->partitions, disk->partition_count,
			sizeof(disk->partitions[0]), by_number);
	return rc;
}

static bool is_log_of(const struct fact_partition *log, const struct fact_partition *part)
{
	if (!log->uuid_sub[0])
		return false;
	if (strcmp(log->type, "xfs_external_log") == 0)
		return strcmp(part->type, "xfs") == 0 &&
		       strcmp(part->uuid, log->uuid_sub) == 0;
	return strcmp(log->type, "jbd") == 0 && str_has_prefix(part->type, "ext") &&
	       strcmp(part->uuid_sub, log->uuid_sub) == 0;
}

void block_find_logs(struct facts *facts, const struct fact_partition *log)
{
	struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts) {
		if (!log)
			block_find_logs(facts, part);
		else if (is_log_of(log, part))
			(void)str_copy(part->log, sizeof(part->log), log->path);
	}
}

static void forget_disks(struct facts *facts)
{
	for (size_t i = 0; i < facts->disk_count; i++)
		free(facts->disks[i].partitions);
	free(facts->disks);
	facts->disks = NULL;
	facts->disk_count = 0;
}

static int list_disks(struct env *env, struct facts *facts, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = fs_list(env->run_fd, "sys/block", &names);

	forget_disks(facts);
	if (rc == -ENOENT)
		return 0; /* a kernel without block devices */
	if (rc < 0)
		return err_errno(err, -rc, "list disks in '/sys/block'");
	for (size_t i = 0; i < names.count; i++) {
		if (!is_disk(env, names.items[i]))
			continue;
		TRY(OOM_IF(add_disk(env, names.items[i], facts) < 0, err));
	}
	block_find_logs(facts, NULL);
	md_name_arrays(facts);
	return 0;
}

int block_probe(struct env *env, struct facts *facts, struct err *err)
{
	unsigned int round = 0;

	do
		TRY(list_disks(env, facts, err));
	while (env->initramfs && round++ < ROUNDS_MAX && volume_assemble(env, facts));
	return 0;
}

int block_probe_again(
	struct env *env, const struct facts *known, struct facts *ret, struct err *err)
{
	memcpy(ret->uuid, known->uuid, sizeof(ret->uuid));
	memcpy(ret->serial, known->serial, sizeof(ret->serial));
	ret->image_bytes = known->image_bytes;
	return block_probe(env, ret, err);
}

int block_write(const struct env *env, const char *path, const struct buf *bytes,
	uint64_t offset, struct err *err)
{
	const struct open_how how = {
		.flags = O_WRONLY | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
	int fd CLEANUP(fd_close) = env->sys->open_write(env->run_fd, path, &how);
	int rc = fd < 0 || lseek(fd, (off_t)offset, SEEK_SET) < 0
			 ? -errno
			 : fs_write_all(env->sys, fd, bytes->bytes, bytes->len);

	if (rc == 0 && env->sys->fsync(fd) < 0)
		rc = -errno;
	return rc < 0 ? err_errno(err, -rc, "write to '%s'", path) : 0;
}
