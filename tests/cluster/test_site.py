# SPDX-License-Identifier: MIT
"""The first control plane of fleet.py, with the action that a running `promenade serve` gives it at each boot."""
import json
import subprocess
import unittest

import yaml

import fleet
import lab
from fleet import until

MAPS = "/api/v1/namespaces/default/configmaps"


class Site(unittest.TestCase):
    def setUp(self):
        self.fleet = fleet.Fleet("cp1")
        self.addCleanup(self.fleet.close)
        self.cp1, folder = self.fleet.machines["cp1"], self.fleet.folder
        self.cp1.pods = ("etcd", "kube-apiserver")
        (folder / "image").write_text("never booted")
        (folder / "out.yaml").write_text(json.dumps({
            "version": self.fleet.old.version, "archives": [],
            "serve": {"link": "br0", "kernel": "image", "initramfs": "image"},
            "defaults": {"cni": {"plugins": []}, "node": {"kubelet": {"binary": "/usr/bin/kubelet"}}},
            "machines": [{"name": "cp1", "role": "control-plane", "advertiseAddress": self.cp1.address,
                          "match": {"serial": "cp1"}}]}))
        serve = subprocess.Popen([fleet.AGENT, "serve", "--watch", folder / "out.yaml"], stdin=subprocess.DEVNULL,
                                 stdout=subprocess.DEVNULL, preexec_fn=lab.die_with_parent)
        self.addCleanup(serve.wait)
        self.addCleanup(serve.terminate)
        self.served = folder / "out/serve/https/roles/serial/cp1.yaml"
        until("the role is served", self.served.exists)

    def take_action(self):
        self.cp1.role["cluster"]["action"] = yaml.safe_load(self.served.read_text())["cluster"]["action"]
        return self.cp1.role["cluster"]["action"]

    def assert_has_data(self):
        self.cp1.await_api()
        self.fleet.api("GET", MAPS + "/precious")

    def test_one_cluster_for_life(self):
        cp1 = self.cp1
        cp1.bring_programs(self.fleet.old, "etcd", "kube-apiserver")
        cp1.apply()
        self.assertEqual(self.take_action(), "bootstrap", "the temporary API server of a bootstrap is not the cluster")
        cp1.start()
        until("the role joins", lambda: self.take_action() == "join")
        cp1.await_api()
        self.fleet.api("POST", MAPS, {"metadata": {"name": "precious"}})

        cp1.boot()
        self.assert_has_data()
        snapshot = self.fleet.folder / "snapshot.db"
        cp1.etcdctl("snapshot", "save", snapshot)

        cp1.new_disk("etcd", "etcdutl", "kube-apiserver")
        with cp1.other_role() as role:
            role["cluster"]["timeouts"]["api"] = 1
            role["cluster"]["recover"] = {"id": 1, "on": "cp1", "file": "/var/snapshot.db"}
            self.assertIn("is neither a snapshot nor", cp1.apply(status=2))
            del role["cluster"]["recover"]
            self.assertRegex(cp1.apply(status=None), "cluster.recover.*Starting over.*no connection")
        self.assertFalse(cp1.exists("var/lib/etcd/member") or cp1.exists("etc/kubernetes/manifests/etcd.yaml"))

        snapshot.rename(cp1.root / "var/snapshot.db")
        cp1.role["cluster"]["recover"] = {"id": 1, "on": "cp1", "file": "/var/snapshot.db"}
        self.assertEqual(self.take_action(), "join")
        cp1.boot()
        self.assert_has_data()
