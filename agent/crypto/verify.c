/* SPDX-License-Identifier: MIT */
/* Only calls that mbedTLS 3.6 and 4.x share (design.md#libraries). */
#include "crypto/verify.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <mbedtls/pk.h>
#include <psa/crypto.h>

#include "base/str.h"
#include "crypto/pem.h"
#include "crypto/sha256_x86.h"

/* Largest DER form of an ECDSA signature on P-256: two integers of 33 bytes with headers.
 */
#define SIGNATURE_MAX 72

struct verify_sha256 {
	bool hardware;
	bool failed;
	struct sha256_x86 x86;
	psa_hash_operation_t psa;
};

struct verify_keys {
	mbedtls_pk_context *items;
	size_t count;
};

int verify_sha256_new(struct verify_sha256 **ret, struct err *err)
{
	struct verify_sha256 *sha = calloc(1, sizeof(*sha));

	TRY(OOM_IF(!sha, err));
	sha->hardware = sha256_x86_works();
	sha->psa = psa_hash_operation_init();
	if (sha->hardware) {
		sha256_x86_init(&sha->x86);
	} else if (psa_crypto_init() != PSA_SUCCESS ||
		   psa_hash_setup(&sha->psa, PSA_ALG_SHA_256) != PSA_SUCCESS) {
		verify_sha256_free(&sha);
		return err_set(err, E_BUG, "start a digest: the crypto library refuses");
	}
	*ret = sha;
	return 0;
}

void verify_sha256_update(struct verify_sha256 *sha, const void *bytes, size_t len)
{
	if (sha->hardware)
		sha256_x86_update(&sha->x86, bytes, len);
	else if (psa_hash_update(&sha->psa, bytes, len) != PSA_SUCCESS)
		sha->failed = true;
}

int verify_sha256_finish(struct verify_sha256 *sha, char hex[65], struct err *err)
{
	uint8_t digest[VERIFY_SHA256_LEN];
	size_t len = 0;

	if (sha->hardware)
		sha256_x86_finish(&sha->x86, digest);
	else if (psa_hash_finish(&sha->psa, digest, sizeof(digest), &len) != PSA_SUCCESS)
		sha->failed = true;
	if (sha->failed)
		return err_set(err, E_BUG, "finish a digest: the crypto library refuses");
	str_hex32(digest, hex);
	return 0;
}

void verify_sha256_free(struct verify_sha256 **sha)
{
	if (*sha)
		(void)psa_hash_abort(&(*sha)->psa); /* an inactive one is fine too */
	free(*sha);
	*sha = NULL;
}

int verify_sha256_of(const void *bytes, size_t len, char hex[65], struct err *err)
{
	struct verify_sha256 *sha CLEANUP(verify_sha256_free) = NULL;

	TRY(verify_sha256_new(&sha, err));
	verify_sha256_update(sha, bytes, len);
	return verify_sha256_finish(sha, hex, err);
}

static bool key_is_p256(const mbedtls_pk_context *key)
{
	psa_key_attributes_t attributes = PSA_KEY_ATTRIBUTES_INIT;
	bool p256 = mbedtls_pk_get_psa_attributes(
			    key, PSA_KEY_USAGE_VERIFY_HASH, &attributes) == 0 &&
		    psa_get_key_bits(&attributes) == 256 &&
		    psa_get_key_type(&attributes) ==
			    PSA_KEY_TYPE_ECC_PUBLIC_KEY(PSA_ECC_FAMILY_SECP_R1);

	psa_reset_key_attributes(&attributes);
	return p256;
}

