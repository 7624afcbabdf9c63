/* SPDX-License-Identifier: MIT */
#include "role/tree/kube_yaml.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "formats/json.h"
#include "role/role_decode.h"
#include "role/role_value.h"

#define DEPTH_MAX 128U
/* Aliases can multiply a document. Each value counts as its text plus VALUE_BYTES. */
#define EXPANDED_BYTES_MAX (128U << 20)
#define VALUE_BYTES 64U

struct reader {
	yaml_parser_t parser;
	json_t *anchors; /* name: [value, expanded bytes, height] */
	size_t bytes, line;
	unsigned int deepest;
	const char *problem;
};

static json_t *number_of(const char *text)
{
	char digits[64], *end;
	size_t len = 0;
	long long whole;
	double real;

	if (strlen(text) >= sizeof(digits) || !strchr("+-.0123456789", *text))
		return NULL;
	for (; *text; text++)
		if (*text != '_' &&
			!(*text == 'o' && len == 1 && *digits == '0' && text[1]))
			digits[len++] = *text;
	digits[len] = '\0';
	errno = 0;
	whole = strtoll(digits, &end, 0);
	if (!*end && !errno)
		return json_integer(whole);
	real = strtod(digits, &end);
	if (*end || digits[strspn(digits, "+-.0123456789eE")])
		return NULL;
	/* Go writes 2.0 as 2, which an integer field accepts. */
	return real > -1e15 && real < 1e15 &&
			       !islessgreater(real, (double)(json_int_t)real)
		       ? json_integer((json_int_t)real)
		       : json_real(real);
}

static json_t *resolve(const char *text)
{
	json_t *number;

	if (value_kind_of(text) == VALUE_NULL)
		return json_null();
	if (role_has_word("true True TRUE y Y yes Yes YES on On ON", text))
		return json_true();
	if (role_has_word("false False FALSE n N no No NO off Off OFF", text))
		return json_false();
	number = number_of(text);
	return number ? number : json_string(text);
}

json_t *kube_yaml_of_node(const struct tree_node *node)
{
	json_t *ret CLEANUP(json_done) = NULL;

	if (node->kind == TREE_SCALAR)
		return node->plain ? resolve(node->text) : json_string(node->text);
	ret = node->kind == TREE_LIST ? json_array() : json_object();
	for (const struct tree_node *entry = node->first; entry; entry = entry->next)
		if (node->kind == TREE_LIST
				? json_array_append_new(ret, kube_yaml_of_node(entry))
				: json_object_set_new(
					  ret, entry->key, kube_yaml_of_node(entry)))
			return NULL;
	return json_incref(ret);
}

static int refuse(struct reader *reader, const char *problem)
{
	reader->problem = problem;
	return -E_FORMAT;
}

static int next_event(struct reader *reader, yaml_event_t *event)
{
	yaml_event_delete(event);
	if (yaml_parser_parse(&reader->parser, event)) {
		reader->line = event->start_mark.line;
		return 0;
	}
	reader->line = reader->parser.problem_mark.line;
	if (reader->parser.problem &&
		strstr(reader->parser.problem, "cannot start any token"))
		return refuse(reader,
			"indent with spaces instead of tabs, take out any Markdown fence, and quote a value that begins with @, % or `");
	return refuse(reader, reader->parser.problem);
}

static int account(struct reader *reader, size_t bytes, unsigned int depth)
{
	reader->bytes += bytes;
	if (depth > reader->deepest)
		reader->deepest = depth;
	if (depth > DEPTH_MAX)
		return refuse(reader, "it is nested more than 128 levels deep");
	return reader->bytes > EXPANDED_BYTES_MAX
		       ? refuse(reader, "it has too many values")
		       : 0;
}

static int read_value(struct reader *reader, const yaml_event_t *event,
	unsigned int depth, json_t **ret);

static int merge_into(struct reader *reader, json_t *map, json_t *other)
{
	if (json_is_object(other))
		return json_object_update_missing(map, other);
	for (size_t i = 0; i < json_array_size(other); i++)
		TRY(merge_into(reader, map, json_array_get(other, i)));
	return json_is_array(other) ? 0 : refuse(reader, "'<<' needs a map");
}

