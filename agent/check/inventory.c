/* SPDX-License-Identifier: MIT */
#include "check/inventory.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "check/log/kmsg_patterns.h"
#include "model/nic_ids.h"

/* linux/pci_ids.h: base class 02, sub class 00 Ethernet or 80 other. */
#define PCI_BASE_CLASS_NETWORK 0x02UL
#define PCI_CLASS_ETHERNET 0x0200UL
#define PCI_CLASS_NETWORK_OTHER 0x0280UL

/* linux/if.h */
#define FLAG_UP 1UL

static bool is_pci_address(const char *text, size_t len)
{
	return len == 12 && text[4] == ':' && text[7] == ':' && text[10] == '.' &&
	       isxdigit((unsigned char)text[0]);
}

/* "../../../devices/pci0000:00/..." is "sys/devices/pci0000:00/...". */
static bool key_of_link(const char *target, char *key, size_t size)
{
	const char *devices = strstr(target, "devices/");

	return devices && snprintf(key, size, "sys/%s", devices) < (int)size;
}

static unsigned long read_hex(struct source *source, const char *dir, const char *name)
{
	char line[32];

	if (source_line(source, PATH("%s/%s", dir, name), line, sizeof(line)) < 0)
		return 0;
	return strtoul(line, NULL, 16); /* "0x14e4" */
}

/* The last PCI address on the way down is the function, the first its root port. */
static void read_path(struct nic_function *function, const char *key)
{
	const char *p = key;
	size_t first_end = 0, last_end = 0;

	while (*p) {
		size_t len = strcspn(p, "/");

		if (is_pci_address(p, len)) {
			last_end = (size_t)(p - key) + len;
			if (!first_end)
				first_end = last_end;
			(void)snprintf(function->bdf, sizeof(function->bdf), "%.*s",
				(int)len, p);
		}
		p += len;
		p += strspn(p, "/");
	}
	(void)snprintf(function->dir, sizeof(function->dir), "%.*s", (int)last_end, key);
	if (first_end == last_end)
		return;
	(void)snprintf(
		function->port, sizeof(function->port), "%.*s", (int)first_end, key);
	(void)snprintf(function->port_bdf, sizeof(function->port_bdf), "%.12s",
		key + first_end - 12);
}

static void read_driver(struct source *source, const char *dir, char *driver, size_t size)
{
	char target[300];

	if (source_link(source, PATH("%s/driver", dir), target, sizeof(target)) < 0)
		return;
	(void)str_copy(driver, size, str_base_name(target));
}

/* The virtual functions of bnxt_en and bnx2x (their pci_tbl). A guest that was given one sees
 * no physical function beside it. */
static bool is_virtual_id(uint16_t device)
{
	static const uint16_t ids[] = {0x1606, 0x1607, 0x1608, 0x1609, 0x163f, 0x166f,
		0x16a9, 0x16ad, 0x16af, 0x16bd, 0x16c1, 0x16c2, 0x16c3, 0x16c4, 0x16c5,
		0x16cb, 0x16d3, 0x16dc, 0x16e1, 0x16e5, 0x16e6, 0x1806, 0x1807, 0x1808,
		0x1809, 0x1819, 0x181b, 0xd800};

	for (size_t i = 0; i < ARRAY_LEN(ids); i++)
		if (ids[i] == device)
			return true;
	return false;
}

/* True when a person gave the function to a guest or to user space: it is bound to vfio-pci,
 * uio, pci-stub or the like, or kept for such a driver. It has no netdev on purpose. */
static bool is_given_away(struct source *source, const struct nic_function *function)
{
	char override[64];
	const char *name = function->driver;

	if (!name[0] && source_line(source, PATH("%s/driver_override", function->dir),
				override, sizeof(override)) == 0)
		name = override;
	return name[0] && strcmp(name, "(null)") != 0 && !kmsg_driver_known(name);
}

static void read_device(struct source *source, struct nic_function *function)
{
	function->vendor = (uint16_t)read_hex(source, function->dir, "vendor");
	function->device = (uint16_t)read_hex(source, function->dir, "device");
	function->wanted = nic_ids_driver(function->vendor, function->device);
	function->is_virtual_function =
		source_has(source, PATH("%s/physfn", function->dir)) ||
		(function->wanted && is_virtual_id(function->device));
	read_driver(source, function->dir, function->driver, sizeof(function->driver));
}

