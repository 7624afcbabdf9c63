/* SPDX-License-Identifier: MIT */
#include "role/role_scalar.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "role/role_slip.h"
#include "role/tree/kube_yaml.h"

static char *copy_text(struct role_decoder *decoder, const char *text)
{
	char *copy = strdup(text);

	decoder->out_of_memory |= !copy;
	return copy;
}

static void fold_case(const struct field *field, char *text)
{
	for (; field->lower && *text; text++)
		*text = (char)tolower((unsigned char)*text);
}

static const char *kind_words(const struct tree_node *node)
{
	if (node->kind == TREE_MAP)
		return "a map";
	if (node->kind == TREE_LIST)
		return "a list";
	if (!node->plain)
		return "text";
	switch (value_kind_of(node->text)) {
	case VALUE_NULL:
		return "nothing";
	case VALUE_BOOL:
		return "true or false";
	case VALUE_INT:
	case VALUE_FLOAT:
		return "a number";
	case VALUE_TEXT:
		break;
	}
	return "text";
}

static void refuse_slip(struct role_decoder *decoder, const char *key,
	const struct tree_node *node, struct role_slip slip)
{
	struct role_place place = role_place_at(node->place, node->text, slip.offset);

	place.column += !node->plain; /* the quote */
	role_mistake_add(
		decoder->mistakes, place, "'%s': %s", role_show(key).text, slip.advice);
}

/* A word on a line of its own, where a map is wanted, is a key whose ':' is not seen. */
static bool is_key(const struct tree_node *node, const char *wanted)
{
	return strstr(wanted, "map") && node->kind == TREE_SCALAR && node->plain &&
	       value_kind_of(node->text) == VALUE_TEXT &&
	       (!node->key || node->place.line != node->key_place.line);
}

void role_refuse_kind(struct role_decoder *decoder, const char *key,
	const struct tree_node *node, const char *wanted)
{
	bool is_null = node->kind == TREE_SCALAR && node->plain &&
		       value_kind_of(node->text) == VALUE_NULL;

	if (node->kind == TREE_REFUSED || (is_null && decoder->mistakes->has_unknown))
		return;
	if (is_key(node, wanted))
		refuse_slip(decoder, key, node, role_slip_of_colon(node->text));
	else if (is_null && strstr(wanted, "{}")) /* others may need its name */
		role_mistake_add(decoder->mistakes, node->place,
			"'%s' has no value; write {} behind it for a link without settings",
			role_show(key).text);
	else if (is_null)
		role_mistake_add(decoder->mistakes, node->place,
			"'%s' has no value; give it one or leave the key out",
			role_show(key).text);
	else
		role_mistake_add(decoder->mistakes, node->place,
			"'%s': must be %s, not %s", role_show(key).text, wanted,
			kind_words(node));
}

/* A hidden value is not repeated: it may hold a password, and messages are logged. */
static void refuse_value(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, const char *wanted)
{
	const char *key = node->key ? node->key : field->key;

	if (field->hidden || strchr(node->text, '\n'))
		role_mistake_add(decoder->mistakes, node->place, "'%s': must be %s",
			role_show(key).text, wanted);
	else
		role_mistake_add(decoder->mistakes, node->place,
			"'%s': must be %s, not '%s'", role_show(key).text, wanted,
			role_show(node->text).text);
}

/* The text of a scalar, NULL when it is something else or was never filled in. */
static const char *text_of(struct role_decoder *decoder, const struct field *field,
	const char *key, const struct tree_node *node)
{
	struct role_slip slip;

	if (node->kind != TREE_SCALAR ||
		(node->plain && value_kind_of(node->text) == VALUE_NULL)) {
		role_refuse_kind(decoder, key, node,
			field->lines ? "text, in quotes or below a '|'"
			: node->kind == TREE_MAP && node->is_flow && node->count == 1 &&
					node->first->text && !*node->first->text
				? "text (a variable needs quotes)"
				: "text");
		return NULL;
	}
	slip = role_slip_in_value(node->text, field->scope);
	if (!slip.advice)
		return node->text;
	refuse_slip(decoder, key, node, slip);
	return NULL;
}

/*
 * As text_of(), and fits the field's check. What another reader of the same document (an
 * editor, a template, kubectl) would take for a number or a bool must be in quotes: 0755,
 * 1e3 and true would be different texts there.
 */
static const char *checked_text(struct role_decoder *decoder, const struct field *field,
	const char *key, const struct tree_node *node)
{
	const char *text = text_of(decoder, field, key, node);
	enum value_kind kind;
	const char *wanted;

	if (!text)
		return NULL;
	if (!field->lines && strpbrk(text, "\n\t"))
		wanted = "one line without tabs";
	else
		wanted = field->check(text);
	kind = node->plain ? value_kind_of(text) : VALUE_TEXT;
	if (wanted)
		refuse_value(decoder, field, node, wanted);
	else if (kind == VALUE_TEXT || (kind == VALUE_INT && field->takes_int) ||
		 (kind == VALUE_BOOL && field->takes_bool))
		return text;
	else if (field->hidden || strlen(text) > 40) /* would be cut */
		role_mistake_add(decoder->mistakes, node->place,
			"'%s': is text and looks like %s; write it in quotes",
			role_show(key).text, kind_words(node));
	else
		role_mistake_add(decoder->mistakes, node->place,
			"'%s': is text and looks like %s; write it in quotes: \"%s\"",
			role_show(key).text, kind_words(node), role_show(text).text);
	return NULL;
}

