/* SPDX-License-Identifier: MIT */
/* What the files control_plane_join*.c share. */
#ifndef PROMENADE_KUBE_CONTROL_CONTROL_PLANE_JOIN_PARTS_H
#define PROMENADE_KUBE_CONTROL_CONTROL_PLANE_JOIN_PARTS_H

#include "kube/control/control_plane_join.h"
#include "kube/etcd/etcd.h"

struct cp_join {
	struct control_plane node;
	struct claim claim;
	struct join_record record;
	struct strlist endpoints; /* of the API */
	struct api *api;          /* as administrator */
	struct strlist etcd_urls;
	struct etcd *etcd;
	struct strlist voters; /* client URLs, for the promotion */
	unsigned int recovery; /* id that the cluster must have had; 0: any will do */
};

/* Gets the shared keys that kubeadm has uploaded to the cluster, with a bootstrap token,
 * and decrypts them with the certificate key. Errors: those of token_run(),
 * discovery_ca() and kubeadm_certs_read(); E_NOT_FOUND: they are gone, and how to upload
 * them again. */
int cp_join_keys_uploaded(struct cp_join *join, struct err *err) MUST_USE;

/* Makes this machine a member of etcd, as a learner. Fills record, voters and the params
 * of the static pod. Errors: see control_plane_join_run(). */
int cp_join_etcd(struct cp_join *join, struct err *err) MUST_USE;

/* Asks each endpoint once where etcd is. 0: a member there has had the recovery; it is then the
 * only one in etcd_urls, and its API server the only one in endpoints. 1: none. Errors: -ENOMEM. */
int cp_join_find_recovered(struct cp_join *join, struct err *err) MUST_USE;

/* Repeats that for up to cluster.timeouts.api. Errors: E_NOT_YET, -ENOMEM. */
int cp_join_await_recovered(struct cp_join *join, struct err *err) MUST_USE;

#endif
