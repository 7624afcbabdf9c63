/* SPDX-License-Identifier: MIT */
/* steps/root/root*, host/mount, host/borrow on real file systems: images on loop devices in a
 * mount namespace of the test's own. The loop device's counter says what was written.
 * Needs root; without it the test says so and is skipped. */
#include "host/probe/block.h"
#include "unit/root_world.h"

static void find_prepared(struct world *w, struct root_prepared *ret)
{
	const struct policy policy = {.require_signature = false};
	const struct root_search ask = {&w->facts, &policy, NULL, false, NULL};
	struct err err = ERR_INIT;

	if (root_find_prepared(&w->env, &ask, ret, &err) < 0)
		fail_msg("%s", err.text);
}

/* The path of a prepared machine's second boot: the search, the mount, the hand-over. */
static void no_write_on(struct world *w, const char *type)
{
	unsigned long long before[2];
	struct root_prepared prepared = {.found = false};
	struct err err = ERR_INIT;

	make_volume(w, 0, type, "root");
	make_volume(w, 1, type, "var");
	fill_root(w, 0,
		"LABEL=root / auto defaults 0 1\nLABEL=var /var auto defaults 0 2\n");
	open_volume(w, 0, NULL);
	put(w, "etc/promenade/role.yaml", "kind: Role\n");
	put(w, "etc/promenade/serial", "7\n");
	close_volume(w);
	sync();
	for (int i = 0; i < 2; i++)
		before[i] = sectors_written(w, i);
	find_prepared(w, &prepared);
	assert_true(prepared.found);
	assert_string_equal(prepared.device, w->parts[0].path);
	assert_string_equal(buf_text(&prepared.role), "kind: Role\n");
	assert_int_equal(prepared.serial, 7);
	assert_false(prepared.needs_more_disks);
	root_prepared_done(&prepared);
	assert_int_equal(mounts(w, "/" ROOT_SEARCH_DIR), 0);
	for (int i = 0; i < 2; i++)
		assert_int_equal(sectors_written(w, i) - before[i], 0);
	assert_int_equal(check(w), STEP_TODO);
	must_apply(w);
	assert_int_equal(check(w), STEP_DONE);
	assert_int_equal(mounts(w, w->target), 2);
	assert_false(is_writable(w, "") || is_writable(w, "/var"));
	assert_false(fs_exists(w->env.target_fd, "var/beneath"));
	assert_int_equal(root_make_read_only(&w->env, &err), 0);
	assert_int_equal(mounts(w, w->target), 1);
	sync();
	/* XFS clears stale blocks of its log at every mount, a read-only one too, unless
	 * the device itself is read-only (fs/xfs/xfs_log_recover.c xlog_find_tail). */
	for (int i = 0; i < 2 && strcmp(type, "xfs") != 0; i++)
		assert_int_equal(sectors_written(w, i) - before[i], 0);
}

static void test_no_write_ext4(void **state)
{
	no_write_on(*state, "ext4");
}

static void test_no_write_xfs(void **state)
{
	no_write_on(*state, "xfs");
}

static void test_no_write_btrfs(void **state)
{
	no_write_on(*state, "btrfs");
}

static void put_in_run(int fd, const char *path, const char *text)
{
	struct fs_content content = {text, strlen(text), 0644};
	struct err err = ERR_INIT;

	if (fs_replace(sys_real(), fd, path, &content, &err) < 0)
		fail_msg("%s", err.text);
}

