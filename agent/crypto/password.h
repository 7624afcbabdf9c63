/* SPDX-License-Identifier: MIT */
/* Passwords for a web server's HTTP basic authentication. */
#ifndef PROMENADE_CRYPTO_PASSWORD_H
#define PROMENADE_CRYPTO_PASSWORD_H

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"

/* Appends 24 characters that hold 144 random bits. Caller secret_done()s. Errors: -ENOMEM, E_BUG. */
int password_make(struct buf *ret, struct err *err) MUST_USE;

/* Appends "{SHA}" and the SHA-1 of password in base64, as htpasswd files have it. That is the best
 * that nginx checks without crypt(3), and hides only a password that cannot be guessed. Errors: likewise. */
int password_add_hash(const char *password, struct buf *ret, struct err *err) MUST_USE;

#endif
