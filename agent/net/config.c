/* SPDX-License-Identifier: MIT */
#include "net/config.h"

#include <linux/rtnetlink.h>
#include <net/if.h>
#include <string.h>
#include <sys/socket.h>

#include "base/log.h"

#define RESOLVER_FILE "etc/resolv.conf"

static bool is_default(const struct net_route *route)
{
	return route->destination.prefix_len == 0 && route->gateway.family;
}

const struct address *config_gateway(const struct net_config *config)
{
	for (size_t i = 0; i < config->route_count; i++)
		if (is_default(&config->routes[i]))
			return &config->routes[i].gateway;
	return NULL;
}

void config_keep_router(struct net_config *config, size_t turn)
{
	size_t routers = 0, seen = 0, kept = 0;

	for (size_t i = 0; i < config->route_count; i++)
		routers += is_default(&config->routes[i]);
	for (size_t i = 0; i < config->route_count; i++)
		if (routers < 2 || !is_default(&config->routes[i]) ||
			seen++ == turn % routers)
			config->routes[kept++] = config->routes[i];
	config->route_count = kept;
}

static int add_route(struct netlink *netlink, const struct nlmsg_route *shape,
	const struct net_config *config, const struct net_route *route, struct err *err)
{
	struct nlmsg_route request = *shape;

	request.destination = route->destination;
	request.gateway = route->gateway;
	request.source = config->address;
	/* Before what the kernel takes from the routers of all links. */
	request.metric = route->destination.family == AF_INET6 ? 1 : 0;
	/* RFC 3442 and clouds that lease a /32: the router need not be in our prefix. It may
	 * also be the way to that prefix. */
	request.onlink = route->gateway.family &&
			 !address_is_link_local(&route->gateway) &&
			 !address_equal(&config->address, &route->gateway);
	return netlink_add_route(netlink, &request, err);
}

/* On-link routes first: a gateway may be reached through one of them. One that the kernel
 * refuses does not keep the machine from the others. */
static void add_routes(struct netlink *netlink, const struct nlmsg_route *shape,
	const struct net_config *config)
{
	for (int gateways = 0; gateways < 2; gateways++)
		for (size_t i = 0; i < config->route_count; i++) {
			const struct net_route *route = &config->routes[i];
			struct err err = ERR_INIT;

			if ((route->gateway.family != 0) == (gateways != 0) &&
				add_route(netlink, shape, config, route, &err) < 0)
				log_event(LOG_LEVEL_WARN, "network", "route",
					"%s, ignoring", err.text);
		}
}

/* A failure is a warning: path MTU discovery finds what works. */
static void set_mtu(
	struct netlink *netlink, const struct nlmsg_link *link, unsigned int mtu)
{
	struct err err = ERR_INIT;

	if (mtu == 0 || mtu == link->mtu)
		return;
	if (netlink_set_mtu(netlink, link, mtu, &err) < 0)
		log_event(LOG_LEVEL_WARN, "network", "mtu", "%s, ignoring", err.text);
}

int config_apply(struct netlink *netlink, const struct nlmsg_link *link,
	const struct net_config *config, unsigned char protocol, bool beside,
	struct err *err)
{
	struct nlmsg_address address = {.index = link->index, .address = config->address};
	struct nlmsg_route shape = {
		.index = link->index, .protocol = protocol, .yields = beside};

	/* Duplicate detection would delay the first fetch for a second. */
	if (config->address.family == AF_INET6)
		address.flags = IFA_F_NODAD;
	/* Before the routes: some drivers restart for it, which drops those of IPv6. */
	set_mtu(netlink, link, config->mtu);
	if (!beside)
		TRY(netlink_flush(netlink, link->index, config->address.family,
			&config->address, err));
	TRY(netlink_add_address(netlink, &address, err));
	if (config->ignored_router)
		log_event(LOG_LEVEL_WARN, "network", "route",
			"DHCP option 121 has no default route: most systems ignore the router of option 3 then (RFC 3442), this agent uses it; add 0.0.0.0/0 to option 121");
	add_routes(netlink, &shape, config);
	return 0;
}

void config_prefer_router(struct netlink *netlink, const struct nlmsg_link *link,
	const struct net_config *config)
{
	struct nlmsg_route shape = {.index = link->index, .protocol = RTPROT_STATIC};
	const struct address *gateway = config_gateway(config);

	add_routes(netlink, &shape, config);
	if (!gateway || gateway->family != AF_INET6)
		return;
	/* A unique local address (fc00::/7) gets no answer from global ones (2000::/3) outside of
	 * its site: for those the kernel chooses the source, by RFC 6724. */
	shape.destination = (struct address){AF_INET6, 3, {0x20}};
	shape.gateway = *gateway;
	shape.metric = 1;
	if ((config->address.bytes[0] & 0xfe) != 0xfc)
		shape.source = config->address;
	IGNORE_RESULT(netlink_add_route(netlink, &shape, NULL));
}

