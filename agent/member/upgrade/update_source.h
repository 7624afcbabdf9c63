/* SPDX-License-Identifier: MIT */
/*
 * Where a boot has got its role, and whom it has trusted for that. Step timer leaves this on the
 * target, for root alone, so that `promenade update` can ask in the same way.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_UPDATE_SOURCE_H
#define PROMENADE_MEMBER_UPGRADE_UPDATE_SOURCE_H

#include "base/compiler.h"
#include "base/err.h"
#include "fetch/role_source.h"
#include "host/env.h"

/* Asks for the role once, as the last boot did. Caller role_text_done()s, also on failure. Blocks
 * up to a minute for each URL. Errors: E_USAGE (no boot has left a URL), those of policy_read()
 * and role_source_get(). */
int update_source_ask(struct env *env, const struct facts *facts, struct role_text *ret,
	struct err *err) MUST_USE;

#endif
