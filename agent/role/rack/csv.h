/* SPDX-License-Identifier: MIT */
/* Comma-separated values (RFC 4180), with any separator and any kind of line break. */
#ifndef PROMENADE_ROLE_RACK_CSV_H
#define PROMENADE_ROLE_RACK_CSV_H

#include "base/str.h"

#define CSV_COLUMNS_MAX 16384U /* as many as a spreadsheet has */

/* The opening quote of a cell. Both count from 1; the column counts cells, and is 0 if there is no such quote. */
struct csv_quote {
	unsigned int line, column;
};

struct csv {
	const char *at; /* the rest of the text, which ends with a NUL */
	char separator;
	unsigned int line; /* of at */
	/* Of the last row. */
	struct csv_quote last;      /* after E_FORMAT, the one that is not closed */
	struct csv_quote multiline; /* the first whose cell has a line break */
	struct csv_quote
		misplaced; /* the first that encloses a separator or a line break, and is closed in the middle of a cell */
};

/* Replaces ret with the cells of the next row. Returns 1, or 0 at the end. Errors: E_FORMAT for a quote that is not closed, E_TOO_BIG,
 * -ENOMEM. */
int csv_next(struct csv *csv, struct strlist *ret) MUST_USE;

#endif
