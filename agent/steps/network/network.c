/* SPDX-License-Identifier: MIT */
/*
 * Step network: the node keeps the address that it has in this boot. The OS's own network
 * configuration stays in force; where it uses DHCP, the client is made to send the client
 * identifier that the initramfs sent, so that the server gives the same lease. A boot link
 * that the OS does not configure is configured. With `network:` in the role, that is the
 * configuration (network_map.h), and only a boot link that it leaves to the OS is pinned.
 */
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "formats/json.h"
#include "net/address.h"
#include "role/yaml.h"
#include "steps/network/network_map.h"
#include "steps/network/network_pin.h"
#include "steps/ops.h"

#define NETWORKD_DIR "/etc/systemd/network"

/* Of several profiles that match a link NetworkManager takes the one of the highest
 * priority (nm-settings(5)). The lowest gives way to the OS's own profiles. */
static int autoconnect_priority(const struct pin *pin)
{
	return pin->dhcp || os_keeps_dhcp(pin->os) ? -999 : 999;
}

static void add_netplan_address(const struct pin *pin, struct buf *text)
{
	const struct fact_lease *lease = pin->lease;

	/* A DHCPv4 server may only have been slower than the routers; ifup would wait for it. */
	buf_printf(text,
		"      dhcp4: %s\n"
		"      addresses: [\"%s/%u\"]\n",
		pin->ipv6 && pin->os->manager != FACT_NETWORK_IFUPDOWN ? "true" : "false",
		lease->address, lease->prefix_len);
	if (pin->has_gateway)
		buf_printf(text, "      routes: [{to: \"%s\", via: \"%s\"}]\n",
			pin->ipv6 ? "::/0" : "0.0.0.0/0", lease->gateway);
	if (lease->dns.count || lease->domain[0])
		buf_add_str(text, "      nameservers:\n");
	if (lease->dns.count) {
		buf_add_str(text, "        addresses: [\"");
		buf_add_list(text, &lease->dns, "\", \"");
		buf_add_str(text, "\"]\n");
	}
	if (lease->domain[0])
		buf_printf(text, "        search: [\"%s\"]\n", lease->domain);
}

/* The boot link as it is in this boot, in netplan's words, of which the files for the other
 * managers are made. dhcp-identifier is for networkd alone; NetworkManager's settings are
 * passed through. */
static void write_netplan(const struct pin *pin, struct buf *text)
{
	buf_printf(text,
		PIN_WRITTEN_BY "network:\n"
			       "  version: 2\n"
			       "  ethernets:\n"
			       "    zz-promenade:\n"
			       "      match: {macaddress: \"%s\"}\n",
		pin->lease->mac);
	if (pin->dhcp)
		buf_printf(text,
			"      dhcp4: true\n%s"
			"      dhcp-identifier: mac\n",
			pin->duid[0] ? "      dhcp6: true\n" : "");
	else
		add_netplan_address(pin, text);
	if (pin->mtu && pin->os->manager == FACT_NETWORK_IFUPDOWN)
		buf_printf(text, "      mtu: %u\n", pin->mtu);
	if (pin->os->renderer != FACT_NETWORK_NETWORKMANAGER)
		return;
	buf_printf(text,
		"      networkmanager:\n"
		"        passthrough:\n"
		"          connection.autoconnect-priority: \"%d\"\n",
		autoconnect_priority(pin));
	if (pin->dhcp)
		buf_add_str(text, "          ipv4.dhcp-client-id: \"mac\"\n");
	if (pin->duid[0])
		buf_printf(text,
			"          ipv6.dhcp-duid: \"%s\"\n"
			"          ipv6.dhcp-iaid: \"%u\"\n",
			pin->duid, pin->iaid);
	if (pin->mtu)
		buf_printf(text, "          ethernet.mtu: \"%u\"\n", pin->mtu);
}

