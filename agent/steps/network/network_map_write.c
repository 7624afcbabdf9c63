/* SPDX-License-Identifier: MIT */
/* Writes the map for each program that configures links. */
#include <stdio.h>
#include <string.h>

#include "crypto/verify.h"
#include "steps/network/network_map.h"
#include "steps/network/network_pin.h"

#define NETWORKD_DIR "/etc/systemd/network"

enum program { NETWORKD, KEYFILE, IFUPDOWN, PROGRAM_COUNT };

/* A key of netplan, and what the programs call it: SECTION.KEY, or with ifupdown the
 * option of a stanza or the word of ip(8). networkd has those of the sections in NETDEV
 * in a file of their own. What begins with '!' says the opposite. */
struct setting {
	const char *path;
	const char *keys[PROGRAM_COUNT];
	/* 'm': in ms; 'c': in s, and ip wants 10 ms; '1': a number for yes */
	char form;
};

static const char netdev[] = "NetDev Bond Bridge VLAN";

#define OF_BOND(path, networkd, kernel, form)                                            \
	{                                                                                \
		"parameters." path, {"Bond." networkd, "bond." kernel, kernel}, form     \
	}
#define OF_DHCP(version, path, networkd, networkmanager, ifupdown)                       \
	{                                                                                \
		"dhcp" version "-overrides." path,                                       \
			{"DHCPv" version "." networkd, networkmanager, ifupdown}, 0      \
	}

static const struct setting of_link[] = {
	{"mtu", {"Link.MTUBytes", "ethernet.mtu", NULL}, 0},
	{"macaddress", {"Link.MACAddress", "ethernet.cloned-mac-address", "hwaddress"},
		0},
	{"optional", {"!Link.RequiredForOnline", NULL, NULL}, 0},
	{"ignore-carrier", {"Network.ConfigureWithoutCarrier", NULL, NULL}, 0},
	{"critical", {"Network.KeepConfiguration", NULL, NULL}, 0},
	{"accept-ra", {"Network.IPv6AcceptRA", NULL, NULL}, 0},
	{"nameservers.addresses", {"Network.DNS", NULL, "dns-nameservers"}, 0},
	{"nameservers.search", {"Network.Domains", NULL, "dns-search"}, 0},
	OF_DHCP("4", "route-metric", "RouteMetric", "ipv4.route-metric", "metric"),
	OF_DHCP("4", "hostname", "Hostname", "ipv4.dhcp-hostname", "hostname"),
	OF_DHCP("4", "use-dns", "UseDNS", "!ipv4.ignore-auto-dns", NULL),
	OF_DHCP("4", "use-routes", "UseRoutes", "!ipv4.ignore-auto-routes", NULL),
	{"dhcp4-overrides.use-routes", {NULL, "!ipv4.never-default", NULL}, 0},
	OF_DHCP("4", "send-hostname", "SendHostname", "ipv4.dhcp-send-hostname", NULL),
	OF_DHCP("4", "use-hostname", "UseHostname", NULL, NULL),
	OF_DHCP("4", "use-domains", "UseDomains", NULL, NULL),
	OF_DHCP("4", "use-ntp", "UseNTP", NULL, NULL),
	OF_DHCP("4", "use-mtu", "UseMTU", NULL, NULL),
	OF_DHCP("6", "use-dns", "UseDNS", "!ipv6.ignore-auto-dns", NULL),
	OF_DHCP("6", "use-domains", "UseDomains", NULL, NULL),
	OF_DHCP("6", "use-ntp", "UseNTP", NULL, NULL),
	{"id", {"VLAN.Id", "vlan.id", NULL}, 0}, {NULL, {NULL, NULL, NULL}, 0}};

