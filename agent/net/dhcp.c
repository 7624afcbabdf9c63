/* SPDX-License-Identifier: MIT */
#include "net/dhcp.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "base/be.h"
#include "base/str.h"

#define BOOTP_REQUEST 1
#define BOOTP_REPLY 2
#define HARDWARE_ETHERNET 1
#define FLAG_BROADCAST 0x8000U
#define MESSAGE_MIN 300U
/* RFC 791's minimum; a smaller one is ignored. */
#define MTU_MIN 576U
/* Where the server gives no time, as it must (RFC 2131 3.3): an hour, as servers use. */
#define LEASE_DEFAULT_S 3600U
/* A shorter lease counts as so long: the network is looked at every second. */
#define LEASE_MIN_S 4U
/* No renewal comes earlier, but for a lease that is half over by then. */
#define RENEW_MIN_S 5U

static const uint8_t cookie[4] = {99, 130, 83, 99}; /* RFC 2131 3 */

/* 121 before 3 (RFC 3442): some servers answer in this order and cut what does not fit. */
static const uint8_t parameters[] = {
	DHCP_OPTION_ROUTES, DHCP_OPTION_MASK, DHCP_OPTION_ROUTER, DHCP_OPTION_DNS,
	DHCP_OPTION_HOSTNAME, DHCP_OPTION_DOMAIN, DHCP_OPTION_MTU, DHCP_OPTION_NTP,
	DHCP_OPTION_LEASE_TIME, DHCP_OPTION_SERVER_ID, DHCP_OPTION_RENEW_TIME,
	DHCP_OPTION_REBIND_TIME, DHCP_OPTION_SEARCH, DHCP_OPTION_ROUTES_WINDOWS,
	DHCP_OPTION_IPV6_ONLY, /* the last, so that it can be left out */
};

static const char vendor_class[] = "promenade";

/* Appends an option. All that are ever appended fit into DHCP_REQUEST_MAX. */
static size_t put_option(
	uint8_t *bytes, size_t at, enum dhcp_option code, const void *value, size_t len)
{
	bytes[at] = (uint8_t)code;
	bytes[at + 1] = (uint8_t)len;
	memcpy(bytes + at + 2, value, len);
	return at + 2 + len;
}

static bool is_zero(const uint8_t address[4])
{
	return (address[0] | address[1] | address[2] | address[3]) == 0;
}

static size_t put_options(
	const struct dhcp_request *request, uint8_t bytes[DHCP_REQUEST_MAX])
{
	const char *vendor =
		request->as_pxe ? "PXEClient:Arch:00007:UNDI:003016" : vendor_class;
	uint8_t type = (uint8_t)request->type;
	uint8_t client_id[7] = {HARDWARE_ETHERNET};
	uint16_t max_size = htons(1500); /* IP datagram; ours is read whole */
	size_t at = DHCP_OPTIONS_AT;

	memcpy(client_id + 1, request->mac, sizeof(request->mac));
	at = put_option(bytes, at, DHCP_OPTION_TYPE, &type, 1);
	at = put_option(bytes, at, DHCP_OPTION_CLIENT_ID, client_id, sizeof(client_id));
	if (!is_zero(request->requested))
		at = put_option(
			bytes, at, DHCP_OPTION_REQUESTED_ADDRESS, request->requested, 4);
	if (!is_zero(request->server_id))
		at = put_option(bytes, at, DHCP_OPTION_SERVER_ID, request->server_id, 4);
	at = put_option(bytes, at, DHCP_OPTION_MAX_SIZE, &max_size, sizeof(max_size));
	at = put_option(bytes, at, DHCP_OPTION_VENDOR_CLASS, vendor, strlen(vendor));
	if (request->as_pxe)
		at = put_option(
			bytes, at, DHCP_OPTION_ARCHITECTURE, (uint8_t[]){0, 7}, 2);
	at = put_option(bytes, at, DHCP_OPTION_PARAMETERS, parameters,
		sizeof(parameters) - !request->ipv6_will_do);
	bytes[at++] = DHCP_OPTION_END;
	return at;
}

