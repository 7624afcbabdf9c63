/* SPDX-License-Identifier: MIT */
/* Whether this host has an address, and whether another host has it too. */
#ifndef PROMENADE_NET_WIRE_ADDRESS_OWNER_H
#define PROMENADE_NET_WIRE_ADDRESS_OWNER_H

#include <stdbool.h>

#include "base/compiler.h"

/* True when an interface of the running system has the address. */
bool address_is_local(const char *text) MUST_USE;

/* True when an interface has this IPv4 address, and another host on its link answers an ARP probe
 * for it (RFC 5227). The kernel does the same for IPv6 before it uses an address. Needs CAP_NET_RAW,
 * and is false without it. Blocks for about a second. */
bool address_is_duplicate(const char *text) MUST_USE;

#endif
