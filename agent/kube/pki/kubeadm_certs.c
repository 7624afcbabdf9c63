/* SPDX-License-Identifier: MIT */
#include "kube/pki/kubeadm_certs.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <psa/crypto.h>

#include "crypto/base64.h"
#include "crypto/secret.h"
#include "formats/json.h"

#define NONCE_LEN 12U
#define TAG_LEN 16U

int kubeadm_certs_key_parse(
	const char *text, size_t len, struct kubeadm_certs_key *ret, struct err *err)
{
	struct kubeadm_certs_key key CLEANUP(kubeadm_certs_key_done);
	bool good;

	text = str_trim_bytes(text, &len);
	good = len == 2 * sizeof(key.bytes);
	for (size_t i = 0; good && i < len; i++)
		good = isxdigit((unsigned char)text[i]);
	for (size_t i = 0; good && i < sizeof(key.bytes); i++)
		good = sscanf(text + 2 * i, "%2hhx", &key.bytes[i]) == 1;
	if (!good)
		return err_set(err, E_FORMAT,
			"read the certificate key: it is not 64 hex digits; 'kubeadm init phase upload-certs --upload-certs' prints one");
	*ret = key;
	return 0;
}

void kubeadm_certs_key_done(struct kubeadm_certs_key *key)
{
	explicit_bzero(key, sizeof(*key));
}

/* 0 when the library refuses. Caller psa_destroy_key()s, which takes 0. */
static psa_key_id_t import_key(const struct kubeadm_certs_key *key)
{
	psa_key_attributes_t attributes = PSA_KEY_ATTRIBUTES_INIT;
	psa_key_id_t id = 0;

	psa_set_key_type(&attributes, PSA_KEY_TYPE_AES);
	psa_set_key_usage_flags(&attributes, PSA_KEY_USAGE_DECRYPT);
	psa_set_key_algorithm(&attributes, PSA_ALG_GCM);
	if (psa_crypto_init() != PSA_SUCCESS ||
		psa_import_key(&attributes, key->bytes, sizeof(key->bytes), &id) !=
			PSA_SUCCESS)
		return 0;
	return id;
}

int kubeadm_certs_open(const struct kubeadm_certs_key *key, const struct buf *blob,
	const char *name, struct buf *ret, struct err *err)
{
	const uint8_t *bytes = (const uint8_t *)blob->bytes;
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	psa_status_t status;
	psa_key_id_t id;

	if (blob->len < NONCE_LEN + TAG_LEN)
		return err_set(err, E_FORMAT,
			"open '%s': %zu bytes are too few for an encrypted file", name,
			blob->len);
	/* This only makes room: the text is shorter than the blob. */
	TRY(OOM_IF(secret_add(&text, blob->bytes, blob->len) < 0, err));
	id = import_key(key);
	status = psa_aead_decrypt(id, PSA_ALG_GCM, bytes, NONCE_LEN, NULL, 0,
		bytes + NONCE_LEN, blob->len - NONCE_LEN, (uint8_t *)text.bytes, text.len,
		&text.len);
	(void)psa_destroy_key(id);
	if (status == PSA_ERROR_INVALID_SIGNATURE)
		return err_set(err, E_TRUST,
			"open '%s': the certificate key is another one, or the bytes were altered; run 'kubeadm init phase upload-certs --upload-certs' again and use the key that it prints",
			name);
	if (status != PSA_SUCCESS)
		return err_set(err, E_BUG, "open '%s': the crypto library refuses", name);
	text.bytes[text.len] = '\0';
	*ret = buf_move(&text);
	return 0;
}

/* The PEM of one value of data; nothing when the value is missing or empty: kubeadm
 * writes "" for a file that does not exist. */
static int read_value(const json_t *value, const struct kubeadm_certs_key *key,
	const char *name, struct buf *ret, struct err *err)
{
	struct buf bytes CLEANUP(secret_done) = BUF_INIT;
	const char *text = json_string_value(value);
	int rc = text ? base64_decode(text, json_string_length(value), &bytes) : 0;

	if (rc == -EINVAL || (value && !text))
		return err_set(err, E_FORMAT,
			"read '%s': its value in data is not base64", name);
	if (rc == 0 && key && bytes.len)
		return kubeadm_certs_open(key, &bytes, name, ret, err);
	return OOM_IF(rc < 0 || secret_add(ret, bytes.bytes, bytes.len) < 0, err);
}

static int read_part(const json_t *data, const struct kubeadm_certs_key *key,
	const struct authorities_part *part, struct authorities *authorities,
	struct err *err)
{
	struct buf pem CLEANUP(secret_done) = BUF_INIT;

	TRY(read_value(json_object_get(data, part->key), key, part->key, &pem, err));
	if (pem.len == 0)
		return 0;
	return authorities_part_take(authorities, part, pem.bytes, pem.len, err);
}

int kubeadm_certs_read(const json_t *secret, const struct kubeadm_certs_key *key,
	int64_t now, struct authorities *ret, struct err *err)
{
	struct authorities found CLEANUP(authorities_done) = {0};
	const json_t *data = json_object_get(secret, "data");

	if (!json_is_object(data))
		return err_set(err, E_FORMAT,
			"read the cluster's CAs: there is no 'data'; a v1 Secret with the keys of kubeadm-certs is expected here");
	for (size_t i = 0; i < AUTHORITIES_PARTS; i++)
		TRY(read_part(data, key, &authorities_parts[i], &found, err));
	TRY(authorities_check(&found, now, err));
	*ret = found;
	found = (struct authorities){0};
	return 0;
}

static int write_part(const struct authorities *authorities,
	const struct authorities_part *part, json_t *data, struct err *err)
{
	struct buf pem CLEANUP(secret_done) = BUF_INIT;
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	TRY(authorities_part_pem(authorities, part, &pem, err));
	return OOM_IF(
		base64_add(&text, pem.bytes, pem.len) < 0 ||
			json_object_set_new(data, part->key, json_string(text.bytes)) < 0,
		err);
}

int kubeadm_certs_write(
	const struct authorities *authorities, json_t **ret, struct err *err)
{
	json_t *secret CLEANUP(json_done) = json_pack("{s:s,s:s,s:{s:s,s:s},s:s,s:{}}",
		"apiVersion", "v1", "kind", "Secret", "metadata", "name", "kubeadm-certs",
		"namespace", "kube-system", "type", "Opaque", "data");

	TRY(OOM_IF(!secret, err));
	for (size_t i = 0; i < AUTHORITIES_PARTS; i++)
		TRY(write_part(authorities, &authorities_parts[i],
			json_object_get(secret, "data"), err));
	*ret = json_incref(secret);
	return 0;
}
