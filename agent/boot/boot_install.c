/* SPDX-License-Identifier: MIT */
#include "boot/boot_install.h"

#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "host/probe/probe.h"
#include "model/storage.h"
#include "report/inventory.h"
#include "steps/install/install_parts.h"
#include "steps/root/next_boot.h"
#include "steps/step.h"

/* A rule must see all disks, above all the one that was installed before. The kernel does not say
 * when the last one has come, so it counts as the last after this time. SATA, SAS and RAID
 * controllers are scanned in the background, and their disks may have to spin up. */
#define QUIET_MS 2000U
#define QUIET_SCSI_MS 15000U
/* So long a disk is awaited where none fits. */
#define ABSENT_MS 30000U
/* An NVMe controller may take 127.5 s to become ready (CAP.TO), and the kernel may reset it once. */
#define CONTROLLER_MS 300000U
#define LOOK_MS 500U

/* An event is one line, and only so many are kept for a server that is slow. */
#define EVENTS_MAX 48U

static unsigned int patience_ms(const struct boot_role *asked, int rc)
{
	if (rc == -E_ROOT)
		return ABSENT_MS;
	if (install_names_disk(&asked->role.os.install) &&
		!asked->role.os.install.mirror.present)
		return 0;
	return fs_exists(
		       asked->network->machine->env->run_fd, "sys/class/scsi_host/host0")
		       ? QUIET_SCSI_MS
		       : QUIET_MS;
}

static int refuse_controller(const char *controller, struct err *err)
{
	return err_set(err, E_INSTALL,
		"%s has not started, and this machine's OS may be on its disk; repair the controller, or name a disk in os.install.disk",
		controller);
}

/* A rule takes no SD card, but the machine's own disk may be one. A SAN volume must be named. */
static bool finds_controller(struct boot_role *asked)
{
	struct boot_machine *machine = asked->network->machine;
	const bool found = boot_load_deferred(machine, MODULE_GROUP_STORAGE);

	return (install_names_disk(&asked->role.os.install) &&
		       boot_load_deferred(machine, MODULE_GROUP_SAN)) ||
	       found;
}

static int await_disks(
	struct boot_role *asked, struct install_choice *ret, struct err *err)
{
	struct boot_machine *machine = asked->network->machine;
	uint64_t changed_ms = machine->env->now_ms();
	struct wait wait = {.step = "install", .since_ms = changed_ms};
	char controller[PROBE_CONTROLLER_SIZE];
	size_t most = 0;

	for (;;) {
		const uint64_t now_ms = machine->env->now_ms(),
			       waited_ms = now_ms - changed_ms;
		const bool is_starting =
			probe_starting_controller(machine->env, controller);
		int rc;

		TRY(boot_look(machine, err));
		rc = install_choose(&machine->facts, &asked->role, ret, err);
		if ((rc == 0 && ret->generation) || !patience_ms(asked, rc))
			return rc;
		if (is_starting || machine->facts.disk_count > most ||
			((waited_ms >= patience_ms(asked, rc) ||
				 waited_ms >= BOOT_LOCAL_DISKS_MS) &&
				finds_controller(asked)))
			changed_ms = machine->env->now_ms();
		if (machine->facts.disk_count > most)
			most = machine->facts.disk_count;
		wait.what = is_starting ? controller : "more disks to appear";
		wait.end = is_starting ? "reports it as failed"
				       : "decides by those that are here";
		wait.end_ms = is_starting ? wait.since_ms + CONTROLLER_MS
					  : changed_ms + patience_ms(asked, rc);
		if (now_ms >= wait.end_ms)
			return is_starting ? refuse_controller(controller, err) : rc;
		boot_wait(asked->network, now_ms + LOOK_MS, &wait);
		machine->disks_known = false; /* sysfs shows a disk before its uevent */
	}
}

/* The size of the image costs a request, so it is measured only if it can change the choice. */
static int choose_disk(struct boot_role *asked, struct step_context *context,
	struct install_choice *ret, struct err *err)
{
	struct facts *facts = &asked->network->machine->facts;
	const struct role_install *install = &asked->role.os.install;
	char controller[PROBE_CONTROLLER_SIZE];
	int rc;

	facts->image_bytes = 0;
	rc = await_disks(asked, ret, err);
	wait_end(&context->env->waits, "install");
	if ((rc < 0 && rc != -E_INSTALL) || !install_is_guess(facts, install))
		return rc;
	if (storage_count_disks(facts) > 1 && !asked->is_stale)
		TRY(install_measure(context, install, &facts->image_bytes, err));
	TRY(install_choose(facts, &asked->role, ret, err));
	if (probe_starting_controller(context->env, controller) ||
		probe_failed_controller(context->env, controller))
		return refuse_controller(controller, err);
	return 0;
}

