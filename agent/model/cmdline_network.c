/* SPDX-License-Identifier: MIT */
#include "model/cmdline_network.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define FIELD_SIZE 256U

/* A word that is being read. */
struct reader {
	const struct cmdline *cmdline;
	const char *name, *value;
	struct strlist *mistakes;
};

/* Notes "NAME=VALUE: WHAT 'TEXT' WHY" where is_sound is false. Returns is_sound. */
static bool check(const struct reader *reader, bool is_sound, const char *what,
	const char *text, const char *why)
{
	if (!is_sound)
		strlist_printf(reader->mistakes, "%s=%s: %s '%s' %s", reader->name,
			reader->value, what, text, why);
	return is_sound;
}

/* Splits value at its colons outside brackets; the last of max fields has all that is
 * left. A field that is too long is cut. Returns how many there are; the others stay as
 * they were. */
static size_t split(const char *value, char fields[][FIELD_SIZE], size_t max)
{
	for (size_t i = 0;; value++) {
		size_t inner = *value == '[' ? strcspn(value, "]") : 0;
		size_t len = i + 1 == max ? strlen(value)
					  : inner + strcspn(value + inner, ":");

		(void)snprintf(fields[i++], FIELD_SIZE, "%.*s", (int)len, value);
		value += len;
		if (!*value)
			return i;
	}
}

/* Copies the name or MAC of a link, or "" for a word that means the boot link. A name
 * that ifname= or bridge= gives becomes its link. Returns false, and *ret is "", where
 * text is neither. */
static bool take_link(
	const struct reader *reader, const char *text, char ret[CMDLINE_LINK_SIZE])
{
	static const char boot[] = " BOOTIF bootif all auto link ibft frommedia ";
	const struct cmdline *cmdline = reader->cmdline;
	size_t len = strlen(text);
	char name[CMDLINE_LINK_SIZE + 2];

	*ret = '\0';
	/* ifname=NAME:MAC, and bridge=NAME:LINK,..., which would have no other port here */
	for (size_t i = 0; len && i < cmdline->count; i++) {
		const char *value = cmdline->words[i].value;

		if (value && !strncmp(value, text, len) && value[len] == ':' &&
			(!strcmp(cmdline->words[i].name, "ifname") ||
				!strcmp(cmdline->words[i].name, "bridge"))) {
			text = value + len + 1;
			len = strcspn(text, ",");
			break;
		}
	}
	/* IFNAMSIZ, and what the kernel's dev_valid_name() refuses */
	if (snprintf(name, sizeof(name), " %.*s ", (int)len, text) >= (int)sizeof(name))
		return false;
	if (!len || strstr(boot, name))
		return true;
	name[len + 1] = '\0';
	return cmdline_read_mac(name + 1, ret) ||
	       (len < 16 && !strpbrk(name + 1, "/: \t\n\v\f\r") && name[1] != '.' &&
		       str_copy(ret, CMDLINE_LINK_SIZE, name + 1));
}

/* 255.255.240.0 or 20 */
static bool read_length(const char *text, bool v6, unsigned int *ret)
{
	struct in_addr mask;
	uint64_t len;

	if (!v6 && inet_pton(AF_INET, text, &mask) == 1) {
		uint32_t host = ~ntohl(mask.s_addr);

		for (len = 32; host & 1; host >>= 1)
			len--;
		if (host)
			return false;
	} else if (!str_to_u64(text, v6 ? 128 : 32, &len)) {
		return false;
	}
	*ret = (unsigned int)len;
	return true;
}

/* Copies an address without brackets and zone, and the length behind a slash, if there is one,
 * as a number or as a mask. Returns false where it is none; *ret stays then. */
static bool take_address(const char *text, char ret[64], unsigned int *ret_len)
{
	struct in6_addr address;
	const char *slash = strchr(text, '/');
	char copy[64], length[16] = "";
	bool v6;

	if (slash) /* [2001:db8::/32] and [2001:db8::]/32 */
		(void)snprintf(length, sizeof(length), "%.*s",
			(int)strcspn(slash + 1, "]"), slash + 1);
	text += *text == '[';
	if (snprintf(copy, sizeof(copy), "%.*s", (int)strcspn(text, "]%/"), text) >=
		(int)sizeof(copy))
		return false;
	v6 = strchr(copy, ':') != NULL;
	if (inet_pton(v6 ? AF_INET6 : AF_INET, copy, &address) != 1 ||
		(slash && !read_length(length, v6, ret_len)))
		return false;
	return str_copy(ret, 64, copy);
}

