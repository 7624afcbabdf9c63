/* SPDX-License-Identifier: MIT */
/* Questions about the state of the links, which all parts of net/ ask. */
#include "net/net_state.h"

enum net_proof net_link_proof(const struct net_link *link)
{
	enum net_proof best = NET_PROOF_UNASKED;

	for (size_t i = 0; i < NET_WAY_COUNT; i++)
		if (link->tried[i].proof > best)
			best = link->tried[i].proof;
	return best;
}

bool net_links_others_due(struct net *net, uint64_t now_ms)
{
	const struct net_link *boot = net->boot;

	if (!*net->boot_name || net->doubted)
		return true;
	if (now_ms - net->started_ms < net->request.grace_ms)
		return false;
	return !boot || boot->client.state < DHCP_STATE_BOUND;
}

struct dhcp_client *net_link_client(const struct net *net, struct net_link *link)
{
	return link == net->chosen && net->way == NET_WAY_SPARE ? &link->spare
								: &link->client;
}

const struct wire *wires_of(const struct net *net, const struct net_link *link)
{
	return &net->wires[link - net->links];
}
