#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Each unmet prerequisite of kubelet causes one warning, and its remedy removes that warning."""
import json
import re
import tempfile

from testrig import TOP, commands, os_tree, tally

GOOD = {"etc/os-release": "ID=debian\nVERSION_ID=13\n", **dict.fromkeys(("usr/bin/kubelet", "usr/bin/ctr", "usr/sbin/nft"), "x")}
DOCKER = {"engine": {"name": "docker"}}
ROCKY_8 = {"etc/os-release": 'ID="rocky"\nVERSION_ID="8.10"\n'}


def enabled(unit):
    return dict.fromkeys((f"usr/lib/systemd/system/{unit}", f"etc/systemd/system/multi-user.target.wants/{unit}"), "[Service]\n")


def containerd(version):
    return {"var/lib/dpkg/status": f"Package: containerd\nStatus: install ok installed\nVersion: {version}\n"}


# The warning, the files and node keys that cause it, and those that remedy it. An empty text removes a file.
CASES = (
    ("cri-dockerd", enabled("cri-docker.service"), DOCKER, {"usr/local/bin/cri-dockerd": "x"}, {}),
    ("no unit starts", {"usr/local/bin/cri-dockerd": "x"}, DOCKER, enabled("cri-docker.socket"), {}),
    ("nftables", {**enabled("nftables.service"), "etc/sysconfig/nftables.conf": 'include "/etc/nftables/main.nft"\n'}, {},
     {"etc/sysconfig/nftables.conf": '#include "/etc/nftables/main.nft"\n'}, {}),
    ("firewalld", enabled("firewalld.service"), {}, {}, {"units": [{"name": "firewalld.service", "mask": True}]}),
    ("ufw", {**enabled("ufw.service"), "etc/ufw/ufw.conf": "ENABLED=yes\n"}, {}, {"etc/ufw/ufw.conf": "#ENABLED=yes\n"}, {}),
    ("cgroup v1", ROCKY_8, {}, {"etc/default/grub": "GRUB_CMDLINE_LINUX=systemd.unified_cgroup_hierarchy=1\n"}, {}),
    ("uses cgroup v1", {"etc/kernel/cmdline": "systemd.unified_cgroup_hierarchy=0\n"}, {}, {"etc/kernel/cmdline": ""}, {}),
    ("no ctr", {"usr/bin/ctr": ""}, {}, {"usr/sbin/ctr": "x"}, {}),
    ("image pins", containerd("1.6.20~ds1-1+b1"), {}, containerd("1.7.24~ds1-6"), {}),
    ("neither iptables", {"usr/sbin/nft": ""}, {}, {"usr/sbin/iptables": "x"}, {}),
)


def warnings(files, node):
    archives = {} if node == DOCKER else {"archives": [{"url": "http://boot.example/a.tar", "sha256": "a" * 64}]}
    role = {"apiVersion": "promenade/v1", "kind": "Role", "name": "w1", "cluster": {"action": "none", "version": "1.37.2", **archives},
            "node": {"engine": {"name": "containerd"}, "kubelet": {"binary": "/usr/bin/kubelet"}, **node}}
    with tempfile.TemporaryDirectory() as root:
        os_tree.write(root, {"role.yaml": json.dumps(role), **{path: text for path, text in {**GOOD, **files}.items() if text}})
        said = commands.output(f"{TOP}/build/host/promenade", "plan", "--root", root, f"{root}/role.yaml")
    return re.findall("warning: .*", re.search(r"^kubelet .*(\n .*)*", said, re.M)[0])


def check(text, files, node, better_files, better_node):
    found = warnings(files, node)
    assert [text in line for line in found] == [True], found
    found = warnings({**files, **better_files}, {**node, **better_node})
    assert not found, found


def main():
    for case in CASES:
        tally.call(case[0], check, *case)
    tally.finish()


if __name__ == "__main__":
    main()
