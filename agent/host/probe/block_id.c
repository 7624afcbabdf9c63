/* SPDX-License-Identifier: MIT */
#include "host/probe/block_id.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "host/sysfs.h"

/* SPC-4 7.8.15: byte 3 is the length, the ASCII serial follows. */
#define VPD_HEADER 4U

/* SCSI and ATA disks: the unit serial number page, binary. */
static bool read_vpd_serial(struct env *env, const char *name, char *serial, size_t size)
{
	struct buf page CLEANUP(buf_done) = BUF_INIT;
	char text[256];
	size_t len;

	if (fs_read(env->run_fd, PATH("sys/block/%s/device/vpd_pg80", name), 4096, &page,
		    NULL) < 0 ||
		page.len <= VPD_HEADER)
		return false;
	len = page.len - VPD_HEADER;
	if (len > (unsigned char)page.bytes[3])
		len = (unsigned char)page.bytes[3];
	if (len >= sizeof(text))
		return false;
	memcpy(text, page.bytes + VPD_HEADER, len);
	text[len] = '\0';
	str_make_printable(text);
	return str_copy(serial, size, str_trim(text));
}

static void identify_wwn(struct env *env, const char *name, struct fact_disk *disk)
{
	char id[sizeof(disk->wwn)];

	/* nvme: sys/block/nvme0n1/wwid "eui.0025..."; scsi: device/wwid
	 * "naa.5000c500...", which udev spells 0x5000c500... */
	if (!sysfs_read(env, id, sizeof(id), "sys/block/%s/wwid", name) &&
		!sysfs_read(env, id, sizeof(id), "sys/block/%s/device/wwid", name))
		return;
	if (str_has_prefix(id, "naa."))
		(void)snprintf(disk->wwn, sizeof(disk->wwn), "0x%s", id + 4);
	else if (str_has_prefix(id, "eui.") || str_has_prefix(id, "uuid.") ||
		 str_has_prefix(id, "nvme."))
		(void)str_copy(disk->wwn, sizeof(disk->wwn), id);
	/* "t10.ATA  MODEL SERIAL" is no world-wide name. */
}

/* The virtual media of a BMC are USB devices, of which not all say that they are removable. */
static const char *find_kind(struct env *env, const char *name)
{
	static const char *const remote[] = {
		"/rport-", "/session", "/nvme-fabrics/", "/rbd"};
	struct strlist fabrics CLEANUP(strlist_done) = STRLIST_INIT;
	char target[1024] = "";

	if (!fs_exists(env->run_fd, PATH("sys/block/%s/device", name)))
		return "";
	/* With NVMe's own multipath the disk belongs to a subsystem, whose controllers have this
	 * attribute only on a fabric (drivers/nvme/host/sysfs.c). */
	if (fs_glob(env->run_fd, PATH("/sys/block/%s/device/nvme*/hostnqn*", name),
		    &fabrics) < 0 ||
		fabrics.count)
		return "san";
	IGNORE_RESULT(fs_read_link(
		env->run_fd, PATH("sys/block/%s", name), target, sizeof(target)));
	if (strstr(target, "/usb"))
		return "usb";
	if (str_contains_any(target, remote, ARRAY_LEN(remote)))
		return "san";
	if (str_has_prefix(name, "mmcblk"))
		return "mmc";
	if (str_has_prefix(name, "nvme"))
		return "nvme";
	return sysfs_number(env, "sys/block/%s/queue/rotational", name) ? "hdd" : "ssd";
}

/* SATA ports that allow hot plugging say that their disks are removable, and aacraid says it of all
 * its arrays (drivers/scsi/aacraid/aachba.c). */
static bool is_built_in(struct env *env, const char *name, const struct fact_disk *disk)
{
	char driver[300];

	return strstr(disk->by_path, "-ata-") ||
	       (fs_read_link(env->run_fd,
			PATH("sys/block/%s/device/../../../driver", name), driver,
			sizeof(driver)) == 0 &&
		       str_has_suffix(driver, "/aacraid"));
}

void block_identify(struct env *env, const char *name, struct fact_disk *disk)
{
	identify_wwn(env, name, disk);
	/* virtio-blk has its serial at the disk, nvme at the controller, SCSI in VPD page
	 * 0x80. */
	if (!sysfs_read(env, disk->serial, sizeof(disk->serial), "sys/block/%s/serial",
		    name) &&
		!sysfs_read(env, disk->serial, sizeof(disk->serial),
			"sys/block/%s/device/serial", name) &&
		!read_vpd_serial(env, name, disk->serial, sizeof(disk->serial)))
		disk->serial[0] = '\0';
	sysfs_read(
		env, disk->model, sizeof(disk->model), "sys/block/%s/device/model", name);
	block_find_by_path(env, name, disk->by_path, sizeof(disk->by_path));
	disk->removable = disk->removable && !is_built_in(env, name, disk);
	(void)str_copy(disk->kind, sizeof(disk->kind), find_kind(env, name));
}
