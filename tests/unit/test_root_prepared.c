/* SPDX-License-Identifier: MIT */
/* Which disk is that of a machine that was prepared before (steps/root/root_prepared). */
#include "unit/root_world.h"

#include "host/machine_key.h"
#include "host/tpm.h"
#include "steps/root/proof.h"

/* The TPM of the machine that prepares a disk or looks at it. */
static struct {
	int error; /* 0: it answers */
	uint8_t secret;
	unsigned int asked;
} tpm;

/* In place of host/tpm.c. */
int tpm_key(struct env *env UNUSED, unsigned int timeout_ms UNUSED,
	const uint8_t peer[HPKE_PUBLIC_LEN], struct hpke_recipient *ret, struct err *err)
{
	tpm.asked++;
	if (tpm.error)
		return err_set(err, tpm.error, "ask the TPM");
	assert_memory_equal(peer, machine_key_nobody, HPKE_PUBLIC_LEN);
	memset(ret, tpm.secret, sizeof(*ret));
	return 0;
}

static struct policy policy;

static void look(
	struct world *w, const struct fact_partition *named, struct root_prepared *ret)
{
	const struct root_search ask = {&w->facts, &policy, named, false, NULL};
	struct err err = ERR_INIT;

	if (root_find_prepared(&w->env, &ask, ret, &err) < 0)
		fail_msg("%s", err.text);
}

/* The disk with the role that counts: "a" to "d"; "" when none does. */
static const char *found_on(struct world *w)
{
	static const char *const names[] = {"a", "b", "c", "d"};
	struct root_prepared prepared;
	const char *name = "";

	look(w, NULL, &prepared);
	for (size_t i = 0; i < VOLUMES; i++)
		if (prepared.found && strcmp(prepared.device, w->parts[i].path) == 0)
			name = names[i];
	root_prepared_done(&prepared);
	return name;
}

/* An OS on volume i, with a role as a boot leaves it there. */
static void put_record(struct world *w, int i, const char *role, const char *serial)
{
	open_volume(w, i, NULL);
	put_folders(w);
	put(w, "etc/os-release", "ID=debian\n");
	put(w, "etc/promenade/role.yaml", role);
	put(w, "etc/promenade/serial", serial);
	close_volume(w);
}

/* The search replays no journal and passes over what does not mount. */
static void test_search(void **state)
{
	struct world *w = *state;
	unsigned long long before;

	make_volume(w, 0, "ext4", "a");
	make_volume(w, 1, "xfs", "b");
	put_record(w, 1, "on b\n", "none\n");
	cut_power(w, 0, "ext4", "a");
	cut_power(w, 1, "xfs", "b");
	make_volume(w, 2, "ext4", "c");
	(void)str_copy(w->parts[2].type, sizeof(w->parts[2].type), "xfs");
	before = sectors_written(w, 0) + sectors_written(w, 1);
	assert_string_equal(found_on(w), "b");
	assert_int_equal(sectors_written(w, 0) + sectors_written(w, 1), before);
	assert_true(root_needs_check(&w->env, &w->parts[0]));
}

/* An OS that is not taken has no say in which disks are mapped, and under which names. */
static void test_multipath_is_the_roots(void **state)
{
	struct world *w = *state;
	struct root_prepared prepared;

	for (int i = 0; i < 2; i++) {
		make_volume(w, i, "ext4", "root");
		put_record(w, i, "a role\n", "1\n");
		open_volume(w, i, NULL);
		put(w, "usr/lib/systemd/system/multipathd.service", "");
		put(w, "etc/systemd/system/sysinit.target.wants/multipathd.service", "");
		put(w, "etc/multipath/wwids", i ? "/35b/\n" : "/35a/\n");
		close_volume(w);
	}
	assert_string_equal(found_on(w), "");
	look(w, &w->parts[1], &prepared);
	root_prepared_done(&prepared);
	assert_string_equal(buf_text(&w->env.multipath), "/35b/\n");
}

