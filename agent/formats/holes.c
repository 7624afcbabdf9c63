/* SPDX-License-Identifier: MIT */
#include "formats/holes.h"

#include <string.h>

static const struct hole *find_hole(const struct hole *holes, const char *at)
{
	for (; *at == '@' && holes && holes->name; holes++)
		if (str_has_prefix(at + 1, holes->name) &&
			at[strlen(holes->name) + 1] == '@')
			return holes;
	return NULL;
}

void holes_expand(const char *template, const struct hole *holes, struct buf *ret)
{
	size_t line = ret->len;
	bool is_wanted = true;

	for (const char *at = template; *at && !ret->failed; at++) {
		const struct hole *hole = find_hole(holes, at);

		if (hole) {
			is_wanted = is_wanted && hole->value;
			buf_add_str(ret, hole->value ? hole->value : "");
			at += strlen(hole->name) + 1;
		} else if (buf_add(ret, at, 1) == 0 && *at == '\n') {
			if (!is_wanted)
				ret->bytes[ret->len = line] = '\0';
			line = ret->len;
			is_wanted = true;
		}
	}
}