/* What the kernel missed, by its log, comes from the installed OS into the initramfs. */
static void test_firmware_of_the_installed_os(void **state)
{
	struct world *w = *state;
	struct root_prepared os;
	struct env env = w->env;
	struct err err = ERR_INIT;
	unsigned long long before;
	size_t count = 9;
	char text[32];

	make_volume(w, 1, "ext4", "data");
	open_volume(w, 1, NULL);
	put(w, "lib/firmware/bnx2/gone.fw", "a tenant's\n");
	close_volume(w);
	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0, "");
	open_volume(w, 0, NULL);
	put(w, "lib/firmware/bnx2/mips.fw.zst", "packed\n");
	put(w, "lib/firmware/secret", "not asked for\n");
	close_volume(w);
	sync();
	before = sectors_written(w, 0);
	/* A machine of its own: the files must not come onto this one. */
	env.run_fd = open(w->outside, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	put_in_run(env.run_fd, "proc/self/mountinfo", "");
	put_in_run(env.run_fd, "proc/filesystems", "\text4\n");
	put_in_run(env.run_fd, "dev/kmsg",
		"4,1,1,-;bnx2 0000:01:00.0: Direct firmware load for bnx2/mips.fw failed "
		"with error -2\n"
		"4,2,1,-;bnx2 0000:01:00.0: Direct firmware load for bnx2/gone.fw failed "
		"with error -2\n"
		"4,3,1,-;x 0000:01:00.0: Direct firmware load for ../secret failed with "
		"error -2\n");
	find_prepared(w, &os);
	assert_false(os.found); /* nobody has prepared it, but it is the only one */
	for (size_t want = 1;; want--) {
		if (blobs_bring(&env, &w->facts, os.device, &count, &err) < 0)
			fail_msg("%s", err.text);
		assert_int_equal(count, want); /* the second time there is no new one */
		if (!want)
			break;
	}
	assert_int_equal(fs_read_line(env.run_fd, "lib/firmware/bnx2/mips.fw.zst", text,
				 sizeof(text)),
		0);
	assert_string_equal(text, "packed");
	assert_false(fs_exists(env.run_fd, "lib/firmware/secret"));
	assert_false(fs_exists(env.run_fd, "lib/secret"));
	log_has(w, "the image lacks 'bnx2/mips.fw'");
	assert_int_equal(sectors_written(w, 0) - before, 0);
	(void)close(env.run_fd);
}

static void test_writable_and_back(void **state)
{
	struct world *w = *state;
	struct err err = ERR_INIT;
	struct fs_content content = {"x", 1, 0644};

	for (int i = 0; i < 4; i++)
		make_volume(
			w, i, "ext4", (const char *[]){"root", "var", "usr", "ro"}[i]);
	fill_root(w, 0,
		"LABEL=root / ext4 errors=remount-ro 0 1\nLABEL=var /var ext4 nosuid 0 "
		"2\n"
		"LABEL=usr /usr ext4 defaults 0 2\nLABEL=ro /srv ext4 ro 0 2\n");
	must_apply(w); /* makes the mount points /usr and /srv */
	assert_int_equal(mounts(w, w->target), 4);
	assert_false(is_writable(w, ""));
	assert_int_equal(root_make_writable(&w->env, &err), 0);
	assert_true(w->env.target_writable);
	assert_true(
		is_writable(w, "") && is_writable(w, "/var") && is_writable(w, "/usr"));
	assert_false(is_writable(w, "/srv"));
	assert_int_equal(
		fs_replace(w->env.sys, w->env.target_fd, "/var/x", &content, &err), 0);
	assert_int_equal(root_make_read_only(&w->env, &err), 0);
	assert_false(w->env.target_writable);
	assert_int_equal(mounts(w, w->target), 2); /* / and /usr */
	assert_false(is_writable(w, "") || is_writable(w, "/usr"));
	open_volume(w, 1, NULL);
	assert_int_equal(access(strcat(w->outside, "/x"), F_OK), 0);
	*strrchr(w->outside, '/') = '\0';
}

/* systemd-remount-fs would leave it read-only for good. */
static void test_root_not_in_fstab(void **state)
{
	struct world *w = *state;
	struct err err = ERR_INIT;

	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0, "# empty\n");
	must_apply(w);
	assert_int_equal(root_make_read_only(&w->env, &err), 0);
	assert_true(is_writable(w, ""));
	assert_int_equal(root_unmount(&w->env, &err), 0);
	assert_int_equal(mounts(w, w->target), 0);
	assert_int_equal(w->env.target_fd, -1);
}

