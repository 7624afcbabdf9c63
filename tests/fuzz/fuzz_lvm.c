/* SPDX-License-Identifier: MIT */
/*
 * The metadata of LVM as anybody may have written it: its text, and the header of an area. What comes out
 * is a name for /dev/mapper and lines of a table, or a reason. The checksum is made right.
 */
#include <endian.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "model/lvm.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void map_all(const char *text)
{
	struct fact_partition member = {.uuid = "VZB40A-1rQE-GtC0-NmeN-2GCm-se8K-7OMMt7"};
	struct lvm_copy group = {.member = &member,
		.number = "254:0",
		.text = strdup(text),
		.all = &group,
		.all_count = 1};
	struct lvm_volume volume;
	struct err err = ERR_INIT;
	size_t at = 0;
	int rc;

	lvm_parse(&group);
	if (group.name[0] && lvm_check_group(&group, &err) < 0 && !err.text[0])
		abort();
	if (group.name[0]) {
		IGNORE_RESULT(lvm_may_be_stale(&group));
		lvm_describe(&group, member.group, sizeof(member.group));
	}
	while (group.name[0] && (rc = lvm_next_volume(&group, &at, &volume, &err)) != 0) {
		if (rc < 0 ? !err.text[0] || volume.table.len
			   : strchr(volume.map, '/') || !volume.map[0] ||
					strlen(volume.uuid) != 68)
			abort();
		if (rc > 0)
			IGNORE_RESULT(lvm_has_volume(&group, &volume));
		buf_done(&volume.table);
	}
	lvm_copy_done(&group);
}

static void read_area(const uint8_t *bytes, size_t len)
{
	unsigned char header[LVM_SECTOR] = {0};
	struct lvm_place text;
	unsigned char front[LVM_LABEL_BYTES] = {0};
	uint64_t areas[2];
	uint32_t sum;

	memcpy(front, bytes, len < sizeof(front) ? len : sizeof(front));
	memcpy(front, "LABELONE", 8);
	lvm_find_areas(front, areas);
	memcpy(header, bytes, len < sizeof(header) ? len : sizeof(header));
	sum = htole32(lvm_checksum(header + 4, sizeof(header) - 4));
	memcpy(header, &sum, sizeof(sum));
	if (lvm_find_text(header, &text) &&
		(text.offset >= text.area_size || text.size >= text.area_size))
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	struct buf text = BUF_INIT;

	if (buf_add(&text, bytes, len) == 0)
		map_all(buf_text(&text));
	buf_done(&text);
	read_area(bytes, len);
	return 0;
}
