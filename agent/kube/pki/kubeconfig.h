/* SPDX-License-Identifier: MIT */
/*
 * kubeconfigs: written byte for byte as client-go writes them (cluster.md#kubeconfigs),
 * and read. Most hold keys, so their buffers are secrets.
 */
#ifndef PROMENADE_KUBE_PKI_KUBECONFIG_H
#define PROMENADE_KUBE_PKI_KUBECONFIG_H

#include <jansson.h>
#include <stddef.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "kube/pki/authorities.h"

/* Where kubelet keeps its client certificate and key (a symlink, cluster.md#kubeconfigs).
 */
#define KUBECONFIG_KUBELET_PEM "/var/lib/kubelet/pki/kubelet-client-current.pem"

/* Where the API is. Borrowed. */
struct kubeconfig_cluster {
	const char *server; /* https://HOST:PORT, checked by value_endpoint() */
	const void *ca_pem;
	size_t ca_len;
	unsigned int minor; /* of the Kubernetes whose form is written: 1.<minor> */
};

/* As kubeadm writes admin.conf and its like: user is "kubernetes-admin" or such, the
 * context <user>@kubernetes, certificate and key inside. ret is empty before; caller
 * secret_done()s. Errors: -ENOMEM. */
int kubeconfig_write_user(const struct kubeconfig_cluster *cluster, const char *user,
	const struct issued_pair *pair, struct buf *ret) MUST_USE;

/* As kubelet itself writes kubelet.conf when it has bootstrapped: certificate and key by
 * the path KUBECONFIG_KUBELET_PEM, no secret inside. Errors: -ENOMEM. */
int kubeconfig_write_kubelet(
	const struct kubeconfig_cluster *cluster, struct buf *ret) MUST_USE;

/* What kube-public/cluster-info carries: the cluster alone, without a name. No secret.
 * Errors: -ENOMEM. */
int kubeconfig_write_cluster_info(
	const struct kubeconfig_cluster *cluster, struct buf *ret) MUST_USE;

/* Replaces a value wherever it occurs in a kubeconfig. False: text does not have it. */
bool kubeconfig_replace(struct buf *text, const char *from, const char *to) MUST_USE;

/* Does the same with the base64 forms of two PEM texts. */
bool kubeconfig_replace_data(
	struct buf *text, const struct buf *from, const struct buf *to) MUST_USE;

/* The cluster and the user of the current context. Texts are "" and buffers empty where
 * the file says nothing. */
struct kubeconfig {
	json_t *document; /* owns the texts */
	const char *server;
	const char *ca_path, *certificate_path, *key_path;
	struct buf ca_pem, certificate_pem, key_pem;
};

/* Reads len bytes of YAML or JSON; name is the file, for messages. Without a current
 * context (cluster-info) the first cluster and the first user count. Caller
 * kubeconfig_done()s. Errors: E_FORMAT, E_TOO_BIG, -ENOMEM. */
int kubeconfig_read(const void *bytes, size_t len, const char *name,
	struct kubeconfig *ret, struct err *err) MUST_USE;

/* Wipes and frees; takes one that is all zero. */
void kubeconfig_done(struct kubeconfig *config);

#endif
