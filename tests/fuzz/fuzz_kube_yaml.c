/* SPDX-License-Identifier: MIT */
/* Manifests and kubeadm configurations: a refusal has a message, and never claims that memory ran out. */
#include <errno.h>
#include <stdlib.h>

#include "formats/json.h"
#include "role/tree/kube_yaml.h"
#include "site/change/kubeadm.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
	json_t *documents CLEANUP(json_done) = NULL,
			  *file CLEANUP(json_done) = json_object();
	struct strlist rest CLEANUP(strlist_done) = STRLIST_INIT;
	struct err err = ERR_INIT;
	int rc = kube_yaml_read(BUF_VIEW(bytes, len), "input", &documents, &err);

	if ((rc == 0) != json_is_array(documents))
		abort();
	if (rc == 0)
		rc = kubeadm_convert(BUF_VIEW(bytes, len), "input", file, &rest, &err);
	if (rc == -ENOMEM || (rc < 0 && !*err.text))
		abort();
	return 0;
}