/* Of bonds, by the words of the kernel. */
static const struct setting of_bond[] = {OF_BOND("mode", "Mode", "mode", 0),
	OF_BOND("lacp-rate", "LACPTransmitRate", "lacp_rate", 0),
	OF_BOND("mii-monitor-interval", "MIIMonitorSec", "miimon", 'm'),
	OF_BOND("min-links", "MinLinks", "min_links", 0),
	OF_BOND("transmit-hash-policy", "TransmitHashPolicy", "xmit_hash_policy", 0),
	OF_BOND("ad-select", "AdSelect", "ad_select", 0),
	OF_BOND("all-slaves-active", "AllSlavesActive", "all_slaves_active", '1'),
	OF_BOND("arp-interval", "ARPIntervalSec", "arp_interval", 'm'),
	OF_BOND("arp-ip-targets", "ARPIPTargets", "arp_ip_target", 0),
	OF_BOND("arp-validate", "ARPValidate", "arp_validate", 0),
	OF_BOND("arp-all-targets", "ARPAllTargets", "arp_all_targets", 0),
	OF_BOND("up-delay", "UpDelaySec", "updelay", 'm'),
	OF_BOND("down-delay", "DownDelaySec", "downdelay", 'm'),
	OF_BOND("fail-over-mac-policy", "FailOverMACPolicy", "fail_over_mac", 0),
	OF_BOND("gratuitous-arp", "GratuitousARP", "num_grat_arp", 0),
	OF_BOND("gratuitious-arp", "GratuitousARP", "num_grat_arp", 0),
	OF_BOND("packets-per-slave", "PacketsPerSlave", "packets_per_slave", 0),
	OF_BOND("primary-reselect-policy", "PrimaryReselectPolicy", "primary_reselect",
		0),
	OF_BOND("resend-igmp", "ResendIGMP", "resend_igmp", 0),
	OF_BOND("learn-packet-interval", "LearnPacketIntervalSec", "lp_interval", 0),
	{"parameters.primary", {NULL, "bond.primary", "primary"}, 0},
	{NULL, {NULL, NULL, NULL}, 0}};

#define OF_BRIDGE(path, networkd, networkmanager, ip, form)                              \
	{                                                                                \
		"parameters." path, {"Bridge." networkd, "bridge." networkmanager, ip},  \
			form                                                             \
	}

static const struct setting of_bridge[] = {
	OF_BRIDGE("stp", "STP", "stp", "stp_state", '1'),
	OF_BRIDGE("forward-delay", "ForwardDelaySec", "forward-delay", "forward_delay",
		'c'),
	OF_BRIDGE("hello-time", "HelloTimeSec", "hello-time", "hello_time", 'c'),
	OF_BRIDGE("max-age", "MaxAgeSec", "max-age", "max_age", 'c'),
	OF_BRIDGE("ageing-time", "AgeingTimeSec", "ageing-time", "ageing_time", 'c'),
	OF_BRIDGE("priority", "Priority", "priority", "priority", 0),
	{NULL, {NULL, NULL, NULL}, 0}};

/* NetworkManager and ip-route(8) have the destination, router and metric first. */
static const struct setting of_route[] = {{"to", {"Route.Destination", NULL, NULL}, 0},
	{"via", {"Route.Gateway", NULL, "via"}, 0},
	{"metric", {"Route.Metric", NULL, "metric"}, 0},
	{"from", {"Route.PreferredSource", "src", "src"}, 0},
	{"table", {"Route.Table", "table", "table"}, 0},
	{"mtu", {"Route.MTUBytes", "mtu", "mtu"}, 0},
	{"on-link", {"Route.GatewayOnLink", "onlink", NULL}, 0},
	{"type", {"Route.Type", "type", NULL}, 0},
	{"scope", {"Route.Scope", NULL, NULL}, 0}, {NULL, {NULL, NULL, NULL}, 0}};

/* Of an entry of `addresses`. Without sections: they stand in that of the address. */
static const struct setting of_address[] = {{"label", {"Label", NULL, "label"}, 0},
	{"lifetime", {"PreferredLifetime", NULL, "preferred-lifetime"}, 0},
	{NULL, {NULL, NULL, NULL}, 0}};

/* How a setting is written: what stands before its key, before its value, behind it, and
 * between the entries of a list. */
