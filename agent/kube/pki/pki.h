/* SPDX-License-Identifier: MIT */
/*
 * The PKI of one control-plane node as files beneath a root: what kubeadm has in
 * /etc/kubernetes, all issued from the shared authorities (cluster.md#pki).
 *
 * pki_examine() says which entries are good, and why the others are not; pki_make() makes
 * the files of those others, and the caller writes them. An entry is good when it parses,
 * is issued by this CA for this key, has the names that it must have, and does not expire
 * within PKI_RENEW_S. On a member of a cluster, a new certificate keeps the names, the subject and
 * the usages of the one that it replaces.
 */
#ifndef PROMENADE_KUBE_PKI_PKI_H
#define PROMENADE_KUBE_PKI_PKI_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "kube/pki/authorities.h"
#include "role/role.h"

/* kubeadm's CertificateValidityPeriod */
#define PKI_VALID_S (365 * (int64_t)86400)
/* A certificate begins with its CA (cluster.md#pki), so its own dates do not tell its age. */
#define PKI_RENEW_S (PKI_VALID_S / 2)
/* Group of kubeadm's administrators; ClusterRoleBinding kubeadm:cluster-admins. */
#define PKI_ADMIN_GROUP "kubeadm:cluster-admins"

#define PKI_ENTRIES 17U

/* What a node that is already a control plane runs with. */
struct pki_member {
	int root_fd; /* of its current files */
	char api_port[8];
	/* False if the static pod is missing, or binds or advertises another address than the node's. */
	bool serves_at_address;
	struct strlist api_names, etcd_names; /* the hosts in its static pods */
	/* Certificates that expire before this time are renewed early; 0: none. */
	int64_t renew_before;
};

/* What the node's PKI depends on. All borrowed. */
struct pki_spec {
	const struct authorities *authorities; /* checked */
	enum key_kind keys;                    /* of new certificates */
	int64_t now;
	unsigned int minor;          /* of Kubernetes: 1.<minor> */
	const char *node;            /* Node name */
	const char *address;         /* that the node advertises, IPv4 or IPv6 */
	const char *service_address; /* of the API inside the cluster */
	const char *dns_domain;      /* "cluster.local" */
	const char *endpoint;        /* https://HOST:PORT of the API for everybody */
	const char *virtual_address; /* of the API, or NULL */
	const struct role_cluster
		*settings; /* with more names for the certificates, or NULL */
	const struct strlist *api_names; /* further DNS names and addresses of the API, or
					    NULL */
	/* Group of the API server's client certificate for kubelets; NULL: none, the
	 * user name is bound (cluster.md#rbac). Clusters of older kubeadms have no such
	 * binding. / */
	const char *kubelet_client_group;
	const struct pki_member *member; /* NULL: the node is not a control plane yet */
};

/* Why each entry must be made anew; NULL: it is good. Texts are static. */
struct pki_state {
	const char *reason[PKI_ENTRIES];
	bool is_external[PKI_ENTRIES]; /* from another issuer; the operator renews it */
};

/* Name of an entry for messages, without its suffix: "pki/apiserver", "admin.conf". */
const char *pki_entry_name(size_t entry) MUST_USE;

/* The kind of keys that a role or cluster document asks for. */
enum key_kind pki_key_kind(enum role_keys keys) MUST_USE;

/* Examines /etc/kubernetes and /var/lib/kubelet/pki beneath root_fd. Reads only. Errors:
 * E_FORMAT (an address or endpoint of spec), -ENOMEM; a file that is wrong gives a reason
 * and no error. */
int pki_examine(const struct pki_spec *spec, int root_fd, struct pki_state *ret,
	struct err *err) MUST_USE;

/* A file to be written, or a symlink. */
struct pki_file {
	char path[96]; /* beneath the root, "/etc/kubernetes/pki/ca.crt" */
	mode_t mode;
	struct buf bytes; /* may be a secret */
	char link[96];    /* target of a symlink, else "" */
};

/* In the order of writing: a key comes before its certificate, a file before its link. */
struct pki_files {
	struct pki_file items[3 * PKI_ENTRIES];
	size_t count;
};

/* Makes the files of every entry that has a reason. RSA keys take seconds each. Caller
 * pki_files_done()s. Errors: those of authority_issue(). */
int pki_make(const struct pki_spec *spec, const struct pki_state *state,
	struct pki_files *ret, struct err *err) MUST_USE;

/* Wipes and frees; takes one that is all zero. */
void pki_files_done(struct pki_files *files);

#endif
