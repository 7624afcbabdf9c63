/* SPDX-License-Identifier: MIT */
/*
 * Finds clusters that are described correctly but cannot work, or cannot work well. These rules
 * are not part of parsing, because a node must be able to read its stored role and boot. Pure: no
 * fd, clock, environment or log.
 */
#ifndef PROMENADE_ROLE_CLUSTER_REVIEW_H
#define PROMENADE_ROLE_CLUSTER_REVIEW_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "role/cluster_document.h"

/* Refuses a pod or Service range with which the control plane does not start, and adds the
 * refusal to mistakes with its line. Errors: E_ROLE. */
int review_cluster_ranges(const struct cluster_document *document,
	struct role_mistakes *mistakes, struct err *err) MUST_USE;

/* Refuses the same ranges in a role. Errors: E_ROLE. */
int review_role_ranges(const struct role *role, struct err *err) MUST_USE;

/* Appends warnings, each of which names the key to edit; what review_cluster_ranges() refuses is
 * among them. link is the boot server's address with its prefix length, or NULL. Errors: -ENOMEM. */
int review_cluster(const struct cluster_document *document, const char *link,
	struct strlist *ret, struct err *err) MUST_USE;

/* Appends those of the warnings that one role can show. text is what role was parsed from.
 * Errors: that of review_role_ranges(), which is added to mistakes with its line; -ENOMEM. */
int review_role(const struct role *role, const struct buf *text, struct strlist *ret,
	struct role_mistakes *mistakes, struct err *err) MUST_USE;

#endif
