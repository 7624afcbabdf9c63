/* SPDX-License-Identifier: MIT */
/* Keeps a member from taking the role of a site directory that is out of date or not its cluster's (design.md#site-revisions). */
#ifndef PROMENADE_MEMBER_STEPS_SITE_GUARD_H
#define PROMENADE_MEMBER_STEPS_SITE_GUARD_H

#include "base/err.h"
#include "host/env.h"
#include "record/history.h"
#include "role/role.h"

/* Succeeds unless the offered role is for the same cluster as the last good role, and comes from a site that is out of date. history
 * is the site's, and may be empty. A role that starts a recovery is always accepted. Errors: E_EXISTS, -ENOMEM. */
int site_guard(const struct role *offered, const struct buf *history,
	const struct buf *last_good, struct history_mark mark, struct err *err) MUST_USE;

/* Succeeds unless the role would take a worker into a cluster that does not exist, as after the loss of the site directory. If the
 * role pins another CA, this asks its API servers, with may_wait for up to cluster.timeouts.api. Errors: E_EXISTS if the worker's
 * own cluster answers there, those of api_get() if none does. */
int site_guard_worker(struct env *env, const struct role *role, bool may_wait,
	struct err *err) MUST_USE;

#endif