/* Of the long form, into which the others are brought. */
enum ip_field {
	IP_CLIENT,
	IP_SERVER,
	IP_GATEWAY,
	IP_NETMASK,
	IP_HOSTNAME,
	IP_DEVICE,
	IP_METHOD,
	IP_DNS0, /* or the MTU */
	IP_DNS1, /* or the rest, which is a MAC address */
	IP_NTP,
	IP_REST,
	IP_FIELDS
};

typedef char ip_fields[IP_FIELDS][FIELD_SIZE];

static bool read_method(const char *text, enum cmdline_ip_method *ret)
{
	static const char *const words[] = {
		[CMDLINE_IP_DHCP] =
			" dhcp on any auto dhcp4 single-dhcp both bootp rarp dhcp,dhcp6 dhcp6,dhcp ",
		[CMDLINE_IP_OFF] = " off none ",
		[CMDLINE_IP_STATIC] = " static ",
		[CMDLINE_IP_IPV6] = " auto6 dhcp6 either6 link6 "};
	char word[16];

	if (!*text || snprintf(word, sizeof(word), " %s ", text) >= (int)sizeof(word))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		if (!strstr(words[i], word))
			continue;
		*ret = (enum cmdline_ip_method)i;
		return true;
	}
	return false;
}

/* Brings the other forms into the long one. */
static void read_fields(const struct reader *reader, ip_fields fields)
{
	static const char *const names[] = {"gateway", "netmask", "hostname", "mtu"};
	const char *value = reader->value, *of[ARRAY_LEN(names)];
	size_t count = split(value, fields, IP_DNS1 + 1);
	enum cmdline_ip_method method;
	char address[64], text[4 * FIELD_SIZE];
	bool has_client = take_address(fields[0], address, &(unsigned int){0});

	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		of[i] = cmdline_last(reader->cmdline, names[i]);
		of[i] = of[i] ? of[i] : "";
	}
	if (count == 1 && has_client) /* Anaconda's */
		(void)snprintf(text, sizeof(text), "%s::%s:%s:%s:::%s", value, of[0],
			of[1], of[2], of[3]);
	else if (count == 1 || read_method(fields[1], &method))
		(void)snprintf(text, sizeof(text), ":::::%s%s",
			count == 1 && read_method(value, &method) ? ":" : "", value);
	else if (*fields[0] && !has_client && !*fields[IP_DEVICE] &&
		 take_address(fields[1], address, &(unsigned int){0})) /* live-boot's */
		(void)snprintf(text, sizeof(text), "%s::%s:%s::%s::%s", fields[1],
			fields[3], fields[2], fields[0], fields[4]);
	else
		return;
	(void)split(text, fields, IP_DNS1 + 1);
}

static void take_addresses(
	const struct reader *reader, ip_fields fields, struct cmdline_ip *ip)
{
	const struct {
		enum ip_field field;
		const char *what;
		char *to;
	} rows[] = {{IP_CLIENT, "the client address (field 1)", ip->address},
		{IP_GATEWAY, "the gateway (field 3)", ip->gateway},
		{IP_DNS0, "the first name server (field 8)", ip->dns[0]},
		{IP_DNS1, "the second name server (field 9)", ip->dns[1]},
		{IP_NTP, "the time server (field 10)", ip->ntp}};
	unsigned int len;

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const char *text = fields[rows[i].field];

		check(reader,
			!*text || take_address(
					  text, rows[i].to, i ? &len : &ip->prefix_len),
			rows[i].what, text,
			"is not an address and is left out; IPv6 stands in brackets");
	}
}

/* Behind the method. In the place of a MAC address dracut has one for the link to take on, and
 * xCAT the link's own. */
static void take_tail(
	const struct reader *reader, ip_fields fields, struct cmdline_ip *ip)
{
	char tail[FIELD_SIZE], mac[18];
	uint64_t mtu = 0;

	memcpy(tail, fields[IP_DNS1], sizeof(tail));
	if (cmdline_read_mac(tail, mac)) {
		check(reader, !*ip->device, "the MAC address", tail,
			"is left out; a link keeps its own");
		if (!*ip->device)
			memcpy(ip->device, mac, sizeof(mac));
		*fields[IP_DNS1] = '\0';
	} else {
		(void)split(tail, &fields[IP_DNS1], IP_FIELDS - IP_DNS1);
	}
	if (fields[IP_DNS0][strspn(fields[IP_DNS0], "0123456789")])
		return;
	/* 68 is the least of IPv4 (RFC 791 3.2). */
	if (*fields[IP_DNS0] &&
		check(reader, str_to_u64(fields[IP_DNS0], 65535, &mtu) && mtu >= 68,
			"the MTU", fields[IP_DNS0],
			"is not from 68 to 65535 and is left out"))
		ip->mtu = (unsigned int)mtu;
	*fields[IP_DNS0] = '\0';
}

