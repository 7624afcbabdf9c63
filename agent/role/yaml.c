/* SPDX-License-Identifier: MIT */
#include "role/yaml.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "role/role_mistake.h"
#include "role/role_tree.h"
#include "role/role_value.h"

static json_t *scalar_to_json(const struct tree_node *node)
{
	enum value_kind kind = node->plain ? value_kind_of(node->text) : VALUE_TEXT;
	char *end;
	long long number;

	if (kind == VALUE_NULL)
		return json_null();
	if (kind == VALUE_BOOL)
		return json_boolean(node->text[0] == 't' || node->text[0] == 'T');
	if (kind != VALUE_INT)
		return json_string(node->text);
	errno = 0;
	number = strtoll(node->text, &end, 10);
	return *end || errno ? json_string(node->text) : json_integer(number);
}

static int add_entry(json_t *container, const char *key, json_t *value)
{
	return json_is_object(container) ? json_object_set_new(container, key, value)
					 : json_array_append_new(container, value);
}

/* Depth is bounded by the reader (ROLE_DEPTH_MAX). */
json_t *yaml_of_node(const struct tree_node *node)
{
	json_t *container CLEANUP(json_done) = NULL;

	if (node->kind == TREE_SCALAR)
		return scalar_to_json(node);
	container = node->kind == TREE_LIST ? json_array() : json_object();
	for (const struct tree_node *entry = node->first; entry && container;
		entry = entry->next)
		if (add_entry(container, entry->key, yaml_of_node(entry)) < 0)
			return NULL;
	return json_incref(container);
}

int yaml_read_as(const struct tree_format *format, const char *bytes, size_t len,
	const char *name, json_t **ret, struct err *err)
{
	struct tree tree CLEANUP(tree_done) = {NULL, NULL};
	struct role_mistakes mistakes = {.count = 0};
	int rc = tree_read(bytes, len, format, &tree, &mistakes);

	if (mistakes.count) {
		role_mistakes_sort(&mistakes);
		/* It quotes keys, perhaps of a cluster-info that anybody wrote. */
		str_make_printable(mistakes.items[0].text);
		return err_set(err, rc == -E_TOO_BIG ? E_TOO_BIG : E_FORMAT,
			"read '%s': line %u, column %u: %s", name, mistakes.items[0].line,
			mistakes.items[0].column, mistakes.items[0].text);
	}
	*ret = rc < 0 ? NULL : yaml_of_node(tree.root);
	return OOM_IF(!*ret, err);
}

int yaml_read(
	const char *bytes, size_t len, const char *name, json_t **ret, struct err *err)
{
	static const struct tree_format format = {.noun = "a Kubernetes object"};

	return yaml_read_as(&format, bytes, len, name, ret, err);
}

/* Length of the document at bytes: up to the next line that begins with "---", which ends
 * any document, inside a block scalar too (YAML 1.2.2, 9.1.2: c-forbidden). */
static size_t document_len(const char *bytes, size_t len)
{
	const char *line = bytes;

	while (line) {
		size_t left = len - (size_t)(line - bytes);

		if (left >= 3 && memcmp(line, "---", 3) == 0)
			return (size_t)(line - bytes);
		line = left ? memchr(line, '\n', left) : NULL;
		line = line ? line + 1 : NULL;
	}
	return len;
}

/* True when there are only blanks, line breaks and comments. */
static bool is_empty(const char *bytes, size_t len)
{
	bool comment = false;

	for (size_t i = 0; i < len; i++) {
		if (bytes[i] == '\n')
			comment = false;
		else if (bytes[i] == '#')
			comment = true;
		else if (!comment && !strchr(" \t\r", bytes[i]))
			return false;
	}
	return true;
}

int yaml_read_all(
	const char *bytes, size_t len, const char *name, json_t **ret, struct err *err)
{
	json_t *all CLEANUP(json_done) = json_array();

	while (len) {
		size_t size = document_len(bytes, len);
		json_t *document = NULL;

		if (!is_empty(bytes, size)) {
			TRY(yaml_read(bytes, size, name, &document, err));
			TRY(OOM_IF(json_array_append_new(all, document) < 0, err));
		}
		/* The line "---" itself, with a comment behind it. */
		while (size < len && bytes[size] != '\n')
			size++;
		bytes += size;
		len -= size;
	}
	*ret = json_incref(all);
	return OOM_IF(!*ret, err);
}