/* Its first two bytes are the type. */
static void add_networkd_duid(const struct pin *pin, struct buf *text)
{
	if (pin->duid[0])
		buf_printf(text, "\n[DHCPv6]\nIAID=%u\nDUIDType=%c\nDUIDRawData=%s\n",
			pin->iaid, pin->duid[4], pin->duid + 6);
}

/* The drop-in for the copy of a link's file; with link NULL a whole file. */
static void write_networkd(
	const struct pin *pin, const struct os_link *link, struct buf *text)
{
	buf_add_str(text, PIN_WRITTEN_BY);
	if (link && pin->dhcp)
		buf_printf(text,
			"[Match]\nMACAddress=%s\n\n[DHCPv4]\nClientIdentifier=mac\n",
			pin->lease->mac);
	else
		map_add_networkd(&pin->map, pin->map.links, text);
	if (pin->lease == &pin->os->fixed_lease && pin->lease->ntp.count) {
		buf_add_str(text, "\n[Network]\nNTP=");
		buf_add_list(text, &pin->lease->ntp, " ");
		buf_add_str(text, "\n");
	}
	if (pin->mtu && !(link && link->mtu))
		buf_printf(text, "\n[Link]\nMTUBytes=%u\n", pin->mtu);
	add_networkd_duid(pin, text);
}

/*
 * networkd takes the first file that matches a link, in the order of their names. '-' sorts
 * before '.', so that it reads NAME-zz-promenade.network just before NAME.network. Our file is
 * a link to the OS's, so it says the same, and its drop-in narrows it to the MAC of the boot
 * link and adds our setting. Other links still get NAME.network.
 */
static int add_networkd_copy(
	const struct pin *pin, const struct os_link *link, struct edits *edits)
{
	struct strlist dropins CLEANUP(strlist_done) = STRLIST_INIT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char file[400], path[700];

	TRY(os_list_dropins(pin->env, link->name, &dropins));
	(void)snprintf(
		file, sizeof(file), NETWORKD_DIR "/%s-zz-promenade.network", link->name);
	for (size_t i = 0; i < dropins.count; i++) {
		(void)snprintf(path, sizeof(path), "%s.d%s", file,
			strrchr(dropins.items[i], '/'));
		TRY(edits_add_link(edits, path, dropins.items[i], "as the OS has it"));
	}
	(void)snprintf(path, sizeof(path), "%s.d/zz-promenade.conf", file);
	write_networkd(pin, link, &text);
	TRY(edits_add_file(edits, path, &text, 0644, "node address by MAC"));
	return edits_add_link(edits, file, link->file, "as the OS has the link");
}

/* The role's map sets the file aside, or replaces netplan's pattern by a definition that has
 * the pin. */
static bool goes_aside(const struct os_link *link, struct edits *edits)
{
	return edits_find(edits, link->file) ||
	       (!link->named && !link->mine && edits_find(edits, link->place.path));
}

static int add_networkd_copies(const struct pin *pin, struct edits *edits)
{
	for (size_t i = 0; i < pin->os->count; i++) {
		const struct os_link *link = &pin->os->links[i];

		if (link->dhcp && !link->other && !link->virtual && !link->port &&
			!(pin->dhcp && (link->identified || link->pinned)) &&
			link->renderer != FACT_NETWORK_NETWORKMANAGER &&
			!goes_aside(link, edits))
			TRY(add_networkd_copy(pin, link, edits));
		if (os_is_boot_link(link))
			break; /* no later one counts */
	}
	return 0;
}

/* Adds a file for the boot link, too, which is the last in order and so counts only when the
 * OS has none for it. Kind=!* excludes bridges, VLANs and the like: they have the MAC of the
 * link below them. */
