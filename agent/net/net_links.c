/* SPDX-License-Identifier: MIT */
#include "net/net_state.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "base/log.h"
#include "net/ipv6/slaac.h"
#include "net/packet.h"

/* How often a link is tried again that a driver did not set up. */
#define UP_RETRY_MS 10000U
/* Beside the network in use a silent link is asked so often, then once in a pause: a rack
 * may wait for its server for days. */
#define ASIDE_TRIES 8U
#define ASIDE_PAUSE_MS 300000U

bool net_link_is_wired(const struct nlmsg_link *link)
{
	return link->ethernet && link->master == 0 &&
	       (link->kind[0] == '\0' || link->made || !strcmp(link->kind, "veth"));
}

/* The slot of this hardware, whose name may have changed; else a free one; else NULL. */
static struct net_link *slot_of(struct net *net, const struct nlmsg_link *link)
{
	struct net_link *free_slot = NULL;
	uint32_t seed;

	for (size_t i = 0; i < net->count; i++) {
		struct net_link *slot = &net->links[i];

		if (!slot->present && slot != net->chosen)
			free_slot = slot;
		else if (slot->link.index == link->index &&
			 !memcmp(slot->link.mac, link->mac, sizeof(link->mac)))
			return slot;
	}
	if (!free_slot && net->count < NETLINK_LINKS_MAX)
		free_slot = &net->links[net->count++];
	if (!free_slot)
		return NULL;
	*free_slot = (struct net_link){.fd = -1, .dhcp6_fd = -1};
	/* A VLAN has its port's MAC address, whose socket gets the frames of both
	 * (__netif_receive_skb_core(), orig_dev): only the transaction tells them apart. */
	seed = net->env->random_seed + 2 * (uint32_t)link->index;
	dhcp_client_init(&free_slot->client, link->mac, seed);
	dhcp_client_init(&free_slot->spare, link->mac, seed + 1);
	dhcp6_init(&free_slot->dhcp6, link->mac,
		net->request.facts ? net->request.facts->uuid : "", seed);
	return free_slot;
}

void net_link_stop(struct net_link *link)
{
	dhcp_client_stop(&link->client);
	dhcp_client_stop(&link->spare);
	fd_close(&link->fd);
	net_ipv6_stop(link);
}

static void set_up(struct net *net, struct net_link *link, uint64_t now_ms)
{
	struct err err = ERR_INIT;
	bool first = link->up_error[0] == '\0';
	int code;

	if (link->link.up || now_ms < link->up_retry_ms)
		return;
	slaac_prepare(net->env, link->link.name, true);
	code = netlink_set_up(&net->netlink, &link->link, true, &err);
	if (code == 0) {
		link->up_error[0] = '\0';
		net->links_changed = true; /* the carrier may be there already */
		return;
	}
	net->misses_firmware |= code == -ENOENT;
	link->up_retry_ms = now_ms + UP_RETRY_MS;
	(void)str_copy(link->up_error, sizeof(link->up_error), err.text);
	if (first)
		log_event(LOG_LEVEL_WARN, "network", "link",
			"%s; trying again every %u s", err.text, UP_RETRY_MS / 1000U);
}

/* The boot link first: its driver may take seconds for each link. */
static void set_all_up(struct net *net, uint64_t now_ms)
{
	for (int boot = 1; boot >= 0; boot--)
		for (size_t i = 0; i < net->count; i++)
			if (net->links[i].present && net->links[i].boot == (boot != 0))
				set_up(net, &net->links[i], now_ms);
}

/* A link that is left out stays up for its VLANs, where the kernel would use its routers. */
static void keep_bare(struct net *net, const struct nlmsg_link *link)
{
	slaac_ignore_routers(net->env, link->name);
	IGNORE_RESULT(netlink_flush(&net->netlink, link->index, AF_INET6, NULL, NULL));
}

/* The counter shows a carrier that went and came back between two listings. */
static void note_carrier(
	struct net_link *link, const struct nlmsg_link *before, uint64_t now_ms)
{
	bool flapped = link->link.carrier_changes != before->carrier_changes;

	if (link->link.up && link->link.carrier) {
		if (link->carrier_since_ms != 0 && !flapped)
			return;
		link->carrier_since_ms = now_ms;
	} else {
		if (link->carrier_since_ms == 0)
			return;
		link->carrier_since_ms = 0;
		link->carrier_gone_ms = now_ms;
		/* Another network may be there afterwards. */
		link->solicited_ms = 0;
		memset(link->tried, 0, sizeof(link->tried));
	}
	log_event(LOG_LEVEL_DEBUG, "network", "link", "%s: carrier %s", link->link.name,
		link->carrier_since_ms ? "on" : "off");
}

int net_links_refresh(struct net *net, uint64_t now_ms, struct err *err)
{
	struct netlink_links listed;
	bool seen[NETLINK_LINKS_MAX] = {false};

	TRY(netlink_list_links(&net->netlink, &listed, err));
	net->links_changed = false;
	for (size_t i = 0; i < listed.count; i++) {
		struct net_link *link;
		struct nlmsg_link before;

		if (!net_link_is_wired(&listed.items[i]))
			continue;
		link = slot_of(net, &listed.items[i]);
		if (!link)
			continue;
		seen[link - net->links] = true;
		before = link->present ? link->link : listed.items[i];
		link->link = listed.items[i];
		link->present = true;
		note_carrier(link, &before, now_ms);
	}
	for (size_t i = 0; i < net->count; i++)
		if (!seen[i]) {
			net->links[i].present = false;
			net->links[i].carrier_since_ms = 0;
			net_link_stop(&net->links[i]);
		}
	net_assign_words(net, now_ms);
	net_make_links(net, now_ms);
	set_all_up(net, now_ms);
	for (size_t i = 0; i < net->count; i++)
		if (net->links[i].present && net->links[i].ip->method == CMDLINE_IP_OFF)
			keep_bare(net, &net->links[i].link);
	return 0;
}

