/* SPDX-License-Identifier: MIT */
/*
 * What a link hears without asking: spanning tree, LACP, LLDP and CDP, VLAN tags, routers. Pure.
 * Anybody on the wire can forge all of it, so it may decide what a console says and what is tried
 * next, and nothing else.
 */
#ifndef PROMENADE_NET_WIRE_WIRE_H
#define PROMENADE_NET_WIRE_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "net/address.h"
#include "net/wire/lacp.h"

#define WIRE_VLANS_MAX 8U
#define WIRE_TEXT_MAX 256U

#define WIRE_ROUTERS_MAX 4U
#define WIRE_PREFIXES_MAX 4U

/* A router of IPv6 and the prefixes of its last advertisement, 64 bits of each; the rest is zero. */
struct wire_router {
	uint8_t address[16];
	uint8_t prefixes[WIRE_PREFIXES_MAX][8];
};

struct wire {
	int index; /* of the link; 0: nobody listens */
	uint8_t mac[6];
	uint64_t since_ms;   /* since when there is carrier */
	uint64_t speak_ms;   /* LACP is not spoken before */
	uint64_t greeted_ms; /* when the switch was last told that we are here */
	uint64_t
		blocked_until_ms; /* spanning tree passes no frames before; 0: none heard */
	bool untagged;            /* somebody uses IP without a tag: the port is open */
	bool router;              /* one advertises IPv6, without a tag */
	bool login;               /* the switch asks who is there (802.1X) */
	bool tagged; /* frames had tags; else vlans are the switch's word alone */
	unsigned int vlans[WIRE_VLANS_MAX]; /* oldest first */
	size_t vlan_count;
	unsigned int
		native_vlan; /* of frames without a tag, by the switch's word; 0: unknown */
	char system[32],
		port[32];   /* of the switch: printable and without blanks, or "" */
	bool port_has_name; /* port is a name, not a mere number or MAC address */
	struct wire_router routers[WIRE_ROUTERS_MAX]; /* the first ones heard */
	struct lacp lacp;
	bool settled; /* the machine has its network: this port need not open */
};

/* Takes an Ethernet frame that came with the tag vlan, or 0. */
void wire_take(struct wire *wire, unsigned int vlan, const uint8_t *frame, size_t len);

/* The VLANs that this port passes with a tag, oldest heard first. Returns how many. */
size_t wire_vlans(const struct wire *wire, unsigned int ids[WIRE_VLANS_MAX]) MUST_USE;

/* True when frames of hosts or routers come without a tag: the port is open to them. */
bool wire_is_open(const struct wire *wire) MUST_USE;

/* True when other routers advertise the prefix of address, and this one was heard not to: it may
 * not know the way back (RFC 8028). */
bool wire_is_foreign(const struct wire *wire, const struct address *router,
	const struct address *address) MUST_USE;

/* Sets text to what was heard: "the switch wants LACP, port 1/0/12 of switch leaf3"; "" after
 * silence. Returns what a person can do about a machine that has no network there, or NULL.
 * now_ms UINT64_MAX leaves out what passes by itself. */
const char *wire_describe(
	const struct wire *wire, uint64_t now_ms, char text[WIRE_TEXT_MAX]);

#endif
