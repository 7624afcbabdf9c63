/* SPDX-License-Identifier: MIT */
/* Removes the signatures of a disk's old contents. It writes zeros and reads them back, because a discard
 * guarantees nothing. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "host/probe/block.h"
#include "model/disk/disk_search.h"
#include "steps/install/install_parts.h"

#define GIB (1ULL << 30)

/* Offsets within a device: its start, the superblock mirrors of btrfs, and the label copies of Ceph 19 and later.
 * INSTALL_CLEAR_BYTES from there also cover an OSD on the first logical volume, which begins at 1 MiB. */
static const uint64_t places[] = {
	0, 64 << 20, 256 * GIB, GIB, 10 * GIB, 100 * GIB, 1000 * GIB};

struct wipe {
	const struct install_disk *disk;
	unsigned char *buffer;
	bool is_read_back;
};

static bool reads_as_zeros(const struct wipe *wipe, uint64_t offset, size_t len)
{
	return pread(wipe->disk->fd, wipe->buffer, len, (off_t)offset) == (ssize_t)len &&
	       !wipe->buffer[0] && memcmp(wipe->buffer, wipe->buffer + 1, len - 1) == 0;
}

/* The first sector has the note, and stays. */
static int wipe_range(
	const struct wipe *wipe, uint64_t from, uint64_t limit, struct err *err)
{
	const struct install_disk *disk = wipe->disk;
	const uint64_t end =
		from + INSTALL_CLEAR_BYTES < limit ? from + INSTALL_CLEAR_BYTES : limit;

	for (uint64_t at = from ? from : (uint64_t)disk->sector_bytes, len; at < end;
		at += len) {
		bool is_kept;

		len = install_keep_span(disk, at,
			end - at < GPT_HEAD_BYTES ? end - at : GPT_HEAD_BYTES, &is_kept);
		if (is_kept || reads_as_zeros(wipe, at, len))
			continue;
		if (wipe->is_read_back)
			return err_set(err, EIO,
				"%s does not return the zeros that were written at %llu MiB; replace the disk",
				disk->choice->name, (unsigned long long)at >> 20);
		TRY(install_disk_put(disk, memset(wipe->buffer, 0, len), len, at, err));
	}
	return 0;
}

static int wipe_device(
	const struct wipe *wipe, uint64_t start, uint64_t size, struct err *err)
{
	const uint64_t end = start + size < wipe->disk->size_bytes
				     ? start + size
				     : wipe->disk->size_bytes;

	for (size_t i = 0; i < ARRAY_LEN(places); i++)
		TRY(wipe_range(wipe, start + places[i], end, err));
	return end > start + INSTALL_CLEAR_BYTES
		       ? wipe_range(wipe, end - INSTALL_CLEAR_BYTES, end, err)
		       : 0;
}

int install_wipe(const struct install_disk *disk, unsigned char *buffer,
	bool is_read_back, struct err *err)
{
	const struct wipe wipe = {disk, buffer, is_read_back};
	const struct fact_disk *old = disk->choice->disk;

	for (size_t i = 0; i < old->partition_count; i++)
		if (old->partitions[i].start_bytes)
			TRY(wipe_device(&wipe, old->partitions[i].start_bytes,
				old->partitions[i].size_bytes, err));
	return wipe_device(&wipe, 0, disk->size_bytes, err);
}

int install_erase(struct env *env, const struct facts *facts,
	const struct role_install *role, const struct fact_disk *target, struct err *err)
{
	static const char zeros[512];
	struct install_choice choice = {.disk = target,
		.action = INSTALL_DESTROY,
		.approval = disk_find_approval(facts, role, target)};
	struct install_disk disk CLEANUP(install_disk_done) = {
		.env = env, .facts = facts, .role = role, .choice = &choice};

	if (!choice.approval && !disk_is_blank(target))
		return disk_ask_approval(facts, target, "is not blank", err);
	disk_describe(facts, target, choice.name, sizeof(choice.name));
	TRY(install_disk_open(&disk, err));
	TRY(install_disk_blank(&disk, err));
	/* With the note, a rule for the OS would prefer this disk to all others. */
	return block_write(env, disk.path, BUF_VIEW(zeros, sizeof(zeros)), 0, err);
}
