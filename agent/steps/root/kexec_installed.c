/* SPDX-License-Identifier: MIT */
/* What the machine itself would have booted, by the configuration of its boot loader. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "base/log.h"
#include "formats/boot_menu.h"
#include "model/cmdline.h"
#include "model/storage.h"
#include "steps/root/kexec.h"
#include "steps/root/root_parts.h"

/* GRUB's third one is RHEL 8's with UEFI; elsewhere it only leads to the others. */
static const char *const configs[] = {"/boot/grub/grub.cfg", "/boot/grub2/grub.cfg",
	"/boot/efi/EFI/*/grub.cfg", "/boot/loader/loader.conf", "/efi/loader/loader.conf",
	"/boot/efi/loader/loader.conf"};
#define CONFIGS_MAX 32U
static const char *const entry_folders[] = {
	"/boot/loader/entries", "/efi/loader/entries", "/boot/efi/loader/entries", NULL};
/* The sources of kernel-install, where nothing else has words. */
static const char *const word_files[] = {
	"/etc/kernel/cmdline", "/usr/lib/kernel/cmdline"};

/* The newest first, as both boot loaders have them. */
static int compare_versions(const void *a, const void *b)
{
	return strverscmp(*(char *const *)b, *(char *const *)a);
}

/* Where "+3" or "+0-3", the tries that are left and done, begins in the name of an entry; else
 * where ".conf" does (Boot Loader Specification, "Boot counting"). */
static const char *end_of_name(const char *name)
{
	const char *plus = strrchr(name, '+'), *end = strrchr(name, '.');

	return plus && plus + 1 < end && plus + 1 + strspn(plus + 1, "0123456789-") == end
		       ? plus
		       : end;
}

/* Names and texts of the entries. Those without tries left or without a kernel come last. */
static void read_entries(int fd, struct strlist *ret)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist last CLEANUP(strlist_done) = STRLIST_INIT;
	size_t total = 0; /* bytes: the disk may be anybody's */

	if (fs_list_layers(fd, entry_folders, ".conf", &paths) < 0 || !paths.count)
		return;
	qsort(paths.items, paths.count, sizeof(*paths.items), compare_versions);
	for (size_t i = 0; i < paths.count && total < BOOT_MENU_MAX; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		const char *name = strrchr(paths.items[i], '/') + 1,
			   *end = end_of_name(name);
		struct strlist *list = ret;

		if (fs_read(fd, paths.items[i], BOOT_MENU_MAX, &text, NULL) < 0)
			continue;
		if (str_has_prefix(end, "+0-") || !strstr(buf_text(&text), "linux"))
			list = &last;
		strlist_printf(list, "%.*s", (int)(end - name), name);
		strlist_add(list, buf_text(&text));
		total += text.len;
	}
	for (size_t i = 0; i < last.count; i++)
		strlist_add(ret, last.items[i]);
}

/* Finds a file that an entry names from the top of the boot loader's own file system, or with the
 * subvolume in front: "/@/boot/vmlinuz". */
static bool find_file(int fd, const char *name, char *ret, size_t size)
{
	static const char *const tops[] = {"/boot", "", "/efi", "/boot/efi"};

	for (name = strchr(name, '/'); name; name = strchr(name + 1, '/'))
		for (size_t i = 0; i < ARRAY_LEN(tops); i++) {
			(void)snprintf(ret, size, "%s%s", tops[i], name);
			if (fs_exists(fd, ret))
				return true;
		}
	return false;
}

static bool take_entry(int fd, const struct boot_entry *entry, struct kexec_plan *ret)
{
	char path[256];

	ret->initrd[0] = '\0';
	for (size_t i = 0; i < entry->initrds.count; i++) {
		size_t len = strlen(ret->initrd);

		if (strlen(entry->initrds.items[i]) >= sizeof(path) ||
			!find_file(fd, entry->initrds.items[i], path, sizeof(path)))
			return false;
		(void)snprintf(ret->initrd + len, sizeof(ret->initrd) - len, "%s%s",
			len ? " " : "", path);
	}
	return entry->kernel[0] &&
	       find_file(fd, entry->kernel, ret->kernel, sizeof(ret->kernel));
}

/* Appends the file of that name in the folder of config, if it is there. */
static void add_beside(int fd, const char *config, const char *name, struct buf *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char path[512];

	(void)snprintf(path, sizeof(path), "%.*s/%s",
		(int)(strrchr(config, '/') - config), config, name);
	if (fs_read(fd, path, BOOT_MENU_MAX, &text, NULL) == 0)
		buf_printf(ret, "\n%s", buf_text(&text));
}

