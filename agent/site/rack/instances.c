/* SPDX-License-Identifier: MIT */
/* Cloud VMs in the rack. They are known by name, because many of them may share the address of a NAT gateway. */
#include <ctype.h>
#include <string.h>

#include "role/role_value.h"
#include "site/rack/rack.h"

static struct rack_machine *add_instance(
	struct rack *rack, const char *group, const char *name)
{
	struct rack_machine *place = &rack->machines[rack->named_count];

	if (rack->named_count - rack->listed_count == RACK_INSTANCES_MAX)
		return NULL;
	memmove(place + 1, place, (rack->count - rack->named_count) * sizeof(*place));
	rack->count++;
	rack->named_count++;
	*place = (struct rack_machine){.state = RACK_UNSEEN};
	(void)str_copy(place->name, sizeof(place->name), name);
	(void)str_copy(place->user_data, sizeof(place->user_data), group);
	return place;
}

struct rack_machine *rack_enter_cloud(
	struct rack *rack, const char *user_data, const char *name)
{
	const bool is_group = strlist_has(&rack->groups, user_data);
	struct str_path lower = str_path("%s", is_group ? name : user_data);
	struct rack_machine *machine;

	for (char *at = lower.text; *at;
		at++) /* an instance that has no name yet reports its ID */
		*at = (char)tolower((unsigned char)*at);
	machine = rack_find(rack, lower.text);
	if (machine)
		return strcmp(machine->user_data, user_data) == 0 ? machine : NULL;
	return is_group && !value_host_name(lower.text)
		       ? add_instance(rack, user_data, lower.text)
		       : NULL;
}

void rack_remove_instance(struct rack *rack, size_t index)
{
	json_decref(rack->machines[index].nics);
	rack->count--;
	rack->named_count--;
	memmove(&rack->machines[index], &rack->machines[index + 1],
		(rack->count - index) * sizeof(*rack->machines));
}
