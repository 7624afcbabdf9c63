/* SPDX-License-Identifier: MIT */
/*
 * Empties a node before its reboot, as `kubectl drain` does it, by the node's own certificate. An
 * annotation that is set and removed together with the cordon tells the agent's cordon from a
 * person's.
 */
#ifndef PROMENADE_MEMBER_UPGRADE_DRAIN_H
#define PROMENADE_MEMBER_UPGRADE_DRAIN_H

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "kube/api/api.h"

/* Cordons the node, evicts its pods as far as their PodDisruptionBudgets allow, and waits until
 * they are gone. Those of DaemonSets, static pods and finished ones stay. No pod is evicted until
 * a dry run finds no budget in the way. Blocks up to seconds for that, and as long again for the pods.
 * The node stays cordoned, also on failure. Errors: E_TIMEOUT naming a pod and what keeps it;
 * E_NOT_YET if somebody has uncordoned the node meanwhile; those of api_patch(). */
int drain_node(struct env *env, struct api *api, const char *name, unsigned int seconds,
	struct err *err) MUST_USE;

/* Uncordons the node if drain_node() has cordoned it. Blocks for two calls. Errors: those of
 * api_patch(). */
int drain_undo(struct api *api, const char *name, struct err *err) MUST_USE;

#endif
