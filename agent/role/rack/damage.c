/* SPDX-License-Identifier: MIT */
#include "role/rack/damage.h"

#include <ctype.h>
#include <string.h>

#include "base/str.h"
#include "role/role_decode.h"

#define DIGITS "0123456789"
#define WORD_SIZE 32
/* A spreadsheet shows a number of 12 digits or more with 6 of them, and stores at most 15. */
#define LONG_DIGITS 12U
#define SHOWN_DIGITS 6U
#define STORED_DIGITS 15U

/* The names of errors are translated, but not their form: #REF!, #NV, #DIV/0!, and LibreOffice's Err:502. */
static bool is_error(const char *cell)
{
	const char *code = strchr(cell, ':');

	if (*cell == '#')
		return !strpbrk(cell, DIGITS) || strstr(cell, "/0") ||
		       strpbrk(cell, "!?");
	return *cell == '=' ||
	       (code && code - cell >= 3 && strpbrk(cell, DIGITS) == code + 1 &&
		       code[1] == '5' && strspn(code + 1, DIGITS) == 3 && !code[4]);
}

static bool is_null(const char *cell)
{
	char word[WORD_SIZE];
	size_t len = 0;

	for (const char *at = cell; *at && len < sizeof(word) - 1; at++)
		if (!strchr(" .$()<>[]{}_", *at))
			word[len++] = (char)tolower((unsigned char)*at);
	word[len] = '\0';
	return role_has_word(
		"null nul nil none \\n na n/a nan -nan nat inf -inf infinity undef undefined missing empty blank nothing novalue "
		"true false dbnull systemdbnull systemobject objectobject",
		word);
}

/* Writes 9 for each run of digits and a period for a decimal comma, and leaves out spaces. */
static const char *shape_of(const char *cell, char ret[WORD_SIZE])
{
	size_t len = 0;

	for (const char *at = cell; *at && len < WORD_SIZE - 1; at++)
		if (isdigit((unsigned char)*at)) {
			at += strspn(at, DIGITS) - 1;
			ret[len++] = '9';
		} else if (*at != ' ') {
			ret[len++] =
				(char)(*at == ',' ? '.' : tolower((unsigned char)*at));
		}
	ret[len] = '\0';
	return ret;
}

/* Groups of three digits, or of two as in India, or else zeros as the only decimals. */
static bool is_formatted(const char *cell)
{
	const size_t first = strspn(cell, DIGITS);
	const char *at = cell + first;
	size_t group = 0;

	while (first && first <= 3 && *cell != '0' && *at && strchr(".,' ", *at)) {
		const char *digits = at + 1 + strspn(at + 1, " ");
		const size_t len = strspn(digits, DIGITS);

		if (len != 3 && (len != 2 || *at != ',' || digits[len] != ','))
			break;
		group = len;
		at = digits + len;
	}
	if (!*at)
		return group == 3;
	return first && strchr(".,", *at) && at[1] && !at[1 + strspn(at + 1, "0")];
}

static bool has_lost_digits(const char *cell)
{
	const size_t len = strlen(cell);
	const char *rest = cell + (len > STORED_DIGITS ? STORED_DIGITS : SHOWN_DIGITS);

	return len >= LONG_DIGITS && *cell != '0' && strspn(cell, DIGITS) == len &&
	       !rest[strspn(rest, "0")];
}

enum damage damage_of(const char *cell)
{
	char shape[WORD_SIZE];

	if (is_error(cell))
		return DAMAGE_ERROR;
	if (is_null(cell))
		return DAMAGE_NULL;
	/* 12E4567 and 12E-4567 are serial numbers. */
	if (role_has_word("9e+9 9.e+9 9.9e+9 9.9e9 9.9e-9 9.9d+9 9.9x9^9 9.9*9^9",
		    shape_of(cell, shape)))
		return DAMAGE_ROUNDED;
	if (strchr(cell, '"') || str_has_suffix(cell, "'"))
		return DAMAGE_QUOTE;
	if (is_formatted(cell) || strcmp(cell, "0") == 0 || strcmp(shape, "9/9/9") == 0)
		return DAMAGE_FORMATTED;
	return has_lost_digits(cell) ? DAMAGE_ZEROS : DAMAGE_NONE;
}

#define AS_TEXT "format the column as text, and enter the value again"
#define IF_RIGHT ", or put an apostrophe before it if it is correct"

const char *damage_text(enum damage damage)
{
	static const char *const texts[] = {[DAMAGE_NONE] = "",
		[DAMAGE_FORMATTED] = "looks like a reformatted number; " AS_TEXT IF_RIGHT,
		[DAMAGE_ZEROS] = "may have been rounded; " AS_TEXT IF_RIGHT,
		[DAMAGE_QUOTE] = "contains a quote; remove the quote" IF_RIGHT,
		[DAMAGE_ROUNDED] = "is a rounded number; " AS_TEXT,
		[DAMAGE_ERROR] =
			"is a spreadsheet's error or formula; enter the value itself",
		[DAMAGE_NULL] = "stands for a missing value; enter the value" IF_RIGHT};

	return texts[damage];
}
