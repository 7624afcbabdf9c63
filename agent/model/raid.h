/* SPDX-License-Identifier: MIT */
/*
 * The superblocks of Linux md arrays, and whether an array may be started from the members
 * that are here. The kernel takes the newest ones that it is given; it cannot know that newer
 * ones are missing. Pure; every number is a hostile disk's.
 */
#ifndef PROMENADE_MODEL_RAID_H
#define PROMENADE_MODEL_RAID_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "model/facts.h"

/* In the error of raid_judge() about halves that have run separately. */
#define RAID_DIVERGED "were each written without the other"

#define RAID_SUPER_SIZE 4096U
#define RAID_MEMBERS_MAX 64U  /* that one array may have here */
#define RAID_NUMBERS_MAX 384U /* devices that an array has ever had, mdadm's limit */

/* What the superblock of one member says of it and of the array. */
struct raid_member {
	struct fact_partition *part; /* the device; the caller's */
	unsigned int major, minor;   /* of the format: 1.0, 1.1, 1.2, 0.90 */
	char device[17]; /* the device's own UUID, 16 bytes; of 0.90 its number */
	char name[33];   /* "host:root"; of 0.90 the number of /dev/mdN */
	int level;       /* 0, 1, 10, ...; -1: linear */
	unsigned int layout, disks; /* of the whole array */
	unsigned int features;      /* MD_FEATURE_... */
	uint64_t events;            /* grows with each change of the array's state */
	uint64_t data_at;           /* where the data begins on this device, in bytes */
	unsigned int number;        /* of this device */
	uint16_t roles[RAID_NUMBERS_MAX]; /* by number: its place, or MD_DISK_ROLE_... */
};

/* Where a device of this size may have a superblock, in bytes: the place-th of four, in
 * libblkid's order. Where there is one at the end, one at the front is among the array's data.
 * UINT64_MAX: it is too small. */
uint64_t raid_place(unsigned int place, uint64_t size_bytes) MUST_USE;

/* Reads the RAID_SUPER_SIZE bytes from offset on. Sets all of ret but part. False when no
 * superblock that belongs there is among them. */
bool raid_read(const void *bytes, uint64_t offset, struct raid_member *ret) MUST_USE;

/* True when the RAID_SUPER_SIZE bytes at the end of a device, from end_offset on, are what an older array
 * has left in the data of the one whose superblock is front. That of an array in an array ends before. */
bool raid_is_remnant(const void *end, uint64_t end_offset, const void *front) MUST_USE;

/* Whether an array starts that lacks disks which were in use when it ran last. */
enum raid_lack {
	RAID_LACK_NOTHING, /* not yet: they may be slow to appear */
	RAID_LACK_OLD,     /* if they cannot have been written without the others */
	RAID_LACK_ANY      /* also if they may have newer data (`os.degraded: allow`) */
};

/* How an array is started. */
struct raid_start {
	uint64_t use;      /* a bit for each member that takes part */
	char warning[256]; /* what is wrong all the same, and what to do; or "" */
};

/* Judges one array by the members (1 to RAID_MEMBERS_MAX) that are here. Errors: E_ROOT, with
 * what is wrong and what to do; E_UNSUPPORTED for one that the OS's own mdadm may start. */
int raid_judge(const struct raid_member *members, size_t count, enum raid_lack lack,
	struct raid_start *ret, struct err *err) MUST_USE;

#endif
