/* SPDX-License-Identifier: MIT */
#include "base/str.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

static int reserve(struct buf *buf, size_t extra)
{
	size_t need, cap;
	char *bytes;

	if (buf->failed || extra > SIZE_MAX / 2 - buf->len - 1)
		return -ENOMEM;
	need = buf->len + extra + 1;
	if (need <= buf->cap)
		return 0;
	cap = buf->cap ? buf->cap * 2 : 64;
	if (cap < need)
		cap = need;
	bytes = realloc(buf->bytes, cap);
	if (!bytes)
		return -ENOMEM;
	buf->bytes = bytes;
	buf->cap = cap;
	return 0;
}

static int buf_reserve(struct buf *buf, size_t extra)
{
	buf->failed = reserve(buf, extra) < 0;
	return buf->failed ? -ENOMEM : 0;
}

int buf_add(struct buf *buf, const void *bytes, size_t len)
{
	if (buf_reserve(buf, len) < 0)
		return -ENOMEM;
	if (len)
		memcpy(buf->bytes + buf->len, bytes, len);
	buf->len += len;
	buf->bytes[buf->len] = '\0';
	return 0;
}

int buf_add_str(struct buf *buf, const char *text)
{
	return buf_add(buf, text, strlen(text));
}

PRINTF(2, 0) static int buf_vprintf(struct buf *buf, const char *fmt, va_list args)
{
	va_list again;
	int len;

	va_copy(again, args);
	len = vsnprintf(NULL, 0, fmt, args);
	if (buf_reserve(buf, len < 0 ? SIZE_MAX : (size_t)len) < 0) {
		va_end(again);
		return -ENOMEM;
	}
	(void)vsnprintf(buf->bytes + buf->len, (size_t)len + 1, fmt, again);
	va_end(again);
	buf->len += (size_t)len;
	return 0;
}

int buf_printf(struct buf *buf, const char *fmt, ...)
{
	va_list args;
	int rc;

	va_start(args, fmt);
	rc = buf_vprintf(buf, fmt, args);
	va_end(args);
	return rc;
}

int buf_add_list(struct buf *buf, const struct strlist *list, const char *separator)
{
	for (size_t i = 0; i < list->count; i++)
		buf_printf(buf, "%s%s", i ? separator : "", list->items[i]);
	return buf->failed ? -ENOMEM : 0;
}

int buf_add_shell_escaped(struct buf *buf, const char *text)
{
	for (; *text; text++)
		if (*text == '\'')
			buf_add_str(buf, "'\\''");
		else
			buf_add(buf, text, 1);
	return buf->failed ? -ENOMEM : 0;
}

const char *buf_text(const struct buf *buf)
{
	return buf->bytes ? buf->bytes : "";
}

char *buf_steal(struct buf *buf)
{
	char *bytes = buf->bytes ? buf->bytes : calloc(1, 1);

	if (buf->failed)
		str_free(&bytes);
	*buf = (struct buf)BUF_INIT;
	return bytes;
}

struct buf buf_move(struct buf *buf)
{
	const struct buf moved = *buf;

	*buf = (struct buf)BUF_INIT;
	return moved;
}

void buf_done(struct buf *buf)
{
	free(buf->bytes);
	*buf = (struct buf)BUF_INIT;
}

static void strlist_reserve(struct strlist *list)
{
	size_t cap = list->cap ? list->cap * 2 : 8;
	char **items;

	if (list->count < list->cap)
		return;
	items = realloc(list->items, cap * sizeof(*items));
	list->failed |= !items;
	if (!items)
		return;
	list->items = items;
	list->cap = cap;
}

/* Owns text, which is NULL when there was no memory for it. */
static int strlist_take(struct strlist *list, char *text)
{
	list->failed |= !text;
	strlist_reserve(list);
	if (list->failed) {
		free(text);
		return -ENOMEM;
	}
	list->items[list->count++] = text;
	return 0;
}

int strlist_add(struct strlist *list, const char *text)
{
	return strlist_take(list, strdup(text));
}

void strlist_add_all(struct strlist *list, const struct strlist *more)
{
	for (size_t i = 0; i < more->count; i++)
		strlist_add(list, more->items[i]);
}

void strlist_add_words(struct strlist *list, const char *const *words)
{
	for (; *words; words++)
		strlist_add(list, *words);
}

int strlist_printf(struct strlist *list, const char *fmt, ...)
{
	struct buf buf = BUF_INIT;
	va_list args;

	va_start(args, fmt);
	(void)buf_vprintf(&buf, fmt, args);
	va_end(args);
	return strlist_take(list, buf_steal(&buf));
}

bool strlist_has(const struct strlist *list, const char *text)
{
	for (size_t i = 0; i < list->count; i++)
		if (strcmp(list->items[i], text) == 0)
			return true;
	return false;
}

bool strlist_has_nocase(const struct strlist *list, const char *text)
{
	for (size_t i = 0; i < list->count; i++)
		if (strcasecmp(list->items[i], text) == 0)
			return true;
	return false;
}

