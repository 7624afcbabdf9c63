/* SPDX-License-Identifier: MIT */
#include "kube/config/vault.h"

#include <errno.h>
#include <string.h>

#include "crypto/base64.h"
#include "crypto/hmac.h"
#include "crypto/hpke.h"
#include "crypto/key.h"
#include "crypto/secret.h"

#define INFO "promenade vault"
#define KEY_BYTES 32U

int vault_derive(const struct buf *secret, struct vault *ret, struct err *err)
{
	return OOM_IF(!hmac_sha256(secret->bytes, secret->len, BUF_OF(INFO " naming"),
			      ret->naming) ||
			      !hmac_sha256(secret->bytes, secret->len,
				      BUF_OF(INFO " sealing"), ret->sealing),
		err);
}

int vault_of_cluster(
	const struct authorities *authorities, struct vault *ret, struct err *err)
{
	struct buf pem CLEANUP(secret_done) = BUF_INIT;

	TRY(key_pem(authorities->etcd.key, &pem, err));
	return vault_derive(&pem, ret, err);
}

void vault_done(struct vault *vault)
{
	explicit_bzero(vault, sizeof(*vault));
}

int vault_identify(
	const struct vault *vault, const struct buf *plain, char ret[65], struct err *err)
{
	uint8_t code[32];

	TRY(OOM_IF(!hmac_sha256(vault->naming, sizeof(vault->naming), plain, code), err));
	str_hex32(code, ret);
	return 0;
}

int vault_seal(const struct vault *vault, const char *label, const struct buf *plain,
	struct buf *ret, struct err *err)
{
	uint8_t public[HPKE_PUBLIC_LEN];

	TRY(hpke_key_public(vault->sealing, public, err));
	return hpke_seal(public, &(struct hpke_context){INFO, label}, plain, ret, err);
}

int vault_open(const struct vault *vault, const char *label, const struct buf *sealed,
	struct buf *ret, struct err *err)
{
	struct hpke_recipient recipient;
	int rc;

	if (sealed->len < HPKE_OVERHEAD ||
		!hpke_key_is_public((const uint8_t *)sealed->bytes))
		return err_set(err, E_SEALED, "it is damaged");
	TRY(hpke_key_public(vault->sealing, recipient.public, err));
	TRY(hpke_key_agree(
		vault->sealing, (const uint8_t *)sealed->bytes, recipient.agreed, err));
	rc = hpke_open(&recipient, &(struct hpke_context){INFO, label}, sealed, ret, err);
	explicit_bzero(&recipient, sizeof(recipient));
	return rc;
}

int vault_read_keys(
	const struct buf *text, const char *name, struct strlist *ret, struct err *err)
{
	for (const char *line = buf_text(text); *line; line = str_next_line(line)) {
		struct buf key CLEANUP(secret_done) = BUF_INIT,
			       canonical CLEANUP(secret_done) = BUF_INIT;

		if (base64_decode(line, strcspn(line, "\n"), &key) < 0 ||
			(key.len && key.len != KEY_BYTES))
			return err_set(err, E_FORMAT,
				"'%s' is damaged: each line must be 32 bytes in base64. Restore it from your backup",
				name);
		if (key.len)
			TRY(OOM_IF(base64_add(&canonical, key.bytes, key.len) < 0 ||
					   (!strlist_has(ret, canonical.bytes) &&
						   strlist_add(ret, canonical.bytes) < 0),
				err));
	}
	return ret->count ? 0
			  : err_set(err, E_FORMAT,
				    "'%s' has no key. Restore it from your backup", name);
}

void vault_keys_done(struct strlist *keys)
{
	for (size_t i = 0; i < keys->count; i++)
		explicit_bzero(keys->items[i], strlen(keys->items[i]));
	strlist_done(keys);
}