/* The boot goes on without the mount, and nothing may be written beneath it. */
static void leaves_out(struct world *w, const char *line, const char *part)
{
	char *const paths[] = {(char[]){"/srv/x"}, (char[]){"/var/lib/a/b"}};
	const struct strlist elsewhere = {.items = (char **)paths, .count = 1};
	const struct strlist beneath = {.items = (char **)paths, .count = 2};
	struct err err = ERR_INIT;
	char fstab[256];

	(void)snprintf(fstab, sizeof(fstab), "\n%s\n", line);
	fill_root(w, 0, fstab);
	must_apply(w);
	assert_int_equal(mounts(w, w->target), 1);
	assert_int_equal(root_check_visible(&w->env, &w->facts, &elsewhere, &err), 0);
	assert_int_equal(root_check_visible(&w->env, &w->facts, &beneath, &err), -E_ROOT);
	if (!strstr(err.text, "'/var/lib/a/b' would be lost") ||
		!strstr(err.text, "(fstab line 2)") || !strstr(err.text, part))
		fail_msg("no '%s' in: %s", part, err.text);
	assert_int_equal(root_unmount(&w->env, &err), 0);
}

static void test_mounts_left_out(void **state)
{
	struct world *w = *state;

	make_volume(w, 0, "ext4", "root");
	leaves_out(w, "LABEL=gone /var/lib/a ext4 defaults 0 2", "no disk has it");
	leaves_out(w, "LABEL=gone /var ext4 nofail 0 2", "no disk has it");
	leaves_out(
		w, "/dev/mapper/vg-var /var ext4 defaults 0 2", "no volume here has it");
	leaves_out(w, "PARTLABEL=var /var ext4 noauto,x-systemd.automount 0 2",
		"no disk has it");
	leaves_out(w, "LABEL=root /var zfs defaults 0 2", "not one of ext2-4");
	leaves_out(w, "nas:/var /var/lib nfs4 _netdev 0 0", "'nfs4' is not one of");
	leaves_out(w, "tmpfs /var/lib/a tmpfs mode=0755 0 0", "an empty tmpfs");
	leaves_out(w, "overlay /var overlay lowerdir=/a,upperdir=/b,workdir=/c 0 0",
		"'overlay' is not one of");
	leaves_out(w, "/etc/os-release /var none bind 0 0", "is no directory here");
	make_volume(w, 1, "ext4", "twin");
	make_volume(w, 2, "ext4", "twin");
	leaves_out(w, "LABEL=twin /var ext4 defaults 0 2", "both");
	(void)str_copy(w->parts[1].type, sizeof(w->parts[1].type), "LVM2_member");
	leaves_out(w, "UUID=0-1 /var ext4 defaults 0 2",
		"this machine has an LVM physical volume");
}

static void test_fstab_skips(void **state)
{
	struct world *w = *state;

	make_volume(w, 0, "ext4", "root");
	make_volume(w, 1, "ext4", "data");
	(void)strcpy(w->parts[1].partlabel, "the data");
	fill_root(w, 0,
		"LABEL=root / ext4 defaults 0 1\nUUID=1 none swap sw 0 0\n"
		"LABEL=gone /opt ext4 nofail 0 2\nUUID=AB-CD /boot/efi vfat umask=0077 0 "
		"1\n"
		"LABEL=gone /mnt/usb ext4 noauto 0 2\ntmpfs /tmp tmpfs nosuid 0 0\n"
		"nas:/home /home nfs defaults 0 0\n"
		"PARTLABEL=the\\040data /data ext4 defaults 0 2\n"
		"LABEL=gone /data ext4 defaults 0 2\n");
	must_apply(w);
	assert_int_equal(mounts(w, w->target), 2); /* of two /data the first */
	log_has(w, "'/opt' (fstab line 3): no disk has it; '/boot/efi' (fstab line 4)");
	assert_null(strstr(buf_text(&w->log), "usb"));
	assert_null(strstr(buf_text(&w->log), "/home"));
}

