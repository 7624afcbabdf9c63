/* SPDX-License-Identifier: MIT */
/*
 * Step boot-entry: UEFI starts the installed OS when the network has nothing for the machine. Without
 * an entry it would start \EFI\BOOT\BOOTX64.EFI, and shim's fallback.c would then put an entry of its
 * own before the network's, so that the machine never netboots again.
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mount.h>

#include "arch.h"
#include "base/fs.h"
#include "base/log.h"
#include "host/firmware.h"
#include "host/mount.h"
#include "host/probe/block.h"
#include "model/disk/slots.h"
#include "record/record.h"
#include "steps/install/install_parts.h"
#include "steps/ops.h"

#define MIRROR_RECORD RECORD_INSTALL "/boot-disks"
#define LOOK_DIR "/run/promenade/esp"
#define REMOVABLE_DIR "/EFI/BOOT/"

/* shim comes first, because Secure Boot starts nothing else. */
static const char *const loaders[] = {"/EFI/*/shim" ARCH_EFI ".efi", "/EFI/*/shim.efi",
	"/EFI/*/grub" ARCH_EFI ".efi", "/EFI/systemd/systemd-boot" ARCH_EFI ".efi"};

/* The path of the boot loader on the partition that is mounted at top; "" when it has none. */
static void find_loader(const struct env *env, const char *top, char ret[128])
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	int fd CLEANUP(fd_close) = fs_open(env->run_fd, top, 0);

	for (size_t i = 0; i < ARRAY_LEN(loaders); i++)
		IGNORE_RESULT(fs_glob(fd, loaders[i], &paths));
	for (size_t i = 0; i < paths.count; i++)
		if (strncasecmp(paths.items[i], REMOVABLE_DIR, strlen(REMOVABLE_DIR)) !=
				0 &&
			fs_exists(fd, paths.items[i]) &&
			str_copy(ret, 128, paths.items[i]))
			return;
	(void)str_copy(ret, 128, REMOVABLE_DIR ARCH_EFI_FALLBACK);
	if (!fs_exists(fd, ret))
		ret[0] = '\0';
}

/* Step root has mounted it where the OS's fstab lists it. */
static int look_into(
	struct env *env, const struct fact_partition *esp, char ret[128], struct err *err)
{
	struct mount_points points CLEANUP(mount_points_done) = {NULL, 0};
	const struct mount_wish wish = {esp->path, "vfat", MS_RDONLY, NULL};

	TRY(mount_points_beneath(env, env->target_path, &points, err));
	for (size_t i = 0; i < points.count; i++)
		if (strcmp(points.items[i].source, esp->path) == 0) {
			find_loader(env, points.items[i].path, ret);
			return 0;
		}
	IGNORE_RESULT(
		mount_remove(env, LOOK_DIR, NULL)); /* of a worker that was killed */
	TRY(fs_make_dirs(env->sys, env->run_fd, LOOK_DIR, err));
	TRY(mount_device(env, env->run_fd, LOOK_DIR, &wish, err));
	find_loader(env, LOOK_DIR, ret);
	return mount_remove(env, LOOK_DIR, err);
}

static bool is_esp(const struct fact_partition *part)
{
	return strcmp(part->part_type, INSTALL_TYPE_OF_ESP) == 0 &&
	       strcmp(part->type, "vfat") == 0;
}

static bool is_missing(struct env *env, const struct fact_disk *disk)
{
	for (size_t i = 0; i < disk->partition_count; i++)
		if (is_esp(&disk->partitions[i]))
			return firmware_lacks_entry(env);
	return false;
}

/* The disks that need an entry. The step before may have added one. */
struct boot_disks {
	struct facts now;
	const struct fact_disk *items[2];
	char ids[160]; /* of their EFI system partitions; "" without a mirror */
};

static void boot_disks_done(struct boot_disks *disks)
{
	facts_done(&disks->now);
}

static int find_disks(
	struct step_context *context, struct boot_disks *ret, struct err *err)
{
	const struct fact_disk *own = context->plan->install.disk;
	size_t count = 0;

	ret->items[0] = own;
	if (!own->slots.is_mirrored)
		return 0;
	TRY(block_probe(context->env, &ret->now, err));
	for (size_t i = 0; i < ret->now.disk_count && count < ARRAY_LEN(ret->items);
		i++) {
		const struct fact_disk *disk = &ret->now.disks[i];

		if (strcmp(disk->slots.id, own->slots.id) != 0 ||
			!slots_partition(disk, SLOT_VAR)->holder[0])
			continue;
		ret->items[count++] = disk;
		str_add_item(ret->ids, sizeof(ret->ids), "%s",
			slots_partition(disk, SLOT_ESP)->partuuid);
	}
	return 0;
}

/* The record is on the disk, and outlasts a reset of the firmware's memory. */
static int boot_entry_check(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err)
{
	struct boot_disks disks CLEANUP(boot_disks_done) = {.ids = ""};

	TRY(find_disks(context, &disks, err));
	if (context->put_off.code ||
		(!is_missing(context->env, context->plan->install.disk) &&
			(!*disks.ids || fs_line_is(context->env->target_fd, MIRROR_RECORD,
						disks.ids))))
		return install_check_once(context, step, ret, err);
	strlist_add(&ret->changes, step->reason);
	return 0;
}

static int add_entry(struct env *env, const struct fact_disk *disk, const struct gpt *gpt,
	unsigned int half, struct err *err)
{
	char loader[128];

	for (size_t i = 0; i < disk->partition_count; i++) {
		const struct fact_partition *part = &disk->partitions[i];

		if (!is_esp(part))
			continue;
		TRY(look_into(env, part, loader, err));
		if (loader[0])
			return firmware_add_entry(
				env, gpt, part->number, loader, half, err);
	}
	log_event(LOG_LEVEL_WARN, "boot-entry", "warn",
		"the image has no boot loader for UEFI, so that this machine starts its OS by a netboot only");
	return 0;
}

static int boot_entry_apply(
	struct step_context *context, const struct step *step, struct err *err)
{
	struct boot_disks disks CLEANUP(boot_disks_done) = {.ids = ""};
	struct err why = ERR_INIT;
	int rc = find_disks(context, &disks, &why);

	for (unsigned int half = 0;
		half < ARRAY_LEN(disks.items) && disks.items[half] && rc == 0; half++) {
		struct gpt gpt = {.head = NULL};

		rc = install_read_table(context->env, disks.items[half], &gpt, &why);
		if (rc == 0)
			rc = add_entry(context->env, disks.items[half], &gpt, half, &why);
		free(gpt.head);
	}
	if (rc == 0 && is_missing(context->env, context->plan->install.disk))
		rc = err_set(&why, E_UNSUPPORTED, "the firmware has no entry for the OS");
	if (rc == 0 && *disks.ids)
		TRY(env_write_record(
			context->env, MIRROR_RECORD, BUF_OF(disks.ids), err));
	return install_record(context, step, rc < 0 ? &why : NULL, err);
}

const struct step_ops step_boot_entry_ops = {.name = "boot-entry",
	.writes_target = true,
	.check = boot_entry_check,
	.apply = boot_entry_apply};
