/* SPDX-License-Identifier: MIT */
/*
 * Takes the links of the map out of what the OS itself has, so that no two configurations
 * contend. What hangs together goes together: a file that names a link of the map, the files
 * of the bond that the link is a member of there, and those of that bond's VLANs. Other links
 * keep theirs. Each file is read as it was before any role changed it, so that every boot
 * finds the same.
 */
#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "fetch/artifact/artifact.h"
#include "formats/json.h"
#include "host/nic_name.h"
#include "role/yaml.h"
#include "steps/edit/original.h"
#include "steps/network/network_map.h"
#include "steps/network/network_pin.h"

/* Bounds for what a person never writes. */
#define WORDS_MAX 4096U
#define PASSES_MAX 16

struct aside {
	const struct map *map;
	struct made made;
	struct strlist words; /* names and MACs of the links that are taken out */
	struct edits *edits;  /* NULL: words are still being collected */
};

/* Settings whose values name links. */
static const char link_keys[] =
	" iface Name MACAddress PermanentMACAddress Bond Bridge VLAN interface-name uuid master controller parent "
	"mac-address DEVICE HWADDR UUID MASTER BRIDGE PHYSDEV bond-slaves bond_slaves slaves "
	"bond-master bond_master bridge_ports bridge-ports vlan-raw-device vlan_raw_device ";

/* True for a word that names a link which is taken out, or a NIC of the map. Where that
 * cannot be told of a name like eth0, it is one when this boot calls the NIC so, or when
 * no other NIC of the machine can have the name. */
static bool is_known(const struct aside *aside, const char *word)
{
	const struct step_context *context = aside->map->context;
	bool others = false;
	char link[64];

	/* eth0:1 is a further address of eth0, eth0.5 a VLAN on it, and eth0=home is eth0 with
	 * the stanzas of `home`. */
	(void)snprintf(link, sizeof(link), "%.*s", (int)strcspn(word, ":.="), word);
	if (strlist_has(&aside->words, word) || strlist_has(&aside->words, link))
		return true;
	for (size_t i = 0; i < context->facts->nic_count; i++) {
		const struct fact_nic *nic = &context->facts->nics[i];
		enum nic_name is =
			nic_name_compare(context->env, context->facts, nic->mac, link);

		if (!strlist_has(&aside->words, nic->mac))
			others |= nic->mac[0] && is != NIC_NAME_OTHER;
		else if (is == NIC_NAME_OWN ||
			 (is == NIC_NAME_UNKNOWN && strcmp(nic->name, link) == 0))
			return true;
	}
	/* A name with a MAC is of no other NIC, although this boot may have no driver for it. */
	return !others && !str_has_prefix(word, "enx") &&
	       fnmatch("e[mnt][a-z0-9]*", word, 0) == 0;
}

/* Names of links in a text of lines "KEY=VALUE" or "KEY VALUE...". */
static void list_words(const char *text, struct strlist *ret)
{
	char line[1024], key[66], *save = NULL;

	for (; *text; text = str_next_line(text)) {
		size_t len = strspn(text, " \t");

		(void)snprintf(
			line, sizeof(line), "%.*s", (int)strcspn(text, "\n"), text);
		(void)snprintf(key, sizeof(key), " %.*s ",
			(int)strcspn(line + len, " \t="), line + len);
		if (!strstr(link_keys, key))
			continue;
		for (char *word = strtok_r(
			     line + len + strlen(key) - 2, " \t=,;\"'\r", &save);
			word; word = strtok_r(NULL, " \t=,;\"'\r", &save)) {
			strlist_add(ret, word);
			if (strcmp(key, " iface ") == 0)
				break;
		}
	}
}

/* True when one of the words is known: then all are, from now on. Patterns are for other links
 * as well, and our files come before them. */
static bool take(struct aside *aside, struct strlist *words)
{
	bool known = false;

	for (size_t i = 0; i < words->count; i++) {
		char *word = words->items[i];

		for (char *at = word; strlen(word) == 17 && *at; at++)
			*at = *at == '-' ? ':' : (char)tolower((unsigned char)*at);
		/* The last two are words of bridge_ports, for NICs of any name. */
		known |= !strpbrk(word, "*?[!") &&
			 (is_known(aside, word) || strcmp(word, "all") == 0 ||
				 strcmp(word, "regex") == 0);
	}
	for (size_t i = 0; i < words->count && known && aside->words.count < WORDS_MAX;
		i++)
		if (!strlist_has(&aside->words, words->items[i]))
			strlist_add(&aside->words, words->items[i]);
	return known;
}

