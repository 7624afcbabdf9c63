/* SPDX-License-Identifier: MIT */
/*
 * Where etcd's data are on the target. The static pod decides, also while it is parked: a restore
 * by the Kubernetes documentation changes its hostPath, and kubeadm has etcd.local.dataDir.
 */
#ifndef PROMENADE_KUBE_ETCD_DATA_DIR_H
#define PROMENADE_KUBE_ETCD_DATA_DIR_H

#include <jansson.h>
#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "kube/assets/host_path.h"

/* That of a machine without a static pod of etcd. */
#define ETCD_DEFAULT_DATA_DIR "/var/lib/etcd"
/* Fits the data directory and any path that the agent appends to it. */
#define ETCD_PATH_SIZE (HOST_PATH_SIZE + 64)

struct etcd_paths {
	char data[HOST_PATH_SIZE];       /* the host's side of --data-dir */
	char member[HOST_PATH_SIZE + 8]; /* DATA/member */
	char db[HOST_PATH_SIZE + 16];    /* DATA/member/snap/db */
	/* Why the pod does not tell, or NULL. The paths are a guess then, good for reading only. */
	const char *unknown;
	bool is_db_known; /* db is certain, even if the log is elsewhere */
};

/* Reads the static pod at each call. Whoever writes, moves or removes anything beneath these paths
 * calls etcd_paths_check() first. */
struct etcd_paths etcd_paths(const struct env *env) MUST_USE;

/* The same of a pod in memory. Pure. */
struct etcd_paths etcd_paths_of_pod(const json_t *pod) MUST_USE;

/* 0 when etcd_paths() is certain. Errors: E_UNSUPPORTED, with the cause and what to do. */
int etcd_paths_check(const struct env *env, struct err *err) MUST_USE;

/* Reads etcd's static pod, or the parked one where kubelet has none. 1: there is neither. Caller
 * json_decref()s. Errors: those of manifest_read(). */
int etcd_pod_read(const struct env *env, json_t **ret, struct err *err) MUST_USE;

/* Changes a pod so that its data are in this directory of the host, unless they are. Errors:
 * -ENOMEM. */
int etcd_pod_set_data(json_t *pod, const char *data) MUST_USE;

/* As host_path_flag(), but "" when there is none. */
const char *etcd_pod_flag(const json_t *pod, const char *name) MUST_USE;

/* True while etcd's static pod is parked. */
bool aside_is_parked(const struct env *env) MUST_USE;

#endif
