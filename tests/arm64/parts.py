#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What an arm64 VM needs besides Promenade. Run with a network, this fills the cache."""
import functools
import os
import pathlib
import shutil
import sys

from testrig import TOP
from testrig.commands import run

sys.path += [str(TOP / name) for name in ("qemu", "tests/qemu", "tests/cluster", "tests/cluster/images")]
import images  # noqa: E402

BUILD = TOP / "build/arm64"
PACKAGES = {"trixie": ("runc", "containernetworking-plugins", "qemu-efi-aarch64"), "forky": ("containerd",)}


@functools.cache
def debian():
    """Debian's arm64 packages in one tree. The suites have firmware with Secure Boot, and containerd 2."""
    tree = images.CACHE / "packages" / "-".join(("arm64", *PACKAGES))
    if not tree.exists():
        part = tree.with_suffix(".part")
        shutil.rmtree(part, ignore_errors=True)
        for suite, names in PACKAGES.items():
            run(TOP / "agent/deps/apt.sh", "download", suite, *names, part, env={**os.environ, "APT_SH_ARCH": "arm64"})
        for package in part.glob("*.deb"):
            run("dpkg-deb", "--extract", package, part)
        part.rename(tree)
    return tree


def kubelet():
    return pathlib.Path(run(TOP / "tests/cluster/kube/build.sh", "arm64").strip(), "kubelet")


def hardware(disk, **more):
    return {"arm_firmware": f"{debian()}/usr/share/AAVMF/AAVMF_CODE.fd", "firmware": "uefi", "disk": str(disk), "disk_bus": "nvme", "cpus": 1, **more}


if __name__ == "__main__":
    run(TOP / "agent/deps/need.sh", "qemu-arm")
    debian()
