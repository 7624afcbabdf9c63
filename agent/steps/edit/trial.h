/* SPDX-License-Identifier: MIT */
/*
 * A new network configuration is on trial until the installed OS has reached something with it
 * (`promenade network`). Before the agent changes a file of a network manager, it keeps all of
 * them. In /etc/promenade/network:
 *
 *	trial     there is one: a digest of what each step has asked for
 *	earlier/  the files before; made is the record of what the agent had made (steps/made.h)
 *	tried/    the files that are on trial, where the earlier ones are in place: `back`;
 *	          or those that were refused
 *	back      is empty until all of the earlier ones are in place
 *	refused   `trial` of the last one that failed, and the serial of its role
 *
 * Whatever is copied is complete before the name that speaks of it is there, so that
 * trial_turn() can complete what a power cut has ended.
 */
#ifndef PROMENADE_STEPS_EDIT_TRIAL_H
#define PROMENADE_STEPS_EDIT_TRIAL_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "steps/edit/edit.h"

/* True for a file that a network manager reads. */
bool trial_concerns(const char *path) MUST_USE;

/* To be called before a change of such a file: edits that are marked todo, or an empty
 * list, which has the name of the step alone, for another change. Without the unit there
 * is no trial. What a running system gets is on trial from its next boot on. Blocks on
 * fsync. Errors: errno. */
int trial_begin(struct env *env, const struct edits *edits, struct err *err) MUST_USE;

/* True while a configuration is on trial in this boot. */
bool trial_is_on(const struct env *env) MUST_USE;

/* True while the earlier configuration is in the place of the one on trial. */
bool trial_is_back(const struct env *env) MUST_USE;

/* True from the refusal of a configuration until another one is put on trial. */
bool trial_has_refused(const struct env *env) MUST_USE;

/* Puts the earlier configuration in place, or with back false the one on trial. What a person
 * has changed in either stays a part of it. May be killed at any instant, and called again.
 * Errors: errno. */
int trial_turn(struct env *env, bool back, struct err *err) MUST_USE;

/* Ends the trial: what is in place stays. Errors: errno. */
int trial_end(struct env *env, struct err *err) MUST_USE;

/* To be called before a step changes the installed OS. Where neither configuration has reached
 * anything yet, the earlier one stays, and the steps put another one on trial. Errors: errno. */
int trial_settle(struct env *env, struct err *err) MUST_USE;

/* Where the edits ask for a configuration that was taken back, has them leave the files as they
 * are, with a warning. Errors: -ENOMEM. */
int trial_leave_refused(const struct env *env, struct edits *edits) MUST_USE;

#endif
