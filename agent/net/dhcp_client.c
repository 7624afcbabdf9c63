/* SPDX-License-Identifier: MIT */
#include "net/dhcp_client.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/str.h"

/* The wait doubles, with jitter of up to a second (RFC 2131 4.1). The RFC begins with 4 s
 * and ends at 64 s. Here it is 2 s, because the first frames over a fresh carrier are often
 * lost, and 16 s, because spanning tree opens a port after 30 to 50 s and it would be unused
 * for another half minute (node.md#slow-links). iPXE has 1 and 10 s. */
#define RETRY_FIRST_MS 2000U
#define RETRY_LAST_MS 16000U
#define RETRY_JITTER_MAX_MS 1000U
/* REQUESTs to one server before it counts as gone. */
#define REQUEST_TRIES 4
/* NAKs in a row after which a server is passed over, and DISCOVERs that others then have to
 * answer: dnsmasq takes three seconds (node.md#ipv6). */
#define REFUSALS_MAX 3
#define PASS_TRIES 2
/* The floor of the waits before T2 and the end. RFC 2131 4.4.5 has 60 s, which leaves a
 * lease of two minutes a single try. */
#define RENEW_WAIT_MIN_MS 5000U
/* After so many DISCOVERs every second one asks for a broadcast answer: some relays and
 * switches lose unicast to an address that does not answer ARP yet. */
#define BROADCAST_AFTER 2
/* Some provisioning networks answer only PXE clients, so every fourth DISCOVER poses as one. */
#define PXE_EVERY 4
/* So long an IPv6 address may take where a server says that none of IPv4 is needed. */
#define IPV6_ONLY_MS 5000U

uint32_t dhcp_random(uint32_t *random)
{
	uint32_t x = *random;

	/* Marsaglia's xorshift32; never 0 when it starts otherwise. */
	x ^= x << 13;
	x ^= x >> 17;
	x ^= x << 5;
	*random = x;
	return x;
}

void dhcp_client_init(struct dhcp_client *client, const uint8_t mac[6], uint32_t seed)
{
	*client = (struct dhcp_client){.next_ms = UINT64_MAX};
	memcpy(client->mac, mac, sizeof(client->mac));
	for (size_t i = 0; i < sizeof(client->mac); i++)
		seed = seed * 31U + mac[i];
	client->random = seed ? seed : 1;
}

static void select_again(struct dhcp_client *client, uint64_t at_ms)
{
	client->state = DHCP_STATE_SELECTING;
	client->xid = dhcp_random(&client->random);
	client->tries = 0;
	client->next_ms = at_ms;
	client->lease = (struct dhcp_lease){0};
}

void dhcp_client_start(struct dhcp_client *client, uint64_t now_ms)
{
	client->started_ms = now_ms;
	client->discovers = 0;
	client->refusals = 0;
	client->refusal[0] = '\0';
	client->ipv6_only = client->has_pxe_offer = false;
	select_again(client, now_ms);
}

void dhcp_client_pass_over(struct dhcp_client *client)
{
	if (client->passed_count < ARRAY_LEN(client->passed))
		memcpy(client->passed[client->passed_count++], client->lease.server_id,
			4);
}

void dhcp_client_stop(struct dhcp_client *client)
{
	client->state = DHCP_STATE_STOPPED;
	client->next_ms = UINT64_MAX;
	client->lease = (struct dhcp_lease){0};
}

static bool is_bound(const struct dhcp_client *client)
{
	return client->state >= DHCP_STATE_BOUND;
}

static void ask_again(struct dhcp_client *client, enum dhcp_state state, uint64_t now_ms)
{
	client->state = state;
	client->xid = dhcp_random(&client->random);
	client->tries = 0;
	client->started_ms = now_ms;
	client->next_ms = now_ms;
}

void dhcp_client_confirm(struct dhcp_client *client, uint64_t now_ms)
{
	/* REBINDING: on another network it is another server that says no. */
	if (is_bound(client))
		ask_again(client, DHCP_STATE_REBINDING, now_ms);
}

/* Moment at which seconds of the lease have passed; never for UINT32_MAX. */
static uint64_t lease_time(const struct dhcp_client *client, uint32_t seconds)
{
	if (seconds == UINT32_MAX)
		return UINT64_MAX;
	return client->bound_ms + (uint64_t)seconds * 1000U;
}

uint64_t dhcp_backoff_ms(unsigned int tries, uint32_t *random)
{
	unsigned int doublings = tries < 8 ? tries : 8;
	uint64_t wait = (uint64_t)RETRY_FIRST_MS << doublings;
	uint64_t jitter;

	if (wait > RETRY_LAST_MS)
		wait = RETRY_LAST_MS;
	jitter = wait / 4 < RETRY_JITTER_MAX_MS ? wait / 4 : RETRY_JITTER_MAX_MS;
	return wait - jitter + dhcp_random(random) % (2 * jitter + 1);
}

