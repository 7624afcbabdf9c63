/* SPDX-License-Identifier: MIT */
#include "model/disk/slots.h"

#include <string.h>

#include "model/cmdline.h"
#include "model/disk/slot_state.h"
#include "model/plan.h"
#include "model/storage.h"

const char *slots_added_parameters(const struct role *role)
{
	const char *words = role->os.cmdline;

	return words && strcmp(words, "installed") != 0 && !cmdline_names_root(words)
		       ? words
		       : "";
}

bool slots_allow_kexec(const struct role *role)
{
	return role->os.pivot == ROLE_PIVOT_KEXEC ||
	       (role->os.pivot == ROLE_PIVOT_AUTOMATIC &&
		       strcmp(role->os.init, "/sbin/init") == 0);
}

bool slots_role_names_image_var(const struct role *role)
{
	for (size_t i = 0; i < role->node.file_count; i++)
		if (strcmp(role->node.files[i].path, "/etc/fstab") == 0 &&
			strstr(role->node.files[i].content, SLOTS_IMAGE_VAR_UUID))
			return true;
	return false;
}

const struct fact_disk *slots_find_disk(
	const struct facts *facts, const struct fact_partition *filesystem)
{
	for (size_t i = 0; filesystem && i < facts->disk_count; i++)
		if (facts->disks[i].slots.format &&
			plan_belongs_to(facts, &facts->disks[i],
				storage_disk_of(facts, filesystem)))
			return slots_primary(facts, &facts->disks[i]);
	return NULL;
}

const struct fact_partition *slots_partition(
	const struct fact_disk *disk, unsigned int number)
{
	for (size_t i = 0; i < disk->partition_count; i++)
		if (disk->partitions[i].number == number)
			return &disk->partitions[i];
	return NULL;
}

bool slots_is_half(const struct fact_disk *disk, const struct fact_disk *other)
{
	return disk == other || (disk->slots.is_mirrored && other->slots.is_mirrored &&
					strcmp(disk->slots.id, other->slots.id) == 0 &&
					!storage_is_same_disk(disk, other));
}

/* A half that the array has left out may have counted further on its own. */
static uint64_t weigh(const struct fact_disk *disk)
{
	const struct fact_partition *var = slots_partition(disk, SLOT_VAR);

	return (uint64_t)(var && var->holder[0]) << 32 | disk->slots.serial;
}

const struct fact_disk *slots_primary(
	const struct facts *facts, const struct fact_disk *disk)
{
	const struct fact_disk *best = NULL;

	for (size_t i = 0; i < facts->disk_count; i++)
		if (slots_is_half(disk, &facts->disks[i]) &&
			(!best || weigh(&facts->disks[i]) > weigh(best)))
			best = &facts->disks[i];
	return best ? best : disk;
}

const char *slots_device(
	const struct facts *facts, const struct fact_disk *disk, unsigned int number)
{
	const struct fact_partition *part = slots_partition(disk, number);

	if (part && part->holder[0])
		return part->holder;
	for (size_t i = 0; i < facts->disk_count; i++) {
		const struct fact_partition *other =
			slots_partition(&facts->disks[i], number);

		if (slots_is_half(disk, &facts->disks[i]) && other && other->holder[0])
			return other->holder;
	}
	return part && !storage_member_name(part->type) ? part->path : NULL;
}

const struct fact_partition *slots_filesystem(
	const struct facts *facts, const struct fact_disk *disk, unsigned int number)
{
	const char *path = slots_device(facts, disk, number);
	const struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts)
		if (path && strcmp(part->path, path) == 0 &&
			storage_is_root_type(part->type))
			return part;
	return NULL;
}

bool slots_is_idle(const struct facts *facts, const struct fact_partition *part)
{
	for (size_t i = 0; i < facts->disk_count; i++) {
		const struct fact_disk *disk = &facts->disks[i];

		if (disk->slots.format &&
			part == slots_filesystem(facts, disk,
					slot_state_idle(
						&slots_primary(facts, disk)->slots)))
			return true;
	}
	return false;
}

int slots_find_root(const struct facts *facts, const struct fact_disk *disk,
	const struct fact_partition **ret, struct err *err)
{
	const unsigned int number =
		facts->tries_slot ? slot_state_idle(&disk->slots) : disk->slots.slot;
	const struct fact_partition *root = slots_filesystem(facts, disk, number),
				    *member = slots_partition(disk, number);

	if (!disk->slots.format)
		return err_set(err, E_ROOT,
			"%s has lost the sector that says which slot boots; name the current root in os.root",
			disk->path);
	if (!root)
		return err_set(err, E_ROOT,
			"the OS in partition %u of %s is not available: %s", number,
			disk->path,
			member && member->why[0] ? member->why : "it has no file system");
	*ret = root;
	return 0;
}
