/* SPDX-License-Identifier: MIT */
/* What an OS update takes away (how-to/update-the-os.md#what-survives). */
#include "steps/install/node_os.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/fs.h"
#include "host/probe/packages.h"
#include "steps/install/slot_parts.h"
#include "steps/made.h"

#define DEPTH_MAX 16U
#define NAMES_BYTES 150U
#define NAMES_MAX 10000U

/* The OS or the agent writes these by itself. */
static const char *const generated[] = {"/etc/.pwd.lock", "/etc/.updated",
	"/etc/.resolv.conf*", "/etc/*-", "*promenade*", "/etc/hostname",
	"/etc/ld.so.cache", "/etc/lvm/archive", "/etc/mtab"};

/* The root directory is created with the file system. No file of an image is newer than that. */
bool slot_is_edited(const struct env *env, const char *path)
{
	/* The start of struct statx, whose definition in the kernel's headers conflicts with those of some C libraries. */
	struct {
		uint32_t mask, before[19];
		int64_t birth_s;
		uint64_t after[21];
	} root = {.mask = 0};
	const uint32_t birth_time = 0x800; /* STATX_BTIME */
	struct stat file;

	return syscall(SYS_statx, env->target_fd, "", AT_EMPTY_PATH, birth_time, &root) ==
		       0 &&
	       root.mask & birth_time &&
	       fs_stat(env->target_fd, path, false, &file) == 0 &&
	       file.st_ctime > root.birth_s;
}

struct search {
	const struct env *env;
	struct made made;
	struct strlist kept, edits;
};

static void search_done(struct search *search)
{
	made_done(&search->made);
	strlist_done(&search->kept);
	strlist_done(&search->edits);
}

static bool is_exempt(const struct search *search, const char *path)
{
	for (size_t i = 0; i < ARRAY_LEN(generated); i++)
		if (fnmatch(generated[i], path, 0) == 0)
			return true;
	return strlist_has(&search->kept, path);
}

static void find_edits(struct search *search, const char *path, unsigned int depth)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct stat status;

	if (is_exempt(search, path) || search->edits.count == NAMES_MAX ||
		fs_stat(search->env->target_fd, path, false, &status) < 0)
		return;
	if (!S_ISDIR(status.st_mode)) {
		if (slot_is_edited(search->env, path) &&
			!made_find(&search->made, path, NULL))
			strlist_add(&search->edits, path);
		return;
	}
	if (depth < DEPTH_MAX && !env_is_mounted(search->env, path))
		IGNORE_RESULT(fs_list(search->env->target_fd, path, &names));
	for (size_t i = 0; i < names.count; i++)
		find_edits(search, PATH("%s/%s", path, names.items[i]), depth + 1);
}

static void list_installed(int root_fd, struct strlist *ret)
{
	struct buf status CLEANUP(buf_done) = BUF_INIT;
	struct package package;

	packages_read(root_fd, &status);
	for (const char *rest = buf_text(&status); packages_next(&rest, &package);)
		strlist_add(ret, package.name);
}

/* The first word of each line. */
static void list_of_image(const struct env *env, const char *path, struct strlist *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	IGNORE_RESULT(env_read(env, path, &text, NULL));
	for (const char *line = buf_text(&text); *line; line = str_next_line(line))
		strlist_printf(ret, "%.*s", (int)strcspn(line, " \n"), line);
}

/* Kernels and libraries have their version in their name, and the new image has those that it needs. */
static void find_packages(const struct env *env, int new_fd, struct strlist *ret)
{
	struct strlist present CLEANUP(strlist_done) = STRLIST_INIT,
			       kept CLEANUP(strlist_done) = STRLIST_INIT;

	list_installed(env->target_fd, &present);
	if (new_fd < 0)
		list_of_image(env, "/usr/lib/sysimage/packages", &kept);
	else
		list_installed(new_fd, &kept);
	for (int is_library = 0; is_library < 2; is_library++)
		for (size_t i = 0; i < present.count; i++) {
			const char *name = present.items[i];

			if (!strlist_has(&kept, name) &&
				!str_has_prefix(name, "linux-image-") &&
				is_library == str_has_prefix(name, "lib"))
				strlist_add(ret, name);
		}
}

static struct str_path list_names(const char *title, const struct strlist *names)
{
	char text[NAMES_BYTES + 300] = "";
	size_t count = 0;

	while (count < names->count && strlen(text) < NAMES_BYTES)
		str_add_item(text, sizeof(text), "%s", names->items[count++]);
	str_make_printable(text);
	if (count < names->count)
		return str_path("%s %s and %zu more", title, text, names->count - count);
	return count ? str_path("%s %s", title, text) : (struct str_path){""};
}

struct str_path slot_describe_losses(const struct env *env, int new_fd)
{
	struct strlist packages CLEANUP(strlist_done) = STRLIST_INIT;
	struct search search CLEANUP(search_done) = {.env = env};
	struct err ignored = ERR_INIT; /* the list only gets longer */

	IGNORE_RESULT(made_read(env, &search.made, &ignored));
	IGNORE_RESULT(slot_list_settings(env, &search.kept));
	find_edits(&search, "/etc", 0);
	find_packages(env, new_fd, &packages);
	if (!packages.count && !search.edits.count)
		return (struct str_path){""};
	return str_path("the OS update removes %s%s%s",
		list_names(new_fd < 0 ? "(unless the new image has them) the packages"
				      : "the packages",
			&packages)
			.text,
		packages.count && search.edits.count ? "; and " : "",
		list_names("the edits in", &search.edits).text);
}
