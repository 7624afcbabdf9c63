/* SPDX-License-Identifier: MIT */
/* Whether another node can take this node's pods. */
#include "member/upgrade/drain_parts.h"

#include <string.h>

#define ROLE_TAINT "node-role.kubernetes.io/"
/* Kubernetes sets these for a cordon and for a Node's conditions. */
#define CONDITION_TAINT "node.kubernetes.io/"

struct room_search {
	json_t *own; /* this machine's Node */
	enum drain_room room;
};

/* A taint that both nodes have does not keep the pods of one from the other. */
static enum drain_room room_on(const json_t *node, const json_t *own)
{
	const json_t *ready =
		api_json_find(json_find(node, "status.conditions"), "type", "Ready");
	bool is_closed = json_is_true(json_find(node, "spec.unschedulable")) ||
			 (ready && strcmp(json_text_at(ready, "status"), "True") != 0);
	const json_t *taints = json_find(node, "spec.taints");

	for (size_t i = 0; i < json_array_size(taints); i++) {
		const json_t *taint = json_array_get(taints, i);
		const char *key = json_text_at(taint, "key");

		if (strcmp(json_text_at(taint, "effect"), "PreferNoSchedule") == 0 ||
			(!str_has_prefix(key, CONDITION_TAINT) &&
				api_json_find(json_find(own, "spec.taints"), "key", key)))
			continue;
		if (strcmp(key, ROLE_TAINT "control-plane") == 0 ||
			strcmp(key, ROLE_TAINT "master") == 0)
			return DRAIN_ROOM_NONE;
		is_closed = true;
	}
	return is_closed ? DRAIN_ROOM_CLOSED : DRAIN_ROOM_OPEN;
}

static int visit_node(void *context, const json_t *node, struct err *err UNUSED)
{
	struct room_search *search = context;
	const enum drain_room room = room_on(node, search->own);

	if (room > search->room && !json_same(json_find(node, "metadata.name"),
					   json_find(search->own, "metadata.name")))
		search->room = room;
	return search->room == DRAIN_ROOM_OPEN;
}

int drain_find_room(const struct drain_target *target, struct err *err)
{
	json_t *own CLEANUP(json_done) = NULL;
	struct room_search search = {.room = DRAIN_ROOM_NONE};
	int rc;

	TRY(api_get(target->api, PATH("/api/v1/nodes/%s", target->name), &own, err));
	search.own = own;
	rc = api_each(target->api, "/api/v1/nodes", visit_node, &search, err);
	if (rc == -E_FORBIDDEN)
		return DRAIN_ROOM_OPEN;
	return rc < 0 ? rc : (int)search.room;
}
