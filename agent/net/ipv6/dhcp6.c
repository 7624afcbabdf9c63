/* SPDX-License-Identifier: MIT */
#include "net/ipv6/dhcp6.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "base/be.h"
#include "base/str.h"
#include "net/dhcp_client.h"
#include "net/dhcp_options.h"

/* RFC 9915 7.3 */
#define ADVERTISE 2
#define REPLY 7
/* After a refusal an address is asked for again: an operator may have added it. */
#define REFUSED_PAUSE_MS 15000U
#define REFRESH_MS 3600000U
#define RENEW_MIN_S 5U

enum option {
	OPTION_CLIENT_ID = 1,
	OPTION_SERVER_ID = 2,
	OPTION_ADDRESSES = 3, /* IA_NA */
	OPTION_ADDRESS = 5,
	OPTION_WANTED = 6,
	OPTION_ELAPSED = 8,
	OPTION_STATUS = 13,
	OPTION_RAPID_COMMIT = 14,
	OPTION_DNS = 23,
	OPTION_SEARCH = 24,
	OPTION_SNTP = 31,
	OPTION_NTP = 56
};

/* What each state sends, and after how many tries without an answer it ends (0: never). */
static const struct {
	uint8_t message, tries;
} states[] = {
	[DHCP6_STATE_SOLICITING] = {1, 0},
	[DHCP6_STATE_REQUESTING] = {3, 4},
	[DHCP6_STATE_DECLINING] = {9, 1},
	[DHCP6_STATE_INFORMING] = {11, 4},
	[DHCP6_STATE_RENEWING] = {6, 0}, /* REBIND */
};

struct value {
	const uint8_t *bytes;
	size_t len;
};

/* Takes the next option of that code off list. False at the end or a wrong length. */
static bool next_option(struct value *list, unsigned int code, struct value *ret)
{
	while (list->len >= 4) {
		const uint8_t *at = list->bytes;
		size_t len = be_read16(at + 2);

		if (len > list->len - 4)
			return false;
		list->bytes += 4 + len;
		list->len -= 4 + len;
		*ret = (struct value){at + 4, len};
		if (be_read16(at) == code)
			return true;
	}
	return false;
}

static bool find(struct value list, unsigned int code, size_t min_len, struct value *ret)
{
	return next_option(&list, code, ret) && ret->len >= min_len;
}

void dhcp6_init(struct dhcp6_client *client, const uint8_t mac[6], const char *uuid,
	uint32_t seed)
{
	*client = (struct dhcp6_client){
		.next_ms = UINT64_MAX, .duid = {0, 4}, .duid_len = 2};
	/* iPXE's CRC begins with 0 and is not inverted at the end. */
	for (size_t i = 0; i < 6; i++) {
		client->iaid ^= mac[i];
		for (int bit = 0; bit < 8; bit++)
			client->iaid =
				client->iaid >> 1 ^ (client->iaid & 1 ? 0xedb88320U : 0);
	}
	client->random = (seed ^ client->iaid) | 1;
	while (client->duid_len < sizeof(client->duid) && strlen(uuid) >= 2 &&
		sscanf(uuid, "%2hhx", &client->duid[client->duid_len]) == 1) {
		uuid += uuid[2] == '-' ? 3 : 2;
		client->duid_len++;
	}
	if (client->duid_len == sizeof(client->duid))
		return;
	memcpy(client->duid, (const uint8_t[]){0, 3, 0, 1}, 4); /* DUID-LL, Ethernet */
	memcpy(client->duid + 4, mac, 6);
	client->duid_len = 10;
}

void dhcp6_start(struct dhcp6_client *client, enum dhcp6_state state, uint64_t now_ms)
{
	if (client->state == DHCP6_STATE_DECLINING)
		client->address = (struct address){.family = 0};
	client->state = state;
	client->xid = dhcp_random(&client->random) & 0xffffffU;
	client->tries = 0;
	client->started_ms = now_ms;
	client->next_ms = now_ms;
	if (state == DHCP6_STATE_SOLICITING)
		client->refused = false;
}

/* The state for the message that is due now. */
static enum dhcp6_state due_state(const struct dhcp6_client *client, uint64_t now_ms)
{
	enum dhcp6_state first =
		client->managed ? DHCP6_STATE_SOLICITING : DHCP6_STATE_INFORMING;