static int keys_add(struct verify_keys *keys, const struct pem_block *block,
	const char *name, struct err *err)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT; /* the parser wants a NUL */
	size_t number = keys->count + 1;
	mbedtls_pk_context *items = realloc(keys->items, number * sizeof(*items));

	if (items)
		keys->items = items;
	TRY(OOM_IF(!items || buf_add(&text, block->text, block->len) < 0, err));
	mbedtls_pk_init(&items[keys->count]);
	keys->count = number;
	if (mbedtls_pk_parse_public_key(&items[number - 1],
		    (const unsigned char *)text.bytes, text.len + 1) != 0)
		return err_set(err, E_FORMAT,
			"read '%s': public key %zu does not parse; write it with 'openssl ec -in KEY -pubout'",
			name, number);
	if (!key_is_p256(&items[number - 1]))
		return err_set(err, E_FORMAT,
			"read '%s': public key %zu is not an elliptic-curve key on P-256; make one with 'openssl ecparam -name prime256v1 -genkey'",
			name, number);
	return 0;
}

int verify_keys_new(const void *pem, size_t len, const char *name,
	struct verify_keys **ret, struct err *err)
{
	struct verify_keys *keys CLEANUP(verify_keys_free) = calloc(1, sizeof(*keys));
	const char *at = len ? pem : "", *end = at + len;
	struct pem_block block;
	int rc;

	TRY(OOM_IF(!keys, err));
	if (psa_crypto_init() != PSA_SUCCESS)
		return err_set(err, E_BUG, "read '%s': the crypto library refuses", name);
	while ((rc = pem_next(&at, end, name, &block, err)) > 0)
		if (strcmp(block.label, "PUBLIC KEY") == 0)
			TRY(keys_add(keys, &block, name, err));
	if (rc < 0)
		return rc;
	if (keys->count == 0)
		return err_set(err, E_FORMAT,
			"read '%s': no '-----BEGIN PUBLIC KEY-----' in it; public keys in PEM belong here",
			name);
	*ret = keys;
	keys = NULL;
	return 0;
}

void verify_keys_free(struct verify_keys **keys)
{
	if (!*keys)
		return;
	for (size_t i = 0; i < (*keys)->count; i++)
		mbedtls_pk_free(&(*keys)->items[i]);
	free((*keys)->items);
	free(*keys);
	*keys = NULL;
}

/* What is wrong with the form of a signature, or NULL. */
static const char *signature_form_mistake(const struct verify_signature *signature)
{
	const unsigned char *p = signature->bytes;

	if (signature->len == 0)
		return "is empty";
	if (signature->len == 64)
		return "has the raw form r||s; DER is needed";
	if (p[0] == '-')
		return "is in PEM; DER is needed";
	if (p[0] == 'M' && signature->len >= 88)
		return "is in base64; DER is needed";
	if (p[0] != 0x30 || signature->len < 8 || p[1] > SIGNATURE_MAX - 2)
		return "is not an ECDSA P-256 signature in DER";
	if (p[1] != signature->len - 2) /* DER: 0x30, length, the two integers */
		return "is cut off or has bytes too many";
	return NULL;
}

int verify_signature_check(const struct verify_keys *keys, const void *bytes, size_t len,
	const struct verify_signature *signature, struct err *err)
{
	const char *mistake = signature_form_mistake(signature);
	uint8_t digest[VERIFY_SHA256_LEN];
	size_t digest_len;

	if (mistake)
		return err_set(err, E_TRUST,
			"the signature %s; sign with 'openssl dgst -sha256 -sign KEY -out ROLE.sig ROLE'",
			mistake);
	if (psa_hash_compute(PSA_ALG_SHA_256, bytes, len, digest, sizeof(digest),
		    &digest_len) != PSA_SUCCESS)
		return err_set(err, E_BUG, "the crypto library refuses to hash");
	for (size_t i = 0; i < keys->count; i++)
		if (mbedtls_pk_verify(&keys->items[i], MBEDTLS_MD_SHA256, digest,
			    digest_len, signature->bytes, signature->len) == 0)
			return 0;
	return err_set(err, E_TRUST,
		"the signature is by no key of the policy (it has %zu), or over other bytes; sign the file again after its last change",
		keys->count);
}
