/* SPDX-License-Identifier: MIT */
/*
 * DHCPv6 on a link whose routers name it. The address goes to the kernel, with its times, beside
 * those that the kernel makes itself, and slaac_look() finds it there: routes and the prefix of
 * the link are the routers' matter.
 */
#include <arpa/inet.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "base/log.h"
#include "net/net_state.h"
#include "net/ipv6/slaac.h"

/* DHCPv4 begins so long after an IPv6 address is gone. */
#define IPV6_LOOK_MS 10000U
/* How soon a message is tried again that the link could not send yet. */
#define SEND_AGAIN_MS 100U
/* Where a router has given no address for so long, its flag for DHCPv6 may have been forgotten. */
#define INSIST_MS 4000U

/* To all servers and relays (RFC 9915 7.1). False where it was not sent: the link has no usable
 * address of its own yet. */
static bool send_message(const struct net_link *link, const uint8_t *message, size_t len)
{
	const struct sockaddr_in6 servers = {.sin6_family = AF_INET6,
		.sin6_port = htons(DHCP6_SERVER_PORT),
		.sin6_addr.s6_addr = {0xff, 0x02, [13] = 1, [15] = 2},
		.sin6_scope_id = (uint32_t)link->link.index};

	return sendto(link->dhcp6_fd, message, len, 0, (const struct sockaddr *)&servers,
		       sizeof(servers)) >= 0;
}

static int open_socket(const char *link)
{
	struct sockaddr_in6 own = {
		.sin6_family = AF_INET6, .sin6_port = htons(DHCP6_CLIENT_PORT)};
	int fd = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), yes = 1;

	if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) < 0 ||
			       setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, link,
				       (socklen_t)strlen(link)) < 0 ||
			       bind(fd, (const struct sockaddr *)&own, sizeof(own)) < 0))
		fd_close(&fd);
	return fd;
}

void net_ipv6_stop(struct net_link *link)
{
	link->dhcp6.state = DHCP6_STATE_STOPPED;
	link->dhcp6.next_ms = UINT64_MAX;
	link->insists = false;
	fd_close(&link->dhcp6_fd);
}

/* Notes the first address that can be used, and duplicates. The kernel removes an address
 * when it finds that another machine has it; the link-local one, which is made of the
 * MAC, it marks. */
static void look_at_addresses(struct net *net, struct net_link *link, uint64_t now_ms)
{
	/* While a step blocks it may also run out; its renewal is due then. */
	bool there =
		link->dhcp6.state != DHCP6_STATE_BOUND || now_ms >= link->dhcp6.next_ms;
	bool twin = false, usable = false;
	struct netlink_addresses list;
	struct net_config config;

	if (netlink_list_addresses(&net->netlink, link->link.index, &list, NULL) < 0)
		return;
	for (size_t i = 0; i < list.count; i++) {
		const struct nlmsg_address *one = &list.items[i];

		there |= address_equal(&one->address, &link->dhcp6.address);
		twin |= (one->flags & IFA_F_DADFAILED) != 0;
		usable |= one->address.family == AF_INET6 &&
			  one->scope == RT_SCOPE_UNIVERSE &&
			  !(one->flags & IFA_F_TENTATIVE);
	}
	if ((twin && !link->twin) || !there)
		log_event(LOG_LEVEL_WARN, "network", "duplicate",
			"%s: another machine on this network has the same %s",
			link->link.name,
			there ? "MAC address, or an IPv6 address made of it; change one"
			      : "IPv6 address that DHCPv6 leased; asking for another");
	link->twin = twin;
	if (!there)
		dhcp6_start(&link->dhcp6, DHCP6_STATE_DECLINING, now_ms);
	/* RFC 8925: DHCPv4 is silent as long as there is IPv6, and is not waited for. But the role's
	 * server may have IPv4 alone. */
	if (usable && link->client.ipv6_only &&
		(!net->doubted || net_link_proof(link) >= NET_PROOF_SERVER) &&
		link->client.state == DHCP_STATE_SELECTING) {
		link->client.next_ms = now_ms + IPV6_LOOK_MS;
		link->ipv6_since_ms = 1;
	}
	if (usable && !link->ipv6_since_ms) {
		link->ipv6_since_ms = now_ms;
		/* Later it may be missing for a while. */
		link->routed = slaac_look(&net->netlink, link->link.index,
				       &link->dhcp6.address, &config) &&
			       config.route_count;
		/* The port forwards: DHCPv4 need not wait for its next try. */
		if (link->client.state == DHCP_STATE_SELECTING)
			link->client.next_ms = now_ms;
	}
}

