/* SPDX-License-Identifier: MIT */
#include "steps/edit/exec_flags.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "steps/edit/unit_file.h"

/* Bytes of all files of a service, of which each pattern for files counts as some, and of
 * its command line with its variables in place. It is a hundred times what services have;
 * a few lines could ask for gigabytes, and for days. */
#define TEXT_MAX (128U << 10)
#define PATTERN_COST 1024U
#define COMMAND_MAX (32U << 10)

/* One logical line of a unit: continuation lines joined, with where it began. */
struct source {
	char *text; /* owned */
	char file[256];
	unsigned int line;
};

struct sources {
	struct source *items;
	size_t count;
};

/* What the files say. variables are single assignments "NAME=value" as the service gets
 * them, those of files apart: they win (systemd.exec(5), EnvironmentFile=). */
struct service {
	struct sources exec;
	struct sources variables;
	struct sources file_variables;
	size_t text_left, command_left; /* bytes that may still come */
	const char *unit;
	const struct exec_view *view;
};

static void sources_done(struct sources *sources)
{
	for (size_t i = 0; i < sources->count; i++)
		free(sources->items[i].text);
	free(sources->items);
	*sources = (struct sources){NULL, 0};
}

static void service_done(struct service *service)
{
	sources_done(&service->exec);
	sources_done(&service->variables);
	sources_done(&service->file_variables);
}

static int sources_add(
	struct sources *sources, const char *text, const char *file, unsigned int line)
{
	struct source source = {.text = strdup(text), .line = line};

	(void)str_copy(source.file, sizeof(source.file), file);
	if (source.text && array_append(&sources->items, &sources->count, &source,
				   sizeof(source)) == 0)
		return 0;
	free(source.text);
	return -ENOMEM;
}

/* Cuts the next word off a text, quotes and escapes taken out in place. NULL at the end.
 */
static char *next_word(char **text)
{
	char *p = *text + strspn(*text, " \t\n"), *word = p, *out = p;
	char quote = '\0';

	if (!*p)
		return NULL;
	for (; *p && (quote || !strchr(" \t\n", *p)); p++) {
		if (*p == '\\' && p[1] && quote != '\'')
			*out++ = *++p;
		else if (quote ? *p == quote : *p == '"' || *p == '\'')
			quote = quote ? '\0' : *p;
		else
			*out++ = *p;
	}
	*text = *p ? p + 1 : p;
	*out = '\0';
	return word;
}

/* Ends the value that begins at p at its last byte, in place, and returns where the next
 * line begins. Quotes count at its beginning alone and a '$' is a '$' (systemd.exec(5),
 * EnvironmentFile=). line counts. */
static char *cut_value(char *p, unsigned int *line)
{
	char *out = p, *end = p, quote = '\0';
	bool begins = true;

	for (; *p && (quote || *p != '\n'); p++) {
		bool escaped = *p == '\\' && p[1] && quote != '\'';

		p += escaped ? 1 : 0;
		*line += *p == '\n';
		if (escaped ? *p == '\n' : !quote && begins && isspace((unsigned char)*p))
			continue;
		if (!escaped &&
			(quote ? *p == quote : begins && (*p == '"' || *p == '\''))) {
			quote = quote ? '\0' : *p;
		} else {
			begins = begins && quote;
			*out++ = *p;
		}
		if (quote || !isspace((unsigned char)*p))
			end = out;
	}
	*line += *p == '\n';
	p += *p ? 1 : 0;
	*end = '\0';
	return p;
}

static int set_error(struct err *err, int rc, const char *name)
{
	if (rc != -E_TOO_BIG)
		return err_errno(err, -rc, "read the flags of '%s'", name);
	return err_set(err, E_TOO_BIG,
		"read the flags of '%s': its files, or its command line with all variables, are too long; shorten them",
		name);
}

static int read_text(struct env *env, struct service *service, const char *path,
	struct buf *ret, struct err *err)
{
	TRY(fs_read(env->target_fd, path, service->text_left, ret, err));
	service->text_left -= ret->len;
	return 0;
}

/* Each line of an environment file that is an assignment. */
static int add_assignments(struct service *service, const char *path, struct buf *text)
{
	unsigned int number = 1;

	for (char *p = text->bytes; p && *p;) {
		char *line = p + strspn(p, " \t"), *value = line + strcspn(line, "=\n");
		unsigned int begun = number;

		if (*line == '#' || *line == ';' || *value != '=') {
			p = line + strcspn(line, "\n");
			number++;
			p += *p ? 1 : 0;
			continue;
		}
		p = cut_value(value + 1, &number);
		TRY(sources_add(&service->file_variables, line, path, begun));
	}
	return 0;
}

/* A missing file is nothing, whether or not it is marked optional: the service would say so
 * itself. */
static int read_environment_file(
	struct env *env, const char *path, struct service *service)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (read_text(env, service, path, &text, NULL) == -ENOMEM)
		return -ENOMEM;
	return add_assignments(service, path, &text);
}

