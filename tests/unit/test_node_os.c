/* SPDX-License-Identifier: MIT */
/* Kernel parameters of the node OS, and which of two builds is the newer one. */
#include "base/fs.h"
#include "formats/boot_menu.h"
#include "host/probe/packages.h"
#include "host/probe/probe.h"
#include "member/upgrade/next.h"
#include "model/cmdline.h"
#include "model/disk/slots.h"
#include "steps/install/node_os.h"
#include "unit/temp_root.h"

#define MENU "boot/grub/grub.cfg"
#define PLAIN_MENU "menuentry a {\n\tlinux /vmlinuz root=/dev/a rw\n\tinitrd /initrd\n}\n"
#define DIGEST "1111111111111111111111111111111111111111111111111111111111111111"

static size_t draw(unsigned int *seed, size_t limit)
{
	return (size_t)rand_r(seed) % limit;
}

static void write_entry(struct temp_root *root, const struct role *role, struct buf *ret)
{
	struct edits edits CLEANUP(edits_done) = EDITS_INIT;
	struct err err = ERR_INIT;

	assert_int_equal(slot_entry_edit(&root->env, role, &edits, &err), 0);
	assert_int_equal(edits_apply(&root->env, &edits, &err), 0);
	assert_false(slot_entry_differs(&root->env, role));
	assert_int_equal(env_read(&root->env, MENU, ret, &err), 0);
}

static bool has_no_file(
	const void *context UNUSED, const char *path UNUSED, struct buf *ret UNUSED)
{
	return false;
}

static void any_value_survives_the_boot_entry(void **state UNUSED)
{
	static const char letters[] = "ab $;{}#'|&<>*?`()!~,=";
	struct err err = ERR_INIT;
	struct temp_root root;
	struct buf plain CLEANUP(buf_done) = BUF_INIT;
	unsigned int seed = 64;

	temp_root_open(&root);
	assert_int_equal(env_set_target(&root.env, root.path, &err), 0);
	temp_root_text(&root, MENU, PLAIN_MENU);
	for (int i = 0; i < 200; i++) {
		struct buf menu CLEANUP(buf_done) = BUF_INIT;
		struct boot_entry entry CLEANUP(boot_entry_done) = {.kernel = ""};
		struct cmdline found CLEANUP(cmdline_done) = {.text = NULL};
		char value[12] = "", words[40];

		for (size_t at = 0, len = 1 + draw(&seed, sizeof(value) - 1); at < len;
			at++)
			value[at] = letters[draw(&seed, sizeof(letters) - 1)];
		(void)snprintf(words, sizeof(words), "key=\"%s\" last", value);
		write_entry(&root, &(struct role){.os.cmdline = words}, &menu);
		assert_int_equal(
			boot_menu_choose(&(struct boot_source){menu.bytes, "/boot/grub",
						 &(struct strlist)STRLIST_INIT,
						 .read_file = has_no_file},
				&entry),
			0);
		assert_int_equal(cmdline_parse(buf_text(&entry.words), &found, &err), 0);
		assert_int_equal(found.count, 5);
		assert_string_equal(cmdline_last(&found, "key"), value);
		if (i % 20 == 0)
			temp_root_shell(&root,
				". etc/default/grub.d/promenade.cfg; grep -qF -- \"rw$GRUB_CMDLINE_LINUX_DEFAULT\" " MENU);
	}
	write_entry(&root, &(struct role){.os.cmdline = (char[]){"root=/dev/b"}}, &plain);
	assert_string_equal(plain.bytes, PLAIN_MENU);
	assert_false(fs_exists(root.env.target_fd, SLOTS_PARAMETERS_PATH));
	temp_root_close(&root);
}

