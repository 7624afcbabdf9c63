/* SPDX-License-Identifier: MIT */
/* The terminal's command: adopt NUMBERS NAME [ROLE] [DISK]. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "role/role_decode.h"
#include "site/adopt/adopt.h"

struct order {
	const char *numbers, *name, *role, *disk;
};

void adopt_announce(const struct site *site, struct rack *rack)
{
	unsigned int last = 0;

	for (size_t i = rack->named_count; i < rack->count; i++) {
		struct rack_machine *machine = &rack->machines[i];
		json_t *candidate CLEANUP(json_done) =
			machine->has_new_inventory ? adopt_describe(site, rack, machine)
						   : NULL;
		const json_t *disks = json_object_get(candidate, "disks"),
			     *nics = json_object_get(candidate, "nics");

		machine->has_new_inventory = false;
		if (!candidate)
			continue;
		last = machine->number;
		screen_say(site->screen, "new machine %u at %s: %s; %s", last,
			machine->address, json_text_at(candidate, "model"),
			json_text_at(candidate, "size"));
		for (size_t k = 0; k < json_array_size(disks); k++) {
			const json_t *disk = json_array_get(disks, k);

			screen_say(site->screen, "  disk %s: %s",
				json_text_at(disk, "text"),
				json_text_at(disk, *json_text_at(disk, "obstacle")
							   ? "obstacle"
							   : "contents"));
		}
		for (size_t k = 0; k < json_array_size(nics); k++)
			screen_say(site->screen, "  NIC %s",
				json_string_value(json_array_get(nics, k)));
	}
	if (last)
		screen_say(site->screen,
			"To add it to %s, use the page, or type for example: adopt %u node-%02u %s",
			str_base_name(site->path), last, last,
			adopt_needs_control_plane(site) ? "control-plane" : "worker");
}

/* Returns whether a list such as "1,3-5" has the number, or -1 if it is malformed. */
static int is_listed(const char *list, unsigned int number)
{
	bool found = false;

	if (strcmp(list, "all") == 0)
		return 1;
	for (char *end; isdigit((unsigned char)*list); list = end + (*end == ',')) {
		const unsigned long first = strtoul(list, &end, 10);
		const unsigned long last = *end == '-' && isdigit((unsigned char)end[1])
						   ? strtoul(end + 1, &end, 10)
						   : first;

		found |= number >= first && number <= last;
	}
	return *list ? -1 : found;
}

/* node-08, node-09, node-10; or node, node-2, node-3. */
static struct str_path count_up(const char *name, size_t index)
{
	const char *domain = strchrnul(name, '.');
	int stem = (int)(domain - name), digits = 0;

	for (; stem && digits < 9 && isdigit((unsigned char)name[stem - 1]); digits++)
		stem--;
	if (!digits)
		return index ? str_path("%.*s-%zu%s", stem, name, index + 1, domain)
			     : str_path("%s", name);
	return str_path("%.*s%0*zu%s", stem, name, digits,
		(size_t)strtoul(name + stem, NULL, 10) + index, domain);
}

static json_t *choose(const struct site *site, const json_t *candidate,
	const struct order *order, size_t index)
{
	const char *wanted =
		order->disk ? order->disk : json_text_at(candidate, "proposed");
	const char *role =
		!index && adopt_needs_control_plane(site) ? "control-plane" : "worker";
	const json_t *disks = json_object_get(candidate, "disks");
	json_t *disk = NULL;

	for (size_t i = 0; i < json_array_size(disks) && adopt_installs(site) && !disk;
		i++)
		if (strcmp(json_text_at(json_array_get(disks, i), "id"), wanted) == 0 ||
			strcmp(json_text_at(json_array_get(disks, i), "name"),
				str_base_name(wanted)) == 0)
			disk = json_array_get(disks, i);
	return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:O*}", "mac",
		json_text_at(candidate, "mac"), "name", count_up(order->name, index).text,
		"role", order->role ? order->role : role, "disk",
		json_text_at(disk, "id"), "hash", json_text_at(disk, "hash"), "model",
		json_text_at(candidate, "model"), "shown", disk);
}

