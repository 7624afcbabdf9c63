/* SPDX-License-Identifier: MIT */
/*
 * For each token libyaml 0.2.5 looks at every open flow collection, and it has no limit
 * of depth: 128 KiB of '[' take it 16 s. Depth and number of the events are bounded here,
 * but its scanner runs up to 1024 characters ahead of them to find out whether a bracket
 * begins a key. So the read handler hands out 64 bytes at a time, and stops when the
 * scanner is too deep.
 */
#include "role/role_tree.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "base/str.h"
#include "role/role_slip.h"
#include "role/tree/builder.h"
#include "role/tree/text.h"

#define READ_AHEAD 64U

static const struct role_place start = {1, 1};

static int hand_out(void *context, unsigned char *buffer, size_t size, size_t *ret_size)
{
	struct builder *builder = context;
	const yaml_parser_t *parser = &builder->parser;
	size_t count = builder->len - builder->read;

	if (parser->flow_level > (int)ROLE_DEPTH_MAX ||
		parser->indents.top - parser->indents.start > (ptrdiff_t)ROLE_DEPTH_MAX) {
		builder->too_deep = true;
		return 0;
	}
	if (count > READ_AHEAD)
		count = READ_AHEAD;
	if (count > size)
		count = size;
	if (count)
		memcpy(buffer, builder->bytes + builder->read, count);
	builder->read += count;
	*ret_size = count;
	return 1;
}

/* Code point of the first control character in valid UTF-8 text, -1 when there is none.
 * Tabs and newlines pass: checked_text() refuses them where a key does not take them. */
static int control_in(const yaml_char_t *text, size_t len)
{
	for (size_t i = 0; i < len; i++) {
		if ((text[i] < 0x20 && text[i] != '\t' && text[i] != '\n') ||
			text[i] == 0x7f)
			return text[i];
		/* U+0080 to U+009F are C2 80 to C2 9F */
		if (text[i] == 0xc2 && text[i + 1] < 0xa0)
			return text[i + 1];
	}
	return -1;
}

static bool refuse_control(struct builder *builder, const yaml_event_t *event)
{
	int code = control_in(event->data.scalar.value, event->data.scalar.length);

	if (code < 0)
		return false;
	role_mistake_add(builder->mistakes, builder->place,
		"holds the control character U+%04X; %s is plain text",
		(unsigned int)code, builder->format->noun);
	return true;
}

/* Reading goes on behind an anchor or a tag, so that all mistakes are told at once. */
static void refuse_marks(
	struct builder *builder, const yaml_char_t *anchor, const yaml_char_t *tag)
{
	if (builder->format->foreign)
		return;
	if (anchor && !builder->format->is_cluster)
		role_mistake_add(builder->mistakes, builder->place,
			"anchor '&%s': %s has no anchors; write the value where it is used",
			role_show((const char *)anchor).text, builder->format->noun);
	if (tag)
		role_mistake_add(builder->mistakes, builder->place,
			"tag '%s': %s has no tags; its keys give each value its type",
			role_show((const char *)tag).text, builder->format->noun);
}

static unsigned int entry_limit(const struct tree_node *node)
{
	return node->kind == TREE_LIST && node->key && strcmp(node->key, "machines") == 0
		       ? CLUSTER_MACHINES_MAX
		       : TREE_ENTRIES_MAX;
}

/* Adds the node to the map or list that is open. One whose key is there already stays
 * outside the tree. */
static int attach(struct builder *builder, struct tree_node *node)
{
	struct tree_node *parent =
		builder->depth ? builder->open[builder->depth - 1] : NULL;
	const struct tree_node *first;

	if (!parent) {
		builder->tree->root = node;
		return 0;
	}
	if (parent->count >= entry_limit(parent)) {
		role_mistake_add(builder->mistakes, node->place,
			"more than %u %s that begins in line %u", entry_limit(parent),
			entry_limit(parent) == CLUSTER_MACHINES_MAX
				? "machines, which is the limit, in the list"
				: "entries in the one",
			parent->place.line);
		return -E_TOO_BIG;
	}
	first = node->key ? tree_child(parent, node->key) : NULL;
	if (first) {
		role_mistake_add(builder->mistakes, node->key_place,
			"'%s' is given twice; the first is in line %u",
			role_show(node->key).text, first->key_place.line);
		return 0;
	}
	tree_append(parent, node);
	return 0;
}

