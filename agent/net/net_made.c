/* SPDX-License-Identifier: MIT */
/*
 * Links that the agent makes: the bonds and VLANs that the kernel command line names, the VLANs
 * that are heard on a link where no DHCP server answers without a tag, and a bond for a port-channel
 * that one link does not open. Nobody else makes any in the initramfs, so each is ours, also after
 * a crash.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/module/module.h"
#include "net/net_state.h"

/* A server answers within a second; the second DISCOVER is sent after two. */
#define SILENT_DISCOVERS 2U
/* A port-channel that is content with one link has opened after 2 s. */
#define ONE_LINK_MS 15000U
/* How long what failed is not tried again. Each try of a port takes its carrier away. */
#define MAKE_RETRY_MS 60000U

static void note_failure(struct net *net, const struct err *err, uint64_t now_ms)
{
	if (strcmp(net->make_error, err->text) != 0)
		log_event(LOG_LEVEL_WARN, "network", "link",
			"%s; trying again every %u s", err->text, MAKE_RETRY_MS / 1000U);
	(void)str_copy(net->make_error, sizeof(net->make_error), err->text);
	net->make_retry_ms = now_ms + MAKE_RETRY_MS;
}

/* The kernel would have /sbin/modprobe load the module, which the initramfs does not have. */
static int add_link(struct net *net, const struct nlmsg_link *link, struct err *err)
{
	static const struct nlmsg_link first = {.name = "bond0", .kind = "bond"};
	int code = netlink_add_link(&net->netlink, link, err);

	if (code != -EOPNOTSUPP)
		return code;
	if (module_load(net->env, link->vlan_id ? "8021q" : "bonding", err) < 0)
		return err_wrap(err, "%s is not made", link->name);
	/* bonding brings one that nobody has asked for (its parameter max_bonds). */
	if (!link->vlan_id)
		IGNORE_RESULT(netlink_remove_link(&net->netlink, &first, NULL));
	return netlink_add_link(&net->netlink, link, err);
}

static bool make_link(struct net *net, const struct nlmsg_link *link, uint64_t now_ms)
{
	struct err err = ERR_INIT;

	if (now_ms < net->make_retry_ms)
		return false;
	if (add_link(net, link, &err) < 0) {
		note_failure(net, &err, now_ms);
		return false;
	}
	log_event(
		LOG_LEVEL_INFO, "network", "link", "made %s %s", link->kind, link->name);
	net->make_error[0] = '\0';
	net->links_changed = true;
	return true;
}

/* name "": eth0.5 */
static void make_vlan(struct net *net, const struct net_link *port, const char *name,
	unsigned int id, uint64_t now_ms)
{
	struct nlmsg_link vlan = {
		.kind = "vlan", .parent = port->link.index, .vlan_id = (uint16_t)id};

	if (net_find_vlan(net, port, id))
		return;
	if (!str_copy(vlan.name, sizeof(vlan.name), name) || !*name)
		(void)snprintf(
			vlan.name, sizeof(vlan.name), "%.10s.%u", port->link.name, id);
	(void)make_link(net, &vlan, now_ms);
}

/* Whether the VLAN belongs on this port. As for ip=, a name that no link has means the
 * boot link; none at all means each where no boot link is named. */
static bool is_on(struct net *net, const struct net_link *port, const char *name)
{
	const struct net_link *named = net_find_link(net, *name ? name : net->boot_name);

	if (!named && !net_will_make(net, name))
		named = net->boot;
	return named == port || (!*name && !*net->boot_name);
}

static void make_vlans(struct net *net, const struct net_link *port, uint64_t now_ms)
{
	const struct cmdline_network *words = &net->request.words;
	unsigned int ids[WIRE_VLANS_MAX];
	size_t count = 0;

	for (size_t i = 0; i < words->vlan_count; i++)
		if (is_on(net, port, words->vlans[i].parent))
			make_vlan(net, port, words->vlans[i].name, words->vlans[i].id,
				now_ms);
	if (net->doubted || (port->client.state == DHCP_STATE_SELECTING &&
				    port->client.discovers >= SILENT_DISCOVERS))
		count = wire_vlans(wires_of(net, port), ids);
	for (size_t i = 0; i < count; i++)
		make_vlan(net, port, "", ids[i], now_ms);
}

static void set_option(
	const struct net *net, const char *bond, const char *key, const char *value)
{
	char path[128];

	(void)snprintf(path, sizeof(path), "sys/class/net/%s/bonding/%s", bond, key);
	/* A list, to which the file adds; without one arp_interval= finds all ports dead. */
	if (strchr(key, '/') ||
		fs_write_setting(net->env->sys, net->env->run_fd, path,
			PATH("%s%s", strcmp(key, "arp_ip_target") != 0 ? "" : "+",
				value)) < 0)
		log_event(LOG_LEVEL_WARN, "network", "bond",
			"%s: the kernel does not take %s=%s, ignoring", bond, key, value);
}

