#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The cost of changes that depends on their values. serve/every_key.py covers the keys.

usage: costs.py ROLE_COST"""
import json
import pathlib
import sys
import tempfile

from testrig import commands, tally

KUBELET = "restart kubelet.service"
DRAIN = "drain kubelet.service"
FILE = {"path": "/etc/a", "content": "1"}
NAMED = {**FILE, "restart": ["a.service"]}


def config(**fields):
    return {"node": {"kubelet": {"config": fields}}}


def files(*entries):
    return {"node": {"files": list(entries)}}


def control_plane(**keys):
    return {"cluster": {"role": "control-plane", **keys}}


def release(version, *artifacts, **keys):
    def pinned(**more):
        return {"url": f"https://a/{version}", "sha256": version, **more}
    return {"cluster": {"role": "control-plane", "version": version, "archives": [pinned()], "images": {"etcd": version}, **keys},
            "node": {"runtime": {"kubectl": pinned()}}, "artifacts": [pinned(path=path) for path in ("/bin/kubelet", *artifacts)]}


CASES = {
    "a patch release": (release("1.34.1"), release("1.34.2"), KUBELET),
    "a minor release": (release("1.34.1"), release("1.35.0"), DRAIN),
    "a release with another artifact": (release("1.34.1", "/bin/own"), release("1.34.2", "/bin/own"), "reboot kubelet.service"),
    "a release of a self-hosted control plane": (release("1.34.1", selfHosted=True), release("1.34.2", selfHosted=True), "reboot"),
    "a minor release with kured": (release("1.34.1", update={"kured": True}), release("1.35.0", update={"kured": True}), "reboot"),
    "other binaries of one version": (release("1.34.1"), {**release("1.34.2"), "cluster": release("1.34.1")["cluster"]}, "reboot"),
    "more pods": (config(maxPods=50), config(maxPods=60), KUBELET),
    "fewer pods": (config(maxPods=50), config(maxPods=40), DRAIN),
    "fewer pods than the default": ({}, config(maxPods=100), DRAIN),
    "back to the default, which is lower": (config(maxPods=200), {}, DRAIN),
    "0 is the default": (config(maxPods=200), config(maxPods=0), DRAIN),
    "a first limit per core": ({}, config(podsPerCore=10), DRAIN),
    "no limit per core": (config(podsPerCore=10), {}, KUBELET),
    "a flag may override more": (config(maxPods=250), {"node": {"kubelet": {"config": {"maxPods": 250}, "extraArgs": {"max-pods": "150"}}}}, DRAIN),
    "a first reserve": ({}, config(systemReserved={"memory": "1Gi"}), DRAIN),
    "a smaller reserve": (config(kubeReserved={"cpu": "1"}), config(kubeReserved={"cpu": "500m"}), KUBELET),
    "a larger reserve in another unit": (config(kubeReserved={"memory": "1G"}), config(kubeReserved={"memory": "1000Mi"}), DRAIN),
    "a lower threshold": (config(evictionHard={"nodefs.available": "10%"}), config(evictionHard={"nodefs.available": "5%"}), KUBELET),
    "a percentage and a size": (config(evictionHard={"memory.available": "1Gi"}), config(evictionHard={"memory.available": "5%"}), DRAIN),
    "another CPU policy": ({}, config(cpuManagerPolicy="static"), DRAIN),
    "the default CPU policy": ({}, config(cpuManagerPolicy="none"), KUBELET),
    "another cgroup driver": ({}, config(cgroupDriver="cgroupfs"), "reboot"),
    "a file that names nothing": ({}, files(FILE), "reboot"),
    "a file that names a unit": ({}, files(NAMED), "restart a.service"),
    "its removal": (files(NAMED), {}, "restart a.service"),
    "the name comes with the change": (files(FILE), files({**NAMED, "content": "2"}), "restart a.service"),
    "only the name": (files(FILE), files(NAMED), "live"),
    "beside an unchanged file": (files({**FILE, "path": "/b"}), files(NAMED, {**FILE, "path": "/b"}), "restart a.service"),
    "a flag of the API server": (control_plane(), control_plane(apiServer={"extraArgs": {"v": "2"}}), "restart"),
    "the same, self-hosted": (control_plane(selfHosted=True), control_plane(selfHosted=True, apiServer={"extraArgs": {"v": "2"}}), "reboot"),
    "another control plane": ({"cluster": {"controlPlanes": ["10.0.0.1"]}}, {"cluster": {"controlPlanes": ["10.0.0.1", "10.0.0.2"]}}, "none"),
    "resolveEndpoint": ({"cluster": {"role": "worker"}}, {"cluster": {"controlPlanes": ["10.0.0.1"]}}, "reboot"),
    "a sysctl and the network": ({}, {"node": {"sysctl": {"a.b": 1}}, "network": {"version": 2}}, "reboot promenade-sysctl.service"),
}


def main():
    with tempfile.TemporaryDirectory() as folder:
        paths = [pathlib.Path(folder, name) for name in ("before", "after")]
        for name, (*roles, wanted) in CASES.items():
            for path, role in zip(paths, roles, strict=True):
                path.write_text(json.dumps({"name": "a", **role}))
            found = commands.run(sys.argv[1], *paths).strip()
            tally.add(name, "" if found == wanted else f"{found}, and not {wanted}")
    tally.finish()


if __name__ == "__main__":
    main()
