/* SPDX-License-Identifier: MIT */
#include "net/wire/address_owner.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "net/address.h"

#define PROBES 3
#define PROBE_MS 300
/* A busy link must not keep a probe waiting. */
#define FRAMES_MAX 64

/* The index of the interface that has the address, or 0. */
static unsigned int find_link(const struct address *address)
{
	struct ifaddrs *all;
	unsigned int index = 0;

	if (getifaddrs(&all) < 0)
		return 0;
	for (const struct ifaddrs *at = all; at && !index; at = at->ifa_next) {
		const struct sockaddr_in6 *six = (const void *)at->ifa_addr;
		const struct sockaddr_in *four = (const void *)at->ifa_addr;

		if (at->ifa_addr && at->ifa_addr->sa_family == address->family &&
			memcmp(address->family == AF_INET ? (const void *)&four->sin_addr
							  : (const void *)&six->sin6_addr,
				address->bytes, address_size(address->family)) == 0)
			index = if_nametoindex(at->ifa_name);
	}
	freeifaddrs(all);
	return index;
}

bool address_is_local(const char *text)
{
	struct address address;

	return address_parse(text, &address) && find_link(&address);
}

bool address_name_link(const char *text, char ret[IF_NAMESIZE])
{
	struct address address;

	return address_parse(text, &address) && if_indextoname(find_link(&address), ret);
}

static const uint8_t *bytes_of(const struct sockaddr *address)
{
	const struct sockaddr_in6 *six = (const void *)address;
	const struct sockaddr_in *four = (const void *)address;

	return address->sa_family == AF_INET ? (const void *)&four->sin_addr
					     : (const void *)&six->sin6_addr;
}

bool address_find_neighbor(
	const char *text, char link[IF_NAMESIZE], char ret[ADDRESS_TEXT_MAX])
{
	struct address wanted;
	struct ifaddrs *all = NULL;
	bool found = false;

	if (!address_parse(text, &wanted) || getifaddrs(&all) < 0)
		return false;
	for (const struct ifaddrs *at = all; at && !found; at = at->ifa_next) {
		struct address own = {.family = wanted.family};

		if (!at->ifa_addr || !at->ifa_netmask ||
			at->ifa_addr->sa_family != own.family ||
			(*link && strcmp(link, at->ifa_name) != 0))
			continue;
		for (size_t i = 0; i < address_size(own.family); i++) {
			own.bytes[i] = bytes_of(at->ifa_addr)[i];
			own.prefix_len += (unsigned int)__builtin_popcount(
				bytes_of(at->ifa_netmask)[i]);
		}
		found = address_in_prefix(&own, &wanted);
		address_format(&own, ret);
		if (found)
			(void)str_copy(link, IF_NAMESIZE, at->ifa_name);
	}
	freeifaddrs(all);
	return found;
}

/* Another interface of this host on the same link answers too, unless arp_ignore is set. */
static bool is_own_mac(const uint8_t mac[ETH_ALEN])
{
	struct ifaddrs *all;
	bool found = false;

	if (getifaddrs(&all) < 0)
		return false;
	for (const struct ifaddrs *at = all; at && !found; at = at->ifa_next) {
		const struct sockaddr_ll *link = (const void *)at->ifa_addr;

		found = link && link->sll_family == AF_PACKET &&
			memcmp(link->sll_addr, mac, ETH_ALEN) == 0;
	}
	freeifaddrs(all);
	return found;
}

static bool is_claimed(int fd, const struct address *address)
{
	struct pollfd ready = {.fd = fd, .events = POLLIN};
	struct ether_arp heard;

	for (int i = 0; i < FRAMES_MAX && poll(&ready, 1, PROBE_MS) > 0; i++)
		if (recv(fd, &heard, sizeof(heard), MSG_DONTWAIT) == sizeof(heard) &&
			memcmp(heard.arp_spa, address->bytes, 4) == 0 &&
			!is_own_mac(heard.arp_sha))
			return true;
	return false;
}

bool address_is_duplicate(const char *text)
{
	struct sockaddr_ll link = {
		.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ARP)};
	struct ether_arp probe = {.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP),
					  ETH_ALEN, 4, htons(ARPOP_REQUEST)}};
	int fd CLEANUP(fd_close) = -1;
	socklen_t size = sizeof(link);
	struct address address;

	if (!address_parse(text, &address) || address.family != AF_INET)
		return false;
	link.sll_ifindex = (int)find_link(&address);
	fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (!link.sll_ifindex || fd < 0 || bind(fd, (struct sockaddr *)&link, size) < 0 ||
		getsockname(fd, (struct sockaddr *)&link, &size) < 0 ||
		link.sll_hatype != ARPHRD_ETHER)
		return false;
	memcpy(probe.arp_sha, link.sll_addr, ETH_ALEN);
	memcpy(probe.arp_tpa, address.bytes, 4);
	memset(link.sll_addr, 0xff, ETH_ALEN);
	for (int i = 0; i < PROBES; i++)
		if (sendto(fd, &probe, sizeof(probe), 0, (struct sockaddr *)&link,
			    sizeof(link)) > 0 &&
			is_claimed(fd, &address))
			return true;
	return false;
}
