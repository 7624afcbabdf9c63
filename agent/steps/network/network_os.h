/* SPDX-License-Identifier: MIT */
/*
 * What the network configuration of the installed OS gives to its links, as far as the
 * node's address depends on it. Whether a link is the boot link is known where the
 * configuration has its MAC, or a name that udev makes of its place in the machine. Which
 * link will have another name (eth0, en*) is not known.
 */
#ifndef PROMENADE_STEPS_NETWORK_NETWORK_OS_H
#define PROMENADE_STEPS_NETWORK_NETWORK_OS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "model/facts.h"
#include "role/role_tree.h"
#include "steps/step.h"

/* Where something was read. */
struct os_place {
	char path[512];
	unsigned int line;
};

/* Links that an OS may configure; each is compared with each. Nodes have a few. */
#define OS_LINKS_MAX 1024U

struct os_link {
	char name[256];   /* of the file without its suffix, or of ifupdown's entry */
	char file[512];   /* its path; netplan writes it at boot */
	char address[64]; /* a static one, of the lease's network if one is */
	struct os_place place; /* of address, else of what makes it a port */
	bool near;             /* address is of the lease's network */
	bool dhcp;             /* asks for an IPv4 address */
	bool mtu;              /* has an MTU set */
	bool more;             /* has other addresses, routes, DNS servers or commands */
	bool identified;       /* DHCP: a person chose another client identifier or MAC */
	bool pinned;           /* DHCP: a person chose the MAC, as we do */
	bool selective; /* DHCP: a person chose how its routes or DNS servers are used */
	bool mine;      /* is the boot link, by its MAC or name */
	bool other;     /* is another link, or for another kind of machine */
	bool present;   /* and that one is in the machine */
	bool listed;    /* has names: those of several lines add up */
	bool named;     /* is of one name, so that no other link can be it */
	bool partial;   /* depends on more than MAC and name */
	bool idle;      /* is not brought up */
	bool doubtful;  /* the manager may leave it to another program */
	bool port;      /* belongs to a bond or bridge */
	bool virtual;   /* is no NIC: a bond, a bridge, a VLAN */
	bool above; /* is a VLAN, perhaps of the boot link, which needs no address then */
	/* netplan: networkd or NetworkManager, whichever configures it; NONE: the default */
	enum fact_network_manager renderer;
};

/* links is owned; env, facts and lease are borrowed. */
struct os_network {
	const struct env *env;
	const struct facts *facts;
	const struct fact_lease *lease; /* that of the facts, or fixed_lease */
	struct fact_lease fixed_lease;  /* a shallow copy, as if no server had given it */
	enum fact_network_manager manager;
	struct os_link *links; /* of networkd and netplan in the order in which networkd
				  compares them; the first that matches counts */
	size_t count;
	enum fact_network_manager renderer; /* netplan's default */
	struct strlist up; /* ifupdown: names and patterns of links that are brought up */
	char inet6[8];     /* ifupdown: "auto" or "dhcp" where a stanza has that */
	bool sourced;      /* ifupdown: our file is read */
	bool mapped; /* ifupdown: links have stanzas of other names than their own, or it is
			a version that has no mappings */
	bool waits;  /* cloud-init has yet to write the configuration */
	bool pinned; /* the role has the OS's DHCP client ask for the lease of this boot */
};

/* The address that the node will have in the installed OS. */
struct node_address {
	char address[64]; /* the likely one; "" unknown */
	bool certain;
	const struct os_link *link; /* what speaks against the lease, or NULL; borrowed */
};

/* Reads what the network manager of the installed OS would read, but for our files. Caller
 * os_network_done()s, also on failure. Errors: -ENOMEM, errno of reading. */
int os_network_read(const struct step_context *context, struct os_network *ret,
	struct err *err) MUST_USE;

/* The address of the boot link, or of the one other NIC where the OS leaves that out, as far
 * as what was read allows to tell. */
struct node_address os_node_address(const struct os_network *os) MUST_USE;

/* True when the OS's DHCP stays in use although no DHCP server gave the address of this boot
 * (ip=, a router). With NetworkManager and ifupdown a fixed address takes another profile or
 * stanza, and what else the OS's own one sets would be lost. */
bool os_keeps_dhcp(const struct os_network *os) MUST_USE;

/* True when the boot link may be a port of a bond or bridge: it must then be given no
 * configuration of its own. */
bool os_has_ports(const struct os_network *os) MUST_USE;

/* True when the boot link may use DHCP in the installed OS. */
bool os_uses_dhcp(const struct os_network *os) MUST_USE;

/* True when the boot link needs a definition of ours: the OS may have none for it, and none
 * for another NIC either, or has one for DHCP that a fixed address must replace. */
bool os_needs_link(const struct os_network *os) MUST_USE;

/* True when the definition is for the boot link for sure. */
bool os_is_boot_link(const struct os_link *link) MUST_USE;

/* Appends the paths of the drop-ins of NAME.network, but for ours. Errors: -ENOMEM. */
int os_list_dropins(
	const struct env *env, const char *name, struct strlist *ret) MUST_USE;

/* Frees the lists. */
void os_network_done(struct os_network *os);

/* The functions below are for the readers of the managers' files. */

/* The link of that name, added when there is none; NULL with errno: ENOMEM, EMLINK. Valid
 * until the next one is added. */
struct os_link *os_link(
	struct os_network *os, const char *name, const char *file) MUST_USE;

/* Notes the address with which text begins, and that it stands at place. */
void os_link_set_address(const struct os_network *os, struct os_link *link,
	const struct os_place *place, const char *text);

/* Notes that the link is a port of a bond or bridge, or is one, as place says. */
void os_link_set_port(struct os_link *link, const struct os_place *place);

/* Notes whether one of these MACs is the boot link's. */
void os_link_set_mac(const struct os_network *os, struct os_link *link, const char *macs);

/* Notes whether the OS gives the link another MAC than the boot link has: a DHCP server then
 * sees another machine. */
void os_link_set_own_mac(const struct os_network *os, struct os_link *link,
	const struct os_place *place, const char *mac);

/* Notes whether one of these names may be the boot link's. */
void os_link_set_names(
	const struct os_network *os, struct os_link *link, const char *names);

/* For tree_read() of netplan's files. */
extern const struct tree_format os_netplan_format;

/* Reads /etc/netplan. Errors: as os_network_read(). */
int os_network_read_netplan(struct os_network *os, struct err *err) MUST_USE;

/* Reads /etc/network/interfaces and what it includes. Errors: as os_network_read(). */
int os_network_read_ifupdown(struct os_network *os, struct err *err) MUST_USE;

#endif
