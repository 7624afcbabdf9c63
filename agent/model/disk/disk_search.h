/* SPDX-License-Identifier: MIT */
/* Chooses a disk for the second half of a mirror, or for data. */
#ifndef PROMENADE_MODEL_DISK_DISK_SEARCH_H
#define PROMENADE_MODEL_DISK_DISK_SEARCH_H

#include "model/disk/disk_rule.h"

struct disk_search {
	const struct facts *facts;
	const struct role_install *install;
	const struct role_disk *rule;
	const char *purpose; /* for messages: "os.install.mirror" */
	/* For a mirror: its first disk, and the space that the second one needs. */
	const struct fact_disk *half;
	uint64_t least_bytes;
	/* True for a disk that has another use. May be NULL. */
	bool (*is_taken)(const void *context, const struct fact_disk *disk);
	const void *context;

	/* After a failure: the used disk that the rule would choose if it were approved, or NULL. */
	const struct fact_disk *used;
};

/* True if the search would consider the disk, whatever is on it. */
bool disk_search_suits(
	const struct disk_search *search, const struct fact_disk *disk) MUST_USE;

/* Chooses a disk that is blank or approved by os.erase. Errors: E_ROOT if none matches; E_INSTALL if the operator must decide. */
int disk_search_run(struct disk_search *search, const struct fact_disk **ret,
	struct err *err) MUST_USE;

/* The search for the second half of a mirror. With is_new, the first half is yet to be installed. */
struct disk_search disk_search_mirror(const struct facts *facts,
	const struct role_install *install, const struct fact_disk *half,
	bool is_new) MUST_USE;

/* Says how to approve erasing the disk. Returns -E_INSTALL or -ENOMEM. */
int disk_ask_approval(const struct facts *facts, const struct fact_disk *disk,
	const char *why, struct err *err) MUST_USE;

#endif
