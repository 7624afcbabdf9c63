/* SPDX-License-Identifier: MIT */
/*
 * Records of pstore put together. kmsg_dump() hands the end of the log out first, so that
 * part 1 is the newest piece and a panic reads from its highest part down (fs/pstore/
 * platform.c pstore_dump()). The number in a file's name grows from part to part and from
 * panic to panic with every backend.
 */
#include "check/log/pstore.h"

#include <errno.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check/log/kmsg_bus.h"
#include "check/log/kmsg_patterns.h"
#include "check/log/kmsg_trace.h"

struct piece {
	uint64_t id;
	uint64_t part; /* 0: not told */
	const struct pstore_record *record;
};

void pstore_panic_done(struct pstore_panic *panic)
{
	buf_done(&panic->text);
	strlist_done(&panic->names);
}

/* "Panic#1 Part3" in the first line: 3. */
static uint64_t part_of(const char *text)
{
	static const char word[] = " Part";
	size_t len = strcspn(text, "\n");
	const char *at = strstr(text, word);

	return at && at < text + len ? strtoull(at + strlen(word), NULL, 10) : 0;
}

static int by_id(const void *a, const void *b)
{
	const struct piece *one = a, *other = b;

	if (one->id != other->id)
		return one->id < other->id ? -1 : 1;
	return strcmp(one->record->name, other->record->name);
}

/* The text of a line without "<4>[   12.345678] ", into line[size]. */
static void copy_line(const char *text, char *line, size_t size)
{
	if (*text == '<') {
		text += strcspn(text, ">\n");
		text += *text == '>';
	}
	if (*text == '[') {
		text += strcspn(text, "]\n");
		text += *text == ']';
		text += *text == ' ';
	}
	str_copy_bytes(line, size, text, strcspn(text, "\n"));
	str_make_printable(line);
}

/* What one death's text says. */
struct death {
	char panic[300];
	char oops[300]; /* the first, which caused the panic */
	struct kmsg_trace trace;
	char module[32]; /* that died */
	char before[32]; /* that is in a trace before any of both lines */
	char device[16]; /* that had a grave error before the panic, "" none */
};

static void look_at_line(const char *line, const char *rest, struct death *death)
{
	char name[32];

	if (str_has_prefix(line, "Kernel panic"))
		(void)str_copy(death->panic, sizeof(death->panic), line);
	else if (!*death->oops && kmsg_is_oops(line))
		(void)str_copy(death->oops, sizeof(death->oops), line);
	if (kmsg_trace_next(&death->trace, line, name)) {
		char *module =
			*death->panic || *death->oops ? death->module : death->before;

		if (!*module)
			(void)str_copy(module, sizeof(death->module), name);
	}
	if (!*death->panic && kmsg_bus_level(line, rest, name) == CHECK_FAIL && *name)
		(void)str_copy(death->device, sizeof(death->device), name);
}

/* These panics stop whatever runs at that time (ghes.c, mce/core.c, x86's nmi.c, hpwdt.c). */
static bool is_of_hardware(const char *panic)
{
	return strstr(panic, "ardware error") || strstr(panic, "achine check") ||
	       strstr(panic, "NMI");
}

/* A record also has the log before the death, in which warnings may have traces. So only
 * traces after the first oops or panic count, or all of them when no such line is left. */
static void look_at_death(const char *text, struct death *ret)
{
	*ret = (struct death){.trace = {.left = INT_MAX}};
	while (*text) {
		char line[512];

		copy_line(text, line, sizeof(line));
		text = str_next_line(text);
		look_at_line(line, text, ret);
	}
	/* The kernel panics with "Fatal exception" at the end of an oops (die()). Here the
	 * first line of the oops is lost, and the trace before the panic belongs to it. */
	if (!*ret->module && !*ret->oops &&
		(!*ret->panic || strstr(ret->panic, "Fatal exception")))
		(void)str_copy(ret->module, sizeof(ret->module), ret->before);
	if (!*ret->oops && is_of_hardware(ret->panic))
		ret->module[0] = '\0';
	else
		ret->device[0] = '\0';
}

/* "Fatal exception" is no reason; the oops before it is. */
static void say_why(const struct death *death, struct pstore_panic *ret)
{
	const char *line = *death->panic ? death->panic : death->oops;
	bool is_nic = kmsg_trace_is_nic(death->module);

	if (*death->oops && (!*death->panic || strstr(death->panic, "Fatal exception")))
		line = death->oops;
	ret->in_driver += is_nic;
	/* Of several deaths one in a driver of network cards is told, else the newest. */
	if ((!is_nic && kmsg_trace_is_nic(ret->module)) || !(*line || *death->module))
		return;
	(void)str_copy(ret->module, sizeof(ret->module), death->module);
	(void)snprintf(ret->line, sizeof(ret->line), "%.250s%s%s", line,
		*death->device ? ", after an error of " : "", death->device);
}

/* Adds count pieces of one death, from the highest part down. */
static int add_death(const struct piece *pieces, size_t count, struct pstore_panic *ret)
{
	size_t start = ret->text.len;
	struct death death;

	for (size_t i = count; i > 0; i--) {
		const char *text = pieces[i - 1].record->text;
		size_t len = strlen(text);

		buf_add(&ret->text, text, len);
		if (len && text[len - 1] != '\n')
			buf_add_str(&ret->text, "\n");
	}
	if (ret->text.failed)
		return -ENOMEM;
	look_at_death(buf_text(&ret->text) + start, &death);
	ret->deaths++;
	say_why(&death, ret);
	return 0;
}

static int add_all(const struct piece *pieces, size_t count, struct pstore_panic *ret)
{
	uint64_t part = pieces[0].part;
	size_t first = 0;

	for (size_t i = 1; i <= count; i++) {
		bool unread = i < count && !*pieces[i].record->text;

		/* The parts of one death count up. A record without a part number is a
		 * death of its own; one that could not be read starts none. */
		if (unread)
			continue;
		if (i < count && pieces[i].part > part) {
			part = pieces[i].part;
			continue;
		}
		TRY(add_death(pieces + first, i - first, ret));
		first = i;
		part = i < count ? pieces[i].part : 0;
	}
	return 0;
}

int pstore_judge(
	const struct pstore_record *records, size_t count, struct pstore_panic *ret)
{
	struct pstore_panic found = {.found = false};
	struct piece *pieces = calloc(count ? count : 1, sizeof(*pieces));
	int code = pieces ? 0 : -ENOMEM;

	for (size_t i = 0; i < count && code == 0; i++) {
		const char *id = strrchr(records[i].name, '-');

		if (!str_has_prefix(records[i].name, "dmesg-"))
			continue;
		pieces[found.records++] = (struct piece){strtoull(id + 1, NULL, 10),
			part_of(records[i].text), &records[i]};
		if (*records[i].text)
			code = strlist_add(&found.names, records[i].name);
	}
	if (code == 0 && found.records) {
		found.found = true;
		qsort(pieces, found.records, sizeof(*pieces), by_id);
		code = add_all(pieces, found.records, &found);
	}
	free(pieces);
	if (code < 0) {
		pstore_panic_done(&found);
		return code;
	}
	*ret = found;
	return 0;
}
