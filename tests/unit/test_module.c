/* SPDX-License-Identifier: MIT */
/*
 * host/module/module on a made-up sysfs and a made-up module tree with the real depmod's index:
 * what is inserted, in which order, in which form. The table of effects records instead
 * of inserting.
 */
#include "unit/module_world.h"

/* The driver of a bus brings a device; its driver needs the bus's and asks softly for
 * more. */
static void test_order_and_new_devices(void **state)
{
	(void)state;
	put_device(
		"pci", "0000:00:01.0", "pci:v00001AF4d00001000sv0000sd0000bc02sc00i00\n");
	put_device(
		"pci", "0000:00:02.0", "pci:v00001234d00001111sv0000sd0000bc03sc00i00\n");
	world.bus_brings_device = true;
	load_present(WANT("bus.ko flags=0", "sum.ko flags=0", "virt_net.ko flags=0"),
		WANT("bus", "sum", "virt_net"), NOTHING);
}

static void test_hard_dependency_comes_first(void **state)
{
	(void)state;
	put_device("virtio", "virtio0", "virtio:d00000001v00001AF4\n");
	load_present(WANT("sum.ko flags=0", "bus.ko flags=0", "virt_net.ko flags=0"),
		WANT("sum", "bus", "virt_net"), NOTHING);
}

static void test_module_that_no_dependency_names(void **state)
{
	(void)state;
	put_device("pci", "1", "pci:v000015B3d00001003sv0\n");
	load_present(WANT("mlx4_core.ko flags=0", "mlx4_en.ko flags=0"),
		WANT("mlx4_core"), NOTHING);
}

/* NVMe is loaded at once, another controller when it is asked for, each once. */
static void test_held_storage(void **state)
{
	struct strlist loaded = STRLIST_INIT, failed = STRLIST_INIT;
	struct module_loader *loader = NULL;
	struct err err = ERR_INIT;

	(void)state;
	put_device("pci", "1", "pci:v00001000d0000005Dsv0000sd0000bc01sc04i00\n");
	put_device("pci", "2", "pci:v0000144Dd0000A80Asv0000sd0000bc01sc08i02\n");
	put_device("pci", "3", "pci:v00001AF4d00001000sv0000sd0000bc01sc00i00\n");
	assert_int_equal(module_loader_new(&world.env, &loader, &err), 0);
	assert_false(module_storage_held(loader));
	module_hold_storage(loader);
	assert_int_equal(module_load_present(loader, &loaded, &failed, &err), 0);
	assert_list(&loaded, WANT("nvme", "bus"));
	assert_true(module_storage_held(loader));
	assert_int_equal(module_load_held(loader, &loaded, &failed, &err), 0);
	assert_list(&loaded, WANT("nvme", "bus", "raid"));
	assert_false(module_storage_held(loader));
	assert_int_equal(module_load_held(loader, &loaded, &failed, &err), 0);
	assert_list(&loaded, WANT("nvme", "bus", "raid"));
	assert_list(&failed, NOTHING);
	strlist_done(&loaded);
	strlist_done(&failed);
	module_loader_free(&loader);
}

static void test_class_of_alias(void **state)
{
	(void)state;
	/* AHCI, IDE, a RAID controller */
	assert_true(modalias_is_other_storage(
		"pci:v00008086d00002922sv00001AF4sd00001100bc01sc06i01"));
	assert_true(modalias_is_other_storage(
		"pci:v00008086d00007010sv00001AF4sd00001100bc01sc01i80"));
	assert_true(modalias_is_other_storage(
		"pci:v00001000d0000BC01svBC01BC01sdBC01BC01bc01sc04i00"));
	/* NVMe, virtio-blk, a network card whose ids look like a class, no PCI */
	assert_false(modalias_is_other_storage(
		"pci:v0000144Dd0000A80Asv0000144Dsd0000A801bc01sc08i02"));
	assert_false(modalias_is_other_storage(
		"pci:v00001AF4d00001001sv00001AF4sd00000002bc01sc00i00"));
	assert_false(modalias_is_other_storage(
		"pci:v000014E4d0000BC01sv0000BC01sd0000BC01bc02sc00i00"));
	assert_false(modalias_is_other_storage("virtio:d00000002v00001AF4"));
	assert_false(modalias_is_other_storage(""));
}