static struct upgrade_next decide(
	enum upgrade_moment moment, unsigned int phase, const char *situation)
{
	const char *text = PATH(
		"{apiVersion: promenade/v1, kind: Role, name: w1, node: {engine: {name: containerd}, kubelet: {binary: /bin/kubelet}},"
		" os: {cmdline: a=b, %s install: {image: {url: 'https://a/b', sha256: '" DIGEST
		"'}}},"
		" cluster: {action: join, endpoint: 'https://192.0.2.1:6443', version: '%s', caCertHashes: ['sha256:" DIGEST
		"'], update: {onChange: %s}}}",
		strstr(situation, "switch-root") ? "pivot: switch-root," : "",
		strstr(situation, "new version") ? "1.34.2" : "1.34.1",
		strstr(situation, "polls") ? "false" : "true");
	const enum turn_state lock = strstr(situation, "locked") ? TURN_REBOOTS
				     : strstr(situation, "kept") ? TURN_KEPT
								 : TURN_NONE;
	struct upgrade_records records = {.slot = SLOT_A,
		.upgrade = {.state = strstr(situation, "proven")     ? UPGRADE_PROVEN
				     : strstr(situation, "reverted") ? UPGRADE_FAILED
								     : UPGRADE_NONE},
		.lock = {lock, "role", "role", .boot = "1"},
		.slots = {.format = 1,
			.slot = SLOT_A,
			.phase = phase,
			.guid = "0a0a0a0a-0001-8003-b007-0a0a0a0a0a0a",
			.image = "1111111111111111",
			.next_image = "1111111111111111",
			.role = "role"}};
	const struct upgrade_facts facts = {moment,
		{.joined = true,
			.kubernetes = "1.34.1",
			.role_name = "w1",
			.role_version = "1.34.1"},
		.role = "role", .boot = "2", .has_other_parameters = true,
		.has_same_cmdline = strstr(situation, "as before"),
		.is_guarded = strstr(situation, "guarded"),
		.repeats_trial = strstr(situation, "repeat"),
		.has_answer = strstr(situation, "works")};
	struct role role CLEANUP(role_done) = {.name = NULL};
	struct err err = ERR_INIT;

	assert_int_equal(role_parse(text, strlen(text), &role,
				 &(struct role_mistakes){.count = 0}, &err),
		0);
	return upgrade_next(&records, &facts, &role);
}

static void parameters_are_tried_once(void **state UNUSED)
{
	assert_int_equal(
		decide(UPGRADE_AT_OFFER, SLOT_UNUSED, "").action, NEXT_TAKE_LOCK);
	assert_int_equal(decide(UPGRADE_AT_BOOT, SLOT_UNUSED, "").os, OS_TRY_PARAMETERS);
	assert_int_equal(decide(UPGRADE_AT_BOOT, SLOT_UNUSED, "switch-root").os,
		OS_SET_PARAMETERS);
	assert_int_equal(decide(UPGRADE_AT_STALE_BOOT, SLOT_UNUSED, "").os, OS_POSTPONE);
	assert_int_equal(decide(UPGRADE_AT_SETTLE, SLOT_TRIAL, "guarded").os, OS_TEST);
	assert_int_equal(
		decide(UPGRADE_AT_SETTLE, SLOT_TRIAL, "guarded works").os, OS_COMMIT);
	assert_int_equal(decide(UPGRADE_AT_SETTLE, SLOT_FAILED, "guarded").os, OS_REBOOT);
	/* The machine has restarted, by netboot or from its disk. */
	assert_int_equal(decide(UPGRADE_AT_BOOT, SLOT_TRIAL, "").os, OS_FAIL);
	assert_int_equal(decide(UPGRADE_AT_SETTLE, SLOT_TRIAL, "").os, OS_FAIL);
	assert_int_equal(decide(UPGRADE_AT_BOOT, SLOT_FAILED, "").os, OS_POSTPONE);
	assert_true(decide(UPGRADE_AT_BOOT, SLOT_FAILED, "").withholds_cmdline);
	assert_true(decide(UPGRADE_AT_STALE_BOOT, SLOT_UNUSED, "").withholds_cmdline);
	assert_false(decide(UPGRADE_AT_STALE_BOOT, SLOT_UNUSED, "as before")
			     .withholds_cmdline);
	assert_int_equal(decide(UPGRADE_AT_SETTLE, SLOT_FAILED, "").os, OS_NOTHING);
}