static int pin_networkd(const struct pin *pin, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	TRY(add_networkd_copies(pin, edits));
	/* Earlier agents wrote this one, which came before the OS's files. */
	TRY(edits_add_absent(edits,
		PATH(NETWORKD_DIR "/05-promenade-%s.network", pin->mac_hex),
		"the OS's own files hold"));
	if (!os_needs_link(pin->os))
		return 0;
	write_networkd(pin, NULL, &text);
	return edits_add_file(edits,
		PATH(NETWORKD_DIR "/zz-promenade-%s.network", pin->mac_hex), &text, 0644,
		"the link, where the OS has no file for it");
}

/* The UUID is of version 8 (RFC 9562) and has the MAC: the same at every boot. Of profiles
 * with one priority that were never in use, NetworkManager takes the one whose UUID sorts
 * first (_cmp_last_resort() in nm-settings-connection.c), and RHEL's installer gives its
 * profiles the lowest priority too. So ours sorts last.
 * NetworkManager ignores a keyfile that others may read. */
static int add_profile(const struct pin *pin, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text,
		PIN_WRITTEN_BY "[connection]\n"
			       "id=promenade-%s\n"
			       "uuid=ffffffff-ffff-8fff-bfff-%s\n"
			       "type=ethernet\n",
		pin->mac_hex, pin->mac_hex);
	map_add_keyfile(&pin->map, pin->map.links, &text);
	return edits_add_file(edits,
		PATH("/etc/NetworkManager/system-connections/promenade-%s.nmconnection",
			pin->mac_hex),
		&text, 0600, "node address by MAC");
}

/* The setting for all profiles of the OS that leave it open (NetworkManager.conf(5)). */
static int add_default(const struct pin *pin, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_printf(&text,
		PIN_WRITTEN_BY "[connection-promenade]\n"
			       "match-device=mac:%s\n"
			       "ethernet.cloned-mac-address=preserve\n"
			       "ipv4.dhcp-client-id=mac\n",
		pin->lease->mac);
	if (pin->duid[0])
		buf_printf(&text, "ipv6.dhcp-duid=%s\nipv6.dhcp-iaid=%u\n", pin->duid,
			pin->iaid);
	return edits_add_file(edits, "/etc/NetworkManager/conf.d/promenade.conf", &text,
		0644, "the client identifier that the lease has");
}

static int pin_networkmanager(const struct pin *pin, struct edits *edits)
{
	if (os_needs_link(pin->os))
		TRY(add_profile(pin, edits));
	return pin->dhcp && os_uses_dhcp(pin->os) ? add_default(pin, edits) : 0;
}

/* netplan's own `mtu` makes it write a .link file without NamePolicy=, and udev would then
 * leave the link its kernel name (eth0). So networkd gets the MTU from a drop-in. */
static int add_netplan_mtu(const struct pin *pin, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (!(pin->mtu || pin->duid[0]) ||
		pin->os->renderer == FACT_NETWORK_NETWORKMANAGER)
		return 0;
	buf_add_str(&text, PIN_WRITTEN_BY);
	if (pin->mtu)
		buf_printf(&text, "[Link]\nMTUBytes=%u\n", pin->mtu);
	add_networkd_duid(pin, &text);
	return edits_add_file(edits,
		NETWORKD_DIR "/10-netplan-zz-promenade.network.d/promenade.conf", &text,
		0644, "what netplan has no key for");
}

/* True when some links are networkd's and others NetworkManager's; ret_ours: the boot link may
 * be one of the latter. */
static bool has_both_renderers(const struct os_network *os, bool *ret_ours)
{
	bool both = false;

	*ret_ours = os_needs_link(os) && os->renderer == FACT_NETWORK_NETWORKMANAGER;
	for (size_t i = 0; i < os->count; i++) {
		const struct os_link *link = &os->links[i];

		both |= link->renderer && link->renderer != os->renderer;
		*ret_ours |=
			!link->other && link->renderer == FACT_NETWORK_NETWORKMANAGER;
	}
	return both;
}

/* At boot netplan writes a file 10-netplan-NAME for networkd for each of its definitions;
 * that of zz-promenade is the last. netplan warns about files that others may read. */
