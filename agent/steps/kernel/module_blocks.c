/* SPDX-License-Identifier: MIT */
/*
 * Modules that the installed OS keeps from loading. Hardening guides do so by "install overlay
 * /bin/false" and "blacklist overlay" (CIS, "Ensure overlay kernel module is not available").
 */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "steps/kernel/kernel_parts.h"

/* In kmod's order of places; a file of one name in an earlier hides the later. */
static const char *const dirs[] = {"/etc/modprobe.d", "/usr/local/lib/modprobe.d",
	"/usr/lib/modprobe.d", "/lib/modprobe.d", NULL};

/* True for a line that keeps the module from loading. An install command may also load it, with
 * something more. The line is changed. */
static bool is_block(char *line, const char *module)
{
	static const char blanks[] = " \t\r";
	char *save = NULL, *word = strtok_r(line, blanks, &save);
	char *name = word ? strtok_r(NULL, blanks, &save) : NULL;

	if (!name)
		return false;
	/* "-" and "_" are one in names of modules (modprobe(8)). */
	str_replace_char(name, '-', '_');
	/* kmod ignores an install line without a command; save may be NULL there. */
	if (strcmp(word, "install") == 0)
		return save && *save && fnmatch(name, module, 0) == 0 &&
		       !strstr(save, "modprobe") && !strstr(save, "insmod");
	return strcmp(word, "blacklist") == 0 && strcmp(name, module) == 0;
}

/* The number of the line that blocks the module; 0: none. */
static unsigned int find_line(const struct env *env, const char *path, const char *module)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	unsigned int number = 0;

	if (env_read(env, path, &text, NULL) < 0)
		return 0;
	for (char *rest = text.bytes; rest;) {
		number++;
		if (is_block(strsep(&rest, "\n"), module))
			return number;
	}
	return 0;
}

bool module_is_blocked(const struct env *env, const char *name, char *ret, size_t size)
{
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;
	char module[64];

	(void)str_copy(module, sizeof(module), name); /* the kernel has no longer names */
	str_replace_char(module, '-', '_');
	IGNORE_RESULT(fs_list_layers(env->target_fd, dirs, ".conf", &files));
	for (size_t i = 0; i < files.count; i++) {
		unsigned int line = find_line(env, files.items[i], module);

		if (line) {
			(void)snprintf(ret, size, "'%s' line %u", files.items[i], line);
			return true;
		}
	}
	return false;
}