bool role_is_bounded(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, enum tree_kind kind)
{
	if (node->kind != kind) {
		role_refuse_kind(decoder, field->key, node,
			kind == TREE_LIST ? "a list, with '- ' before each entry"
					  : "a map of names and values");
		return false;
	}
	if (node->count <= field->max)
		return true;
	role_mistake_add(decoder->mistakes, node->place,
		"'%s': %zu entries; at most %llu", field->key, node->count,
		(unsigned long long)field->max);
	return false;
}

static void decode_texts(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	struct strlist *list = member;

	if (!role_is_bounded(decoder, field, node, TREE_LIST))
		return;
	for (const struct tree_node *item = node->first; item; item = item->next) {
		const char *text;

		if (field->takes_options && item->kind == TREE_MAP && item->count == 1 &&
			!field->check(item->first->key))
			continue;
		text = checked_text(decoder, field, field->key, item);
		if (text && strlist_add(list, text) == 0)
			fold_case(field, list->items[list->count - 1]);
	}
	decoder->out_of_memory |= list->failed;
}

/* A list in the place of one text. */
static char *join_texts(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node)
{
	struct strlist list CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (!node->count)
		role_mistake_add(decoder->mistakes, node->place,
			"'%s': the list is empty", field->key);
	decode_texts(decoder, field, node, &list);
	decoder->out_of_memory |= buf_add_list(&text, &list, " ") < 0;
	return list.count ? buf_steal(&text) : NULL;
}

static void decode_text(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	const char *text;
	char *copy;

	if (field->max && node->kind == TREE_LIST) {
		*(char **)member = join_texts(decoder, field, node);
		return;
	}
	text = checked_text(decoder, field, field->key, node);
	copy = text ? copy_text(decoder, text) : NULL;
	if (copy)
		fold_case(field, copy);
	*(char **)member = copy;
}

static void decode_sha256(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	const char *text = checked_text(decoder, field, field->key, node);

	if (text) {
		memcpy(member, text, 64 + 1);
		fold_case(field, member);
	}
}

/* For the types that field->absent has a default of. */
static void store(const struct field *field, uint64_t value, void *member)
{
	if (field->type == FIELD_BOOL || field->flag)
		*(bool *)member = value != 0;
	else if (field->wide)
		*(uint64_t *)member = value;
	else
		*(unsigned int *)member = (unsigned int)value;
}

/* As refuse_value(); a node without a text is of another kind. */
static void refuse_scalar(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, const char *wanted)
{
	if (node->kind != TREE_SCALAR || !*node->text)
		role_refuse_kind(decoder, field->key, node, wanted);
	else if (text_of(decoder, field, field->key, node))
		refuse_value(decoder, field, node, wanted);
}

static void decode_bool(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	/* The last two as Python and Ansible write them. */
	static const char *const words[] = {
		"false", "true", "no", "yes", "off", "on", "False", "True"};
	bool plain = node->kind == TREE_SCALAR && (node->plain || field->takes_words);
	size_t count = !plain ? 0 : field->takes_words ? ARRAY_LEN(words) : 2, i = 0;

	while (i < count && strcmp(node->text, words[i]) != 0)
		i++;
	if (i < count)
		store(field, i % 2, member);
	else
		refuse_scalar(
			decoder, field, node, "lowercase true or false, without quotes");
}

static void decode_number(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	unsigned long long min = field->min, max = field->max;
	char wanted[96];
	uint64_t value = 0;
	bool decimal = node->kind == TREE_SCALAR && (node->plain || field->takes_words) &&
		       (node->text[0] != '0' || !node->text[1]) &&
		       str_to_u64(node->text, field->max, &value);

	if (decimal && value >= field->min) {
		store(field, value, member);
		return;
	}
	if (min == max)
		(void)snprintf(wanted, sizeof(wanted), "%llu, without quotes", min);
	else
		(void)snprintf(wanted, sizeof(wanted),
			"a decimal number from %llu to %llu, without quotes%s", min, max,
			node->kind == TREE_SCALAR && node->text[0] == '0' &&
					isdigit((unsigned char)node->text[1])
				? " and leading zeros"
				: "");
	refuse_scalar(decoder, field, node, wanted);
}

static void decode_time(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	const char *text = text_of(decoder, field, field->key, node);
	int64_t value;

	if (!text)
		return;
	if (value_parse_time(text, &value))
		*(int64_t *)member = value;
	else
		refuse_value(decoder, field, node,
			"a time with its zone, like 2027-01-31T12:00:00Z");
}

