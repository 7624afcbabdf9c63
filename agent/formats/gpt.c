/* SPDX-License-Identifier: MIT */
/*
 *	sector 0        1        2 ...                                  last
 *	protective MBR  header   entries   partitions ...   entries     header
 */
#include "formats/gpt.h"

#include <stdio.h>
#include <string.h>

#include <zlib.h>

#include "base/le.h"

/* Offsets in a header, in an entry and in the MBR: UEFI 2.10, tables 5.5, 5.6 and 5.1. */
enum { SIZE = 12, CRC = 16, OWN = 24, OTHER = 32, FIRST_USABLE = 40, LAST_USABLE = 48 };
enum { GUID = 56, ENTRIES = 72, COUNT = 80, STRIDE = 84, ENTRIES_CRC = 88, HEADER = 92 };
enum { UUID = 16, FIRST = 32, LAST = 40, NAME = 56, ENTRY = 128 };
enum { RECORDS = 446, RECORD = 16, SIGNATURE = 510 };
enum { RECORD_TYPE = 4, RECORD_START = 8, RECORD_SIZE = 12 };
#define PROTECTIVE 0xee

/* No disk is larger, and no product with the size of a sector overflows. */
#define SECTORS_MAX (1ULL << 48)

/* Where each byte of a GUID stands in its text: the first three fields are little-endian. */
static const unsigned char digits_at[16] = {
	6, 4, 2, 0, 11, 9, 16, 14, 19, 21, 24, 26, 28, 30, 32, 34};

static void guid_to_text(const unsigned char *guid, char ret[GPT_GUID_SIZE])
{
	memset(ret, '-', GPT_GUID_SIZE - 1);
	ret[GPT_GUID_SIZE - 1] = '\0';
	for (size_t i = 0; i < ARRAY_LEN(digits_at); i++) {
		ret[digits_at[i]] = "0123456789abcdef"[guid[i] >> 4];
		ret[digits_at[i] + 1] = "0123456789abcdef"[guid[i] & 15];
	}
}

static unsigned char *header_of(const struct gpt *gpt)
{
	return gpt->head + gpt->sector_bytes;
}

static unsigned char *entry_of(const struct gpt *gpt, unsigned int number)
{
	return gpt->head + le_read(header_of(gpt) + ENTRIES, 8) * gpt->sector_bytes +
	       (size_t)(number - 1) * ENTRY;
}

static uint64_t entry_sectors(const struct gpt *gpt)
{
	return (le_read(header_of(gpt) + COUNT, 4) * ENTRY + gpt->sector_bytes - 1) /
	       gpt->sector_bytes;
}

static uint64_t sum_entries(const struct gpt *gpt)
{
	return crc32_z(0, entry_of(gpt, 1), le_read(header_of(gpt) + COUNT, 4) * ENTRY);
}

/* The sum's own place counts as zeros. */
static uint64_t sum_header(const unsigned char *header)
{
	static const unsigned char zeros[4];

	return crc32_z(crc32_z(crc32_z(0, header, CRC), zeros, 4), header + CRC + 4,
		le_read(header + SIZE, 4) - CRC - 4);
}

/* The kernel reads no GPT without this record (block/partitions/efi.c, is_pmbr_valid). */
static unsigned char *find_protective(unsigned char *head)
{
	for (unsigned char *at = head + RECORDS; at < head + SIGNATURE; at += RECORD)
		if (at[RECORD_TYPE] == PROTECTIVE && le_read(at + RECORD_START, 4) == 1 &&
			le_read(head + SIGNATURE, 2) == 0xaa55)
			return at;
	return NULL;
}

static bool is_sound(const struct gpt *gpt)
{
	const unsigned char *header = header_of(gpt);
	uint64_t size = le_read(header + SIZE, 4), entries = le_read(header + ENTRIES, 8);
	uint64_t behind = entries + entry_sectors(gpt);

	return size >= HEADER && size <= gpt->sector_bytes &&
	       sum_header(header) == le_read(header + CRC, 4) &&
	       le_read(header + OWN, 8) == 1 && le_read(header + STRIDE, 4) == ENTRY &&
	       entries >= 2 && entries < SECTORS_MAX &&
	       behind <= GPT_HEAD_BYTES / gpt->sector_bytes &&
	       behind <= le_read(header + FIRST_USABLE, 8) &&
	       sum_entries(gpt) == le_read(header + ENTRIES_CRC, 4);
}

