/* SPDX-License-Identifier: MIT */
/* Which /boot is entered for a root that only the OS's own initramfs can open, and what goes along. */
#include "steps/behind.h"
#include "model/plan.h"
#include "steps/root/kexec.h"
#include "unit/root_world.h"

/* Makes volume i the /boot of an OS on LUKS. */
static void make_boot(struct world *w, int i, const char *type)
{
	make_volume(w, i, type, "boot");
	open_volume(w, i, NULL);
	put(w, "grub/grub.cfg",
		"menuentry 'Debian' {\n linux /vmlinuz root=/dev/mapper/cryptroot ro\n"
		" initrd /initrd\n}\n");
	put(w, "vmlinuz", "kernel");
	put(w, "initrd", "initramfs");
	close_volume(w);
}

static int look(struct world *w, bool known)
{
	struct err err = ERR_INIT;
	const struct fact_partition *boot;
	int rc = behind_open(&w->context, known, &boot, &err);

	assert_int_equal(root_unmount(&w->env, &err), 0);
	return rc;
}

static void test_open(void **state)
{
	struct world *w = *state;
	struct fact_partition *member = &w->parts[2];
	const struct role_root root = {.label = (char *)"root"};

	(void)str_copy(w->env.target_path, sizeof(w->env.target_path), "/sysroot");
	make_boot(w, 0, "ext4");
	w->disk.partition_count = 3;
	assert_int_equal(look(w, false), -E_ROOT);
	(void)str_copy(member->type, sizeof(member->type), "linux_raid_member");
	assert_int_equal(look(w, false), 0);
	/* The OS's own mdadm would start the stale half of a mirror. */
	member->refused = true;
	assert_int_equal(look(w, false), -E_ROOT);
	(void)str_copy(member->type, sizeof(member->type), "crypto_LUKS");
	member->refused = false;
	assert_int_equal(look(w, false), 0);
	assert_int_equal(look(w, true), -E_ROOT);
	/* Another machine's is there, too. */
	make_boot(w, 1, "ext2");
	assert_int_equal(look(w, false), -E_CHECK);
	(void)str_copy(w->facts.uuid, sizeof(w->facts.uuid), "4c4c");
	open_volume(w, 1, NULL);
	put(w, "promenade-kexec", "for 4c4c\n");
	close_volume(w);
	assert_int_equal(look(w, true), 0);
	(void)str_copy(w->facts.uuid, sizeof(w->facts.uuid), "0815");
	assert_int_equal(look(w, true), -E_ROOT);
	/* An OS that is seen twice is refused, and no other takes its place. */
	assert_false(plan_sees_root(&w->facts, &root));
	(void)str_copy(w->parts[0].label, sizeof(w->parts[0].label), "root");
	(void)str_copy(w->parts[1].label, sizeof(w->parts[1].label), "root");
	assert_false(
		plan_sees_root(&w->facts, &(struct role_root){.label = (char *)"a"}));
	assert_true(plan_sees_root(&w->facts, &root));
}

/* Whoever has a logical volume, as a pod may, can put there a kernel, the note and the word "iscsi". */
static void test_volume_is_no_boot(void **state)
{
	struct world *w = *state;

	(void)str_copy(w->env.target_path, sizeof(w->env.target_path), "/sysroot");
	make_boot(w, 0, "ext4");
	w->disk.partition_count = 2;
	(void)str_copy(w->parts[1].type, sizeof(w->parts[1].type), "crypto_LUKS");
	assert_int_equal(look(w, false), 0);
	(void)str_copy(w->disk.id, sizeof(w->disk.id), "dm-uuid-LVM-1");
	assert_int_equal(look(w, false), -E_ROOT);
}

/* The disk may be that of a virtual machine, which runs meanwhile: no journal is replayed. */
static void test_look_writes_nothing(void **state)
{
	struct world *w = *state;
	unsigned long long before;

	(void)str_copy(w->env.target_path, sizeof(w->env.target_path), "/sysroot");
	make_boot(w, 0, "ext4");
	open_volume(w, 0, NULL);
	put(w, "promenade-kexec", "for \n");
	close_volume(w);
	cut_power(w, 0, "ext4", "boot");
	w->disk.partition_count = 2;
	(void)str_copy(w->parts[1].type, sizeof(w->parts[1].type), "crypto_LUKS");
	before = sectors_written(w, 0);
	assert_true(behind_is_there(&w->env, &w->facts, true));
	assert_int_equal(sectors_written(w, 0), before);
}

static int load(int kernel UNUSED, int initrd UNUSED, const char *cmdline UNUSED,
	unsigned long flags UNUSED)
{
	return 0;
}

