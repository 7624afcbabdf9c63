/* SPDX-License-Identifier: MIT */
/* Carries the partitions of os.install.keepPartitions through an installation, and through a power failure during it. */
#include "steps/install/install_parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/le.h"
#include "formats/gpt.h"
#include "host/probe/block.h"
#include "model/install.h"

/* In the saved block: the signature, the old partition numbers, and the entries. */
enum { NUMBERS = 64, ENTRIES = GPT_ENTRY_BYTES, KEPT_MAX = 31 };
/* In an entry (UEFI 2.10, table 5.6). */
enum { FIRST_SECTOR = 32, LAST_SECTOR = 40 };

static unsigned char *entry_at(struct install_kept *kept, size_t index)
{
	return kept->block + ENTRIES + index * GPT_ENTRY_BYTES;
}

static bool read_saved(
	const struct install_disk *disk, unsigned char ret[INSTALL_KEPT_BYTES])
{
	int fd CLEANUP(fd_close) = fs_open(disk->env->run_fd, disk->path, O_RDONLY);

	return pread(fd, ret, INSTALL_KEPT_BYTES, BLOCK_KEPT_OFFSET) ==
		       INSTALL_KEPT_BYTES &&
	       memcmp(ret, BLOCK_KEPT_SIGNATURE, sizeof(BLOCK_KEPT_SIGNATURE)) == 0;
}

static int read_entries(struct install_disk *disk, struct err *err)
{
	struct fact_disk old = *disk->choice->disk;
	struct gpt gpt = {.head = NULL};
	size_t count = 0;
	int rc = 0;

	(void)str_copy(old.path, sizeof(old.path), disk->path);
	memcpy(disk->kept.block, BLOCK_KEPT_SIGNATURE, sizeof(BLOCK_KEPT_SIGNATURE));
	for (size_t i = 0; i < old.partition_count && rc == 0; i++) {
		const struct fact_partition *part = &old.partitions[i];

		if (!install_keeps(disk->role, part))
			continue;
		if ((!gpt.head && install_read_table(disk->env, &old, &gpt, err) < 0) ||
			count == KEPT_MAX || !gpt_entry(&gpt, part->number)) {
			rc = err_set(err, E_INSTALL,
				"cannot keep '%s': os.install.keepPartitions keeps up to %d partitions of an intact GPT",
				part->path, KEPT_MAX);
			break;
		}
		disk->kept.block[NUMBERS + count] = (unsigned char)part->number;
		memcpy(entry_at(&disk->kept, count++), gpt_entry(&gpt, part->number),
			GPT_ENTRY_BYTES);
	}
	free(gpt.head);
	return rc;
}

static int check_room(
	const struct install_disk *disk, unsigned int count, struct err *err)
{
	struct gpt_partition part;
	unsigned int unused = 0;

	if (disk->gpt.end_bytes > disk->kept.start_bytes)
		return err_set(err, E_INSTALL,
			"the image needs %llu MiB, and a partition of os.install.keepPartitions begins at %llu MiB; use a smaller image, or back that partition up and stop keeping it",
			(unsigned long long)disk->gpt.end_bytes >> 20,
			(unsigned long long)disk->kept.start_bytes >> 20);
	for (unsigned int number = 1; gpt_entry(&disk->gpt, number); number++)
		if (!gpt_partition(&disk->gpt, number, &part))
			unused++;
		else if (part.start_bytes < BLOCK_KEPT_OFFSET + INSTALL_KEPT_BYTES)
			return err_set(err, E_INSTALL,
				"os.install.keepPartitions needs an image whose partitions begin at 1 MiB or later");
	if (unused < count || gpt_entry(&disk->gpt, 129) ||
		disk->kept.end_bytes + (16U << 10) >= disk->size_bytes)
		return err_set(err, E_INSTALL,
			"the image's partition table has no room for os.install.keepPartitions");
	return 0;
}

int install_keep_find(struct install_disk *disk, struct err *err)
{
	struct install_kept *kept = &disk->kept;
	unsigned int count = 0;

	/* An earlier pass, from another server, has destroyed the table. */
	if (!kept->end_bytes && !disk->choice->disk->has_kept)
		TRY(read_entries(disk, err));
	else if (!kept->end_bytes && !read_saved(disk, kept->block))
		return err_errno(
			err, EIO, "read the kept partitions of %s", disk->choice->name);
	for (; count < KEPT_MAX && kept->block[NUMBERS + count]; count++) {
		const uint64_t start = le_read(entry_at(kept, count) + FIRST_SECTOR, 8) *
				       (uint64_t)disk->sector_bytes;
		const uint64_t end =
			(le_read(entry_at(kept, count) + LAST_SECTOR, 8) + 1) *
			(uint64_t)disk->sector_bytes;

		kept->start_bytes =
			count && kept->start_bytes < start ? kept->start_bytes : start;
		kept->end_bytes = kept->end_bytes > end ? kept->end_bytes : end;
	}
	return count ? check_room(disk, count, err) : 0;
}

int install_keep_save(const struct install_disk *disk, struct err *err)
{
	static const unsigned char none[INSTALL_KEPT_BYTES];
	unsigned char saved[INSTALL_KEPT_BYTES];

	if (!disk->kept.end_bytes && !read_saved(disk, saved))
		return 0;
	return block_write(disk->env, disk->path,
		BUF_VIEW((const char *)(disk->kept.end_bytes ? disk->kept.block : none),
			INSTALL_KEPT_BYTES),
		BLOCK_KEPT_OFFSET, err);
}

void install_keep_restore(struct install_disk *disk, struct gpt_disk *fit)
{
	struct install_kept *kept = &disk->kept;
	struct gpt_partition part;

	if (!kept->end_bytes || !gpt_partition(&disk->gpt, disk->gpt.last, &part))
		return;
	if (fit->grow_bytes > kept->start_bytes - part.start_bytes)
		fit->grow_bytes = kept->start_bytes - part.start_bytes;
	for (size_t i = 0; i < KEPT_MAX && kept->block[NUMBERS + i]; i++) {
		unsigned int number = kept->block[NUMBERS + i];

		while (!gpt_entry(&disk->gpt, number) ||
			gpt_partition(&disk->gpt, number, &part))
			number = number % GPT_NUMBER_MAX + 1;
		memcpy(gpt_entry(&disk->gpt, number), entry_at(kept, i), GPT_ENTRY_BYTES);
	}
}

size_t install_keep_span(
	const struct install_disk *disk, uint64_t offset, size_t len, bool *ret_is_kept)
{
	const uint64_t edges[] = {BLOCK_KEPT_OFFSET,
		BLOCK_KEPT_OFFSET + INSTALL_KEPT_BYTES, disk->kept.start_bytes,
		disk->kept.end_bytes};

	*ret_is_kept = false;
	for (size_t i = 0; i < ARRAY_LEN(edges) && disk->kept.end_bytes; i++) {
		if (offset >= edges[i])
			continue;
		*ret_is_kept = i % 2;
		return edges[i] - offset < len ? edges[i] - offset : len;
	}
	return len;
}
