/* SPDX-License-Identifier: MIT */
#include "boot/boot.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/fs.h"
#include "base/guard_names.h"
#include "base/log.h"
#include "boot/boot_clock_vote.h"
#include "boot/boot_fallback.h"
#include "boot/boot_install.h"
#include "boot/boot_progress.h"
#include "boot/boot_slots.h"
#include "build_info.h"
#include "host/probe/probe.h"
#include "member/steps/steps.h"
#include "member/upgrade/member_version.h"
#include "model/plan.h"
#include "model/storage.h"
#include "pid1/console.h"
#include "pid1/init.h"
#include "record/format.h"
#include "report/syslog.h"
#include "report/wait_news.h"
#include "steps/behind.h"
#include "steps/checks.h"
#include "steps/install/data_parts.h"
#include "steps/panic.h"
#include "steps/run.h"

/* Pauses between attempts to prepare the machine, and before a fresh worker, which does
 * not know how many there were. */
#define ATTEMPT_BACKOFF                                                                  \
	{                                                                                \
		.first_ms = 4000, .last_ms = 60000                                       \
	}
#define FRESH_BACKOFF                                                                    \
	{                                                                                \
		.first_ms = 60000, .last_ms = 60000                                      \
	}

/* How long a root that is on no disk may still appear, and how often it is looked for. */
#define DISK_WAIT_MS 30000U
#define DISK_LOOK_MS 3000U

/* All parts of the worker. A function that needs one part gets that part. */
struct boot {
	struct env env;
	struct journal journal;
	struct report *report;
	struct wait_news_sink news;
	struct boot_options options;
	struct policy policy;
	struct boot_machine machine;
	struct boot_network network;
	struct boot_client client;
	struct boot_clock clock;
	struct boot_role asked;
	struct version_choice choice;
	struct boot_attempts attempts;
	struct syslog_sender syslog;
	struct checks checks;
	char allowed[INSTALL_HASH_SIZE]; /* of the disk that may be written now, or "" */
	enum role_pivot pivot;           /* of the last plan */
	/* What the installed OS was when this boot first looked at it. */
	struct {
		bool known, prepared;
		uint64_t serial;
	} first_target;
};

static void boot_done(struct boot *boot)
{
	wait_news_connect(&boot->env.waits, NULL);
	report_free(&boot->report);
	syslog_close(&boot->syslog);
	boot_client_done(&boot->client);
	boot_network_done(&boot->network);
	boot_machine_done(&boot->machine);
	boot_role_done(&boot->asked);
	role_done(&boot->choice.role);
	boot_options_done(&boot->options);
	strlist_done(&boot->attempts.refusals);
	checks_done(&boot->checks);
	policy_done(&boot->policy);
	env_done(&boot->env);
}

/* Plans and runs one stage: up to root while the target is not known, the rest after. */
static int run_stage(struct boot *boot, struct run *run, size_t *from, struct err *err)
{
	struct plan plan;
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	int rc;

	TRY(plan_make(&boot->machine.facts, run->context->role, &boot->choice.next,
		PLAN_END_PIVOT, &plan, err));
	/* Disks come and go, and one is written only as boot_choose_disk() has allowed it. */
	if (strcmp(plan.install.hash, boot->allowed) != 0)
		return err_set(err, E_NOT_YET,
			"install: the disks have changed during this boot");
	if (plan_render(&plan, &text) == 0)
		for (char *rest = text.bytes, *line;
			rest && (line = strsep(&rest, "\n"));)
			if (*line)
				log_event(LOG_LEVEL_DEBUG, "plan", "step", "%s", line);
	run->context->plan = &plan;
	rc = run_plan(run, *from, err);
	*from = plan.count;
	boot->pivot = run->context->pivot;
	return rc;
}

/* Whether there is a root. Loads all drivers of disks first when there seems to be none.
 */
