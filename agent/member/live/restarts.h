/* SPDX-License-Identifier: MIT */
/* The restarts that bring the files of a live change into effect. */
#ifndef PROMENADE_MEMBER_LIVE_RESTARTS_H
#define PROMENADE_MEMBER_LIVE_RESTARTS_H

#include "kube/config/cost.h"
#include "member/live/health.h"

/* All borrowed. */
struct restarts {
	struct env *env;
	const struct role *from, *to;
	const struct role_change *change;
	struct health *health;
	bool is_rollback; /* a unit that fails does not keep the others from their restart */
};

/* Restarts the change's units, containerd and kubelet last, and notes them in health. Does nothing unless systemd runs the
 * target. Blocks until they have started. Errors: E_VERIFY for a unit that does not exist; those of systemd_call(). */
int restarts_run(const struct restarts *restarts, struct err *err) MUST_USE;

#endif
