/* SPDX-License-Identifier: MIT */
/*
 * Bytes of YAML -> a tree of nodes with line and column, of the strict subset that roles
 * and what else the agent reads are in: one document, maps with scalar keys, lists and
 * scalars; no anchors, aliases, tags or directives. Values stay text: nothing is resolved
 * here. A cluster file may have anchors, aliases and merge keys.
 */
#ifndef PROMENADE_ROLE_ROLE_TREE_H
#define PROMENADE_ROLE_ROLE_TREE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "role/role.h"
#include "role/role_mistake.h"

#define TREE_EVENTS_MAX 20000U /* node.md#yaml */
#define TREE_ENTRIES_MAX 1024U /* of one map or list: bounds the search for duplicates */
#define TREE_KEY_MAX 255U
#define TREE_ANCHORS_MAX 1024U
/* Of a cluster file, after its aliases are expanded. */
#define CLUSTER_EVENTS_MAX 500000U
#define CLUSTER_MACHINES_MAX 5000U /* the most nodes that Kubernetes supports */
#define CLUSTER_BYTES_MAX (4U << 20)

/* TREE_REFUSED: already a mistake (alias, control character); decoding passes it by. */
enum tree_kind { TREE_SCALAR, TREE_MAP, TREE_LIST, TREE_REFUSED };

struct tree_node {
	enum tree_kind kind;
	bool plain;   /* a scalar without quotes or block indicator */
	bool is_flow; /* a list or map in brackets */
	bool is_view; /* its texts belong to other nodes */
	struct role_place place;
	struct role_place
		end; /* of a list or map: of its last entry if is_flow, otherwise where the next thing begins */
	char *text;  /* scalar; valid UTF-8 without NUL */
	char *key;   /* of an entry of a map, else NULL */
	struct role_place key_place;
	char *anchor; /* or NULL */
	struct tree_node *older_anchor;
	struct tree_node *first, *last; /* entries of a map or list, in document order */
	struct tree_node *next;         /* the entry after this one */
	size_t count;
	struct tree_node *older; /* chain of all nodes, for tree_done() */
};

struct tree {
	struct tree_node *root; /* never NULL after success */
	struct tree_node *newest;
};

/* What the bytes are meant to be, for messages. */
struct tree_format {
	const char *noun;        /* "a role" */
	const char *api_version; /* that it begins with; NULL: nothing in particular */
	bool foreign; /* of another program: an alias is a copy; tags and directives pass */
	bool is_cluster;
};

/* Reads len bytes. 0: *ret is the whole document (caller tree_done()s, also on failure),
 * and mistakes may have been added, duplicate keys for one (the first stays in the tree).
 * Linear in len, without recursion. Errors: E_ROLE, E_TOO_BIG, each with its mistake
 * added; -ENOMEM. */
int tree_read(const char *bytes, size_t len, const struct tree_format *format,
	struct tree *ret, struct role_mistakes *mistakes) MUST_USE;

/* The entry of a map with this key, else NULL; takes NULL and other kinds. */
const struct tree_node *tree_child(const struct tree_node *map, const char *key) MUST_USE;

/* Frees all nodes; takes an empty one. */
void tree_done(struct tree *tree);

/* Makes node, which is in no list or map, the last entry of parent. */
void tree_append(struct tree_node *parent, struct tree_node *node);

/* Unlinks the entry with this key and returns it, or NULL. The tree still owns it. */
struct tree_node *tree_detach(struct tree_node *map, const char *key);

/* A new node that shares the texts and entries of like. parent may be NULL. Returns NULL without memory. */
struct tree_node *tree_add_view(struct tree *tree, struct tree_node *parent,
	const struct tree_node *like) MUST_USE;

/* A copy of a text, for views, that lives as long as the tree. Returns NULL without memory. */
char *tree_keep_text(struct tree *tree, const char *text, size_t len) MUST_USE;

/* Replaces the text of a scalar of which no view exists. Errors: -ENOMEM. */
int tree_set_text(struct tree *tree, struct tree_node *node, const char *text) MUST_USE;

#endif
