/* SPDX-License-Identifier: MIT */
/* What the cluster itself says of its nodes. A child asks, so that a slow API server holds nothing up. */
#ifndef PROMENADE_SITE_RACK_NODES_H
#define PROMENADE_SITE_RACK_NODES_H

#include "base/proc.h"
#include "kube/api/client.h"
#include "site/rack/rack.h"
#include "site/site.h"

/* Zeroed it is ready. */
struct nodes {
	struct proc_child child;
	bool is_watching; /* the child reports changes until the next list is due */
	char version[API_RESOURCE_VERSION_SIZE]; /* from which to watch, or "" */
	uint64_t next_ms;
	unsigned int failures; /* in a row */
	bool has_answered; /* the last child has reached an API server, even one that listed no nodes */
	struct strlist names; /* of all Nodes in the last good answer */
	int64_t asked,
		listed; /* when the last child started, and the one that gave that answer; 0: never */
};

/* Takes a child's answer into the rack, or starts a child when the last answer is some seconds old, by the site's
 * admin.conf. Does not block. */
void nodes_turn(struct nodes *nodes, const struct site *site, struct rack *rack);

/* Writes a line "NAME SINCE HEARTBEAT STATE" to fd for a Node, as the child does. Blocks as fd does. */
void nodes_print(int fd, const json_t *node);

/* Takes those lines from the child's output into the rack; without is_good it counts a failure instead. Does not block. */
void nodes_take_answer(struct nodes *nodes, bool is_good, struct rack *rack);

/* Ends the child. */
void nodes_done(struct nodes *nodes);

#endif
