/* SPDX-License-Identifier: MIT */
#include "net/nlmsg.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include <linux/if.h>
#include <linux/if_arp.h>
#include <linux/if_link.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>

#include "net/dhcp_options.h"

/* RFC 8106 5.1; the kernel hands the whole option on (ndisc_ra_useropt()). */
#define ND_OPTION_RDNSS 25U
#define ND_OPTION_DNSSL 31U
/* IF_RA_* of the kernel's net/if_inet6.h */
#define RA_OTHERCONF 0x80U
#define RA_MANAGED 0x40U

static size_t align4(size_t len)
{
	return (len + 3U) & ~(size_t)3U;
}

static void append(struct nlmsg *message, const void *bytes, size_t len)
{
	size_t padded = align4(len);

	if (message->overflow || padded > sizeof(message->bytes) - message->len) {
		message->overflow = true;
		return;
	}
	memset(message->bytes + message->len, 0, padded);
	if (len)
		memcpy(message->bytes + message->len, bytes, len);
	message->len += padded;
}

static void set_length(struct nlmsg *message)
{
	uint32_t len = (uint32_t)message->len;

	memcpy(message->bytes, &len, sizeof(len)); /* nlmsg_len is the first field */
}

void nlmsg_begin(struct nlmsg *message, uint16_t type, uint16_t flags, const void *body,
	size_t len)
{
	struct nlmsghdr header = {
		.nlmsg_type = type,
		.nlmsg_flags = (uint16_t)(flags | NLM_F_REQUEST),
	};

	message->len = 0;
	message->overflow = false;
	append(message, &header, sizeof(header));
	append(message, body, len);
	set_length(message);
}

void nlmsg_add(struct nlmsg *message, uint16_t type, const void *bytes, size_t len)
{
	struct rtattr attribute = {.rta_type = type};

	if (len > NLMSG_REQUEST_MAX) {
		message->overflow = true;
		return;
	}
	attribute.rta_len = (uint16_t)(sizeof(attribute) + len);
	append(message, &attribute, sizeof(attribute));
	append(message, bytes, len);
	set_length(message);
}

bool nlmsg_next(const uint8_t *bytes, size_t len, size_t *offset, struct nlmsg_view *ret)
{
	struct nlmsghdr header;

	if (*offset > len || len - *offset < sizeof(header))
		return false;
	memcpy(&header, bytes + *offset, sizeof(header));
	if (header.nlmsg_len < sizeof(header) || header.nlmsg_len > len - *offset)
		return false;
	*ret = (struct nlmsg_view){
		.type = header.nlmsg_type,
		.flags = header.nlmsg_flags,
		.sequence = header.nlmsg_seq,
		.body = bytes + *offset + sizeof(header),
		.len = header.nlmsg_len - sizeof(header),
	};
	*offset += align4(header.nlmsg_len);
	return true;
}

int nlmsg_error(const struct nlmsg_view *view)
{
	int code;

	if (view->len < sizeof(code))
		return EPROTO;
	memcpy(&code, view->body, sizeof(code));
	return code < 0 && code > -4096 ? -code : (code == 0 ? 0 : EPROTO);
}

int nlmsg_next_attribute(struct nlmsg_bytes *list, struct nlmsg_attribute *ret)
{
	struct rtattr head;
	size_t step;

	if (list->len == 0)
		return 0;
	if (list->len < sizeof(head))
		return -EBADMSG;
	memcpy(&head, list->at, sizeof(head));
	if (head.rta_len < sizeof(head) || head.rta_len > list->len)
		return -EBADMSG;
	*ret = (struct nlmsg_attribute){(uint16_t)(head.rta_type & NLA_TYPE_MASK),
		{list->at + sizeof(head), head.rta_len - sizeof(head)}};
	step = align4(head.rta_len);
	if (step > list->len) /* the last one may lack its padding */
		step = list->len;
	list->at += step;
	list->len -= step;
	return 1;
}

bool nlmsg_find(struct nlmsg_bytes list, uint16_t type, struct nlmsg_bytes *ret)
{
	struct nlmsg_attribute attribute;

	while (nlmsg_next_attribute(&list, &attribute) > 0)
		if (attribute.type == type) {
			*ret = attribute.value;
			return true;
		}
	return false;
}

/* Splits a message into its fixed body and its attributes. */
static bool split(const struct nlmsg_view *view, uint16_t type, size_t body_len,
	struct nlmsg_bytes *ret_attributes)
{
	size_t fixed = align4(body_len);

