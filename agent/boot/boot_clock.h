/* SPDX-License-Identifier: MIT */
/*
 * The clock of a machine that may have none. Each source is believed within what the one
 * before leaves open (node.md#clock):
 *
 *   floor  the image's build time and the notBefore of the policy's CA
 *   NTP    where the clock was outside of the floor's bounds, where a server's certificate is
 *          refused, and for a role that came without a Date. A firewall makes each try cost
 *          seconds, and anybody on the boot VLAN can forge the answer
 *   Date   of the HTTPS server that was asked for the role. The policy vouches for it, so
 *          that it decides where the two are minutes apart. The role is asked for again
 *          then, over a new connection: its certificate was judged by a wrong clock
 *
 * Without a time server the Date is all there is, and a clock that stands years back
 * finds every certificate "not valid yet". That is the one case in which a server's Date
 * is tried before its certificate was checked (boot_claim_clock()): forward only, so that
 * no certificate that has expired comes back to life, and taken back unless the
 * certificate then holds.
 *
 * The machine's own time is remembered, and may be restored later (boot_clock_vote.h).
 */
#ifndef PROMENADE_BOOT_BOOT_CLOCK_H
#define PROMENADE_BOOT_BOOT_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/str.h"
#include "fetch/fetch.h"
#include "fetch/role_source.h"
#include "host/env.h"
#include "host/policy.h"

/* Clocks that are further apart than this are not both right. */
#define BOOT_CLOCK_TRUST_S 300

/* Who has set the clock in this boot. */
enum boot_time {
	BOOT_TIME_NOBODY,
	BOOT_TIME_HTTPS, /* the role's server, by its Date: to the second */
	BOOT_TIME_NTP,
	BOOT_TIME_OWN /* restored by boot_choose_clock() */
};

struct boot_clock {
	struct env *env;
	int64_t floor_s; /* no time before it is right, in seconds since the epoch */
	enum boot_time set_by;
	bool is_lost;          /* the machine had no credible time of its own */
	bool is_confirmed;     /* by an HTTPS server that the policy vouches for */
	bool is_claim_refused; /* see boot_claim_clock() */
	unsigned int rounds;   /* of asking time servers in vain */
	int64_t own_start_s; /* the machine's own time at CLOCK_MONOTONIC 0; 0: not credible */
	/* Of the machine's own time: by the server's Date, or else by the start of its CA. */
	int64_t server_ahead_s;
	char server_host[FETCH_HOST_SIZE]; /* whose Date that is */
};

/* Puts the clock above its floor, for certificates. Never fails: says what it could not.
 */
void boot_floor_clock(struct boot_clock *clock, const struct policy *policy);

/* Sets the clock by the first of these time servers that has a credible time. True when it was
 * off. Blocks for CLOCK_PATIENCE_MS at most. Never fails: says what it could not. */
bool boot_sync_clock(struct boot_clock *clock, const struct strlist *servers);

/* Holds the clock against that of a server that the policy vouches for, and sets it where
 * they differ. True when the certificate was judged by a clock that was minutes off,
 * which is right now. */
bool boot_confirm_clock(struct boot_clock *clock, const struct role_text *text);

/* Sets the clock forward by what a server of these URLs says, without a check of its
 * certificate; config is of the client that refused it. Returns by how many seconds, 0:
 * not at all. A claim that is far off and not followed is logged, and sets is_claim_refused.
 * Blocks up to 10 s for each URL. */
int64_t boot_claim_clock(struct boot_clock *clock, const struct fetch_config *config,
	const struct strlist *urls);

/* After the role was asked for again: keeps the claimed time if the certificate then
 * held, else takes it back. */
void boot_judge_claim(
	struct boot_clock *clock, int64_t claimed_s, const struct role_text *text);

/* What the clock would say now if nothing had set it in this boot. */
int64_t boot_own_time(const struct boot_clock *clock) MUST_USE;

/* True when the machine had a credible time of its own, and the server's is minutes or more from it. */
bool boot_is_clock_disputed(const struct boot_clock *clock) MUST_USE;

/* Sets the clock to boot_own_time(). */
void boot_restore_clock(struct boot_clock *clock);

/* How far the clock is behind that of an HTTPS server; false if the server does not say. Blocks up to max_ms. */
bool boot_ask_date(struct fetch *fetch, const char *url, unsigned int max_ms,
	int64_t *ret_behind_s) MUST_USE;

/* Likewise of the first of these time servers that answers. Blocks for CLOCK_PATIENCE_MS at most. */
bool boot_ask_time_servers(const struct boot_clock *clock, const struct strlist *servers,
	int64_t *ret_behind_s) MUST_USE;

#endif
