/* SPDX-License-Identifier: MIT */
#include "check/check.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "check/nic/ethtool.h"
#include "check/log/kmsg.h"
#include "check/nic/nic.h"

static const struct role_checks no_rules = {.boot = ROLE_NIC_BY_MAKE};

/* The link that the machine boots from: by BOOTIF, else the one that has the lease. */
static bool is_boot(const struct facts *facts, const struct nic_function *function)
{
	if (!function->name[0])
		return false;
	for (size_t i = 0; i < facts->nic_count; i++)
		if (facts->nics[i].boot)
			return strcmp(facts->nics[i].name, function->name) == 0;
	return facts->lease.known && strcmp(facts->lease.link, function->name) == 0;
}

static void name_subject(struct source *source, const struct facts *facts,
	const struct nic_function *function, struct check_subject *subject)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char firmware[sizeof(subject->firmware)];

	(void)str_copy(subject->bdf, sizeof(subject->bdf), function->bdf);
	(void)str_show(subject->driver, sizeof(subject->driver), function->driver);
	if (function->bdf[0])
		(void)snprintf(subject->id, sizeof(subject->id), "%04x:%04x",
			function->vendor, function->device);
	subject->broadcom = function->wanted != NULL;
	subject->boot = is_boot(facts, function);
	if (!function->name[0])
		return;
	if (source_read(source, PATH("ethtool/%s/drvinfo", function->name), &text) == 0 &&
		ethtool_value(
			buf_text(&text), "firmware-version", firmware, sizeof(firmware)))
		(void)str_show(subject->firmware, sizeof(subject->firmware), firmware);
}

static void look_at_function(const struct nic_look *look, const struct check_rules *rules)
{
	const struct nic_function *function = look->function;

	nic_look_at_driver(look);
	if (function->bdf[0])
		nic_look_at_pci(look);
	if (function->netdir[0])
		nic_look_at_link(look);
	nic_look_at_answers(look);
	if (rules->later)
		nic_look_at_load(look);
}

/* What a driver logs without naming a device is about this one, if it is the driver's only port or if it
 * is down. A dead chip cannot be brought up. */
static bool is_alone(
	const struct inventory *inventory, const struct nic_function *function)
{
	for (size_t i = 0; i < inventory->count; i++) {
		const struct nic_function *other = &inventory->items[i];

		if (strcmp(other->bdf, function->bdf) != 0 &&
			strcmp(nic_driver_name(other), nic_driver_name(function)) == 0 &&
			function->is_up)
			return false;
	}
	return true;
}

/* A long log is gone through once, however many functions there are. */
static int read_log(struct source *source, struct buf *ret)
{
	struct buf log CLEANUP(buf_done) = BUF_INIT;

	TRY(source_read(source, "dev/kmsg", &log));
	return kmsg_digest(buf_text(&log), ret);
}

/* What came since the first look. */
static int read_later_log(struct source *source, struct buf *ret)
{
	struct buf log CLEANUP(buf_done) = BUF_INIT, later CLEANUP(buf_done) = BUF_INIT;
	int rc = source_read(source, "dev/kmsg", &log);

	source_look(source, true);
	if (rc == 0)
		rc = source_read(source, "dev/kmsg", &later);
	source_look(source, false);
	return rc < 0 ? rc
		      : kmsg_digest(kmsg_since(buf_text(&later), buf_text(&log)), ret);
}

static int look_at_functions(struct source *source, const struct check_rules *rules,
	const struct inventory *inventory, struct check_report *ret)
{
	struct buf log CLEANUP(buf_done) = BUF_INIT, later CLEANUP(buf_done) = BUF_INIT;
	struct nic_look look = {.source = source,
		.rules = rules->role ? &rules->role->checks : &no_rules,
		.target_kernel = rules->facts->target.known &&
						 rules->facts->target.newest_kernel[0]
					 ? rules->facts->target.newest_kernel
					 : NULL,
		.target_is_next = role_pivot_of(rules->role) != ROLE_PIVOT_SWITCH_ROOT};

	look.log_code = read_log(source, &log);
	if (look.log_code == -ENOMEM)
		return -ENOMEM;
	if (look.log_code == 0)
		look.log = buf_text(&log);
	if (rules->later && read_later_log(source, &later) == 0)
		look.later_log = buf_text(&later);
	for (size_t i = 0; i < inventory->count; i++) {
		look.function = &inventory->items[i];
		look.alone = is_alone(inventory, look.function);
		look.subject = check_add(ret, CHECK_NIC,
			look.function->name[0] ? look.function->name
					       : look.function->bdf);
		if (!look.subject)
			return -ENOMEM;
		name_subject(source, rules->facts, look.function, look.subject);
		look_at_function(&look, rules);
	}
	return 0;
}

int check_run(struct source *source, const struct check_rules *rules,
	struct check_report *ret, struct err *err)
{
	struct inventory inventory CLEANUP(inventory_done) = {.count = 0};
	struct check_subject *kernel, *machine;
	int rc = inventory_take(source, &inventory);

	*ret = (struct check_report){.count = 0};
	kernel = rc == 0 ? check_add(ret, CHECK_KERNEL, "kernel") : NULL;
	machine = kernel ? check_add(ret, CHECK_MACHINE, "machine") : NULL;
	if (!machine) {
		check_report_done(ret);
		return ERR_OOM(err);
	}
	check_machine(source, rules, machine);
	if (!inventory.readable)
		check_say(machine, CHECK_NIC_DRIVER, CHECK_UNKNOWN,
			"/sys/class/net could not be read: no NIC was looked at");
	rc = look_at_functions(source, rules, &inventory, ret);
	check_kernel(source, rules, &inventory, ret, kernel);
	check_conclude(ret);
	if (rc < 0 || ret->out_of_memory) {
		check_report_done(ret);
		return ERR_OOM(err);
	}
	return 0;
}

bool check_kernel_failed(const struct check_report *report, enum check_code code)
{
	for (size_t i = 0; i < report->count; i++) {
		const struct check_result *result =
			report->subjects[i]->kind == CHECK_KERNEL
				? check_find(report->subjects[i], code)
				: NULL;

		if (result)
			return result->level == CHECK_FAIL;
	}
	return false;
}

bool check_stops(const struct check_subject *subject, enum check_code code,
	const struct role_checks *checks)
{
	return code != CHECK_MACHINE_PANIC &&
	       check_policy(subject, checks) == ROLE_NIC_REQUIRE_HEALTHY;
}

enum role_nic_policy check_policy(
	const struct check_subject *subject, const struct role_checks *checks)
{
	if (subject->kind != CHECK_NIC)
		return ROLE_NIC_REQUIRE_HEALTHY;
	if (subject->boot && checks->boot != ROLE_NIC_BY_MAKE)
		return checks->boot;
	if (!subject->broadcom)
		return ROLE_NIC_WARN;
	return checks->broadcom == ROLE_NIC_BY_MAKE ? ROLE_NIC_REQUIRE_HEALTHY
						    : checks->broadcom;
}
