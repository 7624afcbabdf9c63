/* SPDX-License-Identifier: MIT */
/*
 * Lines of a boot server's log, to which anybody on its network adds. No machine of the document loses its name or its
 * match, and what is shown of any machine cannot command a terminal.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "site/rack/rack_store.h"
#include "site/rack/rack_view.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static struct cluster_machine machines[] = {
	{.name = (char[]){"by-uuid"},
		.match.uuid = (char[]){"4c4c4544-0042-3510-8052-000000000001"}},
	{.name = (char[]){"by-mac"}, .match.mac = (char[]){"52:54:00:00:00:02"}},
	{.name = (char[]){"by-serial"}, .match.serial = (char[]){"S3"}}};

static void demand(bool holds)
{
	if (!holds)
		abort();
}

static void check_printable(const char *text)
{
	for (const unsigned char *at = (const unsigned char *)text; *at; at++)
		demand(*at >= ' ' && *at != 0x7f &&
			!(*at == 0xc2 && at[1] >= 0x80 && at[1] < 0xa0));
}

/* Each line of the metrics is a comment or a sample. */
static void check_view(const struct rack *rack)
{
	json_t *view CLEANUP(json_done) = rack_view(
		rack, &(struct rack_scene){"lab", "1.34.2", "by-mac", 1800000000});
	struct buf metrics CLEANUP(buf_done) = BUF_INIT;

	demand(json_array_size(json_object_get(view, "machines")) == ARRAY_LEN(machines));
	demand(rack_add_metrics(view, &metrics) == 0);
	for (char *rest = metrics.bytes, *line; *(line = strsep(&rest, "\n"));)
		demand(*line == '#' || (str_has_prefix(line, "promenade_") &&
					       strchr(line, ' ') == strrchr(line, ' ')));
}

static void check(const struct rack *rack)
{
	check_view(rack);
	for (size_t i = 0; i < rack->count; i++) {
		const struct rack_machine *machine = &rack->machines[i];
		const char *value;
		struct verdict verdict;

		rack_judge(machine,
			&(struct rack_scene){"lab", "1.34.2", "by-mac", 1800000000},
			&verdict);
		check_printable(verdict.line);
		check_printable(machine->address);
		demand(strcmp(machine->name,
			       i < ARRAY_LEN(machines) ? machines[i].name : "") == 0);
		if (i < ARRAY_LEN(machines))
			demand(rack_key_of(&machines[i].match, &value) == machine->key &&
				strcmp(machine->ids[machine->key], value) == 0);
	}
}

static bool has_cut_id(const struct rack *rack)
{
	for (size_t i = 0; i < rack->count * RACK_KEYS; i++)
		if (strlen(rack->machines[i / RACK_KEYS].ids[i % RACK_KEYS]) ==
			RACK_ID_SIZE - 1)
			return true;
	return false;
}

/* A checkpoint gives the same page, and a damaged one crashes nothing. */
static void check_stored(const struct rack *rack, const struct cluster_document *document,
	const uint8_t *noise, size_t len)
{
	const struct rack_scene scene = {"lab", "1.34.2", "by-mac", 1800000000};
	json_t *before CLEANUP(json_done) = rack_view(rack, &scene);

	for (int is_damaged = 0; is_damaged <= (len > 0); is_damaged++) {
		struct rack restored CLEANUP(rack_done) = {.count = 0};
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		json_t *after CLEANUP(json_done) = NULL;

		demand(rack_store(rack, &text) == 0);
		if (is_damaged)
			text.bytes[len % text.len] = (char)noise[len / 2];
		demand(rack_restore(&restored, text.bytes) || is_damaged);
		demand(rack_set_document(&restored, document) == 0);
		after = rack_view(&restored, &scene);
		demand(is_damaged || has_cut_id(rack) || json_equal(before, after));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	const struct cluster_document document = {
		.machines = machines, .machine_count = ARRAY_LEN(machines)};
	struct rack rack CLEANUP(rack_done) = {.count = 0};
	char *text = strndup((const char *)bytes, len);

	demand(text && rack_set_document(&rack, &document) == 0);
	for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
		json_t *request CLEANUP(json_done) = json_loads(line, 0, NULL);

		(void)rack_take(&rack, request);
	}
	check(&rack);
	demand(rack_set_document(&rack, &document) == 0);
	check(&rack);
	check_stored(&rack, &document, bytes, len);
	free(text);
	return 0;
}
