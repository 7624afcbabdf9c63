/* SPDX-License-Identifier: MIT */
/* The overlays (kube/config/overlay.h) of the static pods on the disk, and their files. */
#ifndef PROMENADE_MEMBER_CONFIG_POD_SETTINGS_H
#define PROMENADE_MEMBER_CONFIG_POD_SETTINGS_H

#include "member/config/secrets.h"

/* The overlays of the pods beneath top, as overlay_make_all() has them. NULL if a pod cannot be read. The caller json_decref()s. */
json_t *pod_settings_read(const struct env *env, const char *top) MUST_USE;

/* Writes the files of the role's overlays, except the one for `encryption`. With keeps_pods there is no trial, so the only file
 * that is replaced is the user's EncryptionConfiguration. Errors: E_EXISTS if a file would lose a key that etcd's
 * data need, those of secrets_get(). */
int pod_settings_write_files(
	const struct secret_source *source, bool keeps_pods, struct err *err) MUST_USE;

/* Appends the paths of those files. */
void pod_settings_list_files(const struct role *role, struct strlist *ret);

/* Gives a member's static pods the role's overlays and files. node has its params. Errors: as pod_settings_write_files(). */
int pod_settings_update(const struct control_plane *node, struct err *err) MUST_USE;

/* Changes the copy beneath top so that restoring it loses no key that etcd's data need. Errors: errno. */
int pod_settings_keep_keys(
	const struct env *env, const char *top, struct err *err) MUST_USE;

/* Appends a warning for each static pod with manual edits. */
void pod_settings_warn(const struct control_plane_config *config, struct strlist *ret);

/* Refuses `encryption` for an API server that was given its own keys by hand. Errors: E_ROLE, those of manifest_read(). */
int pod_settings_check(
	const struct env *env, const struct role *role, struct err *err) MUST_USE;

#endif
