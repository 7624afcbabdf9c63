/* SPDX-License-Identifier: MIT */
/* Rewrites values from the spellings of other tools to the canonical ones. This changes the tree, so that a rendered role has
 * only spellings that earlier releases accept. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "role/role_decode.h"

#define HEX "0123456789abcdefABCDEF"

/* B0-7B-25-D4-E6-1A, b07b.25d4.e61a, b07b25-d4e61a or B07B25D4E61A. */
static bool respell_mac(char *text)
{
	const size_t group = strspn(text, HEX);
	char digits[12];
	size_t count = 0;

	if (!group || group % 2 || 12 % group || strlen(text) != 11 + 12 / group ||
		!strchr(":-. ", text[group]))
		return false;
	for (size_t i = 0; text[i]; i++) {
		const bool is_digit = i % (group + 1) != group;

		if (is_digit ? !strchr(HEX, text[i]) : text[i] != text[group])
			return false;
		if (is_digit)
			digits[count++] = text[i];
	}
	for (size_t i = 0; i < 6; i++)
		(void)snprintf(
			text + 3 * i, 4, "%.2s%s", digits + 2 * i, i < 5 ? ":" : "");
	return true;
}

static void remove_all(char *text, const char *characters)
{
	char *out = text;

	for (; *text; text++)
		if (!strchr(characters, *text))
			*out++ = *text;
	*out = '\0';
}

static int respell_scalar(
	struct tree *tree, const struct field *field, struct tree_node *node)
{
	const bool is_serial =
		field->type == FIELD_TEXT && strcmp(field->key, "serial") == 0;
	char copy[4200], *text = copy;
	size_t len = strlen(node->text);

	if (field->lines || !len || !str_copy(copy, sizeof(copy) - 20, node->text))
		return 0;
	while (len && copy[len - 1] == '\n') /* as below '|' */
		copy[--len] = '\0';
	if (is_serial || field->check == value_mac || field->check == value_uuid)
		text = str_trim(copy);
	if ((is_serial && isdigit((unsigned char)*text)) ||
		((field->check == value_mac || field->check == value_link_mac) &&
			respell_mac(text)))
		node->plain = false;
	if (field->check == value_argument && value_kind_of(text) != VALUE_NULL)
		node->plain = false;
	if (field->check == value_cidrs && strchr(text, ','))
		remove_all(text, " ");
	if (field->check == value_kube_version && *text == 'v' &&
		!value_kube_version(text + 1))
		text++;
	if (field->check == value_endpoint && str_has_suffix(text, "/"))
		text[len - 1] = '\0';
	if (field->type == FIELD_NUMBER && node->plain && str_has_suffix(text, ".0"))
		text[len - 2] = '\0';
	if (field->check == value_ipv4_range && strstr(text, " - "))
		remove_all(text, " ");
	if (field->check == value_uuid && strlen(text) == 38 && *text == '{')
		remove_all(text, "{}");
	return strcmp(text, node->text) == 0 ? 0 : tree_set_text(tree, node, text);
}

static int join_ranges(struct tree *tree, struct tree_node *list)
{
	const struct tree_node *first = list->first, *last = list->last;

	if (!first || list->count > 2 || first->kind != TREE_SCALAR ||
		last->kind != TREE_SCALAR)
		return 0;
	TRY(tree_set_text(tree, list,
		first == last ? first->text : PATH("%s,%s", first->text, last->text)));
	list->kind = TREE_SCALAR;
	list->first = list->last = NULL;
	list->count = 0;
	return 0;
}

static void respell_switch(struct tree_node *map, struct tree_node *entry)
{
	if (strcasecmp(entry->text, "true") == 0)
		entry->kind = TREE_MAP;
	else if (strcasecmp(entry->text, "false") == 0)
		(void)tree_detach(map, entry->key);
}

static int respell_value(
	struct tree *tree, const struct field *field, struct tree_node *node)
{
	if (node->kind == TREE_LIST && field->check == value_cidrs)
		return join_ranges(tree, node);
	if (node->kind == TREE_SCALAR)
		return field->section ? 0 : respell_scalar(tree, field, node);
	if (node->kind == TREE_MAP && field->section && !field->check_key)
		return fields_respell(tree, field->section, node);
	for (struct tree_node *item = node->first; item; item = item->next)
		TRY(field->section ? fields_respell(tree, field->section, item)
				   : respell_value(tree, field, item));
	return 0;
}

int fields_respell(
	struct tree *tree, const struct field_section *section, struct tree_node *map)
{
	for (struct tree_node *entry = map->first; entry && entry->key;
		entry = entry->next)
		for (const struct field *field = section->fields; field->key; field++) {
			if (strcmp(field->key, entry->key) != 0)
				continue;
			if (field->section && field->takes_bool &&
				entry->kind == TREE_SCALAR)
				respell_switch(map, entry);
			TRY(respell_value(tree, field, entry));
		}
	return 0;
}