bool gpt_partition(const struct gpt *gpt, unsigned int number, struct gpt_partition *ret)
{
	const unsigned char *entry;

	if (!number || number > le_read(header_of(gpt) + COUNT, 4))
		return false;
	entry = entry_of(gpt, number);
	ret->start_bytes = le_read(entry + FIRST, 8) * gpt->sector_bytes;
	ret->size_bytes =
		(le_read(entry + LAST, 8) + 1) * gpt->sector_bytes - ret->start_bytes;
	ret->raw_uuid = entry + UUID;
	memset(ret->name, 0, sizeof(ret->name));
	for (size_t i = 0; i < sizeof(ret->name) - 1; i++)
		ret->name[i] = (char)entry[NAME + 2 * i];
	guid_to_text(entry, ret->type);
	guid_to_text(entry + UUID, ret->uuid);
	return le_read(entry, 8) || le_read(entry + 8, 8);
}

static bool overlaps_earlier(
	const struct gpt *gpt, unsigned int number, const struct gpt_partition *part)
{
	struct gpt_partition other;

	while (--number)
		if (gpt_partition(gpt, number, &other) &&
			other.start_bytes < part->start_bytes + part->size_bytes &&
			part->start_bytes < other.start_bytes + other.size_bytes)
			return true;
	return false;
}

/* False when a partition cannot be where its entry says. */
static bool find_last(struct gpt *gpt)
{
	const unsigned char *header = header_of(gpt);
	struct gpt_partition part;

	for (unsigned int number = 1; number <= le_read(header + COUNT, 4); number++) {
		uint64_t first = le_read(entry_of(gpt, number) + FIRST, 8);
		uint64_t last = le_read(entry_of(gpt, number) + LAST, 8);

		if (!gpt_partition(gpt, number, &part))
			continue;
		if (number > GPT_NUMBER_MAX ||
			first < le_read(header + FIRST_USABLE, 8) || last < first ||
			last >= SECTORS_MAX || overlaps_earlier(gpt, number, &part))
			return false;
		if (part.start_bytes + part.size_bytes > gpt->end_bytes) {
			gpt->end_bytes = part.start_bytes + part.size_bytes;
			gpt->last = number;
		}
	}
	return true;
}

int gpt_parse(unsigned char *head, struct gpt *ret, struct err *err)
{
	struct gpt gpt = {.head = head};

	if (memcmp(head, "QFI\xfb", 4) == 0)
		return err_set(err, E_ARCHIVE, "is a qcow2 file");
	gpt.sector_bytes = memcmp(head + 512, "EFI PART", 8) == 0 ? 512 : 4096;
	if (memcmp(header_of(&gpt), "EFI PART", 8) != 0 || !find_protective(head))
		return err_set(err, E_ARCHIVE, "is no disk with a GUID partition table");
	if (!is_sound(&gpt) || !find_last(&gpt))
		return err_set(err, E_ARCHIVE, "has a damaged partition table");
	if (gpt.end_bytes <= GPT_HEAD_BYTES)
		return err_set(err, E_ARCHIVE, "has no partition that could hold an OS");
	guid_to_text(header_of(&gpt) + GUID, gpt.guid);
	*ret = gpt;
	return 0;
}

/* The second table needs less. But libblkid looks for RAID superblocks in the last MiB, so no byte
 * may go there before the image's digest is known. */
uint64_t gpt_least_bytes(const struct gpt *gpt)
{
	return gpt->end_bytes + GPT_HEAD_BYTES;
}

/* It ends at a whole MiB, as partitioning programs have it. */
static void grow_last(struct gpt *gpt, uint64_t room_bytes, uint64_t grow_bytes)
{
	unsigned char *entry = entry_of(gpt, gpt->last);
	uint64_t start = le_read(entry + FIRST, 8) * gpt->sector_bytes;
	uint64_t end = grow_bytes < room_bytes - start ? start + grow_bytes : room_bytes;

	end -= end % GPT_HEAD_BYTES;
	if (end > gpt->end_bytes)
		le_write(entry + LAST, 8, end / gpt->sector_bytes - 1);
}

