/* SPDX-License-Identifier: MIT */
#include "steps/network/network_map.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "formats/json.h"
#include "host/nic_name.h"
#include "net/address.h"
#include "role/role_tree.h"
#include "role/yaml.h"
#include "steps/network/network_pin.h"

const char *const map_kinds[MAP_KIND_COUNT] = {"ethernets", "bonds", "bridges", "vlans"};
const char *const map_kind_names[MAP_KIND_COUNT] = {"ethernet", "bond", "bridge", "vlan"};

json_t *map_get(const json_t *set, const char *path)
{
	char key[64];

	for (size_t len; set && *path; path += len + (path[len] == '.')) {
		len = strcspn(path, ".");
		(void)snprintf(key, sizeof(key), "%.*s", (int)len, path);
		set = json_object_get(set, key);
	}
	return (json_t *)set;
}

const char *map_text(const json_t *set, const char *path)
{
	const char *text = json_string_value(map_get(set, path));

	return text ? text : "";
}

const char *map_address(const json_t *entry)
{
	const char *key = json_object_iter_key(json_object_iter((json_t *)entry));

	return key ? key : json_string_value(entry);
}

bool map_is_on(const json_t *set, const char *path)
{
	const char *text = map_text(set, path);

	return json_is_true(map_get(set, path)) || strcasecmp(text, "true") == 0 ||
	       strcmp(text, "yes") == 0 || strcmp(text, "on") == 0;
}

const struct map_link *map_above(const struct map *map, const struct map_link *link)
{
	size_t at;
	json_t *member;

	for (size_t i = 0; i < map->count; i++)
		json_array_foreach(
			json_object_get(map->links[i].set, "interfaces"), at, member)
		{
			if (strcmp(json_string_value(member), link->id) == 0)
				return &map->links[i];
		}
	return NULL;
}

/* The MAC of the NIC that has this name, in the installed OS or, where that cannot be told, in
 * this boot; "" when it is not known. */
static const char *find_mac(const struct step_context *context, const char *name)
{
	const struct facts *facts = context->facts;
	const char *found = "";

	/* A root in a folder may be that of another machine. */
	if (strcmp(name, "boot") == 0 && !context->env->initramfs &&
		strlen(context->env->target_path) > 1)
		return facts->lease.mac;
	if (strcmp(name, "boot") == 0)
		return facts->nic_count == 1 ? facts->nics[0].mac : facts_boot_mac(facts);
	for (size_t i = 0; i < facts->nic_count; i++) {
		const struct fact_nic *nic = &facts->nics[i];
		enum nic_name is = nic_name_compare(context->env, facts, nic->mac, name);

		if (nic->mac[0] && is == NIC_NAME_OWN)
			return nic->mac;
		if (is == NIC_NAME_UNKNOWN && strcmp(nic->name, name) == 0)
			found = nic->mac;
	}
	return found;
}

/* 10.9.0.5/16 becomes 10.9.0.0/16, as networkd has it: ip(8) refuses the former. */
static int clear_host_bits(json_t *route)
{
	char text[ADDRESS_TEXT_MAX];
	struct address to;
	unsigned int len;

	if (sscanf(map_text(route, "to"), "%45[0-9.]/%u", text, &len) != 2 ||
		!address_parse(text, &to))
		return 0;
	for (unsigned int bit = len; bit < 32; bit++)
		to.bytes[bit / 8] &= (uint8_t) ~(0x80U >> bit % 8);
	address_format(&to, text);
	return json_object_set_new(route, "to", json_sprintf("%s/%u", text, len));
}

