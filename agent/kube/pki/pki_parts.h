/* SPDX-License-Identifier: MIT */
/* The table of a node's PKI, for pki.c (making) and pki_examine.c (examining). */
#ifndef PROMENADE_KUBE_PKI_PKI_PARTS_H
#define PROMENADE_KUBE_PKI_PKI_PARTS_H

#include <stdbool.h>

#include "kube/pki/pki.h"
#include "kube/pki/pki_stored.h"

#define PKI_FOLDER "/etc/kubernetes/"
#define PKI_PATH_SIZE 96

enum pki_kind {
	PKI_AUTHORITY,       /* the shared certificate and key, as they are */
	PKI_SERVICE_ACCOUNT, /* sa.pub and sa.key */
	PKI_LEAF,            /* .crt and .key */
	PKI_KUBECONFIG,      /* certificate and key inside */
	PKI_KUBELET_PEM,     /* kubelet-client-current.pem */
	PKI_KUBELET_CONF     /* kubelet.conf, which names that by its path */
};

/* Which DNS names and addresses a certificate has. */
enum pki_names { PKI_NAMES_NONE, PKI_NAMES_API, PKI_NAMES_ETCD };

struct pki_row {
	const char *name; /* beneath PKI_FOLDER, without .crt or .key */
	enum pki_kind kind;
	enum authority_id signer;
	const char *common_name;
	bool of_node; /* the node's name follows in the common name */
	const char *organization;
	bool for_kubelets; /* organization is the spec's kubelet_client_group */
	bool server, client;
	enum pki_names names;
	bool local;    /* a kubeconfig that names this node's own API server */
	bool optional; /* renewed on a member that has it, and never created */
};

/* kubeadm's order. */
extern const struct pki_row pki_rows[PKI_ENTRIES];

/* What a row's certificate and kubeconfig must say on one node. */
struct pki_wanted {
	char common_name[CERTIFICATE_NAME_MAX + 1];
	struct strlist organizations, dns, addresses;
	bool as_server, as_client;
	struct key *key;    /* that the certificate keeps; NULL: it gets a new one */
	char server[320];   /* of a kubeconfig */
	struct buf trusted; /* the CA certificates of a kubeconfig */
	bool is_external;   /* the file stays as it is: kube/pki/pki_external.h */
};

/* Fills ret for a row; caller pki_wanted_done()s. Errors: E_FORMAT (an address or
 * endpoint that is none, a name that is too long), -ENOMEM. */
int pki_wanted_of(const struct pki_spec *spec, const struct pki_row *row,
	struct pki_wanted *ret, struct err *err) MUST_USE;

/* Frees; takes one that is all zero. */
void pki_wanted_done(struct pki_wanted *wanted);

/* The file with a row's certificate or kubeconfig, beneath the root. Returns ret. */
const char *pki_row_path(const struct pki_row *row, char ret[PKI_PATH_SIZE]);

/* pki_stored_read() of that file. */
bool pki_row_read(
	int root_fd, const struct pki_row *row, struct pki_stored *ret) MUST_USE;

#endif
