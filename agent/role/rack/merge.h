/* SPDX-License-Identifier: MIT */
/* Gives each machine of a cluster file the settings of `defaults` and of its groups (racks.md#how-settings-are-merged). Pure. */
#ifndef PROMENADE_ROLE_RACK_MERGE_H
#define PROMENADE_ROLE_RACK_MERGE_H

#include "role/role_tree.h"

struct merge {
	struct tree *tree; /* owns the new nodes */
	struct role_mistakes *mistakes;
	struct strlist *warnings;
	/* Private. */
	const char *machine;
	char path[256];
	size_t nodes;
};

/* Sets the tree's root to a copy of source that has no `null` and no `KEY+`, and so can be decoded. With inherit, which needs a
 * source that has decoded without mistakes, the machines get what they inherit. Errors: E_TOO_BIG, with its mistake; -ENOMEM. */
int merge_document(
	struct merge *merge, const struct tree_node *source, bool inherit) MUST_USE;

#endif
