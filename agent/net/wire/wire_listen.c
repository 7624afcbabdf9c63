/* SPDX-License-Identifier: MIT */
/*
 * A child hears what wire.h has on all links, and speaks LACP where a switch port is closed without
 * it. This must go on every second while the agent's steps block for minutes, until the installed OS
 * takes the ports over: the child ends with the agent. It reads what strangers wrote, so it is
 * executed anew, without the agent's secrets, and has a socket and the memory of the results alone.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/confine.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/proc.h"
#include "net/net_state.h"
#include "net/packet.h"

/* From the carrier on: a port that needs no LACP has passed a frame by then; a switch
 * that waits to be spoken to (passive mode) is silent for so long; and the first of
 * several links has a port-channel for itself by then. */
#define LACP_AFTER_MS 500U
#define SILENCE_MS 1000U
#define OTHERS_AFTER_MS 2000U

/* A third of the shortest timeout of a partner; and where there is something new to say.
 * Two sides that answer each other at once flood the switch
 * (<https://github.com/ipxe/ipxe/issues/157>). */
#define LACP_EVERY_MS 1000U
#define LACP_NEWS_MS 250U

/* After a port has opened DISCOVERs are sent so often, for so long. When spanning tree opens it
 * is only computed: a Linux bridge was 3 s late after 50 s. */
#define OPEN_EVERY_MS 500U
#define OPENING_MS 3000U
#define OPENING_COMPUTED_MS 10000U

/* LLDP and slow LACP come every 30 s, CDP every 60 s. Then a port is known, or never will be. */
#define KNOWN_MS 65000U
/* A switch tells a new neighbour at once (fast start, ANSI/TIA-1057 11.2.1): we introduce ourselves
 * so often until it has told its port and VLANs. */
#define GREET_EVERY_MS 2000U

/* So many frames in one go are noise: the kernel drops the rest during the pause. */
#define BURST 256U
#define BURST_PAUSE_MS 100

/* A child that ends too early is not started again before. */
#define LISTEN_AGAIN_MS 10000U

#define WIRES_SIZE (NETLINK_LINKS_MAX * sizeof(struct wire))

/* The child's descriptors. */
enum { FD_SOCKET, FD_WIRES, FD_COUNT };

static const unsigned int allowed_calls[] = {
	__NR_recvmsg,
	__NR_sendto,
#ifdef __NR_poll
	__NR_poll,
#endif
	__NR_ppoll,
	__NR_clock_gettime,
	__NR_rt_sigreturn,
	__NR_restart_syscall,
	__NR_exit_group,
};

/* Whether there is a link to be listened to. */
static bool is_wanted(const struct wire *wires, uint64_t now_ms)
{
	for (const struct wire *wire = wires; wire < wires + NETLINK_LINKS_MAX; wire++)
		if (wire->index && (!wire->settled || wire->lacp.joined ||
					   now_ms - wire->since_ms < KNOWN_MS))
			return true;
	return false;
}

/* Whether another link has the port-channel: the switch would spread over both what belongs to
 * one. Of two that have joined the first one keeps it. */
static bool is_taken(const struct wire *wires, const struct wire *wire)
{
	const struct lacp *mine = &wire->lacp;

	for (const struct wire *other = wires; other < wires + NETLINK_LINKS_MAX; other++)
		if (other != wire && other->lacp.heard && mine->heard &&
			!memcmp(other->lacp.partner, mine->partner, LACP_CHANNEL_LEN) &&
			(mine->joined ? other->lacp.joined && other < wire
				      : other->lacp.joined || wire_is_open(other)))
			return true;
	return false;
}

/* Whether the port needs LACP from us by now. */
static bool must_speak(const struct wire *wire, uint64_t now_ms)
{
	if (wire->lacp.joined || wire->lacp.taken)
		return !wire->lacp.taken;
	if (now_ms < wire->speak_ms)
		return false;
	/* What iPXE or an earlier worker has opened passes frames until the switch's timeout. */
	if (wire->lacp.expected)
		return true;
	return !wire_is_open(wire) && !wire->settled &&
	       now_ms - wire->speak_ms >= (wire->lacp.heard ? LACP_AFTER_MS : SILENCE_MS);
}

