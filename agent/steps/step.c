/* SPDX-License-Identifier: MIT */
/* How any step is checked, applied and verified. */
#include "steps/step.h"

#include <errno.h>
#include <stdarg.h>

#include "steps/artifact_step.h"
#include "steps/edit/store.h"
#include "steps/edit/trial.h"
#include "steps/root/root.h"

void step_report_set(
	struct step_report *report, enum step_state state, int code, const char *fmt, ...)
{
	va_list args;

	report->state = state;
	report->code = code;
	va_start(args, fmt);
	(void)str_show_args(report->reason, sizeof(report->reason), fmt, args);
	va_end(args);
}

void step_report_done(struct step_report *report)
{
	strlist_done(&report->changes);
	strlist_done(&report->warnings);
	edits_done(&report->edits);
}

/* All that apply would write. */
static int list_places(struct step_context *context, const struct step *step,
	const struct edits *edits, struct strlist *ret)
{
	const struct step_ops *ops = context->steps->ops[step->kind];
	struct artifact_list list CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;

	TRY(edits_paths(edits, ret));
	if (ops->fetches)
		ops->fetches(context, &list);
	for (size_t i = 0; i < list.count; i++)
		strlist_add(ret, list.paths.items[i]);
	if (ops->places)
		ops->places(context, ret);
	return ret->failed || list.paths.failed ? -ENOMEM : 0;
}

/* Refuses to write beneath what the installed OS will mount. Where a person has mounted the
 * target he may know better, and is told. */
static int check_places(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err)
{
	struct strlist places CLEANUP(strlist_done) = STRLIST_INIT;
	struct err why = ERR_INIT;
	int rc;

	TRY(OOM_IF(list_places(context, step, &ret->edits, &places) < 0, err));
	rc = root_check_visible(context->env, context->facts, &places, &why);
	if (rc == 0)
		return 0;
	if (!context->env->initramfs)
		return strlist_add(&ret->warnings, why.text);
	*err = why;
	return rc;
}

/* Compares all that the step wants with what is there. */
static int compare_step(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err)
{
	const struct step_ops *ops = context->steps->ops[step->kind];

	TRY(check_places(context, step, ret, err));
	if (ops->fetches)
		TRY(artifact_step_check(context, step, &ret->changes, err));
	TRY(edits_check(context->env, &ret->edits, &ret->changes, err));
	strlist_add_all(&ret->warnings, &ret->edits.warnings);
	if (ops->check)
		TRY(ops->check(context, step, ret, err));
	TRY(OOM_IF(
		ret->changes.failed || ret->warnings.failed || ret->edits.warnings.failed,
		err));
	if (ret->reason[0])
		return 0;
	if (ret->changes.count)
		step_report_set(ret, STEP_TODO, 0, "%s", step->reason);
	else
		step_report_set(ret, STEP_DONE, 0, "already so: %s", step->reason);
	return 0;
}

int step_compute(struct step_context *context, const struct step_ops *ops,
	struct edits *ret, struct err *err)
{
	edits_done(ret);
	ret->step = ops->name;
	if (ops->compute)
		TRY(ops->compute(context, ret, err));
	return OOM_IF(edits_leave_store(context->env, ret) < 0 ||
			      trial_leave_refused(context->env, ret) < 0,
		err);
}

int step_check(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err)
{
	const struct step_ops *ops = context->steps->ops[step->kind];

	TRY(step_compute(context, ops, &ret->edits, err));
	return compare_step(context, step, ret, err);
}

int step_apply(struct step_context *context, const struct step *step,
	struct step_report *report, struct err *err)
{
	const struct step_ops *ops = context->steps->ops[step->kind];
	struct strlist places CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(OOM_IF(list_places(context, step, &report->edits, &places) < 0, err));
	TRY(root_open_places(context->env, &places, err));
	/* First: an engine that sees a network without its plugins fails every pod. */
	if (ops->fetches)
		TRY(artifact_step_apply(context, step, err));
	/* The list of images is read from the archives that have just come. */
	if (ops->fetches)
		TRY(step_compute(context, ops, &report->edits, err));
	if (ops->prove)
		TRY(ops->prove(context, err));
	TRY(edits_apply(context->env, &report->edits, err));
	return ops->apply ? ops->apply(context, step, err) : 0;
}

int step_verify(struct step_context *context, const struct step *step,
	struct step_report *report, struct err *err)
{
	strlist_done(&report->changes);
	strlist_done(&report->warnings);
	report->reason[0] = '\0';
	TRY(compare_step(context, step, report, err));
	edits_warn(&report->edits, &report->warnings);
	if (report->state == STEP_WARN)
		strlist_add(&report->warnings, report->reason);
	TRY(OOM_IF(report->warnings.failed, err));
	if (report->state != STEP_TODO && report->state != STEP_REFUSED)
		return 0;
	return err_set(err, E_VERIFY,
		"applied, but the check still says: %s; this is a bug of the agent or something else writes to the same files",
		report->changes.count ? report->changes.items[0] : report->reason);
}
