/* SPDX-License-Identifier: MIT */
#include "boot/boot_clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "base/log.h"
#include "crypto/certificate.h"
#include "fetch/clock_gap.h"
#include "net/clock.h"

#define OWN_START_FILE "run/promenade/own-clock"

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

static int64_t uptime_s(void)
{
	struct timespec now = {0, 0};

	(void)clock_gettime(CLOCK_MONOTONIC, &now); /* cannot fail on Linux */
	return now.tv_sec;
}

int64_t boot_own_time(const struct boot_clock *clock)
{
	return clock->own_start_s + uptime_s();
}

/* The policy's CA is no bound here, because the server may have issued it by a wrong clock. The file is for the next
 * worker of this boot, which finds a clock that has been set. */
static void remember_own_time(struct boot_clock *clock)
{
	const int64_t now = (int64_t)time(NULL), built = clock_build_floor();
	uint64_t start_s;
	char line[24];

	if (fs_read_line(clock->env->run_fd, OWN_START_FILE, line, sizeof(line)) == 0 &&
		str_to_u64(line, INT64_MAX / 2, &start_s)) {
		clock->own_start_s = (int64_t)start_s;
		return;
	}
	if (now >= built && now <= built + CLOCK_CREDIBLE_S)
		clock->own_start_s = now - uptime_s();
	(void)snprintf(line, sizeof(line), "%lld\n", (long long)clock->own_start_s);
	/* Only a crash of this worker would make the file necessary. */
	IGNORE_RESULT(
		env_write_run(clock->env, OWN_START_FILE, BUF_OF(line), 0600, NULL));
}

bool boot_is_clock_disputed(const struct boot_clock *clock)
{
	return clock->own_start_s && llabs(clock->server_ahead_s) > BOOT_CLOCK_TRUST_S;
}

void boot_floor_clock(struct boot_clock *clock, const struct policy *policy)
{
	enum clock_floor_change change = CLOCK_FLOOR_KEPT;
	struct err err = ERR_INIT;

	remember_own_time(clock);
	clock->floor_s = floor_of(policy);
	if (clock_apply_floor(clock->env, clock->floor_s, &change, &err) < 0)
		log_event(LOG_LEVEL_WARN, "clock", "warn", "%s, ignoring", err.text);
	clock->server_ahead_s = (int64_t)time(NULL) - boot_own_time(clock);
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
		window.from_s = (int64_t)time(NULL) - BOOT_CLOCK_TRUST_S;
		window.to_s = window.from_s + 2 * (int64_t)BOOT_CLOCK_TRUST_S;
	}
	if (clock_sync(clock->env, servers, &window, &result, &err) < 0) {
		/* Once is news, for weeks it is not. */
		log_event(clock->rounds++ ? LOG_LEVEL_DEBUG : LOG_LEVEL_WARN, "clock",
			"warn", "%s, going on", err.text);
		return false;
	}
	clock->set_by = BOOT_TIME_NTP;
	if (!*clock->server_host)
		clock->server_ahead_s = 0; /* the time server agrees with the CA */
	log_event(LOG_LEVEL_INFO, "clock", "done", "%s says we were off by %lld ms%s",
		result.server, (long long)result.skew_ms, result.stepped ? ", set" : "");
	return result.stepped;
}

bool boot_ask_time_servers(const struct boot_clock *clock, const struct strlist *servers,
	int64_t *ret_behind_s)
{
	const struct clock_window window = {
		clock_build_floor(), clock->floor_s + CLOCK_CREDIBLE_S};
	struct clock_result result;
	struct err err = ERR_INIT;

	if (clock_ask(clock->env, servers, &window, &result, &err) < 0)
		return false;
	*ret_behind_s = result.skew_ms / 1000;
	return true;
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

void boot_restore_clock(struct boot_clock *clock)
{
	const int64_t by_s = boot_own_time(clock) - (int64_t)time(NULL);

	if (llabs(by_s) > BOOT_CLOCK_TRUST_S && shift(clock, by_s))
		clock->set_by = BOOT_TIME_OWN;
}

static bool is_credible(const struct boot_clock *clock, int64_t behind_s)
{
	struct clock_window window = credible_window(clock);
	int64_t then = (int64_t)time(NULL) + behind_s;

	return then >= window.from_s && then <= window.to_s;
}

bool boot_confirm_clock(struct boot_clock *clock, const struct role_text *text)
{
	const int64_t moved_s = (int64_t)time(NULL) - boot_own_time(clock);
	long long behind = text->behind_s;
	bool apart = llabs(behind) > BOOT_CLOCK_TRUST_S;

	if (!text->dated)
		return false;
	if (is_credible(clock, behind) || llabs(moved_s) <= BOOT_CLOCK_TRUST_S)
		clock->server_ahead_s = moved_s + behind;
	(void)str_copy(clock->server_host, sizeof(clock->server_host), text->host);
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

/* The server is asked for its front page: the role's own URL may work only once. */
bool boot_ask_date(
	struct fetch *fetch, const char *url, unsigned int max_ms, int64_t *ret_behind_s)
{
	const size_t scheme = strlen("https://");
	struct buf front CLEANUP(buf_done) = BUF_INIT;
	struct fetch_request get = {.limit = 65536, .stay = true, .max_ms = max_ms};
	struct fetch_answer answer = {.status = 0};

	if (!str_has_prefix(url, "https://"))
		return false;
	buf_add(&front, url, scheme + strcspn(url + scheme, "/?#"));
	if (buf_add_str(&front, "/") < 0)
		return false;
	get.url = front.bytes;
	/* Every answer has a Date, a refusal too (RFC 9110 6.6.1). */
	IGNORE_RESULT(fetch_status(fetch, &get, &answer, NULL));
	if (answer.dated)
		*ret_behind_s = answer.behind_s;
	return answer.dated;
}

static void refuse_claim(struct boot_clock *clock, int64_t behind_s)
{
	const int64_t now = (int64_t)time(NULL);
	char gap[CLOCK_GAP_TEXT_SIZE];

	if (!clock_gap_is_wide(now + behind_s, now) || clock->is_claim_refused)
		return;
	clock->is_claim_refused = true;
	log_event(LOG_LEVEL_WARN, "clock", "warn",
		"%s. The machine keeps its time, and rejects the server's certificate: correct the boot server's clock and issue its certificate again, or if that clock is right, the machine's",
		clock_gap_describe(now + behind_s, now, gap));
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

	if (fetch_new(clock->env, &stranger, &fetch, NULL) < 0)
		return 0;
	for (size_t i = 0; i < urls->count; i++) {
		int64_t behind;

		if (!boot_ask_date(fetch, urls->items[i], CLAIM_MS, &behind))
			continue;
		if ((clock->set_by == BOOT_TIME_NOBODY ||
			    clock->set_by == BOOT_TIME_OWN) &&
			behind > BOOT_CLOCK_TRUST_S && is_credible(clock, behind))
			return shift(clock, behind) ? behind : 0;
		refuse_claim(clock, behind);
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