/* Sends a LACPDU if one is due: every second, and when there is something new to say. */
static void speak(const struct wire *wires, struct wire *wire, uint64_t now_ms)
{
	struct lacp *lacp = &wire->lacp;
	uint8_t frame[LACP_FRAME_LEN];
	bool speaks;

	lacp->taken = is_taken(wires, wire);
	speaks = must_speak(wire, now_ms);
	lacp->joined = speaks && lacp->heard;
	if (!speaks ||
		now_ms - lacp->sent_ms < (lacp->news ? LACP_NEWS_MS : LACP_EVERY_MS))
		return;
	lacp->news = false;
	lacp->sent_ms = now_ms;
	lacp_build(lacp, wire->mac, frame);
	packet_send_wire(FD_SOCKET, wire->index, frame, sizeof(frame));
}

/* Sends an LLDPDU: the link's MAC address as chassis and port, for 120 s, and that we know LLDP-MED,
 * without which lldpd answers nobody early. */
static void greet(struct wire *wire, uint64_t now_ms)
{
	uint8_t frame[60] = {0x01, 0x80, 0xc2, 0, 0, 0x0e, [12] = 0x88, 0xcc, 2, 7,
		4, [23] = 4, 7, 3, [32] = 6, 2, 0, 120, 0xfe, 7, 0, 0x12, 0xbb, 1, 0, 1,
		1};

	if (wire->port[0] || now_ms - wire->greeted_ms < GREET_EVERY_MS)
		return;
	wire->greeted_ms = now_ms;
	memcpy(frame + 6, wire->mac, sizeof(wire->mac));
	memcpy(frame + 17, wire->mac, sizeof(wire->mac));
	memcpy(frame + 26, wire->mac, sizeof(wire->mac));
	packet_send_wire(FD_SOCKET, wire->index, frame, sizeof(frame));
}

static void hear(struct wire *wires)
{
	struct packet_frame frame;
	size_t count = 0;

	for (; count < BURST && packet_receive_wire(FD_SOCKET, &frame); count++)
		for (size_t i = 0; i < NETLINK_LINKS_MAX; i++)
			if (wires[i].index == frame.link)
				wire_take(&wires[i], frame.vlan, frame.bytes, frame.len);
	if (count == BURST)
		IGNORE_RESULT(poll(NULL, 0, BURST_PAUSE_MS));
}

void wire_child_main(void)
{
	struct wire *wires =
		mmap(NULL, WIRES_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, FD_WIRES, 0);
	struct pollfd ready = {.fd = FD_SOCKET, .events = POLLIN};

	if (wires == MAP_FAILED || confine_capabilities() < 0 ||
		confine_calls(allowed_calls, ARRAY_LEN(allowed_calls)) < 0)
		_exit(PROC_FAILED);
	while (is_wanted(wires, wait_now_ms())) {
		for (size_t i = 0; i < NETLINK_LINKS_MAX; i++)
			if (wires[i].index) {
				greet(&wires[i], wait_now_ms());
				speak(wires, &wires[i], wait_now_ms());
			}
		IGNORE_RESULT(poll(&ready, 1, LACP_NEWS_MS) < 0);
		hear(wires);
	}
	_exit(0);
}

static int start_child(void *context)
{
	const struct net *net = context;

	confine_exec(net->env->sys, WIRE_PROGRAM, net->listener_fds, FD_COUNT);
	return PROC_FAILED;
}

