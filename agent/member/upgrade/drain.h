/* SPDX-License-Identifier: MIT */
/*
 * Empties a node before its reboot, as `kubectl drain` does it, by the node's own certificate. An
 * annotation that is set and removed together with the cordon tells the agent's cordon from a
 * person's. See upgrades.md#draining.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_DRAIN_H
#define PROMENADE_MEMBER_UPGRADE_DRAIN_H

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "kube/api/api.h"

#define DRAIN_BUDGETS_PATH "/apis/policy/v1/poddisruptionbudgets"

/* All is borrowed. */
struct drain_target {
	struct env *env;
	struct api *api;
	const char *name;     /* of the Node */
	const char *role;     /* upgrade_digest() of the role that needs the reboot */
	unsigned int seconds; /* cluster.update.drainSeconds of that role */
};

/* A result of drain_node(): no other node can take the pods, so the Node and its pods are unchanged. */
#define DRAIN_SKIPPED 1

/* Cordons the node, evicts its pods as far as their PodDisruptionBudgets allow, and waits until
 * they are gone. Those of DaemonSets, static pods and finished ones stay. No pod is evicted until
 * a dry run finds no budget in the way, and the drain is recorded for drain_check_retry(). Blocks up to
 * seconds for the dry run, and as long again for the pods. The node stays cordoned, also on failure.
 * Returns 0 or DRAIN_SKIPPED. Errors: E_TIMEOUT naming a pod and what keeps it; E_NOT_YET if somebody
 * has uncordoned the node meanwhile; those of api_patch(); errno. */
int drain_node(const struct drain_target *target, struct err *err) MUST_USE;

/* Returns 1 if a pod that a drain would evict no longer matches the Node's labels, so that a restarted kubelet would fail it.
 * Errors: those of api_each(). */
int drain_find_misfit(const struct drain_target *target, struct err *err) MUST_USE;

/* Succeeds unless a drain for this role has evicted pods in this boot, and nothing has changed since
 * that could let another drain succeed. Changes nothing in the cluster. Blocks for a few calls. Errors:
 * E_TIMEOUT naming the pod that is in the way; those of api_each(); errno. */
int drain_check_retry(const struct drain_target *target, struct err *err) MUST_USE;

/* True if a drain has begun in this boot, and has not been forgotten. */
bool drain_is_recorded(const struct env *env) MUST_USE;

/* Deletes the record of the last drain, unless that drain was for except_role, which may be NULL.
 * Errors: errno. */
int drain_forget(
	const struct env *env, const char *except_role, struct err *err) MUST_USE;

/* After DRAIN_SKIPPED: has systemd stop the pods gracefully during the next shutdown. Does nothing
 * where systemd does not run the target. Errors: those of api_each() and systemd_call(); errno. */
int drain_stop_at_shutdown(const struct drain_target *target, struct err *err) MUST_USE;

/* Writes the script in /run that such a stop runs. Errors: errno. */
int drain_write_stop_script(const struct env *env, struct err *err) MUST_USE;

/* Writes the list of containers for that script. Errors: those of api_each(); errno. */
int drain_write_stop_list(const struct drain_target *target, struct err *err) MUST_USE;

/* Uncordons the node if drain_node() has cordoned it. Blocks for two calls. Errors: those of
 * api_patch(). */
int drain_undo(struct api *api, const char *name, struct err *err) MUST_USE;

#endif
