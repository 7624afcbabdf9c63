/* SPDX-License-Identifier: MIT */
/* model/cmdline: words as the kernel splits them, the boot NIC, and every form of ip=. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "model/cmdline_network.h"

static struct cmdline split(const char *text)
{
	struct cmdline cmdline;
	struct err err = ERR_INIT;

	if (cmdline_parse(text, &cmdline, &err) < 0)
		fail_msg("'%s': %s", text, err.text);
	return cmdline;
}

static void splits_as_the_kernel(void **state)
{
	struct cmdline cmdline CLEANUP(cmdline_done) =
		split("vmlinuz initrd=initrd.magic  a=1\tb=\"x y\" \"c=p q\" d=e\"f g\"h "
		      "\"bare w\" i=j=k "
		      "=z l= quiet m=\"open to the end\n");

	(void)state;
	assert_int_equal(cmdline.count, 12);
	assert_string_equal(cmdline.words[0].name, "vmlinuz");
	assert_null(cmdline.words[0].value);
	assert_string_equal(cmdline_last(&cmdline, "a"), "1");
	assert_string_equal(cmdline_last(&cmdline, "b"), "x y");
	assert_string_equal(cmdline_last(&cmdline, "c"), "p q");
	/* Quotes within a value join, and stay: the kernel cuts only those at its ends.
	 */
	assert_string_equal(cmdline_last(&cmdline, "d"), "e\"f g\"h");
	assert_string_equal(cmdline.words[6].name, "bare w");
	assert_string_equal(cmdline_last(&cmdline, "i"), "j=k");
	assert_string_equal(cmdline_last(&cmdline, "=z"), "");
	assert_string_equal(cmdline_last(&cmdline, "l"), "");
	assert_string_equal(cmdline_last(&cmdline, "quiet"), "");
	assert_string_equal(cmdline_last(&cmdline, "m"), "open to the end\n");
	assert_null(cmdline_last(&cmdline, "x"));
	assert_null(cmdline_last(&cmdline, "qui"));
}

static void last_wins_and_all_are_there(void **state)
{
	struct cmdline cmdline CLEANUP(cmdline_done) = split(
		"promenade.role=https://a/ promenade.role=https://b/ promenade.role "
		"promenade.role-wait=1 promenade.role_wait=2");
	struct strlist roles CLEANUP(strlist_done) = STRLIST_INIT;

	(void)state;
	assert_string_equal(cmdline_last(&cmdline, "promenade.role"), "");
	assert_string_equal(cmdline_last(&cmdline, "promenade.role-wait"), "2");
	assert_int_equal(cmdline_all(&cmdline, "promenade.role", &roles), 0);
	assert_int_equal(roles.count, 2);
	assert_string_equal(roles.items[0], "https://a/");
	assert_string_equal(roles.items[1], "https://b/");
}

static void takes_nothing_and_bounds(void **state)
{
	struct cmdline none CLEANUP(cmdline_done) = split("");
	struct cmdline blank CLEANUP(cmdline_done) = split(" \n\t ");
	struct cmdline cmdline = {NULL, NULL, 0};
	struct err err = ERR_INIT;
	char *text = calloc(1, CMDLINE_BYTES_MAX + 2);

	(void)state;
	assert_int_equal(none.count, 0);
	assert_int_equal(blank.count, 0);
	memset(text, 'a', CMDLINE_BYTES_MAX + 1);
	assert_int_equal(cmdline_parse(text, &cmdline, &err), -E_TOO_BIG);
	assert_null(cmdline.text);
	text[CMDLINE_BYTES_MAX] = '\0';
	assert_int_equal(cmdline_parse(text, &cmdline, &err), 0);
	assert_int_equal(cmdline.count, 1);
	cmdline_done(&cmdline);
	for (size_t i = 1; i < CMDLINE_BYTES_MAX; i += 2)
		text[i] = ' ';
	assert_int_equal(cmdline_parse(text, &cmdline, &err), 0);
	assert_int_equal(cmdline.count, CMDLINE_BYTES_MAX / 2);
	cmdline_done(&cmdline);
	free(text);
}

