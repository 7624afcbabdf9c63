/* SPDX-License-Identifier: MIT */
/*
 * Encrypted snapshots: a header line, then pieces of 4 MiB. Each piece is sealed (kube/config/vault.h) with its index in the label,
 * and the last one is marked, so pieces cannot be reordered or cut off. The snapshot's own checksum covers the rest.
 */
#ifndef PROMENADE_MEMBER_ETCD_BACKUP_CIPHER_H
#define PROMENADE_MEMBER_ETCD_BACKUP_CIPHER_H

#include "member/config/secrets.h"

/* True if the file is an encrypted snapshot. */
bool backup_is_encrypted(const struct env *env, const char *path) MUST_USE;

/* Writes an encrypted copy with the current key of SECRETS_BACKUP_KEY. Errors: those of secrets_read_keys(), errno. */
int backup_encrypt(const struct env *env, const char *from, const char *to,
	struct err *err) MUST_USE;

/* Writes a decrypted copy, with any of the role's keys. Errors: E_SEALED, those of secrets_get(), errno. */
int backup_decrypt(const struct secret_source *source, const char *from, const char *to,
	struct err *err) MUST_USE;

#endif
