/* SPDX-License-Identifier: MIT */
/* Text files as other programs save them. */
#ifndef PROMENADE_ROLE_TREE_TEXT_H
#define PROMENADE_ROLE_TREE_TEXT_H

#include "base/str.h"

/* Converts UTF-16 with a byte order mark to UTF-8 in place. Other text stays as it is. Errors: -ENOMEM. */
int text_decode_utf16(struct buf *text) MUST_USE;

/* JSON escapes a character beyond U+FFFF as a surrogate pair, which YAML does not have. If the bytes are such JSON, ret gets
 * equivalent YAML in which every token keeps its offset; otherwise it stays empty. Errors: -ENOMEM. */
int text_json_to_yaml(const char *bytes, size_t len, struct buf *ret) MUST_USE;

#endif
