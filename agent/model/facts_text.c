/* SPDX-License-Identifier: MIT */
/* Facts as lines of text and back, by the table of facts_fields.h. */
#include <errno.h>
#include <inttypes.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "model/facts.h"
#include "model/facts_fields.h"

/* More of a kind than any machine has; bounds what a facts file can ask for. */
#define ITEMS_MAX 1024U
#define KEY_SIZE 64U

static const char *const network_words[] = {
	[FACT_NETWORK_NONE] = "none",
	[FACT_NETWORK_NETWORKD] = "networkd",
	[FACT_NETWORK_NETWORKMANAGER] = "networkmanager",
	[FACT_NETWORK_IFUPDOWN] = "ifupdown",
	[FACT_NETWORK_NETPLAN] = "netplan",
};

static void add_escaped(struct buf *buf, const char *text)
{
	for (const unsigned char *p = (const unsigned char *)text; *p; p++) {
		if (*p == '\n')
			buf_add_str(buf, "\\n");
		else if (*p == '\t')
			buf_add_str(buf, "\\t");
		else if (*p == '\\')
			buf_add_str(buf, "\\\\");
		else if (*p < 0x20 || *p > 0x7e)
			buf_printf(buf, "\\x%02x", (unsigned int)*p);
		else
			buf_add(buf, p, 1);
	}
}

static void add_line(struct buf *buf, const char *key, const char *value)
{
	buf_printf(buf, "%s=", key);
	add_escaped(buf, value);
	buf_add_str(buf, "\n");
}

static void render_list(const struct strlist *list, const char *key, struct buf *ret)
{
	char item_key[KEY_SIZE + 24];

	for (size_t i = 0; i < list->count; i++) {
		(void)snprintf(item_key, sizeof(item_key), "%s.%zu", key, i);
		add_line(ret, item_key, list->items[i]);
	}
}

/* value points at the field. */
static void render_field(const struct fact_field *field, const char *key,
	const void *value, struct buf *ret)
{
	switch (field->type) {
	case FACT_TEXT:
		if (*(const char *)value)
			add_line(ret, key, value);
		break;
	case FACT_BOOL:
	case FACT_FLAG:
		if (field->type == FACT_BOOL || *(const bool *)value)
			add_line(ret, key, *(const bool *)value ? "true" : "false");
		break;
	case FACT_INT:
		buf_printf(ret, "%s=%d\n", key, *(const int *)value);
		break;
	case FACT_UINT:
		/* Most disks have no slots. */
		if (*(const unsigned int *)value || !strstr(key, ".slots_"))
			buf_printf(ret, "%s=%u\n", key, *(const unsigned int *)value);
		break;
	case FACT_HEX16:
		buf_printf(
			ret, "%s=0x%04x\n", key, (unsigned int)*(const uint16_t *)value);
		break;
	case FACT_U64:
		buf_printf(ret, "%s=%" PRIu64 "\n", key, *(const uint64_t *)value);
		break;
	case FACT_I64:
		buf_printf(ret, "%s=%" PRId64 "\n", key, *(const int64_t *)value);
		break;
	case FACT_NETWORK:
		add_line(ret, key,
			network_words[*(const enum fact_network_manager *)value]);
		break;
	case FACT_LIST:
		render_list(value, key, ret);
		break;
	case FACT_ITEMS: /* render_fields() */
		break;
	}
}

static void render_fields(const struct fact_field *field, const char *prefix,
	const char *base, struct buf *ret)
{
	for (; field->key; field++) {
		char key[KEY_SIZE];
		const char *items;
		size_t count = 0;

		(void)snprintf(key, sizeof(key), "%s%s", prefix, field->key);
		if (field->type != FACT_ITEMS) {
			render_field(field, key, base + field->offset, ret);
			continue;
		}
		items = fact_items(field, base, &count);
		for (size_t i = 0; i < count; i++) {
			(void)snprintf(
				key, sizeof(key), "%s%s.%zu.", prefix, field->key, i);
			render_fields(field->items, key, items + i * field->size, ret);
		}
	}
}

int facts_render(const struct facts *facts, struct buf *ret)
{
	render_fields(facts_fields(), "", (const char *)facts, ret);
	return ret->failed ? -ENOMEM : 0;
}

/* One line of the text. */
struct line {
	unsigned int number;
	const char *key;
	char *value;  /* unescaped in place */
	size_t index; /* of the item that the key names, one level at a time */
	void *seen;   /* tree of the keys so far (tsearch) */
	struct strlist
		*unknown; /* gets the facts that are skipped; NULL: they are errors */
};