/* What was meant by 755, 0o755, or 493, which is 0755 for readers of YAML 1.1. */
static bool guess_mode(const char *text, char *ret, size_t size)
{
	uint64_t decimal = 0;
	unsigned int mode;

	(void)snprintf(ret, size, "0%s", text + strspn(text, "0o"));
	/* Nobody gives others more than the owner: 420 is not 0420. */
	if (value_parse_mode(ret, &mode) && !((mode | mode << 3) & ~mode & 0700))
		return true;
	if (!str_to_u64(text, 0777, &decimal))
		return false;
	(void)snprintf(ret, size, "%04o", (unsigned int)decimal);
	return true;
}

static void decode_mode(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	const char *text = text_of(decoder, field, field->key, node);
	unsigned int value;
	char meant[8];

	if (!text)
		return;
	if (!node->plain && value_parse_mode(text, &value))
		store(field, value, member);
	else if (guess_mode(text, meant, sizeof(meant)))
		role_mistake_add(decoder->mistakes, node->place,
			"'%s': must be four octal digits in quotes; write \"%s\"",
			field->key, meant);
	else
		refuse_value(decoder, field, node,
			"four octal digits like \"0644\"; no setuid, setgid or sticky bit");
}

static void decode_choice(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	const char *text = text_of(decoder, field, field->key, node);
	const struct field_choice *choice = field->choices;
	char list[128] = "";

	if (!text)
		return;
	while (choice->word && strcmp(choice->word, text) != 0)
		choice++;
	if (choice->word) {
		if (field->type == FIELD_CHOICE)
			store(field, choice->value, member);
		return;
	}
	for (choice = field->choices; choice->word; choice++)
		role_list_add(list, sizeof(list), choice->word);
	role_mistake_add(decoder->mistakes, node->place,
		"'%s': unknown value '%s'; one of: %s", field->key, role_show(text).text,
		list);
}

static void add_pair(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *entry, struct role_map *map)
{
	const char *wanted = field->check_key(entry->key);
	const char *text = checked_text(decoder, field, entry->key, entry);

	if (wanted)
		role_mistake_add(decoder->mistakes, entry->key_place,
			"'%s' in '%s': must be %s", role_show(entry->key).text,
			field->key, wanted);
	if (wanted || !text)
		return;
	map->items[map->count].key = copy_text(decoder, entry->key);
	map->items[map->count].value = copy_text(decoder, text);
	map->count++;
}

static void add_listed_pair(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *item, struct role_map *map)
{
	const struct tree_node *name = tree_child(item, "name"),
			       *value = tree_child(item, "value");
	struct tree_node entry;

	if (!name || name->kind != TREE_SCALAR || !value || item->count != 2) {
		role_mistake_add(decoder->mistakes, item->place,
			"'%s': write a map of flags, or give each entry a 'name' and a 'value'",
			field->key);
		return;
	}
	entry = *value;
	entry.key = name->text;
	entry.key_place = name->place;
	add_pair(decoder, field, &entry, map);
}

static void decode_pairs(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	const bool is_list = field->takes_list && node->kind == TREE_LIST;
	struct role_map *map = member;

	if (!role_is_bounded(decoder, field, node, is_list ? TREE_LIST : TREE_MAP) ||
		!node->count)
		return;
	map->items = calloc(node->count, sizeof(*map->items));
	if (!map->items) {
		decoder->out_of_memory = true;
		return;
	}
	for (const struct tree_node *entry = node->first; entry; entry = entry->next)
		(is_list ? add_listed_pair : add_pair)(decoder, field, entry, map);
}

static void decode_json(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	json_t *value CLEANUP(json_done) = NULL;

	if (node->kind != TREE_MAP)
		role_refuse_kind(decoder, field->key, node, "a map");
	if (decoder->mistakes->count || !node->count)
		return;
	value = kube_yaml_of_node(node);
	*(char **)member = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);
	decoder->out_of_memory |= !*(char **)member;
}

void role_scalar_decode(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, void *member)
{
	static void (*const decode[])(struct role_decoder *, const struct field *,
		const struct tree_node *, void *) = {
		[FIELD_CONSTANT] = decode_choice,
		[FIELD_TEXT] = decode_text,
		[FIELD_SHA256] = decode_sha256,
		[FIELD_BOOL] = decode_bool,
		[FIELD_NUMBER] = decode_number,
		[FIELD_TIME] = decode_time,
		[FIELD_MODE] = decode_mode,
		[FIELD_CHOICE] = decode_choice,
		[FIELD_TEXTS] = decode_texts,
		[FIELD_PAIRS] = decode_pairs,
		[FIELD_JSON] = decode_json,
	};

	decode[field->type](decoder, field, node, member);
}

void role_scalar_default(
	struct role_decoder *decoder, const struct field *field, void *member)
{
	if (field->absent_text)
		*(char **)member = copy_text(decoder, field->absent_text);
	else if (field->absent)
		store(field, field->absent, member);
}
