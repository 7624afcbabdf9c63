/* SPDX-License-Identifier: MIT */
/* The GUID partition table at the head of a disk or of its image (UEFI 2.10, 5.3). Anybody may
 * have written it, so every number is checked. */
#ifndef PROMENADE_FORMATS_GPT_H
#define PROMENADE_FORMATS_GPT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"

/* So much of a disk's beginning holds the table, and as much of its end the copy. */
#define GPT_HEAD_BYTES (1U << 20)
#define GPT_GUID_SIZE 37U
#define GPT_NUMBER_MAX 255U /* the kernel's DISK_MAX_PARTS, less the disk itself */

struct gpt {
	unsigned char *head;      /* GPT_HEAD_BYTES; borrowed */
	size_t sector_bytes;      /* 512 or 4096 */
	unsigned int last;        /* number of the partition that ends last */
	uint64_t end_bytes;       /* where it ends in the image */
	char guid[GPT_GUID_SIZE]; /* that the image has */
};

struct gpt_partition {
	uint64_t start_bytes, size_bytes;
	char type[GPT_GUID_SIZE], uuid[GPT_GUID_SIZE]; /* lower-case */
	char name[37];                 /* the low byte of each character */
	const unsigned char *raw_uuid; /* 16 bytes in the head */
};

/* Reads the table in head, GPT_HEAD_BYTES of a disk. Errors: E_ARCHIVE, with a text that follows
 * "the image". */
int gpt_parse(unsigned char *head, struct gpt *ret, struct err *err) MUST_USE;

/* Fills ret with the partition of this number, from 1 on. False when there is none. */
bool gpt_partition(
	const struct gpt *gpt, unsigned int number, struct gpt_partition *ret) MUST_USE;

/* The size of the smallest disk that has room for the partitions and a MiB behind them. */
uint64_t gpt_least_bytes(const struct gpt *gpt) MUST_USE;

/* What a table is fitted to. */
struct gpt_disk {
	uint64_t size_bytes; /* at least gpt_least_bytes() */
	uint64_t
		grow_bytes; /* the last partition grows to at most this size; it never shrinks */
	const char *guid; /* as text */
};

/* Changes the table in the head into that of the disk, and writes the copy for the disk's end into
 * ret_copy, which has room for GPT_HEAD_BYTES. Returns the length of the copy. */
size_t gpt_fit(
	struct gpt *gpt, const struct gpt_disk *disk, unsigned char *ret_copy) MUST_USE;

/* Makes a partition larger by a multiple of the sector size, and moves those after it. gpt_fit() must follow. */
void gpt_enlarge(struct gpt *gpt, unsigned int number, uint64_t by_bytes);

/* Converts a table for 512-byte sectors, whose partitions begin and end at whole MiB, to 4096-byte sectors. gpt_fit() must follow.
 * Returns false, and changes nothing, if the table does not have the usual size. */
bool gpt_widen_sectors(struct gpt *gpt);

#define GPT_ENTRY_BYTES 128U

/* The raw entry with this number, used or not, or NULL. gpt_fit() must follow a change. */
unsigned char *gpt_entry(const struct gpt *gpt, unsigned int number) MUST_USE;

#endif
