/* SPDX-License-Identifier: MIT */
/* Which partition a line of fstab names (steps/root/root_spec). */
#include "unit/temp_root.h"

#include "steps/root/root_parts.h"

/* The links that udev makes (60-persistent-storage.rules), as in fstabs of clouds. */
static void spec_by_id(void **state UNUSED)
{
	struct fact_partition parts[] = {{.path = "/dev/sda1", .number = 1},
		{.path = "/dev/nvme0n1p1", .number = 1},
		{.path = "/dev/vda1", .number = 1}, {.path = "/dev/sdb1", .number = 1}};
	struct fact_disk disks[] = {{.wwn = "0x5000c500a1b2c3d4",
					    .serial = "S4EVNX0R1",
					    .model = "Samsung SSD 860"},
		{.wwn = "eui.0025388b710116a1",
			.serial = "S64ANS0T1",
			.model = "SAMSUNG MZVL2512HCJQ-00B00"},
		{.serial = "vol-0abc"},
		{.serial = "drive-scsi0", .model = "QEMU HARDDISK"}};
	const struct facts facts = {.disks = disks, .disk_count = ARRAY_LEN(disks)};
	static const struct {
		const char *spec;
		int disk;
	} cases[] = {
		{"ata-Samsung_SSD_860_EVO_500GB_S4EVNX0R1-part1", 0},
		{"wwn-0x5000c500a1b2c3d4-part1", 0},
		{"scsi-35000c500a1b2c3d4-part1", 0},
		{"scsi-SATA_Samsung_SSD_860_S4EVNX0R1-part1", 0},
		{"nvme-eui.0025388b710116a1-part1", 1},
		{"nvme-SAMSUNG_MZVL2512HCJQ-00B00_S64ANS0T1_1-part1", 1},
		{"virtio-vol-0abc-part1", 2},
		{"scsi-0QEMU_QEMU_HARDDISK_drive-scsi0-part1", 3},
		{"scsi-0QEMU_QEMU_HARDDISK_drive-scsi0", -1},
		{"scsi-0QEMU_QEMU_HARDDISK_drive-scsi01-part1", -1},
		{"wwn-0x5000c500a1b2c3d4-part11", -1},
	};

	for (size_t i = 0; i < ARRAY_LEN(disks); i++) {
		disks[i].partitions = &parts[i];
		disks[i].partition_count = 1;
	}
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct fact_partition *found = NULL;
		char spec[128];
		int rc;

		(void)snprintf(spec, sizeof(spec), "/dev/disk/by-id/%s", cases[i].spec);
		rc = root_resolve_spec(&facts, spec, &found, NULL);
		if (rc != (cases[i].disk < 0 ? -E_ROOT : 0) ||
			found != (cases[i].disk < 0 ? NULL : &parts[cases[i].disk]))
			fail_msg("%s: %d, %s", spec, rc, found ? found->path : "none");
	}
}

/* A disk without partitions has no "-part" in its name. */
static void spec_by_path(void **state UNUSED)
{
	struct fact_partition whole = {.path = "/dev/sda", .type = "ext4"};
	struct fact_partition second = {.path = "/dev/sdb2", .type = "xfs", .number = 2};
	struct fact_disk disks[] = {
		{.by_path = "pci-1", .partitions = &whole, .partition_count = 1},
		{.by_path = "pci-2", .partitions = &second, .partition_count = 1}};
	const struct facts facts = {.disks = disks, .disk_count = ARRAY_LEN(disks)};
	const struct fact_partition *found = NULL;

	assert_int_equal(
		root_resolve_spec(&facts, "/dev/disk/by-path/pci-1", &found, NULL), 0);
	assert_ptr_equal(found, &whole);
	assert_int_equal(
		root_resolve_spec(&facts, "/dev/disk/by-path/pci-2-part2", &found, NULL),
		0);
	assert_ptr_equal(found, &second);
}

