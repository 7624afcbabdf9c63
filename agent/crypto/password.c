/* SPDX-License-Identifier: MIT */
#include "crypto/password.h"

#include <psa/crypto.h>
#include <string.h>

#include "crypto/base64.h"

int password_make(struct buf *ret, struct err *err)
{
	uint8_t bytes[18];
	int rc;

	if (psa_crypto_init() != PSA_SUCCESS ||
		psa_generate_random(bytes, sizeof(bytes)) != PSA_SUCCESS)
		return err_set(err, E_BUG, "make a password: there are no random bytes");
	rc = base64url_add(ret, bytes, sizeof(bytes));
	explicit_bzero(bytes, sizeof(bytes));
	return OOM_IF(rc < 0, err);
}

int password_add_hash(const char *password, struct buf *ret, struct err *err)
{
	uint8_t digest[20];
	size_t len;

	if (psa_crypto_init() != PSA_SUCCESS ||
		psa_hash_compute(PSA_ALG_SHA_1, (const uint8_t *)password,
			strlen(password), digest, sizeof(digest), &len) != PSA_SUCCESS)
		return err_set(err, E_BUG, "hash a password: the library has no SHA-1");
	buf_add_str(ret, "{SHA}");
	return OOM_IF(base64_add(ret, digest, len) < 0, err);
}
