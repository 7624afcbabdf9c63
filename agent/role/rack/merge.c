/* SPDX-License-Identifier: MIT */
#include "role/rack/merge.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "role/role_decode.h"

#define NODES_MAX 1500000U
#define WARNINGS_MAX 32U
#define KEYS_COMPARED_MAX 32U
#define ROOT_NAMES "label uuid partuuid lv disk"

static int merge_value(struct merge *merge, struct tree_node *parent,
	const struct tree_node *base, const struct tree_node *over);

/* A key without any value is more likely a slip, and stays a mistake. */
static bool is_null(const struct tree_node *node)
{
	return node->kind == TREE_SCALAR && node->plain && *node->text &&
	       value_kind_of(node->text) == VALUE_NULL;
}

static bool has_value(const struct tree_node *map, const char *key)
{
	const struct tree_node *node = tree_child(map, key);

	return node && !is_null(node);
}

static int add(struct merge *merge, struct tree_node *parent,
	const struct tree_node *like, bool with_entries)
{
	struct tree_node *node = tree_add_view(merge->tree, parent, like);

	if (!node)
		return -ENOMEM;
	if (!with_entries) {
		node->first = node->last = NULL;
		node->count = 0;
	}
	if (++merge->nodes <= NODES_MAX)
		return 0;
	role_mistake_add(merge->mistakes, like->place,
		"more than %u values after the groups are merged; move what all machines share to 'defaults'",
		NODES_MAX);
	return -E_TOO_BIG;
}

/* True if the inherited key cannot stand beside the keys of over. */
static bool is_displaced(
	const struct merge *merge, const struct tree_node *over, const char *key)
{
	if (!*merge->path)
		return strcmp(key, "instances") == 0;
	if (strcmp(merge->path, ".os") == 0)
		return strcmp(key, "install") == 0 && has_value(over, "root");
	if (strcmp(merge->path, ".os.root") != 0)
		return str_has_suffix(merge->path, ".disk") ||
		       strcmp(merge->path, ".os.install.mirror") == 0;
	for (const struct tree_node *entry = over->first; entry; entry = entry->next)
		if (role_has_word(ROOT_NAMES, entry->key) && !is_null(entry))
			return strcmp(key, "partition") != 0 ||
			       strcmp(entry->key, "disk") != 0;
	return false;
}

static void warn_of_list(const struct merge *merge, const struct tree_node *over)
{
	const struct str_path start = str_path("'%s' of ", merge->path + 1);

	for (size_t i = 0; i < merge->warnings->count; i++)
		if (str_has_prefix(merge->warnings->items[i], start.text) ||
			i == WARNINGS_MAX)
			return;
	strlist_printf(merge->warnings,
		"%s%s (line %u) replaces the list that it inherits from 'defaults' or a group; to append to that list, write '%s+:'",
		start.text, merge->machine, over->key_place.line, over->key);
}

static bool has_same_path(const struct tree_node *list, const struct tree_node *item)
{
	const struct tree_node *path = tree_child(item, "path");

	for (item = list->first; path && path->text && item; item = item->next) {
		const struct tree_node *other = tree_child(item, "path");

		if (other && other->text && strcmp(other->text, path->text) == 0)
			return true;
	}
	return false;
}

static bool has_site_os(const struct merge *merge)
{
	const struct tree_node *serve = tree_child(merge->tree->root, "serve"),
			       *node_os = tree_child(serve, "nodeOS");

	return has_value(serve, "image") ||
	       (node_os && strcasecmp(node_os->text, "true") == 0);
}

/* A null that does not remove what it was meant to remove. */
static void check_null(const struct merge *merge, const struct tree_node *base,
	const struct tree_node *over, const struct tree_node *entry)
{
	if (role_has_word(".os .os.install", merge->path) &&
		tree_child(base, entry->key) && !has_value(over, "root") &&
		!has_value(base, "root") && has_site_os(merge))
		role_mistake_add(merge->mistakes, entry->key_place,
			"'%s: null': %s would still get the site's OS; to keep its own, name that in 'os.root'",
			entry->key, merge->machine);
	if (tree_child(base, entry->key) || base->count > KEYS_COMPARED_MAX)
		return;
	for (const struct tree_node *near = base->first;
		near && near->key && merge->warnings->count < WARNINGS_MAX;
		near = near->next) {
		struct str_path text;

		if (role_word_distance(entry->key, near->key) > 1 ||
			tree_child(over, near->key))
			continue;
		text = str_path(
			"'%s: null' in line %u removes nothing; did you mean '%s'?",
			role_show(entry->key).text, entry->key_place.line,
			role_show(near->key).text);
		if (!strlist_has(merge->warnings, text.text))
			strlist_add(merge->warnings, text.text);
	}
}

/* Handles "KEY+" in a map that already has its other entries. */
static int append_list(
	struct merge *merge, struct tree_node *map, const struct tree_node *over)
{
	char *key = tree_keep_text(merge->tree, over->key, strlen(over->key) - 1);
	const struct tree_node *base;

