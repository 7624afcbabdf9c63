/* SPDX-License-Identifier: MIT */
/*
 * Disks and partitions: names and identities from sysfs, contents by libblkid (its only
 * user). Devices are opened read-only and nothing is written, also not libblkid's cache.
 */
#ifndef PROMENADE_HOST_PROBE_BLOCK_H
#define PROMENADE_HOST_PROBE_BLOCK_H

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "model/facts.h"

/* The first sector of a disk while an image is written to it; zeros follow. Until what was on the
 * disk is cleared, the hash of that stands between the two, with the first 8 characters of each
 * of its UUIDs. The note ends before the place of an MBR's entries. */
#define BLOCK_NOTE_BYTES 440U
#define BLOCK_BEGUN                                                                      \
	"promenade has begun to write an image to this disk, which holds nothing else.\n"

/* Replaces facts->disks by the disks that are there now: every block device of real
 * hardware (sys/block/NAME/device exists, so no loop, ram, zram), not optical and not empty,
 * and every volume (md, device-mapper), each with its partitions. In the initramfs it first
 * assembles the volumes (host/volume/volume.h). What a disk is as a whole comes before them, as
 * number 0: one file system, or a RAID member, to whose array the partitions belong. Its
 * superblock counts unless the partition table reaches over it: then the table is newer.
 * Identities are spelled as udev spells them (wwn 0x..., eui...; by-path pci-...). Blocks
 * on the reads of each device; one that cannot be read is listed without contents.
 * Errors: errno of sys/block, ENOMEM. */
int block_probe(struct env *env, struct facts *facts, struct err *err) MUST_USE;

/* Fills path-less fields of ret (type, label, uuid, uuid_sub, content, devices) from the device or
 * image open at fd, size_bytes too. An unknown content leaves "". Errors: -errno. */
int block_probe_content(int fd, struct fact_partition *ret) MUST_USE;

/* The same for a part of the device; size_bytes 0: up to its end. */
int block_probe_range(int fd, uint64_t start_bytes, uint64_t size_bytes,
	struct fact_partition *ret) MUST_USE;

/* Fills in the log of each partition of facts whose journal is on another one; by log alone, or
 * by all for NULL. Part of block_probe(). */
void block_find_logs(struct facts *facts, const struct fact_partition *log);

/* While an installation has no partition table, the entries that it keeps are saved here, after this signature. */
#define BLOCK_KEPT_OFFSET (516U << 10)
#define BLOCK_KEPT_SIGNATURE "promenade kept partitions 1"

/* Writes to a device, and flushes it. Blocks. Errors: errno. */
int block_write(const struct env *env, const char *path, const struct buf *bytes,
	uint64_t offset, struct err *err) MUST_USE;

/* Fills the zeroed ret with the disks as they are now, and the machine's IDs from known. The caller frees ret, also on failure. */
int block_probe_again(struct env *env, const struct facts *known, struct facts *ret,
	struct err *err) MUST_USE;

#endif
