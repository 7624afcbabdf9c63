/* SPDX-License-Identifier: MIT */
#include "role/role_decode.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "role/role_scalar.h"
#include "role/role_slip.h"

static void decode_section(struct role_decoder *decoder,
	const struct field_section *section, const struct tree_node *map, char *base);

static void *at(char *base, const struct field *field)
{
	return base + field->offset;
}

static void check_name(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *item)
{
	const char *wanted = item->key ? field->check_key(item->key) : NULL;

	if (wanted)
		role_mistake_add(decoder->mistakes, item->key_place,
			"'%s' in '%s': must be %s", role_show(item->key).text, field->key,
			wanted);
}

static void decode_items(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, char *base)
{
	bool alone = field->alone && node->kind == TREE_MAP;
	const struct tree_node *item = alone ? node : node->first;
	size_t size = field->section->item_size, count = alone ? 1 : node->count;
	char *items;

	if ((!alone && !role_is_bounded(decoder, field, node,
			       field->check_key ? TREE_MAP : TREE_LIST)) ||
		!count)
		return;
	items = calloc(count, size);
	if (!items) {
		decoder->out_of_memory = true;
		return;
	}
	/* Not through a void **: the pointer in the struct has a type of its own. */
	memcpy(at(base, field), &items, sizeof(items));
	memcpy((char *)at(base, field) + sizeof(items), &count, sizeof(count));
	for (; count; count--, item = item->next) {
		if (field->check_key)
			check_name(decoder, field, item);
		if (item->kind == TREE_MAP)
			decode_section(decoder, field->section, item, items);
		else
			role_refuse_kind(decoder,
				field->check_key ? item->key : field->key, item,
				field->check_key ? "a map" : "a list of maps");
		items += size;
	}
}

/* Items by their names, or in a list, of which nothing is kept. */
static void check_items(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, char *base)
{
	if (!role_is_bounded(
		    decoder, field, node, field->check_key ? TREE_MAP : TREE_LIST))
		return;
	for (const struct tree_node *item = node->first; item; item = item->next) {
		check_name(decoder, field, item);
		if (item->key &&
			role_has_word("ethernets bonds bridges vlans", item->key)) {
			decoder->mistakes->has_unknown = true;
			role_mistake_add(decoder->mistakes, item->key_place,
				"'%s' is indented too far; align it with '%s'", item->key,
				field->key);
		} else if (item->kind == TREE_MAP)
			decode_section(decoder, field->section, item, base);
		else
			role_refuse_kind(decoder, item->key ? item->key : field->key,
				item,
				item->key ? "a map; write {} for none"
					  : "a list of maps");
	}
}

static void check_scalar(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node)
{
	struct field copy[] = {*field, {.key = NULL}};
	const struct field_section alone = {.fields = copy};
	uint64_t value[16] = {0}; /* room for what any of them becomes */

	copy[0].unkept = false;
	copy[0].takes_words = true; /* as netplan */
	role_scalar_decode(decoder, copy, node, value);
	fields_free(&alone, value);
}

static void list_keys(const struct field_section *section, char *list, size_t size)
{
	list[0] = '\0';
	for (const struct field *field = section->fields; field->key; field++)
		role_list_add(list, size, field->key);
	if (strlen(list) + 3 < size)
		return;
	list[size - 6] = '\0';
	(void)str_copy(strrchr(list, ','), 6, ", ...");
}

static void decode_map(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, char *base)
{
	if (node->kind != TREE_MAP) {
		char wanted[200], keys[160];

		list_keys(field->section, keys, sizeof(keys));
		(void)snprintf(wanted, sizeof(wanted), "a map with keys of: %s", keys);
		role_refuse_kind(decoder, field->key, node, wanted);
		node = NULL;
	}
	decode_section(decoder, field->section, node, at(base, field));
}

/* Appends a key to a path as the manual writes it, such as "machines[].os". */
static void extend_path(char path[ROLE_PATH_SIZE], const struct field *field)
{
	const size_t len = strlen(path);

	(void)snprintf(path + len, ROLE_PATH_SIZE - len, "%s%s%s", len ? "." : "",
		field->key,
		field->type != FIELD_ITEMS ? ""
		: field->check_key         ? ".NAME"
					   : "[]");
}

static void decode_field(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *node, char *base)
{
	const size_t path_len = strlen(decoder->path);
	bool partial = decoder->partial;

	extend_path(decoder->path, field);

	decoder->partial = partial || field->partial;
	if (field->type == FIELD_SECTION)
		decode_map(decoder, field, node, base);
	else if (field->type == FIELD_ITEMS && field->unkept)
		check_items(decoder, field, node, base);
	else if (field->type == FIELD_ITEMS)
		decode_items(decoder, field, node, base);
	else if (field->unkept)
		check_scalar(decoder, field, node);
	else
		role_scalar_decode(decoder, field, node, at(base, field));
	decoder->partial = partial;
	decoder->path[path_len] = '\0';
}

