/* SPDX-License-Identifier: MIT */
/*
 * etcd's data that must not be used again are moved to a numbered folder in DATA/promenade/aside, of which the
 * newest ASIDE_KEEP stay. Before that etcd's static pod is parked outside kubelet's folder: with
 * the flags of a bootstrap and without data, it would begin an empty cluster. No etcd may run
 * during any of this.
 */
#ifndef PROMENADE_MEMBER_DATA_ASIDE_H
#define PROMENADE_MEMBER_DATA_ASIDE_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "kube/etcd/data_dir.h"
#include "member/data/claim.h"

#define ASIDE_KEEP 3U
#define ASIDE_PATH_SIZE ETCD_PATH_SIZE

/* The key in etcd with the id of the cluster's last recovery (member/etcd/recover.h). */
#define ASIDE_RECOVERED_KEY "/promenade/recovered"

/* The id in such a file; 0 when there is none. */
unsigned int aside_recovered(const struct env *env, const char *path) MUST_USE;

/* Renames a file or folder durably; flags are those of renameat2(2). Errors: errno. */
int aside_rename(const struct env *env, const char *from, const char *to,
	unsigned int flags, struct err *err) MUST_USE;

/* The folder that was set aside last; false when there is none. */
bool aside_newest(const struct env *env, char path[ASIDE_PATH_SIZE]) MUST_USE;

/* Sets the member's data aside, if there are any. Errors: those of etcd_paths_check(), errno. */
int aside_put(const struct env *env, struct err *err) MUST_USE;

/* As aside_put(), and the folder member, on the same file system, takes their place in the same
 * instant. */
int aside_replace(const struct env *env, const char *member, struct err *err) MUST_USE;

/* Parks etcd's static pod, if kubelet has one. Errors: as aside_put(). */
int aside_park_pod(const struct env *env, struct err *err) MUST_USE;

/* True when the member's data are missing, and kubelet's pod would begin an empty cluster. */
bool aside_pod_would_begin(const struct env *env) MUST_USE;

/* Changes that pod so that etcd ends without data; with data it starts as before. Errors: E_FORMAT,
 * errno. */
int aside_forbid_beginning(const struct env *env, struct err *err) MUST_USE;

/* Gives the parked pod back to kubelet, as that of a member of a cluster that exists, with this
 * value of --initial-cluster. Errors: E_FORMAT, errno. */
int aside_unpark_pod(
	const struct env *env, const char *members, struct err *err) MUST_USE;

/* Writes a static pod to path, mode 0600. Errors: errno. */
int aside_write_pod(const struct env *env, const char *path, const json_t *pod,
	struct err *err) MUST_USE;

#endif
