/* SPDX-License-Identifier: MIT */
/*
 * The sector that says which slot of the node OS boots (node-os.md#slot-state). It is a GRUB environment block, so the boot
 * loader and the agent read the same bytes, and one atomic write switches both.
 */
#ifndef PROMENADE_MODEL_DISK_SLOT_STATE_H
#define PROMENADE_MODEL_DISK_SLOT_STATE_H

#include <stdbool.h>

#include "base/compiler.h"

/* Between the partition table and the first partition. */
#define SLOT_STATE_OFFSET (512U << 10)
#define SLOT_STATE_BYTES 512U
#define SLOT_FORMAT 1U
#define SLOT_BLOCK_SIGNATURE "# GRUB Environment Block\n"

/* Partition numbers. */
enum { SLOT_ESP = 2, SLOT_A, SLOT_B, SLOT_VAR };

/* Of the idle slot. The numbers are stored. */
enum slot_phase { SLOT_UNUSED, SLOT_WRITING, SLOT_TRIAL, SLOT_FAILED };

struct slots_state {
	unsigned int format;   /* 0: the disk has no slots */
	unsigned int slot;     /* the proven one */
	unsigned int size_mib; /* of each slot */
	unsigned int phase;
	unsigned int serial; /* of two halves, the higher one counts */
	unsigned int is_mirrored;
	unsigned int has_raid,
		next_has_raid; /* the initramfs of the proven and of the idle slot assembles md arrays */
	char id[17]; /* random, so that a pod's raw disk cannot pose as the other half */
	char guid[37]; /* of the disk that was installed */
	char pair[9];  /* changes whenever a new disk joins the mirror */
	char image[17], next_image[17],
		role[17]; /* prefixes of digests; the role is the one that asked for the update */
	char reason[200]; /* why the update failed */
};

/* Parses SLOT_STATE_BYTES untrusted bytes. Returns a zeroed state if they are not a valid one. */
struct slots_state slot_state_parse(const void *sector) MUST_USE;

/* Writes SLOT_STATE_BYTES. */
void slot_state_format(const struct slots_state *state, void *ret);

/* True if the last trial was of other kernel parameters, in the proven slot. */
bool slot_state_is_of_parameters(const struct slots_state *state) MUST_USE;

/* The partition number of the slot that is not the proven one. */
unsigned int slot_state_idle(const struct slots_state *state) MUST_USE;

#endif
