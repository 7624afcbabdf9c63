/* SPDX-License-Identifier: MIT */
/* The default versions that do not depend on the Kubernetes version; params.c has those that do. role/keys.py and the
 * tests read this file, and tests/golden/versions.py checks that the tests build these versions. */
#ifndef PROMENADE_KUBE_ASSETS_VERSIONS_H
#define PROMENADE_KUBE_ASSETS_VERSIONS_H

#define VERSION_KUBERNETES "v1.37.2" /* for `promenade new` */
#define VERSION_CONTAINERD "v2.4.3"
#define VERSION_RUNC "v1.5.4"
#define VERSION_CRICTL "v1.37.0"
#define VERSION_CNI_PLUGINS "v1.9.1"
#define VERSION_HELM "v4.3.3"
#define VERSION_CILIUM "v1.20.5"
#define VERSION_CALICO "v3.32.1"
#define VERSION_FLANNEL "v0.28.10"
#define VERSION_FLANNEL_CNI "v1.9.1-flannel3"

#define CALICO_REPOSITORY "quay.io/calico"
#define FLANNEL_REGISTRY "ghcr.io"
#define FLANNEL_NAME "flannel-io/flannel"
#define FLANNEL_CNI_NAME "flannel-io/flannel-cni-plugin"

#endif
