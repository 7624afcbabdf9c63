/* SPDX-License-Identifier: MIT */
/* All clients have the link's own MAC: a switch that snoops DHCP drops any other, and a server that pings an address
 * before it offers it does so once. */
#include "site/ask/ask.h"

#include <errno.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <sys/socket.h>

#include "base/fs.h"
#include "net/packet.h"

/* One client asks in a turn: switches shut a port down that sends more than ten or so DHCP packets in a second. */
#define TURN_MS 400U
/* dnsmasq pings for up to four seconds, and ISC's server drops questions while it pings: each client asks twice. */
#define TURNS (2U * PXE_CLIENTS)
#define TURNS_PATIENT 22U
/* From an offer to a menu, and from that to a file. */
#define STEPS_MAX 2U
#define PACKETS_AT_ONCE 256
#define ALL_PROTOCOLS 3 /* ETH_P_ALL */

/* RFC 1350 5 */
enum { TFTP_READ = 1, TFTP_DATA = 3, TFTP_ERROR = 5, TFTP_PORT = 69 };
#define TFTP_TRIES 4
#define FILE_MS 5000U

static void send_to(
	int fd, const uint8_t address[4], uint16_t port, const void *bytes, size_t len)
{
	struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port)};

	memcpy(&to.sin_addr, address, 4);
	/* A failure is a lost packet. */
	IGNORE_RESULT(sendto(fd, bytes, len, 0, (struct sockaddr *)&to, sizeof(to)) < 0);
}

