/* SPDX-License-Identifier: MIT */
/* Explains YAML syntax errors by what the writer has to change. */
#include <errno.h>
#include <string.h>

#include "role/role_slip.h"
#include "role/tree/builder.h"

struct role_place builder_place_of(const yaml_mark_t *mark)
{
	return (struct role_place){
		(unsigned int)mark->line + 1, (unsigned int)mark->column + 1};
}

int builder_too_deep(struct builder *builder, struct role_place place)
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
	return builder_place_of(&mark);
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
	struct role_place here = builder_place_of(&builder->parser.problem_mark);
	struct role_place from = builder_place_of(&builder->parser.context_mark);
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
	if (value && slip.advice)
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

int builder_syntax_mistake(struct builder *builder)
{
	const yaml_parser_t *parser = &builder->parser;
	const char *problem = parser->problem;
	struct fault fault;

	if (parser->error == YAML_MEMORY_ERROR)
		return -ENOMEM;
	if (builder->too_deep)
		return builder_too_deep(builder, builder_place_of(&parser->mark));
	if (parser->error == YAML_READER_ERROR) {
		role_mistake_add(builder->mistakes,
			role_place_at((struct role_place){1, 1}, builder->bytes,
				parser->problem_offset),
			"%s; %s is UTF-8 text", problem, builder->format->noun);
		return -E_ROLE;
	}
	fault = find_fault(builder);
	if (fault.advice)
		role_mistake_add(builder->mistakes, fault.place, "%s", fault.advice);
	else
		role_mistake_add(builder->mistakes,
			builder_place_of(&parser->problem_mark), "YAML: %s%s", problem,
			hint_for(problem));
	return -E_ROLE;
}

int builder_refuse_complex_key(struct builder *builder, yaml_mark_t mark)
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
