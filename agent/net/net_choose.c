/* SPDX-License-Identifier: MIT */
/* Which link the machine goes with, and with what; the order of preference is in net.h.
 */

#include "net/net_state.h"
#include "net/ipv6/slaac.h"

/* RFC 4861 6.2.6: an answer within 0.5 s, but 3 s between two of a router. */
#define NAME_SERVER_WAIT_MS 4000U

/* Whether a lease or carrier on this link may be used now (net.h, order of preference).
 */
static bool may_choose(struct net *net, const struct net_link *link, uint64_t now_ms)
{
	const struct net_link *boot = net->boot;

	if (!link->present || link->carrier_since_ms == 0 ||
		link->ip->method == CMDLINE_IP_OFF)
		return false;
	if (link->boot || net->doubted)
		return true;
	return net_links_others_due(net, now_ms) &&
	       (!boot || boot->carrier_since_ms == 0 ||
		       (boot->opened_ms &&
			       now_ms - boot->opened_ms >= net->request.grace_ms) ||
		       now_ms - boot->carrier_since_ms >= net->request.patience_ms);
}

/* What the kernel has from the routers of a link. */
static bool look_at_router(struct net *net, struct net_link *link, uint64_t now_ms,
	struct net_config *config)
{
	/* The address that servers know by now, else one that a server gave. */
	if (!slaac_look(&net->netlink, link->link.index,
		    link == net->chosen && net->way == NET_WAY_ROUTER
			    ? &net->config.address
			    : &link->dhcp6.address,
		    config))
		return false;
	link->routed |= config->route_count > 0;
	if (!link->routed || config->route_count)
		return true;
	/* Its lifetime ended, or the router does not forward: the kernel drops the route of one
	 * that calls itself a host (ndisc_recv_na()) until it advertises itself again. */
	slaac_solicit(net->env->sys, link->link.index, now_ms, &link->solicited_ms);
	return false;
}

bool net_find_config(struct net *net, uint64_t now_ms, struct net_choice *choice)
{
	struct net_link *link = choice->link;
	struct net_config *config = &choice->config;
	const struct dhcp_client *client =
		choice->way == NET_WAY_SPARE ? &link->spare : &link->client;
	const struct net_tried *tried = &link->tried[choice->way];
	bool by_router = choice->way == NET_WAY_ROUTER, is_whole, joins;

	*config = (struct net_config){.mtu = 0};
	if (choice->way == NET_WAY_GIVEN ? link->ip->method != CMDLINE_IP_STATIC
		: by_router              ? !look_at_router(net, link, now_ms, config)
					 : client->state < DHCP_STATE_BOUND)
		return false;
	if (choice->way == NET_WAY_LEASE || choice->way == NET_WAY_SPARE)
		*config = client->lease.config;
	/* Where none has led to a server, the machine goes on with the first. */
	config_keep_router(config,
		net->settled && tried->proof < NET_PROOF_SERVER ? 0 : tried->router);
	/* An address that has led to a server is not changed. */
	if (by_router && tried->router &&
		(tried->proof < NET_PROOF_SERVER || link != net->chosen ||
			net->way != NET_WAY_ROUTER))
		slaac_match_router(&net->netlink, wires_of(net, link), config);
	net_add_words(net, link, link->ip, config);
	/* RFC 8106 5.3.1: the name servers of both count, those of DHCPv6 first. */
	joins = !config->dns_count;
	config_complete(config, &link->dhcp6.config, false);
	config_complete(config, &link->advertised, joins);
	is_whole = config->dns_count && config->route_count;
	/* The kernel does not keep the name servers that a router named before us. */
	if (!is_whole && !link->solicited_ms)
		slaac_solicit(
			net->env->sys, link->link.index, now_ms, &link->solicited_ms);
	return !by_router || is_whole ||
	       (link == net->chosen && choice->way == net->way) ||
	       link->tried[NET_WAY_ROUTER].proof == NET_PROOF_ROLE ||
	       now_ms - link->solicited_ms >= NAME_SERVER_WAIT_MS;
}

/* A static address goes alone, until it is in doubt. DHCP has some time on this link from the
 * moment when its port forwards: the routers were heard. */
static bool is_due(
	const struct net *net, const struct net_choice *choice, uint64_t now_ms)
{
	const struct net_link *link = choice->link;

	if (link->ip->method == CMDLINE_IP_STATIC)
		return choice->way == NET_WAY_GIVEN || net->doubted;
	if (choice->way != NET_WAY_ROUTER || link->ip->method != CMDLINE_IP_DHCP ||
		link->tried[NET_WAY_ROUTER].proof == NET_PROOF_ROLE ||
		link->client.state >= DHCP_STATE_BOUND)
		return true;
	return link->client.state != DHCP_STATE_REQUESTING && link->ipv6_since_ms &&
	       now_ms - link->ipv6_since_ms >= net->request.ra_ms;
}

/* How a configuration ranks; 0: it has no business here, because another one of its link
 * leads to a role server. */
static unsigned int rank_of(const struct net *net, const struct net_choice *choice)
{
	const struct net_tried *tried = &choice->link->tried[choice->way];
	enum net_proof best = net_link_proof(choice->link);
	unsigned int rank = 1 + tried->proof;

	if (best >= NET_PROOF_TLS && tried->proof < best)
		return 0;
	if (tried->failed_ms < net->round_ms)
		rank += NET_PROOF_ROLE + 1;
	return 4 * rank + (choice->link == net->boot ? 2U : 0U) +
	       (choice->link == net->chosen && !net->settled ? 1U : 0U);
}

bool net_choose(struct net *net, uint64_t now_ms, struct net_choice *ret)
{
	unsigned int best = 0;

	for (size_t i = 0; i < net->count; i++) {
		struct net_choice choice = {.link = &net->links[i]};

		if (!may_choose(net, choice.link, now_ms))
			continue;
		for (choice.way = 0; choice.way < NET_WAY_COUNT; choice.way++) {
			unsigned int rank = rank_of(net, &choice);

			if (rank <= best || !is_due(net, &choice, now_ms) ||
				!net_find_config(net, now_ms, &choice))
				continue;
			best = rank;
			*ret = choice;
		}
	}
	return best > 0;
}
