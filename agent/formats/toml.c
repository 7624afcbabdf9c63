/* SPDX-License-Identifier: MIT */
#include "formats/toml.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "formats/toml_scan.h"

/* True when path is above: a prefix that ends where a component ends. */
static bool is_beneath(const char *path, const char *above)
{
	size_t len = strlen(above);

	return strncmp(path, above, len) == 0 && path[len] == TOML_SEP[0];
}

/* A path for people: plugins."io.containerd.grpc.v1.cri".cni.bin_dir */
static void path_text(const char *path, char *text, size_t size)
{
	size_t used = 0;

	text[0] = '\0';
	while (*path && used < size) {
		size_t len = strcspn(path, TOML_SEP);
		const char *quote = memchr(path, '.', len) ? "\"" : "";

		used += (size_t)snprintf(text + used, size - used, "%s%s%.*s%s",
			used ? "." : "", quote, (int)len, path, quote);
		path += len;
		path += *path ? 1 : 0;
	}
}

static const struct toml_statement *find_value(const struct toml *toml, const char *path)
{
	for (size_t i = 0; i < toml->count; i++) {
		const struct toml_statement *s = &toml->statements[i];

		if (s->kind == TOML_VALUE && !s->in_array && strcmp(s->path, path) == 0)
			return s;
	}
	return NULL;
}

static int by_path(const void *a, const void *b)
{
	const struct toml_statement *const *x = a, *const *y = b;
	int order = strcmp((*x)->path, (*y)->path);

	return order ? order : ((*x)->line > (*y)->line) - ((*x)->line < (*y)->line);
}

/* Refuses a key or table that is there twice. Those in arrays of tables may repeat. */
static int refuse_twice(const struct toml *toml, struct err *err)
{
	const struct toml_statement **sorted = calloc(toml->count + 1, sizeof(*sorted));
	size_t count = 0;
	char name[200];
	int rc = 0;

	TRY(OOM_IF(!sorted, err));
	for (size_t i = 0; i < toml->count; i++)
		if (toml->statements[i].kind != TOML_ARRAY_TABLE &&
			!toml->statements[i].in_array)
			sorted[count++] = &toml->statements[i];
	qsort(sorted, count, sizeof(*sorted), by_path);
	for (size_t i = 1; i < count && rc == 0; i++) {
		if (strcmp(sorted[i - 1]->path, sorted[i]->path) != 0)
			continue;
		path_text(sorted[i]->path, name, sizeof(name));
		rc = err_set(err, E_FORMAT,
			"line %u: '%s' is there twice, first in line %u: take one out",
			sorted[i]->line, name, sorted[i - 1]->line);
	}
	free(sorted);
	return rc;
}

int toml_parse(struct toml *toml, struct err *err)
{
	TRY(toml_scan(toml, err));
	return refuse_twice(toml, err);
}

void toml_done(struct toml *toml)
{
	buf_done(&toml->text);
	free(toml->statements);
	*toml = (struct toml){.count = 0};
}

bool toml_get(const struct toml *toml, const char *path, struct buf *ret)
{
	const struct toml_statement *found = find_value(toml, path);

	if (found && ret)
		return buf_add(ret, toml->text.bytes + found->value_start,
			       found->value_end - found->value_start) == 0;
	return found != NULL;
}

bool toml_get_string(const struct toml *toml, const char *path, char *ret, size_t size)
{
	const struct toml_statement *found = find_value(toml, path);

	return found && toml_decode(toml->text.bytes + found->value_start,
				found->value_end - found->value_start, ret, size);
}

/* A string in an array. */
struct item {
	size_t comma; /* the last one before it; 0: none */
	size_t start;
	size_t end;
	bool decoded; /* value has it */
	char value[512];
};

/* Leaves in item the next string of the array whose text ends at end. item->end is where to
 * begin. False when there is none. */
static bool next_item(const char *text, size_t end, struct item *item)
{
	for (size_t p = item->end; p < end; p++) {
		if (text[p] == ',')
			item->comma = p;
		if (text[p] == '#')
			p += strcspn(text + p, "\n");
		if (text[p] != '"' && text[p] != '\'')
			continue;
		item->start = p;
		item->end = toml_string_end(text, p, end);
		if (!item->end)
			return false;
		item->decoded = toml_decode(
			text + p, item->end - p, item->value, sizeof(item->value));
		return true;
	}
	return false;
}