static int find_root(struct boot *boot, struct err *err)
{
	struct plan plan;
	int rc;

	TRY(boot_look(&boot->machine, err));
	rc = plan_make(&boot->machine.facts, &boot->asked.role, NULL, PLAN_END_PIVOT,
		&plan, err);
	if (rc != -E_ROOT || !module_storage_held(boot->machine.modules))
		return rc;
	TRY(boot_load_storage(&boot->machine, err));
	return plan_make(&boot->machine.facts, &boot->asked.role, NULL, PLAN_END_PIVOT,
		&plan, err);
}

/* True when the OS may need an array beside its root that starts once its disks were waited for.
 * Any old member would cost each boot that time, so the role or a failure must speak for it. */
static bool lacks_array(const struct boot *boot)
{
	bool allowed = boot->asked.role.os.degraded == ROLE_DEGRADED_ALLOW;

	return (allowed ? boot->env.raid_lack != RAID_LACK_ANY
			: boot->env.raid_lack == RAID_LACK_NOTHING &&
				       boot->attempts.failures) &&
	       storage_has_refused(&boot->machine.facts);
}

/* What the role names may be refused, not hidden: then no other OS may take its place. */
static bool may_be_hidden(const struct boot *boot)
{
	return !boot->asked.role.os.install.present &&
	       !plan_sees_root(&boot->machine.facts, &boot->asked.role.os.root);
}

/* Any disk may have a label, and the right one may still be starting. */
static bool awaits_controller(const struct boot *boot, char ret[PROBE_CONTROLLER_SIZE])
{
	const struct role_os *os = &boot->asked.role.os;

	return os->root.label && !os->install.present && !boot->machine.prepared.found &&
	       probe_starting_controller(&boot->env, ret);
}

/* Disks that are slow to appear (SAS, FC) are waited for as long as the root is missing.
 */
static int wait_for_root(struct boot *boot, struct err *err)
{
	const uint64_t since = boot->env.now_ms();
	bool allowed = boot->asked.role.os.degraded == ROLE_DEGRADED_ALLOW;
	struct wait wait = {.step = "root",
		.what = "the disk of the installed OS",
		.since_ms = since,
		.seen = err->text,
		.next = "looks again",
		.end_ms = since + DISK_WAIT_MS};
	const struct role_root *root = &boot->asked.role.os.root;
	char controller[PROBE_CONTROLLER_SIZE];
	int rc;

	if (may_be_hidden(boot) &&
		behind_is_there(&boot->env, &boot->machine.facts, false))
		wait.end = "starts the OS's own kernel and initramfs";
	for (;;) {
		rc = find_root(boot, err);
		/* The array's own reason asks for a word that the role may have. */
		if ((rc == 0 || (rc == -E_ROOT && allowed)) && lacks_array(boot))
			rc = err_set(err, E_ROOT, "an array lacks a disk");
		if (rc == 0 && awaits_controller(boot, controller))
			rc = err_set(err, E_ROOT, "%s has not started", controller);
		if (rc != -E_ROOT || boot->env.now_ms() >= wait.end_ms)
			break;
		if (boot->env.now_ms() - since >= BOOT_LOCAL_DISKS_MS)
			boot_widen_search(&boot->machine,
				role_root_is_named(root) && !root->label && !root->lv);
		wait.next_ms = boot->env.now_ms() + DISK_LOOK_MS;
		boot_wait(&boot->network, wait.next_ms, &wait);
		boot->machine.disks_known = false; /* a person may give one the label */
	}
	wait_end(&boot->env.waits, wait.step);
	if (rc != -E_ROOT)
		return rc;
	/* Now an array starts without disks that have not appeared. */
	boot->env.raid_lack = allowed ? RAID_LACK_ANY : RAID_LACK_OLD;
	boot->machine.disks_known = false;
	return find_root(boot, err);
}

/* What an attempt of this boot wrote must not look to the next one like an earlier boot's
 * work: a reboot that was never reached would be left out. */
