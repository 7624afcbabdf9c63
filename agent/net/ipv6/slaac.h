/* SPDX-License-Identifier: MIT */
/* What the kernel has configured by router advertisement (RFC 4862). */
#ifndef PROMENADE_NET_SLAAC_H
#define PROMENADE_NET_SLAAC_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/sys.h"
#include "host/env.h"
#include "net/config.h"
#include "net/netlink.h"
#include "net/wire/wire.h"

/* Before a link goes up (ours): it takes what routers advertise, whatever the defaults of the
 * kernel are, and looks for duplicates of its addresses within a quarter of a second. When it
 * goes down it gets the kernel's defaults back. What cannot be set stays. */
void slaac_prepare(const struct env *env, const char *link, bool ours);

/* The kernel takes no more addresses and routes from the link's routers. systemd-networkd sets the
 * same, because it hears them itself. Failures are ignored. */
void slaac_ignore_routers(const struct env *env, const char *link);

/* True when the link has a global IPv6 address that has passed duplicate detection: *ret then
 * holds it, and a default route for each router. Of several addresses it is wanted while that
 * is there (family 0: any). Reads only. */
bool slaac_look(struct netlink *netlink, int index, const struct address *wanted,
	struct net_config *ret) MUST_USE;

/* Where config has an address from another router than its own, it gets one that fits, if the link
 * has any. The kernel does not keep which router gave a prefix; wire has heard it. */
void slaac_match_router(
	struct netlink *netlink, const struct wire *wire, struct net_config *config);

/* Adds to the names and servers of a link's routers what one of them has said, or removes
 * what it withdraws. */
void slaac_take(struct net_config *known, const struct nlmsg_rdnss *said);

/* Asks the routers of a link for an advertisement (RFC 4861 6.3.7). The kernel does so when
 * the link goes up, but name servers reach only monitors that are open when the answer
 * comes. It may take 3.5 s. A failure is treated as a lost packet. Does nothing within 4 s of
 * *solicited_ms, which becomes now_ms; 0: never asked. */
void slaac_solicit(
	const struct sys_ops *sys, int index, uint64_t now_ms, uint64_t *solicited_ms);

#endif
