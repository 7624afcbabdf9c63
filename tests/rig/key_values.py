# SPDX-License-Identifier: MIT
"""Another value for each key of the cluster file's schema. Lists and `network` are compared as a whole, so each counts as one key."""
import copy
import json
import re

from . import TOP

SCHEMA = json.loads((TOP / "agent/cluster.schema.json").read_text())
SOURCE = {"url": "https://mirror.example/containerd-static-2.1.0-a.tgz", "sha256": "a" * 64}
PIN = "sha256:" + "b" * 64
BY_KIND = {"architecture": "amd64", "text": "b", "word": "b", "dns_name": "b", "host_name": "b", "image": "mirror.example/b:3.6.9", "path": "/b", "word_path": "/b", "sha256": "b" * 64,
           "url": "https://mirror.example/b", "urls": "https://mirror.example/containerd-static-2.1.0-b.tgz", "url_https": "https://mirror.example/b",
           "address": "10.9.0.99", "ipv4": "10.9.0.1", "endpoint": "https://b.example:6443", "version": "6.1", "fs_id": "bb", "disk_id": "b", "by_path": "b",
           "lv": "b/b", "content": "b", "cmdline": "root=b", "boot_words": "b", "disk_hash": "b" * 16, "cni_name": "b.conf", "syslog": "udp://b:1",
           "cidr": "10.8.0.0/24", "cidrs": "10.128.0.0/16", "address_or_name": "b", "certificate_name": "b", "module": "b", "taint": "b:NoSchedule",
           "kube_version": "1.34.3", "ssh_key": "ssh-ed25519 AAAAb", "denied_firmware": "tg3 1", "link_name": "boot", "ipv4_range": "10.9.0.100-10.9.0.120",
           "uuid": "bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb", "mac": "02:00:00:00:00:0b", "ca_hash": PIN, "bmc_url": "https://b", "name_template": "other-{instance-id}"}
# By the end of the path.
VALUES = {"bmc.firmware": "bios", "os.disks": [{"mount": "/b"}],
          "extraArgs": {"v": 2}, "extraVolumes": [{"name": "b", "hostPath": "/b", "mountPath": "/b"}], "extraEnvs": [{"name": "B", "value": "b"}],
          "files": [{"path": "/etc/kubernetes/b", "content": "b"}], "units": [{"name": "b.service", "mask": True}], "artifacts": [{**SOURCE, "path": "/b"}],
          "archives": [SOURCE], "plugins": [SOURCE], "manifests": [{"file": "b.yaml"}], "registries": [{"host": "b"}], "labels": {"b": "b"}, "sysctl": {"b.b": 1},
          "kubelet.config": {"maxPods": 1}, "kubeProxy.config": {"mode": "nftables"}, "drivers": {"tg3": "6.1"}, "firmware": {"tg3": ">= 1"},
          "network": {"ethernets": {"boot": {"dhcp4": True}}}, "inventory": "b.csv", "serve.kernel": "b.yaml", "serve.initramfs": "b.yaml", "match.serial": "b",
          "cilium": True, "calico": True, "encryption": False, "audit": False, "follow": False, "engine.name": "docker", "recover.on": "cp2", "leave": {},
          "sources.containerd": "https://mirror.example/own/containerd-static-2.1.0-b.tgz", "sources.runc": "https://mirror.example/own/runc.amd64"}
