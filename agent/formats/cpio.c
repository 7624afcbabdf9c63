/* SPDX-License-Identifier: MIT */
#include "formats/cpio.h"

#include <string.h>

void cpio_add(
	struct buf *ret, const char *path, mode_t mode, const void *bytes, size_t len)
{
	static const char zeros[4];

	buf_printf(ret, "070701%08x%08x%08x%08x%08x%08x%08zx%08x%08x%08x%08x%08zx%08x",
		0U, (unsigned int)mode, 0U, 0U, 1U, 0U, len, 0U, 0U, 0U, 0U,
		strlen(path) + 1, 0U);
	buf_add(ret, path, strlen(path) + 1);
	buf_add(ret, zeros, -ret->len % 4);
	buf_add(ret, bytes, len);
	buf_add(ret, zeros, -ret->len % 4);
}
