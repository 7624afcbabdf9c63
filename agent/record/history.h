/* SPDX-License-Identifier: MIT */
/*
 * The revisions that a site directory has served (design.md#site-revisions). The cluster and each member remember a revision.
 * A site whose history lacks that revision is out of date, such as a restored backup.
 */
#ifndef PROMENADE_RECORD_HISTORY_H
#define PROMENADE_RECORD_HISTORY_H

#include <stdint.h>

#include "base/str.h"

/* Starts zeroed. A revision is a time in microseconds, so that two copies of a site never generate the same one. */
struct history {
	uint64_t base;        /* the site supersedes every revision up to this one */
	struct strlist later; /* the site's revisions after base, oldest first */
	uint64_t head;        /* the current revision; 0 if the text was not a history */
	uint64_t cluster;     /* with is_outdated: the cluster's revision, or 0 */
	bool is_outdated;     /* `serve` has seen that the cluster is ahead */
	bool expects_marker;  /* a cluster without a revision may be ahead of the site */
};

/* Skips lines that it does not know. The caller history_done()s ret. Errors: -ENOMEM. */
int history_parse(const struct buf *text, struct history *ret) MUST_USE;

/* Appends the text that history_parse() reads. A failure sets ret->failed. */
void history_format(const struct history *history, struct buf *ret);

/* True if the site has served that revision, or has superseded it. */
bool history_includes(const struct history *history, uint64_t revision) MUST_USE;

/* Frees everything. */
void history_done(struct history *history);

/* What a member compares a history with. Each field is 0 if its record is missing. */
struct history_mark {
	uint64_t revision; /* of the site, when the last good role last changed */
	uint64_t recovery; /* the last one in which the machine took part */
};

/* Reads the mark of the OS whose root is fd. */
struct history_mark history_read_mark(int fd) MUST_USE;

#endif
