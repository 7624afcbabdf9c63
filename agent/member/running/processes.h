/* SPDX-License-Identifier: MIT */
/* The running processes of a control plane component on this machine. Needs root. */
#ifndef PROMENADE_MEMBER_RUNNING_PROCESSES_H
#define PROMENADE_MEMBER_RUNNING_PROCESSES_H

#include "host/env.h"
#include "kube/assets/manifests.h"

/* A static pod and two self-hosted ones run at once during a rollout. */
#define PROCESSES_MAX 8U

/* Descriptors of /proc/PID. Unlike a PID, each never comes to mean another process. */
struct processes {
	int fds[PROCESSES_MAX];
	size_t count;
};

/* Fills ret, which is empty before. Caller processes_done()s. Errors: errno. */
int processes_find(const struct env *env, enum component component, struct processes *ret,
	struct err *err) MUST_USE;

/* Closes the descriptors; takes an empty one. */
void processes_done(struct processes *processes);

/* Sends a signal to those that still run. Errors: errno. */
int processes_signal(
	const struct processes *processes, int number, struct err *err) MUST_USE;

/* True while any of them runs. */
bool processes_run(const struct processes *processes) MUST_USE;

/* The margin for comparing an age with a difference of two timestamps in whole seconds. */
#define PROCESSES_ROUNDING_S 2

/* How long the oldest one has been running; -1 if there is none or its start is not known. */
int64_t processes_age_s(
	const struct env *env, const struct processes *processes) MUST_USE;

#endif
