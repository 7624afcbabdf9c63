/* SPDX-License-Identifier: MIT */
#include "steps/network/uplink.h"

#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>

#include "net/netlink.h"

/* The veth of a container has a carrier whatever the cables do. Only within a container, which
 * has no other links, it is a NIC. */
static bool is_nic(const struct netlink_links *links, const struct nlmsg_link *link)
{
	const char *kind = "veth";

	for (size_t i = 0; i < links->count; i++)
		if (links->items[i].ethernet && !links->items[i].kind[0])
			kind = "";
	return link->ethernet && strcmp(link->kind, kind) == 0;
}

static bool is_above_nic(const struct netlink_links *links, const struct nlmsg_link *link)
{
	bool found = strcmp(link->kind, "bond") == 0 || strcmp(link->kind, "vlan") == 0;

	for (size_t i = 0; i < links->count && strcmp(link->kind, "bridge") == 0; i++) {
		const struct nlmsg_link *port = &links->items[i];

		found |= port->master == link->index &&
			 (is_nic(links, port) || !strcmp(port->kind, "bond") ||
				 !strcmp(port->kind, "vlan"));
	}
	return found;
}

struct asked {
	int index;                     /* of the link */
	int family;                    /* AF_UNSPEC: any */
	const struct address *gateway; /* NULL: any neighbour will do */
	bool answers;
};

static int take_neighbour(const struct nlmsg_view *view, void *context)
{
	struct asked *asked = context;
	const struct address *gateway = asked->gateway;
	struct ndmsg neighbour;
	struct nlmsg_bytes rest, found;

	if (view->type != RTM_NEWNEIGH || view->len < sizeof(neighbour))
		return 0;
	memcpy(&neighbour, view->body, sizeof(neighbour));
	rest = (struct nlmsg_bytes){
		view->body + sizeof(neighbour), view->len - sizeof(neighbour)};
	asked->answers |=
		neighbour.ndm_ifindex == asked->index &&
		(neighbour.ndm_state & NUD_REACHABLE) &&
		(!asked->family || neighbour.ndm_family == asked->family) &&
		(!gateway || (nlmsg_find(rest, NDA_DST, &found) &&
				     found.len == address_size(gateway->family) &&
				     memcmp(found.at, gateway->bytes, found.len) == 0));
	return 0;
}

static bool answers(struct netlink *netlink, struct asked *asked)
{
	const struct ndmsg all = {.ndm_family = (uint8_t)asked->family};
	struct nlmsg request;
	size_t none = 0;

	nlmsg_begin(&request, RTM_GETNEIGH, NLM_F_DUMP, &all, sizeof(all));
	IGNORE_RESULT(netlink_ask(netlink, &request, take_neighbour, asked, &none));
	return asked->answers;
}

/* NTF_USE has the kernel ask, as if there were something to send (neigh_add() in
 * net/core/neighbour.c). That fails where the link is down. */
static bool gateway_answers(struct netlink *netlink, const struct nlmsg_route *route)
{
	const struct address *gateway = &route->gateway;
	struct asked asked = {route->index, gateway->family, gateway, false};
	const struct ndmsg neighbour = {.ndm_family = (uint8_t)gateway->family,
		.ndm_ifindex = route->index,
		.ndm_flags = NTF_USE};
	struct nlmsg request;
	size_t none = 0;

	if (answers(netlink, &asked))
		return true;
	nlmsg_begin(&request, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_ACK, &neighbour,
		sizeof(neighbour));
	nlmsg_add(&request, NDA_DST, gateway->bytes, address_size(gateway->family));
	IGNORE_RESULT(netlink_ask(netlink, &request, NULL, NULL, &none));
	return false;
}

static int take_route(const struct nlmsg_view *view, void *context)
{
	bool *is_routed = context;
	struct rtmsg route;

	if (view->type != RTM_NEWROUTE || view->len < sizeof(route))
		return 0;
	memcpy(&route, view->body, sizeof(route));
	*is_routed |= !route.rtm_dst_len && route.rtm_type == RTN_UNICAST;
	return 0;
}

int uplink_look(
	const struct sys_ops *sys, int family, struct uplink *ret, struct err *err)
{
	struct netlink netlink CLEANUP(netlink_close) = NETLINK_INIT;
	struct netlink_links links;
	struct netlink_routes routes;
	uint32_t lowest = UINT32_MAX;
	const struct rtmsg all = {.rtm_family = (uint8_t)family};
	struct nlmsg request;
	size_t none = 0;

	TRY(netlink_open(&netlink, sys, err));
	TRY(netlink_list_links(&netlink, &links, err));
	*ret = (struct uplink){.answers = false};
	nlmsg_begin(&request, RTM_GETROUTE, NLM_F_DUMP, &all, sizeof(all));
	IGNORE_RESULT(
		netlink_ask(&netlink, &request, take_route, &ret->is_routed, &none));
	for (size_t i = 0; i < links.count; i++) {
		const struct nlmsg_link *link = &links.items[i];

		ret->may_have_carrier |=
			is_nic(&links, link) && (!link->up || link->carrier);
		TRY(netlink_list_routes(&netlink, link->index, &routes, err));
		for (size_t k = 0; k < routes.count; k++) {
			const struct nlmsg_route *route = &routes.items[k];

			if (route->destination.prefix_len || !route->gateway.family ||
				(family && route->gateway.family != family))
				continue;
			/* No packet takes a route of a higher metric, to a BMC for example. */
			if (family && route->metric < lowest) {
				lowest = route->metric;
				ret->answers = false;
			}
			if (ret->answers || route->metric > lowest)
				continue;
			address_format(&route->gateway, ret->gateway);
			ret->answers = gateway_answers(&netlink, route);
		}
	}
	/* The network has no router, or several share the default route. */
	for (size_t i = 0; i < links.count && !ret->gateway[0] && !ret->answers; i++) {
		const struct nlmsg_link *link = &links.items[i];
		struct asked asked = {link->index, family, NULL, false};

		ret->answers = (is_nic(&links, link) || is_above_nic(&links, link)) &&
			       answers(&netlink, &asked);
	}
	return 0;
}

int uplink_clear(const struct sys_ops *sys, struct err *err)
{
	struct netlink netlink CLEANUP(netlink_close) = NETLINK_INIT;
	struct netlink_links links;

	TRY(netlink_open(&netlink, sys, err));
	TRY(netlink_list_links(&netlink, &links, err));
	for (size_t i = 0; i < links.count; i++) {
		const struct nlmsg_link *link = &links.items[i];

		if (is_above_nic(&links, link))
			TRY(netlink_remove_link(&netlink, link, err));
		if (!is_nic(&links, link))
			continue;
		TRY(netlink_flush(&netlink, link->index, AF_UNSPEC, NULL, err));
		TRY(netlink_set_up(&netlink, link, false, err));
	}
	return 0;
}
