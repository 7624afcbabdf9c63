/* SPDX-License-Identifier: MIT */
/* Writing. Keys stand in the order in which sigs.k8s.io/yaml sorts them. No text needs
 * quotes: servers are checked URLs, and the names are those of kubeadm and kubelet. */
#include "kube/pki/kubeconfig.h"

#include <errno.h>
#include <string.h>

#include "crypto/base64.h"
#include "crypto/secret.h"

/* "KEY: BASE64" on a line. */
static void add_data(struct buf *ret, const char *key, const void *bytes, size_t len)
{
	buf_printf(ret, "    %s: ", key);
	ret->failed |= base64_add(ret, bytes, len) < 0 || secret_add_str(ret, "\n") < 0;
}

/* What every kubeconfig begins with. */
static void add_cluster(
	struct buf *ret, const struct kubeconfig_cluster *cluster, const char *name)
{
	buf_add_str(ret, "apiVersion: v1\nclusters:\n- cluster:\n");
	add_data(ret, "certificate-authority-data", cluster->ca_pem, cluster->ca_len);
	buf_printf(ret, "    server: %s\n  name: %s\n", cluster->server, name);
}

/* client-go leaves an empty "preferences" out since 1.34. */
static const char *kind_lines(const struct kubeconfig_cluster *cluster)
{
	return cluster->minor < 34 ? "kind: Config\npreferences: {}\n" : "kind: Config\n";
}

int kubeconfig_write_user(const struct kubeconfig_cluster *cluster, const char *user,
	const struct issued_pair *pair, struct buf *ret)
{
	add_cluster(ret, cluster, "kubernetes");
	buf_printf(ret,
		"contexts:\n- context:\n    cluster: kubernetes\n    user: %s\n"
		"  name: %s@kubernetes\ncurrent-context: %s@kubernetes\n%s"
		"users:\n- name: %s\n  user:\n",
		user, user, user, kind_lines(cluster), user);
	add_data(ret, "client-certificate-data", pair->certificate.bytes,
		pair->certificate.len);
	add_data(ret, "client-key-data", pair->key.bytes, pair->key.len);
	return ret->failed ? -ENOMEM : 0;
}

int kubeconfig_write_kubelet(const struct kubeconfig_cluster *cluster, struct buf *ret)
{
	add_cluster(ret, cluster, "default-cluster");
	return buf_printf(ret,
		"contexts:\n- context:\n    cluster: default-cluster\n"
		"    namespace: default\n    user: default-auth\n"
		"  name: default-context\ncurrent-context: default-context\n%s"
		"users:\n- name: default-auth\n  user:\n"
		"    client-certificate: " KUBECONFIG_KUBELET_PEM "\n"
		"    client-key: " KUBECONFIG_KUBELET_PEM "\n",
		kind_lines(cluster));
}

int kubeconfig_write_cluster_info(
	const struct kubeconfig_cluster *cluster, struct buf *ret)
{
	add_cluster(ret, cluster, "\"\"");
	return buf_printf(ret, "contexts: null\ncurrent-context: \"\"\n%susers: null\n",
		kind_lines(cluster));
}

bool kubeconfig_replace(struct buf *text, const char *from, const char *to)
{
	struct buf changed CLEANUP(secret_done) = BUF_INIT;
	const char *rest = buf_text(text), *at = *from ? strstr(rest, from) : NULL;

	if (!at)
		return false;
	for (; at; at = strstr(rest, from)) {
		const char *end = at + strlen(from);
		const bool is_whole = strchr(" \t\r\n\"',}", *end);

		if (secret_add(&changed, rest, (size_t)(at - rest)) < 0 ||
			secret_add_str(&changed, is_whole ? to : from) < 0)
			return false;
		rest = end;
	}
	if (secret_add_str(&changed, rest) < 0)
		return false;
	secret_done(text);
	*text = buf_move(&changed);
	return true;
}

bool kubeconfig_replace_data(
	struct buf *text, const struct buf *from, const struct buf *to)
{
	struct buf old CLEANUP(secret_done) = BUF_INIT,
		       new CLEANUP(secret_done) = BUF_INIT;

	return from->len && base64_add(&old, from->bytes, from->len) == 0 &&
	       base64_add(&new, to->bytes, to->len) == 0 &&
	       kubeconfig_replace(text, buf_text(&old), buf_text(&new));
}
