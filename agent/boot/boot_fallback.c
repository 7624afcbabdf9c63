/* SPDX-License-Identifier: MIT */
/* A machine that was prepared in an earlier boot gets to its OS whatever becomes of this
 * one: after three failed attempts with its role it tries the last good one, then it
 * enters the OS as it is. Attempts are counted across workers, because some end by a
 * crash. */
#include "boot/boot_fallback.h"

#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "boot/boot_clock_vote.h"
#include "boot/boot_hold.h"
#include "crypto/secret.h"
#include "host/probe/probe.h"
#include "member/steps/steps.h"
#include "model/plan.h"
#include "model/storage.h"
#include "report/phone_home.h"
#include "steps/behind.h"
#include "steps/run.h"

#define FAILURES_FILE "run/promenade/failures"

/* How long the last events may hold the machine. */
#define DRAIN_MS 10000U

/* By the number of attempts that failed; then the server is asked anew. */
static const enum boot_way ways[] = {
	[BOOT_TRIES] = BOOT_WAY_LAST_GOOD, /* BOOT_WAY_ROLE before */
	[BOOT_TRIES + 1] = BOOT_WAY_ENTER,
	[BOOT_TRIES + 2] = BOOT_WAY_ENTER_OFFLINE,
};

enum boot_way boot_way(
	const struct boot_attempts *attempts, const struct boot_machine *machine)
{
	return machine->prepared.found ? ways[attempts->failures % ARRAY_LEN(ways)]
				       : BOOT_WAY_ROLE;
}

void boot_read_failures(struct boot_attempts *attempts, const struct env *env)
{
	char line[16];
	uint64_t failures;

	if (fs_read_line(env->run_fd, FAILURES_FILE, line, sizeof(line)) == 0 &&
		str_to_u64(line, 1000, &failures))
		attempts->failures = (unsigned int)failures;
}

/* The way after the next failure is of no use when it repeats what failed: the last good
 * role where that was the one, and the network where no role has come yet. */
static unsigned int skip_useless(const struct boot_role *asked, unsigned int failures)
{
	const struct buf *used = &asked->text.bytes,
			 *kept = &asked->network->machine->prepared.role;

	if (ways[failures % ARRAY_LEN(ways)] != BOOT_WAY_LAST_GOOD)
		return failures;
	if (!asked->role.name)
		return failures + 2;
	return failures + (used->len == kept->len &&
				  memcmp(buf_text(used), buf_text(kept), used->len) == 0);
}

void boot_begin_attempt(struct boot_attempts *attempts, const struct boot_role *asked)
{
	const struct env *env = asked->network->machine->env;
	char line[16];

	attempts->gate_refused = false;
	attempts->failures_next = skip_useless(asked, attempts->failures + 1);
	(void)snprintf(line, sizeof(line), "%u\n", attempts->failures_next);
	/* Without it a crash is not counted, which holds the machine as long as it
	 * crashes. */
	IGNORE_RESULT(env_write_run(env, FAILURES_FILE, BUF_OF(line), 0600, NULL));
}

/* When a prepared machine enters its OS anyway; text has room for the words. */
static void add_outlook(const struct boot_attempts *attempts,
	const struct boot_machine *machine, struct wait *wait, char text[96])
{
	unsigned int more = BOOT_TRIES + 1 - attempts->failures % ARRAY_LEN(ways);

	if (!machine->prepared.found)
		return;
	if (attempts->gate_refused) {
		wait->end = "it stays here as long as a rule of its role refuses it";
	} else if (boot_way(attempts, machine) >= BOOT_WAY_ENTER) {
		wait->next = "enters its installed OS as it is";
	} else {
		(void)snprintf(text, 96,
			"after at most %u more failure%s it enters its installed OS as it is",
			more, more == 1 ? "" : "s");
		wait->end = text;
	}
}

