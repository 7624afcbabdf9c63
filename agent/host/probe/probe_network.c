/* SPDX-License-Identifier: MIT */
/* Which programs configure the network of the installed OS: those that it starts, and that
 * have files about Ethernet links. */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/fs.h"
#include "host/nic_name.h"
#include "host/probe/probe.h"
#include "record/record.h"

/* Calls take with each line of the files, until it returns true. */
static bool any_line(int fd, const struct strlist *files,
	bool (*take)(char *line, void *context), void *context)
{
	for (size_t i = 0; i < files->count; i++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT;
		char *at;

		if (fs_read(fd, files->items[i], FS_TEXT_MAX, &text, NULL) < 0)
			continue;
		at = text.bytes;
		while (at)
			if (take(str_trim(strsep(&at, "\n")), context))
				return true;
	}
	return false;
}

struct netplan {
	bool installed;
	bool links;          /* it defines Ethernet links */
	bool networkmanager; /* and leaves those that it does not to NetworkManager */
};

static bool take_netplan(char *line, void *context)
{
	struct netplan *found = context;

	line[strcspn(line, "#")] = '\0';
	found->links |= strstr(line, "ethernets") != NULL;
	found->networkmanager |= strstr(line, "NetworkManager") != NULL;
	return false;
}

/* cloud-init prefers netplan to the others, where it has not written anything yet. */
static struct netplan read_netplan(int fd)
{
	static const char *const folders[] = {
		"etc/netplan", "usr/lib/netplan", "lib/netplan", NULL};
	static const char *const programs[] = {"usr/sbin/netplan", "usr/libexec/netplan",
		"usr/lib/systemd/system-generators/netplan", NULL};
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;
	struct netplan found = {.links = false};

	if (!fs_any_exists(fd, programs) ||
		fs_list_layers(fd, folders, ".yaml", &files) < 0)
		return found;
	found.installed = true;
	(void)any_line(fd, &files, take_netplan, &found);
	found.links |= !found.networkmanager && probe_cloud_init_waits(fd);
	return found;
}

static bool take_stanza(char *line, void *context)
{
	char name[64];

	(void)context;
	return sscanf(line, "iface %63s", name) == 1 && strcmp(name, "lo") != 0;
}

static bool has_stanza(int fd)
{
	static const char *const folders[] = {"etc/network/interfaces.d", NULL};
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;

	return strlist_add(&files, "etc/network/interfaces") == 0 &&
	       fs_list_layers(fd, folders, "", &files) == 0 &&
	       any_line(fd, &files, take_stanza, NULL);
}

struct networkmanager {
	const struct env *env;
	const struct facts *facts;
	char section[64];
	bool ifupdown; /* it reads ifupdown's files */
	bool managed;  /* and configures their links itself */
	/* It leaves the boot link alone, by [keyfile] or by a section [device...], whose
	 * two lines may come in any order. */
	bool unmanaged, matches, off;
};

static bool is_true(const char *value)
{
	static const char *const words[] = {"true", "yes", "on", "1"};

	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (strcasecmp(value, words[i]) == 0)
			return true;
	return false;
}

/* One item of NetworkManager.conf(5), "Device List Format". */
static bool is_boot_link(const struct networkmanager *found, const char *item)
{
	static const char name[] = "interface-name:", mac[] = "mac:";

	if (strcmp(item, "*") == 0 || strcmp(item, "type:ethernet") == 0)
		return true;
	if (!found->facts->lease.known)
		return false;
	if (!str_has_prefix(item, name))
		return strcasecmp(item + (str_has_prefix(item, mac) ? strlen(mac) : 0),
			       found->facts->lease.mac) == 0;
	item += strlen(name);
	return nic_name_compare(found->env, found->facts, found->facts->lease.mac,
		       item + (*item == '=')) == NIC_NAME_OWN;
}

static bool has_boot_link(const struct networkmanager *found, char *items)
{
	static const char except[] = "except:";
	bool has = false;
	char *save = NULL;

	for (char *item = strtok_r(items, ";, \t", &save); item;
		item = strtok_r(NULL, ";, \t", &save)) {
		if (!str_has_prefix(item, except))
			has |= is_boot_link(found, item);
		else if (is_boot_link(found, item + strlen(except)))
			return false;
	}
	return has;
}

static void take_setting(struct networkmanager *found, const char *key, char *value)
{
	bool device = str_has_prefix(found->section, "[device");

	if (strcmp(found->section, "[main]") == 0 && str_has_prefix(key, "plugins")) {
		if (strstr(value, "ifupdown"))
			found->ifupdown = !strchr(key, '-');
		else if (strcmp(key, "plugins") == 0)
			found->ifupdown = false;
	}
	if (strcmp(found->section, "[ifupdown]") == 0 && strcmp(key, "managed") == 0)
		found->managed = is_true(value);
	if (strcmp(found->section, "[keyfile]") == 0 &&
		str_has_prefix(key, "unmanaged-devices"))
		found->unmanaged = has_boot_link(found, value) ||
				   (strchr(key, '+') && found->unmanaged);
	if (device && strcmp(key, "match-device") == 0)
		found->matches = has_boot_link(found, value);
	if (device && strcmp(key, "managed") == 0)
		found->off = !is_true(value);
	found->unmanaged |= found->matches && found->off;
}

