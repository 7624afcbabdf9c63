/* SPDX-License-Identifier: MIT */
/* A disk's name in /dev/disk/by-path has one part for each bus between the CPU and the disk.
 * tests/install/by_path.py compares the result with udev's path_id. */
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "base/str.h"
#include "host/probe/block_id.h"
#include "host/sysfs.h"

#define DEVICE_SIZE 1024

struct scsi_device {
	const struct env *env;
	const char *path; /* relative to /sys */
	unsigned int host, channel, target;
	unsigned long long lun;
};

/* Copies path up to the end of its last component that matches the pattern. */
static bool find_ancestor(const char *path, const char *pattern, char ret[DEVICE_SIZE])
{
	(void)str_copy(ret, DEVICE_SIZE, path);
	while (fnmatch(pattern, str_base_name(ret), 0) != 0)
		if (!fs_go_up(ret))
			return false;
	return true;
}

/* A transport class keeps its attributes in DEVICE/CLASS/NAME-OF-DEVICE. */
static bool read_class(const struct scsi_device *scsi, const char *pattern,
	const char *class, const char *attribute, char ret[256])
{
	char device[DEVICE_SIZE];

	return find_ancestor(scsi->path, pattern, device) &&
	       sysfs_read(scsi->env, ret, 256, "sys/%s/%s/%s/%s", device, class,
		       str_base_name(device), attribute);
}

static bool add_sas(const struct scsi_device *scsi, struct buf *ret)
{
	char value[256];

	if (!read_class(scsi, "port-*", "sas_port", "num_phys", value))
		return false;
	if (strcmp(value, "1") != 0)
		return read_class(scsi, "end_device-*", "sas_device", "sas_address",
			       value) &&
		       buf_printf(ret, "-sas-%s", value) == 0;
	buf_add_str(ret, "-sas");
	if (read_class(scsi, "expander-*", "sas_device", "sas_address", value))
		buf_printf(ret, "-exp%s", value);
	return read_class(scsi, "end_device-*", "sas_device", "phy_identifier", value) &&
	       buf_printf(ret, "-phy%s", value) == 0;
}

static bool add_fibre_channel(const struct scsi_device *scsi, struct buf *ret)
{
	char port[256];

	return read_class(scsi, "target*", "fc_transport", "port_name", port) &&
	       buf_printf(ret, "-fc-%s", port) == 0;
}

static bool add_iscsi(const struct scsi_device *scsi, struct buf *ret)
{
	const unsigned long session =
		strtoul(strstr(scsi->path, "/session") + strlen("/session"), NULL, 10);
	char address[256], port[16], target[256];

	return sysfs_read(scsi->env, address, sizeof(address),
		       "sys/class/iscsi_connection/connection%lu:0/persistent_address",
		       session) &&
	       sysfs_read(scsi->env, port, sizeof(port),
		       "sys/class/iscsi_connection/connection%lu:0/persistent_port",
		       session) &&
	       read_class(scsi, "session*", "iscsi_session", "targetname", target) &&
	       buf_printf(ret, "-ip-%s:%s-iscsi-%s", address, port, target) == 0;
}

static bool add_hyper_v(const struct scsi_device *scsi, struct buf *ret)
{
	char guid[64];

	if (!sysfs_read(scsi->env, guid, sizeof(guid), "sys/%s/../../../device_id",
		    scsi->path))
		return false;
	buf_add_str(ret, "-vmbus-");
	for (const char *at = guid; *at; at++)
		if (!strchr("{-}", *at))
			buf_add(ret, at, 1);
	return true;
}

/* The name of each of these transports ends with the LUN. */
static const struct {
	const char *sign; /* in the device's path */
	bool (*add)(const struct scsi_device *scsi, struct buf *ret);
} transports[] = {{"/rport-", add_fibre_channel}, {"/end_device-", add_sas},
	{"/session", add_iscsi}, {"/VMBUS", add_hyper_v}};

/* The kernel numbers SCSI hosts across the machine, and udev within one controller. */
static unsigned int relative_host(const struct scsi_device *scsi)
{
	struct strlist names CLEANUP(strlist_done) = STRLIST_INIT;
	uint64_t lowest = scsi->host;
	char controller[DEVICE_SIZE];

	if (find_ancestor(scsi->path, "host[0-9]*", controller) && fs_go_up(controller))
		IGNORE_RESULT(
			fs_list(scsi->env->run_fd, PATH("sys/%s", controller), &names));
	for (size_t i = 0; i < names.count; i++)
		if (str_has_prefix(names.items[i], "host"))
			IGNORE_RESULT(str_to_u64(
				names.items[i] + strlen("host"), lowest, &lowest));
	return scsi->host - (unsigned int)lowest;
}

