/* SPDX-License-Identifier: MIT */
/* Sealing with a key that the site and all control planes share (design.md#sealed-files). Pure, except for randomness. */
#ifndef PROMENADE_KUBE_CONFIG_VAULT_H
#define PROMENADE_KUBE_CONFIG_VAULT_H

#include "kube/pki/authorities.h"

struct vault {
	uint8_t naming[32], sealing[32];
};

/* Derives a vault from a secret. The caller vault_done()s it. Errors: -ENOMEM. */
int vault_derive(const struct buf *secret, struct vault *ret, struct err *err) MUST_USE;

/* The cluster's vault, which is derived from the key of etcd's CA. Errors: those of key_pem(). */
int vault_of_cluster(const struct authorities *authorities, struct vault *ret,
	struct err *err) MUST_USE;

/* Wipes the keys. */
void vault_done(struct vault *vault);

/* The ID of a content. Unlike a digest, it cannot be used to test guesses. Errors: -ENOMEM. */
int vault_identify(const struct vault *vault, const struct buf *plain, char ret[65],
	struct err *err) MUST_USE;

/* Appends the sealed content, which opens only with the same label. Errors: those of hpke_seal(). */
int vault_seal(const struct vault *vault, const char *label, const struct buf *plain,
	struct buf *ret, struct err *err) MUST_USE;

/* Appends the content. The caller secret_done()s ret. Errors: those of hpke_open(). */
int vault_open(const struct vault *vault, const char *label, const struct buf *sealed,
	struct buf *ret, struct err *err) MUST_USE;

/* Appends those keys of a key file that the list lacks. Each line of the file is 32 bytes in base64, and the first is the current
 * key. Errors: E_FORMAT, -ENOMEM. */
int vault_read_keys(const struct buf *text, const char *name, struct strlist *ret,
	struct err *err) MUST_USE;

/* Wipes and frees such a list. */
void vault_keys_done(struct strlist *keys);

#endif