struct style {
	enum program program;
	const char *before, *between, *after, *list;
	bool netdev; /* networkd: the sections of that file, else the others */
};

static const struct style networkd_style = {NETWORKD, "", "=", "\n", " ", false};
static const struct style netdev_style = {NETWORKD, "", "=", "\n", " ", true};
static const struct style keyfile_style = {KEYFILE, "", "=", "\n", ";", false};
static const struct style bond_style = {KEYFILE, "", "=", "\n", ",", false};
static const struct style keyfile_options = {KEYFILE, ",", "=", "", "", false};
static const struct style link_words = {IFUPDOWN, " ", " ", "", ",", false};
static const struct style stanza_style = {IFUPDOWN, "\t", " ", "\n", " ", false};
static const struct style route_words = {IFUPDOWN, " ", " ", "", "", false};

static void add_value(
	struct buf *text, const json_t *value, enum program program, char form)
{
	static const char *const words[PROGRAM_COUNT][2] = {
		{"no", "yes"}, {"false", "true"}, {"off", "on"}};
	static const char *const switches[] = {"no", "yes", "off", "on", "false", "true"};
	const char *string = json_string_value(value);
	const char *unit = string ? string + strspn(string, "0123456789") : "";
	int is_on = json_is_boolean(value) ? json_is_true(value) : -1;

	for (size_t i = 0; string && i < ARRAY_LEN(switches); i++)
		if (strcmp(string, switches[i]) == 0)
			is_on = i & 1;
	if (is_on >= 0 && form == '1' && program != NETWORKD)
		buf_printf(text, "%d", is_on);
	else if (is_on >= 0)
		buf_add_str(text, words[program][is_on ^ (form == '!')]);
	else if (string)
		buf_add(text, string, form ? (size_t)(unit - string) : strlen(string));
	else
		buf_printf(text, "%lld", (long long)json_integer_value(value));
	if (form == 'm') /* netplan takes "1s" as well */
		buf_printf(text, "%s%s", strcmp(unit, "s") == 0 ? "000" : "",
			program == NETWORKD ? "ms" : "");
	if (form == 'c' && program == IFUPDOWN)
		buf_add_str(text, "00");
}

static void add_setting(struct buf *text, const struct style *style, const char *key,
	const json_t *value, char form)
{
	size_t count = json_is_array(value) ? json_array_size(value) : 1;

	if (!count)
		return; /* Installers write empty lists; ifupdown refuses an empty option. */
	buf_printf(text, "%s%s%s", style->before, key, style->between);
	for (size_t i = 0; i < count; i++) {
		buf_add_str(text, i ? style->list : "");
		add_value(text, json_is_array(value) ? json_array_get(value, i) : value,
			style->program, form);
	}
	buf_add_str(text, style->after);
}

/* Words for one line have no sections. */
static void add_settings(struct buf *text, const struct style *style,
	const struct setting *settings, const json_t *set)
{
	char section[32] = "";

	for (; settings->path; settings++) {
		const char *key = settings->keys[style->program], *dot;
		const json_t *value = map_get(set, settings->path);
		char name[32] = "", form = settings->form;

		if (!key || !value)
			continue;
		if (*key == '!')
			form = *key++;
		dot = strchr(key, '.');
		if (dot)
			(void)snprintf(name, sizeof(name), "%.*s", (int)(dot - key), key);
		if (style->program == NETWORKD &&
			(strstr(netdev, name) != NULL) != style->netdev)
			continue;
		if (strcmp(section, name) != 0 && *style->after)
			buf_printf(text, "\n[%s]\n", name);
		(void)str_copy(section, sizeof(section), name);
		add_setting(text, style, dot ? dot + 1 : key, value, form);
	}
}

/* Adds the file of a link, whose name begins so that the program reads it before others.
 * '-' sorts before '0': of the files that match a link networkd takes the first, and
 * 00-all.network may match every one. */
