/* SPDX-License-Identifier: MIT */
/*
 * Brings the network up and keeps it, for weeks if need be. Every wired link is set up at
 * once, because carriers take 30 to 90 s on switches with spanning tree or LACP. DHCP is
 * tried on the boot link first, then on all links with carrier. It waits without end unless
 * told otherwise, and logs every ten seconds what it awaits. It makes bonds and VLANs that the
 * kernel command line names, and VLANs that are heard where nobody answers without a tag.
 *
 * The order of preference:
 *   1. a lease on the boot link (BOOTIF, hw_addr= or the device of ip=)
 *   2. after NET_GRACE_MS without one, a lease on any link. Where the boot link has carrier
 *      it has NET_PATIENCE_MS from then on: its port may still be in spanning tree's
 *      listening and learning states, and iPXE was served there a minute ago. Once frames
 *      show that the port is open, NET_GRACE_MS will do
 *   3. after NET_RA_MS with an IPv6 address and without a DHCPv4 lease, that address. The
 *      kernel makes it by router advertisement, or DHCPv6 leases it where the routers say
 *      so. A lease that comes later still takes its place: some servers think for seconds,
 *      and after a power cut the routers are back before the servers.
 *
 * That is the order in which they are tried. Where the first one gives no role, net_move() goes on
 * to the next, and from then on what a network has proved decides.
 */
#ifndef PROMENADE_NET_NET_H
#define PROMENADE_NET_NET_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "model/cmdline_network.h"
#include "model/facts.h"

#define NET_GRACE_MS 10000U
#define NET_PATIENCE_MS 60000U
#define NET_RA_MS 1000U
#define NET_LEASE_MS 6000U

/* How far a request for the role got, the best last. */
enum net_proof {
	NET_PROOF_UNASKED,
	NET_PROOF_NONE,   /* it got nowhere */
	NET_PROOF_NAME,   /* the server's name has an address */
	NET_PROOF_SERVER, /* a TCP connection, or its refusal: any host may say so */
	NET_PROOF_TLS,    /* the server has a certificate by the CAs of the policy */
	NET_PROOF_ANSWER, /* and answers: a role server, but perhaps that of other machines */
	NET_PROOF_ROLE /* it gave the role */
};

struct net_request {
	/* Empty for DHCP. What else than an address it names (host name, servers, MTU) goes
	 * before what a lease says. */
	struct cmdline_network words;
	unsigned int timeout_ms; /* 0: no hard end */
	const char *end; /* what the machine does then, for who reads; NULL: gives up */
	/* Called at least every second while net_up() waits: uevents, watchdog. May be
	 * NULL. It is called at once when idle_fd (-1: none) is readable. */
	void (*idle)(void *context);
	void *context;
	int idle_fd;
	/* Called when a link does not go up because its driver misses a firmware file;
	 * may block on disks. True: there is a new one, and the link is tried again at
	 * once. By net_up() alone, with context as above. May be NULL. */
	bool (*find_firmware)(void *context);
	/* What is said to be awaited names the NICs without a driver in it. Borrowed
	 * until net_free(); may be NULL. */
	const struct facts *facts;
	/* NET_REQUEST_INIT has the defaults above; tests shorten them. */
	unsigned int grace_ms;
	unsigned int patience_ms;
	unsigned int ra_ms;
};

#define NET_REQUEST_INIT                                                                 \
	{                                                                                \
		.idle_fd = -1, .grace_ms = NET_GRACE_MS, .patience_ms = NET_PATIENCE_MS, \
		.ra_ms = NET_RA_MS                                                       \
	}

/* Links, clients and sockets of the network being brought up. */
struct net;

/* argv[0] of the child that listens to the switches (net/wire/wire_listen.c). */
#define WIRE_PROGRAM "promenade-wire"

/* The child's work. A program that calls net_up() must call this before all else when it is
 * started by that name. */
NORETURN void wire_child_main(void);

/* Opens what net_up() needs, without an effect. env and request's pointers are
 * borrowed until net_free(). Errors: errno of the sockets. */
int net_new(struct env *env, const struct net_request *request, struct net **ret,
	struct err *err) MUST_USE;

