/* SPDX-License-Identifier: MIT */
/* The machines of a CSV file (racks.md#an-inventory-from-a-spreadsheet). Pure. */
#ifndef PROMENADE_ROLE_RACK_INVENTORY_H
#define PROMENADE_ROLE_RACK_INVENTORY_H

#include "role/role_tree.h"

/* Appends a map to machines for each row of the text, which is UTF-8 or another superset of ASCII. The tree's key 'inventory'
 * names the file. The places of these nodes and of the mistakes have the line in the text, and column 0. Errors: E_ROLE, E_TOO_BIG, each with its mistake; -ENOMEM. */
int inventory_add_machines(const struct buf *text, struct tree *tree,
	struct tree_node *machines, struct strlist *warnings,
	struct role_mistakes *mistakes) MUST_USE;

/* Fails if a quote hides the row of a machine for which is_needed() is true. Errors: E_ROLE, -ENOMEM. */
int inventory_check_hidden(const struct buf *text, struct tree *tree,
	bool (*is_needed)(const void *context, const char *name), const void *context,
	struct err *err) MUST_USE;

#endif