static void finds_the_boot_nic(void **state)
{
	static const char *const same[] = {
		"BOOTIF=01-52-54-00-AB-cd-ef",
		"BOOTIF=01:52:54:00:ab:cd:ef",
		"BOOTIF=52:54:00:ab:cd:ef",
		"BOOTIF=52-54-00-ab-cd-ef",
		"BOOTIF=525400ABCDEF",
		"BOOTIF=01525400abcdef",
		"BOOTIF=01-52:54:00:ab:cd:ef", /* GRUB */
		"BOOTIF=00-52-54-00-AB-CD-EF", /* Foreman */
		"BOOTIF=5254.00ab.cdef",
		"BOOTIF=01-$net_default_mac hw_addr=52:54:00:ab:cd:ef",
		"BOOTIF=52:54:00:ab:cd:ef BOOTIF=01-$net_default_mac",
		"hw_addr=52:54:00:ab:cd:ef",
		"BOOTIF=01-52-54-00-ab-cd-ef hw_addr=00:11:22:33:44:55",
		"BOOTIF=00:11:22:33:44:55 BOOTIF=52:54:00:ab:cd:ef",
	};
	static const char *const wrong[] = {"BOOTIF=", "BOOTIF", "BOOTIF=eth0",
		"BOOTIF=01-52-54-00-ab-cd", "BOOTIF=20-52-54-00-ab-cd-ef",
		"BOOTIF=01-$net_default_mac", "BOOTIF=01-", "BOOTIF=%B",
		"BOOTIF=52-54-00-ab-cd-eg", "BOOTIF=00:00:00:00:00:00", "hw_addr=x",
		"BOOTIF=01-52-54-00-ab-cd-ef-00", "BOOTIF=5:54:00:ab:cd:eff"};
	struct err err = ERR_INIT;
	char mac[18] = "untouched";

	(void)state;
	for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++) {
		struct cmdline cmdline CLEANUP(cmdline_done) = split(same[i]);

		print_message("%s\n", same[i]);
		assert_int_equal(cmdline_boot_mac(&cmdline, mac, &err), 0);
		assert_string_equal(mac, "52:54:00:ab:cd:ef");
	}
	(void)strcpy(mac, "untouched");
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		struct cmdline cmdline CLEANUP(cmdline_done) = split(wrong[i]);

		print_message("%s\n", wrong[i]);
		assert_int_equal(cmdline_boot_mac(&cmdline, mac, &err), -E_USAGE);
		assert_string_equal(mac, "untouched");
	}
	struct cmdline none CLEANUP(cmdline_done) = split("quiet");

	assert_int_equal(cmdline_boot_mac(&none, mac, &err), -ENOENT);
}

/* The words of line; mistakes is all that is said of them, "" for nothing. */
static struct cmdline_network read_network(const char *line, const char *mistakes)
{
	struct strlist list CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf said CLEANUP(buf_done) = BUF_INIT;
	struct cmdline cmdline CLEANUP(cmdline_done) = split(line);
	struct cmdline_network network;

	print_message("%s\n", line);
	assert_int_equal(cmdline_network_read(&cmdline, &network, &list), 0);
	assert_int_equal(buf_add_list(&said, &list, "\n"), 0);
	if (*mistakes ? !strstr(buf_text(&said), mistakes) : said.len != 0)
		fail_msg("'%s' is said, not '%s'", buf_text(&said), mistakes);
	return network;
}

static struct cmdline_ip read_ip(const char *value)
{
	char line[256];

	(void)snprintf(line, sizeof(line), "ip=%s", value);
	return read_network(line, "").ips[0];
}

