# SPDX-License-Identifier: MIT
"""Real kubeadm and kubelet on a cluster that `promenade apply` bootstrapped with the CA of `promenade
render`: the operator's commands on the node, and machines that join it. Needs root."""
import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import types
import unittest

import debian
import lab
import reference
import test_bootstrap
from test_bootstrap import ADDRESS, AGENT
from testrig import namespace
from testrig.wait import until
from testrig.x509 import openssl

DOCUMENT = """apiVersion: promenade/v1
kind: Cluster
version: "{version}"
endpoint: https://{address}:6443
machines:
- {{name: cp1, role: control-plane, bootstrap: true, {match}, advertiseAddress: {address}}}
"""
LEAVES = ("admin.conf", "apiserver", "apiserver-etcd-client", "apiserver-kubelet-client",
          "controller-manager.conf", "etcd-healthcheck-client", "etcd-peer", "etcd-server",
          "front-proxy-client", "scheduler.conf")


class Kubeadm(test_bootstrap.BootstrapCase):
    @classmethod
    def setUpClass(cls):
        debian.package("trixie", "containerd")  # where there is a network
        super().setUpClass()

    @classmethod
    def make_authorities(cls, folder):
        """render's, and so is the credential."""
        (cls.folder / "cluster.yaml").write_text(DOCUMENT.format(
            version=cls.version, address=ADDRESS, match=cls.match))
        subprocess.run([AGENT, "render", "--cluster", cls.folder / "cluster.yaml", "--out",
                        cls.folder / "rendered"], check=True, capture_output=True)
        (cls.folder / "rendered/pki").rename(folder)

    @classmethod
    def secret_of(cls, pki):
        return (cls.folder / "rendered/credentials/cp1.json").read_text()

    def kubeadm(self, root, *words):
        """kubeadm as a person runs it on the machine: ROOT is its /."""
        done = subprocess.run(
            self.network.inside(*namespace.new("mount"), "sh", "-c", reference.IN_ROOT, "sh", root,
                                "/usr/bin/kubeadm", *words),
            stdin=subprocess.DEVNULL, capture_output=True, text=True, env=lab.KUBEADM_ENV, check=False)
        self.assertEqual(done.returncode, 0, f"kubeadm {' '.join(map(str, words))}: {done.stdout}{done.stderr}")
        return done.stdout

    def new_root(self):
        root = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        reference.make_root(root, self.bin)
        return root

    def test_kubeadm_on_our_cluster(self):
        node = test_bootstrap.Node(self)
        node.good()
        (node.root / "usr/bin").mkdir(exist_ok=True)
        shutil.copy(self.bin / "kubeadm", node.root / "usr/bin")
        # kubeadm takes the machine's address from it.
        subprocess.run(self.network.inside("ip", "route", "add", "default", "dev", "lo"), check=True)
        with test_bootstrap.Pods(node) as pods:
            pods.start("kube-controller-manager")
            self.mirror(node, pods)
            self.check_expiration(node)
            self.join_worker(node, pods)
            self.prepare_control_plane(node, pods)
            self.join_control_plane(pods)
            self.renew(node)

    def mirror(self, node, pods, limit=240):
        """kubelet would show its static pod to the cluster; there kubeadm reads the server's address."""
        manifest = node.root / "etc/kubernetes/manifests/kube-apiserver.yaml"
        pod = json.loads(pods.kubectl("create", "--dry-run=client", "-o", "json", "-f", manifest).stdout)
        pod["metadata"]["name"] += "-cp1"
        pod["spec"]["nodeName"] = "cp1"
        (node.folder / "mirror.json").write_text(json.dumps(pod))
        # The controller manager makes the service account that every pod has.
        until("the mirror pod is created", lambda: not pods.kubectl("create", "-f", node.folder / "mirror.json", check=False).returncode,
              limit, pause=0.5)

    def check_expiration(self, node):
        said = self.kubeadm(node.root, "certs", "check-expiration")
        self.assertNotIn("Error reading configuration", said)
        rows = {line.split()[0]: line for line in said.splitlines() if line.strip()}
        for name in LEAVES:
            self.assertRegex(rows.get(name, ""), r" 36[3-5]d .* no *$", said)
        for name in ("ca", "etcd-ca", "front-proxy-ca"):
            self.assertRegex(rows.get(name, ""), r" 9y .* no *$", said)

    def new_token(self, node, pods, limit=120):
        """A token that the controller manager has signed cluster-info with."""
        token = self.kubeadm(node.root, "token", "create").split()[-1]
        until("cluster-info is signed",
              lambda: f"jws-kubeconfig-{token[:6]}" in pods.get("configmap", "cluster-info", "-n", "kube-public")["data"], limit, pause=0.2)
        return token

    def join_worker(self, node, pods):
        """Discovery, kubelet's configuration, a certificate by TLS bootstrap, and the Node."""
        root = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        cluster = types.SimpleNamespace(
            bin=self.bin, local_endpoint=f"https://{ADDRESS}:6443", token=self.new_token(node, pods),
            pki=node.root / "etc/kubernetes/pki", objects=pods.get,
            request=lambda path: (404 if pods.kubectl("get", "--raw", path, check=False).returncode else 200, None))
        with self.network.entered():
            request, joined = reference.join_worker(cluster, root, "w1")
        self.assertIn("Approved", [c["type"] for c in request["status"]["conditions"]])
        pem = root / str((root / reference.CURRENT).readlink()).lstrip("/")
        self.assertIn("CN = system:node:w1", openssl("x509", "-noout", "-subject", "-in", pem))
        self.assertEqual(joined["metadata"]["labels"]["kubernetes.io/hostname"], "w1")
        config = (root / "var/lib/kubelet/config.yaml").read_text()
        self.assertIn("- 10.96.0.10", config)

    def prepare_control_plane(self, node, pods):
        """All that kubeadm does for a further control plane but its etcd."""
        config = pods.get("configmap", "kubeadm-config", "-n", "kube-system")["data"]["ClusterConfiguration"]
        (node.root / "kubeadm.yaml").write_text(config)
        said = self.kubeadm(node.root, "init", "phase", "upload-certs", "--upload-certs", "--config",
                            "/kubeadm.yaml")
        key = re.search(r"(?m)^([0-9a-f]{64})$", said).group(1)
        root = self.new_root()
        self.kubeadm(root, "join", "phase", "control-plane-prepare", "all", f"{ADDRESS}:6443", "--control-plane",
                     "--token", self.new_token(node, pods), "--discovery-token-ca-cert-hash", self.pin,
                     "--certificate-key", key, "--apiserver-advertise-address", "192.0.2.11", "--node-name", "cp2")
        ours, theirs = (where / "etc/kubernetes" for where in (node.root, root))
        for name in test_bootstrap.PARTS:
            self.assertEqual((theirs / "pki" / name).read_text(), (ours / "pki" / name).read_text(), name)
        openssl("verify", "-CAfile", ours / "pki/ca.crt", theirs / "pki/apiserver.crt")
        self.assertTrue((theirs / "manifests/kube-apiserver.yaml").exists())

    def join_control_plane(self, pods):
        """By the agent, which reads the configuration that the agent has written."""
        node = test_bootstrap.Node(self)
        role = (node.folder / "role.yaml").read_text()
        for old, new in (("name: cp1", "name: cp2"), ("action: bootstrap", "action: join"),
                         ("installAgent: false, ", ""), (f"advertiseAddress: {ADDRESS}", "advertiseAddress: 192.0.2.11")):
            self.assertIn(old, role)
            role = role.replace(old, new)
        (node.folder / "role.yaml").write_text(role)
        node.good()
        # etcd lists its members by ID, and the ID of a new member depends on the time.
        members = re.search("--initial-cluster=(.*)", node.read("etc/kubernetes/manifests/etcd.yaml")).group(1)
        self.assertCountEqual(members.split(","), [f"cp1=https://{ADDRESS}:2380", "cp2=https://192.0.2.11:2380"])
        self.assertIn("node-role.kubernetes.io/control-plane", pods.get("node", "cp2")["metadata"]["labels"])

    def renew(self, node):
        """kubeadm renews what we made, and we take what it made for good."""
        said = self.kubeadm(node.root, "certs", "renew", "all")
        self.assertEqual(said.count(" renewed"), len(LEAVES), said)
        self.assertIn("already", node.good())


if __name__ == "__main__":
    unittest.main(verbosity=2)