/* After success one link has its address, routes and MTU, /etc/resolv.conf its servers,
 * and *ret describes it (its lists are the caller's: strlist_done()). ret->known is false
 * where ip=off wants no network. The host name is reported, not set. Blocks without end,
 * or timeout_ms. Logs what it awaits. Call it once; net_keep() goes on from there.
 * Errors: E_TIMEOUT, saying what was awaited; errno of netlink when the configuration is
 * refused. */
int net_up(struct net *net, struct fact_lease *ret, struct err *err) MUST_USE;

/* Renews the lease when it is time and goes on asking, without end, where there is no
 * network: net_up() has failed or it was lost since. To be called every second or so for
 * as long as the network is wanted. Does not block; logs what is awaited. Returns 1 when
 * *ret is new, as net_up() has it: the network is back, or what it gives has changed;
 * 2 when another router has its turn and the address stays; else 0. Errors: E_NET, once, when
 * the network is lost (the address is off the link then); errno of netlink when a configuration
 * is refused, again every ten seconds. */
int net_keep(struct net *net, struct fact_lease *ret, struct err *err) MUST_USE;

/* The network in use gave no role: the request got as far as proof, and failed for the
 * reason why. From now on the other links, and other DHCP servers on the same one, are
 * asked beside it. Its routers take turns in net_keep() until one leads to a server; nothing
 * else changes until net_move(). */
void net_doubt(struct net *net, enum net_proof proof, const char *why);

/* Whether a link with carrier was not tried yet: its network may be there soon. */
bool net_has_untried(const struct net *net) MUST_USE;

/* Puts in front of err what the networks that gave no role are good for, where there are
 * several: "eth0 leads nowhere, eth1 leads to a role server". */
void net_describe_tried(const struct net *net, struct err *err);

/* Changes to another network, if the one in use gave no role and there is one that is
 * due: first each that was not tried yet, then the one that has proved most, and in
 * growing pauses the others for one try each. Leases are kept meanwhile, so that a server
 * gives no other address. To be called between requests. Does not block. Returns 1 when
 * *ret is new, as net_up() has it; 2 when that network was in use before; else 0. Errors:
 * errno of netlink. */
int net_move(struct net *net, struct fact_lease *ret, struct err *err) MUST_USE;

/* Ends the search, and the other links fall silent. local is the address of this machine
 * that the role came to: the kernel may have used another link than the one in use, which
 * then takes its place. "" where the role came by no network. NULL: there is no new role,
 * and the machine goes on with the best network. Blocks for two seconds at most, while
 * that other link's address is new. Returns and errors: as net_move(). */
int net_settle(struct net *net, const char *local, struct fact_lease *ret,
	struct err *err) MUST_USE;

/* To be called every second while an answer is awaited over the network, waited_ms by
 * now. A slow one has others asked beside it, as net_doubt() does. False when there is
 * one that was not tried yet: the request shall end then. */
bool net_awaits(struct net *net, uint64_t waited_ms) MUST_USE;

/* Sleeps until net_keep() has something to do or idle_fd is readable, at most max_ms;
 * then calls idle(). */
void net_sleep(struct net *net, unsigned int max_ms);

/* True from the success of net_up() or net_keep() until the network is lost; always where
 * ip=off wants none. */
bool net_is_up(const struct net *net) MUST_USE;

/* The moment until which a DHCPv4 lease is likely to take the place of the IPv6 address
 * in use: the machine can ask for its role before, and should not tell others its
 * address. 0: none is. */
uint64_t net_lease_due_ms(const struct net *net) MUST_USE;

/* Closes the sockets; the links stay as they are. Takes NULL. */
void net_free(struct net *net);

/* Sets all wired links up and does not wait: a carrier takes seconds, and a switch with
 * spanning tree half a minute more, in which others can work. net_up() does the same for
 * those that fail or come later. Errors: errno of netlink, the first; the others are
 * still done. */
int net_wake(struct env *env, struct err *err) MUST_USE;

/* After success the bonds and VLANs that were made are gone, no wired link has an address
 * or a route, and all are down: the installed OS starts clean. Links that kept names
 * only lose addresses and routes. Works without a net_new()
 * before it (another process may have been net_up()'s). Errors: the first of netlink; the
 * other links are still done. */
int net_down(struct env *env, const struct strlist *kept, struct err *err) MUST_USE;

#endif
