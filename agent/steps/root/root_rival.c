/* SPDX-License-Identifier: MIT */
/*
 * Two file systems of one name are refused, but a root in LUKS shows no name, so that anybody's copy
 * of it would be the only one. So the disks of each closed container are looked at by themselves: a
 * /boot there whose entry starts nothing that is open there starts what is in the container.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "host/probe/block.h"
#include "host/volume/md.h"
#include "model/install.h"
#include "model/plan.h"
#include "model/storage.h"
#include "steps/behind.h"
#include "steps/root/kexec.h"
#include "steps/root/root.h"
#include "steps/root/root_parts.h"

/* The first thing on the disk that only the OS's own programs open. What is in an LV is a tenant's,
 * but a root may be in LUKS there. A PV without volumes hides nothing. */
static const struct fact_partition *find_closed(const struct fact_disk *disk)
{
	for (size_t p = 0; p < disk->partition_count; p++) {
		const struct fact_partition *part = &disk->partitions[p];

		if (strcmp(part->type, "LVM2_member") == 0 && !part->why[0])
			continue;
		if (storage_is_lv(disk) ? strcmp(part->type, "crypto_LUKS") == 0
					: storage_member_name(part->type) &&
						  (!part->holder[0] || part->why[0]))
			return part;
	}
	return NULL;
}

/* True for an LV that has the root's name, and was passed over for the partition device. */
static bool is_passed_over(
	const struct fact_disk *disk, const struct role_os *os, const char *device)
{
	struct fact_disk copy = *disk;
	const struct facts alone = {.disks = &copy, .disk_count = 1};

	return os && storage_is_lv(disk) && strcmp(disk->path, device) != 0 &&
	       plan_sees_root(&alone, &os->root);
}

/* Makes those look like containers, so that a /boot which starts one is found in the same way. Returns
 * the first, or NULL. */
static const struct fact_disk *close_passed_over(
	struct facts *view, const struct role_os *os, const char *device)
{
	const struct fact_disk *first = NULL;

	for (size_t d = view->disk_count; d-- > 0;) {
		struct fact_partition *part = view->disks[d].partitions;

		if (!is_passed_over(&view->disks[d], os, device))
			continue;
		(void)str_copy(part->type, sizeof(part->type), "crypto_LUKS");
		first = &view->disks[d];
	}
	return first;
}

/* Copies one disk of facts into view, and all that volumes connect it with. */
static int gather(
	const struct facts *facts, size_t first, bool *taken, struct facts *view)
{
	const struct fact_disk *disk = &facts->disks[first];
	struct fact_disk copy = *disk, *added;

	taken[first] = true;
	copy.partitions = NULL;
	copy.partition_count = 0;
	TRY(array_append(&view->disks, &view->disk_count, &copy, sizeof(copy)));
	added = &view->disks[view->disk_count - 1];
	for (size_t p = 0; p < disk->partition_count; p++)
		TRY(array_append(&added->partitions, &added->partition_count,
			&disk->partitions[p], sizeof(*disk->partitions)));
	for (size_t d = 0; d < facts->disk_count; d++)
		if (!taken[d] && (plan_belongs_to(facts, disk, &facts->disks[d]) ||
					 plan_belongs_to(facts, &facts->disks[d], disk)))
			TRY(gather(facts, d, taken, view));
	return 0;
}

/* Installers name a root on an LV by its path: an LV with the UUID of an entry may be a tenant's. */
static void forget_lv_uuids(struct facts *view)
{
	for (size_t d = 0; d < view->disk_count; d++)
		if (storage_is_lv(&view->disks[d]) && view->disks[d].partition_count)
			view->disks[d].partitions->uuid[0] = '\0';
}

static bool has_luks(const struct facts *view)
{
	for (size_t d = 0; d < view->disk_count; d++)
		for (size_t p = 0; p < view->disks[d].partition_count; p++)
			if (!storage_is_lv(&view->disks[d]) &&
				strcmp(view->disks[d].partitions[p].type,
					"crypto_LUKS") == 0)
				return true;
	return false;
}

static bool starts_hidden(
	struct env *env, const struct facts *view, const char *device, bool known)
{
	const struct role role = {.name = NULL};
	const struct plan plan = {.count = 0};
	struct step_context context = {
		.env = env, .facts = view, .role = &role, .plan = &plan};
	const struct fact_partition *boot;
	int rc = behind_open(&context, known, &boot, NULL);

	/* That /boot has started this very root, which is on other disks or is named by its UUID. */
	if (rc == 0 && known && kexec_is_noted(&context, device))
		rc = -E_ROOT;
	IGNORE_RESULT(root_unmount(env, NULL));
	return rc != -E_ROOT;
}

/* A guest's disk looks just like that of a root in LUKS, and a machine that ran yesterday must run today.
 * So a root that was prepared yields only to an OS that was started too, and a proven one to none. */