	if (!key)
		return -ENOMEM;
	if (over->kind != TREE_LIST) {
		role_mistake_add(merge->mistakes, over->place,
			"'%s': must be a list, because '+' appends to a list",
			role_show(over->key).text);
		return 0;
	}
	base = tree_detach(map, key);
	TRY(add(merge, map, over, false));
	map->last->key = key;
	if (base && base->kind !=
			    TREE_LIST) { /* one URL or one archive may stand for a list */
		TRY(add(merge, map->last, base, true));
		map->last->last->key = NULL;
	} else if (base) {
		for (const struct tree_node *item = base->first; item; item = item->next)
			if (!has_same_path(over, item))
				TRY(add(merge, map->last, item, true));
	}
	for (const struct tree_node *item = over->first; item; item = item->next)
		TRY(merge_value(merge, map->last, NULL, item));
	return 0;
}

static int merge_map(struct merge *merge, struct tree_node *map,
	const struct tree_node *base, const struct tree_node *over)
{
	const size_t len = strlen(merge->path);

	for (const struct tree_node *entry = base ? base->first : NULL;
		entry && entry->key; entry = entry->next)
		if (!tree_child(over, entry->key) &&
			!is_displaced(merge, over, entry->key))
			TRY(add(merge, map, entry, true));
	for (const struct tree_node *entry = over->first; entry; entry = entry->next) {
		(void)snprintf(
			merge->path + len, sizeof(merge->path) - len, ".%s", entry->key);
		if (is_null(entry) && base)
			check_null(merge, base, over, entry);
		if (!is_null(entry) && !str_has_suffix(entry->key, "+"))
			TRY(merge_value(merge, map, tree_child(base, entry->key), entry));
	}
	merge->path[len] = '\0';
	for (const struct tree_node *entry = over->first; entry; entry = entry->next)
		if (str_has_suffix(entry->key, "+"))
			TRY(append_list(merge, map, entry));
	return 0;
}

/* Appends the result to parent. base is an earlier result, or NULL. */
static int merge_value(struct merge *merge, struct tree_node *parent,
	const struct tree_node *base, const struct tree_node *over)
{
	/* Helm gives null a meaning of its own. */
	if (over->key && strcmp(over->key, "values") == 0 &&
		(str_has_prefix(merge->path, ".manifests.") ||
			str_has_prefix(merge->path, ".addons.")))
		return add(merge, parent, over, true);
	TRY(add(merge, parent, over, false));
	if (over->kind == TREE_MAP)
		return merge_map(merge, parent->last, base, over);
	if (over->count && base && base->count)
		warn_of_list(merge, over);
	for (const struct tree_node *item = over->first; item; item = item->next)
		TRY(merge_value(merge, parent->last, NULL, item));
	return 0;
}

/* Less than its size as YAML. */
static size_t count_bytes(const struct tree_node *node)
{
	size_t bytes = 2 + (node->text ? strlen(node->text) : 0) +
		       (node->key ? strlen(node->key) : 0);

	for (const struct tree_node *entry = node->first; entry; entry = entry->next)
		bytes += count_bytes(entry);
	return bytes;
}

/* Replaces the entries of machine, the copy of own, by the merged ones. */
static int merge_machine(struct merge *merge, const struct tree_node *groups,
	struct tree_node *machine, const struct tree_node *own)
{
	const struct tree_node *base = tree_child(merge->tree->root, "defaults"),
			       *names = tree_child(machine, "groups");
	struct tree_node layers = {.kind = TREE_LIST};

	merge->machine = tree_child(machine, "name")->text;
	for (const struct tree_node *name = names ? names->first : NULL; name;
		name = name->next) {
		if (!has_value(groups, name->text)) {
			role_mistake_add(merge->mistakes, name->place,
				"there is no group '%s'; define it below the top-level key 'groups'",
				name->text);
			continue;
		}
		TRY(merge_value(merge, &layers, base, tree_child(groups, name->text)));
		base = layers.last;
	}
	machine->first = machine->last = NULL;
	machine->count = 0;
	TRY(merge_map(merge, machine, base, own));
	if (count_bytes(machine) <= ROLE_BYTES_MAX)
		return 0;
	role_mistake_add(merge->mistakes, machine->place,
		"this machine's settings have more than %u bytes; use 'artifacts' for large files",
		ROLE_BYTES_MAX);
	return -E_TOO_BIG;
}

/* A group with instances also stands for machines that have nothing but that group. */
static int merge_groups(struct merge *merge, const struct tree_node *source)
{
	const struct tree_node *groups = tree_child(merge->tree->root, "groups");

	for (struct tree_node *group = groups ? groups->first : NULL; group;
		group = group->next) {
		if (!tree_child(group, "instances"))
			continue;
		merge->machine = group->key;
		group->first = group->last = NULL;
		group->count = 0;
		TRY(merge_map(merge, group, tree_child(merge->tree->root, "defaults"),
			tree_child(source, group->key)));
	}
	return 0;
}

int merge_document(struct merge *merge, const struct tree_node *source, bool inherit)
{
	struct tree_node top = {.kind = TREE_LIST};
	struct tree_node *machine;

	TRY(merge_value(merge, &top, NULL, source));
	merge->tree->root = top.first;
	if (!inherit)
		return 0;
	machine = tree_child(top.first, "machines")->first;
	for (const struct tree_node *own = tree_child(source, "machines")->first; own;
		own = own->next, machine = machine->next)
		TRY(merge_machine(merge, tree_child(source, "groups"), machine, own));
	return merge_groups(merge, tree_child(source, "groups"));
}
