/* SPDX-License-Identifier: MIT */
/* Reads the files of systemd-networkd and NetworkManager. */
#include "steps/network/network_os.h"

#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "host/probe/probe.h"
#include "net/address.h"

/* What a setting says of the link that its file is about: section and key are patterns of
 * fnmatch(3); flag is the offset of the member of struct os_link that it sets; values are
 * patterns of the words that set it ('^': all others do; NULL: any does). ADDRESS, MAC,
 * NAME and OWN_MAC stand for settings that are parsed. */
struct rule {
	const char *section;
	const char *key;
	size_t flag;
	const char *values;
};

#define FLAG(name) offsetof(struct os_link, name)
#define ADDRESS FLAG(address)
#define MAC FLAG(file)
#define NAME FLAG(name)
#define OWN_MAC FLAG(place)

static const struct rule networkd[] = {/* systemd.network(5) */
	{"Match", "*MACAddress", MAC, NULL}, {"Match", "Name", NAME, NULL},
	{"Match", "Kind", FLAG(virtual), "^!*"},
	{"Match", "Type", FLAG(virtual), "^*ether* !*"},
	{"Match", "Virtualization", FLAG(other), "container"},
	{"Match", "Virtualization", FLAG(partial), "^container"},
	{"Match", "[ABCDFHSW]*", FLAG(partial), NULL}, /* Driver, Host, ... */
	{"Match", "P[ar]*", FLAG(partial), NULL},      /* Path, Property */
	{"Match", "Kernel*", FLAG(partial), NULL},
	{"Network", "DHCP", FLAG(dhcp), "yes ipv4 true on 1 both v4 y t"},
	{"Network", "Address", ADDRESS, NULL}, {"Address", "Address", ADDRESS, NULL},
	{"Network", "Bond", FLAG(port), NULL}, {"Network", "Bridge", FLAG(port), NULL},
	{"Link", "MTUBytes", FLAG(mtu), NULL}, {"Link", "MACAddress", OWN_MAC, NULL},
	{"DHCP*", "ClientIdentifier", FLAG(identified), "^mac"},
	{"DHCP*", "ClientIdentifier", FLAG(pinned), "mac"},
	{"DHCP*", "DUID*", FLAG(identified), NULL},
	{"DHCP*", "Route*", FLAG(selective), NULL},
	{"DHCP*", "UseDNS", FLAG(selective), NULL},
	{"DHCP*", "UseGateway", FLAG(selective), NULL},
	{"DHCP*", "UseRoutes", FLAG(selective), NULL},
	{"DHCP*", "IAID", FLAG(identified), NULL}, {NULL, NULL, 0, NULL}};

static const struct rule keyfile[] = {/* nm-settings-keyfile(5) */
	{"connection", "type", FLAG(virtual), "^ethernet 802-3-ethernet"},
	{"connection", "interface-name", NAME, NULL},
	{"connection", "autoconnect", FLAG(idle), "false no 0"},
	{"connection", "type", FLAG(port), "bond bridge team"},
	{"connection", "master", FLAG(port), NULL},
	{"connection", "controller", FLAG(port), NULL},
	{"*ethernet", "mac-address", MAC, NULL}, {"*ethernet", "mtu", FLAG(mtu), NULL},
	{"*ethernet", "cloned-mac-address", OWN_MAC, NULL},
	{"match", "*", FLAG(partial), NULL}, {"ipv4", "method", FLAG(dhcp), "auto"},
	{"vlan", "parent", FLAG(above), NULL}, {"ipv[46]", "address*", ADDRESS, NULL},
	{"ipv[46]", "route*", FLAG(more), NULL}, {"ipv[46]", "dns*", FLAG(more), NULL},
	{"ipv4", "dhcp-client-id", FLAG(identified), "^mac"}, {NULL, NULL, 0, NULL}};

static const struct rule ifcfg[] = {/* nm-settings-ifcfg-rh(5) */
	{"", "TYPE", FLAG(virtual), "^ethernet"},
	{"", "TYPE", FLAG(port), "bond bridge team"}, {"", "ONBOOT", FLAG(idle), "no"},
	{"", "DEVICE", NAME, NULL}, {"", "MASTER", FLAG(port), NULL},
	{"", "BRIDGE", FLAG(port), NULL}, {"", "HWADDR", MAC, NULL},
	{"", "MACADDR", OWN_MAC, NULL}, {"", "VLAN", FLAG(above), "yes"},
	{"", "BOOTPROTO", FLAG(dhcp), "dhcp bootp"}, {"", "IPADDR*", ADDRESS, NULL},
	{"", "IPV6ADDR*", ADDRESS, NULL}, {"", "MTU", FLAG(mtu), NULL},
	{"", "DNS*", FLAG(more), NULL}, {"", "DHCP_CLIENT_ID", FLAG(identified), "^mac"},
	{"", "NM_CONTROLLED", FLAG(doubtful), "no"}, {NULL, NULL, 0, NULL}};