static bool take_networkmanager(char *line, void *context)
{
	struct networkmanager *found = context;
	char *value = strchr(line, '=');

	if (*line == '[') {
		(void)str_copy(found->section, sizeof(found->section), line);
		found->matches = found->off = false;
	} else if (value && *line != '#') {
		*value++ = '\0';
		take_setting(found, str_trim(line), str_trim(value));
	}
	return false;
}

/* The folder of the packages comes before the main file (NetworkManager.conf(5)). */
static void read_networkmanager(int fd, struct networkmanager *found)
{
	static const char packages[] = "usr/";
	static const char *const folders[] = {
		"etc/NetworkManager/conf.d", "usr/lib/NetworkManager/conf.d", NULL};
	struct strlist layers CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_list_layers(fd, folders, ".conf", &layers) < 0)
		return;
	for (size_t i = 0; i < layers.count; i++)
		if (str_has_prefix(layers.items[i], packages))
			strlist_add(&files, layers.items[i]);
	strlist_add(&files, "etc/NetworkManager/NetworkManager.conf");
	for (size_t i = 0; i < layers.count; i++)
		if (!str_has_prefix(layers.items[i], packages))
			strlist_add(&files, layers.items[i]);
	(void)any_line(fd, &files, take_networkmanager, found);
}

/* False where there are only those that systemd brings for containers and the like. */
static bool has_networkd_files(int fd)
{
	static const char *const folders[] = {"etc/systemd/network",
		"usr/local/lib/systemd/network", "usr/lib/systemd/network", NULL};
	static const char *const own[] = {"80-container-*", "80-6rd-*", "80-vm-*",
		"80-wifi-*", "*zz-promenade*", "05-promenade*"};
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_list_layers(fd, folders, ".network", &files) < 0)
		return false;
	for (size_t i = 0; i < files.count; i++) {
		bool counts = true;

		for (size_t k = 0; k < ARRAY_LEN(own); k++)
			counts &=
				fnmatch(own[k], strrchr(files.items[i], '/') + 1, 0) != 0;
		if (counts)
			return true;
	}
	return false;
}

static bool has_profiles(int fd)
{
	static const char *const folders[] = {"etc/NetworkManager/system-connections",
		"usr/lib/NetworkManager/system-connections",
		"etc/sysconfig/network-scripts", NULL};
	struct strlist files CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_list_layers(fd, folders, "", &files) < 0)
		return false;
	for (size_t i = 0; i < files.count; i++) {
		bool ifcfg = str_has_prefix(files.items[i], folders[2]);

		if (ifcfg ? strstr(files.items[i], "/ifcfg-") &&
					!str_has_suffix(files.items[i], "-lo")
			  : !strstr(files.items[i], "/promenade"))
			return true;
	}
	return false;
}

/* Those that the agent does not know how to pin an address with. */
static bool has_other_manager(int fd)
{
	static const char *const units[] = {
		"dhcpcd.service", "connman.service", "wicked.service", "wickedd.service"};

	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if (probe_unit_enabled(fd, units[i]))
			return true;
	return false;
}

static bool runs(int fd, const char *const *programs, const char *unit)
{
	return fs_any_exists(fd, programs) && probe_unit_enabled(fd, unit);
}

void probe_network_managers(const struct env *env, const struct facts *facts,
	enum fact_network_manager ret[PROBE_NETWORK_MANAGERS])
{
	static const char *const programs[][3] = {{"usr/sbin/NetworkManager"},
		{"usr/lib/systemd/systemd-networkd", "lib/systemd/systemd-networkd"},
		{"usr/sbin/ifup", "sbin/ifup"}};
	const int fd = env->target_fd;
	const struct netplan netplan = read_netplan(fd);
	struct networkmanager found = {.env = env, .facts = facts};
	bool networkmanager = runs(fd, programs[0], "NetworkManager.service");
	bool networkd = runs(fd, programs[1], "systemd-networkd.service");
	bool ifupdown = fs_any_exists(fd, programs[2]);
	bool files = networkd && has_networkd_files(fd), later;
	size_t count = 0;

	read_networkmanager(fd, &found);
	/* Ubuntu's leaves Ethernet alone, unless netplan gives it that. */
	networkmanager &= !found.unmanaged || netplan.networkmanager;
	memset(ret, 0, PROBE_NETWORK_MANAGERS * sizeof(*ret));
	if (netplan.links)
		ret[count++] = FACT_NETWORK_NETPLAN;
	/* It starts first, and NetworkManager leaves alone what has an address then. */
	later = networkmanager && has_profiles(fd);
	if (files && !later)
		ret[count++] = FACT_NETWORK_NETWORKD;
	if (ifupdown && has_stanza(fd) &&
		!(networkmanager && found.ifupdown && found.managed))
		ret[count++] = FACT_NETWORK_IFUPDOWN;
	if (networkmanager)
		ret[count++] = FACT_NETWORK_NETWORKMANAGER;
	if (files && later)
		ret[count++] = FACT_NETWORK_NETWORKD;
	if (count || has_other_manager(fd))
		return;
	if (networkd)
		ret[count] = FACT_NETWORK_NETWORKD;
	else if (ifupdown && fs_exists(fd, "etc/network/interfaces"))
		ret[count] = FACT_NETWORK_IFUPDOWN;
	/* A cloud image has counted on cloud-init to give netplan a link. */
	else if (netplan.installed && fs_exists(fd, RECORD_INSTALL))
		ret[count] = FACT_NETWORK_NETPLAN;
}