	if (client->state == DHCP6_STATE_BOUND)
		return DHCP6_STATE_RENEWING;
	if (client->state == DHCP6_STATE_INFORMED ||
		(client->state == DHCP6_STATE_RENEWING && now_ms >= client->end_ms) ||
		(states[client->state].tries &&
			client->tries >= states[client->state].tries))
		return first;
	/* Other servers had their time to offer one. */
	return client->state == DHCP6_STATE_SOLICITING && client->refused
		       ? DHCP6_STATE_INFORMING
		       : client->state;
}

static size_t put(
	uint8_t *message, size_t at, unsigned int code, const void *value, size_t len)
{
	const uint8_t head[] = {0, (uint8_t)code, 0, (uint8_t)len};

	memcpy(message + at, head, sizeof(head));
	memcpy(message + at + sizeof(head), value, len);
	return at + sizeof(head) + len;
}

static size_t build(const struct dhcp6_client *client, uint64_t now_ms, uint8_t *message)
{
	static const uint8_t wanted[] = {
		0, OPTION_DNS, 0, OPTION_SEARCH, 0, OPTION_SNTP, 0, OPTION_NTP};
	uint64_t elapsed = (now_ms - client->started_ms) / 10U; /* hundredths */
	uint16_t wire = htons(elapsed < UINT16_MAX ? (uint16_t)elapsed : UINT16_MAX);
	uint32_t head =
		htonl((uint32_t)states[client->state].message << 24 | client->xid);
	uint32_t iaid = htonl(client->iaid);
	uint8_t ia[12 + 4 + 24] = {0}, address[24] = {0};
	size_t at = sizeof(head), ia_len = 12;

	memcpy(message, &head, sizeof(head));
	at = put(message, at, OPTION_CLIENT_ID, client->duid, client->duid_len);
	if (client->state == DHCP6_STATE_REQUESTING ||
		client->state == DHCP6_STATE_DECLINING)
		at = put(message, at, OPTION_SERVER_ID, client->server,
			client->server_len);
	if (client->state == DHCP6_STATE_SOLICITING)
		at = put(message, at, OPTION_RAPID_COMMIT, "", 0);
	memcpy(ia, &iaid, sizeof(iaid));
	memcpy(address, client->address.bytes, 16);
	if (client->address.family) /* a wish, where it solicits */
		ia_len = put(ia, ia_len, OPTION_ADDRESS, address, sizeof(address));
	if (client->state != DHCP6_STATE_INFORMING)
		at = put(message, at, OPTION_ADDRESSES, ia, ia_len);
	at = put(message, at, OPTION_WANTED, wanted, sizeof(wanted));
	return put(message, at, OPTION_ELAPSED, &wire, sizeof(wire));
}

size_t dhcp6_tick(
	struct dhcp6_client *client, uint64_t now_ms, uint8_t message[DHCP6_REQUEST_MAX])
{
	enum dhcp6_state due;

	if (now_ms < client->next_ms)
		return 0;
	due = due_state(client, now_ms);
	if (due != client->state)
		dhcp6_start(client, due, now_ms);
	client->next_ms = now_ms + dhcp_backoff_ms(client->tries++, &client->random);
	return build(client, now_ms, message);
}

static void add_servers(struct value value, struct address *servers, size_t *count)
{
	for (; value.len >= 16 && *count < NET_SERVERS_MAX; value.len -= 16) {
		struct address server = {.family = AF_INET6, .prefix_len = 128};

		memcpy(server.bytes, value.bytes, 16);
		value.bytes += 16;
		if (address_is_unicast(&server))
			servers[(*count)++] = server;
	}
}

static void read_config(struct value options, struct net_config *config)
{
	struct value list = options, value, server;
	struct dhcp_value names;

	*config = (struct net_config){.dns_count = 0};
	if (find(options, OPTION_DNS, 16, &value))
		add_servers(value, config->dns, &config->dns_count);
	while (next_option(&list, OPTION_NTP, &value))
		while (next_option(&value, 1, &server)) /* an address: RFC 5908 4.1 */
			add_servers(server, config->ntp, &config->ntp_count);
	if (!config->ntp_count && find(options, OPTION_SNTP, 16, &value))
		add_servers(value, config->ntp, &config->ntp_count);
	if (find(options, OPTION_SEARCH, 1, &value) && value.len <= sizeof(names.bytes)) {
		names.len = value.len;
		memcpy(names.bytes, value.bytes, value.len);
		(void)dhcp_search_read(&names, config->search);
	}
}

