# SPDX-License-Identifier: MIT
"""Changes each key of the cluster file's schema in the site of a running cluster. `plan` and `serve` must both name it, and
their answer must agree with what the machines are served. Lists and `network` are compared as a whole, so each counts as one key."""
import copy
import json
import re
import shutil

from artifacts import role_of
from stage import BARE, DOCUMENT, LAB, TOP, WORK, pair, promenade, save
from testrig import commands, os_tree, upstream
from testrig.addon_keys import ADDON_KEYS
from testrig.unapplied_keys import INSTALL_KEYS, UNAPPLIED_KEYS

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
# These change no served file: the first ones affect only what `serve` does later, and the others get the value that was in effect.
UNSERVED = {"addons.follow", "validity.credentialHours", "validity.roleDays", "serve.sources.kubernetes", "serve.sources.helm", "bootstrap",
            "apiVersion", "kind", "serve.link", "serve.address", "serve.listen", "groups"}
REFUSED = {"match.cloud": "without other keys",
           "networking.podCIDR": "cannot change", "addons.cilium": "Turn both off", "addons.calico": "Turn both off", "encryption": "cannot be turned off"}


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


def serve(file):
    save(json.dumps(file))
    return promenade("serve", "--write", DOCUMENT)


def served():
    """The revision of each role, and everything that a boot fetches."""
    return ({name: history[0][1] for name, history in json.loads((LAB / "revisions.json").read_text()).items()},
            {path: path.read_bytes() for top in ("roles/*", "serve/www/**/*", "serve/*.conf") for path in LAB.glob(top) if path.is_file()})


def boot_plan(install):
    """What the netboot of an installed machine with a spare disk would do."""
    save(json.dumps({"apiVersion": "promenade/v1", "kind": "Role", "name": "w1", "os": {"install": install}}), WORK / "role.yaml")
    return promenade("plan", "role.yaml", "--facts", TOP / "tests/golden/plan/install-installed/facts")


def check_costs(line, rebooted, before, after):
    """Each machine must come to plan's answer from its two roles, by the code that `promenade update` decides with."""
    named = re.match(r"\S* \((.*?)\)", line[3])
    for path in (path for path in before if path.parent == LAB / "roles" and path.suffix == ".yaml" and path in after):
        (WORK / "before.yaml").write_bytes(before[path])
        cost = commands.run(TOP / "build/host/golden/role_cost", WORK / "before.yaml", path).split()[0]
        is_named = named and path.stem in named[1].replace("group ", "").split(", ")
        if path.stem in rebooted or line[1] not in ("restart", "drain", "live"):
            allowed = ["reboot" if path.stem in rebooted else "none"]
        elif line[1] == "live":
            allowed = ["live"] if is_named and not line[2].startswith(("bmc", "match", "bootstrap", "groups", "instances", "node.kubeProxy")) else ["live", "none"]
        else:
            allowed = [line[1] if is_named else "none"]
        assert cost in allowed, f"{path.stem}: {cost}, but {line[0]}"


def check_key(file, place, path, value):
    if context := next((keys for start, keys in CONTEXTS.items() if path.startswith(start)), None):
        for key, inner in context.items():
            put(file, place, key, inner)
        serve(file)
    before, install = served(), path in INSTALL_KEYS and role_of("w1")["os"]["install"]
    put(file, place, path, value)
    save(json.dumps(file))
    if path in REFUSED:
        assert all(REFUSED[path] in promenade(*words, DOCUMENT, status=2) for words in (["plan"], ["serve", "--write"])) and served() == before
        return
    plan = promenade("plan", DOCUMENT)
    line = re.search(rf"(?m)^(live|restart|drain|reboot|next boot|not applied) +({'new machines' if path == 'name' and place(file) is not file else re.escape(path)})\b(.*)", plan)
    assert line and "does not know" not in plan and line[0] in serve(file), plan
    revisions, files = served()
    listed = re.search(r"These need a reboot: (.*?)\. ", plan)
    rebooted = set(listed[1].replace("group ", "").split(", ") if listed else [])
    if file["update"].get("onChange"):
        check_costs(line, rebooted, before[1], files)
        return
    assert {name for name in before[0] if before[0][name] != revisions[name]} == rebooted, plan
    if line[1] == "live" and path.startswith(("addons", "images", "manifests", "node")) and path not in UNSERVED:
        assert path in ADDON_KEYS or f"defaults.{path}" in ADDON_KEYS, plan
    elif line[1] in ("live", "next boot"):
        assert (files == before[1]) == (path in UNSERVED or "bmc" in path.split(".")), plan
    if line[1] == "not applied":
        assert ": " in line[3] and {path, f"defaults.{path}"} & {*UNAPPLIED_KEYS, *INSTALL_KEYS}, plan
        assert path not in INSTALL_KEYS or boot_plan(install) == boot_plan(role_of("w1")["os"]["install"]), plan


def check_all(keys, place, **more):
    upstream.start(WORK).files = {r"/(b|own)\b": WORK / "b.yaml"}
    os_tree.write(WORK, {"b.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: b}}\n", "b.csv": "name,serial\nw9,9\n"})
    first, worker = (one.entry for one in pair())
    file = {"version": "1.34.2", **BARE, "update": {}, "groups": {"b": {}}, **more,
            "machines": [first, {"name": "cp2", "match": {"serial": "2"}, "role": "control-plane", "advertiseAddress": "10.9.0.97"}, worker]}
    serve(file)
    (LAB / "cluster-exists").touch()
    serve(file)
    shutil.copytree(LAB, WORK / "saved")
    failures = []
    for path, schema, kind in keys:
        try:
            check_key(copy.deepcopy(file), place, path, other_value(path, schema, kind))
        except AssertionError as error:
            failures.append(f"{path}: {re.sub(r'(?m)^warning: .*', '', str(error)).strip()[-300:]}")
        shutil.rmtree(LAB)
        shutil.copytree(WORK / "saved", LAB)
    assert keys and not failures, "\n".join(failures)


def case_of_the_cluster():
    check_all([one for one in leaves(SCHEMA) if not one[0].startswith(("defaults", "groups", "machines"))], lambda file: file)


def case_of_a_machine():
    """`defaults` and groups have the same keys, and are merged into the machines before the comparison."""
    keys = leaves(SCHEMA["properties"]["machines"]["items"])
    assert {one[0] for one in leaves(SCHEMA["properties"]["defaults"])} < {one[0] for one in keys}
    check_all(keys, lambda file: file["machines"][-1])


def case_of_a_group():
    keys = [one for one in leaves(SCHEMA["$defs"]["groups"]) if one[0].startswith(("instances", "node.kubelet.config"))]
    check_all(keys, lambda file: file["groups"]["b"], groups={"b": {"instances": {}}})


def case_of_the_cluster_with_on_change():
    """Only these sections have keys with another answer then."""
    sections = ("update", "registries", "apiServer", "controllerManager", "scheduler", "etcd", "audit", "backup", "images", "schedulable", "selfHosted")
    keys = [one for one in leaves(SCHEMA) if one[0].startswith(sections) and one[0] != "update.onChange"]
    check_all(keys, lambda file: file, update={"onChange": True})


def case_of_a_machine_with_on_change():
    keys = [one for one in leaves(SCHEMA["properties"]["machines"]["items"]) if one[0].startswith(("node", "ntp", "os.install.sshKeys"))]
    check_all(keys, lambda file: file["machines"][-1], update={"onChange": True})
