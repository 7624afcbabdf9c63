/* SPDX-License-Identifier: MIT */
/* What a machine would refuse in a role that parses. This is not part of parsing, because a node must be able to read its stored role. */
#ifndef PROMENADE_KUBE_ASSETS_PREFLIGHT_H
#define PROMENADE_KUBE_ASSETS_PREFLIGHT_H

#include "role/role.h"

/* Appends warnings, each text once. Errors: E_ROLE, and those of params_check_role(). */
int preflight_role(
	const struct role *role, struct strlist *warnings, struct err *err) MUST_USE;

/* Checks node.kubelet.extraArgs. Errors: E_ROLE. */
int preflight_kubelet_args(const struct role_map *args, struct err *err) MUST_USE;

#endif
