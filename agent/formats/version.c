/* SPDX-License-Identifier: MIT */
#include "formats/version.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

/* Reads digits at *text into ret; false when there are none or they overflow. */
static bool take_number(const char **text, unsigned int *ret)
{
	const char *p = *text;
	unsigned int value = 0;

	if (!is_digit(*p))
		return false;
	for (; is_digit(*p); p++) {
		unsigned int digit = (unsigned int)(*p - '0');

		/* VERSION_RC_NONE is reserved. */
		if (value > (VERSION_RC_NONE - 1 - digit) / 10)
			return false;
		value = value * 10 + digit;
	}
	*text = p;
	*ret = value;
	return true;
}

int version_parse(const char *text, struct version *ret)
{
	struct version version = {.rc = VERSION_RC_NONE};
	size_t count = 0;

	if (!take_number(&text, &version.major) || *text++ != '.' ||
		!take_number(&text, &version.minor))
		return -EINVAL;
	if (text[0] == '.' && is_digit(text[1])) {
		text++;
		if (!take_number(&text, &version.sublevel))
			return -EINVAL;
	}
	/* -rc3, -45, -553.16.1; Fedora has -0.rc3.26, Ubuntu's builds of Linux -060800rc3 */
	while (*text == '-' || (*text == '.' && count) || *text == 'r') {
		text += *text != 'r';
		if (strncmp(text, "rc", 2) == 0 && is_digit(text[2])) {
			text += 2;
			if (!take_number(&text, &version.rc))
				return -EINVAL;
		} else if (count == ARRAY_LEN(version.build) ||
			   !take_number(&text, &version.build[count++])) {
			break;
		}
	}
	/* Debian's second upload of a version is 6.12.48+deb13+1. */
	if (!count && strncmp(text, "+deb", 4) == 0) {
		text += 4 + strspn(text + 4, "0123456789");
		if (*text++ == '+')
			(void)take_number(&text, &version.build[0]);
	}
	*ret = version;
	return 0;
}

int version_compare(const struct version *a, const struct version *b)
{
	const unsigned int pairs[][2] = {{a->major, b->major}, {a->minor, b->minor},
		{a->sublevel, b->sublevel}, {a->rc, b->rc}, {a->build[0], b->build[0]},
		{a->build[1], b->build[1]}, {a->build[2], b->build[2]},
		{a->build[3], b->build[3]}};

	for (size_t i = 0; i < ARRAY_LEN(pairs); i++)
		if (pairs[i][0] != pairs[i][1])
			return pairs[i][0] < pairs[i][1] ? -1 : 1;
	return 0;
}

const char *version_rule(const char *rule, const char **ret_words)
{
	bool at_least = strncmp(rule, ">= ", 3) == 0;

	*ret_words = at_least ? "at least" : "newer than";
	return rule + (at_least ? 3 : 0);
}
