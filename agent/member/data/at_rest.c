/* SPDX-License-Identifier: MIT */
/* The layouts are those of k8s.io/apiserver, pkg/storage/value/encrypt/{aes,secretbox}. */
#include "member/data/at_rest.h"

#include <endian.h>
#include <stdint.h>
#include <string.h>

#include "crypto/base64.h"
#include "crypto/hpke.h"
#include "crypto/secret.h"

#define BLOCK 16U

/* IV (16 bytes) | ciphertext */
static bool mask_of_cbc(const struct buf *key, const uint8_t *data, uint8_t ret[BLOCK])
{
	return hpke_aes_block(key, false, data + BLOCK, ret);
}

/* nonce (12 bytes) | ciphertext | tag. The first block has the counter 2 (NIST SP 800-38D 7.1). */
static bool mask_of_gcm(const struct buf *key, const uint8_t *data, uint8_t ret[BLOCK])
{
	uint8_t counter[BLOCK] = {[BLOCK - 1] = 2};

	memcpy(counter, data, 12);
	return hpke_aes_block(key, true, counter, ret);
}

static void salsa20_rounds(uint32_t x[16])
{
	static const uint8_t quarters[8][4] = {{0, 4, 8, 12}, {5, 9, 13, 1},
		{10, 14, 2, 6}, {15, 3, 7, 11}, {0, 1, 2, 3}, {5, 6, 7, 4},
		{10, 11, 8, 9}, {15, 12, 13, 14}};
	static const unsigned int turns[4] = {7, 9, 13, 18};

	for (unsigned int i = 0; i < 20 * 4; i++)
		for (unsigned int k = 0; k < 4; k++) {
			const uint8_t *at = quarters[i % 8];
			const uint32_t sum = x[at[k]] + x[at[(k + 3) % 4]];

			x[at[(k + 1) % 4]] ^= sum << turns[k] | sum >> (32 - turns[k]);
		}
}

/* nonce (24 bytes) | tag (16 bytes) | ciphertext, by XSalsa20 (Bernstein, "Extending the Salsa20
 * nonce"). The first 32 bytes of the key stream are Poly1305's key. */
static bool mask_of_secretbox(
	const struct buf *key, const uint8_t *data, uint8_t ret[BLOCK])
{
	static const uint8_t key_at[8] = {1, 2, 3, 4, 11, 12, 13, 14};
	static const uint8_t subkey_at[8] = {0, 5, 10, 15, 6, 7, 8, 9};
	uint32_t in[16] = {[0] = 0x61707865,
		[5] = 0x3320646e,
		[10] = 0x79622d32,
		[15] = 0x6b206574},
		 x[16];

	if (key->len != 32)
		return false;
	memcpy(x, key->bytes, 32);
	memcpy(x + 8, data, 24);
	for (size_t i = 0; i < 8; i++)
		in[key_at[i]] = le32toh(x[i]);
	for (size_t i = 0; i < 4; i++)
		in[6 + i] = le32toh(x[8 + i]);
	memcpy(x, in, sizeof(x));
	salsa20_rounds(x);
	for (size_t i = 0; i < 8; i++)
		in[key_at[i]] = x[subkey_at[i]];
	memcpy(x, data + 16, 8);
	in[6] = le32toh(x[0]);
	in[7] = le32toh(x[1]);
	in[8] = in[9] = 0;
	memcpy(x, in, sizeof(x));
	salsa20_rounds(x);
	for (size_t i = 0; i < BLOCK; i++)
		ret[i] = (uint8_t)((x[8 + i / 4] + in[8 + i / 4]) >> 8 * (i % 4));
	explicit_bzero(in, sizeof(in));
	explicit_bzero(x, sizeof(x));
	return true;
}

/* The plaintext begins with the mask, XORed with the data at offset. */
static const struct cipher {
	const char *provider;
	size_t len_min, offset;
	bool (*mask_of)(const struct buf *key, const uint8_t *data, uint8_t ret[BLOCK]);
} ciphers[] = {
	{"aescbc", 32, 0, mask_of_cbc},
	{"aesgcm", 28, 12, mask_of_gcm},
	{"secretbox", 56, 40, mask_of_secretbox},
};

/* The API server stores objects as protobuf, JSON or CBOR. */
static bool is_object(const uint8_t head[BLOCK])
{
	bool is_json = memcmp(head, "{\"", 2) == 0;

	for (size_t i = 2; i < BLOCK; i++)
		is_json = is_json && head[i] >= ' ' && head[i] <= '~';
	return is_json || memcmp(head, "k8s", 4) == 0 ||
	       memcmp(head, "\xd9\xd9\xf7", 3) == 0;
}

bool at_rest_key_fits(
	const char *provider, const char *secret, const void *data, size_t len)
{
	struct buf key CLEANUP(secret_done) = BUF_INIT;
	const uint8_t *bytes = data;
	uint8_t head[BLOCK];

	for (size_t i = 0; i < ARRAY_LEN(ciphers); i++) {
		if (strcmp(provider, ciphers[i].provider) != 0 ||
			len < ciphers[i].len_min ||
			base64_decode(secret, strlen(secret), &key) < 0)
			continue;
		if (!ciphers[i].mask_of(&key, bytes, head))
			return false;
		for (size_t k = 0; k < BLOCK; k++)
			head[k] ^= bytes[ciphers[i].offset + k];
		return is_object(head);
	}
	return true;
}
