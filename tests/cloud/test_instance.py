# SPDX-License-Identifier: MIT
"""`promenade first-boot` in a chroot: what an instance makes of its group's role, and of another instance's disk."""
import json
import os
import pathlib
import random
import shutil

import rig
from test_user_data import Folder
from testrig import commands, namespace, os_tree

BOOT = """ip link set lo up; ip address add 10.0.0.11/16 dev lo; ip address add fd00::11/64 dev lo nodad
cd "$1"; mount -t proc -o ro proc proc; exec chroot . /usr/local/sbin/promenade first-boot"""
FLAGS = "var/lib/kubelet/kubeadm-flags.env"
META = {"instance-type": "m1.small", "id": 42, "nics": [{"ip": "10.0.0.11"}], "tag": "a,b=c", "path": "a/b"}


class Instance(Folder):
    def setUp(self):
        super().setUp()
        os_tree.write(self.folder, {**os_tree.MINIMAL, "proc": None, "usr/local/sbin": None, "usr/bin/containerd": "#!/bin/sh\n",
                                    "etc/machine-id": "1" * 32})
        shutil.copy(rig.AGENT, self.path("usr/local/sbin"))

    def boot(self, instance, status=0, uuid="", name="w-{instance-id}", **kubelet):
        role = {"apiVersion": "promenade/v1", "kind": "Role", "name": name, "checks": {"nic": {"broadcom": "ignore"}}, "node": {
            "swap": "keep", "pinAddress": False, "engine": {"name": "containerd"}, "kubelet": {"binary": "/usr/bin/kubelet", **kubelet}}}
        os_tree.write(self.folder, {
            "var/lib/cloud/instance/promenade/role.yaml": json.dumps(role), "sys/class/dmi/id/product_uuid": uuid and f"{uuid * 8}-0042-3510-8052-b4c04f4d3232\n",
            "run/cloud-init/instance-data.json": json.dumps({"v1": {"instance_id": instance, "local_hostname": "VM_1", "availability_zone": "a"},
                                                             "ds": {"meta_data": META}})})
        return commands.output(*namespace.new("net", "mount", "uts", "pid"), "sh", "-ec", BOOT, "sh", self.folder, status=status, timeout=60)

    def read(self, name):
        return pathlib.Path(self.path(name)).read_text()

    def test_variables_and_subnets_are_filled_in(self):
        choose = random.Random(39)
        values = {"{zone}": "a", "{instance-id}": "i-1", "{ds.meta_data.id}": "42", "{ds.meta-data.instance_type}": "m1.small",
                  "{ds.meta_data.nics.0.ip}": "10.0.0.11", "{v1.local-hostname}": "VM_1", **{text: text for text in ("://", "{}", "0", "{1}", "#")}}
        flags = {f"f{number}": choose.choices(list(values), k=choose.randrange(1, 8)) for number in range(100)}
        self.boot("i-1", name="{hostname}", extraArgs={"node-ip": "10.0.0.0/8,fd00::/8", **{key: "".join(parts) for key, parts in flags.items()}})
        self.assertLessEqual({"--hostname-override=vm-1", "--node-ip=10.0.0.11,fd00::11",
                              *(f"--{key}={''.join(map(values.get, parts))}" for key, parts in flags.items())}, set(self.read(FLAGS).split('"')[1].split()))

    def test_a_bad_value_never_reaches_kubelet(self):
        for said, keys in (("no value for {region}", {"labels": {"a": "{region}"}}), ("no value for", {"labels": {"a": "{ds.meta_data.nics}"}}),
                           ("can have only letters", {"extraArgs": {"node-labels": "a={ds.meta_data.tag}"}}),
                           ("a label's value", {"labels": {"a": "{ds.meta_data.path}"}}), ("at most 63", {"name": "{instance-id}" * 22}),
                           ("unknown variable", {"extraArgs": {"provider-id": "x://{id}"}}), ("neither an address", {"extraArgs": {"node-ip": "{zone}"}})):
            self.assertIn(said, self.boot("i-1", 2, **keys))
            self.assertFalse(os.path.exists(self.path(FLAGS)))

    def test_a_clone_forgets_the_original(self):
        self.boot("i-1", uuid="a", extraArgs={"node-ip": "10.0.0.99"})
        self.boot("i-2", uuid="b")
        self.assertNotIn("10.0.0.99", self.read(FLAGS))
        self.assertNotIn("w-i-1", self.read("etc/hosts"))
        self.assertRegex(self.read("etc/machine-id"), "^(?!1{32})[0-9a-f]{32}\n$")

    def test_only_the_same_vm_keeps_credentials_that_nothing_checks(self):
        self.boot("i-1", uuid="a")
        os_tree.write(self.folder, {"etc/kubernetes/kubelet.conf": "joined by hand"})
        self.assertIn("is prepared", self.boot("iid-datasource-none", uuid="a"))
        self.boot("i-2", uuid="a")
        self.assertEqual(self.read("etc/machine-id"), "1" * 32)
        for _ in range(2):
            self.assertIn("cluster credentials of instance 'i-2'", self.boot("i-3", 1, uuid="b"))
        self.assertIn("w-i-2", self.read(FLAGS))
        os.rename(self.path("etc/promenade/cloned-from"), self.path("etc/promenade/cloned-from.old"))
        self.boot("i-3", uuid="b")
