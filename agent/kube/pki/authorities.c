/* SPDX-License-Identifier: MIT */
#include "kube/pki/authorities.h"

#include <string.h>

#include "crypto/pem.h"
#include "crypto/secret.h"

/* kubeadm's CertificateAuthorityDefaultValidity. */
#define VALID_S (3650 * (int64_t)86400)
/* kubeadm takes 5 minutes. */
#define BACKDATE_S 3600

/* kubeadm: phases/copycerts/copycerts.go certsToTransfer */
const struct authorities_part authorities_parts[AUTHORITIES_PARTS] = {
	{"ca.crt", "ca.crt", AUTHORITY_CA, PART_CERTIFICATE},
	{"ca.key", "ca.key", AUTHORITY_CA, PART_KEY},
	{"front-proxy-ca.crt", "front-proxy-ca.crt", AUTHORITY_FRONT_PROXY,
		PART_CERTIFICATE},
	{"front-proxy-ca.key", "front-proxy-ca.key", AUTHORITY_FRONT_PROXY, PART_KEY},
	{"etcd-ca.crt", "etcd/ca.crt", AUTHORITY_ETCD, PART_CERTIFICATE},
	{"etcd-ca.key", "etcd/ca.key", AUTHORITY_ETCD, PART_KEY},
	{"sa.pub", "sa.pub", 0, PART_SA_PUB},
	{"sa.key", "sa.key", 0, PART_SA_KEY},
};

static int create_authority(struct authority *authority, const char *name,
	enum key_kind kind, int64_t now, struct err *err)
{
	struct strlist dns CLEANUP(strlist_done) = STRLIST_INIT;
	struct certificate_spec spec = {.common_name = name,
		.ca = true,
		.dns = &dns, /* the name again, as client-go's NewSelfSignedCACert does */
		.not_before = now - BACKDATE_S,
		.not_after = now + VALID_S};

	TRY(key_generate(kind, &authority->key, err));
	TRY(OOM_IF(strlist_add(&dns, name) < 0, err));
	return certificate_issue(
		&spec, authority->key, NULL, &authority->certificate_pem, err);
}

int authorities_create(
	enum key_kind kind, int64_t now, struct authorities *ret, struct err *err)
{
	struct authorities made CLEANUP(authorities_done) = {0};

	TRY(create_authority(&made.ca, "kubernetes", kind, now, err));
	TRY(create_authority(&made.front_proxy, "front-proxy-ca", kind, now, err));
	TRY(create_authority(&made.etcd, "etcd-ca", kind, now, err));
	TRY(key_generate(kind, &made.service_account, err));
	TRY(key_public_pem(made.service_account, &made.service_account_pub, err));
	*ret = made;
	made = (struct authorities){0};
	return 0;
}

int authorities_part_pem(const struct authorities *authorities,
	const struct authorities_part *part, struct buf *ret, struct err *err)
{
	const struct authority *authority = &authorities->all[part->authority];
	const struct buf *text = part->kind == PART_SA_PUB
					 ? &authorities->service_account_pub
					 : &authority->certificate_pem;

	if (part->kind == PART_KEY)
		return key_pem(authority->key, ret, err);
	if (part->kind == PART_SA_KEY)
		return key_pem(authorities->service_account, ret, err);
	return OOM_IF(secret_add(ret, text->bytes, text->len) < 0, err);
}

/* Copies the text as it is when its first block is of the kind that belongs there. */
static int copy_text(struct buf *place, const struct authorities_part *part,
	const void *pem, size_t len, struct err *err)
{
	const char *label = part->kind == PART_SA_PUB ? "PUBLIC KEY" : "CERTIFICATE";
	const char *at = pem;
	struct pem_block block;
	int rc = len ? pem_next(&at, (const char *)pem + len, part->key, &block, err) : 0;

	if (rc < 0)
		return rc;
	if (rc == 0 || strcmp(block.label, label) != 0)
		return err_set(err, E_FORMAT, "read '%s': it does not begin with '%s'",
			part->key, label);
	buf_done(place);
	return OOM_IF(buf_add(place, pem, len) < 0, err);
}

int authorities_part_take(struct authorities *authorities,
	const struct authorities_part *part, const void *pem, size_t len, struct err *err)
{
	struct authority *authority = &authorities->all[part->authority];
	struct key **place = part->kind == PART_SA_KEY ? &authorities->service_account
						       : &authority->key;

	if (len > PEM_BYTES_MAX)
		return err_set(err, E_TOO_BIG,
			"read '%s': it has %zu bytes, and at most %u are allowed",
			part->key, len, PEM_BYTES_MAX);
	if (part->kind == PART_SA_PUB)
		return copy_text(&authorities->service_account_pub, part, pem, len, err);
	if (part->kind == PART_CERTIFICATE)
		return copy_text(&authority->certificate_pem, part, pem, len, err);
	key_free(place);
	return key_parse(pem, len, part->key, place, err);
}

static int check_authority(
	const struct authority *authority, const char *name, int64_t now, struct err *err)
{
	const struct certificate_text text = {
		authority->certificate_pem.bytes, authority->certificate_pem.len, name};

	if (!authority->certificate_pem.len || !authority->key)
		return err_set(err, E_FORMAT,
			"read the cluster's CAs: '%s' or its key is missing; all eight parts of kubeadm-certs are needed",
			name);
	TRY(certificate_key_check(&text, authority->key, err));
	/* Who has signed the CA does not matter: the cluster trusts it itself. */
	return certificate_check_authority(&text, now, err);
}

int authorities_check(struct authorities *authorities, int64_t now, struct err *err)
{
	TRY(check_authority(&authorities->ca, "ca.crt", now, err));
	TRY(check_authority(&authorities->front_proxy, "front-proxy-ca.crt", now, err));
	TRY(check_authority(&authorities->etcd, "etcd-ca.crt", now, err));
	if (!authorities->service_account)
		return err_set(err, E_FORMAT,
			"read the cluster's CAs: 'sa.key' is missing; all eight parts of kubeadm-certs are needed");
	if (authorities->service_account_pub.len)
		return 0;
	return key_public_pem(
		authorities->service_account, &authorities->service_account_pub, err);
}

void authorities_done(struct authorities *authorities)
{
	for (size_t i = 0; i < AUTHORITY_COUNT; i++) {
		buf_done(&authorities->all[i].certificate_pem);
		key_free(&authorities->all[i].key);
	}
	key_free(&authorities->service_account);
	buf_done(&authorities->service_account_pub);
}

int authority_issue(const struct authority *authority, enum key_kind kind,
	const struct certificate_spec *spec, struct issued_pair *ret, struct err *err)
{
	const struct buf *pem = &authority->certificate_pem;
	const struct certificate_issuer issuer = {pem->bytes, pem->len, authority->key};
	struct issued_pair made CLEANUP(issued_pair_done) = {0};
	struct key *key CLEANUP(key_free) = NULL;

	TRY(key_generate(kind, &key, err));
	TRY(certificate_issue(spec, key, &issuer, &made.certificate, err));
	TRY(key_pem(key, &made.key, err));
	*ret = made;
	made = (struct issued_pair){0};
	return 0;
}

void issued_pair_done(struct issued_pair *pair)
{
	buf_done(&pair->certificate);
	secret_done(&pair->key);
}
