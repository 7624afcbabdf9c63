/* SPDX-License-Identifier: MIT */
/* Writes the "newc" archives that the kernel unpacks (Documentation/driver-api/early-userspace/buffer-format.rst). */
#ifndef PROMENADE_FORMATS_CPIO_H
#define PROMENADE_FORMATS_CPIO_H

#include <sys/types.h>

#include "base/str.h"

/* Appends a member that belongs to root; mode has its type. The length of ret is a multiple of four before and
 * afterwards. A failure is in ret->failed. */
void cpio_add(
	struct buf *ret, const char *path, mode_t mode, const void *bytes, size_t len);

#endif