/* While a controller is missing, a rule could select a data disk in place of the disk that was meant. */
static bool can_propose(const struct boot_role *asked)
{
	const struct boot_machine *machine = asked->network->machine;
	struct buf unclaimed CLEANUP(buf_done) = BUF_INIT;
	char controller[PROBE_CONTROLLER_SIZE];

	return install_names_disk(&asked->role.os.install) ||
	       (facts_add_unclaimed(&machine->facts, "storage", &unclaimed) == 0 &&
		       !unclaimed.len &&
		       !probe_starting_controller(machine->env, controller) &&
		       !probe_failed_controller(machine->env, controller));
}

static void tell_list(
	const struct boot_role *asked, bool is_given_up, struct strlist *ret)
{
	const char *state = is_given_up ? "approved" : "found";

	install_list(&asked->network->machine->facts, &asked->role.os.install,
		!is_given_up, ret);
	for (size_t i = 0; i < ret->count; i++) {
		log_event(LOG_LEVEL_WARN, "install", state, "%s", ret->items[i]);
		journal_add(asked->network->journal, "install", state, ret->items[i]);
		if (i < EVENTS_MAX)
			report_finish(asked->report, "install-disk", REPORT_WARN,
				ret->items[i]);
	}
}

/* A rule in the defaults of a cluster document also reaches the nodes that have an OS and a spare disk.
 * A signed role may be older than the one on that OS. */
static int check_new(
	struct boot_role *asked, const struct install_choice *choice, struct err *err)
{
	struct boot_machine *machine = asked->network->machine;
	bool is_guess = !install_names_disk(&asked->role.os.install) &&
			strcmp(choice->disk->content, FACT_CONTENT_BLANK) == 0;

	if (is_guess || asked->text.is_signed)
		TRY(boot_search(machine, err));
	if (!is_guess || !machine->prepared.found)
		return 0;
	return err_set(err, E_INSTALL,
		"install: this machine has a prepared OS on another disk; to keep that, replace os.install by os.root; to leave it for a new one, name %s in os.install.disk",
		choice->name);
}

int boot_choose_disk(struct boot_role *asked, struct step_context *context,
	char ret_hash[INSTALL_HASH_SIZE], struct strlist *ret_evidence, struct err *err)
{
	struct boot_machine *machine = asked->network->machine;
	struct strlist list CLEANUP(strlist_done) = STRLIST_INIT;
	struct install_choice choice;
	int rc;

	wait_enter(&machine->env->waits, "install");
	TRY(boot_load_storage(machine, err));
	rc = choose_disk(asked, context, &choice, err);
	/* The OS's controller may not have survived, and another disk must not take its place. */
	if (asked->network->options->is_by_kexec &&
		(rc < 0 || choice.action != INSTALL_KEEP))
		return err_set(err, E_ROOT,
			"the installed OS was not found after kexec: %s",
			rc < 0 ? PATH("%s", err->text) : "its disk has not appeared");
	if (rc == 0 && choice.action != INSTALL_KEEP &&
		next_boot_started(machine->env, START_FROM_DISK))
		return err_set(err, E_INSTALL,
			"install: only a netboot installs an OS on %s", choice.name);
	if (rc < 0) {
		if (rc == -E_INSTALL && asked->network->options->revision_url &&
			can_propose(asked))
			report_proposal(
				asked->report, &machine->facts, &asked->role.os.install);
		tell_list(asked, false, ret_evidence);
		return err_wrap(err, "install");
	}
	if (choice.action == INSTALL_KEEP)
		return 0;
	/* Whoever owns a disk can keep any role there. */
	if (asked->is_stale)
		return err_set(err, E_INSTALL,
			"install: %s is not written by a role that was kept from an earlier boot; a server must give the role",
			choice.name);
	TRY(check_new(asked, &choice, err));
	/* The disk with the last serial may have come after the role. */
	TRY(boot_check_fresh(machine, &asked->role, err));
	if (choice.action == INSTALL_DESTROY)
		tell_list(asked, true, &list);
	memcpy(ret_hash, choice.hash, INSTALL_HASH_SIZE);
	return 0;
}

int boot_forget_disk(struct boot_role *asked, struct err *err)
{
	struct boot_machine *machine = asked->network->machine;

	root_prepared_done(&machine->prepared);
	machine->prepared = (struct root_prepared){.found = false};
	machine->disks_known = false;
	TRY(boot_look(machine, err));
	return boot_find_named(machine, &asked->role.os, err);
}
