/* SPDX-License-Identifier: MIT */
/*
 * LACP (IEEE 802.1AX 6.4) for one port: a switch whose port belongs to a port-channel passes no
 * frames until somebody answers its LACPDUs. We are an aggregator of this port alone, so that the
 * link needs no bond. Pure.
 */
#ifndef PROMENADE_NET_WIRE_LACP_H
#define PROMENADE_NET_WIRE_LACP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"

#define LACP_FRAME_LEN 124U
/* What a side says of itself: priority, system and key (10 bytes), which are the same on all
 * ports of a port-channel; then the port's priority and number, and its state. */
#define LACP_SIDE_LEN 15U
#define LACP_CHANNEL_LEN 10U

struct lacp {
	bool heard;                     /* partner is what the switch said */
	bool expected;                  /* the switch has this link as its partner */
	bool open;                      /* the switch has accepted us on this port */
	bool joined;                    /* we speak for this port, so that it opens */
	bool taken;                     /* another link of ours has the port-channel */
	bool news;                      /* the switch says something else than before */
	uint64_t sent_ms;               /* when we last spoke */
	uint8_t partner[LACP_SIDE_LEN]; /* of its newest LACPDU */
};

/* Takes an Ethernet frame. False when it is no LACPDU. mac is that of our link. */
bool lacp_take(struct lacp *lacp, const uint8_t mac[6], const uint8_t *frame,
	size_t len) MUST_USE;

/* Makes our LACPDU. Where we have not joined it only asks who the partner is. */
void lacp_build(
	const struct lacp *lacp, const uint8_t mac[6], uint8_t frame[LACP_FRAME_LEN]);

#endif
