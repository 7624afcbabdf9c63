/* SPDX-License-Identifier: MIT */
/* The parts of a policy that decide about roles, as one file for running machines (role key cluster.policy). */
#ifndef PROMENADE_HOST_POLICY_JSON_H
#define PROMENADE_HOST_POLICY_JSON_H

#include "host/policy.h"

/* Appends the file, which may have the client key. The caller secret_done()s ret. Errors: -ENOMEM. */
int policy_to_json(
	const struct policy *policy, struct buf *ret, struct err *err) MUST_USE;

/* ret starts zeroed, and the caller policy_done()s it. An unknown member is an error. Errors: E_FORMAT, -ENOMEM. */
int policy_from_json(
	const struct buf *text, struct policy *ret, struct err *err) MUST_USE;

#endif
