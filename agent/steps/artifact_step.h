/* SPDX-License-Identifier: MIT */
/* The downloads of a step (modules, artifacts, cni, images): it lists them in
 * step_ops.fetches, fetch/artifact/artifact.h checks and publishes them. */
#ifndef PROMENADE_STEPS_ARTIFACT_STEP_H
#define PROMENADE_STEPS_ARTIFACT_STEP_H

#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "fetch/artifact/artifact.h"
#include "steps/step.h"

/* Artifacts whose strings are borrowed from the role, but for the paths. paths.failed is true
 * when one could not be added. */
struct artifact_list {
	struct artifact *items;
	size_t count;
	struct strlist paths;
};

#define ARTIFACT_LIST_INIT                                                               \
	{                                                                                \
		NULL, 0, STRLIST_INIT                                                    \
	}

/* Appends a copy with a path of its own. */
void artifact_list_add(struct artifact_list *list, const struct artifact *artifact);

/* Appends what all steps of the plan fetch. Errors: -ENOMEM. */
int artifact_list_plan(
	const struct step_context *context, struct artifact_list *ret) MUST_USE;

/* Frees all; takes an empty one. */
void artifact_list_done(struct artifact_list *list);

/* Appends one line for each artifact of the step that is not published yet. Reads only.
 * Errors: those of artifact_check(). */
int artifact_step_check(struct step_context *context, const struct step *step,
	struct strlist *ret_changes, struct err *err) MUST_USE;

/* Removes what was fetched for artifacts that the plan does not name, and was not published.
 * Errors: errno. */
int artifact_step_remove_parts(
	const struct step_context *context, struct err *err) MUST_USE;

/* Fetches and verifies the artifacts of all steps that the plan runs, and publishes none. Blocks. Errors: as artifact_step_apply(). */
int artifact_step_stage(struct step_context *context, struct err *err) MUST_USE;

/* Publishes all artifacts of the step. Before the first download of a run there must be
 * room for those of the whole plan. Blocks. Errors: those of artifacts_check_space() and
 * artifacts_apply(). */
int artifact_step_apply(
	struct step_context *context, const struct step *step, struct err *err) MUST_USE;

#endif
