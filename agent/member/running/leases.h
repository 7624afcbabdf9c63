/* SPDX-License-Identifier: MIT */
/* Leader leases that outlive their holder (cluster.md#leader-leases). */
#ifndef PROMENADE_MEMBER_RUNNING_LEASES_H
#define PROMENADE_MEMBER_RUNNING_LEASES_H

#include "host/env.h"

/* Releases the lease of the controller manager and that of the scheduler if an earlier process of
 * this machine holds it, and appends a sentence for each to changes. Blocks up to 10 s for each
 * request. Errors: those of api_get() and processes_find(). */
int leases_release(struct env *env, struct strlist *changes, struct err *err) MUST_USE;

#endif