/* RFC 2131 4.4.5: half of what is left until the next state. */
static uint64_t renew_wait_ms(const struct dhcp_client *client, uint64_t now_ms)
{
	uint32_t until_s = client->state == DHCP_STATE_RENEWING ? client->lease.rebind_s
								: client->lease.lease_s;
	uint64_t until = lease_time(client, until_s);
	uint64_t left = until > now_ms ? until - now_ms : 0;

	if (until == UINT64_MAX)
		return RETRY_LAST_MS; /* confirming a lease that never ends */
	if (left / 2 >= RENEW_WAIT_MIN_MS)
		return left / 2;
	return left < RENEW_WAIT_MIN_MS ? left : RENEW_WAIT_MIN_MS;
}

static size_t build_frame(
	struct dhcp_client *client, uint64_t now_ms, uint8_t frame[PACKET_FRAME_MAX])
{
	struct packet_udp udp = {
		.dest_mac = {255, 255, 255, 255, 255, 255},
		.dest_ip = {255, 255, 255, 255},
		.source_port = DHCP_CLIENT_PORT,
		.dest_port = DHCP_SERVER_PORT,
	};
	uint64_t secs = (now_ms - client->started_ms) / 1000U;
	struct dhcp_request request = {
		.type = DHCP_REQUEST,
		.xid = client->xid,
		.secs = secs > UINT16_MAX ? UINT16_MAX : (uint16_t)secs,
	};
	uint8_t payload[DHCP_REQUEST_MAX];

	memcpy(request.mac, client->mac, sizeof(request.mac));
	memcpy(udp.source_mac, client->mac, sizeof(udp.source_mac));
	if (client->state == DHCP_STATE_SELECTING) {
		request.type = DHCP_DISCOVER;
		request.ipv6_will_do = !client->ipv6_only;
		request.broadcast =
			client->has_pxe_offer ||
			(client->tries >= BROADCAST_AFTER && client->tries % 2 == 0);
		client->as_pxe = !client->avoided[0] &&
				 (!client->passed_count || client->has_pxe_offer) &&
				 client->tries % PXE_EVERY == BROADCAST_AFTER;
	} else if (client->state == DHCP_STATE_REQUESTING) {
		memcpy(request.requested, client->lease.config.address.bytes, 4);
		memcpy(request.server_id, client->lease.server_id, 4);
		request.broadcast = client->tries % 2 == 1;
	} else if (client->is_aside) { /* as after a reboot, RFC 2131 4.3.2 */
		memcpy(request.requested, client->lease.config.address.bytes, 4);
		request.broadcast = true;
	} else {
		memcpy(request.current, client->lease.config.address.bytes, 4);
		memcpy(udp.source_ip, client->lease.config.address.bytes, 4);
		if (client->state == DHCP_STATE_RENEWING && client->tries == 0) {
			memcpy(udp.dest_ip, client->lease.server_id, 4);
			memcpy(udp.dest_mac, client->server_mac, sizeof(udp.dest_mac));
		}
	}
	request.as_pxe = client->as_pxe;
	return packet_build(&udp, payload, dhcp_build(&request, payload), frame);
}

static size_t send_one(
	struct dhcp_client *client, uint64_t now_ms, uint8_t frame[PACKET_FRAME_MAX])
{
	size_t len = build_frame(client, now_ms, frame);

	if (client->state == DHCP_STATE_SELECTING)
		client->discovers++;
	client->asked_ms = now_ms;
	client->next_ms = now_ms + (is_bound(client) ? renew_wait_ms(client, now_ms)
						     : dhcp_backoff_ms(client->tries,
							       &client->random));
	client->tries++;
	return len;
}

/* Moves a bound client along its lease. False when the lease has ended. */
static bool advance_lease(struct dhcp_client *client, uint64_t now_ms)
{
	if (now_ms >= lease_time(client, client->lease.lease_s))
		return false;
	if (client->state == DHCP_STATE_BOUND)
		ask_again(client, DHCP_STATE_RENEWING, now_ms);
	if (client->state == DHCP_STATE_RENEWING &&
		now_ms >= lease_time(client, client->lease.rebind_s))
		client->state = DHCP_STATE_REBINDING;
	return true;
}

enum dhcp_event dhcp_client_tick(struct dhcp_client *client, uint64_t now_ms,
	uint8_t frame[PACKET_FRAME_MAX], size_t *ret_len)
{
	enum dhcp_event event = DHCP_EVENT_NONE;

	*ret_len = 0;
	if (client->state == DHCP_STATE_STOPPED || now_ms < client->next_ms)
		return event;
	if (client->state == DHCP_STATE_REQUESTING && client->tries >= REQUEST_TRIES) {
		dhcp_client_pass_over(client);
		select_again(client, now_ms);
	}
	if (is_bound(client) && !advance_lease(client, now_ms)) {
		dhcp_client_start(client, now_ms);
		event = DHCP_EVENT_LOST;
	}
	*ret_len = send_one(client, now_ms, frame);
	return event;
}

