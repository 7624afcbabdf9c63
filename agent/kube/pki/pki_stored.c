/* SPDX-License-Identifier: MIT */
#include "kube/pki/pki_stored.h"

#include "base/fs.h"
#include "crypto/secret.h"
#include "kube/pki/kubeconfig.h"

bool pki_stored_read(int dir_fd, const char *path, struct pki_stored *ret)
{
	struct kubeconfig config CLEANUP(kubeconfig_done) = {.server = NULL};
	struct buf text CLEANUP(secret_done) = BUF_INIT;
	struct buf *pem = &text;

	if (fs_read(dir_fd, path, FS_TEXT_MAX, &text, NULL) < 0)
		return false;
	if (str_has_suffix(path, ".conf")) {
		if (kubeconfig_read(buf_text(&text), text.len, path, &config, NULL) < 0)
			return false;
		(void)str_copy(ret->server, sizeof(ret->server), config.server);
		if (!config.ca_pem.len && *config.ca_path == '/')
			IGNORE_RESULT(fs_read(dir_fd, config.ca_path, FS_TEXT_MAX,
				&config.ca_pem, NULL)); /* then it trusts none */
		ret->trusted = buf_move(&config.ca_pem);
		pem = &config.certificate_pem;
	}
	ret->certificate = buf_move(pem);
	return certificate_read(buf_text(&ret->certificate), ret->certificate.len, path,
		       &ret->info, NULL) == 0;
}

void pki_stored_done(struct pki_stored *stored)
{
	secret_done(&stored->certificate);
	buf_done(&stored->trusted);
	certificate_info_done(&stored->info);
}
