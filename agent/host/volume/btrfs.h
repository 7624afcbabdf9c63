/* SPDX-License-Identifier: MIT */
/* Halves of a btrfs mirror that have gone separate ways. The kernel would mix their blocks. */
#ifndef PROMENADE_HOST_VOLUME_BTRFS_H
#define PROMENADE_HOST_VOLUME_BTRFS_H

#include <stdbool.h>

#include "base/compiler.h"
#include "host/env.h"
#include "model/facts.h"

/* The last kind of volume_assemble(). Assembles nothing, so that it is always false: it writes `why`
 * into a device that may have been written without another, and counts the target of a replacement
 * among `devices`, for storage_check_devices(). */
bool btrfs_judge(struct env *env, struct facts *facts) MUST_USE;

#endif
