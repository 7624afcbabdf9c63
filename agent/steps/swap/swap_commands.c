/* SPDX-License-Identifier: MIT */
/*
 * Commands that turn swap on when the OS boots: in services, their scripts, rc.local, cron and
 * the like. A service that is named after swap is given a condition that never holds. For all
 * others there is a warning, because nobody but their owner knows what else they are for.
 */
#include <ctype.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "steps/edit/unit_file.h"
#include "steps/swap/swap_parts.h"
#include "units/units.h"

#define SCRIPT_MAX (64U * 1024U) /* scripts are shorter; programs need not be read */

/* What runs commands when the OS boots or later. */
static const char *const files[] = {"/etc/rc.local", "/etc/rc.d/rc.local",
	"/etc/init.d/boot.local", "/etc/rc[2-5].d/S*", "/etc/crontab", "/etc/cron.*/*",
	"/var/spool/cron/*", "/var/spool/cron/crontabs/*", "/var/spool/cron/tabs/*",
	"/etc/cloud/cloud.cfg.d/*", "/var/lib/cloud/scripts/per-boot/*",
	"/etc/udev/rules.d/*.rules", "/etc/network/if-up.d/*",
	"/etc/NetworkManager/dispatcher.d/*"};

/* Where a command is that turns swap on. */
struct place {
	char path[256];
	unsigned int line; /* 0: none was found */
};

static bool is_in_name(char c)
{
	return isalnum((unsigned char)c) || (c && strchr("_-.", c));
}

/* True for a command line with swapon, unless it only shows what is on. */
static bool has_swapon(const char *line)
{
	static const char word[] = "swapon";

	for (const char *p = line; (p = strstr(p, word)); p++) {
		const char *after = p + strlen(word);

		if ((p > line && is_in_name(p[-1])) || is_in_name(*after))
			continue;
		after += strspn(after, " \t");
		if (!str_has_prefix(after, "-s") && !str_has_prefix(after, "--s"))
			return true;
	}
	return false;
}

static void look_in_file(
	const struct env *env, const char *path, bool follows, struct place *ret);

/* Looks in a command line, which is at a place, and in the scripts that it names. */
static void look_in_line(const struct env *env, const struct place *at, const char *line,
	bool follows, struct place *ret)
{
	size_t len;

	if (has_swapon(line))
		*ret = *at;
	for (; follows && !ret->line && (line = strchr(line, '/')); line += len) {
		char path[256];

		len = strcspn(line, " \t;&|(){}'\"`");
		(void)snprintf(path, sizeof(path), "%.*s", (int)len, line);
		/* That script activates only the entries of fstab, which this step disables. */
		if (!swap_has_switch(path) &&
			!str_has_suffix(path, "/open-iscsi/activate-storage.sh"))
			look_in_file(env, path, false, ret);
	}
}

/* Looks in a file that something runs, or reads commands from. A program ends for this at its
 * first NUL. */
static void look_in_file(
	const struct env *env, const char *path, bool follows, struct place *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct place at = {.line = 0};

	IGNORE_RESULT(fs_read(env->target_fd, path, SCRIPT_MAX, &text, NULL));
	(void)str_copy(at.path, sizeof(at.path), path);
	for (char *rest = text.bytes; rest && !ret->line;) {
		const char *line = strsep(&rest, "\n");

		at.line++;
		if (line[strspn(line, " \t")] != '#')
			look_in_line(env, &at, line, follows, ret);
	}
}

/* What a unit file or a drop-in adds to what its unit does. */
static void look_in_unit_file(const struct env *env, const char *path, struct place *ret)
{
	struct unit_reader reader CLEANUP(unit_reader_done) = {.next = 0};
	struct place at = {.line = 0};

	IGNORE_RESULT(env_read(env, path, &reader.text, NULL));
	(void)str_copy(at.path, sizeof(at.path), path);
	while (unit_next_setting(&reader, "[Service]")) {
		at.line = reader.line;
		/* An empty one takes back what was said before (systemd.service(5)). */
		if (!*reader.value && strcmp(reader.key, "ExecStart") == 0)
			ret->line = 0;
		else if (!ret->line && str_has_prefix(reader.key, "ExecStart"))
			look_in_line(env, &at, reader.value, true, ret);
	}
}

