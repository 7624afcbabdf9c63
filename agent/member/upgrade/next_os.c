/* SPDX-License-Identifier: MIT */
/* The decisions of upgrade_next() about the slots of the node OS. */
#include "member/upgrade/next.h"

#include <string.h>

#include "model/disk/slots.h"
#include "model/install.h"
#include "role/role.h"

/* A higher generation erases the disk, which must wait for a reboot by the operator. */
static bool follows_role(const struct upgrade_records *records, const struct role *role)
{
	const struct role_install *install = &role->os.install;

	return records->slot && install->present &&
	       install->generation <= install_generation_of(records->slots.guid) &&
	       !role_root_is_named(&role->os.root);
}

bool upgrade_wants_os(const struct upgrade_records *records, const struct role *role)
{
	return follows_role(records, role) && !role->os.install.keep_image &&
	       !str_has_prefix(role->os.install.image.sha256, records->slots.image);
}

static bool can_try_parameters(const struct role *role)
{
	return role->node.install_agent && slots_allow_kexec(role);
}

bool upgrade_wants_parameters(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role)
{
	return facts->has_other_parameters && follows_role(records, role) &&
	       can_try_parameters(role);
}

int upgrade_check_os(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role, bool with_upgrade,
	struct err *err)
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
			"the %s was rolled back, and is retried when the role changes: %s",
			slot_state_is_of_parameters(&records->slots)
				? "change of os.cmdline"
				: "OS update",
			records->slots.reason);
	if (facts->renews_etcd ||
		(!with_upgrade && state != UPGRADE_NONE && state != UPGRADE_FAILED))
		return err_set(err, E_NOT_YET,
			"the OS update follows when the change to Kubernetes or etcd is finished");
	return 0;
}

/* The machine is back in the proven slot, and the other one has left no verdict. */
static enum os_action fail_unfinished(const struct slots_state *slots, struct err *why)
{
	(void)err_set(why, E_VERIFY, "%s",
		slots->phase == SLOT_TRIAL
			? "the machine restarted during the trial: the OS panicked or hung, or the power failed"
		: *slots->reason ? slots->reason
				 : "the boot ended before the new OS was complete");
	return OS_FAIL;
}

static enum os_action at_boot(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role,
	struct upgrade_next *next)
{
	const struct slots_state *slots = &records->slots;
	/* Both slots get the new version. If the new OS fails, the upgrade has its own trial in the proven slot. */
	const bool with_upgrade = next->upgrades && role->cluster.update.on_change;
	/* Without a copy, only the record of a failure is left to remove. */
	const bool goes_back =
		next->goes_back && (records->has_copy || !role->cluster.update.on_change);

	if (records->slot != slots->slot)
		return OS_TRY;
	if (!next->replaces_os && !facts->has_other_parameters)
		return slots->phase == SLOT_UNUSED ? OS_NOTHING : OS_FORGET;
	if (slots->phase == SLOT_TRIAL && !facts->repeats_trial)
		return fail_unfinished(slots, &next->os_why);
	if (!next->replaces_os && !can_try_parameters(role))
		return OS_SET_PARAMETERS;
	if (upgrade_check_os(records, facts, role, with_upgrade, &next->os_why) < 0)
		return OS_POSTPONE;
	if (facts->moment == UPGRADE_AT_STALE_BOOT)
		(void)err_set(
			&next->os_why, E_NOT_YET, "an OS update needs the boot server");
	else if (!with_upgrade && ((next->replaces_os && next->action != NEXT_STAY &&
					   next->action != NEXT_NOTHING) ||
					  next->upgrades || goes_back || next->leaves))
		(void)err_set(&next->os_why, E_NOT_YET,
			"this boot changes Kubernetes, and the OS follows in a later one");
	(void)str_copy(next->os_role, sizeof(next->os_role), facts->role);
	if (next->os_why.code)
		return OS_POSTPONE;
	return next->replaces_os ? OS_WRITE : OS_TRY_PARAMETERS;
}

static enum os_action at_settle(const struct upgrade_records *records,
	const struct upgrade_facts *facts, struct err *why)
{
	const struct slots_state *slots = &records->slots;

	if (records->slot == slots->slot && !facts->is_guarded)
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

/* An earlier release showed os.cmdline to the OS without a trial, and the OS may depend on that. */
static bool is_untried_but_in_use(
	const struct upgrade_records *records, const struct upgrade_facts *facts)
{
	return facts->has_same_cmdline && !facts->has_parameters &&
	       records->slots.phase == SLOT_UNUSED;
}

enum os_action upgrade_next_os(const struct upgrade_records *records,
	const struct upgrade_facts *facts, const struct role *role,
	struct upgrade_next *next)
{
	enum os_action action = OS_NOTHING;

	next->replaces_os = upgrade_wants_os(records, role);
	if (facts->moment == UPGRADE_AT_SETTLE && records->slot)
		return at_settle(records, facts, &next->os_why);
	/* The first boot has no slot on record yet, but tries the parameters too. */
	if ((facts->moment != UPGRADE_AT_BOOT &&
		    facts->moment != UPGRADE_AT_STALE_BOOT) ||
		(!records->slot && !facts->has_other_parameters &&
			!facts->has_parameters))
		return OS_NOTHING;
	action = at_boot(records, facts, role, next);
	next->is_member = facts->member.joined;
	next->withholds_cmdline = (action == OS_FAIL || action == OS_POSTPONE) &&
				  facts->has_other_parameters &&
				  !is_untried_but_in_use(records, facts);
	next->has_parameters =
		slots_allow_kexec(role) &&
		(action == OS_TRY_PARAMETERS ||
			(action == OS_SET_PARAMETERS ? *slots_added_parameters(role)
						     : facts->has_parameters));
	return action;
}
