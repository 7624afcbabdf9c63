/* SPDX-License-Identifier: MIT */
/* What the machine itself would have booted, by the configuration of its boot loader. */
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/fs.h"
#include "base/log.h"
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
static const char *const image_folders[] = {
	"/boot/EFI/Linux", "/efi/EFI/Linux", "/boot/efi/EFI/Linux", NULL};
/* The sources of kernel-install, where nothing else has words. */
static const char *const word_files[] = {
	"/etc/kernel/cmdline", "/usr/lib/kernel/cmdline"};

/* Where "+3" or "+0-3", the tries that are left and done, begins in the name of an entry; else
 * where ".conf" or ".efi" does (Boot Loader Specification, "Boot counting"). */
static const char *end_of_name(const char *name)
{
	const char *plus = strrchr(name, '+'), *end = strrchr(name, '.');

	return plus && plus + 1 < end && plus + 1 + strspn(plus + 1, "0123456789-") == end
		       ? plus
		       : end;
}

bool kexec_find_section(int fd, const char *name, struct boot_section *ret)
{
	char head[4096];
	ssize_t len = pread(fd, head, sizeof(head), 0);

	return len > 0 && boot_image_find(head, (size_t)len, name, ret);
}

/* A section of text, "" where there is none. */
static void read_section(int fd, const char *name, char *ret, size_t size)
{
	struct boot_section part;
	ssize_t len = 0;

	if (kexec_find_section(fd, name, &part))
		len = pread(fd, ret, part.size_bytes < size ? part.size_bytes : size - 1,
			part.offset);
	ret[len < 0 ? 0 : len] = '\0';
}

/* A unified kernel image as the text of an entry (Boot Loader Specification, "Type #2"). */
static int read_image(int dirfd, const char *path, struct buf *ret)
{
	int fd CLEANUP(fd_close) = fs_open_file(dirfd, path, 0, NULL);
	struct boot_section part;
	char text[4096] = "\n";
	const char *id;

	if (fd < 0 || !kexec_find_section(fd, ".linux", &part))
		return -E_KERNEL;
	read_section(fd, ".osrel", text + 1, sizeof(text) - 1);
	id = strstr(text, "\nIMAGE_ID=") ? strstr(text, "\nIMAGE_ID=")
					 : strstr(text, "\nID=");
	if (id) {
		id += strcspn(id, "=");
		id += strspn(id, "=\"'");
		buf_printf(ret, "sort-key %.*s\n", (int)strcspn(id, "\"'\n"), id);
	}
	if (kexec_find_section(fd, ".initrd", &part))
		buf_printf(ret, "initrd %s\n", path);
	read_section(fd, ".cmdline", text, sizeof(text));
	str_replace_char(text, '\n', ' ');
	return buf_printf(ret, "linux %s\noptions %s\n", path, text);
}

/* Names and texts of the entries, as GRUB or as systemd-boot has them. Those without tries left or
 * without a kernel come last. */
static void read_entries(int fd, bool is_grub, struct strlist *ret)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist last CLEANUP(strlist_done) = STRLIST_INIT;
	size_t total = 0; /* bytes: the disk may be anybody's */

	IGNORE_RESULT(fs_list_layers(fd, entry_folders, ".conf", &paths));
	if (!is_grub)
		IGNORE_RESULT(fs_list_layers(fd, image_folders, ".efi", &paths));
	for (size_t i = paths.count; i-- > 0 && total < BOOT_MENU_MAX;) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		const char *path = paths.items[i], *name = strrchr(path, '/') + 1,
			   *end = end_of_name(name);
		bool is_image = str_has_suffix(name, ".efi");
		struct strlist *list = ret;

		if ((is_image ? read_image(fd, path, &text)
			      : fs_read(fd, path, BOOT_MENU_MAX, &text, NULL)) < 0)
			continue;
		if (str_has_prefix(end, "+0-") || !strstr(buf_text(&text), "linux"))
			list = &last;
		strlist_printf(
			list, "%.*s%s", (int)(end - name), name, is_image ? ".efi" : "");
		strlist_add(list, buf_text(&text));
		total += text.len;
	}
	boot_menu_sort(ret, !is_grub);
	boot_menu_sort(&last, !is_grub);
	strlist_add_all(ret, &last);
}

