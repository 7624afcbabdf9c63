/* SPDX-License-Identifier: MIT */
#include "boot/boot_role.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/log.h"
#include "boot/boot_hold.h"
#include "fetch/clock_gap.h"
#include "member/steps/site_guard.h"
#include "model/plan.h"
#include "record/record.h"

/* "Not yet" for longer than this is a matter for a person too: a server that is down, or
 * a machine that nobody has made a role for. */
#define PERSON_MS 300000U

/* Between two tries, where the server does not say how long. */
#define FIRST_PAUSE_MS 1000U
#define LAST_PAUSE_MS 60000U

/* A DHCP server that is there has answered by then. */
#define OTHERS_MS 3000U

uint64_t boot_role_deadline(const struct boot_role *asked)
{
	const struct boot_network *network = asked->network;

	if (boot_is_new(network->machine) && !network->options->is_by_kexec)
		return UINT64_MAX;
	return asked->since_ms + 1000ULL * network->options->rolewait_s;
}

bool boot_list_time_servers(const struct boot_role *asked, struct strlist *ret)
{
	const struct strlist *const lists[] = {&asked->network->options->ntp,
		&asked->network->machine->facts.lease.ntp, &asked->role.ntp};

	for (size_t l = 0; l < ARRAY_LEN(lists); l++)
		strlist_add_all(ret, lists[l]);
	return boot_has_network(asked->network) && !ret->failed;
}

bool boot_sync_by_all(struct boot_role *asked)
{
	struct strlist servers CLEANUP(strlist_done) = STRLIST_INIT;

	return boot_list_time_servers(asked, &servers) &&
	       boot_sync_clock(asked->clock, &servers);
}

int boot_ask_once(struct boot_role *asked, struct role_text *ret, struct err *err)
{
	const struct boot_network *network = asked->network;
	struct role_request request = {.urls = &network->options->role_urls,
		.facts = &network->machine->facts,
		.policy = asked->policy,
		.fetch = asked->client->fetch,
		.until_ms = boot_role_deadline(asked)};
	return role_source_get(network->machine->env, &request, ret, err);
}

/* Asks again by the time that a server claims, where there is no other. */
static int ask_by_claim(struct boot_role *asked, struct role_text *ret, struct err *err)
{
	int64_t claimed_s = boot_claim_clock(asked->clock, &asked->client->config,
		&asked->network->options->role_urls);
	int rc;

	if (!claimed_s)
		return -E_TLS; /* err has the cause already */
	rc = boot_ask_once(asked, ret, err);
	boot_judge_claim(asked->clock, claimed_s, ret);
	return rc;
}

/* The server's certificate was judged by a wrong clock: asks again over a new connection. A
 * URL that works once says so now, and the first answer stands. */
static int ask_anew(
	struct boot_role *asked, int first_rc, struct role_text *ret, struct err *err)
{
	struct role_text second = {.is_signed = false};
	struct err why = ERR_INIT;
	int rc = boot_open_client(asked->client, asked->network, asked->policy, &why);

	if (rc == 0)
		rc = boot_ask_once(asked, &second, &why);
	if (first_rc == 0 && rc < 0 && second.dated)
		return 0;
	role_text_done(ret);
	*ret = second;
	*err = why;
	return rc;
}

/* Gets the role's bytes with the right time. */
static int ask(struct boot_role *asked, struct role_text *ret, struct err *err)
{
	struct boot_clock *clock = asked->clock;
	int rc;

	TRY(boot_follow_network(asked->client, asked->network, asked->policy, err));
	rc = boot_ask_once(asked, ret, err);
	/* Perhaps by the fault of this machine's clock. */
	if (rc == -E_TLS && boot_sync_by_all(asked))
		rc = boot_ask_once(asked, ret, err);
	if (rc == -E_TLS)
		rc = ask_by_claim(asked, ret, err);
	if (boot_confirm_clock(clock, ret))
		rc = ask_anew(asked, rc, ret, err);
	asked->network->machine->facts.clock_synced = clock->set_by != BOOT_TIME_NOBODY;
	return rc;
}

