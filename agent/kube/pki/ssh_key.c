/* SPDX-License-Identifier: MIT */
#include "kube/pki/ssh_key.h"

#include <endian.h>
#include <string.h>

#include "crypto/base64.h"

/* A key is a sequence of strings, each preceded by its length (RFC 4253 6.6). The first one is its type. */
static const struct {
	const char *prefix;
	unsigned int strings;
} types[] = {{"ssh-rsa", 3}, {"ssh-dss", 5}, {"ecdsa-sha2-", 3}, {"sk-ssh-ed25519", 3},
	{"sk-ecdsa-sha2-", 4}};

static bool is_key_of_type(const struct buf *key, const char *type, size_t type_len)
{
	unsigned int strings = 0;
	uint32_t len = 0;

	for (size_t at = 0; at < key->len; at += 4 + (size_t)len, strings++) {
		if (key->len - at < 4)
			return false;
		memcpy(&len, key->bytes + at, 4);
		len = be32toh(len);
		if (len > key->len - at - 4 ||
			(!at && (len != type_len ||
					memcmp(key->bytes + 4, type, len) != 0)))
			return false;
	}
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (str_has_prefix(type, types[i].prefix))
			return strings == types[i].strings;
	return strings >= 2;
}

/* The options before a key may have any text, so each candidate is tried. */
bool ssh_key_is_intact(const char *line)
{
	for (const char *at = line; (at = strstr(at, " AAAA")); at++) {
		struct buf key CLEANUP(buf_done) = BUF_INIT;
		const char *type = at;

		while (type > line && type[-1] == ' ')
			type--;
		while (type > line && type[-1] != ' ')
			type--;
		if (base64_decode(at + 1, strcspn(at + 1, " "), &key) == 0 &&
			is_key_of_type(&key, type, strcspn(type, " ")))
			return true;
	}
	return false;
}
