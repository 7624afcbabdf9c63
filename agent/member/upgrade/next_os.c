/* SPDX-License-Identifier: MIT */
/* The decisions of upgrade_next() about the slots of the node OS. */
#include "member/upgrade/next.h"

#include "model/install.h"
#include "role/role.h"

bool upgrade_wants_os(const struct upgrade_records *records, const struct role *role)
{
	const struct role_install *install = &role->os.install;

	/* A higher generation erases the disk, which must wait for a reboot by the operator. */
	return records->slot && install->present &&
	       install->generation <= install_generation_of(records->slots.guid) &&
	       !install->keep_image && !role_root_is_named(&role->os.root) &&
	       !str_has_prefix(install->image.sha256, records->slots.image);
}

int upgrade_check_os(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role, struct err *err)
{
	const enum upgrade_state state = records->upgrade.state;

	if (!role->node.install_agent)
		return err_set(err, E_ROLE,
			"the agent judges an OS update after the boot: remove node.installAgent");
	if (role->os.pivot == ROLE_PIVOT_REBOOT)
		return err_set(err, E_ROLE,
			"the firmware cannot start a new OS on trial: set os.pivot to kexec or switch-root");
	if (records->slots.phase == SLOT_FAILED &&
		str_has_prefix(facts->role, records->slots.role))
		return err_set(err, E_VERIFY,
			"the OS update was rolled back, and is retried when the role changes: %s",
			records->slots.reason);
	if (facts->renews_etcd || (state != UPGRADE_NONE && state != UPGRADE_FAILED))
		return err_set(err, E_NOT_YET,
			"the OS update follows when the change to Kubernetes or etcd is finished");
	return 0;
}

/* The machine is back in the proven slot, and the other one has left no verdict. */
static enum os_action fail_unfinished(const struct slots_state *slots, struct err *why)
{
	(void)err_set(why, E_VERIFY, "%s",
		slots->phase == SLOT_TRIAL
			? "the machine restarted during the trial: the new OS panicked or hung, or the power failed"
		: *slots->reason ? slots->reason
				 : "the boot ended before the new OS was complete");
	return OS_FAIL;
}

static enum os_action at_boot(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role,
	struct upgrade_next *next)
{
	const struct slots_state *slots = &records->slots;

	if (records->slot != slots->slot)
		return OS_TRY;
	if (!upgrade_wants_os(records, role))
		return slots->phase == SLOT_UNUSED ? OS_NOTHING : OS_FORGET;
	if (slots->phase == SLOT_TRIAL)
		return fail_unfinished(slots, &next->os_why);
	if (upgrade_check_os(records, facts, role, &next->os_why) < 0)
		return OS_POSTPONE;
	if (facts->moment == UPGRADE_AT_STALE_BOOT)
		(void)err_set(
			&next->os_why, E_NOT_YET, "an OS update needs the boot server");
	else if ((next->action != NEXT_STAY && next->action != NEXT_NOTHING) ||
		 next->goes_back || next->leaves)
		(void)err_set(&next->os_why, E_NOT_YET,
			"the OS and Kubernetes never change in the same boot, and Kubernetes comes first");
	(void)str_copy(next->os_role, sizeof(next->os_role), facts->role);
	return next->os_why.code ? OS_POSTPONE : OS_WRITE;
}

static enum os_action at_settle(const struct upgrade_records *records,
	const struct upgrade_facts *facts, struct err *why)
{
	const struct slots_state *slots = &records->slots;

	if (records->slot == slots->slot)
		return slots->phase == SLOT_WRITING || slots->phase == SLOT_TRIAL
			       ? fail_unfinished(slots, why)
			       : OS_NOTHING;
	if (slots->phase != SLOT_TRIAL)
		return slots->phase == SLOT_FAILED ? OS_REBOOT : OS_NOTHING;
	if (!facts->has_answer)
		return OS_TEST;
	*why = facts->answer;
	return why->code ? OS_FAIL : OS_COMMIT;
}

enum os_action upgrade_next_os(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role,
	struct upgrade_next *next)
{
	if (!records->slot || facts->moment == UPGRADE_AT_TIMER ||
		facts->moment == UPGRADE_AT_OFFER)
		return OS_NOTHING;
	return facts->moment == UPGRADE_AT_SETTLE
		       ? at_settle(records, facts, &next->os_why)
		       : at_boot(records, facts, role, next);
}
