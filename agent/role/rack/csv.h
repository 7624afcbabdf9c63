/* SPDX-License-Identifier: MIT */
/* Comma-separated values (RFC 4180), with any separator and any kind of line break. */
#ifndef PROMENADE_ROLE_RACK_CSV_H
#define PROMENADE_ROLE_RACK_CSV_H

#include "base/str.h"

#define CSV_COLUMNS_MAX 16384U /* as many as a spreadsheet has */

struct csv {
	const char *at; /* the rest of the text, which ends with a NUL */
	char separator;
	unsigned int line; /* of at */
};

/* Replaces ret with the cells of the next row. Returns 1, or 0 at the end. Errors: E_FORMAT for a quote that is not closed, E_TOO_BIG,
 * -ENOMEM. */
int csv_next(struct csv *csv, struct strlist *ret) MUST_USE;

#endif
