/* SPDX-License-Identifier: MIT */
#include "steps/artifact_step.h"

#include <errno.h>
#include <stdlib.h>

#include "steps/install/artifact_probe.h"
#include "steps/edit/original.h"
#include "steps/made.h"

void artifact_list_add(struct artifact_list *list, const struct artifact *artifact)
{
	struct artifact copy = *artifact;

	if (strlist_add(&list->paths, artifact->path) < 0)
		return;
	copy.path = list->paths.items[list->count];
	if (array_append(&list->items, &list->count, &copy, sizeof(copy)) < 0)
		list->paths.failed = true;
}

int artifact_list_plan(const struct step_context *context, struct artifact_list *ret)
{
	for (size_t i = 0; i < context->plan->count; i++) {
		const struct step_ops *ops =
			context->steps->ops[context->plan->steps[i].kind];

		if (ops->fetches)
			ops->fetches(context, ret);
	}
	return ret->paths.failed ? -ENOMEM : 0;
}

void artifact_list_done(struct artifact_list *list)
{
	free(list->items);
	strlist_done(&list->paths);
	*list = (struct artifact_list)ARTIFACT_LIST_INIT;
}

/* What the step fetches; caller artifact_list_done()s, also on failure. */
static int list_step(const struct step_context *context, const struct step *step,
	struct artifact_list *ret, struct err *err)
{
	context->steps->ops[step->kind]->fetches(context, ret);
	return OOM_IF(ret->paths.failed, err);
}

int artifact_step_check(struct step_context *context, const struct step *step,
	struct strlist *ret_changes, struct err *err)
{
	struct artifact_list list CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;

	TRY(list_step(context, step, &list, err));
	for (size_t i = 0; i < list.count; i++) {
		char change[400];
		bool done = false;

		TRY(artifact_check(context->env, &list.items[i], &done, change,
			sizeof(change), err));
		if (!done)
			strlist_add(ret_changes, change);
	}
	return 0;
}

int artifact_step_remove_parts(const struct step_context *context, struct err *err)
{
	struct artifact_list plan CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;
	struct made made CLEANUP(made_done) = {NULL, 0, ""};
	struct strlist near CLEANUP(strlist_done) = STRLIST_INIT;

	TRY(made_read(context->env, &made, err));
	/* Plugins and modules are not on record. */
	strlist_add(&near, "/opt/cni/bin");
	strlist_add(&near, "/lib/modules/any");
	for (size_t i = 0; i < made.count; i++)
		strlist_add(&near, made.things[i].path);
	TRY(OOM_IF(near.failed || artifact_list_plan(context, &plan) < 0, err));
	for (size_t i = 0; i < near.count; i++)
		TRY(artifact_remove_parts(context->env, near.items[i], &plan.paths, err));
	return 0;
}

/* Refuses, before the first download, a plan whose downloads do not all fit. */
static int check_space(struct step_context *context, struct err *err)
{
	struct artifact_list all CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;
	int rc;

	if (context->has_space)
		return 0;
	TRY(artifact_probe_all(context, ARTIFACT_PROBE_DOUBTFUL, err));
	/* An earlier role's may fill the disk. */
	TRY(artifact_step_remove_parts(context, err));
	TRY(OOM_IF(artifact_list_plan(context, &all) < 0, err));
	rc = artifacts_check_space(
		context->env, context->fetch, all.items, all.count, err);
	context->has_space = rc == 0;
	return rc;
}

int artifact_step_stage(struct step_context *context, struct err *err)
{
	struct artifact_list list CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;

	for (size_t i = 0; i < context->plan->count; i++) {
		const struct step *step = &context->plan->steps[i];

		if (plan_runs(context->plan, step->kind) &&
			context->steps->ops[step->kind]->fetches)
			TRY(list_step(context, step, &list, err));
	}
	TRY(artifact_step_remove_parts(context, err));
	TRY(artifacts_check_space(
		context->env, context->fetch, list.items, list.count, err));
	return artifacts_stage(context->env, context->fetch, list.items, list.count, err);
}

/* Plugins and modules are never removed: others use them by the name of their directory. */
static bool is_own(const struct artifact *artifact)
{
	return artifact->kind == ARTIFACT_FILE || artifact->kind == ARTIFACT_TREE;
}

/* Keeps the file that an artifact will take the place of. A directory is only replaced when
 * this program has made it. */
static int keep_original(
	struct env *env, const struct made *made, const char *path, struct err *err)
{
	struct original at;
	int rc = original_locate(env, path, false, &at, err);

	if (rc == 0)
		rc = original_keep(env, made, path, &at, err);
	return rc < 0 ? rc : 0;
}

/* Records what will be published, before the first byte is there: a run that is stopped
 * leaves nothing that is not on record. */
static int record_artifacts(const struct step_context *context, const char *step,
	const struct artifact_list *list, struct err *err)
{
	struct made made CLEANUP(made_done) = {NULL, 0, ""};
	size_t before;

	TRY(made_read(context->env, &made, err));
	before = made.count;
	for (size_t i = 0; i < list->count; i++) {
		struct made_thing thing = {.path = list->paths.items[i]};
		char change[400];
		bool done = true;

		if (is_own(&list->items[i]))
			TRY(artifact_check(context->env, &list->items[i], &done, change,
				sizeof(change), err));
		if (done)
			continue;
		TRY(keep_original(context->env, &made, thing.path, err));
		(void)str_copy(thing.step, sizeof(thing.step), step);
		(void)str_copy(thing.sha256, sizeof(thing.sha256), list->items[i].sha256);
		TRY(OOM_IF(made_expect_parents(context->env, &made, &thing, thing.path) <
					   0 ||
				   made_expect(context->env, &made, &thing) < 0,
			err));
	}
	return made.count == before ? 0 : made_write(context->env, &made, err);
}

struct shown {
	struct step_context *context;
	const char *what;
};

static void show(void *context, uint64_t done, uint64_t total)
{
	const struct shown *shown = context;

	shown->context->progress(
		shown->context->progress_context, shown->what, done, total);
}

int artifact_step_apply(
	struct step_context *context, const struct step *step, struct err *err)
{
	const char *name = context->steps->ops[step->kind]->name;
	struct artifact_list list CLEANUP(artifact_list_done) = ARTIFACT_LIST_INIT;
	struct shown shown = {.context = context, .what = name};
	struct fetch_progress progress = {.update = show, .context = &shown};

	TRY(list_step(context, step, &list, err));
	if (!list.count)
		return 0;
	if (context->fetch)
		TRY(check_space(context, err));
	TRY(record_artifacts(context, name, &list, err));
	return artifacts_apply(context->env, context->fetch, list.items, list.count,
		context->progress ? &progress : NULL, err);
}