static void failed_parameters_stop_the_rollout(void **state UNUSED)
{
	assert_int_equal(
		decide(UPGRADE_AT_SETTLE, SLOT_FAILED, "locked").lock, TURN_KEPT);
	assert_int_equal(
		decide(UPGRADE_AT_OFFER, SLOT_FAILED, "kept").action, NEXT_REFUSE);
	assert_int_equal(decide(UPGRADE_AT_OFFER, SLOT_FAILED, "").action, NEXT_END_LOCK);
	/* A boot that has not tried them is not repeated. */
	assert_int_equal(
		decide(UPGRADE_AT_SETTLE, SLOT_UNUSED, "locked").lock, TURN_MISSED);
}

static void a_trial_shares_its_boot_with_an_upgrade(void **state UNUSED)
{
	assert_true(decide(UPGRADE_AT_BOOT, SLOT_UNUSED, "new version").upgrades);
	assert_int_equal(decide(UPGRADE_AT_BOOT, SLOT_UNUSED, "new version").os,
		OS_TRY_PARAMETERS);
	assert_int_equal(decide(UPGRADE_AT_BOOT, SLOT_UNUSED, "new version, polls").os,
		OS_POSTPONE);
	assert_int_equal(
		decide(UPGRADE_AT_BOOT, SLOT_UNUSED, "reverted").os, OS_TRY_PARAMETERS);
	/* The upgrade has passed in the proven slot, but the other machines must not follow. */
	assert_int_equal(
		decide(UPGRADE_AT_SETTLE, SLOT_FAILED, "locked, proven").lock, TURN_KEPT);
}

static void a_trial_without_a_network_after_kexec_does_not_count(void **state UNUSED)
{
	assert_int_equal(
		decide(UPGRADE_AT_BOOT, SLOT_TRIAL, "repeat").os, OS_TRY_PARAMETERS);
	assert_int_equal(decide(UPGRADE_AT_SETTLE, SLOT_TRIAL, "repeat").os, OS_FAIL);
}

/* Every installed package is found, whatever surrounds it, and a text that is cut anywhere still ends. */
static void random_status_files(void **state UNUSED)
{
	static const char *const noise[] = {"", " Package: continued\n",
		"Description: Package: no\n .\n", "Config-Version: 9\n"};
	unsigned int seed = 64;

	for (int round = 0; round < 300; round++) {
		struct buf text CLEANUP(buf_done) = BUF_INIT,
				wanted CLEANUP(buf_done) = BUF_INIT,
				found CLEANUP(buf_done) = BUF_INIT;
		struct package package;

		for (size_t i = 0, count = 1 + draw(&seed, 6); i < count; i++) {
			const bool is_installed = draw(&seed, 3);

			buf_printf(&text,
				"Package: p%zu\n%sStatus: hold ok %s\nVersion: %zu\nX: %0*d\n%s\n%s",
				i, noise[draw(&seed, 4)],
				is_installed ? "installed" : "half-installed", i,
				(int)draw(&seed, 400), 0, noise[draw(&seed, 4)],
				draw(&seed, 2) ? "\n" : "");
			if (is_installed)
				buf_printf(&wanted, "p%zu=%zu ", i, i);
		}
		for (const char *rest = text.bytes; packages_next(&rest, &package);)
			buf_printf(&found, "%s=%s ", package.name, package.version);
		assert_string_equal(buf_text(&found), buf_text(&wanted));
		if (text.len)
			text.bytes[draw(&seed, text.len)] = '\0';
		for (const char *rest = text.bytes; packages_next(&rest, &package);)
			assert_int_equal(package.name[0], 'p');
	}
}