bool map_is_of_role(const struct role *role, const char *path)
{
	for (size_t i = 0; i < role->node.file_count; i++)
		if (strcmp(role->node.files[i].path, path) == 0)
			return true;
	return false;
}

/* The text at path without what any role has changed there. Empty when nothing is there,
 * or a folder or what else no network manager reads. */
static int read_before(const struct aside *aside, const char *path, struct buf *ret)
{
	struct env *env = aside->map->context->env;
	struct original at;
	char hex[65];
	int rc = original_locate(env, path, true, &at, NULL);

	if (rc == 0 && fs_exists(env->target_fd, at.saved)) {
		rc = artifact_identify(env, at.path, hex, NULL);
		if (rc == -ENOENT || (rc == 0 && made_find(&aside->made, path, hex)))
			path = at.saved;
		else if (original_undo(env, &aside->made, path, &at, ret, NULL) > 0)
			return 0;
	}
	rc = env_read(env, path, ret, NULL);
	return rc == -ENOMEM ? rc : 0;
}

/* True for a file of networkd that also configures NICs which are not taken out, and binds them
 * to none that is. */
static bool is_for_others(const struct aside *aside, const char *path, const char *text,
	struct strlist *words)
{
	if (!str_has_suffix(path, ".network") || strstr(text, "Bond=") ||
		strstr(text, "Bridge=") || strstr(text, "VLAN="))
		return false;
	for (size_t i = 0; i < words->count; i++)
		if (!is_known(aside, words->items[i]))
			return true;
	return false;
}

/* A file that is about one link. Of those for several networkd takes ours first. */
static int visit_file(struct aside *aside, const char *path, const struct buf *text)
{
	struct strlist words CLEANUP(strlist_done) = STRLIST_INIT;

	list_words(buf_text(text), &words);
	if (is_for_others(aside, path, buf_text(text), &words))
		return 0;
	if (take(aside, &words) && aside->edits)
		return edits_add_absent(
			aside->edits, path, "the role's 'network' has the link");
	return 0;
}

static bool begins_block(const char *line)
{
	static const char *const words[] = {"iface", "auto", "allow-", "mapping",
		"source", "no-", "rename", "template"};

	line += strspn(line, " \t");
	return str_has_any_prefix(line, words, ARRAY_LEN(words));
}

/* Adds a block of /etc/network/interfaces, unless it is about links that are taken out. */
static void add_block(struct aside *aside, char *block, struct buf *ret)
{
	struct strlist words CLEANUP(strlist_done) = STRLIST_INIT;
	char *line = block + strspn(block, " \t"), *save = NULL;

	if (str_has_prefix(line, "iface")) {
		list_words(block, &words);
		if (!take(aside, &words))
			buf_add_str(ret, block);
	} else if (!str_has_prefix(line, "auto") && !str_has_prefix(line, "allow-")) {
		buf_add_str(ret, block);
	} else {
		const char *key = strtok_r(line, " \t\r\n\\", &save);
		size_t left = 0;

		for (char *word = strtok_r(NULL, " \t\r\n\\", &save);
			word && *word != '#'; word = strtok_r(NULL, " \t\r\n\\", &save))
			if (!is_known(aside, word))
				buf_printf(ret, "%s %s", left++ ? "" : key, word);
		buf_add_str(ret, left ? "\n" : "");
	}
}

/* True for a line "source" or "source-directory" by which our file is read. */
static bool reads_ours(const char *block)
{
	char path[256] = "", *name;

	if (sscanf(block, " source-directory %255s", path) != 1 &&
		sscanf(block, " source %255s", path) != 1)
		return false;
	name = path + (str_has_prefix(path, "/etc/network/") ? 13 : 0);
	return fnmatch(name, "interfaces.d/" PIN_OWN_NAME, 0) == 0 ||
	       strcmp(name, "interfaces.d") == 0 || strcmp(name, "interfaces.d/") == 0;
}

