/* SPDX-License-Identifier: MIT */
/* Every build of a cloud image has the same labels, so the OS could mount an old installation or a guest's
 * disk. This replaces the labels in fstab and in the boot loader's entries by the IDs of the installed disk. */
#include <string.h>

#include "base/fs.h"
#include "model/storage.h"
#include "steps/edit/edit.h"
#include "steps/install/install_parts.h"
#include "steps/root/root_parts.h"

static const char *const boot_files[] = {"/boot/grub/grub.cfg", "/boot/grub2/grub.cfg",
	"/boot/efi/EFI/*/grub.cfg", "/boot/loader/entries/*.conf",
	"/boot/efi/loader/entries/*.conf", "/efi/loader/entries/*.conf",
	"/etc/kernel/cmdline", "/etc/default/grub", "/etc/default/grub.d/*.cfg"};
static const char *const labels[] = {"LABEL=", "/dev/disk/by-label/"};
static const char *const gpt_names[] = {"PARTLABEL=", "/dev/disk/by-partlabel/"};

/* Appends the ID of the partition that the label names on the installed disk. Swap entries belong to the swap step. */
static bool add_id(const struct step_context *context, const char *spec, struct buf *ret)
{
	const bool is_label = str_has_any_prefix(spec, labels, ARRAY_LEN(labels));
	struct fact_disk disk = *context->plan->install.disk;
	const struct facts own = {.disks = &disk, .disk_count = 1};
	const struct fact_partition *part = NULL;

	if ((!is_label && !str_has_any_prefix(spec, gpt_names, ARRAY_LEN(gpt_names))) ||
		root_resolve_spec(&own, spec, &part, NULL) < 0 || !part ||
		!part->uuid[0] || strcmp(part->type, "swap") == 0)
		return false;
	/* A kernel without an initramfs understands PARTLABEL= and PARTUUID=, but not UUID=. */
	buf_printf(ret, is_label ? "UUID=%s" : "PARTUUID=%s",
		is_label ? part->uuid : part->partuuid);
	return true;
}

/* Rewrites "--label NAME" or "search.fs_label NAME" in a line of GRUB's search command. */
static bool pin_search(
	const struct step_context *context, const char *line, struct buf *ret)
{
	struct str_path words = str_path("%.*s", (int)strcspn(line, "\n"), line);
	struct buf new CLEANUP(buf_done) = BUF_INIT, id CLEANUP(buf_done) = BUF_INIT;
	const char *previous = "";
	bool is_by_label = false;

	for (char *rest = NULL, *word = strtok_r(words.text, " \t'\"", &rest); word;
		previous = word, word = strtok_r(NULL, " \t'\"", &rest)) {
		const char *pinned =
			strcmp(word, "search.fs_label") == 0 ? "search.fs_uuid"
			: strcmp(word, "--label") == 0 || strcmp(word, "-l") == 0
				? "--fs-uuid"
				: word;

		is_by_label |= pinned != word;
		if (!id.len && strcmp(previous, "--set") != 0 &&
			add_id(context, PATH("LABEL=%s", word), &id) && !id.failed)
			pinned = id.bytes + strlen("UUID=");
		buf_printf(&new, "%s%s", new.len ? " " : "", pinned);
	}
	return is_by_label && id.len && !new.failed &&buf_add_str(ret, new.bytes) == 0;
}

static void pin_file(const struct step_context *context, const char *path,
	const char *prefix, struct edits *ret)
{
	struct buf old CLEANUP(buf_done) = BUF_INIT, new CLEANUP(buf_done) = BUF_INIT;
	const char *separators = *prefix ? " \t\r\n\"'" : " \t\r\n";
	struct stat status;

	if (fs_stat(context->env->target_fd, path, true, &status) < 0 ||
		env_read(context->env, path, &old, NULL) < 0)
		return;
	for (const char *at = buf_text(&old); *at;) {
		const bool has_prefix = str_has_prefix(at, prefix);
		const size_t skipped = has_prefix ? strlen(prefix) : 0;
		const size_t len = strcspn(at + skipped, *at == '#' ? "\n" : separators);
		const size_t spaces = strspn(at + skipped + len, separators);

		if (str_has_prefix(at, "search") && pin_search(context, at, &new)) {
			at += strcspn(at, "\n");
			continue;
		}
		buf_add(&new, at, skipped);
		at += skipped;
		if (!has_prefix || !add_id(context, PATH("%.*s", (int)len, at), &new))
			buf_add(&new, at, len);
		buf_add(&new, at + len, spaces);
		at += len + spaces;
	}
	if (strcmp(buf_text(&old), buf_text(&new)) != 0)
		edits_add_file(ret, path, &new, status.st_mode & 0777,
			"IDs instead of labels, which another disk can have too");
}

void install_pin_labels(
	const struct step_context *context, bool is_new, struct edits *ret)
{
	const struct fact_disk *disk = context->plan->install.disk;
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	bool is_needed = is_new;

	for (size_t i = 0; i < disk->partition_count; i++)
		is_needed |= storage_shares_label(context->facts, &disk->partitions[i]);
	if (!is_needed)
		return;
	pin_file(context, "/etc/fstab", "", ret);
	for (size_t i = 0; i < ARRAY_LEN(boot_files); i++)
		ret->failed |=
			fs_glob(context->env->target_fd, boot_files[i], &paths) < 0;
	for (size_t i = 0; i < paths.count; i++)
		pin_file(context, paths.items[i], "root=", ret);
}