void config_complete(struct net_config *config, const struct net_config *from, bool joins)
{
	joins |= !config->dns_count;
	for (size_t i = 0; joins && i < from->dns_count; i++) {
		size_t at = 0;

		while (at < config->dns_count &&
			!address_equal(&config->dns[at], &from->dns[i]))
			at++;
		if (at == config->dns_count && at < NET_SERVERS_MAX)
			config->dns[config->dns_count++] = from->dns[i];
	}
	if (!config->ntp_count) {
		memcpy(config->ntp, from->ntp, sizeof(config->ntp));
		config->ntp_count = from->ntp_count;
	}
	if (!config->search[0])
		memcpy(config->search, from->search, sizeof(config->search));
}

static void add_server_lines(
	const char *link, const struct net_config *config, size_t first, struct buf *text)
{
	for (size_t i = 0; i < config->dns_count && i < RESOLVER_SERVERS_MAX; i++) {
		const struct address *address =
			&config->dns[(first + i) % config->dns_count];
		bool needs_link =
			address->family == AF_INET6 && address_is_link_local(address);
		char server[ADDRESS_TEXT_MAX];

		address_format(address, server);
		buf_printf(text, "nameserver %s%s%s\n", server, needs_link ? "%" : "",
			needs_link ? link : "");
	}
}

int config_write_resolver(const struct env *env, const struct nlmsg_link *link,
	const struct net_config *config, size_t first, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	add_server_lines(link->name, config, first, &text);
	if (config->search[0])
		buf_printf(&text, "search %s\n", config->search);
	/* Short, so that the second server is asked within the time of a fetch; without any the
	 * C library asks this machine. */
	TRY(OOM_IF(buf_add_str(&text, config->dns_count
					      ? "options timeout:2 attempts:3\n"
					      : "options timeout:1 attempts:1\n") < 0,
		err));
	return env_write_run(env, RESOLVER_FILE, &text, 0644, err);
}

static void list_addresses(
	const struct address *addresses, size_t count, struct strlist *list)
{
	for (size_t i = 0; i < count; i++) {
		char text[ADDRESS_TEXT_MAX];

		if (addresses[i].family == AF_INET6 &&
			address_is_link_local(&addresses[i]))
			continue;
		address_format(&addresses[i], text);
		strlist_add(list, text);
	}
}

int config_to_lease(const struct nlmsg_link *link, const struct net_config *config,
	struct fact_lease *ret, struct err *err)
{
	const struct address *gateway = config_gateway(config);
	struct fact_lease lease = {
		.known = true, .prefix_len = config->address.prefix_len};

	(void)str_copy(lease.link, sizeof(lease.link), link->name);
	if (link->made)
		(void)str_copy(lease.kind, sizeof(lease.kind), link->kind);
	if (link->vlan_id && !if_indextoname((unsigned int)link->parent, lease.parent))
		lease.parent[0] = '\0';
	lease.vlan_id = link->vlan_id;
	mac_format(link->mac, lease.mac);
	address_format(&config->address, lease.address);
	if (gateway)
		address_format(gateway, lease.gateway);
	(void)str_copy(lease.hostname, sizeof(lease.hostname), config->hostname);
	(void)str_copy(lease.domain, sizeof(lease.domain), config->domain);
	lease.mtu = config->mtu;
	lease.has_routes =
		config->route_count > 1 ||
		(config->route_count && config->address.family == AF_INET &&
			!(gateway && address_in_prefix(&config->address, gateway)));
	list_addresses(config->dns, config->dns_count, &lease.dns);
	list_addresses(config->ntp, config->ntp_count, &lease.ntp);
	if (lease.dns.failed || lease.ntp.failed) {
		strlist_done(&lease.dns);
		strlist_done(&lease.ntp);
		return ERR_OOM(err);
	}
	*ret = lease;
	return 0;
}

/* The structures of addresses and routes have no padding. */
bool config_equal(const struct net_config *a, const struct net_config *b)
{
	return a->route_count == b->route_count && a->dns_count == b->dns_count &&
	       a->ntp_count == b->ntp_count && a->mtu == b->mtu &&
	       !strcmp(a->hostname, b->hostname) && !strcmp(a->domain, b->domain) &&
	       !strcmp(a->search, b->search) &&
	       !memcmp(&a->address, &b->address, sizeof(a->address)) &&
	       !memcmp(a->routes, b->routes, a->route_count * sizeof(a->routes[0])) &&
	       !memcmp(a->dns, b->dns, a->dns_count * sizeof(a->dns[0])) &&
	       !memcmp(a->ntp, b->ntp, a->ntp_count * sizeof(a->ntp[0]));
}