static const char *confirmation_of(const json_t *choices)
{
	for (size_t i = 0; i < json_array_size(choices); i++)
		if (*json_text_at(json_array_get(choices, i), "hash"))
			return "erase";
	return "yes";
}

static void ask(const struct site *site, const json_t *choices)
{
	for (size_t i = 0; i < json_array_size(choices); i++) {
		const json_t *choice = json_array_get(choices, i),
			     *disk = json_object_get(choice, "shown");

		screen_say(site->screen, "%s (%s) becomes the %s %s",
			json_text_at(choice, "model"), json_text_at(choice, "mac"),
			json_text_at(choice, "role"), json_text_at(choice, "name"));
		if (disk)
			screen_say(site->screen, "  the OS goes onto %s, %s %s",
				json_text_at(disk, "text"),
				*json_text_at(disk, "hash") ? "which ERASES" : "which is",
				json_text_at(disk, "contents"));
	}
	screen_say(site->screen, "Type '%s' to confirm, or anything else to cancel.",
		confirmation_of(choices));
}

static int propose(const struct site *site, const struct rack *rack, char *words,
	json_t **ret, struct err *err)
{
	json_t *choices CLEANUP(json_done) = json_array();
	struct order order = {.numbers = NULL};

	for (char *comma; (comma = strstr(words, ", "));)
		memmove(comma + 1, comma + 2, strlen(comma + 1));
	for (char *rest = NULL, *word = strtok_r(words, " \t", &rest); word;
		word = strtok_r(NULL, " \t", &rest)) {
		const char **place = !order.numbers ? &order.numbers
				     : role_has_word("control-plane master worker", word)
					     ? &order.role
				     : !order.name ? &order.name
						   : &order.disk;

		if (*place)
			return err_set(err, E_USAGE, "type " ADOPT_USAGE);
		*place = word;
	}
	if (!order.name || is_listed(order.numbers, 0) < 0)
		return err_set(err, E_USAGE, "type " ADOPT_USAGE);
	if (order.role && strcmp(order.role, "master") == 0)
		order.role = "control-plane";
	if (order.disk && !adopt_installs(site))
		return err_set(
			err, E_USAGE, "this site installs no OS, so it needs no disk");
	for (size_t i = rack->named_count; i < rack->count; i++) {
		json_t *candidate CLEANUP(json_done) =
			is_listed(order.numbers, rack->machines[i].number)
				? adopt_describe(site, rack, &rack->machines[i])
				: NULL;

		if (json_is_true(json_object_get(candidate, "wasNode")) &&
			strcmp(order.numbers, "all") == 0)
			screen_say(site->screen,
				"machine %u is left out, because it may hold a cluster's data; to erase that, adopt it by its number",
				rack->machines[i].number);
		else if (candidate)
			(void)json_array_append_new(
				choices, choose(site, candidate, &order,
						 json_array_size(choices)));
	}
	TRY(adopt_machines(site, rack, choices, true, err));
	ask(site, choices);
	*ret = json_incref(choices);
	return 0;
}

void adopt_propose(
	const struct site *site, const struct rack *rack, char *words, json_t **ret)
{
	struct err err = ERR_INIT;

	if (propose(site, rack, words, ret, &err) < 0)
		screen_say(site->screen, "nothing was adopted: %s", err.text);
}

bool adopt_confirm(const struct site *site, const struct rack *rack,
	const json_t *choices, const char *answer)
{
	const bool is_confirmed = strcmp(answer, confirmation_of(choices)) == 0;
	struct err err = ERR_INIT;

	if (!is_confirmed || adopt_machines(site, rack, choices, false, &err) < 0)
		screen_say(site->screen, "nothing was adopted: %s",
			is_confirmed ? err.text : "cancelled");
	return is_confirmed;
}