size_t dhcp_build(const struct dhcp_request *request, uint8_t bytes[DHCP_REQUEST_MAX])
{
	uint32_t xid = htonl(request->xid);
	uint16_t secs = htons(request->secs);
	uint16_t flags = htons(request->broadcast ? FLAG_BROADCAST : 0);
	size_t len;

	memset(bytes, 0, DHCP_REQUEST_MAX);
	bytes[0] = BOOTP_REQUEST;
	bytes[1] = HARDWARE_ETHERNET;
	bytes[2] = sizeof(request->mac);
	memcpy(bytes + 4, &xid, sizeof(xid));
	memcpy(bytes + 8, &secs, sizeof(secs));
	memcpy(bytes + 10, &flags, sizeof(flags));
	memcpy(bytes + 12, request->current, 4);
	memcpy(bytes + 28, request->mac, sizeof(request->mac));
	memcpy(bytes + DHCP_COOKIE_AT, cookie, sizeof(cookie));
	len = put_options(request, bytes);
	return len < MESSAGE_MIN ? MESSAGE_MIN : len;
}

void dhcp_client_id_text(const uint8_t mac[6], char text[128])
{
	(void)snprintf(text, 128, "%02x%02x%02x%02x%02x%02x%02x", HARDWARE_ETHERNET,
		mac[0], mac[1], mac[2], mac[3], mac[4], mac[5]);
}

/* Without option 1, the class of the address (RFC 950 appendix I) as every client does.
 */
static bool parse_prefix(const uint8_t *bytes, size_t len, struct address *address)
{
	struct dhcp_value mask;

	if (dhcp_option_find(bytes, len, DHCP_OPTION_MASK, &mask))
		return mask.len == 4 &&
		       address_mask_prefix(mask.bytes, &address->prefix_len) &&
		       address->prefix_len > 0;
	if (address->bytes[0] < 128)
		address->prefix_len = 8;
	else if (address->bytes[0] < 192)
		address->prefix_len = 16;
	else
		address->prefix_len = 24;
	return true;
}

static void parse_times(const uint8_t *bytes, size_t len, struct dhcp_lease *lease)
{
	uint32_t whole = LEASE_DEFAULT_S;
	uint32_t renew, rebind, least;

	dhcp_option_u32(bytes, len, DHCP_OPTION_LEASE_TIME, &whole);
	if (whole < LEASE_MIN_S)
		whole = LEASE_MIN_S;
	lease->lease_s = whole;
	if (whole == UINT32_MAX) {
		lease->renew_s = lease->rebind_s = UINT32_MAX;
		return;
	}
	least = whole / 2 < RENEW_MIN_S ? whole / 2 : RENEW_MIN_S;
	/* RFC 2131 4.4.5: half and seven eighths, and T1 < T2 < the end. */
	if (!dhcp_option_u32(bytes, len, DHCP_OPTION_REBIND_TIME, &rebind) ||
		rebind <= least || rebind >= whole)
		rebind = whole - (whole + 7) / 8;
	if (!dhcp_option_u32(bytes, len, DHCP_OPTION_RENEW_TIME, &renew) ||
		renew >= rebind)
		renew = whole / 2 < rebind ? whole / 2 : rebind / 2;
	lease->rebind_s = rebind;
	lease->renew_s = renew < least ? least : renew;
}

/* Option 121 takes the place of option 3 (RFC 3442: the latter MUST be ignored). Here the
 * router counts where 121 has no default route: firmware and iPXE came through it, and the
 * kernel takes it only for what no other route leads to. */
static void parse_routes(const uint8_t *bytes, size_t len, struct net_config *config)
{
	static const uint8_t any[4];
	struct address routers[NET_SERVERS_MAX];
	size_t count = dhcp_option_addresses(
		bytes, len, DHCP_OPTION_ROUTER, routers, NET_SERVERS_MAX);

	config->route_count = dhcp_option_routes(
		bytes, len, config->routes, NET_ROUTES_MAX - NET_SERVERS_MAX);
	if (config_gateway(config))
		return;
	config->ignored_router = count && config->route_count;
	for (size_t i = 0; i < count; i++)
		config->routes[config->route_count++] =
			(struct net_route){address_from_ipv4(any, 0), routers[i]};
}

static void parse_names_and_servers(
	const uint8_t *bytes, size_t len, struct net_config *config)
{
	config->dns_count = dhcp_option_addresses(
		bytes, len, DHCP_OPTION_DNS, config->dns, NET_SERVERS_MAX);
	config->ntp_count = dhcp_option_addresses(
		bytes, len, DHCP_OPTION_NTP, config->ntp, NET_SERVERS_MAX);
	dhcp_option_name(bytes, len, DHCP_OPTION_HOSTNAME, config->hostname);
	dhcp_option_domains(bytes, len, config->search);
	(void)sscanf(config->search, "%255s", config->domain);
	dhcp_option_search(bytes, len, config->search);
}