/* A kernel that decompresses xz gets the file; zstd is then unpacked here. */
static void test_compressed(void **state)
{
	(void)state;
	put_device("pci", "1", "pci:v00008086d00000001sv0\n");
	put_device("pci", "2", "pci:v00008086d00000002sv0\n");
	put_text("sys/module/compression", "xz\n");
	load_present(
		WANT("big.ko.xz flags=4", "image=elf"), WANT("big", "big2"), NOTHING);
}

static void test_compressed_for_an_old_kernel(void **state)
{
	(void)state;
	put_device("pci", "1", "pci:v00008086d00000001sv0\n");
	load_present(WANT("image=elf"), WANT("big"), NOTHING);
}

static void test_deferred_modules(void **state)
{
	struct strlist loaded CLEANUP(strlist_done) = STRLIST_INIT,
			      failed CLEANUP(strlist_done) = STRLIST_INIT;
	struct module_loader *loader CLEANUP(module_loader_free) = NULL;
	struct err err = ERR_INIT;

	(void)state;
	put_text("etc/deferred-modules/storage", "nvme_tcp\nraid\n");
	put_device("pci", "1", "pci:v00001000d0000005Dsv0000sd0000bc01sc04i00\n");
	put_device("pci", "2", "pci:v0000144Dd0000A80Asv0000sd0000bc01sc08i02\n");
	assert_int_equal(module_loader_new(&world.env, &loader, &err), 0);
	assert_int_equal(module_load_present(loader, &loaded, &failed, &err), 0);
	assert_int_equal(
		module_load_deferred(loader, MODULE_GROUP_USB, &loaded, &failed, &err),
		0);
	assert_list(&loaded, WANT("nvme"));
	assert_int_equal(module_load_deferred(
				 loader, MODULE_GROUP_STORAGE, &loaded, &failed, &err),
		0);
	assert_list(&loaded, WANT("nvme", "raid"));
	put_text("etc/deferred-modules/storage", "");
}

static void test_failure_is_named_and_passed_over(void **state)
{
	char first[512], second[512];
	struct utsname kernel;

	(void)state;
	assert_int_equal(uname(&kernel), 0);
	put_device("pci", "1", "pci:v00008086d00000003sv0\n");
	put_device("pci", "2", "pci:v00008086d00000004sv0\n");
	put_device("pci", "3", "pci:v00001AF4d00001000sv0\n");
	(void)snprintf(first, sizeof(first),
		"broken: insert 'lib/modules/%s/kernel/broken.ko': "
		"No such device",
		kernel.release);
	(void)snprintf(second, sizeof(second),
		"on_broken: module 'on_broken' needs 'broken': insert "
		"'lib/modules/%s/kernel/broken.ko': No such device",
		kernel.release);
	load_present(WANT("broken.ko flags=0", "broken.ko flags=0", "bus.ko flags=0"),
		WANT("bus"), WANT(first, second));
}

/* EEXIST: somebody else was quicker. ENOENT: the kernel's word for an unknown symbol. */
static void test_codes_of_the_insertion(void **state)
{
	static const struct {
		int code;
		int want;
	} cases[] = {{EEXIST, 0}, {ENOENT, -ENOEXEC}, {EKEYREJECTED, -EKEYREJECTED},
		{EROFS, -EROFS}};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct err err = ERR_INIT;

		world.code = cases[i].code;
		assert_int_equal(module_load(&world.env, "broken", &err), cases[i].want);
		assert_int_equal(err.code, cases[i].want);
	}
}

static void test_names(void **state)
{
	struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(module_load(&world.env, "fs-vfat", &err), 0);
	assert_int_equal(module_load(&world.env, "inside", &err), 0);
	assert_int_equal(module_load(&world.env, "vfat", &err), 0);
	assert_list(&world.calls,
		WANT("vfat.ko flags=0", "vfat.ko flags=0", "nls_cp437.ko flags=0"));
	assert_int_equal(err.code, 0);
	assert_int_equal(module_load(&world.env, "nowhere", &err), -ENOENT);
	assert_non_null(strstr(err.text, "module 'nowhere'"));
}

