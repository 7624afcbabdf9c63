/* SPDX-License-Identifier: MIT */
/* The service manager of the running system, through systemctl(1). */
#ifndef PROMENADE_HOST_SYSTEMD_H
#define PROMENADE_HOST_SYSTEMD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"

/* A unit as systemd has it now (org.freedesktop.systemd1(5), Unit Objects). */
struct systemd_unit {
	bool loaded;   /* it exists and is not masked */
	bool running;  /* active, or on its way there */
	bool queued;   /* a job for it waits: it will run */
	bool stale;    /* its files have changed since they were read */
	bool unfit;    /* its conditions did not hold (systemd.unit(5), Condition...=) */
	bool starting; /* not active yet */
	bool failed;   /* or waiting to be restarted */
	unsigned int restarts; /* automatic ones, since it was last started on request */
	uint64_t judged_us;    /* CLOCK_MONOTONIC when they were looked at */
	uint64_t began_us; /* of its last start, or of the last that a condition skipped;
			       0: not in this boot */
};

/* True when systemd is PID 1 of the running system (sd_booted(3)). */
bool systemd_runs(const struct env *env) MUST_USE;

/* Asks for a unit; changes nothing. Blocks up to 90 s. Errors: E_CHILD (no systemctl, or
 * it fails), those of proc_run(). */
int systemd_look(struct env *env, const char *unit, struct systemd_unit *ret,
	struct err *err) MUST_USE;

/* Runs systemctl with these words (at most 32), the last one NULL. Blocks until it ends,
 * up to 90 s: a unit that is ordered after the caller's own wants "--no-block". Errors:
 * E_CHILD with what it says, those of proc_run(). */
int systemd_call(struct env *env, const char *const *words, struct err *err) MUST_USE;

#endif
