/* SPDX-License-Identifier: MIT */
/* What the files net*.c and wire/wire_listen.c share; nobody else includes it. */
#ifndef PROMENADE_NET_NET_STATE_H
#define PROMENADE_NET_NET_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/str.h"
#include "net/config.h"
#include "net/ipv6/dhcp6.h"
#include "net/dhcp_client.h"
#include "net/net.h"
#include "net/netlink.h"
#include "net/wire/wire.h"

/* What can configure a link, the first one first. */
enum net_way {
	NET_WAY_GIVEN,  /* ip= */
	NET_WAY_LEASE,  /* the DHCP server that answered first */
	NET_WAY_SPARE,  /* another DHCP server on the same link */
	NET_WAY_ROUTER, /* router advertisements; the kernel takes them by itself */
	NET_WAY_COUNT
};

/* What came of asking for a role over one of them. */
struct net_tried {
	enum net_proof proof; /* the most that it has proved */
	uint64_t failed_ms;   /* when it last brought no role; 0: not yet */
	size_t router;        /* whose turn it is, where there are several */
};

/* A link that the kernel has, or had: items never move, so that an index stays good. */
struct net_link {
	struct nlmsg_link link;
	bool present;
	bool boot; /* the one that the request names, or a VLAN on it */
	/* What the request says of it; DHCP where it says nothing. */
	const struct cmdline_ip *ip;
	const struct cmdline_bond *bond; /* whose port it will be, or NULL */
	/* A bit for each ip= that is in effect beside the network in use. */
	unsigned int others;
	int fd; /* packet socket, -1 while the clients are stopped */
	struct dhcp_client client;
	struct dhcp_client spare; /* asks other servers, once that lease is in doubt */
	struct net_tried tried[NET_WAY_COUNT];
	uint64_t carrier_since_ms; /* 0 without carrier */
	uint64_t carrier_gone_ms;  /* when it was last lost */
	uint64_t up_retry_ms;      /* when to try again to set it up */
	char up_error[128];        /* why it does not go up, or "" */
	int dhcp6_fd;              /* UDP socket, -1 while the DHCPv6 client is stopped */
	struct dhcp6_client dhcp6;
	bool insists;           /* it asks for an address though no router says so */
	bool twin;              /* another machine has its IPv6 address */
	bool routed;            /* it has had a default route of IPv6 */
	uint64_t ipv6_since_ms; /* it has an IPv6 address that can be used; 0: not yet */
	struct net_config advertised; /* name servers and search domains of its routers */
	uint64_t solicited_ms;        /* when we asked its routers to speak; 0: not yet */
	uint64_t heard_ms;            /* since when it is listened to */
	uint64_t opened_ms;           /* when its port began to pass frames; 0: not yet */
	bool told;                    /* what its port is was said */
};

struct net {
	struct env *env;
	struct net_request request;
	const char *boot_name; /* the request's MAC or name of the boot link, or "" */
	struct net_link *boot; /* that link, or NULL while it is not there */
	/* The link of each ip= in words, or NULL, and a bit for each that was said to be
	 * not the one that it names. */
	struct net_link *ip_links[ARRAY_LEN(((struct cmdline_network *)0)->ips)];
	unsigned int ips_said;
	struct netlink netlink;
	int monitor_fd;
	bool links_changed;   /* the monitor spoke: list again */
	bool misses_firmware; /* a link was refused for it */
	struct net_link links[NETLINK_LINKS_MAX];
	size_t count;
	uint64_t make_retry_ms; /* when to make bonds and VLANs again */
	char make_error[128];   /* why one is not made, or "" */
	/* What each of links[] hears, in memory that is shared with the child that listens. */
	struct wire *wires;
	pid_t listener; /* 0 or negative: none */
	int listener_fds[2];
	uint64_t listener_ms;     /* no other is started before */
	uint64_t started_ms;      /* of this wait */
	uint64_t pause_until_ms;  /* after a configuration that the kernel refused */
	struct net_link *chosen;  /* NULL while none has an address */
	struct net_config config; /* what is in effect on it */
	enum net_way way;         /* where that is from */
	uint64_t found_ms;        /* when that last had one */
	size_t first_server;      /* of its name servers that is in resolv.conf */
	bool doubted;             /* no role came over it: others are asked beside it */
	bool settled;             /* it stays, whatever it leads to */
	char doubt[256];          /* why it brought no role */
	uint64_t round_ms;        /* what failed since then has had its turn */
	uint64_t round_end_ms;    /* all of them have another one then */
	struct backoff rounds;
};

/* A configuration that a link can have now. */
struct net_choice {
	struct net_link *link;
	enum net_way way;
	struct net_config config;
};

/* Brings links[] up to date with the kernel: finds new ones and sets them up, notes
 * carriers that came or went, at the now_ms that the caller goes on with: a later moment would wrap
 * its differences. Errors: those of listing; a link that does not go up is only noted. */
int net_links_refresh(struct net *net, uint64_t now_ms, struct err *err) MUST_USE;