void toml_get_strings(const struct toml *toml, const char *path, struct strlist *ret)
{
	const struct toml_statement *found = find_value(toml, path);
	struct item item = {.end = found ? found->value_start + 1 : 0};

	if (!found || toml->text.bytes[found->value_start] != '[')
		return;
	while (next_item(toml->text.bytes, found->value_end, &item))
		if (item.decoded)
			strlist_add(ret, item.value);
}

void toml_get_names(const struct toml *toml, const char *path, struct strlist *ret)
{
	for (size_t i = 0; i < toml->count; i++) {
		char name[TOML_PATH_MAX];

		if (!is_beneath(toml->statements[i].path, path))
			continue;
		(void)str_copy(
			name, sizeof(name), toml->statements[i].path + strlen(path) + 1);
		name[strcspn(name, TOML_SEP)] = '\0';
		if (!strlist_has(ret, name))
			strlist_add(ret, name);
	}
}

bool toml_has_table(const struct toml *toml, const char *path)
{
	for (size_t i = 0; i < toml->count; i++)
		if (strcmp(toml->statements[i].path, path) == 0 ||
			is_beneath(toml->statements[i].path, path))
			return true;
	return false;
}

/* The innermost inline table that path is in, or NULL: what follows it in the list is
 * further in. */
static const struct toml_statement *inline_table(
	const struct toml *toml, const char *path)
{
	const struct toml_statement *found = NULL;

	for (size_t i = 0; i < toml->count; i++) {
		const struct toml_statement *s = &toml->statements[i];

		if (s->kind == TOML_VALUE && !s->in_array &&
			toml->text.bytes[s->value_start] == '{' &&
			is_beneath(path, s->path))
			found = s;
	}
	return found;
}

/* Refuses a path that cannot be set by a line of its own. */
static int refuse_place(const struct toml *toml, const char *path, struct err *err)
{
	char name[200];

	path_text(path, name, sizeof(name));
	for (size_t i = 0; i < toml->count; i++) {
		const struct toml_statement *s = &toml->statements[i];

		if (s->kind == TOML_VALUE && !s->in_array && is_beneath(path, s->path) &&
			toml->text.bytes[s->value_start] != '{')
			return err_set(err, E_FORMAT,
				"line %u: '%s' is inside a value there that is no table",
				s->line, name);
		if (s->kind == TOML_ARRAY_TABLE &&
			(is_beneath(path, s->path) || strcmp(path, s->path) == 0))
			return err_set(err, E_FORMAT,
				"line %u: '%s' is inside an array of tables there; that is not understood",
				s->line, name);
		if ((s->kind == TOML_TABLE && strcmp(s->path, path) == 0) ||
			(!s->in_array && is_beneath(s->path, path)))
			return err_set(err, E_FORMAT,
				"line %u: '%s' is a table there and not a value", s->line,
				name);
	}
	return 0;
}

/* Replaces the bytes [start, end) of the text by middle and parses it again, which refuses
 * what would be no TOML. Returns 1, for "changed". */
static int splice(struct toml *toml, size_t start, size_t end, const struct buf *middle,
	struct err *err)
{
	struct toml out CLEANUP(toml_done) = {.count = 0};
	const struct buf *text = &toml->text;

	buf_add(&out.text, buf_text(text), start);
	buf_add(&out.text, buf_text(middle), middle->len);
	buf_add(&out.text, buf_text(text) + end, text->len - end);
	TRY(OOM_IF(middle->failed || out.text.failed, err));
	TRY(toml_parse(&out, err));
	toml_done(toml);
	*toml = out;
	out = (struct toml){.count = 0};
	return 1;
}

/* Where the blanks before place begin. */
static size_t before_blanks(const char *text, size_t place)
{
	while (place && (text[place - 1] == ' ' || text[place - 1] == '\t'))
		place--;
	return place;
}

