/* SPDX-License-Identifier: MIT */
/* Labels and the order of the steps are RFC 9180's 4.1 (DHKEM) and 5.1 (key schedule). No
 * key and no nonce here is longer than one SHA-256, so HKDF-Expand is a single HMAC. */
#include "crypto/hpke.h"

#include <errno.h>
#include <mbedtls/aes.h>
#include <psa/crypto.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/hmac.h"
#include "crypto/secret.h"

#define HASH_LEN 32U
#define KEY_LEN 16U
#define NONCE_LEN 12U

/* Who derives: the KEM (its number 0x0010), or HPKE with its KEM, KDF and AEAD. */
struct suite {
	const char *id;
	size_t len;
};
static const struct suite kem = {"KEM\x00\x10", 5};
static const struct suite hpke = {"HPKE\x00\x10\x00\x01\x00\x01", 10};

/* One step of HKDF. */
struct derivation {
	const char *label;
	const void *bytes;
	size_t len;
	uint8_t expand; /* 0: LabeledExtract; else LabeledExpand to so many bytes */
};

struct message_key {
	uint8_t key[HASH_LEN];   /* the first KEY_LEN bytes */
	uint8_t nonce[HASH_LEN]; /* the first NONCE_LEN bytes */
};

/* Replaces secret, which is the salt of an extraction and the key of an expansion. An
 * empty salt is as many zeros (RFC 5869 2.2). */
static bool derive(const struct suite *suite, uint8_t secret[HASH_LEN],
	const struct derivation *step)
{
	const uint8_t length[] = {0, step->expand}, counter[] = {1};
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	return secret_add(&text, length, step->expand ? sizeof(length) : 0) == 0 &&
	       secret_add_str(&text, "HPKE-v1") == 0 &&
	       secret_add(&text, suite->id, suite->len) == 0 &&
	       secret_add_str(&text, step->label) == 0 &&
	       secret_add(&text, step->bytes, step->len) == 0 &&
	       secret_add(&text, counter, step->expand ? sizeof(counter) : 0) == 0 &&
	       hmac_sha256(secret, HASH_LEN, &text, secret);
}

/* The KEM's shared secret. sender is the public key at the head of the message. */
static bool derive_shared(const struct hpke_recipient *recipient, const uint8_t *sender,
	uint8_t secret[HASH_LEN])
{
	uint8_t keys[2 * HPKE_PUBLIC_LEN];
	const struct derivation steps[] = {
		{"eae_prk", recipient->agreed, HPKE_SECRET_LEN, 0},
		{"shared_secret", keys, sizeof(keys), HASH_LEN}};

	memcpy(keys, sender, HPKE_PUBLIC_LEN);
	memcpy(keys + HPKE_PUBLIC_LEN, recipient->public, HPKE_PUBLIC_LEN);
	memset(secret, 0, HASH_LEN);
	return derive(&kem, secret, &steps[0]) && derive(&kem, secret, &steps[1]);
}

/* Base mode: 0, no pre-shared key and no name of one. */
static bool derive_key(
	const uint8_t shared[HASH_LEN], const char *info, struct message_key *ret)
{
	uint8_t context[1 + 2 * HASH_LEN] = {0};
	const struct derivation psk_id = {"psk_id_hash", "", 0, 0},
				info_hash = {"info_hash", info, strlen(info), 0},
				secret = {"secret", "", 0, 0},
				key = {"key", context, sizeof(context), KEY_LEN},
				nonce = {"base_nonce", context, sizeof(context),
					NONCE_LEN};

	memcpy(ret->key, shared, HASH_LEN);
	if (!derive(&hpke, context + 1, &psk_id) ||
		!derive(&hpke, context + 1 + HASH_LEN, &info_hash) ||
		!derive(&hpke, ret->key, &secret))
		return false;
	memcpy(ret->nonce, ret->key, HASH_LEN);
	return derive(&hpke, ret->key, &key) && derive(&hpke, ret->nonce, &nonce);
}

