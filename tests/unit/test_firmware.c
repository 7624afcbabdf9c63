/* SPDX-License-Identifier: MIT */
/* Which entry of the UEFI boot order is made the next one, on variables as OVMF has them. */
#include "temp_root.h"
#include <fcntl.h>
#include <linux/openat2.h>

#include "host/firmware.h"

#define DIR "sys/firmware/efi/efivars/"
#define GLOBAL "-8be4df61-93ca-11d2-aa0d-00e098032b8c"
/* Nodes of a device path: a PCI card, its MAC address, a partition, a file, the end. */
#define PCI "\x01\x01\x06\x00\x00\x03"
#define MAC "\x03\x0b\x08\x00\x52\x54\x00\x12"
#define PARTITION "\x04\x01\x08\x00\x01\x00\x00\x00"
#define SHELL "\x04\x06\x08\x00\x01\x00\x00\x00"
#define END "\x7f\xff\x04\x00"

#define PUT(root, name, bytes)                                                           \
	temp_root_put(root, DIR name GLOBAL, bytes, sizeof(bytes) - 1)
/* Attributes, load option with its path's length, the name "A". */
#define ENTRY(on, path)                                                                  \
	"\x07\0\0\0" on "\0\0\0" LENGTH "\0"                                             \
	"A\0\0\0" path END
#define LENGTH "\x12"

/* A table of one entry, which has a type. */
static unsigned char head[2048] = {[512 + 72] = 2, [512 + 80] = 1, [1024] = 1};
static const struct gpt gpt = {.head = head, .sector_bytes = 512};

static void read_next(struct temp_root *root, char ret[6])
{
	struct buf next CLEANUP(buf_done) = BUF_INIT;

	assert_int_equal(
		fs_read(root->env.run_fd, DIR "BootNext" GLOBAL, 16, &next, NULL), 0);
	assert_int_equal(next.len, 6);
	memcpy(ret, next.bytes, 6);
}

/* Not the network, which this boot came by, nor a shell, nor an entry that is off. */
static void test_disk_is_next(void **state)
{
	struct temp_root root;
	struct err err = ERR_INIT;
	char next[6];

	(void)state;
	temp_root_open(&root);
	PUT(&root, "BootOrder", "\x07\0\0\0\x03\0\x02\0\x01\0\x05\0\x1a\x01\x04\0");
	PUT(&root, "BootCurrent", "\x06\0\0\0\x05\0");
	PUT(&root, "Boot0003", ENTRY("\x01", PCI MAC));
	PUT(&root, "Boot0002", ENTRY("\x01", PCI SHELL));
	PUT(&root, "Boot0001", ENTRY("\0", PCI PARTITION));
	PUT(&root, "Boot0005", ENTRY("\x01", PCI PARTITION));
	PUT(&root, "Boot011A", ENTRY("\x01", PCI PARTITION));
	PUT(&root, "Boot0004", ENTRY("\x01", PCI PARTITION));
	assert_int_equal(firmware_boot_disk_next(&root.env, false, &err), 0);
	read_next(&root, next);
	assert_memory_equal(next, "\x07\0\0\0\x1a\x01", 6);
	temp_root_close(&root);
}

static void test_no_disk(void **state)
{
	struct temp_root root;
	struct err err = ERR_INIT;

	(void)state;
	temp_root_open(&root);
	assert_int_equal(firmware_boot_disk_next(&root.env, false, &err), -E_UNSUPPORTED);
	PUT(&root, "BootOrder", "\x07\0\0\0\x03\0\x02\0\x07");
	PUT(&root, "Boot0003", ENTRY("\x01", PCI MAC));
	PUT(&root, "Boot0002",
		"\x07\0\0\0\x01\0\0\0\xff\xff"
		"A\0\0\0"
		"\x01\x01\x01\x00");
	assert_int_equal(firmware_boot_disk_next(&root.env, false, &err), -E_UNSUPPORTED);
	assert_false(fs_exists(root.env.run_fd, DIR "BootNext" GLOBAL));
	temp_root_close(&root);
}

/* On efivarfs, a write replaces the whole variable. */
static int open_variable(int dirfd, const char *path, const struct open_how *how)
{
	return openat(dirfd, path + (*path == '/'), (int)how->flags | O_TRUNC,
		(mode_t)how->mode);
}

