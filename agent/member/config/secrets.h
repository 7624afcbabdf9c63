/* SPDX-License-Identifier: MIT */
/* How a node gets the sealed files and passwords that its role names by ID (design.md#sealed-files). */
#ifndef PROMENADE_MEMBER_CONFIG_SECRETS_H
#define PROMENADE_MEMBER_CONFIG_SECRETS_H

#include "member/control/control_plane.h"

#define SECRETS_ENCRYPTION_KEY "/etc/kubernetes/pki/encryption.key"
#define SECRETS_BACKUP_KEY "/etc/kubernetes/pki/backup.key"

/* All borrowed. */
struct secret_source {
	struct env *env;
	struct fetch *fetch; /* NULL: there is no network */
	const struct role *role;
	const struct authorities *authorities; /* NULL: they are on the disk */
};

/* Stores the secrets that came with a control plane's credential. Errors: E_FORMAT, errno. */
int secrets_store_delivered(
	const struct env *env, const struct buf *credential, struct err *err) MUST_USE;

/* Reads a secret, and first fetches and stores it if necessary. The caller secret_done()s ret. Blocks for up to a minute.
 * Errors: E_NOT_YET, E_SEALED, those of fetch_small() and api_get(), errno. */
int secrets_get(const struct secret_source *source, const char *id, struct buf *ret,
	struct err *err) MUST_USE;

/* Appends the keys of the file with this ID, and then those at path. If that file is from before the last rotation, the keys at
 * path come first. The caller vault_keys_done()s ret. Errors: as secrets_get(). */
int secrets_merge_keys(const struct secret_source *source, const char *id,
	const char *path, struct strlist *ret, struct err *err) MUST_USE;

/* Appends a warning for each key file of the role that is from before the last rotation. */
void secrets_warn_of_keys(
	const struct env *env, const struct role *role, struct strlist *ret);

/* Writes those keys to path. Errors: as secrets_get(). */
int secrets_install_keys(const struct secret_source *source, const char *id,
	const char *path, struct err *err) MUST_USE;

/* Appends the keys at path. The caller vault_keys_done()s ret. Errors: E_FORMAT, errno. */
int secrets_read_keys(const struct env *env, const char *path, struct strlist *ret,
	struct err *err) MUST_USE;

/* For a bootstrap: appends the objects that give the registry passwords to the workers. Errors: as secrets_get(). */
int secrets_add_objects(
	const struct secret_source *source, json_t *objects, struct err *err) MUST_USE;

/* On a running node, gets what the boot could not, and gives the passwords to containerd. Returns 1 if anything was missing.
 * Errors: as secrets_get(). */
int secrets_catch_up(const struct secret_source *source, struct err *err) MUST_USE;

#endif
