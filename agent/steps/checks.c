/* SPDX-License-Identifier: MIT */
#include "steps/checks.h"

#include "base/log.h"
#include "check/check.h"
#include "report/events.h"
#include "steps/ops.h"

void checks_done(struct checks *checks)
{
	check_report_done(&checks->report);
	source_free(&checks->source);
	strlist_done(&checks->told);
	checks->taken = false;
	checks->looked_again = false;
}

static int run_checks(struct step_context *context, bool later, struct err *err)
{
	struct checks *checks = context->checks;
	struct check_rules rules = {.facts = context->facts,
		.role = context->role,
		.initramfs = context->env->initramfs,
		.later = later};

	check_report_done(&checks->report);
	TRY(check_run(checks->source, &rules, &checks->report, err));
	if (!checks->taken || later)
		report_add(context->report, REPORT_KIND_PROGRESS, "nics",
			"the network cards were checked",
			check_nics_json(&checks->report));
	return 0;
}

/* Runs the checks for the first gate; the other gates use the same report. */
static int run_checks_once(struct step_context *context, struct err *err)
{
	struct checks *checks = context->checks;

	if (!checks)
		return err_set(err, E_BUG, "a gate without checks");
	if (checks->taken)
		return 0;
	if (!checks->source)
		TRY(source_live(context->env, &checks->source, err));
	TRY(run_checks(context, false, err));
	TRY(OOM_IF(check_list(&checks->report, CHECK_WARN, &checks->told) < 0, err));
	checks->taken = true;
	return 0;
}

bool checks_leave_kernel(const struct step_context *context)
{
	const struct check_report *report = &context->checks->report;
	const struct fact_target *target = &context->facts->target;

	return context->env->initramfs && context->role->os.cmdline &&
	       check_kernel_failed(report, CHECK_KERNEL_TOO_OLD) &&
	       (!target->known ||
		       (target->newest_kernel[0] &&
			       !check_kernel_failed(report, CHECK_KERNEL_NEXT)));
}

/* True for a result that does not matter when another kernel is entered by kexec: what this
 * one lacks, and what is wrong with its drivers. */
static bool is_of_kernel(enum check_code code)
{
	static const enum check_code codes[] = {CHECK_KERNEL_TOO_OLD,
		CHECK_KERNEL_DRIVER_OLD, CHECK_MACHINE_CGROUP, CHECK_MACHINE_OVERLAY,
		CHECK_NIC_DRIVER, CHECK_NIC_NETDEV, CHECK_NIC_FW_MISSING,
		CHECK_NIC_TX_HANG, CHECK_NIC_KERNEL_LOG};

	for (size_t i = 0; i < ARRAY_LEN(codes); i++)
		if (codes[i] == code)
			return true;
	return false;
}

/* True when a failure may hold the machine. Once a machine has been prepared, only a rule
 * that the role names may: it has run with what the default rules refuse. */
static bool may_hold(const struct step_context *context,
	const struct check_subject *subject, enum check_code code)
{
	const struct role_checks *checks = &context->role->checks;

	if (!context->ran_before)
		return true;
	switch (subject->kind) {
	case CHECK_KERNEL:
		return checks->kernel_newer_than || checks->kernel_drivers.count;
	case CHECK_NIC:
		return code == CHECK_NIC_FW_VERSION ||
		       checks->broadcom != ROLE_NIC_BY_MAKE ||
		       (subject->boot && checks->boot != ROLE_NIC_BY_MAKE);
	case CHECK_MACHINE: /* the rules without a default */
		return code == CHECK_MACHINE_MEMORY || code == CHECK_MACHINE_CPU ||
		       code == CHECK_MACHINE_CGROUP;
	}
	return true;
}

/* The results of all subjects of one kind, as text. */
struct verdict {
	struct buf refusals, warnings;
	size_t subjects, broadcom;
};

static void verdict_done(struct verdict *verdict)
{
	buf_done(&verdict->refusals);
	buf_done(&verdict->warnings);
}

static void add_result(const struct check_subject *subject,
	const struct check_result *result, struct buf *ret)
{
	buf_add_str(ret, ret->len ? "; " : "");
	if (subject->kind == CHECK_NIC)
		buf_printf(ret, "%s%s%s: ", subject->name, subject->id[0] ? " " : "",
			subject->id);
	buf_printf(ret, "%s: %s; %s", check_code_name(result->code), result->evidence,
		check_code_remedy(result->code));
}

/* Adds the results of one level. Only failures may refuse. */
static void add_results(const struct step_context *context,
	const struct check_subject *subject, enum check_level level, struct verdict *ret)
{
	bool leaves = checks_leave_kernel(context);

	for (size_t i = 0; i < subject->count; i++) {
		const struct check_result *result = &subject->results[i];
		bool refuses =
			level == CHECK_FAIL && may_hold(context, subject, result->code) &&
			check_stops(subject, result->code, &context->role->checks) &&
			!(leaves && is_of_kernel(result->code));

		if (result->level == level)
			add_result(subject, result,
				refuses ? &ret->refusals : &ret->warnings);
	}
}

