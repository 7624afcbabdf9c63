/* SPDX-License-Identifier: MIT */
#include "model/disk/disk_rule.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "model/fact_disk.h"
#include "model/install.h"
#include "model/install_contents.h"
#include "model/storage.h"

bool disk_is_path_of_map(const struct fact_disk *disk)
{
	return disk->partition_count &&
	       strcmp(disk->partitions->type, "mpath_member") == 0;
}

bool disk_is_begun(const struct fact_disk *disk)
{
	return !disk->partition_count && strcmp(disk->content, FACT_CONTENT_BEGUN) == 0;
}

bool disk_is_blank(const struct fact_disk *disk)
{
	return disk_is_begun(disk) ||
	       (!disk->partition_count && strcmp(disk->content, FACT_CONTENT_BLANK) == 0);
}

const char disk_unreadable[] = "cannot be read";

bool disk_is_medium(const struct fact_disk *disk)
{
	return disk->removable || strcmp(disk->kind, "usb") == 0;
}

/* The kernel keeps the partitions of a disk that has stopped answering. */
static bool is_silent(const struct fact_disk *disk)
{
	for (size_t i = 0; i < disk->partition_count; i++)
		if (disk->partitions[i].type[0])
			return false;
	return !disk->content[0] && !disk->table[0];
}

const char *disk_find_obstacle(const struct fact_disk *disk)
{
	if (disk_is_medium(disk))
		return "is removable, on USB or a medium of the BMC";
	if (disk->read_only)
		return "is read-only";
	return is_silent(disk) ? disk_unreadable : NULL;
}

/* A path that is down or on standby, to a disk that answers on another one. */
static bool is_dead_path(const struct facts *facts, const struct fact_disk *disk)
{
	for (size_t d = 0; d < facts->disk_count && disk->wwn[0] && is_silent(disk); d++)
		if (strcmp(facts->disks[d].wwn, disk->wwn) == 0 &&
			strcmp(facts->disks[d].serial, disk->serial) == 0 &&
			!is_silent(&facts->disks[d]))
			return true;
	return false;
}

bool disk_is_candidate(const struct facts *facts, const struct fact_disk *disk)
{
	if (disk->id[0] || str_has_prefix(disk->path, "/dev/md") ||
		str_has_prefix(disk->path, "/dev/mapper/"))
		return str_has_prefix(disk->id, "dm-uuid-mpath-");
	for (const struct fact_disk *earlier = facts->disks; earlier < disk; earlier++)
		if (storage_is_same_disk(earlier, disk))
			return false;
	return !disk_is_path_of_map(disk) && !is_dead_path(facts, disk);
}

/* The namespaces of an NVMe disk have one serial, as have the volumes of some RAID controllers. The
 * role takes no space in a name. */
static bool is_named_by(const struct facts *facts, const char *id)
{
	size_t count = 0;

	for (size_t d = 0; d < facts->disk_count; d++)
		count += storage_has_id(&facts->disks[d], id) &&
			 disk_is_candidate(facts, &facts->disks[d]);
	return count == 1 && !strpbrk(id, " '");
}

const char *disk_find_key(
	const struct facts *facts, const struct fact_disk *disk, const char **ret_id)
{
	*ret_id = is_named_by(facts, disk->serial) ? disk->serial
		  : is_named_by(facts, disk->wwn)  ? disk->wwn
						   : disk->by_path;
	return *ret_id == disk->serial ? "serial"
	       : *ret_id == disk->wwn  ? "wwn"
				       : "byPath";
}

void disk_describe(
	const struct facts *facts, const struct fact_disk *disk, char *text, size_t size)
{
	bool is_small = disk->size_bytes >> 30 < 2;
	char key[144] = "without a name of its own";
	const char *id, *name = disk_find_key(facts, disk, &id);

	if (*id)
		(void)snprintf(key, sizeof(key), "{%s: '%s'}", name, id);
	(void)snprintf(text, size, "disk %s (%llu %s, %s)", key,
		(unsigned long long)disk->size_bytes >> (is_small ? 20 : 30),
		is_small ? "MiB" : "GiB", disk->path);
}

const char *disk_given_name(const struct role_disk *rule)
{
	return rule->wwn ? rule->wwn : rule->serial ? rule->serial : rule->by_path;
}

bool disk_has_name(const struct facts *facts, const struct role_disk *rule,
	const struct fact_disk *disk)
{
	if (!rule->by_path)
		return storage_has_id(disk, disk_given_name(rule));
	for (size_t d = 0; d < facts->disk_count; d++)
		if (storage_has_by_path(&facts->disks[d], rule->by_path) &&
			install_is_path(disk, &facts->disks[d]))
			return true;
	return false;
}

bool disk_fits_rule(const struct role_disk *rule, const struct fact_disk *disk)
{
	static const char *const kinds[] = {[ROLE_DISK_ANY] = "hdd ssd nvme",
		[ROLE_DISK_HDD] = "hdd",
		[ROLE_DISK_SSD] = "ssd nvme",
		[ROLE_DISK_NVME] = "nvme"};
	uint64_t gib = disk->size_bytes >> 30;

	return !disk_find_obstacle(disk) && strstr(kinds[rule->kind], disk->kind) &&
	       (!rule->model || fnmatch(rule->model, disk->model, FNM_CASEFOLD) == 0) &&
	       gib >= rule->min_gib && (!rule->max_gib || gib <= rule->max_gib);
}

bool disk_matches(const struct facts *facts, const struct role_disk *rule,
	const struct fact_disk *disk)
{
	return disk_is_candidate(facts, disk) && !disk_find_obstacle(disk) &&
	       (disk_given_name(rule) ? disk_has_name(facts, rule, disk)
				      : disk_fits_rule(rule, disk));
}

const char *disk_find_approval(const struct facts *facts,
	const struct role_install *install, const struct fact_disk *disk)
{
	struct contents contents CLEANUP(contents_done) = {.shared = NULL};

	if (!install->erase.count || contents_read(facts, disk, &contents, NULL) < 0 ||
		contents.shared)
		return NULL;
	for (size_t i = 0; i < install->erase.count; i++)
		if (strcasecmp(install->erase.items[i], contents.hash) == 0 ||
			strcasecmp(install->erase.items[i], disk->given_up) == 0)
			return install->erase.items[i];
	return NULL;
}

bool disk_is_data(const struct fact_disk *disk)
{
	return disk->partition_count == 1 && !disk->partitions->number &&
	       strcmp(disk->partitions->label, DISK_DATA_LABEL) == 0;
}

bool disk_is_reserved(const struct facts *facts, const struct role_install *install,
	const struct fact_disk *disk, const struct fact_disk *other)
{
	for (size_t i = 0; i < install->data_disk_count; i++) {
		const struct role_disk *rule = &install->data_disks[i].disk;

		if (disk_matches(facts, rule, disk) &&
			(disk_given_name(rule) ||
				(other && !disk_fits_rule(rule, other))))
			return true;
	}
	return false;
}

/* Device names depend on the order of probing, so they do not decide. */
bool disk_is_before(const struct fact_disk *disk, const struct fact_disk *other)
{
	const int order = strverscmp(disk->by_path, other->by_path);

	return (order ? order : strcmp(disk->serial, other->serial)) < 0;
}