static int add_file(struct edits *edits, const char *folder, const struct map_link *link,
	const char *suffix, const struct buf *text)
{
	return edits_add_file(edits,
		PATH("%s/%s-promenade-%s%s", folder,
			strcmp(suffix, ".network") == 0 ? "0" : "00", link->id, suffix),
		text, strcmp(suffix, ".nmconnection") == 0 ? 0600 : 0644,
		"the role's 'network'");
}

/* The name in the installed OS of the link that others call id. */
static const char *name_of(const struct map *map, const char *id)
{
	for (size_t i = 0; i < map->count; i++)
		if (strcmp(map->links[i].id, id) == 0)
			return map->links[i].name;
	return id;
}

/* udev reads it. Only a NIC has a path: a VLAN has the MAC of the link below it. By the further
 * names other configurations still find the NIC, the one that is taken back for example. */
static int write_name(const struct map_link *link, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text,
		MAP_WRITTEN_BY "[Match]\nMACAddress=%s\nPath=?*\n\n[Link]\nName=%s\n"
			       "AlternativeNamesPolicy=database onboard slot path\n",
		link->mac, link->name);
	return add_file(edits, NETWORKD_DIR, link, ".link", &text);
}

/* True for the member that its bond prefers, which NetworkManager knows by its name alone. */
static bool is_primary(const struct map *map, const struct map_link *link)
{
	const struct map_link *above = map_above(map, link);

	return above &&
	       strcmp(map_text(above->set, "parameters.primary"), link->name) == 0;
}

/* A member has no addresses of its own. */
static void add_networkd_network(const struct map *map, const struct map_link *link,
	const struct map_link *above, struct buf *text)
{
	static const char *const dhcp[2][2] = {{"no", "ipv6"}, {"ipv4", "yes"}};
	bool dhcp4 = map_is_on(link->set, "dhcp4"), dhcp6 = map_is_on(link->set, "dhcp6");
	json_t *item;
	size_t at;

	buf_add_str(text, "\n[Network]\n");
	if (above)
		buf_printf(text, "%s=%s\nLinkLocalAddressing=no\n%s",
			above->kind == MAP_BOND ? "Bond" : "Bridge", above->name,
			is_primary(map, link) ? "PrimarySlave=yes\n" : "");
	else
		buf_printf(text, "DHCP=%s\n", dhcp[dhcp4][dhcp6]);
	/* A bridge without ports never has a carrier. */
	if (link->kind != MAP_ETHERNET && !json_object_get(link->set, "ignore-carrier"))
		buf_add_str(text, "ConfigureWithoutCarrier=yes\n");
	for (size_t i = 0; i < map->count; i++)
		if (strcmp(map_text(map->links[i].set, "link"), link->id) == 0)
			buf_printf(text, "VLAN=%s\n", map->links[i].name);
	json_array_foreach(json_object_get(link->set, "addresses"), at, item)
	{
		if (json_is_string(item))
			buf_printf(text, "Address=%s\n", json_string_value(item));
	}
	if (dhcp4 && !above)
		buf_printf(text, "\n[DHCPv4]\nClientIdentifier=%s\n%s",
			strcmp(map_text(link->set, "dhcp-identifier"), "duid") == 0
				? "duid"
				: "mac",
			map_get(link->set, "dhcp4-overrides.use-mtu") ? ""
								      : "UseMTU=yes\n");
}

/* Kind= (before systemd 251 only Type=) excludes links with the MAC of one below. A member gets
 * that of its bond, which the other members' files match as well and say the same. */
static void add_networkd_match(const struct map_link *link, struct buf *text)
{
	buf_add_str(text, "[Match]\n");
	if (link->mac[0])
		buf_printf(text, "MACAddress=%s%s%s\nKind=!*\nType=!vlan bond bridge\n",
			link->mac, *map_text(link->set, "macaddress") ? " " : "",
			map_text(link->set, "macaddress"));
	else if (!json_object_get(link->set, "match"))
		buf_printf(text, "Name=%s\n", link->name);
	if (*map_text(link->set, "match.name"))
		buf_printf(text, "Name=%s\n", map_text(link->set, "match.name"));
	if (*map_text(link->set, "match.driver"))
		buf_printf(text, "Driver=%s\n", map_text(link->set, "match.driver"));
}