void net_ipv6_turn(struct net *net, struct net_link *link, uint64_t now_ms)
{
	struct dhcp6_client *client = &link->dhcp6;
	uint8_t message[DHCP_MESSAGE_MAX];
	ssize_t len;
	bool managed;

	if (link->carrier_since_ms)
		look_at_addresses(net, link, now_ms);
	else
		link->ipv6_since_ms = 0;
	/* The kernel's pauses grow, and the port may open after a minute. */
	if (link->carrier_since_ms && !net->chosen && !link->ipv6_since_ms)
		slaac_solicit(
			net->env->sys, link->link.index, now_ms, &link->solicited_ms);
	link->insists |= (!net->chosen || net->doubted) && !link->ipv6_since_ms &&
			 wires_of(net, link)->router && link->opened_ms &&
			 now_ms >= link->opened_ms + INSIST_MS;
	managed = link->link.managed || link->insists;
	if (!link->carrier_since_ms || link->ip->method == CMDLINE_IP_STATIC ||
		!(managed || link->link.other_config)) {
		net_ipv6_stop(link);
		return;
	}
	if (link->dhcp6_fd < 0 || client->managed != managed) {
		fd_close(&link->dhcp6_fd);
		link->dhcp6_fd = open_socket(link->link.name);
		client->managed = managed;
		dhcp6_start(client,
			client->managed ? DHCP6_STATE_SOLICITING : DHCP6_STATE_INFORMING,
			now_ms);
	}
	while ((len = recv(link->dhcp6_fd, message, sizeof(message), 0)) >= 0) {
		struct nlmsg_address leased = {.index = link->link.index};
		struct err err = ERR_INIT;

		if (!dhcp6_receive(client, now_ms, message, (size_t)len) ||
			client->state != DHCP6_STATE_BOUND)
			continue;
		leased.address = client->address;
		leased.preferred_s = client->preferred_s;
		leased.valid_s = client->valid_s;
		if (netlink_add_address(&net->netlink, &leased, &err) < 0)
			log_event(LOG_LEVEL_WARN, "network", "dhcp6", "%s, ignoring",
				err.text);
	}
	len = (ssize_t)dhcp6_tick(client, now_ms, message);
	if (len && !send_message(link, message, (size_t)len)) {
		client->tries--;
		client->next_ms = now_ms + SEND_AGAIN_MS;
	}
}

uint64_t net_lease_due_ms(const struct net *net)
{
	const struct net_link *link = net->chosen;

	return link && net->way == NET_WAY_ROUTER && link->ip->method == CMDLINE_IP_DHCP
		       ? link->ipv6_since_ms + NET_LEASE_MS
		       : 0;
}

void net_ipv6_name_client(const struct net_link *link, const struct net_config *config,
	struct fact_lease *lease)
{
	const struct dhcp6_client *client = &link->dhcp6;
	int at;

	if (!address_equal(&config->address, &client->address))
		return;
	at = snprintf(lease->client_id, sizeof(lease->client_id), "ff%08x", client->iaid);
	for (size_t i = 0; i < client->duid_len; i++)
		at += snprintf(lease->client_id + at,
			sizeof(lease->client_id) - (size_t)at, "%02x", client->duid[i]);
}
