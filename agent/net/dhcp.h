/* SPDX-License-Identifier: MIT */
/*
 * Builds and parses DHCPv4 messages (RFC 2131, 2132, 3442). Pure.
 *
 * A server takes two client identifiers for two machines. Ours (option 61) is hardware
 * type 1 and the MAC, the same bytes that iPXE sends, so that the agent gets the address
 * that iPXE had. The installed OS is configured to send them too (systemd-networkd
 * ClientIdentifier=mac, NetworkManager ipv4.dhcp-client-id=mac).
 */
#ifndef PROMENADE_NET_DHCP_H
#define PROMENADE_NET_DHCP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "net/config.h"
#include "net/dhcp_options.h"

#define DHCP_SERVER_PORT 67
#define DHCP_CLIENT_PORT 68
/* What we send: the fixed part and our options, under the BOOTP minimum of 300 or little
 * over it. */
#define DHCP_REQUEST_MAX 400U

enum dhcp_type {
	DHCP_DISCOVER = 1,
	DHCP_OFFER = 2,
	DHCP_REQUEST = 3,
	DHCP_ACK = 5,
	DHCP_NAK = 6
};

/* What a client says. Addresses of zero are left out of the message's options. */
struct dhcp_request {
	enum dhcp_type type; /* DHCP_DISCOVER or DHCP_REQUEST */
	uint32_t xid;
	uint16_t secs;
	bool broadcast; /* asks the server to answer by broadcast */
	uint8_t mac[6];
	uint8_t current[4];   /* ciaddr: our address when renewing */
	uint8_t requested[4]; /* option 50 */
	uint8_t server_id[4]; /* option 54 */
	bool as_pxe;          /* identifies itself as PXE firmware */
	bool ipv6_will_do;    /* asks whether it does (option 108) */
};

/* What a server grants. Times are seconds from the moment the request was sent;
 * UINT32_MAX is for ever. */
struct dhcp_lease {
	struct net_config config; /* routes of option 121, else of option 3 */
	uint8_t server_id[4];
	bool ipv6_only; /* no IPv4 address is needed (RFC 8925); an offer may have none */
	uint32_t lease_s;
	uint32_t renew_s;
	uint32_t rebind_s;
};

/* A server's answer. lease is filled for DHCP_OFFER and DHCP_ACK; of a DHCP_NAK only its
 * server_id, and message says why (printable, may be ""). */
struct dhcp_reply {
	enum dhcp_type type;
	uint32_t xid;
	uint8_t mac[6];
	struct dhcp_lease lease;
	char message[128];
};

/* Builds the UDP payload. Returns its length (at least 300, the BOOTP minimum of RFC 1542
 * 2.1). */
size_t dhcp_build(
	const struct dhcp_request *request, uint8_t bytes[DHCP_REQUEST_MAX]) MUST_USE;

/* The client identifier that dhcp_build() sends for this MAC, as lower-case hex digits.
 */
void dhcp_client_id_text(const uint8_t mac[6], char text[128]);

/* Of dhcp_parse() only type, xid, mac and server_id, of a reply of any type. */
int dhcp_parse_head(const uint8_t *bytes, size_t len, struct dhcp_reply *reply,
	struct err *err) MUST_USE;

/* Parses the UDP payload of a reply. An optional option that is malformed counts as
 * missing. Errors: E_FORMAT for what is no usable OFFER, ACK or NAK: truncated, no server
 * identifier, an address that no host can have (proxyDHCP offers have 0.0.0.0). */
int dhcp_parse(const uint8_t *bytes, size_t len, struct dhcp_reply *ret,
	struct err *err) MUST_USE;

#endif