void map_add_networkd(
	const struct map *map, const struct map_link *link, struct buf *text)
{
	json_t *route, *entry;
	size_t at;

	add_networkd_match(link, text);
	add_networkd_network(map, link, map_above(map, link), text);
	add_settings(text, &networkd_style, of_link, link->set);
	json_array_foreach(json_object_get(link->set, "addresses"), at, entry)
	{
		if (json_is_string(entry))
			continue;
		buf_printf(text, "\n[Address]\nAddress=%s\n", map_address(entry));
		add_settings(text, &netdev_style, of_address,
			json_object_get(entry, map_address(entry)));
	}
	json_array_foreach(json_object_get(link->set, "routes"), at, route)
	{
		add_settings(text, &networkd_style, of_route, route);
	}
}

static void add_device_settings(
	struct buf *text, const struct style *style, const struct map_link *link)
{
	if (link->kind == MAP_BOND)
		add_settings(text, style == &keyfile_style ? &bond_style : style, of_bond,
			link->set);
	if (link->kind == MAP_BRIDGE)
		add_settings(text, style, of_bridge, link->set);
}

static int write_networkd(
	const struct map *map, const struct map_link *link, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT, device CLEANUP(buf_done) = BUF_INIT;

	if (link->kind != MAP_ETHERNET) {
		buf_printf(&device, MAP_WRITTEN_BY "[NetDev]\nName=%s\nKind=%s\n",
			link->name, map_kind_names[link->kind]);
		if (*map_text(link->set, "macaddress"))
			buf_printf(&device, "MACAddress=%s\n",
				map_text(link->set, "macaddress"));
		add_settings(&device, &netdev_style, of_link, link->set);
		add_device_settings(&device, &netdev_style, link);
		TRY(add_file(edits, NETWORKD_DIR, link, ".netdev", &device));
	}
	buf_add_str(&text, MAP_WRITTEN_BY);
	map_add_networkd(map, link, &text);
	return add_file(edits, NETWORKD_DIR, link, ".network", &text);
}

/* Of version 8 (RFC 9562), from the link's name: the same at every boot. */
static void make_uuid(const char *id, char uuid[37])
{
	char hex[65] = "";

	IGNORE_RESULT(verify_sha256_of(id, strlen(id), hex, NULL)); /* empty then */
	(void)snprintf(uuid, 37, "%.8s-%.4s-8%.3s-b%.3s-%.12s", hex, hex + 8, hex + 12,
		hex + 15, hex + 18);
}

static bool is_ipv6(const json_t *value)
{
	return strchr(map_address(value), ':') != NULL;
}

static void add_keyfile_routes(const struct map_link *link, bool ipv6, struct buf *text)
{
	json_t *item;
	size_t at, count = 0;

	json_array_foreach(json_object_get(link->set, "routes"), at, item)
	{
		const char *to = map_text(item, "to"), *via = map_text(item, "via");
		struct buf options CLEANUP(buf_done) = BUF_INIT;

		if ((strchr(*via ? via : to, ':') != NULL) != ipv6)
			continue;
		buf_printf(text, "route%zu=%s%s%s", ++count, to, *via ? "," : "", via);
		if (json_object_get(item, "metric")) {
			buf_add_str(text, *via ? "," : ",,");
			add_value(text, json_object_get(item, "metric"), KEYFILE, 0);
		}
		add_settings(&options, &keyfile_options, of_route, item);
		if (options.len)
			buf_printf(
				text, "\nroute%zu_options=%s", count, options.bytes + 1);
		buf_add_str(text, "\n");
	}
}

