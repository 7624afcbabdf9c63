/* SPDX-License-Identifier: MIT */
#include "host/kexec/device_tree.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "base/be.h"

#define MAGIC 0xd00dfeedU
#define RESERVATION_BYTES 16U

enum {
	HEADER_TOTAL = 4,
	HEADER_NODES = 8,
	HEADER_NAMES = 12,
	HEADER_RESERVATIONS = 16,
	HEADER_NAMES_LEN = 32,
	HEADER_NODES_LEN = 36,
	HEADER_BYTES = 40
};
enum {
	TOKEN_BEGIN = 1,
	TOKEN_END = 2,
	TOKEN_PROPERTY = 3,
	TOKEN_NOP = 4,
	TOKEN_LAST = 9
};

/* Beyond the end of the tree, a word is 0, which is no token. */
static size_t word_at(const struct buf *tree, size_t at)
{
	return at + 4 <= tree->len ? be_read32((const uint8_t *)tree->bytes + at) : 0;
}

static void add_word(struct buf *tree, size_t value)
{
	buf_add(tree, &(uint32_t){htobe32((uint32_t)value)}, 4);
}

static void set_word(struct buf *tree, size_t at, size_t value)
{
	if (!tree->failed)
		memcpy(tree->bytes + at, &(uint32_t){htobe32((uint32_t)value)}, 4);
}

static bool is_text_at(const struct buf *tree, size_t at, const char *text)
{
	return at + strlen(text) < tree->len &&
	       memcmp(tree->bytes + at, text, strlen(text) + 1) == 0;
}

/* With its data and padding; 0 if it is invalid. */
static size_t token_bytes(const struct buf *tree, size_t at)
{
	const size_t token = word_at(tree, at);
	size_t len =
		token == TOKEN_END || token == TOKEN_NOP || token == TOKEN_LAST ? 4 : 0;

	if (token == TOKEN_BEGIN)
		len = 4 + strnlen(tree->bytes + at + 4, tree->len - at - 4) + 1;
	if (token == TOKEN_PROPERTY)
		len = 12 + word_at(tree, at + 4);
	len += -len % 4;
	return at + len <= tree->len ? len : 0;
}

static bool is_replaced(
	const struct buf *tree, size_t at, const struct device_tree_property *property)
{
	for (; property->name && word_at(tree, at) == TOKEN_PROPERTY; property++)
		if (is_text_at(tree, word_at(tree, HEADER_NAMES) + word_at(tree, at + 8),
			    property->name))
			return true;
	return false;
}

static void add_properties(
	const struct device_tree_property *property, struct buf *names, struct buf *ret)
{
	for (; property->name; property++) {
		if (!property->value)
			continue;
		add_word(ret, TOKEN_PROPERTY);
		add_word(ret, property->len);
		add_word(ret, names->len);
		buf_add(ret, property->value, property->len);
		buf_add(ret, "\0\0\0", -property->len % 4);
		buf_add(names, property->name, strlen(property->name) + 1);
	}
}

/* The list ends with a reservation of size 0. */
static bool copy_reservations(const struct buf *tree, struct buf *ret)
{
	for (size_t at = word_at(tree, HEADER_RESERVATIONS);
		at + RESERVATION_BYTES <= tree->len; at += RESERVATION_BYTES) {
		buf_add(ret, tree->bytes + at, RESERVATION_BYTES);
		if (!word_at(tree, at + 8) && !word_at(tree, at + 12))
			return true;
	}
	return false;
}

/* A node's properties precede its children. */
static bool copy_nodes(const struct buf *tree,
	const struct device_tree_property *properties, struct buf *names, struct buf *ret)
{
	bool is_chosen = false, has_chosen = false;

	for (size_t at = word_at(tree, HEADER_NODES), depth = 0, len;
		(len = token_bytes(tree, at)); at += len) {
		const size_t token = word_at(tree, at);

		if (!is_chosen || !is_replaced(tree, at, properties))
			buf_add(ret, tree->bytes + at, len);
		if (token == TOKEN_LAST)
			return has_chosen && !depth;
		depth -= token == TOKEN_END;
		if (token != TOKEN_BEGIN)
			continue;
		is_chosen =
			++depth == 2 && !has_chosen && is_text_at(tree, at + 4, "chosen");
		has_chosen |= is_chosen;
		if (is_chosen)
			add_properties(properties, names, ret);
	}
	return false;
}

int device_tree_choose(const struct buf *tree,
	const struct device_tree_property *properties, struct buf *ret, struct err *err)
{
	const size_t names_at = word_at(tree, HEADER_NAMES),
		     names_len = word_at(tree, HEADER_NAMES_LEN);
	struct buf names CLEANUP(buf_done) = BUF_INIT, nodes CLEANUP(buf_done) = BUF_INIT;

	if (tree->len < HEADER_BYTES || word_at(tree, 0) != MAGIC ||
		names_at + names_len > tree->len)
		return err_set(err, E_FORMAT, "the device tree has an invalid header");
	buf_add(&names, tree->bytes + names_at, names_len);
	buf_add(ret, tree->bytes, HEADER_BYTES);
	if (!copy_reservations(tree, ret) ||
		!copy_nodes(tree, properties, &names, &nodes))
		return err_set(
			err, E_FORMAT, "the device tree is damaged, or has no /chosen");
	set_word(ret, HEADER_RESERVATIONS, HEADER_BYTES);
	set_word(ret, HEADER_NODES, ret->len);
	set_word(ret, HEADER_NODES_LEN, nodes.len);
	buf_add(ret, buf_text(&nodes), nodes.len);
	set_word(ret, HEADER_NAMES, ret->len);
	set_word(ret, HEADER_NAMES_LEN, names.len);
	buf_add(ret, buf_text(&names), names.len);
	set_word(ret, HEADER_TOTAL, ret->len);
	return OOM_IF(ret->failed || names.failed || nodes.failed, err);
}
