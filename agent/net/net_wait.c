/* SPDX-License-Identifier: MIT */
/* What a machine without a network awaits, for base/wait.h (node.md#slow-links). */
#include "net/net_state.h"

#include <stdio.h>
#include <string.h>

/* So many without an answer take half a minute: longer than any switch port to forward.
 */
#define SILENT_DISCOVERS 5U

/* What a link is waited for, in the order of the text. */
enum awaited {
	AWAITED_UP,
	AWAITED_CARRIER,
	AWAITED_ROUTER,
	AWAITED_OFFER,
	AWAITED_ACK,
	AWAITED_COUNT,
	AWAITED_NOTHING = AWAITED_COUNT
};

static const char *const awaited_words[] = {
	[AWAITED_UP] = "the link to go up: ",
	[AWAITED_CARRIER] = "carrier on ",
	[AWAITED_ROUTER] = "a router advertisement on ",
	[AWAITED_OFFER] = "a DHCP offer on ",
	[AWAITED_ACK] = "the DHCP server to acknowledge on ",
};

static enum awaited awaited_of(const struct net_link *link)
{
	if (link->up_error[0])
		return AWAITED_UP;
	if (link->carrier_since_ms == 0)
		return AWAITED_CARRIER;
	if (link->ip->method != CMDLINE_IP_DHCP)
		return AWAITED_ROUTER;
	if (link->client.state == DHCP_STATE_REQUESTING)
		return AWAITED_ACK;
	return link->client.state >= DHCP_STATE_BOUND ? AWAITED_NOTHING : AWAITED_OFFER;
}

static void add_name(const struct net_link *link, struct buf *text)
{
	char mac[MAC_TEXT_MAX];

	mac_format(link->link.mac, mac);
	buf_printf(text, "%s (%s%s)", link->link.name, link->boot ? "BOOTIF " : "", mac);
}

/* What is known of the link beside what it is waited for; of DISCOVERs what the first link sent
 * is enough. */
static void add_seen(const struct net_link *link, enum awaited awaited, struct buf *seen)
{
	const struct dhcp_client *client = &link->client;
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (awaited == AWAITED_NOTHING) {
		add_name(link, &text);
		buf_add_str(&text,
			" has a lease, which is taken if the boot link stays silent");
	} else if (awaited == AWAITED_UP) {
		buf_add_str(&text, link->up_error);
	} else if (client->refusal[0]) {
		buf_printf(&text,
			client->refusals ? "the DHCP server refused: '%s'"
					 : "an answer is of no use (%s)",
			client->refusal);
	} else if (link->dhcp6.refusal[0]) {
		buf_printf(&text, "the DHCPv6 server refused: '%s'", link->dhcp6.refusal);
	} else if (awaited == AWAITED_OFFER && client->discovers &&
		   !strstr(buf_text(seen), "DISCOVER")) {
		buf_printf(&text, "%u DISCOVER%s sent", client->discovers,
			client->discovers == 1 ? "" : "s");
	}
	if (text.len)
		buf_printf(seen, "%s%s", seen->len ? ", " : "", text.bytes);
}

/* What the switch port says; returns what a person can do about it, or NULL. */
static const char *add_heard(
	const struct wire *wire, const char *name, uint64_t now_ms, struct buf *seen)
{
	char text[WIRE_TEXT_MAX];
	const char *advice = wire_describe(wire, now_ms, text);

	if (text[0])
		buf_printf(seen, "%s%s: %s", seen->len ? ", " : "", name, text);
	return advice;
}

static void add_awaited(
	struct net *net, enum awaited awaited, uint64_t now_ms, struct net_wait *ret)
{
	bool first = true, others = net_links_others_due(net, now_ms);
	const char *advice;

	for (size_t i = 0; i < net->count; i++) {
		const struct net_link *link = &net->links[i];

		if (!link->present || !(link->boot || others) ||
			link->ip->method == CMDLINE_IP_OFF || awaited_of(link) != awaited)
			continue;
		add_seen(link, awaited, &ret->seen);
		if (awaited == AWAITED_NOTHING)
			continue;
		if (first && ret->what.len)
			buf_add_str(&ret->what, ", or ");
		buf_add_str(&ret->what, first ? awaited_words[awaited] : ", ");
		add_name(link, &ret->what);
		advice = add_heard(
			wires_of(net, link), link->link.name, now_ms, &ret->seen);
		if (awaited == AWAITED_CARRIER)
			advice = "Is the cable plugged in, and the switch port on?";
		else if (!advice && link->client.discovers >= SILENT_DISCOVERS)
			advice =
				"Does a DHCP server serve this port's VLAN and MAC address?";
		if (first || !ret->advice)
			ret->advice = advice;
		first = false;
	}
}

/* A link that cannot appear, unless the boot link is there: then none is missing. */
static void add_unclaimed(const struct facts *facts, struct net_wait *ret)
{
	struct buf names CLEANUP(buf_done) = BUF_INIT;

	if (!facts || facts_add_unclaimed(facts, "network", &names) < 0 || !names.len)
		return;
	buf_printf(&ret->seen, "%s%s", ret->seen.len ? ", " : "", names.bytes);
	ret->advice = NULL; /* that is in the names */
}

void net_wait_describe(struct net *net, uint64_t now_ms, struct net_wait *ret)
{
	const struct net_link *boot = net->boot;

	if (!boot && *net->boot_name)
		buf_printf(&ret->what, "the boot NIC %s to appear", net->boot_name);
	for (enum awaited awaited = 0; awaited <= AWAITED_NOTHING; awaited++)
		add_awaited(net, awaited, now_ms, ret);
	if (!ret->what.len) {
		buf_add_str(&ret->what, "a wired link to appear");
		ret->advice = "Is its driver in the initramfs?";
	}
	if (!boot)
		add_unclaimed(net->request.facts, ret);
	if (net->make_error[0])
		buf_printf(
			&ret->seen, "%s%s", ret->seen.len ? ", " : "", net->make_error);
}

void net_wait_done(struct net_wait *wait)
{
	buf_done(&wait->what);
	buf_done(&wait->seen);
}
