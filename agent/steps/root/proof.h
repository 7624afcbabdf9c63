/* SPDX-License-Identifier: MIT */
/*
 * Why a role that is kept on a disk may decide what the machine becomes. Whoever owns a disk
 * can make a role there and give it to root. What he cannot make is in /etc/promenade/proof:
 *
 *	record SHA256       of machine, serial and role, which the other lines are for
 *	signature BASE64    of the role, where it came with one
 *	tpm HMAC            of SHA256, by a key of this machine's TPM; "none": it gave no key
 */
#ifndef PROMENADE_STEPS_ROOT_PROOF_H
#define PROMENADE_STEPS_ROOT_PROOF_H

#include <stdbool.h>
#include <stdint.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "host/env.h"
#include "model/facts.h"

struct proof {
	char record[65];
	char code[65]; /* of the TPM; "": the machine had none */
	struct buf signature;
};

/* What a proof is for, as hex. Errors: -ENOMEM, E_BUG. */
int proof_record(const struct facts *facts, const struct buf *role, uint64_t serial,
	char ret[65], struct err *err) MUST_USE;

/* Reads the proof of the OS on root_fd; what is missing or damaged is empty. Caller
 * proof_done()s. */
void proof_read(int root_fd, struct proof *ret);

/* Appends the text of the target's proof; nothing where there is neither a signature (of the
 * role; NULL: none came with it) nor a TPM. Asks the TPM only when the record has changed, and
 * blocks on it for up to 30 s then. Errors: -ENOMEM. */
int proof_make(struct env *env, const char *record, const struct buf *signature,
	struct buf *ret, struct err *err) MUST_USE;

/* 1 when this machine's TPM has made the proof for record, 0 when not. Blocks on it for up
 * to 30 s. Errors: those of machine_key_code_of(). */
int proof_is_by_tpm(struct env *env, const struct proof *proof, const char *record,
	struct err *err) MUST_USE;

/* Frees and empties; takes an empty one. */
void proof_done(struct proof *proof);

#endif