/* Makes a node and adds it to the tree. */
static int add_node(struct builder *builder, enum tree_kind kind, struct tree_node **ret)
{
	struct tree_node *node = calloc(1, sizeof(*node));

	if (!node)
		return -ENOMEM;
	node->kind = kind;
	node->place = builder->place;
	node->key = builder->key;
	node->key_place = builder->key_place;
	builder->key = NULL;
	node->older = builder->tree->newest;
	builder->tree->newest = node;
	*ret = node;
	return attach(builder, node);
}

static bool has_anchors(const struct builder *builder)
{
	return builder->format->foreign || builder->format->is_cluster;
}

static int keep_anchor(
	struct builder *builder, const yaml_char_t *anchor, struct tree_node *node)
{
	if (!anchor || !has_anchors(builder))
		return 0;
	if (++builder->anchors > TREE_ANCHORS_MAX) {
		role_mistake_add(builder->mistakes, builder->place,
			"more than %u anchors", TREE_ANCHORS_MAX);
		return -E_TOO_BIG;
	}
	node->older_anchor = builder->anchored;
	builder->anchored = node;
	node->anchor = strdup((const char *)anchor);
	return node->anchor ? 0 : -ENOMEM;
}

static int count_events(struct builder *builder, size_t count)
{
	const unsigned int max =
		builder->format->is_cluster ? CLUSTER_EVENTS_MAX : TREE_EVENTS_MAX;

	builder->events += (unsigned int)count;
	if (builder->events <= max)
		return 0;
	role_mistake_add(builder->mistakes, builder->place,
		"more than %u values and brackets so far%s", max,
		builder->anchors ? ", with each alias expanded" : "");
	return -E_TOO_BIG;
}

static bool awaits_key(const struct builder *builder)
{
	return builder->depth && builder->open[builder->depth - 1]->kind == TREE_MAP &&
	       !builder->key;
}

static int take_key(struct builder *builder, const yaml_event_t *event)
{
	const char *text = (const char *)event->data.scalar.value;
	struct role_slip slip = {.advice = NULL};

	if (event->data.scalar.length > TREE_KEY_MAX) {
		role_mistake_add(builder->mistakes, builder->place,
			"a key of more than %u bytes", TREE_KEY_MAX);
		return -E_TOO_BIG;
	}
	if (builder->format->api_version && strcmp(text, "$schema") != 0)
		slip = role_slip_in_value(text, ROLE_SLIP_ANYWHERE);
	if (builder->format->api_version && !slip.advice && strpbrk(text, "[{"))
		slip = role_slip_of_colon(text);
	if (slip.advice) {
		role_mistake_add(builder->mistakes,
			role_place_at(builder->place, text, slip.offset), "%s",
			slip.advice);
		return -E_ROLE;
	}
	/* The key is kept up to a NUL then, but the document is refused anyway. */
	(void)refuse_control(builder, event);
	builder->key = strdup(text);
	builder->key_place = builder->place;
	return builder->key ? 0 : -ENOMEM;
}

static int take_scalar(struct builder *builder, const yaml_event_t *event)
{
	struct tree_node *node;

	refuse_marks(builder, event->data.scalar.anchor, event->data.scalar.tag);
	if (awaits_key(builder))
		return take_key(builder, event);
	TRY(add_node(builder, TREE_SCALAR, &node));
	TRY(keep_anchor(builder, event->data.scalar.anchor, node));
	if (refuse_control(builder, event)) {
		node->kind = TREE_REFUSED;
		return 0;
	}
	/* For netplan all values are texts: a password 00123456 is no number. */
	node->plain = event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
		      !(builder->format->foreign && event->data.scalar.length > 1 &&
			      event->data.scalar.value[0] == '0');
	builder->quoted = event->data.scalar.style == YAML_SINGLE_QUOTED_SCALAR_STYLE ||
			  event->data.scalar.style == YAML_DOUBLE_QUOTED_SCALAR_STYLE;
	node->text = strdup((const char *)event->data.scalar.value);
	return node->text ? 0 : -ENOMEM;
}

