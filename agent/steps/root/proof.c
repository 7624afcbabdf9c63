/* SPDX-License-Identifier: MIT */
#include "steps/root/proof.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "base/log.h"
#include "crypto/base64.h"
#include "crypto/verify.h"
#include "host/machine_key.h"
#include "record/record.h"

#define NO_CODE "none"
#define PROOF_MAX 4096U

int proof_record(const struct facts *facts, const struct buf *role, uint64_t serial,
	char ret[65], struct err *err)
{
	struct verify_sha256 *sha CLEANUP(verify_sha256_free) = NULL;
	char head[160];
	int len = snprintf(head, sizeof(head), "promenade record\n%s\n%llu\n",
		facts->uuid, (unsigned long long)serial);

	TRY(verify_sha256_new(&sha, err));
	verify_sha256_update(sha, head, (size_t)len);
	verify_sha256_update(sha, role->bytes, role->len);
	return verify_sha256_finish(sha, ret, err);
}

void proof_read(int root_fd, struct proof *ret)
{
	struct buf text CLEANUP(buf_done) = BUF_INIT;
	char *rest, *line;

	*ret = (struct proof){.record = ""};
	if (fs_read(root_fd, RECORD_PROOF, PROOF_MAX, &text, NULL) < 0)
		return;
	rest = text.bytes;
	while (rest && (line = strsep(&rest, "\n"))) {
		const char *value = line + strcspn(line, " ");

		value += *value != '\0';
		if (str_has_prefix(line, "record "))
			(void)str_copy(ret->record, sizeof(ret->record), value);
		else if (str_has_prefix(line, "tpm "))
			(void)str_copy(ret->code, sizeof(ret->code), value);
		else if (str_has_prefix(line, "signature "))
			IGNORE_RESULT(base64_decode(/* damaged: none */
				value, strlen(value), &ret->signature));
	}
}

static int ask_tpm(struct env *env, const char *record, char ret[65], struct err *err)
{
	uint8_t code[32];

	TRY(machine_key_code_of(env, record, code, err));
	str_hex32(code, ret);
	return 0;
}

/* A TPM that refuses, or does not answer, is not asked again at every boot. */
static void make_code(struct env *env, const char *record, char ret[65])
{
	struct err why = ERR_INIT;
	int rc = ask_tpm(env, record, ret, &why);

	if (rc == 0 || rc == -ENOENT)
		return;
	log_event(LOG_LEVEL_INFO, "state", "proof",
		"%s: the kept role has no proof by it", why.text);
	(void)str_copy(ret, 65, NO_CODE);
}

int proof_make(struct env *env, const char *record, const struct buf *signature,
	struct buf *ret, struct err *err)
{
	struct proof old CLEANUP(proof_done) = {.record = ""};

	proof_read(env->target_fd, &old);
	if (strcmp(old.record, record) != 0)
		proof_done(&old);
	if (!old.code[0])
		make_code(env, record, old.code);
	if (!signature || !signature->len)
		signature = &old.signature;
	if (!old.code[0] && !signature->len)
		return 0;
	buf_printf(ret, "record %s\n", record);
	if (signature->len) {
		buf_add_str(ret, "signature ");
		base64_add(ret, signature->bytes, signature->len);
		buf_add_str(ret, "\n");
	}
	if (old.code[0])
		buf_printf(ret, "tpm %s\n", old.code);
	return OOM_IF(ret->failed, err);
}

int proof_is_by_tpm(
	struct env *env, const struct proof *proof, const char *record, struct err *err)
{
	char code[65];

	if (!proof->code[0] || strcmp(proof->code, NO_CODE) == 0)
		return 0;
	TRY(ask_tpm(env, record, code, err));
	return strcmp(proof->code, code) == 0;
}

void proof_done(struct proof *proof)
{
	buf_done(&proof->signature);
	*proof = (struct proof){.record = ""};
}
