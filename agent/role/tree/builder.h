/* SPDX-License-Identifier: MIT */
/* The state of tree_read(), and its diagnosis of syntax errors. */
#ifndef PROMENADE_ROLE_TREE_BUILDER_H
#define PROMENADE_ROLE_TREE_BUILDER_H

#include <yaml.h>

#include "role/role_tree.h"

struct builder {
	yaml_parser_t parser;
	const char *bytes;
	size_t len;
	size_t read;
	bool too_deep;
	unsigned int events;
	const struct tree_format *format;
	struct tree *tree;
	struct role_mistakes *mistakes;
	struct tree_node *open[ROLE_DEPTH_MAX]; /* the maps and lists around the event */
	size_t depth;
	struct role_place place, end; /* of the event */
	bool quoted;                  /* the last scalar was in quotes */
	char *key;                    /* read, its value is awaited */
	struct role_place key_place;
	struct tree_node *anchored; /* the newest node that has an anchor */
	unsigned int anchors;
	bool is_past_end; /* a "---" has followed the document */
};

/* Converts one of libyaml's positions. */
struct role_place builder_place_of(const yaml_mark_t *mark) MUST_USE;

/* Adds the mistake of too much nesting. Errors: E_TOO_BIG, always. */
int builder_too_deep(struct builder *builder, struct role_place place) MUST_USE;

/* Adds the mistake at which libyaml has stopped. Errors: E_ROLE, E_TOO_BIG or -ENOMEM, always. */
int builder_syntax_mistake(struct builder *builder) MUST_USE;

/* Adds the mistake of a key that is not a scalar. Errors: E_ROLE, always. */
int builder_refuse_complex_key(struct builder *builder, yaml_mark_t mark) MUST_USE;

#endif
