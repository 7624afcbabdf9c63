/* SPDX-License-Identifier: MIT */
/* What kubelet sets only on a Node that it creates itself (initialNode() in pkg/kubelet/kubelet_node_status.go). */
#ifndef PROMENADE_MEMBER_WORKER_REGISTRATION_H
#define PROMENADE_MEMBER_WORKER_REGISTRATION_H

#include <jansson.h>

#include "host/env.h"
#include "role/role.h"

/* Adds the provider ID, labels, annotations and taints that kubelet's flags and configuration ask for to a new Node, which
 * has metadata.labels and spec.taints. Errors: those of exec_flags_read(), -ENOMEM. */
int registration_complete(struct env *env, const struct role_map *extra_args,
	json_t *node, struct err *err) MUST_USE;

/* Parses KEY[=VALUE]:EFFECT, which must be valid. Returns NULL without memory. */
json_t *registration_parse_taint(const char *text) MUST_USE;

/* The taint in list that has the key and effect of wanted, or NULL. */
const json_t *registration_find_taint(const json_t *list, const json_t *wanted) MUST_USE;

#endif