static int look_at_target(struct boot *boot, struct err *err)
{
	struct fact_target *target = &boot->machine.facts.target;

	TRY(probe_target(&boot->env, &boot->machine.facts, err));
	/* What the machine of the image had accepted binds this one to nothing. */
	if (boot->asked.role.os.install.present && !boot->machine.prepared.found) {
		target->prepared = false;
		target->last_serial = target->prepared_serial = 0;
	}
	/* For a new slot, the role's notAfter was checked before boot_choose_clock(). */
	if (!boot->asked.is_stale)
		TRY(role_check_fresh(&boot->asked.role,
			boot->machine.facts.tries_slot ? 0 : (int64_t)time(NULL),
			target->last_serial, err));
	if (!boot->first_target.known) {
		boot->first_target.known = true;
		boot->first_target.prepared = target->prepared;
		boot->first_target.serial = target->prepared_serial;
	}
	target->prepared = boot->first_target.prepared;
	target->prepared_serial = boot->first_target.serial;
	return 0;
}

/* What the gates could not know before the installed OS was there; still before anything
 * is written. A kernel that is too old is left by kexec when that OS has a newer one. */
static int judge_target(struct boot *boot, struct step_context *context, struct err *err)
{
	struct facts *facts = &boot->machine.facts;
	int rc = checks_judge_target(context, err);

	boot->attempts.gate_refused |= rc == -E_KERNEL || rc == -E_NIC || rc == -E_CHECK;
	if (rc < 0 || !checks_leave_kernel(context))
		return rc;
	facts->kernel_refused = true;
	log_event(LOG_LEVEL_NOTICE, "kernel", "kexec",
		"%s is too old; the installed OS's %s is entered by kexec", facts->kernel,
		facts->target.newest_kernel);
	return 0;
}

/* The gates and step install, where a disk is to be written. The gates judge as for a new machine, but
 * where they refuse, one that has an OS gets to it as after any other failure. */
static int install_os(struct boot *boot, struct run *run, size_t *from, struct err *err)
{
	int rc = boot_choose_disk(
		&boot->asked, run->context, boot->allowed, run->refused, err);

	if (rc < 0 || !boot->allowed[0])
		return rc;
	rc = run_stage(boot, run, from, err);
	boot->allowed[0] = '\0';
	run->gate_refused = false;
	boot->first_target.known = false;
	TRY(boot_forget_disk(&boot->asked, err));
	return rc;
}

/* The decisions about the node depend on etcd's and kubelet's files, so a late or replaced disk is set up before them. */
static int restore_data_disks(struct boot *boot, struct run *run, struct err *err)
{
	static const struct plan plan = {
		.steps = {{.kind = STEP_KIND_DISKS, .reason = "a data disk is missing"}},
		.count = 1};

	if (!boot->asked.role.os.disk_count || !data_lacks_essential(&boot->env))
		return 0;
	TRY(record_check_format(boot->env.target_fd, RECORD_FORMAT, err));
	run->context->plan = &plan;
	return run_plan(run, 0, err);
}

/* Mounts the root, and applies the role to it. */
static int prepare_root(struct boot *boot, struct run *run, size_t from, struct err *err)
{
	TRY(run_stage(boot, run, &from, err));
	TRY(look_at_target(boot, err));
	TRY(judge_target(boot, run->context, err));
	TRY(restore_data_disks(boot, run, err));
	boot_choose_clock(&boot->asked);
	TRY(version_choose(&boot->env, &boot->asked.role, &boot->asked.text.bytes,
		boot->asked.is_stale, &boot->choice, err));
	run->context->role = &boot->choice.role;
	return run_stage(boot, run, &from, err);
}