static void reads_short_forms(void **state)
{
	static const struct {
		const char *value;
		enum cmdline_ip_method method;
	} words[] = {{"dhcp", CMDLINE_IP_DHCP}, {"on", CMDLINE_IP_DHCP},
		{"any", CMDLINE_IP_DHCP}, {"off", CMDLINE_IP_OFF},
		{"none", CMDLINE_IP_OFF}, {"dhcp6", CMDLINE_IP_IPV6},
		{"auto6", CMDLINE_IP_IPV6}, {"single-dhcp", CMDLINE_IP_DHCP}};
	struct cmdline_ip ip;

	(void)state;
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		ip = read_ip(words[i].value);
		assert_int_equal(ip.method, words[i].method);
		assert_string_equal(ip.device, "");
	}
	ip = read_ip("eno1:dhcp");
	assert_int_equal(ip.method, CMDLINE_IP_DHCP);
	assert_string_equal(ip.device, "eno1");
	assert_int_equal(ip.mtu, 0);
	ip = read_ip("eno1.100:auto6:9000");
	assert_int_equal(ip.method, CMDLINE_IP_IPV6);
	assert_string_equal(ip.device, "eno1.100");
	assert_int_equal(ip.mtu, 9000);
	ip = read_ip("BOOTIF:dhcp");
	assert_string_equal(ip.device, "");
}

static void reads_long_forms(void **state)
{
	struct cmdline_ip ip = read_ip("192.0.2.7:192.0.2.1:192.0.2.254:255.255.240.0:"
				       "worker-07:eno1:none:192.0.2.2:"
				       "192.0.2.3:192.0.2.4");

	(void)state;
	assert_int_equal(ip.method, CMDLINE_IP_STATIC);
	assert_string_equal(ip.address, "192.0.2.7");
	assert_string_equal(ip.gateway, "192.0.2.254");
	assert_int_equal(ip.prefix_len, 20);
	assert_string_equal(ip.hostname, "worker-07");
	assert_string_equal(ip.device, "eno1");
	assert_string_equal(ip.dns[0], "192.0.2.2");
	assert_string_equal(ip.dns[1], "192.0.2.3");
	assert_string_equal(ip.ntp, "192.0.2.4");
	/* host-default.ipxe's, with what iPXE does not know left empty */
	ip = read_ip("10.0.2.15::10.0.2.2:255.255.255.0:::none:10.0.2.3");
	assert_int_equal(ip.method, CMDLINE_IP_STATIC);
	assert_int_equal(ip.prefix_len, 24);
	assert_string_equal(ip.dns[0], "10.0.2.3");
	assert_string_equal(ip.device, "");
	/* MAAS */
	ip = read_ip("::::maas-enlist:BOOTIF:dhcp");
	assert_int_equal(ip.method, CMDLINE_IP_DHCP);
	assert_string_equal(ip.hostname, "maas-enlist");
	assert_string_equal(ip.device, "");
	ip = read_ip("[2001:db8::7]::[2001:db8::1]:64:w:eno1:static:[2001:db8::53]");
	assert_string_equal(ip.address, "2001:db8::7");
	assert_string_equal(ip.gateway, "2001:db8::1");
	assert_int_equal(ip.prefix_len, 64);
	assert_string_equal(ip.dns[0], "2001:db8::53");
	ip = read_ip("192.0.2.7:::32");
	assert_int_equal(ip.method, CMDLINE_IP_STATIC);
	assert_int_equal(ip.prefix_len, 32);
	ip = read_ip("192.0.2.7::192.0.2.1:24::eno1:off:1400");
	assert_int_equal(ip.method, CMDLINE_IP_STATIC);
	assert_int_equal(ip.mtu, 1400);
	assert_string_equal(ip.dns[0], "");
	ip = read_ip("::::::off");
	assert_int_equal(ip.method, CMDLINE_IP_OFF);
	ip = read_ip("::::h");
	assert_int_equal(ip.method, CMDLINE_IP_DHCP);
}