/* Of two equal keys the last one counts, which many charts rely on. */
static int read_entries(struct reader *reader, unsigned int depth, json_t *into)
{
	yaml_event_t first CLEANUP(yaml_event_delete) = {.type = YAML_NO_EVENT};
	yaml_event_t second CLEANUP(yaml_event_delete) = {.type = YAML_NO_EVENT};

	for (;;) {
		json_t *item CLEANUP(json_done) = NULL, *value CLEANUP(json_done) = NULL;
		const char *key;

		TRY(next_event(reader, &first));
		if (first.type == YAML_SEQUENCE_END_EVENT ||
			first.type == YAML_MAPPING_END_EVENT)
			return 0;
		TRY(read_value(reader, &first, depth, &item));
		if (json_is_array(into)) {
			TRY(json_array_append(into, item));
			continue;
		}
		key = first.type == YAML_SCALAR_EVENT
			      ? (const char *)first.data.scalar.value
			      : json_string_value(item);
		if (!key)
			return refuse(reader,
				"a key is not text; is this an unrendered template?");
		TRY(next_event(reader, &second));
		TRY(read_value(reader, &second, depth, &value));
		TRY(strcmp(key, "<<") == 0 ? merge_into(reader, into, value)
					   : json_object_set(into, key, value));
	}
}

static int read_alias(
	struct reader *reader, const yaml_char_t *name, unsigned int depth, json_t **ret)
{
	const json_t *anchor = json_object_get(reader->anchors, (const char *)name);

	if (!anchor)
		return refuse(reader, "an alias has no anchor");
	TRY(account(reader, (size_t)json_integer_value(json_array_get(anchor, 1)),
		depth + (unsigned int)json_integer_value(json_array_get(anchor, 2))));
	*ret = json_deep_copy(json_array_get(anchor, 0));
	return *ret ? 0 : -ENOMEM;
}

static int read_scalar(struct reader *reader, const yaml_event_t *event, json_t **ret)
{
	const char *text = (const char *)event->data.scalar.value,
		   *tag = (const char *)event->data.scalar.tag;

	if (tag && !role_has_word("! " YAML_STR_TAG " " YAML_INT_TAG " " YAML_FLOAT_TAG
				  " " YAML_BOOL_TAG " " YAML_NULL_TAG,
			   tag))
		return refuse(reader, "its tag is not supported");
	*ret = (tag ? role_has_word("! " YAML_STR_TAG, tag)
		    : event->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
		       ? json_stringn(text, event->data.scalar.length)
		       : resolve(text);
	return account(reader, event->data.scalar.length, 0);
}

/* The caller owns *ret after a failure too. */
static int read_value(struct reader *reader, const yaml_event_t *event,
	unsigned int depth, json_t **ret)
{
	const size_t start = reader->bytes;
	const unsigned int deepest = reader->deepest;
	const bool is_list = event->type == YAML_SEQUENCE_START_EVENT;
	const yaml_char_t *anchor;

	if (event->type == YAML_ALIAS_EVENT)
		return read_alias(reader, event->data.alias.anchor, depth, ret);
	reader->deepest = 0;
	TRY(account(reader, VALUE_BYTES, depth));
	if (event->type == YAML_SCALAR_EVENT) {
		anchor = event->data.scalar.anchor;
		TRY(read_scalar(reader, event, ret));
	} else {
		anchor = is_list ? event->data.sequence_start.anchor
				 : event->data.mapping_start.anchor;
		*ret = is_list ? json_array() : json_object();
		TRY(*ret ? read_entries(reader, depth + 1, *ret) : -ENOMEM);
	}
	if (anchor)
		TRY(json_object_set_new(reader->anchors, (const char *)anchor,
			json_pack("[O, I, i]", *ret, (json_int_t)(reader->bytes - start),
				(int)(reader->deepest - depth))));
	return *ret ? account(reader, 0, deepest) : -ENOMEM;
}

static int read_documents(struct reader *reader, json_t *all)
{
	yaml_event_t event CLEANUP(yaml_event_delete) = {.type = YAML_NO_EVENT};

	while (event.type != YAML_STREAM_END_EVENT) {
		json_t *document CLEANUP(json_done) = NULL;

		TRY(next_event(reader, &event));
		if (event.type != YAML_DOCUMENT_START_EVENT)
			continue;
		TRY(next_event(reader, &event));
		TRY(read_value(reader, &event, 0, &document));
		if (!json_is_null(document))
			TRY(json_array_append(all, document));
	}
	return 0;
}

int kube_yaml_read(
	const struct buf *text, const char *name, json_t **ret, struct err *err)
{
	json_t *all CLEANUP(json_done) = json_array(),
		    *anchors CLEANUP(json_done) = json_object();
	struct reader reader = {.anchors = anchors};
	int rc;

	TRY(OOM_IF(!all || !yaml_parser_initialize(&reader.parser), err));
	yaml_parser_set_input_string(
		&reader.parser, (const unsigned char *)buf_text(text), text->len);
	rc = read_documents(&reader, all);
	yaml_parser_delete(&reader.parser);
	if (reader.problem)
		return err_set(err, E_FORMAT, "read '%s': line %zu: %s", name,
			reader.line + 1, reader.problem);
	TRY(OOM_IF(rc < 0, err));
	*ret = json_incref(all);
	return 0;
}