/* The default entry of the first configuration that has one; without any, the newest. */
static bool find_entry(int fd, struct kexec_plan *ret, struct buf *ret_words)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist bls CLEANUP(strlist_done) = STRLIST_INIT;
	bool found = false;

	read_entries(fd, &bls);
	for (size_t i = 0; i < ARRAY_LEN(configs); i++)
		IGNORE_RESULT(fs_glob(fd, configs[i], &paths));
	strlist_add(&paths, "/boot/grub2/none");
	for (size_t i = 0; i < paths.count && i < CONFIGS_MAX && !found; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT,
				env CLEANUP(buf_done) = BUF_INIT;
		struct boot_entry entry CLEANUP(boot_entry_done) = {.kernel = ""};

		IGNORE_RESULT(fs_read(fd, paths.items[i], BOOT_MENU_MAX, &text, NULL));
		if (strstr(buf_text(&text), "/custom.cfg"))
			add_beside(fd, paths.items[i], "custom.cfg", &text);
		/* What grub.cfg has not named already comes behind its own entries. */
		buf_add_str(&text, "\nblscfg\n");
		add_beside(fd, paths.items[i], "grubenv", &env);
		found = boot_menu_choose(buf_text(&text), buf_text(&env), &bls, &entry) ==
				0 &&
			take_entry(fd, &entry, ret) &&
			buf_add_str(ret_words, buf_text(&entry.words)) == 0;
	}
	return found;
}

/* Whether the words start the OS on root (NULL: one that is on no disk of facts), as far as that
 * can be seen here: an entry may be for another OS of the machine. */
static bool is_for_root(
	const struct facts *facts, const struct fact_partition *root, const char *words)
{
	struct cmdline cmdline CLEANUP(cmdline_done) = {.text = NULL};
	const struct fact_partition *named = NULL;
	const char *spec = cmdline_parse(words, &cmdline, NULL) < 0
				   ? NULL
				   : cmdline_last(&cmdline, "root");

	if (!spec) /* Arch Linux names a dataset by zfs= */
		return !root && cmdline_last(&cmdline, "zfs");
	if (root_resolve_spec(facts, spec, &named, NULL) == 0)
		return named == root ||
		       (named && root && storage_is_same(facts, named, root));
	/* It may be in a LUKS volume, say; but a UUID is not the root's if that has another one. */
	return !root || !str_has_prefix(spec, "UUID=") ||
	       strcasecmp(spec + strlen("UUID="), root->uuid) == 0;
}

/* Leaves out what the boot loader has added for its own boot, and comments. */
static void add_words(const char *words, struct buf *ret)
{
	while (*(words += strspn(words, " \t\r\n"))) {
		size_t len = strcspn(words, *words == '#' ? "\n" : " \t\r\n");

		if (*words != '#' && !str_has_prefix(words, "BOOT_IMAGE=") &&
			!str_has_prefix(words, "initrd="))
			buf_printf(ret, "%s%.*s", ret->len ? " " : "", (int)len, words);
		words += len;
	}
}

/* The next kernel may find the disks in another order. The last root= counts. */
static void name_by_uuid(const struct fact_partition *root, struct buf *ret)
{
	char name[FACT_PATH_SIZE + 8];

	if (!root || !root->uuid[0] || str_has_prefix(root->path, "/dev/mapper/"))
		return;
	(void)snprintf(name, sizeof(name), "root=%s", root->path);
	if (strstr(buf_text(ret), name))
		buf_printf(ret, " root=UUID=%s", root->uuid);
}

void kexec_find_installed(const struct step_context *context,
	const struct fact_partition *root, struct kexec_plan *ret, struct buf *ret_words)
{
	int fd = context->env->target_fd;
	struct buf words CLEANUP(buf_done) = BUF_INIT;
	bool found = find_entry(fd, ret, &words), is_good;

	for (size_t i = 0; i < ARRAY_LEN(word_files) && !found && !words.len; i++)
		IGNORE_RESULT(fs_read(fd, word_files[i], BOOT_MENU_MAX, &words, NULL));
	add_words(buf_text(&words), ret_words);
	is_good = is_for_root(context->facts, root, buf_text(ret_words));
	if (!found || !is_good)
		ret->kernel[0] = ret->initrd[0] = '\0';
	if (is_good && (!found || ret->initrd[0]))
		name_by_uuid(root, ret_words);
	if (is_good)
		return;
	if (ret_words->len && root)
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"the boot loader of the installed OS starts another root than %s, so that its words are not used: %s",
			root->path, ret_words->bytes);
	buf_done(ret_words);
}
