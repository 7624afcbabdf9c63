/* SPDX-License-Identifier: MIT */
/*
 * Settings that a role cannot change on a member: the Service range, the pod range and the DNS domain
 * never, and the endpoint only after the cluster itself has moved
 * (how-to/three-control-planes.md#changing-the-endpoint). Where the role differs, the machine keeps what
 * it runs with and applies the rest. Step settings says so before any step writes.
 */
#ifndef PROMENADE_MEMBER_STEPS_SETTINGS_H
#define PROMENADE_MEMBER_STEPS_SETTINGS_H

#include "host/env.h"
#include "role/role.h"

/* Puts the running values into the effective role of a member, and a warning for each into
 * role->cluster.kept_networks and kept_endpoint. Reads the target. If the endpoints differ it asks the API servers, for
 * up to 10 s each. Errors: E_NOT_YET (a worker reaches the cluster at neither endpoint), -ENOMEM. */
int settings_keep(struct env *env, struct role *role, struct err *err) MUST_USE;

/* Of step address: reads the address and the router ID that it has written. False: there are none. */
bool virtual_address_read(
	const struct env *env, char address[48], unsigned int *router_id) MUST_USE;

#endif