static int pin_netplan(const struct pin *pin, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	bool ours, both = has_both_renderers(pin->os, &ours);

	TRY(add_networkd_copies(pin, edits));
	if (pin->dhcp && ours && os_uses_dhcp(pin->os))
		TRY(add_default(pin, edits));
	if (both || !os_needs_link(pin->os))
		return 0;
	write_netplan(pin, &text);
	TRY(edits_add_file(edits, "/etc/netplan/90-promenade.yaml", &text, 0600,
		"the link, where the OS has no definition for it"));
	return add_netplan_mtu(pin, edits);
}

static void read_duid(const char *hex, char duid[64])
{
	for (size_t at = 0; *hex && at < 62; hex++) {
		if (at % 3 == 2)
			duid[at++] = ':';
		duid[at++] = *hex;
	}
}

static int pin_init(struct pin *pin, const struct os_network *os, struct err *err)
{
	const struct fact_lease *lease = os->lease;
	char expected[16];
	size_t at = 0;

	*pin = (struct pin){.env = os->env, .lease = lease, .os = os};
	for (const char *p = lease->mac; *p && at < sizeof(pin->mac_hex) - 1; p++)
		if (*p != ':')
			pin->mac_hex[at++] = *p;
	pin->dhcp = lease->client_id[0] != '\0';
	if (sscanf(lease->client_id, "ff%8x", &pin->iaid) == 1)
		read_duid(lease->client_id + 10, pin->duid);
	(void)snprintf(expected, sizeof(expected), "01%s", pin->mac_hex);
	if (pin->dhcp && !pin->duid[0] && strcmp(lease->client_id, expected) != 0)
		return err_set(err, E_BUG,
			"pin the address: client identifier %s is not that of the MAC %s",
			lease->client_id, lease->mac);
	pin->mtu = pin->dhcp ? 0 : lease->mtu;
	pin->ipv6 = strchr(lease->address, ':') != NULL;
	pin->has_gateway = lease->gateway[0] &&
			   !str_has_prefix(lease->gateway, "fe80:") &&
			   !strchr(lease->gateway, ':') == !pin->ipv6;
	return 0;
}

/* ret_root: caller json_decref()s; the link has its keys. */
static int read_own_link(
	struct pin *pin, struct map_link *link, json_t **ret_root, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	write_netplan(pin, &text);
	TRY(OOM_IF(text.failed, err));
	TRY(yaml_read(text.bytes, text.len, "the pin", ret_root, err));
	*link = (struct map_link){.id = "promenade",
		.name = "promenade",
		.set = map_get(*ret_root, "network.ethernets.zz-promenade")};
	(void)str_copy(link->mac, sizeof(link->mac), pin->lease->mac);
	pin->map = (struct map){.links = link, .count = 1};
	return 0;
}

static int pin_for_manager(const struct pin *pin, struct edits *edits)
{
	switch (pin->os->manager) {
	case FACT_NETWORK_NETWORKD:
		return pin_networkd(pin, edits);
	case FACT_NETWORK_NETWORKMANAGER:
		return pin_networkmanager(pin, edits);
	case FACT_NETWORK_IFUPDOWN:
		return pin_ifupdown(pin, edits);
	case FACT_NETWORK_NETPLAN:
		return pin_netplan(pin, edits);
	case FACT_NETWORK_NONE: /* describe_address() says so */
		break;
	}
	return 0;
}

/* Beside the role's map, the boot NIC gets no configuration of ours; where the OS has DHCP on
 * it, that asks for the same lease. */