/* Behind the networks that the machine boots from, before the firmware's own entry for the disk, and
 * only once. */
static void test_entry_is_added(void **state)
{
	static const char wanted[] = "\x07\0\0\0\x00\0\x01\0\x03\0\x02\0\x04\0";
	struct buf order CLEANUP(buf_done) = BUF_INIT;
	struct temp_root root;
	struct sys_ops sys;
	char next[6];

	(void)state;
	temp_root_open(&root);
	sys = *root.env.sys;
	sys.open_write = open_variable;
	root.env.sys = &sys;
	PUT(&root, "BootOrder", "\x07\0\0\0\x00\0\x01\0\x02\0\x04\0");
	PUT(&root, "BootCurrent", "\x06\0\0\0\x00\0");
	PUT(&root, "Boot0000", ENTRY("\x01", PCI MAC));
	PUT(&root, "Boot0001", ENTRY("\x01", PCI MAC));
	PUT(&root, "Boot0002", ENTRY("\x01", PCI PARTITION));
	PUT(&root, "Boot0004", ENTRY("\x01", PCI MAC));
	/* A mirror, and then a single disk. */
	for (unsigned int i = 0; i < 3; i++)
		assert_int_equal(
			firmware_add_entry(&root.env, &gpt, 1, "/a.efi", i % 2, NULL), 0);
	assert_int_equal(
		fs_read(root.env.run_fd, DIR "BootOrder" GLOBAL, 64, &order, NULL), 0);
	assert_int_equal(order.len, sizeof(wanted) - 1);
	assert_memory_equal(order.bytes, wanted, order.len);
	assert_int_equal(firmware_boot_disk_next(&root.env, false, NULL), 0);
	read_next(&root, next);
	assert_int_equal(next[4], 3);
	temp_root_close(&root);
}

/* As after a reset of the firmware's memory. */
static void test_no_order(void **state)
{
	static const char wanted[] = "\x07\0\0\0\x02\0\x00\0\x03\0";
	struct buf order CLEANUP(buf_done) = BUF_INIT;
	struct temp_root root;

	(void)state;
	temp_root_open(&root);
	PUT(&root, "BootCurrent", "\x06\0\0\0\x02\0");
	PUT(&root, "Boot0000", ENTRY("\x01", PCI MAC));
	PUT(&root, "Boot0001", ENTRY("\x01", PCI SHELL));
	PUT(&root, "Boot0002", ENTRY("\x01", PCI MAC));
	assert_true(firmware_lacks_entry(&root.env));
	assert_int_equal(firmware_add_entry(&root.env, &gpt, 1, "/a.efi", 0, NULL), 0);
	assert_false(firmware_lacks_entry(&root.env));
	assert_int_equal(
		fs_read(root.env.run_fd, DIR "BootOrder" GLOBAL, 64, &order, NULL), 0);
	assert_int_equal(order.len, sizeof(wanted) - 1);
	assert_memory_equal(order.bytes, wanted, order.len);
	PUT(&root, "BootOrder", "\x07\0\0\0\x02\0");
	assert_true(firmware_lacks_entry(&root.env));
	temp_root_close(&root);
}

/* The entry of the OS that was destroyed for it is still the first. */
static void test_installed_os_is_next(void **state)
{
	struct temp_root root;
	char next[6];

	(void)state;
	temp_root_open(&root);
	PUT(&root, "BootOrder", "\x07\0\0\0\x00\0\x01\0");
	PUT(&root, "Boot0000", ENTRY("\x01", PCI PARTITION));
	PUT(&root, "Boot0001", ENTRY("\x01", PCI MAC));
	assert_int_equal(firmware_add_entry(&root.env, &gpt, 1, "/a.efi", 0, NULL), 0);
	assert_int_equal(firmware_boot_disk_next(&root.env, true, NULL), 0);
	read_next(&root, next);
	assert_int_equal(next[4], 2);
	assert_int_equal(firmware_boot_disk_next(&root.env, false, NULL), 0);
	read_next(&root, next);
	assert_int_equal(next[4], 0);
	temp_root_close(&root);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_disk_is_next),
		cmocka_unit_test(test_no_disk),
		cmocka_unit_test(test_entry_is_added),
		cmocka_unit_test(test_no_order),
		cmocka_unit_test(test_installed_os_is_next),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
