/* SPDX-License-Identifier: MIT */
/*
 * Volumes that are made of members on disks: multipath maps, md arrays, logical volumes.
 * Each kind has one function that is called in rounds: it reads the members of facts,
 * assembles what is complete and not there yet, and writes into the `why` of a member what
 * it left alone. Nothing here writes to a member; the kernel writes the head of an array's bitmap
 * when it starts one that has a bitmap.
 */
#ifndef PROMENADE_HOST_VOLUME_VOLUME_H
#define PROMENADE_HOST_VOLUME_VOLUME_H

#include <stdbool.h>

#include "base/compiler.h"
#include "host/env.h"
#include "model/facts.h"

/* One round, on facts that block_probe() has just listed. Ends with the first kind of which a
 * volume came, or went because a late disk speaks against it:
 * then this is true, and the disks must be listed again, because members of the
 * next kind may be on it. What cannot be assembled keeps no machine from its OS: it is in
 * `why`. Blocks on the reads of members. */
bool volume_assemble(struct env *env, struct facts *facts) MUST_USE;

/* Before the machine is handed over: removes the volumes that nobody uses, so that the next OS
 * makes them itself, and tells its udev that the others are ready. What fails is logged. */
void volume_release(struct env *env);

#endif
