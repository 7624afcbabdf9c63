/* SPDX-License-Identifier: MIT */
/* NICs of real hardware from sysfs: netdevs with a device behind them, and PCI network
 * functions that got no netdev (no driver, or its probe failed). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "host/probe/probe.h"
#include "host/sysfs.h"
#include "model/cmdline.h"

/* linux/pci_ids.h: base class 02, sub class 00 Ethernet or 80 other. */
#define PCI_CLASS_ETHERNET 0x0200U
#define PCI_CLASS_NETWORK_OTHER 0x0280U

#define PCI_DEVICES "sys/bus/pci/devices"

/* "0x14e4" */
static unsigned int read_hex(
	const struct env *env, const char *bdf, const char *attribute)
{
	char text[32];

	sysfs_read(env, text, sizeof(text), PCI_DEVICES "/%s/%s", bdf, attribute);
	return (unsigned int)strtoul(text, NULL, 16);
}

/* The last PCI address in a path of sys/devices, "" without one. It need not be that of the
 * netdev's device: virtio's has the PCI function as its parent. */
static void last_pci_address(const char *path, char *bdf, size_t size)
{
	bdf[0] = '\0';
	while (*path) {
		size_t len = strcspn(path, "/");

		if (sysfs_is_pci_address(path, len))
			(void)snprintf(bdf, size, "%.*s", (int)len, path);
		path += len;
		path += strspn(path, "/");
	}
}

/* device is the path of its folder in sysfs, which has a link to the driver's. */
static void read_driver(const struct env *env, const char *device, struct fact_nic *nic)
{
	char target[512];

	if (fs_read_link(env->run_fd, PATH("%s/driver", device), target, sizeof(target)) <
		0)
		return;
	(void)str_copy(nic->driver, sizeof(nic->driver), str_base_name(target));
}

/* All ones: the function is off the bus (node.md#signals). A file that cannot be read at
 * all says nothing, except with EIO. */
static bool is_config_readable(const struct env *env, const char *bdf)
{
	struct buf bytes CLEANUP(buf_done) = BUF_INIT;
	int rc;

	rc = fs_read(
		env->run_fd, PATH(PCI_DEVICES "/%s/config", bdf), 4096, &bytes, NULL);
	if (rc < 0)
		return rc != -EIO;
	return bytes.len < 4 || memcmp(bytes.bytes, "\xff\xff\xff\xff", 4) != 0;
}

static uint64_t sum_tx_timeouts(const struct env *env, const char *name)
{
	struct strlist queues CLEANUP(strlist_done) = STRLIST_INIT;
	char folder[300];
	uint64_t sum = 0;

	(void)snprintf(folder, sizeof(folder), "sys/class/net/%s/queues", name);
	if (fs_list(env->run_fd, folder, &queues) < 0)
		return 0;
	for (size_t i = 0; i < queues.count; i++)
		if (str_has_prefix(queues.items[i], "tx-"))
			sum += sysfs_number(
				env, "%s/%s/tx_timeout", folder, queues.items[i]);
	return sum;
}

static void read_pci(const struct env *env, struct fact_nic *nic)
{
	nic->vendor = (uint16_t)read_hex(env, nic->bdf, "vendor");
	nic->device = (uint16_t)read_hex(env, nic->bdf, "device");
	nic->config_readable = is_config_readable(env, nic->bdf);
}

