/* SPDX-License-Identifier: MIT */
#include "site/serve/machine_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static void add_line(const struct rack_machine *machine, const char *text, int width,
	struct strlist *ret)
{
	strlist_printf(ret, "%-*s  %-15s  %s", width,
		machine->name[0] ? machine->name : PATH("?%u", machine->number),
		machine->address, text);
}

/* The block cuts long lines. Most failures come again at once, with their remedy. */
static void say_whole_cause(const struct site *site, const struct rack_machine *machine)
{
	if (machine->state == RACK_HELD && machine->name[0] &&
		(machine->remedy[0] || (int64_t)time(NULL) - machine->heard > 1))
		screen_say_once(site->screen, "%s: %s%s%s", machine->name, machine->text,
			machine->remedy[0] ? ". " : "", machine->remedy);
}

/* Where the terminal has no room for all, those that need a person come first, and those that are done are counted. */
void machine_list_show(
	const struct site *site, const struct rack *rack, const struct rack_scene *scene)
{
	const char *end = *site->first.name ? "Ready" : "prepared";
	const size_t room = screen_room(), count = rack->count;
	struct strlist block CLEANUP(strlist_done) = STRLIST_INIT;
	size_t done = 0;
	int width = 1;

	for (size_t i = 0; i < count; i++)
		if ((int)strlen(rack->machines[i].name) > width)
			width = (int)strlen(rack->machines[i].name);
	strlist_add(&block, "");
	for (int pass = 0; pass < (count < room ? 1 : 3); pass++)
		for (size_t i = 0; i < count; i++) {
			const struct rack_machine *machine = &rack->machines[i];
			struct verdict verdict;
			bool is_done;
			int rank;

			rack_judge(machine, scene, &verdict);
			is_done = strcmp(verdict.state, "ready") == 0;
			rank = verdict.needs_person                              ? 0
			       : is_done || strcmp(verdict.state, "unseen") == 0 ? 2
										 : 1;
			done += pass == 0 && is_done;
			if (pass == 0 && room != SIZE_MAX && verdict.needs_person)
				say_whole_cause(site, machine);
			if ((count < room || rank == pass) && block.count < room)
				add_line(machine, verdict.line, width, &block);
		}
	if (block.failed)
		return;
	free(block.items[0]);
	if (asprintf(&block.items[0], "%zu of %zu machines are %s", done,
		    rack->named_count, end) < 0)
		block.items[0] = NULL;
	else
		screen_show(site->screen, &block);
}
