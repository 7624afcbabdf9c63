/* SPDX-License-Identifier: MIT */
/*
 * The superblocks of an array's members, each behind its length (two bytes). What may start
 * without a disk starts with less caution too, and nobody starts without a member.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "model/raid.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void demand(bool holds)
{
	if (!holds)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	static struct fact_partition part = {.path = "/dev/sda"};
	static struct raid_member members[RAID_MEMBERS_MAX];
	size_t count = 0;
	bool started = false;

	while (len >= 2 && count < RAID_MEMBERS_MAX) {
		size_t size = (size_t)bytes[0] << 8 | bytes[1];
		uint8_t super[RAID_SUPER_SIZE] = {0};
		uint64_t sector;

		bytes += 2;
		len -= 2;
		size = size < len ? size : len;
		memcpy(super, bytes, size < sizeof(super) ? size : sizeof(super));
		members[count].part = &part;
		memcpy(&sector, &super[144], sizeof(sector)); /* super_offset */
		count += raid_read(super, sector * 512, &members[count]);
		bytes += size;
		len -= size;
	}
	for (enum raid_lack lack = RAID_LACK_NOTHING; count && lack <= RAID_LACK_ANY;
		lack++) {
		struct raid_start start;
		int rc = raid_judge(members, count, lack, &start, NULL);

		demand(rc == 0 || ((rc == -E_ROOT || rc == -E_UNSUPPORTED) && !started));
		started = rc == 0;
		demand(!started || start.use);
		demand(count == RAID_MEMBERS_MAX || !(start.use >> count));
	}
	return 0;
}
