/* SPDX-License-Identifier: MIT */
/* The static pod of an etcd member that joins, with the settings that it adopts from its cluster. */
#ifndef PROMENADE_MEMBER_DATA_MEMBER_POD_H
#define PROMENADE_MEMBER_DATA_MEMBER_POD_H

#include <jansson.h>

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "kube/assets/host_path.h"
#include "kube/assets/settings.h"

/* What is adopted. All zero: nothing. */
struct member_pod {
	json_t *flags;             /* names and values; the owner json_decref()s */
	char data[HOST_PATH_SIZE]; /* the data directory, or "" */
};

/* Fills plan from the other members' settings and from data_dir, which is kubeadm's
 * etcd.local.dataDir or "". Appends to notes. Writes nothing. Errors: E_EXISTS (that directory has
 * other etcd data), -ENOMEM. */
int member_pod_plan(struct member_pod *plan, const struct env *env,
	const struct settings *settings, const char *data_dir, struct strlist *notes,
	struct err *err) MUST_USE;

/* Creates the pod in memory, and copies the join's marker to an adopted data directory. Caller
 * json_decref()s *pod, also after a failure. Errors: errno, those of manifest_make(). */
int member_pod_make(const struct member_pod *plan, const struct env *env,
	const struct cluster_params *params, json_t **pod, struct err *err) MUST_USE;

/* Removes the original of that marker. Call it once the pod is written. Errors: errno. */
int member_pod_finish(
	const struct member_pod *plan, const struct env *env, struct err *err) MUST_USE;

#endif