static void take_method(
	const struct reader *reader, ip_fields fields, struct cmdline_ip *ip)
{
	const char *text = fields[IP_METHOD];
	bool has_client = *ip->address != '\0';

	ip->method = has_client ? CMDLINE_IP_STATIC : CMDLINE_IP_DHCP;
	check(reader,
		!*text || (read_method(text, &ip->method) &&
				  (has_client || ip->method != CMDLINE_IP_STATIC)),
		"the method", text,
		has_client ? "is unknown; write none for a static address"
			   : "is unknown or lacks an address; dhcp is taken");
	/* nfsroot.rst, "none": no autoconfiguration, hence static where an address is given,
	 * and DHCP where that has a typing error */
	if (ip->method == CMDLINE_IP_OFF && *fields[IP_CLIENT])
		ip->method = CMDLINE_IP_STATIC;
	if (ip->method == CMDLINE_IP_STATIC && !has_client)
		ip->method = CMDLINE_IP_DHCP;
}

/* Always true. The forms: `METHOD`, `DEVICE`, `DEVICE:METHOD[:MTU[:MAC]]`,
 * `CLIENT:SERVER:GATEWAY:NETMASK:HOSTNAME:DEVICE:METHOD[:DNS0[:DNS1[:NTP0]]]` (an MTU may
 * stand for DNS0, a MAC for DNS1), live-boot's `DEVICE:CLIENT:NETMASK:GATEWAY:DNS0`, or
 * `CLIENT` with netmask=, gateway=, hostname= and mtu=. Any field may be empty. Without METHOD
 * it is static with CLIENT, else DHCP. */
static bool read_ip(const struct reader *reader, void *item)
{
	struct cmdline_ip *ip = item;
	ip_fields fields = {{0}};
	const char *mask = fields[IP_NETMASK], *name = fields[IP_HOSTNAME];
	bool v6;

	read_fields(reader, fields);
	check(reader, take_link(reader, fields[IP_DEVICE], ip->device), "the device",
		fields[IP_DEVICE],
		"is neither a link's name nor a MAC address; the boot link is used");
	take_tail(reader, fields, ip);
	take_addresses(reader, fields, ip);
	v6 = strchr(ip->address, ':') != NULL;
	/* Without a mask the gateway is asked for all but the nearest neighbours, which
	 * is right in larger networks too. */
	if (*ip->address && (*mask || !ip->prefix_len) &&
		!check(reader, read_length(mask, v6, &ip->prefix_len) && ip->prefix_len,
			"the netmask (field 4)", mask,
			v6 ? "is not a prefix length; 64 is taken"
			   : "is neither a mask like 255.255.255.0 nor a length; 24 is taken"))
		ip->prefix_len = v6 ? 64 : 24;
	/* It is written into files and DHCP requests. */
	if (check(reader,
		    !name[strspn(name, "abcdefghijklmnopqrstuvwxyz-_."
				       "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789")],
		    "the host name (field 5)", name,
		    "holds more than letters, digits, '-', '_' and '.', and is left out"))
		(void)str_copy(ip->hostname, sizeof(ip->hostname), name);
	take_method(reader, fields, ip);
	return true;
}

static bool read_server(const struct reader *reader, void *item)
{
	unsigned int len;

	return take_address(reader->value, item, &len);
}

/* NAME:LINK, where the number ends the NAME: vlan5, vlan0005, eth0.5, eth0.0005; NUMBER */
static bool read_vlan(const struct reader *reader, void *item)
{
	char fields[2][FIELD_SIZE] = {{0}};
	struct cmdline_vlan *vlan = item;
	const char *number = fields[0];
	uint64_t id;

	(void)split(reader->value, fields, 2);
	for (const char *p = number; *p; p++)
		if (*p < '0' || *p > '9')
			number = p + 1;
	if (number != fields[0] && !str_copy(vlan->name, sizeof(vlan->name), fields[0]))
		return false;
	if (!*fields[1]) /* eth0.5 says it all */
		(void)snprintf(fields[1], sizeof(fields[1]), "%.*s",
			(int)strcspn(vlan->name, "."), vlan->name);
	number += strspn(number, "0");
	if (!str_to_u64(number, 4094, &id) || !take_link(reader, fields[1], vlan->parent))
		return false;
	vlan->id = (unsigned int)id;
	return true;
}

