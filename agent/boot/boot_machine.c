/* SPDX-License-Identifier: MIT */
#include "boot/boot_machine.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "host/probe/probe.h"
#include "host/volume/volume.h"
#include "model/plan.h"
#include "steps/behind.h"

/* After so long every disk has appeared that will, so that an md array may start without one. */
#define DISKS_LATE_MS 60000U

/* Modules that no device's modalias asks for and the boot needs: packets, the SMBIOS and
 * fw_cfg credentials, the module-backed consoles of rigs. Missing ones are built in, or
 * the image was packed without them on purpose. */
static const char *const wanted_modules[] = {
	"af_packet", "dmi_sysfs", "qemu_fw_cfg", "virtio_console"};

static void say_modules(const struct strlist *loaded, const struct strlist *failed)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;

	buf_add_list(&text, loaded, " ");
	if (text.len)
		log_event(LOG_LEVEL_INFO, "modules", "loaded", "%s", text.bytes);
	for (size_t i = 0; i < failed->count; i++)
		log_event(LOG_LEVEL_WARN, "modules", "warn", "%s, ignoring",
			failed->items[i]);
}

/* The file system of most roots takes as long as all drivers of a virtual machine and
 * needs none of them, so another CPU inserts it meanwhile. A mount() that needs it before
 * it is there blocks in the kernel until it is. PID 1 reaps the child. */
static void load_filesystem_aside(struct boot_machine *machine)
{
	if (sysconf(_SC_NPROCESSORS_ONLN) < 2 || machine->env->sys->fork() != 0)
		return;
	IGNORE_RESULT(module_load(machine->env, "ext4", NULL));
	_exit(0);
}

int boot_load_modules(struct boot_machine *machine, struct err *err)
{
	struct strlist loaded CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist failed CLEANUP(strlist_done) = STRLIST_INIT;

	load_filesystem_aside(machine);
	volume_release(machine->env); /* what a worker that was killed has half made */
	TRY(module_loader_new(machine->env, &machine->modules, err));
	module_hold_storage(machine->modules);
	TRY(module_load_present(machine->modules, &loaded, &failed, err));
	for (size_t i = 0; i < ARRAY_LEN(wanted_modules); i++) {
		struct err one = ERR_INIT;

		if (module_load_name(machine->modules, wanted_modules[i], &one) < 0 &&
			one.code != -ENOENT)
			log_event(LOG_LEVEL_WARN, "modules", "warn", "%s, ignoring",
				one.text);
	}
	say_modules(&loaded, &failed);
	return 0;
}

int boot_load_storage(struct boot_machine *machine, struct err *err)
{
	struct strlist loaded CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist failed CLEANUP(strlist_done) = STRLIST_INIT;
	bool held = module_storage_held(machine->modules);
	int rc = module_load_held(machine->modules, &loaded, &failed, err);

	say_modules(&loaded, &failed);
	return rc < 0 || !held ? rc : boot_look(machine, err);
}

bool boot_load_deferred(struct boot_machine *machine, enum module_group group)
{
	struct strlist loaded CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist failed CLEANUP(strlist_done) = STRLIST_INIT;
	struct err err = ERR_INIT;

	if (module_load_deferred(machine->modules, group, &loaded, &failed, &err) < 0)
		strlist_add(&failed, err.text);
	say_modules(&loaded, &failed);
	return loaded.count > 0;
}

void boot_widen_search(struct boot_machine *machine, bool with_san)
{
	char controller[PROBE_CONTROLLER_SIZE];

	if (probe_starting_controller(machine->env, controller))
		return;
	(void)boot_load_deferred(machine, MODULE_GROUP_STORAGE);
	(void)boot_load_deferred(machine, MODULE_GROUP_USB);
	if (with_san)
		(void)boot_load_deferred(machine, MODULE_GROUP_SAN);
}

/* As root_find_prepared(), again on the multipath maps that the OS turns out to use. */
static int find_prepared(struct boot_machine *machine, const struct role_os *named,
	struct root_prepared *ret, struct err *err)
{
	struct root_search ask = {&machine->facts, machine->policy, NULL,
		!named && behind_is_there(machine->env, &machine->facts, true), NULL};
	bool asked = machine->env->multipath.len;
	struct err why = ERR_INIT;
	unsigned int number;

