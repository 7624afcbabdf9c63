/* SPDX-License-Identifier: MIT */
/*
 * Sets the system clock: to a floor from the build, and by SNTP within a window of credible
 * times; the RTC gets the time before the pivot. With a clock that is behind every certificate
 * is "not yet valid" (node.md#clock), and expired ones are valid again where an attacker sets it
 * back. boot_clock.c decides which source counts when.
 */
#ifndef PROMENADE_NET_CLOCK_H
#define PROMENADE_NET_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"

/* Times before the floor or this much after it are not believed: systemd's bound, 15
 * years (src/core/clock-warp.c). */
#define CLOCK_CREDIBLE_S (15LL * 31557600LL)
/* Servers that are asked, all at once; tries each, the wait for each try, and for all in
 * all, names included. */
#define CLOCK_SERVERS_MAX 8
#define CLOCK_TRIES 2
#define CLOCK_WAIT_MS 1000
#define CLOCK_PATIENCE_MS 2500

/* Seconds since 1970 between which a time is believed. */
struct clock_window {
	int64_t from_s;
	int64_t to_s;
};

enum clock_floor_change {
	CLOCK_FLOOR_KEPT,   /* the clock was credible */
	CLOCK_FLOOR_RAISED, /* it was before the floor: the RTC is empty or its battery
			       dead */
	CLOCK_FLOOR_LOWERED /* it was more than CLOCK_CREDIBLE_S after it */
};

struct clock_result {
	char server[256]; /* as configured */
	unsigned int stratum;
	int64_t skew_ms; /* how far the clock was behind (+) or ahead (-) */
	bool stepped;    /* the clock was set; a skew under 50 ms is left alone */
};

/* The time of the commit that this binary was built from (SOURCE_DATE_EPOCH), in seconds
 * since 1970. */
int64_t clock_build_floor(void) MUST_USE;

/* After success the clock is within [floor_s, floor_s + CLOCK_CREDIBLE_S]; outside of it,
 * it is set to floor_s. *ret_change says which. Errors: errno of clock_settime. */
int clock_apply_floor(const struct env *env, int64_t floor_s,
	enum clock_floor_change *ret_change, struct err *err) MUST_USE;

/* Sets the clock from the first of the servers (names or addresses, CLOCK_SERVERS_MAX of
 * them) that has a time within window. All are asked at once; a later one counts when those
 * before it have failed or CLOCK_PATIENCE_MS have passed. Blocks so long at most.
 * Errors: E_NET with each server and its reason; errno of clock_settime. */
int clock_sync(struct env *env, const struct strlist *servers,
	const struct clock_window *window, struct clock_result *ret,
	struct err *err) MUST_USE;

/* As clock_sync(), but leaves the clock as it is. */
int clock_ask(struct env *env, const struct strlist *servers,
	const struct clock_window *window, struct clock_result *ret,
	struct err *err) MUST_USE;

/* Moves the clock forward (or back, below 0) by so many seconds. Errors: errno of
 * clock_settime. */
int clock_shift(const struct env *env, int64_t by_s, struct err *err) MUST_USE;

/* Writes the system clock into /dev/rtc0 as UTC, so that the installed OS and the next
 * boot start right. Errors: errno; ENOENT and ENXIO where the machine has no RTC. */
int clock_write_rtc(const struct env *env, struct err *err) MUST_USE;

#endif