/* The role was applied to the proven slot first, so that a rollback differs from the trial only in its OS. */
static int prepare_new_slot(struct boot *boot, struct run *run, struct err *err)
{
	struct boot_machine *machine = &boot->machine;

	journal_close_target(&boot->journal);
	TRY(root_unmount(&boot->env, err));
	machine->disks_known = machine->facts.kernel_refused = false;
	machine->facts.target = (struct fact_target){.known = false};
	machine->facts.tries_slot = true;
	run->context->role = &boot->asked.role;
	run->context->has_space = false;
	TRY(boot_look(machine, err));
	return prepare_root(boot, run, STEP_KIND_ROOT, err);
}

/* The steps up to the installed OS, then all others, which depend on what is in it. */
static int run_stages(struct boot *boot, struct run *run, struct err *err)
{
	const struct root_prepared *prepared = &boot->machine.prepared;
	const struct fact_partition *root;
	struct err why = ERR_INIT;
	char controller[PROBE_CONTROLLER_SIZE];
	size_t from = 0;
	bool has_trial = false;
	int rc;

	if (boot->asked.role.os.install.present) {
		TRY(boot_await_mirror(&boot->asked, err));
		TRY(install_os(boot, run, &from, err));
		TRY(boot_prepare_mirror(&boot->asked, err));
	}
	wait_enter(&boot->env.waits, "root");
	/* What this very role has prepared needs no other disk: that was seen then. */
	if (!prepared->found || prepared->needs_more_disks ||
		prepared->serial != boot->asked.role.serial)
		TRY(boot_load_storage(&boot->machine, err));
	rc = find_root(boot, err);
	if ((rc == 0 && (lacks_array(boot) || awaits_controller(boot, controller))) ||
		(rc == -E_ROOT &&
			!behind_is_there(&boot->env, &boot->machine.facts, true)))
		rc = wait_for_root(boot, err);
	if (rc == -E_ROOT && !may_be_hidden(boot))
		return rc;
	if (rc == -E_ROOT && boot_enter_behind(&boot->asked, &boot->pivot, &why) == 0)
		return 0;
	if (rc == -E_ROOT && why.code != -E_ROOT)
		*err = why; /* there is one, and kexec is refused */
	if (rc < 0)
		return err->code;
	TRY(plan_find_os(&boot->machine.facts, &boot->asked.role.os, &root, err));
	TRY(root_check_rival(
		&boot->env, &boot->machine.facts, &boot->asked.role.os, root->path, err));
	/* Its disk may have come after the role. */
	TRY(boot_find_named(&boot->machine, &boot->asked.role.os, err));
	run->context->ran_before = prepared->found;
	rc = prepare_root(boot, run, from, err);
	has_trial = boot->choice.next.os == OS_WRITE ||
		    (boot->choice.next.os == OS_TRY_PARAMETERS &&
			    boot->asked.role.os.install.present);
	if (rc == 0 && boot->choice.next.os == OS_WRITE)
		rc = prepare_new_slot(boot, run, err);
	if (rc < 0 && has_trial)
		boot_fail_update(&boot->asked, err);
	return rc;
}

/* From an accepted role to the moment before the pivot takes effect. */
static int prepare(struct boot *boot, struct err *err)
{
	struct boot_progress progress = {
		.network = &boot->network, .report = boot->report};
	struct step_context context = {.steps = &all_steps,
		.env = &boot->env,
		.fetch = boot->client.fetch,
		.posts = &boot->client.config,
		.report = boot->report,
		.checks = &boot->checks,
		.facts = &boot->machine.facts,
		.role = &boot->asked.role,
		.is_stale = boot->asked.is_stale,
		.role_text = boot->asked.text.bytes.bytes,
		.role_len = boot->asked.text.bytes.len,
		.role_signature = &boot->asked.text.signature,
		.site_history = &boot->asked.text.history,
		.progress = boot_show_progress,
		.progress_context = &progress};
	struct run run = {.context = &context,
		.journal = &boot->journal,
		.report = boot->report,
		.refused = &boot->attempts.refusals,
		.keep_old = boot->asked.is_stale};
	int rc;

	strlist_done(&boot->attempts.refusals);
	boot->choice.next = (struct upgrade_next){.action = NEXT_NOTHING};
	rc = run_stages(boot, &run, err);
	boot->attempts.gate_refused |= run.gate_refused;
	journal_close_target(&boot->journal);
	if (rc == 0)
		log_event(LOG_LEVEL_NOTICE, "boot", "done",
			"%u step(s) changed something, %u already so%s", run.applied,
			run.already, boot->asked.is_stale ? ", role=stale" : "");
	return rc;
}

