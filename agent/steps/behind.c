/* SPDX-License-Identifier: MIT */
#include "steps/behind.h"

#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "crypto/secret.h"
#include "formats/cpio.h"
#include "host/mount.h"
#include "model/storage.h"
#include "steps/root/kexec.h"
#include "steps/root/root.h"
#include "steps/root/root_parts.h"
#include "units/units.h"

#define BOOT_DIR ROOT_TARGET_DEFAULT "/boot"

static void add_text(struct buf *ret, const char *path, const char *text)
{
	cpio_add(ret, path, S_IFREG | 0700, text, strlen(text));
}

/* What iPXE has added to our initramfs: credentials. */
static int add_injected(const struct env *env, struct buf *ret, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	IGNORE_RESULT(fs_list(env->run_fd, "promenade", &names));
	for (size_t i = 0; i < names.count; i++) {
		struct buf bytes CLEANUP(secret_done) = BUF_INIT;
		char path[300];
		struct stat st;

		(void)snprintf(path, sizeof(path), "promenade/%s", names.items[i]);
		if (fs_stat(env->run_fd, path, false, &st) < 0 || !S_ISREG(st.st_mode))
			continue;
		TRY(fs_read(env->run_fd, path, FS_TEXT_MAX, &bytes, err));
		cpio_add(ret, path, S_IFREG | 0600, bytes.bytes, bytes.len);
	}
	return 0;
}

int behind_pack(const struct step_context *context, const struct fact_partition *boot,
	const struct buf *ca_pem, struct buf *ret, struct err *err)
{
	struct buf unit CLEANUP(buf_done) = BUF_INIT, agent CLEANUP(buf_done) = BUF_INIT;

	cpio_add(ret, "promenade", S_IFDIR | 0700, "", 0);
	holes_expand(unit_text("promenade-behind.service"),
		HOLES({"machine", context->boot_is_half ? context->facts->uuid : NULL},
			{"boot", context->boot_is_half ? NULL : boot->uuid},
			{"has_role", context->role_text ? "" : NULL},
			{"ca_option",
				ca_pem->len ? "--ca " KEXEC_BEHIND_DIR "/ca.pem " : ""}),
		&unit);
	if (context->role_text) {
		TRY(add_injected(context->env, ret, err));
		TRY(env_read_program(context->env, &agent, err));
		cpio_add(ret, "promenade/promenade", S_IFREG | 0700, agent.bytes,
			agent.len);
		cpio_add(ret, "promenade/role.yaml", S_IFREG | 0600, context->role_text,
			context->role_len);
		cpio_add(ret, "promenade/ca.pem", S_IFREG | 0600, buf_text(ca_pem),
			ca_pem->len);
	}
	add_text(ret, "promenade/promenade-behind.service", buf_text(&unit));
	add_text(ret, "promenade/hand-over", unit_text("behind-hand-over.sh"));
	add_text(ret, "conf/conf.d/promenade", unit_text("behind-initramfs-tools.sh"));
	/* Folders that are missing are not made, and the file is passed over. */
	add_text(ret, "lib/dracut/hooks/pre-pivot/99-promenade.sh",
		unit_text("behind-dracut.sh"));
	add_text(ret, "var/lib/dracut/hooks/pre-pivot/99-promenade.sh",
		unit_text("behind-dracut.sh"));
	cpio_add(ret, "TRAILER!!!", 0, "", 0);
	return OOM_IF(ret->failed || unit.failed, err);
}

/* True for the disk of boot, and for those of the array that boot is on. */
static bool carries(const struct facts *facts, const struct fact_disk *disk,
	const struct fact_partition *boot)
{
	const struct fact_disk *own = storage_disk_of(facts, boot);

	for (size_t p = 0; p < disk->partition_count; p++)
		if (strcmp(disk->partitions[p].holder, own->path) == 0)
			return true;
	return disk == own;
}

/* Whether the root may be in something that only the OS's own programs can open. They would also
 * start a mirror that was refused, and lose data: one beside /boot is taken to be the root's. */
static bool has_hidden(const struct facts *facts, const struct fact_partition *boot)
{
	bool any = false;

	for (size_t d = 0; d < facts->disk_count; d++)
		for (size_t p = 0; p < facts->disks[d].partition_count; p++) {
			const struct fact_partition *part =
				&facts->disks[d].partitions[p];

			if (part->refused && carries(facts, &facts->disks[d], boot))
				return false;
			any |= storage_member_name(part->type) && !part->refused &&
			       (!part->holder[0] || part->why[0]);
		}
	return any;
}

/* Each disk of a mirror by Intel's or a DDF firmware shows the array's partitions. */
static bool is_half(const struct facts *facts, const struct fact_partition *part)
{
	const struct fact_partition *member = storage_member_of(facts, part);

	return member && (strcmp(member->type, "isw_raid_member") == 0 ||
				 strcmp(member->type, "ddf_raid_member") == 0);
}

/* As root_look_data(), and for the other types of a /boot, which no OS has as its root. */
static const char *look_data(const struct fact_partition *boot)
{
	return strcmp(boot->type, "vfat") == 0 || strcmp(boot->type, "ext2") == 0
		       ? "errors=continue"
		       : root_look_data(boot->type);
}