	if (view->type != type || view->len < fixed)
		return false;
	ret_attributes->at = view->body + fixed;
	ret_attributes->len = view->len - fixed;
	return true;
}

/* Leaves *ret as it is where there is no such attribute of that size. */
static void find_number(struct nlmsg_bytes list, uint16_t type, void *ret, size_t size)
{
	struct nlmsg_bytes found;

	if (nlmsg_find(list, type, &found) && found.len == size)
		memcpy(ret, found.at, size);
}

static bool find_text(struct nlmsg_bytes list, uint16_t type, char *text, size_t size)
{
	struct nlmsg_bytes found;
	size_t len;

	if (!nlmsg_find(list, type, &found))
		return false;
	len = strnlen((const char *)found.at, found.len);
	if (len >= size)
		return false;
	str_copy_bytes(text, size, (const char *)found.at, len);
	return true;
}

static bool find_address(
	struct nlmsg_bytes list, uint16_t type, int family, struct address *ret)
{
	struct nlmsg_bytes found;

	if (!nlmsg_find(list, type, &found) || found.len == 0 ||
		found.len != address_size(family))
		return false;
	*ret = (struct address){
		.family = family, .prefix_len = (unsigned int)found.len * 8};
	memcpy(ret->bytes, found.at, found.len);
	return true;
}

bool nlmsg_parse_link(const struct nlmsg_view *view, struct nlmsg_link *ret)
{
	struct nlmsg_link link = {.operstate = IF_OPER_UNKNOWN};
	uint32_t flags = 0;
	uint8_t carrier = 0;
	struct ifinfomsg info;
	struct nlmsg_bytes list, found;

	if (!split(view, RTM_NEWLINK, sizeof(info), &list))
		return false;
	memcpy(&info, view->body, sizeof(info));
	link.index = info.ifi_index;
	if (link.index <= 0 ||
		!find_text(list, IFLA_IFNAME, link.name, sizeof(link.name)))
		return false;
	link.up = (info.ifi_flags & IFF_UP) != 0;
	find_number(list, IFLA_OPERSTATE, &link.operstate, 1);
	find_number(list, IFLA_CARRIER, &carrier, 1);
	/* IFF_LOWER_UP is carrier and up; dormant (802.1X) is not carrier for traffic. */
	link.carrier = carrier && (info.ifi_flags & IFF_LOWER_UP) &&
		       !(info.ifi_flags & IFF_DORMANT);
	if (nlmsg_find(list, IFLA_ADDRESS, &found) && found.len == sizeof(link.mac)) {
		memcpy(link.mac, found.at, sizeof(link.mac));
		link.ethernet =
			info.ifi_type == ARPHRD_ETHER && !(info.ifi_flags & IFF_LOOPBACK);
	}
	find_number(list, IFLA_MASTER, &link.master, sizeof(link.master));
	find_number(list, IFLA_MTU, &link.mtu, sizeof(link.mtu));
	find_number(list, IFLA_MAX_MTU, &link.mtu_max, sizeof(link.mtu_max));
	find_number(list, IFLA_CARRIER_CHANGES, &link.carrier_changes,
		sizeof(link.carrier_changes));
	if (nlmsg_find(list, IFLA_LINKINFO, &found)) {
		(void)find_text(found, IFLA_INFO_KIND, link.kind, sizeof(link.kind));
		link.made = !strcmp(link.kind, "vlan") || !strcmp(link.kind, "bond");
		if (!strcmp(link.kind, "vlan") &&
			nlmsg_find(found, IFLA_INFO_DATA, &found)) {
			find_number(list, IFLA_LINK, &link.parent, sizeof(link.parent));
			find_number(
				found, IFLA_VLAN_ID, &link.vlan_id, sizeof(link.vlan_id));
		}
	}
	if (nlmsg_find(list, IFLA_AF_SPEC, &found) &&
		nlmsg_find(found, AF_INET6, &found)) {
		find_number(found, IFLA_INET6_FLAGS, &flags, sizeof(flags));
		link.managed = flags & RA_MANAGED;
		link.other_config = flags & RA_OTHERCONF;
	}
	*ret = link;
	return true;
}

