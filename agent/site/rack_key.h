/* SPDX-License-Identifier: MIT */
/* The IDs by which a machine is matched. */
#ifndef PROMENADE_SITE_RACK_KEY_H
#define PROMENADE_SITE_RACK_KEY_H

#include "base/compiler.h"
#include "role/role.h"

/* In the order in which a machine asks for its role by them. */
enum rack_key { RACK_UUID, RACK_MAC, RACK_SERIAL, RACK_KEYS };

/* The first key that match has; *ret_value is its value. */
enum rack_key rack_key_of(
	const struct role_match *match, const char **ret_value) MUST_USE;

/* "uuid", "mac" or "serial". */
const char *rack_key_name(enum rack_key key) MUST_USE;

#endif
