/* SPDX-License-Identifier: MIT */
/* The part of os.install.mirror that must be done before the root is mounted. The step `mirror` adds the second disk. */
#ifndef PROMENADE_STEPS_INSTALL_MIRROR_PREPARE_H
#define PROMENADE_STEPS_INSTALL_MIRROR_PREPARE_H

#include "host/env.h"
#include "model/disk/disk_search.h"
#include "model/facts.h"
#include "role/role.h"

/* True if all three arrays of the disk run, or it has none. */
bool mirror_is_assembled(
	const struct facts *facts, const struct fact_disk *disk) MUST_USE;

/* Erases the half of a diverged mirror that os.erase approves, or creates the arrays. Returns 1 if it has changed a disk.
 * Errors: E_INSTALL if the halves have diverged and the operator must choose; errno. */
int mirror_prepare(struct env *env, const struct facts *facts,
	const struct role_install *install, const struct fact_disk *own,
	struct err *err) MUST_USE;

/* Runs a search of disk_search_mirror(), and checks that the disk has the mirror's sector size. Writes nothing.
 * Errors: as disk_search_run(); errno. */
int mirror_find_spare(const struct env *env, struct disk_search *search,
	const struct fact_disk **ret, struct err *err) MUST_USE;

/* Succeeds if a disk could become the second half of the unmirrored OS on own. Errors: as mirror_find_spare(). */
int mirror_find_second(const struct env *env, const struct facts *facts,
	const struct role_install *install, const struct fact_disk *own,
	struct err *err) MUST_USE;

#endif
