/* SPDX-License-Identifier: MIT */
/*
 * A DHCPv6 client on one link (RFC 9915): pure, driven by the time and by messages that somebody
 * else sends and receives.
 *
 *   SOLICITING --advertise--> REQUESTING --reply--> BOUND --T1--> RENEWING
 *     ^   '------------ reply with rapid commit -----^  '<-- reply --'  '-- end of the lease ..
 *     '-- a while later -- INFORMED <--reply-- INFORMING   where no server leases an address
 *
 * Where the routers say that addresses are not leased, it asks for servers and names alone. It
 * never gives up. Renewals go to all servers.
 *
 * A server knows a machine by DUID and IAID. Ours are iPXE's (dhcpv6_start() in its
 * net/udp/dhcpv6.c), so that the agent gets the address that iPXE had: the UUID of the machine in
 * the order in which it is written, and a CRC of the MAC. UEFI has others in each boot.
 */
#ifndef PROMENADE_NET_DHCP6_H
#define PROMENADE_NET_DHCP6_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "net/config.h"

#define DHCP6_SERVER_PORT 547
#define DHCP6_CLIENT_PORT 546
#define DHCP6_DUID_MAX 130U    /* RFC 9915 11.1 */
#define DHCP6_REQUEST_MAX 256U /* what we send */

enum dhcp6_state {
	DHCP6_STATE_STOPPED,
	DHCP6_STATE_SOLICITING,
	DHCP6_STATE_REQUESTING,
	DHCP6_STATE_DECLINING,
	DHCP6_STATE_INFORMING,
	DHCP6_STATE_INFORMED,
	DHCP6_STATE_BOUND,
	DHCP6_STATE_RENEWING
};

struct dhcp6_client {
	enum dhcp6_state state;
	bool managed;      /* addresses are leased here; set before dhcp6_start() */
	bool refused;      /* a server has no address for us */
	char refusal[128]; /* what it says, or "" */
	uint8_t duid[18];
	size_t duid_len;
	uint32_t iaid, random, xid;
	uint64_t started_ms; /* of this series of tries */
	uint64_t next_ms; /* when the next tick has something to do; UINT64_MAX: never */
	unsigned int tries;
	uint8_t server[DHCP6_DUID_MAX];
	size_t server_len;
	/* Of 128 bits: what is on the link only a router says. Times are in seconds from
	 * the answer on; UINT32_MAX is for ever. */
	struct address address;
	uint32_t preferred_s, valid_s;
	uint64_t end_ms;
	struct net_config
		config; /* name servers, time servers and search domains alone */
};

/* A stopped client of the link with that MAC in the machine of that UUID ("" unknown). */
void dhcp6_init(struct dhcp6_client *client, const uint8_t mac[6], const char *uuid,
	uint32_t seed);

/* Begins in that state; the first message is due now. SOLICITING, or INFORMING; or
 * DECLINING, where another machine has the address of a client that is BOUND. */
void dhcp6_start(struct dhcp6_client *client, enum dhcp6_state state, uint64_t now_ms);

/* Does what is due. Returns the length of a message to be sent now to all servers and
 * relays, or 0. */
size_t dhcp6_tick(struct dhcp6_client *client, uint64_t now_ms,
	uint8_t message[DHCP6_REQUEST_MAX]) MUST_USE;

/* Takes a received message. True when config is new; in state BOUND the address is too, or its
 * times are. */
bool dhcp6_receive(struct dhcp6_client *client, uint64_t now_ms, const uint8_t *bytes,
	size_t len) MUST_USE;

#endif
