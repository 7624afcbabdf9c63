/* SPDX-License-Identifier: MIT */
/* Step leave (member/identity/leave.h). It comes before all steps that prepare the node, so that a
 * machine that may not leave is as it was. */
#include "base/log.h"
#include "member/identity/leave.h"
#include "member/steps/steps.h"
#include "member/upgrade/survey.h"
#include "report/events.h"

static void places(const struct step_context *context UNUSED, struct strlist *ret)
{
	leave_places(ret);
}

static int check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	if (!leave_is_due(context->env, context->role))
		return leave_check_pin(context->env, context->role, err);
	strlist_add(&ret->changes,
		"take this machine out of its cluster, and delete its keys, pods and etcd's data");
	return 0;
}

static int apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	struct role earlier CLEANUP(role_done) = {.name = NULL};
	struct strlist warnings CLEANUP(strlist_done) = STRLIST_INIT;
	const struct leave leave = {
		context->env, context->facts, context->role, &earlier, context->posts};
	int rc;

	if (context->role->cluster.action != ROLE_CLUSTER_NONE &&
		!leave_has_begun(context->env) && install_check_cluster(context, err) < 0)
		return err_wrap(err,
			"this machine stays in its cluster until the next one can take it");
	version_read_earlier(context->env, &earlier);
	rc = leave_run(&leave, &warnings, err);
	for (size_t i = 0; i < warnings.count; i++) {
		log_event(LOG_LEVEL_WARN, "leave", "warn", "%s", warnings.items[i]);
		report_finish(context->report, "leave", REPORT_WARN, warnings.items[i]);
	}
	return rc;
}

const struct step_ops step_leave_ops = {.name = "leave",
	.writes_target = true,
	.places = places,
	.check = check,
	.apply = apply};
