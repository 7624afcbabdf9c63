/* SPDX-License-Identifier: MIT */
/* steps/checks: what the checks find becomes a verdict by the role's
 * policy, and a message names evidence and remedy. The checks themselves are tested by
 * the folders of tests/golden/check. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <jansson.h>

#include <stdlib.h>
#include <string.h>

#include "member/steps/steps.h"
#include "steps/checks.h"
#include "steps/ops.h"

#define PORT "sys/devices/pci0000:00/0000:00:1c.0"
#define CARD PORT "/0000:01:00.0"
#define NET CARD "/net/eno1"

struct pair {
	const char *key;
	const char *value; /* NULL: not there */
};

/* A machine with one healthy BCM5720. */
static const struct pair healthy[] = {
	{"proc/sys/kernel/osrelease", "6.12.57+deb13-amd64"},
	{"proc/filesystems", ""},
	{"dev/kmsg", ""},
	{"sys/class/net/eno1@link", "../../devices/pci0000:00/0000:00:1c.0/0000:01:00.0/"
				    "net/eno1"},
	{"sys/bus/pci/devices/0000:01:00.0@link",
		"../../../devices/pci0000:00/0000:00:1c.0/0000:01:00.0"},
	{CARD "/class", "0x020000"},
	{CARD "/vendor", "0x14e4"},
	{CARD "/device", "0x165f"},
	{CARD "/driver@link", "../../../../bus/pci/drivers/tg3"},
	{CARD "/config", "e4145f16"},
	{CARD "/enable", "1"},
	{CARD "/power/runtime_status", "active"},
	{CARD "/msi_irqs/30", "msix"},
	{NET "/flags", "0x1003"},
	{NET "/carrier", "1"},
	{NET "/operstate", "up"},
	{NET "/carrier_down_count", "0"},
	{NET "/speed", "1000"},
	{NET "/duplex", "full"},
	{NET "/address", "90:b1:1c:00:00:01"},
	{NET "/addr_assign_type", "0"},
	{NET "/queues/tx-0/tx_timeout", "0"},
	{NET "/statistics/rx_packets", "10"},
	{NET "/statistics/tx_packets", "10"},
	{NET "/statistics/rx_crc_errors", "0"},
	{"ethtool/eno1/stats", "rx_octets: 5"},
	{"sys/devices/system/clocksource/clocksource0/current_clocksource", "tsc"},
};

struct world {
	struct env env;
	struct facts facts;
	struct role role;
	struct fact_disk disk;
	struct fact_nic nic;
	struct pair pairs[ARRAY_LEN(healthy) + 8];
	size_t count;
	struct checks checks;
	struct step step;
	struct step_context context;
	struct step_report report;
};

static int set_up(void **state)
{
	struct world *w = calloc(1, sizeof(*w));

	if (!w)
		return -1;
	memcpy(w->pairs, healthy, sizeof(healthy));
	w->count = ARRAY_LEN(healthy);
	w->env.initramfs = true;
	(void)str_copy(w->facts.kernel, sizeof(w->facts.kernel), "6.12.57+deb13-amd64");
	w->facts.disks = &w->disk;
	w->facts.disk_count = 1;
	w->facts.nics = &w->nic;
	w->facts.nic_count = 1;
	(void)str_copy(w->nic.name, sizeof(w->nic.name), "eno1");
	w->facts.memory_kib = 2048 * 1024;
	w->facts.cpus = 2;
	w->facts.cgroup2 = true;
	w->facts.overlay = 1;
	w->facts.clock_synced = true;
	w->facts.clock_unix = 1800000000;
	w->role.node.engine = ROLE_ENGINE_CONTAINERD;
	w->role.checks.boot = ROLE_NIC_BY_MAKE;
	w->context = (struct step_context){.steps = &all_steps,
		.env = &w->env,
		.checks = &w->checks,
		.facts = &w->facts,
		.role = &w->role};
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	struct world *w = *state;

	checks_done(&w->checks);
	free(w);
	return 0;
}

