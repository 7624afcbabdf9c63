/* SPDX-License-Identifier: MIT */
#include "kube/api/enroll.h"

#include <string.h>

#include "base/fs.h"
#include "crypto/hmac.h"
#include "crypto/secret.h"
#include "host/machine_key.h"

#define TOKEN_MIN 16U
#define TOKEN_MAX 256U

int enroll_prove(
	int fd, const char *token_path, const char *query, char ret[65], struct err *err)
{
	struct buf token CLEANUP(secret_done) = BUF_INIT;
	uint8_t code[32];
	size_t len;

	TRY(fs_read(fd, token_path, TOKEN_MAX, &token, err));
	len = strcspn(buf_text(&token), "\r\n");
	if (len < TOKEN_MIN)
		return err_set(
			err, E_FORMAT, "the token in '%s' is too short", token_path);
	TRY(OOM_IF(!hmac_sha256(token.bytes, len, BUF_OF(query), code), err));
	str_hex32(code, ret);
	return 0;
}

int enroll_request(const struct delivery *delivery, struct buf *ret, char *from,
	size_t size, struct err *err)
{
	const struct role *role = delivery->role;
	char key_text[MACHINE_KEY_TEXT_SIZE], proof[65];
	struct delivery request = *delivery;
	struct str_path query, url;
	struct machine_key key;

	TRY(machine_key_find(delivery->env, &key, err));
	machine_key_text(key.public, key_text);
	query = str_path("group=%s&name=%s&key=%s", role->cluster.credential_group,
		role->name, key_text);
	if (enroll_prove(delivery->env->target_fd, USER_DATA_DIR "/token", query.text,
		    proof, err) < 0)
		return err_wrap(err,
			"this role needs the user-data that 'promenade user-data' writes");
	url = str_path("%s/%s?%s", delivery->url, proof, query.text);
	request.url = url.text;
	request.advice =
		"Is the control plane up, and is this the current user-data? 'promenade serve' shows the reason.";
	TRY(delivery_get(&request, ret, from, size, err));
	if (!strstr(buf_text(ret), "-----BEGIN "))
		return err_set(
			err, E_FORBIDDEN, "enrollment refused: %.400s", buf_text(ret));
	return 0;
}
