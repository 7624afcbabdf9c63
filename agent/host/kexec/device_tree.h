/* SPDX-License-Identifier: MIT */
/* Flattened device trees (Devicetree Specification 0.4, chapter 5). Pure. */
#ifndef PROMENADE_HOST_KEXEC_DEVICE_TREE_H
#define PROMENADE_HOST_KEXEC_DEVICE_TREE_H

#include "base/err.h"
#include "base/str.h"

struct device_tree_property {
	const char *name;
	const void *value; /* NULL removes the property */
	size_t len;
};

/* Copies the tree into the empty ret, with these properties in /chosen. The list ends with a NULL name.
 * Errors: E_FORMAT, -ENOMEM. */
int device_tree_choose(const struct buf *tree,
	const struct device_tree_property *properties, struct buf *ret,
	struct err *err) MUST_USE;

#endif
