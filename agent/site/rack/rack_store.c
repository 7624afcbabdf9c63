/* SPDX-License-Identifier: MIT */
#include "site/rack/rack_store.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "formats/json.h"
#include "formats/json_text.h"

#define VERSION 1
#define SECONDS_MAX 1e13
#define MEMBER(type, name)                                                               \
	{                                                                                \
#name, type, offsetof(struct rack_machine, name),                        \
			sizeof(((struct rack_machine *)NULL)->name)                      \
	}

static const struct member {
	const char *name;
	enum { TEXT, FLAG, NUMBER, TIME } type;
	size_t offset, size;
} members[] = {MEMBER(TEXT, name), MEMBER(TEXT, ids[0]), MEMBER(TEXT, ids[1]),
	MEMBER(TEXT, ids[2]), MEMBER(TEXT, user_data), MEMBER(TEXT, address),
	MEMBER(TEXT, product), MEMBER(TEXT, text), MEMBER(TEXT, code),
	MEMBER(TEXT, remedy), MEMBER(TEXT, evidence), MEMBER(TEXT, warning),
	MEMBER(TEXT, failure), MEMBER(TEXT, failed_step), MEMBER(TEXT, update_text),
	MEMBER(TEXT, expiry.name), MEMBER(TEXT, os), MEMBER(TEXT, mirror),
	MEMBER(TEXT, disk_problem), MEMBER(FLAG, was_node), MEMBER(FLAG, lacks_role),
	MEMBER(FLAG, lacks_code), MEMBER(FLAG, has_fallen_back),
	MEMBER(FLAG, expiry.is_ca), MEMBER(NUMBER, number), MEMBER(NUMBER, state),
	MEMBER(NUMBER, update), MEMBER(NUMBER, percent), MEMBER(TIME, heard),
	MEMBER(TIME, since), MEMBER(TIME, retry), MEMBER(TIME, held_since),
	MEMBER(TIME, kubelet_since), MEMBER(TIME, code_since),
	MEMBER(TIME, expiry.expires), MEMBER(TIME, os_date),
	MEMBER(TIME, storage_names[0]), MEMBER(TIME, storage_names[1]),
	MEMBER(TIME, storage_names[2])};

/* A text that was cut within a character is not valid UTF-8, and is stored with escapes. */
static json_t *store_text(const char *text)
{
	json_t *exact = json_string(text);

	return exact ? exact : json_text(text);
}

/* Members that are zero are left out. */
static int store_member(json_t *object, const struct member *member, const void *at)
{
	json_int_t number;

	if (member->type == TEXT)
		return *(const char *)at
			       ? json_object_set_new(object, member->name, store_text(at))
			       : 0;
	number = member->type == FLAG     ? *(const bool *)at
		 : member->type == NUMBER ? *(const int *)at
					  : *(const int64_t *)at;
	return number ? json_object_set_new(object, member->name, json_integer(number))
		      : 0;
}

static double number_of(const json_t *value)
{
	const double number = json_number_value(value);

	return number > 0 && number < SECONDS_MAX ? number : 0;
}

static void restore_member(const json_t *object, const struct member *member, void *at)
{
	const int64_t number = (int64_t)number_of(json_object_get(object, member->name));

	switch (member->type) {
	case TEXT:
		(void)str_copy(at, member->size, json_text_at(object, member->name));
		break;
	case FLAG:
		*(bool *)at = number != 0;
		break;
	case NUMBER:
		*(int *)at = (int)number;
		break;
	case TIME:
		*(int64_t *)at = number;
		break;
	}
}

static int add_line(const json_t *value, struct buf *ret)
{
	char *line CLEANUP(str_free) = json_dumps(value, JSON_COMPACT);

	return line ? buf_printf(ret, "%s\n", line) : -ENOMEM;
}

static int store_machine(const struct rack_machine *machine, struct buf *ret)
{
	const struct timeline *boot = &machine->timeline;
	json_t *object CLEANUP(json_done) =
		json_pack("{s:O*, s:f}", "nics", machine->nics, "end", boot->end_s);

	for (size_t i = 0; i < ARRAY_LEN(members); i++)
		if (store_member(object, &members[i],
			    (const char *)machine + members[i].offset) < 0)
			return -ENOMEM;
	for (size_t i = 0; i < boot->count; i++)
		TRY(json_push(object, "stages",
			json_pack(
				"[s, f]", boot->stages[i].name, boot->stages[i].from_s)));
	return add_line(object, ret);
}

static bool restore_machine(const char *line, struct rack_machine *ret)
{
	json_t *object CLEANUP(json_done) = json_loads(line, 0, NULL);
	const json_t *stages = json_object_get(object, "stages");
	struct timeline *boot = &ret->timeline;

	for (size_t i = 0; i < ARRAY_LEN(members); i++)
		restore_member(object, &members[i], (char *)ret + members[i].offset);
	if (json_is_array(json_object_get(object, "nics")))
		ret->nics = json_incref(json_object_get(object, "nics"));
	ret->has_new_inventory = !ret->name[0];
	boot->end_s = number_of(json_object_get(object, "end"));
	for (size_t i = 0; i < json_array_size(stages) && i < TIMELINE_STAGES_MAX; i++) {
		const json_t *stage = json_array_get(stages, i);
		const char *name =
			timeline_find_stage(json_string_value(json_array_get(stage, 0)));

		if (name)
			boot->stages[boot->count++] = (struct timeline_stage){
				name, number_of(json_array_get(stage, 1))};
	}
	return json_is_object(object);
}

int rack_store(const struct rack *rack, struct buf *ret)
{
	json_t *head CLEANUP(json_done) = json_pack("{s:i, s:i, s:i, s:i, s:i, s:O*}",
		"version", VERSION, "listed", (int)rack->listed_count, "instances",
		(int)(rack->named_count - rack->listed_count), "strangers",
		(int)(rack->count - rack->named_count), "arrivals", (int)rack->arrivals,
		"inventories", rack->inventories);

	TRY(add_line(head, ret));
	for (size_t i = 0; i < rack->count; i++)
		TRY(store_machine(&rack->machines[i], ret));
	return 0;
}

bool rack_restore(struct rack *rack, char *text)
{
	json_t *head CLEANUP(json_done) = json_loads(strsep(&text, "\n"), 0, NULL);
	unsigned int version, listed, instances, strangers, arrivals;

	if (json_unpack(head, "{s:i, s:i, s:i, s:i, s:i}", "version", &version, "listed",
		    &listed, "instances", &instances, "strangers", &strangers, "arrivals",
		    &arrivals) < 0 ||
		version != VERSION || listed > CLUSTER_MACHINES_MAX ||
		instances > RACK_INSTANCES_MAX || strangers > RACK_STRANGERS_MAX)
		return false;
	rack->machines =
		calloc(1 + listed + instances + strangers, sizeof(*rack->machines));
	if (!rack->machines)
		return false;
	rack->listed_count = listed;
	rack->named_count = listed + instances;
	rack->arrivals = arrivals;
	rack->inventories = json_incref(json_object_get(head, "inventories"));
	while (rack->count < rack->named_count + strangers)
		if (!restore_machine(
			    strsep(&text, "\n"), &rack->machines[rack->count++])) {
			rack_done(rack);
			return false;
		}
	return true;
}