static int compare_items(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

void strlist_sort(struct strlist *list)
{
	if (list->count)
		qsort(list->items, list->count, sizeof(*list->items), compare_items);
}

void strlist_done(struct strlist *list)
{
	for (size_t i = 0; i < list->count; i++)
		free(list->items[i]);
	free(list->items);
	*list = (struct strlist)STRLIST_INIT;
}

int array_append(void *items, size_t *count, const void *item, size_t size)
{
	char *all, *grown;

	/* Copied, because a "struct x *" may not be accessed as another pointer type. */
	memcpy(&all, items, sizeof(all));
	grown = realloc(all, (*count + 1) * size);
	if (!grown)
		return -ENOMEM;
	memcpy(grown + *count * size, item, size);
	memcpy(items, &grown, sizeof(grown));
	++*count;
	return 0;
}

bool str_to_u64(const char *text, uint64_t max, uint64_t *ret)
{
	uint64_t value = 0;

	if (!*text)
		return false;
	for (const char *p = text; *p; p++) {
		unsigned int digit = (unsigned int)(*p - '0');

		if (*p < '0' || *p > '9' || value > (UINT64_MAX - digit) / 10)
			return false;
		value = value * 10 + digit;
	}
	if (value > max)
		return false;
	*ret = value;
	return true;
}

bool str_has_prefix(const char *text, const char *prefix)
{
	for (; *prefix; text++, prefix++)
		if (*text != *prefix)
			return false;
	return true;
}

bool str_has_suffix(const char *text, const char *suffix)
{
	size_t len = strlen(text), tail = strlen(suffix);

	return len >= tail && strcmp(text + len - tail, suffix) == 0;
}

bool str_equals_any(const char *text, const char *const *words, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(text, words[i]) == 0)
			return true;
	return false;
}

bool str_has_any_prefix(const char *text, const char *const *words, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (str_has_prefix(text, words[i]))
			return true;
	return false;
}

bool str_contains_any(const char *text, const char *const *words, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (strstr(text, words[i]))
			return true;
	return false;
}

bool str_is_beneath(const char *path, const char *dir)
{
	size_t len = strlen(dir);

	return strncmp(path, dir, len) == 0 && (!path[len] || path[len] == '/');
}

const char *str_base_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

const char *str_next_line(const char *line)
{
	line += strcspn(line, "\n");
	return line + (*line == '\n');
}

bool str_copy(char *dest, size_t size, const char *text)
{
	return (size_t)snprintf(dest, size, "%s", text) < size;
}

void str_copy_bytes(char *dest, size_t size, const char *bytes, size_t len)
{
	if (len >= size)
		len = size - 1;
	if (len)
		memcpy(dest, bytes, len);
	dest[len] = '\0';
}

void str_add_item(char *text, size_t size, const char *fmt, ...)
{
	size_t len = strlen(text);
	va_list args;

	if (len + 3 > size)
		return;
	if (len)
		len += (size_t)snprintf(text + len, size - len, ", ");
	va_start(args, fmt);
	(void)vsnprintf(text + len, size - len, fmt, args);
	va_end(args);
}

bool str_is_space(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

const char *str_trim_bytes(const char *text, size_t *len)
{
	for (; *len && str_is_space(*text); text++)
		(*len)--;
	while (*len && str_is_space(text[*len - 1]))
		(*len)--;
	return text;
}

char *str_trim(char *text)
{
	size_t len = strlen(text);

	text += str_trim_bytes(text, &len) - text;
	text[len] = '\0';
	return text;
}

void str_replace_char(char *text, char from, char to)
{
	for (; *text; text++)
		if (*text == from)
			*text = to;
}

void str_unescape_octal(char *text)
{
	char *out = text;

	while (*text) {
		if (text[0] == '\\' && strspn(text + 1, "01234567") >= 3) {
			*out++ = (char)((text[1] - '0') * 64 + (text[2] - '0') * 8 +
					(text[3] - '0'));
			text += 4;
		} else {
			*out++ = *text++;
		}
	}
	*out = '\0';
}

void str_make_printable(char *text)
{
	for (char *p = text; *p; p++)
		if (*p < 0x20 || *p > 0x7e)
			*p = '?';
}

int buf_add_shown(struct buf *buf, const char *text)
{
	size_t room = 4 * strlen(text) + 1; /* no byte becomes more than "\xNN" */

	if (buf_reserve(buf, room) < 0)
		return -ENOMEM;
	(void)str_show(buf->bytes + buf->len, room, text);
	buf->len += strlen(buf->bytes + buf->len);
	return 0;
}

uint64_t str_hash(const char *bytes, size_t len)
{
	uint64_t hash = 0xcbf29ce484222325U;

	for (size_t i = 0; i < len; i++)
		hash = (hash ^ (unsigned char)bytes[i]) * 0x100000001b3U;
	return hash;
}

void str_hex32(const uint8_t bytes[32], char hex[65])
{
	static const char digits[] = "0123456789abcdef";

	for (size_t i = 0; i < 32; i++) {
		hex[2 * i] = digits[bytes[i] >> 4];
		hex[2 * i + 1] = digits[bytes[i] & 15];
	}
	hex[64] = '\0';
}

void str_free(char **text)
{
	int saved = errno;

	free(*text);
	*text = NULL;
	errno = saved;
}

struct str_path str_path(const char *fmt, ...)
{
	struct str_path path;
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(path.text, sizeof(path.text), fmt, args);
	va_end(args);
	return path;
}

const char *str_time(int64_t time, char text[STR_TIME_SIZE])
{
	time_t seconds = (time_t)time;
	struct tm tm;

	if (!gmtime_r(&seconds, &tm) ||
		!strftime(text, STR_TIME_SIZE, "%Y-%m-%dT%H:%M:%SZ", &tm))
		(void)str_copy(text, STR_TIME_SIZE, "?");
	return text;
}