static int take_start(struct builder *builder, const yaml_event_t *event)
{
	bool map = event->type == YAML_MAPPING_START_EVENT;
	struct tree_node *node;

	if (map)
		refuse_marks(builder, event->data.mapping_start.anchor,
			event->data.mapping_start.tag);
	else
		refuse_marks(builder, event->data.sequence_start.anchor,
			event->data.sequence_start.tag);
	if (awaits_key(builder))
		return builder_refuse_complex_key(builder, event->start_mark);
	if (builder->depth == ROLE_DEPTH_MAX)
		return builder_too_deep(builder, builder->place);
	TRY(add_node(builder, map ? TREE_MAP : TREE_LIST, &node));
	node->is_flow =
		map ? event->data.mapping_start.style == YAML_FLOW_MAPPING_STYLE
		    : event->data.sequence_start.style == YAML_FLOW_SEQUENCE_STYLE;
	builder->open[builder->depth++] = node;
	return keep_anchor(builder,
		map ? event->data.mapping_start.anchor
		    : event->data.sequence_start.anchor,
		node);
}

/* A copy counts like what is written out, a long text like many values. So the limits of depth
 * and events also end aliases of aliases, and one inside its own anchor. */
static int add_copy(struct builder *builder, const struct tree_node *from)
{
	struct tree_node *node;

	TRY(count_events(builder, 1 + (from->text ? strlen(from->text) / 64 : 0)));
	TRY(add_node(builder, from->kind, &node));
	node->plain = from->plain;
	if (from->text) {
		node->text = strdup(from->text);
		return node->text ? 0 : -ENOMEM;
	}
	if (builder->depth == ROLE_DEPTH_MAX)
		return builder_too_deep(builder, builder->place);
	builder->open[builder->depth++] = node;
	for (const struct tree_node *entry = from->first; entry; entry = entry->next) {
		builder->key = entry->key ? strdup(entry->key) : NULL;
		if (entry->key && !builder->key)
			return -ENOMEM;
		TRY(add_copy(builder, entry));
	}
	builder->depth--;
	return 0;
}

static int take_alias(struct builder *builder, const yaml_event_t *event)
{
	const char *name = (const char *)event->data.alias.anchor;
	struct tree_node *node;

	if (awaits_key(builder))
		return builder_refuse_complex_key(builder, event->start_mark);
	for (node = builder->anchored; node; node = node->older_anchor)
		if (strcmp(node->anchor, name) == 0)
			return add_copy(builder, node);
	role_mistake_add(builder->mistakes, builder->place,
		"alias '*%s': %s has no %s; write the value out", role_show(name).text,
		builder->format->noun, has_anchors(builder) ? "such anchor" : "aliases");
	return add_node(builder, TREE_REFUSED, &node);
}

/* yaml.org/type/merge.html: the map's own keys win, then those of the earlier sources. */
static void resolve_merge_key(struct builder *builder, struct tree_node *map)
{
	struct tree_node *value = tree_detach(map, "<<");
	const bool is_list = value && value->kind == TREE_LIST;

	for (const struct tree_node *source = is_list ? value->first : value; source;
		source = is_list ? source->next : NULL) {
		if (source->kind != TREE_MAP || map->count > TREE_ENTRIES_MAX) {
			if (source->kind != TREE_REFUSED)
				role_mistake_add(builder->mistakes, source->place,
					"'<<': must be a map or a list of maps, with at most %u keys, as in '<<: *name'",
					TREE_ENTRIES_MAX);
			return;
		}
		for (const struct tree_node *entry = source->first; entry;
			entry = entry->next)
			if (!tree_child(map, entry->key) &&
				!tree_add_view(builder->tree, map, entry))
				role_mistake_add(
					builder->mistakes, entry->place, "out of memory");
	}
}

static void take_end(struct builder *builder, struct role_place previous_end)
{
	struct tree_node *node = builder->open[--builder->depth];

	node->end = node->is_flow ? previous_end : builder->place;
	if (builder->format->is_cluster)
		resolve_merge_key(builder, node);
}

/* A trailing "---" begins an empty document, which is harmless. Returns 1 to stop. */
static int take_trailer(struct builder *builder, const yaml_event_t *event)
{
	if (event->type == YAML_DOCUMENT_START_EVENT ||
		event->type == YAML_DOCUMENT_END_EVENT ||
		(event->type == YAML_SCALAR_EVENT && !event->data.scalar.length))
		return 0;
	if (event->type != YAML_STREAM_END_EVENT)
		role_mistake_add(builder->mistakes, builder->place,
			"a second document begins; a file holds one %s",
			strchr(builder->format->noun, ' ') + 1);
	return 1;
}