static bool is_rival(struct env *env, const struct facts *facts, const struct facts *view,
	const char *device, bool known)
{
	enum root_claim claim;

	if (!starts_hidden(env, view, device, known))
		return false;
	claim = root_read_claim(env, facts, device);
	return claim == ROOT_CLAIM_NONE ||
	       (claim == ROOT_CLAIM_ROLE && starts_hidden(env, view, device, true));
}

/* An array that was not started shows no name either, but its first member begins as the array does. */
static bool look_inside(
	struct env *env, const struct fact_partition *member, struct fact_partition *ret)
{
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, member->path, O_RDONLY);

	/* Half of it, without a superblock at the end. */
	return fd >= 0 && block_probe_range(fd, md_data_at(fd, member->size_bytes),
				  member->size_bytes / 2, ret) >= 0;
}

/* True where inside is the root's file system, or a PV of its group, once more. */
static bool is_copy(const struct facts *facts, const struct fact_partition *inside,
	const struct fact_partition *root)
{
	const struct fact_partition *part;

	if (!inside->uuid[0])
		return false;
	FOR_EACH_PARTITION (part, facts)
		if (strcmp(part->uuid, inside->uuid) == 0 &&
			(part == root ||
				(part->group[0] &&
					install_is_made_of(
						storage_disk_of(facts, root), part))))
			return true;
	return false;
}

/* A used disk of another machine has the label alone, and does not hold a root that was prepared. Any pod
 * can put a role on its LV. */
static bool is_held_by(struct env *env, const struct facts *facts,
	const struct fact_partition *member, const char *label,
	const struct fact_partition *root)
{
	struct fact_partition inside = {.number = 0};

	if (!look_inside(env, member, &inside))
		return false;
	return is_copy(facts, &inside, root) ||
	       (label && storage_is_root_type(inside.type) &&
		       strcmp(label, inside.label) == 0 &&
		       root_read_claim(env, facts, root->path) <
			       (storage_is_lv(storage_disk_of(facts, root))
					       ? ROOT_CLAIM_TPM
					       : ROOT_CLAIM_ROLE));
}

static int check_arrays(struct env *env, const struct facts *facts,
	const struct role_root *named, const char *device, struct err *err)
{
	const struct fact_partition *root = NULL;
	const struct fact_partition *part;

	IGNORE_RESULT(plan_find_root(facts, named, &root, NULL));
	if (!root)
		return 0;
	FOR_EACH_PARTITION (part, facts)
		if (part->uuid[0] && part->why[0] &&
			strcmp(part->type, "linux_raid_member") == 0 &&
			is_held_by(env, facts, part, named->label, root))
			return err_set(err, E_ROOT,
				"%s may not be the real root: an array that was not started has the same name; disconnect the disk that does not belong to this machine (%s: %s)",
				device, part->path, part->why);
	return 0;
}

int root_check_rival(struct env *env, const struct facts *facts, const struct role_os *os,
	const char *device, struct err *err)
{
	bool *taken;
	int rc = 0;

	/* Nobody can copy a place, and a copy of a PARTUUID is seen beside the true one. */
	if (os && (os->install.present ||
			  !(os->root.label || os->root.uuid || os->root.lv)))
		return 0;
	if (os)
		TRY(check_arrays(env, facts, &os->root, device, err));
	taken = calloc(facts->disk_count + 1, sizeof(*taken));
	for (size_t d = 0; taken && d < facts->disk_count && rc == 0; d++) {
		const struct fact_partition *closed = find_closed(&facts->disks[d]);
		struct facts view CLEANUP(facts_done) = {.disk_count = 0};
		const struct fact_disk *passed;

		if (taken[d] ||
			(!closed && !is_passed_over(&facts->disks[d], os, device)))
			continue;
		(void)str_copy(view.uuid, sizeof(view.uuid), facts->uuid);
		rc = gather(facts, d, taken, &view);
		passed = close_passed_over(&view, os, device);
		if (has_luks(&view) && !(os && os->root.lv))
			forget_lv_uuids(&view);
		if (rc < 0 || !is_rival(env, facts, &view, device, !os))
			continue;
		if (closed)
			rc = err_set(err, E_ROOT,
				"%s may not be the real root: the /boot beside %s (%s) starts an OS that the agent cannot open; set os.root by partuuid, or by disk and partition, or disconnect the other disk for one boot, and permanently if this happens again",
				device, storage_member_name(closed->type), closed->path);
		else
			rc = err_set(err, E_ROOT,
				"%s may not be the real root: %s has the same name, and its own /boot; set os.root to {lv: '%s'} if that is the root, or else name the other by partuuid, or by disk and partition",
				device, passed->path, passed->name);
	}
	if (!taken || rc == -ENOMEM)
		rc = ERR_OOM(err);
	free(taken);
	return rc;
}