/* The label is the default of `promenade serve`, whose operator has never written it. A missing driver has its own message. */
static bool lacks_os(const struct boot_role *asked, const struct err *err)
{
	const struct facts *facts = &asked->network->machine->facts;
	const struct role_os *os = &asked->role.os;

	return err->code == -E_ROOT && asked->network->options->source &&
	       !os->install.present && os->root.label &&
	       strcmp(os->root.label, "root") == 0 &&
	       !asked->network->machine->prepared.found && !facts->unclaimed_count &&
	       !storage_has_refused(facts) && !plan_sees_root(facts, &os->root);
}

void boot_end_attempt(struct boot_attempts *attempts, struct boot_role *asked,
	const struct err *err, struct backoff *backoff)
{
	struct boot_network *network = asked->network;
	struct boot_machine *machine = network->machine;
	unsigned int patience_ms = network->options->rolewait_s * 1000 / (BOOT_TRIES - 1);
	unsigned int pause_ms = boot_pause_ms(machine->env, err->code, backoff);
	uint64_t now_ms = machine->env->now_ms();
	char end[96];
	struct wait wait = {.step = "boot", .since_ms = now_ms};
	struct err why = ERR_INIT;

	if (boot_search(machine, &why) < 0)
		log_event(LOG_LEVEL_WARN, "root", "search", "%s, ignoring", why.text);
	/* Gates judge by the role, which may be corrected by now: ask the server again. */
	attempts->failures = attempts->gate_refused ? 0 : attempts->failures_next;
	/* A prepared machine must not be kept from its OS for long. */
	if (machine->prepared.found && !attempts->gate_refused && pause_ms > patience_ms)
		pause_ms = patience_ms > 1000 ? patience_ms : 1000;
	wait.next_ms = now_ms + pause_ms;
	add_outlook(attempts, machine, &wait, end);
	if (lacks_os(asked, err)) {
		IGNORE_RESULT(err_set(&why, E_ROOT,
			"this machine has no operating system on a file system labelled 'root': set 'serve: {nodeOS: true}' in %s to install one, or name an existing one in os.root",
			network->options->source));
		err = &why;
	}
	report_finish(asked->report, "prepare", REPORT_FAIL, err->text);
	boot_watch_begin(asked);
	boot_hold(network, &wait, err, &attempts->refusals);
	if (boot_watch_end(asked))
		attempts->failures = 0;
	wait_end(&machine->env->waits, wait.step);
}

static const struct fact_partition *find_partition(
	const struct facts *facts, const char *path)
{
	const struct fact_partition *part;

	FOR_EACH_PARTITION (part, facts)
		if (strcmp(part->path, path) == 0)
			return part;
	return NULL;
}

/* A role that is only good for entering the OS: the defaults of `os:`. */
static int take_bare_role(struct boot_role *asked, struct err *err)
{
	static const char text[] =
		"{apiVersion: promenade/v1, kind: Role, name: as-it-is}";
	struct role_mistakes mistakes = {.count = 0};

	role_done(&asked->role);
	return role_parse(text, sizeof(text) - 1, &asked->role, &mistakes, err);
}

void boot_say_fallback(const struct boot_role *asked, const char *state,
	const struct err *last, const char *what)
{
	const struct boot_machine *machine = asked->network->machine;
	const char *url = asked->role.report.phone_home;
	char text[ERR_TEXT_MAX];

	(void)snprintf(text, sizeof(text),
		"this machine could not be prepared, so %s; the last error: %s", what,
		last->code ? last->text : "the agent crashed; see `promenade status`");
	log_event(LOG_LEVEL_ERROR, "boot", state, "%s", text);
	journal_add(asked->network->journal, "boot", state, text);
	report_fallback(asked->report, "prepare", text);
	if (asked->client->fetch && url)
		phone_home(machine->env, &asked->client->config, url,
			&(struct phone_home){&machine->facts, asked->role.name, text});
}

/* Runs a step of the plan that only enters the OS, and all after it. */
static int run_entry(
	struct boot_role *asked, size_t from, enum role_pivot *ret_pivot, struct err *err)
{
	struct boot_machine *machine = asked->network->machine;
	const struct fact_partition *root =
		find_partition(&machine->facts, machine->prepared.device);
	struct plan plan;
	struct step_context context = {.steps = &all_steps,
		.env = machine->env,
		.report = asked->report,
		.facts = &machine->facts,
		.role = &asked->role,
		.plan = &plan};
	struct run run = {.context = &context,
		.journal = asked->network->journal,
		.report = asked->report};