/* Files of one kind; of two with one name that of the first folder counts. */
struct source {
	const char *folders[5];
	const char *prefix, *suffix;
	const struct rule *rules;
};

static const struct source networkd_files = {
	{"/etc/systemd/network", "/usr/local/lib/systemd/network",
		"/usr/lib/systemd/network", "/lib/systemd/network"},
	"", ".network", networkd};
static const struct source keyfiles = {
	{"/etc/NetworkManager/system-connections",
		"/usr/lib/NetworkManager/system-connections"},
	"", "", keyfile};
static const struct source ifcfg_files = {
	{"/etc/sysconfig/network-scripts"}, "ifcfg-", "", ifcfg};

static bool has_word(const char *words, const char *value)
{
	char word[32];

	for (const char *at = words; *at; at += strcspn(at, " "), at += *at == ' ') {
		(void)snprintf(word, sizeof(word), "%.*s", (int)strcspn(at, " "), at);
		if (fnmatch(word, value, FNM_CASEFOLD) == 0)
			return true;
	}
	return false;
}

/* A setting does not clear a flag that an earlier file has set, but for DHCP, which a drop-in
 * may switch off. */
static void set_flag(struct os_link *link, const struct rule *rule, const char *value)
{
	bool *flag = (bool *)((char *)link + rule->flag);
	const char *values = rule->values;
	bool inverse = values && *values == '^';
	bool set = !values || has_word(values + inverse, value) != inverse;

	*flag = set || (*flag && rule->flag != FLAG(dhcp));
}

struct file {
	const struct os_network *os;
	struct os_link *link;
	const struct rule *rules;
	struct os_place place;
};

static void take_setting(
	const struct file *file, const char *section, const char *key, const char *value)
{
	for (const struct rule *rule = file->rules; rule->key; rule++) {
		if (fnmatch(rule->section, section, 0) != 0 ||
			fnmatch(rule->key, key, 0) != 0)
			continue;
		if (rule->flag == ADDRESS)
			os_link_set_address(file->os, file->link, &file->place, value);
		else if (rule->flag == MAC)
			os_link_set_mac(file->os, file->link, value);
		else if (rule->flag == OWN_MAC)
			os_link_set_own_mac(file->os, file->link, &file->place, value);
		else if (rule->flag == NAME)
			os_link_set_names(file->os, file->link, value);
		else
			set_flag(file->link, rule, value);
		if (rule->flag == FLAG(port) && file->link->port)
			os_link_set_port(file->link, &file->place);
		if (rule->flag == FLAG(identified) && file->link->identified)
			file->link->place = file->place;
	}
}

static void take_line(struct file *file, char section[64], char *line)
{
	char *value;

	line = str_trim(line);
	file->place.line++;
	if (*line == '[')
		(void)snprintf(
			section, 64, "%.*s", (int)strcspn(line + 1, "]"), line + 1);
	value = strchr(line, '=');
	if (!value || strchr("[#;", *line))
		return;
	*value++ = '\0';
	value = str_trim(value);
	if (*value == '"' || *value == '\'') {
		value++;
		value[strcspn(value, "\"'")] = '\0';
	}
	take_setting(file, section, str_trim(line), value);
}

/* What cannot be read for one of these reasons, such as a dangling link, says nothing. */
static int read_settings(struct file *file, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char section[64] = "", *at;
	int rc = env_read(file->os->env, file->place.path, &text, err);

	if (rc < 0 || !text.len)
		return rc == -ENOENT || rc == -EISDIR || rc == -EACCES ? 0 : rc;
	at = text.bytes;
	while (at)
		take_line(file, section, strsep(&at, "\n"));
	return 0;
}

/* True when the file is of that kind and neither ours nor of the loopback; name gets its name
 * without prefix and suffix. */
static bool is_of_source(const struct source *source, const char *path, char name[256])
{
	const char *file = strrchr(path, '/') + 1;
	size_t prefix = strlen(source->prefix);

	if (!str_has_prefix(file, source->prefix) || strstr(file, "promenade"))
		return false;
	/* The backups that NetworkManager leaves out. */
	if (str_has_suffix(file, "~") ||
		(source == &ifcfg_files && has_word("*.bak *.orig *.rej *.rpmnew", file)))
		return false;
	(void)snprintf(name, 256, "%.*s",
		(int)(strlen(file) - prefix - strlen(source->suffix)), file + prefix);
	return strcmp(name, "lo") != 0;
}