/* The last statement of the table whose header or keys stand in the text; NULL when there
 * is none. */
static const struct toml_statement *table_tail(const struct toml *toml, const char *table)
{
	const struct toml_statement *tail = NULL;

	for (size_t i = 0; i < toml->count; i++) {
		const struct toml_statement *s = &toml->statements[i];

		if (s->in_array)
			continue;
		if ((s->kind == TOML_TABLE && strcmp(s->path, table) == 0) ||
			(s->kind == TOML_VALUE && s->table_len == strlen(table) &&
				strncmp(s->path, table, s->table_len) == 0))
			tail = s;
	}
	return tail;
}

/* The last of the dotted keys in a parent ([a] b.c = 1) that define a table (a.b) without a
 * header, or NULL. TOML forbids a header for it then, and a new key goes beside them. */
static const struct toml_statement *dotted_definition(
	const struct toml *toml, const char *table)
{
	const struct toml_statement *last = NULL;

	for (size_t i = 0; i < toml->count; i++) {
		const struct toml_statement *s = &toml->statements[i];

		if (s->kind == TOML_VALUE && !s->in_array && is_beneath(s->path, table) &&
			s->table_len < strlen(table))
			last = s;
	}
	return last;
}

static void add_key_text(const char *key, struct buf *ret)
{
	bool bare = *key != '\0';

	for (const char *p = key; *p; p++)
		bare = bare && toml_is_bare(*p);
	buf_printf(ret, bare ? "%s" : strchr(key, '"') ? "'%s'" : "\"%s\"", key);
}

/* a."b.c".d */
static void add_path_text(const char *path, struct buf *ret)
{
	char copy[TOML_PATH_MAX], *save = NULL;
	const char *dot = "";

	(void)str_copy(copy, sizeof(copy), path);
	for (char *key = strtok_r(copy, TOML_SEP, &save); key;
		key = strtok_r(NULL, TOML_SEP, &save)) {
		buf_add_str(ret, dot);
		add_key_text(key, ret);
		dot = ".";
	}
}

/* Adds a newline when the text before place does not end with one. */
static void add_newline(const struct buf *text, size_t place, struct buf *ret)
{
	if (place && text->bytes[place - 1] != '\n')
		buf_add_str(ret, "\n");
}

/* Adds a line after tail, the last statement of a table, indented like it, and deeper than a
 * header. key is relative to the table that tail is in. */
static int insert_after(struct toml *toml, const struct toml_statement *tail,
	const char *key, const char *value, struct err *err)
{
	struct buf line CLEANUP(buf_done) = BUF_INIT;
	size_t indent = before_blanks(toml->text.bytes, tail->start);

	add_newline(&toml->text, tail->end, &line);
	buf_add(&line, toml->text.bytes + indent, tail->start - indent);
	buf_add_str(&line, tail->kind == TOML_TABLE ? "  " : "");
	add_path_text(key, &line);
	buf_printf(&line, " = %s\n", value);
	return splice(toml, tail->end, tail->end, &line, err);
}

/* Adds the first key of an inline table. */
static int insert_inline(struct toml *toml, const struct toml_statement *table,
	const char *path, const char *value, struct err *err)
{
	struct buf pair CLEANUP(buf_done) = BUF_INIT;
	size_t start = table->value_start + 1;
	const char *rest = toml->text.bytes + start;

	buf_add_str(&pair, " ");
	add_path_text(path + strlen(table->path) + 1, &pair);
	buf_printf(&pair, " = %s%s%s", value, rest[strspn(rest, " \t")] == '}' ? "" : ",",
		*rest == ' ' ? "" : " ");
	return splice(toml, start, start, &pair, err);
}

static int append_table(struct toml *toml, const char *table, const char *key,
	const char *value, struct err *err)
{
	struct buf lines CLEANUP(buf_done) = BUF_INIT;
	size_t end = toml->text.len;

	add_newline(&toml->text, end, &lines);
	buf_add_str(&lines, end ? "\n[" : "[");
	add_path_text(table, &lines);
	buf_add_str(&lines, "]\n  ");
	add_key_text(key, &lines);
	buf_printf(&lines, " = %s\n", value);
	return splice(toml, end, end, &lines, err);
}