/* Once: a later role that names another server is honoured by the next boot. */
static void open_syslog(struct boot *boot)
{
	const struct role *role = &boot->asked.role;
	struct log_sink sink = syslog_sink(&boot->syslog);
	struct err err = ERR_INIT;

	if (!role->report.syslog || boot->syslog.fd >= 0)
		return;
	if (syslog_open(&boot->syslog, role->report.syslog, role->name, &err) < 0)
		log_event(LOG_LEVEL_WARN, "report", "warn", "%s, ignoring", err.text);
	else if (!log_add_sink(&sink))
		log_event(LOG_LEVEL_WARN, "report", "warn",
			"too many consoles for a syslog server too, ignoring");
}

/* Where the events go; NULL or "": nowhere. */
static const char *report_url(const struct boot *boot)
{
	const char *url = boot->asked.role.report.url;

	return url ? url : boot->options.report_url;
}

static void open_report(struct boot *boot)
{
	const char *url = report_url(boot), *name = boot->asked.role.name;
	struct err err = ERR_INIT;

	report_set_facts(boot->report, &boot->machine.facts, name ? name : "");
	if (url && url[0] &&
		report_open(boot->report, &boot->client.config, url, false, &err) < 0)
		log_event(LOG_LEVEL_WARN, "report", "warn", "%s, ignoring", err.text);
}

/* Before the checks, which then say the same of it. */
static void tell_of_panic(struct boot *boot)
{
	struct source **source = &boot->checks.source;
	struct err err = ERR_INIT;

	if (*source || source_live(&boot->env, source, &err) == 0)
		panic_tell(&boot->env, *source, boot->report, &boot->client.config,
			report_url(boot));
}

static void say_unclaimed(const struct facts *facts)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	if (facts_add_unclaimed(facts, NULL, &text) == 0 && text.len)
		log_event(LOG_LEVEL_WARN, "modules", "warn", "%s", text.bytes);
}

/* Command line, drivers and disks, of which none is mounted. */
static int start_machine(struct boot *boot, struct err *err)
{
	struct boot_machine *machine = &boot->machine;
	int rc = boot_read_options(&boot->env, &boot->options, err);

	wait_enter(&boot->env.waits, "modules");
	if (rc == 0)
		rc = boot_load_modules(machine, err);
	console_open(boot->env.run_fd);
	log_line(LOG_LEVEL_NOTICE, "promenade %s", BUILD_VERSION);
	boot_wake_links(&boot->network);
	wait_enter(&boot->env.waits, "root");
	if (rc == 0)
		rc = boot_look(machine, err);
	say_unclaimed(&machine->facts);
	return rc;
}

/* Network and clock: what asking for a role needs. */
static int start_network(struct boot *boot, struct err *err)
{
	struct boot_machine *machine = &boot->machine;
	struct err why = ERR_INIT;
	int rc;

	wait_enter(&boot->env.waits, "network");
	boot_floor_clock(&boot->clock, &boot->policy);
	boot->asked.since_ms = boot->env.now_ms();
	rc = boot_open_network(&boot->network, boot_role_deadline(&boot->asked), &why);
	if (rc < 0 && rc != -E_TIMEOUT)
		TRY(boot_search(machine, err));
	if (rc < 0 && rc != -E_TIMEOUT && !machine->prepared.found) {
		*err = why;
		return rc;
	}
	if (rc < 0)
		log_event(LOG_LEVEL_WARN, "network", "warn", "%s, ignoring", why.text);
	TRY(boot_look(machine, err));
	TRY(boot_open_client(&boot->client, &boot->network, &boot->policy, err));
	if (boot->clock.is_lost)
		(void)boot_sync_by_all(&boot->asked);
	open_report(boot); /* that there is no role is an event, too */
	return 0;
}

