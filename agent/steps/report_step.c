/* SPDX-License-Identifier: MIT */
/*
 * Step report: checks the NICs after the load of the downloads, sends the last event, and
 * waits until all events are delivered, because nobody sends any after the pivot. Events
 * that cannot be delivered never stop the boot.
 */
#include "report/phone_home.h"
#include "report/events.h"

#include "base/log.h"
#include "steps/checks.h"
#include "steps/expiry_report.h"
#include "steps/ops.h"

/* How long the boot waits for events to be delivered (servers.md#events). */
#define DRAIN_MS 10000U

static bool may_phone(const struct step_context *context)
{
	return context->role->report.phone_home && context->posts && !context->phoned;
}

static int report_check(struct step_context *context, const struct step *step,
	struct step_report *ret, struct err *err UNUSED)
{
	const struct checks *checks = context->checks;
	bool fetched = context->has_space; /* the first download sets it */

	if (report_is_open(context->report))
		step_report_set(ret, STEP_TODO, 0, "deliver events %s", step->reason);
	else if (may_phone(context))
		step_report_set(ret, STEP_TODO, 0, "phone home to %.200s",
			context->role->report.phone_home);
	else if (fetched && checks && checks->taken && !checks->looked_again)
		step_report_set(
			ret, STEP_TODO, 0, "look at the NICs after the downloads");
	else
		step_report_set(ret, STEP_DONE, 0, "no event is left to deliver");
	return 0;
}

static int report_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	unsigned int lost;

	TRY(checks_look_again(context, err));
	if (role_runs_control_plane(context->role))
		expiry_report(context->env, context->report);
	report_finish(context->report, "prepare", REPORT_SUCCESS,
		"the node is prepared; the installed OS takes over");
	if (may_phone(context))
		phone_home(context->env, context->posts, context->role->report.phone_home,
			&(struct phone_home){context->facts, context->role->name, NULL});
	context->phoned = true;
	report_close(context->report, DRAIN_MS, &lost);
	if (lost)
		log_event(LOG_LEVEL_WARN, "report", "warn",
			"%u event(s) were not accepted by the server, ignoring", lost);
	return 0;
}

const struct step_ops step_report_ops = {
	.name = "report",
	.check = report_check,
	.apply = report_apply,
};