static int open_datagrams(void)
{
	return socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

int ask_open(struct ask *ask, const struct env *env, const struct site_link *link,
	struct err *err)
{
	const struct sockaddr_ll all = {.sll_family = AF_PACKET,
		.sll_protocol = htons(ALL_PROTOCOLS),
		.sll_ifindex = (int)if_nametoindex(link->name)};
	struct ifreq flags = {.ifr_flags = 0}, hardware;
	const int one = 1;

	*ask = (struct ask){.is_open = true,
		.env = env,
		.link = *link,
		.frames = -1,
		.datagrams = open_datagrams()};
	(void)str_copy(flags.ifr_name, sizeof(flags.ifr_name), link->name);
	hardware = flags;
	if (ask->datagrams < 0 || ioctl(ask->datagrams, SIOCGIFFLAGS, &flags) < 0 ||
		ioctl(ask->datagrams, SIOCGIFHWADDR, &hardware) < 0 ||
		getrandom(&ask->xid, sizeof(ask->xid), 0) < 0)
		return err_errno(err, errno, "look at the link %s", link->name);
	if (hardware.ifr_hwaddr.sa_family != ARPHRD_ETHER)
		return err_set(err, E_UNSUPPORTED, "%s is no Ethernet link", link->name);
	memcpy(ask->mac, hardware.ifr_hwaddr.sa_data, sizeof(ask->mac));
	ask->has_carrier = flags.ifr_flags & IFF_RUNNING;
	ask->xid &= ~0xffU;
	ask->frames = packet_open(all.sll_ifindex, DHCP_CLIENT_PORT, err);
	if (ask->frames < 0)
		return ask->frames;
	/* Only a socket for all protocols sees what a server of this host sends. */
	if (bind(ask->frames, (const struct sockaddr *)&all, sizeof(all)) < 0 ||
		setsockopt(ask->datagrams, SOL_SOCKET, SO_BROADCAST, &one, sizeof(one)) <
			0 ||
		setsockopt(ask->datagrams, SOL_SOCKET, SO_BINDTODEVICE, link->name,
			(socklen_t)strlen(link->name)) < 0)
		return err_errno(err, errno, "bind a socket to %s", link->name);
	return 0;
}

/* The last byte of a question's number is the client, and which of its offers the question follows, from 1 on. */
static struct dhcp_request make_request(
	const struct ask *ask, enum pxe_client client, size_t follows)
{
	struct dhcp_request request = {.type = follows ? DHCP_REQUEST : DHCP_DISCOVER,
		.xid = ask->xid | (uint32_t)client << 4 | (uint32_t)follows,
		.secs = 4, /* servers may wait for that before they answer */
		.broadcast = !follows};

	memcpy(request.mac, ask->mac, sizeof(request.mac));
	if (follows)
		memcpy(request.current, ask->link.address.bytes, 4);
	return request;
}

/* A frame from 0.0.0.0 passes every filter that a machine's does, but reaches no socket of this host. A datagram does. */
static void discover(const struct ask *ask, enum pxe_client client)
{
	const struct dhcp_request request = make_request(ask, client, 0);
	struct packet_udp udp = {.dest_mac = {255, 255, 255, 255, 255, 255},
		.dest_ip = {255, 255, 255, 255},
		.source_port = DHCP_CLIENT_PORT,
		.dest_port = DHCP_SERVER_PORT};
	uint8_t bytes[DHCP_REQUEST_MAX], frame[PACKET_FRAME_MAX];
	const size_t len = pxe_build(&request, client, 0, bytes);

	memcpy(udp.source_mac, ask->mac, sizeof(udp.source_mac));
	IGNORE_RESULT(
		send(ask->frames, frame, packet_build(&udp, bytes, len, frame), 0) < 0);
	send_to(ask->datagrams, udp.dest_ip, DHCP_SERVER_PORT, bytes, len);
}

static bool is_pending(const struct ask_offer *offer, enum pxe_client client)
{
	return offer->steps < STEPS_MAX && pxe_leads_on(&offer->last, client);
}

static void follow(const struct ask *ask, enum pxe_client client, size_t index)
{
	const struct ask_offer *offer = &ask->offers[client][index];
	const struct dhcp_request request = make_request(ask, client, index + 1);
	uint8_t bytes[DHCP_REQUEST_MAX];

	if (is_pending(offer, client))
		send_to(ask->datagrams, offer->last.next.bytes, PXE_PORT, bytes,
			pxe_build(&request, client, offer->last.item, bytes));
}

/* One host may have two servers: one that gives addresses, and a proxy. */
static void take_offer(
	struct ask *ask, enum pxe_client client, const struct pxe_answer *answer)
{
	struct ask_offer *offers = ask->offers[client];
	size_t i = 0;

	while (i < ask->counts[client] &&
		!(address_equal(&offers[i].server, &answer->server) &&
			offers[i].offered.family == answer->offered.family))
		i++;
	if (i < ask->counts[client] || i == ASK_OFFERS_MAX)
		return;
	offers[ask->counts[client]++] =
		(struct ask_offer){answer->server, answer->offered, *answer, 0};
	follow(ask, client, i);
}

static void take(struct ask *ask, const uint8_t *bytes, size_t len)
{
	struct pxe_answer answer;
	struct ask_offer *offer;
	enum pxe_client client;
	size_t follows;

	if (!pxe_parse(bytes, len, &answer) || (answer.xid & ~0xffU) != ask->xid)
		return;
	client = answer.xid >> 4 & 0xfU;
	follows = answer.xid & 0xfU;
	if (client >= PXE_CLIENTS || follows > ask->counts[client])
		return;
	if (!follows) {
		take_offer(ask, client, &answer);
		return;
	}
	offer = &ask->offers[client][follows - 1];
	if (!is_pending(offer, client))
		return;
	offer->last = answer;
	offer->steps++;
	follow(ask, client, follows - 1);
}

static void receive(struct ask *ask)
{
	struct packet_frame frame;
	struct packet_udp udp;
	const uint8_t *payload;
	size_t len;
	ssize_t got;

	for (int i = 0; i < PACKETS_AT_ONCE && packet_receive(ask->frames, &frame); i++)
		if (packet_parse(&frame, &udp, &payload, &len))
			take(ask, payload, len);
	for (int i = 0; i < PACKETS_AT_ONCE && (got = recv(ask->datagrams, frame.bytes,
							DHCP_MESSAGE_MAX, 0)) >= 0;
		i++)
		take(ask, frame.bytes, (size_t)got);
}

bool ask_has_address(const struct ask *ask, enum pxe_client client)
{
	for (size_t i = 0; i < ask->counts[client]; i++)
		if (ask->offers[client][i].offered.family)
			return true;
	return false;
}

static bool lacks_answer(const struct ask *ask)
{
	bool lacks = false;

	for (enum pxe_client client = 0; client < PXE_CLIENTS; client++) {
		lacks |= !ask_has_address(ask, client);
		for (size_t i = 0; i < ask->counts[client]; i++)
			lacks |= is_pending(&ask->offers[client][i], client);
	}
	return lacks;
}

bool ask_turn(struct ask *ask, bool is_patient)
{
	const enum pxe_client client = ask->turns % PXE_CLIENTS;

	receive(ask);
	if (ask->env->now_ms() < ask->turn_ms)
		return false;
	if (ask->turns >= (is_patient && lacks_answer(ask) ? TURNS_PATIENT : TURNS))
		return true;
	ask->turns++;
	ask->turn_ms = ask->env->now_ms() + TURN_MS;
	discover(ask, client);
	for (size_t i = 0; i < ask->counts[client]; i++)
		follow(ask, client, i);
	return false;
}

void ask_wait(const struct ask *ask)
{
	struct pollfd fds[] = {{ask->frames, POLLIN, 0}, {ask->datagrams, POLLIN, 0}};
	const uint64_t now_ms = ask->env->now_ms();

	if (now_ms < ask->turn_ms)
		(void)poll(fds, ARRAY_LEN(fds), (int)(ask->turn_ms - now_ms));
}

void ask_done(struct ask *ask)
{
	if (ask->is_open) {
		fd_close(&ask->frames);
		fd_close(&ask->datagrams);
	}
	ask->is_open = false;
}

/* IP_RECVERR has a closed port end the wait. The transfer is ended as firmware does that wants the size alone. */
static int try_tftp(const struct address *server, const char *file, struct err *err)
{
	static const char enough[] = "\0\5\0\10enough";
	int fd CLEANUP(fd_close) = open_datagrams();
	char request[300], got[128] = "";
	const int one = 1, len = snprintf(request, sizeof(request), "%c%c%s%coctet", 0,
				   TFTP_READ, file, 0);
	struct sockaddr_in from = {.sin_port = 0};

	if (fd < 0 || setsockopt(fd, IPPROTO_IP, IP_RECVERR, &one, sizeof(one)) < 0)
		return err_errno(err, errno, "open a socket");
	for (int i = 0; i < TFTP_TRIES; i++) {
		send_to(fd, server->bytes, TFTP_PORT, request, (size_t)len + 1);
		if (poll(&(struct pollfd){fd, POLLIN, 0}, 1, 1000) > 0)
			break;
	}
	if (recvfrom(fd, got, sizeof(got) - 1, 0, (struct sockaddr *)&from,
		    &(socklen_t){sizeof(from)}) < 4 ||
		(got[1] != TFTP_DATA && got[1] != TFTP_ERROR))
		return err_set(err, E_NET, "no TFTP server answers");
	if (got[1] == TFTP_ERROR)
		return err_set(err, E_NOT_FOUND, "the server says: %s", got + 4);
	send_to(fd, (const uint8_t *)&from.sin_addr, ntohs(from.sin_port), enough,
		sizeof(enough));
	return 0;
}

static int note_block(void *context, const void *bytes, size_t len, struct err *err)
{
	(void)bytes, (void)len;
	*(bool *)context = true;
	return err_set(err, E_TOO_BIG, "one block is enough");
}

int ask_try_file(const struct site *site, const struct address *server, const char *file,
	struct err *err)
{
	bool has_block = false;
	const struct fetch_request request = {.url = file,
		.limit = SIZE_MAX,
		.allow_http = true,
		.bound = true, /* whom firmware trusts is not known here */
		.max_ms = FILE_MS,
		.write = note_block,
		.context = &has_block};
	int rc;

	if (server)
		return try_tftp(server, file, err);
	rc = fetch_status(site->fetch, &request, NULL, err);
	return has_block ? 0 : rc;
}
