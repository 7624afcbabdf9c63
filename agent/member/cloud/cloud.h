/* SPDX-License-Identifier: MIT */
/* What only a cloud VM does before the steps run (cloud-init/README.md). */
#ifndef PROMENADE_MEMBER_CLOUD_CLOUD_H
#define PROMENADE_MEMBER_CLOUD_CLOUD_H

#include "host/env.h"
#include "model/facts.h"
#include "role/role.h"

/* cloud-init's instance ID or, if it has none, the system UUID. */
const char *cloud_instance_id(const struct facts *facts) MUST_USE;

/* True if this instance has been prepared. */
bool cloud_is_prepared(const struct env *env, const struct facts *facts) MUST_USE;

/* Records that the disk is this instance's. If it was another's, forgets what was specific to that one and, unless
 * the system UUID is the same, writes RECORD_CLONED. Errors: errno. */
int cloud_claim_disk(
	struct env *env, const struct facts *facts, struct err *err) MUST_USE;

/* Refuses a clone whose identity no step would check or replace. Any other worker's clone gets a new machine ID, and
 * loses the original's kubelet state. Errors: E_EXISTS, errno. */
int cloud_separate_clone(struct env *env, const struct facts *facts,
	const struct role *role, struct err *err) MUST_USE;

/* Fills in the role's variables and its node-ip subnet, in both text and role. A role without any is not touched.
 * Errors: E_ROLE; E_NOT_YET if no interface has an address in the subnet. */
int cloud_fill_role(const struct env *env, const struct facts *facts, struct buf *text,
	struct role *role, struct err *err) MUST_USE;

/* Runs each before-join script that has not yet succeeded on this instance. Blocks as they do. Errors: E_CHILD, errno. */
int cloud_run_scripts(struct env *env, struct err *err) MUST_USE;

/* Returns 1 if the user-data may still install the container runtime; cloud-init then restarts promenade.service after its
 * last script. Errors: E_CHECK if the node would have no runtime; errno. */
int cloud_await_runtime(
	struct env *env, const struct role *role, struct err *err) MUST_USE;

#endif