/* A mistake in one field leaves the others in effect. */
static void keeps_sound_fields(void **state)
{
	static const struct {
		const char *value, *said, *address, *gateway;
		unsigned int prefix_len;
	} rows[] = {
		{"eth0:dhcp:67", "MTU", "", "", 0},
		{"eth0:dhcp:x", "name server", "", "", 0},
		{"eth0:dhcp:1500:52-54-00-12-34-56", "keeps its own", "", "", 0},
		{"a/b:dhcp", "device", "", "", 0},
		{"abcdefghijklmnop:dhcp", "device", "", "", 0},
		{"eth0:static", "lacks an address", "", "", 0},
		{":::::eno1:static", "lacks an address", "", "", 0},
		{"192.0.2.256:::24", "client", "", "", 0},
		{"192.0.2.256:::24::eno1:none", "client", "", "", 0},
		{"192.0.2.7::gw:24", "gateway", "192.0.2.7", "", 24},
		{"192.0.2.7::192.0.2.1::::none", "netmask", "192.0.2.7", "192.0.2.1", 24},
		{"192.0.2.7:::33", "netmask", "192.0.2.7", "", 24},
		{"192.0.2.7:::0", "netmask", "192.0.2.7", "", 24},
		{"192.0.2.7:::255.0.255.0", "netmask", "192.0.2.7", "", 24},
		{"192.0.2.7", "netmask", "192.0.2.7", "", 24},
		{"[2001:db8::7]:::255.255.0.0", "prefix length", "2001:db8::7", "", 64},
		{"192.0.2.7:::24:a/b", "host name", "192.0.2.7", "", 24},
		{"192.0.2.7:::24:h:eno1:ibft", "method", "192.0.2.7", "", 24},
		{"192.0.2.7:::24:h:eno1:none:x", "name server", "192.0.2.7", "", 24},
		{"192.0.2.7:::24:h:eno1:none::x", "name server", "192.0.2.7", "", 24},
		{"192.0.2.7:::24:h:eno1:none:::x", "time server", "192.0.2.7", "", 24},
		{"2001:db8::7:::64", "brackets", "", "", 0},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		char line[128];
		struct cmdline_ip ip;

		(void)snprintf(line, sizeof(line), "ip=%s", rows[i].value);
		ip = read_network(line, rows[i].said).ips[0];
		assert_string_equal(ip.address, rows[i].address);
		assert_string_equal(ip.gateway, rows[i].gateway);
		assert_int_equal(ip.prefix_len, rows[i].prefix_len);
		assert_int_equal(
			ip.method, *ip.address ? CMDLINE_IP_STATIC : CMDLINE_IP_DHCP);
	}
	/* What others have for it is not read. */
	(void)read_network("ifcfg=eth0=10.0.0.5/24", "left out; write ip=");
	(void)read_network("netcfg/get_ipaddress=10.0.0.5", "left out; write ip=");
	(void)read_network("fdi.pxip=10.0.0.5/24", "left out; write ip=");
}