static int visit_interfaces(struct aside *aside, const char *path, const struct buf *text)
{
	struct buf ret CLEANUP(buf_done) = BUF_INIT;
	/* Only ifupdown has such a file of ours. */
	bool read = aside->map->context->facts->target.network_manager !=
		    FACT_NETWORK_IFUPDOWN;
	const char *at = buf_text(text);

	while (*at) {
		struct buf block CLEANUP(buf_done) = BUF_INIT;

		do {
			size_t len = strcspn(at, "\n");

			len += at[len] == '\n';
			TRY(buf_add(&block, at, len));
			at += len;
		} while (*at && !begins_block(at));
		read |= reads_ours(block.bytes);
		add_block(aside, block.bytes, &ret);
	}
	/* What follows a NUL byte is not read here; ifupdown reads it, line by line. */
	TRY(buf_add(&ret, at, text->len - (size_t)(at - buf_text(text))));
	if (!read && strcmp(path, PIN_INTERFACES) == 0)
		buf_printf(&ret, "%ssource " MAP_INTERFACES "\n",
			ret.len && ret.bytes[ret.len - 1] != '\n' ? "\n" : "");
	if (!aside->edits ||
		(ret.len == text->len && strcmp(buf_text(&ret), buf_text(text)) == 0))
		return 0;
	return edits_add_file(aside->edits, path, &ret, 0644,
		"without the links of the role's 'network'");
}

/* True for a definition of netplan that may be for several NICs. */
static bool is_pattern(const json_t *set)
{
	const char *name = map_text(set, "match.name");

	return json_object_get(set, "match") && !*map_text(set, "match.macaddress") &&
	       (!*name || strpbrk(name, "*?["));
}

/* Cloud images have DHCP on `en*`. The NICs that stay keep it, each by a copy that has its MAC
 * beside the pattern. That takes the MACs of all NICs of the map. */
static int keep_for_others(
	const struct aside *aside, const char *id, json_t *set, json_t *kind)
{
	const struct map *map = aside->map;
	const struct facts *facts = map->context->facts;

	if (!is_pattern(set) || !(map_is_on(set, "dhcp4") || map_is_on(set, "dhcp6")))
		return 0;
	for (size_t i = 0; i < map->count; i++)
		if (map->links[i].kind == MAP_ETHERNET && !map->links[i].mac[0] &&
			strcmp(map->links[i].id, "lo") != 0)
			return 0;
	for (size_t i = 0; i < facts->nic_count; i++) {
		const char *mac = facts->nics[i].mac;
		json_t *copy;
		char name[128];

		if (strlen(mac) != 17 || strlist_has(&aside->words, mac))
			continue;
		(void)snprintf(name, sizeof(name), "%.100s-%.2s%.2s%.2s%.2s%.2s%.2s", id,
			mac, mac + 3, mac + 6, mac + 9, mac + 12, mac + 15);
		copy = json_deep_copy(set);
		TRY(json_object_set_new(kind, name, copy));
		TRY(json_object_set_new(
			json_object_get(copy, "match"), "macaddress", json_string(mac)));
		if (map->context->role->node.pin_address &&
			strcmp(mac, facts->lease.mac) == 0 &&
			!json_object_get(copy, "dhcp-identifier"))
			TRY(json_object_set_new(
				copy, "dhcp-identifier", json_string("mac")));
	}
	return 0;
}

/* Of a definition of netplan. A pattern or a driver may be for a NIC of the map. */
static void list_netplan_words(
	const struct aside *aside, const char *id, const json_t *set, struct strlist *ret)
{
	static const char *const keys[] = {
		"set-name", "match.name", "match.macaddress", "link"};
	json_t *member;
	size_t at;

	strlist_add(ret, id);
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		if (*map_text(set, keys[i]))
			strlist_add(ret, map_text(set, keys[i]));
	json_array_foreach(json_object_get(set, "interfaces"), at, member)
	{
		if (json_is_string(member))
			strlist_add(ret, json_string_value(member));
	}
	if (is_pattern(set) && aside->map->count)
		strlist_add(ret, aside->map->links[0].id);
}