/* Takes the address of our association. False where there is none that can be used. */
static bool read_lease(struct dhcp6_client *client, struct value ia, uint64_t now_ms)
{
	struct address address = {.family = AF_INET6, .prefix_len = 128};
	uint32_t renew_s, preferred_s, valid_s;
	struct value value;

	if (ia.len < 12 || be_read32(ia.bytes) != client->iaid ||
		!find((struct value){ia.bytes + 12, ia.len - 12}, OPTION_ADDRESS, 24,
			&value))
		return false;
	memcpy(address.bytes, value.bytes, 16);
	preferred_s = be_read32(value.bytes + 16);
	valid_s = be_read32(value.bytes + 20);
	if (!address_is_unicast(&address) || !preferred_s || preferred_s > valid_s)
		return false;
	renew_s = be_read32(ia.bytes + 4);
	if (!renew_s || renew_s > preferred_s) /* 0: as we like (RFC 9915 21.4) */
		renew_s = preferred_s / 2;
	if (renew_s < RENEW_MIN_S)
		renew_s = RENEW_MIN_S;
	client->address = address;
	client->preferred_s = preferred_s;
	client->valid_s = valid_s;
	client->end_ms = valid_s == UINT32_MAX ? UINT64_MAX : now_ms + valid_s * 1000ULL;
	client->next_ms = valid_s == UINT32_MAX ? UINT64_MAX : now_ms + renew_s * 1000ULL;
	return true;
}

/* An answer without an address for us. The one that we had ends with its time, unless another
 * takes its place. */
static void take_refusal(struct dhcp6_client *client, uint64_t now_ms,
	struct value options, struct value ia)
{
	struct value status = {.len = 0};

	if (!find(options, OPTION_STATUS, 2, &status) && ia.len > 12)
		(void)find((struct value){ia.bytes + 12, ia.len - 12}, OPTION_STATUS, 2,
			&status);
	if (status.len > 2)
		(void)snprintf(client->refusal, sizeof(client->refusal), "%.*s",
			(int)status.len - 2, (const char *)status.bytes + 2);
	str_make_printable(client->refusal);
	if (client->state == DHCP6_STATE_SOLICITING) {
		client->refused = true;
		return;
	}
	dhcp6_start(client, DHCP6_STATE_SOLICITING, now_ms);
	client->next_ms = now_ms + dhcp_backoff_ms(0, &client->random);
}

/* True for an answer to the last message, by a server that may give it. */
static bool is_answer(const struct dhcp6_client *client, uint8_t type, uint32_t xid,
	struct value options)
{
	bool rapid, soliciting = client->state == DHCP6_STATE_SOLICITING;
	struct value value;

	if (!client->tries || xid != client->xid ||
		!find(options, OPTION_CLIENT_ID, client->duid_len, &value) ||
		memcmp(value.bytes, client->duid, client->duid_len) ||
		!find(options, OPTION_SERVER_ID, 1, &value) || value.len > DHCP6_DUID_MAX)
		return false;
	rapid = find(options, OPTION_RAPID_COMMIT, 0, &value);
	return type == REPLY ? !soliciting || rapid : type == ADVERTISE && soliciting;
}

bool dhcp6_receive(
	struct dhcp6_client *client, uint64_t now_ms, const uint8_t *bytes, size_t len)
{
	struct value options, server, ia = {.len = 0};

	if (len < 4)
		return false;
	options = (struct value){bytes + 4, len - 4};
	if (!is_answer(client, bytes[0], be_read32(bytes) & 0xffffffU, options))
		return false;
	(void)find(options, OPTION_ADDRESSES, 12, &ia);
	if (client->state == DHCP6_STATE_INFORMING)
		client->next_ms =
			now_ms + (client->managed ? REFUSED_PAUSE_MS : REFRESH_MS);
	else if (!read_lease(client, ia, now_ms)) {
		take_refusal(client, now_ms, options, ia);
		return false;
	}
	read_config(options, &client->config);
	if (find(options, OPTION_SERVER_ID, 1, &server)) {
		memcpy(client->server, server.bytes, server.len);
		client->server_len = server.len;
	}
	if (bytes[0] == ADVERTISE) {
		dhcp6_start(client, DHCP6_STATE_REQUESTING, now_ms);
		return false;
	}
	client->state = client->state == DHCP6_STATE_INFORMING ? DHCP6_STATE_INFORMED
							       : DHCP6_STATE_BOUND;
	client->tries = 0;
	return true;
}