	if (named && plan_find_os(&machine->facts, named, &ask.named, NULL) < 0)
		return 0;
	if (named && named->install.present)
		ask.installed =
			install_find_own(&machine->facts, &named->install, &number);
	TRY(root_find_prepared(machine->env, &ask, ret, err));
	if (!asked && machine->env->multipath.len) {
		root_prepared_done(ret);
		TRY(probe_machine(machine->env, &machine->facts, err));
		return find_prepared(machine, named, ret, err);
	}
	/* What is found here is entered after failures, also after this very refusal. */
	if (ret->found && !ret->is_behind &&
		root_check_rival(
			machine->env, &machine->facts, named, ret->device, &why) < 0) {
		log_event(LOG_LEVEL_WARN, "root", "search", "%s", why.text);
		root_prepared_done(ret);
	}
	return 0;
}

int boot_find_named(
	struct boot_machine *machine, const struct role_os *named, struct err *err)
{
	struct root_search ask = {.facts = &machine->facts, .policy = machine->policy};
	struct root_prepared here = {.found = false};

	if (plan_find_os(&machine->facts, named, &ask.named, NULL) < 0 ||
		(machine->prepared.found &&
			strcmp(ask.named->path, machine->prepared.device) == 0))
		return 0;
	TRY(find_prepared(machine, named, &here, err));
	if (!here.found)
		return 0;
	root_prepared_done(&machine->prepared);
	machine->prepared = here;
	return 0;
}

int boot_search(struct boot_machine *machine, struct err *err)
{
	struct env *env = machine->env;

	if (machine->prepared.found || !machine->modules)
		return 0;
	if (env->raid_lack == RAID_LACK_NOTHING && env->now_ms() > DISKS_LATE_MS) {
		env->raid_lack = RAID_LACK_OLD;
		machine->disks_known = false;
	}
	TRY(boot_load_storage(machine, err));
	TRY(boot_look(machine, err));
	if (machine->searched && env->now_ms() > DISKS_LATE_MS)
		boot_widen_search(machine, false);
	if (machine->searched)
		return 0;
	machine->searched = true;
	return find_prepared(machine, NULL, &machine->prepared, err);
}

const char *boot_last_resort(const struct boot_machine *machine)
{
	return machine->prepared.found
		       ? "starts its installed OS with its last role"
		       : "tries again, and looks for an earlier role on its disks";
}

bool boot_is_new(const struct boot_machine *machine)
{
	return machine->searched && !machine->prepared.found;
}

void boot_load_arrived(struct boot_machine *machine)
{
	struct strlist loaded CLEANUP(strlist_done) = STRLIST_INIT;
	struct strlist failed CLEANUP(strlist_done) = STRLIST_INIT;

	if (!machine->modules)
		return;
	/* Out of memory while a device arrives: it is asked for again with the next one.
	 */
	IGNORE_RESULT(module_load_arrived(machine->modules, &loaded, &failed, NULL));
	say_modules(&loaded, &failed);
}

int boot_look(struct boot_machine *machine, struct err *err)
{
	int rc;

	boot_load_arrived(machine);
	if (!module_disks_changed(machine->modules) && machine->disks_known)
		return probe_but_disks(machine->env, &machine->facts, err);
	rc = probe_machine(machine->env, &machine->facts, err);
	machine->disks_known = rc == 0;
	machine->searched = false;
	return rc;
}

bool boot_finds_late_disk(struct boot_machine *machine)
{
	struct err err = ERR_INIT;

	if (!boot_is_new(machine) || module_uevent_fd(machine->modules) < 0 ||
		!module_disks_changed(machine->modules))
		return false;
	machine->disks_known = false;
	if (boot_search(machine, &err) < 0)
		log_event(LOG_LEVEL_WARN, "root", "search", "%s, ignoring", err.text);
	return machine->prepared.found;
}

void boot_machine_done(struct boot_machine *machine)
{
	module_loader_free(&machine->modules);
	root_prepared_done(&machine->prepared);
	facts_done(&machine->facts);
}