/* A key of the top level goes before the first header. */
static int insert_top(
	struct toml *toml, const char *key, const char *value, struct err *err)
{
	struct buf line CLEANUP(buf_done) = BUF_INIT;

	add_key_text(key, &line);
	buf_printf(&line, " = %s\n", value);
	return splice(toml, 0, 0, &line, err);
}

static int insert_value(
	struct toml *toml, const char *path, const char *value, struct err *err)
{
	const struct toml_statement *place = inline_table(toml, path);
	const char *last = strrchr(path, TOML_SEP[0]);
	char table[TOML_PATH_MAX];

	if (place)
		return insert_inline(toml, place, path, value, err);
	(void)snprintf(table, sizeof(table), "%.*s", (int)(last ? last - path : 0), path);
	place = table_tail(toml, table);
	if (place)
		return insert_after(toml, place, last ? last + 1 : path, value, err);
	if (!last)
		return insert_top(toml, path, value, err);
	place = dotted_definition(toml, table);
	if (place)
		return insert_after(toml, place,
			path + place->table_len + (place->table_len ? 1 : 0), value, err);
	return append_table(toml, table, last + 1, value, err);
}

int toml_set(struct toml *toml, const char *path, const char *value, struct err *err)
{
	const struct toml_statement *found = find_value(toml, path);
	struct buf new CLEANUP(buf_done) = BUF_INIT;
	size_t len;

	if (!found) {
		TRY(refuse_place(toml, path, err));
		return insert_value(toml, path, value, err);
	}
	len = found->value_end - found->value_start;
	if (len == strlen(value) &&
		memcmp(toml->text.bytes + found->value_start, value, len) == 0)
		return 0;
	buf_add_str(&new, value);
	return splice(toml, found->value_start, found->value_end, &new, err);
}

int toml_set_string(
	struct toml *toml, const char *path, const char *value, struct err *err)
{
	struct buf raw CLEANUP(buf_done) = BUF_INIT;
	char now[1024];

	/* The other kind of quotes is no difference. */
	if (toml_get_string(toml, path, now, sizeof(now)) && strcmp(now, value) == 0)
		return 0;
	if (strpbrk(value, "\"\\\n") || buf_printf(&raw, "\"%s\"", value) < 0)
		return err_set(
			err, E_FORMAT, "'%s' cannot be written as a TOML string", value);
	return toml_set(toml, path, buf_text(&raw), err);
}

/* Adds to an item the comma after it or, for the last one, before it, and the line when
 * nothing else is on it. */
static void widen_item(const char *text, struct item *item)
{
	size_t next = item->end + strspn(text + item->end, " \t\r\n"), line;

	if (text[next] == ',')
		item->end = next + 1 + strspn(text + next + 1, " ");
	else if (item->comma)
		item->start = item->comma;
	line = before_blanks(text, item->start);
	if (line && text[line - 1] == '\n' && text[item->end] == '\n') {
		item->start = line;
		item->end++;
	}
}

int toml_array_remove(
	struct toml *toml, const char *path, const char *value, struct err *err)
{
	const struct toml_statement *found = find_value(toml, path);
	struct item item = {.end = found ? found->value_start + 1 : 0};
	const struct buf nothing = BUF_INIT;
	char name[200];

	if (!found)
		return 0;
	if (toml->text.bytes[found->value_start] != '[') {
		path_text(path, name, sizeof(name));
		return err_set(err, E_FORMAT,
			"line %u: '%s' must be an array: correct it there", found->line,
			name);
	}
	while (next_item(toml->text.bytes, found->value_end, &item)) {
		int rc;

		if (!item.decoded || strcmp(item.value, value) != 0)
			continue;
		widen_item(toml->text.bytes, &item);
		rc = splice(toml, item.start, item.end, &nothing, err);
		if (rc < 0)
			return rc;
		/* It may be there twice; each call makes the text shorter. */
		rc = toml_array_remove(toml, path, value, err);
		return rc < 0 ? rc : 1;
	}
	return 0;
}
