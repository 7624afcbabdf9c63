/* SPDX-License-Identifier: MIT */
/*
 * All writes of an installation. Neither firmware nor kernel reads a GPT without the MBR in the
 * first sector, and a sector is what a disk writes whole or not at all. So that sector is written
 * first, with a note that makes the disk count as blank, and last, with the image's MBR.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/blkpg.h>
#include <linux/fs.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "arch.h"
#include "base/fs.h"
#include "base/random.h"
#include "host/probe/block.h"
#include "host/volume/volume.h"
#include "model/storage.h"
#include "steps/install/install_parts.h"
#include "steps/install/slot_parts.h"

/* The superblocks of all that can be a root lie within so much of a partition; that of btrfs is last.
 * Those of md 0.90 and 1.0 lie within so much of its end. */
#define SAMPLE_BYTES (128U << 10)
/* A run of zeros counts from this length on. */
#define RUN_BYTES (64U << 10)

/* What is in install_disk.memory. Zeros that are only read take no memory. */
enum { HEAD = 0, SPARE = GPT_HEAD_BYTES, ZEROS = 2 * GPT_HEAD_BYTES };
#define MEMORY_BYTES (ZEROS + INSTALL_CLEAR_BYTES)

static uint64_t least(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/* A path to the disk itself: its multipath map is gone when it is written. */
static bool is_path(const struct install_disk *disk, const struct fact_disk *other)
{
	return !other->id[0] && install_is_path(disk->choice->disk, other);
}

/* O_DIRECT keeps the memory free of an image that nobody will read. O_EXCL is refused while the
 * kernel has the disk mounted or in a volume. Until a disk is open, another one can take its name. */
int install_disk_open(struct install_disk *disk, struct err *err)
{
	struct env *env = disk->env;
	const struct fact_disk *seen = disk->choice->disk;
	uint64_t sequence = 0;
	struct open_how how = {.flags = O_RDONLY | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
	void *memory = mmap(NULL, MEMORY_BYTES, PROT_READ | PROT_WRITE,
		MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (memory == MAP_FAILED)
		return err_errno(err, errno, "open %s", disk->choice->name);
	disk->memory = memory;
	disk->size_bytes = seen->size_bytes;
	for (size_t d = disk->facts->disk_count; d-- > 0;)
		if (is_path(disk, &disk->facts->disks[d]))
			seen = &disk->facts->disks[d];
	disk->path = seen->path;
	if (!disk->is_rehearsal) {
		volume_release(env);
		if (env->target_fd < 0)
			buf_done(&env->multipath); /* that was the wish of the old OS */
		how.flags = O_RDWR | O_EXCL | O_DIRECT | O_CLOEXEC;
	}
	disk->fd = env->sys->open_write(env->run_fd, disk->path, &how);
	if (disk->fd < 0 || ioctl(disk->fd, BLKSSZGET, &disk->sector_bytes) < 0)
		return err_errno(err, errno, "open %s", disk->choice->name);
	(void)env->sys->ioctl(disk->fd, BLKGETDISKSEQ, &sequence);
	if (seen->sequence && sequence != seen->sequence)
		return err_set(err, E_NOT_YET, "another disk has taken the place of %s",
			disk->choice->name);
	if (!disk->is_rehearsal)
		return 0;
	fd_close(&disk->fd);
	disk->fd = memfd_create("samples", MFD_CLOEXEC);
	return disk->fd < 0 || ftruncate(disk->fd, (off_t)disk->size_bytes) < 0
		       ? err_errno(err, errno, "make room to verify the image")
		       : 0;
}

void install_disk_done(struct install_disk *disk)
{
	if (!disk->memory)
		return;
	fd_close(&disk->fd);
	(void)munmap(disk->memory, MEMORY_BYTES);
	disk->memory = NULL;
}

static int fail(const struct install_disk *disk, int code, struct err *err)
{
	return err_set(err, code,
		"write to %s: %s; replace the disk if that happens again",
		disk->choice->name, strerror(code));
}

int install_disk_put(const struct install_disk *disk, const unsigned char *bytes,
	size_t len, uint64_t offset, struct err *err)
{
	int rc = 0;

	for (size_t at = 0, span; at < len && rc >= 0; at += span) {
		bool is_kept;

		span = install_keep_span(disk, offset + at, len - at, &is_kept);
		if (!is_kept)
			rc = lseek(disk->fd, (off_t)(offset + at), SEEK_SET) < 0
				     ? -errno
				     : fs_write_all(disk->env->sys, disk->fd, bytes + at,
					       span);
	}
	return rc < 0 ? fail(disk, -rc, err) : 0;
}

static int flush(struct install_disk *disk, struct err *err)
{
	return disk->env->sys->fsync(disk->fd) < 0 ? fail(disk, errno, err) : 0;
}

/* Has the kernel forget the old partitions. A kernel that reads no GPT itself, or not on this
 * device, is told the new ones as partx(8) does it; another one answers EBUSY. Failures show when
 * the disks are listed again. */
static void tell_path(const struct env *env, int fd, const struct gpt *gpt)
{
	struct gpt_partition part;

	(void)env->sys->ioctl(fd, BLKRRPART, NULL);
	for (unsigned int number = 1; gpt && number <= GPT_NUMBER_MAX; number++) {
		struct blkpg_partition new = {.pno = (int)number};
		struct blkpg_ioctl_arg request = {
			BLKPG_ADD_PARTITION, 0, sizeof(new), &new};

		if (!gpt_partition(gpt, number, &part))
			continue;
		new.start = (long long)part.start_bytes;
		new.length = (long long)part.size_bytes;
		(void)env->sys->ioctl(fd, BLKPG, &request);
	}
}

static void tell_kernel(const struct install_disk *disk, const struct gpt *gpt)
{
	for (size_t d = 0; d < disk->facts->disk_count; d++) {
		const struct fact_disk *other = &disk->facts->disks[d];
		int fd CLEANUP(fd_close) = -1;

		if (other->path == disk->path)
			tell_path(disk->env, disk->fd, gpt);
		else if (is_path(disk, other) &&
			 (fd = fs_open(disk->env->run_fd, other->path, O_RDONLY)) >= 0)
			tell_path(disk->env, fd, NULL);
	}
}

/* The OS finds its file systems by the IDs that they have in the image. Beside a second disk with
 * these it would mount either one, and write to a disk that nobody has given up. */
static int check_twins(const struct install_disk *disk, struct err *err)
{
	struct gpt_partition part;

	for (size_t d = 0; d < disk->facts->disk_count; d++) {
		const struct fact_disk *other = &disk->facts->disks[d];

		for (size_t p = 0; p < other->partition_count; p++)
			if (!install_is_path(disk->choice->disk, other) &&
				!(disk->is_rehearsal &&
					install_replaces(disk->choice, other)) &&
				gpt_partition(
					&disk->gpt, other->partitions[p].number, &part) &&
				strcasecmp(part.uuid, other->partitions[p].partuuid) == 0)
				return err_set(err, E_INSTALL,
					"%s (serial '%s') was made from the same image, and an OS on %s could not tell the two apart; install onto that disk, take it out, or back up what you need and run `wipefs -a --backup` on it and its partitions",
					other->path, other->serial, disk->choice->name);
	}
	return 0;
}

static int check_fit(const struct install_disk *disk, struct err *err)
{
	if (disk->role->mirror.present && !disk->slots.has_raid)
		return err_set(err, E_INSTALL,
			"os.install.mirror: %s; use the node OS, or remove that key",
			disk->slots.format
				? "the image's initramfs cannot assemble a mirror"
				: "only the node OS and images built like it can be mirrored");
	if (disk->slots.format > SLOT_FORMAT)
		return err_set(err, E_INSTALL,
			"the image's slots need a newer release of Promenade");
	if (disk->gpt.sector_bytes != (size_t)disk->sector_bytes)
		return err_set(err, E_INSTALL,
			"the image is made for sectors of %zu bytes, and %s has %d; take an image for these, or another disk",
			disk->gpt.sector_bytes, disk->choice->name, disk->sector_bytes);
	if (gpt_least_bytes(&disk->gpt) > disk->size_bytes)
		return err_set(err, E_INSTALL,
			"the image needs %llu MiB, more than %s has; name a larger disk in os.install.disk, or give its rule a minGiB",
			((unsigned long long)(gpt_least_bytes(&disk->gpt) - 1) >> 20) + 1,
			disk->choice->name);
	return check_twins(disk, err);
}

static int write_note(struct install_disk *disk, const char *hash, struct err *err)
{
	const struct fact_disk *old = disk->choice->disk;
	char *note = (char *)disk->memory + SPARE;

	memset(note, 0, (size_t)disk->sector_bytes);
	(void)snprintf(note, BLOCK_NOTE_BYTES, BLOCK_BEGUN "%s", hash);
	for (size_t i = 0; i < old->partition_count && hash[0]; i++)
		str_add_item(note, BLOCK_NOTE_BYTES, "%.8s", old->partitions[i].uuid);
	TRY(install_disk_put(
		disk, disk->memory + SPARE, (size_t)disk->sector_bytes, 0, err));
	return flush(disk, err);
}

/* Old signatures show until the zeros are written, and the role's hash must count that long. It must
 * not for what anybody puts onto the disk later. */
int install_disk_blank(struct install_disk *disk, struct err *err)
{
	size_t sector = (size_t)disk->sector_bytes;
	size_t len = least(INSTALL_CLEAR_BYTES, disk->size_bytes - sector);
	const char *hash =
		disk->choice->action == INSTALL_DESTROY && disk->choice->approval
			? disk->choice->approval
			: "";

	TRY(install_keep_save(disk, err));
	TRY(write_note(disk, hash, err));
	tell_kernel(disk, NULL);
	/* The end goes last: a mirror's superblock there hides the file system at the front. */
	TRY(install_disk_put(disk, disk->memory + ZEROS, len, sector, err));
	TRY(install_disk_put(
		disk, disk->memory + ZEROS, len, disk->size_bytes - len, err));
	TRY(install_wipe(disk, disk->memory + SPARE, false, err));
	TRY(flush(disk, err));
	TRY(install_wipe(disk, disk->memory + SPARE, true, err));
	return hash[0] ? write_note(disk, "", err) : 0;
}

/* Both ends of a partition, then the two places that lead to the top directory of an ext4. */
#define SAMPLES 4U

static uint64_t find_sample(int fd, const struct gpt_partition *part, unsigned int sample)
{
	if (sample >= 2)
		return install_find_ext_top(fd, part->start_bytes, sample == 3);
	return part->start_bytes +
	       sample * (part->size_bytes - least(part->size_bytes, SAMPLE_BYTES));
}

/* A rehearsal keeps samples of each partition, in a sparse file in memory. */
static int keep_samples(struct install_disk *disk, const unsigned char *bytes, size_t len,
	uint64_t offset, struct err *err)
{
	struct gpt_partition part;

	for (unsigned int i = 0; i < SAMPLES * GPT_NUMBER_MAX; i++) {
		uint64_t from, to;

		if (!gpt_partition(&disk->gpt, i / SAMPLES + 1, &part))
			continue;
		from = find_sample(disk->fd, &part, i % SAMPLES);
		to = least(from + SAMPLE_BYTES, offset + len);
		from = from > offset ? from : offset;
		if (from < to && pwrite(disk->fd, bytes + (from - offset), to - from,
					 (off_t)from) < 0)
			return err_errno(err, errno, "make room to verify the image");
	}
	return 0;
}

int install_disk_begin(
	struct install_disk *disk, const unsigned char *head, struct err *err)
{
	memcpy(disk->memory + HEAD, head, GPT_HEAD_BYTES);
	TRY(gpt_parse(disk->memory + HEAD, &disk->gpt, err));
	disk->slots = slot_state_parse(head + SLOT_STATE_OFFSET);
	disk->spread = install_spread(&disk->gpt, disk->sector_bytes);
	disk->keeps_ids |= !disk->slots.format || !slot_has_standard_ids(&disk->gpt);
	if (!disk->keeps_ids)
		TRY(slot_renew_partuuids(&disk->gpt, err));
	TRY(check_fit(disk, err));
	TRY(install_keep_find(disk, err));
	if (disk->is_rehearsal)
		return keep_samples(disk, head, GPT_HEAD_BYTES, 0, err);
	TRY(install_disk_blank(disk, err));
	/* The device makes the zeros itself, or this fails (block/fops.c, blkdev_fallocate). A
	 * discard would promise none. */
	disk->is_zeroed =
		disk->env->sys->fallocate(disk->fd,
			FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, GPT_HEAD_BYTES,
			(off_t)(disk->gpt.end_bytes - GPT_HEAD_BYTES)) == 0;
	return 0;
}

/* musl's memcmp() takes a byte at a time. */
static bool is_run_of_zeros(const void *bytes)
{
	const uint64_t *word = bytes, *end = word + RUN_BYTES / sizeof(*word);

	while (word < end && !(word[0] | word[1] | word[2] | word[3]))
		word += 4;
	return word == end;
}

int install_disk_write(struct install_disk *disk, const unsigned char *bytes, size_t len,
	uint64_t offset, struct err *err)
{
	size_t from = 0;

	offset = install_spread_offset(&disk->spread, offset);
	if (disk->is_rehearsal)
		return keep_samples(disk, bytes, len, offset, err);
	if (offset >= disk->gpt.end_bytes)
		return 0;
	len = least(len, disk->gpt.end_bytes - offset);
	for (size_t at = 0; disk->is_zeroed && at + RUN_BYTES <= len; at += RUN_BYTES) {
		if (!is_run_of_zeros(bytes + at))
			continue;
		if (at > from)
			TRY(install_disk_put(
				disk, bytes + from, at - from, offset + from, err));
		from = at + RUN_BYTES;
	}
	return install_disk_put(disk, bytes + from, len - from, offset + from, err);
}

/* What the partitions turn out to hold. */
struct layout {
	struct fact_disk disk;
	/* The one that weigh_root() puts first; 0: the root is within that one, or of no use. */
	unsigned int root;
	const char *member; /* what that is, for people; NULL for LVM */
	bool may_grow;      /* the last one */
	bool has_lvm, is_ostree;
};

static void layout_done(struct layout *layout)
{
	free(layout->disk.partitions);
}

/* By its type, else by its label, else by having /etc and /usr, else the last one that may have them. */
static uint64_t weigh_root(const struct gpt_partition *entry,
	const struct fact_partition *part, enum use use)
{
	if (strcmp(entry->type, ARCH_ROOT_TYPE) == 0)
		return UINT64_MAX;
	if (strcasestr(part->label, "root"))
		return UINT64_MAX - 1;
	if (use == USE_NO_ROOT)
		return part->number; /* less than any start */
	return use == USE_ROOT ? UINT64_MAX - 2 : entry->start_bytes;
}

static int read_layout(
	const struct install_disk *disk, int fd, struct layout *ret, struct err *err)
{
	struct gpt_partition entry;
	uint64_t best = 0, weight;
	bool is_lvm, is_plain, has_plain = false, is_no_boot = false;
	const char *member;
	enum use use;
	int rc = fd;

	ret->disk = *disk->choice->disk;
	ret->disk.slots = disk->slots;
	ret->disk.partitions = NULL;
	ret->disk.partition_count = 0;
	for (unsigned int number = 1; rc >= 0 && number <= GPT_NUMBER_MAX; number++) {
		struct fact_partition part = {.number = number};

		if (!gpt_partition(&disk->gpt, number, &entry))
			continue;
		rc = block_probe_range(fd, entry.start_bytes, entry.size_bytes, &part);
		(void)str_copy(part.partuuid, sizeof(part.partuuid), entry.uuid);
		(void)str_copy(part.part_type, sizeof(part.part_type), entry.type);
		if (rc == 0)
			rc = array_append(&ret->disk.partitions,
				&ret->disk.partition_count, &part, sizeof(part));
		is_lvm = strcmp(part.type, "LVM2_member") == 0;
		is_plain = storage_is_root_type(part.type);
		member = storage_member_name(part.type);
		if (!is_plain && !member && part.type[0] &&
			strcmp(entry.type, ARCH_ROOT_TYPE) == 0)
			member = "another kind of file system";
		if (!is_plain && !member)
			continue;
		ret->has_lvm |= is_lvm;
		has_plain |= is_plain;
		ret->may_grow |= (is_plain || is_lvm) && number == disk->gpt.last;
		use = install_find_use(fd, entry.start_bytes, &part);
		weight = weigh_root(&entry, &part, use);
		/* LUKS or RAID holds the root only behind what may be /boot. */
		if (!is_plain && !is_lvm && is_no_boot && weight == entry.start_bytes)
			continue;
		if (weight > best) {
			best = weight;
			ret->is_ostree = use == USE_OSTREE;
			is_no_boot = use == USE_NO_BOOT;
			ret->root = is_plain ? number : 0;
			ret->member = is_lvm ? NULL : member;
		}
	}
	if (rc < 0)
		return err_errno(err, -rc, "read the image's partitions");
	if (ret->is_ostree)
		return err_set(err, E_INSTALL,
			"the image's root holds ostree deployments (Fedora CoreOS, bootc), which the agent cannot prepare; use an image with an ordinary root");
	return has_plain || ret->has_lvm
		       ? 0
		       : err_set(err, E_INSTALL,
				 "no partition of the image holds ext4, xfs, btrfs or LVM; take an image whose root is on one of these");
}

/* What is within LVM shows only once it is on the disk. */
int install_disk_judge(
	const struct install_disk *disk, const struct role_root *root, struct err *err)
{
	struct layout layout CLEANUP(layout_done) = {.root = 0};
	const struct facts written = {.disks = &layout.disk, .disk_count = 1};

	TRY(read_layout(disk, disk->fd, &layout, err));
	if (role_root_is_named(root) ? layout.has_lvm || plan_sees_root(&written, root)
				     : layout.root != 0)
		return 0;
	if (layout.member)
		return err_set(err, E_INSTALL,
			"what seems to be the image's root is %s; take an image whose root is ext4, xfs, btrfs or on LVM, or name such a root in os.root",
			layout.member);
	return err_set(err, E_INSTALL, "%s",
		layout.root
			? "os.root names no file system of the image; remove it from the role"
			: "the image's root is on LVM; name it, as in os.root: {lv: VG/LV}");
}

/* An old superblock at its new end would make the last partition a RAID member. */
static int clear_grown_end(struct install_disk *disk, struct err *err)
{
	struct gpt_partition last;
	uint64_t end, len;

	if (!gpt_partition(&disk->gpt, disk->gpt.last, &last))
		return 0;
	end = last.start_bytes + last.size_bytes;
	len = least(2 * GPT_HEAD_BYTES, end - disk->gpt.end_bytes);
	return install_disk_put(disk, disk->memory + ZEROS, len, end - len, err);
}

static int start_slots(struct install_disk *disk, const char *guid, struct err *err)
{
	struct slots_state state = {.format = SLOT_FORMAT,
		.slot = disk->slots.slot,
		.serial = 1,
		.has_raid = disk->slots.has_raid};

	TRY(random_hex(state.id, sizeof(state.id), err));
	(void)str_copy(state.guid, sizeof(state.guid), guid);
	(void)str_copy(state.image, sizeof(state.image), disk->role->image.sha256);
	slot_state_format(&state, disk->memory + HEAD + SLOT_STATE_OFFSET);
	return 0;
}

/* A partition may begin within the head, so that is on the disk before they are looked at. */
int install_disk_finish(struct install_disk *disk, struct err *err)
{
	struct layout layout CLEANUP(layout_done) = {.root = 0};
	const unsigned char *head = disk->memory + HEAD;
	size_t sector = disk->gpt.sector_bytes;
	char guid[GPT_GUID_SIZE];
	struct gpt_disk fit = {.size_bytes = disk->size_bytes, .guid = guid};
	/* libblkid cannot read with O_DIRECT. */
	int fd CLEANUP(fd_close) = fs_open(disk->env->run_fd, disk->path, O_RDONLY);

	TRY(install_disk_put(
		disk, head + 2 * sector, GPT_HEAD_BYTES - 2 * sector, 2 * sector, err));
	TRY(install_spread_finish(disk, disk->memory + SPARE, err));
	if (!disk->keeps_ids)
		TRY(slot_renew_filesystems(disk, disk->memory + SPARE, err));
	if (read_layout(disk, fd, &layout, err) < 0) {
		/* The head of an ISO has a signature, with which the disk is not blank. */
		IGNORE_RESULT(install_disk_blank(disk, NULL));
		return err->code;
	}
	TRY(install_make_guid(disk->facts, &layout.disk, disk->role->generation,
		layout.root, guid, err));
	/* Else the records in an image of an installed disk would count, and its identity stay. */
	if (strcmp(guid, disk->gpt.guid) == 0)
		TRY(install_make_guid(disk->facts, &layout.disk, disk->role->generation,
			layout.root + INSTALL_TWIN, guid, err));
	if (layout.may_grow)
		fit.grow_bytes = disk->role->grow_to_gib
					 ? (uint64_t)disk->role->grow_to_gib << 30
					 : UINT64_MAX;
	install_keep_restore(disk, &fit);
	if (disk->slots.format)
		TRY(start_slots(disk, guid, err));
	return install_disk_commit(disk, &fit, err);
}

int install_disk_commit(
	struct install_disk *disk, const struct gpt_disk *fit, struct err *err)
{
	const unsigned char *head = disk->memory + HEAD;
	const size_t sector = disk->gpt.sector_bytes,
		     len = gpt_fit(&disk->gpt, fit, disk->memory + SPARE);

	TRY(clear_grown_end(disk, err));
	/* The image is durable before any header of a table is written. */
	TRY(flush(disk, err));
	TRY(install_disk_put(
		disk, disk->memory + SPARE, len, disk->size_bytes - len, err));
	TRY(install_disk_put(disk, head + sector, GPT_HEAD_BYTES - sector, sector, err));
	TRY(flush(disk, err));
	TRY(install_disk_put(disk, head, sector, 0, err));
	TRY(flush(disk, err));
	tell_kernel(disk, &disk->gpt);
	return 0;
}
