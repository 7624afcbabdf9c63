/* SPDX-License-Identifier: MIT */
/*
 * Judges a network configuration that is on trial (steps/edit/trial.h), in the running OS.
 *
 * A router that is off looks the same. Then the earlier configuration reaches nothing either, and
 * both are tried in turns. It may also be on again just when the earlier one is tried. So the new
 * one is refused only when it has failed between two answers to the earlier one.
 */
#ifndef PROMENADE_STEPS_NETWORK_NETWORK_WATCH_H
#define PROMENADE_STEPS_NETWORK_NETWORK_WATCH_H

#include "fetch/fetch.h"
#include "steps/network/uplink.h"

/* The caller sets the first four members, and zeroes the others. */
struct network_watch {
	struct env *env;
	struct fetch *fetch;
	const char *server; /* URL, or NULL: none is known */
	int family;         /* of the gateway that the agent had */
	uint64_t
		since_ms; /* when what answers has changed, or the last cable was plugged in */
	unsigned int dark;  /* how often the earlier configuration has reached nothing */
	bool earlier_works; /* it has reached something when it was last tried */
	struct uplink uplink;
	bool server_answers;
	char seen[400];
};

/* Blocks until the gateway or the server answers. Returns 1 if the new configuration was rolled back. Errors: those of trial_turn(). */
int network_watch_run(struct network_watch *watch, struct err *err) MUST_USE;

#endif
