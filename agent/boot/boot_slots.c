/* SPDX-License-Identifier: MIT */
#include "boot/boot_slots.h"

#include "base/log.h"
#include "base/wait.h"
#include "boot/boot_install.h"
#include "boot/boot_machine.h"
#include "boot/boot_network.h"
#include "boot/boot_role.h"
#include "host/volume/slot_store.h"
#include "model/install.h"
#include "steps/install/mirror_prepare.h"

#define HALF_MS 30000U
#define LOOK_MS 2000U

static const struct fact_disk *find_own(const struct boot_role *asked)
{
	unsigned int root;
	const struct fact_disk *own = install_find_own(
		&asked->network->machine->facts, &asked->role.os.install, &root);

	return own && own->slots.format ? own : NULL;
}

static int look_again(struct boot_machine *machine, struct err *err)
{
	machine->disks_known = false;
	return boot_look(machine, err);
}

int boot_await_mirror(struct boot_role *asked, struct err *err)
{
	struct boot_machine *machine = asked->network->machine;
	struct env *env = machine->env;
	const struct wait wait = {.step = "root",
		.what = "the other half of the mirror",
		.since_ms = env->now_ms(),
		.end = "starts without it",
		.end_ms = env->now_ms() + HALF_MS};

	TRY(boot_load_storage(machine, err));
	TRY(boot_look(machine, err));
	while (env->raid_lack == RAID_LACK_NOTHING && find_own(asked) &&
		!mirror_is_assembled(&machine->facts, find_own(asked))) {
		boot_wait(asked->network, env->now_ms() + LOOK_MS, &wait);
		if (env->now_ms() >= wait.end_ms)
			env->raid_lack = RAID_LACK_OLD;
		TRY(look_again(machine, err));
	}
	wait_end(&env->waits, wait.step);
	return 0;
}

int boot_prepare_mirror(struct boot_role *asked, struct err *err)
{
	struct boot_machine *machine = asked->network->machine;
	int rc;

	TRY(boot_await_mirror(asked, err));
	if (asked->is_stale || !find_own(asked))
		return 0;
	TRY(boot_check_fresh(machine, &asked->role, err));
	rc = find_own(asked) ? mirror_prepare(machine->env, &machine->facts,
				       &asked->role.os.install, find_own(asked), err)
			     : 0;
	if (rc == 0)
		return 0;
	/* The OS is now on another device, or must not be entered before the operator has chosen a half. */
	IGNORE_RESULT(boot_forget_disk(asked, NULL));
	return rc < 0 ? rc : 0;
}

void boot_fail_update(struct boot_role *asked, const struct err *why)
{
	struct boot_machine *machine = asked->network->machine;
	struct err err = ERR_INIT;
	struct slots_state state;

	if (look_again(machine, &err) < 0 || !find_own(asked))
		return;
	state = find_own(asked)->slots;
	if (state.phase != SLOT_WRITING && state.phase != SLOT_TRIAL)
		return;
	state.phase =
		err_class(why->code) == ERR_CLASS_RETRY ? SLOT_WRITING : SLOT_FAILED;
	(void)str_copy(state.reason, sizeof(state.reason), why->text);
	if (slot_store_write(machine->env, &state, &err) < 0)
		log_event(LOG_LEVEL_WARN, "slot", "warn", "%s, ignoring", err.text);
}
