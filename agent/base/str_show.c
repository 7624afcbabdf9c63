/* SPDX-License-Identifier: MIT */
/* What anybody wrote, as messages show it. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/str.h"

/* What str_show() writes to; a character that does not fit whole ends the text. */
struct shown {
	char *text;
	size_t size, len;
	bool full;
};

static void put(struct shown *to, const char *text, size_t len)
{
	to->full |= to->len + len >= to->size;
	if (to->full)
		return;
	memcpy(to->text + to->len, text, len);
	to->len += len;
}

/* Bytes of the character at text, and its number; 0 where it is no UTF-8 (RFC 3629). */
static size_t read_character(const char *text, uint32_t *ret)
{
	static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
	const unsigned char *p = (const unsigned char *)text;
	size_t len = *p < 0x80 ? 1 : *p < 0xc0 ? 0 : *p < 0xe0 ? 2 : *p < 0xf0 ? 3 : 4;

	*ret = len > 1 ? *p & (0x7fU >> len) : *p;
	for (size_t i = 1; i < len; i++) {
		if ((p[i] & 0xc0) != 0x80)
			return 0;
		*ret = *ret << 6 | (p[i] & 0x3fU);
	}
	return *p < 0xf8 && *ret >= least[len] && *ret <= 0x10ffff ? len : 0;
}

/* Controls, surrogates, and what a terminal does not draw but obeys: it ends a line, turns
 * the direction of the text, or hides (Unicode's categories Cc, Cs, Zl, Zp and Cf). */
static bool is_obeyed(uint32_t character)
{
	static const struct {
		uint32_t first, last;
	} ranges[] = {{0, 0x1f}, {0x7f, 0x9f}, {0xad, 0xad}, {0x61c, 0x61c},
		{0x180e, 0x180e}, {0x200b, 0x200f}, {0x2028, 0x202e}, {0x2060, 0x206f},
		{0xd800, 0xdfff}, {0xfeff, 0xfeff}, {0xfff9, 0xfffb}, {0xe0000, 0xe0fff}};

	for (size_t i = 0; i < ARRAY_LEN(ranges); i++)
		if (character >= ranges[i].first && character <= ranges[i].last)
			return true;
	return false;
}

/* Returns the bytes taken. */
static size_t put_character(struct shown *to, const char *text)
{
	uint32_t character;
	size_t len = read_character(text, &character);

	if (len && !is_obeyed(character)) {
		put(to, text, len);
		return len;
	}
	len += !len;
	for (size_t i = 0; i < len; i++) {
		char escape[5];

		(void)snprintf(escape, sizeof(escape), "\\x%02x", (unsigned char)text[i]);
		put(to, escape, 4);
	}
	return len;
}

/* Length of one of signs at text, written as itself or, as in a URL within a URL, as %XX, or
 * %25XX within one more. 0: something else is there. */
static size_t sign_len(const char *text, const char *signs)
{
	const char *at = text + 1;
	char hex[3] = "";
	int code;

	if (*text != '%')
		return *text && strchr(signs, *text) ? 1 : 0;
	while (str_has_prefix(at, "25"))
		at += 2;
	if (!isxdigit((unsigned char)at[0]) || !isxdigit((unsigned char)at[1]))
		return 0;
	memcpy(hex, at, 2);
	code = (int)strtol(hex, NULL, 16);
	return code && strchr(signs, code) ? (size_t)(at + 2 - text) : 0;
}

/* Length of what is before a URL's host: "://", "//", ":/" or ":\\". 0: it is not at text. */
static size_t lead_len(const char *text)
{
	size_t len = sign_len(text, ":"), slashes = 0, one;
	bool is_lead = len && sign_len(text + len, "/");

	for (; (one = sign_len(text + len, "/\\")); len += one)
		slashes++;
	return is_lead || slashes > 1 ? len : 0;
}

/* Whether what is behind "?", "#" or ";" in a word may be a secret: not in a file's name. */
static bool has_query(const char *word, const char *end)
{
	while (word < end && *word != '=' && !lead_len(word))
		word++;
	return word < end;
}

/* Length of the user's name and password at text, which end at the last '@' of the host. */
static size_t user_len(const char *text, const char *end)
{
	size_t len = 0;

	for (const char *p = text; p < end && !strchr("/?#", *p) && !lead_len(p); p++)
		if (sign_len(p, "@"))
			len = (size_t)(p - text);
	return len;
}

/* Whether "user:password" is at text, and not "name":"value" of JSON. */
static bool has_password(const char *text, size_t len)
{
	for (size_t i = 0; i < len; i++)
		if (sign_len(text + i, ":") && (!i || text[i - 1] != '"'))
			return true;
	return false;
}

/* Whether the digest of a container image is at text. */
static bool is_digest(const char *text)
{
	return str_has_prefix(text, "@sha256:") || str_has_prefix(text, "@sha512:");
}

/* Puts "..." for a secret of len bytes, if there is one. Returns the text behind it. */
static const char *put_secret(struct shown *to, const char *text, size_t len)
{
	put(to, "...", len ? 3 : 0);
	return text + len;
}

static void put_word(struct shown *to, const char *text, const char *end, bool is_url)
{
	const char *signs = is_url || has_query(text, end) ? "?#;" : "";
	const char *rest = end;
	size_t user = user_len(text, end);

	/* "user:password@host" is a URL too, but not the image "pause:3.9@sha256:...". */
	if (has_password(text, user) &&
		(!is_digest(text + user) || user_len(text, text + user))) {
		text = put_secret(to, text, user);
		signs = "?#;";
	}
	while (text < end && !to->full) {
		size_t lead = lead_len(text), sign = sign_len(text, signs);

		put(to, text, lead + sign);
		text += lead + sign;
		if (sign)
			break;
		if (lead)
			text = put_secret(to, text, user_len(text, end));
		else
			text += put_character(to, text);
	}
	/* The punctuation behind a URL is the message's own. */
	while (rest > text && strchr("'\"`)>,:;", rest[-1]))
		rest--;
	text = put_secret(to, text, (size_t)(rest - text));
	put(to, text, (size_t)(end - text));
}

/* The length of the start of a text that needs no escapes and has none of the signs that mark a secret. */
static size_t plain_len(const char *text)
{
	size_t len = 0;

	for (unsigned char c; (c = (unsigned char)text[len]) >= ' ' && c < 0x7f &&
			      c != '@' && c != '%' && c != '?' && c != '#' && c != ';';)
		len++;
	return len;
}

bool str_show(char *dest, size_t size, const char *text)
{
	struct shown to = {.text = dest, .size = size};
	const size_t plain = plain_len(text);

	if (!text[plain] && plain < size) {
		memmove(dest, text, plain + 1);
		return true;
	}
	while (*text && !to.full) {
		const char *end = text + strcspn(text, " ");

		put_word(&to, text, end, false);
		put(&to, end, *end ? 1 : 0);
		text = end + (*end ? 1 : 0);
	}
	dest[to.len] = '\0';
	return !to.full;
}

bool str_show_url(char *dest, size_t size, const char *url)
{
	struct shown to = {.text = dest, .size = size};

	put_word(&to, url, url + strlen(url), true);
	dest[to.len] = '\0';
	return !to.full;
}

bool str_show_args(char *dest, size_t size, const char *fmt, va_list args)
{
	/* Longer than what is kept: the secret of a URL must be whole to be found. */
	char text[4096];
	int len = vsnprintf(text, sizeof(text), fmt, args);

	return str_show(dest, size, text) && len < (int)sizeof(text);
}
