/* SPDX-License-Identifier: MIT */
/* Tells whether a key of an EncryptionConfiguration is the one that encrypted a value in etcd, by
 * decrypting the value's first bytes. Nothing is authenticated. Pure. */
#ifndef PROMENADE_MEMBER_DATA_AT_REST_H
#define PROMENADE_MEMBER_DATA_AT_REST_H

#include <stdbool.h>
#include <stddef.h>

#include "base/compiler.h"

/* provider is aescbc, aesgcm or secretbox, secret is in base64, and data is what follows
 * "k8s:enc:PROVIDER:v1:NAME:". False only when the key is certainly wrong: another provider, or
 * data too short to tell, gives true. */
bool at_rest_key_fits(
	const char *provider, const char *secret, const void *data, size_t len) MUST_USE;

#endif
