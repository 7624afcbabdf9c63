/* SPDX-License-Identifier: MIT */
/* host/volume on a device-mapper that only keeps names and tables. */
#include "unit/temp_root.h"

#include <errno.h>
#include <linux/dm-ioctl.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "boot/boot_machine.h"
#include "host/module/module.h"
#include "host/probe/block.h"
#include "host/volume/btrfs.h"
#include "host/volume/multipath.h"
#include "host/volume/volume.h"
#include "model/storage.h"

int __wrap_module_load(struct env *env, const char *name, struct err *err);
bool __wrap_volume_assemble(struct env *env, struct facts *facts);

int __wrap_module_load(
	struct env *env UNUSED, const char *name UNUSED, struct err *err UNUSED)
{
	return 0;
}

static unsigned int rounds;

/* Arrays in arrays without end. */
bool __wrap_volume_assemble(struct env *env UNUSED, struct facts *facts UNUSED)
{
	return ++rounds < 1000;
}

static struct {
	char name[DM_NAME_LEN], uuid[DM_UUID_LEN], table[200];
} maps[8];
static struct temp_root *top;

static int answer(unsigned long request, struct dm_ioctl *header)
{
	const struct dm_target_spec *target = (const void *)(header + 1);
	char path[64];
	unsigned int i = 0;

	while (i < ARRAY_LEN(maps) &&
		strcmp(header->uuid[0] ? maps[i].uuid : maps[i].name,
			header->uuid[0] ? header->uuid : header->name) != 0)
		i++;
	if (request == DM_DEV_CREATE) {
		for (i = 0; maps[i].name[0];)
			i++;
		(void)str_copy(maps[i].name, sizeof(maps[i].name), header->name);
		(void)str_copy(maps[i].uuid, sizeof(maps[i].uuid), header->uuid);
		header->dev = makedev(253, i);
		(void)snprintf(path, sizeof(path), "sys/block/dm-%u/dm/name", i);
		temp_root_text(top, path, header->name);
		return 0;
	}
	if (i == ARRAY_LEN(maps)) {
		errno = ENXIO;
		return -1;
	}
	header->flags = DM_ACTIVE_PRESENT_FLAG;
	if (request == DM_TABLE_LOAD)
		(void)str_copy(
			maps[i].table, sizeof(maps[i].table), (const char *)(target + 1));
	if (request == DM_DEV_REMOVE) {
		(void)snprintf(path, sizeof(path), "rm -r sys/block/dm-%u", i);
		temp_root_shell(top, path);
		memset(&maps[i], 0, sizeof(maps[i]));
	}
	return 0;
}

static int fake_ioctl(int fd UNUSED, unsigned long request, void *arg)
{
	return answer(request, arg);
}

static pid_t fake_fork(void)
{
	return 1;
}

static void open_machine(struct temp_root *root, struct sys_ops *sys)
{
	temp_root_open(root);
	top = root;
	memset(maps, 0, sizeof(maps));
	*sys = *sys_real();
	sys->ioctl = fake_ioctl;
	sys->fork = fake_fork;
	root->env.sys = sys;
	root->env.initramfs = true;
	temp_root_text(root, "dev/mapper/control", "");
	temp_root_text(root, "sys/block/sda/size", "2048\n");
}

/* Two LUNs with two paths each, and on both of them one btrfs. */
static void test_two_disks(void **state UNUSED)
{
	static const char *const wwns[] = {"0x5a", "0x5a", "eui.5b", "eui.5b"};
	struct temp_root root;
	struct sys_ops sys;
	struct fact_partition parts[4];
	struct fact_disk disks[4];
	struct facts facts = {.disks = disks, .disk_count = ARRAY_LEN(disks)};

	open_machine(&root, &sys);
	for (unsigned int i = 0; i < ARRAY_LEN(disks); i++) {
		parts[i] = (struct fact_partition){
			.type = "btrfs", .uuid = "1", .devices = 2};
		(void)snprintf(
			parts[i].path, sizeof(parts[i].path), "/dev/sd%c", 'a' + i);
		(void)str_copy(parts[i].uuid_sub, sizeof(parts[i].uuid_sub), wwns[i] + 3);
		disks[i] = (struct fact_disk){.size_bytes = 1 << 20,
			.partitions = &parts[i],
			.partition_count = 1};
		(void)str_copy(disks[i].path, sizeof(disks[i].path), parts[i].path);
		(void)str_copy(disks[i].wwn, sizeof(disks[i].wwn), wwns[i]);
		if (mknodat(root.env.run_fd, parts[i].path + 1, S_IFBLK | 0600,
			    makedev(8, 16 * i)) < 0) {
			temp_root_close(&root);
			skip();
		}
	}
	buf_add_str(&root.env.multipath, "# Valid WWIDs:\n/35a/\n/25b/\n");

	assert_true(multipath_assemble(&root.env, &facts));
	assert_string_equal(maps[0].name, "35a");
	assert_string_equal(maps[0].table, "0 0 1 1 service-time 0 2 1 8:0 1 8:16 1");
	assert_string_equal(maps[1].name, "25b");
	assert_string_equal(maps[1].table, "0 0 1 1 service-time 0 2 1 8:32 1 8:48 1");
	assert_string_equal(maps[2].name, "");

	/* A path that appears now takes no map away. */
	(void)str_copy(disks[0].id, sizeof(disks[0].id), "dm-uuid-mpath-35a");
	(void)str_copy(disks[2].id, sizeof(disks[2].id), "dm-uuid-mpath-25b");
	assert_false(multipath_assemble(&root.env, &facts));
	assert_string_equal(maps[1].name, "25b");
	temp_root_close(&root);
}

