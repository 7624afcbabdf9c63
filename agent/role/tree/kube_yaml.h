/* SPDX-License-Identifier: MIT */
/* YAML as kubectl and Helm read it: YAML 1.1 scalars (`on`, 0644, 0.5), anchors and merge keys. For other people's manifests,
 * which exceed the strict subset and the limits of role/yaml.h. Pure. */
#ifndef PROMENADE_ROLE_TREE_KUBE_YAML_H
#define PROMENADE_ROLE_TREE_KUBE_YAML_H

#include <jansson.h>

#include "role/role_tree.h"

#define KUBE_YAML_BYTES_MAX (32U << 20)

/* Reads all documents that are not empty into an array, which the caller json_decref()s. Messages do not quote the text.
 * Errors: E_FORMAT, -ENOMEM. */
int kube_yaml_read(
	const struct buf *text, const char *name, json_t **ret, struct err *err) MUST_USE;

/* Converts a part of a tree by the same rules. The caller json_decref()s. NULL without memory. */
json_t *kube_yaml_of_node(const struct tree_node *node) MUST_USE;

#endif
