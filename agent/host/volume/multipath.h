/* SPDX-License-Identifier: MIT */
/* Disks with several paths, as multipathd maps them, so that the OS's own takes the map over. */
#ifndef PROMENADE_HOST_VOLUME_MULTIPATH_H
#define PROMENADE_HOST_VOLUME_MULTIPATH_H

#include <stdbool.h>

#include "base/compiler.h"
#include "host/env.h"
#include "model/facts.h"

/* Reads, for env->multipath, which disks the OS whose top fd is uses by multipathd. Without that
 * daemon a map would only be in its way, so that none is made before an OS has been chosen. ret:
 * caller buf_done()s. */
void multipath_ask(int fd, struct buf *ret);

/* The kind "multipath" of volume_assemble(): maps the disks that env->multipath names. */
bool multipath_assemble(struct env *env, struct facts *facts) MUST_USE;

#endif
