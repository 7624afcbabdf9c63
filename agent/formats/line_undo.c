/* SPDX-License-Identifier: MIT */
#include "formats/line_undo.h"

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Numbers in the table that compares two texts: 4 MiB. */
#define CELLS_MAX (1024U * 1024U)

#define NO_LINE SIZE_MAX

/* same: for each line of the written text the line of this one that it is, or NO_LINE. Both
 * arrays have one more element, for the end. */
struct text {
	const char **lines;
	size_t count;
	size_t *same;
};

static void text_done(struct text *text)
{
	free(text->lines);
	free(text->same);
}

static int split(const char *bytes, struct text *ret)
{
	size_t count = 0;

	for (const char *p = bytes; *p; p = str_next_line(p))
		count++;
	ret->lines = calloc(count + 1, sizeof(*ret->lines));
	if (!ret->lines)
		return -ENOMEM;
	ret->count = count;
	for (size_t i = 0; i <= count; i++, bytes = str_next_line(bytes))
		ret->lines[i] = bytes;
	return 0;
}

static bool is_same(const struct text *a, size_t from_a, const struct text *b,
	size_t from_b, size_t count)
{
	size_t len = (size_t)(a->lines[from_a + count] - a->lines[from_a]);

	return len == (size_t)(b->lines[from_b + count] - b->lines[from_b]) &&
	       memcmp(a->lines[from_a], b->lines[from_b], len) == 0;
}

/* Two texts where their beginnings and ends, which are the same, are cut off. */
struct middle {
	const struct text *written;
	struct text *text;
	size_t begin; /* in both */
	size_t rows;  /* lines of written */
	size_t width; /* lines of text, and one */
};

/* The longest common subsequence: longest[i][k] is its length from these lines on. */
static void match_middle(const struct middle *m, uint32_t *longest)
{
	for (size_t i = m->rows; i-- > 0;)
		for (size_t k = m->width - 1; k-- > 0;) {
			uint32_t *cell = &longest[i * m->width + k];

			if (is_same(m->written, m->begin + i, m->text, m->begin + k, 1))
				*cell = cell[m->width + 1] + 1;
			else
				*cell = cell[m->width] > cell[1] ? cell[m->width]
								 : cell[1];
		}
	for (size_t i = 0, k = 0; i < m->rows && k < m->width - 1;) {
		const uint32_t *cell = &longest[i * m->width + k];

		if (is_same(m->written, m->begin + i, m->text, m->begin + k, 1))
			m->text->same[m->begin + i++] = m->begin + k++;
		else if (cell[m->width] >= cell[1])
			i++;
		else
			k++;
	}
}

/* Fills text->same. Returns 1, or 0 when too many lines differ. */
static int match(const struct text *written, struct text *text)
{
	size_t begin = 0, end = written->count, text_end = text->count;
	struct middle middle = {.written = written, .text = text};
	uint32_t *longest;

	text->same = malloc((written->count + 1) * sizeof(*text->same));
	if (!text->same)
		return -ENOMEM;
	for (size_t i = 0; i < written->count; i++)
		text->same[i] = NO_LINE;
	text->same[end] = text_end;
	for (; begin < end && begin < text_end && is_same(written, begin, text, begin, 1);
		begin++)
		text->same[begin] = begin;
	while (end > begin && text_end > begin &&
		is_same(written, end - 1, text, text_end - 1, 1))
		text->same[--end] = --text_end;
	middle.begin = begin;
	middle.rows = end - begin;
	middle.width = text_end - begin + 1;
	if (middle.width > CELLS_MAX / (middle.rows + 1))
		return 0;
	longest = calloc((middle.rows + 1) * middle.width, sizeof(*longest));
	if (!longest)
		return -ENOMEM;
	match_middle(&middle, longest);
	free(longest);
	return 1;
}

/* Lines [from, to) of written, which took the place of lines [from, to) of before. */
struct change {
	size_t from, to;
	size_t before_from, before_to;
};

/* True when now has the lines of the change as they were written, beside each other. Where the
 * change only removed lines, one beside them tells the place. */
static bool find_change(
	const struct text *now, const struct change *change, size_t *ret_place)
{
	size_t from = change->from, count = change->to - from;

	if (!count && from && now->same[from - 1] != NO_LINE)
		*ret_place = now->same[from - 1] + 1;
	else
		*ret_place = from || count ? now->same[from] : 0;
	for (size_t i = 1; i < count; i++)
		if (now->same[from + i] != *ret_place + i)
			return false;
	return *ret_place != NO_LINE;
}

/* True when now has what was there before where the lines of the change were, or, when the
 * change only added lines, none of them. */
