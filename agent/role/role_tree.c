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

#define READ_AHEAD 64U

static const struct role_place start = {1, 1};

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
};

static struct role_place place_of(const yaml_mark_t *mark)
{
	return (struct role_place){
		(unsigned int)mark->line + 1, (unsigned int)mark->column + 1};
}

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

static int too_deep(struct builder *builder, struct role_place place)
{
	role_mistake_add(builder->mistakes, place,
		"nested deeper than %u levels; is a bracket or a quote missing above?",
		ROLE_DEPTH_MAX);
	return -E_TOO_BIG;
}

/* What to do about the syntax errors that people make most. */
static const char *hint_for(const char *problem)
{
	static const struct {
		const char *problem;
		const char *hint;
	} hints[] = {
		{"found character that cannot start any token",
			"; put a value that begins with @, % or ` in quotes"},
		{"did not find expected key",
			"; are the keys of one map indented alike, and does a text of several lines begin below a '|'?"},
		{"did not find expected <document start>",
			"; are the keys of one map indented alike?"},
		{"found unknown escape character",
			"; put a text that holds \\ in single quotes"},
		{"did not find expected comment or line break",
			"; begin a text on the line below the | or >, and put a value that begins with one of them in quotes"},
		{"block sequence entries are not allowed in this context",
			"; put a text that begins with '- ' in quotes, and each entry of a list on a line of its own"},
		{"did not find expected '-' indicator",
			"; are the entries of one list indented alike?"},
		{"did not find expected alphabetic or numeric character",
			"; put a text that begins with & or * in quotes"},
		{"found unexpected ':'", "; is the space behind it missing?"},
		{"did not find expected ',' or ']'",
			"; is a comma, a quote or a bracket missing?"},
		{"did not find expected ',' or '}'",
			"; is a comma, a colon, a quote or a brace missing?"},
	};

	for (size_t i = 0; i < ARRAY_LEN(hints); i++)
		if (strcmp(hints[i].problem, problem) == 0)
			return hints[i].hint;
	return "";
}

/* What is to be changed, and where: mostly before the place where libyaml notices it. */
struct fault {
	struct role_place place;
	const char *advice; /* NULL: not known */
};

static struct fault fault_at(
	struct role_place place, const char *text, struct role_slip slip)
{
	return (struct fault){role_place_at(place, text, slip.offset), slip.advice};
}

/* Copies the line of the mark, from there on without blanks before it. Returns its place. */
static struct role_place copy_line(
	const struct builder *builder, yaml_mark_t mark, char *ret, size_t size)
{
	const char *p = builder->bytes, *end = p + builder->len;
	size_t len = 0;

	for (; p < end; p++)
		if (((unsigned char)*p & 0xc0) != 0x80 && !mark.index--)
			break;
	for (; p < end && *p == ' '; p++)
		mark.column++;
	while (p < end && *p != '\n' && len + 1 < size)
		ret[len++] = *p++;
	ret[len] = '\0';
	return place_of(&mark);
}

static const char too_far[] =
	"indented deeper than the key above, which has a value already; indent both alike";

/* libyaml has found a ':' behind value, which may have begun in a line above. */
static struct fault find_colon(const struct tree_node *value, struct role_place line)
{
	struct role_place key = value->key_place;

	if (value->place.line == line.line)
		return (struct fault){
			value->place, "put this text in quotes, because it holds ': '"};
	if (value->key && value->key[0] == '-')
		return (struct fault){{key.line, key.column + 1},
			"a space is missing here, behind the '-'"};
	if (value->key && key.line == value->place.line)
		return (struct fault){line, too_far};
	return fault_at(value->place, value->text, role_slip_of_colon(value->text));
}

/* A quote or a bracket that is not closed. value: of the last event, or NULL. */
static struct fault find_open(
	const struct builder *builder, const char *context, const struct tree_node *value)
{
	struct role_place here = place_of(&builder->parser.problem_mark);
	struct role_place from = place_of(&builder->parser.context_mark);
	struct role_slip slip;

	if (strstr(context, "quoted") &&
		str_has_prefix(builder->parser.problem, "found unexpected"))
		return (struct fault){from, "the quote that opens here is not closed"};
	if (value && builder->quoted && builder->end.line == here.line) {
		if (value->place.line != here.line)
			return (struct fault){
				value->place, "the quote that opens here is not closed"};
		if (builder->end.column == here.column)
			return (struct fault){{here.line, here.column - 1},
				"this quote ends the text, and more follows; delete that, or put the text into the other kind of quotes"};
	}
	if (!strstr(context, "flow") || !builder->depth)
		return (struct fault){.advice = NULL};
	from = builder->open[builder->depth - 1]->place;
	slip = role_slip_in_value(value ? value->text : "", ROLE_SLIP_ANYWHERE);
	if (slip.advice)
		return fault_at(value->place, value->text, slip);
	return (struct fault){from,
		from.line == here.line ? NULL
				       : "the bracket that opens here is not closed"};
}