static void set(struct world *w, const char *key, const char *value)
{
	for (size_t i = 0; i < w->count; i++)
		if (strcmp(w->pairs[i].key, key) == 0) {
			w->pairs[i].value = value;
			return;
		}
	assert_true(w->count < ARRAY_LEN(w->pairs));
	w->pairs[w->count++] = (struct pair){key, value};
}

/* A pair whose key begins with "later/" is the answer to a second look. */
static void make_source(struct world *w)
{
	static const char later[] = "later/";
	json_t *json = json_pack("{s:s, s:s, s:{}, s:{}}", "format", "promenade-facts/v1",
		"header", "", "answers", "later");
	struct err err = ERR_INIT;
	char *text;

	checks_done(&w->checks);
	for (size_t i = 0; i < w->count; i++) {
		const char *key = w->pairs[i].key;
		bool is_later = str_has_prefix(key, later);

		if (w->pairs[i].value)
			assert_int_equal(json_object_set_new(
						 json_object_get(json,
							 is_later ? "later" : "answers"),
						 key + (is_later ? strlen(later) : 0),
						 json_string(w->pairs[i].value)),
				0);
	}
	text = json_dumps(json, 0);
	json_decref(json);
	assert_non_null(text);
	if (source_replay(text, strlen(text), &w->checks.source, &err) < 0)
		fail_msg("%s", err.text);
	free(text);
}

static void expect(struct world *w, const struct step_ops *ops, enum step_state want,
	const char *part)
{
	struct err err = ERR_INIT;

	make_source(w);
	w->report = (struct step_report){.state = STEP_DONE};
	if (ops->check(&w->context, &w->step, &w->report, &err) < 0)
		fail_msg("%s", err.text);
	if (w->report.state != want || !strstr(w->report.reason, part))
		fail_msg("want %d '%s', got %d '%s'", (int)want, part,
			(int)w->report.state, w->report.reason);
	assert_null(ops->apply);
	assert_null(ops->compute);
}

static void kernel_is(struct world *w, const char *release, const char *rule,
	enum step_state want, const char *part)
{
	static char text[32];

	(void)str_copy(text, sizeof(text), rule ? rule : "");
	w->role.checks.kernel_newer_than = rule ? text : NULL;
	set(w, "proc/sys/kernel/osrelease", release);
	expect(w, &step_kernel_ops, want, part);
	assert_int_equal(w->report.code, want == STEP_REFUSED ? E_KERNEL : 0);
}

static void test_kernel(void **state)
{
	struct world *w = *state;

	kernel_is(w, "6.12.57+deb13-amd64", NULL, STEP_DONE, "newer than 4.8");
	kernel_is(w, "4.10.0-19-generic", NULL, STEP_DONE, "newer than 4.8");
	kernel_is(w, "4.8.0-58-generic", NULL, STEP_REFUSED,
		"kernel 4.8.0-58-generic runs");
	kernel_is(w, "4.4.0-210-generic", NULL, STEP_REFUSED,
		"eno1 0000:01:00.0 14e4:165f");
	kernel_is(w, "3.10.0-514.el7", NULL, STEP_DONE, "back-ported");
	kernel_is(w, "4.4.0-210-generic", "4.3", STEP_DONE, "(the role's");
	kernel_is(w, "6.1.0-56-amd64", "6.1", STEP_REFUSED, "boot server");
	kernel_is(w, "6.12.57", "6.12.56", STEP_DONE, "6.12.56");
	kernel_is(w, "6.12.57", "6.12.57", STEP_REFUSED, "newer than 6.12.57");
	kernel_is(w, "garbage", NULL, STEP_REFUSED, "is no version");
	set(w, CARD "/vendor", "0x8086");
	kernel_is(w, "4.4.0-210-generic", NULL, STEP_DONE, "no rule applies");
	kernel_is(w, "4.4.0-210-generic", "4.8", STEP_REFUSED, "newerThan");
	set(w, "proc/sys/kernel/osrelease", NULL);
	expect(w, &step_kernel_ops, STEP_WARN, "could not be read");
}

