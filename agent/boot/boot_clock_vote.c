/* SPDX-License-Identifier: MIT */
#include "boot/boot_clock_vote.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "base/log.h"
#include "crypto/certificate.h"
#include "fetch/clock_gap.h"
#include "kube/api/api.h"
#include "kube/pki/identity.h"

#define API_SERVERS_MAX 3U
#define API_SERVER_MS 1500U

#define FIX_SERVER "correct the boot server's clock"
#define FIX_MACHINE "check the machine's clock and its battery"

enum verdict {
	VERDICT_NOT_CREDIBLE,
	VERDICT_CLUSTER_FOR_OWN,
	VERDICT_CLUSTER_FOR_SERVER,
	VERDICT_NTP_FOR_OWN,
	VERDICT_NTP_FOR_SERVER,
	VERDICT_RAN_LATER,
	VERDICT_MEMBER,
	VERDICT_NO_EVIDENCE,
};

static const struct {
	bool keeps_own;
	const char *text;
} verdicts[] = {
	[VERDICT_NOT_CREDIBLE] = {true,
		"The machine keeps its time, because it cannot accept the server's: " FIX_SERVER},
	[VERDICT_CLUSTER_FOR_OWN] = {true,
		"The machine keeps its time, which is also the cluster's: " FIX_SERVER
		". If that one is right, give the machines a time server"},
	[VERDICT_CLUSTER_FOR_SERVER] = {false,
		"The machine takes the server's time, which is also the cluster's: " FIX_MACHINE},
	[VERDICT_NTP_FOR_OWN] = {true,
		"The machine keeps its time, which is also the time server's: " FIX_SERVER},
	[VERDICT_NTP_FOR_SERVER] = {false,
		"The machine takes the server's time, which is also the time server's: " FIX_MACHINE},
	[VERDICT_RAN_LATER] = {false,
		"The machine takes the server's time, because its disk has files that are newer than its own time: " FIX_MACHINE},
	[VERDICT_MEMBER] = {true,
		"The machine keeps its time, because it is a member of its cluster at that time: " FIX_SERVER
		". If that one is right, set the machine's clock, or give it a time server"},
	[VERDICT_NO_EVIDENCE] = {false,
		"The machine takes the server's time. If that is wrong, " FIX_SERVER
		" and netboot the machine again; otherwise " FIX_MACHINE},
};

/* Seconds since the epoch at one instant; 0: not known. */
struct evidence {
	int64_t own, server, cluster, ntp;
	int64_t member_from, member_until; /* the validity of kubelet's certificate */
	int64_t last_run;                  /* the OS has run at this time or later */
};

/* A third clock needs no authentication, because it only chooses between the two others. */
static bool supports(int64_t third, int64_t one, int64_t other)
{
	return third && !clock_gap_is_wide(third, one) &&
	       llabs(third - one) < llabs(third - other);
}

static bool is_before(int64_t time, int64_t limit)
{
	return time < limit && clock_gap_is_wide(time, limit);
}

static enum verdict weigh(const struct evidence *seen)
{
	if (supports(seen->cluster, seen->own, seen->server))
		return VERDICT_CLUSTER_FOR_OWN;
	if (supports(seen->cluster, seen->server, seen->own))
		return VERDICT_CLUSTER_FOR_SERVER;
	if (supports(seen->ntp, seen->own, seen->server))
		return VERDICT_NTP_FOR_OWN;
	if (supports(seen->ntp, seen->server, seen->own))
		return VERDICT_NTP_FOR_SERVER;
	if (is_before(seen->own, seen->last_run) &&
		!is_before(seen->server, seen->last_run))
		return VERDICT_RAN_LATER;
	if (seen->own < seen->member_from || seen->own >= seen->member_until)
		return VERDICT_NO_EVIDENCE;
	/* A gap of hours is usually a hardware clock in local time. */
	return clock_gap_is_wide(seen->own, seen->server) ||
			       seen->server >= seen->member_until
		       ? VERDICT_MEMBER
		       : VERDICT_NO_EVIDENCE;
}

