/* SPDX-License-Identifier: MIT */
/* The part of `promenade update` that comes after the reboot. */
#ifndef PROMENADE_COMMAND_COMMAND_UPDATE_H
#define PROMENADE_COMMAND_COMMAND_UPDATE_H

#include "command/service.h"
#include "member/upgrade/upgrade.h"

/* Where an earlier boot has taken a turn: waits for the node, uncordons it, gives the turn back
 * unless the machine went back, and tells how it has ended. record has been judged. Blocks as
 * settle_await_node(). Errors: those of that and of turn_end(); call it again then. */
int update_settle(struct service *service, const struct upgrade_record *record,
	struct err *err) MUST_USE;

#endif