static void reads_vlans_bonds_and_routes(void **state)
{
	struct cmdline_network network = read_network(
		"vlan=vlan0005:bond0 vlan=eth0.100 vlan_id=7 vlan_id= vlan_id=0 "
		"bond=bond0:eno1,52-54-00-12-34-56:mode=802.3ad,miimon=100:9000 "
		"rd.route=10.1.0.0/16:10.0.0.1:bond0 rd.route=[2001:db8::/32]:[fe80::1] "
		"rd.route=0.0.0.0/0:10.0.0.2 rd.route=10.9.0.9:10.0.0.3 bond=bond1::mode=1: "
		"nameserver=192.0.2.53 nameserver=[2001:db8::53] bootdev=eno2",
		"");

	(void)state;
	assert_int_equal(network.vlan_count, 3);
	assert_string_equal(network.vlans[1].name, "vlan0005");
	assert_string_equal(network.vlans[1].parent, "bond0");
	assert_int_equal(network.vlans[1].id, 5);
	assert_string_equal(network.vlans[2].parent, "eth0");
	assert_int_equal(network.vlans[2].id, 100);
	assert_string_equal(network.vlans[0].name, "");
	assert_int_equal(network.vlans[0].id, 7);
	assert_int_equal(network.bond_count, 2);
	assert_string_equal(network.bonds[1].members[1], "eth1");
	assert_int_equal(network.bonds[0].member_count, 2);
	assert_string_equal(network.bonds[0].members[1], "52:54:00:12:34:56");
	assert_string_equal(network.bonds[0].options, "mode=802.3ad,miimon=100");
	assert_int_equal(network.bonds[0].mtu, 9000);
	assert_int_equal(network.route_count, 4);
	assert_int_equal(network.routes[2].prefix_len, 0);
	assert_int_equal(network.routes[3].prefix_len, 32);
	assert_string_equal(network.routes[0].device, "bond0");
	assert_string_equal(network.routes[1].destination, "2001:db8::");
	assert_int_equal(network.routes[1].prefix_len, 32);
	assert_string_equal(network.routes[1].gateway, "fe80::1");
	assert_string_equal(network.dns[1], "2001:db8::53");
	assert_string_equal(network.boot_device, "eno2");
}

static void follows_names_given_by_mac(void **state)
{
	struct cmdline_network network = read_network(
		"ip=10.0.0.5::10.0.0.1:24::boot0:none bootdev=boot0 "
		"ifname=boot0:52:54:00:12:34:56 ip=br0:dhcp bridge=br0:eno2,eno3",
		"");

	(void)state;
	assert_string_equal(network.ips[0].device, "52:54:00:12:34:56");
	assert_string_equal(network.ips[1].device, "eno2");
	assert_string_equal(network.boot_mac, "52:54:00:12:34:56");
	assert_string_equal(network.boot_device, "");
	network = read_network("bootdev=52:54:00:00:00:01 BOOTIF=52:54:00:00:00:02", "");
	assert_string_equal(network.boot_mac, "52:54:00:00:00:02");
}

/* "LINK METHOD ADDRESS/LENGTH via GATEWAY" of each ip=, then the boot link, VLANs and
 * others. */
static void describe(const struct cmdline_network *network, struct buf *ret)
{
	static const char *const methods[] = {[CMDLINE_IP_DHCP] = "dhcp",
		[CMDLINE_IP_OFF] = "off",
		[CMDLINE_IP_STATIC] = "static",
		[CMDLINE_IP_IPV6] = "ipv6"};

	for (size_t i = 0; i < network->ip_count; i++) {
		const struct cmdline_ip *ip = &network->ips[i];

		buf_printf(ret, "%s %s", *ip->device ? ip->device : "boot",
			methods[ip->method]);
		if (*ip->address)
			buf_printf(ret, " %s/%u via %s", ip->address, ip->prefix_len,
				ip->gateway);
		buf_printf(ret, "%s%s", *ip->hostname ? " name " : "", ip->hostname);
		if (ip->mtu)
			buf_printf(ret, " mtu %u", ip->mtu);
		for (size_t k = 0; k < 2 && *ip->dns[k]; k++)
			buf_printf(ret, " dns %s", ip->dns[k]);
		buf_printf(ret, "%s%s; ", *ip->ntp ? " ntp " : "", ip->ntp);
	}
	for (size_t i = 0; i < network->dns_count; i++)
		buf_printf(ret, "dns %s; ", network->dns[i]);
	for (size_t i = 0; i < network->vlan_count; i++)
		buf_printf(ret, "vlan %u on %s; ", network->vlans[i].id,
			network->vlans[i].parent);
	for (size_t i = 0; i < network->bond_count; i++)
		buf_printf(ret, "%s of %zu %s; ", network->bonds[i].name,
			network->bonds[i].member_count, network->bonds[i].options);
	buf_printf(ret, "%s%s", network->boot_mac, network->boot_device);
}

