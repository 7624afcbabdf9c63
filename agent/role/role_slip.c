/* SPDX-License-Identifier: MIT */
#include "role/role_slip.h"

#include <string.h>

#include "base/str.h"

static const char unfilled[] =
	"a template that was not filled in; write the value in its place";
static const char unfilled_file[] =
	"a template that was not filled in; write the text in its place, or put this one below a '|' if the file shall have it";
static const char space[] =
	"a non-breaking or other special space; type a plain one in its place";
static const char invisible[] = "an invisible character; delete it";
static const char stray[] = "a mark of a merge or of a web page; delete this line";

static const struct mark {
	const char *begin;
	const char *end; /* of a template */
	bool first;      /* is a slip only where a value begins */
	const char *advice;
} marks[] = {
	{"{{", "}}", false, unfilled},
	{"{%", "%}", false, unfilled},
	{"{#", "#}", false, unfilled},
	{"<%", "%>", false, unfilled},
	{"%{", "}", false, unfilled},
	{"${", "}", false, unfilled},
	{"$(", ")", false, unfilled},
	{"$", NULL, true, unfilled},
	{"\u00a0", NULL, false, space},
	{"\u2007", NULL, false, space},
	{"\u202f", NULL, false, space},
	{"\u3000", NULL, false, space},
	{"\u200b", NULL, false, invisible},
	{"\ufeff", NULL, false, invisible},
	{"<<<<", NULL, true, stray},
	{">>>>", NULL, true, stray},
	{"====", NULL, true, stray},
	{"```", NULL, true, stray},
	/* U+2000 to U+203F */
	{"\xe2\x80", NULL, true, "a typographic quote or dash; type the plain ones"},
};

static bool is_slip(const struct mark *mark, const char *text, size_t offset,
	enum role_slip_scope scope)
{
	const char *end;

	if (!str_has_prefix(text + offset, mark->begin) || (mark->first && offset))
		return false;
	if (scope == ROLE_SLIP_ANYWHERE || (scope == ROLE_SLIP_LINE && !mark->end))
		return true;
	end = mark->end && !offset ? strstr(text, mark->end) : NULL;
	return end && !end[strlen(mark->end)];
}

struct role_slip role_slip_in_value(const char *text, enum role_slip_scope scope)
{
	for (size_t offset = 0; text[offset]; offset++)
		for (size_t i = 0; i < ARRAY_LEN(marks); i++)
			if (text[offset] == *marks[i].begin &&
				is_slip(&marks[i], text, offset, scope))
				return (struct role_slip){offset,
					scope == ROLE_SLIP_FILE ? unfilled_file
								: marks[i].advice};
	return (struct role_slip){0, NULL};
}

struct role_slip role_slip_of_colon(const char *text)
{
	size_t key = strcspn(text, ":=[{ \t\r\n");
	size_t next = key + strspn(text + key, " \t\r");
	struct role_slip slip = role_slip_in_value(text, ROLE_SLIP_ANYWHERE);

	if (slip.advice && slip.offset <= next + (text[next] == ':'))
		return slip;
	if (text[next] == ':')
		return (struct role_slip){
			next + 1, "a space is missing here, behind the ':'"};
	if (text[next] == '=')
		return (struct role_slip){next, "type ': ' in the place of '='"};
	return (struct role_slip){key, "a ':' is missing here, behind the key"};
}
