/* SPDX-License-Identifier: MIT */
/*
 * The settings from which the files and objects of a cluster are made. The blueprints of
 * kube/assets/blueprints ask for texts (${dnsIP}) and features ($if: seccomp) by name.
 * Plain data without secrets: copied by assignment, nothing to free.
 */
#ifndef PROMENADE_KUBE_ASSETS_PARAMS_H
#define PROMENADE_KUBE_ASSETS_PARAMS_H

#include <stdbool.h>

#include "base/compiler.h"
#include "base/err.h"
#include "role/role.h"

/* The minors of Kubernetes 1.x that are known: gates and default images were compared
 * with kubeadm's source for each. */
#define PARAMS_MINOR_MIN 20U
#define PARAMS_MINOR_MAX 38U

#define PARAMS_REPOSITORY "registry.k8s.io"
#define PARAMS_IMAGE_SIZE 256
#define PARAMS_ADDRESS_SIZE 48 /* INET6_ADDRSTRLEN and brackets */

/* Full names of images. */
struct cluster_images {
	char api_server[PARAMS_IMAGE_SIZE];
	char controller_manager[PARAMS_IMAGE_SIZE];
	char scheduler[PARAMS_IMAGE_SIZE];
	char kube_proxy[PARAMS_IMAGE_SIZE];
	char etcd[PARAMS_IMAGE_SIZE];
	char pause[PARAMS_IMAGE_SIZE];
	char core_dns[PARAMS_IMAGE_SIZE];
	char flannel[PARAMS_IMAGE_SIZE];
	char flannel_cni[PARAMS_IMAGE_SIZE];
};

/* Directories of the node that hold CA certificates or the targets of links to them;
 * kubeadm mounts those that are there (phases/controlplane/volumes.go). */
struct cluster_ca_dirs {
	bool etc_pki_ca_trust;
	bool etc_pki_tls_certs;
	bool etc_ca_certificates;
	bool usr_share_ca_certificates;
	bool usr_local_share_ca_certificates;
};

struct cluster_params {
	/* Of the cluster; params_init() sets what has a default. */
	unsigned int minor, patch;
	char version[32];       /* "1.34.2" */
	char cluster_name[64];  /* default kubernetes */
	char endpoint[272];     /* HOST:PORT of the API, without https:// */
	char pod_cidr[128];     /* one, or two with a comma */
	char service_cidr[128]; /* the same */
	char dns_domain[254];
	char repository[PARAMS_IMAGE_SIZE], flannel_registry[PARAMS_IMAGE_SIZE];
	char key_algorithm[16]; /* of kubeadm's v1beta4: ECDSA-P256, RSA-2048 */
	struct cluster_images
		images;   /* "" before params_finish(): the version's default */
	bool schedulable; /* a control plane gets no taint */
	bool core_dns, kube_proxy, flannel; /* default true */
	/* Both are borrowed from the role, and may be NULL. */
	const struct role_cluster *settings; /* see kube/config/overlay.h */
	const char *kube_proxy_config;       /* JSON */

	/* Of this control-plane machine. */
	char node_name[64];
	char advertise_address[PARAMS_ADDRESS_SIZE];
	char initial_cluster[1024];    /* NAME=URL,...; "": this member alone */
	bool initial_cluster_existing; /* joins a cluster that is there */
	bool external_ca;              /* ca.key is not on this node */
	bool cgroupfs;                 /* the engine's cgroup driver; default systemd */
	struct cluster_ca_dirs ca_dirs;
	unsigned int probe_factor; /* probes are slower by this; 0 or 1: as kubeadm's */
	/* Seconds; 0: the components' defaults. */
	unsigned int lease_duration, renew_deadline, retry_period;
	/* Derived by params_finish(). */
	bool ipv6;                                /* of the advertise address */
	unsigned int etcd_minor;                  /* of etcd 3.x */
	char dns_ip[PARAMS_ADDRESS_SIZE];         /* 10th of the service CIDR */
	char service_ip[PARAMS_ADDRESS_SIZE];     /* 1st: Service kubernetes */
	char advertise_host[PARAMS_ADDRESS_SIZE]; /* with brackets if IPv6 */
	char localhost[PARAMS_ADDRESS_SIZE];      /* of the same family */
	char localhost_url[PARAMS_ADDRESS_SIZE];  /* with brackets if IPv6 */
	char members[1024];                       /* the initial cluster */
	char pod_cidr_v4[64], pod_cidr_v6[64];    /* "": no pods of that family */
	bool pod_ipv4, pod_ipv6;
	char kubelet_config_map[32], kubelet_config_role[40];
	char lease_seconds[3][16];
	char dns_repository[PARAMS_IMAGE_SIZE]; /* "": kubeadm derives the same name */
};

/* The defaults of a Kubernetes version like "1.34.2" (a leading v is taken).
 * Errors: E_UNSUPPORTED: no such version, or a minor that is not known. */
int params_init(
	struct cluster_params *params, const char *version, struct err *err) MUST_USE;

/* Fills params from a role's section cluster and its name. The caller adds what only the
 * machine knows (ca_dirs, advertise_address unless the role has it),
 * and then calls params_finish(). Errors: those of params_init(). */
int params_from_role(
	const struct role *role, struct cluster_params *ret, struct err *err) MUST_USE;

/* "v1.34.2" or "1.34.2" -> 34; 0 when it is neither. */
unsigned int params_minor_of(const char *version) MUST_USE;

/* Whether what a program says ("v1.34.2", or "v1.34.2+vendor1") is this version ("1.34.2"). */
bool params_is_version(const char *text, const char *version) MUST_USE;

/* True for kubelet, or an archive that has it. Without node.kubelet a role may start it by a
 * unit of its own: then its name tells. */
bool params_is_kubelet(
	const struct role *role, const struct role_artifact *artifact) MUST_USE;

/* The minor of the kubelet that the role brings, by the artifact's URL
 * (.../v1.38.0/bin/linux/amd64/kubelet), else that of cluster.version, which alone counts
 * for a member that keeps its version; 0: neither tells. */
unsigned int params_kubelet_minor(const struct role *role) MUST_USE;

/* Refuses a role whose Kubernetes is not known, or whose control plane has a kubelet that is
 * newer than its API server. For machines that are no members yet: a member keeps what it
 * has. Errors: E_UNSUPPORTED, E_ROLE. */
int params_check_role(const struct role *role, struct err *err) MUST_USE;

/* Appends what a member of a cluster needs and its role does not bring, a sentence for each, unless ret has it. */
void params_list_gaps(const struct role *role, struct strlist *ret);

/* Appends a warning if the Kubernetes version, which may be NULL, is past its end of life at that time. */
void params_check_support(const char *version, int64_t now, struct strlist *ret);

/* Fills the derived fields; to be called again after a change of the others.
 * advertise_address may be "" where no control-plane machine is meant. Errors: E_ROLE
 * naming the field that is wrong and what it must be. */
int params_finish(struct cluster_params *params, struct err *err) MUST_USE;

/* Whether the params have a feature; *ret_known is false for an unknown name. */
bool params_has(const struct cluster_params *params, const char *feature,
	bool *ret_known) MUST_USE;

/* The text of a variable, NULL for an unknown name. Borrowed from params. */
const char *params_text(
	const struct cluster_params *params, const char *variable) MUST_USE;

#endif