/* Finds a file that an entry names from the top of the boot loader's own file system, or with the
 * subvolume in front: "/@/boot/vmlinuz". systemd-boot needs no slash at the beginning, and takes
 * backslashes too. */
static bool find_file(int fd, const char *name, char *ret, size_t size)
{
	static const char *const tops[] = {"/boot", "", "/efi", "/boot/efi"};

	if (!name[0] || str_has_suffix(name, "/")) /* a variable was empty */
		return false;
	for (; name; name = strchr(name + 1, '/'))
		for (size_t i = 0; i < ARRAY_LEN(tops); i++) {
			(void)snprintf(
				ret, size, "%s/%s", tops[i], name + strspn(name, "/\\"));
			str_replace_char(ret, '\\', '/');
			if (fs_exists(fd, ret))
				return true;
		}
	return false;
}

static bool read_file(const void *fd, const char *name, struct buf *ret)
{
	char path[300];

	return find_file(*(const int *)fd, name, path, sizeof(path)) &&
	       (!ret || fs_read(*(const int *)fd, path, BOOT_MENU_MAX, ret, NULL) == 0);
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

/* A configuration stays on the disk when nothing reads it any more. Appends that of the boot loader
 * on the EFI system partition, if it is the only one; not a grub.cfg that only leads to another. */
static void add_efi_config(int fd, struct strlist *ret)
{
	static const char *const tops[] = {"/boot", "/efi", "/boot/efi"};
	static const char *const loaders[] = {"*/grub", "systemd/systemd-boot"};
	struct strlist found CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char path[512], *name;

	for (size_t t = 0; t < ARRAY_LEN(tops); t++)
		for (size_t i = 0; i < ARRAY_LEN(loaders); i++) {
			(void)snprintf(path, sizeof(path), "%s/EFI/%s*64.efi", tops[t],
				loaders[i]);
			IGNORE_RESULT(fs_glob(fd, path, &found));
		}
	if (found.count != 1)
		return;
	name = found.items[0];
	if (strstr(name, "/EFI/systemd/")) {
		strlist_printf(ret, "%.*s/loader/loader.conf",
			(int)(strstr(name, "/EFI/") - name), name);
		return;
	}
	(void)snprintf(path, sizeof(path), "%.*s/grub.cfg",
		(int)(strrchr(name, '/') - name), name);
	if (fs_read(fd, path, BOOT_MENU_MAX, &text, NULL) == 0 &&
		strstr(buf_text(&text), "menuentry"))
		strlist_add(ret, path);
}

/* The default entry of the first configuration that has one; without any, the newest. */
static bool find_entry(int fd, bool is_efi, struct kexec_plan *ret, struct buf *ret_words)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	bool found = false;

	if (is_efi)
		add_efi_config(fd, &paths);
	for (size_t i = 0; i < ARRAY_LEN(configs); i++)
		IGNORE_RESULT(fs_glob(fd, configs[i], &paths));
	strlist_add(&paths, "/boot/grub2/none");
	for (size_t i = 0; i < paths.count && i < CONFIGS_MAX && !found; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		struct boot_entry entry CLEANUP(boot_entry_done) = {.kernel = ""};
		struct strlist bls CLEANUP(strlist_done) = STRLIST_INIT;

		read_entries(fd, str_has_suffix(paths.items[i], ".cfg"), &bls);
		IGNORE_RESULT(fs_read(fd, paths.items[i], BOOT_MENU_MAX, &text, NULL));
		*strrchr(paths.items[i], '/') = '\0';
		/* A menu of its own may leave old entries unread: GRUB_ENABLE_BLSCFG=false. */
		if (!strstr(buf_text(&text), "menuentry "))
			buf_add_str(&text, "\nblscfg\n");
		found = boot_menu_choose(
				&(struct boot_source){buf_text(&text), paths.items[i],
					&bls, is_efi, read_file, &fd},
				&entry) == 0 &&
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
		return root || cmdline_last(&cmdline, "zfs");
	if (root_resolve_spec(facts, spec, &named, NULL) == 0)
		return named == root ||
		       (named && root && storage_is_same(facts, named, root));
	/* It may be in a LUKS volume, say; but a UUID is not the root's if that has another one. */
	return !root || !str_has_prefix(spec, "UUID=") ||
	       strcasecmp(spec + strlen("UUID="), root->uuid) == 0;
}

/* Leaves out what is for the boot loader's own boot alone, and comments. */
static void add_words(const char *words, struct buf *ret)
{
	while (*(words += strspn(words, " \t\r\n"))) {
		size_t len = strcspn(words, *words == '#' ? "\n" : " \t\r\n");

		if (*words != '#' && !str_has_prefix(words, "BOOT_IMAGE=") &&
			!str_has_prefix(words, "initrd=") &&
			!str_has_prefix(words, "root=gpt-auto"))
			buf_printf(ret, "%s%.*s", ret->len ? " " : "", (int)len, words);
		words += len;
	}
}

/* The next kernel may find the disks in another order, and takes the first one with the label. The last
 * root= counts. */
static void name_by_uuid(
	const struct facts *facts, const struct fact_partition *root, struct buf *ret)
{
	static const char *const by_label[] = {"root=LABEL=", "root=PARTLABEL=",
		"root=/dev/disk/by-label/", "root=/dev/disk/by-partlabel/"};

	if (!root || !root->uuid[0] || str_has_prefix(root->path, "/dev/mapper/"))
		return;
	if (strstr(buf_text(ret), PATH("root=%s", root->path)) ||
		(str_contains_any(buf_text(ret), by_label, ARRAY_LEN(by_label)) &&
			storage_shares_label(facts, root)))
		buf_printf(ret, " root=UUID=%s", root->uuid);
}

void kexec_find_installed(const struct step_context *context,
	const struct fact_partition *root, struct kexec_plan *ret, struct buf *ret_words)
{
	int fd = context->env->target_fd;
	struct buf words CLEANUP(buf_done) = BUF_INIT;
	bool is_efi = fs_exists(context->env->run_fd, "sys/firmware/efi");
	bool found = find_entry(fd, is_efi, ret, &words), is_good;

	for (size_t i = 0; i < ARRAY_LEN(word_files) && !found && !words.len; i++)
		IGNORE_RESULT(fs_read(fd, word_files[i], BOOT_MENU_MAX, &words, NULL));
	add_words(buf_text(&words), ret_words);
	/* A kernel without an initramfs would not find the root by its UUID. */
	is_good = is_for_root(context->facts, root, buf_text(ret_words)) &&
		  (!found || ret->initrd[0] || cmdline_names_root(buf_text(ret_words)));
	if (!found || !is_good)
		ret->kernel[0] = ret->initrd[0] = '\0';
	if (is_good && (!found || ret->initrd[0]))
		name_by_uuid(context->facts, root, ret_words);
	if (is_good)
		return;
	if (ret_words->len && root)
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"the boot loader of the installed OS starts another root than %s, so that its words are not used: %s",
			root->path, ret_words->bytes);
	/* systemd learns from the boot loader on which disk to look for the root's GPT type. */
	if (found && !root && !cmdline_names_root(buf_text(ret_words)))
		log_event(LOG_LEVEL_WARN, "pivot", "warn",
			"the default entry of a boot loader has no root=, without which its initramfs finds no root after a netboot: add that word to the entry, and rd.luks.name= for LUKS");
	buf_done(ret_words);
}
