/* SPDX-License-Identifier: MIT */
/* Which file of the host a flag of a static pod names, whoever wrote the pod, and changing it. Pure. */
#ifndef PROMENADE_KUBE_ASSETS_HOST_PATH_H
#define PROMENADE_KUBE_ASSETS_HOST_PATH_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"

#define HOST_PATH_SIZE 256

/* The last value of a flag in the container's command and args, written as "--name=VALUE" or as
 * two words; NULL when there is none. Not for boolean flags. Borrowed. */
const char *host_path_flag(const json_t *pod, const char *name) MUST_USE;

/* Resolves a path in the container through the deepest volumeMount that contains it, its subPath
 * and the volume's hostPath. The result has no empty component and no trailing slash. False when
 * the path is not on a hostPath volume, is too long, or has "..", a variable or a wildcard. */
bool host_path_of(const json_t *pod, const char *path, char ret[HOST_PATH_SIZE]) MUST_USE;

/* Sets the value of a flag where host_path_flag() finds it, or appends the flag. Errors: -ENOMEM,
 * also for a pod without command and args. */
int host_path_set_flag(json_t *pod, const char *name, const char *value) MUST_USE;

struct host_mount {
	const char *name;   /* of the volume */
	const char *inside; /* mountPath */
	const char *host;   /* hostPath */
	const char *type;   /* of the hostPath */
	bool read_only;
};

/* Mounts a path of the host, in place of a volume of that name and of a mount at that mountPath.
 * Errors: -ENOMEM, also for a pod without volumes. */
int host_path_mount(json_t *pod, const struct host_mount *mount) MUST_USE;

#endif
