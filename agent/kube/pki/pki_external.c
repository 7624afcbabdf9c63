/* SPDX-License-Identifier: MIT */
#include "kube/pki/pki_external.h"

#include <string.h>

#include "crypto/certificate_issuer.h"
#include "formats/json.h"
#include "kube/assets/host_path.h"
#include "kube/assets/manifests.h"
#include "kube/pki/pki_parts.h"

/* The flag that names the CA file against which a component verifies a certificate. Kubelets verify the
 * first one, and trust the same CAs as the API server does for its clients. */
static const struct verifier {
	const char *name;
	enum component component;
	const char *flag;
} verifiers[] = {
	{"pki/apiserver-kubelet-client", COMPONENT_API_SERVER, "client-ca-file"},
	{"pki/front-proxy-client", COMPONENT_API_SERVER, "requestheader-client-ca-file"},
	{"pki/etcd/server", COMPONENT_API_SERVER, "etcd-cafile"},
	{"pki/etcd/peer", COMPONENT_ETCD, "peer-trusted-ca-file"},
	{"pki/etcd/healthcheck-client", COMPONENT_ETCD, "trusted-ca-file"},
	{"pki/apiserver-etcd-client", COMPONENT_ETCD, "trusted-ca-file"},
};

static bool read_signer(int root_fd, const struct pki_row *row, struct pki_stored *ret)
{
	for (size_t i = 0; i < PKI_ENTRIES; i++)
		if (pki_rows[i].kind == PKI_AUTHORITY &&
			pki_rows[i].signer == row->signer)
			return pki_row_read(root_fd, &pki_rows[i], ret);
	return false;
}

static bool is_rejected(
	int root_fd, const struct verifier *verifier, const struct buf *certificate)
{
	struct pki_stored trusted CLEANUP(pki_stored_done) = {.server = ""};
	json_t *pod CLEANUP(json_done) = NULL;
	char path[HOST_PATH_SIZE];

	return manifest_read(root_fd, "", verifier->component, &pod, NULL) == 0 &&
	       host_path_of(pod, manifest_flag(pod, verifier->flag), path) &&
	       pki_stored_read(root_fd, path, &trusted) &&
	       !certificate_is_issued_by(certificate, &trusted.certificate);
}

/* The API server's own certificate is verified on other machines. It is from the previous CA if its issuer
 * has also signed a client certificate that is now rejected. A renewal replaces those after it. */
static bool is_left_over(int root_fd, const char *name, const struct buf *certificate)
{
	static const char *const clients[] = {PKI_FOLDER
		"pki/apiserver-kubelet-client.crt",
		PKI_FOLDER "scheduler.conf"};

	for (size_t i = 0; i < ARRAY_LEN(verifiers); i++)
		if (strcmp(verifiers[i].name, name) == 0)
			return is_rejected(root_fd, &verifiers[i], certificate);
	for (size_t i = 0; i < ARRAY_LEN(clients); i++) {
		struct pki_stored client CLEANUP(pki_stored_done) = {.server = ""};

		if (pki_stored_read(root_fd, clients[i], &client) &&
			certificate_shares_issuer(certificate, &client.certificate) &&
			is_rejected(root_fd, &verifiers[0], &client.certificate))
			return true;
	}
	return false;
}

bool pki_external_read(int root_fd, const struct pki_row *row, struct pki_stored *ret)
{
	struct pki_stored ca CLEANUP(pki_stored_done) = {.server = ""};

	return row->kind == PKI_LEAF && pki_row_read(root_fd, row, ret) &&
	       read_signer(root_fd, row, &ca) &&
	       !certificate_names_issuer(&ret->certificate, &ca.certificate) &&
	       !is_left_over(root_fd, row->name, &ret->certificate);
}

bool pki_external_lacks(int root_fd, const char *address, int64_t now)
{
	for (size_t i = 0; i < PKI_ENTRIES; i++) {
		struct pki_stored stored CLEANUP(pki_stored_done) = {.server = ""};

		if (pki_rows[i].server &&
			pki_external_read(root_fd, &pki_rows[i], &stored) &&
			stored.info.not_after > now &&
			!strlist_has(&stored.info.addresses, address))
			return true;
	}
	return false;
}