/* The UUID of /var is `systemd-id128 machine-id -a 4d21b016b53445c2a9fb5c16e091fd2d`. */
static void test_partitions_by_type(void **state)
{
	struct world *w = *state;
	struct err err = ERR_INIT;

	for (int i = 0; i < 4; i++)
		make_volume(
			w, i, "ext4", (const char *[]){"root", "srv", "var", "home"}[i]);
	(void)strcpy(w->parts[1].part_type, "3b8f8425-20e0-4f3b-907f-1a25a76f98e8");
	(void)strcpy(w->parts[2].part_type, "4d21b016-b534-45c2-a9fb-5c16e091fd2d");
	(void)strcpy(w->parts[2].partuuid, "24e43059-9734-49cd-a32e-bcae30d648ed");
	(void)strcpy(w->parts[3].part_type, "933ac7e1-2eb4-4f13-b844-0e14e2aef915");
	open_volume(w, 0, NULL);
	put(w, "etc/os-release", "ID=debian\n");
	put(w, "etc/fstab", "LABEL=root / ext4 defaults 0 1\n");
	put(w, "home/person/x", "the folder has something in it\n");
	put(w, "etc/machine-id", "3d1219c7c4c5404aaa1f6d2a48adfda4\n");
	close_volume(w);
	must_apply(w); /* that OS has no generator */
	assert_int_equal(mounts(w, w->target), 1);
	assert_int_equal(root_unmount(&w->env, &err), 0);
	open_volume(w, 0, NULL);
	put(w, "usr/lib/systemd/system-generators/systemd-gpt-auto-generator", "x");
	close_volume(w);
	must_apply(w);
	assert_int_equal(mounts(w, w->target), 3);
	assert_false(is_writable(w, "/srv") || is_writable(w, "/var"));
	assert_int_equal(root_unmount(&w->env, &err), 0);
	(void)strcpy(w->parts[2].partuuid, "24e43059-9734-49cd-a32e-bcae30d648ee");
	must_apply(w); /* a /var of another installation */
	assert_int_equal(mounts(w, w->target), 2);
}

/* A mount point that is a link stays in the installed OS. */
static void test_mount_point_link(void **state)
{
	struct world *w = *state;
	char path[256];

	make_volume(w, 0, "ext4", "root");
	make_volume(w, 1, "ext4", "data");
	fill_root(w, 0, "LABEL=data /data ext4 defaults 0 2\n");
	open_volume(w, 0, NULL);
	(void)snprintf(path, sizeof(path), "%s/data", w->outside);
	assert_int_equal(symlink("/../../../var", path), 0);
	close_volume(w);
	must_apply(w);
	assert_false(is_writable(w, "/var"));
	assert_int_equal(mounts(w, w->target), 2);
}

static void test_btrfs_subvolume(void **state)
{
	struct world *w = *state;
	struct mount_points points = {NULL, 0};
	char path[256];
	struct err err = ERR_INIT;

	make_volume(w, 0, "btrfs", "root");
	open_volume(w, 0, NULL);
	(void)snprintf(path, sizeof(path), "%s/@rootfs", w->outside);
	TOOL("/bin/btrfs", "subvolume", "create", path);
	put(w, "@rootfs/etc/os-release", "ID=debian\n");
	for (size_t i = 0; i < 4; i++) {
		(void)snprintf(path, sizeof(path), "@rootfs/%s/x",
			(const char *[]){"dev", "proc", "sys", "run"}[i]);
		put(w, path, "");
	}
	put(w, "@rootfs/etc/fstab",
		"LABEL=root / btrfs defaults,subvol=@rootfs,noatime 0 0\n");
	put(w, "@rootfs/etc/promenade/role.yaml", "in subvolume\n");
	close_volume(w);
	must_apply(w);
	assert_true(fs_exists(w->env.target_fd, "etc/os-release"));
	assert_int_equal(mount_points_beneath(&w->env, w->target, &points, &err), 0);
	assert_int_equal(points.count, 1);
	assert_true(points.items[0].flags & MS_NOATIME);
	mount_points_done(&points);
	struct root_prepared prepared = {.found = false};

	assert_int_equal(root_unmount(&w->env, &err), 0);
	find_prepared(w, &prepared);
	assert_string_equal(buf_text(&prepared.role), "in subvolume\n");
	root_prepared_done(&prepared);
}

