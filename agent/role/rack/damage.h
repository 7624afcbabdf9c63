/* SPDX-License-Identifier: MIT */
/* Recognizes what a spreadsheet, a database or a script has written in place of an identifier. Pure. */
#ifndef PROMENADE_ROLE_RACK_DAMAGE_H
#define PROMENADE_ROLE_RACK_DAMAGE_H

#include "base/compiler.h"

enum damage {
	DAMAGE_NONE,
	/* These may also be real identifiers. */
	DAMAGE_FORMATTED, /* 1,234,567 or 1234.0 */
	DAMAGE_ZEROS,     /* a long number whose last digits may be lost */
	DAMAGE_QUOTE,
	/* From here on, nothing of the identifier is left. */
	DAMAGE_ROUNDED, /* 1.23457e+17 */
	DAMAGE_ERROR,   /* #REF! */
	DAMAGE_NULL
};

/* The cell is trimmed and not empty. */
enum damage damage_of(const char *cell) MUST_USE;

/* A phrase that follows the cell's value in a message, with the remedy. Static storage. */
const char *damage_text(enum damage damage) MUST_USE;

#endif
