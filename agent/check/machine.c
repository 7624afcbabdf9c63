/* SPDX-License-Identifier: MIT */
/* Control groups, overlay, memory, CPUs, disks, clock, memory errors, heat, and what an
 * earlier kernel left when it died. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "check/check.h"
#include "check/log/pstore.h"
#include "model/storage.h"

/* More corrected memory errors since the boot than this: a module begins to fail. */
#define CORRECTED_WARN 100

/* 2025-01-01, before any release of this program: an earlier clock was never set. */
#define CLOCK_SANE 1735689600

static void look_at_cgroup(
	struct source *source, const struct check_rules *rules, struct check_subject *ret)
{
	bool demanded = rules->role && rules->role->checks.cgroup == 2;

	if (rules->facts->cgroup2)
		check_say(ret, CHECK_MACHINE_CGROUP, CHECK_PASS,
			"the kernel has cgroup v2");
	else if (!source_has(source, "proc/filesystems"))
		check_say(ret, CHECK_MACHINE_CGROUP, CHECK_UNKNOWN,
			"/proc/filesystems could not be read");
	else
		check_say(ret, CHECK_MACHINE_CGROUP, demanded ? CHECK_FAIL : CHECK_WARN,
			"kernel %s has no cgroup2 (not in /proc/filesystems)%s",
			rules->facts->kernel,
			demanded ? ", which the role requires" : "");
}

/* Reports on the installed OS's kernel where that is the one that will run; false where the
 * running one stays. */
static bool look_at_next_overlay(
	const struct check_rules *rules, struct check_subject *ret)
{
	const struct fact_target *target = &rules->facts->target;
	enum role_pivot pivot = role_pivot_of(rules->role);

	if (!target->known || !target->newest_kernel[0] ||
		pivot == ROLE_PIVOT_SWITCH_ROOT ||
		(pivot == ROLE_PIVOT_REBOOT && rules->facts->overlay == 1))
		return false;
	check_say(ret, CHECK_MACHINE_OVERLAY,
		target->overlay == 1   ? CHECK_PASS
		: target->overlay == 0 ? CHECK_FAIL
				       : CHECK_UNKNOWN,
		"the installed OS's kernel %s %s overlay", target->newest_kernel,
		target->overlay == 1   ? "has"
		: target->overlay == 0 ? "has no"
				       : "may or may not have");
	return true;
}

/* In an initramfs overlay may still come as a module: from the installed OS, which is not
 * mounted yet, or from os.modules of the role. */
static void look_at_overlay(const struct check_rules *rules, struct check_subject *ret)
{
	const struct facts *facts = rules->facts;
	bool may_come =
		rules->initramfs &&
		(!facts->target.known || (rules->role && rules->role->os.modules.url));

	if ((rules->role && rules->role->node.engine == ROLE_ENGINE_NONE) ||
		look_at_next_overlay(rules, ret))
		return;
	if (facts->overlay == 1)
		check_say(
			ret, CHECK_MACHINE_OVERLAY, CHECK_PASS, "the kernel has overlay");
	else if (may_come)
		check_say(ret, CHECK_MACHINE_OVERLAY, CHECK_INFO,
			"overlay is not in kernel %s yet; its module is expected from the installed OS",
			facts->kernel);
	else if (facts->overlay < 0)
		check_say(ret, CHECK_MACHINE_OVERLAY, CHECK_UNKNOWN,
			"/proc/filesystems does not show whether the kernel has overlay, and no modules were found");
	else
		check_say(ret, CHECK_MACHINE_OVERLAY, CHECK_FAIL,
			"kernel %s has no overlay: neither built in nor a module in the initramfs or the installed OS",
			facts->kernel);
}

/* The role's minimum is compared with MemTotal, which is up to an eighth less than what is
 * installed: firmware and kernel reserve the rest. */
static void look_at_sizes(const struct check_rules *rules, struct check_subject *ret)
{
	const struct role_checks *checks = rules->role ? &rules->role->checks : NULL;
	uint64_t mib = rules->facts->memory_kib / 1024;
	unsigned int least_mib = checks ? checks->memory_min_mib : 0;
	unsigned int least_cpus = checks ? checks->cpu_min : 0;

	if (!mib)
		check_say(ret, CHECK_MACHINE_MEMORY, CHECK_UNKNOWN,
			"MemTotal of /proc/meminfo could not be read");
	else
		check_say(ret, CHECK_MACHINE_MEMORY,
			mib < least_mib ? CHECK_FAIL : CHECK_PASS,
			"%" PRIu64 " MiB memory (MemTotal), the role requires %u", mib,
			least_mib);
	if (!rules->facts->cpus)
		check_say(ret, CHECK_MACHINE_CPU, CHECK_UNKNOWN,
			"the CPUs could not be counted");
	else
		check_say(ret, CHECK_MACHINE_CPU,
			rules->facts->cpus < least_cpus ? CHECK_FAIL : CHECK_PASS,
			"%u CPU(s) online, the role requires %u", rules->facts->cpus,
			least_cpus);
}