/* With a command line for the installed kernel the gate waits for what that one is. */
static void test_kernel_that_may_be_left(void **state)
{
	struct world *w = *state;

	w->role.os.cmdline = (char[]){"ro"};
	set(w, "proc/sys/kernel/osrelease", "4.4.0-210-generic");
	expect(w, &step_kernel_ops, STEP_WARN, "KERNEL-TOO-OLD");
	w->facts.target.known = true;
	(void)str_copy(w->facts.target.newest_kernel,
		sizeof(w->facts.target.newest_kernel), "4.4.0-21-generic");
	expect(w, &step_kernel_ops, STEP_REFUSED, "KERNEL-NEXT-TOO-OLD");
}

/* What the kernel that is left anyway does to its cards is no reason to stay in it; what
 * the cards have is. */
static void test_drivers_of_a_kernel_that_is_left(void **state)
{
	struct world *w = *state;

	set(w, "proc/sys/kernel/osrelease", "4.4.0-210-generic");
	set(w, CARD "/driver@link", NULL);
	expect(w, &step_nic_ops, STEP_REFUSED, "NIC-NO-DRIVER");
	w->role.os.cmdline = (char[]){"ro"};
	expect(w, &step_nic_ops, STEP_WARN, "NIC-NO-DRIVER");
	set(w, CARD "/aer_dev_correctable", "TOTAL_ERR_COR 0");
	set(w, CARD "/aer_dev_nonfatal", "TOTAL_ERR_NONFATAL 0");
	set(w, CARD "/aer_dev_fatal", "TOTAL_ERR_FATAL 1");
	expect(w, &step_nic_ops, STEP_REFUSED, "NIC-AER-FATAL");
}

/* The gates pass without the installed OS; then it is there, with that newest kernel. */
static void target_is(struct world *w, const char *kernel, int code, const char *part)
{
	struct fact_target *target = &w->facts.target;
	struct err err = ERR_INIT;

	target->known = false;
	make_source(w);
	w->report = (struct step_report){.state = STEP_DONE};
	assert_int_equal(
		step_kernel_ops.check(&w->context, &w->step, &w->report, &err), 0);
	assert_int_not_equal(w->report.state, STEP_REFUSED);
	target->known = true;
	(void)str_copy(target->newest_kernel, sizeof(target->newest_kernel), kernel);
	assert_int_equal(checks_judge_target(&w->context, &err), -code);
	if (!strstr(err.text, part))
		fail_msg("want '%s', got '%s'", part, err.text);
}

static void test_installed_os(void **state)
{
	struct world *w = *state;

	w->facts.target.overlay = 1;
	target_is(w, "4.4.0-21-generic", 0, ""); /* the netboot kernel stays */
	assert_int_equal(w->checks.told.count, 1);
	assert_non_null(strstr(w->checks.told.items[0], "KERNEL-NEXT-TOO-OLD warn"));
	w->role.os.pivot = ROLE_PIVOT_KEXEC;
	w->role.os.cmdline = (char[]){"ro"};
	target_is(w, "4.4.0-21-generic", E_KERNEL, "KERNEL-NEXT-TOO-OLD");
	target_is(w, "6.12.57+deb13-amd64", 0, "");
	assert_int_equal(w->checks.told.count, 0);
	assert_false(checks_leave_kernel(&w->context));
	w->facts.target.overlay = 0;
	target_is(w, "6.12.57+deb13-amd64", E_CHECK, "has no overlay");
}

static void test_kernel_is_left_for_a_newer_one(void **state)
{
	struct world *w = *state;

	w->facts.target.overlay = 1;
	w->role.os.cmdline = (char[]){"ro"};
	set(w, "proc/sys/kernel/osrelease", "4.4.0-210-generic");
	target_is(w, "6.12.57+deb13-amd64", 0, "");
	assert_true(checks_leave_kernel(&w->context));
	target_is(w, "4.4.0-21-generic", E_KERNEL, "KERNEL-TOO-OLD");
	assert_false(checks_leave_kernel(&w->context));
	target_is(w, "", E_KERNEL, "KERNEL-TOO-OLD");
}