/* Whether the last thing that was read is a [], to which a person has added entries below. */
static bool has_filled_empty_list(const struct builder *builder, const char *line)
{
	const struct tree_node *list = builder->tree->newest;

	return str_has_prefix(line, "- ") && list && list->kind == TREE_LIST &&
	       list->key && !list->first && !builder->key && builder->depth &&
	       builder->open[builder->depth - 1] != list;
}

/* After an error of the scanner or the parser, which both say what they looked for. */
static struct fault find_fault(const struct builder *builder)
{
	const yaml_parser_t *parser = &builder->parser;
	const char *context = parser->context ? parser->context : "";
	const struct tree_node *value = builder->tree->newest;
	bool is_key = strcmp(context, "while scanning a simple key") == 0;
	yaml_mark_t mark = is_key ? parser->context_mark : parser->problem_mark;
	struct role_place line;
	struct role_slip slip;
	struct fault fault;
	char text[256];

	if (value && (value->kind != TREE_SCALAR || builder->key ||
			     value->place.line != builder->place.line ||
			     value->place.column != builder->place.column))
		value = NULL;
	fault = find_open(builder, context, value);
	if (fault.advice || strstr(context, "flow"))
		return fault;
	if (!is_key) {
		line = copy_line(builder, mark, text, sizeof(text));
		if (*text == ']' || *text == '}')
			return (struct fault){
				line, "no bracket opens what this one closes; delete it"};
		mark.index -= mark.column;
		mark.column = 0;
	}
	line = copy_line(builder, mark, text, sizeof(text));
	if (*text == '\t')
		return (struct fault){line, "a tab; indent with spaces"};
	if (has_filled_empty_list(builder, text))
		return (struct fault){builder->tree->newest->place,
			"the list has entries below; delete this []"};
	if (value && strstr(parser->problem, "mapping values"))
		return find_colon(value, line);
	if (value && !value->plain && !builder->quoted)
		return (struct fault){line,
			"indent this line like the text above, or type the ':' that is missing behind a key"};
	slip = is_key ? role_slip_of_colon(text)
		      : role_slip_in_value(text, ROLE_SLIP_ANYWHERE);
	if (!slip.advice && strstr(parser->problem, "expected key") &&
		parser->problem_mark.column > parser->context_mark.column)
		return (struct fault){line, too_far};
	return fault_at(line, text, slip);
}

static int syntax_mistake(struct builder *builder)
{
	const yaml_parser_t *parser = &builder->parser;
	const char *problem = parser->problem;
	struct fault fault;

	if (parser->error == YAML_MEMORY_ERROR)
		return -ENOMEM;
	if (builder->too_deep)
		return too_deep(builder, place_of(&parser->mark));
	if (parser->error == YAML_READER_ERROR) {
		role_mistake_add(builder->mistakes,
			role_place_at(start, builder->bytes, parser->problem_offset),
			"%s; %s is UTF-8 text", problem, builder->format->noun);
		return -E_ROLE;
	}
	fault = find_fault(builder);
	if (fault.advice)
		role_mistake_add(builder->mistakes, fault.place, "%s", fault.advice);
	else
		role_mistake_add(builder->mistakes, place_of(&parser->problem_mark),
			"YAML: %s%s", problem, hint_for(problem));
	return -E_ROLE;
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
	if (anchor)
		role_mistake_add(builder->mistakes, builder->place,
			"anchor '&%s': %s has no anchors; write the value where it is used",
			role_show((const char *)anchor).text, builder->format->noun);
	if (tag)
		role_mistake_add(builder->mistakes, builder->place,
			"tag '%s': %s has no tags; its keys give each value its type",
			role_show((const char *)tag).text, builder->format->noun);
}

