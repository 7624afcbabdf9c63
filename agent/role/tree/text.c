/* SPDX-License-Identifier: MIT */
#include "role/tree/text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"

static bool is_high_surrogate(uint32_t unit)
{
	return (unit & 0xfc00) == 0xd800;
}

static uint32_t join_surrogates(uint32_t high, uint32_t low)
{
	return 0x10000 + ((high & 0x3ff) << 10) + (low & 0x3ff);
}

static void add_utf8(struct buf *text, uint32_t code)
{
	static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
	unsigned int more =
		(code >= 0x80 ? 1U : 0U) + (code >= 0x800) + (code >= 0x10000);

	buf_add(text, &(uint8_t){(uint8_t)(leads[more] | code >> 6 * more)}, 1);
	while (more--)
		buf_add(text, &(uint8_t){(uint8_t)(0x80 | (code >> 6 * more & 0x3f))}, 1);
}

int text_decode_utf16(struct buf *text)
{
	const uint8_t *bytes = (const uint8_t *)buf_text(text);
	const bool is_little = str_has_prefix(buf_text(text), "\xff\xfe");
	struct buf plain = BUF_INIT;
	uint32_t high = 0;

	if (!is_little && !str_has_prefix(buf_text(text), "\xfe\xff"))
		return 0;
	for (size_t at = 2; at + 1 < text->len; at += 2) {
		const uint32_t unit =
			(uint32_t)bytes[at + is_little] << 8 | bytes[at + !is_little];

		if (!is_high_surrogate(unit))
			add_utf8(&plain, high ? join_surrogates(high, unit) : unit);
		high = is_high_surrogate(unit) ? unit : 0;
	}
	buf_done(text);
	*text = plain;
	return plain.failed ? -ENOMEM : 0;
}

static uint32_t read_escape(const char *at)
{
	char digits[5];

	if (at[1] != 'u')
		return 0;
	str_copy_bytes(digits, sizeof(digits), at + 2, 4);
	return (uint32_t)strtoul(digits, NULL, 16);
}

int text_json_to_yaml(const char *bytes, size_t len, struct buf *ret)
{
	json_t *valid CLEANUP(json_done) =
		len && (memmem(bytes, len, "\\ud", 3) || memmem(bytes, len, "\\uD", 3))
			? json_loadb(bytes, len, 0, NULL)
			: NULL;

	for (size_t at = 0; valid && at < len && !ret->failed; at++) {
		if (bytes[at] ==
			'"') { /* the padding follows the string that has become shorter */
			buf_printf(ret, "\"%*s", (int)(at - ret->len), "");
		} else if (bytes[at] != '\\') {
			buf_add(ret, bytes + at, 1);
		} else if (is_high_surrogate(read_escape(bytes + at))) {
			buf_printf(ret, "\\U%08x",
				join_surrogates(read_escape(bytes + at),
					read_escape(bytes + at + 6)));
			at += 11;
		} else {
			buf_add(ret, bytes + at++, 2);
		}
	}
	return ret->failed ? -ENOMEM : 0;
}
