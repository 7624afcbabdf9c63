/* SPDX-License-Identifier: MIT */
#include "steps/edit/unit_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"

/* So many units may be enabled with one. Instances can name new instances without end. */
#define ALSO_MAX 256

const char *const unit_dirs[UNIT_DIR_COUNT + 1] = {
	UNIT_DIR,
	"/usr/local/lib/systemd/system",
	"/usr/lib/systemd/system",
	"/lib/systemd/system",
};

/* The keys of an [Install] section that hold lists. */
enum install_key {
	INSTALL_WANTED_BY,
	INSTALL_REQUIRED_BY,
	INSTALL_UPHELD_BY,
	INSTALL_ALIAS,
	INSTALL_ALSO,
	INSTALL_KEY_COUNT
};

/* folder: the links that the key asks for are in TARGET.folder/. */
static const struct {
	const char *name;
	const char *folder;
} install_keys[INSTALL_KEY_COUNT] = {
	[INSTALL_WANTED_BY] = {"WantedBy", "wants"},
	[INSTALL_REQUIRED_BY] = {"RequiredBy", "requires"},
	[INSTALL_UPHELD_BY] = {"UpheldBy", "upholds"},
	[INSTALL_ALIAS] = {"Alias", NULL},
	[INSTALL_ALSO] = {"Also", NULL},
};

struct install {
	struct strlist lists[INSTALL_KEY_COUNT];
	char default_instance[UNIT_NAME_MAX];
};

static void install_done(struct install *install)
{
	for (size_t i = 0; i < INSTALL_KEY_COUNT; i++)
		strlist_done(&install->lists[i]);
}

void unit_reader_done(struct unit_reader *reader)
{
	buf_done(&reader->text);
}

/* The next logical line, joined in place: it is never longer than its parts. NULL at the
 * end. */
static char *next_line(struct unit_reader *reader)
{
	char *line = NULL, *end = NULL;

	while (reader->next < reader->text.len) {
		char *part = reader->text.bytes + reader->next;
		size_t len = strcspn(part, "\n");

		reader->next += len + 1;
		reader->lines++;
		part[len] = '\0';
		part = str_trim(part);
		if (*part == '#' || *part == ';')
			continue;
		if (!line) {
			line = end = part;
			reader->line = reader->lines;
		}
		len = strlen(part);
		memmove(end, part, len + 1);
		end += len;
		if (!len || end[-1] != '\\')
			break;
		end[-1] = ' ';
	}
	return line;
}

bool unit_next_setting(struct unit_reader *reader, const char *section)
{
	char *line;

	while ((line = next_line(reader))) {
		char *value = strchr(line, '=');

		if (*line == '[') {
			reader->inside = strcmp(str_trim(line), section) == 0;
		} else if (reader->inside && value) {
			*value = '\0';
			reader->key = str_trim(line);
			reader->value = str_trim(value + 1);
			return true;
		}
	}
	return false;
}

/* "x@tty1.service" and "x@.service" -> "x@.service"; others unchanged. */
static void template_name(const char *name, char ret[UNIT_NAME_MAX])
{
	const char *at = strchr(name, '@'), *dot = strrchr(name, '.');

	if (at && dot && dot > at)
		(void)snprintf(
			ret, UNIT_NAME_MAX, "%.*s%s", (int)(at - name + 1), name, dot);
	else
		(void)str_copy(ret, UNIT_NAME_MAX, name); /* names are at most 255 */
}

bool unit_is_mask(const struct env *env, const char *path)
{
	char target[4096];

	return fs_read_link(env->target_fd, path, target, sizeof(target)) == 0 &&
	       strcmp(target, "/dev/null") == 0;
}

bool unit_find_other(const struct env *env, const char *name,
	const struct strlist *without, char path[UNIT_PATH_MAX])
{
	char template[UNIT_NAME_MAX];
	const char *const names[] = {name, template};

	template_name(name, template);
	for (size_t i = 0; i < UNIT_DIR_COUNT * ARRAY_LEN(names); i++) {
		(void)snprintf(path, UNIT_PATH_MAX, "%s/%s",
			unit_dirs[i / ARRAY_LEN(names)], names[i % ARRAY_LEN(names)]);
		if (fs_exists(env->target_fd, path) && !unit_is_mask(env, path) &&
			!strlist_has(without, path))
			return true;
	}
	return false;
}

bool unit_find(const struct env *env, const char *name, char path[UNIT_PATH_MAX])
{
	return unit_find_other(env, name, &(struct strlist)STRLIST_INIT, path);
}

