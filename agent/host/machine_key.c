/* SPDX-License-Identifier: MIT */
#include "host/machine_key.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "crypto/hmac.h"
#include "crypto/secret.h"
#include "crypto/verify.h"
#include "host/tpm.h"

/* The private key, where no TPM keeps it. /run is in memory, and what is there survives a
 * crash of the worker: a file that was sealed for the key meanwhile still opens. */
#define MEMORY_KEY "run/promenade/machine-key"

/* 1: there is none. */
static int read_memory_key(const struct env *env, uint8_t ret[HPKE_SECRET_LEN])
{
	struct buf bytes CLEANUP(secret_done) = BUF_INIT;

	if (fs_read(env->run_fd, MEMORY_KEY, HPKE_SECRET_LEN, &bytes, NULL) < 0 ||
		bytes.len != HPKE_SECRET_LEN)
		return 1;
	memcpy(ret, bytes.bytes, HPKE_SECRET_LEN);
	return 0;
}

static int make_memory_key(
	const struct env *env, uint8_t ret[HPKE_SECRET_LEN], struct err *err)
{
	TRY(hpke_key_make(ret, err));
	return env_write_run(env, MEMORY_KEY, BUF_VIEW(ret, HPKE_SECRET_LEN), 0600, err);
}

static bool ask_tpm(struct env *env, struct machine_key *ret)
{
	struct hpke_recipient key;
	struct err why = ERR_INIT;
	int rc = tpm_key(env, TPM_TIMEOUT_MS, NULL, &key, &why);

	if (rc == 0)
		memcpy(ret->public, key.public, HPKE_PUBLIC_LEN);
	else if (rc != -ENOENT)
		log_line(LOG_LEVEL_WARN,
			"%s; this machine's key is in memory, and another one at the next boot",
			why.text);
	return rc == 0;
}

/* Once a key was made in memory, the TPM is not asked again in this boot: one that
 * answers late must not change the key that a person compares. */
int machine_key_find(struct env *env, struct machine_key *ret, struct err *err)
{
	uint8_t secret[HPKE_SECRET_LEN];
	int rc = read_memory_key(env, secret);

	ret->in_tpm = rc && ask_tpm(env, ret);
	if (ret->in_tpm)
		return 0;
	if (rc)
		rc = make_memory_key(env, secret, err);
	if (rc == 0)
		rc = hpke_key_public(secret, ret->public, err);
	explicit_bzero(secret, sizeof(secret));
	return rc;
}

void machine_key_forget(const struct env *env)
{
	IGNORE_RESULT(fs_remove(env->sys, env->run_fd, MEMORY_KEY, NULL)); /* no harm */
}

bool machine_key_is_sealed(const struct buf *bytes)
{
	return bytes->len && bytes->bytes[0] == 4;
}

/* The key as the recipient of what the owner of the public key sender has sealed. */
static int receive(struct env *env, const uint8_t *sender, struct hpke_recipient *ret,
	struct err *err)
{
	uint8_t secret[HPKE_SECRET_LEN];
	int rc;

	if (read_memory_key(env, secret) != 0)
		return tpm_key(env, TPM_TIMEOUT_MS, sender, ret, err);
	rc = hpke_key_public(secret, ret->public, err);
	if (rc == 0)
		rc = hpke_key_agree(secret, sender, ret->agreed, err);
	explicit_bzero(secret, sizeof(secret));
	return rc;
}

int machine_key_open(struct env *env, const char *name, const struct buf *sealed,
	struct buf *ret, struct err *err)
{
	const struct hpke_context context = {name, ""};
	const uint8_t *sender = (const uint8_t *)sealed->bytes;
	struct hpke_recipient recipient;
	int rc = sealed->len < HPKE_OVERHEAD || !hpke_key_is_public(sender)
			 ? err_set(err, E_SEALED, "it is damaged")
			 : receive(env, sender, &recipient, err);

	if (rc == 0)
		rc = hpke_open(&recipient, &context, sealed, ret, err);
	explicit_bzero(&recipient, sizeof(recipient));
	return rc;
}

const uint8_t machine_key_nobody[HPKE_PUBLIC_LEN] = {0x04, 0x86, 0xc9, 0xe7, 0xf5, 0xf5,
	0xf9, 0xa8, 0x35, 0x0e, 0x52, 0x4e, 0x0d, 0xdc, 0x26, 0x7c, 0x7f, 0xd7, 0xb0,
	0xba, 0xda, 0xab, 0xee, 0x77, 0xcf, 0x1b, 0xf0, 0xf5, 0x52, 0x49, 0xc6, 0xf8,
	0x14, 0xad, 0x46, 0xbf, 0x17, 0xcc, 0xba, 0x1c, 0xef, 0xfc, 0x73, 0x13, 0xda,
	0x3a, 0x59, 0x35, 0xf5, 0x68, 0x74, 0xc1, 0xc8, 0xd6, 0xbf, 0x1e, 0x3e, 0xd4,
	0xd0, 0x8a, 0xa8, 0x8d, 0xea, 0xde, 0x52};

int machine_key_code_of(
	struct env *env, const char *text, uint8_t ret[32], struct err *err)
{
	struct hpke_recipient key;
	bool done;

	TRY(tpm_key(env, TPM_TIMEOUT_MS, machine_key_nobody, &key, err));
	done = hmac_sha256(key.agreed, sizeof(key.agreed), BUF_OF(text), ret);
	explicit_bzero(&key, sizeof(key));
	return done ? 0 : err_set(err, E_BUG, "compute an HMAC");
}

void machine_key_text(
	const uint8_t public[HPKE_PUBLIC_LEN], char ret[MACHINE_KEY_TEXT_SIZE])
{
	for (size_t i = 0; i < HPKE_PUBLIC_LEN; i++)
		(void)snprintf(ret + 2 * i, 3, "%02x", public[i]);
}

bool machine_key_parse(const char *text, uint8_t ret[HPKE_PUBLIC_LEN])
{
	if (strspn(text, "0123456789abcdef") < 2 * HPKE_PUBLIC_LEN)
		return false;
	for (size_t i = 0; i < HPKE_PUBLIC_LEN; i++)
		(void)sscanf(text + 2 * i, "%2hhx", &ret[i]); /* digits, as seen above */
	return hpke_key_is_public(ret);
}

int machine_key_code(const uint8_t public[HPKE_PUBLIC_LEN],
	char ret[MACHINE_KEY_CODE_SIZE], struct err *err)
{
	unsigned long code;
	char hex[65];

	TRY(verify_sha256_of(public, HPKE_PUBLIC_LEN, hex, err));
	hex[8] = '\0';
	code = strtoul(hex, NULL, 16) % 100000000UL;
	(void)snprintf(
		ret, MACHINE_KEY_CODE_SIZE, "%04lu %04lu", code / 10000, code % 10000);
	return 0;
}