/* Beside a root on LUKS, a tenant's OS is the only one that can be seen. */
static void test_hidden_os_is_a_rival(void **state)
{
	struct world *w = *state;
	const struct root_search ask = {&w->facts, &policy, NULL, true, NULL};
	struct root_prepared prepared;

	make_volume(w, 0, "ext4", "data");
	assert_int_equal(root_find_prepared(&w->env, &ask, &prepared, NULL), 0);
	assert_true(prepared.found && prepared.is_behind);
	/* A virtual machine's does not keep the machine from its own. */
	(void)str_copy(w->disk.id, sizeof(w->disk.id), "dm-uuid-LVM-1");
	open_volume(w, 0, NULL);
	put_folders(w);
	put(w, "etc/os-release", "ID=debian\n");
	close_volume(w);
	assert_int_equal(root_find_prepared(&w->env, &ask, &prepared, NULL), 0);
	assert_true(prepared.found && prepared.is_behind);
	put_record(w, 0, "a tenant's\n", "1\n");
	assert_string_equal(found_on(w), "a");
	assert_int_equal(root_find_prepared(&w->env, &ask, &prepared, NULL), 0);
	assert_false(prepared.found);
}

/* Whoever may write to a data disk does not decide what the machine becomes. */
static void test_search_believes_root_alone(void **state)
{
	static const struct {
		const char *path;
		uid_t owner;
		gid_t group;
		mode_t mode;
	} others[] = {{".", 1000, 0, 0755}, {".", 0, 0, 0777}, {".", 0, 2000, 0775},
		{"etc", 1000, 0, 0755}, {"etc/promenade", 0, 0, 0757},
		{"etc/promenade/role.yaml", 1000, 0, 0600}};
	struct world *w = *state;

	for (size_t i = 0; i <= ARRAY_LEN(others); i++) {
		detach(w, 0);
		make_volume(w, 0, "ext4", "data");
		put_record(w, 0, "a tenant's\n", "18446744073709551615\n");
		open_volume(w, 0, NULL);
		int fd = open(w->outside, O_RDONLY | O_DIRECTORY);

		if (i == ARRAY_LEN(others)) {
			assert_int_equal(unlinkat(fd, "etc/os-release", 0), 0);
		} else {
			assert_int_equal(fchownat(fd, others[i].path, others[i].owner,
						 others[i].group, 0),
				0);
			assert_int_equal(
				fchmodat(fd, others[i].path, others[i].mode, 0), 0);
		}
		assert_int_equal(close(fd), 0);
		close_volume(w);
		if (found_on(w)[0])
			fail_msg("case %zu counts", i);
	}
}

#define ROLE_ON(label)                                                                   \
	"{apiVersion: promenade/v1, kind: Role, name: n, os: {root: {label: " label "}}" \
	"}"

enum sealed { NOTHING, OWN_TPM, OTHER_TPM, SIGNED, WRONG_KEY };

/* What a disk has: "" for the role: an OS that nobody has prepared. NULL: no OS. */
struct has {
	const char *role;
	uint64_t serial;
	enum sealed by;
};

static void sign(struct world *w, const char *key, const char *role, struct buf *ret)
{
	char script[512];
	struct err err = ERR_INIT;

	(void)snprintf(script, sizeof(script),
		"cd %s && test -e %s || openssl ecparam -name prime256v1 -genkey -noout -out %s"
		" && openssl ec -in %s -pubout -out %s.pem 2>/dev/null"
		" && printf %%s '%s' | openssl dgst -sha256 -sign %s -out sig",
		w->dir, key, key, key, key, role, key);
	TOOL("/bin/sh", "-c", script);
	int fd CLEANUP(fd_close) = open(w->dir, O_RDONLY | O_DIRECTORY);

	assert_int_equal(fs_read(fd, "sig", 1024, ret, &err), 0);
	if (policy.keys.count || strcmp(key, "site") != 0)
		return;
	struct buf pem CLEANUP(buf_done) = BUF_INIT;

	assert_int_equal(fs_read(fd, "site.pem", 1024, &pem, &err), 0);
	assert_int_equal(strlist_add(&policy.keys, buf_text(&pem)), 0);
}

