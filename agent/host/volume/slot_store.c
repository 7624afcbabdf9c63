/* SPDX-License-Identifier: MIT */
#include "host/volume/slot_store.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "model/disk/slot_state.h"
#include "host/probe/block.h"
#include "host/volume/mirror.h"
#include "model/disk/disk_rule.h"
#include "model/facts.h"
#include "model/install.h"
#include "model/disk/slots.h"
#include "model/storage.h"
#include "record/record.h"

const struct fact_disk *slot_store_find(const struct facts *facts, const char *id)
{
	for (size_t i = 0; i < facts->disk_count && *id; i++) {
		const struct fact_disk *disk = &facts->disks[i];

		if (strcmp(disk->slots.id, id) == 0 && !disk_is_medium(disk))
			return slots_primary(facts, disk);
	}
	return NULL;
}

const struct fact_disk *slot_store_find_own(
	const struct env *env, const struct facts *facts, unsigned int *ret_slot)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	const struct fact_disk *disk;
	char id[32], slot[8];

	IGNORE_RESULT(record_read(
		env->target_fd, RECORD_SLOT, &text, NULL)); /* most OSes have none */
	record_value(&text, "id", id, sizeof(id));
	record_value(&text, "slot", slot, sizeof(slot));
	disk = slot_store_find(facts, id);
	*ret_slot = disk ? (unsigned int)strtoul(slot, NULL, 10) : 0;
	return disk;
}

int slot_store_read(
	struct env *env, struct slots_state *ret, unsigned int *ret_slot, struct err *err)
{
	struct facts facts CLEANUP(facts_done) = {.disk_count = 0};
	const struct fact_disk *disk;

	if (fs_exists(env->target_fd, RECORD_SLOT))
		TRY(block_probe(env, &facts, err));
	disk = slot_store_find_own(env, &facts, ret_slot);
	*ret = disk ? disk->slots : (struct slots_state){.format = 0};
	return ret->format > SLOT_FORMAT
		       ? err_set(err, E_NEWER,
				 "a newer release wrote the slot state: use that release or a later one")
		       : 0;
}

/* What one pass writes, and to which halves. */
struct pass {
	struct slots_state state;
	bool needs_all; /* partitions, not only the proven slot */
	bool is_complete;
};

static bool is_complete(
	const struct env *env, const struct fact_disk *disk, const struct pass *pass)
{
	for (unsigned int number = SLOT_A; number <= SLOT_VAR; number++) {
		const struct fact_partition *part = slots_partition(disk, number);
		const bool is_needed = number == pass->state.slot ||
				       (pass->needs_all && part && part->holder[0]);

		if (is_needed && storage_member_name(part->type) &&
			!mirror_is_in_sync(env, part))
			return false;
	}
	return true;
}

/* A half whose copy of the slot is incomplete gets a lower serial, so that GRUB reads the kernel from the other half. */
static int write_halves(const struct env *env, const struct facts *facts,
	const struct fact_disk *own, const struct pass *pass, struct err *err)
{
	const struct slots_state *state = &pass->state;
	int rc = err_errno(err, ENODEV, "write the slot state");

	for (size_t i = 0; i < facts->disk_count; i++) {
		const struct fact_disk *disk = &facts->disks[i];
		const struct fact_partition *part = slots_partition(disk, state->slot);
		char sector[SLOT_STATE_BYTES];

		if (!slots_is_half(own, disk) || (disk != own && !part->holder[0]) ||
			pass->is_complete != is_complete(env, disk, pass))
			continue;
		slot_state_format(state, sector);
		if (block_write(env, disk->path, BUF_VIEW(sector, sizeof(sector)),
			    SLOT_STATE_OFFSET, err) == 0)
			rc = 0;
	}
	return rc;
}

static int write_state(
	struct env *env, const struct slots_state *state, bool needs_all, struct err *err)
{
	struct facts facts CLEANUP(facts_done) = {.disk_count = 0};
	struct pass pass = {*state, needs_all, .is_complete = true};
	struct err why = ERR_INIT;
	const struct fact_disk *own;

	TRY(block_probe(env, &facts, err));
	own = slot_store_find(&facts, state->id);
	if (!own)
		return err_errno(err, ENODEV, "find the disk of the OS");
	for (size_t i = 0; i < facts.disk_count; i++) {
		const struct fact_disk *disk = &facts.disks[i];

		if (slots_is_half(own, disk) &&
			disk->slots.serial + 2 > pass.state.serial)
			pass.state.serial = disk->slots.serial + 2;
		if (strcmp(disk->slots.id, state->id) == 0 && !slots_is_half(own, disk) &&
			!install_is_path(own, disk) && !disk_is_medium(disk))
			return err_set(err, E_ROOT,
				"%s and %s are copies of one OS disk: disconnect the copy",
				own->path, disk->path);
	}
	if (write_halves(env, &facts, own, &pass, &why) < 0)
		return err_set(err, -why.code, "%s", why.text);
	pass.state.serial--;
	pass.is_complete = false;
	IGNORE_RESULT(
		write_halves(env, &facts, own, &pass, NULL)); /* there may be none */
	return 0;
}

int slot_store_write(struct env *env, const struct slots_state *state, struct err *err)
{
	return write_state(env, state, false, err);
}

int slot_store_prefer_complete(
	struct env *env, const struct slots_state *state, struct err *err)
{
	return state->is_mirrored ? write_state(env, state, true, err) : 0;
}

int slot_store_fail(
	struct env *env, struct slots_state *state, const char *reason, struct err *err)
{
	state->phase = SLOT_FAILED;
	(void)str_copy(state->reason, sizeof(state->reason), reason);
	return slot_store_write(env, state, err);
}