static int take_document(struct builder *builder, const yaml_event_t *event)
{
	builder->is_past_end = builder->tree->root;
	if (builder->format->foreign)
		return 0;
	if (event->data.document_start.version_directive ||
		event->data.document_start.tag_directives.start !=
			event->data.document_start.tag_directives.end)
		role_mistake_add(builder->mistakes, builder->place,
			"%s has no %%YAML or %%TAG directives; take them out",
			builder->format->noun);
	return 0;
}

/* 0 to go on, 1 at the end of the document. */
static int take_event(struct builder *builder, const yaml_event_t *event)
{
	const struct role_place previous_end = builder->end;

	if (builder->is_past_end)
		return take_trailer(builder, event);
	builder->place = builder_place_of(&event->start_mark);
	builder->end = builder_place_of(&event->end_mark);
	TRY(count_events(builder, 1));
	switch (event->type) {
	case YAML_DOCUMENT_START_EVENT:
		return take_document(builder, event);
	case YAML_SCALAR_EVENT:
		return take_scalar(builder, event);
	case YAML_ALIAS_EVENT:
		return take_alias(builder, event);
	case YAML_MAPPING_START_EVENT:
	case YAML_SEQUENCE_START_EVENT:
		return take_start(builder, event);
	case YAML_MAPPING_END_EVENT:
	case YAML_SEQUENCE_END_EVENT:
		take_end(builder, previous_end);
		return 0;
	case YAML_STREAM_END_EVENT:
		return 1;
	case YAML_NO_EVENT:
	case YAML_STREAM_START_EVENT:
	case YAML_DOCUMENT_END_EVENT:
		return 0;
	}
	return -E_BUG;
}

static void empty_mistake(struct builder *builder)
{
	const struct tree_format *format = builder->format;

	if (format->api_version)
		role_mistake_add(builder->mistakes, start,
			"the document is empty; %s begins with 'apiVersion: %s'",
			format->noun, format->api_version);
	else
		role_mistake_add(builder->mistakes, start, "the document is empty");
}

static int read_events(struct builder *builder)
{
	int rc = 0;

	while (rc == 0) {
		yaml_event_t event;

		if (!yaml_parser_parse(&builder->parser, &event))
			return builder_syntax_mistake(builder);
		rc = take_event(builder, &event);
		yaml_event_delete(&event);
	}
	if (rc < 0)
		return rc;
	if (builder->tree->root)
		return 0;
	empty_mistake(builder);
	return -E_ROLE;
}

/* Other encodings never reach libyaml, which would follow a byte order mark. */
static int check_bytes(const char *bytes, size_t len, const struct tree_format *format,
	struct role_mistakes *mistakes)
{
	const unsigned int max = format->is_cluster ? CLUSTER_BYTES_MAX : ROLE_BYTES_MAX;
	const char *nul;

	if (len > max) {
		role_mistake_add(mistakes, start, "%zu bytes; %s has at most %u", len,
			format->noun, max);
		return -E_TOO_BIG;
	}
	nul = len ? memchr(bytes, 0, len) : NULL;
	if (nul) {
		role_mistake_add(mistakes,
			role_place_at(start, bytes, (size_t)(nul - bytes)),
			"holds a NUL byte (UTF-16 or not text at all); save it as UTF-8");
		return -E_ROLE;
	}
	return 0;
}

int tree_read(const char *bytes, size_t len, const struct tree_format *format,
	struct tree *ret, struct role_mistakes *mistakes)
{
	/* A byte order mark would be a column of libyaml's. */
	size_t mark = len >= 3 && memcmp(bytes, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
	struct builder builder = {
		.bytes = bytes + mark, .len = len - mark, .format = format, .tree = ret};
	struct buf json CLEANUP(buf_done) = BUF_INIT;
	int rc;

	*ret = (struct tree){NULL, NULL};
	TRY(check_bytes(bytes, len, format, mistakes));
	TRY(text_json_to_yaml(builder.bytes, builder.len, &json));
	if (json.len)
		builder.bytes = json.bytes;
	builder.mistakes = mistakes;
	if (!yaml_parser_initialize(&builder.parser))
		return -ENOMEM;
	yaml_parser_set_encoding(&builder.parser, YAML_UTF8_ENCODING);
	yaml_parser_set_input(&builder.parser, hand_out, &builder);
	rc = read_events(&builder);
	yaml_parser_delete(&builder.parser);
	free(builder.key);
	return rc;
}