/* gateway4 and gateway6 become routes, and "default" a destination that every program knows. */
static int complete_routes(json_t *set)
{
	static const char *const gateways[] = {"gateway4", "gateway6"};
	json_t *route;
	size_t at;

	for (size_t i = 0; i < ARRAY_LEN(gateways); i++) {
		const char *gateway = map_text(set, gateways[i]);

		if (!*gateway)
			continue;
		if (!json_object_get(set, "routes"))
			TRY(json_object_set_new(set, "routes", json_array()));
		TRY(json_array_append_new(json_object_get(set, "routes"),
			json_pack("{s:s, s:s}", "to", "default", "via", gateway)));
		TRY(json_object_del(set, gateways[i]));
	}
	json_array_foreach(json_object_get(set, "routes"), at, route)
	{
		if (strcmp(map_text(route, "to"), "default") == 0)
			TRY(json_object_set_new(route, "to",
				json_string(strchr(map_text(route, "via"), ':')
						    ? "::/0"
						    : "0.0.0.0/0")));
		TRY(clear_host_bits(route));
	}
	return 0;
}

/* cloud-init, curtin and old Debians leave rules that name NICs by their MAC. They come before
 * .link files, so the NIC keeps that name. */
static int keep_ruled_name(
	const struct step_context *context, const char *mac, json_t *set)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char name[16], *save = NULL;

	if (!*mac ||
		env_read(context->env, "/etc/udev/rules.d/70-persistent-net.rules", &text,
			NULL) < 0 ||
		!text.len)
		return 0;
	for (char *line = strtok_r(text.bytes, "\n", &save); line;
		line = strtok_r(NULL, "\n", &save)) {
		const char *found = strstr(line, "NAME=\"");

		if (*line != '#' && strcasestr(line, mac) && found &&
			sscanf(found, "NAME=\"%15[^\"]", name) == 1)
			return json_object_set_new(set, "set-name", json_string(name));
	}
	return 0;
}

/* A NIC is known by its MAC where that can be found: the role may give it another name. */
static int add_link(struct map *map, enum map_kind kind, const char *id, json_t *set)
{
	struct map_link link = {.kind = kind, .id = id, .name = id, .set = set};
	const char *mac = map_text(set, "match.macaddress");
	const char *name = map_text(set, "match.name");

	if (kind == MAP_ETHERNET && !*mac && !strpbrk(name, "*?[!") &&
		(*name || !json_object_get(set, "match")))
		mac = find_mac(map->context, *name ? name : id);
	for (size_t i = 0; i < sizeof(link.mac) - 1 && mac[i]; i++)
		link.mac[i] = (char)tolower((unsigned char)mac[i]);
	TRY(keep_ruled_name(map->context, link.mac, set));
	if (*mac)
		TRY(json_object_set_new(
			set, "match", json_pack("{s:s}", "macaddress", link.mac)));
	else if (*name && !strpbrk(name, "*?[!"))
		link.name = map_text(set, "match.name");
	if (*map_text(set, "set-name"))
		link.name = map_text(set, "set-name");
	TRY(complete_routes(set));
	return array_append(&map->links, &map->count, &link, sizeof(link));
}

/* The VLAN in which link has the NIC of this boot's lease, 0 for untagged frames; -1: it
 * has not. A role may have links in a circle. */
static long long find_lease(
	const struct map *map, const struct map_link *link, unsigned int depth)
{
	const char *mac = map->context->facts->lease.mac;

	if (*mac && strcasecmp(link->mac, mac) == 0)
		return 0;
	for (size_t i = 0; i < map->count && depth < MAP_KIND_COUNT; i++) {
		const struct map_link *below = &map->links[i];
		bool is_vlan = strcmp(map_text(link->set, "link"), below->id) == 0;
		long long id = is_vlan || map_above(map, below) == link
				       ? find_lease(map, below, depth + 1)
				       : -1;

		if (id >= 0)
			return is_vlan ? json_integer_value(
						 json_object_get(link->set, "id"))
				       : id;
	}
	return -1;
}

/* A bond or bridge of the NIC by which the DHCP server knows the machine gets that one's
 * MAC: each program would give it another. */
