/* SPDX-License-Identifier: MIT */
/* Files that a role has delivered and that the control plane's static pods have come to depend on. */
#ifndef PROMENADE_MEMBER_STEPS_POD_FILES_H
#define PROMENADE_MEMBER_STEPS_POD_FILES_H

#include "host/env.h"
#include "role/role.h"

/* The name of a component whose static pod has a flag for this file, or for a file in this
 * directory; NULL if there is none. Reads the target. */
const char *pod_files_find_user(const struct env *env, const char *path) MUST_USE;

/* Refuses a role that would undo a key rotation: the operator has edited the API server's
 * EncryptionConfiguration in place, and the role still delivers the previous version. Reads the
 * target. Errors: E_EXISTS, those of made_read(). */
int pod_files_check_encryption(
	struct env *env, const struct role *role, struct err *err) MUST_USE;

#endif
