# SPDX-License-Identifier: MIT
"""The product's default versions."""
import pathlib
import re

from . import TOP

_TABLE = dict(re.findall(r'#define (\w+) "(.*)"', pathlib.Path(TOP, "agent/kube/assets/versions.h").read_text()))
KUBERNETES, CNI_PLUGINS, CONTAINERD, RUNC, CRICTL = (
    _TABLE[f"VERSION_{name}"] for name in ("KUBERNETES", "CNI_PLUGINS", "CONTAINERD", "RUNC", "CRICTL"))
FLANNEL = "{FLANNEL_REGISTRY}/{FLANNEL_NAME}:{VERSION_FLANNEL}".format(**_TABLE)
FLANNEL_CNI = "{FLANNEL_REGISTRY}/{FLANNEL_CNI_NAME}:{VERSION_FLANNEL_CNI}".format(**_TABLE)