static int complete_macs(struct map *map)
{
	for (size_t i = 0; i < map->count; i++) {
		const struct map_link *link = &map->links[i];

		if ((link->kind == MAP_BOND || link->kind == MAP_BRIDGE) &&
			!*map_text(link->set, "macaddress") &&
			find_lease(map, link, 0) >= 0)
			TRY(json_object_set_new(link->set, "macaddress",
				json_string(map->context->facts->lease.mac)));
	}
	return 0;
}

static int fill(struct map *map, const struct tree_node *network)
{
	map->root = network ? yaml_of_node(network) : json_object();
	for (unsigned int kind = 0; kind < MAP_KIND_COUNT; kind++) {
		const char *id;
		json_t *set;

		json_object_foreach(json_object_get(map->root, map_kinds[kind]), id, set)
			TRY(add_link(map, (enum map_kind)kind, id, set));
	}
	return map->root ? complete_macs(map) : -1;
}

int map_read(const struct step_context *context, struct map *ret, struct err *err)
{
	static const struct tree_format format = {.noun = "a role"};
	struct role_mistakes mistakes = {.count = 0};
	struct tree tree CLEANUP(tree_done) = {NULL, NULL};

	*ret = (struct map){.context = context};
	return OOM_IF(tree_read(context->role_text, context->role_len, &format, &tree,
			      &mistakes) < 0 ||
			      fill(ret, tree_child(tree.root, "network")) < 0,
		err);
}

void map_done(struct map *map)
{
	free(map->links);
	json_decref(map->root);
	*map = (struct map){.root = NULL};
}

/* True when DHCPv4 on the link gives the lease of this boot: in the same VLAN, by the
 * same MAC. */
static bool has_lease(const struct map *map, const struct map_link *link)
{
	const struct fact_lease *lease = &map->context->facts->lease;
	const char *mac = map_text(link->set, "macaddress");

	return lease->known && str_has_prefix(lease->client_id, "01") &&
	       map_is_on(link->set, "dhcp4") &&
	       strcmp(map_text(link->set, "dhcp-identifier"), "duid") != 0 &&
	       (!*mac || strcasecmp(mac, lease->mac) == 0) &&
	       find_lease(map, link, 0) == lease->vlan_id;
}

/* A number, which a role may have in quotes. */
static long long number_or(const json_t *set, const char *path, long long other)
{
	const json_t *value = map_get(set, path);

	return json_is_string(value) ? atoll(json_string_value(value))
	       : value               ? json_integer_value(value)
				     : other;
}

#define TABLE_MAIN 254

/* The default route of the link and that family, or NULL. */
static const json_t *default_route(const struct map_link *link, bool ipv6)
{
	json_t *route;
	size_t at;

	json_array_foreach(json_object_get(link->set, "routes"), at, route)
	{
		if (strcmp(map_text(route, "to"), ipv6 ? "::/0" : "0.0.0.0/0") == 0 &&
			number_or(route, "table", TABLE_MAIN) == TABLE_MAIN &&
			(!*map_text(route, "type") ||
				strcmp(map_text(route, "type"), "unicast") == 0))
			return route;
	}
	return NULL;
}

/* The fixed address of that family in the network of via, else the first; "" none. */
static void find_fixed(
	const struct map_link *link, bool ipv6, const char *via, char ret[64])
{
	struct address gateway, found;
	json_t *entry;
	size_t at;

	json_array_foreach(json_object_get(link->set, "addresses"), at, entry)
	{
		const char *text = map_address(entry);
		char host[64];

		(void)snprintf(host, sizeof(host), "%.*s", (int)strcspn(text, "/"), text);
		if (!strchr(host, ':') == ipv6 || !address_parse(host, &found) ||
			address_is_link_local(&found))
			continue;
		found.prefix_len = (unsigned int)atoi(strchr(text, '/') + 1);
		if (!*ret || (address_parse(via, &gateway) &&
				     address_in_prefix(&found, &gateway)))
			(void)str_copy(ret, 64, host);
	}
}

