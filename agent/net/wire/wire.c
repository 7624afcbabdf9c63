/* SPDX-License-Identifier: MIT */
#include "net/wire/wire.h"

#include <ctype.h>
#include <string.h>

#include <linux/if_ether.h>

#include "base/be.h"
#include "base/str.h"

/* What follows a frame's length, and names the protocol (IEEE 802.2, SNAP with Cisco's OUI). */
#define LLC_STP "\x42\x42\x03"
#define LLC_PVST "\xaa\xaa\x03\0\0\x0c\x01\x0b"
#define LLC_CDP "\xaa\xaa\x03\0\0\x0c\x20\0"

/* A BPDU that a port sends which passes frames (IEEE 802.1D-2004 9.3.3). */
#define RSTP_FORWARDS 0x20U

static void keep_text(char text[32], const uint8_t *bytes, size_t len)
{
	size_t i;

	for (i = 0; i < len && i < 31 && bytes[i]; i++)
		text[i] = isgraph(bytes[i]) ? (char)bytes[i] : '_';
	text[i] = '\0';
}

/* An identifier of LLDP: its kind, then text or, with the kind mac, a MAC address. */
static void keep_id(char text[32], const uint8_t *id, size_t len, uint8_t mac)
{
	if (len == 7 && id[0] == mac)
		mac_format(id + 1, text);
	else if (len > 1)
		keep_text(text, id + 1, len - 1);
}

static void note_vlan(struct wire *wire, unsigned int vlan)
{
	for (size_t i = 0; i < wire->vlan_count; i++)
		if (wire->vlans[i] == vlan)
			return;
	if (vlan && vlan < 4095 && wire->vlan_count < WIRE_VLANS_MAX)
		wire->vlans[wire->vlan_count++] = vlan;
}

/* One TLV; IEEE 802.1AB 8.5, and 802.1Q D.2 for those of VLANs. */
static void take_lldp(
	struct wire *wire, unsigned int type, const uint8_t *value, size_t len)
{
	static const uint8_t port_vlan[] = {0, 0x80, 0xc2, 1},
			     vlan_name[] = {0, 0x80, 0xc2, 3};

	if (type == 1) {
		keep_id(wire->system, value, len, 4);
	} else if (type == 2) {
		keep_id(wire->port, value, len, 3);
		wire->port_has_name = len && value[0] != 3 &&
				      wire->port[strspn(wire->port, "0123456789")];
	} else if (type == 4 && len && !wire->port_has_name) {
		keep_text(wire->port, value, len);
	} else if (type == 5 && len) {
		keep_text(wire->system, value, len);
	} else if (type == 127 && len == 6 && !memcmp(value, port_vlan, 4)) {
		wire->native_vlan = be_read16(value + 4);
	} else if (type == 127 && len >= 7 && !memcmp(value, vlan_name, 4) &&
		   be_read16(value + 4) != wire->native_vlan) {
		note_vlan(wire, be_read16(value + 4));
	}
}

static void read_lldp(struct wire *wire, const uint8_t *tlv, const uint8_t *end)
{
	while (end - tlv >= 2) {
		unsigned int type = tlv[0] >> 1;
		size_t len = be_read16(tlv) & 0x1ff;

		tlv += 2;
		if (type == 0 || len > (size_t)(end - tlv))
			return;
		take_lldp(wire, type, tlv, len);
		tlv += len;
	}
}

/* Behind version, lifetime and checksum: TLVs whose length counts their head of 4 bytes. */
static void read_cdp(struct wire *wire, const uint8_t *tlv, const uint8_t *end)
{
	while (end - tlv >= 4) {
		unsigned int type = be_read16(tlv);
		size_t len = be_read16(tlv + 2);

		if (len < 4 || len > (size_t)(end - tlv))
			return;
		if (type == 1 || type == 3)
			keep_text(
				type == 1 ? wire->system : wire->port, tlv + 4, len - 4);
		else if (type == 10 && len == 6)
			wire->native_vlan = be_read16(tlv + 4);
		tlv += len;
	}
}

