/* SPDX-License-Identifier: MIT */
/* Tells people when the target's certificates expire (kube/pki/pki_expiry.h). All read the target. */
#ifndef PROMENADE_STEPS_EXPIRY_REPORT_H
#define PROMENADE_STEPS_EXPIRY_REPORT_H

#include "host/env.h"
#include "report/events.h"

/* True if a certificate needs a person's attention. */
bool expiry_is_urgent(const struct env *env) MUST_USE;

/* Appends a warning if that is so. */
void expiry_warn(const struct env *env, struct strlist *warnings);

/* Sends the earliest expiry as a progress event with the member "certificates", if the target has
 * a certificate. report may be NULL. */
void expiry_report(const struct env *env, struct report *report);

#endif
