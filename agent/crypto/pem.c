/* SPDX-License-Identifier: MIT */
/* The rules are those of Go's encoding/pem, by which Kubernetes reads: a block begins at
 * the start of a line, and its END line has the same label. */
#include "crypto/pem.h"

#include <errno.h>
#include <string.h>

#include "crypto/base64.h"
#include "crypto/secret.h"

#define BEGIN "-----BEGIN "
#define END "-----END "
#define DASHES "-----"
#define LINE 64U

/* The next BEGIN at the start of a line, else NULL. A byte order mark (EF BB BF) may be
 * before it. */
static const char *find_begin(const char *text, const char *end)
{
	const char *at = text;

	while (at < end && (at = memmem(at, (size_t)(end - at), BEGIN, strlen(BEGIN)))) {
		if (at == text || at[-1] == '\n' || at[-1] == '\r' || at[-1] == '\xbf')
			return at;
		at += strlen(BEGIN);
	}
	return NULL;
}

/* Reads "LABEL-----" at at. Returns what follows, or NULL when it is something else. */
static const char *read_label(const char *at, const char *end, char *label, size_t size)
{
	size_t len = 0;

	while (at + len < end && len < size - 1 && at[len] >= ' ' && at[len] <= '~' &&
		at[len] != '-')
		len++;
	if ((size_t)(end - at) < len + strlen(DASHES) ||
		memcmp(at + len, DASHES, strlen(DASHES)) != 0)
		return NULL;
	str_copy_bytes(label, size, at, len);
	return at + len + strlen(DASHES);
}

static const char *after_line_break(const char *at, const char *end)
{
	if (at < end && *at == '\r')
		at++;
	if (at < end && *at == '\n')
		at++;
	return at;
}

int pem_next(const char **at, const char *end, const char *name, struct pem_block *ret,
	struct err *err)
{
	const char *begin = find_begin(*at, end), *body, *close, *after;
	char label[sizeof(ret->label)];

	if (!begin)
		return 0;
	body = read_label(begin + strlen(BEGIN), end, ret->label, sizeof(ret->label));
	if (!body)
		return err_set(err, E_FORMAT,
			"read '%s': a line begins with '%s' and is no PEM header", name,
			BEGIN);
	close = memmem(body, (size_t)(end - body), END, strlen(END));
	if (!close)
		return err_set(err, E_FORMAT,
			"read '%s': the block '%s' is cut off, it has no END line", name,
			ret->label);
	after = read_label(close + strlen(END), end, label, sizeof(label));
	if (!after || strcmp(label, ret->label) != 0)
		return err_set(err, E_FORMAT,
			"read '%s': the block '%s' has an END line of another kind", name,
			ret->label);
	after = after_line_break(after, end);
	ret->text = begin;
	ret->len = (size_t)(after - begin);
	*at = after;
	return 1;
}

bool pem_is_key(const struct pem_block *block)
{
	return str_has_suffix(block->label, "PRIVATE KEY");
}

int pem_add(struct buf *text, const char *label, const void *der, size_t len)
{
	struct buf body CLEANUP(secret_done) = BUF_INIT;

	base64_add(&body, der, len);
	secret_add_str(text, BEGIN);
	secret_add_str(text, label);
	secret_add_str(text, DASHES "\n");
	for (size_t at = 0; at < body.len; at += LINE) {
		secret_add(text, body.bytes + at,
			body.len - at < LINE ? body.len - at : LINE);
		secret_add_str(text, "\n");
	}
	secret_add_str(text, END);
	secret_add_str(text, label);
	secret_add_str(text, DASHES "\n");
	return body.failed || text->failed ? -ENOMEM : 0;
}