/* NetworkManager ignores a keyfile that others than root may read or write: whoever wrote
 * it believes that it counts. */
static bool is_open(const struct os_network *os, const char *path)
{
	struct stat st;

	return fs_stat(os->env->target_fd, path, true, &st) == 0 &&
	       (st.st_mode & (S_IRWXG | S_IRWXO));
}

static int read_files(struct os_network *os, const struct source *source, struct err *err)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(OOM_IF(fs_list_layers(os->env->target_fd, source->folders, source->suffix,
			   &paths) < 0,
		err));
	for (size_t i = 0; i < paths.count; i++) {
		struct file file = {.os = os, .rules = source->rules};
		char name[256];
		struct stat st;

		if (!is_of_source(source, paths.items[i], name))
			continue;
		/* An empty one masks that of a later folder. */
		if (fs_stat(os->env->target_fd, paths.items[i], true, &st) < 0 ||
			!st.st_size)
			continue;
		(void)str_copy(file.place.path, sizeof(file.place.path), paths.items[i]);
		/* Only networkd's names mean something: those of drop-ins. */
		file.link = os_link(os, source == &networkd_files ? name : paths.items[i],
			file.place.path);
		if (!file.link)
			return err_errno(err, errno, "read '%s'", file.place.path);
		TRY(read_settings(&file, err));
		/* Without it the link gets DHCP, too. */
		file.link->doubtful |= source == &keyfiles && !file.link->dhcp &&
				       is_open(os, paths.items[i]);
		if (source != &networkd_files)
			file.link->renderer = FACT_NETWORK_NETWORKMANAGER;
	}
	return 0;
}

int os_list_dropins(const struct env *env, const char *name, struct strlist *ret)
{
	struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
	char folders[ARRAY_LEN(networkd_files.folders) - 1][400];
	const char *list[ARRAY_LEN(folders) + 1] = {NULL};

	for (size_t i = 0; i < ARRAY_LEN(folders); i++) {
		(void)snprintf(folders[i], sizeof(folders[i]), "%s/%s.network.d",
			networkd_files.folders[i], name);
		list[i] = folders[i];
	}
	TRY(fs_list_layers(env->target_fd, list, ".conf", &paths));
	for (size_t i = 0; i < paths.count; i++)
		if (!strstr(strrchr(paths.items[i], '/'), "promenade"))
			strlist_add(ret, paths.items[i]);
	return ret->failed ? -ENOMEM : 0;
}

/* Reads the drop-ins of each link's file, also where netplan makes that file at boot. */
static int read_dropins(struct os_network *os, struct err *err)
{
	for (size_t i = 0; i < os->count; i++) {
		struct strlist paths CLEANUP(strlist_done) = STRLIST_INIT;
		struct file file = {.os = os, .link = &os->links[i], .rules = networkd};

		TRY(OOM_IF(os_list_dropins(os->env, os->links[i].name, &paths) < 0, err));
		for (size_t k = 0; k < paths.count; k++) {
			file.place.line = 0;
			(void)str_copy(
				file.place.path, sizeof(file.place.path), paths.items[k]);
			TRY(read_settings(&file, err));
		}
	}
	return 0;
}

/* Its plugin reads the files of ifupdown, whose links it has where ifupdown has not. It
 * ignores addresses without a netmask line. */
static int read_networkmanager(struct os_network *os, struct err *err)
{
	os->renderer = FACT_NETWORK_NETWORKMANAGER;
	TRY(os_network_read_ifupdown(os, err));
	os->mapped = false;
	for (size_t i = 0; i < os->count; i++)
		os->links[i].doubtful = os->links[i].address[0] != '\0';
	TRY(read_files(os, &keyfiles, err));
	return read_files(os, &ifcfg_files, err);
}

/* As the names of their files sort, where '.' is behind '-'. */
static int compare_links(const void *a, const void *b)
{
	char names[2][300];

	(void)snprintf(names[0], sizeof(names[0]), "%s.network",
		((const struct os_link *)a)->name);
	(void)snprintf(names[1], sizeof(names[1]), "%s.network",
		((const struct os_link *)b)->name);
	return strcmp(names[0], names[1]);
}

