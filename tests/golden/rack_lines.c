/* SPDX-License-Identifier: MIT */
/*
 * What site/rack/rack.c makes of a boot server's log, for rack.py: `rack_lines DOCUMENT <LOG` prints the line of each
 * request's machine, then those of all machines ten minutes later. '!' marks one that needs a person.
 * Then come the page's data and the metrics, a second after the last request.
 *
 * Two more kinds of lines may stand in LOG. {"api": NODELIST} is an answer of the API server, or with null a failure
 * to get one; from the first on there is a cluster. {"look": SECONDS} prints the states on the page and promenade_held.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "base/fs.h"
#include "formats/json.h"
#include "site/rack/nodes.h"
#include "site/rack/rack_view.h"

static void print(const struct rack_machine *machine, const char *version, int64_t now)
{
	struct verdict verdict;

	rack_judge(machine, &(struct rack_scene){"lab", version, NULL, now}, &verdict);
	(void)printf("%c %-9s %-10s %.511s\n", verdict.needs_person ? '!' : ' ',
		machine->name, machine->address, verdict.line);
}

static void take_api(struct nodes *nodes, const json_t *list, struct rack *rack)
{
	const json_t *items = json_object_get(list, "items");

	nodes->child = (struct proc_child){.output = memfd_create("nodes", MFD_CLOEXEC)};
	for (size_t i = 0; i < json_array_size(items); i++)
		nodes_print(nodes->child.output, json_array_get(items, i));
	nodes_take_answer(nodes, json_is_object(list), rack);
	fd_close(&nodes->child.output);
	(void)puts("  api");
}

static void look(const struct rack *rack, const char *version, int64_t now)
{
	json_t *view CLEANUP(json_done) =
		rack_view(rack, &(struct rack_scene){"lab", version, NULL, now});
	const json_t *machines = json_object_get(view, "machines");
	struct buf metrics CLEANUP(buf_done) = BUF_INIT;

	(void)printf("look at %lld:\n", (long long)now);
	for (size_t i = 0; i < json_array_size(machines); i++) {
		const json_t *machine = json_array_get(machines, i);

		if (strcmp(json_text_at(machine, "state"), "unseen") != 0)
			(void)printf("    %s is %s: %s\n", json_text_at(machine, "name"),
				json_text_at(machine, "state"),
				json_text_at(machine, "text"));
	}
	if (rack_add_metrics(view, &metrics) < 0)
		exit(2);
	for (char *rest = metrics.bytes, *line; (line = strsep(&rest, "\n"));)
		if (str_has_prefix(line, "promenade_held"))
			(void)printf("    %s\n", line);
}

static int print_view(const struct rack *rack, const char *version, int64_t now)
{
	json_t *view CLEANUP(json_done) =
		rack_view(rack, &(struct rack_scene){"lab", version, NULL, now});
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
	struct nodes nodes CLEANUP(nodes_done) = {.failures = 0};
	const char *version = NULL;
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
		const struct rack_machine *machine;

		if (json_object_get(request, "api")) {
			version = "1.34.2";
			take_api(&nodes, json_object_get(request, "api"), &rack);
		} else if (json_object_get(request, "look")) {
			now = json_integer_value(json_object_get(request, "look"));
			look(&rack, version, now);
		} else if ((machine = rack_take(&rack, request))) {
			print(machine, version, now = machine->heard);
		} else {
			(void)puts("  -");
		}
	}
	(void)puts("later:");
	for (size_t i = 0; i < rack.count; i++)
		print(&rack.machines[i], version, now + 600);
	return print_view(&rack, version, now + 1);
}
