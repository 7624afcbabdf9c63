/* SPDX-License-Identifier: MIT */
/*
 * Standard output of `promenade serve`. On a terminal messages scroll, and a block of lines below them is drawn anew
 * in its place, above the line on which a person types. Anywhere else a line of the block is printed when it changes.
 */
#ifndef PROMENADE_SITE_SCREEN_H
#define PROMENADE_SITE_SCREEN_H

#include "base/compiler.h"
#include "base/str.h"
#include "formats/json.h"

/* Zeroed it is ready. */
struct screen {
	struct strlist block; /* as it was shown last */
	size_t rows;          /* between the first line of the block and the cursor */
	json_t *said;         /* by screen_say_once() */
	/* Set by code that runs several times for one purpose. screen_say() then skips the texts in `repeats`, and adds the others. */
	bool skips_repeats;
	json_t *repeats;
};

/* Prints a message of one line, as str_show() makes it. */
void screen_say(struct screen *screen, const char *fmt, ...) PRINTF(2, 3);

/* The same, unless this text was said so before. */
void screen_say_once(struct screen *screen, const char *fmt, ...) PRINTF(2, 3);

/* How many lines a block may have; SIZE_MAX without a terminal. */
size_t screen_room(void) MUST_USE;

/* Shows a block of lines that are fit for a terminal, and takes them over. */
void screen_show(struct screen *screen, struct strlist *block);

/* Notes that a person has ended a line, which has moved the cursor. */
void screen_typed(struct screen *screen);

/* Frees; the block stays on the terminal. */
void screen_done(struct screen *screen);

/* True if a message has removed the block from the terminal. */
bool screen_is_erased(const struct screen *screen) MUST_USE;

#endif