/* A port listens and learns for a forward delay each, from the carrier on. The older protocol
 * does not say whether it still does. */
static void read_bpdu(struct wire *wire, const uint8_t *bpdu, size_t len)
{
	if (len < 35 || be_read16(bpdu) != 0)
		return;
	wire->blocked_until_ms = wire->since_ms;
	if (bpdu[2] < 2 || !(bpdu[4] & RSTP_FORWARDS))
		wire->blocked_until_ms += 2000U * (bpdu[33] < 30 ? bpdu[33] : 30U);
}

static void read_llc(struct wire *wire, const uint8_t *llc, size_t len)
{
	if (len > 3 && !memcmp(llc, LLC_STP, 3)) {
		read_bpdu(wire, llc + 3, len - 3);
	} else if (len > 8 && !memcmp(llc, LLC_PVST, 8)) {
		read_bpdu(wire, llc + 8, len - 8);
		if (len >=
			50) /* the VLAN that it speaks for: without a tag, the native one */
			wire->native_vlan = be_read16(llc + 48);
	} else if (len > 12 && !memcmp(llc, LLC_CDP, 8)) {
		read_cdp(wire, llc + 12, llc + len);
	}
}

static bool is_router(const uint8_t *frame, size_t len)
{
	return len > 54 && be_read16(frame + 12) == ETH_P_IPV6 && frame[20] == 58 &&
	       frame[54] == 134; /* RFC 4861 4.2 */
}

/* The options begin at 70; one of type 3 has a prefix at 16 (RFC 4861 4.6.2). */
static void read_router(struct wire *wire, const uint8_t *frame, size_t len)
{
	struct wire_router said = {.address = {0}};
	size_t count = 0;

	wire->router = true;
	memcpy(said.address, frame + 22, sizeof(said.address));
	for (size_t at = 70; at + 32 <= len && frame[at + 1];
		at += (size_t)frame[at + 1] * 8)
		if (frame[at] == 3 && count < WIRE_PREFIXES_MAX)
			memcpy(said.prefixes[count++], frame + at + 16,
				sizeof(said.prefixes[0]));
	for (size_t i = 0; i < WIRE_ROUTERS_MAX; i++)
		if (!wire->routers[i].address[0] ||
			!memcmp(wire->routers[i].address, said.address,
				sizeof(said.address))) {
			wire->routers[i] = said;
			break;
		}
}

bool wire_is_foreign(const struct wire *wire, const struct address *router,
	const struct address *address)
{
	bool denied = false, advertised = false;

	for (size_t i = 0; i < WIRE_ROUTERS_MAX; i++) {
		const struct wire_router *one = &wire->routers[i];
		bool has = false;

		for (size_t k = 0; k < WIRE_PREFIXES_MAX; k++)
			has |= !memcmp(one->prefixes[k], address->bytes,
				sizeof(one->prefixes[k]));
		advertised |= has;
		denied |= !has &&
			  !memcmp(one->address, router->bytes, sizeof(one->address));
	}
	return denied && advertised;
}

void wire_take(struct wire *wire, unsigned int vlan, const uint8_t *frame, size_t len)
{
	unsigned int type = len > ETH_HLEN ? be_read16(frame + 12) : 0;

	/* Our own frames come back from a loop. */
	if (type == 0 || !memcmp(frame + ETH_ALEN, wire->mac, ETH_ALEN) ||
		lacp_take(&wire->lacp, wire->mac, frame, len))
		return;
	if (vlan) {
		wire->tagged = true;
		note_vlan(wire, vlan);
	} else if (type == ETH_P_LLDP) {
		read_lldp(wire, frame + ETH_HLEN, frame + len);
	} else if (type == ETH_P_PAE) {
		wire->login = true;
	} else if (type < ETH_P_802_3_MIN) {
		read_llc(wire, frame + ETH_HLEN, len - ETH_HLEN);
	} else if (is_router(frame, len)) {
		read_router(wire, frame, len);
	} else if (type == ETH_P_IP || type == ETH_P_ARP) {
		wire->untagged = true;
	}
}

