/* SPDX-License-Identifier: MIT */
#include "steps/run.h"

#include <errno.h>
#include <stdio.h>

#include "base/log.h"
#include "record/format.h"
#include "steps/edit/trial.h"
#include "steps/root/root.h"

/* A refusal that waits until all gates have spoken. */
struct verdict {
	bool refused;
	struct err err;
};

static bool is_gate(const struct step_ops *ops)
{
	return !ops->apply && !ops->compute && !ops->fetches;
}

static void tell(struct run *run, enum log_level level, const char *step,
	const char *state, const char *text)
{
	log_event(level, step, state, "%s", text);
	journal_add(run->journal, step, state, text);
}

/* The end of a step, for whoever gets the events as well. */
static void tell_end(struct run *run, enum report_result result, const char *step,
	const char *state, const char *text)
{
	static const enum log_level levels[] = {[REPORT_SUCCESS] = LOG_LEVEL_NOTICE,
		[REPORT_WARN] = LOG_LEVEL_WARN,
		[REPORT_FAIL] = LOG_LEVEL_ERROR};

	tell(run, levels[result], step, state, text);
	report_finish(run->report, step, result, text);
}

static int make_writable(struct run *run, const struct step_ops *ops, struct err *err)
{
	struct env *env = run->context->env;
	struct strlist journal CLEANUP(strlist_done) = STRLIST_INIT;
	struct err minor = ERR_INIT;
	int rc;

	if (!ops->writes_target || env->target_writable)
		return 0;
	rc = root_make_writable(env, err);
	if (rc == 0)
		rc = root_check_writable(env, err);
	if (rc < 0)
		return rc;
	/* The journal explains what was done and decides nothing. */
	strlist_add(&journal, RECORD_JOURNAL);
	if (root_check_visible(env, run->context->facts, &journal, &minor) < 0)
		log_event(LOG_LEVEL_INFO, "journal", "left-out", "%s", minor.text);
	else if (journal_open_target(run->journal, &minor) < 0)
		log_event(LOG_LEVEL_WARN, "journal", "warn", "%s, ignoring", minor.text);
	return 0;
}

/* Logs all warnings of a step that is done, and ends it with one event: the first warning, or
 * text (NULL: no event). */
static void finish_step(struct run *run, const char *name,
	const struct step_report *report, const char *text)
{
	const struct strlist *warnings = &report->warnings;

	for (size_t i = 0; i < warnings->count; i++)
		tell(run, LOG_LEVEL_WARN, name, "warn", warnings->items[i]);
	if (warnings->count)
		report_finish(run->report, name, REPORT_WARN, warnings->items[0]);
	else if (text)
		report_finish(run->report, name, REPORT_SUCCESS, text);
}

/* The index of the first step that may write, in a plan that applies a role to the installed OS.
 * Any other plan has none, so that a refused machine can still enter its OS. */
static size_t first_writer(const struct step_context *context)
{
	const struct plan *plan = context->plan;
	size_t first = plan->count;

	for (size_t i = 0; i < plan->count; i++) {
		if (first == plan->count &&
			context->steps->ops[plan->steps[i].kind]->writes_target)
			first = i;
		if (plan->steps[i].kind == STEP_KIND_STATE)
			return first;
	}
	return plan->count;
}

/* The file system may be full until step grow has run, so the next step tries again. */
static void stamp_disk(const struct step_context *context)
{
	const struct env *env = context->env;
	struct err why = ERR_INIT;

	if (first_writer(context) < context->plan->count &&
		record_stamp(env->sys, env->target_fd, RECORD_FORMAT, &why) < 0)
		log_event(LOG_LEVEL_WARN, "state", "warn", "%s, ignoring", why.text);
}

static int do_step(struct run *run, const struct step *step, struct step_report *report,
	struct err *err)
{
	const struct step_ops *ops = run->context->steps->ops[step->kind];
	uint64_t started = run->context->env->now_ms();
	char text[80];
	int rc = make_writable(run, ops, err);

