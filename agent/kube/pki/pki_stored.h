/* SPDX-License-Identifier: MIT */
/* A certificate as it is on the disk, in a PEM file or in a kubeconfig. */
#ifndef PROMENADE_KUBE_PKI_PKI_STORED_H
#define PROMENADE_KUBE_PKI_PKI_STORED_H

#include "crypto/certificate.h"

/* Begins as all zero. */
struct pki_stored {
	struct buf certificate; /* PEM; the file may have a key too */
	struct certificate_info info;
	char server[320];   /* of a kubeconfig, even if it has no certificate */
	struct buf trusted; /* the CA certificates of such a kubeconfig */
};

/* Reads a file beneath dir_fd, as a kubeconfig if its name ends with ".conf". Returns false if the
 * file is missing, is damaged or has no certificate. Caller pki_stored_done()s in both cases. */
bool pki_stored_read(int dir_fd, const char *path, struct pki_stored *ret) MUST_USE;

/* Wipes and frees; takes one that is all zero. */
void pki_stored_done(struct pki_stored *stored);

#endif