const struct tree_node *tree_child(const struct tree_node *map, const char *key)
{
	if (!map || map->kind != TREE_MAP)
		return NULL;
	for (const struct tree_node *node = map->first; node; node = node->next)
		if (strcmp(node->key, key) == 0)
			return node;
	return NULL;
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
	if (parent->count >= TREE_ENTRIES_MAX) {
		role_mistake_add(builder->mistakes, node->place,
			"more than %u entries in the one that begins in line %u",
			TREE_ENTRIES_MAX, parent->place.line);
		return -E_TOO_BIG;
	}
	first = node->key ? tree_child(parent, node->key) : NULL;
	if (first) {
		role_mistake_add(builder->mistakes, node->key_place,
			"'%s' is given twice; the first is in line %u",
			role_show(node->key).text, first->key_place.line);
		return 0;
	}
	if (parent->last)
		parent->last->next = node;
	else
		parent->first = node;
	parent->last = node;
	parent->count++;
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

static int keep_anchor(
	const struct builder *builder, const yaml_char_t *anchor, struct tree_node *node)
{
	if (!anchor || !builder->format->foreign)
		return 0;
	node->anchor = strdup((const char *)anchor);
	return node->anchor ? 0 : -ENOMEM;
}

static int count_events(struct builder *builder, size_t count)
{
	builder->events += (unsigned int)count;
	if (builder->events <= TREE_EVENTS_MAX)
		return 0;
	role_mistake_add(builder->mistakes, builder->place,
		"more than %u values and brackets so far", TREE_EVENTS_MAX);
	return -E_TOO_BIG;
}

static bool awaits_key(const struct builder *builder)
{
	return builder->depth && builder->open[builder->depth - 1]->kind == TREE_MAP &&
	       !builder->key;
}

static int refuse_complex_key(struct builder *builder, yaml_mark_t mark)
{
	struct role_place place;
	struct role_slip slip;
	char text[4];

	/* Of {{ the second brace is the key, unless a key is awaited already. */
	mark.index -= mark.column > 0;
	mark.column -= mark.column > 0;
	place = copy_line(builder, mark, text, sizeof(text));
	slip = role_slip_in_value(text, ROLE_SLIP_ANYWHERE);
	if (slip.advice)
		role_mistake_add(builder->mistakes,
			role_place_at(place, text, slip.offset), "%s", slip.advice);
	else
		role_mistake_add(builder->mistakes, builder->place,
			"a key must be a single word, not a list, a map or an alias");
	return -E_ROLE;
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
	if (builder->format->api_version)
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
		return refuse_complex_key(builder, event->start_mark);
	if (builder->depth == ROLE_DEPTH_MAX)
		return too_deep(builder, builder->place);
	TRY(add_node(builder, map ? TREE_MAP : TREE_LIST, &node));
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
		return too_deep(builder, builder->place);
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
		return refuse_complex_key(builder, event->start_mark);
	for (node = builder->tree->newest; node && builder->format->foreign;
		node = node->older)
		if (node->anchor && strcmp(node->anchor, name) == 0)
			return add_copy(builder, node);
	role_mistake_add(builder->mistakes, builder->place,
		"alias '*%s': %s has no %s; write the value out", role_show(name).text,
		builder->format->noun,
		builder->format->foreign ? "such anchor" : "aliases");
	return add_node(builder, TREE_REFUSED, &node);
}

/* 1 to stop: a second document begins, which is a mistake whatever it holds. */
static int take_document(struct builder *builder, const yaml_event_t *event)
{
	if (builder->tree->root) {
		role_mistake_add(builder->mistakes, builder->place,
			"a second document begins; a file holds one %s",
			strchr(builder->format->noun, ' ') + 1);
		return 1;
	}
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
	builder->place = place_of(&event->start_mark);
	builder->end = place_of(&event->end_mark);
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
		builder->depth--;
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
			return syntax_mistake(builder);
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
static int check_bytes(
	const char *bytes, size_t len, const char *noun, struct role_mistakes *mistakes)
{
	const char *nul;

	if (len > ROLE_BYTES_MAX) {
		role_mistake_add(mistakes, start, "%zu bytes; %s has at most %u", len,
			noun, ROLE_BYTES_MAX);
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
	int rc;

	*ret = (struct tree){NULL, NULL};
	TRY(check_bytes(bytes, len, format->noun, mistakes));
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

void tree_done(struct tree *tree)
{
	struct tree_node *node = tree->newest;

	while (node) {
		struct tree_node *older = node->older;

		free(node->text);
		free(node->key);
		free(node->anchor);
		free(node);
		node = older;
	}
	*tree = (struct tree){NULL, NULL};
}
