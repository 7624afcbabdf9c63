/* SPDX-License-Identifier: MIT */
/* The cloud VMs of a cluster file: machines with match.cloud, and groups with instances. Pure. */
#ifndef PROMENADE_ROLE_CLOUD_GROUPS_H
#define PROMENADE_ROLE_CLOUD_GROUPS_H

#include "role/cluster_document.h"

/* The group with instances that follows previous, or the first one if that is NULL. NULL after the last. Its name is its key. */
const struct tree_node *groups_next(const struct cluster_document *document,
	const struct tree_node *previous) MUST_USE;

/* The group with instances that has this name, or NULL. */
const struct tree_node *groups_find(
	const struct cluster_document *document, const char *name) MUST_USE;

/* The name of the group's instances, with its variables. */
struct str_path groups_name_template(const struct tree_node *group) MUST_USE;

/* True if an instance of the group may have this name: it fits the group's template, and no template with more fixed text. */
bool groups_own_name(const struct cluster_document *document,
	const struct tree_node *group, const char *name) MUST_USE;

/* Adds the mistakes in the cloud VMs of a merged document. written is the root of the file before the merge. */
void groups_check(const struct cluster_document *document,
	const struct tree_node *written, struct role_mistakes *mistakes);

/* The machine that stands for a group's instances. It borrows from the group. */
struct cluster_machine groups_instance(const struct tree_node *group) MUST_USE;

#endif
