/* SPDX-License-Identifier: MIT */
/* Reads the certificate of one row of the table, from whichever kind of file holds it. */
#include <stdio.h>

#include "base/fs.h"
#include "crypto/pem.h"
#include "crypto/secret.h"
#include "kube/pki/kubeconfig.h"
#include "kube/pki/pki_parts.h"

static void read_file(int root_fd, const char *name, const char *suffix, struct buf *ret)
{
	char path[160];

	(void)snprintf(path, sizeof(path), PKI_FOLDER "%s%s", name, suffix);
	IGNORE_RESULT(
		fs_read(root_fd, path, PEM_BYTES_MAX, ret, NULL)); /* ret stays empty */
}

static void read_kubeconfig(int root_fd, const char *name, struct pki_stored *ret)
{
	struct kubeconfig config CLEANUP(kubeconfig_done) = {.server = NULL};
	struct buf text CLEANUP(secret_done) = BUF_INIT;

	read_file(root_fd, name, "", &text);
	if (!text.len || kubeconfig_read(text.bytes, text.len, name, &config, NULL) < 0)
		return;
	(void)str_copy(ret->server, sizeof(ret->server), config.server);
	ret->certificate = config.certificate_pem;
	config.certificate_pem = (struct buf)BUF_INIT;
}

bool pki_stored_read(int root_fd, const struct pki_row *row, struct pki_stored *ret)
{
	struct buf *pem = &ret->certificate;

	if (row->kind == PKI_AUTHORITY || row->kind == PKI_LEAF)
		read_file(root_fd, row->name, ".crt", pem);
	if (row->kind == PKI_LEAF)
		read_file(root_fd, row->name, ".key", &ret->key);
	if (row->kind == PKI_KUBECONFIG)
		read_kubeconfig(root_fd, row->name, ret);
	if (row->kind == PKI_KUBELET_PEM)
		IGNORE_RESULT(fs_read(
			root_fd, KUBECONFIG_KUBELET_PEM, PEM_BYTES_MAX, pem, NULL));
	return pem->len &&
	       certificate_read(pem->bytes, pem->len, row->name, &ret->info, NULL) == 0;
}

void pki_stored_done(struct pki_stored *stored)
{
	secret_done(&stored->certificate); /* kubelet's file has the key too */
	secret_done(&stored->key);
	certificate_info_done(&stored->info);
}
