/* SPDX-License-Identifier: MIT */
/* What the files of this folder have of each other. install.md#what-is-written has the order of
 * the writes, and why a disk is blank or whole after each of them. */
#ifndef PROMENADE_STEPS_INSTALL_INSTALL_PARTS_H
#define PROMENADE_STEPS_INSTALL_INSTALL_PARTS_H

#include <stdbool.h>
#include <stdint.h>

#include "formats/gpt.h"
#include "model/install.h"
#include "steps/step.h"

/* So much is cleared at each end. It has the second header of LUKS2, at up to 4 MiB, and what md
 * and ZFS have left at the end of an old partition that ended where the grown one will. */
#define INSTALL_CLEAR_BYTES (8U << 20)

#define INSTALL_TYPE_OF_ESP "c12a7328-f81f-11d2-ba4b-00a0c93ec93b"
/* The node OS has two slots and /var. */
#define INSTALL_SLOTS 3U
/* Their file systems leave so much free at the end, for an md superblock or for encryption in place. */
#define INSTALL_SLOT_RESERVE_BYTES (64U << 20)

/* How the disk differs from the image. */
struct install_spread {
	uint64_t image_end_bytes; /* of its last partition */
	struct {
		uint64_t at_bytes, size_bytes; /* at_bytes counts in the image */
	} gaps[INSTALL_SLOTS];
	bool is_widened; /* to 4096-byte sectors */
};

#define INSTALL_KEPT_BYTES 4096U

/* The partitions of os.install.keepPartitions. */
struct install_kept {
	uint64_t start_bytes, end_bytes; /* of all of them; 0 without any */
	unsigned char block
		[INSTALL_KEPT_BYTES]; /* their entries, as saved at BLOCK_KEPT_OFFSET */
};

struct slot_writer;

/* The disk that an image goes to. The first block is the caller's, and borrowed. */
struct install_disk {
	struct env *env;
	const struct facts *facts;
	const struct role_install *role;
	const struct install_choice *choice;
	bool keeps_ids;    /* of the node OS, because the role may name one */
	bool is_rehearsal; /* the image is judged, and nothing is written */
	struct slot_writer
		*slot; /* not NULL: only the image's root is written, to a slot */

	int fd;
	const char *path;
	uint64_t size_bytes;
	int sector_bytes;
	unsigned char *memory; /* NULL: not open */
	struct gpt gpt;        /* of the image, once it has begun */
	struct install_spread spread;
	struct slots_state slots; /* of the image */
	struct install_kept kept;
	bool is_zeroed; /* where the image will be */
};

/* Opens the disk; unless it is a rehearsal, for this process alone, and without the volumes on it.
 * Caller install_disk_done()s, also on failure. Errors: errno (EBUSY: it is in use); E_NOT_YET when
 * its name has gone to another disk. */
int install_disk_open(struct install_disk *disk, struct err *err) MUST_USE;

/* Keeps the first GPT_HEAD_BYTES of the image, and makes the disk blank if the image fits it.
 * Blocks. Errors: those of gpt_parse(); E_INSTALL; errno. */
int install_disk_begin(
	struct install_disk *disk, const unsigned char *head, struct err *err) MUST_USE;

/* Writes len bytes of the image, which begin at a page, to their offset behind the head. What lies
 * behind the last partition is left out. Blocks. Errors: errno. */
int install_disk_write(struct install_disk *disk, const unsigned char *bytes, size_t len,
	uint64_t offset, struct err *err) MUST_USE;

/* Writes whole sectors from page-aligned memory, except to partitions that are kept. Blocks. Errors: errno. */
int install_disk_put(const struct install_disk *disk, const unsigned char *bytes,
	size_t len, uint64_t offset, struct err *err) MUST_USE;

/* Zeroes every place where the disk or one of its old partitions can have a signature. With is_read_back it
 * only verifies that. buffer is page-aligned and has GPT_HEAD_BYTES. Blocks. Errors: errno. */
int install_wipe(const struct install_disk *disk, unsigned char *buffer,
	bool is_read_back, struct err *err) MUST_USE;

/* Ends a rehearsal. Errors: E_INSTALL when nothing in the image can be the role's root; errno. */
int install_disk_judge(const struct install_disk *disk, const struct role_root *root,
	struct err *err) MUST_USE;

/* Writes the partition table and the rest of the head, and tells the kernel: the disk is whole.
 * Blocks. Errors: E_INSTALL when nothing in the image can be a root; errno. */
int install_disk_finish(struct install_disk *disk, struct err *err) MUST_USE;

