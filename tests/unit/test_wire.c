/* SPDX-License-Identifier: MIT */
/* net/wire and net/lacp: frames of a Linux bridge, lldpd and Open vSwitch as they are on
 * the wire, some changed to what other switches write, and all of them cut at every byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "base/compiler.h"
#include "net/wire/wire.h"

static const uint8_t mac[6] = {0x52, 0x54, 0, 0x12, 0x34, 0x56};

#define BRIDGES "0180c2000000c05a67769000"
#define BPDU_TIMES "0000140002000f00"
#define BPDU_REST "8000c05a67769000000000008000c05a677690008001" BPDU_TIMES
#define LLDP                                                                             \
	"0180c200000ec05a6776900088cc"                                                   \
	"020704c05a67769000"
#define LLDP_END "060200080a056c656166330000"
#define PORT_VLAN_10 "fe060080c201000a"
#define CDP "01000ccccccc0011223344550040aaaa0300000c200002b40000"
#define PVST "01000ccccccd0011223344550032aaaa0300000c010b"
#define LACP                                                                             \
	"0180c2000002c05a677690018809"                                                   \
	"01010114"
#define OURS                                                                             \
	"ffff5254001234560001"                                                           \
	"00ff0001"

static const struct {
	const char *frame; /* in hex */
	unsigned int vlan;
	const char *text;
} frames[] = {
	/* spanning tree: blocked, from the carrier on, for two forward delays */
	{BRIDGES "0026424203"
		 "0000000000" BPDU_REST,
		0, "port blocked by spanning tree for 21 s more"},
	{BRIDGES "0027424203"
		 "000002020e" BPDU_REST "00",
		0, "port blocked by spanning tree for 21 s more"},
	{BRIDGES "0027424203"
		 "000002023c" BPDU_REST "00",
		0, ""},
	{BRIDGES "0007424203"
		 "00000080",
		0, ""},
	{PVST "0000000000" BPDU_REST "0000000002000a", 0,
		"port blocked by spanning tree for 21 s more, untagged frames are VLAN 10"},
	/* LLDP: the port as a name, a number or a MAC address, each with a description */
	{LLDP "040707312f302f3132"
	      "080473777031" LLDP_END,
		0, "port 1/0/12 of switch leaf3"},
	{LLDP "040407353238"
	      "080473777031" LLDP_END,
		0, "port swp1 of switch leaf3"},
	{LLDP "0403055031"
	      "08056c6f6e6765" LLDP_END,
		0, "port P1 of switch leaf3"},
	{LLDP "040703c05a67769001"
	      "080473777031"
	      "0000",
		0, "port swp1 of switch c0:5a:67:76:90:00"},
	{LLDP "0403055031" PORT_VLAN_10 "fe0a0080c203000a03616263"
	      "fe0a0080c203006403616263" LLDP_END,
		0,
		"the switch names VLAN 100, port P1 of switch leaf3, untagged frames are VLAN 10"},
	/* no command for a terminal, no sentence */
	{LLDP "040a051b5b324a20212229c3" LLDP_END, 0, "port _[2J_!\")_ of switch leaf3"},
	{CDP "000100096c65616633"
	     "0003000b4769312f302f38"
	     "000a0006000a",
		0, "port Gi1/0/8 of switch leaf3, untagged frames are VLAN 10"},
	/* LACP: before and after the switch has accepted us */
	{LACP "8000c05a677690000001"
	      "00ff0001"
	      "45000000"
	      "0214"
	      "00000000000000000000"
	      "00000000"
	      "00000000",
		0, "the switch wants LACP"},
	{LACP "8000c05a677690000001"
	      "00ff0001"
	      "3d000000"
	      "0214" OURS "3f000000",
		0, "LACP is up"},
	{"0180c2000002"
	 "5254001234568809"
	 "01010114"
	 "8000c05a677690000001"
	 "00ff0001"
	 "45000000"
	 "0214" OURS "3f000000",
		0, ""}, /* from a loop */
	/* tags; a tag says nothing beside frames without one */
	{"ffffffffffff00112233445508060001", 100, "tagged frames of VLAN 100 alone"},
	{"ffffffffffff00112233445508060001", 0, ""},
	/* a router advertisement (RFC 4861 4.2) */
	{"333300000001001122334455"
	 "86dd"
	 "6000000000103aff"
	 "fe800000000000000000000000000001"
	 "ff020000000000000000000000000001"
	 "86000000",
		0, "a router advertises IPv6 alone"},
};