static void add_keyfile_family(const struct map_link *link, bool ipv6, struct buf *text)
{
	const json_t *search = map_get(link->set, "nameservers.search");
	/* A link without an address, below a VLAN, is not ready while it waits for a router. */
	bool routed = json_object_get(link->set, "accept-ra")
			      ? map_is_on(link->set, "accept-ra")
			      : map_is_on(link->set, "dhcp4") ||
					json_array_size(
						json_object_get(link->set, "addresses"));
	bool automatic =
		map_is_on(link->set, ipv6 ? "dhcp6" : "dhcp4") || (ipv6 && routed);
	size_t at, count = 0, servers = 0;
	json_t *item;

	buf_printf(text, "\n[ipv%c]\n", ipv6 ? '6' : '4');
	json_array_foreach(json_object_get(link->set, "addresses"), at, item)
	{
		if (is_ipv6(item) == ipv6)
			buf_printf(text, "address%zu=%s\n", ++count, map_address(item));
	}
	buf_printf(text, "method=%s\n",
		automatic ? "auto"
		: count   ? "manual"
		: ipv6    ? "link-local"
			  : "disabled");
	if (!ipv6 && automatic &&
		strcmp(map_text(link->set, "dhcp-identifier"), "duid") != 0)
		buf_add_str(text, "dhcp-client-id=mac\n");
	json_array_foreach(map_get(link->set, "nameservers.addresses"), at, item)
	{
		if (is_ipv6(item) == ipv6)
			buf_printf(text, "%s%s;",
				servers++ ? "" : "dns=", json_string_value(item));
	}
	buf_add_str(text, servers ? "\n" : "");
	if (search && (automatic || count))
		add_setting(text, &keyfile_style, "dns-search", search, 0);
	add_keyfile_routes(link, ipv6, text);
}

static const char *type_of(const struct map_link *link)
{
	return strcmp(link->name, "lo") == 0 ? "loopback"
	       : strlen(link->mac) > 17      ? "infiniband"
					     : map_kind_names[link->kind];
}

void map_add_keyfile(const struct map *map, const struct map_link *link, struct buf *text)
{
	const char *parent = map_text(link->set, "link"), *key;
	char uuid[37];
	json_t *value;

	/* A distribution may have NICs change their MAC. */
	if (link->mac[0])
		buf_printf(text, "\n[%s]\nmac-address=%s\n%s", type_of(link), link->mac,
			*map_text(link->set, "macaddress") || strlen(link->mac) > 17
				? ""
				: "cloned-mac-address=preserve\n");
	if (*map_text(link->set, "match.name"))
		buf_printf(text, "\n[match]\ninterface-name=%s;\n",
			map_text(link->set, "match.name"));
	if (link->kind == MAP_VLAN) {
		make_uuid(parent, uuid);
		buf_printf(text, "\n[vlan]\nparent=%s\n", uuid);
	}
	add_settings(text, &keyfile_style, of_link, link->set);
	add_device_settings(text, &keyfile_style, link);
	if (!map_above(map, link)) {
		add_keyfile_family(link, false, text);
		add_keyfile_family(link, true, text);
	}
	/* SECTION.KEY; the last of several lines with one key counts. */
	json_object_foreach(map_get(link->set, "networkmanager.passthrough"), key, value)
	{
		const char *dot = strchr(key, '.');

		if (dot)
			buf_printf(text, "\n[%.*s]\n", (int)(dot - key), key);
		if (dot)
			add_setting(text, &keyfile_style, dot + 1, value, 0);
	}
}

/* Of several profiles that match a link NetworkManager takes the one of the highest
 * priority. */
static int write_keyfile(
	const struct map *map, const struct map_link *link, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const struct map_link *above = map_above(map, link);
	char uuid[37];

	make_uuid(link->id, uuid);
	buf_printf(&text,
		MAP_WRITTEN_BY "[connection]\nid=promenade-%s\nuuid=%s\ntype=%s\n"
			       "autoconnect-priority=999\n",
		link->id, uuid, type_of(link));
	if (!link->mac[0] && !json_object_get(link->set, "match"))
		buf_printf(&text, "interface-name=%s\n", link->name);
	if (above) {
		make_uuid(above->id, uuid);
		buf_printf(&text, "master=%s\nslave-type=%s\n", uuid,
			map_kind_names[above->kind]);
	}
	map_add_keyfile(map, link, &text);
	return add_file(edits, "/etc/NetworkManager/system-connections", link,
		".nmconnection", &text);
}

