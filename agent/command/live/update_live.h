/* SPDX-License-Identifier: MIT */
/* The part of `promenade update` that changes a running machine (member/live/live.h). */
#ifndef PROMENADE_COMMAND_LIVE_UPDATE_LIVE_H
#define PROMENADE_COMMAND_LIVE_UPDATE_LIVE_H

#include "command/service.h"
#include "member/live/live.h"
#include "member/live/rollout.h"
#include "member/upgrade/drain.h"

/* All borrowed. */
struct live_update {
	struct service *service;
	struct turn *turn;
	struct live *live;
	const struct role *role;   /* parsed from live->offer */
	const char *revision;      /* of that role as it was served */
	struct rollout_wait *wait; /* NULL unless the command keeps running */
};

/* Applies the parts of a role that wait for no lock: addresses of control planes, the removal of SSH keys, and the policy.
 * Returns 1 if the policy has changed. A failure is reported here, and prevents nothing else. */
int update_apply_urgent(const struct live_update *update) MUST_USE;

/* With the lock: checks etcd and drains the node, if the change needs that. Returns 1 after a drain. Errors: those of drain_node()
 * and turn_check_etcd(). */
int update_make_room(const struct live_update *update, const struct drain_target *target,
	struct err *err) MUST_USE;

/* Applies the change, and either accepts it and releases the lock, or rolls it back and keeps the lock. After an error, RECORD_LIVE
 * may still exist. Errors: those of live_accept() and live_undo(). */
int update_try_live(
	const struct live_update *update, bool is_first, struct err *err) MUST_USE;

/* Starts `promenade settle` if a proven upgrade awaits it. That runs beside this command, because it may wait for other machines. */
void update_start_settle(struct service *service);

/* Finishes or rolls back a live change that was interrupted. Needs no role and no revision. Errors: those of live_undo(). */
int update_resume_live(const struct live_update *update, struct err *err) MUST_USE;

/* Tells `serve` which revision the machine runs, unless it has done so in this boot. */
void update_tell_revision(struct service *service, const char *revision);

#endif