/* "mode=802.3ad,miimon=100", as the kernel's bonding.rst has names and values, with semicolons
 * in a list; the mode decides which of them are valid. */
static void set_options(const struct net *net, const struct cmdline_bond *bond)
{
	for (int mode = 1; mode >= 0; mode--) {
		char options[sizeof(bond->options)], *rest = options, *key;

		memcpy(options, bond->options, sizeof(options));
		while ((key = strsep(&rest, ","))) {
			char *values = key, *value;

			(void)strsep(&values, "=");
			while ((value = strsep(&values, ";")))
				if ((mode == 1) == !strcmp(key, "mode"))
					set_option(net, bond->name, key, value);
		}
	}
}

/* The kernel takes a port that is down, and sets it up. */
static void add_port(struct net *net, const struct nlmsg_link *master,
	const struct nlmsg_link *port, uint64_t now_ms)
{
	struct err err = ERR_INIT;

	net->links_changed = true;
	if (netlink_set_up(&net->netlink, port, false, &err) < 0 ||
		netlink_set_master(&net->netlink, port, master, &err) < 0)
		note_failure(net, &err, now_ms);
}

/* Makes the bond once one of its ports is there, and then gives it its ports as they appear: the
 * boot link first, because a bond has the MAC address of its first port. It takes its options
 * while it is down and has none. */
static void make_bond(struct net *net, const struct cmdline_bond *bond, uint64_t now_ms)
{
	const struct net_link *master = net_find_link(net, bond->name);
	const struct net_link *boot = net_find_link(net, net->request.words.boot_mac);
	struct nlmsg_link link = {.kind = "bond", .mtu = bond->mtu};

	(void)str_copy(link.name, sizeof(link.name), bond->name);
	if (master && !master->link.up)
		set_options(net, bond);
	for (size_t i = 0; i < net->count && now_ms >= net->make_retry_ms; i++) {
		const struct net_link *port = &net->links[i];

		if (!port->present || port->bond != bond ||
			(port != boot && boot && boot->bond == bond))
			continue;
		if (!master) {
			(void)make_link(net, &link, now_ms);
			return;
		}
		add_port(net, &master->link, &port->link, now_ms);
	}
}

/* Whether we have spoken LACP for long, and the port has still passed nothing, not even spanning tree. */
static bool stays_closed(const struct wire *wire, uint64_t now_ms)
{
	return wire->lacp.joined && !wire->settled && !wire_is_open(wire) &&
	       !wire->tagged && !wire->blocked_until_ms && now_ms > wire->speak_ms &&
	       now_ms - wire->speak_ms >= ONE_LINK_MS;
}

void net_consider_bond(struct net *net, const struct net_link *link, uint64_t now_ms)
{
	struct cmdline_bond bond = {
		.name = "bond0", .options = "mode=802.3ad,miimon=100,lacp_rate=fast"};
	struct cmdline_network *words = &net->request.words;
	const struct wire *wire = wires_of(net, link);

	/* A bond would take the address away that the steps use. */
	if (words->bond_count || (net->settled && net->chosen) ||
		!stays_closed(wire, now_ms))
		return;
	for (size_t i = 0; i < net->count && bond.member_count < ARRAY_LEN(bond.members);
		i++)
		if (net->wires[i].lacp.heard &&
			!memcmp(net->wires[i].lacp.partner, wire->lacp.partner,
				LACP_CHANNEL_LEN))
			(void)str_copy(bond.members[bond.member_count++],
				CMDLINE_LINK_SIZE, net->links[i].link.name);
	if (bond.member_count < 2)
		return;
	log_event(LOG_LEVEL_NOTICE, "network", "bond",
		"the port-channel of %s stays closed with one link (min-links): making a bond of all %zu",
		link->link.name, bond.member_count);
	words->bonds[words->bond_count++] = bond;
	net->links_changed = true;
}

void net_make_links(struct net *net, uint64_t now_ms)
{
	const struct cmdline_network *words = &net->request.words;

	for (size_t i = 0; i < words->bond_count; i++)
		make_bond(net, &words->bonds[i], now_ms);
	/* A VLAN goes up only where its port is up. */
	for (size_t i = 0; i < net->count; i++)
		if (net->links[i].present && net->links[i].link.up &&
			!net->links[i].bond && !net->links[i].link.vlan_id)
			make_vlans(net, &net->links[i], now_ms);
}

void net_remove_links(struct net *net)
{
	for (size_t i = 0; i < net->count && !net->request.words.vlan_count; i++) {
		const struct net_link *link = &net->links[i];
		struct err err = ERR_INIT;

		if (link->present && link->link.vlan_id && link != net->chosen &&
			netlink_remove_link(&net->netlink, &link->link, &err) < 0)
			log_event(LOG_LEVEL_DEBUG, "network", "link", "%s", err.text);
	}
}