/* Writes the proof as step state does. */
static void put_proof(struct world *w, const struct has *has)
{
	const struct buf role = {
		(char *)(uintptr_t)has->role, strlen(has->role), 0, false};
	struct buf signature CLEANUP(buf_done) = BUF_INIT;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	struct env env = w->env;
	struct err err = ERR_INIT;
	char record[65];

	tpm.error = has->by == OWN_TPM || has->by == OTHER_TPM ? 0 : ENOENT;
	tpm.secret = has->by == OTHER_TPM ? 2 : 1;
	if (has->by >= SIGNED)
		sign(w, has->by == SIGNED ? "site" : "theirs", has->role, &signature);
	env.target_fd = open(w->outside, O_RDONLY | O_DIRECTORY);
	assert_int_equal(proof_record(&w->facts, &role, has->serial, record, &err), 0);
	assert_int_equal(proof_make(&env, record, &signature, &text, &err), 0);
	assert_int_equal(close(env.target_fd), 0);
	put(w, "etc/promenade/proof", buf_text(&text));
	tpm.error = 0;
	tpm.secret = 1;
}

static void fill(struct world *w, int i, const struct has *has)
{
	char serial[32];

	detach(w, i);
	make_volume(w, i, "ext4", i ? "root" : "other");
	if (has->role && !has->role[0])
		fill_root(w, i, "");
	if (!has->role || !has->role[0])
		return;
	(void)snprintf(serial, sizeof(serial), "%llu\n", (unsigned long long)has->serial);
	put_record(w, i, has->role, serial);
	open_volume(w, i, NULL);
	put_proof(w, has);
	close_volume(w);
}

/* Signed roles must say for whom they are, and until when. */
#define SIGNED_FOR(machine, label, serial)                                               \
	"{apiVersion: promenade/v1, kind: Role, name: n, serial: " serial                \
	", notAfter: 2020-01-31T12:00:00Z, match: {serial: " machine                     \
	"}, os: {root: {label: " label "}}}"
#define SIGNED_ON(label, serial) SIGNED_FOR("ours", label, serial)

/* No server answers, and the first disk may be a tenant's, or an old one. */
static void test_search_wants_proof(void **state)
{
	static const struct {
		struct has other, root;
		const char *found;
		bool is_signed;
	} rows[] = {
		{{NULL, 0, NOTHING}, {ROLE_ON("root"), 7, NOTHING}, "b", false},
		{{NULL, 0, NOTHING}, {SIGNED_ON("root", "7"), 7, SIGNED}, "b", true},
		{{NULL, 0, NOTHING}, {SIGNED_ON("root", "7"), 7, WRONG_KEY}, "b", false},
		{{NULL, 0, NOTHING}, {SIGNED_FOR("theirs", "other", "9"), 7, SIGNED}, "",
			false},
		/* Nothing tells the two apart. */
		{{"", 0, NOTHING}, {ROLE_ON("root"), 7, NOTHING}, "", false},
		{{ROLE_ON("other"), 9, NOTHING}, {"", 0, NOTHING}, "", false},
		{{ROLE_ON("other"), 9, NOTHING}, {ROLE_ON("root"), 7, NOTHING}, "",
			false},
		{{ROLE_ON("other"), 9, OTHER_TPM}, {SIGNED_ON("root", "7"), 7, WRONG_KEY},
			"", false},
		/* A proof wins, whatever the other's serial is. */
		{{ROLE_ON("other"), UINT64_MAX, NOTHING}, {ROLE_ON("root"), 7, OWN_TPM},
			"b", false},
		{{ROLE_ON("other"), UINT64_MAX, OTHER_TPM}, {ROLE_ON("root"), 7, OWN_TPM},
			"b", false},
		{{SIGNED_ON("other", "6"), UINT64_MAX, SIGNED},
			{ROLE_ON("root"), 7, OWN_TPM}, "b", false},
		{{ROLE_ON("other"), UINT64_MAX, OTHER_TPM},
			{SIGNED_ON("root", "7"), 7, SIGNED}, "b", true},
		{{SIGNED_FOR("theirs", "other", "9"), UINT64_MAX, SIGNED},
			{SIGNED_ON("root", "7"), 7, SIGNED}, "b", true},
		/* The serial counts that was signed, not the file beside it. */
		{{SIGNED_ON("other", "6"), UINT64_MAX, SIGNED},
			{SIGNED_ON("root", "7"), 7, SIGNED}, "b", true},
		/* Signed for no machine, it could be anybody's. */
		{{ROLE_ON("other"), 9, SIGNED}, {SIGNED_ON("root", "7"), 7, SIGNED}, "b",
			true},
		{{SIGNED_ON("root", "9"), 9, SIGNED}, {SIGNED_ON("root", "7"), 7, SIGNED},
			"b", true},
		{{"no role", UINT64_MAX, NOTHING}, {"of an older agent", 7, OWN_TPM}, "b",
			false},
		/* The machine was installed anew on another disk. */
		{{ROLE_ON("other"), 3, OWN_TPM}, {ROLE_ON("root"), 7, OWN_TPM}, "b",
			false},
		{{SIGNED_ON("other", "3"), 3, SIGNED},
			{SIGNED_ON("root", "7"), 7, SIGNED}, "b", true},
		{{ROLE_ON("other"), 7, OWN_TPM}, {ROLE_ON("root"), 7, OWN_TPM}, "",
			false},
	};
	struct world *w = *state;

	(void)str_copy(w->facts.serial, sizeof(w->facts.serial), "ours");
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct root_prepared prepared;

		fill(w, 0, &rows[i].other);
		fill(w, 1, &rows[i].root);
		tpm.asked = 0;
		if (strcmp(found_on(w), rows[i].found) != 0)
			fail_msg("case %zu finds '%s':\n%s", i, found_on(w),
				buf_text(&w->log));
		assert_true(rows[i].other.role || !tpm.asked);
		look(w, NULL, &prepared);
		assert_int_equal(prepared.is_signed, rows[i].is_signed);
		root_prepared_done(&prepared);
	}
}