static const struct field *find_field(
	const struct field_section *section, const char *key)
{
	for (const struct field *field = section->fields; field->key; field++)
		if (strcmp(field->key, key) == 0)
			return field;
	return NULL;
}

/* False if the value shows that this is another key of the same name, as in kubelet's "config: {maxPods: 250}". */
static bool could_hold(const struct field *field, const struct tree_node *entry)
{
	if (field->type == FIELD_TEXT && entry->kind == TREE_SCALAR && *entry->text)
		return field->check != value_url_https || strstr(entry->text, "://");
	if (field->type != FIELD_SECTION)
		return true;
	if (entry->kind == TREE_SCALAR)
		return !*entry->text || (str_has_prefix(entry->text, "/dev/") &&
						find_field(field->section, "pick"));
	return !entry->first ||
	       (entry->first->key && find_field(field->section, entry->first->key));
}

/* The search for the map in which a misplaced key belongs. */
struct home {
	const struct tree_node *entry;
	const char *key, *from; /* the path at which it was found */
	char path[ROLE_PATH_SIZE], best[ROLE_PATH_SIZE];
	size_t distance;
};

/* Steps up the tree count more than steps down. */
static size_t distance_between(const char *from, const char *to)
{
	size_t len, distance = 0;

	while ((len = strcspn(from, ".")) && len == strcspn(to, ".") &&
		strncmp(from, to, len) == 0) {
		from += len + (from[len] != 0);
		to += len + (to[len] != 0);
	}
	for (; from && *from; from = strchr(from + 1, '.'))
		distance += ROLE_DEPTH_MAX;
	for (; to && *to; to = strchr(to + 1, '.'))
		distance++;
	return distance;
}

static void find_home(const struct field_section *section, struct home *home)
{
	const size_t len = strlen(home->path),
		     distance = distance_between(home->from, home->path);
	const struct field *own = len ? find_field(section, home->key) : NULL;

	if (own && distance < home->distance && could_hold(own, home->entry)) {
		home->distance = distance;
		memcpy(home->best, home->path, sizeof(home->best));
	}
	for (const struct field *field = section->fields; field->key; field++) {
		if (!field->section || field->unkept)
			continue;
		extend_path(home->path, field);
		find_home(field->section, home);
		home->path[len] = '\0';
	}
}

static const char *nearest_key(const struct field_section *section, const char *key)
{
	unsigned int best = 3;
	const char *nearest = NULL;

	if (role_has_word("nodes hosts", key) && find_field(section, "machines"))
		return "machines";
	/* The kernel and ifupdown call them so. */
	if (role_has_word("slaves bond-slaves", key) && find_field(section, "interfaces"))
		return "interfaces";
	if (strcmp(key, "miimon") == 0 && find_field(section, "mii-monitor-interval"))
		return "mii-monitor-interval";
	for (const struct field *field = section->fields; field->key; field++) {
		unsigned int distance = role_word_distance(key, field->key);

		/* Two slips at most, and not half of a short word. */
		if (distance < best && distance * 2 < strlen(field->key)) {
			best = distance;
			nearest = field->key;
		}
	}
	return nearest;
}

bool role_has_word(const char *words, const char *word)
{
	for (size_t len; words && *words; words += len + (words[len] == ' ')) {
		len = strcspn(words, " ");
		if (strncmp(words, word, len) == 0 && !word[len])
			return true;
	}
	return false;
}

static void refuse_key(struct role_decoder *decoder, const struct field_section *section,
	const struct tree_node *entry, char *base)
{
	const char *nearest = nearest_key(section, entry->key);

	const bool is_of_top = find_field(decoder->top, entry->key);
	const char *dot = strrchr(entry->key, '.');
	struct home home = {
		entry, dot ? dot + 1 : entry->key, decoder->path, .distance = SIZE_MAX};
	struct role_shown shown = role_show(entry->key);
	char keys[160];

	if (role_has_word(section->others, entry->key)) {
		if (!strstr(base + section->ignored, shown.text))
			role_list_add(base + section->ignored, 240, shown.text);
		return;
	}
	if (decoder->unknown) {
		role_list_add(decoder->unknown->keys, sizeof(decoder->unknown->keys),
			shown.text);
		decoder->unknown->seems_mistyped |= nearest || strpbrk(entry->key, ":.<");
		return;
	}
	decoder->mistakes->has_unknown = true;
	if (decoder->mistakes->count < ROLE_MISTAKES_MAX)
		find_home(decoder->top, &home);
	if (strchr(entry->key, ':')) { /* in { } YAML takes "a:b" as a key */
		struct role_slip slip = role_slip_of_colon(entry->key);

		role_mistake_add(decoder->mistakes,
			role_place_at(entry->key_place, entry->key, slip.offset), "%s",
			slip.advice);
	} else if (strcmp(entry->key, "<<") == 0) {
		role_mistake_add(decoder->mistakes, entry->key_place,
			"merge key '<<': %s has none; write the keys out", decoder->noun);
	} else if (home.distance == 1 && !dot &&
		   !section->ignored) { /* likelier than a slip of the pen */
		role_mistake_add(decoder->mistakes, entry->key_place,
			"unknown key '%s' here; it belongs in '%s'%s", shown.text,
			home.best, is_of_top ? ", or to the top level" : "");
	} else if (nearest) {
		role_mistake_add(decoder->mistakes, entry->key_place,
			"unknown key '%s'; did you mean '%s'?", shown.text, nearest);
	} else if (dot && *home.best) { /* as in messages */
		role_mistake_add(decoder->mistakes, entry->key_place,
			"unknown key '%s'; write each part of it as a key of its own, indented below the one before",
			shown.text);
	} else if (is_of_top) {
		role_mistake_add(decoder->mistakes, entry->key_place,
			"unknown key '%s' here; it belongs to the top level", shown.text);
	} else if (*home.best &&
		   (!section->ignored || str_has_suffix(home.best, "network"))) {
		role_mistake_add(decoder->mistakes, entry->key_place,
			"unknown key '%s' here; it belongs in '%s'", shown.text,
			home.best);
	} else {
		list_keys(section, keys, sizeof(keys));
		if (section->others && strlen(keys) == sizeof(keys) - 1) /* cut */
			(void)snprintf(keys, sizeof(keys),
				"netplan's keys, see promenade-role(5)");
		role_mistake_add(decoder->mistakes, entry->key_place,
			"unknown key '%s'; known here: %s", shown.text, keys);
	}
}

