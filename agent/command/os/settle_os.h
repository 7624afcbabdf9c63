/* SPDX-License-Identifier: MIT */
/* The part of `promenade settle` that judges a new OS (node-os.md#updates). */
#ifndef PROMENADE_COMMAND_OS_SETTLE_OS_H
#define PROMENADE_COMMAND_OS_SETTLE_OS_H

#include "command/service.h"
#include "member/upgrade/survey.h"

/* Ends the trial, if there is one, and updates survey. Returns 1 if the machine reboots. Blocks during the trial. Errors: errno. */
int settle_os(struct service *service, struct survey *survey, struct err *err) MUST_USE;

#endif
