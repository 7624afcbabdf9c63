/* SPDX-License-Identifier: MIT */
#include "formats/toml_scan.h"

#include <errno.h>
#include <string.h>

/* toml.io/en/v1.0.0. pos is the next byte; line counts from 1. */
struct scanner {
	const char *text;
	size_t len;
	size_t pos;
	unsigned int line;
	char table[TOML_PATH_MAX];
	bool in_array;
};

static bool is_blank(char c)
{
	return c == ' ' || c == '\t';
}

static char peek(const struct scanner *s)
{
	return s->pos < s->len ? s->text[s->pos] : '\0';
}

static void skip_blanks(struct scanner *s)
{
	while (is_blank(peek(s)))
		s->pos++;
}

size_t toml_string_end(const char *text, size_t p, size_t end)
{
	char quote = text[p];
	bool multi = end - p >= 3 && text[p + 1] == quote && text[p + 2] == quote;

	for (p += multi ? 3 : 1; p < end; p++) {
		if (quote == '"' && text[p] == '\\') {
			p++;
		} else if (!multi && text[p] == '\n') {
			return 0;
		} else if (text[p] == quote) {
			size_t run = 1;

			if (!multi)
				return p + 1;
			while (p + run < end && text[p + run] == quote)
				run++;
			/* Up to two quotes may stand before the closing three. */
			if (run >= 3)
				return p + run;
			p += run - 1;
		}
	}
	return 0;
}

bool toml_decode(const char *raw, size_t len, char *ret, size_t size)
{
	size_t out = 0;

	if (len < 2 || (raw[0] != '"' && raw[0] != '\'') || raw[len - 1] != raw[0] ||
		(len >= 6 && raw[1] == raw[0] && raw[2] == raw[0]))
		return false;
	for (size_t i = 1; i < len - 1; i++) {
		char c = raw[i];

		if (c == '\\' && raw[0] == '"') {
			c = raw[++i];
			if (c == 't')
				c = '\t';
			else if (c != '"' && c != '\\')
				return false;
		}
		if (out + 1 >= size)
			return false;
		ret[out++] = c;
	}
	ret[out] = '\0';
	return true;
}

bool toml_is_bare(char c)
{
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
	       (c >= '0' && c <= '9') || c == '_' || c == '-';
}

/* Appends one key to path. */
static bool add_key(const char *key, char *path)
{
	size_t used = strlen(path), len = strlen(key);

	if (strstr(key, TOML_SEP) || used + len + 2 > TOML_PATH_MAX)
		return false;
	if (used)
		path[used++] = TOML_SEP[0];
	memcpy(path + used, key, len + 1);
	return true;
}

/* a."b.c".'d', as in headers and before "=". */
static bool scan_keys(struct scanner *s, char *path)
{
	for (;;) {
		char key[256];
		size_t start, end;

		skip_blanks(s);
		start = s->pos;
		if (peek(s) == '"' || peek(s) == '\'') {
			end = toml_string_end(s->text, start, s->len);
			if (!end || !toml_decode(s->text + start, end - start, key,
					    sizeof(key)))
				return false;
			s->pos = end;
		} else {
			while (toml_is_bare(peek(s)))
				s->pos++;
			if (s->pos == start || s->pos - start >= sizeof(key))
				return false;
			memcpy(key, s->text + start, s->pos - start);
			key[s->pos - start] = '\0';
		}
		if (!add_key(key, path))
			return false;
		skip_blanks(s);
		if (peek(s) != '.')
			return true;
		s->pos++;
	}
}

static void skip_comment(struct scanner *s)
{
	while (s->pos < s->len && s->text[s->pos] != '\n')
		s->pos++;
}

/* An array or inline table: to its closing bracket, over strings, comments and lines. */
static bool skip_brackets(struct scanner *s)
{
	int depth = 0;

	while (s->pos < s->len) {
		char c = s->text[s->pos];

		if (c == '"' || c == '\'') {
			size_t end = toml_string_end(s->text, s->pos, s->len);

			if (!end)
				return false;
			s->pos = end;
			continue;
		}
		if (c == '#') {
			skip_comment(s);
			continue;
		}
		depth += c == '[' || c == '{';
		depth -= c == ']' || c == '}';
		s->pos++;
		if (depth == 0)
			return true;
	}
	return false;
}

/* Numbers, booleans, dates. A date-time may have a blank before its time. */
static void skip_bare_value(struct scanner *s)
{
	size_t start = s->pos;

	for (;;) {
		while (toml_is_bare(peek(s)) || (peek(s) && strchr("+.:", peek(s))))
			s->pos++;
		if (s->pos - start != strlen("2026-11-22") || s->text[start + 4] != '-' ||
			peek(s) != ' ' || s->pos + 1 >= s->len ||
			s->text[s->pos + 1] < '0' || s->text[s->pos + 1] > '9')
			return;
		s->pos++;
	}
}

static bool scan_value(struct scanner *s, struct toml_statement *ret)
{
	char c;

	skip_blanks(s);
	c = peek(s);
	ret->value_start = s->pos;
	if (c == '"' || c == '\'') {
		size_t end = toml_string_end(s->text, s->pos, s->len);

		if (!end)
			return false;
		s->pos = end;
	} else if (c == '[' || c == '{') {
		if (!skip_brackets(s))
			return false;
	} else {
		skip_bare_value(s);
	}
	ret->value_end = s->pos;
	return ret->value_end > ret->value_start;
}