/* A private key for Diffie-Hellman; secret NULL: a new one. 0: it is none. */
static psa_key_id_t import_secret(const uint8_t *secret)
{
	psa_key_attributes_t attributes = PSA_KEY_ATTRIBUTES_INIT;
	psa_key_id_t id = 0;

	psa_set_key_type(&attributes, PSA_KEY_TYPE_ECC_KEY_PAIR(PSA_ECC_FAMILY_SECP_R1));
	psa_set_key_bits(&attributes, 256);
	psa_set_key_algorithm(&attributes, PSA_ALG_ECDH);
	psa_set_key_usage_flags(&attributes, PSA_KEY_USAGE_DERIVE | PSA_KEY_USAGE_EXPORT);
	if (psa_crypto_init() != PSA_SUCCESS ||
		(secret ? psa_import_key(&attributes, secret, HPKE_SECRET_LEN, &id)
			: psa_generate_key(&attributes, &id)) != PSA_SUCCESS)
		return 0;
	return id;
}

int hpke_key_make(uint8_t ret[HPKE_SECRET_LEN], struct err *err)
{
	psa_key_id_t id = import_secret(NULL);
	size_t len;
	psa_status_t done = psa_export_key(id, ret, HPKE_SECRET_LEN, &len);

	(void)psa_destroy_key(id);
	return done == PSA_SUCCESS
		       ? 0
		       : err_set(err, E_BUG, "make a key: the crypto library refuses");
}

int hpke_key_public(const uint8_t secret[HPKE_SECRET_LEN], uint8_t ret[HPKE_PUBLIC_LEN],
	struct err *err)
{
	psa_key_id_t id = import_secret(secret);
	size_t len;
	psa_status_t done = psa_export_public_key(id, ret, HPKE_PUBLIC_LEN, &len);

	(void)psa_destroy_key(id);
	return done == PSA_SUCCESS
		       ? 0
		       : err_set(err, E_FORMAT, "the private key is none on P-256");
}

/* The import refuses what is not on the curve. */
bool hpke_key_is_public(const uint8_t key[HPKE_PUBLIC_LEN])
{
	psa_key_attributes_t attributes = PSA_KEY_ATTRIBUTES_INIT;
	psa_key_id_t id = 0;

	psa_set_key_type(
		&attributes, PSA_KEY_TYPE_ECC_PUBLIC_KEY(PSA_ECC_FAMILY_SECP_R1));
	if (psa_crypto_init() != PSA_SUCCESS ||
		psa_import_key(&attributes, key, HPKE_PUBLIC_LEN, &id) != PSA_SUCCESS)
		return false;
	(void)psa_destroy_key(id);
	return true;
}

int hpke_key_agree(const uint8_t secret[HPKE_SECRET_LEN],
	const uint8_t peer[HPKE_PUBLIC_LEN], uint8_t ret[HPKE_SECRET_LEN],
	struct err *err)
{
	psa_key_id_t id = import_secret(secret);
	size_t len;
	psa_status_t done = psa_raw_key_agreement(
		PSA_ALG_ECDH, id, peer, HPKE_PUBLIC_LEN, ret, HPKE_SECRET_LEN, &len);

	(void)psa_destroy_key(id);
	return done == PSA_SUCCESS
		       ? 0
		       : err_set(err, E_FORMAT, "the public key is no point on P-256");
}

/* What goes from whom to whom. */
struct letter {
	const struct hpke_recipient *recipient;
	const uint8_t *sender;
	const struct hpke_context *context;
	psa_key_usage_t usage; /* to encrypt or to decrypt */
};

/* An AES key for this letter alone; 0: the library refuses. */
static psa_key_id_t import_key(const struct letter *letter, uint8_t nonce[NONCE_LEN])
{
	psa_key_attributes_t attributes = PSA_KEY_ATTRIBUTES_INIT;
	struct message_key key = {.key = {0}};
	uint8_t shared[HASH_LEN];
	psa_key_id_t id = 0;

	psa_set_key_type(&attributes, PSA_KEY_TYPE_AES);
	psa_set_key_algorithm(&attributes, PSA_ALG_GCM);
	psa_set_key_usage_flags(&attributes, letter->usage);
	if (psa_crypto_init() != PSA_SUCCESS ||
		!derive_shared(letter->recipient, letter->sender, shared) ||
		!derive_key(shared, letter->context->info, &key) ||
		psa_import_key(&attributes, key.key, KEY_LEN, &id) != PSA_SUCCESS)
		id = 0;
	memcpy(nonce, key.nonce, NONCE_LEN);
	explicit_bzero(&key, sizeof(key));
	explicit_bzero(shared, sizeof(shared));
	return id;
}

