/* SPDX-License-Identifier: MIT */
/* Whether this host has an address, and whether another host has it too. */
#ifndef PROMENADE_NET_WIRE_ADDRESS_OWNER_H
#define PROMENADE_NET_WIRE_ADDRESS_OWNER_H

#include <net/if.h>
#include <stdbool.h>

#include "base/compiler.h"
#include "net/address.h"

/* True when an interface of the running system has the address. */
bool address_is_local(const char *text) MUST_USE;

/* Finds the first address of the running system whose subnet includes this one, on the interface named link unless that is
 * empty. Sets link to its interface. False if there is none. */
bool address_find_neighbor(
	const char *text, char link[IF_NAMESIZE], char ret[ADDRESS_TEXT_MAX]) MUST_USE;

/* Names the interface that has the address. False if none has it. */
bool address_name_link(const char *text, char ret[IF_NAMESIZE]) MUST_USE;

/* True when an interface has this IPv4 address, and another host on its link answers an ARP probe
 * for it (RFC 5227). The kernel does the same for IPv6 before it uses an address. Needs CAP_NET_RAW,
 * and is false without it. Blocks for about a second. */
bool address_is_duplicate(const char *text) MUST_USE;

#endif
