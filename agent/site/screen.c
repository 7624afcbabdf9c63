/* SPDX-License-Identifier: MIT */
/* The sequences are those of console_codes(4). */
#include "site/screen.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define TEXT_MAX 2048
#define SAID_MAX 32768U

/* False where standard output is no terminal that can move its cursor. */
static bool get_size(struct winsize *ret)
{
	const char *name = getenv("TERM");

	if (!name || strcmp(name, "dumb") == 0 || ioctl(1, TIOCGWINSZ, ret) < 0)
		return false;
	if (!ret->ws_row || !ret->ws_col) /* a serial line */
		*ret = (struct winsize){.ws_row = 24, .ws_col = 80};
	return ret->ws_row >= 4 && ret->ws_col >= 4;
}

size_t screen_room(void)
{
	struct winsize size;

	return get_size(&size) ? size.ws_row - 2U : SIZE_MAX;
}

/* The line on which a person types moves up into the block's place, and the cursor with it. */
static void erase(struct screen *screen)
{
	if (screen->rows)
		(void)printf("\033[%zuA\0337\033[%zuM\0338", screen->rows, screen->rows);
	screen->rows = 0;
}

/* How many bytes of text fit into so many cells. No character takes more cells than it has bytes. */
static int fit(const char *text, size_t cells)
{
	int len = (int)strnlen(text, cells);

	while (len && (text[len] & 0xc0) == 0x80) /* within a character */
		len--;
	return len;
}

/* Puts len bytes into new rows above the line on which a person types, which moves down with the cursor. */
static void insert(const char *text, int len, int rows)
{
	for (int i = 0; i < rows; i++)
		(void)fputs("\033D", stdout);
	(void)printf(
		"\033[%dA\0337\033[%dL\r%.*s\0338\033[%dB", rows, rows, len, text, rows);
}

static void print(struct screen *screen, const char *text)
{
	struct winsize size;

	erase(screen);
	if (!screen->block.count || !get_size(&size))
		(void)puts(text);
	else
		for (int len; (len = fit(text, size.ws_col * (size.ws_row - 1U)));
			text += len)
			insert(text, len, (len - 1) / size.ws_col + 1);
	(void)fflush(stdout);
}

void screen_say(struct screen *screen, const char *fmt, ...)
{
	char text[TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	(void)str_show_args(text, sizeof(text), fmt, args);
	va_end(args);
	if (screen->skips_repeats && json_object_get(screen->repeats, text))
		return;
	if (screen->skips_repeats)
		IGNORE_RESULT(json_index_put(&screen->repeats, text, 0));
	print(screen, text);
}

void screen_say_once(struct screen *screen, const char *fmt, ...)
{
	char text[TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	(void)str_show_args(text, sizeof(text), fmt, args);
	va_end(args);
	if (json_object_size(screen->said) ==
		SAID_MAX) /* a stranger's events must not silence the rest */
		json_done(&screen->said);
	if (!json_object_get(screen->said, text) &&
		json_index_put(&screen->said, text, 0) == 0)
		print(screen, text);
}

static bool is_shown(const struct screen *screen, const struct strlist *block)
{
	for (size_t i = 0; i < block->count && block->count == screen->block.count; i++)
		if (strcmp(block->items[i], screen->block.items[i]) != 0)
			return false;
	return block->count == screen->block.count && screen->rows == block->count;
}

/* Its lines are cut, and do not wrap. */
static void draw(struct screen *screen, const struct strlist *block, size_t columns)
{
	if (screen->rows == block->count) {
		(void)printf("\0337\r\033[%zuA", screen->rows);
		for (size_t i = 0; i < block->count; i++)
			(void)printf("\033[K%.*s\r\n", fit(block->items[i], columns),
				block->items[i]);
		(void)fputs("\0338", stdout);
		return;
	}
	erase(screen);
	for (; screen->rows < block->count; screen->rows++)
		insert(block->items[screen->rows],
			fit(block->items[screen->rows], columns), 1);
}

void screen_show(struct screen *screen, struct strlist *block)
{
	struct winsize size;

	if (!get_size(&size)) {
		screen->rows = 0; /* the window may have shrunk */
		for (size_t i = 0; i < block->count; i++)
			if (i >= screen->block.count ||
				strcmp(block->items[i], screen->block.items[i]) != 0)
				(void)puts(block->items[i]);
	} else if (!is_shown(screen, block)) {
		draw(screen, block, size.ws_col);
	}
	(void)fflush(stdout);
	strlist_done(&screen->block);
	screen->block = *block;
	*block = (struct strlist)STRLIST_INIT;
}

bool screen_is_erased(const struct screen *screen)
{
	return !screen->rows && screen_room() != SIZE_MAX;
}

void screen_typed(struct screen *screen)
{
	if (screen->rows && isatty(0))
		screen->rows++;
}

void screen_done(struct screen *screen)
{
	strlist_done(&screen->block);
	json_done(&screen->said);
	json_done(&screen->repeats);
}