static void read_root(const struct env *env, struct evidence *seen)
{
	/* kubelet writes its checkpoints there, and systemd-timesyncd touches its file while it runs. */
	static const char *const stamps[] = {
		"/var/lib/kubelet", "/var/lib/systemd/timesync/clock"};
	struct identity identity CLEANUP(identity_done) = IDENTITY_INIT;
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};
	struct err err = ERR_INIT;
	struct stat st;

	if (identity_read(env, &identity, &err) != 0 ||
		certificate_read(identity.certificates.bytes, identity.certificates.len,
			"kubelet's certificate", &info, &err) < 0)
		return;
	seen->member_from = info.not_before;
	seen->member_until = info.not_after;
	for (size_t i = 0; i < ARRAY_LEN(stamps); i++)
		if (fs_stat(env->target_fd, stamps[i], true, &st) == 0 &&
			st.st_mtime > seen->last_run)
			seen->last_run = st.st_mtime;
}

/* The certificate on a root that the agent cannot open is taken to be valid, unless a role shows that there is none. */
static void read_membership(const struct boot_role *asked, struct evidence *seen)
{
	if (asked->clock->env->target_fd >= 0)
		read_root(asked->clock->env, seen);
	else if (asked->role.cluster.endpoint || !asked->text.bytes.len)
		seen->member_until = INT64_MAX;
}

/* How far the clock is behind that of an API server. One on the boot server's host has no clock of its own. */
static bool ask_cluster(const struct boot_role *asked, int64_t *ret_behind_s)
{
	const struct fetch_config config = {.trust = FETCH_TRUST_CLUSTER,
		.unverified = true,
		.user_agent = asked->client->config.user_agent,
		.limits = FETCH_LIMITS_DEFAULT};
	struct strlist urls CLEANUP(strlist_done) = STRLIST_INIT;
	struct fetch *fetch CLEANUP(fetch_free) = NULL;
	char host[FETCH_HOST_SIZE];

	if (!asked->role.cluster.endpoint || !boot_has_network(asked->network) ||
		api_endpoints(&asked->role.cluster, &urls, NULL) < 0 ||
		fetch_new(asked->clock->env, &config, &fetch, NULL) < 0)
		return false;
	for (size_t i = 0; i < urls.count && i < API_SERVERS_MAX; i++) {
		fetch_url_host(urls.items[i], host);
		if (strcmp(host, asked->clock->server_host) != 0 &&
			boot_ask_date(fetch, urls.items[i], API_SERVER_MS, ret_behind_s))
			return true;
	}
	return false;
}

static enum verdict find_verdict(struct boot_role *asked)
{
	struct strlist servers CLEANUP(strlist_done) = STRLIST_INIT;
	const int64_t now = (int64_t)time(NULL);
	struct evidence seen = {.own = boot_own_time(asked->clock), .server = now};
	int64_t behind_s;

	if (llabs(seen.own - now) <= BOOT_CLOCK_TRUST_S)
		return VERDICT_NOT_CREDIBLE;
	read_membership(asked, &seen);
	/* New machines often come with local time, and have no cluster to wait for yet. */
	if (!seen.member_until && !clock_gap_is_wide(seen.own, now))
		return VERDICT_NO_EVIDENCE;
	if (ask_cluster(asked, &behind_s))
		seen.cluster = now + behind_s;
	else if (asked->clock->set_by == BOOT_TIME_NTP)
		seen.ntp = now;
	else if (seen.member_until && boot_list_time_servers(asked, &servers) &&
		 boot_ask_time_servers(asked->clock, &servers, &behind_s))
		seen.ntp = now + behind_s;
	return weigh(&seen);
}

void boot_choose_clock(struct boot_role *asked)
{
	struct boot_clock *clock = asked->clock;
	struct facts *facts = &asked->network->machine->facts;
	char gap[CLOCK_GAP_TEXT_SIZE], text[ERR_TEXT_MAX];
	enum verdict verdict;
	int64_t own, server;

	if (!boot_is_clock_disputed(clock))
		return;
	verdict = find_verdict(asked);
	own = boot_own_time(clock);
	server = own + clock->server_ahead_s;
	if (verdicts[verdict].keeps_own) {
		boot_restore_clock(clock);
		facts->clock_synced = clock->set_by != BOOT_TIME_NOBODY;
		facts->clock_unix = (int64_t)time(NULL);
	}
	clock->server_ahead_s = 0;
	if (!verdicts[verdict].keeps_own && !clock_gap_is_wide(server, own))
		return;
	(void)snprintf(text, sizeof(text), "%s. %s", clock_gap_describe(server, own, gap),
		verdicts[verdict].text);
	log_event(LOG_LEVEL_WARN, "clock", "warn", "%s", text);
	journal_add(asked->network->journal, "clock", "warn", text);
	report_finish(asked->report, "clock", REPORT_WARN, text);
}