static enum dhcp_event take_offer(
	struct dhcp_client *client, uint64_t now_ms, const struct dhcp_reply *reply)
{
	if (client->state != DHCP_STATE_SELECTING || client->tries == 0 ||
		(client->avoided[0] &&
			!memcmp(client->avoided, reply->lease.server_id, 4)))
		return DHCP_EVENT_NONE;
	if (client->tries > PASS_TRIES)
		client->passed_count = 0;
	for (size_t i = 0; i < client->passed_count; i++)
		if (!memcmp(client->passed[i], reply->lease.server_id, 4))
			return DHCP_EVENT_NONE;
	if (reply->lease.ipv6_only && !client->ipv6_only) {
		client->ipv6_only = true;
		client->next_ms = now_ms + IPV6_ONLY_MS;
		return DHCP_EVENT_NONE;
	}
	if (!reply->lease.config.address.family)
		return DHCP_EVENT_NONE;
	/* The switch port may just have opened. A lease for PXE clients can come from another pool than the OS's,
 * so an ordinary DISCOVER gets one more chance. */
	if (client->as_pxe && !client->has_pxe_offer) {
		client->has_pxe_offer = true;
		client->xid = dhcp_random(&client->random);
		client->tries = BROADCAST_AFTER - 1;
		client->next_ms = now_ms;
		return DHCP_EVENT_NONE;
	}
	client->state = DHCP_STATE_REQUESTING;
	client->lease = reply->lease;
	client->tries = 0;
	client->next_ms = now_ms;
	return DHCP_EVENT_OFFERED;
}

static enum dhcp_event take_ack(struct dhcp_client *client,
	const struct dhcp_reply *reply, const uint8_t server_mac[6])
{
	bool renewed = is_bound(client);

	if (client->state == DHCP_STATE_REQUESTING) {
		/* Another server's acknowledgement is for another request. */
		if (memcmp(client->lease.server_id, reply->lease.server_id, 4))
			return DHCP_EVENT_NONE;
	} else if (client->state != DHCP_STATE_RENEWING &&
		   client->state != DHCP_STATE_REBINDING) {
		return DHCP_EVENT_NONE;
	}
	if (client->tries == 0 ||
		(renewed && !address_equal(&client->lease.config.address,
				    &reply->lease.config.address)))
		return DHCP_EVENT_NONE;
	client->lease = reply->lease;
	memcpy(client->server_mac, server_mac, sizeof(client->server_mac));
	client->state = DHCP_STATE_BOUND;
	client->bound_ms = client->asked_ms;
	client->refusals = 0;
	client->next_ms = lease_time(client, client->lease.renew_s);
	return renewed ? DHCP_EVENT_RENEWED : DHCP_EVENT_BOUND;
}

static enum dhcp_event take_nak(
	struct dhcp_client *client, uint64_t now_ms, const struct dhcp_reply *reply)
{
	bool bound = is_bound(client);
	uint64_t wait;

	if (client->tries == 0 || client->state == DHCP_STATE_SELECTING ||
		client->state == DHCP_STATE_BOUND)
		return DHCP_EVENT_NONE;
	/* Only our server may refuse, until at T2 any may (RFC 2131 4.4.5): one stray
	 * server cannot take the address away. */
	if (client->state != DHCP_STATE_REBINDING &&
		memcmp(client->lease.server_id, reply->lease.server_id, 4))
		return DHCP_EVENT_NONE;
	memcpy(client->refusal, reply->message, sizeof(client->refusal));
	if (++client->refusals >= REFUSALS_MAX)
		dhcp_client_pass_over(client);
	/* A server that always refuses must not be asked in a tight loop. */
	wait = (uint64_t)1000U << (client->refusals < 5 ? client->refusals - 1 : 4);
	select_again(client, now_ms + wait);
	return bound ? DHCP_EVENT_LOST : DHCP_EVENT_REFUSED;
}

enum dhcp_event dhcp_client_receive(
	struct dhcp_client *client, uint64_t now_ms, const struct packet_frame *frame)
{
	struct dhcp_reply reply;
	struct packet_udp udp;
	struct err err = ERR_INIT;
	uint32_t xid = htonl(client->xid);
	const uint8_t *payload;
	size_t len;

	if (client->state == DHCP_STATE_STOPPED ||
		!packet_parse(frame, &udp, &payload, &len) ||
		udp.dest_port != DHCP_CLIENT_PORT)
		return DHCP_EVENT_NONE;
	if (dhcp_parse(payload, len, &reply, &err) < 0) {
		/* Else the console would ask whether there is a server. */
		if (!client->refusals && !client->as_pxe && len >= 8 &&
			!memcmp(payload + 4, &xid, sizeof(xid)))
			(void)str_copy(
				client->refusal, sizeof(client->refusal), err.text);
		return DHCP_EVENT_NONE;
	}
	if (reply.xid != client->xid || memcmp(reply.mac, client->mac, sizeof(reply.mac)))
		return DHCP_EVENT_NONE;
	if (reply.type == DHCP_OFFER)
		return take_offer(client, now_ms, &reply);
	if (reply.type == DHCP_ACK)
		return take_ack(client, &reply, udp.source_mac);
	return take_nak(client, now_ms, &reply);
}
