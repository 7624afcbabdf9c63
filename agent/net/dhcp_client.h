/* SPDX-License-Identifier: MIT */
/*
 * The state machine of a DHCPv4 client on one link (RFC 2131 4.4): pure, driven by the
 * time and by frames that somebody else sends and receives, so that tests need neither.
 *
 *   SELECTING --offer--> REQUESTING --ack--> BOUND --T1--> RENEWING --T2--> REBINDING
 *       ^-------- nak, no answer ---'          ^---- ack ----'-------------'   |
 *       '---------------- nak, end of the lease -------------------------------'
 *
 * It never gives up. The first renewal goes to the server alone, in a frame to the MAC that
 * its grant came from, which is the router's where a relay is between: that needs no ARP.
 * Not implemented are ARP probing and DECLINE, because iPXE held the same lease a minute
 * ago, and RELEASE, because the installed OS goes on with the lease.
 */
#ifndef PROMENADE_NET_DHCP_CLIENT_H
#define PROMENADE_NET_DHCP_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "net/dhcp.h"
#include "net/packet.h"

enum dhcp_state {
	DHCP_STATE_STOPPED,
	DHCP_STATE_SELECTING,
	DHCP_STATE_REQUESTING,
	DHCP_STATE_BOUND,
	DHCP_STATE_RENEWING,
	DHCP_STATE_REBINDING
};

/* The effect of a tick or a frame. */
enum dhcp_event {
	DHCP_EVENT_NONE,
	DHCP_EVENT_OFFERED, /* a server has offered; the request goes out with the next
			       tick */
	DHCP_EVENT_BOUND,   /* client->lease is new */
	DHCP_EVENT_RENEWED, /* client->lease was extended; its options may differ */
	DHCP_EVENT_REFUSED, /* a NAK while requesting: asking again; client->refusal says
			       why */
	DHCP_EVENT_LOST /* a NAK or the end of a bound lease: stop using the address */
};

struct dhcp_client {
	enum dhcp_state state;
	uint8_t mac[6];
	uint32_t random; /* state of a small generator, for xid and jitter */
	uint32_t xid;
	uint64_t started_ms; /* of this series of tries, for secs */
	uint64_t asked_ms; /* when the last message went out: lease times count from it */
	uint64_t next_ms;  /* when the next tick has something to do; UINT64_MAX: never */
	unsigned int tries;      /* messages in this state */
	unsigned int discovers;  /* since the start, for the console */
	unsigned int refusals;   /* NAKs in a row */
	struct dhcp_lease lease; /* offered while REQUESTING, granted from BOUND on */
	uint64_t bound_ms;       /* the moment from which lease times count */
	uint8_t server_mac[6];   /* where the grant came from */
	char refusal
		[128]; /* the last NAK's text; before any, why a reply was of no use */
	/* The caller's: a server whose offers are not taken (0.0.0.0: none); and whether the
	 * address of a bound lease is on no link, so that the server cannot reach it. */
	uint8_t avoided[4];
	bool is_aside;
	/* Servers that were of no use: their offers are taken only where no other one comes. */
	uint8_t passed[4][4];
	size_t passed_count;
	bool as_pxe; /* the last DISCOVER, and all that follows from it, pose as PXE firmware */
	bool has_pxe_offer; /* such a DISCOVER was answered */
	bool ipv6_only; /* a server says that IPv6 will do; it is asked again all the same */
};

/* The next number of a small generator whose state is never 0. */
uint32_t dhcp_random(uint32_t *random) MUST_USE;

/* The wait after so many tries without an answer: 2 to 16 s, with jitter. DHCPv6 has it too. */
uint64_t dhcp_backoff_ms(unsigned int tries, uint32_t *random) MUST_USE;

/* A stopped client of the link with that MAC. seed makes its jitter differ from that of
 * other machines. */
void dhcp_client_init(struct dhcp_client *client, const uint8_t mac[6], uint32_t seed);

/* Begins at SELECTING; the first DISCOVER is due now. */
void dhcp_client_start(struct dhcp_client *client, uint64_t now_ms);

/* Has other servers go before that of client->lease, when the client next asks for offers. */
void dhcp_client_pass_over(struct dhcp_client *client);

/* Forgets the lease and sends nothing any more. */
void dhcp_client_stop(struct dhcp_client *client);

/* Asks whether a bound lease still holds: the link was without carrier. */
void dhcp_client_confirm(struct dhcp_client *client, uint64_t now_ms);

/* Does what is due: *ret_len > 0 is a frame to be sent now. The event is DHCP_EVENT_LOST
 * or DHCP_EVENT_NONE. */
enum dhcp_event dhcp_client_tick(struct dhcp_client *client, uint64_t now_ms,
	uint8_t frame[PACKET_FRAME_MAX], size_t *ret_len) MUST_USE;

/* Takes a received frame; one that is not for this client is DHCP_EVENT_NONE. */
enum dhcp_event dhcp_client_receive(struct dhcp_client *client, uint64_t now_ms,
	const struct packet_frame *frame) MUST_USE;

#endif