static bool is_undone(
	const struct text *before, const struct text *now, const struct change *change)
{
	size_t count = change->before_to - change->before_from;
	size_t begin = change->from ? now->same[change->from - 1] : 0;
	size_t end = now->same[change->to];

	for (size_t i = change->from; i < change->to; i++)
		if (now->same[i] != NO_LINE)
			return false;
	if (!count)
		return true;
	if (begin == NO_LINE || end == NO_LINE)
		return false;
	for (begin += change->from > 0; begin + count <= end; begin++)
		if (is_same(before, change->before_from, now, begin, count))
			return true;
	return false;
}

static int add_lines(struct buf *ret, const struct text *text, size_t from, size_t to)
{
	return buf_add(
		ret, text->lines[from], (size_t)(text->lines[to] - text->lines[from]));
}

/* Copies now up to the change, and what was there before it. copied: lines of now so far. */
static int undo_change(const struct text *before, const struct text *now,
	const struct change *change, size_t *copied, struct buf *ret)
{
	size_t place;

	if (is_undone(before, now, change))
		return 1;
	if (!find_change(now, change, &place))
		return 0;
	if (add_lines(ret, now, *copied, place) < 0 ||
		add_lines(ret, before, change->before_from, change->before_to) < 0)
		return -ENOMEM;
	*copied = place + change->to - change->from;
	return 1;
}

static int undo(const struct text *before, const struct text *written,
	const struct text *now, struct buf *ret)
{
	struct change change = {.to = 0};
	size_t copied = 0;

	for (; change.to <= written->count; change.to++, change.before_to++) {
		change.from = change.to;
		change.before_from = change.before_to;
		while (before->same[change.to] == NO_LINE)
			change.to++;
		change.before_to = before->same[change.to];
		if (change.to > change.from || change.before_to > change.before_from) {
			int rc = undo_change(before, now, &change, &copied, ret);

			if (rc <= 0)
				return rc;
		}
	}
	return add_lines(ret, now, copied, now->count) < 0 ? -ENOMEM : 1;
}

/* The lines that only one of the two has; SIZE_MAX when they cannot be compared. */
static size_t count_differences(const struct text *before, const char *bytes)
{
	struct text text CLEANUP(text_done) = {.count = 0};
	size_t count;

	if (split(bytes, &text) < 0 || match(before, &text) <= 0)
		return SIZE_MAX;
	count = before->count + text.count;
	for (size_t i = 0; i < before->count; i++)
		count -= text.same[i] == NO_LINE ? 0 : 2;
	return count;
}

/* True when undone is nearer to before than now is, or that cannot be told. */
static bool is_nearer(const struct text *before, const char *undone, const char *now)
{
	size_t count = count_differences(before, undone);

	return count == SIZE_MAX || count < count_differences(before, now);
}

static bool ends_in_line(const char *text)
{
	return !*text || str_has_suffix(text, "\n");
}

/* Length of the result without the newline at its end, when it ends as a text that has none. */
static size_t cut_newline(const struct buf *text, const struct text *last_lines,
	const char *before, const char *now)
{
	const char *last =
		last_lines->count ? last_lines->lines[last_lines->count - 1] : "";
	bool cut = !ends_in_line(now) ||
		   (!ends_in_line(before) && str_has_suffix(buf_text(text), last));

	return text->len - (cut && text->len > 0);
}

int line_undo(const char *before, const char *written, const char *now, struct buf *ret)
{
	const char *const all[] = {before, written, now};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct buf copies[3] = {BUF_INIT, BUF_INIT, BUF_INIT};
	struct text texts[3] = {{.count = 0}};
	int rc = 0;

	/* A last line without a newline is the same as one that others follow. */
	for (size_t i = 0; i < ARRAY_LEN(texts) && rc == 0; i++) {
		rc = buf_printf(
			&copies[i], "%s%s", all[i], ends_in_line(all[i]) ? "" : "\n");
		if (rc == 0)
			rc = split(buf_text(&copies[i]), &texts[i]);
	}
	if (rc == 0)
		rc = match(&texts[1], &texts[0]);
	if (rc == 1)
		rc = match(&texts[1], &texts[2]);
	if (rc == 1)
		rc = undo(&texts[0], &texts[1], &texts[2], &text);
	/* Where a person has put the earlier text back, lines that recur can be taken for written
	 * ones, and what was removed beside them would come twice. */
	if (rc == 1 && !is_nearer(&texts[0], buf_text(&text), buf_text(&copies[2])))
		rc = buf_add_str(ret, now) < 0 ? -ENOMEM : 1;
	else if (rc == 1 && buf_add(ret, buf_text(&text),
				    cut_newline(&text, &texts[0], before, now)) < 0)
		rc = -ENOMEM;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		text_done(&texts[i]);
		buf_done(&copies[i]);
	}
	return rc;
}
