/* SPDX-License-Identifier: MIT */
#include "net/wire/lacp.h"

#include <string.h>

/* Offsets in the frame: an Ethernet header, subtype and version, then for each side a type, a
 * length, LACP_SIDE_LEN bytes and three reserved ones. */
#define AT_ACTOR 18U
#define AT_PARTNER 38U
#define AT_COLLECTOR 56U

/* Bits of a side's last byte, its state. */
enum {
	STATE_ACTIVE = 0x01,
	STATE_SHORT_TIMEOUT = 0x02, /* the partner sends every second */
	STATE_AGGREGATES = 0x04,
	STATE_IN_SYNC = 0x08,
	STATE_COLLECTS = 0x10,
	STATE_DISTRIBUTES = 0x20
};

static const uint8_t header[] = {
	0x01, 0x80, 0xc2, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0x88, 0x09, 1, 1, 1, 20};

/* The state byte of a side. */
static uint8_t state_of(const uint8_t *side)
{
	return side[LACP_SIDE_LEN - 1];
}

bool lacp_take(struct lacp *lacp, const uint8_t mac[6], const uint8_t *frame, size_t len)
{
	/* No switch passes on what goes to this address, so it is not from a neighbour. */
	if (len < AT_COLLECTOR || memcmp(frame, header, 6) != 0 ||
		memcmp(frame + 12, header + 12, 3) != 0)
		return false;
	lacp->news |= memcmp(lacp->partner, frame + AT_ACTOR, LACP_SIDE_LEN) != 0;
	memcpy(lacp->partner, frame + AT_ACTOR, LACP_SIDE_LEN);
	lacp->heard = true;
	lacp->expected = memcmp(frame + AT_PARTNER + 2, mac, 6) == 0;
	lacp->open = lacp->expected && (state_of(lacp->partner) & STATE_DISTRIBUTES);
	return true;
}

void lacp_build(
	const struct lacp *lacp, const uint8_t mac[6], uint8_t frame[LACP_FRAME_LEN])
{
	/* The lowest priorities, so that the switch's own count. */
	const uint8_t self[LACP_SIDE_LEN] = {0xff, 0xff, mac[0], mac[1], mac[2], mac[3],
		mac[4], mac[5], 0, 1, 0, 0xff, 0, 1,
		STATE_ACTIVE | STATE_SHORT_TIMEOUT | STATE_AGGREGATES};
	uint8_t *state = frame + AT_ACTOR + LACP_SIDE_LEN - 1;

	memset(frame, 0, LACP_FRAME_LEN);
	memcpy(frame, header, sizeof(header));
	memcpy(frame + 6, mac, 6);
	memcpy(frame + AT_ACTOR, self, LACP_SIDE_LEN);
	if (lacp->joined)
		*state |= STATE_IN_SYNC;
	if (lacp->joined && (state_of(lacp->partner) & STATE_IN_SYNC))
		*state |= STATE_COLLECTS | STATE_DISTRIBUTES;
	frame[AT_PARTNER - 2] = 2;
	frame[AT_PARTNER - 1] = 20;
	memcpy(frame + AT_PARTNER, lacp->partner, LACP_SIDE_LEN);
	frame[AT_COLLECTOR] = 3;
	frame[AT_COLLECTOR + 1] = 16;
}
