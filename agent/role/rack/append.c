/* SPDX-License-Identifier: MIT */
#include "role/rack/append.h"

#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "role/cluster_document.h"

struct editor {
	const char *start,
		*at; /* the old text after its byte order mark, and how far it has been copied */
	const char *newline;
	bool is_json;
	struct buf *out;
};

static const char *find_place(const struct editor *editor, struct role_place place)
{
	const char *at = editor->start;

	while (--place.line)
		at = str_next_line(at);
	while (--place.column && *at)
		for (at++; (*at & 0xc0) == 0x80;)
			at++;
	return at;
}

static void copy_to(struct editor *editor, const char *end)
{
	if (end < editor->at)
		return;
	buf_add(editor->out, editor->at, (size_t)(end - editor->at));
	editor->at = end;
}

static void copy_lines_to(struct editor *editor, const char *end)
{
	copy_to(editor, end);
	if (!str_has_suffix(buf_text(editor->out), "\n"))
		buf_add_str(editor->out, editor->newline);
}

static void write_flow(const struct editor *editor, json_t *value)
{
	char *scalar CLEANUP(str_free) = NULL;
	const char *key, *before = "{", *quote = editor->is_json ? "\"" : "";
	json_t *entry;

	if (!json_object_size(value)) {
		scalar = json_dumps(value, JSON_ENCODE_ANY);
		buf_add_str(editor->out, scalar ? scalar : "");
		return;
	}
	json_object_foreach(value, key, entry)
	{
		if (*key == '#')
			continue;
		buf_printf(editor->out, "%s%s%s%s: ", before, quote, key, quote);
		write_flow(editor, entry);
		before = ", ";
	}
	buf_add_str(editor->out, "}");
}

static void write_block(const struct editor *editor, const json_t *machines, int indent)
{
	for (size_t i = 0; i < json_array_size(machines); i++) {
		struct str_path comment =
			str_path("%s", json_text_at(json_array_get(machines, i), "#"));
		const char *key, *before = "- ";
		json_t *entry;

		str_make_printable(comment.text);
		json_object_foreach(json_array_get(machines, i), key, entry)
		{
			if (*key == '#')
				continue;
			buf_printf(editor->out, "%*s%s%s: ", indent, "", before, key);
			write_flow(editor, entry);
			buf_printf(editor->out, "%s%s%s", *comment.text ? "  # " : "",
				comment.text, editor->newline);
			*comment.text = '\0';
			before = "  ";
		}
	}
}

static void write_items(
	const struct editor *editor, const json_t *machines, bool has_others, int indent)
{
	for (size_t i = 0; i < json_array_size(machines); i++) {
		buf_printf(editor->out, "%s%s%*s", i || has_others ? "," : "",
			editor->newline, indent, "");
		write_flow(editor, json_array_get(machines, i));
	}
}

/* Blank lines and outdented comments at the end of a list belong to what follows it. */
static void extend_block(
	struct editor *editor, const struct tree_node *list, const json_t *machines)
{
	const char *end = find_place(editor, (struct role_place){list->end.line, 1});
	const char *line = find_place(editor, (struct role_place){list->place.line, 1}),
		   *after = end;
	size_t indent;

	while (*line && line[strspn(line, " ")] != '-')
		line = str_next_line(line);
	indent = strspn(line, " ");
	for (; line < end; line = str_next_line(line)) {
		const size_t depth = strspn(line, " ");

		if (!strchr("\r\n", line[depth]) &&
			(line[depth] != '#' || depth > indent))
			after = str_next_line(line);
	}
	copy_lines_to(editor, after);
	write_block(editor, machines, (int)indent);
}

/* The file has no 'machines', or only "[]" or no value. */
static void start_list(struct editor *editor, const struct tree_node *root,
	const struct tree_node *list, const json_t *machines)
{
	const int indent = editor->is_json ? 0 : (int)root->first->key_place.column - 1;
	const char *value = find_place(editor, list ? list->place : root->end);

	if (list) {
		const char *end = list->text ? value + strlen(list->text)
					     : value + strcspn(value, "]") +
						       (strchr(value, ']') != NULL);

		while (!editor->is_json && value > editor->start && value[-1] == ' ')
			value--;
		copy_to(editor, value);
		editor->at = end;
	} else if (editor->is_json) {
		copy_to(editor, value);
		buf_add_str(editor->out, ", \"machines\": ");
	} else {
		copy_lines_to(editor, value);
		buf_printf(editor->out, "%*smachines:", indent, "");
	}
	if (editor->is_json) {
		buf_add_str(editor->out, "[");
		write_items(editor, machines, false, 4);
		buf_add_str(editor->out, "]");
		return;
	}
	copy_lines_to(editor, list ? str_next_line(editor->at) : editor->at);
	write_block(editor, machines, indent + 2);
}

/* YAML has too many layouts to trust an edit of its text. */
static bool is_as_intended(
	const struct tree_node *root, const json_t *machines, const struct buf *edited)
{
	json_t *wanted CLEANUP(json_done) = yaml_of_node(root),
		       *found CLEANUP(json_done) = NULL;
	struct err err = ERR_INIT;

	if (!json_is_array(json_object_get(wanted, "machines")))
		(void)json_object_set_new(wanted, "machines", json_array());
	for (size_t i = 0; i < json_array_size(machines); i++) {
		json_t *machine = json_deep_copy(json_array_get(machines, i));

		(void)json_object_del(machine, "#");
		(void)json_array_append_new(json_object_get(wanted, "machines"), machine);
	}
	return yaml_read_as(&cluster_format, buf_text(edited), edited->len, "", &found,
		       &err) == 0 &&
	       json_equal(wanted, found);
}

int cluster_append_machines(
	const struct buf *text, const json_t *machines, struct buf *ret, struct err *err)
{
	const char *all = buf_text(text);
	struct editor editor = {all + (str_has_prefix(all, "\xef\xbb\xbf") ? 3 : 0), all,
		strstr(all, "\r\n") ? "\r\n" : "\n", .out = ret};
	struct tree tree CLEANUP(tree_done) = {NULL, NULL};
	struct role_mistakes mistakes = {.count = 0};
	const struct tree_node *list;

	TRY(OOM_IF(
		tree_read(all, text->len, &cluster_format, &tree, &mistakes) < 0, err));
	editor.is_json = tree.root->is_flow;
	list = tree_child(tree.root, "machines");
	if (!list ||
		(list->kind == TREE_SCALAR && list->place.line == list->key_place.line) ||
		(list->is_flow && !list->count &&
			!memchr(find_place(&editor, list->place), '#',
				strcspn(find_place(&editor, list->place), "]")))) {
		start_list(&editor, tree.root, list, machines);
	} else if (list->is_flow) {
		copy_to(&editor, find_place(&editor, list->end));
		write_items(&editor, machines, list->count, 4);
	} else if (list->end.line) { /* not an alias */
		extend_block(&editor, list, machines);
	}
	copy_to(&editor, all + text->len);
	TRY(OOM_IF(ret->failed, err));
	return is_as_intended(tree.root, machines, ret)
		       ? 0
		       : err_set(err, E_FORMAT,
				 "'machines' cannot be extended as it is written: make it an ordinary list, or add the machine by hand");
}