static int pin_beside_map(const struct pin *pin, struct edits *edits, struct err *err)
{
	enum fact_network_manager manager = pin->os->manager;
	size_t first = edits->count;
	bool by_networkmanager;
	int rc = 0;

	if (!pin->dhcp || !os_uses_dhcp(pin->os))
		return 0;
	if (manager == FACT_NETWORK_IFUPDOWN)
		return edits_find(edits, PIN_DHCLIENT) || edits_find(edits, PIN_DHCPCD)
			       ? 0
			       : pin_dhcp_client(pin, edits, err);
	(void)has_both_renderers(pin->os, &by_networkmanager);
	if (manager != FACT_NETWORK_NETWORKMANAGER)
		rc = add_networkd_copies(pin, edits);
	if (rc == 0 &&
		(by_networkmanager || pin->os->renderer == FACT_NETWORK_NETWORKMANAGER))
		rc = add_default(pin, edits);
	for (size_t i = first; i < edits->count; i++)
		edits->items[i].owner = step_network_ops.name;
	return OOM_IF(rc < 0, err);
}

static int network_compute(
	struct step_context *context, struct edits *ret, struct err *err)
{
	struct os_network os CLEANUP(os_network_done) = {.env = NULL};
	json_t *root CLEANUP(json_done) = NULL;
	struct map_link link;
	struct pin pin;

	if (context->role->network.present) {
		TRY(map_compute(context, ret, err));
		if (!map_leaves_boot_nic(context))
			return 0;
	}
	if (!context->role->node.pin_address || !context->facts->lease.known)
		return 0;
	TRY(os_network_read(context, &os, err));
	if (!os.pinned) /* describe_address() says so */
		return 0;
	TRY(pin_init(&pin, &os, err));
	if (context->role->network.present)
		return pin_beside_map(&pin, ret, err);
	TRY(read_own_link(&pin, &link, &root, err));
	TRY(OOM_IF(pin_for_manager(&pin, ret) < 0, err));
	/* The edits so far are of files that are the step's; those that follow change files
	 * of the OS. */
	edits_own(ret, step_network_ops.name);
	return os.manager == FACT_NETWORK_IFUPDOWN ? pin_ifupdown_client(&pin, ret, err)
						   : 0;
}

/* Writes into text why the OS may have another address, and what to do. */
static void describe_doubt(const struct os_network *os,
	const struct node_address *address, const char *place, char text[ERR_TEXT_MAX])
{
	const struct os_link *link = address->link;

	if (os->waits)
		(void)snprintf(text, ERR_TEXT_MAX,
			"cloud-init writes the OS's network configuration at its first start, so the node's address is not known yet: kubelet finds it out, and the next netboot pins it");
	else if (link && link->doubtful)
		(void)snprintf(text, ERR_TEXT_MAX,
			"NetworkManager may not apply '%s': it ignores files that others than root may read (chmod 600), NM_CONTROLLED=no, and addresses for ifupdown without a netmask line; kubelet finds the node's address out",
			link->file);
	else if (link && link->dhcp && link->identified && os->lease->client_id[0])
		(void)snprintf(text, ERR_TEXT_MAX,
			"%s sets a DHCP client identifier or another MAC, which stays, so the OS may get another address than %s: kubelet finds it out; comment out that line to keep this address",
			place, os->lease->address);
	else
		(void)snprintf(text, ERR_TEXT_MAX,
			"which address the node will have is not clear from %s, which stays: kubelet finds it out; to name it, add node-ip to node.kubelet.extraArgs",
			place);
}

static bool names_address(const struct role *role)
{
	const struct role_map *args = &role->node.kubelet.extra_args;

	for (size_t i = 0; i < args->count; i++)
		if (strcmp(args->items[i].key, "node-ip") == 0)
			return true;
	return role->cluster.advertise_address != NULL;
}

/* True if the OS will have only this boot's lease, in whose subnet the control plane's address is not. */
static bool is_stranded(const struct role *role, const struct os_network *os,
	const struct node_address *address)
{
	struct address advertised, subnet;
	size_t connected = 0;

	if (!role->cluster.advertise_address || !address->certain ||
		strcmp(address->address, os->lease->address) != 0 ||
		!address_parse(role->cluster.advertise_address, &advertised) ||
		!address_parse(os->lease->address, &subnet))
		return false;
	subnet.prefix_len = os->lease->prefix_len;
	for (size_t i = 0; i < os->count; i++)
		if (*os->links[i].address)
			return false;
	for (size_t i = 0; i < os->facts->nic_count; i++)
		connected += os->facts->nics[i].carrier == 1;
	return connected <= 1 && advertised.family == subnet.family &&
	       !address_in_prefix(&subnet, &advertised);
}

