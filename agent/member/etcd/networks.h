/* SPDX-License-Identifier: MIT */
/* Compares the networks of restored etcd data with those of the role. */
#ifndef PROMENADE_MEMBER_ETCD_NETWORKS_H
#define PROMENADE_MEMBER_ETCD_NETWORKS_H

#include "kube/assets/params.h"
#include "member/etcd/scratch.h"

/* Fails with E_ROLE if kubeadm-config in the running scratch etcd has another Service range, pod
 * range or DNS domain than params. Data without a readable kubeadm-config pass. */
int networks_check(const struct scratch *scratch, const struct cluster_params *params,
	struct err *err) MUST_USE;

#endif
