/* SPDX-License-Identifier: MIT */
/*
 * An etcd that has joined gets its vote after the pivot, when it runs for good: with two
 * voters, one that stops blocks every write (cluster.md#etcd). The join leaves a unit on
 * the target that runs `promenade promote`. When that is done, it removes the unit, its
 * notes and the marker of the join.
 */
#ifndef PROMENADE_MEMBER_CONTROL_PROMOTE_H
#define PROMENADE_MEMBER_CONTROL_PROMOTE_H

#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"

/* Who is to be promoted. Borrowed. */
struct promotion {
	const char *node;
	uint64_t member;
	const struct strlist *voters; /* client URLs */
	unsigned int timeout_s;       /* of one run of the unit */
};

/* Writes notes and unit to the target. Errors: errno. */
int promote_leave(const struct env *env, const struct promotion *promotion,
	struct err *err) MUST_USE;

/* Waits until the member that the notes name answers and is in sync, promotes it,
 * and removes notes, unit and marker. Without notes it only removes them. say tells a
 * person what is awaited, each thing once. Blocks up to the notes' timeout. Errors:
 * E_NOT_YET naming what is missing; E_NOT_FOUND: etcd no longer has the member;
 * E_FORMAT; those of etcd_member_list(). Notes, unit and marker then stay. */
int promote_run(struct env *env, void (*say)(const char *what), struct err *err) MUST_USE;

#endif
