/* SPDX-License-Identifier: MIT */
/* The rack's array of machines, and a hash index of those in the cluster file. Only the others, whose number is limited, are searched. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "role/cloud/groups.h"
#include "site/rack/rack.h"

static struct rack_machine *look_up(
	const struct rack *rack, const char *kind, const char *value)
{
	const size_t position = json_index_get(json_object_get(rack->index, kind), value);

	return position < rack->listed_count ? &rack->machines[position] : NULL;
}

static int enter(json_t *index, const char *kind, const char *value, size_t position)
{
	json_t *positions = json_ensure(index, kind);

	if (!positions)
		return -ENOMEM;
	return *value ? json_index_put(&positions, value, position) : 0;
}

struct rack_machine *rack_find(const struct rack *rack, const char *name)
{
	struct rack_machine *found = look_up(rack, "name", name);

	for (size_t i = rack->listed_count;
		!found && rack->machines && i < rack->named_count; i++)
		if (strcmp(rack->machines[i].name, name) == 0)
			found = &rack->machines[i];
	return found;
}

struct rack_machine *rack_find_match(
	const struct rack *rack, enum rack_key key, const char *id)
{
	return look_up(rack, rack_key_name(key), id);
}

struct rack_machine *rack_find_holder(const struct rack *rack, const char *address)
{
	return look_up(rack, "address", address);
}

void rack_index_addresses(
	struct rack *rack, const struct rack_machine *machine, bool is_added)
{
	const char *const addresses[] = {machine->address, machine->ids[RACK_MAC]};
	const size_t position = (size_t)(machine - rack->machines);

	if (position >= rack->listed_count || machine->user_data[0])
		return;
	for (size_t i = 0; i < ARRAY_LEN(addresses); i++)
		if (is_added) /* after a failure, the machine is still found by its match */
			IGNORE_RESULT(
				enter(rack->index, "address", addresses[i], position));
		else if (rack_find_holder(rack, addresses[i]) == machine)
			(void)json_object_del(
				json_object_get(rack->index, "address"), addresses[i]);
}

/* A changed cluster file may match a machine by any ID that it has reported. */
static int index_reported(const struct rack *rack, json_t *index)
{
	for (size_t i = 0; i < rack->count; i++) {
		const struct rack_machine *machine = &rack->machines[i];

		TRY(enter(index, "name", machine->name, i));
		for (enum rack_key key = 0; key < RACK_KEYS && !machine->user_data[0];
			key++)
			TRY(enter(index, rack_key_name(key), machine->ids[key], i));
	}
	return 0;
}

static void carry_over(struct rack *rack, const json_t *reported,
	const struct cluster_machine *listed, struct rack_machine *ret)
{
	const char *id;
	const enum rack_key key = rack_key_of(&listed->match, &id);
	const size_t old =
		listed->match.cloud
			? json_index_get(json_object_get(reported, "name"), listed->name)
			: json_index_get(
				  json_object_get(reported, rack_key_name(key)), id);

	if (old < rack->count)
		*ret = rack->machines[old];
	(void)str_copy(ret->name, sizeof(ret->name), listed->name);
	if (listed->match.cloud) {
		(void)str_copy(ret->user_data, sizeof(ret->user_data), listed->name);
		return;
	}
	ret->key = key;
	(void)str_copy(ret->ids[key], RACK_ID_SIZE, id);
}

static int index_listed(const struct cluster_document *document, json_t *index)
{
	for (size_t i = document->machine_count; i-- > 0;) {
		const struct cluster_machine *machine = &document->machines[i];
		const char *id;
		const enum rack_key key = rack_key_of(&machine->match, &id);

		TRY(enter(index, "name", machine->name, i));
		if (!machine->match.cloud)
			TRY(enter(index, rack_key_name(key), id, i));
	}
	return 0;
}

static bool is_listed(const json_t *index, const struct rack_machine *machine)
{
	for (enum rack_key key = 0; key < RACK_KEYS; key++)
		if (json_object_get(json_object_get(index, rack_key_name(key)),
			    machine->ids[key]))
			return true;
	return false;
}

static void free_machines(struct rack *rack)
{
	for (size_t i = 0; i < rack->count; i++)
		json_decref(rack->machines[i].nics);
	free(rack->machines);
	json_done(&rack->index);
}

int rack_set_document(struct rack *rack, const struct cluster_document *document)
{
	json_t *reported CLEANUP(json_done) = json_object(),
			 *index CLEANUP(json_done) = json_object();
	size_t total = document->machine_count, named;
	struct rack_machine *all;

	TRY(index_reported(rack, reported));
	TRY(index_listed(document, index));
	all = calloc(total + RACK_INSTANCES_MAX + RACK_STRANGERS_MAX, sizeof(*all));
	if (!all)
		return -ENOMEM;
	for (size_t i = 0; i < total; i++)
		carry_over(rack, reported, &document->machines[i], &all[i]);
	strlist_done(&rack->groups);
	for (const struct tree_node *group = NULL;
		(group = groups_next(document, group));)
		strlist_add(&rack->groups, group->key);
	for (size_t old = rack->listed_count; old < rack->named_count; old++)
		if (strlist_has(&rack->groups, rack->machines[old].user_data) &&
			!cluster_document_find(document, rack->machines[old].name))
			all[total++] = rack->machines[old];
	named = total;
	for (size_t old = rack->named_count; old < rack->count; old++)
		if (is_listed(index, &rack->machines[old]))
			(void)json_object_del(
				rack->inventories, rack->machines[old].ids[RACK_MAC]);
		else
			all[total++] = rack->machines[old];
	for (size_t i = 0; i < total; i++)
		(void)json_incref(all[i].nics);
	free_machines(rack);
	rack->machines = all;
	rack->index = json_incref(index);
	rack->listed_count = document->machine_count;
	rack->named_count = named;
	rack->count = total;
	for (size_t i = 0; i < rack->listed_count; i++)
		rack_index_addresses(rack, &all[i], true);
	return rack->groups.failed ? -ENOMEM : 0;
}

void rack_done(struct rack *rack)
{
	json_decref(rack->inventories);
	strlist_done(&rack->groups);
	free_machines(rack);
	memset(rack, 0, sizeof(*rack));
}
