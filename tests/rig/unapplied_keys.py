# SPDX-License-Identifier: MIT
"""The keys for which `plan` answers "not applied". serve/every_key.py checks that none is missing here, and
cluster/test_unapplied.py changes each in a running cluster, in this order."""

# With their new values.
UNAPPLIED_KEYS = {
    "defaults.node.kubelet.labels": {"example.com/rack": "r2"},
    "defaults.node.kubelet.taints": ["example.com/gpu=yes:NoSchedule"],
    "defaults.node.kubelet.clusterDNS": ["10.96.0.53"],
    "defaults.node.kubelet.clusterDomain": "other.example",
    "schedulableControlPlanes": True,
    "probes.factor": 3,
    "leases.renewDeadlineSeconds": 12,
    "leases.retryPeriodSeconds": 3,
    "keys": "rsa-2048",
    "name": "other",
    "addons.flannel": False,
    "networking.dnsDomain": "other.example",
    "networking.serviceCIDR": "10.128.0.0/16",
}
# Those that have this answer only while addons.follow is false.
UNFOLLOWED_KEYS = {
    "addons.coreDNS": False,
    "addons.kubeProxy": False,
    "images.kubeProxy": "images.example/kube-proxy:1",
    "defaults.node.kubeProxy.config": {"mode": "nftables"},
    "manifests": [],
    "networking.podCIDR": "10.130.0.0/16",
}
# Only the choice of the disk reads these, so every_key.py checks them with the facts of an installed machine.
INSTALL_KEYS = {"os.install.keepPartitions",
                *(f"os.install.disk.{key}" for key in ("pick", "onTie", "model", "kind", "minGiB", "maxGiB"))}
