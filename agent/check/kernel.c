/* SPDX-License-Identifier: MIT */
/*
 * Compares the running kernel, which switch_root keeps, and the newest of the installed OS,
 * which runs after a kexec or a reboot, with the rules. The default is "newer than 4.8"
 * where a Broadcom NIC is present (node.md#kernel). A rule of two numbers compares only
 * these: 4.8.0-58 and 4.8.17 are not newer than 4.8.
 *
 * Enterprise distributions put new drivers into old kernels. These pass any rule that has
 * no build of a distributor when every Broadcom NIC has its driver; nic_driver.c reports an
 * old bnxt_en.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "check/check.h"
#include "formats/version.h"
#include "role/role.h"

struct rule {
	const char *words; /* "newer than" or "at least" */
	const char *version;
	char asker[140]; /* where the rule comes from, for the evidence */
};

struct kernel {
	char release[128]; /* as uname says it */
	char linux[64];   /* the version of Linux that it is, where another file has it */
	char package[64]; /* that of Ubuntu's package */
	bool claimed;     /* its drivers claim every Broadcom NIC */
};

/* The releases of Debian 12 and Ubuntu have 0 in place of the third number. */
static void read_linux(struct source *source, struct kernel *kernel)
{
	struct version version;
	const char *debian = NULL;
	char line[512];

	/* Ubuntu 6.8.0-45.45-generic 6.8.12 */
	if (source_line(source, "proc/version_signature", line, sizeof(line)) == 0)
		(void)sscanf(line, "Ubuntu %63s %63s", kernel->package, kernel->linux);
	/* Linux version 6.1.0-56-amd64 (...) #1 SMP PREEMPT_DYNAMIC Debian 6.1.195-1 (...) */
	if (source_line(source, "proc/version", line, sizeof(line)) == 0)
		debian = strstr(line, " Debian ");
	if (debian)
		(void)sscanf(debian, " Debian %63s", kernel->linux);
	if (version_parse(kernel->linux, &version) < 0)
		kernel->linux[0] = '\0';
}

/* RHEL and its kin (.el7, .el8_10; .elrepo builds Linux as it is), Amazon (.amzn2),
 * openEuler (.oe2203) and other kin (.ky10, .an8, .uel20), SLES (-default; all its
 * kernels since 15 SP1 by the build: 5.3.18-150300.59.93-preempt). */
static bool is_backported(const char *release)
{
	static const char *const marks[] = {
		".el", ".amzn", ".oe", ".ky", ".an", ".uel", ".tl", ".hce"};
	struct version version;

	for (size_t i = 0; i < ARRAY_LEN(marks); i++) {
		const char *mark = strstr(release, marks[i]);

		if (mark && isdigit((unsigned char)mark[strlen(marks[i])]))
			return !strstr(release, ".elrepo");
	}
	return str_has_suffix(release, "-default") ||
	       (version_parse(release, &version) == 0 && version.build[0] >= 150000);
}

enum fit { TOO_OLD, BY_DRIVERS, NEW_ENOUGH };

/* A third number of the rule counts only where the kernel's is known. */
static enum fit fit(const struct kernel *kernel, const struct rule *rule)
{
	const char *name = kernel->release;
	struct version have, than;
	int order;

	if (version_parse(rule->version, &than) < 0)
		return TOO_OLD;
	if (than.build[1] && kernel->package[0])
		name = kernel->package; /* 6.8.0-45.45 */
	else if (kernel->linux[0] && (than.sublevel || !than.build[0]))
		name = kernel->linux;
	if (version_parse(name, &have) < 0)
		return TOO_OLD;
	if (!strchr(strchr(rule->version, '.') + 1, '.') && have.sublevel)
		have = (struct version){have.major, have.minor, 0, VERSION_RC_NONE, {0}};
	if (!have.sublevel && have.build[0] && than.sublevel)
		have.sublevel = than.sublevel + 1;
	if (!than.build[0])
		memset(have.build, 0, sizeof(have.build));
	order = version_compare(&have, &than);
	if (order > 0 || (order == 0 && strcmp(rule->words, "at least") == 0))
		return NEW_ENOUGH;
	return kernel->claimed && !than.build[0] && is_backported(kernel->release)
		       ? BY_DRIVERS
		       : TOO_OLD;
}

static const struct nic_function *of_driver(
	const struct inventory *inventory, const char *driver)
{
	for (size_t i = 0; i < inventory->count; i++) {
		const struct nic_function *function = &inventory->items[i];

		if (function->wanted &&
			(!driver || strcmp(function->wanted, driver) == 0))
			return function;
	}
	return NULL;
}

/* A function whose probe failed has a driver, and that says why (nic_driver.c). */
static bool all_claimed(const struct check_report *nics)
{
	for (size_t i = 0; i < nics->count; i++) {
		const struct check_result *result =
			check_find(nics->subjects[i], CHECK_NIC_DRIVER);

		if (result && result->level == CHECK_FAIL)
			return false;
	}
	return true;
}

static void name_nic(const struct nic_function *function, char *text, size_t size)
{
	(void)snprintf(text, size, "NIC %s%s%s %04x:%04x", function->name,
		function->name[0] ? " " : "", function->bdf, function->vendor,
		function->device);
}

/* Of the rules that apply (the role's own, those of drivers whose NIC is there, else the
 * default) one that the kernel does not fit, if there is one. False: none applies. */
