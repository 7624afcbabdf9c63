/* SPDX-License-Identifier: MIT */
#include "role/rack/csv.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"

static int read_quoted(struct csv *csv, struct buf *ret)
{
	for (csv->at++; *csv->at; csv->at++) {
		if (*csv->at == '"' && *++csv->at != '"')
			return 0;
		csv->line += *csv->at == '\n' || (*csv->at == '\r' && csv->at[1] != '\n');
		TRY(buf_add(ret, csv->at, 1));
	}
	return -E_FORMAT;
}

static int read_cell(struct csv *csv, struct strlist *ret)
{
	struct buf cell CLEANUP(buf_done) = BUF_INIT;
	const char ends[] = {csv->separator, '\r', '\n', '\0'};
	size_t len;

	csv->at += strspn(csv->at, " ");
	if (*csv->at == '"') {
		csv->last = (struct csv_quote){csv->line, (unsigned int)ret->count + 1};
		TRY(read_quoted(csv, &cell));
		if (csv->line > csv->last.line && !csv->multiline.column)
			csv->multiline = csv->last;
	}
	len = strcspn(csv->at, ends);
	if (len > strspn(csv->at, " \t") && strpbrk(buf_text(&cell), ends) &&
		!csv->misplaced.column)
		csv->misplaced = csv->last;
	TRY(buf_add(&cell, csv->at, len));
	csv->at += len;
	return ret->count < CSV_COLUMNS_MAX ? strlist_add(ret, buf_text(&cell))
					    : -E_TOO_BIG;
}

int csv_next(struct csv *csv, struct strlist *ret)
{
	strlist_done(ret);
	csv->last = csv->multiline = csv->misplaced = (struct csv_quote){0, 0};
	if (!*csv->at)
		return 0;
	TRY(read_cell(csv, ret));
	while (*csv->at == csv->separator) {
		csv->at++;
		TRY(read_cell(csv, ret));
	}
	csv->at += *csv->at == '\r';
	csv->at += *csv->at == '\n';
	csv->line++;
	return 1;
}