/* NAME[:MEMBERS[:OPTIONS[:MTU]]], the defaults as dracut.cmdline(7) has them */
static bool read_bond(const struct reader *reader, void *item)
{
	static const char *const defaults[] = {"bond0", "eth0,eth1", "balance-rr", "0"};
	char fields[4][FIELD_SIZE] = {{0}};
	struct cmdline_bond *bond = item;
	char *rest = fields[1], *name;
	uint64_t mtu = 0;

	(void)split(reader->value, fields, 4);
	for (size_t i = 0; i < ARRAY_LEN(fields); i++)
		if (!*fields[i])
			(void)str_copy(fields[i], sizeof(fields[i]), defaults[i]);
	while ((name = strsep(&rest, ",")) &&
		bond->member_count < ARRAY_LEN(bond->members))
		if (*name && check(reader,
				     take_link(reader, name,
					     bond->members[bond->member_count]),
				     "the port", name,
				     "is left out; it is not the name of a link"))
			bond->member_count++;
	/* Talos leaves out the "mode=". */
	(void)snprintf(bond->options, sizeof(bond->options), "%s%s",
		fields[2][strcspn(fields[2], "=,")] == '=' ? "" : "mode=", fields[2]);
	if (check(reader, str_to_u64(fields[3], 65535, &mtu), "the MTU", fields[3],
		    "is left out"))
		bond->mtu = (unsigned int)mtu;
	return bond->member_count && str_copy(bond->name, sizeof(bond->name), fields[0]);
}

static bool read_route(const struct reader *reader, void *item)
{
	char fields[3][FIELD_SIZE] = {{0}};
	struct cmdline_route *route = item;
	unsigned int len;

	(void)split(reader->value, fields, 3);
	route->prefix_len = strchr(fields[0], ':') ? 128 : 32;
	return take_address(fields[0], route->destination, &route->prefix_len) &&
	       (!*fields[1] || take_address(fields[1], route->gateway, &len)) &&
	       take_link(reader, fields[2], route->device);
}

#define ITEMS(items, count)                                                              \
	offsetof(struct cmdline_network, items),                                         \
		offsetof(struct cmdline_network, count),                                 \
		sizeof(((struct cmdline_network *)0)->items[0]),                         \
		ARRAY_LEN(((struct cmdline_network *)0)->items)

#define IP_FORM "ip=10.0.0.5::10.0.0.1:24::eth0:none"

enum { WORD_IP, WORD_DNS, WORD_VLAN };

static const struct word {
	const char *name;
	/* NULL: not read, but said */
	bool (*read)(const struct reader *reader, void *item);
	size_t items, count, size, max;
	bool is_list;
	const char *form;
} words[] = {
	[WORD_IP] = {"ip", read_ip, ITEMS(ips, ip_count), true, ""},
	[WORD_DNS] = {"nameserver", read_server, ITEMS(dns, dns_count), true,
		"an address"},
	[WORD_VLAN] = {"vlan_id", read_vlan, ITEMS(vlans, vlan_count), false,
		"a number from 1 to 4094"},
	{"dns", read_server, ITEMS(dns, dns_count), true, "an address"}, /* Anaconda */
	{"vlan", read_vlan, ITEMS(vlans, vlan_count), false, "vlan=eth0.5:eth0"},
	{"bond", read_bond, ITEMS(bonds, bond_count), false,
		"bond=bond0:eth0,eth1:mode=802.3ad"},
	{"rd.route", read_route, ITEMS(routes, route_count), false,
		"rd.route=10.1.0.0/16:10.0.0.1:eth0"},
	/* Of the installers of SUSE and Debian, and of Foreman's discovery image. */
	{"ifcfg", NULL, ITEMS(ips, ip_count), false, IP_FORM},
	{"hostip", NULL, ITEMS(ips, ip_count), false, IP_FORM},
	{"netcfg/get_ipaddress", NULL, ITEMS(ips, ip_count), false, IP_FORM},
	{"fdi.pxip", NULL, ITEMS(ips, ip_count), false, IP_FORM},
};

static void read_word(const struct word *word, const struct reader *reader,
	struct cmdline_network *network)
{
	size_t *count = (void *)((char *)network + word->count);
	char *item = (char *)network + word->items + *count * word->size;

