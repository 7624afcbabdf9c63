/* SPDX-License-Identifier: MIT */
/* Certificates at kubeadm's paths that the operator has obtained from another issuer. The agent does not
 * replace them, because their clients may trust only that issuer. */
#ifndef PROMENADE_KUBE_PKI_PKI_EXTERNAL_H
#define PROMENADE_KUBE_PKI_PKI_EXTERNAL_H

#include "kube/pki/pki_stored.h"

struct pki_row;

/* True if the row's file beneath root_fd is such a certificate, expired or not. One that is left over
 * from a rotation of the cluster's CA is not external. Caller pki_stored_done()s in both cases. */
bool pki_external_read(
	int root_fd, const struct pki_row *row, struct pki_stored *ret) MUST_USE;

/* True if an unexpired external server or peer certificate lacks the address. */
bool pki_external_lacks(int root_fd, const char *address, int64_t now) MUST_USE;

#endif
