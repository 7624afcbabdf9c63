/* SPDX-License-Identifier: MIT */
/*
 * Hybrid public key encryption (RFC 9180) in base mode, one message per context: DHKEM
 * (P-256, HKDF-SHA256), HKDF-SHA256, AES-128-GCM. The recipient's private key may be in a
 * TPM: opening needs its Diffie-Hellman result only.
 */
#ifndef PROMENADE_CRYPTO_HPKE_H
#define PROMENADE_CRYPTO_HPKE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"

#define HPKE_PUBLIC_LEN 65U /* a point of P-256, uncompressed: 04, x, y (SEC 1 2.3.3) */
#define HPKE_SECRET_LEN 32U /* a private key; also the x of a Diffie-Hellman result */
#define HPKE_TAG_LEN 16U
/* A sealed message is the sender's public key, then the ciphertext with its tag. */
#define HPKE_OVERHEAD (HPKE_PUBLIC_LEN + HPKE_TAG_LEN)

/* What both sides must agree on. Borrowed. */
struct hpke_context {
	const char *info; /* whom or what the message is for */
	const char *aad;  /* authenticated with the message */
};

/* A new private key from the kernel's randomness. Caller wipes it. Errors: E_BUG when the
 * crypto library refuses. */
int hpke_key_make(uint8_t ret[HPKE_SECRET_LEN], struct err *err) MUST_USE;

/* The public half of a private key. Errors: E_FORMAT when it is no key on P-256. */
int hpke_key_public(const uint8_t secret[HPKE_SECRET_LEN], uint8_t ret[HPKE_PUBLIC_LEN],
	struct err *err) MUST_USE;

/* True for a point on P-256. A message from outside begins with one: check it before it
 * meets a private key that another implementation keeps. */
bool hpke_key_is_public(const uint8_t key[HPKE_PUBLIC_LEN]) MUST_USE;

/* Diffie-Hellman with another one's public key: the x of the result. Caller wipes it.
 * Errors: E_FORMAT when the public key is no point on P-256. */
int hpke_key_agree(const uint8_t secret[HPKE_SECRET_LEN],
	const uint8_t peer[HPKE_PUBLIC_LEN], uint8_t ret[HPKE_SECRET_LEN],
	struct err *err) MUST_USE;

/* Appends plain sealed to the recipient's public key: HPKE_OVERHEAD bytes longer. Errors:
 * E_FORMAT when that is no point on P-256, E_BUG, -ENOMEM. */
int hpke_seal(const uint8_t recipient[HPKE_PUBLIC_LEN],
	const struct hpke_context *context, const struct buf *plain, struct buf *ret,
	struct err *err) MUST_USE;

/* What the recipient opens a message with. */
struct hpke_recipient {
	uint8_t public[HPKE_PUBLIC_LEN];
	uint8_t agreed[HPKE_SECRET_LEN]; /* Diffie-Hellman with the first HPKE_PUBLIC_LEN
					  * bytes of the message */
};

/* Appends the plain text; caller secret_done()s ret, which is unchanged on failure.
 * Errors: E_SEALED when the message is for another key or context, or was changed; E_BUG;
 * -ENOMEM. */
int hpke_open(const struct hpke_recipient *recipient, const struct hpke_context *context,
	const struct buf *sealed, struct buf *ret, struct err *err) MUST_USE;

/* The block cipher alone: encrypts or decrypts one block. False: the key does not have 16, 24 or
 * 32 bytes. */
bool hpke_aes_block(const struct buf *key, bool encrypts, const uint8_t in[16],
	uint8_t ret[16]) MUST_USE;

#endif
