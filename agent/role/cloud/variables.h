/* SPDX-License-Identifier: MIT */
/* Values that a cloud VM fills in: variables such as {instance-id}, and a subnet in kubelet's node-ip. Pure. */
#ifndef PROMENADE_ROLE_CLOUD_VARIABLES_H
#define PROMENADE_ROLE_CLOUD_VARIABLES_H

#include "role/role.h"

/* The length of the {NAME} at text, a position in the string at start, whether NAME is known or not; 0 if there is none.
 * ${NAME}, %{NAME} and {{NAME}} belong to other tools. */
size_t variables_length(const char *start, const char *text) MUST_USE;

/* True if text has such a variable. */
bool variables_occur(const char *text) MUST_USE;

/* Returns text with each known variable replaced by one character. */
struct str_path variables_mask(const char *text, char mask) MUST_USE;

/* The first value of the role that is not filled in, or NULL. */
const char *variables_find_unfilled(const struct role *role) MUST_USE;

/* Checks the variables and subnets in one of kubelet's flags. Errors: E_ROLE. */
int variables_check_flag(const struct role_pair *flag, struct err *err) MUST_USE;

#endif