/* A TPM that does not answer is asked once, and proves nothing. */
static void test_search_with_a_broken_tpm(void **state)
{
	struct world *w = *state;

	fill(w, 0, &(struct has){ROLE_ON("other"), 9, OTHER_TPM});
	fill(w, 1, &(struct has){ROLE_ON("root"), 7, OWN_TPM});
	tpm.error = E_TIMEOUT;
	tpm.asked = 0;
	assert_string_equal(found_on(w), "");
	assert_int_equal(tpm.asked, 1);
	log_has(w, "nothing proves which one");
}

static unsigned int mount_calls;

static int count_mount(const char *source, const char *target, const char *type,
	unsigned long flags, const void *data)
{
	mount_calls++;
	return sys_real()->mount(source, target, type, flags, data);
}

/* With a server's role nothing but the root that it names is mounted, and that one's record
 * counts without a proof. */
static void test_named_root(void **state)
{
	struct world *w = *state;
	struct sys_ops sys = *w->env.sys;
	struct root_prepared prepared;

	sys.mount = count_mount;
	w->env.sys = &sys;
	fill(w, 0, &(struct has){ROLE_ON("other"), UINT64_MAX, OWN_TPM});
	fill(w, 1, &(struct has){ROLE_ON("gone"), 7, NOTHING});
	tpm.asked = mount_calls = 0;
	look(w, &w->parts[1], &prepared);
	assert_true(prepared.found);
	assert_int_equal(prepared.serial, 7);
	assert_int_equal(mount_calls, 1);
	assert_int_equal(tpm.asked, 0);
	root_prepared_done(&prepared);
	/* No role could have a serial that is not lower. */
	put_record(w, 1, ROLE_ON("root"), "18446744073709551615\n");
	look(w, &w->parts[1], &prepared);
	assert_true(prepared.found);
	assert_int_equal(prepared.serial, 0);
	root_prepared_done(&prepared);
	w->env.sys = sys_real();
}