/* Every mistake, for the console. Without memory the first one, in err, must do. */
static void keep_mistakes(struct strlist *ret, const struct role_mistakes *mistakes)
{
	size_t kept =
		mistakes->count < ROLE_MISTAKES_MAX ? mistakes->count : ROLE_MISTAKES_MAX;

	for (size_t i = 0; i < kept; i++)
		if (strlist_printf(ret, "line %u, column %u: %s", mistakes->items[i].line,
			    mistakes->items[i].column, mistakes->items[i].text) < 0)
			return;
}

/* The last accepted serial, from the disk that the role names. Another disk's counts only
 * with its signature: whoever may write a file there could lock the operator out. */
static uint64_t last_serial(const struct boot_machine *machine, const struct role *role)
{
	const struct fact_partition *root = NULL;

	if (machine->prepared.is_signed)
		return machine->prepared.serial;
	if (!machine->prepared.found ||
		plan_find_os(&machine->facts, &role->os, &root, NULL) < 0)
		return 0;
	return strcmp(root->path, machine->prepared.device) == 0
		       ? machine->prepared.serial
		       : 0;
}

int boot_check_fresh(
	struct boot_machine *machine, const struct role *role, struct err *err)
{
	TRY(boot_find_named(machine, &role->os, err));
	return role_check_fresh(
		role, (int64_t)time(NULL), last_serial(machine, role), err);
}

/* What the role itself asks for: this machine, this time, no older than before. */
static int check_role(struct boot_machine *machine, const struct role *role,
	bool is_signed, struct err *err)
{
	/* Freshness comes second: it needs the disk that the role names, and even an expired role identifies that disk. */
	TRY(role_accept(role, is_signed, &machine->facts, 0, 0, err));
	return boot_check_fresh(machine, role, err);
}

/* Takes both over, on success. */
static void accept_role(
	struct boot_role *asked, struct role_text *text, struct role *role, bool is_stale)
{
	role_done(&asked->role);
	role_text_done(&asked->text);
	asked->role = *role;
	asked->text = *text;
	asked->is_stale = is_stale;
	*role = (struct role){.name = NULL};
	*text = (struct role_text){.is_signed = false};
}

/* Whether text is a role that is for this machine and acceptable. */
static int read_role(struct boot_role *asked, const struct role_text *text,
	struct role *ret, struct err *err)
{
	struct role_mistakes mistakes = {.count = 0};
	int rc = role_parse(buf_text(&text->bytes), text->bytes.len, ret, &mistakes, err);

	if (rc < 0)
		keep_mistakes(&asked->mistakes, &mistakes);
	else if (ret->not_after && asked->clock->set_by == BOOT_TIME_NOBODY)
		(void)boot_sync_by_all(asked);
	if (rc == 0)
		rc = check_role(asked->network->machine, ret, text->is_signed, err);
	return rc < 0 ? err_wrap(err, "role from %s", text->from) : 0;
}

/* One try. *ret_retry_after_s is what a server asked for. */
static int try_role(
	struct boot_role *asked, unsigned int *ret_retry_after_s, struct err *err)
{
	struct role_text text = {.is_signed = false};
	struct role role CLEANUP(role_done) = {.name = NULL};
	int rc;

	strlist_done(&asked->mistakes);
	rc = ask(asked, &text, err);
	*ret_retry_after_s = text.retry_after_s;
	asked->has_reached_server |= rc == 0 || text.proof >= NET_PROOF_SERVER;
	buf_done(&asked->watch.offered);
	buf_add_str(&asked->watch.offered, buf_text(&text.bytes));
	if (rc == 0)
		rc = read_role(asked, &text, &role, err);
	if (rc == 0)
		accept_role(asked, &text, &role, false);
	/* It was asked at all, and over what is still in use. */
	else if (asked->network->net && text.proof && !asked->network->next)
		net_doubt(asked->network->net, text.proof, err->text);
	role_text_done(&text);
	return rc;
}

/* The role was trusted when it was accepted. Its signature is verified again, because the
 * image may ask for one by now; not its notAfter, because a provisioning server that is dead
 * must not keep a rack from its OS. */
