/* SPDX-License-Identifier: MIT */
/* What starts the guard of an OS that is on trial (pid1/guard.h). */
#ifndef PROMENADE_STEPS_INSTALL_SLOT_TRIAL_H
#define PROMENADE_STEPS_INSTALL_SLOT_TRIAL_H

#include "steps/step.h"

/* Appends an archive for the OS's initramfs, and the kernel parameters that run it. Errors: errno. */
int slot_trial_pack(const struct step_context *context, struct buf *archive,
	char *cmdline, size_t size, struct err *err) MUST_USE;

#endif
