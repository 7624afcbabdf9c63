/* SPDX-License-Identifier: MIT */
/*
 * Builds and parses netlink messages, with every length checked. Pure. The layouts are
 * those of linux/netlink.h and linux/rtnetlink.h: a header, a body of fixed size and
 * attributes, each padded to 4 bytes.
 */
#ifndef PROMENADE_NET_NLMSG_H
#define PROMENADE_NET_NLMSG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "net/address.h"

/* No request here comes near it: a route with every attribute is under 100 bytes. */
#define NLMSG_REQUEST_MAX 256

/* Bytes in a received message. */
struct nlmsg_bytes {
	const uint8_t *at;
	size_t len;
};

/* An attribute: struct nlattr or rtattr, which are the same. */
struct nlmsg_attribute {
	uint16_t type; /* without NLA_F_NESTED and NLA_F_NET_BYTEORDER */
	struct nlmsg_bytes value;
};

/* A request under construction; overflow is set instead of writing past the end. */
struct nlmsg {
	_Alignas(8) uint8_t bytes[NLMSG_REQUEST_MAX];
	size_t len;
	bool overflow;
};

/* One received message; body and len are what follows nlmsghdr. */
struct nlmsg_view {
	uint16_t type;
	uint16_t flags;
	uint32_t sequence;
	const uint8_t *body;
	size_t len;
};

/* A link as the kernel lists it. */
struct nlmsg_link {
	int index;
	char name[16];
	char kind[16]; /* IFLA_INFO_KIND: "veth", "bond"; "" for hardware */
	uint8_t mac[6];
	bool ethernet;     /* ARPHRD_ETHER with a 6-byte address, not loopback */
	bool up;           /* administratively */
	bool carrier;      /* meaningful while up */
	uint8_t operstate; /* IF_OPER_* of linux/if.h, RFC 2863 */
	int master;        /* index of the bond or bridge it belongs to, 0 for none */
	bool made;         /* a bond or VLAN, which nobody but the agent makes here */
	int parent;        /* of a VLAN: index of the link that it is on */
	uint16_t vlan_id;  /* 0: it is no VLAN */
	uint32_t mtu;
	uint32_t mtu_max;         /* 0: the kernel did not say */
	uint32_t carrier_changes; /* since the driver's probe */
	bool managed;             /* routers say: DHCPv6 leases addresses */
	bool other_config;        /* routers say: DHCPv6 knows servers and names */
};

/* flags are IFA_F_* (32 bits); scope is RT_SCOPE_*. Of one that is added, the kernel ends the
 * use after preferred_s and removes it after valid_s; 0: never. */
struct nlmsg_address {
	int index;
	struct address address;
	uint32_t flags;
	uint8_t scope;
	uint32_t preferred_s, valid_s;
};

/* A unicast route of the main table. destination.prefix_len 0 is the default route; a
 * gateway of family 0 means on-link. */
struct nlmsg_route {
	int index;
	struct address destination;
	struct address gateway;
	struct address source; /* preferred source; family 0 for none */
	uint8_t protocol;      /* RTPROT_* */
	bool onlink; /* the gateway is on the link though no address covers it */
	bool yields; /* of one that is added: one of the same destination and metric stays */
	uint32_t metric;
};

/* Recursive DNS servers (RFC 8106 5.1) of a router advertisement, or search domains with spaces
 * between them (5.2): the kernel sends each option by itself. */
#define NLMSG_RDNSS_MAX 3
struct nlmsg_rdnss {
	int index;
	size_t count;
	struct address servers[NLMSG_RDNSS_MAX];
	char search[256];
	bool withdrawn; /* their lifetime is 0 */
};

/* Starts a request of type with flags and a body (copied). The sequence number is set by
 * whoever sends it. */
void nlmsg_begin(struct nlmsg *message, uint16_t type, uint16_t flags, const void *body,
	size_t len);

/* Appends one attribute. */
void nlmsg_add(struct nlmsg *message, uint16_t type, const void *bytes, size_t len);

/* Steps through a received datagram: *offset starts at 0. False at the end or at a header
 * whose length is wrong (nothing behind it can be trusted). */
bool nlmsg_next(const uint8_t *bytes, size_t len, size_t *offset,
	struct nlmsg_view *ret) MUST_USE;

/* The error number of an NLMSG_ERROR (0 is the acknowledgement) as a positive errno;
 * EPROTO when it is too short. */
int nlmsg_error(const struct nlmsg_view *view) MUST_USE;

/* Takes the first attribute off list. Returns 1, or 0 at the end. Errors: -EBADMSG for a
 * length that cannot be. */
int nlmsg_next_attribute(struct nlmsg_bytes *list, struct nlmsg_attribute *ret) MUST_USE;

/* The value of the first attribute of that type. False when there is none before the end
 * or a wrong length. */
bool nlmsg_find(struct nlmsg_bytes list, uint16_t type, struct nlmsg_bytes *ret) MUST_USE;

/* Parses RTM_NEWLINK. False when it is another type or its lengths are wrong. */
bool nlmsg_parse_link(const struct nlmsg_view *view, struct nlmsg_link *ret) MUST_USE;

/* Parses RTM_NEWADDR. False as above, or when it carries no address. */
bool nlmsg_parse_address(
	const struct nlmsg_view *view, struct nlmsg_address *ret) MUST_USE;

/* Parses RTM_NEWROUTE. False as above, or when it is not a unicast route of the main
 * table over one link. */
bool nlmsg_parse_route(const struct nlmsg_view *view, struct nlmsg_route *ret) MUST_USE;

/* Parses RTM_NEWNDUSEROPT with an RDNSS or DNSSL option of a non-zero lifetime. False
 * otherwise. */
bool nlmsg_parse_rdnss(const struct nlmsg_view *view, struct nlmsg_rdnss *ret) MUST_USE;

/* A request, as all below with NLM_F_ACK, that adds a link by its name and kind, on
 * parent with vlan_id where it is a VLAN, and with an MTU unless that is 0. The kernel
 * takes it too where that link is there. */
void nlmsg_put_link(struct nlmsg *message, const struct nlmsg_link *link);

/* RTM_NEWADDR or RTM_DELADDR with further flags (NLM_F_CREATE, NLM_F_REPLACE); an IPv4
 * address gets the broadcast address of its prefix. */
void nlmsg_put_address(struct nlmsg *message, uint16_t type, uint16_t flags,
	const struct nlmsg_address *address);

/* RTM_NEWROUTE or RTM_DELROUTE in the main table; a deletion matches any scope and protocol. */
void nlmsg_put_route(struct nlmsg *message, uint16_t type, uint16_t flags,
	const struct nlmsg_route *route);

#endif