/* Whether the second lease of a link was tried, and has led no further than the first. */
static bool is_spare_useless(const struct net *net, struct net_link *link)
{
	const struct net_tried *tried = &link->tried[NET_WAY_SPARE];

	return link->spare.state >= DHCP_STATE_BOUND &&
	       net_link_client(net, link) != &link->spare &&
	       tried->failed_ms >= link->spare.bound_ms &&
	       tried->proof <= link->tried[NET_WAY_LEASE].proof;
}

/* Another server of the link is asked when the first one's lease is in doubt, unless the link
 * leads to a role server: then it is not the network that is wrong. */
static void follow_doubt(struct net *net, struct net_link *link, uint64_t now_ms)
{
	if (!net->doubted || link->client.state < DHCP_STATE_BOUND ||
		!link->tried[NET_WAY_LEASE].failed_ms ||
		net_link_proof(link) >= NET_PROOF_TLS)
		return;
	if (is_spare_useless(net, link))
		dhcp_client_pass_over(&link->spare);
	else if (link->spare.state != DHCP_STATE_STOPPED)
		return;
	memcpy(link->spare.avoided, link->client.lease.server_id, 4);
	dhcp_client_start(&link->spare, now_ms);
}

void net_link_follow(struct net *net, struct net_link *link, uint64_t now_ms)
{
	enum cmdline_ip_method method = link->ip->method;
	/* ip=dhcp6 does not keep a machine from the only network that there is. */
	bool lacks_ipv6 = method == CMDLINE_IP_IPV6 && !link->ipv6_since_ms &&
			  now_ms - link->carrier_since_ms >= net->request.grace_ms;
	bool wanted = link->present && link->carrier_since_ms != 0 &&
		      (method == CMDLINE_IP_DHCP || lacks_ipv6 ||
			      (net->doubted && method != CMDLINE_IP_OFF));
	bool running = link->client.state != DHCP_STATE_STOPPED;
	struct err err = ERR_INIT;

	if (running && link != net->chosen &&
		(!wanted || link->carrier_since_ms > link->client.started_ms)) {
		net_link_stop(link);
		running = false;
	}
	if (running)
		follow_doubt(net, link, now_ms);
	if (!wanted || running || !(link->boot || net_links_others_due(net, now_ms)))
		return;
	if (link->fd < 0)
		link->fd = packet_open(link->link.index, DHCP_CLIENT_PORT, &err);
	if (link->fd < 0) {
		log_event(LOG_LEVEL_DEBUG, "network", "dhcp", "%s", err.text);
		return; /* the link went away; the next look says so */
	}
	dhcp_client_start(&link->client, now_ms);
}

/* Sends what is due. A send that fails (link going down, queue full) is a lost packet. */
static enum dhcp_event tick(struct net *net, struct net_link *link,
	struct dhcp_client *client, uint64_t now_ms)
{
	uint8_t frame[PACKET_FRAME_MAX];
	enum dhcp_event event;
	size_t len;

	client->is_aside = net->way == NET_WAY_ROUTER || link != net->chosen ||
			   client != net_link_client(net, link);
	event = dhcp_client_tick(client, now_ms, frame, &len);
	if (len && net->chosen && client->state == DHCP_STATE_SELECTING &&
		client->discovers >= ASIDE_TRIES &&
		(link != net->chosen || client == &link->spare))
		client->next_ms = now_ms + ASIDE_PAUSE_MS;
	if (len && net->env->sys->write(link->fd, frame, len) < 0)
		log_event(LOG_LEVEL_DEBUG, "network", "dhcp", "send on %s: %s",
			link->link.name, strerror(errno));
	return event;
}

bool net_link_turn(struct net *net, struct net_link *link, uint64_t now_ms)
{
	struct dhcp_client *const clients[] = {&link->spare, &link->client};
	struct packet_frame frame = {.len = 0};
	enum dhcp_event event;
	bool is_lost = false;

	if (link->ip->method != CMDLINE_IP_OFF)
		net_ipv6_turn(net, link, now_ms);
	for (bool more = true; more;) {
		more = link->fd >= 0 && packet_receive(link->fd, &frame);
		for (size_t i = 0; i < ARRAY_LEN(clients); i++) {
			event = more ? dhcp_client_receive(clients[i], now_ms, &frame)
				     : tick(net, link, clients[i], now_ms);
			if (event == DHCP_EVENT_BOUND && clients[i]->as_pxe)
				log_event(LOG_LEVEL_WARN, "network", "dhcp",
					"%s: the DHCP server answers only PXE clients, so the installed OS needs a static address: see the role's key 'network'",
					link->link.name);
			/* A further server need not wait for the next round. */
			if (event == DHCP_EVENT_BOUND && clients[i] == &link->spare &&
				link->spare.passed_count)
				link->tried[NET_WAY_SPARE].failed_ms = 0;
			is_lost |= event == DHCP_EVENT_LOST &&
				   clients[i] == net_link_client(net, link);
		}
	}
	return is_lost;
}
