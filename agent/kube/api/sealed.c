/* SPDX-License-Identifier: MIT */
#include "kube/api/sealed.h"

#include "base/log.h"
#include "crypto/secret.h"
#include "crypto/verify.h"

void sealed_show_code(const struct delivery *delivery, const struct machine_key *key)
{
	char code[MACHINE_KEY_CODE_SIZE], digest[65];

	/* site/bmc/proof.c reads the name and the digest from this line. */
	if (machine_key_code(key->public, code, NULL) == 0 &&
		verify_sha256_of(key->public, HPKE_PUBLIC_LEN, digest, NULL) == 0)
		log_again("cluster", "key",
			"%s asks for its %s; the code of its key, for 'promenade seal', is %s (%s), digest %.32s",
			delivery->role->name, delivery->what, code,
			key->in_tpm ? "in the TPM" : "in memory, until the next boot",
			digest);
}

/* A control plane's credential, and token with certificateKey, lead to the CA keys. */
static int check_unsealed(
	const struct delivery *delivery, const char *from, struct err *err)
{
	const struct role_cluster *cluster = &delivery->role->cluster;

	if (cluster->role == ROLE_NODE_WORKER || cluster->expose_ca_keys)
		return 0;
	return err_set(err, E_SEALED,
		"the %s from %s is not sealed to this machine, so anybody who reaches that server can take the cluster's CA keys: serve what 'promenade seal %s KEY' makes",
		delivery->what, from, delivery->role->name);
}

int sealed_open(const struct delivery *delivery, const struct machine_key *key,
	const char *from, struct buf *bytes, struct err *err)
{
	const char *name = delivery->role->name;
	struct buf content CLEANUP(secret_done) = BUF_INIT;
	int rc;

	if (!machine_key_is_sealed(bytes))
		return check_unsealed(delivery, from, err);
	rc = machine_key_open(delivery->env, name, bytes, &content, err);
	if (rc < 0)
		sealed_show_code(delivery, key);
	if (rc == -E_SEALED)
		return err_set(err, E_SEALED,
			"the %s from %s does not open with this machine's key: it was sealed to another key or not for '%s', or is damaged; make it anew with 'promenade seal %s KEY'",
			delivery->what, from, name, name);
	if (rc < 0)
		return err_wrap(err, "open the %s from %s", delivery->what, from);
	secret_done(bytes);
	*bytes = buf_move(&content);
	return 0;
}
