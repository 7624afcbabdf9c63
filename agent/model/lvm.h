/* SPDX-License-Identifier: MIT */
/*
 * The metadata of LVM2: from the text of a volume group to tables for device-mapper. Anybody may
 * have written it, so every number is checked. Layouts: lvm2 lib/format_text/layout.h; the
 * text is that of vgcfgbackup(8).
 */
#ifndef PROMENADE_MODEL_LVM_H
#define PROMENADE_MODEL_LVM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "model/facts.h"

#define LVM_SECTOR 512U
#define LVM_NAME_SIZE 128U /* what device-mapper takes */

/* The label of a physical volume is in one of its first sectors. */
#define LVM_LABEL_BYTES (4 * LVM_SECTOR)

/* Where the metadata areas are, in bytes, by that label; 0 for each that is not there. */
void lvm_find_areas(const unsigned char front[LVM_LABEL_BYTES], uint64_t ret[2]);

/* Where the text is in its area, and how large that is; in bytes. */
struct lvm_place {
	uint64_t offset, size, area_size;
	uint32_t checksum;
};

/* Reads the first sector of a metadata area. What goes beyond the area's end continues behind
 * that sector. False when there is no text, as on a volume that leaves it to others. */
bool lvm_find_text(
	const unsigned char header[LVM_SECTOR], struct lvm_place *ret) MUST_USE;

/* The checksum of areas and texts. */
uint32_t lvm_checksum(const void *bytes, size_t len) MUST_USE;

struct lvm_node; /* "name = value" or "name {" of the text */

/* A physical volume, with its copy of the group's metadata. */
struct lvm_copy {
	struct fact_partition *member; /* borrowed */
	char number[24];               /* "MAJOR:MINOR"; "": it is there twice */
	char *text;                    /* NULL: none */
	char name[LVM_NAME_SIZE];      /* of the group; "": there is no sound text */
	char id[33];                   /* of the group, without hyphens */
	uint64_t seqno;                /* the highest is the newest */
	struct lvm_node *nodes;
	size_t node_count;
	const struct lvm_copy *all; /* the physical volumes that are here; borrowed */
	size_t all_count;
};

/* Reads copy->text into name, id, seqno and nodes; a damaged one leaves name "". */
void lvm_parse(struct lvm_copy *copy);

/* Frees the text and what was read of it; takes a zeroed one. */
void lvm_copy_done(struct lvm_copy *copy);

/* Succeeds when this machine may use the group at all. Errors: E_ROOT, with a reason that names
 * the group. */
int lvm_check_group(const struct lvm_copy *group, struct err *err) MUST_USE;

/* True when the group has a mirror of LVM's own, and a disk is absent that it has not given up.
 * lvm2 would start such a mirror unasked, although the half that is here may be the older one. */
bool lvm_may_be_stale(const struct lvm_copy *group) MUST_USE;

struct lvm_volume {
	char name[2 * LVM_NAME_SIZE]; /* "vg0/root" */
	char map[LVM_NAME_SIZE];      /* "vg0-root" in /dev/mapper */
	char uuid[80];                /* "LVM-..." of the device */
	bool read_only;
	struct buf table; /* one target a line */
};

/* The next logical volume that people see, behind *at, which is 0 before the first. Returns 1, or
 * 0 when there is none; on an error ret has its name and no table. Caller buf_done()s ret->table.
 * Errors: E_ROOT for one that this agent must not assemble, with a reason that fits behind
 * its name; ENOMEM. */
int lvm_next_volume(const struct lvm_copy *group, size_t *at, struct lvm_volume *ret,
	struct err *err) MUST_USE;

/* True when the group, which may be another copy, has this volume in the same place. */
bool lvm_has_volume(
	const struct lvm_copy *group, const struct lvm_volume *volume) MUST_USE;

/* Writes fact_partition.group into text[size]. Where not all volumes fit, the number of the last
 * change still tells one state of the group from another. */
void lvm_describe(const struct lvm_copy *group, char *text, size_t size);

#endif
