/* SPDX-License-Identifier: MIT */
/* What kubeadm keeps in the cluster for those that join: its ConfigMaps kubelet-config
 * and kubeadm-config. */
#ifndef PROMENADE_KUBE_API_SHARED_CONFIG_H
#define PROMENADE_KUBE_API_SHARED_CONFIG_H

#include <jansson.h>

#include "base/compiler.h"
#include "base/err.h"
#include "kube/api/api.h"
#include "kube/assets/params.h"

/* The cluster's KubeletConfiguration; minor is of Kubernetes. Caller json_decref()s.
 * Errors: E_NOT_FOUND and E_FORBIDDEN with what to do, E_FORMAT, those of api_get(). */
int shared_config_kubelet(
	struct api *api, unsigned int minor, json_t **ret, struct err *err) MUST_USE;

/* The ClusterConfiguration. 1: the cluster has none. Caller json_decref()s. Errors:
 * E_FORMAT, those of api_get(). */
int shared_config_cluster(struct api *api, json_t **ret, struct err *err) MUST_USE;

/* 0 when a further control plane with the role's settings fits a cluster with this
 * ClusterConfiguration: networks, domain and minor are the same, and etcd runs on the
 * control planes. Puts the cluster's name into params, and appends
 * the further names that the certificates of its API servers have. Pure. Errors: E_ROLE
 * and E_UNSUPPORTED naming what differs and what to do, -ENOMEM. */
int shared_config_adopt(const json_t *config, struct cluster_params *params,
	struct strlist *api_names, struct err *err) MUST_USE;

#endif
