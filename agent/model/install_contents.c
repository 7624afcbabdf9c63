/* SPDX-License-Identifier: MIT */
#include "model/install_contents.h"

#include <string.h>

#include "crypto/verify.h"
#include "model/storage.h"

/* LVM on an array of arrays. The facts of a file may have volumes that hold each other. */
#define DEPTH_MAX 4U
#define LINES_MAX 100000U

/* Other machines may be using these at this moment. They are types of libblkid, and the type of
 * partitions of GPFS (util-linux, include/pt-gpt-partnames.h). */
static const char *const shared_types[] = {"gfs", "gfs2", "ocfs", "ocfs2", "oracleasm",
	"37affc90-ef7d-4e96-91c3-2d7ae055b174"};
/* VMFS and vSAN. ESXi also puts these on its local disks, so they count as shared only on external storage. */
static const char *const esxi_types[] = {"VMFS", "aa31e02a-400f-11db-9590-000c2911d1b8",
	"381cfccc-7288-11e0-92ee-000c2911d0b2"};

void contents_done(struct contents *contents)
{
	strlist_done(&contents->lines);
}

/* The machine is part of each hash, so that no hash counts on a clone of it. */
int contents_hash(const struct facts *facts, const struct strlist *lines, char ret[65],
	struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text, "promenade install %s\n",
		facts->uuid[0] ? facts->uuid : facts->serial);
	buf_add_list(&text, lines, "\n");
	TRY(OOM_IF(text.failed || lines->failed, err));
	return verify_sha256_of(text.bytes, text.len, ret, err);
}

static void add_word(struct buf *line, const char *name, const char *value)
{
	if (value[0])
		buf_printf(line, " %s=%s", name, value);
}

static void add_line(struct buf *line, struct contents *ret)
{
	strlist_add(&ret->lines, buf_text(line));
	ret->lines.failed |= line->failed;
	buf_done(line);
}

/* A storage array has several paths or a wide SAS port, which udev names by its address. */
static bool is_external(const struct facts *facts, const struct fact_disk *disk)
{
	size_t paths = 0;

	for (size_t d = 0; d < facts->disk_count; d++)
		paths += install_is_path(disk, &facts->disks[d]);
	return paths > 1 || strcmp(disk->kind, "san") == 0 ||
	       strstr(disk->by_path, "-sas-0x");
}

static bool has_shared(const struct contents *contents, const char *types)
{
	return str_contains_any(types, shared_types, ARRAY_LEN(shared_types)) ||
	       (contents->is_external &&
		       str_contains_any(types, esxi_types, ARRAY_LEN(esxi_types)));
}

static void add_partition(const struct fact_disk *disk, const struct fact_partition *part,
	bool is_volume, struct contents *ret)
{
	struct buf line = BUF_INIT;

	if (is_volume)
		buf_printf(
			&line, "volume %s ", storage_is_lv(disk) ? disk->name : disk->id);
	if (part->number)
		buf_printf(&line, "partition %u ", part->number);
	else if (!is_volume)
		buf_add_str(&line, "whole disk ");
	buf_printf(&line, "size=%lluMiB", (unsigned long long)part->size_bytes >> 20);
	add_word(&line, "type", part->type);
	add_word(&line, "label", part->label);
	add_word(&line, "uuid", part->uuid);
	add_word(&line, "member", part->uuid_sub);
	add_word(&line, "content", part->content);
	add_word(&line, "partuuid", part->partuuid);
	add_word(&line, "vg", part->group);
	add_line(&line, ret);
	if (part->group[0])
		str_add_item(ret->summary, sizeof(ret->summary), "VG %s", part->group);
	else if (part->type[0])
		str_add_item(ret->summary, sizeof(ret->summary),
			part->label[0] ? "%s '%s'" : "%s%s", part->type, part->label);
	else if (part->number && part->size_bytes >> 30)
		str_add_item(ret->summary, sizeof(ret->summary),
			"%llu GiB of no known format",
			(unsigned long long)part->size_bytes >> 30);
	if (has_shared(ret, part->type) || has_shared(ret, part->part_type) ||
		strstr(part->group, FACT_GROUP_SHARED))
		ret->shared = part->path;
}

static void add_partitions(const struct facts *facts, const struct fact_disk *disk,
	unsigned int depth, struct contents *ret)
{
	for (size_t i = 0; i < disk->partition_count && ret->lines.count < LINES_MAX;
		i++) {
		add_partition(disk, &disk->partitions[i], depth > 0, ret);
		for (size_t d = 0; d < facts->disk_count && depth < DEPTH_MAX; d++)
			if (install_is_made_of(&facts->disks[d], &disk->partitions[i]))
				add_partitions(facts, &facts->disks[d], depth + 1, ret);
	}
}

/* No line has a name that changes from one boot to the next, as /dev/sda does. */
int contents_read(const struct facts *facts, const struct fact_disk *disk,
	struct contents *ret, struct err *err)
{
	struct buf line = BUF_INIT;
	char hex[65];

	buf_printf(
		&line, "disk size=%lluMiB", (unsigned long long)disk->size_bytes >> 20);
	add_word(&line, "wwn", disk->wwn);
	add_word(&line, "serial", disk->serial);
	add_word(&line, "byPath", disk->wwn[0] || disk->serial[0] ? "" : disk->by_path);
	add_word(&line, "table", disk->table);
	add_word(&line, "content", disk->content);
	add_word(&line, "signatures", disk->signatures);
	add_line(&line, ret);
	(void)str_copy(ret->summary, sizeof(ret->summary), disk->signatures);
	ret->is_external = is_external(facts, disk);
	if (has_shared(ret, disk->signatures))
		ret->shared = disk->path;
	add_partitions(facts, disk, 0, ret);
	if (!ret->summary[0])
		(void)str_copy(
			ret->summary, sizeof(ret->summary), "data of no known format");
	strlist_sort(&ret->lines);
	TRY(contents_hash(facts, &ret->lines, hex, err));
	(void)str_copy(ret->hash, sizeof(ret->hash), hex);
	return 0;
}
