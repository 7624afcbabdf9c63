/* SPDX-License-Identifier: MIT */
#include "crypto/certificate_issuer.h"

#include <string.h>

#include <mbedtls/x509_crt.h>
#include <psa/crypto.h>

#define NAME_SIZE 1024

static bool parse(mbedtls_x509_crt *ret, const struct buf *pem)
{
	return mbedtls_x509_crt_parse(
		       ret, (const unsigned char *)buf_text(pem), pem->len + 1) >= 0;
}

bool certificate_is_issued_by(const struct buf *chain, const struct buf *authority)
{
	mbedtls_x509_crt leaf CLEANUP(mbedtls_x509_crt_free);
	mbedtls_x509_crt trusted CLEANUP(mbedtls_x509_crt_free);
	uint32_t flags = 0;

	mbedtls_x509_crt_init(&leaf);
	mbedtls_x509_crt_init(&trusted);
	return psa_crypto_init() == PSA_SUCCESS && parse(&leaf, chain) &&
	       parse(&trusted, authority) &&
	       (mbedtls_x509_crt_verify(
			&leaf, &trusted, NULL, NULL, &flags, NULL, NULL) == 0 ||
		       !(flags & MBEDTLS_X509_BADCERT_NOT_TRUSTED));
}

/* Names are compared as text, because tools encode the same name in different string types. */
static bool read_issuer(const struct buf *chain, char ret[NAME_SIZE])
{
	mbedtls_x509_crt leaf CLEANUP(mbedtls_x509_crt_free);

	mbedtls_x509_crt_init(&leaf);
	return psa_crypto_init() == PSA_SUCCESS && parse(&leaf, chain) &&
	       mbedtls_x509_dn_gets(ret, NAME_SIZE, &leaf.issuer) >= 0;
}

bool certificate_shares_issuer(const struct buf *one, const struct buf *other)
{
	char first[NAME_SIZE], second[NAME_SIZE];

	return read_issuer(one, first) && read_issuer(other, second) &&
	       strcmp(first, second) == 0;
}

bool certificate_names_issuer(const struct buf *chain, const struct buf *authority)
{
	mbedtls_x509_crt trusted CLEANUP(mbedtls_x509_crt_free);
	char issuer[NAME_SIZE], subject[NAME_SIZE];

	mbedtls_x509_crt_init(&trusted);
	if (!read_issuer(chain, issuer) || !parse(&trusted, authority))
		return false;
	for (const mbedtls_x509_crt *ca = &trusted; ca; ca = ca->next)
		if (mbedtls_x509_dn_gets(subject, sizeof(subject), &ca->subject) >= 0 &&
			strcmp(issuer, subject) == 0)
			return true;
	return false;
}