/* The role's unit of this name or template that brings its own file. */
static const struct role_unit *find_in_role(const struct unit_set *set, const char *name)
{
	char template[UNIT_NAME_MAX];

	template_name(name, template);
	for (size_t i = 0; i < set->unit_count; i++) {
		const struct role_unit *unit = &set->units[i];

		if (unit->content && (strcmp(unit->name, name) == 0 ||
					     strcmp(unit->name, template) == 0))
			return unit;
	}
	return NULL;
}

/* Text and path of the file of a unit. */
static int read_unit(const struct unit_set *set, const char *name, struct buf *ret,
	char path[UNIT_PATH_MAX], struct err *err)
{
	const struct role_unit *unit = find_in_role(set, name);

	if (unit) {
		(void)snprintf(path, UNIT_PATH_MAX, UNIT_DIR "/%s", unit->name);
		return OOM_IF(buf_add_str(ret, unit->content) < 0, err);
	}
	if (!unit_find(set->env, name, path))
		return err_set(err, E_ROLE,
			"enable '%s': the installed OS has no such unit; give its content or install its package",
			name);
	return env_read(set->env, path, ret, err);
}

static int read_install(struct unit_reader *reader, struct install *ret)
{
	bool failed = false;

	while (unit_next_setting(reader, "[Install]")) {
		char *save = NULL;

		if (strcmp(reader->key, "DefaultInstance") == 0)
			(void)str_copy(ret->default_instance,
				sizeof(ret->default_instance), reader->value);
		for (size_t i = 0; i < INSTALL_KEY_COUNT; i++) {
			struct strlist *list = &ret->lists[i];

			if (strcmp(reader->key, install_keys[i].name) != 0)
				continue;
			/* Takes back what was said before (systemd.syntax(7)). */
			if (!*reader->value)
				strlist_done(list);
			for (char *word = strtok_r(reader->value, " \t\"'", &save); word;
				word = strtok_r(NULL, " \t\"'", &save))
				strlist_add(list, word);
			failed = failed || list->failed;
		}
	}
	return failed ? -ENOMEM : 0;
}

int unit_expand_specifiers(
	const char *text, const char *name, char *ret, size_t size, struct err *err)
{
	const char *dot = strrchr(name, '.'), *at = strchr(name, '@');
	const char *stem_end = dot ? dot : name + strlen(name);
	const char *prefix_end = at && at < stem_end ? at : stem_end;
	size_t used = 0;

	for (; *text; text++) {
		const char *from = text;
		size_t len = 1;

		if (*text == '%') {
			text++;
			from = *text == 'i' || *text == 'I' ? prefix_end + (at != NULL)
							    : name;
			if (*text == 'n')
				len = strlen(name);
			else if (*text == 'N')
				len = (size_t)(stem_end - name);
			else if (*text == 'p' || *text == 'P')
				len = (size_t)(prefix_end - name);
			else if (*text == 'i' || *text == 'I')
				len = (size_t)(stem_end - from);
			else if (*text == '%')
				from = text;
			else
				return err_set(err, E_FORMAT,
					"enable '%s': specifier '%%%c' in [Install] is not known; write the name out",
					name, *text ? *text : ' ');
		}
		if (used + len >= size)
			return err_errno(err, ENAMETOOLONG, "enable '%s'", name);
		memcpy(ret + used, from, len);
		used += len;
	}
	ret[used] = '\0';
	return 0;
}

/* A link at path that already names the file keeps its spelling: /lib or /usr/lib,
 * relative or absolute mean the same to systemd. */
static void add_link(
	struct unit_set *set, const char *path, const char *file, const char *why)
{
	char target[4096];
	int rc = fs_read_link(set->env->target_fd, path, target, sizeof(target));

	if (rc == 0 && strcmp(str_base_name(target), str_base_name(file)) == 0)
		file = target;
	edits_add_link(set->edits, path, file, why);
}

/* A unit that is enabled, by its name and the path of its file. */
struct enabled {
	const char *name;
	const char *file;
};

/* The link that one word of [Install] asks for. folder is that of install_keys. */
static int add_install_link(struct unit_set *set, const struct enabled *unit,
	const char *folder, const char *word, struct err *err)
{
	char target[UNIT_NAME_MAX], path[UNIT_PATH_MAX * 2], why[UNIT_PATH_MAX * 2];

	TRY(unit_expand_specifiers(word, unit->name, target, sizeof(target), err));
	if (strchr(target, '/') || target[0] == '.')
		return err_set(err, E_FORMAT,
			"enable '%s': '%s' in [Install] is not a unit name", unit->name,
			target);
	if (folder) {
		(void)snprintf(path, sizeof(path), UNIT_DIR "/%s.%s/%s", target, folder,
			unit->name);
		(void)snprintf(why, sizeof(why), "started with %s", target);
	} else {
		(void)snprintf(path, sizeof(path), UNIT_DIR "/%s", target);
		(void)snprintf(why, sizeof(why), "alias of %s", unit->name);
	}
	/* A unit may have its own name as an alias. */
	if (strcmp(path, unit->file) != 0)
		add_link(set, path, unit->file, why);
	return 0;
}

