/* SPDX-License-Identifier: MIT */
#include "crypto/certificate_issuer.h"

#include <string.h>

#include <mbedtls/x509_crt.h>
#include <psa/crypto.h>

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
bool certificate_names_issuer(const struct buf *chain, const struct buf *authority)
{
	mbedtls_x509_crt leaf CLEANUP(mbedtls_x509_crt_free);
	mbedtls_x509_crt trusted CLEANUP(mbedtls_x509_crt_free);
	char issuer[1024], subject[1024];

	mbedtls_x509_crt_init(&leaf);
	mbedtls_x509_crt_init(&trusted);
	if (psa_crypto_init() != PSA_SUCCESS || !parse(&leaf, chain) ||
		!parse(&trusted, authority) ||
		mbedtls_x509_dn_gets(issuer, sizeof(issuer), &leaf.issuer) < 0)
		return false;
	for (const mbedtls_x509_crt *ca = &trusted; ca; ca = ca->next)
		if (mbedtls_x509_dn_gets(subject, sizeof(subject), &ca->subject) >= 0 &&
			strcmp(issuer, subject) == 0)
			return true;
	return false;
}
