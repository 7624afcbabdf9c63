/* SPDX-License-Identifier: MIT */
/* `promenade bmc`. */
#include "site/bmc/parts.h"

#include <string.h>
#include <sys/wait.h>

#include "formats/json.h"
#include "role/cluster_document.h"
#include "role/role_tree.h"
#include "site/bmc/bmc.h"
#include "site/rack/verdict.h"
#include "site/serve/screen.h"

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
	enum bmc_job job, int status)
{
	json_t *state CLEANUP(json_done) = bmc_read_state(site, machine);
	const json_t *fault = json_object_get(state, "fault");

	if (!fault)
		fault = json_object_get(
			state, job == BMC_CONSOLE ? "consoleFault" : "actionFault");
	if (status == 1)
		screen_say(site->screen, "%-16s %s: %s. %s", machine->name,
			json_text_at(fault, "code"), json_text_at(fault, "text"),
			rack_bmc_remedy(json_text_at(fault, "code")));
	else if (status)
		screen_say(site->screen, "%-16s no result", machine->name);
	else if (job != BMC_CONSOLE)
		screen_say(site->screen, "%-16s %-4s %s  %s  %s  %s", machine->name,
			json_text_at(state, "power"), machine->bmc.url,
			json_text_at(state, "uuid"), json_text_at(state, "serial"),
			json_text_at(state, "pin"));
}

int bmc_control(const struct site *site, const char *action, const char *target,
	bool is_forced, struct err *err)
{
	const struct cluster_document *document = &site->document;
	pid_t children[CLUSTER_MACHINES_MAX] = {0};
	bool has_failed = false, is_first = true;
	size_t job = 0;

	while (job < ARRAY_LEN(actions) && strcmp(actions[job], action) != 0)
		job++;
	TRY(check_usage(site, job, target, is_forced, err));
	for (size_t i = 0; i < document->machine_count; i++) {
		if (!is_chosen(document, &document->machines[i], target))
			continue;
		if (!is_first)
			site->env->sleep_ms(job == BMC_ON || job == BMC_NETBOOT
						    ? BMC_STAGGER_MS
						    : BMC_ROUND_MS / BMC_JOBS_PER_ROUND);
		is_first = false;
		children[i] = bmc_spawn(
			site, &document->machines[i], (enum bmc_job)job, is_forced);
	}
	for (size_t i = 0; i < document->machine_count; i++) {
		int status = -1;

		if (!children[i])
			continue;
		if (children[i] > 0)
			(void)waitpid(children[i], &status, 0);
		show_result(site, &document->machines[i], (enum bmc_job)job,
			WIFEXITED(status) ? WEXITSTATUS(status) : -1);
		has_failed |= status != 0;
	}
	return has_failed;
}