static bool is_newer(const char *package, const char *version)
{
	struct facts facts CLEANUP(facts_done) = {.kernel = "6.12.9+deb13-amd64"};
	struct err err = ERR_INIT;
	struct temp_root root;

	temp_root_open(&root);
	root.env.initramfs = true;
	assert_int_equal(env_set_target(&root.env, root.path, &err), 0);
	temp_root_text(&root, "etc/os-release", "ID=debian\n");
	temp_root_text(&root, "lib/modules/6.12.9+deb13-amd64/modules.dep", "");
	temp_root_text(&root, "boot/vmlinuz-6.12.9+deb13-amd64", "");
	temp_root_text(&root, "proc/sys/kernel/version",
		"#1 SMP PREEMPT_DYNAMIC Debian 6.12.9-9 (2026-01-02)\n");
	temp_root_text(&root, "etc/microcode-packages",
		"amd64-microcode 3.1\nintel-microcode 3.20260925.1~deb13u1\n");
	temp_root_text(&root, "var/lib/dpkg/status",
		PATH("Package: %s\nStatus: install ok installed\nVersion: %s\n", package,
			version));
	assert_int_equal(probe_target(&root.env, &facts, &err), 0);
	temp_root_close(&root);
	return facts.target.has_newer_build;
}

static void a_newer_build_is_noticed(void **state UNUSED)
{
	assert_true(is_newer("linux-image-6.12.9+deb13-amd64", "6.12.9-10"));
	assert_false(is_newer("linux-image-6.12.9+deb13-amd64", "6.12.9-9"));
	assert_false(is_newer("linux-image-6.12.9+deb13-amd64", "6.12.9-8"));
	assert_true(is_newer("intel-microcode", "3.20261110.1~deb13u1"));
	assert_false(is_newer("intel-microcode", "3.20260925.1~deb13u1"));
	assert_true(is_newer("intel-microcode", "3.20260925.1"));
}

static void random_versions_are_ordered_as_by_dpkg(void **state UNUSED)
{
	static const char *const pieces[] = {
		"0", "1", "02", "10", "~", "+", ".", "a", "Z", "-1"};
	struct buf script CLEANUP(buf_done) = BUF_INIT;
	struct temp_root root;
	unsigned int seed = 64;

	for (int i = 0; i < 300; i++) {
		struct package pair[2] = {{"p", ""}, {"p", ""}};

		for (size_t k = 0; k < ARRAY_LEN(pair); k++) {
			struct buf version CLEANUP(buf_done) = BUF_INIT;

			buf_add_str(&version, draw(&seed, 8) ? "1" : "1:1");
			for (size_t left = draw(&seed, 5); left; left--)
				buf_add_str(
					&version, pieces[draw(&seed, ARRAY_LEN(pieces))]);
			assert_true(str_copy(pair[k].version, sizeof(pair[k].version),
				buf_text(&version)));
		}
		buf_printf(&script, "dpkg --compare-versions %s %s %s && ",
			pair[0].version,
			packages_have_newer(
				PATH("Package: p\nStatus: install ok installed\nVersion: %s\n",
					pair[0].version),
				&pair[1])
				? "gt"
				: "le",
			pair[1].version);
	}
	temp_root_open(&root);
	temp_root_text(&root, "compare",
		buf_add_str(&script, "true") == 0 ? script.bytes : "false");
	temp_root_shell(&root, "sh compare");
	temp_root_close(&root);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(any_value_survives_the_boot_entry),
		cmocka_unit_test(parameters_are_tried_once),
		cmocka_unit_test(failed_parameters_stop_the_rollout),
		cmocka_unit_test(a_trial_shares_its_boot_with_an_upgrade),
		cmocka_unit_test(a_trial_without_a_network_after_kexec_does_not_count),
		cmocka_unit_test(random_status_files),
		cmocka_unit_test(random_versions_are_ordered_as_by_dpkg),
		cmocka_unit_test(a_newer_build_is_noticed)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