/* folder is the netdev's in sys/class/net. */
static void read_netdev(const struct env *env, const char *folder, struct fact_nic *nic)
{
	char target[1024], text[32];
	uint64_t value;

	/* A member of a bond has the bond's address, and its own there. */
	if (!sysfs_read(env, nic->mac, sizeof(nic->mac), "%s/bonding_slave/perm_hwaddr",
		    folder))
		sysfs_read(env, nic->mac, sizeof(nic->mac), "%s/address", folder);
	sysfs_read(env, nic->wire, sizeof(nic->wire), FACT_WIRE_PATH "%s", nic->mac);
	sysfs_read(env, nic->state, sizeof(nic->state), "%s/operstate", folder);
	/* EINVAL while the link is administratively down (net-sysfs.c carrier_show). */
	if (sysfs_read(env, text, sizeof(text), "%s/carrier", folder))
		nic->carrier = text[0] == '1';
	if (sysfs_read(env, text, sizeof(text), "%s/speed", folder) &&
		str_to_u64(text, 10000000, &value))
		nic->speed_mbps = (int)value;
	nic->tx_timeouts = sum_tx_timeouts(env, nic->name);
	read_driver(env, PATH("%s/device", folder), nic);
	if (fs_read_link(env->run_fd, folder, target, sizeof(target)) == 0)
		last_pci_address(target, nic->bdf, sizeof(nic->bdf));
	if (nic->bdf[0])
		read_pci(env, nic);
}

/* "" when the command line does not name the boot NIC. */
static void find_boot_mac(const struct facts *facts, char mac[18])
{
	struct cmdline cmdline CLEANUP(cmdline_done) = {NULL, NULL, 0};

	mac[0] = '\0';
	if (cmdline_parse(facts->cmdline, &cmdline, NULL) == 0)
		IGNORE_RESULT(cmdline_boot_mac(&cmdline, mac, NULL));
}

static int add_netdevs(const struct env *env, struct facts *facts)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	char boot_mac[18];

	find_boot_mac(facts, boot_mac);
	if (fs_list(env->run_fd, "sys/class/net", &names) < 0)
		return 0;
	for (size_t i = 0; i < names.count; i++) {
		struct fact_nic nic = {
			.carrier = -1, .speed_mbps = -1, .config_readable = true};
		char folder[280];

		(void)snprintf(
			folder, sizeof(folder), "sys/class/net/%s", names.items[i]);
		if (!fs_exists(env->run_fd, PATH("%s/device", folder)) ||
			!str_copy(nic.name, sizeof(nic.name), names.items[i]))
			continue;
		read_netdev(env, folder, &nic);
		nic.boot = boot_mac[0] && strcmp(nic.mac, boot_mac) == 0;
		TRY(array_append(&facts->nics, &facts->nic_count, &nic, sizeof(nic)));
	}
	return 0;
}

static bool has_bdf(const struct facts *facts, const char *bdf)
{
	for (size_t i = 0; i < facts->nic_count; i++)
		if (strcmp(facts->nics[i].bdf, bdf) == 0)
			return true;
	return false;
}

/* Adds the PCI network functions that no driver made a netdev for. */
static int add_functions_without_netdev(const struct env *env, struct facts *facts)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;

	if (fs_list(env->run_fd, PCI_DEVICES, &names) < 0)
		return 0;
	for (size_t i = 0; i < names.count; i++) {
		struct fact_nic nic = {.carrier = -1, .speed_mbps = -1};
		unsigned int class = read_hex(env, names.items[i], "class") >> 8;
		char folder[280];

		if ((class != PCI_CLASS_ETHERNET && class != PCI_CLASS_NETWORK_OTHER) ||
			has_bdf(facts, names.items[i]) ||
			!str_copy(nic.bdf, sizeof(nic.bdf), names.items[i]))
			continue;
		read_pci(env, &nic);
		(void)snprintf(folder, sizeof(folder), PCI_DEVICES "/%s", nic.bdf);
		read_driver(env, folder, &nic);
		TRY(array_append(&facts->nics, &facts->nic_count, &nic, sizeof(nic)));
	}
	return 0;
}

int probe_nics(struct env *env, struct facts *facts, struct err *err)
{
	free(facts->nics);
	facts->nics = NULL;
	facts->nic_count = 0;
	return OOM_IF(add_netdevs(env, facts) < 0 ||
			      add_functions_without_netdev(env, facts) < 0,
		err);
}