static void forget_btrfs(struct world *w)
{
	TOOL("/bin/btrfs", "device", "scan", "--forget", w->parts[0].path,
		w->parts[1].path);
}

/* Makes one btrfs of the volumes, of which the kernel does not know. */
static void make_btrfs_of_two(struct world *w)
{
	for (int i = 0; i < 2; i++)
		make_volume(w, i, "btrfs", "root");
	TOOL("/sbin/mkfs.btrfs", "-q", "-f", w->parts[0].path, w->parts[1].path);
	for (int i = 0; i < 2; i++) {
		int fd CLEANUP(fd_close) = open(w->parts[i].path, O_RDONLY | O_CLOEXEC);

		assert_int_equal(block_probe_content(fd, &w->parts[i]), 0);
		assert_int_equal(w->parts[i].devices, 2);
	}
	fill_root(w, 0, "");
	open_volume(w, 0, NULL);
	put(w, "etc/promenade/role.yaml", "on both\n");
	close_volume(w);
	forget_btrfs(w);
}

/* Of an operator's name; a folder that a user has made beside it is none. */
static void test_btrfs_subvolume_of_any_name(void **state)
{
	struct world *w = *state;
	char path[256];

	make_volume(w, 0, "btrfs", "root");
	open_volume(w, 0, NULL);
	(void)snprintf(path, sizeof(path), "%s/@debian", w->outside);
	TOOL("/bin/btrfs", "subvolume", "create", path);
	put(w, "@debian/etc/os-release", "ID=debian\n");
	put(w, "user/etc/os-release", "ID=other\n");
	close_volume(w);
	must_apply(w);
	assert_true(fs_exists(w->env.target_fd, "etc/os-release"));
}

static void test_btrfs_of_two(void **state)
{
	struct world *w = *state;
	struct err err = ERR_INIT;

	make_btrfs_of_two(w);
	must_apply(w);
	assert_true(fs_exists(w->env.target_fd, "etc/os-release"));
	assert_int_equal(root_unmount(&w->env, &err), 0);
	forget_btrfs(w);
	struct root_prepared prepared = {.found = false};

	find_prepared(w, &prepared);
	assert_string_equal(buf_text(&prepared.role), "on both\n");
	root_prepared_done(&prepared);
}

/* Flatcar, as it runs. */
static void test_read_only_usr(void **state)
{
	struct world *w = *state;
	const struct step step = {.kind = STEP_KIND_AGENT};
	struct step_report report = {.state = STEP_DONE};
	struct err err = ERR_INIT;
	char path[128];

	(void)snprintf(path, sizeof(path), "%s/usr", w->outside);
	assert_int_equal(mkdir(path, 0755), 0);
	assert_int_equal(mount("none", path, "tmpfs", MS_RDONLY, NULL), 0);
	assert_int_equal(env_set_target(&w->env, w->outside, &err), 0);
	w->env.initramfs = false;
	assert_int_equal(step_check(&w->context, &step, &report, &err), 0);
	assert_int_equal(report.state, STEP_DONE);
	assert_int_equal(report.warnings.count, 1);
	step_report_done(&report);
	assert_int_equal(umount2(path, 0), 0);
}

/* A root whose journal is on another device, which has another number than when it was made. */
static void on_two_devices(struct world *w, const char *type)
{
	bool xfs = strcmp(type, "xfs") == 0;
	char option[96];

	for (int i = 0; i < 2; i++)
		make_volume(w, i, "xfs", "");
	if (xfs) {
		(void)snprintf(
			option, sizeof(option), "logdev=%s,size=64m", w->parts[1].path);
		TOOL("/sbin/mkfs.xfs", "-q", "-f", "-l", option, w->parts[0].path);
	} else {
		(void)snprintf(option, sizeof(option), "device=%s", w->parts[1].path);
		TOOL("/sbin/mke2fs", "-q", "-F", "-b", "4096", "-O", "journal_dev",
			w->parts[1].path);
		TOOL("/sbin/mke2fs", "-q", "-F", "-b", "4096", "-t", type, "-J", option,
			w->parts[0].path);
	}
	/* Another device takes the number of the journal's. */
	detach(w, 1);
	make_volume(w, 2, "ext4", "");
	attach(w, 1, "", "");
	for (int i = 0; i < 2; i++) {
		int fd CLEANUP(fd_close) = open(w->parts[i].path, O_RDONLY | O_CLOEXEC);

		assert_int_equal(block_probe_content(fd, &w->parts[i]), 0);
	}
	block_find_logs(&w->facts, NULL);
	assert_string_equal(w->parts[0].log, w->parts[1].path);
	must_apply(w);
}