bool map_has_family(const struct step_context *context, bool ipv6)
{
	struct map map CLEANUP(map_done) = {.root = NULL};
	bool found = false;

	if (map_read(context, &map, NULL) < 0)
		return true; /* nothing else is known */
	for (size_t i = 0; i < map.count; i++) {
		char address[64] = "";

		find_fixed(&map.links[i], ipv6, "", address);
		found |=
			*address || map_is_on(map.links[i].set, ipv6 ? "dhcp6" : "dhcp4");
	}
	return found;
}

/* Of a link with DHCP, and of one without a default route: behind every metric of the role. */
#define RANK_DHCP (1LL << 32)
#define RANK_FIXED (RANK_DHCP + 1)

/* True when the OS may have its default route on a NIC that the map leaves to it. */
static bool leaves_uplink(const struct map *map)
{
	const struct facts *facts = map->context->facts;

	for (size_t i = 0; i < map->count; i++)
		if (find_lease(map, &map->links[i], 0) >= 0)
			return false;
	return json_object_size(map_get(map->root, "ethernets")) < facts->nic_count;
}

bool map_leaves_boot_nic(const struct step_context *context)
{
	struct map map CLEANUP(map_done) = {.root = NULL};
	const struct fact_lease *lease = &context->facts->lease;

	if (!lease->known || map_read(context, &map, NULL) < 0)
		return false;
	for (size_t i = 0; i < map.count; i++) {
		const struct map_link *link = &map.links[i];

		if (link->kind == MAP_ETHERNET && strcmp(link->id, "lo") != 0 &&
			(!link->mac[0] || strcasecmp(link->mac, lease->mac) == 0))
			return false;
	}
	return true;
}

int map_node_address(
	const struct step_context *context, char address[64], bool *ret_certain)
{
	struct map map CLEANUP(map_done) = {.root = NULL};
	bool ipv6 = strchr(context->facts->lease.address, ':') != NULL;
	long long best;

	*address = '\0';
	TRY(map_read(context, &map, NULL));
	best = RANK_FIXED + !leaves_uplink(&map);
	if (!leaves_uplink(&map) && !map_has_family(context, ipv6))
		ipv6 = !ipv6;
	for (size_t i = 0; i < map.count; i++) {
		const struct map_link *link = &map.links[i];
		const json_t *route = default_route(link, ipv6);
		bool dhcp = map_is_on(link->set, ipv6 ? "dhcp6" : "dhcp4");
		char found[64] = "";
		long long rank;

		find_fixed(link, ipv6, map_text(route, "via"), found);
		if (!*found && !ipv6 && has_lease(&map, link))
			(void)str_copy(
				found, sizeof(found), context->facts->lease.address);
		/* DHCP gives a default route, too. */
		rank = route    ? number_or(route, "metric", 0)
		       : dhcp   ? number_or(link->set,
                                        ipv6 ? "dhcp6-overrides.route-metric"
					       : "dhcp4-overrides.route-metric",
					  RANK_DHCP)
		       : *found ? RANK_FIXED
				: best;
		if (rank < best) {
			best = rank;
			(void)str_copy(address, 64, found);
		}
	}
	*ret_certain = *address != '\0';
	return !*address && best == RANK_FIXED && map_leaves_boot_nic(context);
}

/* The client identifier by which the DHCP server knows the machine. */
static int set_identifier(json_t *set, bool networkmanager)
{
	if (!map_is_on(set, "dhcp4") || json_object_get(set, "dhcp-identifier"))
		return 0;
	return networkmanager
		       ? json_object_set_new(set, "networkmanager",
				 json_pack("{s:{s:s}}", "passthrough",
					 "ipv4.dhcp-client-id", "mac"))
		       : json_object_set_new(set, "dhcp-identifier", json_string("mac"));
}