static int judge_kind(const struct step_context *context, enum check_kind kind,
	struct verdict *ret, struct err *err)
{
	const struct check_report *report = &context->checks->report;

	for (size_t i = 0; i < report->count; i++) {
		const struct check_subject *subject = report->subjects[i];

		if (subject->kind != kind)
			continue;
		ret->subjects++;
		ret->broadcom += subject->broadcom ? 1 : 0;
		if (check_policy(subject, &context->role->checks) == ROLE_NIC_IGNORE)
			continue;
		add_results(context, subject, CHECK_FAIL, ret);
		add_results(context, subject, CHECK_WARN, ret);
		if (subject->level == CHECK_UNKNOWN)
			add_results(context, subject, CHECK_UNKNOWN, ret);
	}
	return OOM_IF(ret->refusals.failed || ret->warnings.failed, err);
}

static void set_verdict(const struct verdict *verdict, enum check_kind kind, int code,
	const struct check_report *report, struct step_report *ret)
{
	bool both = verdict->refusals.len && verdict->warnings.len;

	if (verdict->refusals.len)
		step_report_set(ret, STEP_REFUSED, code, "%s%s%s",
			buf_text(&verdict->refusals), both ? "; also: " : "",
			buf_text(&verdict->warnings));
	else if (verdict->warnings.len)
		step_report_set(ret, STEP_WARN, 0, "%s", buf_text(&verdict->warnings));
	else if (kind == CHECK_NIC)
		step_report_set(ret, STEP_DONE, 0, "%zu NIC(s), %zu Broadcom, healthy",
			verdict->subjects, verdict->broadcom);
	else
		for (size_t i = 0; i < report->count; i++)
			if (report->subjects[i]->kind == kind &&
				report->subjects[i]->count)
				step_report_set(ret, STEP_DONE, 0, "%s",
					report->subjects[i]->results[0].evidence);
}

/* Fills the report of a gate with the results for one kind of subject, each with its
 * evidence and remedy. The role's policy decides which of them refuse. */
static int check_gate(struct step_context *context, enum check_kind kind, int code,
	struct step_report *ret, struct err *err)
{
	struct verdict verdict CLEANUP(verdict_done) = {.subjects = 0};

	TRY(run_checks_once(context, err));
	TRY(judge_kind(context, kind, &verdict, err));
	set_verdict(&verdict, kind, code, &context->checks->report, ret);
	return 0;
}

/* Reports the warnings that were not reported before. */
static int tell_new_warnings(
	struct step_context *context, const char *event, struct err *err)
{
	struct strlist lines CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist *told = &context->checks->told;
	bool failed = check_list(&context->checks->report, CHECK_WARN, &lines) < 0;

	for (size_t i = 0; i < lines.count; i++) {
		if (strlist_has(told, lines.items[i]))
			continue;
		log_event(LOG_LEVEL_WARN, event, "warn", "%s", lines.items[i]);
		report_finish(context->report, event, REPORT_WARN, lines.items[i]);
		strlist_add(told, lines.items[i]);
	}
	return OOM_IF(failed || told->failed, err);
}

int checks_judge_target(struct step_context *context, struct err *err)
{
	static const struct {
		enum check_kind kind;
		int code;
		const char *name;
	} gates[] = {{CHECK_KERNEL, E_KERNEL, "kernel"}, {CHECK_NIC, E_NIC, "nic"},
		{CHECK_MACHINE, E_CHECK, "machine"}};

	TRY(run_checks(context, false, err));
	TRY(tell_new_warnings(context, "checks-os", err));
	for (size_t i = 0; i < ARRAY_LEN(gates); i++) {
		struct verdict verdict CLEANUP(verdict_done) = {.subjects = 0};

		TRY(judge_kind(context, gates[i].kind, &verdict, err));
		if (verdict.refusals.len)
			return err_set(err, gates[i].code, "%s: %s", gates[i].name,
				buf_text(&verdict.refusals));
	}
	return 0;
}

int checks_look_again(struct step_context *context, struct err *err)
{
	struct checks *checks = context->checks;

	if (!checks || !checks->taken || checks->looked_again)
		return 0;
	checks->looked_again = true;
	TRY(run_checks(context, true, err));
	return tell_new_warnings(context, "checks-load", err);
}

static int kernel_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	return check_gate(context, CHECK_KERNEL, E_KERNEL, ret, err);
}

static int nic_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	return check_gate(context, CHECK_NIC, E_NIC, ret, err);
}

static int machine_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	return check_gate(context, CHECK_MACHINE, E_CHECK, ret, err);
}

const struct step_ops step_kernel_ops = {.name = "kernel", .check = kernel_check};
const struct step_ops step_nic_ops = {.name = "nic", .check = nic_check};
const struct step_ops step_machine_ops = {.name = "machine", .check = machine_check};
