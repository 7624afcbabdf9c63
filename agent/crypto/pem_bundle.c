/* SPDX-License-Identifier: MIT */
/* The blocks of a credential file, sorted. */
#include "crypto/pem.h"

#include <errno.h>
#include <string.h>

#include "crypto/certificate.h"
#include "crypto/secret.h"

/* Adds the line break that the last block of a file may lack. */
static int add_block(struct buf *kind, const struct pem_block *block)
{
	TRY(secret_add(kind, block->text, block->len));
	if (block->text[block->len - 1] != '\n')
		return secret_add_str(kind, "\n");
	return 0;
}

static int sort_block(struct pem_bundle *bundle, const struct pem_block *block,
	const char *name, struct err *err)
{
	struct certificate_info info CLEANUP(certificate_info_done) = {0};

	if (pem_is_key(block)) {
		if (bundle->key.len)
			return err_set(err, E_FORMAT,
				"read '%s': more than one private key; a credential has one",
				name);
		return add_block(&bundle->key, block);
	}
	if (strcmp(block->label, "CERTIFICATE") != 0)
		return 0;
	TRY(certificate_read(block->text, block->len, name, &info, err));
	return add_block(info.ca ? &bundle->authorities : &bundle->certificates, block);
}

static int sort_blocks(const char *text, size_t len, const char *name,
	struct pem_bundle *bundle, struct err *err)
{
	const char *at = text;
	struct pem_block block;
	unsigned int count = 0;
	int rc;

	while ((rc = pem_next(&at, text + len, name, &block, err)) > 0) {
		if (++count > PEM_BLOCKS_MAX)
			return err_set(err, E_TOO_BIG,
				"read '%s': more than %u PEM blocks", name,
				PEM_BLOCKS_MAX);
		rc = sort_block(bundle, &block, name, err);
		TRY(OOM_IF(rc == -ENOMEM, err));
		if (rc < 0)
			return rc;
	}
	return rc;
}

int pem_split(const void *pem, size_t len, const char *name, struct pem_bundle *ret,
	struct err *err)
{
	struct pem_bundle bundle CLEANUP(pem_bundle_done) = PEM_BUNDLE_INIT;

	if (len > PEM_BYTES_MAX)
		return err_set(err, E_TOO_BIG, "read '%s': %zu bytes; at most %u", name,
			len, PEM_BYTES_MAX);
	if (len)
		TRY(sort_blocks(pem, len, name, &bundle, err));
	*ret = bundle;
	bundle = (struct pem_bundle)PEM_BUNDLE_INIT;
	return 0;
}

void pem_bundle_done(struct pem_bundle *bundle)
{
	buf_done(&bundle->certificates);
	buf_done(&bundle->authorities);
	secret_done(&bundle->key);
}
