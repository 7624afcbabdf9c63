/* SPDX-License-Identifier: MIT */
/*
 * GRUB's one-time entry (node-os.md#one-time-entry). The hook is in the slot's own menu, so it works with the boot loader of any
 * release. The entry is in /var, which both slots mount.
 */
#include "steps/install/node_os.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/ioctl.h>

#include "base/fs.h"
#include "host/volume/slot_store.h"
#include "steps/install/slot_parts.h"
#include "steps/root/next_boot.h"
#include "units/units.h"

/* linux/ext4.h, since Linux 5.14 */
#define EXT4_IOC_CHECKPOINT _IOW('f', 43, uint32_t)

int slot_once_add_hook(const struct env *env, struct edits *ret, struct err *err)
{
	struct buf old CLEANUP(buf_done) = BUF_INIT, menu CLEANUP(buf_done) = BUF_INIT;
	const struct unit_paths hook = unit_paths("boot-once.cfg");
	/* formats/boot_menu.c would follow `source`. */
	const struct str_path line =
		str_path("if [ -f %s ]; then configfile %s; fi\n", hook.file, hook.file);

	TRY(env_read_optional(env, SLOT_MENU_PATH, &old, err));
	if (!old.len)
		return 0;
	edits_add_text(ret, hook.file, unit_text("boot-once.cfg"), "the one-time entry");
	buf_printf(
		&menu, "%s%s", strstr(old.bytes, line.text) ? "" : line.text, old.bytes);
	edits_add_file(ret, SLOT_MENU_PATH, &menu, 0644, "the one-time entry");
	return 0;
}

/* The hook sets $from to the disk. */
static void add_file(struct buf *ret, const char *path, unsigned int slot)
{
	const bool is_in_var = str_is_beneath(path, "/var");

	buf_printf(ret, " \"($from,gpt%u)\"", is_in_var ? SLOT_VAR : slot);
	slot_add_quoted(ret, is_in_var ? path + strlen("/var") : path);
}

static bool is_on_var_partition(const struct env *env, const char *path)
{
	struct stat var, found;

	return fs_stat(env->target_fd, "/var", true, &var) == 0 &&
	       fs_stat(env->target_fd, path, true, &found) == 0 &&
	       var.st_dev == found.st_dev;
}

int slot_once_write(struct env *env, const struct kexec_plan *plan, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct str_path initrds = str_path("%s", plan->initrd);
	struct slots_state state;
	unsigned int slot = 0;

	TRY(slot_store_read(env, &state, &slot, err));
	if (!slot || !fs_exists(env->target_fd, SLOT_MENU_PATH) ||
		!is_on_var_partition(env, RECORD_NEXT_BOOT))
		return err_set(err, E_UNSUPPORTED,
			"a one-time entry needs the node OS, with '" RECORD_NEXT_BOOT
			"' on its own disk");
	buf_add_str(&text, "if linux");
	add_file(&text, plan->kernel, slot);
	TRY(slot_add_parameters(&text, plan->cmdline, err));
	buf_add_str(&text, "; then\n\tif initrd");
	for (char *rest = initrds.text, *path; (path = strsep(&rest, " "));)
		if (*path)
			add_file(&text, path, slot);
	buf_add_str(&text, "; then boot; fi\nfi\n");
	return env_write_record(env, NEXT_BOOT_ENTRY, &text, err);
}

/* GRUB does not replay the journal, and the shutdown may fail to unmount the file system. An older kernel relies on that unmount. */
static void flush_journal(const struct env *env, const char *directory)
{
	int fd CLEANUP(fd_close) =
		fs_open(env->target_fd, directory, O_RDONLY | O_DIRECTORY);

	(void)env->sys->ioctl(fd, EXT4_IOC_CHECKPOINT, &(uint32_t){0});
}

int slot_once_arm(struct env *env, struct err *err)
{
	static const char text[] = SLOT_BLOCK_SIGNATURE "once=yes\n";
	char block[SLOT_STATE_BYTES];
	struct slots_state state;
	unsigned int slot = 0;

	if (!fs_exists(env->target_fd, NEXT_BOOT_ENTRY))
		return err_errno(err, ENOENT, "arm '" NEXT_BOOT_ENTRY "'");
	TRY(slot_store_read(env, &state, &slot, err));
	TRY(slot_store_prefer_complete(env, &state, err));
	memset(block, '#', sizeof(block));
	memcpy(block, text, sizeof(text) - 1);
	TRY(env_write_record(env, NEXT_BOOT_TOKEN, BUF_VIEW(block, sizeof(block)), err));
	flush_journal(env, "/boot");
	flush_journal(env, RECORD_NEXT_BOOT);
	return 0;
}
