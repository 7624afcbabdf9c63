/* SPDX-License-Identifier: MIT */
/* `promenade rig` is a Python program that comes with this one (qemu/vms). */
#ifndef PROMENADE_SITE_RIG_H
#define PROMENADE_SITE_RIG_H

#include "base/err.h"

/* Replaces this process with that program. words ends with NULL. Errors: E_NOT_FOUND, errno. */
int rig_execute(char *const *words, struct err *err) MUST_USE;

#endif
