/* SPDX-License-Identifier: MIT */
/* What a live upgrade asks of the container runtime. */
#ifndef PROMENADE_MEMBER_LIVE_RUNTIME_CALLS_H
#define PROMENADE_MEMBER_LIVE_RUNTIME_CALLS_H

#include "member/upgrade/turn.h"
#include "member/upgrade/upgrade.h"

/* Pulls the images of a control plane's new version that the runtime lacks. Does nothing if the role has archives, or the OS
 * has neither crictl nor docker. Blocks for minutes. Errors: E_NET; those of proc_run(). */
int runtime_pull_images(struct env *env, const struct role *role,
	const struct upgrade_version *version, struct err *err) MUST_USE;

/* Imports the role's archives, and blocks until that has ended. kubelet pulls what has failed. Errors: those of systemd_call(). */
int runtime_import_images(
	struct env *env, const struct role *role, struct err *err) MUST_USE;

/* Blocks while the archives are being imported, for at most ten minutes. */
void runtime_await_import(struct env *env);

/* Stops kubelet, and then all containers as for a shutdown. Works without the API. Blocks for their grace periods. Errors: those
 * of systemd_call(); errno. */
int runtime_stop_containers(
	const struct turn *turn, const struct role *role, struct err *err) MUST_USE;

#endif