static void hear(struct wire *wire, const char *hex, size_t most, unsigned int vlan)
{
	size_t len = strlen(hex) / 2 < most ? strlen(hex) / 2 : most;
	uint8_t *bytes = malloc(len ? len : 1); /* ASan sees each byte behind it */

	assert_non_null(bytes);
	for (size_t i = 0; i < len; i++) {
		const char digits[3] = {hex[2 * i], hex[2 * i + 1], '\0'};

		bytes[i] = (uint8_t)strtoul(digits, NULL, 16);
	}
	memcpy(wire->mac, mac, sizeof(mac));
	wire_take(wire, vlan, bytes, len);
	free(bytes);
}

static void each_frame(void **state UNUSED)
{
	for (size_t i = 0; i < ARRAY_LEN(frames); i++) {
		struct wire wire = {.since_ms = 1000};
		char text[WIRE_TEXT_MAX];

		hear(&wire, frames[i].frame, SIZE_MAX, frames[i].vlan);
		(void)wire_describe(&wire, 10000, text);
		assert_string_equal(text, frames[i].text);
	}
}

static void cut_frames(void **state UNUSED)
{
	for (size_t i = 0; i < ARRAY_LEN(frames); i++)
		for (size_t len = strlen(frames[i].frame) / 2; len-- > 0;) {
			struct wire wire = {.since_ms = 1000};

			hear(&wire, frames[i].frame, len, frames[i].vlan);
		}
}

/* Any neighbour can send one to all. Our answer to it would close the port. */
static void lacpdu_that_a_switch_passes_on(void **state UNUSED)
{
	struct lacp lacp = {.heard = false};
	uint8_t frame[LACP_FRAME_LEN];

	lacp_build(&lacp, (const uint8_t[6]){0xc0}, frame);
	memset(frame, 0xff, 6);
	assert_false(lacp_take(&lacp, mac, frame, sizeof(frame)));
}

static void advice(void **state UNUSED)
{
	struct wire wire = {.since_ms = 1000};
	char text[WIRE_TEXT_MAX];

	assert_string_equal(wire_describe(&wire, 12000, text),
		"The link is silent: is the port enabled and in a VLAN?");
	hear(&wire, frames[0].frame, SIZE_MAX, 0);
	assert_non_null(strstr(wire_describe(&wire, 12000, text), "portfast"));
	assert_null(
		wire_describe(&wire, 32000, text)); /* what is wrong then is not here */
	hear(&wire, "ffffffffffff00112233445508060001", SIZE_MAX, 0);
	assert_null(wire_describe(&wire, 12000, text));
}

static void vlans_in_the_order_of_hearing(void **state UNUSED)
{
	struct wire wire = {.since_ms = 1};
	unsigned int ids[WIRE_VLANS_MAX];
	char text[WIRE_TEXT_MAX];

	for (unsigned int vlan = 4095; vlan > 4080; vlan--) {
		hear(&wire, "ffffffffffff00112233445508060001", SIZE_MAX, vlan);
		hear(&wire, "ffffffffffff00112233445508060001", SIZE_MAX, 4094);
	}
	assert_int_equal(wire_vlans(&wire, ids), WIRE_VLANS_MAX);
	assert_int_equal(ids[0], 4094); /* 4095 is none */
	assert_int_equal(ids[7], 4087);
	(void)wire_describe(&wire, 1, text);
	assert_string_equal(text,
		"tagged frames of VLANs 4094, 4093, 4092, 4091, 4090, 4089, 4088, 4087 alone");
}

/* IEEE 802.1AX 6.4.2.3: what we say of ourselves, and that we repeat what the partner said. */
static void our_lacpdu(void **state UNUSED)
{
	struct lacp lacp = {.heard = false}, peer = {.joined = true};
	const uint8_t switch_mac[6] = {0xc0};
	uint8_t frame[LACP_FRAME_LEN];

	lacp_build(&lacp, mac, frame);
	assert_int_equal(frame[32], 0x07); /* active, short timeout, may be aggregated */
	assert_true(lacp_take(&peer, switch_mac, frame, sizeof(frame)));
	lacp_build(&peer, switch_mac, frame);
	assert_true(lacp_take(&lacp, mac, frame, sizeof(frame)));
	assert_false(lacp.open);
	lacp.joined = true;
	lacp_build(&lacp, mac, frame);
	assert_int_equal(frame[32], 0x3f); /* the partner is in sync */
	assert_true(lacp_take(&peer, switch_mac, frame, sizeof(frame)));
	lacp_build(&peer, switch_mac, frame);
	assert_true(lacp_take(&lacp, mac, frame, sizeof(frame)));
	assert_true(lacp.open);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_frame),
		cmocka_unit_test(cut_frames),
		cmocka_unit_test(lacpdu_that_a_switch_passes_on),
		cmocka_unit_test(advice),
		cmocka_unit_test(vlans_in_the_order_of_hearing),
		cmocka_unit_test(our_lacpdu),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