/* In a hybrid MBR other records follow the protective one, which then keeps its size. */
static void fit_protective(unsigned char *head, uint64_t last)
{
	unsigned int count = 0;

	for (size_t at = RECORDS; at < SIGNATURE; at += RECORD)
		count += head[at + RECORD_TYPE] != 0;
	if (count == 1)
		le_write(find_protective(head) + RECORD_SIZE, 4,
			last < UINT32_MAX ? last : UINT32_MAX);
}

size_t gpt_fit(struct gpt *gpt, const struct gpt_disk *disk, unsigned char *ret_copy)
{
	size_t len = entry_sectors(gpt) * gpt->sector_bytes;
	unsigned char *header = header_of(gpt), *other = ret_copy + len;
	uint64_t last = disk->size_bytes / gpt->sector_bytes - 1;
	uint64_t entries = last - entry_sectors(gpt);

	grow_last(gpt, entries * gpt->sector_bytes, disk->grow_bytes);
	fit_protective(gpt->head, last);
	for (size_t i = 0; i < ARRAY_LEN(digits_at); i++)
		(void)sscanf(disk->guid + digits_at[i], "%2hhx", &header[GUID + i]);
	le_write(header + OTHER, 8, last);
	le_write(header + LAST_USABLE, 8, entries - 1);
	le_write(header + ENTRIES_CRC, 4, sum_entries(gpt));
	le_write(header + CRC, 4, sum_header(header));

	memcpy(ret_copy, entry_of(gpt, 1), len);
	memcpy(other, header, gpt->sector_bytes);
	le_write(other + OWN, 8, last);
	le_write(other + OTHER, 8, 1);
	le_write(other + ENTRIES, 8, entries);
	le_write(other + CRC, 4, sum_header(other));
	return len + gpt->sector_bytes;
}

void gpt_enlarge(struct gpt *gpt, unsigned int number, uint64_t by_bytes)
{
	const uint64_t last = le_read(entry_of(gpt, number) + LAST, 8),
		       by = by_bytes / gpt->sector_bytes;

	for (unsigned int other = 1; other <= le_read(header_of(gpt) + COUNT, 4);
		other++) {
		unsigned char *entry = entry_of(gpt, other);

		if (le_read(entry + FIRST, 8) > last)
			le_write(entry + FIRST, 8, le_read(entry + FIRST, 8) + by);
		if (le_read(entry + LAST, 8) >= last)
			le_write(entry + LAST, 8, le_read(entry + LAST, 8) + by);
	}
	gpt->end_bytes += by_bytes;
}

bool gpt_widen_sectors(struct gpt *gpt)
{
	unsigned char header[512], entries[128 * ENTRY];

	if (gpt->sector_bytes != 512 || le_read(header_of(gpt) + COUNT, 4) != 128)
		return false;
	memcpy(header, header_of(gpt), sizeof(header));
	memcpy(entries, entry_of(gpt, 1), sizeof(entries));
	for (unsigned char *entry = entries; entry < entries + sizeof(entries);
		entry += ENTRY) {
		le_write(entry + FIRST, 8, le_read(entry + FIRST, 8) / 8);
		le_write(entry + LAST, 8, le_read(entry + LAST, 8) / 8);
	}
	le_write(header + ENTRIES, 8, 2);
	le_write(header + FIRST_USABLE, 8, GPT_HEAD_BYTES / 4096);
	memset(gpt->head + 512, 0, GPT_HEAD_BYTES - 512);
	gpt->sector_bytes = 4096;
	memcpy(header_of(gpt), header, sizeof(header));
	memcpy(entry_of(gpt, 1), entries, sizeof(entries));
	return true;
}

unsigned char *gpt_entry(const struct gpt *gpt, unsigned int number)
{
	return number && number <= le_read(header_of(gpt) + COUNT, 4)
		       ? entry_of(gpt, number)
		       : NULL;
}
