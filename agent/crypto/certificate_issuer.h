/* SPDX-License-Identifier: MIT */
/* Which CA a certificate comes from. This tells whose a server is, never that it may be trusted. */
#ifndef PROMENADE_CRYPTO_CERTIFICATE_ISSUER_H
#define PROMENADE_CRYPTO_CERTIFICATE_ISSUER_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/str.h"

/* True when a CA of authority has signed the first certificate of chain, whatever its names and
 * dates are. Both are PEM. */
bool certificate_is_issued_by(
	const struct buf *chain, const struct buf *authority) MUST_USE;

/* True when the issuer name of the first certificate of chain is the subject of a CA of authority,
 * which may have another key. Both are PEM. */
bool certificate_names_issuer(
	const struct buf *chain, const struct buf *authority) MUST_USE;

/* True when the first certificates of two PEM texts have the same issuer name. */
bool certificate_shares_issuer(const struct buf *one, const struct buf *other) MUST_USE;

#endif
