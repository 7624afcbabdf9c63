/* SPDX-License-Identifier: MIT */
#include "record/history.h"

#include <inttypes.h>
#include <string.h>

#include "record/record.h"

/* Leaves room to add to a revision. */
#define REVISION_MAX ((uint64_t)INT64_MAX)

static uint64_t parse_number(const char *text)
{
	uint64_t number = 0;

	return str_to_u64(text, REVISION_MAX, &number) ? number : 0;
}

static bool find_number(const struct buf *text, const char *key, uint64_t *ret)
{
	char value[32];

	record_value(text, key, value, sizeof(value));
	*ret = parse_number(value);
	return *value != '\0';
}

int history_parse(const struct buf *text, struct history *ret)
{
	uint64_t unverified = 0;

	(void)find_number(text, "base", &ret->base);
	ret->is_outdated = find_number(text, "outdated", &ret->cluster);
	ret->expects_marker = find_number(text, "unverified", &unverified);
	TRY(record_values(text, "revision", &ret->later));
	ret->head = ret->base;
	for (size_t i = 0; i < ret->later.count; i++)
		if (parse_number(ret->later.items[i]) > ret->head)
			ret->head = parse_number(ret->later.items[i]);
	return 0;
}

void history_format(const struct history *history, struct buf *ret)
{
	buf_printf(ret, "base=%" PRIu64 "\n", history->base);
	for (size_t i = 0; i < history->later.count; i++)
		if (parse_number(history->later.items[i]) > history->base)
			buf_printf(ret, "revision=%s\n", history->later.items[i]);
	if (history->is_outdated)
		buf_printf(ret, "outdated=%" PRIu64 "\n", history->cluster);
	if (history->expects_marker)
		buf_add_str(ret, "unverified=1\n");
	ret->failed |= history->later.failed;
}

bool history_includes(const struct history *history, uint64_t revision)
{
	return revision <= history->base ||
	       strlist_has(&history->later, PATH("%" PRIu64, revision));
}

void history_done(struct history *history)
{
	strlist_done(&history->later);
}

static uint64_t read_number(int fd, const char *path)
{
	char line[32];

	return fs_read_line(fd, path, line, sizeof(line)) == 0 ? parse_number(line) : 0;
}

struct history_mark history_read_mark(int fd)
{
	return (struct history_mark){
		read_number(fd, RECORD_ROLE_REVISION), read_number(fd, RECORD_RECOVERED)};
}