/* For a check that found no counters: the machine has none, or sysfs could not be read. */
static enum check_level level_without_counters(struct source *source)
{
	return source_has(source, "sys/devices/system") ? CHECK_INFO : CHECK_UNKNOWN;
}

/* So many failed commands are normal: the kernel asks a sound disk for features that it does
 * not have (drivers/scsi/scsi_lib.c, scsi_complete()). */
#define IOERR_PROBING 32

/* Adds what is wrong with a disk to bad[300] and returns how many of its values could be
 * read. SCSI and SATA disks count failed commands, in hex (Documentation/ABI, ioerr_cnt);
 * these disks and NVMe controllers have a state. */
static size_t read_disk_errors(struct source *source, const char *disk, char bad[300])
{
	char line[40];
	unsigned long errors;
	size_t read = 0;

	if (source_line(source, PATH("sys/block/%s/device/ioerr_cnt", disk), line,
		    sizeof(line)) == 0) {
		read++;
		errors = strtoul(line, NULL, 16);
		if (errors > IOERR_PROBING)
			str_add_item(bad, 300, "%s: %lu failed command(s)", disk, errors);
	}
	if (source_line(source, PATH("sys/block/%s/device/state", disk), line,
		    sizeof(line)) == 0) {
		read++;
		if (strcmp(line, "live") != 0 && strcmp(line, "running") != 0)
			str_add_item(bad, 300, "%s is %s", disk, line);
	}
	return read;
}

/* Likewise for a mounted ext4, which counts the damage that it found. */
static size_t read_ext4_errors(struct source *source, const char *name, char bad[300])
{
	int64_t errors;

	if (source_number(source, PATH("sys/fs/ext4/%s/errors_count", name), &errors) < 0)
		return 0;
	if (errors > 0)
		str_add_item(
			bad, 300, "ext4 on %s: %lld error(s)", name, (long long)errors);
	return 1;
}

static void look_at_disk_errors(struct source *source, struct check_subject *ret)
{
	struct strlist disks CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist systems CLEANUP(strlist_done) = STRLIST_INIT;
	char bad[300] = "";
	size_t read = 0;

	IGNORE_RESULT(source_list(source, "sys/block", &disks));
	IGNORE_RESULT(source_list(source, "sys/fs/ext4", &systems));
	for (size_t i = 0; i < disks.count; i++)
		read += read_disk_errors(source, disks.items[i], bad);
	for (size_t i = 0; i < systems.count; i++)
		read += read_ext4_errors(source, systems.items[i], bad);
	if (!read)
		check_say(ret, CHECK_MACHINE_DISK_ERRORS, level_without_counters(source),
			"no disk here counts errors");
	else
		check_say(ret, CHECK_MACHINE_DISK_ERRORS,
			bad[0] ? CHECK_WARN : CHECK_PASS, "%s",
			bad[0] ? bad : "no errors");
}

/* An initramfs needs a disk to pivot to; a running OS has its root. */
static void look_at_disk(const struct check_rules *rules, struct check_subject *ret)
{
	size_t count = storage_count_disks(rules->facts);

	check_say(ret, CHECK_MACHINE_DISK,
		count              ? CHECK_PASS
		: rules->initramfs ? CHECK_FAIL
				   : CHECK_INFO,
		count ? "%zu disk(s)" : "no disk is present (%zu)", count);
}

/* Certificates and etcd's leases need a right clock. In a running OS that is the task of its
 * own NTP client, and only a clock that was never set is reported. */
static void look_at_clock(const struct check_rules *rules, struct check_subject *ret)
{
	const struct facts *facts = rules->facts;
	struct tm utc;
	time_t now = (time_t)facts->clock_unix;
	char text[40] = "?";
	bool good = facts->clock_synced || (!rules->initramfs && now >= CLOCK_SANE);

	if (gmtime_r(&now, &utc))
		(void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &utc);
	check_say(ret, CHECK_MACHINE_CLOCK, good ? CHECK_PASS : CHECK_WARN,
		good ? "the clock says %s%s" : "the clock (%s) was not set by NTP%s",
		text, facts->has_rtc ? "" : ", and there is no RTC");
}

/* When the TSC drifts the kernel changes to a slower clock source. */
static void look_at_time_source(struct source *source, struct check_subject *ret)
{
	static const char folder[] = "sys/devices/system/clocksource/clocksource0";
	char current[40], all[200] = "";
	int rc;
	bool slow;

	rc = source_line(
		source, PATH("%s/current_clocksource", folder), current, sizeof(current));
	if (rc < 0) {
		check_say_unread(
			ret, CHECK_MACHINE_TIME_SOURCE, "current_clocksource", rc);
		return;
	}
	IGNORE_RESULT(source_line(
		source, PATH("%s/available_clocksource", folder), all, sizeof(all)));
	slow = strcmp(current, "hpet") == 0 || strcmp(current, "acpi_pm") == 0 ||
	       strcmp(current, "jiffies") == 0 || strcmp(current, "refined-jiffies") == 0;
	check_say(ret, CHECK_MACHINE_TIME_SOURCE, slow ? CHECK_WARN : CHECK_PASS,
		"the clock source is %s, available are %s%s", current, all[0] ? all : "?",
		slow ? ": the kernel does not trust a faster one" : "");
}

