/* SPDX-License-Identifier: MIT */
#include "net/ipv6/slaac.h"

#include <linux/rtnetlink.h>
#include <netinet/icmp6.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "base/str.h"

#define SOLICIT_EVERY_MS 4000U /* RFC 4861 10, RTR_SOLICITATION_INTERVAL */

/* Documentation/networking/ip-sysctl.rst. accept_ra is 2 for machines that forward. The
 * kernel probes for a duplicate for as long as it awaits any neighbour: 1 s by default,
 * after up to 1 s of doing nothing. */
void slaac_prepare(const struct env *env, const char *link, bool ours)
{
	static const char *const settings[][3] = {
		{"conf", "accept_ra", "2"},
		{"conf", "accept_ra_defrtr", "1"},
		{"conf", "accept_ra_pinfo", "1"},
		{"conf", "accept_ra_rt_info_max_plen", "128"}, /* routes, RFC 4191 */
		{"conf", "autoconf", "1"},
		{"conf", "use_tempaddr", "0"},
		{"conf", "router_solicitation_delay", "0"},
		{"neigh", "retrans_time_ms", "250"},
	};

	for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
		const char *const *setting = settings[i], *value = setting[2];
		char normal[16];

		if (!ours && fs_read_line(env->run_fd,
				     PATH("proc/sys/net/ipv6/%s/default/%s", setting[0],
					     setting[1]),
				     normal, sizeof(normal)) == 0)
			value = normal;
		(void)fs_write_setting(env->sys, env->run_fd,
			PATH("proc/sys/net/ipv6/%s/%s/%s", setting[0], link, setting[1]),
			value);
	}
}

void slaac_ignore_routers(const struct env *env, const char *link)
{
	(void)fs_write_setting(env->sys, env->run_fd,
		PATH("proc/sys/net/ipv6/conf/%s/accept_ra", link), "0");
}

static bool is_usable(const struct nlmsg_address *item)
{
	return item->address.family == AF_INET6 && item->scope == RT_SCOPE_UNIVERSE &&
	       !(item->flags & (IFA_F_TENTATIVE | IFA_F_DADFAILED | IFA_F_DEPRECATED));
}

/* Prefers the address that is in use, which servers know by now, and a stable one to a
 * temporary one (RFC 8981). */
static bool find_address(const struct netlink_addresses *list,
	const struct address *wanted, struct address *ret)
{
	bool found = false;

	for (size_t i = 0; i < list->count; i++) {
		const struct nlmsg_address *item = &list->items[i];

		if (!is_usable(item))
			continue;
		if (!found || !(item->flags & IFA_F_TEMPORARY) ||
			address_equal(&item->address, wanted))
			*ret = item->address;
		found = true;
		if (address_equal(&item->address, wanted))
			break;
	}
	return found;
}

/* Those that advertise themselves, not what config_prefer_router() made of one. */
static void add_routers(const struct netlink_routes *list, struct net_config *config)
{
	for (size_t i = 0; i < list->count && config->route_count < NET_SERVERS_MAX;
		i++) {
		const struct nlmsg_route *item = &list->items[i];

		if (item->destination.family == AF_INET6 &&
			item->destination.prefix_len == 0 && item->gateway.family &&
			item->protocol == RTPROT_RA)
			config->routes[config->route_count++] =
				(struct net_route){item->destination, item->gateway};
	}
}

bool slaac_look(struct netlink *netlink, int index, const struct address *wanted,
	struct net_config *ret)
{
	struct netlink_addresses addresses;
	struct netlink_routes routes;
	struct net_config config = {0};

	/* Where a listing fails the caller tries again a second later. */
	if (netlink_list_addresses(netlink, index, &addresses, NULL) < 0 ||
		!find_address(&addresses, wanted, &config.address) ||
		netlink_list_routes(netlink, index, &routes, NULL) < 0)
		return false;
	add_routers(&routes, &config);
	*ret = config;
	return true;
}

void slaac_match_router(
	struct netlink *netlink, const struct wire *wire, struct net_config *config)
{
	const struct address *router = config_gateway(config);
	struct netlink_addresses list;

	if (!router || !wire_is_foreign(wire, router, &config->address) ||
		netlink_list_addresses(netlink, wire->index, &list, NULL) < 0)
		return;
	for (size_t i = 0; i < list.count; i++)
		if (is_usable(&list.items[i]) &&
			!wire_is_foreign(wire, router, &list.items[i].address))
			config->address = list.items[i].address;
}

/* A new server goes first. One that is known keeps its place: two routers that name different
 * ones would change the configuration with each advertisement. */
static void take_server(
	struct net_config *known, const struct address *server, bool withdrawn)
{
	for (size_t i = 0; i < known->dns_count; i++)
		if (address_equal(&known->dns[i], server)) {
			if (withdrawn)
				memmove(known->dns + i, known->dns + i + 1,
					(--known->dns_count - i) * sizeof(known->dns[0]));
			return;
		}
	if (withdrawn)
		return;
	memmove(known->dns + 1, known->dns, sizeof(known->dns) - sizeof(known->dns[0]));
	known->dns[0] = *server;
	known->dns_count += known->dns_count < NET_SERVERS_MAX;
}

/* So does a domain; a new one goes last, if it fits. */
static void take_domain(struct net_config *known, const char *domain, bool withdrawn)
{
	struct buf list CLEANUP(buf_done) = BUF_INIT;
	char before[sizeof(known->search)], *rest = before;
	bool due = !withdrawn;

	memcpy(before, known->search, sizeof(before));
	for (const char *one; (one = strsep(&rest, " "));) {
		bool same = !strcmp(one, domain);

		due &= !same;
		if (*one && !(same && withdrawn))
			buf_printf(&list, "%s%s", list.len ? " " : "", one);
	}
	if (due)
		buf_printf(&list, "%s%s", list.len ? " " : "", domain);
	if (list.len < sizeof(known->search))
		(void)str_copy(known->search, sizeof(known->search), buf_text(&list));
}

void slaac_take(struct net_config *known, const struct nlmsg_rdnss *said)
{
	char domains[sizeof(said->search)], *rest = domains;

	memcpy(domains, said->search, sizeof(domains));
	while (rest && *rest)
		take_domain(known, strsep(&rest, " "), said->withdrawn);
	for (size_t i = said->count; i-- > 0;)
		take_server(known, &said->servers[i], said->withdrawn);
}

void slaac_solicit(
	const struct sys_ops *sys, int index, uint64_t now_ms, uint64_t *solicited_ms)
{
	static const uint8_t message[8] = {ND_ROUTER_SOLICIT}; /* RFC 4861 4.1 */
	const struct sockaddr_in6 routers = {.sin6_family = AF_INET6,
		.sin6_addr.s6_addr = {0xff, 0x02, [15] = 2},
		.sin6_scope_id = (uint32_t)index};
	int hops = 255; /* routers drop others (RFC 4861 6.1.1) */
	int fd CLEANUP(fd_close) = -1;

	if (*solicited_ms && now_ms - *solicited_ms < SOLICIT_EVERY_MS)
		return;
	*solicited_ms = now_ms;
	fd = socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_ICMPV6);
	if (fd >= 0 &&
		setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof(hops)) ==
			0 &&
		connect(fd, (const struct sockaddr *)&routers, sizeof(routers)) == 0)
		IGNORE_RESULT(sys->write(fd, message, sizeof(message)) < 0);
}
