/* SPDX-License-Identifier: MIT */
#include "boot/boot_clock.h"

#include <string.h>
#include <time.h>

#include "base/log.h"
#include "crypto/certificate.h"
#include "net/clock.h"

/* Clocks that are further apart than this are not both right. */
#define TRUST_S 300
/* A Date has whole seconds. */
#define DATE_S 2
#define CLAIM_MS 10000U

/* The CA's own notBefore is a floor too: no clock before it is right. */
static int64_t floor_of(const struct policy *policy)
{
	const struct certificate_text cas = {
		policy->ca_pem.bytes, policy->ca_pem.len, "/" POLICY_DIR "/ca"};
	int64_t floor = clock_build_floor(), start;
	struct err err = ERR_INIT;

	if (!cas.len)
		return floor;
	if (certificate_latest_start(&cas, &start, NULL, &err) == 0)
		return start > floor ? start : floor;
	log_event(LOG_LEVEL_WARN, "policy", "warn", "%s, ignoring that CA", err.text);
	return floor;
}

static struct clock_window credible_window(const struct boot_clock *clock)
{
	return (struct clock_window){clock->floor_s, clock->floor_s + CLOCK_CREDIBLE_S};
}

void boot_floor_clock(struct boot_clock *clock, const struct policy *policy)
{
	enum clock_floor_change change = CLOCK_FLOOR_KEPT;
	struct err err = ERR_INIT;

	clock->floor_s = floor_of(policy);
	if (clock_apply_floor(clock->env, clock->floor_s, &change, &err) < 0)
		log_event(LOG_LEVEL_WARN, "clock", "warn", "%s, ignoring", err.text);
	clock->is_lost = change != CLOCK_FLOOR_KEPT;
	if (clock->is_lost)
		log_event(LOG_LEVEL_WARN, "clock", "floor",
			"the clock was %s the credible time and was set to this image's build time; check the RTC battery",
			change == CLOCK_FLOOR_RAISED ? "before" : "after");
}

bool boot_sync_clock(struct boot_clock *clock, const struct strlist *servers)
{
	struct clock_window window = credible_window(clock);
	struct clock_result result;
	struct err err = ERR_INIT;

	if (!servers->count)
		return false;
	if (clock->is_confirmed) {
		window.from_s = (int64_t)time(NULL) - TRUST_S;
		window.to_s = window.from_s + 2 * (int64_t)TRUST_S;
	}
	if (clock_sync(clock->env, servers, &window, &result, &err) < 0) {
		/* Once is news, for weeks it is not. */
		log_event(clock->rounds++ ? LOG_LEVEL_DEBUG : LOG_LEVEL_WARN, "clock",
			"warn", "%s, going on", err.text);
		return false;
	}
	clock->set_by = BOOT_TIME_NTP;
	log_event(LOG_LEVEL_INFO, "clock", "done", "%s says we were off by %lld ms%s",
		result.server, (long long)result.skew_ms, result.stepped ? ", set" : "");
	return result.stepped;
}

/* Where it is not allowed (a container), the clock is somebody else's business. */
static bool shift(struct boot_clock *clock, int64_t by_s)
{
	struct err err = ERR_INIT;

	if (clock_shift(clock->env, by_s, &err) == 0)
		return true;
	log_event(LOG_LEVEL_WARN, "clock", "warn", "%s, ignoring", err.text);
	return false;
}

static bool is_credible(const struct boot_clock *clock, int64_t behind_s)
{
	struct clock_window window = credible_window(clock);
	int64_t then = (int64_t)time(NULL) + behind_s;

	return then >= window.from_s && then <= window.to_s;
}

bool boot_confirm_clock(struct boot_clock *clock, const struct role_text *text)
{
	long long behind = text->behind_s;
	bool apart = behind > TRUST_S || behind < -TRUST_S;

	if (!text->dated)
		return false;
	if (!is_credible(clock, behind)) {
		log_event(LOG_LEVEL_WARN, "clock", "warn",
			"%s: its clock is %lld s from this machine's, which is not credible, ignoring; fix it",
			text->from, behind);
		return false;
	}
	if (apart || (clock->set_by == BOOT_TIME_NOBODY &&
			     (behind >= DATE_S || behind <= -DATE_S))) {
		if (!shift(clock, behind))
			return false;
		log_event(apart ? LOG_LEVEL_WARN : LOG_LEVEL_INFO, "clock", "done",
			"set by that of %s: it was %lld s %s%s", text->from,
			behind < 0 ? -behind : behind, behind < 0 ? "ahead" : "behind",
			apart && clock->set_by == BOOT_TIME_NTP
				? "; the time server is wrong, fix it"
				: "");
	}
	if (apart || clock->set_by == BOOT_TIME_NOBODY)
		clock->set_by = BOOT_TIME_HTTPS;
	clock->is_confirmed = true;
	return apart;
}

/* Seconds that a server claims to be ahead of this machine. It is asked for its front
 * page: the role's own URL may work only once. */
static int64_t claimed_by(struct fetch *stranger, const char *url)
{
	const size_t scheme = strlen("https://");
	struct buf front CLEANUP(buf_done) = BUF_INIT;
	struct fetch_request get = {.limit = 65536, .stay = true, .max_ms = CLAIM_MS};
	struct fetch_answer answer = {.status = 0};

	if (!str_has_prefix(url, "https://"))
		return 0;
	buf_add(&front, url, scheme + strcspn(url + scheme, "/?#"));
	if (buf_add_str(&front, "/") < 0)
		return 0;
	get.url = front.bytes;
	/* Every answer has a Date, a refusal too (RFC 9110 6.6.1). */
	IGNORE_RESULT(fetch_status(stranger, &get, &answer, NULL));
	return answer.dated ? answer.behind_s : 0;
}

int64_t boot_claim_clock(struct boot_clock *clock, const struct fetch_config *config,
	const struct strlist *urls)
{
	/* A client that believes any server and tells it nothing about this machine. */
	const struct fetch_config stranger = {.unverified = true,
		.user_agent = config->user_agent,
		.limits = config->limits,
		.idle = config->idle,
		.idle_context = config->idle_context};
	struct fetch *fetch CLEANUP(fetch_free) = NULL;

	if (clock->set_by != BOOT_TIME_NOBODY ||
		fetch_new(clock->env, &stranger, &fetch, NULL) < 0)
		return 0;
	for (size_t i = 0; i < urls->count; i++) {
		int64_t behind = claimed_by(fetch, urls->items[i]);

		if (behind > TRUST_S && is_credible(clock, behind))
			return shift(clock, behind) ? behind : 0;
	}
	return 0;
}

void boot_judge_claim(
	struct boot_clock *clock, int64_t claimed_s, const struct role_text *text)
{
	if (!text->dated) {
		(void)shift(clock, -claimed_s);
		return;
	}
	log_event(LOG_LEVEL_WARN, "clock", "done",
		"no time server, and the clock was %lld s behind that of %s, whose certificate was not valid yet: set; name a time server and check the RTC battery",
		(long long)claimed_s, text->from);
}
