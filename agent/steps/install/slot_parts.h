/* SPDX-License-Identifier: MIT */
/* The parts of an OS update (node-os.md#updates). */
#ifndef PROMENADE_STEPS_INSTALL_SLOT_PARTS_H
#define PROMENADE_STEPS_INSTALL_SLOT_PARTS_H

#include "steps/install/install_parts.h"

#define SLOT_MENU_PATH "/boot/grub/grub.cfg"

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

/* Appends the paths in /etc that slot_carry() copies. Errors: -ENOMEM. */
int slot_list_settings(const struct env *env, struct strlist *ret) MUST_USE;

/* True if the target's file was created or changed after the image was built. */
bool slot_is_edited(const struct env *env, const char *path) MUST_USE;

/* Gives the ext4 whose first 4096 bytes are at start a random UUID. Errors: E_INSTALL if that would break its checksums; errno. */
int slot_renew_uuid(unsigned char *start, char ret_old[37], char ret_new[37],
	struct err *err) MUST_USE;

/* True if promenade-node-os has made this table. Another image may name its partitions in ways that the agent does not rewrite. */
bool slot_has_standard_ids(struct gpt *gpt) MUST_USE;

/* Gives the partitions of the node OS random PARTUUIDs. Errors: errno. */
int slot_renew_partuuids(struct gpt *gpt, struct err *err) MUST_USE;

/* Gives the root and /var that were just written random UUIDs. buffer is as for install_wipe(). Blocks. Errors: errno. */
int slot_renew_filesystems(
	const struct install_disk *disk, unsigned char *buffer, struct err *err) MUST_USE;

/* Replaces each occurrence of a text in a file of the target, if that exists. Errors: errno. */
int slot_replace_text(const struct env *env, const char *path, const char *from,
	const char *to, struct err *err) MUST_USE;

/* For the identity step; these do nothing for an OS without slots. Adds the udev rule that a /var with the image's UUID needs. */
void slot_ids_edit(const struct step_context *context, struct edits *ret);

/* True if fstab still names /var as the image does. */
bool slot_ids_are_shared(const struct step_context *context) MUST_USE;

/* Makes fstab name this disk's /var and, for a new installation, the boot entry name its root. Errors: E_ROOT, errno. */
int slot_ids_apply(
	const struct step_context *context, bool is_new, struct err *err) MUST_USE;

/* Appends text as one word, for both GRUB and the shell. */
void slot_add_quoted(struct buf *ret, const char *text);

/* Appends each kernel parameter of text in that way, after a space. Errors: those of cmdline_parse(). */
int slot_add_parameters(struct buf *ret, const char *text, struct err *err) MUST_USE;

#endif