static int read_environment_files(
	struct env *env, const char *pattern, struct service *service)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char path[UNIT_PATH_MAX];

	if (service->text_left < PATTERN_COST)
		return -E_TOO_BIG;
	service->text_left -= PATTERN_COST;
	pattern += *pattern == '-' ? 1 : 0;
	if (unit_expand_specifiers(pattern, service->unit, path, sizeof(path), NULL) == 0)
		pattern = path;
	if (service->view->file && strcmp(pattern, service->view->file) == 0)
		return buf_add_str(&text, service->view->text) < 0
			       ? -ENOMEM
			       : add_assignments(service, pattern, &text);
	TRY(fs_glob(env->target_fd, pattern, &paths));
	for (size_t i = 0; i < paths.count; i++)
		TRY(read_environment_file(env, paths.items[i], service));
	return 0;
}

/* One setting of [Service]. An empty value takes the earlier ones back. */
static int read_setting(struct env *env, struct service *service, const char *path,
	const struct unit_reader *setting)
{
	char *value = setting->value, *word;

	if (strcmp(setting->key, "ExecStart") == 0) {
		if (*value)
			return sources_add(&service->exec, value, path, setting->line);
		sources_done(&service->exec);
	} else if (strcmp(setting->key, "Environment") == 0) {
		if (!*value)
			sources_done(&service->variables);
		while ((word = next_word(&value)))
			TRY(sources_add(&service->variables, word, path, setting->line));
	} else if (strcmp(setting->key, "EnvironmentFile") == 0) {
		if (*value)
			return read_environment_files(env, value, service);
		sources_done(&service->file_variables);
	}
	return 0;
}

static int read_service(
	struct env *env, const char *path, struct service *service, struct err *err)
{
	struct unit_reader reader CLEANUP(unit_reader_done) = {.next = 0};

	TRY(read_text(env, service, path, &reader.text, err));
	while (unit_next_setting(&reader, "[Service]")) {
		int rc = read_setting(env, service, path, &reader);

		if (rc < 0)
			return set_error(err, rc, path);
	}
	return 0;
}

/* Of two with one name the first directory's counts. */
static int read_dropin(struct env *env, const char *unit, const char *name,
	struct service *service, struct err *err)
{
	for (size_t d = 0; d < UNIT_DIR_COUNT; d++) {
		char path[UNIT_PATH_MAX];

		(void)snprintf(
			path, sizeof(path), "%s/%s.d/%s", unit_dirs[d], unit, name);
		if (unit_is_mask(env, path))
			return 0;
		if (fs_exists(env->target_fd, path) &&
			!strlist_has(service->view->without, path))
			return read_service(env, path, service, err);
	}
	return 0;
}

static int read_dropins(
	struct env *env, const char *unit, struct service *service, struct err *err)
{
	char dirs[UNIT_DIR_COUNT][UNIT_PATH_MAX];
	const char *folders[UNIT_DIR_COUNT + 1] = {NULL};
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t d = 0; d < UNIT_DIR_COUNT; d++) {
		(void)snprintf(dirs[d], sizeof(dirs[d]), "%s/%s.d", unit_dirs[d], unit);
		folders[d] = dirs[d];
	}
	TRY(OOM_IF(fs_list_layers(env->target_fd, folders, ".conf", &paths) < 0, err));
	for (size_t i = 0; i < paths.count; i++)
		TRY(read_dropin(
			env, unit, strrchr(paths.items[i], '/') + 1, service, err));
	return 0;
}

static int flags_add(
	struct exec_flags *flags, const char *word, const struct source *source)
{
	struct exec_flag flag = {.line = source->line};
	size_t len = strcspn(word, "=");

	(void)snprintf(flag.name, sizeof(flag.name), "%.*s", (int)len, word);
	(void)str_copy(flag.value, sizeof(flag.value), word[len] ? word + len + 1 : "");
	(void)str_copy(flag.file, sizeof(flag.file), source->file);
	return array_append(&flags->items, &flags->count, &flag, sizeof(flag));
}

/* The last assignment of the variable whose name is the first len bytes. */
static const struct source *find_variable(
	const struct service *service, const char *name, size_t len)
{
	const struct sources *const lists[] = {
		&service->file_variables, &service->variables};

	for (size_t l = 0; l < ARRAY_LEN(lists); l++)
		for (size_t i = lists[l]->count; i > 0; i--) {
			const struct source *source = &lists[l]->items[i - 1];

			if (strncmp(source->text, name, len) == 0 &&
				source->text[len] == '=')
				return source;
		}
	return NULL;
}

static int count_word(struct service *service, const char *word)
{
	size_t size = strlen(word) + sizeof(word);

	if (size > service->command_left)
		return -E_TOO_BIG;
	service->command_left -= size;
	return 0;
}

/* Puts the value of each ${NAME} into a word, which may be cut where it is too long
 * anyway. Values are not looked at again. */