/* A journal that is replayed on one half, or a note there, would make the halves differ. */
static void test_half_is_not_written(void **state)
{
	struct world *w = *state;
	struct buf archive CLEANUP(buf_done) = BUF_INIT, ca = BUF_INIT;
	struct sys_ops sys = *w->env.sys;
	enum role_pivot pivot = ROLE_PIVOT_KEXEC;
	const struct fact_partition *boot;
	struct err err = ERR_INIT;
	unsigned long long before;

	(void)str_copy(w->env.target_path, sizeof(w->env.target_path), "/sysroot");
	(void)str_copy(w->facts.uuid, sizeof(w->facts.uuid), "4c4c");
	make_boot(w, 1, "ext4");
	cut_power(w, 1, "ext4", "boot");
	w->disk.partition_count = 2;
	(void)str_copy(w->parts[0].path, sizeof(w->parts[0].path), w->disk.path);
	(void)str_copy(w->parts[0].type, sizeof(w->parts[0].type), "isw_raid_member");
	before = sectors_written(w, 1);
	assert_int_equal(look(w, false), -E_CHECK);
	w->env.raid_lack = RAID_LACK_ANY;
	w->context.behind = &archive;
	sys.kexec_file_load = load;
	w->env.sys = &sys;
	assert_int_equal(behind_open(&w->context, false, &boot, &err), 0);
	assert_int_equal(behind_pack(&w->context, boot, &ca, &archive, &err), 0);
	assert_non_null(memmem(archive.bytes, archive.len, "echo for 4c4c >", 15));
	assert_int_equal(kexec_prepare(&w->context, true, &pivot, &err), 0);
	w->env.sys = sys_real();
	assert_int_equal(root_unmount(&w->env, &err), 0);
	assert_int_equal(sectors_written(w, 1), before);
}

/* ext2 stands for the EFI system partition: not every kernel that runs the tests has vfat. */
static void test_words_beside_boot(void **state)
{
	struct world *w = *state;
	const struct fact_partition *boot;
	struct err err = ERR_INIT;
	struct kexec_plan found;
	char path[128];

	(void)str_copy(w->env.target_path, sizeof(w->env.target_path), "/sysroot");
	make_volume(w, 0, "ext4", "data");
	make_volume(w, 1, "ext4", "boot");
	open_volume(w, 1, NULL);
	put(w, "loader/entries/a.conf",
		"linux /vmlinuz\ninitrd /initrd\noptions $kernelopts\n");
	put(w, "vmlinuz", "kernel");
	put(w, "initrd", "initramfs");
	put(w, "efi/beneath", "");
	put(w, "grub2/other", "");
	(void)snprintf(path, sizeof(path), "%s/grub2/grubenv", w->outside);
	assert_int_equal(symlink("../efi/EFI/redhat/grubenv", path), 0);
	close_volume(w);
	make_volume(w, 2, "ext2", "esp");
	open_volume(w, 2, NULL);
	put(w, "EFI/redhat/grub.cfg", "blscfg\n");
	put(w, "EFI/redhat/grubenv", "kernelopts=root=/dev/mapper/rhel-root\n");
	close_volume(w);
	w->disk.partition_count = 4;
	(void)str_copy(w->parts[3].type, sizeof(w->parts[3].type), "crypto_LUKS");
	assert_int_equal(behind_open(&w->context, false, &boot, &err), 0);
	assert_ptr_equal(boot, &w->parts[1]);
	assert_int_equal(kexec_find(&w->context, &found, &err), 0);
	assert_true(str_has_prefix(found.cmdline, "root=/dev/mapper/rhel-root "));
	assert_int_equal(root_unmount(&w->env, &err), 0);
	assert_int_equal(mounts(w, "/sysroot"), 0);
	/* Arch Linux on ZFS has no root= at all. */
	open_volume(w, 2, NULL);
	put(w, "EFI/redhat/grubenv", "kernelopts=zfs=zroot/ROOT/default\n");
	close_volume(w);
	assert_int_equal(look(w, false), 0);
}

/* systemd 239 of RHEL 8 has no Restart= for Type=oneshot, and refuses the whole unit. */
static void test_unit(void **state)
{
	struct world *w = *state;
	struct buf archive CLEANUP(buf_done) = BUF_INIT, ca CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;

	assert_int_equal(behind_pack(&w->context, &w->parts[0], &ca, &archive, &err), 0);
	assert_non_null(memmem(archive.bytes, archive.len, "\nRestart=", 9));
	assert_null(memmem(archive.bytes, archive.len, "\nType=oneshot", 13));
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_open),
		TEST(test_volume_is_no_boot),
		TEST(test_look_writes_nothing),
		TEST(test_half_is_not_written),
		TEST(test_words_beside_boot),
		TEST(test_unit),
	};
	int rc;

	if (!enter_own_mounts(ARRAY_LEN(tests)))
		return 0;
	rc = cmocka_run_group_tests(tests, NULL, NULL);
	(void)rmdir("/sysroot/boot");
	(void)rmdir("/sysroot");
	return rc;
}
