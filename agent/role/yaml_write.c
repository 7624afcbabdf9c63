/* SPDX-License-Identifier: MIT */
/* JSON -> YAML. A text is written without quotes only where every reader, also one of
 * YAML 1.1 such as Kubernetes has, takes it for the same text. The functions do not
 * check single appends: ret holds a failure. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "role/role_value.h"
#include "role/yaml.h"

static void write_value(
	const json_t *value, unsigned int depth, bool in_list, struct buf *ret);

/* Words that are no text in YAML 1.1 (yaml.org/type: bool, merge, value). */
static bool is_word_of_1_1(const char *text)
{
	static const char *const words[] = {"y", "Y", "yes", "Yes", "YES", "n", "N", "no",
		"No", "NO", "on", "On", "ON", "off", "Off", "OFF", "<<", "="};

	return str_equals_any(text, words, ARRAY_LEN(words));
}

/* Numbers, dates and sexagesimals of YAML 1.1 have these characters only; so have IPv4
 * addresses, which are none of them. */
static bool looks_numeric(const char *text)
{
	struct in_addr address;

	return strspn(text, "0123456789abcdefABCDEFxo+-.:_TZ") == strlen(text) &&
	       strpbrk(text, "0123456789") && inet_pton(AF_INET, text, &address) != 1;
}

static bool is_plain(const char *text)
{
	static const char safe[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_./:@+=-*,$() ";
	size_t len = strlen(text);

	if (!len || strspn(text, safe) != len || strchr(" :@*,=.+$()", text[0]) ||
		text[len - 1] == ' ' || text[len - 1] == ':' || strstr(text, ": "))
		return false;
	if (text[0] == '-' && (strspn(text, "-") == len || text[1] == ' '))
		return false;
	if (strncmp(text, "---", 3) == 0)
		return false;
	return value_kind_of(text) == VALUE_TEXT && !is_word_of_1_1(text) &&
	       !looks_numeric(text);
}

/* Whether a literal block can hold the text: its first line may not begin with a space,
 * no line may end with one, and nothing may need an escape. */
static bool is_block(const char *text)
{
	if (!strchr(text, '\n') || strchr(" \n", text[0]))
		return false;
	for (const char *p = text; *p; p++) {
		if (((unsigned char)*p < ' ' && *p != '\n') || *p == 0x7f)
			return false;
		if (*p == ' ' && p[1] == '\n')
			return false;
	}
	return true;
}

static void indent(unsigned int depth, struct buf *ret)
{
	buf_printf(ret, "%*s", (int)depth * 2, "");
}

/* The sign behind '|' says what becomes of the line breaks at the end. */
static void write_block(const char *text, unsigned int depth, struct buf *ret)
{
	size_t len = strlen(text);

	if (text[len - 1] != '\n')
		buf_add_str(ret, " |-\n");
	else
		buf_add_str(ret, text[len - 2] == '\n' ? " |+\n" : " |\n");
	while (*text) {
		size_t line = strcspn(text, "\n");

		if (line)
			indent(depth, ret);
		buf_add(ret, text, line);
		buf_add_str(ret, "\n");
		text = str_next_line(text);
	}
}

static void write_quoted(const char *text, struct buf *ret)
{
	buf_add_str(ret, "\"");
	for (const char *p = text; *p; p++) {
		if (*p == '"' || *p == '\\')
			buf_printf(ret, "\\%c", *p);
		else if (*p == '\n')
			buf_add_str(ret, "\\n");
		else if ((unsigned char)*p < ' ' || *p == 0x7f)
			buf_printf(ret, "\\x%02x", (unsigned char)*p);
		else
			buf_add(ret, p, 1);
	}
	buf_add_str(ret, "\"");
}

static void write_plain_or_quoted(const char *text, struct buf *ret)
{
	if (is_plain(text))
		buf_add_str(ret, text);
	else
		write_quoted(text, ret);
}

static void write_text(const char *text, unsigned int depth, struct buf *ret)
{
	/* A block that is the whole document would not be indented, and a "---" in it
	 * would end the document. */
	if (depth && is_block(text)) {
		write_block(text, depth, ret);
		return;
	}
	buf_add_str(ret, " ");
	write_plain_or_quoted(text, ret);
	buf_add_str(ret, "\n");
}

static int compare_keys(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The keys sorted; caller frees the array, the texts are the object's. */
static const char **sorted_keys(const json_t *object)
{
	const char **keys = calloc(json_object_size(object) + 1, sizeof(*keys));
	const char *key;
	json_t *value;
	size_t count = 0;

	if (!keys)
		return NULL;
	json_object_foreach((json_t *)object, key, value)
	{
		keys[count++] = key;
	}
	qsort(keys, count, sizeof(*keys), compare_keys);
	return keys;
}

static void write_object(
	const json_t *object, unsigned int depth, bool in_list, struct buf *ret)
{
	const char **keys = sorted_keys(object);

	ret->failed |= !keys;
	for (size_t i = 0; keys && keys[i]; i++) {
		/* The first key of a list's item stands behind its dash. */
		if (i || !in_list)
			indent(depth, ret);
		write_plain_or_quoted(keys[i], ret);
		buf_add_str(ret, ":");
		write_value(json_object_get(object, keys[i]), depth + 1, false, ret);
	}
	free(keys);
}

static void write_array(const json_t *array, unsigned int depth, struct buf *ret)
{
	for (size_t i = 0; i < json_array_size(array); i++) {
		indent(depth, ret);
		buf_add_str(ret, "-");
		write_value(json_array_get(array, i), depth + 1, true, ret);
	}
}

static void write_scalar(const json_t *value, unsigned int depth, struct buf *ret)
{
	if (json_is_string(value))
		write_text(json_string_value(value), depth, ret);
	else if (json_is_integer(value))
		buf_printf(ret, " %lld\n", (long long)json_integer_value(value));
	else if (json_is_boolean(value))
		buf_add_str(ret, json_is_true(value) ? " true\n" : " false\n");
	else if (json_is_real(value))
		buf_printf(ret, " %.15g\n", json_real_value(value));
	else
		buf_add_str(ret, " null\n");
}

/* What stands behind "key:" or "-"; depth is that of the lines beneath it. */
static void write_value(
	const json_t *value, unsigned int depth, bool in_list, struct buf *ret)
{
	if (json_object_size(value)) {
		buf_add_str(ret, in_list ? " " : "\n");
		write_object(value, depth, in_list, ret);
	} else if (json_array_size(value)) {
		/* A list in a map is not indented; one in a list is. */
		buf_add_str(ret, "\n");
		write_array(value, in_list ? depth : depth - 1, ret);
	} else if (json_is_object(value) || json_is_array(value)) {
		buf_add_str(ret, json_is_object(value) ? " {}\n" : " []\n");
	} else {
		write_scalar(value, depth, ret);
	}
}

int yaml_write(const json_t *value, struct buf *ret)
{
	if (json_object_size(value))
		write_object(value, 0, false, ret);
	else if (json_array_size(value))
		write_array(value, 0, ret);
	else
		write_value(value, 0, false, ret);
	return ret->failed ? -ENOMEM : 0;
}
