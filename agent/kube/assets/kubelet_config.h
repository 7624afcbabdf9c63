/* SPDX-License-Identifier: MIT */
/*
 * KubeletConfiguration: what the nodes of a cluster share (ConfigMap kubelet-config), and
 * what differs on one machine. kubelet does not start with a field that its version does
 * not know, so fields depend on the version (blueprints/kubelet_config.yaml).
 */
#ifndef PROMENADE_KUBE_ASSETS_KUBELET_CONFIG_H
#define PROMENADE_KUBE_ASSETS_KUBELET_CONFIG_H

#include <jansson.h>

#include "base/compiler.h"
#include "base/err.h"
#include "base/str.h"
#include "kube/assets/params.h"
#include "role/role.h"

/* The configuration that kubeadm of this version gives a cluster (its componentconfigs/
 * kubelet.go): the base for ConfigMap kubelet-config and for the first node. params are
 * finished. ret: caller json_decref()s. Errors: E_BUG, -ENOMEM. */
int kubelet_config_base(
	const struct cluster_params *params, json_t **ret, struct err *err) MUST_USE;

/* The upstream name servers of systemd-resolved. The file exists only where that runs. */
#define KUBELET_RESOLVED_CONF "/run/systemd/resolve/resolv.conf"

/* What differs from machine to machine. Texts are borrowed. */
struct kubelet_config_local {
	const char *runtime_endpoint; /* unix:///run/containerd/containerd.sock */
	bool cgroupfs;                /* the engine's driver is not systemd */
	bool systemd_resolved;        /* the OS resolves by systemd-resolved */
	bool links_to_resolved; /* /etc/resolv.conf does: it may run without being enabled */
	bool swap;              /* swap stays on: failSwapOn false */
};

/* kubeadm's upgrades and resets read from this file which engine a node has: since 1.34,
 * before that from an annotation of the Node (cmd/kubeadm/app/util/config/cluster.go
 * GetNodeRegistration; its gate NodeLocalCRISocket). */
#define KUBELET_INSTANCE_CONFIG "/var/lib/kubelet/instance-config.yaml"

/* Appends the texts of kubelet's configuration file and of KUBELET_INSTANCE_CONFIG.
 * config is that of the cluster, and is changed to this machine's; minor is the
 * kubelet's. The second text stays empty where there is no such file: before 1.34, or
 * without engine. Errors: -ENOMEM. */
int kubelet_config_write(json_t *config, unsigned int minor,
	const struct kubelet_config_local *local, struct buf *ret_config,
	struct buf *ret_instance, struct err *err) MUST_USE;

/* Appends the text of the configuration file for a node that joins no cluster yet: with
 * the cluster DNS and domain of the role, and only fields that every kubelet since 1.20
 * knows. Errors: -ENOMEM. */
int kubelet_config_alone(const struct role_kubelet *kubelet,
	const struct kubelet_config_local *local, struct buf *ret,
	struct err *err) MUST_USE;

/* Who decides about a key that both the machine's file and the agent set. */
enum kubelet_config_rule {
	KUBELET_CONFIG_OF_ROLE,   /* the role where it has such a key, else the file */
	KUBELET_CONFIG_OF_CLUSTER /* the cluster */
};

/* Puts what the file at path beneath dirfd sets beside ret, the text of kubelet_config_write(),
 * into ret: keys that are only there stay, with their lines and comments. Without such a file
 * ret stays as it is. 1: so it does too because the file cannot be read as a
 * KubeletConfiguration, for the reason in err. Errors: errno of reading, -ENOMEM. */
int kubelet_config_merge(int dirfd, const char *path, enum kubelet_config_rule rule,
	struct buf *ret, struct err *err) MUST_USE;

/* True when the resolvConf of config is one of the files that systemd-resolved writes. */
bool kubelet_config_needs_resolved(const json_t *config) MUST_USE;

/* True when the resolvConf of config is an operator's choice: neither kubelet's default nor a
 * file of systemd-resolved. */
bool kubelet_config_has_own_resolver(const json_t *config) MUST_USE;

/* 1 when the file at path beneath dirfd names a file of systemd-resolved on a machine without
 * that service, so that kubelet starts no pod: ret, which was empty, is then its text without
 * that key. Likewise, the key is added on a machine that has begun to use systemd-resolved.
 * Otherwise 0, also for a file that cannot be read. Errors: -ENOMEM. */
int kubelet_config_repair(int dirfd, const char *path,
	const struct kubelet_config_local *local, struct buf *ret,
	struct err *err) MUST_USE;

/* The reader of YAML makes texts of numbers with a fraction, and kubelet has one such key. */
void kubelet_config_restore_fraction(json_t *config);

/* The value of that annotation; NULL where the file took its place, or without engine.
 * Borrowed from local. */
const char *kubelet_config_socket(
	const struct kubelet_config_local *local, unsigned int minor) MUST_USE;

#define KUBELET_DROP_IN_DIR "/etc/kubernetes/kubelet.conf.d"

/* The drop-in file that holds node.kubelet.config. */
struct str_path kubelet_drop_in_path(const struct role_kubelet *kubelet) MUST_USE;

/* Appends its text. ret holds a failure. */
void kubelet_drop_in_write(const struct role_kubelet *kubelet, struct buf *ret);

#endif
