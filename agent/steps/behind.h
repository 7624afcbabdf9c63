/* SPDX-License-Identifier: MIT */
/*
 * An OS whose root only its own initramfs can open: LUKS, ZFS, thin volumes, Intel's RAID, iSCSI.
 * Its kernel and initramfs are started from its /boot, with an archive of ours behind. That leaves
 * agent, role and a unit in /run, and the unit applies the role when the OS is up (design.md).
 */
#ifndef PROMENADE_STEPS_BEHIND_H
#define PROMENADE_STEPS_BEHIND_H

#include "base/compiler.h"
#include "base/err.h"
#include "steps/step.h"

/* Mounts the /boot of such an OS as the only part of the target, read-only. known: only one that
 * an earlier boot of this machine has started so. ret: that partition of facts. Other file systems
 * are looked at and not changed, nor is one half of a firmware's mirror: context->boot_is_half says
 * that ret is such. Blocks on the disks. Errors: E_ROOT when there is none, E_CHECK
 * when there are several, or one half alone; errno. */
int behind_open(struct step_context *context, bool known,
	const struct fact_partition **ret, struct err *err) MUST_USE;

/* True when there is such an OS; known as above. Blocks on the disks. */
bool behind_is_there(struct env *env, const struct facts *facts, bool known);

/* Makes the archive, a cpio for the kernel. Without context->role_text the unit only says that the
 * OS is up. boot: where the note is. ca_pem: who vouches for the servers of the role. ret: caller secret_done()s. Errors:
 * errno. */
int behind_pack(const struct step_context *context, const struct fact_partition *boot,
	const struct buf *ca_pem, struct buf *ret, struct err *err) MUST_USE;

#endif
