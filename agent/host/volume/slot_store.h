/* SPDX-License-Identifier: MIT */
/* Reads and writes the slot state on the disks of the node OS. */
#ifndef PROMENADE_HOST_VOLUME_SLOT_STORE_H
#define PROMENADE_HOST_VOLUME_SLOT_STORE_H

#include "host/env.h"
#include "model/facts.h"

/* The disk whose state counts for the installation with this ID, or NULL. */
const struct fact_disk *slot_store_find(
	const struct facts *facts, const char *id) MUST_USE;

/* The same for the target's installation. ret_slot gets the partition number of the target, or 0. */
const struct fact_disk *slot_store_find_own(const struct env *env,
	const struct facts *facts, unsigned int *ret_slot) MUST_USE;

/* Reads the current state of the target's installation. Without slots, *ret_slot is 0. Blocks. Errors: E_NEWER, errno. */
int slot_store_read(struct env *env, struct slots_state *ret, unsigned int *ret_slot,
	struct err *err) MUST_USE;

/* Writes the state durably, to each half that is in use. It takes effect with the first write. Blocks. Errors: errno. */
int slot_store_write(
	struct env *env, const struct slots_state *state, struct err *err) MUST_USE;

/* Writes the state again, so that GRUB chooses a half that has all of both slots and of /var. Errors: as slot_store_write(). */
int slot_store_prefer_complete(
	struct env *env, const struct slots_state *state, struct err *err) MUST_USE;

/* Records that the update has failed, in state and on the disks. Errors: errno. */
int slot_store_fail(struct env *env, struct slots_state *state, const char *reason,
	struct err *err) MUST_USE;

#endif