static int refuse_line(const struct line *line, const char *why, struct err *err)
{
	char shown[48];

	(void)str_copy(shown, sizeof(shown), line->key);
	str_make_printable(shown);
	return err_set(
		err, E_FORMAT, "facts: line %u: '%s': %s", line->number, shown, why);
}

static int skip_line(const struct line *line, const char *why, struct err *err)
{
	if (!line->unknown)
		return refuse_line(line, why, err);
	return OOM_IF(strlist_add(line->unknown, line->key) < 0, err);
}

static int hex_digit(char c)
{
	static const char digits[] = "0123456789abcdef";
	const char *at = c ? strchr(digits, c) : NULL;

	return at ? (int)(at - digits) : -1;
}

/* Undoes add_escaped() in place; false on another escape. */
static bool unescape(char *text)
{
	char *to = text;

	for (const char *p = text; *p; p++) {
		if (*p != '\\') {
			*to++ = *p;
			continue;
		}
		p++;
		if (*p == 'n') {
			*to++ = '\n';
		} else if (*p == 't') {
			*to++ = '\t';
		} else if (*p == '\\') {
			*to++ = '\\';
		} else if (*p == 'x' && hex_digit(p[1]) >= 0 && hex_digit(p[2]) >= 0 &&
			   strncmp(p, "x00", 3) != 0) {
			*to++ = (char)(hex_digit(p[1]) * 16 + hex_digit(p[2]));
			p += 2;
		} else {
			return false;
		}
	}
	*to = '\0';
	return true;
}

static bool read_signed(const char *text, int64_t least, int64_t most, int64_t *ret)
{
	bool negative = *text == '-';
	uint64_t value;

	if (!str_to_u64(text + negative, INT64_MAX, &value))
		return false;
	*ret = negative ? -(int64_t)value : (int64_t)value;
	return *ret >= least && *ret <= most;
}

static bool read_hex16(const char *text, uint16_t *ret)
{
	unsigned int value = 0;

	if (strlen(text) != 6 || strncmp(text, "0x", 2) != 0)
		return false;
	for (size_t i = 2; i < 6; i++) {
		if (hex_digit(text[i]) < 0)
			return false;
		value = value * 16 + (unsigned int)hex_digit(text[i]);
	}
	*ret = (uint16_t)value;
	return true;
}

static bool read_bool(const char *text, bool *ret)
{
	*ret = strcmp(text, "true") == 0;
	return *ret || strcmp(text, "false") == 0;
}

static bool read_network(const char *text, enum fact_network_manager *ret)
{
	for (size_t i = 0; i < ARRAY_LEN(network_words); i++) {
		if (strcmp(text, network_words[i]) != 0)
			continue;
		*ret = (enum fact_network_manager)i;
		return true;
	}
	return false;
}

/* Reads text into the field that value points at. Returns NULL, or what is wrong. */
static const char *read_scalar(
	const struct fact_field *field, const char *text, void *value)
{
	int64_t number = 0;
	uint64_t whole = 0;

	switch (field->type) {
	case FACT_TEXT:
		return strlen(text) < field->size && str_copy(value, field->size, text)
			       ? NULL
			       : "longer than any such value";
	case FACT_BOOL:
	case FACT_FLAG:
		return read_bool(text, value) ? NULL : "must be true or false";
	case FACT_HEX16:
		return read_hex16(text, value) ? NULL : "must be like 0x14e4";
	case FACT_NETWORK:
		return read_network(text, value) ? NULL : "unknown network manager";
	case FACT_INT:
		if (!read_signed(text, INT32_MIN, INT32_MAX, &number))
			return "must be a number";
		*(int *)value = (int)number;
		return NULL;
	case FACT_I64:
		return read_signed(text, INT64_MIN, INT64_MAX, value)
			       ? NULL
			       : "must be a number";
	case FACT_UINT:
		if (!str_to_u64(text, UINT32_MAX, &whole))
			return "must be a number";
		*(unsigned int *)value = (unsigned int)whole;
		return NULL;
	case FACT_U64:
		return str_to_u64(text, UINT64_MAX, value) ? NULL : "must be a number";
	case FACT_LIST:
	case FACT_ITEMS:
		break;
	}
	return "unknown fact";
}

/* Reads `.N` behind the key of a list; *ret_rest is what follows. */
static bool read_index(const char *text, size_t *ret_index, const char **ret_rest)
{
	size_t len = *text == '.' ? strspn(text + 1, "0123456789") : 0;
	size_t index = 0;

	if (!len || len > 4 || (len > 1 && text[1] == '0'))
		return false;
	for (size_t i = 1; i <= len; i++)
		index = index * 10 + (size_t)(text[i] - '0');
	*ret_index = index;
	*ret_rest = text + 1 + len;
	return true;
}

