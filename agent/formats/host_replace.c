/* SPDX-License-Identifier: MIT */
#include "formats/host_replace.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

static bool has_key(const char *line, size_t len, const char *const *keys)
{
	for (; *keys; keys++)
		if (memmem(line, len, *keys, strlen(*keys)))
			return true;
	return false;
}

/* True when c would make host a part of a longer one. A colon does so for an IPv6 address without
 * brackets; after any other host it begins the port. */
static bool continues(char c, const char *host)
{
	return isalnum((unsigned char)c) || c == '.' || c == '-' ||
	       (c == ':' && *host != '[' && strchr(host, ':'));
}

int host_replace(const char *text, const struct host_replacement *how, struct buf *ret)
{
	const size_t len = strlen(how->from);
	bool changes = false;

	for (const char *at = text; *at;) {
		if (at == text || at[-1] == '\n')
			changes = len && has_key(at, strcspn(at, "\n"), how->keys);
		if (!changes || strncmp(at, how->from, len) != 0 ||
			(at > text && continues(at[-1], how->from)) ||
			continues(at[len], how->from)) {
			buf_add(ret, at++, 1);
			continue;
		}
		buf_add_str(ret, how->to);
		at += len;
		if (how->with_port && *at == ':')
			at += 1 + strspn(at + 1, "0123456789");
	}
	return ret->failed ? -ENOMEM : 0;
}
