/* SPDX-License-Identifier: MIT */
/* Keeps a member from rolling back to the role of an out-of-date site directory (design.md#site-revisions). */
#ifndef PROMENADE_MEMBER_STEPS_SITE_GUARD_H
#define PROMENADE_MEMBER_STEPS_SITE_GUARD_H

#include "base/err.h"
#include "record/history.h"
#include "role/role.h"

/* Succeeds unless the offered role is for the same cluster as the last good role, and comes from a site that is out of date. history
 * is the site's, and may be empty. A role that starts a recovery is always accepted. Errors: E_EXISTS, -ENOMEM. */
int site_guard(const struct role *offered, const struct buf *history,
	const struct buf *last_good, struct history_mark mark, struct err *err) MUST_USE;

#endif