	if (rc == 0 && ops->writes_target)
		rc = trial_settle(run->context->env, err);
	if (rc < 0)
		return rc;
	if (ops->writes_target)
		stamp_disk(run->context);
	tell(run, LOG_LEVEL_INFO, ops->name, "begin", step->reason);
	report_start(run->report, ops->name, step->reason);
	if (step->kind == STEP_KIND_PIVOT)
		journal_close_target(run->journal); /* the root becomes read-only */
	rc = step_apply(run->context, step, report, err);
	/* The pivot ends this process; its check cannot be asked again here. */
	if (rc == 0 && step->kind != STEP_KIND_PIVOT)
		rc = step_verify(run->context, step, report, err);
	if (rc < 0)
		return rc;
	(void)snprintf(text, sizeof(text), "done in %llu ms",
		(unsigned long long)(run->context->env->now_ms() - started));
	tell(run, LOG_LEVEL_NOTICE, ops->name, "done", text);
	finish_step(run, ops->name, report, text);
	run->applied++;
	return 0;
}

static void log_changes(const char *name, const struct step_report *report)
{
	for (size_t i = 0; i < report->changes.count; i++)
		log_event(LOG_LEVEL_INFO, name, "change", "%s", report->changes.items[i]);
}

/* Acts on what the check said. A gate's refusal goes into the verdict, so that the others
 * still speak; any other refusal is final. */
static int act(struct run *run, const struct step *step, struct step_report *report,
	struct verdict *verdict, struct err *err)
{
	const char *name = step_kind_name(step->kind);

	switch (report->state) {
	case STEP_DONE:
		tell(run, LOG_LEVEL_INFO, name, "already", report->reason);
		finish_step(run, name, report, NULL);
		run->already++;
		return 0;
	case STEP_WARN:
		tell_end(run, REPORT_WARN, name, "warn", report->reason);
		return 0;
	case STEP_TODO:
		log_changes(name, report);
		return do_step(run, step, report, err);
	case STEP_REFUSED:
		break;
	}
	IGNORE_RESULT(err_set(
		err, report->code ? report->code : E_CHECK, "%s", report->reason));
	if (!is_gate(run->context->steps->ops[step->kind]))
		return err->code;
	run->gate_refused = true;
	tell_end(run, REPORT_FAIL, name, "refused", report->reason);
	TRY(OOM_IF(run->refused && strlist_printf(run->refused, "%s: %s", name,
					   report->reason) < 0,
		err));
	if (!verdict->refused) {
		verdict->refused = true;
		verdict->err = *err;
		IGNORE_RESULT(err_wrap(&verdict->err, "%s", name));
	}
	return 0;
}

/* True when the failed step is passed over for what an earlier boot left, which is said.
 */
static bool keeps_old(struct run *run, const struct step *step, const struct err *err)
{
	const struct step_ops *ops = run->context->steps->ops[step->kind];
	struct err why = ERR_INIT;

	if (!run->keep_old || !ops->may_keep_old ||
		err_class(err->code) != ERR_CLASS_RETRY)
		return false;
	IGNORE_RESULT(err_set(&why, -err->code,
		"%s; the role is an earlier boot's: what that boot left stays, the next boot tries again",
		err->text));
	tell_end(run, REPORT_WARN, ops->name, "warn", why.text);
	return true;
}

static int run_step(struct run *run, const struct step *step, struct verdict *verdict,
	struct err *err)
{
	const char *name = step_kind_name(step->kind);
	struct waits *waits = &run->context->env->waits;
	struct step_report report = {.state = STEP_DONE};
	int rc;

	waits->step = name;
	wait_enter(waits, name);
	rc = step_check(run->context, step, &report, err);
	if (rc == 0)
		rc = act(run, step, &report, verdict, err);
	step_report_done(&report);
	wait_end(waits, name);
	waits->step = NULL;
	if (rc == 0 || keeps_old(run, step, err))
		return 0;
	tell_end(run, REPORT_FAIL, name, "failed", err->text);
	return err_wrap(err, "%s", name);
}

