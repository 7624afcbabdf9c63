#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Downloads or builds an input of tests/inputs into the cache, where its suites find it without a network.

usage: fetch.py NAME [ARGUMENT]..."""
import importlib
import os
import pathlib
import subprocess
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]


def load(folder, name):
    sys.path.insert(0, str(TOP / folder))
    return importlib.import_module(name)


def packages(*wanted):
    """Debian packages, each as SUITE/NAME."""
    fetch = load("tests/golden", "engines").fetch
    return all([fetch(*one.split("/")) for one in wanted])


def loaders():
    """The configuration loaders of containerd versions that Debian does not have."""
    engines = load("tests/golden", "engines")
    return all([engines.fetch_loader(version) for version in engines.LOADERS])


def artifacts():
    """What the boot servers of the QEMU rig serve."""
    module = load("qemu", "artifacts")
    for package in ("ipxe", "containernetworking-plugins", "etcd-client", "systemd-boot-efi"):
        module.package_tree(package)
    scratch = TOP / "build/test/artifact"
    for pack in (module.cni_archive, module.module_archive):
        pack(str(scratch))
        scratch.unlink()
    return True


def guests(*names):
    """The disks of these scenarios, or of all."""
    variants = {scenario.variant for scenario in load("qemu", "scenario").SCENARIOS if not names or scenario.name in names}
    return all(load("qemu", "rig").guest_disk(*variant) for variant in sorted(variants))


def kube():
    """Kubernetes, as KUBE and KUBE_BIN choose it."""
    return load("tests/cluster", "lab").binaries()


def images(*more):
    """The cluster's container images, and the Debian trees in them, from which other versions are made."""
    programs, module = kube(), load("tests/cluster/images", "images")
    for tree in {image.tree for image in module.IMAGES.values() if image.tree} | {(name,) for name in more}:
        module.debian_tree(tree)
    return module.make(programs, compress="none")


def network_root():
    """Only root can use this and the next three; the suites say so to other users."""
    return os.geteuid() != 0 or load("tests/net", "pin").prepare_root()


def cloud_root(*suite):
    return os.geteuid() != 0 or subprocess.run([TOP / "tests/cloud/tree.sh", *suite], check=True)


def initrds():
    return os.geteuid() != 0 or load("tests/qemu", "behind").initrds()


def clean_roots():
    """The systems on which the package is installed, and their signed boot loaders."""
    boots = load("tests/package", "boots")
    return os.geteuid() != 0 or all([*map(boots.clean_tree, ("trixie", "bookworm")),
                                     *map(boots.artifacts.package_tree, boots.SIGNED_LOADERS)])


def storage_servers():
    return load("tests/qemu", "storage_servers").tree()


def netdevsim():
    module = load("qemu", "artifacts")
    return subprocess.run([TOP / "qemu/nic/netdevsim.sh", module.kernel_release(module.kernel_folder())], check=True)


FETCHERS = {one.__name__: one for one in (packages, loaders, artifacts, guests, kube, images, network_root, cloud_root,
                                          initrds, clean_roots, storage_servers, netdevsim)}

if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in FETCHERS:
        sys.exit(f"usage: fetch.py {'|'.join(FETCHERS)} [ARGUMENT]...")
    sys.exit(0 if FETCHERS[sys.argv[1]](*sys.argv[2:]) else 1)