/* A stanza for DHCP has no option for it. */
static void add_stanza_mtu(
	const struct map_link *link, const char *when, const char *name, struct buf *text)
{
	const json_t *mtu = json_object_get(link->set, "mtu");

	if (!mtu)
		return;
	buf_printf(text, "\t%s ip link set %s mtu ", when, name);
	add_value(text, mtu, IFUPDOWN, 0);
	buf_add_str(text, "\n");
}

/* ip makes bonds and bridges: ifupdown's own options for them need packages that may be
 * missing. A bond takes no member that is up, and ip would set it down too late. */
static void add_members(
	const struct map *map, const struct map_link *link, struct buf *text)
{
	const char *name = link->name;

	buf_printf(text, "\tpre-up [ -e /sys/class/net/%s ] || ip link add %s type %s",
		name, name, map_kind_names[link->kind]);
	add_device_settings(text, &link_words, link);
	buf_add_str(text, "\n");
	for (size_t i = 0; i < map->count; i++) {
		const struct map_link *member = &map->links[i];

		if (map_above(map, member) != link)
			continue;
		if (member->kind != MAP_ETHERNET)
			buf_printf(text, "\tpre-up ifup %s || true\n", member->name);
		else
			add_stanza_mtu(member, "pre-up", member->name, text);
		if (link->kind == MAP_BOND)
			buf_printf(text, "\tpre-up ip link set %s down\n", member->name);
		buf_printf(text,
			"\tpre-up ip link set %s master %s\n\tpre-up ip link set %s up\n",
			member->name, name, member->name);
	}
}

static void add_stanza_routes(const struct map_link *link, bool ipv6, struct buf *text)
{
	const json_t *routes = json_object_get(link->set, "routes");

	/* Those without a router come first: they may be the way to the routers. */
	for (size_t at = 0, count = json_array_size(routes); at < 2 * count; at++) {
		const json_t *item = json_array_get(routes, at % count);
		const char *to = map_text(item, "to"), *via = map_text(item, "via");
		const char *type = map_text(item, "type");

		if (!*via != (at < count) || !strchr(*via ? via : to, ':') == ipv6)
			continue;
		buf_printf(text, "\tup ip%s route replace %s%s%s", ipv6 ? " -6" : "",
			type, *type ? " " : "", to);
		add_settings(text, &route_words, of_route, item);
		/* Routes like "blackhole" lead to no link. */
		if (*via || !*type || strcmp(type, "local") == 0)
			buf_add_str(text, " dev $IFACE");
		buf_add_str(text, map_is_on(item, "on-link") ? " onlink\n" : "\n");
	}
}

static bool is_off(const struct map_link *link, const char *path)
{
	return map_get(link->set, path) && !map_is_on(link->set, path);
}

/* The lines that a link has once, whatever its addresses. */
static void add_stanza_link(
	const struct map *map, const struct map_link *link, struct buf *text)
{
	const char *below = name_of(map, map_text(link->set, "link"));

	if (link->kind == MAP_VLAN) {
		buf_printf(text,
			"\tvlan-raw-device %s\n"
			"\tpre-up ifup %s || true\n"
			"\tpre-up [ -e /sys/class/net/%s ] || ip link add link %s name %s type vlan id ",
			below, below, link->name, below, link->name);
		add_value(text, json_object_get(link->set, "id"), IFUPDOWN, 0);
		buf_add_str(text, "\n");
	}
	if (link->kind == MAP_BOND || link->kind == MAP_BRIDGE)
		add_members(map, link, text);
	add_stanza_mtu(link, "up", "$IFACE", text);
	/* The DHCP client has set them by then. */
	if (is_off(link, "dhcp4-overrides.use-routes"))
		buf_add_str(text, "\tup ip -4 route flush dev $IFACE scope global\n");
	add_settings(text, &stanza_style, of_link, link->set);
}