/* Appends what becomes of the text. 1: the library refuses it. */
static int convert(
	const struct letter *letter, const void *text, size_t len, struct buf *ret)
{
	const char *aad = letter->context->aad;
	bool encrypts = letter->usage == PSA_KEY_USAGE_ENCRYPT;
	uint8_t nonce[NONCE_LEN], *made = calloc(1, len + HPKE_TAG_LEN);
	size_t made_len = 0;
	psa_status_t done;
	psa_key_id_t key;
	int rc;

	if (!made)
		return -ENOMEM;
	key = import_key(letter, nonce);
	done = (encrypts ? psa_aead_encrypt : psa_aead_decrypt)(key, PSA_ALG_GCM, nonce,
		NONCE_LEN, (const uint8_t *)aad, strlen(aad), text, len, made,
		len + HPKE_TAG_LEN, &made_len);
	rc = done == PSA_SUCCESS ? secret_add(ret, made, made_len) : 1;
	(void)psa_destroy_key(key);
	explicit_bzero(made, len);
	free(made);
	return rc;
}

/* A key pair for one message: its public half, and what it has in common with the
 * recipient's. */
static int make_sender(struct hpke_recipient *recipient, uint8_t sender[HPKE_PUBLIC_LEN],
	struct err *err)
{
	uint8_t secret[HPKE_SECRET_LEN];
	int rc = hpke_key_make(secret, err);

	if (rc == 0)
		rc = hpke_key_public(secret, sender, err);
	if (rc == 0)
		rc = hpke_key_agree(secret, recipient->public, recipient->agreed, err);
	explicit_bzero(secret, sizeof(secret));
	return rc;
}

int hpke_seal(const uint8_t recipient[HPKE_PUBLIC_LEN],
	const struct hpke_context *context, const struct buf *plain, struct buf *ret,
	struct err *err)
{
	uint8_t sender[HPKE_PUBLIC_LEN];
	struct hpke_recipient to;
	const struct letter letter = {&to, sender, context, PSA_KEY_USAGE_ENCRYPT};
	int rc;

	memcpy(to.public, recipient, HPKE_PUBLIC_LEN);
	TRY(make_sender(&to, sender, err));
	rc = secret_add(ret, sender, sizeof(sender));
	if (rc == 0)
		rc = convert(&letter, buf_text(plain), plain->len, ret);
	explicit_bzero(&to, sizeof(to));
	if (rc > 0)
		return err_set(err, E_BUG, "seal: the crypto library refuses");
	return OOM_IF(rc < 0, err);
}

int hpke_open(const struct hpke_recipient *recipient, const struct hpke_context *context,
	const struct buf *sealed, struct buf *ret, struct err *err)
{
	const uint8_t *bytes = (const uint8_t *)sealed->bytes;
	const struct letter letter = {recipient, bytes, context, PSA_KEY_USAGE_DECRYPT};
	int rc = sealed->len < HPKE_OVERHEAD
			 ? 1
			 : convert(&letter, bytes + HPKE_PUBLIC_LEN,
				   sealed->len - HPKE_PUBLIC_LEN, ret);

	if (rc > 0)
		return err_set(err, E_SEALED,
			"it is sealed to another key or for another name, or damaged");
	return OOM_IF(rc < 0, err);
}

bool hpke_aes_block(
	const struct buf *key, bool encrypts, const uint8_t in[16], uint8_t ret[16])
{
	const unsigned char *bytes = (const unsigned char *)key->bytes;
	const unsigned int bits = 8U * (unsigned int)key->len;
	mbedtls_aes_context aes;
	int rc;

	mbedtls_aes_init(&aes);
	rc = encrypts ? mbedtls_aes_setkey_enc(&aes, bytes, bits)
		      : mbedtls_aes_setkey_dec(&aes, bytes, bits);
	if (rc == 0)
		rc = mbedtls_aes_crypt_ecb(&aes,
			encrypts ? MBEDTLS_AES_ENCRYPT : MBEDTLS_AES_DECRYPT, in, ret);
	mbedtls_aes_free(&aes);
	return rc == 0;
}