/* Lines that tools write or their manuals have. */
static void reads_the_lines_of_tools(void **state)
{
	static const struct {
		const char *tool, *line, *read;
	} rows[] = {
		{"MAAS, GRUB",
			"ip=::::flying-marmot:BOOTIF ip6=off BOOTIF=01-52:54:00:0b:6d:8c",
			"boot dhcp name flying-marmot; 52:54:00:0b:6d:8c"},
		{"MAAS, IPv6", "ip=off ip6=dhcp", "boot off; boot ipv6; "},
		{"Foreman", "ksdevice=bootif BOOTIF=00-00-0c-29-f7-c1-e0 kssendmac",
			"00:0c:29:f7:c1:e0"},
		{"xCAT, GRUB", "BOOTIF=52:54:00:0b:6d:8c ip=dhcp",
			"boot dhcp; 52:54:00:0b:6d:8c"},
		{"xCAT, static",
			"ip=10.0.0.5::10.0.0.1:255.255.255.0:n1::none::52:54:00:0b:6d:8c "
			"nameserver=10.0.0.1",
			"52:54:00:0b:6d:8c static 10.0.0.5/24 via 10.0.0.1 name n1; "
			"dns 10.0.0.1; "},
		{"xCAT and Cobbler, Anaconda 6",
			"ip=10.0.0.5 netmask=255.255.0.0 gateway=10.0.0.1 hostname=n1 "
			"ksdevice=52:54:00:0b:6d:8c dns=10.0.0.1,10.0.0.2",
			"boot static 10.0.0.5/16 via 10.0.0.1 name n1; dns 10.0.0.1; "
			"dns 10.0.0.2; 52:54:00:0b:6d:8c"},
		{"Talos",
			"ip=172.20.0.2::172.20.0.1:255.255.255.0::eth0.100::::: "
			"vlan=eth0.100:eth0 bond=bond0:eth0,eth1:balance-rr",
			"eth0.100 static 172.20.0.2/24 via 172.20.0.1; vlan 100 on eth0; "
			"bond0 of 2 mode=balance-rr; "},
		{"dracut, a bond of defaults", "bond", "bond0 of 2 mode=balance-rr; "},
		{"Talos, servers alone", "ip=:::::::10.0.0.1:10.0.0.2:10.0.0.3",
			"boot dhcp dns 10.0.0.1 dns 10.0.0.2 ntp 10.0.0.3; "},
		{"CoreOS",
			"ip=10.10.10.2::10.10.10.254:255.255.255.0:core0.example.com:enp1s0:"
			"none ip=::::core0.example.com:enp2s0:none nameserver=4.4.4.41",
			"enp1s0 static 10.10.10.2/24 via 10.10.10.254 name core0.example.com; "
			"enp2s0 off name core0.example.com; dns 4.4.4.41; "},
		{"CoreOS, VLAN on a bond",
			"ip=bond0.100:dhcp bond=bond0:em1,em2:mode=active-backup "
			"vlan=bond0.100:bond0",
			"bond0.100 dhcp; vlan 100 on bond0; bond0 of 2 mode=active-backup; "},
		{"OpenShift", "ip=dhcp,dhcp6 ip=enp1s0:dhcp6,dhcp:1500",
			"boot dhcp; enp1s0 dhcp mtu 1500; "},
		{"NetworkManager", "ip=:dhcp:1499 ip=eth0:auto",
			"boot dhcp mtu 1499; eth0 dhcp; "},
		{"dracut", "ip=192.0.2.2:192.0.2.1/32:192.0.2.1:32::ens3:none:1400",
			"ens3 static 192.0.2.2/32 via 192.0.2.1 mtu 1400; "},
		{"live-boot",
			"ip=10.0.0.1::10.0.0.254:255.255.255.0::eth0,:::::eth1:dhcp",
			"eth0 static 10.0.0.1/24 via 10.0.0.254; eth1 dhcp; "},
		{"live-boot, earlier",
			"ip=eth0:10.0.0.1:255.255.255.0:10.0.0.254:10.0.0.3",
			"eth0 static 10.0.0.1/24 via 10.0.0.254 dns 10.0.0.3; "},
		{"ipconfig", "ip=10.0.0.1:10.0.0.2:10.0.0.254:255.255.255.0:n1:eth0:off",
			"eth0 static 10.0.0.1/24 via 10.0.0.254 name n1; "},
		{"smee", "vlan_id=7 hw_addr=52:54:00:0B:6D:8C ip=dhcp",
			"boot dhcp; vlan 7 on ; 52:54:00:0b:6d:8c"},
		{"smee, static",
			"ipam=de-ad-be-ef-fe-ed:30:192.168.2.193:255.255.255.0:192.168.2.1:"
			"server.example.com:1.1.1.1,8.8.8.8:example.com:132.163.97.1,132.163.96.1",
			"de:ad:be:ef:fe:ed static 192.168.2.193/24 via 192.168.2.1 "
			"name server.example.com ntp 132.163.97.1; dns 1.1.1.1; dns 8.8.8.8; "
			"vlan 30 on ; "},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct cmdline_network network = read_network(rows[i].line, "");
		struct buf text CLEANUP(buf_done) = BUF_INIT;

		print_message("%s\n", rows[i].tool);
		describe(&network, &text);
		assert_string_equal(buf_text(&text), rows[i].read);
	}
}