static int read_networkd(struct os_network *os, struct err *err)
{
	TRY(read_files(os, &networkd_files, err));
	TRY(read_dropins(os, err));
	if (os->count)
		qsort(os->links, os->count, sizeof(*os->links), compare_links);
	return 0;
}

static int read_netplan(struct os_network *os, struct err *err)
{
	TRY(os_network_read_netplan(os, err));
	/* Both also read files that netplan did not write. */
	TRY(read_networkd(os, err));
	return os->renderer == FACT_NETWORK_NETWORKMANAGER
		       ? read_files(os, &keyfiles, err)
		       : 0;
}

static int read_manager(struct os_network *os, struct err *err)
{
	switch (os->manager) {
	case FACT_NETWORK_IFUPDOWN:
		return os_network_read_ifupdown(os, err);
	case FACT_NETWORK_NETWORKMANAGER:
		return read_networkmanager(os, err);
	case FACT_NETWORK_NETPLAN:
		return read_netplan(os, err);
	case FACT_NETWORK_NETWORKD:
		return read_networkd(os, err);
	case FACT_NETWORK_NONE:
		break;
	}
	return 0;
}

/* True when all that the manager configures are other links for sure. */
static bool leaves_boot_link(const struct os_network *os)
{
	for (size_t i = 0; i < os->count; i++)
		if (!os->links[i].other)
			return false;
	return os->count > 0;
}

/* Each link may have another manager. NetworkManager has those that no file names. */
static int read_managers(
	const struct step_context *context, struct os_network *ret, struct err *err)
{
	enum fact_network_manager managers[PROBE_NETWORK_MANAGERS];
	const struct os_network start = {.env = context->env,
		.facts = context->facts,
		.lease = &context->facts->lease,
		.manager = context->facts->target.network_manager,
		/* The address of a VLAN or bond is not that of the NIC. InfiniBand has longer
		 * addresses, which no manager matches a link by. */
		.pinned =
			context->role->node.pin_address &&
			!context->facts->lease.kind[0] &&
			strlen(context->facts->lease.mac) == strlen("52:54:00:12:34:56"),
		.waits = probe_cloud_init_waits(context->env->target_fd)};

	*ret = start;
	TRY(read_manager(ret, err));
	if (!leaves_boot_link(ret))
		return 0;
	probe_network_managers(context->env, context->facts, managers);
	for (size_t i = 0; managers[i]; i++) {
		struct os_network other CLEANUP(os_network_done) = start;

		other.manager = managers[i];
		if (other.manager == start.manager)
			continue;
		TRY(read_manager(&other, err));
		if (leaves_boot_link(&other) &&
			other.manager != FACT_NETWORK_NETWORKMANAGER)
			continue;
		os_network_done(ret);
		*ret = other;
		other = start;
		break;
	}
	return 0;
}

/* True if a static address, gateway and DNS servers can replace the lease without any other change. Only systemd-networkd takes
 * them in addition to the OS's own settings, and a static default route would outrank that of another link. */
static bool is_plain(const struct role *role, const struct os_network *os)
{
	const bool keeps_time = !os->lease->ntp.count || role->ntp.count;

	for (size_t i = 0; i < os->count; i++) {
		const struct os_link *link = &os->links[i];

		if (link->selective || link->renderer == FACT_NETWORK_NETWORKMANAGER ||
			(link->other && link->present && (link->dhcp || *link->address)))
			return false;
	}
	return !role->network.present && !os->lease->has_routes &&
	       (os->manager == FACT_NETWORK_NETWORKD ||
		       (os->manager == FACT_NETWORK_NETPLAN && keeps_time &&
			       os->renderer != FACT_NETWORK_NETWORKMANAGER));
}

/* etcd and the API server cannot follow a new lease, so a control plane's address becomes static. */
static void fix_lease(const struct role *role, struct os_network *os)
{
	const struct fact_lease *lease = os->lease;
	const char *advertised = role->cluster.advertise_address;
	struct node_address fixed;

	if (!advertised || strcmp(advertised, lease->address) != 0 ||
		!str_has_prefix(lease->client_id, "01") || !is_plain(role, os))
		return;
	os->fixed_lease = *lease;
	*os->fixed_lease.client_id = '\0';
	os->lease = &os->fixed_lease;
	fixed = os_node_address(os);
	if (!fixed.certain || strcmp(fixed.address, advertised) != 0)
		os->lease = lease;
}

int os_network_read(
	const struct step_context *context, struct os_network *ret, struct err *err)
{
	TRY(read_managers(context, ret, err));
	fix_lease(context->role, ret);
	return 0;
}
