/* SPDX-License-Identifier: MIT */
/* The parts of an OS update (node-os.md#updates). */
#ifndef PROMENADE_STEPS_INSTALL_SLOT_PARTS_H
#define PROMENADE_STEPS_INSTALL_SLOT_PARTS_H

#include "steps/install/install_parts.h"

struct slot_writer {
	/* The caller sets these. */
	char path[FACT_PATH_SIZE]; /* of the idle slot */
	uint64_t size_bytes;       /* that its file system may have */
	bool needs_raid;

	bool has_raid;
	char image_uuid[37],
		uuid[37]; /* of the root file system in the image, and in the slot */
	struct gpt_partition root; /* in the image */
	uint64_t checksum;
};

/* Writes the root partition of the role's image to the slot, and reads it back. The slot shows a file system only after that.
 * Blocks. Errors: as install_stream(). */
int slot_write(
	struct step_context *context, struct slot_writer *slot, struct err *err) MUST_USE;

/* For install_stream(), in the place of install_disk_begin(). */
int slot_write_begin(
	struct install_disk *disk, const unsigned char *head, struct err *err) MUST_USE;

/* The same for install_disk_write(). */
int slot_write_chunk(struct install_disk *disk, const unsigned char *bytes, size_t len,
	uint64_t offset, struct err *err) MUST_USE;

/* Grows the new slot, and copies this machine's identity and data from the target to it. record becomes its RECORD_SLOT.
 * Blocks. Errors: E_INSTALL, errno. */
int slot_carry(struct step_context *context, const struct slot_writer *slot,
	const struct buf *record, struct err *err) MUST_USE;

#endif