bool nlmsg_parse_address(const struct nlmsg_view *view, struct nlmsg_address *ret)
{
	struct nlmsg_address address = {0};
	struct ifaddrmsg info;
	struct nlmsg_bytes list;

	if (!split(view, RTM_NEWADDR, sizeof(info), &list))
		return false;
	memcpy(&info, view->body, sizeof(info));
	/* IFA_LOCAL is ours on a point-to-point link, where IFA_ADDRESS is the peer's. */
	if (!find_address(list, IFA_LOCAL, info.ifa_family, &address.address) &&
		!find_address(list, IFA_ADDRESS, info.ifa_family, &address.address))
		return false;
	if (info.ifa_prefixlen > address.address.prefix_len || info.ifa_index > INT32_MAX)
		return false;
	address.address.prefix_len = info.ifa_prefixlen;
	address.index = (int)info.ifa_index;
	address.scope = info.ifa_scope;
	address.flags = info.ifa_flags;
	find_number(list, IFA_FLAGS, &address.flags, sizeof(address.flags));
	*ret = address;
	return true;
}

bool nlmsg_parse_route(const struct nlmsg_view *view, struct nlmsg_route *ret)
{
	struct nlmsg_route route = {0};
	struct rtmsg info;
	struct nlmsg_bytes list;
	uint32_t table;

	if (!split(view, RTM_NEWROUTE, sizeof(info), &list))
		return false;
	memcpy(&info, view->body, sizeof(info));
	table = info.rtm_table;
	find_number(list, RTA_TABLE, &table, sizeof(table));
	if (info.rtm_type != RTN_UNICAST || (info.rtm_flags & RTM_F_CLONED) ||
		table != RT_TABLE_MAIN)
		return false;
	find_number(list, RTA_OIF, &route.index, sizeof(route.index));
	if (route.index <= 0)
		return false;
	if (!find_address(list, RTA_DST, info.rtm_family, &route.destination)) {
		if (info.rtm_dst_len != 0)
			return false;
		route.destination.family = info.rtm_family;
	}
	if (info.rtm_dst_len > 8 * address_size(info.rtm_family))
		return false;
	route.destination.prefix_len = info.rtm_dst_len;
	(void)find_address(list, RTA_GATEWAY, info.rtm_family, &route.gateway);
	(void)find_address(list, RTA_PREFSRC, info.rtm_family, &route.source);
	route.protocol = info.rtm_protocol;
	route.onlink = (info.rtm_flags & RTNH_F_ONLINK) != 0;
	find_number(list, RTA_PRIORITY, &route.metric, sizeof(route.metric));
	*ret = route;
	return true;
}

/* type 25 or 31 | length in 8 bytes | reserved 2 | lifetime 4 | 16 bytes each server, or
 * names */
static bool parse_rdnss_option(struct nlmsg_bytes option, struct nlmsg_rdnss *rdnss)
{
	static const uint8_t never[4];
	size_t len;

	if (option.len < 8)
		return false;
	len = (size_t)option.at[1] * 8;
	if (len < 16 || len > option.len)
		return false;
	rdnss->withdrawn = !memcmp(option.at + 4, never, sizeof(never));
	if (option.at[0] == ND_OPTION_DNSSL && len - 8 <= DHCP_MESSAGE_MAX) {
		struct dhcp_value names = {.len = len - 8};

		memcpy(names.bytes, option.at + 8, names.len);
		while (names.len > 1 && !names.bytes[names.len - 2])
			names.len--; /* padding */
		return dhcp_search_read(&names, rdnss->search);
	}
	if (option.at[0] != ND_OPTION_RDNSS)
		return false;
	for (size_t at = 8; at + 16 <= len && rdnss->count < NLMSG_RDNSS_MAX; at += 16) {
		struct address server = {.family = AF_INET6, .prefix_len = 128};

		memcpy(server.bytes, option.at + at, 16);
		if (address_is_unicast(&server))
			rdnss->servers[rdnss->count++] = server;
	}
	return rdnss->count > 0;
}

bool nlmsg_parse_rdnss(const struct nlmsg_view *view, struct nlmsg_rdnss *ret)
{
	struct nlmsg_rdnss rdnss = {0};
	struct nduseroptmsg info;
	struct nlmsg_bytes list;

	if (!split(view, RTM_NEWNDUSEROPT, sizeof(info), &list))
		return false;
	memcpy(&info, view->body, sizeof(info));
	if (info.nduseropt_family != AF_INET6 || info.nduseropt_opts_len > list.len)
		return false;
	list.len = info.nduseropt_opts_len;
	rdnss.index = info.nduseropt_ifindex;
	if (!parse_rdnss_option(list, &rdnss))
		return false;
	*ret = rdnss;
	return true;
}

