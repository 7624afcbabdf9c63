/* SPDX-License-Identifier: MIT */
/* What the links of a running OS lead to, whichever program has configured them. */
#ifndef PROMENADE_STEPS_NETWORK_UPLINK_H
#define PROMENADE_STEPS_NETWORK_UPLINK_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/sys.h"
#include "net/address.h"

struct uplink {
	bool may_have_carrier; /* false: all NICs are up, and none has one */
	bool answers;          /* a gateway does, to ARP or NDP; else a neighbour */
	bool is_routed;        /* there is a default route, perhaps by several gateways */
	char gateway[ADDRESS_TEXT_MAX]; /* that one or another; "": no default route */
};

/* Looks at the gateways of family that have the lowest metric (AF_UNSPEC: at all), and has the
 * kernel ask for their MACs, so that a later call sees the answer. Where there is none, any
 * neighbour will do. Does not block. Errors: errno of netlink. */
int uplink_look(const struct sys_ops *sys, int family, struct uplink *ret,
	struct err *err) MUST_USE;

/* Removes bonds, VLANs, and bridges with a port that is one of them or a NIC; takes the NICs
 * down without addresses and routes. Links of containers stay. Errors: errno of netlink. */
int uplink_clear(const struct sys_ops *sys, struct err *err) MUST_USE;

#endif