static void test_journal_elsewhere_xfs(void **state)
{
	on_two_devices(*state, "xfs");
}

static void test_journal_elsewhere_ext4(void **state)
{
	on_two_devices(*state, "ext4");
}

/* openSUSE MicroOS: the default subvolume is a snapshot that takes no writes. */
static void test_read_only_snapshot(void **state)
{
	struct world *w = *state;
	struct err err = ERR_INIT;

	make_volume(w, 0, "btrfs", "root");
	fill_root(w, 0, "");
	must_apply(w);
	assert_int_equal(root_make_writable(&w->env, &err), 0);
	assert_int_equal(root_check_writable(&w->env, &err), 0);
	TOOL("/bin/btrfs", "property", "set", "-ts", w->target, "ro", "true");
	assert_int_equal(root_check_writable(&w->env, &err), -E_UNSUPPORTED);
	TOOL("/bin/btrfs", "property", "set", "-ts", w->target, "ro", "false");
}

/* Each line would be compared with each. An OS that is entered as it is does without. */
static void test_endless_fstab(void **state)
{
	struct world *w = *state;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct err err = ERR_INIT;

	for (int i = 0; i < 80000; i++)
		buf_printf(&text, "a /%x c\n", i);
	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0, buf_text(&text));
	assert_int_equal(apply(w, &err), -EFBIG);
	assert_int_equal(mounts(w, w->target), 0);
	w->plan.as_is = true;
	must_apply(w);
	log_has(w, "read '/etc/fstab': File too large, ignoring");
}

/* Options that no remount can set are there from the start; bad ones do not stop. */
static void test_root_options(void **state)
{
	struct world *w = *state;
	struct buf text = BUF_INIT;
	struct err err = ERR_INIT;

	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0, "LABEL=root / ext4 data=journal 0 1\n");
	must_apply(w);
	assert_int_equal(
		fs_read(w->env.run_fd, "proc/self/mountinfo", FS_TEXT_MAX, &text, &err),
		0);
	assert_non_null(strstr(buf_text(&text), "data=journal"));
	buf_done(&text);
	assert_int_equal(root_unmount(&w->env, &err), 0);
	fill_root(w, 0, "LABEL=root / ext4 nonsense=1 0 1\n");
	must_apply(w);
	log_has(w, "do not mount");
	assert_int_equal(check(w), STEP_DONE);
}

/* The installed OS brings e2fsck: the one of this machine with its libraries. */
static void install_e2fsck(struct world *w)
{
	char *list CLEANUP(str_free) = NULL;
	char *save = NULL;

	open_volume(w, 0, NULL);
	list = tool((const char *const[]){"/usr/bin/ldd", "/sbin/e2fsck", NULL});
	TOOL("/bin/cp", "--parents", "-L", "/sbin/e2fsck", w->outside);
	for (char *line = strtok_r(list, "\n", &save); line;
		line = strtok_r(NULL, "\n", &save)) {
		char *path = strchr(line, '/');

		if (!path)
			continue;
		path[strcspn(path, " ")] = '\0';
		TOOL("/bin/cp", "--parents", "-L", path, w->outside);
	}
	close_volume(w);
}