static void nic_is(struct world *w, enum step_state want, const char *part)
{
	expect(w, &step_nic_ops, want, part);
	assert_int_equal(w->report.code, want == STEP_REFUSED ? E_NIC : 0);
}

static void test_nic(void **state)
{
	struct world *w = *state;

	nic_is(w, STEP_DONE, "1 NIC(s), 1 Broadcom, healthy");
	set(w, NET "/queues/tx-0/tx_timeout", "1");
	nic_is(w, STEP_REFUSED, "eno1 14e4:165f: NIC-TX-HANG: 1 transmit timeout");
	set(w, NET "/queues/tx-0/tx_timeout", "0");
	set(w, NET "/carrier", "0");
	nic_is(w, STEP_DONE, "healthy"); /* a spare port may be unplugged */
	w->nic.boot = true;
	nic_is(w, STEP_REFUSED, "NIC-NO-CARRIER");
	set(w, NET "/carrier", NULL);
	nic_is(w, STEP_WARN, "carrier could not be read");
	set(w, "sys/class/net/eno1@link", NULL);
	nic_is(w, STEP_REFUSED, "0000:01:00.0 14e4:165f: NIC-NO-NETDEV");
	set(w, CARD "/driver@link", NULL);
	nic_is(w, STEP_REFUSED, "NIC-NO-DRIVER: no driver claims 14e4:165f");
	set(w, CARD "/config", "ffffffff");
	nic_is(w, STEP_REFUSED, "NIC-GONE"); /* all findings, not the first alone */
	nic_is(w, STEP_REFUSED, "NIC-NO-DRIVER");
}

static void test_nic_policy(void **state)
{
	struct world *w = *state;

	set(w, NET "/queues/tx-0/tx_timeout", "4");
	w->role.checks.broadcom = ROLE_NIC_WARN;
	nic_is(w, STEP_WARN, "NIC-TX-HANG");
	w->role.checks.broadcom = ROLE_NIC_IGNORE;
	nic_is(w, STEP_DONE, "");
	w->role.checks.boot = ROLE_NIC_REQUIRE_HEALTHY;
	nic_is(w, STEP_DONE, ""); /* it is not the boot link */
	w->nic.boot = true;
	nic_is(w, STEP_REFUSED, "NIC-TX-HANG");
	w->role.checks.boot = ROLE_NIC_BY_MAKE;
	set(w, CARD "/vendor", "0x8086");
	nic_is(w, STEP_WARN, "NIC-TX-HANG"); /* of other makes only a warning */
}

/* It ran yesterday: only a rule that the role names may hold it today. */
static void test_prepared_before(void **state)
{
	struct world *w = *state;

	set(w, NET "/queues/tx-0/tx_timeout", "4");
	w->role.checks.broadcom = ROLE_NIC_BY_MAKE;
	w->role.checks.boot = ROLE_NIC_BY_MAKE;
	nic_is(w, STEP_REFUSED, "NIC-TX-HANG");
	w->context.ran_before = true;
	nic_is(w, STEP_WARN, "NIC-TX-HANG");
	w->role.checks.broadcom = ROLE_NIC_REQUIRE_HEALTHY;
	nic_is(w, STEP_REFUSED, "NIC-TX-HANG");
	w->role.checks.broadcom = ROLE_NIC_BY_MAKE;
	w->role.checks.boot = ROLE_NIC_REQUIRE_HEALTHY; /* another link's rule */
	nic_is(w, STEP_WARN, "NIC-TX-HANG");
	w->role.checks.memory_min_mib = 1024; /* a rule that is kept holds nothing else */
	w->facts.disk_count = 0;
	expect(w, &step_machine_ops, STEP_WARN, "no disk is present");
	w->role.checks.memory_min_mib = 4096;
	expect(w, &step_machine_ops, STEP_REFUSED, "the role requires 4096");
}

