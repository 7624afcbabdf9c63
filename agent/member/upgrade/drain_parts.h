/* SPDX-License-Identifier: MIT */
/* What the files of a drain share. */
#ifndef PROMENADE_MEMBER_UPGRADE_DRAIN_PARTS_H
#define PROMENADE_MEMBER_UPGRADE_DRAIN_PARTS_H

#include "formats/json.h"
#include "member/upgrade/drain.h"

#define DRAIN_PODS_PATH "/api/v1/pods?fieldSelector=spec.nodeName%%3D%s"
#define DRAIN_STATIC_POD "kubernetes.io/config.mirror" /* an annotation */
#define DRAIN_REMEDY                                                                     \
	"the drain is repeated when that changes, or by 'promenade update --retry' on the node"

/* The arguments for "%s/%s". */
#define DRAIN_POD_NAME(pod)                                                              \
	json_find_text(pod, "metadata.namespace"), json_find_text(pod, "metadata.name")

/* Whether the other nodes can take the pods. */
enum drain_room {
	DRAIN_ROOM_NONE,   /* there are none, except tainted control planes */
	DRAIN_ROOM_CLOSED, /* they are all cordoned, NotReady or tainted */
	DRAIN_ROOM_OPEN    /* one can, or the node may not list Nodes */
};

/* Returns an enum drain_room. Errors: those of api_each(). */
int drain_find_room(const struct drain_target *target, struct err *err) MUST_USE;

/* Replaces the items of pods with the pods that a drain evicts. Each has only "metadata" and
 * "isStarting". Errors: those of api_each(). */
int drain_list_pods(
	const struct drain_target *target, json_t *pods, struct err *err) MUST_USE;

/* True for a pod that a drain leaves alone. */
bool drain_skips(const json_t *pod) MUST_USE;

/* True for a pod that serves the volumes of other pods. */
bool drain_is_storage(const json_t *pod) MUST_USE;

/* True for a pod that has been evicted or deleted, and has not ended yet. */
bool drain_is_terminating(const json_t *pod) MUST_USE;

/* Succeeds also if the pod is terminating or gone. Errors: those of api_post(). */
int drain_evict(
	struct api *api, const json_t *pod, bool is_dry_run, struct err *err) MUST_USE;

/* An array of the cluster's PodDisruptionBudgets, or NULL with an error of api_each(). Caller
 * json_decref()s. */
json_t *drain_list_budgets(struct api *api, struct err *err) MUST_USE;

/* The budget that covers the pod, or NULL. Borrowed. */
const json_t *drain_find_budget(const json_t *budgets, const json_t *pod) MUST_USE;

/* How many disruptions a budget allows now; INT_MAX for NULL. */
json_int_t drain_allowed_by(const json_t *budget) MUST_USE;

/* Appends the shell command that runs the preStop hook of the container with this status, if it runs and has one. Pure. A failure
 * sets ret->failed. */
void drain_format_hook(const json_t *pod, const json_t *status, struct buf *ret);

/* Adds a pod to a drain's record, with its state before the first eviction. budgets may be NULL.
 * Errors: -ENOMEM. */
int drain_record_pod(json_t *record, const json_t *pod, bool is_refused,
	const json_t *budgets, struct err *err) MUST_USE;

/* Stores the record, with the pod that is in the way, or NULL, and the reason. Errors: errno. */
int drain_record_write(const struct drain_target *target, json_t *record,
	const json_t *blocker, const char *why, struct err *err) MUST_USE;

#endif