/* Returns false if an attribute is missing: a partial name could be another disk's. */
static bool add_scsi(const struct env *env, const char *path, struct buf *ret)
{
	struct scsi_device scsi = {.env = env, .path = path};
	char port[256], *end;

	/* The caller has matched HOST:CHANNEL:TARGET:LUN. */
	scsi.host = (unsigned int)strtoul(str_base_name(path), &end, 10);
	scsi.channel = (unsigned int)strtoul(end + 1, &end, 10);
	scsi.target = (unsigned int)strtoul(end + 1, &end, 10);
	scsi.lun = strtoull(end + 1, NULL, 10);
	for (size_t i = 0; i < ARRAY_LEN(transports); i++) {
		if (!strstr(path, transports[i].sign))
			continue;
		if (!transports[i].add(&scsi, ret))
			return false;
		if (scsi.lun < 256)
			buf_printf(ret, "-lun-%llu", scsi.lun);
		else
			buf_printf(ret, "-lun-0x%04llx%04llx00000000", scsi.lun & 0xffff,
				scsi.lun >> 16 & 0xffff);
		return true;
	}
	if (!read_class(&scsi, "ata[0-9]*", "ata_port", "port_no", port))
		buf_printf(ret, "-scsi-%u:%u:%u:%llu", relative_host(&scsi), scsi.channel,
			scsi.target, scsi.lun);
	else if (scsi.channel) /* behind a port multiplier */
		buf_printf(ret, "-ata-%s.%u.0", port, scsi.channel);
	else
		buf_printf(ret, "-ata-%s.%u", port, scsi.target);
	return true;
}

/* The bus of a device, if its devices appear in the name; else NULL. */
static const char *find_bus(const struct env *env, const char *path)
{
	static const char *const buses[] = {"platform", "acpi", "amba"};
	char link[DEVICE_SIZE];

	/* The PCI domains behind Intel VMD have five digits. */
	if (fnmatch("[0-9a-f]???*:??:??.[0-7]", str_base_name(path), 0) == 0)
		return "pci";
	if (fs_read_link(
		    env->run_fd, PATH("sys/%s/subsystem", path), link, sizeof(link)) < 0)
		return NULL;
	for (size_t i = 0; i < ARRAY_LEN(buses); i++)
		if (strcmp(str_base_name(link), buses[i]) == 0)
			return buses[i];
	return NULL;
}

/* Of consecutive devices on one bus, such as PCI bridges, only the last one is named. */
static void add_buses(const struct env *env, const char *device, struct buf *ret)
{
	char parent[DEVICE_SIZE] = "", path[DEVICE_SIZE];
	const char *parent_bus = NULL;

	for (const char *end = strchr(device, '/'); end; end = strchr(end + 1, '/')) {
		const char *bus;

		str_copy_bytes(path, sizeof(path), device, (size_t)(end - device));
		bus = find_bus(env, path);
		if (parent_bus && (!bus || strcmp(bus, parent_bus) != 0))
			buf_printf(ret, "-%s-%s", parent_bus, str_base_name(parent));
		parent_bus = bus;
		(void)str_copy(parent, sizeof(parent), path);
	}
}

bool block_find_device(const struct env *env, const char *name, char *ret, size_t size)
{
	char link[DEVICE_SIZE];
	bool in_subsystem;

	if (fs_read_link(env->run_fd, PATH("sys/block/%s", name), link, sizeof(link)) < 0)
		return false;
	/* A subsystem has the number of its first controller. */
	in_subsystem = strstr(link, "/nvme-subsystem/") && str_has_prefix(name, "nvme");
	if (in_subsystem && fs_read_link(env->run_fd,
				    PATH("sys/class/nvme/nvme%lu",
					    strtoul(name + strlen("nvme"), NULL, 10)),
				    link, sizeof(link)) < 0)
		return false;
	return strstr(link, "devices/") &&
	       str_copy(ret, size,
		       PATH("%s%s%s", strstr(link, "devices/"), in_subsystem ? "/" : "",
			       in_subsystem ? name : ""));
}

void block_find_by_path(const struct env *env, const char *name, char *ret, size_t size)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char device[DEVICE_SIZE], ancestor[DEVICE_SIZE], nsid[16];

	ret[0] = '\0';
	if (!block_find_device(env, name, device, sizeof(device)))
		return;
	add_buses(env, device, &text);
	if (!text.len && !strstr(device, "/session")) /* software iSCSI is on no bus */
		return;
	if (strstr(device, "/usb") && find_ancestor(device, "[0-9]*-*:*.*", ancestor))
		buf_printf(&text, "-usb-0:%s", strchr(str_base_name(ancestor), '-') + 1);
	if (sysfs_read(env, nsid, sizeof(nsid), "sys/block/%s/nsid", name))
		buf_printf(&text, "-nvme-%s", nsid);
	else if (find_ancestor(device, "[0-9]*:*:*:*", ancestor) &&
		 !add_scsi(env, ancestor, &text))
		return;
	if (text.len && text.len <= size && !text.failed)
		(void)str_copy(ret, size, text.bytes + 1);
}
