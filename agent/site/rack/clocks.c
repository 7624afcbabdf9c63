/* SPDX-License-Identifier: MIT */
#include "site/rack/clocks.h"

#include <stdio.h>
#include <string.h>

#include "fetch/clock_gap.h"
#include "formats/json.h"
#include "formats/json_text.h"

#define TIME_MAX_S 1e11

int64_t clocks_cluster_time(const struct rack *rack)
{
	int64_t latest = 0;

	for (size_t i = 0; i < rack->named_count; i++)
		if (strcmp(rack->machines[i].node, "Ready") == 0 &&
			rack->machines[i].node_heartbeat > latest)
			latest = rack->machines[i].node_heartbeat;
	return latest;
}

static int64_t time_at(const json_t *object, const char *key)
{
	const double time = json_number_value(json_object_get(object, key));

	return time > 0 && time < TIME_MAX_S ? (int64_t)time : 0;
}

static void warn(
	const struct rack *rack, struct rack_machine *machine, int64_t host, int64_t own)
{
	char gap[CLOCK_GAP_TEXT_SIZE];

	(void)snprintf(machine->warning, sizeof(machine->warning), "%s. %s",
		clock_gap_describe(host, own, gap),
		clock_gap_is_wide(clocks_cluster_time(rack), host)
			? "Correct the boot server's clock, or if that one is right, the machine's"
			: "The cluster has the server's time: correct the machine's clock");
	machine->has_new_warning = true;
}

/* A machine that does not load its kernel from this host counts as prepared until it asks for its role. */
static bool is_after_boot(const struct rack_machine *machine, const char *name)
{
	return machine->state == RACK_PREPARED &&
	       (strcmp(name, "promenade/prepare") == 0 ||
		       strcmp(name, "promenade/update") == 0 ||
		       strcmp(name, "promenade/settle") == 0);
}

/* Early in a boot the machine has not chosen its time yet. Its verdict is kept, because it says more than this host can
 * know, and the warnings of later steps would replace it. */
void clocks_take(json_t *warnings, const struct rack *rack, struct rack_machine *machine,
	const json_t *request)
{
	json_t *event CLEANUP(json_done) = NULL;
	const char *known = json_text_at(warnings, machine->name), *name;
	int64_t host, own;
	bool is_verdict;

	if (machine->has_fallen_back ||
		(machine->state != RACK_PREPARED && !machine->has_new_warning))
		return;
	event = json_loads(json_text_at(request, "event"), 0, NULL);
	host = time_at(request, "time");
	own = time_at(event, "timestamp");
	name = json_text_at(event, "name");
	is_verdict = machine->has_new_warning && strcmp(name, "promenade/clock") == 0;
	if (!host || !own || (!is_after_boot(machine, name) && !is_verdict))
		return;
	if (!clock_gap_is_wide(host, own)) {
		if (strcmp(machine->warning, known) == 0)
			machine->warning[0] = '\0';
		(void)json_object_del(warnings, machine->name);
	} else if (is_verdict || !*known) {
		if (!is_verdict)
			warn(rack, machine, host, own);
		(void)json_object_set_new(
			warnings, machine->name, json_text(machine->warning));
	} else if (!machine->has_new_warning) {
		(void)str_copy(machine->warning, sizeof(machine->warning), known);
	}
}
