# SPDX-License-Identifier: MIT
"""The keys that `serve` applies through the API server. serve/every_key.py checks that none is missing here, and
cluster/production.py changes each in a running cluster, in this order."""

IMAGE = "images.example/team/busybox:1"
# The key's new value, an object, and text that the object must then have. None: the object must be gone.
ADDON_KEYS = {
    "addons.coreDNS": (True, "-n kube-system deployment coredns", "coredns"),
    "images.coreDNS": (IMAGE, "-n kube-system deployment coredns", IMAGE),
    "images.kubeProxy": (IMAGE, "-n kube-system daemonset kube-proxy", IMAGE),
    "images.flannel": (IMAGE, "-n kube-flannel daemonset kube-flannel-ds", IMAGE),
    "images.flannelCNI": (IMAGE[:-1] + "2", "-n kube-flannel daemonset kube-flannel-ds", IMAGE[:-1] + "2"),
    "defaults.node.kubeProxy.config": ({"conntrack": {"maxPerCore": 0}, "oomScoreAdj": -987}, "-n kube-system configmap kube-proxy", "oomScoreAdj: -987"),
    "addons.kubeProxy": (False, "clusterrolebinding kubeadm:node-proxier", None),
    "manifests": ([], "service pulled", None),
}