static int add_to_list(const struct line *line, struct strlist *list, struct err *err)
{
	if (line->index != list->count || line->index >= ITEMS_MAX)
		return refuse_line(line, "items must be numbered from 0, in order", err);
	return OOM_IF(strlist_add(list, line->value) < 0, err);
}

/* The item at line->index of the array, which grows by one where that is its length. */
static int find_item(const struct line *line, const struct fact_field *field, char *base,
	char **ret, struct err *err)
{
	size_t count = 0;
	char *items = fact_items(field, base, &count);

	if (line->index > count || line->index >= ITEMS_MAX)
		return refuse_line(line, "items must be numbered from 0, in order", err);
	if (line->index == count) {
		char *grown = realloc(items, (count + 1) * field->size);

		TRY(OOM_IF(!grown, err));
		items = grown;
		memset(items + count * field->size, 0, field->size);
		count++;
		memcpy(base + field->offset, &items, sizeof(items));
		memcpy(base + field->offset + sizeof(items), &count, sizeof(count));
	}
	*ret = items + line->index * field->size;
	return 0;
}

static int compare_keys(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* Refuses a key that came before: which of the two lines holds would depend on their
 * order. The tree borrows the keys from the text. */
static int check_new(struct line *line, struct err *err)
{
	const char *const *node = tsearch(line->key, &line->seen, compare_keys);

	TRY(OOM_IF(!node, err));
	return *node == line->key
		       ? 0
		       : refuse_line(
				 line, "was given before; each fact stands once", err);
}

static void keep_key(void *key)
{
	(void)key; /* borrowed from the text */
}

static int set_field(const struct line *line, const struct fact_field *field, char *base,
	struct err *err)
{
	const char *why = read_scalar(field, line->value, base + field->offset);

	return why ? (field->type == FACT_NETWORK ? skip_line : refuse_line)(
			     line, why, err)
		   : 0;
}

/* Puts the line's value where key says, beneath the struct at base. */
static int store(struct line *line, const char *key, const struct fact_field *field,
	char *base, struct err *err)
{
	for (; field->key; field++) {
		size_t len = strlen(field->key);
		const char *rest;
		char *item = NULL;

		if (strncmp(key, field->key, len) != 0)
			continue;
		if (field->type < FACT_LIST && !key[len])
			return set_field(line, field, base, err);
		if (field->type < FACT_LIST ||
			!read_index(key + len, &line->index, &rest))
			continue;
		if (field->type == FACT_LIST && !*rest)
			return add_to_list(line,
				(struct strlist *)(void *)(base + field->offset), err);
		if (field->type != FACT_ITEMS || *rest != '.')
			continue;
		TRY(find_item(line, field, base, &item, err));
		return store(line, rest + 1, field->items, item, err);
	}
	return skip_line(
		line, "unknown fact: it is mistyped, or from a newer release", err);
}

static int take_line(struct line *line, char *text, struct facts *facts, struct err *err)
{
	char *equals = strchr(text, '=');

	line->key = text;
	if (!*text || *text == '#')
		return 0;
	if (!equals)
		return refuse_line(
			line, "must be key=value, as 'promenade facts' prints it", err);
	*equals = '\0';
	line->value = equals + 1;
	if (!unescape(line->value))
		return refuse_line(line, "escapes are \\n, \\t, \\\\ and \\xNN", err);
	TRY(check_new(line, err));
	return store(line, text, facts_fields(), (char *)facts, err);
}

static int take_lines(
	char *text, struct facts *facts, struct strlist *unknown, struct err *err)
{
	struct line line = {.unknown = unknown};
	int rc = 0;

	while (text && rc == 0) {
		line.number++;
		rc = take_line(&line, strsep(&text, "\n"), facts, err);
	}
	tdestroy(line.seen, keep_key);
	return rc;
}

int facts_parse_known(const char *text, size_t len, struct facts *ret,
	struct strlist *unknown, struct err *err)
{
	struct facts facts CLEANUP(facts_done) = {0};
	char *copy CLEANUP(str_free) = NULL;

	if (len && memchr(text, 0, len))
		return err_set(
			err, E_FORMAT, "facts: holds a NUL byte: not a facts file");
	copy = calloc(1, len + 1);
	TRY(OOM_IF(!copy, err));
	if (len)
		memcpy(copy, text, len);
	TRY(take_lines(copy, &facts, unknown, err));
	*ret = facts;
	facts = (struct facts){0};
	return 0;
}

int facts_parse(const char *text, size_t len, struct facts *ret, struct err *err)
{
	return facts_parse_known(text, len, ret, NULL, err);
}
