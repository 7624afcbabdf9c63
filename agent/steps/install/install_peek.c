/* SPDX-License-Identifier: MIT */
/* Reads the top directory of an image's file systems without mounting them. */
#include <endian.h>
#include <string.h>
#include <unistd.h>

#include "steps/install/install_parts.h"

/* 0 where it cannot be read. */
static uint64_t read_le(int fd, uint64_t offset, size_t len)
{
	uint64_t value = 0;

	IGNORE_RESULT(pread(fd, &value, len, (off_t)offset));
	return le64toh(value);
}

/* The top folder is inode 2 (kernel fs/ext4/ext4.h). */
uint64_t install_find_ext_top(int fd, uint64_t start, bool wants_block)
{
	uint64_t super = start + 1024, size = 1024ULL << read_le(fd, super + 24, 1) % 8;
	uint64_t group = start + size * (read_le(fd, super + 20, 4) + 1);
	uint64_t inode =
		start + size * read_le(fd, group + 8, 4) + read_le(fd, super + 88, 2);
	bool has_extents = read_le(fd, inode + 40, 2) == 0xf30a;

	return wants_block
		       ? start + size * read_le(fd, inode + (has_extents ? 60 : 40), 4)
		       : inode;
}

/* Each name has its length and its type before it. If a rehearsal has missed the folder, it still has s_last_mounted. */
static enum use find_ext_use(int fd, uint64_t start)
{
	const uint64_t super = start + 1024, top = install_find_ext_top(fd, start, true);
	char names[1024] = "", mount[65] = "";

	IGNORE_RESULT(pread(fd, names, sizeof(names), (off_t)top));
	if (memcmp(names + 6, "\1\2.", 3) == 0)
		return memmem(names, sizeof(names), "\3\2etc", 5) &&
				       memmem(names, sizeof(names), "\3\2usr", 5)
			       ? USE_ROOT
		       : memmem(names, sizeof(names), "\6\2ostree", 8) &&
				       memmem(names, sizeof(names), "\4\2boot", 6)
			       ? USE_OSTREE
			       : USE_NO_ROOT;
	IGNORE_RESULT(pread(fd, mount, 64, (off_t)super + 136));
	return !mount[0]                        ? USE_UNKNOWN
	       : str_has_suffix(mount, "/boot") ? USE_NO_ROOT
						: USE_NO_BOOT;
}

/* While its names are few, the top folder has them in its inode, each before its type. The offsets are
 * those of sb_rootino, sb_inodesize and di_format (kernel fs/xfs/libxfs/xfs_format.h). */
static enum use find_xfs_use(int fd, uint64_t start)
{
	uint64_t top = start + (uint64_t)be32toh((uint32_t)read_le(fd, start + 60, 4)) *
				       be16toh((uint16_t)read_le(fd, start + 104, 2));
	char inode[512] = "";

	IGNORE_RESULT(pread(fd, inode, sizeof(inode), (off_t)top));
	if (inode[5] != 1)
		return USE_UNKNOWN;
	return memmem(inode, sizeof(inode), "etc\2", 4) &&
			       memmem(inode, sizeof(inode), "usr\2", 4)
		       ? USE_ROOT
	       : memmem(inode, sizeof(inode), "ostree\2", 7) ? USE_OSTREE
							     : USE_NO_ROOT;
}

enum use install_find_use(int fd, uint64_t start_bytes, const struct fact_partition *part)
{
	if (strcasestr(part->label, "boot"))
		return USE_NO_ROOT;
	if (str_has_prefix(part->type, "ext"))
		return find_ext_use(fd, start_bytes);
	return strcmp(part->type, "xfs") == 0 ? find_xfs_use(fd, start_bytes)
					      : USE_UNKNOWN;
}
