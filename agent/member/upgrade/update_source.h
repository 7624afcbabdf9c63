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
#include "role/role.h"

/* Asks for the role once, as the last boot did. With is_idle, `serve` does not log the request.
 * Caller role_text_done()s, also on failure. Blocks
 * up to a minute for each URL. Errors: E_USAGE (no boot has left a URL), those of policy_read()
 * and role_source_get(). */
int update_source_ask(struct env *env, const struct facts *facts, bool is_idle,
	struct role_text *ret, struct err *err) MUST_USE;

/* Replaces the copy of the policy with the file that an accepted role names, unless the new policy would reject the server's
 * role. Returns 1 if it has changed. Errors: E_DIGEST, E_FORMAT, those of update_source_ask(). */
int update_source_follow_policy(struct env *env, const struct facts *facts,
	const struct role *role, struct err *err) MUST_USE;

/* Gives env the proxy of the last boot, if that had one. env borrows from ret_text, which the caller secret_done()s. */
void update_source_use_proxy(struct env *env, struct buf *ret_text);

/* True if a key of the last boot's image has signed the role. A key that has arrived live does not count, because an unsigned
 * role may have brought it. */
bool update_source_boot_would_trust(
	const struct env *env, const struct role_text *text) MUST_USE;

/* The lowest serial that a running machine accepts. */
uint64_t update_source_serial(const struct env *env) MUST_USE;

/* Raises that serial, when a part of a role takes effect before the role is accepted as a whole. Errors: errno. */
int update_source_raise_serial(
	const struct env *env, const struct role *role, struct err *err) MUST_USE;

#endif