/* Writes into text what a person should know of the address that the node will have: that
 * it is not pinned, not certain, or another one; else "". */
static int describe_address(
	const struct step_context *context, char text[ERR_TEXT_MAX], struct err *err)
{
	const struct fact_lease *lease = &context->facts->lease;
	struct os_network os CLEANUP(os_network_done) = {.env = NULL};
	char place[600] = "the installed OS's network configuration";
	struct node_address address;

	text[0] = '\0';
	if (!context->role->node.pin_address || !lease->known)
		return 0;
	TRY(os_network_read(context, &os, err));
	address = os_node_address(&os);
	if (address.link)
		(void)snprintf(place, sizeof(place), "'%s' line %u",
			address.link->place.path, address.link->place.line);
	if (is_stranded(context->role, &os, &address))
		(void)snprintf(text, ERR_TEXT_MAX,
			"this control plane needs the address %s, but its link is in another subnet, with %s/%u. If the subnet has changed, change advertiseAddress: see \"A new subnet\" in how-to/replace-hardware.md",
			context->role->cluster.advertise_address, lease->address,
			lease->prefix_len);
	else if (lease->kind[0] && !address.certain && !names_address(context->role))
		(void)snprintf(text, ERR_TEXT_MAX,
			"the installed OS has no %s '%s', which has the address %s in this boot: let the role's 'network' make one, or the OS's own configuration, and name the node's address as node-ip in node.kubelet.extraArgs",
			lease->kind, lease->link, lease->address);
	else if (!os.pinned && !lease->kind[0])
		(void)snprintf(text, ERR_TEXT_MAX,
			"link '%s' has no Ethernet MAC, by which its address could be pinned: have the DHCP server give it %s in the installed OS too, and set node.pinAddress: false",
			lease->link, lease->address);
	else if (os.manager == FACT_NETWORK_NONE)
		(void)snprintf(text, ERR_TEXT_MAX,
			"the installed OS enables none of systemd-networkd, NetworkManager, ifupdown and netplan, so nothing pins the node's address: see that it keeps %s, and set node.pinAddress: false",
			lease->address);
	else if (!address.certain && names_address(context->role))
		return 0;
	else if (!address.certain)
		describe_doubt(&os, &address, place, text);
	else if (strcmp(address.address, lease->address) != 0)
		(void)snprintf(text, ERR_TEXT_MAX,
			"the node's address is %s, by %s, and not %s, which this boot has; reserve it in the DHCP server to have one address",
			address.address, place, lease->address);
	return 0;
}

static int network_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	enum fact_network_manager manager = context->facts->target.network_manager;
	const struct role_network *network = &context->role->network;
	char text[ERR_TEXT_MAX] = "";

	if (!network->present)
		TRY(describe_address(context, text, err));
	else if (manager == FACT_NETWORK_NONE)
		(void)snprintf(text, sizeof(text),
			"the installed OS enables none of systemd-networkd, NetworkManager, ifupdown and netplan, so nothing applies the role's 'network': enable one of them");
	else if (network->ignored[0] && manager != FACT_NETWORK_NETPLAN)
		(void)snprintf(text, sizeof(text),
			"unknown keys of the role's 'network' have no effect here: %s; promenade-role(5) lists those that have",
			network->ignored);
	if (text[0])
		strlist_add(&ret->warnings, text);
	return 0;
}

const struct step_ops step_network_ops = {.name = "network",
	.writes_target = true,
	.compute = network_compute,
	.check = network_check};
