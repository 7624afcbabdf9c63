/* SPDX-License-Identifier: MIT */
/* What netplan's files give to links. At boot netplan makes a file for networkd or
 * NetworkManager of each definition; whatever its files leave open is decided there. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "role/role_tree.h"
#include "steps/network/network_os.h"

static const char *const folders[] = {"/etc/netplan", "/usr/lib/netplan", "/lib/netplan"};

const struct tree_format os_netplan_format = {.noun = "a netplan file", .foreign = true};

static const char *text_of(const struct tree_node *node)
{
	return node && node->kind == TREE_SCALAR ? node->text : "";
}

static bool is_true(const struct tree_node *node)
{
	static const char *const words[] = {"true", "yes", "on", "y"};

	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (strcasecmp(text_of(node), words[i]) == 0)
			return true;
	return false;
}

static void take_renderer(const struct tree_node *node, enum fact_network_manager *ret)
{
	if (node)
		*ret = strcasecmp(text_of(node), "NetworkManager") == 0
			       ? FACT_NETWORK_NETWORKMANAGER
			       : FACT_NETWORK_NETWORKD;
}

static struct os_link *link_of(struct os_network *os, const char *id)
{
	char name[256], file[512];

	(void)snprintf(name, sizeof(name), "10-netplan-%s", id);
	(void)snprintf(file, sizeof(file), "/run/systemd/network/%s.network", name);
	return os_link(os, name, file);
}

/* The entries are "ADDRESS/LENGTH", or maps that begin with that as a key. */
static void take_addresses(const struct os_network *os, struct os_link *link,
	const struct tree_node *list, struct os_place *place)
{
	const struct tree_node *item =
		list && list->kind == TREE_LIST ? list->first : NULL;

	for (; item; item = item->next) {
		place->line = item->place.line;
		os_link_set_address(os, link, place,
			item->first && item->first->key ? item->first->key
							: text_of(item));
	}
}

/* Files are merged: what one does not say, another may have said. */
static int take_definition(struct os_network *os, const struct tree_node *node,
	bool ethernet, struct os_place *place)
{
	const struct tree_node *dhcp = tree_child(node, "dhcp4");
	const struct tree_node *match = tree_child(node, "match");
	const struct tree_node *mac = tree_child(match, "macaddress");
	const struct tree_node *name = tree_child(match, "name");
	const struct tree_node *identifier = tree_child(node, "dhcp-identifier");
	/* The links of a VRF, which has a routing table, keep their addresses. */
	const struct tree_node *ports =
		tree_child(node, "table") ? NULL : tree_child(node, "interfaces");
	const struct tree_node *own_mac = tree_child(node, "macaddress");
	struct os_link *link = link_of(os, node->key);

	if (!link)
		return -errno;
	place->line = node->key_place.line;
	if (!link->address[0] && !link->port)
		link->place = *place;
	link->virtual = !ethernet || strcmp(node->key, "lo") == 0;
	link->mtu |= tree_child(node, "mtu") != NULL;
	link->more |= tree_child(node, "routes") || tree_child(node, "nameservers");
	link->selective |= tree_child(node, "dhcp4-overrides") != NULL;
	if (dhcp)
		link->dhcp = is_true(dhcp);
	link->partial |= tree_child(match, "driver") != NULL;
	if (mac)
		os_link_set_mac(os, link, text_of(mac));
	else if (ethernet && (!match || name))
		os_link_set_names(os, link, match ? text_of(name) : node->key);
	if (identifier) {
		link->pinned = strcmp(text_of(identifier), "mac") == 0;
		link->identified = !link->pinned;
		place->line = identifier->place.line;
		link->place = *place;
	}
	if (own_mac) {
		place->line = own_mac->place.line;
		os_link_set_own_mac(os, link, place, text_of(own_mac));
	}
	take_renderer(tree_child(node, "renderer"), &link->renderer);
	take_addresses(os, link, tree_child(node, "addresses"), place);
	if (ports) {
		place->line = ports->key_place.line;
		os_link_set_port(link, place);
	}
	for (node = ports ? ports->first : NULL; node; node = node->next) {
		link = link_of(os, text_of(node));
		if (!link)
			return -errno;
		os_link_set_port(link, place);
	}
	return 0;
}

/* The kinds of links, each a map of definitions; renderer may be beside either. */
static int take_network(
	struct os_network *os, const struct tree_node *network, struct os_place *place)
{
	const struct tree_node *kind =
		network && network->kind == TREE_MAP ? network->first : NULL;

	take_renderer(tree_child(network, "renderer"), &os->renderer);
	for (; kind; kind = kind->next) {
		bool ethernet = strcmp(kind->key, "ethernets") == 0;
		const struct tree_node *node =
			kind->kind == TREE_MAP ? kind->first : NULL;

		take_renderer(tree_child(kind, "renderer"), &os->renderer);
		for (; node; node = node->next)
			if (node->kind != TREE_SCALAR)
				TRY(take_definition(os, node, ethernet, place));
	}
	return 0;
}

/* A file that does not parse gives nothing to links: netplan refuses it, too. */
static int read_definitions(struct os_network *os, const char *name, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct role_mistakes mistakes = {.count = 0};
	struct os_place place = {.line = 0};
	struct tree tree CLEANUP(tree_done) = {NULL, NULL};
	int rc = -ENOENT;

	for (size_t i = 0; i < ARRAY_LEN(folders) && rc == -ENOENT; i++) {
		(void)snprintf(place.path, sizeof(place.path), "%s/%s", folders[i], name);
		rc = env_read(os->env, place.path, &text, err);
	}
	if (rc < 0) /* a dangling link says nothing */
		return rc == -ENOENT ? 0 : rc;
	rc = tree_read(buf_text(&text), text.len, &os_netplan_format, &tree, &mistakes);
	if (rc == 0)
		rc = take_network(os, tree_child(tree.root, "network"), &place);
	return rc == -ENOMEM || rc == -EMLINK
		       ? err_errno(err, -rc, "read '%s'", place.path)
		       : 0;
}

/* netplan reads the files in the order of their names, whatever folder each is in; of two
 * with one name it takes that of the first folder (netplan(5)). */
int os_network_read_netplan(struct os_network *os, struct err *err)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
		struct strlist found CLEANUP(strlist_done) = STRLIST_INIT;

		if (fs_list(os->env->target_fd, folders[i], &found) < 0)
			continue;
		for (size_t k = 0; k < found.count; k++)
			if (str_has_suffix(found.items[k], ".yaml") &&
				!strstr(found.items[k], "promenade") &&
				!strlist_has(&names, found.items[k]))
				strlist_add(&names, found.items[k]);
	}
	TRY(OOM_IF(names.failed, err));
	strlist_sort(&names);
	for (size_t i = 0; i < names.count; i++)
		TRY(read_definitions(os, names.items[i], err));
	if (os->renderer == FACT_NETWORK_NONE)
		os->renderer = FACT_NETWORK_NETWORKD;
	for (size_t i = 0; i < os->count; i++)
		if (os->links[i].renderer == FACT_NETWORK_NONE)
			os->links[i].renderer = os->renderer;
	return 0;
}
