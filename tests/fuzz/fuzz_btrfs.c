/* SPDX-License-Identifier: MIT */
/*
 * The two halves of a btrfs mirror, as pieces of disks that are empty otherwise. Before its bytes a
 * piece has the halves that get it (a bit each), its place in units of 4 KiB (three bytes) and its
 * length (two).
 */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include "host/volume/btrfs.h"

#define HEAD 6U
#define DISK_BYTES ((off_t)4096 << 24)

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void demand(bool holds)
{
	if (!holds)
		abort();
}

static void make_half(
	const char *path, unsigned int bit, const uint8_t *bytes, size_t len)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	demand(fd >= 0 && ftruncate(fd, DISK_BYTES) == 0);
	while (len >= HEAD) {
		off_t place = (off_t)(bytes[1] << 16 | bytes[2] << 8 | bytes[3]) * 4096;
		size_t size = (size_t)bytes[4] << 8 | bytes[5];

		size = size < len - HEAD ? size : len - HEAD;
		if (bytes[0] & bit)
			demand(pwrite(fd, bytes + HEAD, size, place) == (ssize_t)size);
		bytes += HEAD + size;
		len -= HEAD + size;
	}
	close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	struct fact_partition parts[2] = {{.path = "/a",
						  .type = "btrfs",
						  .uuid = "1",
						  .uuid_sub = "a",
						  .devices = 2},
		{.path = "/b",
			.type = "btrfs",
			.uuid = "1",
			.uuid_sub = "b",
			.devices = 2}};
	struct fact_disk disks[2] = {{.partitions = &parts[0], .partition_count = 1},
		{.partitions = &parts[1], .partition_count = 1}};
	struct facts facts = {.disks = disks, .disk_count = 2};
	struct env env = {.run_fd = open(".", O_PATH | O_CLOEXEC)};

	make_half("a", 1, bytes, len);
	make_half("b", 2, bytes, len);
	demand(!btrfs_judge(&env, &facts));
	close(env.run_fd);
	return 0;
}