static void expand_variables(
	const struct service *service, const char *word, struct buf *ret)
{
	while (*word && ret->len <= service->command_left) {
		size_t plain = strcspn(word, "$"), len = strcspn(word + plain, "}");

		buf_add(ret, word, plain);
		word += plain;
		if (*word && (word[1] != '{' || word[len] != '}')) {
			buf_add(ret, word, 1); /* "$$" is a '$' */
			word += word[1] == '$' ? 2 : 1;
		} else if (*word) {
			const struct source *found =
				find_variable(service, word + 2, len - 2);

			if (found)
				buf_add_str(ret, found->text + len - 1);
			word += len + 1;
		}
	}
}

/* A flag, or the value of the one before it. */
static int add_word(struct exec_flags *flags, const char *word,
	const struct source *source, bool *value_follows)
{
	if (word[0] == '-') {
		*value_follows = !strchr(word, '=');
		return flags_add(flags, word, source);
	}
	if (*value_follows)
		(void)str_copy(flags->items[flags->count - 1].value,
			sizeof(flags->items->value), word);
	*value_follows = false;
	return 0;
}

/* $NAME alone becomes the words of its value. */
static int add_variable(struct service *service, const char *name,
	struct exec_flags *flags, bool *value_follows)
{
	const struct source *from = find_variable(service, name, strlen(name));
	char *copy CLEANUP(str_free) = from ? strdup(strchr(from->text, '=') + 1) : NULL;
	char *rest = copy, *word;

	if (!copy)
		return from ? -ENOMEM : 0;
	while ((word = next_word(&rest))) {
		TRY(count_word(service, word));
		TRY(add_word(flags, word, from, value_follows));
	}
	return 0;
}

/* "-c", "-ec": what follows is a script of sh, bash or dash. */
static bool takes_script(const char *command, const char *word)
{
	return command && str_has_suffix(command, "sh") && word[0] == '-' &&
	       word[1] != '-' && str_has_suffix(word, "c");
}

/* Variables are replaced once, as systemd.service(5) has it under "Command lines": a
 * value that names a variable, itself too, holds a '$'. The command itself is no flag
 * even when it begins with "-". The command in a shell's script counts as the service's. */
static int add_command(
	struct service *service, const struct source *source, struct exec_flags *flags)
{
	char *text = source->text, *command = next_word(&text), *word;
	bool value_follows = false, script = false;

	while ((word = next_word(&text))) {
		struct buf whole CLEANUP(buf_done) = BUF_INIT;

		TRY(count_word(service, word));
		if (word[0] == '$' && word[1] != '{' && word[1] != '$') {
			TRY(add_variable(service, word + 1, flags, &value_follows));
			continue;
		}
		expand_variables(service, word, &whole);
		if (whole.failed)
			return -ENOMEM;
		TRY(count_word(service, buf_text(&whole)));
		if (script && whole.len) {
			struct source inner = *source;

			inner.text = whole.bytes;
			return add_command(service, &inner, flags);
		}
		script = takes_script(command, buf_text(&whole));
		TRY(add_word(flags, buf_text(&whole), source, &value_follows));
	}
	return 0;
}

/* Keeps the command as it is written: reading its words changes the text. */
static int keep_command(const struct service *service, struct exec_flags *flags)
{
	const struct source *last;

	if (!service->exec.count)
		return 0;
	last = &service->exec.items[service->exec.count - 1];
	(void)str_copy(flags->command_file, sizeof(flags->command_file), last->file);
	flags->command = strdup(last->text);
	return flags->command ? 0 : -ENOMEM;
}

int exec_flags_read(
	struct env *env, const char *unit, struct exec_flags *ret, struct err *err)
{
	const struct strlist none = STRLIST_INIT;
	const struct exec_view view = {.without = &none};

	return exec_flags_foresee(env, unit, &view, ret, err);
}

int exec_flags_foresee(struct env *env, const char *unit, const struct exec_view *view,
	struct exec_flags *ret, struct err *err)
{
	struct service service CLEANUP(service_done) = {.text_left = TEXT_MAX,
		.command_left = COMMAND_MAX,
		.unit = unit,
		.view = view};
	struct exec_flags flags CLEANUP(exec_flags_done) = {.count = 0};
	char path[UNIT_PATH_MAX];
	int rc;

	if (unit_find_other(env, unit, view->without, path))
		TRY(read_service(env, path, &service, err));
	TRY(read_dropins(env, unit, &service, err));
	rc = keep_command(&service, &flags);
	for (size_t i = 0; i < service.exec.count && rc == 0; i++)
		rc = add_command(&service, &service.exec.items[i], &flags);
	if (rc < 0)
		return set_error(err, rc, unit);
	*ret = flags;
	flags = (struct exec_flags){.count = 0};
	return 0;
}

const struct exec_flag *exec_flags_find(
	const struct exec_flags *flags, const char *name, const char *short_name)
{
	for (size_t i = flags->count; i > 0; i--) {
		const struct exec_flag *flag = &flags->items[i - 1];

		if (strcmp(flag->name, name) == 0 ||
			(short_name && strcmp(flag->name, short_name) == 0))
			return flag;
	}
	return NULL;
}

void exec_flags_done(struct exec_flags *flags)
{
	free(flags->items);
	free(flags->command);
	*flags = (struct exec_flags){.count = 0};
}