static bool find_rule(const struct check_rules *rules, const struct inventory *inventory,
	const struct kernel *kernel, struct rule *ret)
{
	const struct role_checks *checks = rules->role ? &rules->role->checks : NULL;
	const struct nic_function *nic = of_driver(inventory, NULL);
	char name[100];

	*ret = (struct rule){.version = NULL};
	if (checks && checks->kernel_newer_than) {
		ret->version = version_rule(checks->kernel_newer_than, &ret->words);
		(void)snprintf(ret->asker, sizeof(ret->asker),
			"the role's checks.kernel.newerThan");
	}
	for (size_t i = 0; checks && i < checks->kernel_drivers.count; i++) {
		const struct role_pair *pair = &checks->kernel_drivers.items[i];
		const struct nic_function *of = of_driver(inventory, pair->key);

		if (!of || (ret->version && fit(kernel, ret) == TOO_OLD))
			continue;
		ret->version = version_rule(pair->value, &ret->words);
		name_nic(of, name, sizeof(name));
		(void)snprintf(ret->asker, sizeof(ret->asker),
			"the role's rule for %s, %s", pair->key, name);
	}
	if (!ret->version && nic) {
		ret->version = version_rule(ROLE_KERNEL_NEWER_THAN, &ret->words);
		name_nic(nic, name, sizeof(name));
		(void)snprintf(ret->asker, sizeof(ret->asker), "Broadcom %s", name);
	}
	return ret->version != NULL;
}

static void say_running(
	const struct kernel *kernel, const struct rule *rule, struct check_subject *ret)
{
	const struct rule at_least = {.words = "at least", .version = rule->version};
	struct version have;
	char hint[100] = "";
	enum fit found = fit(kernel, rule);

	if (found == NEW_ENOUGH) {
		check_say(ret, CHECK_KERNEL_TOO_OLD, CHECK_PASS, "%s is %s %s (%s)",
			kernel->release, rule->words, rule->version, rule->asker);
	} else if (found == BY_DRIVERS) {
		check_say(ret, CHECK_KERNEL_TOO_OLD, CHECK_PASS,
			"%s has back-ported drivers, which claim every Broadcom NIC (%s)",
			kernel->release, rule->asker);
	} else {
		if (version_parse(kernel->release, &have) < 0)
			(void)str_copy(hint, sizeof(hint), ": its release is no version");
		else if (strcmp(rule->version, ROLE_KERNEL_NEWER_THAN) == 0)
			(void)str_copy(hint, sizeof(hint),
				": its drivers lack PCI ids and hang or panic");
		else if (fit(kernel, &at_least) == NEW_ENOUGH)
			(void)snprintf(hint, sizeof(hint),
				": the rule \">= %s\" would take it", rule->version);
		check_say(ret, CHECK_KERNEL_TOO_OLD, CHECK_FAIL,
			"kernel %s%s%s runs, %s %s is required (%s)%s", kernel->release,
			kernel->linux[0] ? ", Linux " : "", kernel->linux, rule->words,
			rule->version, rule->asker, hint);
	}
}

/* The installed OS's kernel runs at once after a kexec or reboot, else only when the machine
 * is booted from its disk: then it is a warning. */
static void say_next(const struct check_rules *rules, const struct inventory *inventory,
	const struct kernel *running, struct check_subject *ret)
{
	const struct fact_target *target = &rules->facts->target;
	const struct check_result *result = check_find(ret, CHECK_KERNEL_TOO_OLD);
	/* True when the role says so, or when the running kernel is too old to stay. */
	bool runs_next =
		rules->role && (role_pivot_of(rules->role) != ROLE_PIVOT_SWITCH_ROOT ||
				       (result && result->level == CHECK_FAIL));
	struct kernel next = {.claimed = true}; /* as far as is known */
	struct rule rule;

	if (!target->known || !target->newest_kernel[0])
		return;
	if (strcmp(target->newest_kernel, running->release) == 0)
		next = *running;
	(void)str_copy(next.release, sizeof(next.release), target->newest_kernel);
	(void)find_rule(rules, inventory, &next, &rule);
	if (fit(&next, &rule) != TOO_OLD)
		check_say(ret, CHECK_KERNEL_NEXT, CHECK_PASS,
			"the installed OS has kernel %s", next.release);
	else
		check_say(ret, CHECK_KERNEL_NEXT, runs_next ? CHECK_FAIL : CHECK_WARN,
			"the newest kernel of the installed OS is %s, %s %s is required (%s)",
			next.release, rule.words, rule.version, rule.asker);
}

void check_kernel(struct source *source, const struct check_rules *rules,
	const struct inventory *inventory, const struct check_report *nics,
	struct check_subject *ret)
{
	struct kernel kernel = {.claimed = all_claimed(nics)};
	struct rule rule;
	int rc = source_line(source, "proc/sys/kernel/osrelease", kernel.release,
		sizeof(kernel.release));

	if (rc < 0) {
		check_say_unread(
			ret, CHECK_KERNEL_TOO_OLD, "/proc/sys/kernel/osrelease", rc);
		return;
	}
	read_linux(source, &kernel);
	if (!find_rule(rules, inventory, &kernel, &rule)) {
		if (!inventory->readable)
			check_say(ret, CHECK_KERNEL_TOO_OLD, CHECK_UNKNOWN,
				"kernel %s runs; which rule applies depends on the NICs, which could not be read",
				kernel.release);
		else
			check_say(ret, CHECK_KERNEL_TOO_OLD, CHECK_PASS,
				"%s, no rule applies: no Broadcom NIC", kernel.release);
		return;
	}
	say_running(&kernel, &rule, ret);
	say_next(rules, inventory, &kernel, ret);
}