/* The name under which it is enabled: a bare template stands for its default instance. */
static int instance_name(const char *name, const struct install *install,
	char ret[UNIT_NAME_MAX], struct err *err)
{
	const char *at = strchr(name, '@');
	int len;

	if (!at || at[1] != '.') {
		(void)str_copy(ret, UNIT_NAME_MAX, name); /* names are at most 255 */
		return 0;
	}
	if (!install->default_instance[0])
		return err_set(err, E_ROLE,
			"enable '%s': a template without DefaultInstance=; name the instance, as in %.*sNAME%s",
			name, (int)(at - name + 1), name, at + 1);
	len = snprintf(ret, UNIT_NAME_MAX, "%.*s%s%s", (int)(at - name + 1), name,
		install->default_instance, at + 1);
	return len < UNIT_NAME_MAX ? 0
				   : err_errno(err, ENAMETOOLONG, "enable '%s'", name);
}

static void remove_mask(struct unit_set *set, const char *name)
{
	char path[UNIT_PATH_MAX];

	(void)snprintf(path, sizeof(path), UNIT_DIR "/%s", name);
	if (unit_is_mask(set->env, path) && !edits_find(set->edits, path))
		edits_add_absent(set->edits, path, "it was masked");
}

static int add_install_links(struct unit_set *set, const char *name, const char *file,
	const struct install *install, struct err *err)
{
	char instance[UNIT_NAME_MAX];
	const struct enabled unit = {instance, file};

	TRY(instance_name(name, install, instance, err));
	remove_mask(set, name);
	for (size_t key = 0; key < INSTALL_ALSO; key++)
		for (size_t i = 0; i < install->lists[key].count; i++)
			TRY(add_install_link(set, &unit, install_keys[key].folder,
				install->lists[key].items[i], err));
	return 0;
}

static bool is_empty(const struct install *install)
{
	for (size_t i = 0; i < INSTALL_KEY_COUNT; i++)
		if (install->lists[i].count)
			return false;
	return true;
}

/* Adds to names what Also= of a unit names and is there: the rest may come with another
 * package, and systemctl leaves it out, too. Units that name each other end. */
static int add_also(const struct unit_set *set, const char *name,
	const struct strlist *also, struct strlist *names, struct err *err)
{
	for (size_t i = 0; i < also->count; i++) {
		char other[UNIT_NAME_MAX], ignored[UNIT_PATH_MAX];

		TRY(unit_expand_specifiers(
			also->items[i], name, other, sizeof(other), err));
		if ((find_in_role(set, other) || unit_find(set->env, other, ignored)) &&
			!strlist_has(names, other))
			strlist_add(names, other);
		if (names->count > ALSO_MAX)
			return err_set(err, E_FORMAT,
				"enable '%s': Also= leads to more than %d units; shorten it, or leave enable out",
				names->items[0], ALSO_MAX);
	}
	return OOM_IF(names->failed, err);
}

/* Only the first of names must say what starts it. */
static int enable_unit(
	struct unit_set *set, const char *name, struct strlist *names, struct err *err)
{
	struct install install CLEANUP(install_done) = {0};
	struct unit_reader reader CLEANUP(unit_reader_done) = {.next = 0};
	char path[UNIT_PATH_MAX];

	TRY(read_unit(set, name, &reader.text, path, err));
	TRY(OOM_IF(read_install(&reader, &install) < 0, err));
	if (is_empty(&install) && name == names->items[0])
		return err_set(err, E_ROLE,
			"enable '%s': '%s' has no [Install] section, so nothing says what starts it; add WantedBy=multi-user.target there, or leave enable out",
			name, path);
	TRY(add_install_links(set, name, path, &install, err));
	return add_also(set, name, &install.lists[INSTALL_ALSO], names, err);
}

int unit_add_enable(struct unit_set *set, const char *name, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(OOM_IF(strlist_add(&names, name) < 0, err));
	for (size_t i = 0; i < names.count; i++)
		TRY(enable_unit(set, names.items[i], &names, err));
	return 0;
}

int unit_add_file(struct unit_set *set, const char *name, const char *content)
{
	char path[UNIT_PATH_MAX];

	(void)snprintf(path, sizeof(path), UNIT_DIR "/%s", name);
	TRY(edits_add_text(set->edits, path, content, "unit file"));
	edits_find(set->edits, path)->no_follow = true;
	return 0;
}
