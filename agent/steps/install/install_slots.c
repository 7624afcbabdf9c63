/* SPDX-License-Identifier: MIT */
/* The image of the node OS is compact, and is made for 512-byte sectors. This fits it to the disk (node-os.md#disk-layout). */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/le.h"
#include "base/log.h"
#include "steps/install/install_parts.h"

#define SLOT_BYTES (4ULL << 30)

static const char *const slots[INSTALL_SLOTS] = {
	"promenade-a", "promenade-b", "promenade-var"};

/* The fields of a FAT16 boot sector that count sectors: per cluster, reserved, in all, per FAT, hidden, and in all if there are many. */
static const struct {
	size_t offset, size;
} fat_counts[] = {{13, 1}, {14, 2}, {19, 2}, {22, 2}, {28, 4}, {32, 4}};
enum { FAT_SECTOR_BYTES = 11, FAT_ROOT_ENTRIES = 17 };

bool install_is_slot(const struct gpt_partition *part)
{
	return str_equals_any(part->name, slots, INSTALL_SLOTS);
}

struct install_spread install_spread(struct gpt *gpt, int sector_bytes)
{
	const struct install_spread none = {.image_end_bytes = gpt->end_bytes};
	const unsigned int mib = slot_state_parse(gpt->head + SLOT_STATE_OFFSET).size_mib;
	const uint64_t slot_bytes = mib ? (uint64_t)mib << 20 : SLOT_BYTES;
	struct install_spread spread = none;
	unsigned int numbers[INSTALL_SLOTS], count = 0;
	struct gpt_partition part;

	for (unsigned int number = 1; number <= GPT_NUMBER_MAX; number++) {
		if (!gpt_partition(gpt, number, &part))
			continue;
		if ((part.start_bytes | part.size_bytes) % GPT_HEAD_BYTES)
			return none;
		if (count == INSTALL_SLOTS || !install_is_slot(&part))
			continue;
		spread.gaps[count].at_bytes = part.start_bytes + part.size_bytes;
		spread.gaps[count].size_bytes =
			part.size_bytes < slot_bytes ? slot_bytes - part.size_bytes : 0;
		numbers[count++] = number;
	}
	if (count < INSTALL_SLOTS)
		return none;
	for (size_t i = 0; i < INSTALL_SLOTS; i++)
		gpt_enlarge(gpt, numbers[i], spread.gaps[i].size_bytes);
	spread.is_widened = sector_bytes == 4096 && gpt_widen_sectors(gpt);
	return spread;
}

uint64_t install_spread_offset(const struct install_spread *spread, uint64_t offset)
{
	uint64_t moved = offset;

	for (size_t i = 0; i < INSTALL_SLOTS; i++)
		if (offset >= spread->gaps[i].at_bytes)
			moved += spread->gaps[i].size_bytes;
	return moved;
}

/* No byte moves if every region of the file system is a multiple of 4096 bytes. */
static bool widen_fat(unsigned char *sector)
{
	const uint64_t root_entries = le_read(sector + FAT_ROOT_ENTRIES, 2);

	if (le_read(sector + FAT_SECTOR_BYTES, 2) != 512 || !root_entries ||
		root_entries % 128)
		return false;
	for (size_t i = 0; i < ARRAY_LEN(fat_counts); i++) {
		const uint64_t count =
			le_read(sector + fat_counts[i].offset, fat_counts[i].size);

		if (count % 8)
			return false;
		for (size_t byte = 0; byte < fat_counts[i].size; byte++)
			sector[fat_counts[i].offset + byte] =
				(unsigned char)(count / 8 >> 8 * byte);
	}
	sector[FAT_SECTOR_BYTES + 1] = 4096 >> 8;
	return true;
}

int install_spread_finish(
	const struct install_disk *disk, unsigned char *buffer, struct err *err)
{
	const struct install_spread *spread = &disk->spread;
	struct gpt_partition part;

	/* An old superblock there would make the partition a RAID member. */
	for (size_t i = 0; i < INSTALL_SLOTS; i++)
		if (spread->gaps[i].size_bytes)
			TRY(install_disk_put(disk, memset(buffer, 0, GPT_HEAD_BYTES),
				GPT_HEAD_BYTES,
				install_spread_offset(spread, spread->gaps[i].at_bytes) -
					GPT_HEAD_BYTES,
				err));
	for (unsigned int number = 1; spread->is_widened && number <= GPT_NUMBER_MAX;
		number++) {
		if (!gpt_partition(&disk->gpt, number, &part) ||
			strcmp(part.type, INSTALL_TYPE_OF_ESP) != 0)
			continue;
		if (pread(disk->fd, buffer, 4096, (off_t)part.start_bytes) < 0)
			return err_errno(err, errno, "read from %s", disk->choice->name);
		if (widen_fat(buffer))
			TRY(install_disk_put(disk, buffer, 4096, part.start_bytes, err));
		else
			log_event(LOG_LEVEL_WARN, "install", "warn",
				"the image's EFI system partition cannot be converted to 4096-byte sectors, so this OS starts only by netboot");
	}
	return 0;
}