/* Some firmware gives all disks one WWN; two halves of a btrfs are two disks all the same. */
static void test_one_wwn(void **state UNUSED)
{
	struct fact_partition parts[2] = {
		{.type = "btrfs", .uuid = "1", .uuid_sub = "a", .devices = 2},
		{.type = "btrfs", .uuid = "1", .uuid_sub = "a", .devices = 2}};
	const struct fact_disk disks[2] = {
		{.wwn = "0x5a", .partitions = &parts[0], .partition_count = 1},
		{.wwn = "0x5a", .partitions = &parts[1], .partition_count = 1}};

	assert_true(storage_is_same_disk(&disks[0], &disks[1]));
	parts[1].uuid_sub[0] = 'b';
	assert_false(storage_is_same_disk(&disks[0], &disks[1]));
}

/* multipathd writes its file of WWIDs also where it has none. */
static void test_no_disk(void **state UNUSED)
{
	struct temp_root root;

	temp_root_open(&root);
	temp_root_text(&root, "usr/lib/systemd/system/multipathd.service", "");
	temp_root_text(
		&root, "etc/systemd/system/sysinit.target.wants/multipathd.service", "");
	temp_root_text(&root, "etc/multipath/wwids", "# Valid WWIDs:\n");
	multipath_ask(root.env.run_fd, &root.env.multipath);
	assert_int_equal(root.env.multipath.len, 0);
	temp_root_text(&root, "etc/multipath/wwids", "# Valid WWIDs:\n/35a/\n");
	multipath_ask(root.env.run_fd, &root.env.multipath);
	assert_int_not_equal(root.env.multipath.len, 0);
	temp_root_close(&root);
}

/* A map without its partitions, say, would keep the next worker from the root. */
static void test_killed_worker(void **state UNUSED)
{
	struct temp_root root;
	struct sys_ops sys;
	struct boot_machine machine = {.env = &root.env};
	struct dm_ioctl header = {.name = "35a", .uuid = "mpath-35a"};

	open_machine(&root, &sys);
	assert_int_equal(answer(DM_DEV_CREATE, &header), 0);
	assert_int_equal(boot_load_modules(&machine, NULL), 0);
	assert_string_equal(maps[0].name, "");
	boot_machine_done(&machine);
	temp_root_close(&root);
}

static void test_rounds(void **state UNUSED)
{
	struct temp_root root;
	struct facts facts = {.disk_count = 0};

	temp_root_open(&root);
	root.env.initramfs = true;
	assert_int_equal(block_probe(&root.env, &facts, NULL), 0);
	assert_in_range(rounds, 4, 20);
	temp_root_close(&root);
}

static unsigned long count_reads(void)
{
	FILE *file = fopen("/proc/self/io", "re");
	unsigned long count;

	if (!file)
		skip();
	assert_int_equal(fscanf(file, "rchar: %*u wchar: %*u syscr: %lu", &count), 1);
	assert_int_equal(fclose(file), 0);
	return count;
}

/* Each partition of a hostile disk says that it is a device of one btrfs. */
static void test_btrfs_of_many_devices(void **state UNUSED)
{
	static struct fact_partition parts[128];
	struct fact_disk disk = {
		.partitions = parts, .partition_count = ARRAY_LEN(parts)};
	struct facts facts = {.disks = &disk, .disk_count = 1};
	struct env env = {.run_fd = open("/dev", O_PATH | O_CLOEXEC)};
	unsigned long before = count_reads();

	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		parts[i] = (struct fact_partition){
			.path = "/zero", .type = "btrfs", .uuid = "1", .devices = 2};
	assert_false(btrfs_judge(&env, &facts));
	assert_in_range(count_reads() - before, ARRAY_LEN(parts), 16 * ARRAY_LEN(parts));
	assert_int_equal(close(env.run_fd), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_two_disks),
		cmocka_unit_test(test_one_wwn),
		cmocka_unit_test(test_no_disk),
		cmocka_unit_test(test_killed_worker),
		cmocka_unit_test(test_rounds),
		cmocka_unit_test(test_btrfs_of_many_devices),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
