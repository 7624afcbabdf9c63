/* SPDX-License-Identifier: MIT */
/*
 * The objects of a new cluster: those that `kubeadm init` creates in its phases
 * upload-config, bootstrap-token and addon, flannel, and the right of a node to leave. Nothing is
 * sent from here.
 */
#ifndef PROMENADE_KUBE_ASSETS_OBJECTS_H
#define PROMENADE_KUBE_ASSETS_OBJECTS_H

#include <jansson.h>

#include "base/compiler.h"
#include "base/err.h"
#include "kube/assets/params.h"

/* All objects as one JSON array, in the order in which they must be applied: namespaces
 * and roles come first. params are finished; ca_pem is the cluster's CA. ret: caller
 * json_decref()s. Does not block. Errors: E_BUG, -ENOMEM. */
int objects_make(const struct cluster_params *params, const char *ca_pem, json_t **ret,
	struct err *err) MUST_USE;

/* The labels and taints that kubeadm's phase mark-control-plane gives a Node, for
 * node_object_mark(). Caller json_decref()s. NULL: out of memory. */
json_t *objects_control_plane_marks(const struct cluster_params *params) MUST_USE;

/* Appends only the objects of kube-proxy. Errors: as objects_make(). */
int objects_add_kube_proxy(
	json_t *objects, const struct cluster_params *params, struct err *err) MUST_USE;

#endif