size_t wire_vlans(const struct wire *wire, unsigned int ids[WIRE_VLANS_MAX])
{
	size_t count =
		wire->vlan_count < WIRE_VLANS_MAX ? wire->vlan_count : WIRE_VLANS_MAX;

	memcpy(ids, wire->vlans, count * sizeof(ids[0]));
	return count;
}

bool wire_is_open(const struct wire *wire)
{
	return wire->untagged || wire->router;
}

/* What a machine can use that gets frames with tags alone. */
static const char *describe_vlans(const struct wire *wire, char text[WIRE_TEXT_MAX])
{
	char list[WIRE_VLANS_MAX * 6] = "";
	unsigned int ids[WIRE_VLANS_MAX];
	size_t count = wire_vlans(wire, ids);
	bool alone = wire->tagged && !wire_is_open(wire);

	for (size_t i = 0; i < count; i++)
		str_add_item(list, sizeof(list), "%u", ids[i] % 4096);
	if (count)
		str_add_item(text, WIRE_TEXT_MAX, "%s VLAN%s %s%s",
			wire->tagged ? "tagged frames of" : "the switch names",
			count > 1 ? "s" : "", list, alone ? " alone" : "");
	return count && alone
		       ? "Serve DHCP in that VLAN, or make it the port's untagged one."
		       : NULL;
}

/* The texts are of any bytes where whoever listens has crashed. */
static void describe_switch(const struct wire *wire, char text[WIRE_TEXT_MAX])
{
	const int most = sizeof(wire->port) - 1;

	if (wire->port[0])
		str_add_item(text, WIRE_TEXT_MAX, "port %.*s of switch %.*s", most,
			wire->port, most, wire->system);
	if (wire->native_vlan)
		str_add_item(text, WIRE_TEXT_MAX, "untagged frames are VLAN %u",
			wire->native_vlan % 4096);
}

const char *wire_describe(
	const struct wire *wire, uint64_t now_ms, char text[WIRE_TEXT_MAX])
{
	const char *advice;

	text[0] = '\0';
	if (wire->lacp.heard)
		str_add_item(text, WIRE_TEXT_MAX, "%s",
			wire->lacp.open ? "LACP is up"
			: wire->lacp.taken
				? "another link speaks LACP for this port-channel"
				: "the switch wants LACP");
	advice = describe_vlans(wire, text);
	if (wire->lacp.heard && !wire->lacp.open && !wire->lacp.taken)
		advice =
			"Let its port-channel be up with one link (min-links), or name all its links in bond= on the kernel command line.";
	if (!wire_is_open(wire) && now_ms < wire->blocked_until_ms) {
		str_add_item(text, WIRE_TEXT_MAX,
			"port blocked by spanning tree for %u s more",
			(unsigned int)((wire->blocked_until_ms - now_ms + 999) / 1000));
		advice =
			"It opens by itself, and at once where it is an edge port (portfast).";
	}
	if (wire->login && !wire_is_open(wire)) {
		str_add_item(text, WIRE_TEXT_MAX, "the switch wants 802.1X");
		advice =
			"Let the switch take this machine by its MAC address, or switch 802.1X off for the port.";
	}
	if (wire->router && !wire->untagged)
		str_add_item(text, WIRE_TEXT_MAX, "a router advertises IPv6 alone");
	describe_switch(wire, text);
	str_make_printable(text);
	if (!text[0] && wire->since_ms && !wire->blocked_until_ms && !wire_is_open(wire))
		advice = "The link is silent: is the port enabled and in a VLAN?";
	return advice;
}
