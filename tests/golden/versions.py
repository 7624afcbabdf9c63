#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The default versions, and the version in the manual, are the ones that the cluster tests build."""
import pathlib
import re

from testrig import TOP, tally, versions


def read(path):
    return pathlib.Path(TOP, path).read_text()


def main():
    kubernetes = re.search(r'^ +version: "(.*)"', read("agent/doc/how-to/upgrade-kubernetes.md"), re.M)[1]
    for path, wanted in (
            ("kube/cni/go.mod", f"containernetworking/plugins {versions.CNI_PLUGINS}"),
            ("kube/containerd/go.mod", f"containerd/v2 {versions.CONTAINERD}"), ("kube/runc/go.mod", f"runc {versions.RUNC}"),
            ("kube/crictl/go.mod", f"cri-tools {versions.CRICTL}"), ("kube/kubernetes-previous/go.mod", f"kubernetes {versions.KUBERNETES}"),
            ("kube/flannel/go.mod", "flannel-io/flannel " + versions.FLANNEL.partition(":")[2]),
            ("kube/kubernetes-previous/go.mod", f"k8s.io/kubernetes v{kubernetes}"),
            ("images/images.py", versions.FLANNEL), ("images/images.py", versions.FLANNEL_CNI)):
        tally.add(wanted, not re.search(re.escape(wanted) + r'["\s]', read(f"tests/cluster/{path}")) and f"not in {path}")
    tally.finish()


if __name__ == "__main__":
    main()