static void add_nested(struct nlmsg *message, uint16_t type, const struct nlmsg *inner)
{
	nlmsg_add(message, type, inner->bytes + sizeof(struct nlmsghdr),
		inner->len - sizeof(struct nlmsghdr));
}

void nlmsg_put_link(struct nlmsg *message, const struct nlmsg_link *link)
{
	struct ifinfomsg body = {.ifi_family = AF_UNSPEC};
	struct nlmsg info, data;

	nlmsg_begin(&info, 0, 0, NULL, 0);
	nlmsg_add(&info, IFLA_INFO_KIND, link->kind, strlen(link->kind));
	nlmsg_begin(message, RTM_NEWLINK, NLM_F_CREATE | NLM_F_ACK, &body, sizeof(body));
	nlmsg_add(message, IFLA_IFNAME, link->name, strlen(link->name) + 1);
	if (link->vlan_id) {
		nlmsg_begin(&data, 0, 0, NULL, 0);
		nlmsg_add(&data, IFLA_VLAN_ID, &link->vlan_id, sizeof(link->vlan_id));
		add_nested(&info, IFLA_INFO_DATA, &data);
		nlmsg_add(message, IFLA_LINK, &link->parent, sizeof(link->parent));
	}
	if (link->mtu)
		nlmsg_add(message, IFLA_MTU, &link->mtu, sizeof(link->mtu));
	add_nested(message, IFLA_LINKINFO, &info);
}

void nlmsg_put_address(struct nlmsg *message, uint16_t type, uint16_t flags,
	const struct nlmsg_address *address)
{
	const struct address *a = &address->address;
	size_t size = address_size(a->family);
	struct ifaddrmsg info = {
		.ifa_family = (uint8_t)a->family,
		.ifa_prefixlen = (uint8_t)a->prefix_len,
		.ifa_index = (uint32_t)address->index,
		.ifa_flags = (uint8_t)address->flags, /* IFA_F_NODAD is in the low byte */
	};

	nlmsg_begin(message, type, (uint16_t)(flags | NLM_F_ACK), &info, sizeof(info));
	nlmsg_add(message, IFA_LOCAL, a->bytes, size);
	nlmsg_add(message, IFA_ADDRESS, a->bytes, size);
	if (a->family == AF_INET && a->prefix_len < 31 && type == RTM_NEWADDR) {
		uint32_t broadcast;

		memcpy(&broadcast, a->bytes, sizeof(broadcast));
		broadcast |= htonl(0xffffffffU >> a->prefix_len);
		nlmsg_add(message, IFA_BROADCAST, &broadcast, sizeof(broadcast));
	}
	if (address->valid_s) {
		struct ifa_cacheinfo times = {.ifa_prefered = address->preferred_s,
			.ifa_valid = address->valid_s};

		nlmsg_add(message, IFA_CACHEINFO, &times, sizeof(times));
	}
}

void nlmsg_put_route(struct nlmsg *message, uint16_t type, uint16_t flags,
	const struct nlmsg_route *route)
{
	const struct address *to = &route->destination;
	size_t size = address_size(to->family);
	uint32_t index = (uint32_t)route->index;
	struct rtmsg info = {
		.rtm_family = (uint8_t)to->family,
		.rtm_dst_len = (uint8_t)to->prefix_len,
		.rtm_table = RT_TABLE_MAIN,
		.rtm_protocol = type == RTM_DELROUTE ? 0 : route->protocol,
		.rtm_scope = route->gateway.family ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK,
		.rtm_type = RTN_UNICAST,
		.rtm_flags = route->onlink ? RTNH_F_ONLINK : 0,
	};

	/* 0 and this match any protocol and scope (fib_table_delete()). */
	if (type == RTM_DELROUTE)
		info.rtm_scope = RT_SCOPE_NOWHERE;
	nlmsg_begin(message, type, (uint16_t)(flags | NLM_F_ACK), &info, sizeof(info));
	if (to->prefix_len)
		nlmsg_add(message, RTA_DST, to->bytes, size);
	if (route->gateway.family)
		nlmsg_add(message, RTA_GATEWAY, route->gateway.bytes, size);
	if (route->source.family)
		nlmsg_add(message, RTA_PREFSRC, route->source.bytes, size);
	if (route->metric)
		nlmsg_add(message, RTA_PRIORITY, &route->metric, sizeof(route->metric));
	nlmsg_add(message, RTA_OIF, &index, sizeof(index));
}