/* Makes the bonds and VLANs that are wanted and missing, and gives bonds their ports.
 * What fails is in make_error and tried again later. Blocks while a module is loaded. */
void net_make_links(struct net *net, uint64_t now_ms);

/* Removes the VLANs that nobody has named and that are not in use. */
void net_remove_links(struct net *net);

/* True for a link of hardware, a veth, or a bond or VLAN that the agent made: not loopback, and
 * not part of a bond or bridge. */
bool net_link_is_wired(const struct nlmsg_link *link) MUST_USE;

/* The client whose lease is in use on this link, or would be. */
struct dhcp_client *net_link_client(
	const struct net *net, struct net_link *link) MUST_USE;

/* Starts what asks on the link when it has got carrier, and stops it when that went; the
 * link in use has its own patience. */
void net_link_follow(struct net *net, struct net_link *link, uint64_t now_ms);

/* One turn of a link: takes what has come and sends what is due. net_sleep() wakes up for it.
 * True when the lease is lost that is in use, or would be. */
bool net_link_turn(struct net *net, struct net_link *link, uint64_t now_ms);

/* Stops what asks on the link, and closes its sockets. */
void net_link_stop(struct net_link *link);

/* Whether the links other than the boot link may be asked by now. */
bool net_links_others_due(struct net *net, uint64_t now_ms) MUST_USE;

/* The network to go with now; false when none is usable yet. One that has not failed in this
 * round goes before the others, then what has proved more, then the boot link and the one in
 * use, then the kernel's order. */
bool net_choose(struct net *net, uint64_t now_ms, struct net_choice *ret) MUST_USE;

/* The most that any configuration of this link has proved. */
enum net_proof net_link_proof(const struct net_link *link) MUST_USE;

/* Fills choice->config with what its way has for its link by now, the words of the request and
 * the name servers of IPv6 included. False where that is nothing fit for use. */
bool net_find_config(
	struct net *net, uint64_t now_ms, struct net_choice *choice) MUST_USE;

/* Takes what has come for the DHCPv6 client of a link and sends what is due, where its routers
 * name DHCPv6; the address goes to the kernel. */
void net_ipv6_turn(struct net *net, struct net_link *link, uint64_t now_ms);

/* Names that client in the lease if it has its address. */
void net_ipv6_name_client(const struct net_link *link, const struct net_config *config,
	struct fact_lease *lease);

/* Stops that client; its address ends with its time. */
void net_ipv6_stop(struct net_link *link);

/* The present link that a word of the request names, by its MAC address or its name here or in the
 * installed OS; a VLAN, which has the MAC address of its port, by its name here alone. Or NULL. */
struct net_link *net_find_link(struct net *net, const char *name) MUST_USE;

/* The VLAN id on that link, or NULL. */
struct net_link *net_find_vlan(
	struct net *net, const struct net_link *port, unsigned int id) MUST_USE;

/* Whether the request names a bond or VLAN so, which is there once it is made. */
bool net_will_make(const struct net *net, const char *name) MUST_USE;

/* Finds the links that the request means: sets ip, bond and boot of each. An address whose link
 * does not exist goes to that of BOOTIF, or after the grace to any; that is said once. */
void net_assign_words(struct net *net, uint64_t now_ms);

/* Puts what the request says for this link into its configuration: the static address of
 * ip with its gateway where config has none, servers, host name, MTU, routes. */
void net_add_words(struct net *net, const struct net_link *link,
	const struct cmdline_ip *ip, struct net_config *config);

/* Gives the static addresses that the request has beside the one in effect to their
 * links, once they have carrier. The default route stays. What fails is logged. */
void net_add_others(struct net *net);

/* What a machine without a network awaits: parts of a struct wait (base/wait.h). */
struct net_wait {
	struct buf what;    /* "carrier on eno1 (BOOTIF 52:54:00:12:34:56)" */
	struct buf seen;    /* "3 DISCOVERs sent" */
	const char *advice; /* NULL: none */
};

/* Fills a zeroed *ret; caller net_wait_done()s. Memory that has run out makes the texts
 * shorter, no more. */
void net_wait_describe(struct net *net, uint64_t now_ms, struct net_wait *ret);

/* Frees the texts. */
void net_wait_done(struct net_wait *wait);

/* Memory for what the links hear. Errors: errno. */
int wires_new(struct net *net, struct err *err) MUST_USE;

/* Has a child listen on links and speak LACP. Call it after net_links_refresh(), and every second. */
void wires_follow(struct net *net, uint64_t now_ms);

/* What this link has heard so far; a child may change it meanwhile. */
const struct wire *wires_of(const struct net *net, const struct net_link *link) MUST_USE;

/* Ends the child, and keeps what it heard in FACT_WIRE_PATH. */
void wires_free(struct net *net);

/* Adds a bond to a request that has none, where the link alone does not open its port-channel. */
void net_consider_bond(struct net *net, const struct net_link *link, uint64_t now_ms);

#endif
