/* SPDX-License-Identifier: MIT */
#include "net/netlink.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <linux/if.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>

#include "base/fs.h"

/* The kernel fills dumps in skbs of at most 32 KiB (netlink_dump()). */
#define RECEIVE_MAX 32768U
/* Ends the wait for an answer that never comes; the kernel answers at once. */
#define ANSWER_TIMEOUT_S 10
/* How often a dump is asked for during which things change (NLM_F_DUMP_INTR). */
#define DUMP_TRIES 5

struct datagram {
	_Alignas(8) uint8_t bytes[RECEIVE_MAX];
};

static int open_socket(int protocol, uint32_t groups, int flags)
{
	struct sockaddr_nl self = {.nl_family = AF_NETLINK, .nl_groups = groups};
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | flags, protocol);

	if (fd < 0)
		return -errno;
	if (bind(fd, (const struct sockaddr *)&self, sizeof(self)) < 0) {
		fd_close(&fd);
		return -errno;
	}
	return fd;
}

int netlink_open_protocol(struct netlink *netlink, int protocol)
{
	struct timeval timeout = {.tv_sec = ANSWER_TIMEOUT_S};
	int fd = open_socket(protocol, 0, 0);

	if (fd < 0)
		return fd;
	(void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
	*netlink = (struct netlink){.fd = fd};
	return 0;
}

int netlink_open(struct netlink *netlink, const struct sys_ops *sys, struct err *err)
{
	int code = netlink_open_protocol(netlink, NETLINK_ROUTE);

	if (code < 0)
		return err_errno(err, -code, "open a netlink socket");
	netlink->sys = sys;
	return 0;
}

void netlink_close(struct netlink *netlink)
{
	fd_close(&netlink->fd);
}

/* Only from the kernel itself, nl_pid 0: any process can send to the socket. */
static ssize_t receive(int fd, struct datagram *ret)
{
	struct sockaddr_nl from = {0};
	socklen_t from_len = sizeof(from);
	ssize_t len;

	do {
		len = recvfrom(fd, ret->bytes, sizeof(ret->bytes), 0,
			(struct sockaddr *)&from, &from_len);
	} while ((len < 0 && errno == EINTR) || (len >= 0 && from.nl_pid != 0));
	return len < 0 ? -errno : len;
}

/* Gives the request a number, which its answer will have. */
static int number_request(struct netlink *netlink, struct nlmsg *request)
{
	if (request->overflow)
		return -EMSGSIZE;
	netlink->sequence++;
	memcpy(request->bytes + offsetof(struct nlmsghdr, nlmsg_seq), &netlink->sequence,
		sizeof(netlink->sequence));
	return 0;
}

/* Reads the whole answer to the last request, also when the kernel says that a dump is not
 * consistent: it starts no other before that one has ended. */
static int read_answer(struct netlink *netlink, netlink_take take, void *context)
{
	bool changed = false;

	for (;;) {
		struct datagram datagram;
		struct nlmsg_view view;
		size_t offset = 0;
		ssize_t len = receive(netlink->fd, &datagram);

		if (len < 0)
			return len == -EAGAIN ? -ETIMEDOUT : (int)len;
		while (nlmsg_next(datagram.bytes, (size_t)len, &offset, &view)) {
			if (view.sequence != netlink->sequence)
				continue; /* of an earlier request that timed out */
			changed |= (view.flags & NLM_F_DUMP_INTR) != 0;
			if (view.type == NLMSG_DONE && changed)
				return -EAGAIN;
			/* devlink ends a diagnosis without a code (devlink_fmsg_snd()). */
			if (view.type == NLMSG_DONE && !view.len)
				return 0;
			/* Both hold the code; an acknowledgement is the error 0. */
			if (view.type == NLMSG_DONE || view.type == NLMSG_ERROR)
				return -nlmsg_error(&view);
			if (take)
				TRY(take(&view, context));
		}
	}
}

int netlink_ask(struct netlink *netlink, struct nlmsg *request, netlink_take take,
	void *context, size_t *len)
{
	size_t before = *len;
	int code = -EAGAIN;

	for (int try = 0; try < DUMP_TRIES && code == -EAGAIN; try++) {
		*len = before;
		TRY(number_request(netlink, request));
		if (send(netlink->fd, request->bytes, request->len, 0) < 0)
			return -errno;
		code = read_answer(netlink, take, context);
	}
	return code;
}

/* What a dump fills: items that begin with the index of their link. */
struct listing {
	int index; /* 0: of any link */
	size_t *count;
	uint8_t *items;
	size_t size, max;
	const char *what;
	uint16_t type; /* of the messages that have them */
};

static int take_item(const struct nlmsg_view *view, void *context)
{
	struct listing *listing = context;
	void *next = listing->items + *listing->count * listing->size;
	int index;

	if (*listing->count == listing->max || view->type != listing->type ||
		!(view->type == RTM_NEWLINK         ? nlmsg_parse_link(view, next)
			: view->type == RTM_NEWADDR ? nlmsg_parse_address(view, next)
						    : nlmsg_parse_route(view, next)))
		return 0;
	memcpy(&index, next, sizeof(index));
	*listing->count += !listing->index || index == listing->index;
	return 0;
}

/* Fills what listing has, anew. */
static int list(
	struct netlink *netlink, uint16_t type, struct listing listing, struct err *err)
{
	struct rtgenmsg any = {.rtgen_family = AF_UNSPEC};
	struct nlmsg request;
	int code;

	*listing.count = 0;
	listing.type = type - (RTM_GETLINK - RTM_NEWLINK);
	nlmsg_begin(&request, type, NLM_F_DUMP, &any, sizeof(any));
	code = netlink_ask(netlink, &request, take_item, &listing, listing.count);
	return code < 0 ? err_errno(err, -code, "list the %s", listing.what) : 0;
}

#define LISTING(index, list, what)                                                       \
	((struct listing){index, &(list)->count, (uint8_t *)(list)->items,               \
		sizeof((list)->items[0]), ARRAY_LEN((list)->items), what, 0})

int netlink_list_links(
	struct netlink *netlink, struct netlink_links *ret, struct err *err)
{
	return list(netlink, RTM_GETLINK, LISTING(0, ret, "network links"), err);
}

int netlink_list_addresses(struct netlink *netlink, int index,
	struct netlink_addresses *ret, struct err *err)
{
	return list(netlink, RTM_GETADDR, LISTING(index, ret, "addresses"), err);
}

int netlink_list_routes(
	struct netlink *netlink, int index, struct netlink_routes *ret, struct err *err)
{
	return list(netlink, RTM_GETROUTE, LISTING(index, ret, "routes"), err);
}

/* Whether what is to be added is there, or what is to be removed is not. Of the four
 * types for each kind of object the second one removes it. */
static bool is_so_already(const struct nlmsg *request, int code)
{
	uint16_t type;

	memcpy(&type, request->bytes + offsetof(struct nlmsghdr, nlmsg_type),
		sizeof(type));
	return type % 4 == RTM_DELLINK % 4 ? code == -ENODEV || code == -EADDRNOTAVAIL ||
						     code == -ESRCH || code == -ENOENT
					   : code == -EEXIST;
}

/* Sends one change and awaits its acknowledgement. fmt says what it does, for the error. */
static PRINTF(4, 5) int change(struct netlink *netlink, struct nlmsg *request,
	struct err *err, const char *fmt, ...)
{
	char action[160];
	va_list args;
	int code = number_request(netlink, request);

	if (code == 0 &&
		netlink->sys->netlink_send(netlink->fd, request->bytes, request->len) < 0)
		code = -errno;
	else if (code == 0)
		code = read_answer(netlink, NULL, NULL);
	if (code == 0 || is_so_already(request, code))
		return 0;
	va_start(args, fmt);
	(void)vsnprintf(action, sizeof(action), fmt, args);
	va_end(args);
	return err_errno(err, -code, "%s", action);
}

int netlink_set_up(
	struct netlink *netlink, const struct nlmsg_link *link, bool up, struct err *err)
{
	struct ifinfomsg info = {.ifi_index = link->index,
		.ifi_change = IFF_UP,
		.ifi_flags = up ? IFF_UP : 0};
	struct nlmsg request;
	int code;

	nlmsg_begin(&request, RTM_NEWLINK, NLM_F_ACK, &info, sizeof(info));
	code = change(
		netlink, &request, err, "set link %s %s", link->name, up ? "up" : "down");
	if (code == -ENOENT && up)
		return err_set(err, ENOENT,
			"set link %s up: the driver misses its firmware file; add it to the initramfs",
			link->name);
	return code;
}

int netlink_add_link(
	struct netlink *netlink, const struct nlmsg_link *link, struct err *err)
{
	struct nlmsg request;

	nlmsg_put_link(&request, link);
	return change(netlink, &request, err, "make %s %s", link->kind, link->name);
}

int netlink_remove_link(
	struct netlink *netlink, const struct nlmsg_link *link, struct err *err)
{
	struct ifinfomsg info = {.ifi_family = AF_UNSPEC};
	struct nlmsg request;

	nlmsg_begin(&request, RTM_DELLINK, NLM_F_ACK, &info, sizeof(info));
	nlmsg_add(&request, IFLA_IFNAME, link->name, strlen(link->name) + 1);
	return change(netlink, &request, err, "remove %s %s", link->kind, link->name);
}

/* IFLA_MTU or IFLA_MASTER of a link */
static void put_number(struct nlmsg *request, const struct nlmsg_link *link,
	uint16_t type, uint32_t number)
{
	struct ifinfomsg info = {.ifi_index = link->index};

	nlmsg_begin(request, RTM_NEWLINK, NLM_F_ACK, &info, sizeof(info));
	nlmsg_add(request, type, &number, sizeof(number));
}

int netlink_set_master(struct netlink *netlink, const struct nlmsg_link *link,
	const struct nlmsg_link *master, struct err *err)
{
	struct nlmsg request;

	put_number(&request, link, IFLA_MASTER, (uint32_t)master->index);
	return change(netlink, &request, err, "put %s into %s", link->name, master->name);
}

int netlink_set_mtu(struct netlink *netlink, const struct nlmsg_link *link, uint32_t mtu,
	struct err *err)
{
	struct nlmsg request;

	put_number(&request, link, IFLA_MTU, mtu);
	return change(netlink, &request, err, "set MTU %u on %s", mtu, link->name);
}

static int change_address(struct netlink *netlink, uint16_t type,
	const struct nlmsg_address *address, struct err *err)
{
	bool adds = type == RTM_NEWADDR;
	char text[ADDRESS_TEXT_MAX];
	struct nlmsg request;

	address_format(&address->address, text);
	nlmsg_put_address(
		&request, type, adds ? NLM_F_CREATE | NLM_F_REPLACE : 0, address);
	return change(netlink, &request, err, "%s address %s/%u on link %d",
		adds ? "add" : "remove", text, address->address.prefix_len,
		address->index);
}

int netlink_add_address(
	struct netlink *netlink, const struct nlmsg_address *address, struct err *err)
{
	return change_address(netlink, RTM_NEWADDR, address, err);
}

static int change_route(struct netlink *netlink, uint16_t type,
	const struct nlmsg_route *route, struct err *err)
{
	bool adds = type == RTM_NEWROUTE;
	char to[ADDRESS_TEXT_MAX], gateway[ADDRESS_TEXT_MAX];
	struct nlmsg request;

	address_format(&route->destination, to);
	address_format(&route->gateway, gateway);
	nlmsg_put_route(&request, type,
		!adds ? 0 : NLM_F_CREATE | (route->yields ? NLM_F_EXCL : NLM_F_REPLACE),
		route);
	return change(netlink, &request, err, "%s route %s/%u via '%s' on link %d",
		adds ? "add" : "remove", to, route->destination.prefix_len, gateway,
		route->index);
}

int netlink_add_route(
	struct netlink *netlink, const struct nlmsg_route *route, struct err *err)
{
	return change_route(netlink, RTM_NEWROUTE, route, err);
}

static bool is_of(const struct address *address, int family)
{
	return family == AF_UNSPEC || address->family == family;
}

/* The kernel removes a connected IPv4 route with its address. The on-link route of a router advertisement has its own lifetime,
 * and outlives the address on Linux 6.18. It is still needed if the link keeps an IPv6 address. */
static bool is_left_to_kernel(const struct nlmsg_route *route, const struct address *keep)
{
	return route->protocol == RTPROT_KERNEL &&
	       (route->destination.family != AF_INET6 ||
		       address_is_link_local(&route->destination) ||
		       (keep && keep->family == AF_INET6));
}

/* Each removal is tried; the first failure is what is reported. */
int netlink_flush(struct netlink *netlink, int index, int family,
	const struct address *keep, struct err *err)
{
	struct netlink_addresses addresses;
	struct netlink_routes routes;
	struct err first = ERR_INIT;

	IGNORE_RESULT(netlink_list_routes(netlink, index, &routes, &first));
	for (size_t i = 0; i < routes.count; i++)
		if (is_of(&routes.items[i].destination, family) &&
			!is_left_to_kernel(&routes.items[i], keep))
			IGNORE_RESULT(change_route(netlink, RTM_DELROUTE,
				&routes.items[i], first.code ? NULL : &first));
	IGNORE_RESULT(netlink_list_addresses(
		netlink, index, &addresses, first.code ? NULL : &first));
	for (size_t i = 0; i < addresses.count; i++) {
		const struct address *address = &addresses.items[i].address;

		if (is_of(address, family) &&
			!(address->family == AF_INET6 &&
				address_is_link_local(address)) &&
			!(keep && address_equal(address, keep) &&
				keep->prefix_len == address->prefix_len))
			IGNORE_RESULT(change_address(netlink, RTM_DELADDR,
				&addresses.items[i], first.code ? NULL : &first));
	}
	return first.code ? err_set(err, -first.code, "%s", first.text) : 0;
}

int netlink_monitor_open(struct err *err)
{
	uint32_t groups = RTMGRP_LINK | RTMGRP_IPV6_IFINFO | RTMGRP_IPV6_IFADDR |
			  1U << (RTNLGRP_ND_USEROPT - 1);
	int fd = open_socket(NETLINK_ROUTE, groups, SOCK_NONBLOCK);

	return fd < 0 ? err_errno(err, -fd, "open a netlink monitor") : fd;
}

bool netlink_monitor_drain(int fd,
	void (*take)(void *context, const struct nlmsg_rdnss *rdnss), void *context)
{
	struct datagram buffer;
	struct nlmsg_view view;
	bool any = false;

	for (;;) {
		ssize_t len = receive(fd, &buffer);
		size_t offset = 0;

		if (len == -ENOBUFS) {
			any = true;
			continue;
		}
		if (len < 0)
			return any;
		any = true;
		while (nlmsg_next(buffer.bytes, (size_t)len, &offset, &view)) {
			struct nlmsg_rdnss rdnss;

			if (nlmsg_parse_rdnss(&view, &rdnss))
				take(context, &rdnss);
		}
	}
}
