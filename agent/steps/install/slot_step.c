/* SPDX-License-Identifier: MIT */
/* The step `slot` carries out what upgrade_next() has decided about the node OS. */
#include "steps/install/node_os.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "base/guard_names.h"
#include "formats/cpio.h"
#include "model/disk/slot_state.h"
#include "host/env.h"
#include "host/probe/block.h"
#include "host/volume/slot_store.h"
#include "model/facts.h"
#include "model/disk/slots.h"
#include "record/record.h"
#include "steps/edit/edit.h"
#include "steps/install/install_parts.h"
#include "steps/install/slot_parts.h"
#include "steps/ops.h"
#include "steps/root/next_boot.h"
#include "units/units.h"

/* The OS gets as long to start as its node gets to become Ready. */
static unsigned int guard_seconds(const struct role *role)
{
	return 2 * role->os.install.trial_seconds;
}

int slot_trial_pack(const struct step_context *context, struct buf *archive,
	char *cmdline, size_t size, struct err *err)
{
	struct buf program CLEANUP(buf_done) = BUF_INIT;

	TRY(env_read_program(context->env, &program, err));
	cpio_add(archive, GUARD_NAME, S_IFREG | 0755, program.bytes, program.len);
	cpio_add(archive, "TRAILER!!!", 0, "", 0);
	if (!str_copy(cmdline, size,
		    PATH("panic=30 rdinit=/" GUARD_NAME " " GUARD_VARIABLE "=%u %s",
			    guard_seconds(context->role), cmdline)))
		return err_set(
			err, E_KERNEL, "kexec: the kernel command line is too long");
	return OOM_IF(archive->failed, err);
}

static struct str_path record_of(const struct slots_state *state, bool is_idle)
{
	return str_path("id=%s\nslot=%u\n", state->id,
		is_idle ? slot_state_idle(state) : state->slot);
}

static int slot_compute(struct step_context *context, struct edits *ret, struct err *err)
{
	const struct str_path record = record_of(
		&context->plan->install.disk->slots, context->facts->tries_slot);
	const struct upgrade_next *next = &context->plan->next;

	ret->step = NULL;
	edits_add_record(ret, RECORD_SLOT, BUF_OF(record.text), "which slot this is");
	if (next->os == OS_WRITE || next->os == OS_TRY_PARAMETERS)
		edits_add_record(ret, RECORD_OS_UPDATE,
			BUF_OF(next->is_member ? "" : SLOT_UPDATE_BEFORE_JOIN "\n"),
			"an update begins");
	else if (next->os == OS_NOTHING || next->os == OS_FORGET)
		edits_add_absent(ret, RECORD_OS_UPDATE, "no update is in progress");
	else if (next->os_why.code)
		strlist_printf(&ret->warnings, "this machine keeps its %s: %s",
			next->replaces_os ? "OS" : "kernel parameters",
			next->os_why.text);
	if ((next->os == OS_WRITE || next->os == OS_TRY_PARAMETERS) &&
		(context->role->cluster.update.on_change ||
			*next_boot_why_no_kexec(context->env, context->role).text)) {
		if (fs_exists(context->env->target_fd, NEXT_BOOT_REPEAT))
			edits_add_record(ret, NEXT_BOOT_REPEAT, BUF_OF("begun"),
				"this is the last attempt");
		TRY(slot_once_add_hook(context->env, ret, err));
	}
	if (next->os == OS_TRY || next->os == OS_SET_PARAMETERS)
		TRY(slot_entry_edit(context->env, context->role, ret, err));
	return 0;
}

static int slot_check(struct step_context *context, const struct step *step UNUSED,
	struct step_report *ret, struct err *err)
{
	const enum os_action action = context->plan->next.os;
	struct slots_state state;
	unsigned int slot;