static void test_fsck(void **state)
{
	struct world *w = *state;

	make_volume(w, 0, "ext4", "root");
	make_volume(w, 1, "ext4", "var");
	fill_root(w, 0,
		"LABEL=root / ext4 errors=remount-ro 0 1\nLABEL=var /var ext4 rw 0 2\n");
	install_e2fsck(w);
	cut_power(w, 0, "ext4", "root");
	cut_power(w, 1, "ext4", "var");
	assert_true(root_needs_check(&w->env, &w->parts[0]));
	assert_true(root_needs_check(&w->env, &w->parts[1]));
	must_apply(w);
	log_has(w, "e2fsck -p '");
	log_has(w, "exit status 0");
	log_has(w, w->parts[1].path);
	assert_false(root_needs_check(&w->env, &w->parts[0]));
	assert_false(root_needs_check(&w->env, &w->parts[1]));
	assert_true(fs_exists(w->env.target_fd, "stray"));
	assert_false(fs_exists(w->env.run_fd, ROOT_KIT_DIR));
	assert_int_equal(mounts(w, w->target), 2);
}

/* Without a checker the kernel's journal replay is all there is, and that is said. */
static void test_fsck_without_tool(void **state)
{
	struct world *w = *state;

	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0, "LABEL=root / ext4 defaults 0 1\n");
	cut_power(w, 0, "ext4", "root");
	must_apply(w);
	log_has(w, "no file-system check");
	assert_true(fs_exists(w->env.target_fd, "stray"));
}

static void test_fsck_off(void **state)
{
	struct world *w = *state;

	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0, "LABEL=root / ext4 defaults 0 1\n");
	cut_power(w, 0, "ext4", "root");
	w->role.os.fsck = false;
	must_apply(w);
	assert_null(strstr(buf_text(&w->log), "fsck"));
}

static void test_fsck_damage(void **state)
{
	struct world *w = *state;
	char path[128];

	make_volume(w, 0, "ext4", "root");
	make_volume(w, 1, "ext4", "var");
	fill_root(w, 0, "LABEL=root / ext4 defaults 0 1\nLABEL=var /var ext4 rw 0 2\n");
	install_e2fsck(w);
	detach(w, 1);
	image_path(w, 1, path, sizeof(path));
	TOOL("/sbin/debugfs", "-w", "-R", "clri <2>", path);
	TOOL("/sbin/debugfs", "-w", "-R", "ssv state 2", path);
	attach(w, 1, "ext4", "var");
	must_apply(w);
	log_has(w, "cannot fix it (exit status 4");
	assert_int_equal(mounts(w, w->target), 1);
	assert_false(fs_exists(w->env.run_fd, ROOT_KIT_DIR));
}

/* `promenade plan` reaches no disk. */
static void test_refusing_table(void **state)
{
	struct world *w = *state;
	struct err err = ERR_INIT;

	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0, "LABEL=root / ext4 defaults 0 1\n");
	w->env.sys = sys_refusing();
	assert_int_equal(apply(w, &err), -EROFS);
	assert_int_equal(mounts(w, w->target), 0);
	w->env.sys = sys_real();
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(test_no_write_ext4),
		TEST(test_no_write_xfs),
		TEST(test_no_write_btrfs),
		TEST(test_firmware_of_the_installed_os),
		TEST(test_writable_and_back),
		TEST(test_root_not_in_fstab),
		TEST(test_mounts_left_out),
		TEST(test_fstab_skips),
		TEST(test_partitions_by_type),
		TEST(test_mount_point_link),
		TEST(test_btrfs_subvolume),
		TEST(test_btrfs_subvolume_of_any_name),
		TEST(test_btrfs_of_two),
		TEST(test_read_only_snapshot),
		TEST(test_read_only_usr),
		TEST(test_journal_elsewhere_xfs),
		TEST(test_journal_elsewhere_ext4),
		TEST(test_root_options),
		TEST(test_endless_fstab),
		TEST(test_fsck),
		TEST(test_fsck_without_tool),
		TEST(test_fsck_off),
		TEST(test_fsck_damage),
		TEST(test_refusing_table),
	};

	if (!enter_own_mounts(ARRAY_LEN(tests)))
		return 0;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