	/* Tinkerbell writes vlan_id= or vlan_id=0 for none. */
	if (!*reader->value || !strcmp(reader->value, "0"))
		return;
	if (*count == word->max) {
		strlist_printf(reader->mistakes, "%s=%s: left out; %zu are read at most",
			reader->name, reader->value, word->max);
	} else if (word->read && word->read(reader, item)) {
		++*count;
	} else {
		strlist_printf(reader->mistakes, "%s=%s: left out; write %s",
			reader->name, reader->value, word->form);
		memset(item, 0, word->size);
	}
}

/* live-boot has several ip= in one word, and Anaconda several servers; dhcp,dhcp6 is one. */
static void read_list(const struct word *word, struct reader *reader, const char *value,
	struct cmdline_network *network)
{
	char copy[1024], *rest = copy;

	(void)str_copy(copy, sizeof(copy), value);
	while (rest) {
		reader->value = rest;
		rest = word->is_list ? strchr(rest, ',') : NULL;
		if (rest && str_has_prefix(rest, ",dhcp"))
			rest = NULL;
		if (rest)
			*rest++ = '\0';
		read_word(word, reader, network);
	}
}

/* Tinkerbell's static address: MAC:VLAN:CLIENT:NETMASK:GATEWAY:NAME:DNS,...:DOMAINS:NTP,... */
static void read_ipam(struct reader *reader, struct cmdline_network *network)
{
	const char *value = cmdline_last(reader->cmdline, "ipam");
	char fields[9][FIELD_SIZE] = {{0}}, ip[1024];

	if (!value)
		return;
	(void)split(value, fields, ARRAY_LEN(fields));
	(void)snprintf(ip, sizeof(ip), "%s::%s:%s:%s:%s:none:::%.*s", fields[2],
		fields[4], fields[3], fields[5], fields[0], (int)strcspn(fields[8], ","),
		fields[8]);
	reader->name = "ipam";
	read_list(&words[WORD_IP], reader, ip, network);
	read_list(&words[WORD_DNS], reader, fields[6], network);
	read_list(&words[WORD_VLAN], reader, fields[1], network);
}

/* BOOTIF= is of this boot, and bootdev= of a file; the others are xCAT's and Anaconda's. */
static void read_boot_link(struct reader *reader, struct cmdline_network *network)
{
	static const char *const names[] = {"bootdev", "ksdevice", "netdev"};
	struct err err = ERR_INIT;

	for (size_t i = 0; i < ARRAY_LEN(names) && !*network->boot_device; i++) {
		const char *link = cmdline_last(reader->cmdline, names[i]);

		if (link && !take_link(reader, link, network->boot_device))
			strlist_printf(reader->mistakes,
				"%s=%s: left out; write the name of a link or its MAC address",
				names[i], link);
	}
	if (cmdline_read_mac(network->boot_device, network->boot_mac))
		*network->boot_device = '\0';
	if (cmdline_boot_mac(reader->cmdline, network->boot_mac, &err) < 0 &&
		err.code != -ENOENT)
		strlist_add(reader->mistakes, err.text);
}

int cmdline_network_read(const struct cmdline *cmdline, struct cmdline_network *ret,
	struct strlist *mistakes)
{
	struct reader reader = {.cmdline = cmdline, .mistakes = mistakes};
	const char *ip6 = cmdline_last(cmdline, "ip6");

	*ret = (struct cmdline_network){.ip_count = 0};
	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		for (size_t k = 0; k < cmdline->count; k++) {
			const struct cmdline_word *word = &cmdline->words[k];

			reader.name = words[i].name;
			if (word->value && cmdline_is_name(word->name, reader.name))
				read_list(&words[i], &reader, word->value, ret);
			else if (words[i].read == read_bond &&
				 !strcmp(word->name, "bond"))
				read_list(
					&words[i], &reader, "bond0", ret); /* as dracut */
		}
	read_ipam(&reader, ret);
	/* Ubuntu's initramfs and MAAS: ip=off ip6=dhcp */
	if (ip6 && strcmp(ip6, "off") != 0 && ret->ip_count < ARRAY_LEN(ret->ips))
		ret->ips[ret->ip_count++].method = CMDLINE_IP_IPV6;
	read_boot_link(&reader, ret);
	return mistakes->failed ? -ENOMEM : 0;
}

bool cmdline_network_is_off(const struct cmdline_network *network)
{
	bool off = false;

	for (size_t i = 0; i < network->ip_count; i++) {
		if (network->ips[i].method != CMDLINE_IP_OFF)
			return false;
		off |= !*network->ips[i].device;
	}
	return off;
}