INSTALL = {"os.install.image": SOURCE}
# What a key needs beside it, by the start of the path. The first match counts.
CONTEXTS = {"os.install": INSTALL, "os.root.partition": {"os.root": {"disk": {"wwn": "a"}, "partition": 9}},
            **{f"os.root.disk.{key}": {"os.root": {"disk": {key: "a"}, "partition": 1}} for key in ("wwn", "serial", "byPath")},
            "os.modules": {"os.modules": SOURCE}, "cni.config": {"cni.config": {"name": "a.conf", "content": "a"}},
            **{f"node.runtime.{key}": {f"node.runtime.{key}": SOURCE} for key in ("containerd", "runc", "crictl", "kubectl")},
            "node.engine.storageDriver": {"node.engine.name": "docker", "/archives": None}, "node.engine.name": {"/archives": None},
            "node.kubelet.image": {"/archives": [SOURCE]}, "backup": {"backup.url": "https://mirror.example/a"},
            "recover.file": {"recover": {"id": 9, "on": "cp"}}, "recover": {"recover": {"id": 9, "on": "cp", **SOURCE}},
            "virtualAddress": {"virtualAddress.address": "10.9.0.98"}, "resolveEndpoint": {"endpoint": "https://a.example:6443"},
            **{f"serve.dhcp.{key}": {"serve.dhcp.range": "10.9.0.100-10.9.0.110"} for key in ("router", "dns")},
            "bmc.consoleCommand": {"bmc": {"url": "https://a", "console": "ssh"}}, "bmc.firmware": {"bmc.url": "ipmi://a"}, "bmc": {"bmc.url": "https://a"},
            "serve.mirrors": {"defaults.cni": None},
            "serve.sources.cni": {"defaults.cni": None}, "serve.sources": {"serve.runtime": True}, "serve.image": {"defaults.os.root.label": "a"},
            "advertiseAddress": {"role": "control-plane"}, "bootstrap": {"role": "control-plane", "/endpoint": "https://a.example:6443"}}


def leaves(schema, path=""):
    """(path, schema, kind) of each key."""
    kind = schema.get("$ref", "").rpartition("/")[2]
    if kind:
        return [(one, inner, own or kind) for one, inner, own in leaves({**SCHEMA["$defs"][kind], **{key: value for key, value in schema.items() if key != "$ref"}}, path)]
    if schema.get("anyOf", [{}])[-1] == {"type": "null"}:
        return leaves(schema["anyOf"][0], path)
    if "properties" not in schema or path.endswith(("network", "cilium", "calico", "leave")):
        return [(path, schema, "")]
    return [one for key, inner in schema["properties"].items() for one in leaves(inner, f"{path}.{key}".lstrip("."))]


def other_value(path, schema, kind):
    for end, value in VALUES.items():
        if f".{path}".endswith(f".{end}"):
            return value
    if "enum" in schema or "const" in schema:
        return next(one for one in schema.get("enum", [schema.get("const")]) if one != schema.get("default"))
    if schema.get("type") == "array":
        return [other_value(*leaves(schema["items"])[0])]
    if schema.get("type") == "boolean":
        return not schema.get("default")
    return schema.get("default", schema["minimum"]) + 1 if schema.get("type") == "integer" else BY_KIND[kind]


def put(file, place, path, value):
    """A path that begins with a slash starts at the top of the file."""
    place = file if path.startswith("/") else place(file)
    *parents, last = path.lstrip("/").split(".")
    for key in parents:
        place = place.setdefault(key, {})
    place[last] = copy.deepcopy(value)


def context_of(path):
    return next((keys for start, keys in CONTEXTS.items() if path.startswith(start)), {})


def cluster_keys_of_on_change():
    """Only these sections have keys with another answer when update.onChange is set."""
    sections = ("update", "registries", "apiServer", "controllerManager", "scheduler", "etcd", "audit", "backup", "images", "schedulable", "selfHosted")
    return [one for one in leaves(SCHEMA) if one[0].startswith(sections) and one[0] != "update.onChange"]


def machine_keys_of_on_change():
    return [one for one in leaves(SCHEMA["properties"]["machines"]["items"]) if one[0].startswith(("node", "ntp", "os.install.sshKeys"))]


def line_of(plan, key):
    """The line of `plan` for a key, as a match of the answer, the key and the rest."""
    return re.search(rf"(?m)^(live|restart|drain|reboot|next boot|not applied) +({re.escape(key)})\b(.*)", plan)


def rebooted_by(plan):
    listed = re.search(r"These need a reboot: (.*?)\. ", plan)
    return set(listed[1].replace("group ", "").split(", ") if listed else [])


def promised_costs(line, rebooted, name):
    """What `plan` allows to happen on a machine: none, live, restart, drain or reboot."""
    named = re.match(r"\S* \((.*?)\)", line[3])
    is_named = named and name in named[1].replace("group ", "").split(", ")
    if name in rebooted or line[1] not in ("restart", "drain", "live"):
        return ["reboot" if name in rebooted else "none"]
    if line[1] != "live":
        return [line[1] if is_named else "none"]
    is_in_role = not line[2].startswith(("bmc", "match", "bootstrap", "groups", "instances", "node.kubeProxy"))
    return ["live"] if is_named and is_in_role else ["live", "none"]