static int start(struct boot *boot, struct err *err)
{
	struct err why = ERR_INIT;
	int rc;

	boot_read_failures(&boot->attempts, &boot->env);
	boot_begin_attempt(&boot->attempts, &boot->asked);
	TRY(start_machine(boot, err));
	rc = policy_load(&boot->env, &boot->policy, &why);
	if (rc < 0)
		*err = why;
	if (boot->attempts.failures >= BOOT_TRIES)
		TRY(boot_search(&boot->machine, err));
	if (boot_way(&boot->attempts, &boot->machine) == BOOT_WAY_ENTER_OFFLINE)
		return 0;
	return rc < 0 ? rc : start_network(boot, err);
}

static int exit_for(enum role_pivot pivot)
{
	switch (pivot) {
	case ROLE_PIVOT_SWITCH_ROOT:
		return INIT_EXIT_SWITCH_ROOT;
	case ROLE_PIVOT_KEXEC:
		return INIT_EXIT_KEXEC;
	case ROLE_PIVOT_REBOOT:
		return INIT_EXIT_REBOOT;
	case ROLE_PIVOT_AUTOMATIC: /* the plan has resolved it */
		break;
	}
	return err_exit_status(E_BUG);
}

/* What an attempt left behind: mounts of the target. The next one starts from none. */
static void clean_up(struct boot *boot)
{
	struct err err = ERR_INIT;

	journal_close_target(&boot->journal);
	checks_done(&boot->checks); /* the next attempt looks anew */
	boot->machine.disks_known = false;
	boot->machine.facts.kernel_refused = boot->machine.facts.tries_slot = false;
	if (fs_exists(boot->env.run_fd, GUARD_FILE))
		IGNORE_RESULT(
			fs_remove(boot->env.sys, boot->env.run_fd, GUARD_FILE, NULL));
	boot->machine.facts.target = (struct fact_target){.known = false};
	if (root_unmount(&boot->env, &err) < 0)
		log_event(LOG_LEVEL_WARN, "root", "warn", "%s, ignoring", err.text);
}

/* From the server, or the one that an earlier boot has kept; err has the failure before
 * this attempt. 1 when a prepared machine has none that is of use. */
static int choose_role(struct boot *boot, struct err *err)
{
	enum boot_way way = boot_way(&boot->attempts, &boot->machine);
	struct err why = ERR_INIT;

	wait_enter(&boot->env.waits, "role");
	if (way == BOOT_WAY_LAST_GOOD && boot_take_kept_role(&boot->asked, &why) == 0) {
		boot_say_fallback(&boot->asked, "last-good", err,
			"it goes on with its last good role; correct the new one");
		return 0;
	}
	if (way != BOOT_WAY_ROLE && boot->machine.prepared.found)
		return 1;
	return boot_get_role(&boot->asked, err);
}

/* With a role, up to the moment before the pivot takes effect. */
static int apply_role(struct boot *boot, struct err *err)
{
	boot_settle_network(
		&boot->network, boot->asked.is_stale ? NULL : boot->asked.text.local);
	TRY(boot_follow_network(&boot->client, &boot->network, &boot->policy, err));
	open_report(boot);
	open_syslog(boot);
	tell_of_panic(boot);
	if (boot->clock.set_by == BOOT_TIME_NOBODY)
		(void)boot_sync_by_all(&boot->asked);
	boot->machine.facts.clock_synced = boot->clock.set_by != BOOT_TIME_NOBODY;
	boot_await_lease(&boot->network); /* the network may be another one by now */
	return prepare(boot, err);
}

