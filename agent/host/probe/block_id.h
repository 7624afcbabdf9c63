/* SPDX-License-Identifier: MIT */
/* Who a disk is: wwn, serial, model and by-path from sysfs, spelled as udev spells them,
 * so that an operator can copy them from `ls -l /dev/disk/by-path` of a running machine.
 */
#ifndef PROMENADE_HOST_PROBE_BLOCK_ID_H
#define PROMENADE_HOST_PROBE_BLOCK_ID_H

#include "host/env.h"
#include "model/facts.h"

/* Fills wwn, serial, model, kind and by_path of the disk called name in sys/block; what sysfs
 * does not tell stays "". Source: systemd rules.d/60-persistent-storage.rules. Clears removable
 * where the kernel is wrong about it. Reads only. */
void block_identify(struct env *env, const char *name, struct fact_disk *disk);

/* Writes the disk's name in /dev/disk/by-path, or "" if it has none or the name does not fit. */
void block_find_by_path(const struct env *env, const char *name, char *ret, size_t size);

/* Writes the disk's directory relative to /sys. An NVMe namespace that belongs to a subsystem is placed
 * below its controller. Returns false if sysfs has no link for the disk. */
bool block_find_device(
	const struct env *env, const char *name, char *ret, size_t size) MUST_USE;

#endif
