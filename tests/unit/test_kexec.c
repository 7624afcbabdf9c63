/* SPDX-License-Identifier: MIT */
/* What is loaded for kexec: the kernel that the installed OS has, and what its boot loader would
 * say to it. */
#include "record/record.h"
#include "steps/root/kexec.h"
#include "unit/root_world.h"
#include "units/units.h"

#define RELEASE "6.1.0"

static int find(struct world *w, struct kexec_plan *ret, struct err *err)
{
	(void)str_copy(w->facts.target.newest_kernel,
		sizeof(w->facts.target.newest_kernel), RELEASE);
	(void)str_copy(w->parts[0].uuid, sizeof(w->parts[0].uuid), "0815");
	w->plan.steps[0] = w->step;
	w->plan.count = 1;
	return kexec_find(&w->context, ret, err);
}

static void put_kernel(struct world *w, const char *kernel, const char *initrd)
{
	open_volume(w, 0, NULL);
	put(w, kernel, "kernel");
	if (initrd)
		put(w, initrd, "initramfs");
	close_volume(w);
	must_apply(w);
}

/* Its files can be written until close_volume(). */
static void open_root(struct world *w)
{
	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0, "");
	open_volume(w, 0, NULL);
}

/* It would panic, because it does not know the UUID of its root. */
static void test_no_initramfs(void **state)
{
	struct world *w = *state;
	struct kexec_plan found = {.kernel = ""};
	struct err err = ERR_INIT;

	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0, "");
	put_kernel(w, "boot/vmlinuz-" RELEASE, NULL);
	assert_int_equal(find(w, &found, &err), -E_KERNEL);
	assert_non_null(strstr(err.text, "no initramfs for '" RELEASE "'"));
	w->role.os.cmdline = (char *)"root=/dev/vda1";
	assert_int_equal(find(w, &found, &err), 0);
	assert_string_equal(found.cmdline, "root=/dev/vda1");
	assert_string_equal(found.initrd, "");
}

static void test_arch_linux(void **state)
{
	struct world *w = *state;
	struct kexec_plan found = {.kernel = ""};
	struct err err = ERR_INIT;

	open_root(w);
	put(w, "usr/lib/modules/" RELEASE "/pkgbase", "linux-lts\n");
	close_volume(w);
	put_kernel(
		w, "usr/lib/modules/" RELEASE "/vmlinuz", "boot/initramfs-linux-lts.img");
	assert_int_equal(find(w, &found, &err), 0);
	assert_string_equal(found.initrd, "/boot/initramfs-linux-lts.img");
	assert_non_null(strstr(found.cmdline, "root=UUID=0815 ro"));
}

/* Disks of data that cannot be opened here hide no root from the one that is known. */
static void test_old_words(void **state)
{
	struct world *w = *state;
	struct kexec_plan found = {.kernel = ""};
	struct err err = ERR_INIT;

	open_root(w);
	put(w, "boot/grub/grub.cfg",
		"menuentry 'Debian' {\n linux /boot/vmlinuz-" RELEASE
		" root=UUID=4711 ro quiet\n initrd /boot/initrd.img-" RELEASE "\n}\n");
	close_volume(w);
	put_kernel(w, "boot/vmlinuz-" RELEASE, "boot/initrd.img-" RELEASE);
	w->disk.partition_count = 2;
	(void)str_copy(w->parts[1].type, sizeof(w->parts[1].type), "crypto_LUKS");
	assert_int_equal(find(w, &found, &err), 0);
	assert_non_null(strstr(found.cmdline, "root=UUID=0815 ro"));
}

/* The subvolume is in the boot loader's configuration alone, not in fstab. */
static void test_subvolume(void **state)
{
	struct world *w = *state;
	struct kexec_plan found = {.kernel = ""};
	struct err err = ERR_INIT;
	char path[256];

	make_volume(w, 0, "btrfs", "root");
	open_volume(w, 0, NULL);
	(void)snprintf(path, sizeof(path), "%s/@", w->outside);
	TOOL("/bin/btrfs", "subvolume", "create", path);
	put(w, "@/etc/os-release", "ID=debian\n");
	put(w, "@/etc/fstab", "LABEL=root / btrfs noatime,compress=zstd 0 0\n");
	close_volume(w);
	put_kernel(w, "@/boot/vmlinuz-" RELEASE, "@/boot/initrd.img-" RELEASE);
	assert_true(fs_exists(w->env.target_fd, "etc/os-release"));
	assert_int_equal(find(w, &found, &err), 0);
	assert_non_null(strstr(found.cmdline, "root=UUID=0815 ro rootflags=subvol=/@"));
}