/* Each of these is a machine that ran yesterday. */
static void test_search_takes_odd_records(void **state)
{
	struct world *w = *state;

	make_volume(w, 0, "ext4", "root");
	put_record(w, 0, ROLE_ON("root"), "7\n");
	open_volume(w, 0, NULL);
	int fd = open(w->outside, O_RDONLY | O_DIRECTORY);

	/* /usr is a disk of its own. */
	assert_int_equal(unlinkat(fd, "etc/os-release", 0), 0);
	assert_int_equal(symlinkat("../usr/lib/os-release", fd, "etc/os-release"), 0);
	assert_int_equal(renameat(fd, "etc/promenade", fd, "kept"), 0);
	assert_int_equal(symlinkat("/kept", fd, "etc/promenade"), 0);
	assert_int_equal(close(fd), 0);
	close_volume(w);
	assert_string_equal(found_on(w), "a");
	open_volume(w, 0, NULL);
	fd = open(w->outside, O_RDONLY | O_DIRECTORY);
	assert_int_equal(unlinkat(fd, "kept/role.yaml", 0), 0);
	assert_int_equal(mkdirat(fd, "kept/role.yaml", 0700), 0);
	assert_int_equal(close(fd), 0);
	close_volume(w);
	assert_string_equal(found_on(w), "a");
}

/* A root whose fstab names what no known disk has is not whole, nofail or not. */
static void test_search_needs_more_disks(void **state)
{
	struct world *w = *state;
	struct root_prepared prepared;

	make_volume(w, 0, "ext4", "root");
	fill_root(w, 0,
		"LABEL=root / ext4 defaults 0 1\nLABEL=data /data ext4 nofail 0 2\n"
		"LABEL=usb /mnt ext4 noauto 0 2\n");
	put_record(w, 0, "kind: Role\n", "3\n");
	look(w, NULL, &prepared);
	assert_true(prepared.found && prepared.needs_more_disks);
	root_prepared_done(&prepared);
	make_volume(w, 1, "ext4", "data");
	look(w, NULL, &prepared);
	assert_true(prepared.found && !prepared.needs_more_disks);
	root_prepared_done(&prepared);
	/* A backup of its /etc is no second root. */
	open_volume(w, 1, NULL);
	put(w, "etc/os-release", "ID=debian\n");
	put(w, "etc/promenade/role.yaml", "a copy\n");
	close_volume(w);
	assert_string_equal(found_on(w), "a");
}

/* A half of a mirror is neither searched nor mounted, whatever fstab says. */
static void test_half_of_a_mirror(void **state)
{
	struct world *w = *state;
	struct fact_partition half[2] = {
		{.path = "/dev/sdb", .type = "linux_raid_member"}};
	struct fact_disk disks[2] = {{.partitions = w->parts, .partition_count = 1},
		{.path = "/dev/sdb", .partitions = half, .partition_count = 2}};
	unsigned long long before;

	make_volume(w, 0, "ext4", "root");
	make_volume(w, 1, "ext4", "data");
	put_record(w, 1, "kind: Role\n", "3\n");
	sync();
	half[1] = w->parts[1];
	w->facts.disks = disks;
	w->facts.disk_count = ARRAY_LEN(disks);
	before = sectors_written(w, 1);
	assert_string_equal(found_on(w), "");
	refuses(w, "LABEL=data /data ext4 defaults 0 2\n", "an md RAID member");
	assert_int_equal(sectors_written(w, 1), before);
}

/* One prepared root on a disk with two paths is no second one beside the first. */
static void test_two_paths(void **state)
{
	struct world *w = *state;
	struct fact_disk disks[2] = {
		{.path = "/dev/sda", .wwn = "naa.5", .partition_count = 1},
		{.path = "/dev/sdb", .wwn = "naa.5", .partition_count = 1}};
	struct fact_partition second;

	make_volume(w, 0, "ext4", "root");
	put_record(w, 0, "kind: Role\n", "3\n");
	second = w->parts[0];
	disks[0].partitions = w->parts;
	disks[1].partitions = &second;
	w->facts.disks = disks;
	w->facts.disk_count = ARRAY_LEN(disks);
	assert_string_equal(found_on(w), "a");
	/* A true second path is a device of its own, which the root's mount leaves free. */
	(void)str_copy(second.path, sizeof(second.path), "/dev/null");
	fill_root(w, 0, "LABEL=root /data ext4 defaults 0 2\n");
	must_apply(w);
	assert_int_equal(mounts(w, w->target), 2);
}

