/* SPDX-License-Identifier: MIT */
/* What the running agent, and the steps of other directories, need of the node OS. */
#ifndef PROMENADE_STEPS_INSTALL_NODE_OS_H
#define PROMENADE_STEPS_INSTALL_NODE_OS_H

#include "steps/step.h"

struct kexec_plan;

/* In a boot entry, the parameters of os.cmdline follow this word, which the kernel ignores. */
#define SLOT_ENTRY_MARK " promenade.parameters"

/* RECORD_OS_UPDATE holds this line if the machine was not in its cluster when the update began. */
#define SLOT_UPDATE_BEFORE_JOIN "no member yet"

/* Packs the guard of a trial into an archive for the OS's initramfs, and adds its parameters to cmdline. Errors: E_KERNEL, errno. */
int slot_trial_pack(const struct step_context *context, struct buf *archive,
	char *cmdline, size_t size, struct err *err) MUST_USE;

/* True if the target's boot entry does not have exactly the parameters that the role adds. */
bool slot_entry_differs(const struct env *env, const struct role *role) MUST_USE;

/* Adds the edits that put the role's parameters into the boot entry. Errors: errno. */
int slot_entry_edit(const struct env *env, const struct role *role, struct edits *ret,
	struct err *err) MUST_USE;

/* Adds the edits that make the target's GRUB menu look for a one-time entry. Errors: errno. */
int slot_once_add_hook(
	const struct env *env, struct edits *ret, struct err *err) MUST_USE;

/* Writes that entry, for files of the target. It starts only after slot_once_arm(). Errors: E_UNSUPPORTED, errno. */
int slot_once_write(
	struct env *env, const struct kexec_plan *plan, struct err *err) MUST_USE;

/* Lets GRUB start that entry once. Blocks. Errors: errno. */
int slot_once_arm(struct env *env, struct err *err) MUST_USE;

/* Names the packages and the edits in /etc that an update of the target takes away. new_fd is the root of the new slot, or -1
 * while the new image is not known. Returns "" if there are none. */
struct str_path slot_describe_losses(const struct env *env, int new_fd) MUST_USE;

#endif
