/* SPDX-License-Identifier: MIT */
/*
 * What one link is to be given, wherever it comes from (DHCP, ip=, a router
 * advertisement), and putting it into effect.
 */
#ifndef PROMENADE_NET_CONFIG_H
#define PROMENADE_NET_CONFIG_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "model/facts.h"
#include "net/address.h"
#include "net/netlink.h"

/* More than option 121 can hold in a DHCP message (6 bytes each at least), and routers. */
#define NET_ROUTES_MAX 211
#define NET_SERVERS_MAX 4
/* The C library reads the first three (MAXNS of musl and glibc). */
#define RESOLVER_SERVERS_MAX 3

/* A gateway of family 0 is on-link; a destination of prefix length 0 is the default. */
struct net_route {
	struct address destination;
	struct address gateway;
};

struct net_config {
	struct address address; /* with its prefix length; family 0: none */
	struct net_route routes[NET_ROUTES_MAX];
	size_t route_count;
	bool ignored_router; /* the last routes are by option 3, beside an option 121 */
	struct address dns[NET_SERVERS_MAX];
	size_t dns_count;
	struct address ntp[NET_SERVERS_MAX];
	size_t ntp_count;
	char hostname[256];
	char domain[256];
	char search[256]; /* names with spaces between them */
	unsigned int mtu; /* bytes; 0: not given */
};

/* After success the link has this address as its only one of the family, and these
 * routes; others of the family are removed first. With beside they stay, and so do routes
 * of other links to the same destination. The MTU is set where the driver can, and stays
 * after net_down(): the installed OS gets the same. protocol is RTPROT_DHCP or
 * RTPROT_STATIC. A route that the kernel refuses is a warning. Errors: those of netlink. */
int config_apply(struct netlink *netlink, const struct nlmsg_link *link,
	const struct net_config *config, unsigned char protocol, bool beside,
	struct err *err) MUST_USE;

/* The same for the routes alone, where address and router are the kernel's, by router
 * advertisement: it would choose among the routers of all links by itself. */
void config_prefer_router(struct netlink *netlink, const struct nlmsg_link *link,
	const struct net_config *config);

/* Leaves one of several default routes: the one with the number turn, counted round. */
void config_keep_router(struct net_config *config, size_t turn);

/* Takes from another configuration the servers and search domains that config lacks. With
 * joins its name servers follow those that config has. */
void config_complete(
	struct net_config *config, const struct net_config *from, bool joins);

/* Writes etc/resolv.conf beneath env->run_fd for the C library's resolver, with short
 * timeouts; a link-local server is named with its link. Of many servers it has
 * RESOLVER_SERVERS_MAX, from the one with the number first on. Errors: those of fs_replace(). */
int config_write_resolver(const struct env *env, const struct nlmsg_link *link,
	const struct net_config *config, size_t first, struct err *err) MUST_USE;

/* Describes the configured link for the planner. Link-local name servers are left out: the
 * OS's configuration has no place for their link, and it gets them from the router. *ret
 * owns its lists (strlist_done() each). Errors: ENOMEM; *ret is untouched then. */
int config_to_lease(const struct nlmsg_link *link, const struct net_config *config,
	struct fact_lease *ret, struct err *err) MUST_USE;

/* True when both would have the same effect. */
bool config_equal(const struct net_config *a, const struct net_config *b) MUST_USE;

/* The gateway of the default route, or NULL. Points into config. */
const struct address *config_gateway(const struct net_config *config) MUST_USE;

#endif