static void test_ring_of_soft_dependencies_ends(void **state)
{
	struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(module_load(&world.env, "ring_a", &err), 0);
	assert_int_equal(world.calls.count, 2);
}

/* The algorithm in C is loaded only where the CPU has nothing better. */
static void test_spare_algorithm(void **state)
{
	struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(module_load(&world.env, "fs-some", &err), 0);
	assert_list(&world.calls, WANT("x_quick.ko flags=0", "fs.ko flags=0"));
	strlist_done(&world.calls);
	world.lacks_quick = true;
	assert_int_equal(module_load(&world.env, "fs-some", &err), 0);
	assert_list(&world.calls,
		WANT("x_quick.ko flags=0", "x_generic.ko flags=0", "fs.ko flags=0"));
}

static void test_options_and_blacklist(void **state)
{
	(void)state;
	put_text("etc/modprobe.d/site.conf", "options bus debug=1\nblacklist unwanted\n");
	put_device("pci", "1", "pci:v00008086d00000005sv0\n");
	put_device("pci", "2", "pci:v00001AF4d00001000sv0\n");
	load_present(WANT("bus.ko flags=0 debug=1"), WANT("bus"), NOTHING);
}

static void test_cpu_features(void **state)
{
	(void)state;
	put_text("sys/devices/system/cpu/modalias", "virtio:d00000001v00001AF4\n");
	load_present(WANT("sum.ko flags=0", "bus.ko flags=0", "virt_net.ko flags=0"),
		WANT("sum", "bus", "virt_net"), NOTHING);
}

static void test_refusing_table_refuses(void **state)
{
	struct err err = ERR_INIT;

	(void)state;
	world.env.sys = sys_refusing();
	assert_int_equal(module_load(&world.env, "bus", &err), -EROFS);
}

static void test_system_without_modules(void **state)
{
	struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(
		fs_remove_tree(sys_real(), world.top_fd, "lib/modules", &err), 0);
	put_device("pci", "1", "pci:v00001AF4d00001000sv0\n");
	load_present(NOTHING, NOTHING, NOTHING);
	assert_int_equal(module_load(&world.env, "bus", &err), -ENOENT);
}

static void test_uevent_messages(void **state)
{
	static const char add[] =
		"add@/devices/pci0\0ACTION=add\0MODALIAS=pci:v1\0SEQNUM=7";
	static const char removal[] = "remove@/devices/pci0\0MODALIAS=pci:v1";
	static const char plain[] = "add@/devices/cpu\0SUBSYSTEM=cpu";
	static const char fake[] = "add@/devices/MODALIAS=pci:v1\0XMODALIAS=pci:v1";

	(void)state;
	assert_string_equal(uevent_modalias(add, sizeof(add)), "pci:v1");
	assert_null(uevent_modalias(removal, sizeof(removal)));
	assert_null(uevent_modalias(plain, sizeof(plain)));
	assert_null(uevent_modalias(fake, sizeof(fake)));
	assert_null(uevent_modalias(add, sizeof(add) - 1));
	assert_null(uevent_modalias(add, 0));
}

static void test_uevent_of_a_disk(void **state)
{
	static const char disk[] = "change@/devices/vda\0SUBSYSTEM=block\0DEVTYPE=disk";
	static const char net[] = "add@/devices/eth0\0SUBSYSTEM=net\0NAME=block";

	(void)state;
	assert_true(uevent_is_disk(disk, sizeof(disk)));
	assert_false(uevent_is_disk(disk, sizeof(disk) - 1));
	assert_false(uevent_is_disk(net, sizeof(net)));
}

/* The real socket: the null device is announced again, in every network namespace, when
 * its uevent file is asked. */