int boot_take_kept_role(struct boot_role *asked, struct err *err)
{
	struct boot_machine *machine = asked->network->machine;
	const struct root_prepared *prepared = &machine->prepared;
	struct role_text text = {.origin = POLICY_ORIGIN_LOCAL};
	struct role_mistakes mistakes = {.count = 0};
	struct role role CLEANUP(role_done) = {.name = NULL};
	int rc;

	TRY(boot_search(machine, err));
	if (!prepared->found)
		return err_set(err, E_ROOT,
			"no disk has an OS that is known to be this machine's: only a server can give the role");
	if (prepared->is_behind)
		return err_set(err, E_ROOT,
			"the last role is on a root that only the OS's own initramfs can open");
	(void)str_copy(text.from, sizeof(text.from), RECORD_ROLE " of the root");
	rc = asked->policy->require_signature && !prepared->is_signed
		     ? err_set(err, E_TRUST,
			       "it is not signed by a key of the image's policy, which asks for that (require-signature)")
		     : role_parse(buf_text(&prepared->role), prepared->role.len, &role,
			       &mistakes, err);
	if (rc < 0)
		return err_wrap(err, "the role kept from an earlier boot%s",
			mistakes.has_unknown
				? ", which may be for a newer release than this image"
				: "");
	text.is_signed = prepared->is_signed;
	buf_add(&text.signature, prepared->signature.bytes, prepared->signature.len);
	if (buf_add(&text.bytes, prepared->role.bytes, prepared->role.len) < 0 ||
		text.signature.failed) {
		role_text_done(&text);
		return err_set(err, E_BUG, "keep the role: out of memory");
	}
	accept_role(asked, &text, &role, true);
	return 0;
}

/* Until the next try, or the end of a prepared machine's patience. */
static void wait_for_next_try(struct boot_role *asked, unsigned int tries,
	unsigned int pause_ms, const struct err *err)
{
	struct boot_network *network = asked->network;
	const char *last_role = boot_last_resort(network->machine);
	uint64_t now = network->machine->env->now_ms(), end = boot_role_deadline(asked);
	char next[24];
	struct wait wait = {
		.step = "role",
		.what = network->options->role_urls.count ? "the provisioning server"
							  : "a role",
		.since_ms = asked->since_ms,
		.seen = err->text,
		.next = last_role,
		.next_ms = end,
	};
	bool may_heal = err_class(err->code) == ERR_CLASS_RETRY;

	(void)snprintf(next, sizeof(next), "try %u", tries + 2);
	if (now + pause_ms < end) {
		wait.next = next;
		wait.next_ms = now + pause_ms;
		wait.end = end == UINT64_MAX ? NULL : last_role;
		wait.end_ms = end == UINT64_MAX ? 0 : end;
	}
	if (may_heal && now - asked->since_ms < PERSON_MS) {
		boot_wait(network, wait.next_ms, &wait);
		return;
	}
	if (wait.next == next)
		wait.next = NULL; /* it tries again */
	boot_hold(network, &wait, err, &asked->mistakes);
}

/* 0; 1 when the kept role is of no use; -1 when no OS was prepared for this machine, so that
 * only the server can help. */
static int use_kept_role(
	struct boot_role *asked, const struct err *last, struct err *ret_why)
{
	const struct boot_network *network = asked->network;
	struct err err = ERR_INIT;

	if (boot_take_kept_role(asked, &err) < 0) {
		bool prepared = network->machine->prepared.found;

		/* A new machine has lost nothing. */
		log_event(prepared ? LOG_LEVEL_ERROR : LOG_LEVEL_NOTICE, "role",
			prepared ? "failed" : "none", "%s", err.text);
		*ret_why = err;
		return prepared ? 1 : -1;
	}
	log_event(LOG_LEVEL_WARN, "role", "stale",
		"role=stale: no new role in %llu s (%s); going on with the last accepted one, serial %llu",
		(unsigned long long)(network->machine->env->now_ms() - asked->since_ms) /
			1000,
		last->text, (unsigned long long)asked->role.serial);
	journal_add(network->journal, "role", "stale", last->text);
	report_finish(asked->report, "role", REPORT_WARN, "role=stale");
	return 0;
}

/* Other networks get a moment to answer before a person is called. True when there is one. */
static bool finds_other_network(struct boot_network *network)
{
	unsigned int before = network->changes;

	if (network->net && net_has_untried(network->net))
		boot_wait(network, network->machine->env->now_ms() + OTHERS_MS, NULL);
	return network->changes != before;
}

