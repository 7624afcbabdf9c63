/* SPDX-License-Identifier: MIT */
/* What the worker does for the node OS outside of its steps. */
#ifndef PROMENADE_BOOT_BOOT_SLOTS_H
#define PROMENADE_BOOT_BOOT_SLOTS_H

#include "boot/boot_role.h"

/* Waits for a missing half of this machine's mirror, and then starts the arrays without it. Errors: those of boot_look(). */
int boot_await_mirror(struct boot_role *asked, struct err *err) MUST_USE;

/* Runs mirror_prepare() on this machine's disk. Errors: as there. */
int boot_prepare_mirror(struct boot_role *asked, struct err *err) MUST_USE;

/* Records why an OS update has failed before its trial. The next attempt repeats it only after a transient error. */
void boot_fail_update(struct boot_role *asked, const struct err *why);

#endif
