/* SPDX-License-Identifier: MIT */
/* What the running OS reports about its version and its disks. */
#ifndef PROMENADE_REPORT_OS_STATUS_H
#define PROMENADE_REPORT_OS_STATUS_H

#include "report/events.h"
#include "report/journal.h"

/* Sends the event "os", unless nothing has changed since the last one of this boot. A problem is also logged. report may be NULL. */
void report_os_status(struct env *env, const struct facts *facts, struct report *report,
	struct journal *journal);

#endif