static void test_machine(void **state)
{
	struct world *w = *state;
	const struct step_ops *ops = &step_machine_ops;

	expect(w, ops, STEP_DONE, "");
	w->role.checks.memory_min_mib = 4096;
	w->role.checks.cpu_min = 4;
	expect(w, ops, STEP_REFUSED,
		"2048 MiB memory (MemTotal), the role requires 4096");
	expect(w, ops, STEP_REFUSED, "2 CPU(s) online, the role requires 4");
	assert_int_equal(w->report.code, E_CHECK);
	w->facts.clock_synced = false;
	expect(w, ops, STEP_REFUSED,
		"; also: MACHINE-CLOCK: the clock (2027-01-15T08:00:00Z)");
	w->role.checks.memory_min_mib = w->role.checks.cpu_min = 0;
	expect(w, ops, STEP_WARN, "was not set by NTP, and there is no RTC");
	w->env.initramfs = false;
	expect(w, ops, STEP_DONE, "");
	w->facts.disk_count = 0;
	expect(w, ops, STEP_DONE, ""); /* on "/" the root is there */
	w->env.initramfs = w->facts.clock_synced = true;
	expect(w, ops, STEP_REFUSED, "no disk is present");
}

/* What hangs under the downloads is told, once, and stops nothing any more. */
static void test_second_look(void **state)
{
	struct world *w = *state;
	struct err err = ERR_INIT;

	set(w, NET "/operstate", "dormant");
	set(w, "later/" NET "/queues/tx-0/tx_timeout", "3");
	nic_is(w, STEP_WARN, "NIC-STATE");
	assert_int_equal(w->checks.told.count, 1);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(checks_look_again(&w->context, &err), 0);
		assert_int_equal(w->checks.told.count, 2);
	}
	assert_non_null(strstr(w->checks.told.items[1],
		"eno1: NIC-TX-HANG fail: 3 transmit timeout(s) under load; update"));
}

/* Two deaths in a NIC's driver are a fail, and no reason to stop: where nobody takes the
 * records they stay for ever, whatever kernel is booted. */
static void test_an_earlier_panic_stops_nothing(void **state)
{
	struct world *w = *state;

	set(w, "sys/module/pstore/parameters/backend", "erst");
	for (int i = 0; i < 2; i++)
		set(w, i ? "sys/fs/pstore/dmesg-erst-2" : "sys/fs/pstore/dmesg-erst-1",
			"Panic#1 Part1\n<0>[    9.1] Kernel panic - not syncing: x\n"
			"<4>[    9.2]  tg3_poll+0x10/0x20 [tg3]\n");
	expect(w, &step_machine_ops, STEP_WARN, "MACHINE-PANIC: an earlier kernel died");
	assert_int_equal(w->checks.report.level, CHECK_FAIL);
}

static void test_cgroup_and_overlay(void **state)
{
	struct world *w = *state;
	const struct step_ops *ops = &step_machine_ops;

	w->facts.cgroup2 = false;
	expect(w, ops, STEP_WARN, "no cgroup2");
	w->role.checks.cgroup = 2;
	expect(w, ops, STEP_REFUSED, "which the role requires");
	w->facts.cgroup2 = true;
	w->facts.overlay = 0;
	expect(w, ops, STEP_DONE, ""); /* its module may be in the installed OS */
	w->facts.target.known = true;
	expect(w, ops, STEP_REFUSED, "has no overlay");
	w->role.os.modules.url = (char[]){"http://x/"};
	expect(w, ops, STEP_DONE, "");
	w->role.os.modules.url = NULL;
	w->role.node.engine = ROLE_ENGINE_NONE;
	expect(w, ops, STEP_DONE, "");
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(test_kernel),
		TEST(test_kernel_that_may_be_left),
		TEST(test_drivers_of_a_kernel_that_is_left),
		TEST(test_installed_os),
		TEST(test_kernel_is_left_for_a_newer_one),
		TEST(test_nic),
		TEST(test_nic_policy),
		TEST(test_prepared_before),
		TEST(test_machine),
		TEST(test_second_look),
		TEST(test_an_earlier_panic_stops_nothing),
		TEST(test_cgroup_and_overlay),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
