/* SPDX-License-Identifier: MIT */
#include "site/rack_key.h"

enum rack_key rack_key_of(const struct role_match *match, const char **ret_value)
{
	*ret_value = match->uuid ? match->uuid : match->mac ? match->mac : match->serial;
	return match->uuid ? RACK_UUID : match->mac ? RACK_MAC : RACK_SERIAL;
}

const char *rack_key_name(enum rack_key key)
{
	return key == RACK_UUID ? "uuid" : key == RACK_MAC ? "mac" : "serial";
}
