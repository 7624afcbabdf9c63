/* SPDX-License-Identifier: MIT */
/* The part of `promenade update` that comes after the reboot. */
#ifndef PROMENADE_COMMAND_COMMAND_UPDATE_H
#define PROMENADE_COMMAND_COMMAND_UPDATE_H

#include "command/service.h"
#include "member/upgrade/survey.h"

/* Performs NEXT_END_LOCK after a reboot, and updates the lock in the survey. Blocks until the node works. Errors: those of
 * settle_await_node() and turn_end(). */
int update_settle(
	struct service *service, struct survey *survey, struct err *err) MUST_USE;

#endif