/* Nothing but a comment may follow on the line. */
static bool scan_line_end(struct scanner *s)
{
	skip_blanks(s);
	if (peek(s) == '#')
		skip_comment(s);
	if (peek(s) == '\r')
		s->pos++;
	if (s->pos == s->len)
		return true;
	if (s->text[s->pos] != '\n')
		return false;
	s->pos++;
	return true;
}

static bool scan_header(struct scanner *s, struct toml_statement *ret)
{
	bool array = s->pos + 1 < s->len && s->text[s->pos + 1] == '[';

	ret->kind = array ? TOML_ARRAY_TABLE : TOML_TABLE;
	s->pos += array ? 2 : 1;
	if (!scan_keys(s, ret->path) || peek(s) != ']')
		return false;
	s->pos++;
	if (array && peek(s) != ']')
		return false;
	s->pos += array ? 1 : 0;
	(void)str_copy(s->table, sizeof(s->table), ret->path);
	s->in_array = array;
	return true;
}

static bool scan_statement(struct scanner *s, struct toml_statement *ret)
{
	if (peek(s) == '[')
		return scan_header(s, ret);
	ret->kind = TOML_VALUE;
	ret->in_array = s->in_array;
	(void)str_copy(ret->path, sizeof(ret->path), s->table);
	ret->table_len = strlen(s->table);
	if (!scan_keys(s, ret->path) || peek(s) != '=')
		return false;
	s->pos++;
	return scan_value(s, ret);
}

/* [a.b] after [[a]] belongs to that element and may come again with the next one. */
static bool is_in_array(const struct toml *toml, const char *path)
{
	for (size_t i = 0; i < toml->count; i++) {
		const struct toml_statement *above = &toml->statements[i];
		size_t len = strlen(above->path);

		if (above->kind == TOML_ARRAY_TABLE &&
			strncmp(path, above->path, len) == 0 && path[len] == TOML_SEP[0])
			return true;
	}
	return false;
}

static int add_statement(struct toml *toml, const struct toml_statement *statement)
{
	return array_append(
		&toml->statements, &toml->count, statement, sizeof(*statement));
}

/* Skips empty lines and comments. */
static void skip_space(struct scanner *s)
{
	for (;;) {
		char c = peek(s);

		if (s->pos < s->len && (is_blank(c) || c == '\r' || c == '\n'))
			s->pos++;
		else if (c == '#')
			skip_comment(s);
		else
			return;
	}
}

/* Adds the keys of the value at index when that is an inline table. */
static int scan_members(struct toml *toml, size_t index)
{
	const struct toml_statement table = toml->statements[index];
	struct scanner s = {.text = toml->text.bytes,
		.len = table.value_end - 1,
		.pos = table.value_start + 1};

	if (table.kind != TOML_VALUE || s.text[table.value_start] != '{')
		return 0;
	for (skip_space(&s); s.pos < s.len; skip_space(&s)) {
		struct toml_statement member = table;

		member.table_len = strlen(table.path);
		if (!scan_keys(&s, member.path) || peek(&s) != '=')
			return -EINVAL;
		s.pos++;
		if (!scan_value(&s, &member))
			return -EINVAL;
		TRY(add_statement(toml, &member));
		skip_space(&s);
		if (s.pos < s.len && s.text[s.pos++] != ',')
			return -EINVAL;
	}
	return 0;
}

/* Adds a statement and all that is in its inline tables, however deep. */
static int add_with_members(struct toml *toml, const struct toml_statement *statement)
{
	size_t first = toml->count;

	TRY(add_statement(toml, statement));
	for (size_t i = first; i < toml->count; i++)
		TRY(scan_members(toml, i));
	return 0;
}

static unsigned int count_lines(const char *text, size_t from, size_t to)
{
	unsigned int lines = 0;

	for (; from < to; from++)
		lines += text[from] == '\n';
	return lines;
}

static int refuse_line(unsigned int line, struct err *err)
{
	return err_set(
		err, E_FORMAT, "line %u is not understood as TOML: fix it there", line);
}

int toml_scan(struct toml *toml, struct err *err)
{
	struct scanner s = {
		.text = buf_text(&toml->text), .len = toml->text.len, .line = 1};
	size_t counted = 0;

	for (;;) {
		struct toml_statement statement = {.kind = TOML_VALUE};
		int rc;

		skip_space(&s);
		s.line += count_lines(s.text, counted, s.pos);
		counted = s.pos;
		if (s.pos >= s.len)
			return 0;
		statement.line = s.line;
		statement.start = s.pos;
		if (!scan_statement(&s, &statement) || !scan_line_end(&s))
			return refuse_line(s.line, err);
		statement.end = s.pos;
		if (statement.kind == TOML_TABLE)
			statement.in_array = s.in_array =
				is_in_array(toml, statement.path);
		rc = add_with_members(toml, &statement);
		if (rc == -EINVAL)
			return refuse_line(s.line, err);
		TRY(OOM_IF(rc < 0, err));
	}
}