static int load(int kernel, int initrd, const char *cmdline, unsigned long flags)
{
	(void)cmdline;
	return kernel >= 0 && initrd >= 0 && !flags ? 0 : -1;
}

static void check_file(int fd, const char *wanted, size_t len)
{
	char bytes[64];

	assert_int_equal(read(fd, bytes, sizeof(bytes)), len);
	assert_memory_equal(bytes, wanted, len);
}

static int load_parts(int kernel, int initrd, const char *cmdline, unsigned long flags)
{
	check_file(kernel, "new kernel", 10);
	check_file(initrd, "ucode\0\0\0initramfs\0\0\0", 20);
	assert_true(str_has_prefix(cmdline, "root=UUID=0815 rw quiet audit=0 noresume"));
	return (int)flags;
}

/* Sections are added to a PE file, as the makers of unified kernel images do it. */
static void put_image(struct world *w, const char *name, const char *kernel)
{
	char script[1024];

	(void)snprintf(script, sizeof(script),
		"mkdir -p %s/boot/EFI/Linux && cd %s/boot/EFI/Linux && printf '%s' >linux && "
		"printf ucode >ucode && printf initramfs >initrd && echo ID=arch >osrel && "
		"printf 'quiet\\naudit=0\\n' >cmdline && "
		"objcopy -I binary -O elf64-x86-64 osrel stub && ld -m i386pep -e 0 stub -o stub.exe && "
		"objcopy $(n=1; for s in osrel cmdline ucode initrd linux; do n=$((n + 1)); "
		"echo --add-section .$s=$s --change-section-vma .$s=0x140${n}00000; done) stub.exe %s",
		w->outside, w->outside, kernel, name);
	TOOL("/bin/sh", "-c", script);
}

static void test_unified_image(void **state)
{
	struct world *w = *state;
	struct sys_ops sys = *w->env.sys;
	struct kexec_plan found;
	struct err err = ERR_INIT;

	open_root(w);
	put_image(w, "arch-6.9.efi", "old kernel");
	put_image(w, "arch-6.10+2-1.efi", "new kernel");
	put_image(w, "arch-6.11+0-3.efi", "bad kernel");
	put(w, "boot/EFI/Linux/zero.efi", "no image");
	close_volume(w);
	must_apply(w);
	assert_int_equal(find(w, &found, &err), 0);
	sys.kexec_file_load = load_parts;
	w->env.sys = &sys;
	assert_int_equal(kexec_load(&w->context, &found, &err), 0);
	w->env.sys = sys_real();
	assert_int_equal(root_unmount(&w->env, &err), 0);
	open_volume(w, 0, NULL);
	put(w, "boot/loader/loader.conf", "default *-6.9.efi\n");
	close_volume(w);
	must_apply(w);
	assert_int_equal(find(w, &found, &err), 0);
	assert_string_equal(found.kernel, "/boot/EFI/Linux/arch-6.9.efi");
}

/* The boot order of the machine that runs the test stays. */
static int open_write(int dirfd, const char *path, const struct open_how *how)
{
	if (!str_has_prefix(path, "sys/"))
		return sys_real()->open_write(dirfd, path, how);
	errno = EROFS;
	return -1;
}

/* As on an EFI system partition (fs/fat/file.c, fat_sanitize_mode). */
static int set_mode(int fd, mode_t mode)
{
	if (mode & 0100)
		return sys_real()->fchmod(fd, mode);
	errno = EPERM;
	return -1;
}

static void check_note(struct world *w, const char *word)
{
	char line[256], wanted[256];

	(void)snprintf(
		wanted, sizeof(wanted), "%s 6.12.0 /boot/vmlinuz-" RELEASE " 6", word);
	assert_int_equal(
		fs_read_line(w->env.target_fd, RECORD_KEXEC, line, sizeof(line)), 0);
	assert_string_equal(line, wanted);
}