	if (action == OS_NOTHING || action == OS_POSTPONE)
		return 0;
	TRY(slot_store_read(context->env, &state, &slot, err));
	if (action == OS_WRITE && *context->slot_losses)
		strlist_add(&ret->warnings, context->slot_losses);
	if (action == OS_WRITE && !context->has_written_slot)
		strlist_add(&ret->changes, "write the image to the idle slot");
	else if (action == OS_TRY && state.phase != SLOT_TRIAL)
		strlist_add(&ret->changes, "start the new OS once, on trial");
	else if (action == OS_TRY_PARAMETERS && state.phase != SLOT_TRIAL)
		strlist_add(&ret->changes,
			"start the OS once with its new kernel parameters, on trial");
	else if (action == OS_FAIL && state.phase != SLOT_FAILED)
		strlist_add(&ret->changes, "record that the update has failed");
	else if (action == OS_FORGET && state.phase != SLOT_UNUSED)
		strlist_add(&ret->changes, "forget the update that failed");
	return 0;
}

/* An earlier step may have restarted the array under another name. */
static int find_idle(struct step_context *context, const struct slots_state *state,
	struct slot_writer *ret, struct err *err)
{
	struct facts now CLEANUP(facts_done) = {.disk_count = 0};
	const unsigned int number = slot_state_idle(state);
	const struct fact_disk *disk;
	const char *path;

	TRY(block_probe(context->env, &now, err));
	disk = slot_store_find(&now, state->id);
	path = disk ? slots_device(&now, disk, number) : NULL;
	if (!path ||
		slots_partition(disk, number)->size_bytes <= INSTALL_SLOT_RESERVE_BYTES)
		return err_set(err, E_INSTALL,
			"the idle slot, partition %u, is not available", number);
	(void)str_copy(ret->path, sizeof(ret->path), path);
	ret->size_bytes =
		slots_partition(disk, number)->size_bytes - INSTALL_SLOT_RESERVE_BYTES;
	return 0;
}

static int prepare_trial(const struct step_context *context, struct slots_state *state,
	const char *image, struct err *err)
{
	state->reason[0] = '\0';
	(void)str_copy(state->role, sizeof(state->role), context->plan->next.os_role);
	(void)str_copy(state->next_image, sizeof(state->next_image), image);
	return unit_install(context->env, SETTLE_UNIT, err);
}

static int write_idle(
	struct step_context *context, struct slots_state *state, struct err *err)
{
	const struct str_path record = record_of(state, true);
	struct slot_writer slot = {.needs_raid = state->is_mirrored};

	TRY(prepare_trial(context, state, context->role->os.install.image.sha256, err));
	state->phase = SLOT_WRITING;
	TRY(slot_store_write(context->env, state, err));
	TRY(find_idle(context, state, &slot, err));
	TRY(slot_write(context, &slot, err));
	TRY(slot_carry(context, &slot, BUF_OF(record.text), err));
	state->next_has_raid = slot.has_raid;
	context->has_written_slot = true;
	return slot_store_write(context->env, state, err);
}

static int begin_trial(
	struct step_context *context, struct slots_state *state, struct err *err)
{
	const struct str_path seconds = str_path("%u\n", guard_seconds(context->role));
	struct env *env = context->env;

	if (fs_line_is(env->run_fd, "proc/sys/kernel/panic", "0"))
		fs_write_setting(env->sys, env->run_fd, "proc/sys/kernel/panic", "30");
	TRY(env_write_run(env, GUARD_FILE, BUF_OF(seconds.text), 0600, err));
	state->phase = SLOT_TRIAL;
	return slot_store_write(env, state, err);
}

static int slot_apply(
	struct step_context *context, const struct step *step UNUSED, struct err *err)
{
	const struct upgrade_next *next = &context->plan->next;
	struct slots_state state;
	unsigned int slot;

	TRY(slot_store_read(context->env, &state, &slot, err));
	if (next->os == OS_WRITE)
		return write_idle(context, &state, err);
	if (next->os == OS_TRY_PARAMETERS)
		TRY(prepare_trial(context, &state, state.image, err));
	if (plan_is_on_trial(context->plan, context->facts))
		return begin_trial(context, &state, err);
	if (next->os == OS_FAIL)
		return slot_store_fail(context->env, &state, next->os_why.text, err);
	state.phase = SLOT_UNUSED;
	return next->os == OS_FORGET ? slot_store_write(context->env, &state, err) : 0;
}

const struct step_ops step_slot_ops = {.name = "slot",
	.writes_target = true,
	.path = RECORD_SLOT,
	.compute = slot_compute,
	.check = slot_check,
	.apply = slot_apply};