/* Closes and frees; takes one that was not opened. */
void install_disk_done(struct install_disk *disk);

/* Fetches the role's image onto the open disk, all but its head, and succeeds when it had the role's
 * digest. Blocks, and shows its progress. Errors: those of fetch_streams() and of the disk;
 * E_DIGEST; E_INSTALL. */
int install_stream(struct step_context *context, struct install_disk *disk,
	struct err *err) MUST_USE;

/* What a file system says of itself without being mounted. */
enum use { USE_UNKNOWN, USE_NO_BOOT, USE_NO_ROOT, USE_ROOT, USE_OSTREE };

/* Looks at the file system that begins at start_bytes. */
enum use install_find_use(
	int fd, uint64_t start_bytes, const struct fact_partition *part) MUST_USE;

/* The offset of the inode of an ext4's top directory, or of that directory's first block. */
uint64_t install_find_ext_top(int fd, uint64_t start, bool wants_block) MUST_USE;

/* Fetches the beginning of the image, and reports how much disk space its partition table needs. Those
 * bytes are not verified. Blocks. Errors: as install_stream(). */
int install_measure(struct step_context *context, const struct role_install *role,
	uint64_t *ret_bytes, struct err *err) MUST_USE;

/* For the steps that are done once on each OS that was installed. This is their check: it asks for
 * apply until install_record() has been called. Reads only, and does not fail. */
int install_check_once(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err) MUST_USE;

/* True when the step is on record as done. */
bool install_is_recorded(
	const struct step_context *context, const struct step *step) MUST_USE;

/* Records that the step is done. With a failure, which an OS can do with, it has the check warn
 * instead, and the next boot tries again. Errors: those of fs_replace(). */
int install_record(struct step_context *context, const struct step *step,
	const struct err *failure, struct err *err) MUST_USE;

/* Adds edits that make the OS mount its file systems by ID. An OS that is not new is changed only if another
 * disk has one of its labels. */
void install_pin_labels(
	const struct step_context *context, bool is_new, struct edits *ret);

/* Reads the table that a disk has now. Caller frees ret->head. Errors: errno, and those of
 * gpt_parse(). */
int install_read_table(const struct env *env, const struct fact_disk *disk,
	struct gpt *ret, struct err *err) MUST_USE;

/* True for a slot or /var of the node OS. */
bool install_is_slot(const struct gpt_partition *part) MUST_USE;

/* Changes the table of the node OS into the one that a disk with this sector size gets. Any other table stays as it is. */
struct install_spread install_spread(struct gpt *gpt, int sector_bytes);

/* Where the MiB that begins at this offset of the image belongs on the disk. */
uint64_t install_spread_offset(
	const struct install_spread *spread, uint64_t offset) MUST_USE;

/* After the image is written, clears the new ends of its partitions and converts its EFI system partition. buffer is as for
 * install_wipe(). Blocks. Errors: errno. */
int install_spread_finish(
	const struct install_disk *disk, unsigned char *buffer, struct err *err) MUST_USE;

/* Finds the partitions to keep, and checks that the image ends before them. Errors: E_INSTALL, errno. */
int install_keep_find(struct install_disk *disk, struct err *err) MUST_USE;

/* Saves their entries on the disk, before its partition table is destroyed. Errors: errno. */
int install_keep_save(const struct install_disk *disk, struct err *err) MUST_USE;

/* Adds them to the new table, and limits the growth of the image's last partition. */
void install_keep_restore(struct install_disk *disk, struct gpt_disk *fit);

/* How many of the len bytes at offset are alike in being kept or not. */
size_t install_keep_span(const struct install_disk *disk, uint64_t offset, size_t len,
	bool *ret_is_kept) MUST_USE;

/* Makes the open disk count as blank. Blocks. Errors: errno. */
int install_disk_blank(struct install_disk *disk, struct err *err) MUST_USE;

/* Writes the table in disk->gpt, fitted to the disk, and its first sector last. Blocks. Errors: errno. */
int install_disk_commit(
	struct install_disk *disk, const struct gpt_disk *fit, struct err *err) MUST_USE;

/* Erases a disk that is blank or approved by os.erase. Blocks. Errors: E_INSTALL, errno. */
int install_erase(struct env *env, const struct facts *facts,
	const struct role_install *role, const struct fact_disk *target,
	struct err *err) MUST_USE;

/* Grows the mounted file system fd to part->size_bytes. Returns what ioctl(2) does. */
int install_resize(
	const struct sys_ops *sys, int fd, const struct fact_partition *part) MUST_USE;

#endif