/* The second boot finds the note that only the OS would have taken away. */
static void test_did_not_come_up(void **state)
{
	struct world *w = *state;
	struct sys_ops sys = *w->env.sys;
	enum role_pivot pivot = ROLE_PIVOT_KEXEC;
	struct kexec_plan found;
	struct err err = ERR_INIT;

	open_root(w);
	put(w, "etc/systemd/system/promenade-network.service", unit_text(TRIAL_UNIT));
	close_volume(w);
	put_kernel(w, "boot/vmlinuz-" RELEASE, "boot/initrd.img-" RELEASE);
	assert_int_equal(find(w, &found, &err), 0);
	sys.kexec_file_load = load;
	sys.open_write = open_write;
	sys.fchmod = set_mode;
	w->env.sys = &sys;
	(void)str_copy(w->facts.kernel, sizeof(w->facts.kernel), "6.12.0");
	assert_int_equal(kexec_prepare(&w->context, false, &pivot, &err), 0);
	check_note(w, "kexec");
	assert_int_equal(kexec_prepare(&w->context, false, &pivot, &err), -E_UNSUPPORTED);
	check_note(w, "avoid");
	assert_int_equal(kexec_prepare(&w->context, true, &pivot, &err), 0);
	check_note(w, "kexec");
	assert_int_equal(pivot, ROLE_PIVOT_KEXEC);
	(void)str_copy(w->facts.kernel, sizeof(w->facts.kernel), "6.13.0");
	assert_int_equal(kexec_prepare(&w->context, false, &pivot, &err), 0);
	w->env.sys = sys_real();
}

/* One boot; what the OS would do to the note is left out. */
static int boot(struct world *w)
{
	struct sys_ops sys = *w->env.sys;
	enum role_pivot pivot = ROLE_PIVOT_KEXEC;
	struct kexec_plan found;
	struct err err = ERR_INIT;
	int rc;

	must_apply(w);
	assert_int_equal(find(w, &found, &err), 0);
	sys.kexec_file_load = load;
	sys.open_write = open_write;
	w->env.sys = &sys;
	rc = kexec_prepare(&w->context, false, &pivot, &err);
	w->env.sys = sys_real();
	assert_int_equal(root_unmount(&w->env, &err), 0);
	return rc;
}

static void change(struct world *w, const char *path, const char *text)
{
	open_volume(w, 0, NULL);
	put(w, path, text);
	close_volume(w);
}

static void test_life_of_note(void **state)
{
	struct world *w = *state;
	unsigned long long before;
	char path[128];

	open_root(w);
	put(w, "etc/systemd/system/promenade-network.service", KEXEC_NOTE_UP);
	put(w, "boot/vmlinuz-" RELEASE, "kernel");
	put(w, "boot/initrd.img-" RELEASE, "initramfs");
	put(w, RECORD_KEXEC, "firmware 6.12.0 /boot/vmlinuz-" RELEASE " 6\n");
	(void)snprintf(path, sizeof(path), "%s" RECORD_KEXEC, w->outside);
	TOOL("/bin/touch", "-d", "yesterday", path);
	close_volume(w);
	(void)str_copy(w->facts.kernel, sizeof(w->facts.kernel), "6.12.0");
	/* The firmware is asked again; here there is none. */
	assert_int_equal(boot(w), -E_UNSUPPORTED);
	before = sectors_written(w, 0);
	assert_int_equal(boot(w), -E_UNSUPPORTED);
	assert_int_equal(sectors_written(w, 0), before);
	change(w, RECORD_KEXEC, "firmware 6.12.0 /boot/vmlinuz-" RELEASE " 6\n");
	assert_int_equal(boot(w), -E_KERNEL);
	/* Another kernel by the same name, in an OS that is mounted read-only. */
	change(w, "boot/vmlinuz-" RELEASE, "newer kernel");
	change(w, "etc/fstab", "LABEL=root / ext4 ro 0 1\n");
	assert_int_equal(boot(w), 0);
	assert_int_equal(boot(w), -E_UNSUPPORTED);
}