static void parse_mtu(const uint8_t *bytes, size_t len, struct net_config *config)
{
	struct dhcp_value mtu;
	unsigned int number;

	if (!dhcp_option_find(bytes, len, DHCP_OPTION_MTU, &mtu) || mtu.len != 2)
		return;
	number = be_read16(mtu.bytes);
	config->mtu = number >= MTU_MIN ? number : 0;
}

static int parse_lease(const uint8_t *bytes, size_t len, enum dhcp_type type,
	struct dhcp_lease *lease, struct err *err)
{
	struct net_config *config = &lease->config;

	config->address = address_from_ipv4(bytes + 16, 32); /* yiaddr */
	lease->ipv6_only =
		dhcp_option_u32(bytes, len, DHCP_OPTION_IPV6_ONLY, &(uint32_t){0});
	if (type == DHCP_OFFER && lease->ipv6_only && is_zero(config->address.bytes)) {
		config->address.family = 0; /* RFC 8925 3.3 */
		return 0;
	}
	if (!address_is_unicast(&config->address))
		return err_set(err, E_FORMAT, "DHCP reply: it offers no usable address");
	if (!parse_prefix(bytes, len, &config->address))
		return err_set(err, E_FORMAT, "DHCP reply: its subnet mask is not one");
	parse_times(bytes, len, lease);
	parse_routes(bytes, len, config);
	parse_names_and_servers(bytes, len, config);
	parse_mtu(bytes, len, config);
	return 0;
}

/* Option 56, the server's reason, made fit for a console. */
static void parse_message(const uint8_t *bytes, size_t len, struct dhcp_reply *reply)
{
	struct dhcp_value value;

	if (!dhcp_option_find(bytes, len, DHCP_OPTION_MESSAGE, &value))
		return;
	str_copy_bytes(reply->message, sizeof(reply->message), (const char *)value.bytes,
		value.len);
	str_make_printable(reply->message);
}

int dhcp_parse_head(
	const uint8_t *bytes, size_t len, struct dhcp_reply *reply, struct err *err)
{
	struct dhcp_value value;

	if (len < DHCP_OPTIONS_AT || len > DHCP_MESSAGE_MAX)
		return err_set(
			err, E_FORMAT, "DHCP reply: wrong length of %zu bytes", len);
	if (bytes[0] != BOOTP_REPLY || bytes[1] != HARDWARE_ETHERNET || bytes[2] != 6 ||
		memcmp(bytes + DHCP_COOKIE_AT, cookie, sizeof(cookie)))
		return err_set(
			err, E_FORMAT, "DHCP reply: not a reply to an Ethernet host");
	if (!dhcp_options_sound(bytes, len))
		return err_set(err, E_FORMAT, "DHCP reply: an option runs past the end");
	reply->xid = be_read32(bytes + 4);
	memcpy(reply->mac, bytes + 28, sizeof(reply->mac));
	if (!dhcp_option_find(bytes, len, DHCP_OPTION_TYPE, &value) || value.len != 1)
		return err_set(err, E_FORMAT, "DHCP reply: no message type, so BOOTP");
	reply->type = value.bytes[0];
	if (!dhcp_option_find(bytes, len, DHCP_OPTION_SERVER_ID, &value) ||
		value.len != 4)
		return err_set(err, E_FORMAT, "DHCP reply: no server identifier");
	memcpy(reply->lease.server_id, value.bytes, 4);
	return 0;
}

int dhcp_parse(const uint8_t *bytes, size_t len, struct dhcp_reply *ret, struct err *err)
{
	struct dhcp_reply reply = {0};

	TRY(dhcp_parse_head(bytes, len, &reply, err));
	if (reply.type == DHCP_NAK)
		parse_message(bytes, len, &reply);
	else if (reply.type != DHCP_OFFER && reply.type != DHCP_ACK)
		return err_set(
			err, E_FORMAT, "DHCP reply: message type %d", (int)reply.type);
	else
		TRY(parse_lease(bytes, len, reply.type, &reply.lease, err));
	*ret = reply;
	return 0;
}
