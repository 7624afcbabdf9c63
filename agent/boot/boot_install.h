/* SPDX-License-Identifier: MIT */
/* What a boot does around step install, for a role with os.install. */
#ifndef PROMENADE_BOOT_BOOT_INSTALL_H
#define PROMENADE_BOOT_BOOT_INSTALL_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "boot/boot_role.h"
#include "model/install.h"
#include "steps/step.h"

/* Sets ret_hash to that of the disk that is to be written, if any. Unless one is its own, this first waits for
 * disks that are slow to appear. What is destroyed, or is in the way, goes to log, journal and events;
 * what is in the way also to ret_evidence. Errors: those of install_choose() and role_check_fresh();
 * E_INSTALL for a role that no server has given, and for a rule on a machine that has an OS. */
int boot_choose_disk(struct boot_role *asked, struct step_context *context,
	char ret_hash[INSTALL_HASH_SIZE], struct strlist *ret_evidence,
	struct err *err) MUST_USE;

/* After step install, however it has ended: forgets the OS that the disk had, and looks again.
 * Errors: those of boot_look() and boot_find_named(). */
int boot_forget_disk(struct boot_role *asked, struct err *err) MUST_USE;

#endif