/* virtio's and USB's netdev have a device of their own bus between PCI and themselves:
 * its driver is the one that counts. */
static void read_nearest_driver(struct source *source, struct nic_function *function)
{
	char dir[360];
	char *net;
	bool between;

	(void)str_copy(dir, sizeof(dir), function->netdir);
	net = strstr(dir, "/net/");
	if (!net)
		return;
	*net = '\0';
	between = strcmp(dir, function->dir) != 0;
	if (!function->dir[0])
		(void)str_copy(function->dir, sizeof(function->dir), dir);
	if (between)
		read_driver(source, dir, function->driver, sizeof(function->driver));
}

/* A USB adapter hangs below a PCI function too, its host controller, whose link and
 * errors are not the adapter's. */
static void forget_controller(struct source *source, struct nic_function *function)
{
	unsigned long class = read_hex(source, function->dir, "class") >> 16;

	if (!class || class == PCI_BASE_CLASS_NETWORK)
		return;
	function->bdf[0] = function->dir[0] = '\0';
	function->port[0] = function->port_bdf[0] = '\0';
}

static int add_netdev(
	struct source *source, const char *name, struct inventory *inventory)
{
	struct nic_function function = {.name = ""};
	char target[400];

	if (source_link(source, PATH("sys/class/net/%s", name), target, sizeof(target)) <
			0 ||
		strstr(target, "/virtual/") ||
		!key_of_link(target, function.netdir, sizeof(function.netdir)) ||
		!str_copy(function.name, sizeof(function.name), name))
		return 0;
	read_path(&function, function.netdir);
	if (function.bdf[0])
		forget_controller(source, &function);
	if (function.bdf[0])
		read_device(source, &function);
	read_nearest_driver(source, &function);
	function.is_slave = source_has(source, PATH("%s/master", function.netdir));
	function.is_up = read_hex(source, function.netdir, "flags") & FLAG_UP;
	return array_append(
		&inventory->items, &inventory->count, &function, sizeof(function));
}

static bool has_bdf(const struct inventory *inventory, const char *bdf)
{
	for (size_t i = 0; i < inventory->count; i++)
		if (strcmp(inventory->items[i].bdf, bdf) == 0)
			return true;
	return false;
}

static int add_bare(struct source *source, const char *bdf, struct inventory *inventory)
{
	struct nic_function function = {.name = ""};
	char target[400], dir[400];
	unsigned long class;

	if (has_bdf(inventory, bdf) ||
		source_link(source, PATH("sys/bus/pci/devices/%s", bdf), target,
			sizeof(target)) < 0 ||
		!key_of_link(target, dir, sizeof(dir)))
		return 0;
	class = read_hex(source, dir, "class") >> 8;
	if (class != PCI_CLASS_ETHERNET && class != PCI_CLASS_NETWORK_OTHER)
		return 0;
	read_path(&function, dir);
	read_device(source, &function);
	if (is_given_away(source, &function))
		function.wanted = NULL;
	return array_append(
		&inventory->items, &inventory->count, &function, sizeof(function));
}

int inventory_take(struct source *source, struct inventory *ret)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist functions CLEANUP(strlist_done) = STRLIST_INIT;
	int net = source_list(source, "sys/class/net", &names);
	int pci = source_list(source, "sys/bus/pci/devices", &functions);
	int rc = net == -ENOMEM || pci == -ENOMEM ? -ENOMEM : 0;

	*ret = (struct inventory){.readable = net == 0};
	for (size_t i = 0; net == 0 && i < names.count && rc == 0; i++)
		rc = add_netdev(source, names.items[i], ret);
	for (size_t i = 0; pci == 0 && i < functions.count && rc == 0; i++)
		rc = add_bare(source, functions.items[i], ret);
	if (rc < 0)
		inventory_done(ret);
	return rc;
}

void inventory_done(struct inventory *inventory)
{
	free(inventory->items);
	*inventory = (struct inventory){.count = 0};
}