/* It has the map as it is; which program configures the links is the OS's own affair. */
static int write_netplan(const struct map *map, struct edits *edits)
{
	struct os_network os CLEANUP(os_network_done) = {.env = map->context->env,
		.facts = map->context->facts,
		.lease = &map->context->facts->lease};
	json_t *root CLEANUP(json_done) = json_object();
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;

	TRY(os_network_read_netplan(&os, &err));
	for (size_t i = 0; i < map->count; i++)
		TRY(set_identifier(
			map->links[i].set, os.renderer == FACT_NETWORK_NETWORKMANAGER));
	if (os.renderer != FACT_NETWORK_NETWORKMANAGER)
		TRY(pin_resolver(map, edits));
	TRY(json_object_set_new(map->root, "version", json_integer(2)));
	(void)json_object_del(map->root, "renderer");
	TRY(json_object_set(root, "network", map->root));
	buf_add_str(&text, MAP_WRITTEN_BY);
	yaml_write(root, &text);
	return edits_add_file(edits, "/etc/netplan/00-promenade.yaml", &text, 0600,
		"the role's 'network'");
}

/* True where the role has `boot`, and neither BOOTIF= nor a lease says which NIC that is. */
static bool misses_boot_nic(const struct map *map)
{
	return map_get(map->root, "ethernets.boot") &&
	       !map_get(map->root, "ethernets.boot.match");
}

/* Files for a NIC that is not found would take the place of those that work. */
static void leave_as_it_is(struct edits *edits)
{
	for (size_t i = 0; i < edits->count; i++)
		edits->items[i].kind = EDIT_AS_IS;
	strlist_add(&edits->warnings,
		"only a netboot knows which NIC is 'boot', so the OS's network configuration stays as it is: to apply the role's 'network' here, give 'boot' a 'match: {macaddress: ...}'");
}

int map_compute(struct step_context *context, struct edits *ret, struct err *err)
{
	struct map map CLEANUP(map_done) = {.root = NULL};
	const struct pin pin = {.env = context->env};
	bool dhcp = false;

	if (context->facts->target.network_manager == FACT_NETWORK_NONE)
		return 0; /* network_check() says so */
	TRY(map_read(context, &map, err));
	TRY(OOM_IF((context->facts->target.network_manager == FACT_NETWORK_NETPLAN
				   ? write_netplan(&map, ret)
				   : map_write(&map, ret)) < 0,
		err));
	TRY(map_set_aside(&map, ret, err));
	/* It would write netplan's or ifupdown's files again. */
	if (fs_exists(context->env->target_fd, "/etc/cloud/cloud.cfg.d"))
		edits_add_text(ret, "/etc/cloud/cloud.cfg.d/99-promenade-network.cfg",
			MAP_WRITTEN_BY "network: {config: disabled}\n",
			"cloud-init leaves the network to the role");
	for (size_t i = 0; i < ret->count; i++)
		ret->items[i].owner = MAP_OWNER;
	for (size_t i = 0; i < map.count; i++)
		dhcp |= map_is_on(map.links[i].set, "dhcp4");
	if (dhcp && context->facts->target.network_manager == FACT_NETWORK_IFUPDOWN)
		TRY(pin_dhcp_client(&pin, ret, err));
	if (misses_boot_nic(&map))
		leave_as_it_is(ret);
	return 0;
}

int map_second_address(
	const struct step_context *context, const char *first, char ret[64])
{
	struct map map CLEANUP(map_done) = {.root = NULL};
	const bool is_ipv6 = strchr(first, ':') != NULL;

	TRY(map_read(context, &map, NULL));
	for (size_t i = 0; i < map.count && !*ret; i++) {
		const struct map_link *link = &map.links[i];
		char own[64] = "";

		find_fixed(link, is_ipv6, first, own);
		if (strcasecmp(own, first) == 0 ||
			(has_lease(&map, link) &&
				strcmp(context->facts->lease.address, first) == 0))
			find_fixed(link, !is_ipv6,
				map_text(default_route(link, !is_ipv6), "via"), ret);
	}
	return 0;
}
