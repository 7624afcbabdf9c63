/* SPDX-License-Identifier: MIT */
/* Turns rows of units/table.c into edits. holes may be NULL. */
#ifndef PROMENADE_STEPS_EDIT_OWN_UNITS_H
#define PROMENADE_STEPS_EDIT_OWN_UNITS_H

#include "steps/edit/edit.h"
#include "units/units.h"

/* Adds the link that enables the unit, if the table has one. */
void edits_enable_unit(struct edits *edits, const char *name);

/* Adds the unit's file and that link. */
void edits_add_unit(struct edits *edits, const char *name, const struct hole *holes);

/* Adds all units of a step that the role wants, and removes those that it does not. Reads the target. */
void edits_add_units(struct edits *edits, const struct env *env, const struct role *role,
	enum step_kind step, const struct hole *holes);

#endif