static void tells_off_from_one_link_off(void **state)
{
	static const struct {
		const char *line;
		bool off;
	} rows[] = {{"ip=off", true}, {"ip=none", true}, {"::::::off", false},
		{"ip=::::::off", true}, {"ip=eno2:off", false},
		{"ip=off ip6=dhcp", false}, {"ip=off ip6=off", true},
		{"ip=eno2:off ip=eno1:dhcp", false}, {"", false}};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct cmdline_network network = read_network(rows[i].line, "");

		assert_int_equal(cmdline_network_is_off(&network), rows[i].off);
	}
}

/* What systemd, libkmod and others of the installed OS would obey does not pass, in whatever
 * form it comes: "" where nothing is to be seen of it, the second text where it is named. */
static void shows_the_os_no_orders(void **state)
{
	static const struct {
		const char *line, *seen, *left_out;
	} rows[] = {
		{"vmlinuz initrd=initrd.magic BOOTIF=01-52-54-00-12-34-56 panic=30 "
		 "promenade.role=https://a/{uuid} promenade.debug ip=dhcp -- quiet\n",
			"BOOTIF=01-52-54-00-12-34-56 panic=30 quiet", ""},
		{"console=tty0 console=ttyS0,115200n8 crashkernel=512M-2G:64M,2G-:128M@16M",
			"console=tty0 console=ttyS0,115200n8 "
			"crashkernel=512M-2G:64M,2G-:128M@16M",
			""},
		{"net.ifnames=0 biosdevname=0 cgroup-enable=memory", /* '-' is '_' */
			"net.ifnames=0 biosdevname=0 cgroup-enable=memory", ""},
		{"systemd.run=\"/bin/sh -c id>/root/owned\" quiet systemd.run=x", "quiet",
			"systemd.run"},
		{"systemd.set-credential=a:b rd.break single -b emergency 1", "",
			"systemd.set-credential,rd.break,single,-b,emergency,1"},
		{"ds=nocloud;s=http://10.0.0.9/ cloud-config-url=http://x ignition.firstboot",
			"", "ds,cloud-config-url,ignition.firstboot"},
		{"root=/dev/sdb1 init=/x nvme.x=1 module_blacklist=tg3 enforcing=0", "",
			"root,init,nvme.x,module_blacklist,enforcing"},
		{"quiet -- single systemd.unit=rescue.target", "quiet",
			"single,systemd.unit"},
		{"debug rescue -s s S 2 5 rd.systemd.unit=x systemd-run=x systemd.run-x",
			"",
			"debug,rescue,-s,s,S,2,5,rd.systemd.unit,systemd-run,systemd.run-x"},
		{"console=tty0 systemd.run=a console=tty0 systemd.run=b",
			"console=tty0 console=tty0", "systemd.run"},
		/* what the kernel makes the environment of /init and sysctls of */
		{"SYSTEMD_PROC_CMDLINE=systemd.run=x LD_PRELOAD=/x container=lxc", "",
			"SYSTEMD_PROC_CMDLINE,LD_PRELOAD,container"},
		{"sysctl.kernel.core_pattern=|/x modprobe.blacklist=x resume=/dev/sdb",
			"", "sysctl.kernel.core_pattern,modprobe.blacklist,resume"},
		/* the kernel has obeyed it, and the OS may know */
		{"mitigations=off nokaslr", "mitigations=off nokaslr", ""},
		/* quotes, escapes and control bytes, which each reader splits in its way */
		{"console=\"tty0 systemd.run=x\"", "", "console"},
		{"console=tty0\" systemd.run=x \" quiet", "quiet", "console"},
		{"\"console=tty0 systemd.run=x\"", "", "console"},
		{"\"systemd.run=x quiet\" quiet\tsystemd.run=x\nsystemd.wants=x", "quiet",
			"systemd.run,systemd.wants"},
		{"quiet\xc2\xa0systemd.run=x", "", "quiet\xc2\xa0systemd.run"},
		{"console=tty0\\ systemd.run=x", "", "console,systemd.run"},
		{"console='tty0 systemd.run=x'", "", "console,systemd.run"},
		{"console=a\x01 console=b\xa0systemd.run=x console=$(id)", "", "console"},
		{"\"console\"=tty0 con\"sole=tty0 systemd.run=x\"", "",
			"console\",con\"sole"},
		{"Console=tty0 console.x=1 xconsole=1 =console", "",
			"Console,console.x,xconsole,=console"},
		/* what the policy adds passes by its name alone, and in the same form */
		{"site.mode=a site-mode2=b site.mode=\"a b\"", "site.mode=a site-mode2=b",
			"site.mode"},
	};
	char *more_items[] = {(char[]){"site.mode"}, (char[]){"site_mode2"}};
	const struct strlist more = {.items = more_items, .count = 2};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct cmdline cmdline CLEANUP(cmdline_done) = split(rows[i].line);
		struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
		struct buf seen CLEANUP(buf_done) = BUF_INIT,
				left_out CLEANUP(buf_done) = BUF_INIT;

		print_message("%s\n", rows[i].line);
		assert_int_equal(cmdline_for_os(&cmdline, &more, &seen, &names), 0);
		assert_int_equal(buf_add_list(&left_out, &names, ","), 0);
		assert_string_equal(buf_text(&seen), rows[i].seen);
		assert_string_equal(buf_text(&left_out), rows[i].left_out);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(splits_as_the_kernel),
		cmocka_unit_test(last_wins_and_all_are_there),
		cmocka_unit_test(takes_nothing_and_bounds),
		cmocka_unit_test(finds_the_boot_nic),
		cmocka_unit_test(reads_short_forms),
		cmocka_unit_test(reads_long_forms),
		cmocka_unit_test(keeps_sound_fields),
		cmocka_unit_test(reads_vlans_bonds_and_routes),
		cmocka_unit_test(follows_names_given_by_mac),
		cmocka_unit_test(reads_the_lines_of_tools),
		cmocka_unit_test(tells_off_from_one_link_off),
		cmocka_unit_test(shows_the_os_no_orders),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
