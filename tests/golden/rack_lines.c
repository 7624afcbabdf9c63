/* SPDX-License-Identifier: MIT */
/*
 * What serve/rack.c makes of a boot server's log, for rack.py: `rack_lines DOCUMENT <LOG` prints the line of each
 * request's machine, then those of all machines ten minutes later. '!' marks one that needs a person.
 * Then come the page's data and the metrics, a second after the last request.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/fs.h"
#include "formats/json.h"
#include "serve/rack_view.h"

static void print(const struct rack_machine *machine, int64_t now)
{
	char text[512];
	bool needs_person = rack_describe(machine, NULL, now, text, sizeof(text));

	(void)printf("%c %-9s %-10s %s\n", needs_person ? '!' : ' ', machine->name,
		machine->address, text);
}

static int print_view(const struct rack *rack, int64_t now)
{
	json_t *view CLEANUP(json_done) =
		rack_view(rack, &(struct rack_scene){"lab", NULL, NULL, now});
	struct buf metrics CLEANUP(buf_done) = BUF_INIT;

	(void)puts("page:");
	return json_dumpf(view, stdout, JSON_REAL_PRECISION(9)) < 0 ||
	       rack_add_metrics(view, &metrics) < 0 || printf("\n%s", metrics.bytes) < 0;
}

int main(int argc, char **argv)
{
	struct cluster_document document CLEANUP(cluster_document_done) = {.serial = 0};
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct rack rack CLEANUP(rack_done) = {.count = 0};
	struct role_mistakes mistakes = {.count = 0};
	struct err err = ERR_INIT;
	char line[65536];
	int64_t now = 0;

	if (argc != 2 ||
		fs_read_fd(open(argv[1], O_RDONLY), argv[1], FS_TEXT_MAX, &text, &err) <
			0 ||
		cluster_document_parse(text.bytes, text.len, &document, &mistakes, &err) <
			0 ||
		rack_set_document(&rack, &document) < 0)
		return 2;
	while (fgets(line, sizeof(line), stdin)) {
		json_t *request CLEANUP(json_done) = json_loads(line, 0, NULL);
		const struct rack_machine *machine = rack_take(&rack, request);

		if (machine)
			print(machine, now = machine->heard);
		else
			(void)puts("  -");
	}
	(void)puts("later:");
	for (size_t i = 0; i < rack.count; i++)
		print(&rack.machines[i], now + 600);
	return print_view(&rack, now + 1);
}
