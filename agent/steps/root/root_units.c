/* SPDX-License-Identifier: MIT */
/* What systemd mounts by its own unit files (systemd.mount(5)), beside the lines of fstab,
 * from which systemd-fstab-generator makes such units too. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "steps/edit/unit_file.h"
#include "steps/root/root_parts.h"

/* A unit's name is its mount point: "var-lib-my\x2ddisk.mount" is /var/lib/my-disk
 * (systemd-escape(1)). */
static void mount_point_of(const char *name, char *ret, size_t size)
{
	const char *end = strstr(name, ".mount");
	size_t out = 0, len = end ? (size_t)(end - name) : strlen(name);

	ret[out++] = '/';
	for (size_t i = 0; i < len && out + 1 < size; i++) {
		unsigned int byte;

		if (name[i] == '\\' && i + 3 < len &&
			sscanf(name + i, "\\x%2x", &byte) == 1) {
			ret[out++] = (char)byte;
			i += 3;
		} else {
			ret[out++] = name[i] == '-' ? '/' : name[i];
		}
	}
	if (strcmp(name, "-.mount") == 0)
		out = 1;
	ret[out] = '\0';
}

/* Takes over what the file says in [Mount]. A file that cannot be read says nothing, as to
 * systemd. */
static int read_settings(
	const struct env *env, const char *path, struct fstab_entry *entry)
{
	struct unit_reader reader CLEANUP(unit_reader_done) = {.next = 0};
	const struct {
		const char *key;
		char **value;
	} settings[] = {{"What", &entry->spec}, {"Type", &entry->type},
		{"Options", &entry->options}};

	if (env_read(env, path, &reader.text, NULL) < 0)
		return 0;
	while (unit_next_setting(&reader, "[Mount]"))
		for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
			char *copy;

			if (strcmp(reader.key, settings[i].key) != 0)
				continue;
			copy = strdup(reader.value);
			if (!copy)
				return -ENOMEM;
			free(*settings[i].value);
			*settings[i].value = copy;
		}
	return 0;
}

/* Names of all mounts and automounts that a link in TARGET.wants/ or the like starts. */
static int list_started(const struct env *env, struct strlist *ret)
{
	static const char *const kinds[] = {"wants", "requires", "upholds"};
	struct strlist links CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t d = 0; d < UNIT_DIR_COUNT; d++)
		for (size_t k = 0; k < ARRAY_LEN(kinds); k++)
			TRY(fs_glob(env->target_fd,
				PATH("%s/*.%s/*mount", unit_dirs[d], kinds[k]), &links));
	for (size_t i = 0; i < links.count; i++)
		strlist_add(ret, str_base_name(links.items[i]));
	return ret->failed ? -ENOMEM : 0;
}

/* True when the mount of this name, or the automount that stands for it, is started. */
static bool is_started(const struct strlist *started, const char *name)
{
	return strlist_has(started, name) ||
	       strlist_has(
		       started, PATH("%.*s.automount",
					(int)(strlen(name) - strlen(".mount")), name));
}

/* The generator's units come after those of /etc, and before all others. A unit in /etc is
 * started by the line of fstab that it replaces, too. */
static int merge_unit(const struct env *env, const char *path,
	const struct strlist *started, struct fstab *fstab)
{
	const struct fstab_entry *line;
	char file[UNIT_NAME_MAX + 1];
	bool starts;

	mount_point_of(str_base_name(path), file, sizeof(file));
	line = fstab_find(fstab, file);
	if (line && !str_has_prefix(path, UNIT_DIR "/"))
		return 0;
	starts = is_started(started, str_base_name(path)) ||
		 (line && fstab_is_mounted_by_os(line));
	fstab_remove(fstab, file);
	if (unit_is_mask(env, path))
		return 0;
	TRY(fstab_add(fstab, "", file, path));
	fstab->items[fstab->count - 1].started = starts;
	return read_settings(env, path, &fstab->items[fstab->count - 1]);
}

/* Drop-ins change the unit of a line as well. */
static int read_drop_ins(const struct env *env, struct fstab *fstab)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t d = UNIT_DIR_COUNT; d > 0; d--)
		TRY(fs_glob(env->target_fd, PATH("%s/*.mount.d/*.conf", unit_dirs[d - 1]),
			&paths));
	for (size_t i = 0; i < paths.count; i++) {
		char file[UNIT_NAME_MAX + 1], folder[1024];

		(void)str_copy(folder, sizeof(folder), paths.items[i]);
		(void)fs_go_up(folder);
		mount_point_of(str_base_name(folder), file, sizeof(file));
		for (size_t e = 0; e < fstab->count; e++)
			if (strcmp(fstab->items[e].file, file) == 0)
				TRY(read_settings(env, paths.items[i], &fstab->items[e]));
	}
	return 0;
}

/* Marks the mounts that one word of a setting starts: a mount unit, or a path with all that is
 * mounted on it or above it. */
static void start_for(struct fstab *fstab, const char *word)
{
	bool is_path = word[0] == '/';
	char file[UNIT_NAME_MAX + 1];

	mount_point_of(word, file, sizeof(file));
	for (size_t i = 0; i < fstab->count; i++) {
		struct fstab_entry *entry = &fstab->items[i];

		if (is_path ? str_is_beneath(word, entry->file)
			    : strcmp(file, entry->file) == 0)
			entry->started = true;
	}
}

/* A service may need a mount that nothing else starts, noauto or not (systemd.unit(5)). Those of
 * packages name none of an operator's. */
static int read_services(const struct env *env, struct fstab *fstab)
{
	static const char *const keys[] = {
		"RequiresMountsFor", "WantsMountsFor", "Requires", "Wants", "BindsTo"};
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(fs_glob(env->target_fd, UNIT_DIR "/*.service", &paths));
	TRY(fs_glob(env->target_fd, UNIT_DIR "/*.service.d/*.conf", &paths));
	for (size_t i = 0; i < paths.count; i++) {
		struct unit_reader reader CLEANUP(unit_reader_done) = {.next = 0};

		if (env_read(env, paths.items[i], &reader.text, NULL) < 0)
			continue;
		while (unit_next_setting(&reader, "[Unit]")) {
			char *save = NULL;

			if (!str_equals_any(reader.key, keys, ARRAY_LEN(keys)))
				continue;
			for (char *word = strtok_r(reader.value, " \t", &save); word;
				word = strtok_r(NULL, " \t", &save))
				if (word[0] == '/' || str_has_suffix(word, ".mount"))
					start_for(fstab, word);
		}
	}
	return 0;
}

int root_add_units(const struct env *env, struct fstab *fstab)
{
	struct strlist started CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist seen CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(list_started(env, &started));
	for (size_t d = 0; d < UNIT_DIR_COUNT; d++) {
		struct strlist found CLEANUP(strlist_done) = STRLIST_INIT;

		if (fs_list(env->target_fd, unit_dirs[d], &found) == -ENOMEM)
			return -ENOMEM;
		for (size_t i = 0; i < found.count; i++) {
			char path[UNIT_PATH_MAX];

			if (!str_has_suffix(found.items[i], ".mount") ||
				strlist_has(&seen, found.items[i]))
				continue;
			TRY(strlist_add(&seen, found.items[i]));
			(void)snprintf(path, sizeof(path), "%s/%s", unit_dirs[d],
				found.items[i]);
			TRY(merge_unit(env, path, &started, fstab));
		}
	}
	TRY(read_drop_ins(env, fstab));
	return read_services(env, fstab);
}
