/* SPDX-License-Identifier: MIT */
/* Looks up, links and frees the nodes of a tree. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "role/role_tree.h"

const struct tree_node *tree_child(const struct tree_node *map, const char *key)
{
	if (!map || map->kind != TREE_MAP)
		return NULL;
	for (const struct tree_node *node = map->first; node; node = node->next)
		if (strcmp(node->key, key) == 0)
			return node;
	return NULL;
}

void tree_append(struct tree_node *parent, struct tree_node *node)
{
	node->next = NULL;
	*(parent->last ? &parent->last->next : &parent->first) = node;
	parent->last = node;
	parent->count++;
}

struct tree_node *tree_detach(struct tree_node *map, const char *key)
{
	struct tree_node *node = map->kind == TREE_MAP ? map->first : NULL,
			 *before = NULL;

	for (; node && strcmp(node->key, key) != 0; node = node->next)
		before = node;
	if (!node)
		return NULL;
	*(before ? &before->next : &map->first) = node->next;
	if (map->last == node)
		map->last = before;
	map->count--;
	return node;
}

struct tree_node *tree_add_view(
	struct tree *tree, struct tree_node *parent, const struct tree_node *like)
{
	struct tree_node *node = malloc(sizeof(*node));

	if (!node)
		return NULL;
	*node = *like;
	node->is_view = true;
	node->next = NULL;
	node->older = tree->newest;
	tree->newest = node;
	if (parent)
		tree_append(parent, node);
	return node;
}

char *tree_keep_text(struct tree *tree, const char *text, size_t len)
{
	struct tree_node *owner =
		tree_add_view(tree, NULL, &(struct tree_node){.text = NULL});

	if (!owner)
		return NULL;
	owner->is_view = false;
	owner->text = strndup(text, len);
	return owner->text;
}

int tree_set_text(struct tree *tree, struct tree_node *node, const char *text)
{
	char *copy =
		node->is_view ? tree_keep_text(tree, text, strlen(text)) : strdup(text);

	if (!copy)
		return -ENOMEM;
	if (!node->is_view)
		free(node->text);
	node->text = copy;
	return 0;
}

void tree_done(struct tree *tree)
{
	struct tree_node *node = tree->newest;

	while (node) {
		struct tree_node *older = node->older;

		if (!node->is_view) {
			free(node->text);
			free(node->key);
			free(node->anchor);
		}
		free(node);
		node = older;
	}
	*tree = (struct tree){NULL, NULL};
}