static void test_uevent_socket(void **state)
{
	static const char trigger[] = "/sys/class/mem/null/uevent";
	struct strlist loaded = STRLIST_INIT, failed = STRLIST_INIT;
	struct module_loader *loader = NULL;
	struct err err = ERR_INIT;

	(void)state;
	assert_int_equal(module_loader_new(&world.env, &loader, &err), 0);
	struct pollfd fd = {.fd = module_uevent_fd(loader), .events = POLLIN};
	int file = open(trigger, O_WRONLY | O_CLOEXEC);

	if (file < 0 || fd.fd < 0) {
		module_loader_free(&loader);
		skip();
	}
	/* What the host's disks do is not ours to say; asked twice at once, it is known.
	 */
	IGNORE_RESULT(module_disks_changed(loader));
	assert_false(module_disks_changed(loader));
	assert_int_equal(write(file, "add", 3), 3);
	(void)close(file);
	assert_int_equal(poll(&fd, 1, 5000), 1);
	/* The machine may announce something else meanwhile. */
	for (int turn = 0; turn < 100 && poll(&fd, 1, 0) == 1; turn++)
		assert_int_equal(module_load_arrived(loader, &loaded, &failed, &err), 0);
	assert_int_equal(poll(&fd, 1, 0), 0);
	assert_int_equal(loaded.count + failed.count, 0);
	module_loader_free(&loader);
}

/* Path of the uevent file of any real device that has a modalias, which is read. */
static bool find_device(char trigger[512], char modalias[128])
{
	glob_t found = {.gl_pathc = 0};
	bool done = false;

	(void)glob("/sys/bus/*/devices/*/modalias", 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc && !done; i++) {
		const char *path = found.gl_pathv[i];
		FILE *file = fopen(path, "re");

		(void)snprintf(trigger, 512, "%.*s/uevent",
			(int)(strrchr(path, '/') - path), path);
		done = file && fgets(modalias, 128, file) && modalias[0] > ' ' &&
		       access(trigger, W_OK) == 0;
		modalias[strcspn(modalias, "\n")] = '\0';
		if (file)
			(void)fclose(file);
	}
	globfree(&found);
	return done;
}

/* A device of this machine is announced again, as one is that appears while the agent
 * waits; the made-up tree has a driver for it. */
static void test_device_that_arrives(void **state)
{
	char trigger[512], modalias[128] = "", fields[192];
	struct module_spec spec = {"kernel/late.ko", fields, "", "", NULL};
	struct strlist loaded = STRLIST_INIT, failed = STRLIST_INIT;
	struct module_loader *loader = NULL;
	struct utsname kernel;
	struct err err = ERR_INIT;

	(void)state;
	if (!find_device(trigger, modalias))
		skip();
	assert_int_equal(uname(&kernel), 0);
	(void)snprintf(fields, sizeof(fields), "license=GPL|alias=%s|", modalias);
	put_module(kernel.release, &spec);
	run((const char *const[]){
		"/usr/sbin/depmod", "-b", world.top, kernel.release, NULL});
	assert_int_equal(module_loader_new(&world.env, &loader, &err), 0);
	assert_int_equal(module_load_present(loader, &loaded, &failed, &err), 0);
	assert_int_equal(loaded.count, 0);
	struct pollfd fd = {.fd = module_uevent_fd(loader), .events = POLLIN};
	int file = open(trigger, O_WRONLY | O_CLOEXEC);

	assert_true(file >= 0 && fd.fd >= 0);
	assert_int_equal(write(file, "add", 3), 3);
	(void)close(file);
	for (int turn = 0; turn < 100 && !loaded.count && poll(&fd, 1, 5000) == 1; turn++)
		assert_int_equal(module_load_arrived(loader, &loaded, &failed, &err), 0);
	assert_list(&loaded, WANT("late"));
	assert_list(&world.calls, WANT("late.ko flags=0"));
	strlist_done(&loaded);
	module_loader_free(&loader);
}

static int firmware(const char *release, const char *name, const char *const *want)
{
	struct strlist got CLEANUP(strlist_done) = STRLIST_INIT;
	int rc = module_firmware(&world.env, release, name, &got);

	assert_list(&got, want);
	return rc;
}