static void look_at_memory_errors(struct source *source, struct check_subject *ret)
{
	static const char folder[] = "sys/devices/system/edac/mc";
	struct strlist controllers CLEANUP(strlist_done) = STRLIST_INIT;
	int64_t corrected = 0, uncorrected = 0, count;
	size_t read = 0;
	char where[100] = "";

	IGNORE_RESULT(source_list(source, folder, &controllers));
	for (size_t i = 0; i < controllers.count; i++) {
		if (!str_has_prefix(controllers.items[i], "mc"))
			continue;
		if (source_number(source,
			    PATH("%s/%.60s/ue_count", folder, controllers.items[i]),
			    &count) == 0) {
			read++;
			uncorrected += count;
			if (count)
				(void)str_copy(
					where, sizeof(where), controllers.items[i]);
		}
		if (source_number(source,
			    PATH("%s/%.60s/ce_count", folder, controllers.items[i]),
			    &count) == 0)
			corrected += count;
	}
	if (!read)
		check_say(ret, CHECK_MACHINE_EDAC, level_without_counters(source),
			"no memory controller reports errors here (EDAC)");
	else
		check_say(ret, CHECK_MACHINE_EDAC,
			uncorrected                  ? CHECK_FAIL
			: corrected > CORRECTED_WARN ? CHECK_WARN
						     : CHECK_PASS,
			"%lld uncorrected and %lld corrected memory error(s)%s%s",
			(long long)uncorrected, (long long)corrected,
			where[0] ? " on " : "", where);
}

static void look_at_heat(struct source *source, struct check_subject *ret)
{
	static const char *const names[] = {
		"package_throttle_count", "core_throttle_count"};
	struct strlist cpus CLEANUP(strlist_done) = STRLIST_INIT;
	int64_t most[ARRAY_LEN(names)] = {0}, count;
	size_t read = 0;

	IGNORE_RESULT(source_list(source, "sys/devices/system/cpu", &cpus));
	for (size_t i = 0; i < cpus.count; i++)
		for (size_t n = 0; n < ARRAY_LEN(names); n++) {
			if (!str_has_prefix(cpus.items[i], "cpu"))
				continue;
			if (source_number(source,
				    PATH("sys/devices/system/cpu/%.20s/thermal_throttle/%s",
					    cpus.items[i], names[n]),
				    &count) < 0)
				continue;
			read++;
			most[n] = count > most[n] ? count : most[n];
		}
	if (!read)
		check_say(ret, CHECK_MACHINE_THERMAL, level_without_counters(source),
			"no CPU counts throttling here");
	else
		check_say(ret, CHECK_MACHINE_THERMAL,
			most[0] || most[1] ? CHECK_WARN : CHECK_PASS,
			"throttled for heat up to %lld time(s) per package and %lld per core",
			(long long)most[0], (long long)most[1]);
}

/* A FAIL does not stop the machine (check_stops()). One death in a NIC driver may be chance,
 * two are a FAIL. */
static void look_at_panic(struct source *source, struct check_subject *ret)
{
	struct pstore_panic panic CLEANUP(pstore_panic_done) = {.found = false};
	char backend[40];
	int rc = pstore_look(source, &panic);
	bool kept = source_line(source, "sys/module/pstore/parameters/backend", backend,
			    sizeof(backend)) == 0 &&
		    strcmp(backend, "(null)") != 0;

	if (rc < 0)
		check_say_unread(ret, CHECK_MACHINE_PANIC, "/sys/fs/pstore", rc);
	else if (!panic.found && !kept)
		check_say(ret, CHECK_MACHINE_PANIC, level_without_counters(source),
			"this machine keeps no record of a kernel that dies: pstore has no backend");
	else if (!panic.found)
		check_say(ret, CHECK_MACHINE_PANIC, CHECK_PASS,
			"no record of an earlier kernel (%s)", backend);
	else
		check_say(ret, CHECK_MACHINE_PANIC,
			panic.in_driver > 1 ? CHECK_FAIL : CHECK_WARN,
			"an earlier kernel died%s%s: %s (%zu death(s), %zu of them in a NIC driver, in %zu record(s))",
			panic.module[0] ? " in " : "", panic.module, panic.line,
			panic.deaths, panic.in_driver, panic.records);
}

void check_machine(
	struct source *source, const struct check_rules *rules, struct check_subject *ret)
{
	look_at_cgroup(source, rules, ret);
	look_at_overlay(rules, ret);
	look_at_sizes(rules, ret);
	look_at_disk(rules, ret);
	look_at_disk_errors(source, ret);
	look_at_clock(rules, ret);
	look_at_time_source(source, ret);
	look_at_memory_errors(source, ret);
	look_at_heat(source, ret);
	look_at_panic(source, ret);
}