/* The disk of a virtual machine is no rival of the root that was prepared. */
static void test_guest_on_lv(void **state)
{
	struct world *w = *state;
	struct fact_disk disks[2] = {{.path = "/dev/mapper/vg-guest",
					     .id = "dm-uuid-LVM-1",
					     .partitions = &w->parts[1],
					     .partition_count = 1},
		{.path = "/dev/sda", .partitions = w->parts, .partition_count = 1}};

	make_volume(w, 0, "ext4", "root");
	make_volume(w, 1, "ext4", "guest");
	put_record(w, 0, "kind: Role\n", "3\n");
	open_volume(w, 1, NULL);
	put_folders(w);
	put(w, "etc/os-release", "ID=debian\n");
	close_volume(w);
	w->facts.disks = disks;
	w->facts.disk_count = ARRAY_LEN(disks);
	assert_string_equal(found_on(w), "a");
	put_record(w, 1, "kind: Role\n", "3\n");
	assert_string_equal(found_on(w), "");
}

/* A data disk with a /boot and LUKS, beside a root that no partition names. */
static void test_guest_in_luks(void **state)
{
	static const struct {
		struct has root;
		bool is_noted, is_taken, is_own;
	} rows[] = {
		{{"", 0, NOTHING}, false, false, false},
		{{ROLE_ON("root"), 7, NOTHING}, false, true, false},
		{{ROLE_ON("root"), 7, OTHER_TPM}, true, false, false},
		{{SIGNED_ON("root", "7"), 7, SIGNED}, true, false, false},
		{{ROLE_ON("root"), 7, OWN_TPM}, true, true, false},
		{{ROLE_ON("root"), 7, NOTHING}, true, true, true},
	};
	struct world *w = *state;
	char note[200];
	char label[] = "root";
	const struct role_os os = {.root = {.label = label}};
	struct fact_partition guest[2] = {
		[1] = {.path = "/dev/sdb2", .number = 2, .type = "crypto_LUKS"}};
	struct fact_disk disks[2] = {
		{.path = "/dev/sdb", .partitions = guest, .partition_count = 2},
		{.path = "/dev/md0", .partitions = &w->parts[1], .partition_count = 1}};

	(void)str_copy(w->env.target_path, sizeof(w->env.target_path), "/sysroot");
	(void)str_copy(w->facts.serial, sizeof(w->facts.serial), "ours");
	(void)str_copy(w->facts.uuid, sizeof(w->facts.uuid), "1234");
	make_volume(w, 0, "ext4", "boot");
	guest[0] = w->parts[0];
	w->facts.disks = disks;
	w->facts.disk_count = ARRAY_LEN(disks);
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		open_volume(w, 0, NULL);
		put(w, "vmlinuz", "");
		put(w, "initrd", "");
		put(w, "grub/grub.cfg",
			"menuentry OS {\nlinux /vmlinuz root=/dev/mapper/crypt\ninitrd /initrd\n}\n");
		(void)snprintf(note, sizeof(note), "for 1234 %s\n",
			rows[i].is_own ? w->parts[1].path : "/dev/other");
		put(w, "promenade-kexec", rows[i].is_noted ? note : "");
		close_volume(w);
		fill(w, 1, &rows[i].root);
		assert_int_equal(
			root_check_rival(&w->env, &w->facts, &os, w->parts[1].path, NULL),
			rows[i].is_taken ? 0 : -E_ROOT);
		assert_int_equal(root_check_rival(&w->env, &w->facts, NULL,
					 w->parts[1].path, NULL),
			rows[i].is_taken || !rows[i].is_noted ? 0 : -E_ROOT);
	}
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(test_search),
		TEST(test_hidden_os_is_a_rival),
		TEST(test_multipath_is_the_roots),
		TEST(test_search_believes_root_alone),
		TEST(test_search_wants_proof),
		TEST(test_search_with_a_broken_tpm),
		TEST(test_named_root),
		TEST(test_guest_in_luks),
		TEST(test_search_takes_odd_records),
		TEST(test_search_needs_more_disks),
		TEST(test_half_of_a_mirror),
		TEST(test_two_paths),
		TEST(test_guest_on_lv),
	};
	int rc;

	if (!enter_own_mounts(ARRAY_LEN(tests)))
		return 0;
	rc = cmocka_run_group_tests(tests, NULL, NULL);
	policy_done(&policy);
	(void)rmdir("/sysroot/boot");
	(void)rmdir("/sysroot");
	return rc;
}
