/* SPDX-License-Identifier: MIT */
/* Rules about the links of `network:` and how they hang together. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "role/role_decode.h"
#include "role/role_value.h"

enum kind { ETHERNET, BOND, BRIDGE, VLAN, KIND_COUNT };

static const char *const kinds[KIND_COUNT] = {"ethernets", "bonds", "bridges", "vlans"};

/* Something that only one link may have. */
struct only {
	char text[128];
	unsigned int line;
};

struct checker {
	const struct tree_node *network;
	struct role_mistakes *mistakes;
	struct only *seen;
	size_t seen_count;
	bool out_of_memory;
};

/* An address may be a map, with its options below it. */
static const char *text_of(const struct tree_node *node)
{
	if (node && node->kind == TREE_MAP && node->count == 1)
		return node->first->key;
	return node && node->kind == TREE_SCALAR ? node->text : "";
}

static bool is_on(const struct tree_node *node)
{
	const char *text = text_of(node);

	return strcasecmp(text, "true") == 0 || strcmp(text, "yes") == 0 ||
	       strcmp(text, "on") == 0;
}

/* The first entry of the list at key. */
static const struct tree_node *first_of(const struct tree_node *link, const char *key)
{
	const struct tree_node *list = tree_child(link, key);

	return list && list->kind == TREE_LIST ? list->first : NULL;
}

/* Adds a mistake when text was there before, with what to do. */
static void check_only(struct checker *checker, const struct tree_node *node,
	const char *text, const char *advice)
{
	struct only only = {.line = node->place.line};

	(void)str_copy(only.text, sizeof(only.text), text);
	for (size_t i = 0; i < checker->seen_count; i++)
		if (strcmp(checker->seen[i].text, only.text) == 0) {
			role_mistake_add(checker->mistakes, node->place,
				"%s is given twice, first in line %u; %s", only.text,
				checker->seen[i].line, advice);
			return;
		}
	checker->out_of_memory |= array_append(&checker->seen, &checker->seen_count,
					  &only, sizeof(only)) < 0;
}

/* It may be of a kind that is only netplan's, such as a tunnel. */
static const struct tree_node *find_link(const struct checker *checker, const char *name)
{
	for (const struct tree_node *kind = checker->network->first; kind;
		kind = kind->next)
		if (tree_child(kind, name))
			return tree_child(kind, name);
	return NULL;
}

/* The name must be that of another link. */
static void check_name(struct checker *checker, const struct tree_node *link,
	const struct tree_node *node, const char *key)
{
	const char *name = text_of(node);

	/* Open vSwitch has names of its own. */
	if (*name && !tree_child(checker->network, "openvswitch") &&
		(!find_link(checker, name) || strcmp(name, link->key) == 0))
		role_mistake_add(checker->mistakes, node->place,
			"'%s': 'network' has no other link '%s'; add it or correct the name",
			key, role_show(name).text);
}

/* Keys that links of some kinds have alone, and must have. */
static void check_kind(
	struct checker *checker, const struct tree_node *link, enum kind kind)
{
	static const struct {
		const char *key;
		unsigned int may, must;
	} keys[] = {{"match", 1U << ETHERNET, 0}, {"set-name", 1U << ETHERNET, 0},
		{"interfaces", 1U << BOND | 1U << BRIDGE, 1U << BOND},
		{"parameters", 1U << BOND | 1U << BRIDGE, 0},
		{"id", 1U << VLAN, 1U << VLAN},
		/* of SR-IOV, too */
		{"link", 1U << VLAN | 1U << ETHERNET, 1U << VLAN}};
	/* The last two are of Open vSwitch. */
	static const char *const modes[] = {"", "802.3ad", "active-backup", "balance-rr",
		"balance-xor", "balance-tlb", "balance-alb", "broadcast", "balance-tcp",
		"balance-slb"};
	const struct tree_node *match = tree_child(link, "match");
	const char *mode = text_of(tree_child(tree_child(link, "parameters"), "mode"));

	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		const struct tree_node *node = tree_child(link, keys[i].key);

		if (node && !(keys[i].may & 1U << kind))
			role_mistake_add(checker->mistakes, node->key_place,
				"'%s': not of a link in '%s'", keys[i].key, kinds[kind]);
		if ((!node || (node->kind == TREE_LIST && !node->count)) &&
			keys[i].must & 1U << kind)
			role_mistake_add(checker->mistakes, link->key_place,
				"'%s': '%s' is missing, without which a link in '%s' cannot work",
				link->key, keys[i].key, kinds[kind]);
	}
	if (match && match->kind == TREE_MAP && !match->count)
		role_mistake_add(checker->mistakes, match->key_place,
			"'match': must have one of: macaddress, name, driver");
	if (kind == BOND && !str_equals_any(mode, modes, ARRAY_LEN(modes)))
		role_mistake_add(checker->mistakes, link->key_place,
			"'%s': bonds have no mode '%s'; LACP is 802.3ad, for switches without it there is active-backup",
			link->key, role_show(mode).text);
	/* IFNAMSIZ with its NUL */
	if (kind != ETHERNET && strlen(link->key) > 15)
		role_mistake_add(checker->mistakes, link->key_place,
			"'%s': the name of a link has at most 15 characters",
			role_show(link->key).text);
}

