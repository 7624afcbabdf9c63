/* SPDX-License-Identifier: MIT */
/* The size of etcd's database against its quota: etcd.md#space. */
#ifndef PROMENADE_MEMBER_ETCD_SPACE_H
#define PROMENADE_MEMBER_ETCD_SPACE_H

#include "member/control/control_plane.h"
#include "member/data/local_etcd.h"

#define SPACE_WARN_PERCENT 75U

/* The quota of a member; where it does not tell, that of this machine's static pod. */
uint64_t space_quota(
	const struct local_etcd *local, const struct etcd_status *status) MUST_USE;

/* Notes for the next boot whether a defragmentation of this machine's member is worth its time.
 * Errors: errno. */
int space_note(const struct env *env, const struct local_etcd *local,
	const struct etcd_status *status, struct err *err) MUST_USE;

/* True when that note is there and etcd does not run. */
bool space_is_wasted(struct env *env) MUST_USE;

/* Removes the note and defragments the database by etcdutl. That this fails is only logged: the
 * member runs as it is. Blocks for seconds. Errors: errno. */
int space_defragment_idle(
	const struct control_plane_config *config, struct err *err) MUST_USE;

/* Defragments the running members one by one; each answers nobody meanwhile. If full is set or there is
 * the alarm NOSPACE, it first drops all earlier revisions. At the end it clears that alarm. Blocks
 * as long as the limits of the client allow. Errors: the common ones of kube/etcd/etcd.h. */
int space_reclaim(struct etcd *etcd, const struct strlist *urls, bool full,
	struct err *err) MUST_USE;

#endif