static void look_in_unit(
	const struct env *env, const char *path, const char *name, struct place *ret)
{
	look_in_unit_file(env, path, ret);
	for (size_t d = UNIT_DIR_COUNT; d-- > 0;) {
		struct strlist dropins CLEANUP(strlist_done) = STRLIST_INIT;

		IGNORE_RESULT(fs_glob(env->target_fd,
			PATH("%s/%s.d/*.conf", unit_dirs[d], name), &dropins));
		for (size_t i = 0; i < dropins.count; i++)
			look_in_unit_file(env, dropins.items[i], ret);
	}
}

/* A mask of step swap counts before it is written. */
static bool is_masked(const struct env *env, const struct edits *edits, const char *name)
{
	char path[UNIT_PATH_MAX];

	(void)snprintf(path, sizeof(path), UNIT_DIR "/%s", name);
	return unit_is_mask(env, path) || edits_find(edits, path);
}

static void add_warning(const struct place *place, struct edits *edits)
{
	if (place->line)
		strlist_printf(&edits->warnings,
			"'%s' line %u turns swap on after the boot; it is turned off again when kubelet starts: comment out that command",
			place->path, place->line);
}

static void edit_services(const struct env *env, struct edits *edits)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	IGNORE_RESULT(fs_list_layers(env->target_fd, unit_dirs, ".service", &paths));
	for (size_t i = 0; i < paths.count; i++) {
		const char *name = strrchr(paths.items[i], '/') + 1;
		struct place place = {.line = 0};

		if (!is_masked(env, edits, name))
			look_in_unit(env, paths.items[i], name, &place);
		if (!place.line || (!strstr(name, "swap") && !strstr(name, "zram"))) {
			add_warning(&place, edits);
			continue;
		}
		edits_add_text(edits, PATH(UNIT_DIR "/%s.d/90-promenade.conf", name),
			unit_text("swap-service.conf"), "it makes swap: never started");
	}
}

/* systemd runs a start script only where no unit has its name (systemd-sysv-generator(8)), and
 * rc.local only where somebody may run it (systemd-rc-local-generator(8)). */
static bool is_left_out(
	const struct env *env, const struct edits *edits, const char *path)
{
	char name[UNIT_NAME_MAX], found[UNIT_PATH_MAX];
	const char *script = strstr(path, ".d/S");
	struct stat st;

	if (str_has_suffix(path, "/rc.local"))
		return fs_stat(env->target_fd, path, true, &st) < 0 ||
		       !(st.st_mode & 0111);
	if (!script || strlen(script) < strlen(".d/S00"))
		return false;
	(void)snprintf(name, sizeof(name), "%s.service", script + strlen(".d/S00"));
	return is_masked(env, edits, name) || unit_find(env, name, found);
}

void swap_edit_commands(const struct env *env, struct edits *edits)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist seen CLEANUP(strlist_done) = STRLIST_INIT;

	edit_services(env, edits);
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		IGNORE_RESULT(fs_glob(env->target_fd, files[i], &paths));
	for (size_t i = 0; i < paths.count; i++) {
		struct place place = {.line = 0};
		struct stat st;
		char file[64];

		if (fs_stat(env->target_fd, paths.items[i], true, &st) < 0 ||
			is_left_out(env, edits, paths.items[i]))
			continue;
		/* A start script has a link for each runlevel. */
		(void)snprintf(file, sizeof(file), "%ju %ju", (uintmax_t)st.st_dev,
			(uintmax_t)st.st_ino);
		if (strlist_has(&seen, file))
			continue;
		strlist_add(&seen, file);
		look_in_file(env, paths.items[i], true, &place);
		add_warning(&place, edits);
	}
	edits->failed = edits->failed || seen.failed;
}