	plan_enter(&machine->facts, &asked->role, root, &plan);
	TRY(run_plan(&run, from, err));
	*ret_pivot = context.pivot;
	return 0;
}

int boot_enter_behind(
	struct boot_role *asked, enum role_pivot *ret_pivot, struct err *err)
{
	struct boot_machine *machine = asked->network->machine;
	const struct role bare = {.name = NULL}; /* os.cmdline is for another kernel */
	struct buf archive CLEANUP(secret_done) = BUF_INIT;
	struct plan plan = {.count = 1, .pivot = ROLE_PIVOT_KEXEC, .complete = true};
	struct step_context context = {.steps = &all_steps,
		.env = machine->env,
		.report = asked->report,
		.facts = &machine->facts,
		.role = &bare,
		.plan = &plan,
		.role_text = asked->text.bytes.bytes,
		.role_len = asked->text.bytes.len,
		.behind = &archive};
	struct run run = {.context = &context,
		.journal = asked->network->journal,
		.report = asked->report};
	const struct fact_partition *boot = NULL;
	char where[200];
	unsigned int lost;

	if (boot_is_clock_disputed(asked->clock) &&
		behind_is_there(machine->env, &machine->facts, true))
		boot_choose_clock(asked);
	/* Others may have come since it was started first: disks of virtual machines. */
	if (behind_open(&context, true, &boot, err) < 0)
		TRY(behind_open(&context, !context.role_text, &boot, err));
	if (!storage_list_members(&machine->facts, where, sizeof(where)))
		(void)str_copy(where, sizeof(where), "an iSCSI disk");
	TRY(behind_pack(&context, boot, &asked->policy->ca_pem, &archive, err));
	plan.steps[0].kind = STEP_KIND_PIVOT;
	(void)snprintf(plan.steps[0].reason, sizeof(plan.steps[0].reason),
		"starting the machine's own kernel and initramfs, which can open a root in %s",
		where);
	report_close(asked->report, DRAIN_MS, &lost);
	TRY(run_plan(&run, 0, err));
	*ret_pivot = context.pivot;
	return 0;
}

int boot_enter(struct boot_role *asked, enum role_pivot *ret_pivot, struct err *err)
{
	struct boot_machine *machine = asked->network->machine;
	struct err last = *err, why = ERR_INIT;
	const struct fact_partition *root;
	unsigned int lost;
	int rc = boot_take_kept_role(asked, err);

	if (!machine->prepared.found)
		return rc;
	if (rc < 0)
		TRY(take_bare_role(asked, err));
	TRY(boot_load_storage(machine, err));
	if (machine->prepared.is_behind) {
		boot_say_fallback(asked, "as-it-is", &last,
			"it enters its installed OS as it is; correct the cause and reboot");
		role_text_done(&asked->text);
		return boot_enter_behind(asked, ret_pivot, err);
	}
	root = find_partition(&machine->facts, machine->prepared.device);
	if (!root)
		return err_set(err, E_ROOT, "%s, which held the installed OS, is gone",
			machine->prepared.device);
	TRY(run_entry(asked, 0, ret_pivot, err)); /* the root alone */
	if (probe_target(machine->env, &machine->facts, &why) < 0)
		log_event(LOG_LEVEL_WARN, "root", "warn", "%s, ignoring", why.text);
	machine->facts.target.known = true;
	boot_choose_clock(asked);
	boot_say_fallback(asked, "as-it-is", &last,
		"it enters its installed OS as it is; correct the cause and reboot");
	report_close(asked->report, DRAIN_MS, &lost);
	if (run_entry(asked, 1, ret_pivot, err) == 0)
		return 0;
	/* The kept role's init may be what has failed. */
	TRY(take_bare_role(asked, err));
	return run_entry(asked, 1, ret_pivot, err);
}
