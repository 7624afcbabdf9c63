/* SPDX-License-Identifier: MIT */
/* One boot as a row of stages, each of which lasts until the next one begins. Pure. */
#ifndef PROMENADE_FORMATS_TIMELINE_H
#define PROMENADE_FORMATS_TIMELINE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/str.h"

#define TIMELINE_STAGES_MAX 24

/* Zeroed it is empty. Times are seconds on any one clock. */
struct timeline {
	struct timeline_stage {
		const char *name; /* static storage, and no markup */
		double from_s;
	} stages[TIMELINE_STAGES_MAX];
	size_t count;
	double end_s; /* of the last stage */
};

/* The stage to which a step of the agent belongs, in static storage. NULL: it belongs to whichever
 * stage it is told in. */
const char *timeline_stage_of(const char *step) MUST_USE;

/* The name of a stage in static storage, or NULL if name is NULL or no stage. */
const char *timeline_find_stage(const char *name) MUST_USE;

/* Notes that the machine is in this stage at that time; NULL: still in the last one. A second "role"
 * folds all since the first into "failed tries". Beyond the limit the last stage goes on. */
void timeline_enter(struct timeline *timeline, const char *name, double at_s);

/* When stage index ends. */
double timeline_end_of(const struct timeline *timeline, size_t index) MUST_USE;

/* Appends an SVG document with a bar for each stage; with has_failed the last one is red.
 * Errors: -ENOMEM. */
int timeline_add_svg(
	const struct timeline *timeline, bool has_failed, struct buf *ret) MUST_USE;

#endif
