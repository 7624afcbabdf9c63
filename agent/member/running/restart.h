/* SPDX-License-Identifier: MIT */
/*
 * Restarts of the API server, the controller manager and the scheduler after a renewal
 * (cluster.md#reloading-certificates). The agent stops the process and kubelet starts the container
 * again. That works for static and self-hosted pods with any engine, and changes no manifest.
 *
 * A restart that is owed is noted in /run, so it survives a crash of the agent but not a reboot.
 */
#ifndef PROMENADE_MEMBER_RUNNING_RESTART_H
#define PROMENADE_MEMBER_RUNNING_RESTART_H

#include "host/env.h"
#include "kube/assets/manifests.h"

/* Notes that the component must be restarted. Errors: errno. */
int restart_request(
	const struct env *env, enum component component, struct err *err) MUST_USE;

/* Writes that note for each component whose certificate was replaced after it started, for example
 * by `kubeadm certs renew`. Such a file is not due for renewal, but the certificate in the
 * component's memory still expires. Errors: errno. */
int restart_request_stale(const struct env *env, struct err *err) MUST_USE;

/* True while there is such a note. */
bool restart_is_pending(const struct env *env, enum component component) MUST_USE;

/* True if that note was written before this time, in seconds since the epoch. */
bool restart_was_requested_before(
	const struct env *env, enum component component, int64_t time) MUST_USE;

/* Restarts the component if it runs, and removes the note. If the component was healthy, blocks
 * until it is healthy again, at most until deadline_ms of env->now_ms(). Errors: E_TIMEOUT,
 * errno. */
int restart_run(struct env *env, enum component component, uint64_t deadline_ms,
	struct err *err) MUST_USE;

#endif