static int visit_netplan(struct aside *aside, const char *path, const struct buf *text)
{
	json_t *root CLEANUP(json_done) = NULL, *kind, *set;
	struct buf ret CLEANUP(buf_done) = BUF_INIT;
	const char *name, *id;
	void *next;
	struct err why = ERR_INIT;
	bool changed = false;

	if (!strstr(buf_text(text), "network"))
		return 0; /* comments alone */
	if (yaml_read_as(&os_netplan_format, text->bytes, text->len, path, &root, &why) <
		0) {
		if (aside->edits)
			strlist_printf(&aside->edits->warnings,
				"'%s' stays as it is beside the role's 'network', because it cannot be read: %s",
				path, why.text);
		return 0;
	}
	json_object_foreach_safe(json_object_get(root, "network"), next, name, kind)
	{
		json_t *before CLEANUP(json_done) = json_copy(kind);

		if (!before)
			return -ENOMEM;
		json_object_foreach(before, id, set)
		{
			struct strlist words CLEANUP(strlist_done) = STRLIST_INIT;

			list_netplan_words(aside, id, set, &words);
			if (!json_is_object(set) || !take(aside, &words))
				continue;
			changed = true;
			TRY(keep_for_others(aside, id, set, kind));
			(void)json_object_del(kind, id);
		}
		if (json_is_object(kind) && !json_object_size(kind))
			(void)json_object_del(json_object_get(root, "network"), name);
	}
	if (!changed || !aside->edits)
		return 0;
	yaml_write(root, &ret);
	return edits_add_file(aside->edits, path, &ret, 0600,
		"without the links of the role's 'network'");
}

/* Where each program has what a person or an installer wrote. */
static const struct {
	const char *folder, *names;
	int (*visit)(struct aside *aside, const char *path, const struct buf *text);
} places[] = {{"/etc/netplan", "*.yaml", visit_netplan},
	{"/etc/systemd/network", "*.net*", visit_file},
	{"/etc/NetworkManager/system-connections", "*", visit_file},
	{"/etc/sysconfig/network-scripts", "ifcfg-*", visit_file},
	{"/etc/network", "interfaces", visit_interfaces},
	{PIN_INTERFACES_DIR, "*", visit_interfaces}};

/* Visits the files of a place, also those that are away already. */
static int visit_place(struct aside *aside, size_t place)
{
	const struct step_context *context = aside->map->context;
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist seen CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_list(context->env->target_fd, places[place].folder, &names) < 0)
		return 0;
	for (size_t i = 0; i < names.count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		char *name = names.items[i], path[600];

		if (*name == '.' && str_has_suffix(name, ORIGINAL_SUFFIX)) {
			name[strlen(name) - strlen(ORIGINAL_SUFFIX)] = '\0';
			name++;
		}
		(void)snprintf(path, sizeof(path), "%s/%s", places[place].folder, name);
		if (fnmatch(places[place].names, name, FNM_PERIOD) != 0 ||
			strstr(name, "promenade") || strlist_has(&seen, name) ||
			map_is_of_role(context->role, path))
			continue;
		strlist_add(&seen, name);
		TRY(read_before(aside, path, &text));
		TRY(places[place].visit(aside, path, &text));
	}
	return 0;
}

int map_set_aside(const struct map *map, struct edits *edits, struct err *err)
{
	struct aside aside = {.map = map};
	size_t before = 0;
	int rc = 0;

	if (map->count)
		rc = made_read(map->context->env, &aside.made, err);
	else
		aside.edits = edits; /* the OS's own configuration holds */

	for (size_t i = 0; i < map->count; i++) {
		strlist_add(&aside.words, map->links[i].id);
		strlist_add(&aside.words, map->links[i].name);
		strlist_add(&aside.words, map->links[i].mac);
	}
	/* What hangs together may be found in any order. The last pass has all words. */
	for (int pass = 0; !aside.edits && rc >= 0; pass++) {
		if (aside.words.count == before || pass == PASSES_MAX)
			aside.edits = edits;
		before = aside.words.count;
		for (size_t i = 0; i < ARRAY_LEN(places) && !aside.words.failed; i++)
			aside.words.failed |= visit_place(&aside, i) < 0;
		if (aside.words.failed)
			rc = ERR_OOM(err);
	}
	strlist_done(&aside.words);
	made_done(&aside.made);
	return rc < 0 ? rc : 0;
}
