/* SPDX-License-Identifier: MIT */
/*
 * The md RAID 1 arrays of the node OS. Their superblocks, of version 1.0, are at the end of each partition, so no data moves when
 * one is added. They have no write-intent bitmap, because with one mdadm would re-add a half that has run on its own.
 */
#ifndef PROMENADE_HOST_VOLUME_MIRROR_H
#define PROMENADE_HOST_VOLUME_MIRROR_H

#include "host/env.h"
#include "model/facts.h"

/* The array leaves this much of the partition's end to the superblock. */
#define MIRROR_TAIL_BYTES (1U << 20)

/* Makes an unused partition the only member of a new array, by one atomic write. Errors: errno. */
int mirror_create(const struct env *env, const struct fact_partition *part,
	struct err *err) MUST_USE;

/* Adds spare to the running array that holds member. The kernel then overwrites spare in the background. Errors: errno. */
int mirror_add(const struct env *env, const struct fact_partition *member,
	const struct fact_partition *spare, struct err *err) MUST_USE;

/* True if the member's superblock says that it was last written without another member. */
bool mirror_ran_alone(const struct env *env, const struct fact_partition *part) MUST_USE;

/* True if the partition is a complete, working member of a running array. */
bool mirror_is_in_sync(const struct env *env, const struct fact_partition *part) MUST_USE;

enum mirror_health { MIRROR_COMPLETE, MIRROR_REBUILDING, MIRROR_DEGRADED };

/* The worst state of the disk's arrays. */
enum mirror_health mirror_get_health(const struct env *env, const struct facts *facts,
	const struct fact_disk *disk) MUST_USE;

/* Resumes the rebuild of arrays that are waiting for their first write, which the idle slot never gets. */
void mirror_wake(
	const struct env *env, const struct facts *facts, const struct fact_disk *disk);

#endif
