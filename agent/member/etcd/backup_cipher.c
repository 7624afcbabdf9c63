/* SPDX-License-Identifier: MIT */
#include "member/etcd/backup_cipher.h"

#include <errno.h>
#include <string.h>

#include "base/fs.h"
#include "base/fs_copy.h"
#include "crypto/hpke.h"
#include "crypto/secret.h"
#include "host/env.h"
#include "kube/config/vault.h"
#include "member/config/secrets.h"

#define HEADER "promenade encrypted snapshot 1\n"
#define PIECE_BYTES (4U << 20)

bool backup_is_encrypted(const struct env *env, const char *path)
{
	struct fs_map map CLEANUP(fs_map_done) = {NULL, 0};

	return fs_map(env->target_fd, path, &map, NULL) == 0 &&
	       map.len > strlen(HEADER) && memcmp(map.bytes, HEADER, strlen(HEADER)) == 0;
}

static int transform(const struct env *env, const char *key, bool encrypts,
	const char *from, const char *to, struct err *err)
{
	const size_t step = PIECE_BYTES + (encrypts ? 0 : HPKE_OVERHEAD);
	struct fs_map map CLEANUP(fs_map_done) = {NULL, 0};
	struct vault vault CLEANUP(vault_done) = {{0}, {0}};
	int fd CLEANUP(fd_close) = -1, rc;

	TRY(vault_derive(BUF_OF(key), &vault, err));
	TRY(fs_map(env->target_fd, from, &map, err));
	TRY(env_remove(env, to, err));
	fd = fs_open_append(env->sys, env->target_fd, to, 0600, err);
	if (fd < 0)
		return fd;
	rc = encrypts ? fs_write_all(env->sys, fd, HEADER, strlen(HEADER)) : 0;
	for (size_t at = encrypts ? 0 : strlen(HEADER); at < map.len && rc == 0;
		at += step) {
		const bool is_last = map.len - at <= step;
		struct buf piece CLEANUP(secret_done) = BUF_INIT;

		TRY((encrypts ? vault_seal : vault_open)(&vault,
			PATH("%zu%s", at / step, is_last ? " last" : ""),
			BUF_VIEW(map.bytes + at, is_last ? map.len - at : step), &piece,
			err));
		rc = fs_write_all(env->sys, fd, piece.bytes, piece.len);
	}
	return rc < 0 ? err_errno(err, -rc, "write '%s'", to) : 0;
}

int backup_encrypt(
	const struct env *env, const char *from, const char *to, struct err *err)
{
	struct strlist keys CLEANUP(vault_keys_done) = STRLIST_INIT;

	TRY(secrets_read_keys(env, SECRETS_BACKUP_KEY, &keys, err));
	return transform(env, keys.items[0], true, from, to, err);
}

int backup_decrypt(const struct secret_source *source, const char *from, const char *to,
	struct err *err)
{
	const char *id = source->role->cluster.secrets.backup_key;
	struct strlist keys CLEANUP(vault_keys_done) = STRLIST_INIT;

	if (*id)
		TRY(secrets_install_keys(source, id, SECRETS_BACKUP_KEY, err));
	if (fs_exists(source->env->target_fd, SECRETS_BACKUP_KEY))
		TRY(secrets_read_keys(source->env, SECRETS_BACKUP_KEY, &keys, err));
	for (size_t i = 0; i < keys.count; i++) {
		const int rc =
			transform(source->env, keys.items[i], false, from, to, err);

		if (rc != -E_SEALED)
			return rc;
	}
	return err_set(err, E_SEALED,
		"the encrypted snapshot is damaged, or its key is not in the site's 'pki/backup.key': restore that file, or choose another snapshot");
}