int wires_new(struct net *net, struct err *err)
{
	int fd = memfd_create("wires", MFD_CLOEXEC);
	void *shared = MAP_FAILED;

	net->listener_fds[FD_SOCKET] = -1;
	net->listener_fds[FD_WIRES] = fd;
	if (fd >= 0 && ftruncate(fd, WIRES_SIZE) == 0)
		shared =
			mmap(NULL, WIRES_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (shared == MAP_FAILED)
		return err_errno(err, errno, "make memory for what links hear");
	net->wires = shared;
	return 0;
}

/* Starts the child where it is wanted and does not run. */
static void keep_listening(struct net *net, uint64_t now_ms)
{
	int *fd = &net->listener_fds[FD_SOCKET];

	if (net->listener > 0 && waitpid(net->listener, NULL, WNOHANG) == 0)
		return;
	net->listener = 0;
	fd_close(fd);
	if (now_ms < net->listener_ms || !is_wanted(net->wires, now_ms))
		return;
	net->listener_ms = now_ms + LISTEN_AGAIN_MS;
	*fd = packet_open_wire(NULL);
	for (size_t i = 0; i < net->count; i++)
		packet_hear_all(*fd, net->wires[i].index);
	if (*fd >= 0)
		net->listener = proc_fork(net->env->sys, start_child, net);
}

/* Begins anew where a carrier came, and where the network was lost. */
static void begin(struct net *net, size_t i, bool first, uint64_t now_ms)
{
	struct net_link *link = &net->links[i];

	link->heard_ms = now_ms;
	link->opened_ms = 0;
	link->told = false;
	net->wires[i] = (struct wire){.index = link->link.index,
		.since_ms = link->carrier_since_ms,
		/* The kernel speaks for the ports of a bond. */
		.speak_ms = link->link.made ? UINT64_MAX
					    : link->carrier_since_ms +
						      (first ? 0 : OTHERS_AFTER_MS)};
	memcpy(net->wires[i].mac, link->link.mac, sizeof(link->link.mac));
	packet_hear_all(net->listener_fds[FD_SOCKET], link->link.index);
}

/* Leaves what was heard for `promenade facts` in the installed OS, and says it if anybody is to
 * know. */
static void publish(struct net *net, size_t i, const struct waits *waits)
{
	char text[WIRE_TEXT_MAX], line[WIRE_TEXT_MAX + 20], mac[MAC_TEXT_MAX];

	(void)wire_describe(&net->wires[i], UINT64_MAX, text);
	if (!text[0])
		return;
	mac_format(net->links[i].link.mac, mac);
	IGNORE_RESULT(env_write_run(
		net->env, PATH(FACT_WIRE_PATH "%s", mac), BUF_OF(text), 0644, NULL));
	if (!waits)
		return;
	(void)snprintf(line, sizeof(line), "%s: %s", net->links[i].link.name, text);
	log_event(LOG_LEVEL_INFO, "network", "heard", "%s", line);
	if (waits->tell)
		waits->tell(waits->context, "network", "heard", line);
}

/* The DISCOVERs that a closed port has swallowed are sent again as soon as it opens; several,
 * because a switch says so before it does. */
static void follow_port(struct net_link *link, const struct wire *wire, uint64_t now_ms)
{
	struct dhcp_client *client = &link->client;
	bool computed = wire->blocked_until_ms && !wire_is_open(wire);

	if (!link->opened_ms &&
		(wire_is_open(wire) || wire->lacp.open ||
			(wire->blocked_until_ms && now_ms >= wire->blocked_until_ms)))
		link->opened_ms = now_ms;
	if (link->opened_ms > wire->since_ms + OPEN_EVERY_MS &&
		now_ms - link->opened_ms <
			(computed ? OPENING_COMPUTED_MS : OPENING_MS) &&
		client->state == DHCP_STATE_SELECTING && !client->ipv6_only &&
		client->next_ms > now_ms + OPEN_EVERY_MS)
		client->next_ms = now_ms + OPEN_EVERY_MS;
}

/* Whether this port need not open any more. That of the network in use must, with each carrier
 * anew: frames or a lease prove that it has, an address or a role does not. */
static bool is_settled(const struct net *net, const struct net_link *link)
{
	const struct dhcp_client *client;

	if (!net->chosen || net->doubted)
		return false;
	if (link != net->chosen && link->link.index != net->chosen->link.parent)
		return true;
	client = net_link_client(net, net->chosen);
	return wire_is_open(wires_of(net, link)) ||
	       (client->state >= DHCP_STATE_BOUND &&
		       client->bound_ms >= link->carrier_since_ms);
}

void wires_follow(struct net *net, uint64_t now_ms)
{
	bool first = !*net->boot_name;

	for (size_t i = 0; i < net->count; i++) {
		struct net_link *link = &net->links[i];
		struct wire *wire = &net->wires[i];

		/* What is heard in a VLAN says nothing of the port. */
		if (!link->present || !link->carrier_since_ms || link->link.vlan_id) {
			*wire = (struct wire){.index = 0};
			continue;
		}
		if (link->heard_ms < link->carrier_since_ms ||
			(net->listener <= 0 && link->heard_ms < net->started_ms))
			begin(net, i, first || link->boot, now_ms);
		first = false;
		wire->settled = is_settled(net, link);
		follow_port(link, wire, now_ms);
		net_consider_bond(net, link, now_ms);
		if (!link->told &&
			(wire->port[0] || now_ms - link->carrier_since_ms > KNOWN_MS)) {
			publish(net, i, &net->env->waits);
			link->told = true;
		}
	}
	keep_listening(net, now_ms);
}

void wires_free(struct net *net)
{
	if (!net->wires)
		return;
	for (size_t i = 0; i < net->count; i++)
		publish(net, i, NULL);
	if (net->listener > 0) {
		(void)kill(net->listener, SIGKILL);
		(void)proc_wait(net->listener);
	}
	fd_close(&net->listener_fds[FD_SOCKET]);
	fd_close(&net->listener_fds[FD_WIRES]);
	(void)munmap(net->wires, WIRES_SIZE);
}
