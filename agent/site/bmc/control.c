/* SPDX-License-Identifier: MIT */
/* `promenade bmc`. */
#include "site/bmc/parts.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "formats/json.h"
#include "role/cluster_document.h"
#include "role/role_tree.h"
#include "site/bmc/bmc.h"
#include "site/rack/verdict.h"
#include "site/screen.h"

#define SIGNAL_WAIT_NS 20000000L

/* The children of one command, by the machine's position in the cluster file. */
struct children {
	pid_t pids[CLUSTER_MACHINES_MAX];
	sigset_t deferred;
	int signal; /* the deferred signal that has arrived, or 0 */
};

static const char *const actions[] = {[BMC_SURVEY] = "status",
	[BMC_TRUST] = "trust",
	[BMC_RETRY] = "retry",
	[BMC_ON] = "on",
	[BMC_OFF] = "off",
	[BMC_NETBOOT] = "netboot",
	[BMC_CONSOLE] = "console"};

/* A machine's name comes before a group of the same name. */
static bool is_chosen(const struct cluster_document *document,
	const struct cluster_machine *machine, const char *target)
{
	return machine->bmc.url &&
	       (!target || strcmp(machine->name, target) == 0 ||
		       (strlist_has(&machine->groups, target) &&
			       !cluster_document_find(document, target)));
}

static int check_usage(const struct site *site, size_t job, const char *target,
	bool is_forced, struct err *err)
{
	if (job == ARRAY_LEN(actions))
		return err_set(err, E_USAGE,
			"the action must be status, on, off, netboot, console, trust or retry");
	if (!target && job != BMC_SURVEY)
		return err_set(err, E_USAGE,
			"'%s' needs the name of a machine or a group", actions[job]);
	if (is_forced && job != BMC_OFF && job != BMC_NETBOOT)
		return err_set(err, E_USAGE, "--force is only for 'off' and 'netboot'");
	if (job == BMC_CONSOLE &&
		!bmc_proves_key(cluster_document_find(&site->document, target)))
		return err_set(err, E_USAGE,
			"'console' needs one machine that has bmc.url, and not 'console: none'");
	for (size_t i = 0; i < site->document.machine_count; i++)
		if (is_chosen(&site->document, &site->document.machines[i], target))
			return 0;
	return err_set(err, E_USAGE, "no machine%s%s has bmc.url",
		target ? " with the name or group " : "", target ? target : "");
}

static void show_result(const struct site *site, const struct cluster_machine *machine,
	enum bmc_job job, int status, const struct bmc_failure *failure)
{
	json_t *state CLEANUP(json_done) = bmc_read_state(site, machine);

	if (*failure->code)
		screen_say(site->screen, "%-16s %s: %s. %s", machine->name, failure->code,
			failure->text, rack_bmc_remedy(failure->code));
	else if (status)
		screen_say(site->screen, "%-16s no result", machine->name);
	else if (job != BMC_CONSOLE)
		screen_say(site->screen, "%-16s %-4s %s  %s  %s  %s", machine->name,
			json_text_at(state, "power"), machine->bmc.url,
			json_text_at(state, "uuid"), json_text_at(state, "serial"),
			json_text_at(state, "pin"));
}

/* A signal that is ignored, as under nohup, would become pending if it were blocked. */
static void defer_signals(sigset_t *deferred)
{
	static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
	struct sigaction action;

	for (size_t i = 0; i < ARRAY_LEN(signals); i++)
		if (sigaction(signals[i], NULL, &action) == 0 &&
			action.sa_handler != SIG_IGN)
			(void)sigaddset(deferred, signals[i]);
	(void)sigprocmask(SIG_BLOCK, deferred, NULL);
}

/* Waits briefly for a signal, and passes it on. A second signal ends this process, but no child that is restarting a machine. */
static bool is_interrupted(const struct site *site, struct children *children)
{
	const int number = sigtimedwait(
		&children->deferred, NULL, &(struct timespec){.tv_nsec = SIGNAL_WAIT_NS});

	if (number > 0) {
		children->signal = number;
		for (size_t i = 0; i < site->document.machine_count; i++)
			if (children->pids[i] > 0)
				(void)kill(children->pids[i], SIGTERM);
		screen_say(site->screen,
			"interrupted: waiting to power on the machines that are already shutting down");
		(void)sigprocmask(SIG_UNBLOCK, &children->deferred, NULL);
	}
	return children->signal != 0;
}

/* Returns the wait status, or -1. */
static int await_child(const struct site *site, struct children *children, size_t index,
	enum bmc_job job)
{
	int status = -1;

	while (children->pids[index] > 0 &&
		waitpid(children->pids[index], &status,
			job == BMC_NETBOOT && !children->signal ? WNOHANG : 0) == 0)
		(void)is_interrupted(site, children);
	children->pids[index] = 0;
	return status;
}

int bmc_control(const struct site *site, const char *action, const char *target,
	bool is_forced, struct err *err)
{
	const struct cluster_document *document = &site->document;
	const size_t failures_bytes =
		document->machine_count * sizeof(struct bmc_failure);
	struct children children = {.signal = 0};
	bool has_failed = false, is_first = true;
	struct bmc_failure *failures;
	size_t job = 0;

	while (job < ARRAY_LEN(actions) && strcmp(actions[job], action) != 0)
		job++;
	TRY(check_usage(site, job, target, is_forced, err));
	/* The record cannot carry the cause, because `serve` may replace it before it is shown. */
	failures = mmap(NULL, failures_bytes, PROT_READ | PROT_WRITE,
		MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (failures == MAP_FAILED)
		return ERR_OOM(err);
	(void)sigemptyset(&children.deferred);
	if (job == BMC_NETBOOT)
		defer_signals(&children.deferred);
	for (size_t i = 0; i < document->machine_count; i++) {
		if (!is_chosen(document, &document->machines[i], target))
			continue;
		if (!is_first)
			site->env->sleep_ms(job == BMC_ON || job == BMC_NETBOOT
						    ? BMC_STAGGER_MS
						    : BMC_ROUND_MS / BMC_JOBS_PER_ROUND);
		if (job == BMC_NETBOOT && is_interrupted(site, &children))
			break;
		is_first = false;
		children.pids[i] = bmc_spawn(site, &document->machines[i],
			(enum bmc_job)job, is_forced, &failures[i]);
	}
	for (size_t i = 0; i < document->machine_count; i++) {
		const struct cluster_machine *machine = &document->machines[i];
		const bool was_started = children.pids[i] != 0;
		const int status = await_child(site, &children, i, (enum bmc_job)job);

		if (!is_chosen(document, machine, target))
			continue;
		if (children.signal &&
			(!was_started ||
				(WIFSIGNALED(status) && sigismember(&children.deferred,
								WTERMSIG(status)))))
			screen_say(site->screen, "%-16s interrupted, and not shut down",
				machine->name);
		else
			show_result(
				site, machine, (enum bmc_job)job, status, &failures[i]);
		has_failed |= status != 0;
	}
	(void)munmap(failures, failures_bytes);
	if (children.signal)
		(void)raise(children.signal);
	return has_failed;
}