/* A version of a driver has names of its own; a compressed module tells them too. */
static void test_firmware_of_two_kernels(void **state)
{
	static const struct module_spec old = {"kernel/big.ko.zst",
		"firmware=bnx2x/e2-7.13.1.0.fw|license=GPL|", "", "", "zstd"};
	static const char release[] = "4.15.0-213-generic";

	(void)state;
	put_module(release, &old);
	put_text("lib/modules/4.15.0-213-generic/modules.order", "");
	put_text("lib/modules/4.15.0-213-generic/modules.builtin", "");
	run((const char *const[]){"/usr/sbin/depmod", "-b", world.top, release, NULL});
	assert_int_equal(firmware(NULL, "big", WANT("big/a.fw", "big/b.fw")), 0);
	assert_int_equal(firmware(NULL, "bus", NOTHING), 0);
	assert_int_equal(firmware(NULL, "nowhere", NOTHING), -ENOENT);
	assert_int_equal(firmware(release, "big", NOTHING), -ENOENT); /* no OS yet */
	world.env.target_fd = world.top_fd;
	assert_int_equal(firmware(release, "big", WANT("bnx2x/e2-7.13.1.0.fw")), 0);
	assert_int_equal(firmware("6.0", "big", NOTHING), -ENOENT);
}

/* Only what no module of this kernel would drive: not what a failed or held driver
 * leaves, what is bound to another one, or what is neither storage nor network. */
static void test_unclaimed_controllers(void **state)
{
	struct facts facts = {.unclaimed = NULL};
	struct buf text = BUF_INIT;
	struct err err = ERR_INIT;

	(void)state;
	put_device("pci", "0000:01:00.0",
		"pci:v00001077d00008070sv00001077sd00000001bc02sc00i00\n");
	put_device("pci", "0000:01:00.1",
		"pci:v00001077d00008070sv00001077sd00000001bc02sc00i00\n");
	put_device("pci", "0000:02:00.0",
		"pci:v00001000d0000005Dsv00001028sd00001F47bc01sc04i00\n");
	put_device("pci", "0000:03:00.0",
		"pci:v00009005d0000028Fsv0000103Csd00000600bc01sc07i00\n");
	put_device("pci", "0000:04:00.0",
		"pci:v0000144Dd0000A80Asv0000144Dsd0000A801bc01sc80i00\n");
	put_text("sys/bus/pci/devices/0000:04:00.0/driver", "vfio-pci");
	put_device("pci", "0000:05:00.0",
		"pci:v00001A03d00002000sv00001A03sd00002000bc03sc00i00\n");
	put_device("pci", "0000:06:00.0",
		"pci:v00001077d00002261sv00001077sd000002A7bc0Csc04i00\n");
	assert_int_equal(probe_unclaimed(&world.env, &facts, &err), 0);
	assert_int_equal(probe_unclaimed(&world.env, &facts, &err), 0); /* replaces */
	assert_int_equal(facts_add_unclaimed(&facts, NULL, &text), 0);
	assert_string_equal(buf_text(&text),
		"no driver in this image claims the network controller 1077:8070 at "
		"0000:01:00.0, 0000:01:00.1 and the storage controller 9005:028f at "
		"0000:03:00.0 and the storage controller 1077:2261 at 0000:06:00.0; "
		"add it with `make initramfs ADD=1077:8070,9005:028f,1077:2261`");
	buf_done(&text);
	assert_int_equal(facts_add_unclaimed(&facts, "network", &text), 0);
	assert_string_equal(buf_text(&text),
		"no driver in this image claims the network controller 1077:8070 at "
		"0000:01:00.0, 0000:01:00.1; add it with `make initramfs "
		"ADD=1077:8070`");
	buf_done(&text);
	facts_done(&facts);
	assert_int_equal(facts_add_unclaimed(&facts, NULL, &text), 0);
	assert_int_equal(text.len, 0);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_order_and_new_devices, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_hard_dependency_comes_first, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_module_that_no_dependency_names, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_held_storage, set_up, tear_down),
		cmocka_unit_test(test_class_of_alias),
		cmocka_unit_test_setup_teardown(test_compressed, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_compressed_for_an_old_kernel, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_deferred_modules, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_failure_is_named_and_passed_over, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_codes_of_the_insertion, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_names, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_ring_of_soft_dependencies_ends, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_spare_algorithm, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_options_and_blacklist, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_cpu_features, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_refusing_table_refuses, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_system_without_modules, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_firmware_of_two_kernels, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_unclaimed_controllers, set_up, tear_down),
		cmocka_unit_test(test_uevent_messages),
		cmocka_unit_test(test_uevent_of_a_disk),
		cmocka_unit_test_setup_teardown(test_uevent_socket, set_up, tear_down),
		cmocka_unit_test_setup_teardown(
			test_device_that_arrives, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