/* The OS's own command, on a /boot that it has mounted read-only. */
static void test_note_on_read_only(void **state)
{
	struct world *w = *state;
	char script[1024];

	make_volume(w, 0, "ext4", "boot");
	change(w, "promenade-kexec", "kexec 1 /boot/vmlinuz 6\nfor 4c4c\n");
	(void)snprintf(script, sizeof(script),
		"mount -r %s /boot && %s && ! test -w /boot && "
		"test \"$(cat " RECORD_KEXEC ")\" = 'for 4c4c'",
		w->parts[0].path, KEXEC_NOTE_UP);
	TOOL("/usr/bin/unshare", "--mount", "/bin/sh", "-c", script);
}

/* A boot that changes nothing else leaves the root as it is. */
static void test_note_opens_boot_alone(void **state)
{
	struct world *w = *state;
	struct sys_ops sys = *w->env.sys;
	enum role_pivot pivot = ROLE_PIVOT_KEXEC;
	struct kexec_plan found;
	struct err err = ERR_INIT;
	unsigned long long before;

	open_root(w);
	put(w, "etc/fstab", "LABEL=boot /boot ext4 defaults 0 0\n");
	put(w, "etc/systemd/system/promenade-network.service", KEXEC_NOTE_UP);
	close_volume(w);
	make_volume(w, 1, "ext4", "boot");
	open_volume(w, 1, NULL);
	put(w, "vmlinuz-" RELEASE, "kernel");
	put(w, "initrd.img-" RELEASE, "initramfs");
	close_volume(w);
	put_kernel(w, "boot/vmlinuz-" RELEASE, "boot/initrd.img-" RELEASE);
	assert_int_equal(find(w, &found, &err), 0);
	before = sectors_written(w, 0);
	sys.kexec_file_load = load;
	w->env.sys = &sys;
	assert_int_equal(kexec_prepare(&w->context, false, &pivot, &err), 0);
	w->env.sys = sys_real();
	assert_true(fs_exists(w->env.target_fd, RECORD_KEXEC));
	assert_int_equal(root_unmount(&w->env, &err), 0);
	assert_int_equal(sectors_written(w, 0), before);
}

static int refuse(int kernel, int initrd, const char *cmdline, unsigned long flags)
{
	(void)kernel;
	(void)initrd;
	(void)cmdline;
	(void)flags;
	errno = EPERM;
	return -1;
}

/* No module helps where the netboot kernel cannot open the root at all. */
static void test_refused(void **state)
{
	struct world *w = *state;
	struct sys_ops sys = *w->env.sys;
	const struct buf archive = BUF_INIT;
	char path[256 + sizeof(w->target)];
	struct kexec_plan found;
	struct err err = ERR_INIT;

	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0, "");
	put_kernel(w, "boot/vmlinuz-" RELEASE, "boot/initrd.img-" RELEASE);
	assert_int_equal(find(w, &found, &err), 0);
	sys.kexec_file_load = refuse;
	w->env.sys = &sys;
	assert_int_equal(kexec_load(&w->context, &found, &err), -E_KERNEL);
	assert_non_null(strstr(err.text, "os.modules"));
	w->context.behind = &archive;
	assert_int_equal(kexec_load(&w->context, &found, &err), -E_KERNEL);
	assert_non_null(strstr(err.text, "ipxe/local.ipxe"));
	/* A hostile file without blocks would fill the memory. */
	assert_int_equal(root_make_writable(&w->env, &err), 0);
	(void)snprintf(path, sizeof(path), "%s%s", w->target, found.initrd);
	assert_int_equal(truncate(path, 2LL << 30), 0);
	assert_int_equal(kexec_load(&w->context, &found, &err), -E_TOO_BIG);
	w->env.sys = sys_real();
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_no_initramfs),
		TEST(test_arch_linux),
		TEST(test_old_words),
		TEST(test_subvolume),
		TEST(test_unified_image),
		TEST(test_did_not_come_up),
		TEST(test_life_of_note),
		TEST(test_note_on_read_only),
		TEST(test_note_opens_boot_alone),
		TEST(test_refused),
	};

	if (!enter_own_mounts(ARRAY_LEN(tests)))
		return 0;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
