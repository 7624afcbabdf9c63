/* SPDX-License-Identifier: MIT */
/* Linux md arrays, without mdadm: model/raid.h judges, the kernel assembles. */
#ifndef PROMENADE_HOST_VOLUME_MD_H
#define PROMENADE_HOST_VOLUME_MD_H

#include <stdbool.h>

#include "base/compiler.h"
#include "host/env.h"
#include "model/facts.h"

/* volume_assemble() for arrays. Each starts so that no data and no superblock of a member changes
 * before somebody writes to the array. True when one was started, or volumes
 * were taken back. */
bool md_assemble(struct env *env, struct facts *facts) MUST_USE;

/* Starts the first array with one of these UUIDs that is stopped, even if a missing member may have newer data.
 * True if one was started: the disks must then be listed again. */
bool md_start_degraded(
	struct env *env, struct facts *facts, const struct strlist *uuids) MUST_USE;

/* True when the device has the superblock of an older array at its end, and the one that counts at its front. */
bool md_has_remnant(int fd, uint64_t size_bytes) MUST_USE;

/* Where the data of its array begins on a member, in bytes; 0 also where that is not known. */
uint64_t md_data_at(int fd, uint64_t size_bytes) MUST_USE;

/* Fills in name and id of the arrays among the disks of facts, from what their members say. */
void md_name_arrays(struct facts *facts);

#endif
