/* SPDX-License-Identifier: MIT */
#include "kube/pki/identity.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fs.h"
#include "crypto/certificate.h"
#include "kube/pki/kubeconfig.h"
#include "crypto/pem.h"
#include "crypto/secret.h"

/* kubelet renews long before the end. A certificate with less time left might expire
 * before kubelet is up. */
#define LEFT_MIN_S 600

int identity_parse(
	const struct buf *pem, const char *name, struct identity *ret, struct err *err)
{
	struct pem_bundle bundle CLEANUP(pem_bundle_done) = PEM_BUNDLE_INIT;
	const char *missing = NULL;

	TRY(pem_split(pem->bytes, pem->len, name, &bundle, err));
	if (!bundle.key.len)
		missing = "a private key";
	else if (!bundle.certificates.len)
		missing = "the node's certificate";
	else if (!bundle.authorities.len)
		missing = "the certificate of the cluster's CA";
	if (missing)
		return err_set(err, E_FORMAT,
			"%s: %s is missing; a worker's credential is the PEM file that 'promenade render' writes",
			name, missing);
	ret->ca = buf_move(&bundle.authorities);
	ret->certificates = buf_move(&bundle.certificates);
	ret->key = buf_move(&bundle.key);
	return 0;
}

int identity_read(const struct env *env, struct identity *ret, struct err *err)
{
	struct pem_bundle bundle CLEANUP(pem_bundle_done) = PEM_BUNDLE_INIT;
	struct buf pem CLEANUP(secret_done) = BUF_INIT, ca CLEANUP(buf_done) = BUF_INIT;
	int rc =
		fs_read(env->target_fd, KUBECONFIG_KUBELET_PEM, PEM_BYTES_MAX, &pem, err);

	if (rc == 0)
		rc = fs_read(env->target_fd, IDENTITY_CA_PATH, PEM_BYTES_MAX, &ca, err);
	if (rc < 0)
		return rc == -ENOENT || rc == -ENOTDIR ? 1 : rc;
	TRY(pem_split(pem.bytes, pem.len, KUBECONFIG_KUBELET_PEM, &bundle, err));
	ret->ca = buf_move(&ca);
	ret->certificates = buf_move(&bundle.certificates);
	ret->key = buf_move(&bundle.key);
	return 0;
}

static int check_subject(const struct identity *identity,
	const struct identity_wanted *wanted, const char *name, struct err *err)
{
	struct certificate_info info CLEANUP(certificate_info_done) = {.ca = false};
	char subject[CERTIFICATE_NAME_MAX + 1];

	TRY(certificate_read(identity->certificates.bytes, identity->certificates.len,
		name, &info, err));
	(void)snprintf(subject, sizeof(subject), "system:node:%s", wanted->node);
	if (strcmp(info.common_name, subject) != 0)
		return err_set(err, E_TRUST,
			"%s: the certificate is for '%s', and this node is '%s': give each machine its own credential",
			name, info.common_name, subject);
	if (!strlist_has(&info.organizations, "system:nodes"))
		return err_set(err, E_TRUST,
			"%s: the certificate is not of the group system:nodes, which the API server asks of nodes; make a new one",
			name);
	if (info.not_after - wanted->now < LEFT_MIN_S)
		return err_set(err, E_TRUST,
			"%s: the certificate has expired or is about to (%lld s left by this machine's clock); make a new one, or set the clock",
			name, (long long)(info.not_after - wanted->now));
	return 0;
}

static int check_key(const struct identity *identity, const char *name, struct err *err)
{
	struct certificate_text leaf = {
		identity->certificates.bytes, identity->certificates.len, name};
	struct key *key CLEANUP(key_free) = NULL;

	TRY(key_parse(identity->key.bytes, identity->key.len, name, &key, err));
	return certificate_key_check(&leaf, key, err);
}

int64_t identity_time(const struct identity *identity, int64_t now)
{
	const struct buf *const texts[] = {&identity->certificates, &identity->ca};

	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		struct certificate_info info CLEANUP(certificate_info_done) = {
			.ca = false};

		if (certificate_read(texts[i]->bytes, texts[i]->len, "certificate", &info,
			    NULL) == 0 &&
			info.not_before > now)
			now = info.not_before;
	}
	return now;
}

int identity_check(const struct identity *identity, const struct identity_wanted *wanted,
	const char *name, struct err *err)
{
	struct certificate_text leaf = {
		identity->certificates.bytes, identity->certificates.len, name};
	struct certificate_text ca = {
		identity->ca.bytes, identity->ca.len, "the cluster's CA"};

	if (!identity->certificates.len || !identity->key.len || !identity->ca.len)
		return err_set(
			err, E_TRUST, "%s: certificate, key or CA is missing", name);
	TRY(certificate_pin_check(&ca, wanted->pins, err));
	TRY(check_subject(identity, wanted, name, err));
	TRY(certificate_check_chain(&leaf, &ca, wanted->now, err));
	return check_key(identity, name, err);
}

int identity_check_ca(const struct env *env, const struct strlist *pins, struct err *err)
{
	struct buf pem CLEANUP(buf_done) = BUF_INIT;

	TRY(env_read(env, IDENTITY_CA_PATH, &pem, err));
	return certificate_pin_check(
		&(struct certificate_text){buf_text(&pem), pem.len, IDENTITY_CA_PATH},
		pins, err);
}

void identity_done(struct identity *identity)
{
	buf_done(&identity->ca);
	buf_done(&identity->certificates);
	secret_done(&identity->key);
}
