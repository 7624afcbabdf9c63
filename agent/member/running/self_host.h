/* SPDX-License-Identifier: MIT */
/*
 * cluster.selfHosted (how-to/self-hosting.md): API server, controller
 * manager and scheduler run as DaemonSets. The static pods run from each start of kubelet until
 * those serve, and whenever they do not. Both kinds listen on the same ports, by SO_REUSEPORT.
 * etcd stays a static pod.
 *
 * A static pod steps aside by a dot before the name of its file, which kubelet then ignores.
 * manifest_read() finds it there too.
 */
#ifndef PROMENADE_MEMBER_RUNNING_SELF_HOST_H
#define PROMENADE_MEMBER_RUNNING_SELF_HOST_H

#include "base/compiler.h"
#include "base/err.h"
#include "host/env.h"
#include "kube/api/api.h"
#include "kube/assets/manifests.h"

/* True when a static pod has stepped aside. Reads the target. */
bool self_host_is_aside(const struct env *env) MUST_USE;

/* Brings all static pods back. Errors: errno. */
int self_host_restore(const struct env *env, struct err *err) MUST_USE;

/* The same, and has them share their ports. Errors: those of manifest_read(). */
int self_host_prepare(const struct env *env, struct err *err) MUST_USE;

/* Succeeds when that server of this machine, of either kind, is ready; not for etcd. Blocks up to
 * 10 s. Errors: those of api_get() and manifest_read(). */
int self_host_ask_ready(
	struct env *env, enum component component, struct err *err) MUST_USE;

/* Succeeds when the Node name has no pod of the DaemonSets, as self_host_tend() brings about while an
 * upgrade is on trial. Blocks for a call. Errors: E_NOT_YET, those of api_each(). */
int self_host_check_static(struct api *api, const char *name, struct err *err) MUST_USE;

/* One look at the control plane name, which runs. Brings a static pod back where its port does
 * not serve; makes DaemonSets that are missing, and gives them the version that all control planes
 * have; has a static pod step aside where the other one serves. Appends a line for each such change
 * to changes, or to warnings. Blocks for some seconds, and up to two minutes where servers hang.
 * Errors: those of api_get() and manifest_read(). */
int self_host_tend(struct env *env, const struct role *role, struct strlist *changes,
	struct strlist *warnings, struct err *err) MUST_USE;

#endif