static int guard_member(struct run *run, struct err *err)
{
	const char *name = step_kind_name(STEP_KIND_CLUSTER);

	if (run->context->steps->guard(run->context, false, err) == 0)
		return 0;
	tell_end(run, REPORT_FAIL, name, "failed", err->text);
	return err_wrap(err, "%s", name);
}

int run_plan(struct run *run, size_t from, struct err *err)
{
	const struct plan *plan = run->context->plan;
	struct verdict verdict = {.refused = false};
	const size_t writer = first_writer(run->context);

	for (size_t i = from; i < plan->count; i++) {
		const struct step *step = &plan->steps[i];
		int rc;

		if (verdict.refused && !is_gate(run->context->steps->ops[step->kind]))
			break;
		if (!plan_runs(plan, step->kind))
			continue;
		/* A live change was checked before it took the lock, and nothing may prevent its rollback. */
		if (i == (writer > from ? writer : from) && writer < plan->count &&
			!plan->live)
			TRY(guard_member(run, err));
		rc = run_step(run, step, &verdict, err);
		if (rc < 0)
			return rc;
	}
	if (verdict.refused) {
		*err = verdict.err;
		return err->code;
	}
	return 0;
}

static const char *const state_words[] = {
	[STEP_DONE] = "done",
	[STEP_TODO] = "change",
	[STEP_WARN] = "warn",
	[STEP_REFUSED] = "REFUSED",
};

static void add_list(const struct strlist *list, const char *before, struct buf *ret)
{
	for (size_t i = 0; i < list->count; i++) {
		buf_printf(ret, "%-10s          - %s", "", before);
		buf_add_shown(ret, list->items[i]);
		buf_add_str(ret, "\n");
	}
}

static int preview_report(
	const char *name, const struct step_report *report, struct buf *ret)
{
	bool warns = report->state == STEP_DONE && report->warnings.count;

	buf_printf(ret, "%-10s %-8s %s\n", name,
		state_words[warns ? STEP_WARN : report->state], report->reason);
	add_list(&report->changes, "", ret);
	add_list(&report->warnings, "warning: ", ret);
	return ret->failed ? -ENOMEM : 0;
}

static int preview_step(const char *name, int rc, const struct err *why,
	struct step_report *report, struct buf *ret)
{
	if (rc < 0)
		step_report_set(report, STEP_REFUSED, -rc, "%s", why->text);
	return preview_report(name, report, ret);
}

int run_preview(
	struct step_context *context, struct buf *ret, size_t *ret_todo, struct err *err)
{
	const size_t writer = first_writer(context);
	bool refused = false;
	size_t todo = 0;

	for (size_t i = 0; i < context->plan->count; i++) {
		const struct step *step = &context->plan->steps[i];
		struct step_report report = {.state = STEP_DONE};
		struct err why = ERR_INIT;
		int rc;

		/* The refusal takes the place of step cluster, at the point where a run would end. */
		if (i == writer && context->steps->guard(context, true, &why) < 0) {
			struct step_report refusal = {.state = STEP_DONE};

			refused = true;
			todo++;
			IGNORE_RESULT(preview_step(step_kind_name(STEP_KIND_CLUSTER),
				why.code, &why, &refusal, ret)); /* ret holds a failure */
		}
		if (refused && step->kind == STEP_KIND_CLUSTER)
			continue;
		rc = step_check(context, step, &report, &why);
		rc = preview_step(step_kind_name(step->kind), rc, &why, &report, ret);
		todo += report.state == STEP_TODO || report.state == STEP_REFUSED;
		step_report_done(&report);
		if (rc < 0)
			return err_errno(err, -rc, "render the plan");
	}
	*ret_todo = todo;
	return 0;
}
