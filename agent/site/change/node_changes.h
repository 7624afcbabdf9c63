/* SPDX-License-Identifier: MIT */
/*
 * What `serve` tells the cluster after a save, with update.onChange: the Nodes' new labels and taints, and that the machines
 * should fetch their roles (member/live/rollout.h). Only differences between two versions of the file are applied, so that
 * manual changes stay. They are recorded in the site, because a node can edit its own Node's annotations.
 */
#ifndef PROMENADE_SITE_CHANGE_NODE_CHANGES_H
#define PROMENADE_SITE_CHANGE_NODE_CHANGES_H

#include "base/proc.h"
#include "site/rack/rack.h"
#include "site/site.h"

/* Records the differences between two results of change_snapshot(), after the roles have been written. Errors: errno. */
int node_changes_record(const struct site *site, const json_t *before,
	const json_t *after, struct err *err) MUST_USE;

/* Starts zeroed. */
struct node_changer {
	struct proc_child child;
	json_t *sent;       /* the record that the child applies */
	char roles[72];     /* the revision of all roles that it announces */
	bool has_succeeded; /* ever */
	uint64_t next_ms;
	unsigned int failures; /* in a row */
};

/* Starts or reaps a child that does this. Does not block. */
void node_changer_turn(
	struct node_changer *changer, const struct site *site, const struct rack *rack);

/* Ends the child. */
void node_changer_done(struct node_changer *changer);

#endif
