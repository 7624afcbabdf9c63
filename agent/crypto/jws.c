/* SPDX-License-Identifier: MIT */
#include "crypto/jws.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include <mbedtls/constant_time.h>
#include <psa/crypto.h>

#include "crypto/base64.h"
#include "crypto/hmac.h"
#include "crypto/secret.h"

/* k8s.io/cluster-bootstrap/token/api: [a-z0-9]{6}\.[a-z0-9]{16} */
static const char alphabet[] = "abcdefghijklmnopqrstuvwxyz0123456789";

int jws_token_parse(const char *text, size_t len, struct jws_token *ret, struct err *err)
{
	struct jws_token token = {0};
	bool good;

	text = str_trim_bytes(text, &len);
	good = len == JWS_TOKEN_ID_LEN + 1 + JWS_TOKEN_SECRET_LEN &&
	       text[JWS_TOKEN_ID_LEN] == '.';
	for (size_t i = 0; good && i < len; i++)
		good = i == JWS_TOKEN_ID_LEN ||
		       memchr(alphabet, text[i], strlen(alphabet));
	if (!good)
		return err_set(err, E_FORMAT,
			"read the bootstrap token: it has not the form of six characters, a dot and sixteen ([a-z0-9]); make one with 'kubeadm token create'");
	str_copy_bytes(token.id, sizeof(token.id), text, JWS_TOKEN_ID_LEN);
	str_copy_bytes(token.secret, sizeof(token.secret), text + JWS_TOKEN_ID_LEN + 1,
		JWS_TOKEN_SECRET_LEN);
	*ret = token;
	jws_token_done(&token);
	return 0;
}

void jws_token_done(struct jws_token *token)
{
	explicit_bzero(token, sizeof(*token));
}

/* The header, which is signed too, with its members in the order of go-jose. */
static int add_header(struct buf *text, const char *token_id)
{
	json_t *header = json_pack("{s:s, s:s}", "alg", "HS256", "kid", token_id);
	char *bytes = json_dumps(header, JSON_COMPACT);
	int rc = bytes ? base64url_add(text, bytes, strlen(bytes)) : -ENOMEM;

	free(bytes);
	json_decref(header);
	return rc;
}

int jws_sign(const struct jws_token *token, const void *content, size_t len,
	struct buf *ret, struct err *err)
{
	struct buf input CLEANUP(buf_done) = BUF_INIT;
	uint8_t mac[32];
	int rc = add_header(&input, token->id);
	size_t header = input.len;

	buf_add_str(&input, ".");
	base64url_add(&input, content, len);
	TRY(OOM_IF(rc < 0 || input.failed, err));
	if (!hmac_sha256(token->secret, strlen(token->secret), &input, mac))
		return err_set(
			err, E_BUG, "sign cluster-info: the crypto library refuses");
	/* Nothing between the dots: the content is detached. */
	buf_printf(ret, "%.*s..", (int)header, input.bytes);
	return OOM_IF(base64url_add(ret, mac, sizeof(mac)) < 0, err);
}

int jws_verify(const struct jws_token *token, const char *signature, const void *content,
	size_t len, struct err *err)
{
	struct buf want CLEANUP(secret_done) = BUF_INIT;

	TRY(jws_sign(token, content, len, &want, err));
	if (strlen(signature) != want.len ||
		mbedtls_ct_memcmp(signature, want.bytes, want.len) != 0)
		return err_set(err, E_TRUST,
			"check cluster-info: its signature is not by token '%s'; the token is wrong, or somebody stands in between",
			token->id);
	return 0;
}