/* A wrong clock dates the server's certificate, and a signed role's notAfter and serial. Waiting does not correct it. */
static bool is_refused_by_clock(const struct boot_clock *clock, int code)
{
	if (code == -E_TLS)
		return clock->is_claim_refused;
	return (code == -E_ROLE_EXPIRED || code == -E_ROLE_SERIAL) &&
	       boot_is_clock_disputed(clock) &&
	       clock_gap_is_wide(clock->server_ahead_s, 0);
}

/* As boot_get_role(), without what goes before and after it. */
static int ask_until_answered(struct boot_role *asked, struct err *err)
{
	struct env *env = asked->network->machine->env;
	struct backoff backoff = {.first_ms = FIRST_PAUSE_MS, .last_ms = LAST_PAUSE_MS};

	for (unsigned int tries = 0;; tries++) {
		unsigned int retry_after_s = 0, pause_ms;
		struct err last = ERR_INIT;
		int kept, rc = try_role(asked, &retry_after_s, &last);

		if (rc == 0 || rc == -E_BUG) {
			*err = last;
			return rc;
		}
		if (err_class(rc) != ERR_CLASS_RETRY &&
			finds_other_network(asked->network))
			continue;
		if (is_refused_by_clock(asked->clock, rc) &&
			!boot_is_new(asked->network->machine) &&
			(kept = use_kept_role(asked, &last, err)) >= 0)
			return kept;
		if (asked->network->net)
			net_describe_tried(asked->network->net, &last);
		pause_ms = boot_pause_ms(env, rc, &backoff);
		if (retry_after_s && err_class(rc) == ERR_CLASS_RETRY)
			pause_ms = retry_after_s * 1000U + env_jitter(env, 1000U);
		if (rc == -E_NOT_YET)
			boot_introduce(asked);
		boot_watch_begin(asked);
		wait_for_next_try(asked, tries, pause_ms, &last);
		if (boot_watch_end(asked) || env->now_ms() < boot_role_deadline(asked))
			continue;
		if (asked->network->options->is_by_kexec && !asked->has_reached_server)
			return err_set(err, E_NET, "%s", last.text);
		kept = use_kept_role(asked, &last, err);
		if (kept >= 0)
			return kept;
		if (asked->network->options->is_by_kexec)
			return err->code;
	}
}

/* True if the role is from an out-of-date site, and the last good role has replaced it. */
static bool keeps_newer_role(struct boot_role *asked)
{
	const struct root_prepared *prepared = &asked->network->machine->prepared;
	struct err why = ERR_INIT;

	if (site_guard(&asked->role, &asked->text.history, &prepared->role,
		    prepared->mark, &why) == 0 ||
		boot_take_kept_role(asked, &(struct err)ERR_INIT) < 0)
		return false;
	log_event(LOG_LEVEL_WARN, "role", "warn", "%s", why.text);
	journal_add(asked->network->journal, "role", "stale", why.text);
	report_finish(asked->report, "role", REPORT_WARN, why.text);
	return true;
}

int boot_get_role(struct boot_role *asked, struct err *err)
{
	const struct role_text *text = &asked->text;
	struct waits *waits = &asked->network->machine->env->waits;
	int rc;

	report_start(asked->report, "role", "asking for the role");
	waits->step = "role";
	rc = ask_until_answered(asked, err);
	wait_end(waits, NULL);
	waits->step = NULL;
	if (rc != 0 || asked->is_stale || keeps_newer_role(asked))
		return rc;
	log_event(LOG_LEVEL_NOTICE, "role", "accepted", "'%s' from %s%s%s%.0llu",
		asked->role.name, text->from, text->is_signed ? ", signed" : "",
		asked->role.serial ? ", serial " : "",
		(unsigned long long)asked->role.serial);
	journal_add(asked->network->journal, "role", "accepted", text->from);
	report_finish(asked->report, "role", REPORT_SUCCESS, "accepted");
	return 0;
}

void boot_role_done(struct boot_role *asked)
{
	buf_done(&asked->watch.offered);
	buf_done(&asked->watch.revision);
	buf_done(&asked->watch.inventory.sent);
	role_done(&asked->role);
	role_text_done(&asked->text);
	strlist_done(&asked->mistakes);
}