/* data as for a look at anybody's file system, or NULL. */
static int mount_part(struct env *env, const struct fact_partition *part,
	const char *path, const char *data, struct err *err)
{
	const struct mount_wish wish = {.source = part->path,
		.type = part->type,
		.flags = MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC,
		.data = data};

	return mount_device(env, env->run_fd, path, &wish, err);
}

/* With UEFI, RHEL 8 has the words of its entries on the EFI system partition, where this link
 * leads. It is looked for on the disks of boot. */
static void mount_grubenv(
	struct env *env, const struct facts *facts, const struct fact_partition *boot)
{
	static const char link[] = "/boot/grub2/grubenv";

	if (!fs_has_entry(env->target_fd, link))
		return;
	for (size_t d = 0; d < facts->disk_count; d++)
		for (size_t p = 0; p < facts->disks[d].partition_count; p++) {
			const struct fact_partition *part =
				&facts->disks[d].partitions[p];

			if (!fs_exists(env->target_fd, link) && part != boot &&
				look_data(part) &&
				carries(facts, &facts->disks[d], boot) &&
				mount_part(env, part, BOOT_DIR "/efi", look_data(part),
					NULL) == 0 &&
				!fs_exists(env->target_fd, link))
				IGNORE_RESULT(mount_remove(env, BOOT_DIR "/efi", NULL));
		}
}

static int mount_boot(struct step_context *context, const struct fact_partition *boot,
	const char *data, struct err *err)
{
	struct env *env = context->env;

	TRY(root_unmount(env, err));
	TRY(fs_make_dirs(env->sys, env->run_fd, BOOT_DIR, err));
	TRY(mount_part(env, boot, BOOT_DIR, data, err));
	TRY(env_set_target(env, ROOT_TARGET_DEFAULT, err));
	mount_grubenv(env, context->facts, boot);
	return 0;
}

/* Whether the boot loader's entry there starts an OS that cannot be mounted here. */
static bool starts_hidden_root(struct step_context *context,
	const struct fact_partition *boot, bool known, struct kexec_plan *ret)
{
	const char *data = look_data(boot);
	const struct facts *facts = context->facts;

	return data && (!storage_member_of(facts, boot) || is_half(facts, boot)) &&
	       !storage_is_repeated(facts, boot) &&
	       mount_boot(context, boot, data, NULL) == 0 &&
	       kexec_find(context, ret, NULL) == 0 && ret->initrd[0] &&
	       (has_hidden(facts, boot) || strcasestr(ret->cmdline, "iscsi")) &&
	       (!known || kexec_is_noted(context, NULL));
}

/* With a mirror, each disk has an EFI system partition of the OS, or shows the array's /boot. */
static bool are_twins(const struct facts *facts, const struct fact_partition *a,
	const struct fact_partition *b)
{
	if (is_half(facts, a))
		return is_half(facts, b) && strcmp(a->uuid, b->uuid) == 0;
	return strcmp(a->type, "vfat") == 0 && strcmp(b->type, "vfat") == 0;
}

/* Mounts nothing but for a look. */
static int find_boot(struct step_context *context, bool known,
	const struct fact_partition **ret, struct err *err)
{
	const struct facts *facts = context->facts;
	const struct fact_partition *found = NULL;
	struct kexec_plan first, plan;
	bool has_twin = false;

	for (size_t d = 0; d < facts->disk_count; d++)
		for (size_t p = 0; p < facts->disks[d].partition_count; p++) {
			const struct fact_partition *part =
				&facts->disks[d].partitions[p];

			/* A logical volume may be a pod's, with all that is looked for. */
			if (storage_is_lv(&facts->disks[d]) ||
				!starts_hidden_root(context, part, known, &plan))
				continue;
			has_twin = found && are_twins(facts, found, part) &&
				   strcmp(first.kernel, plan.kernel) == 0 &&
				   strcmp(first.cmdline, plan.cmdline) == 0;
			if (has_twin)
				continue;
			if (found)
				return err_set(err, E_CHECK,
					"both %s and %s start an OS whose root only its own initramfs can open: take out the disk that is not this machine's",
					found->path, part->path);
			found = part;
			first = plan;
		}
	if (!found)
		return err_set(err, E_ROOT,
			"no /boot that can be read here starts an OS whose root only its own initramfs can open");
	if (is_half(facts, found) && !has_twin &&
		context->env->raid_lack != RAID_LACK_ANY)
		return err_set(err, E_CHECK,
			"%s is on one half of a mirror; the other is missing and may have newer data: connect it, or set `os.degraded: allow` in the role",
			found->path);
	*ret = found;
	return 0;
}

int behind_open(struct step_context *context, bool known,
	const struct fact_partition **ret, struct err *err)
{
	TRY(find_boot(context, known, ret, err));
	context->boot_is_half = is_half(context->facts, *ret);
	return mount_boot(
		context, *ret, context->boot_is_half ? look_data(*ret) : NULL, err);
}

bool behind_is_there(struct env *env, const struct facts *facts, bool known)
{
	const struct role role = {.name = NULL};
	const struct plan plan = {.count = 0};
	struct step_context context = {
		.env = env, .facts = facts, .role = &role, .plan = &plan};
	const struct fact_partition *boot;
	bool found = find_boot(&context, known, &boot, NULL) == 0;

	IGNORE_RESULT(root_unmount(env, NULL));
	return found;
}