static void refuse_missing(struct role_decoder *decoder, const struct field *field,
	const struct tree_node *map)
{
	if (map->key)
		role_mistake_add(decoder->mistakes, map->key_place,
			"'%s': '%s' is missing", role_show(map->key).text, field->key);
	else
		role_mistake_add(
			decoder->mistakes, map->place, "'%s' is missing", field->key);
}

/* map is NULL when the section is absent: defaults only. */
static void decode_section(struct role_decoder *decoder,
	const struct field_section *section, const struct tree_node *map, char *base)
{
	const struct tree_node *first = map ? map->first : NULL;

	/* These are first, because they may be what seems to be missing below. */
	for (const struct tree_node *entry = first; entry; entry = entry->next)
		if (!find_field(section, entry->key))
			refuse_key(decoder, section, entry, base);
	for (const struct tree_node *entry = first; entry; entry = entry->next)
		if (find_field(section, entry->key))
			decode_field(
				decoder, find_field(section, entry->key), entry, base);
	for (const struct field *field = section->fields; field->key; field++) {
		if (tree_child(map, field->key))
			continue;
		if (map && field->required && !decoder->partial &&
			!decoder->mistakes->has_unknown)
			refuse_missing(decoder, field, map);
		if (field->type == FIELD_SECTION)
			decode_section(decoder, field->section, NULL, at(base, field));
		else
			role_scalar_default(decoder, field, at(base, field));
	}
	if (map && section->has_present)
		*(bool *)base = true;
	if (map && section->not_empty && !map->count && !decoder->partial) {
		char keys[64];

		list_keys(section, keys, sizeof(keys));
		role_mistake_add(decoder->mistakes, map->place,
			"'%s': must have at least one of: %s", map->key, keys);
	}
}

int fields_decode(const struct field_section *top, const char *noun,
	const struct tree_node *root, void *ret, struct role_unknown *unknown,
	struct role_mistakes *mistakes)
{
	struct role_decoder decoder = {
		.mistakes = mistakes, .top = top, .noun = noun, .unknown = unknown};

	mistakes->has_unknown = false;
	if (root->kind != TREE_MAP) {
		role_mistake_add(mistakes, root->place,
			"%s is a map; it begins with 'apiVersion: promenade/v1'", noun);
		return 0;
	}
	decode_section(&decoder, top, root, ret);
	return decoder.out_of_memory ? -ENOMEM : 0;
}

static void free_pairs(struct role_map *map)
{
	for (size_t i = 0; i < map->count; i++) {
		free(map->items[i].key);
		free(map->items[i].value);
	}
	free(map->items);
}

static void free_items(const struct field *field, char *base)
{
	char *items;
	size_t count;

	memcpy(&items, at(base, field), sizeof(items));
	memcpy(&count, (char *)at(base, field) + sizeof(items), sizeof(count));
	for (size_t i = 0; items && i < count; i++)
		fields_free(field->section, items + i * field->section->item_size);
	free(items);
}

void fields_free(const struct field_section *section, void *decoded)
{
	for (const struct field *field = section->fields; field->key; field++) {
		void *member = at(decoded, field);

		if (field->unkept)
			continue;
		if (field->type == FIELD_TEXT || field->type == FIELD_JSON)
			free(*(char **)member);
		else if (field->type == FIELD_TEXTS)
			strlist_done(member);
		else if (field->type == FIELD_PAIRS)
			free_pairs(member);
		else if (field->type == FIELD_SECTION)
			fields_free(field->section, member);
		else if (field->type == FIELD_ITEMS)
			free_items(field, decoded);
	}
}