/* The links of lvm2, mdadm and multipath-tools. */
static void spec_of_volume(void **state UNUSED)
{
	struct fact_partition parts[] = {
		{.path = "/dev/mapper/vg-root", .type = "xfs", .label = "my /"},
		{.path = "/dev/md127p2", .type = "ext4", .number = 2},
		{.path = "/dev/mapper/3500-part3", .type = "ext4", .number = 3},
		{.type = "linux_raid_member", .label = "box:os", .holder = "/dev/md127"}};
	struct fact_disk disks[] = {{.name = "vg/root", .id = "dm-uuid-LVM-AbC"},
		{.path = "/dev/md127", .name = "md/os", .id = "md-uuid-1:2"},
		{.id = "dm-uuid-mpath-3500", .wwn = "0x500"}, {.path = "/dev/sda"}};
	const struct facts facts = {.disks = disks, .disk_count = ARRAY_LEN(disks)};
	static const struct {
		const char *spec;
		int disk;
	} cases[] = {
		{"/dev/mapper/vg-root", 0},
		{"/dev/vg/root", 0},
		{"/dev/disk/by-id/dm-name-vg-root", 0},
		{"/dev/disk/by-id/dm-uuid-LVM-AbC", 0},
		{"/dev/disk/by-id/dm-uuid-LVM-AbCd", -1},
		{"/dev/md127p2", 1},
		{"/dev/md/osp2", 1},
		{"/dev/md/box:osp2", 1},
		{"/dev/md/other:osp2", -1},
		{"/dev/disk/by-id/md-name-box:os-part2", 1},
		{"/dev/disk/by-id/md-name-box:os", -1},
		{"/dev/disk/by-label/my\\x20\\x2f", 0},
		{"/dev/disk/by-id/md-uuid-1:2-part2", 1},
		{"/dev/disk/by-id/dm-uuid-part3-mpath-3500", 2},
		{"/dev/disk/by-id/dm-name-3500-part3", 2},
		{"/dev/disk/by-id/wwn-0x500-part3", 2},
	};

	for (size_t i = 0; i < ARRAY_LEN(disks); i++) {
		disks[i].partitions = &parts[i];
		disks[i].partition_count = 1;
	}
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct fact_partition *found = NULL;
		int rc = root_resolve_spec(&facts, cases[i].spec, &found, NULL);

		if (found != (cases[i].disk < 0 ? NULL : &parts[cases[i].disk]))
			fail_msg("%s: %d, %s", cases[i].spec, rc,
				found ? found->path : "none");
	}
}

/* An array has the name that mdadm.conf gives it, and here perhaps another. */
static void spec_of_mdadm_conf(void **state UNUSED)
{
	struct temp_root root;
	struct fstab fstab CLEANUP(fstab_done) = {NULL, 0};

	temp_root_open(&root);
	temp_root_text(&root, "etc/fstab",
		"/dev/md3 /srv ext4 defaults 0 2\n/dev/md4 /opt ext4 defaults 0 2\n"
		"/dev/md5p2 /var ext4 defaults 0 2\n/dev/md51 /home ext4 defaults 0 2\n");
	temp_root_text(&root, "etc/mdadm/mdadm.conf",
		"ARRAY /dev/md/5 metadata=1.2\n"
		"# ARRAY /dev/md4 UUID=1\n"
		"\tUUID=55555555:34916c2c:60255de8:e461ef42\n"
		"ARRAY /dev/md3 metadata=1.2 name=other:7 UUID=45b6e452:34916c2c:60255de8:e461ef42\n");
	root.env.target_fd = root.env.run_fd;
	assert_int_equal(root_read_fstab(&root.env, &fstab, NULL), 0);
	root.env.target_fd = -1;
	assert_string_equal(fstab.items[0].spec,
		"/dev/disk/by-id/md-uuid-45b6e452:34916c2c:60255de8:e461ef42");
	assert_string_equal(fstab.items[1].spec, "/dev/md4");
	assert_string_equal(fstab.items[2].spec,
		"/dev/disk/by-id/md-uuid-55555555:34916c2c:60255de8:e461ef42-part2");
	assert_string_equal(fstab.items[3].spec, "/dev/md51");
	temp_root_close(&root);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(spec_by_id),
		cmocka_unit_test(spec_by_path),
		cmocka_unit_test(spec_of_volume),
		cmocka_unit_test(spec_of_mdadm_conf),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
