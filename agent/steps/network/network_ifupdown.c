/* SPDX-License-Identifier: MIT */
/*
 * Debian's ifupdown. The DHCP client is told to send the MAC. A link that no stanza of
 * the OS names gets one of ours: `auto mac/...` brings the link up whatever its name, and
 * a mapping leads it to our stanza (interfaces(5), PATTERN MATCHING, MAPPINGS).
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "host/probe/probe.h"
#include "steps/edit/own_units.h"
#include "steps/network/network_pin.h"

#define OWN_FILE PIN_INTERFACES_DIR "/" PIN_OWN_NAME
#define RESOLV_CONF "/etc/resolv.conf"
#define MAPPING "/etc/network/promenade-mapping"

static bool has_program(const struct pin *pin, const char *name)
{
	if (fs_exists(pin->env->target_fd, PATH("/usr/sbin/%s", name)))
		return true;
	return fs_exists(pin->env->target_fd, PATH("/sbin/%s", name));
}

/* True for a stanza that only asks for DHCP, where the address is a fixed one. */
static bool replaces_stanza(const struct pin *pin, const struct os_link *link)
{
	return !pin->dhcp && link->dhcp && !link->address[0] && !link->more;
}

static void add_mapping(const struct pin *pin, struct buf *text)
{
	buf_printf(
		text, "\nmapping *\n\tscript " MAPPING "\n\tmap %s\n", pin->lease->mac);
	for (size_t i = 0; i < pin->os->count; i++)
		if (replaces_stanza(pin, &pin->os->links[i]))
			buf_printf(text, "\tmap %s\n", pin->os->links[i].name);
}

int pin_ifupdown(const struct pin *pin, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (!os_needs_link(pin->os) || pin->os->mapped)
		return 0;
	buf_printf(&text, PIN_WRITTEN_BY "auto mac/%s\n", pin->lease->mac);
	map_add_stanzas(&pin->map, pin->map.links, &text);
	if (pin->os->inet6[0] && !pin->ipv6)
		buf_printf(&text, "iface promenade inet6 %s\n", pin->os->inet6);
	add_mapping(pin, &text);
	TRY(edits_add_file(edits, OWN_FILE, &text, 0644,
		"the link, where the OS has no stanza for it"));
	edits_add_unit(edits, "ifupdown-mapping.sh", NULL);
	return 0;
}

/* A line for a file of the OS. */
struct pin_setting {
	const char *path;
	const char *key;     /* a line that begins so is a person's, and stays */
	const char *instead; /* a line that the package has and that speaks against ours,
				 or NULL */
	const char *line;    /* without newline */
	const char *why;
};

static bool begins_with(const char *line, const char *key)
{
	size_t len = key ? strlen(key) : 0;

	line += strspn(line, " \t");
	return len && strncmp(line, key, len) == 0 && strchr(" \t=\r\n", line[len]);
}

/* False when the text has a line with the key. */
static bool add_line(const struct pin_setting *setting, const char *text, struct buf *ret)
{
	buf_printf(ret, "%s\n", setting->line);
	for (size_t len; *text; text += len) {
		if (begins_with(text, setting->key))
			return false;
		len = strcspn(text, "\n");
		len += text[len] == '\n';
		if (!begins_with(text, setting->instead))
			buf_add(ret, text, len);
	}
	return true;
}

/* The line comes first, because the last ones may belong to one link. A missing file is an empty
 * one. */
static int add_setting(const struct pin *pin, const struct pin_setting *setting,
	struct edits *edits, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT, out CLEANUP(buf_done) = BUF_INIT;
	struct stat st = {.st_mode = 0644};
	int rc = env_read(pin->env, setting->path, &text, err);

	if (rc < 0 && rc != -ENOENT)
		return rc;
	if (rc == 0 && fs_stat(pin->env->target_fd, setting->path, true, &st) < 0)
		st.st_mode = 0600;
	if (!add_line(setting, buf_text(&text), &out))
		return 0;
	return OOM_IF(edits_add_file(edits, setting->path, &out, st.st_mode & 07777,
			      setting->why) < 0,
		err);
}

/* ifup runs dhclient before udhcpc before dhcpcd. udhcpc sends the MAC by itself.
 * dhclient is started with -i, which sends a DUID unless its configuration names a client
 * identifier (dhclient.c, make_client_options); "hardware" is type 1 and the MAC, as
 * dhcpcd's "clientid" is, of each link its own. */
int pin_dhcp_client(const struct pin *pin, struct edits *edits, struct err *err)
{
	static const char why[] = "the client identifier that the lease has";
	static const struct pin_setting dhclient = {
		PIN_DHCLIENT, PIN_DHCLIENT_KEY, NULL, PIN_DHCLIENT_LINE, why};
	static const struct pin_setting dhcpcd = {
		PIN_DHCPCD, PIN_DHCPCD_LINE, "duid", PIN_DHCPCD_LINE, why};

	if (has_program(pin, "dhclient"))
		return add_setting(pin, &dhclient, edits, err);
	if (has_program(pin, "udhcpc") || !has_program(pin, "dhcpcd"))
		return 0;
	return add_setting(pin, &dhcpcd, edits, err);
}

int pin_ifupdown_client(const struct pin *pin, struct edits *edits, struct err *err)
{
	static const struct pin_setting source = {PIN_INTERFACES, "source " OWN_FILE,
		NULL, "source " OWN_FILE, "read our stanza"};

	if (os_needs_link(pin->os) && !pin->os->sourced && !pin->os->mapped)
		TRY(add_setting(pin, &source, edits, err));
	return !pin->dhcp || os_has_ports(pin->os) || !os_uses_dhcp(pin->os)
		       ? 0
		       : pin_dhcp_client(pin, edits, err);
}

/* A resolver takes the last line `search` alone. */
int pin_resolver(const struct map *map, struct edits *edits)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT, search CLEANUP(buf_done) = BUF_INIT;
	const struct step_context *context = map->context;
	const struct pin pin = {.env = context->env};
	bool dhcp = false, by_ifupdown = context->facts->target.network_manager ==
					 FACT_NETWORK_IFUPDOWN;
	json_t *entry;
	size_t at;

	if (map_is_of_role(context->role, RESOLV_CONF) ||
		(by_ifupdown ? has_program(&pin, "resolvconf")
			     : probe_unit_enabled(context->env->target_fd,
				       "systemd-resolved.service")))
		return 0;
	for (size_t i = 0; i < map->count; i++) {
		const json_t *dns = json_object_get(map->links[i].set, "nameservers");

		json_array_foreach(json_object_get(dns, "addresses"), at, entry)
		{
			buf_printf(&text, "nameserver %s\n", json_string_value(entry));
		}
		dhcp |= map_is_on(map->links[i].set, "dhcp4");
		json_array_foreach(json_object_get(dns, "search"), at, entry)
		{
			buf_printf(&search, " %s", json_string_value(entry));
		}
	}
	if (!text.len) {
		if (dhcp && !by_ifupdown &&
			!fs_exists(context->env->target_fd, RESOLV_CONF))
			strlist_printf(&edits->warnings,
				"the installed OS has no '" RESOLV_CONF
				"', and systemd-networkd writes none: install systemd-resolved, or add 'nameservers' to a link of the role's 'network'");
		return 0;
	}
	if (search.len)
		buf_printf(&text, "search%s\n", search.bytes);
	return edits_add_file(edits, RESOLV_CONF, &text, 0644,
		"the name servers of the role's 'network'");
}