bool role_address_is_in(const char *address, const char *text)
{
	int family = strchr(address, ':') ? AF_INET6 : AF_INET;
	uint64_t prefix = family == AF_INET6 ? 128 : 32, bits = 0;
	unsigned char wanted[16] = {0}, bytes[16] = {0};
	size_t len = strcspn(text, "/");
	char host[64];

	(void)snprintf(host, sizeof(host), "%.*s", (int)len, text);
	if (inet_pton(family, address, wanted) != 1)
		return true; /* a mistake already */
	if (inet_pton(family, host, bytes) != 1 ||
		(text[len] && !str_to_u64(text + len + 1, 128, &prefix)))
		return false;
	while (bits < prefix &&
		!((bytes[bits / 8] ^ wanted[bits / 8]) & 0x80 >> bits % 8))
		bits++;
	return bits == prefix;
}

/* True when the link reaches address by one of its addresses, or by a route without a
 * router. */
static bool reaches(const struct tree_node *link, const char *address)
{
	const struct tree_node *node;

	for (node = first_of(link, "addresses"); node; node = node->next)
		if (value_link_address(text_of(node)) || /* a mistake already */
			role_address_is_in(address, text_of(node)))
			return true;
	for (node = first_of(link, "routes"); node; node = node->next)
		if (!tree_child(node, "via") &&
			role_address_is_in(address, text_of(tree_child(node, "to"))))
			return true;
	return false;
}

/* True when address is one of the link's own. */
static bool has_address(const struct tree_node *link, const char *address)
{
	size_t len = strlen(address);

	for (const struct tree_node *node = first_of(link, "addresses"); node;
		node = node->next)
		if (strncasecmp(text_of(node), address, len) == 0 &&
			text_of(node)[len] == '/')
			return true;
	return false;
}

/* route: NULL for gateway4 and gateway6. */
static void check_gateway(struct checker *checker, const struct tree_node *link,
	const struct tree_node *route, const struct tree_node *node)
{
	const char *to = route ? text_of(tree_child(route, "to")) : "default";
	const char *gateway = text_of(node);
	bool ipv6 = strchr(*gateway ? gateway : to, ':') != NULL;
	char text[128];

	if (*gateway && !is_on(tree_child(route, "on-link")) &&
		!is_on(tree_child(link, ipv6 ? "dhcp6" : "dhcp4")) &&
		!(ipv6 && strncasecmp(gateway, "fe80:", 5) == 0) &&
		!reaches(link, gateway))
		role_mistake_add(checker->mistakes, node->place,
			"'%s': '%s' is in no network of the addresses of '%s'; correct it, or use a route with 'on-link: true'",
			node->key, role_show(gateway).text, link->key);
	if (strcmp(to, "default") != 0 && strcmp(to, "0.0.0.0/0") != 0 &&
		strcmp(to, "::/0") != 0)
		return;
	if (*gateway && has_address(link, gateway))
		role_mistake_add(checker->mistakes, node->place,
			"'%s': '%s' is an address of '%s' itself; give that of the router",
			node->key, role_show(gateway).text, link->key);
	(void)snprintf(
		text, sizeof(text), "the default route of IPv%c", ipv6 ? '6' : '4');
	for (const char *const *key = (const char *const[]){"metric", "table", NULL};
		*key; key++)
		if (tree_child(route, *key))
			str_add_item(text, sizeof(text), "%s %.20s", *key,
				text_of(tree_child(route, *key)));
	check_only(checker, node ? node : route, text,
		"remove one, or give it another 'metric'");
}

/* Networks of two addresses have none of their own and none for broadcasts (RFC 3021). */
static void check_host(struct checker *checker, const struct tree_node *node)
{
	char host[16];
	struct in_addr address;
	unsigned int prefix;
	uint32_t last, own;

	if (sscanf(text_of(node), "%15[0-9.]/%2u", host, &prefix) != 2 || prefix > 30 ||
		inet_pton(AF_INET, host, &address) != 1)
		return;
	last = UINT32_MAX >> prefix;
	own = ntohl(address.s_addr) & last;
	if (own == 0 || own == last)
		role_mistake_add(checker->mistakes, node->place,
			"'addresses': '%s' is the %s; give that of this machine",
			role_show(text_of(node)).text,
			own ? "broadcast address" : "address of the network");
}