/* Each address is a stanza of its own; the first of the link has all else. */
void map_add_stanzas(const struct map *map, const struct map_link *link, struct buf *text)
{
	bool first = true;

	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		struct strlist stanzas CLEANUP(strlist_done) = STRLIST_INIT;
		/* A node of Kubernetes forwards packets; the kernel then heeds no router with 1. */
		const char *routers = !ipv6                       ? ""
				      : is_off(link, "accept-ra") ? "\taccept_ra 0\n"
								  : "\taccept_ra 2\n";
		json_t *item;
		size_t at;

		if (map_is_on(link->set, ipv6 ? "dhcp6" : "dhcp4"))
			strlist_add(&stanzas, "dhcp\n");
		else if (ipv6 && map_is_on(link->set, "accept-ra"))
			strlist_add(&stanzas, "auto\n");
		json_array_foreach(json_object_get(link->set, "addresses"), at, item)
		{
			struct buf options CLEANUP(buf_done) = BUF_INIT;

			if (is_ipv6(item) != ipv6)
				continue;
			add_settings(&options, &stanza_style, of_address,
				json_object_get(item, map_address(item)));
			strlist_printf(&stanzas, "static\n\taddress %s\n%s%s",
				map_address(item), routers, buf_text(&options));
		}
		if (!ipv6 && !stanzas.count)
			strlist_add(&stanzas, "manual\n");
		for (size_t i = 0; i < stanzas.count; i++) {
			buf_printf(text, "iface %s %s %s", link->name,
				ipv6 ? "inet6" : "inet", stanzas.items[i]);
			if (first)
				add_stanza_link(map, link, text);
			first = false;
			if (i == 0)
				add_stanza_routes(link, ipv6, text);
		}
		text->failed |= stanzas.failed;
	}
}

static int write_ifupdown(const struct map *map, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_add_str(&text, MAP_WRITTEN_BY);
	for (size_t i = 0; i < map->count; i++) {
		const struct map_link *link = &map->links[i];
		const char *pattern =
			link->mac[0] ? "" : map_text(link->set, "match.name");

		if (link->mac[0]) /* stanzas have names alone */
			TRY(write_name(link, edits));
		if (is_off(link, "dhcp4-overrides.use-dns"))
			strlist_printf(&edits->warnings,
				"ifupdown cannot keep the DNS servers of one link out ('use-dns' of '%s'): to have others, write 'supersede domain-name-servers ADDRESS;' into '" PIN_DHCLIENT
				"'",
				link->id);
		if (link->kind == MAP_ETHERNET && map_above(map, link))
			continue;
		buf_printf(&text,
			strpbrk(pattern, "*?[") ? "\nauto /%s=%s\n" : "\nauto %s%s\n",
			strpbrk(pattern, "*?[") ? pattern : "", link->name);
		map_add_stanzas(map, link, &text);
	}
	TRY(pin_resolver(map, edits));
	return edits_add_file(edits, MAP_INTERFACES, &text, 0644, "the role's 'network'");
}

int map_write(const struct map *map, struct edits *edits)
{
	enum fact_network_manager manager = map->context->facts->target.network_manager;

	for (size_t i = 0; i < map->count; i++) {
		json_t *parameters = json_object_get(map->links[i].set, "parameters");
		const char *primary = map_text(parameters, "primary");

		if (*primary)
			TRY(json_object_set_new(parameters, "primary",
				json_string(name_of(map, primary))));
	}
	if (manager == FACT_NETWORK_IFUPDOWN)
		return write_ifupdown(map, edits);
	for (size_t i = 0; i < map->count; i++) {
		const struct map_link *link = &map->links[i];

		if (manager == FACT_NETWORK_NETWORKD)
			TRY(write_networkd(map, link, edits));
		else
			TRY(write_keyfile(map, link, edits));
		if (link->mac[0] &&
			(*map_text(link->set, "set-name") || is_primary(map, link)))
			TRY(write_name(link, edits));
	}
	return manager == FACT_NETWORK_NETWORKD ? pin_resolver(map, edits) : 0;
}