/* What PID 1 shall do, or a negative code that only a fresh worker can heal. */
static int run_until_prepared(struct boot *boot, struct err *err)
{
	struct backoff backoff = ATTEMPT_BACKOFF;

	for (;;) {
		int rc = choose_role(boot, err);

		if (rc < 0)
			return rc;
		boot_begin_attempt(&boot->attempts, &boot->asked);
		rc = rc > 0 ? boot_enter(&boot->asked, &boot->pivot, err)
			    : apply_role(boot, err);
		if (rc == 0)
			return exit_for(boot->pivot);
		clean_up(boot);
		if (!boot->client.fetch) /* it was offline, and what comes next is not */
			return err->code;
		if (boot->options.is_by_kexec && (rc == -E_ROOT || rc == -E_NIC))
			return rc;
		boot_end_attempt(&boot->attempts, &boot->asked, err, &backoff);
		boot->asked.since_ms = boot->env.now_ms();
	}
}

/* Tells the parts of each other; they stay where they are. */
static void connect_parts(struct boot *boot)
{
	boot->machine.env = &boot->env;
	boot->machine.policy = &boot->policy;
	boot->network.machine = &boot->machine;
	boot->network.options = &boot->options;
	boot->network.journal = &boot->journal;
	boot->clock.env = &boot->env;
	boot->asked.network = &boot->network;
	boot->asked.client = &boot->client;
	boot->asked.clock = &boot->clock;
	boot->asked.policy = &boot->policy;
	boot->asked.report = boot->report;
	boot->news = (struct wait_news_sink){&boot->journal, boot->report};
	wait_news_connect(&boot->env.waits, &boot->news);
	boot->env.idle = boot_turn;
	boot->env.idle_context = &boot->network;
}

/* Tells what PID 1 alone has seen: the end of the worker before this one. err has it until
 * another error comes. */
static void tell_of_crash(struct boot *boot, struct err *err)
{
	struct wait_worker *self = boot->env.waits.worker;

	if (!self || !self->ended[0])
		return;
	IGNORE_RESULT(err_set(err, E_CHILD, "the agent crashed: %s", self->ended));
	journal_add(&boot->journal, "boot", "crashed", err->text);
	report_finish(boot->report, "prepare", REPORT_FAIL, err->text);
	self->ended[0] = '\0';
}

int boot_worker(struct wait_worker *self)
{
	struct boot boot CLEANUP(boot_done) = {.env = {.run_fd = -1, .target_fd = -1},
		.syslog = {.fd = -1},
		.policy = {.require_signature = true}}; /* until it is read */
	struct backoff backoff = FRESH_BACKOFF;
	struct err err = ERR_INIT;
	int rc = env_init(&boot.env, &err);

	boot.env.waits.worker = self;
	boot.env.initramfs = true;
	(void)str_copy(
		boot.env.target_path, sizeof(boot.env.target_path), ROOT_TARGET_DEFAULT);
	if (rc == 0)
		rc = report_new(&boot.env, &boot.report, &err);
	if (rc == 0) {
		journal_init(&boot.journal, &boot.env);
		connect_parts(&boot);
		clean_up(&boot); /* of a worker that was killed */
		tell_of_crash(&boot, &err);
		rc = start(&boot, &err);
	}
	if (rc == 0)
		rc = run_until_prepared(&boot, &err);
	if (rc >= 0)
		return rc;
	if (!boot.report) {
		log_event(LOG_LEVEL_ERROR, "boot", "failed", "%s", err.text);
		return err_exit_status(rc);
	}
	/* A NIC or a disk controller may need the firmware's reset. */
	if (boot.options.is_by_kexec) {
		log_event(LOG_LEVEL_WARN, "kexec", "warn",
			"%s; the machine tries again through its firmware", err.text);
		return INIT_EXIT_REBOOT;
	}
	boot_end_attempt(&boot.attempts, &boot.asked, &err, &backoff);
	return INIT_EXIT_AGAIN;
}