/* What a member receives goes to its bond. */
static void check_member(
	struct checker *checker, const struct tree_node *link, const char *name)
{
	const struct tree_node *member = find_link(checker, name);
	const struct tree_node *vlans = tree_child(checker->network, "vlans");
	const char *key = first_of(member, "addresses") ? "addresses" : "dhcp4";

	if (first_of(member, "addresses") || is_on(tree_child(member, key)))
		role_mistake_add(checker->mistakes, tree_child(member, key)->key_place,
			"'%s': cannot work on a member of '%s'; move it there", key,
			link->key);
	/* With other modes a VLAN may get its frames from one member. */
	if (strcmp(text_of(tree_child(tree_child(link, "parameters"), "mode")),
		    "802.3ad") != 0)
		return;
	for (const struct tree_node *vlan = vlans && member ? vlans->first : NULL; vlan;
		vlan = vlan->next)
		if (strcmp(text_of(tree_child(vlan, "link")), name) == 0)
			role_mistake_add(checker->mistakes, vlan->place,
				"'link': '%s' is a member of a bond with LACP; write 'link: %s'",
				role_show(name).text, link->key);
}

static void check_mtu(struct checker *checker, const struct tree_node *vlan)
{
	const char *name = text_of(tree_child(vlan, "link"));
	const struct tree_node *mtu = tree_child(vlan, "mtu");
	uint64_t own, most;

	if (str_to_u64(text_of(mtu), UINT16_MAX, &own) &&
		str_to_u64(text_of(tree_child(find_link(checker, name), "mtu")),
			UINT16_MAX, &most) &&
		own > most)
		role_mistake_add(checker->mistakes, mtu->place,
			"'mtu': is above that of '%s'; lower it, or raise that one",
			role_show(name).text);
}

static void check_link(
	struct checker *checker, const struct tree_node *link, enum kind kind)
{
	const struct tree_node *parent = tree_child(link, "link"), *node;
	char text[128];

	check_kind(checker, link, kind);
	(void)snprintf(text, sizeof(text), "link '%.80s'", link->key);
	check_only(checker, link, text, "give one of them another name");
	if (parent)
		check_name(checker, link, parent, "link");
	if (kind == VLAN)
		check_mtu(checker, link);
	for (node = first_of(link, "interfaces"); node; node = node->next) {
		check_name(checker, link, node, "interfaces");
		if (kind == BOND)
			check_member(checker, link, text_of(node));
		(void)snprintf(text, sizeof(text), "member '%.80s'", text_of(node));
		check_only(checker, node, text, "a link can be in one bond or bridge");
	}
	for (node = first_of(link, "addresses"); node; node = node->next) {
		check_host(checker, node);
		/* That of a host may be on several links, as for guests behind a router. */
		if (str_has_suffix(text_of(node), "/32") ||
			str_has_suffix(text_of(node), "/128"))
			continue;
		(void)snprintf(text, sizeof(text), "address '%.*s'",
			(int)strcspn(text_of(node), "/"), text_of(node));
		check_only(checker, node, text, "remove one");
	}
	for (node = first_of(link, "routes"); node; node = node->next)
		check_gateway(checker, link, node, tree_child(node, "via"));
	for (const char *const *key = (const char *const[]){"gateway4", "gateway6", NULL};
		*key; key++)
		if (tree_child(link, *key))
			check_gateway(checker, link, NULL, tree_child(link, *key));
}

static bool is_known_kind(const char *key)
{
	return str_equals_any(key, kinds, KIND_COUNT) || strcmp(key, "openvswitch") == 0;
}

int role_check_network(const struct tree_node *network, struct role_mistakes *mistakes)
{
	struct checker checker = {.network = network, .mistakes = mistakes};

	/* Whatever the kind, it is a map of maps. netplan ignores all its files when one has a
	 * list, as Talos and nmstate have it. The decoder speaks of the kinds that it knows. */
	for (const struct tree_node *node = network ? network->first : NULL; node;
		node = node->next)
		if (node->key && !is_known_kind(node->key) &&
			(node->kind == TREE_LIST ||
				(node->first && node->first->kind != TREE_MAP)))
			role_mistake_add(mistakes, node->key_place,
				"'%s': must be a map with a map for each link",
				role_show(node->key).text);

	for (unsigned int kind = 0; kind < KIND_COUNT; kind++) {
		const struct tree_node *links = tree_child(network, kinds[kind]);

		for (const struct tree_node *link = links ? links->first : NULL; link;
			link = link->next)
			if (link->key)
				check_link(&checker, link, (enum kind)kind);
	}
	free(checker.seen);
	return checker.out_of_memory ? -ENOMEM : 0;
}
