# SPDX-License-Identifier: MIT
"""The peers themselves: a control plane by kubeadm's phases, a worker by kubeadm and kubelet; and the
agent's worker beside that one, and beneath a real kubelet.

What the agent is measured against must first be seen to work here. A worker's files are also kept in
build/test/cluster/reference, for eyes and for diff."""
import json
import pathlib
import shutil
import signal
import stat
import subprocess
import sys
import tempfile
import unittest

import yaml

import lab
import reference
from testrig import x509
from testrig.site import Provision
from testrig.x509 import openssl
from worker import AGENT, Worker, make_credential

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "golden"))
import cluster as golden  # noqa: E402  (tests/golden/cluster.py)

KEPT = pathlib.Path("build/test/cluster/reference")


class Shared:
    """One control plane and one worker of kubeadm's for all tests here: making them takes most of the time."""

    folder = cluster = worker = None


class Theirs:
    """The worker that kubeadm and kubelet made."""

    def __init__(self, cluster, folder):
        self.name, self.root = "worker-ref", folder / "root"
        self.request, self.node = reference.join_worker(cluster, self.root, self.name)
        self.keep()

    def keep(self):
        """A copy without keys that others could use: the cluster is gone when this test is."""
        shutil.rmtree(KEPT, ignore_errors=True)
        KEPT.mkdir(parents=True)
        for name in ("etc/kubernetes", "var/lib/kubelet"):
            shutil.copytree(self.root / name, KEPT / name, symlinks=True, ignore=shutil.ignore_patterns("*.sock"))
        (KEPT / "request.json").write_text(json.dumps(self.request, indent=1))
        (KEPT / "request.txt").write_text(reference.text_of_request(self.request["spec"]["request"]))

    def pem(self):
        """The file behind kubelet's link, which is absolute on its machine."""
        return self.root / str((self.root / reference.CURRENT).readlink()).lstrip("/")

    def text(self, name):
        return (self.root / name).read_text()


def setUpModule():
    folder = tempfile.TemporaryDirectory(prefix="cluster-test-")
    unittest.addModuleCleanup(folder.cleanup)
    Shared.folder = pathlib.Path(folder.name)
    Shared.cluster = lab.Lab(Shared.folder / "lab", addons=True)
    unittest.addModuleCleanup(Shared.cluster.stop)
    Shared.cluster.start()


class LabTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder, cls.lab = Shared.folder, Shared.cluster


class WorkerTest(LabTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        Shared.worker = Shared.worker or Theirs(cls.lab, cls.folder)
        cls.theirs = Shared.worker


class ControlPlaneTest(LabTest):
    def test_has_what_kubeadm_makes(self):
        wanted = {"kube-system": {"kubeadm-config", "kubelet-config", "kube-proxy", "coredns"},
                  "kube-public": {"cluster-info"}}
        for namespace, names in wanted.items():
            items = self.lab.objects("-n", namespace, "configmap")["items"]
            self.assertLessEqual(names, {row["metadata"]["name"] for row in items})
        items = self.lab.objects("-n", "kube-system", "secret")["items"]
        secrets = {row["metadata"]["name"] for row in items}
        self.assertIn("kubeadm-certs", secrets)
        self.assertIn("bootstrap-token-" + self.lab.token[:6], secrets)

    def test_version_is_the_programs(self):
        version = json.loads(self.lab.kubectl("version", "-o", "json"))
        self.assertEqual(version["serverVersion"]["gitVersion"], self.lab.version())
        self.assertEqual(version["clientVersion"]["gitVersion"], self.lab.version())

    def test_certificates_have_the_name_guests_use(self):
        text = openssl("x509", "-in", self.lab.pki / "apiserver.crt", "-noout", "-text")
        self.assertIn(f"IP Address:{lab.GUEST_HOST}", text)
        self.assertIn("IP Address:127.0.0.1", text)

    def test_kubeadm_reads_its_own_pki(self):
        said = self.lab.run("kubeadm", "certs", "check-expiration", "--config", self.lab.config,
                            "--kubeconfig", self.lab.admin_conf)
        self.assertIn("apiserver-etcd-client", said)
        self.assertIn("no ", said)


class RestartTest(LabTest):
    def test_same_data_after_a_stop(self):
        self.lab.kubectl("create", "namespace", "kept")
        pids = [self.lab.pid(name) for name in lab.COMPONENTS]
        self.lab.stop()
        self.assertEqual([lab.start_time(pid) for pid in pids], [None] * len(pids))
        self.lab.start()
        self.assertEqual(self.lab.objects("namespace", "kept")["status"]["phase"], "Active")

    def test_a_stopped_server_hangs_and_comes_back(self):
        self.lab.signal("kube-apiserver", signal.SIGSTOP)
        with self.assertRaises((lab.LabError, subprocess.TimeoutExpired)):
            self.lab.kubectl("--request-timeout=3s", "get", "nodes", timeout=20)
        self.lab.signal("kube-apiserver", signal.SIGCONT)
        self.lab.kubectl("get", "nodes")


class TwoLabsTest(LabTest):
    def test_two_beside_each_other(self):
        with lab.Lab(self.folder / "other", keys="ECDSA-P256", scheduler=False) as other:
            self.assertNotEqual(other.port, self.lab.port)
            self.assertNotEqual(x509.pin(other.pki / "ca.crt"), x509.pin(self.lab.pki / "ca.crt"))
            self.assertIn("id-ecPublicKey", openssl("x509", "-in", other.pki / "apiserver.crt",
                                                              "-noout", "-text"))
            other.kubectl("get", "--raw", "/readyz")


class WorkerJoinTest(WorkerTest):
    def test_request_is_a_kubelet_s(self):
        request, spec = self.theirs.request, self.theirs.request["spec"]
        self.assertEqual(reference.subject_of_request(spec["request"]),
                         f"O = system:nodes, CN = system:node:{self.theirs.name}")
        self.assertEqual(spec["signerName"], "kubernetes.io/kube-apiserver-client-kubelet")
        self.assertIn("digital signature", spec["usages"])
        self.assertIn("client auth", spec["usages"])
        self.assertEqual(spec["username"], "system:bootstrap:" + self.lab.token[:6])
        self.assertIn("system:bootstrappers:kubeadm:default-node-token", spec["groups"])
        self.assertEqual([c["type"] for c in request["status"]["conditions"]], ["Approved"])

    def test_certificate_is_the_node_s(self):
        link, current = (self.theirs.root / reference.CURRENT).readlink(), self.theirs.pem()
        subject = openssl("x509", "-in", current, "-noout", "-subject", "-nameopt", "RFC2253")
        self.assertEqual(subject.strip(), f"subject=CN=system:node:{self.theirs.name},O=system:nodes")
        openssl("verify", "-CAfile", self.lab.pki / "ca.crt", "-purpose", "sslclient", current)
        self.assertEqual(current.read_text().count("-----BEGIN "), 2)
        self.assertTrue(str(link).startswith("/var/lib/kubelet/pki/kubelet-client-2"))
        self.assertEqual(stat.S_IMODE(current.stat().st_mode), 0o600)

    def test_kubeconfig_names_the_link(self):
        text = self.theirs.text(reference.CONF)
        self.assertIn("client-certificate: /var/lib/kubelet/pki/kubelet-client-current.pem", text)
        self.assertIn("client-key: /var/lib/kubelet/pki/kubelet-client-current.pem", text)
        self.assertIn(f"server: {self.lab.endpoint}", text)

    def test_configuration_is_the_cluster_s(self):
        text = self.theirs.text("var/lib/kubelet/config.yaml")
        for line in ("rotateCertificates: true", "clusterDomain: cluster.local", "- 10.96.0.10",
                     "clientCAFile: /etc/kubernetes/pki/ca.crt"):
            self.assertIn(line, text)
        self.assertEqual(self.theirs.text("etc/kubernetes/pki/ca.crt"), (self.lab.pki / "ca.crt").read_text())

    def test_certificate_may_change_its_node_only(self):
        conf = self.folder / "node.conf"
        current = f"/{reference.CURRENT}"
        conf.write_text(self.theirs.text(reference.CONF).replace(current, str(self.theirs.pem())))
        label = ("label", "--overwrite", "node", self.theirs.name)
        self.lab.kubectl(*label, "example.com/own=yes", conf=conf)
        with self.assertRaisesRegex(lab.LabError, "is not allowed to modify labels"):
            self.lab.kubectl(*label, "node-role.kubernetes.io/worker=", conf=conf)
        node = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "another"}}
        with self.assertRaisesRegex(lab.LabError, "not allowed to modify node"):
            self.lab.kubectl("create", "-f", "-", conf=conf, text=json.dumps(node))


DOCUMENT = """apiVersion: promenade/v1
kind: Cluster
version: "{version}"
endpoint: {endpoint}
credentials: {{url: "{url}"}}
defaults:
  os: {{root: {{label: root}}}}
  node: {{swap: keep, installAgent: false, pinAddress: false, {node}}}
machines:
  - {{name: cp1, role: control-plane, bootstrap: true, match: {{serial: cp1}}}}
  - {{name: {name}, match: {{serial: w1}}}}
"""


class OursTest(WorkerTest):
    """The agent's worker beside that one, and beneath the real kubelet."""

    NODE = ("engine: {name: containerd}, kubelet: {binary: /usr/bin/kubelet, labels: {example.com/rack: r7}, "
            'taints: ["example.com/gpu=yes:NoSchedule"]}')
    # What is the cluster's or the machine's and not the node's own.
    SAME = ("etc/kubernetes/kubelet.conf", "etc/kubernetes/pki/ca.crt", "var/lib/kubelet/instance-config.yaml")
    EXTENSIONS = "keyUsage,extendedKeyUsage,basicConstraints,subjectAltName,authorityKeyIdentifier"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster, cls.pin = cls.lab, x509.pin(cls.lab.pki / "ca.crt")
        cls.provision = Provision(cls.folder)
        cls.addClassCleanup(cls.provision.close)

    def no_secrets(self, text):
        self.assertNotIn(self.lab.token.split(".")[1], text)
        self.assertNotIn("PRIVATE KEY", text)

    def join(self, secret, text):
        """A machine of the same making as kubeadm's."""
        worker = Worker(self, f"ours-by-{secret}")
        reference.make_root(worker.root, self.lab.bin)
        worker.good(secret, self.provision.serve("/" + secret, text(worker.name)), node=self.NODE)
        return worker

    def ready(self, worker):
        status = self.lab.request(f"/api/v1/nodes/{worker.name}")[1]["status"]
        return next((c["status"], c["reason"]) for c in status["conditions"] if c["type"] == "Ready")

    def test_by_token(self):
        """Files, request, certificate and Node are what kubeadm's worker has; then kubelet takes them over."""
        worker = self.join("token", lambda _: self.lab.token)
        self.check_files(worker)
        self.check_request(worker)
        node = self.lab.objects("node", worker.name)
        self.check_node(node)
        self.assertEqual(self.ready(worker), ("False", "Provisioning"))
        with reference.container_engine(worker.root), reference.kubelet(worker.root, worker.name) as until:
            until("Ready by kubelet", lambda: self.ready(worker)[1].startswith("Kubelet"))
        after = self.lab.objects("node", worker.name)
        self.check_node(after)
        self.assertEqual(after["metadata"]["uid"], node["metadata"]["uid"])
        self.assertEqual(after["status"]["nodeInfo"]["kubeletVersion"], self.lab.version())
        self.assertEqual(len(self.requests(worker)), 1, "kubelet asked for a certificate, although it has one")

    def check_files(self, worker):
        for name in self.SAME:
            theirs, ours = self.theirs.root / name, worker.root / name
            if name == self.SAME[2] and not theirs.exists():  # older than 1.34
                self.assertFalse(ours.exists())
                continue
            self.assertEqual(ours.read_text(), theirs.read_text(), name)
            self.assertEqual(ours.stat().st_mode, theirs.stat().st_mode, name)
        configs = [golden.flatten(golden.prune(yaml.safe_load(text), True)) for text in (
            self.theirs.text("var/lib/kubelet/config.yaml"), worker.read("var/lib/kubelet/config.yaml"))]
        self.assertEqual(*configs)
        self.assertEqual(worker.path(reference.CURRENT).stat().st_mode, self.theirs.pem().stat().st_mode)

    def requests(self, worker):
        return [row for row in self.lab.objects("csr")["items"] if reference.subject_of_request(
            row["spec"]["request"]).endswith(f"CN = system:node:{worker.name}")]

    def check_request(self, worker):
        """Our key may encipher, too: older clusters approve nothing else."""
        ours, theirs = self.requests(worker)[0], self.theirs.request
        for key in ("signerName", "username", "groups"):
            self.assertEqual(ours["spec"][key], theirs["spec"][key], key)
        self.assertEqual(set(ours["spec"]["usages"]), {*theirs["spec"]["usages"], "key encipherment"})
        told = [openssl("x509", "-in", pem, "-noout", "-issuer", "-ext", self.EXTENSIONS)
                for pem in (worker.path(reference.CURRENT), self.theirs.pem())]
        self.assertEqual(told[0].replace(", Key Encipherment", ""), told[1].replace(", Key Encipherment", ""))

    def check_node(self, node):
        """The role's marks, and else what kubelet gives a Node that it creates."""
        theirs = self.theirs.node["metadata"]
        self.assertEqual(node["metadata"]["labels"], {
            **theirs["labels"], "kubernetes.io/hostname": node["metadata"]["name"], "example.com/rack": "r7"})
        self.assertIn({"key": "example.com/gpu", "value": "yes", "effect": "NoSchedule"}, node["spec"]["taints"])

    def test_by_render(self):
        """An operator has kubeadm's CAs: render makes a role and a credential with them, and a machine joins."""
        out, name = self.folder / "rendered", "ours-by-render"
        for part in ("ca", "front-proxy-ca", "etcd/ca", "sa"):
            (out / "pki" / part).parent.mkdir(parents=True, exist_ok=True)
            for suffix in (".key", ".pub" if part == "sa" else ".crt"):
                shutil.copy(self.lab.pki / (part + suffix), out / "pki" / (part + suffix))
        before = {path: path.read_bytes() for path in (out / "pki").rglob("*.*")}
        (self.folder / "cluster.yaml").write_text(DOCUMENT.format(
            version=self.lab.version().lstrip("v"), endpoint=self.lab.endpoint, url=self.provision.url("/"), name=name,
            node=self.NODE))
        done = subprocess.run([AGENT, "render", "--cluster", self.folder / "cluster.yaml", "--out", out],
                              capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("cp1.yaml' still bootstraps", done.stderr)
        self.assertEqual({path: path.read_bytes() for path in (out / "pki").rglob("*.*")}, before)
        self.provision.serve(f"/{name}.pem", (out / f"credentials/{name}.pem").read_text())
        role = yaml.safe_load((out / f"roles/{name}.yaml").read_text())
        self.assertIn("--discovery-token-ca-cert-hash " + role["cluster"]["caCertHashes"][0],
                      self.lab.run("kubeadm", "--kubeconfig", self.lab.admin_conf, "token", "create",
                                   "--print-join-command"))
        del role["match"]  # which machine this is, the test does not know
        worker = Worker(self, name)
        status, said = worker.finish(worker.apply(yaml.safe_dump(role)))
        self.assertEqual(status, 0, said)
        self.check_node(self.lab.objects("node", name))
        nodes = self.lab.kubectl("get", "node", name, conf=out / "admin.conf")
        self.assertIn("NotReady", nodes)

    def test_by_credential(self):
        """One that is good for an hour more: kubelet renews it by itself, as soon as it runs."""
        def credential(name):
            return (make_credential(self.lab.pki, name, hours=(-23, 1))
                    + (self.lab.pki / "ca.crt").read_text())
        worker = self.join("credential", credential)
        old = worker.read(reference.CURRENT)  # a new file may have the old one's name, which is the second
        with reference.container_engine(worker.root), reference.kubelet(worker.root, worker.name) as until:
            until("a new certificate", lambda: worker.read(reference.CURRENT) != old)
            until("Ready by kubelet", lambda: self.ready(worker)[1].startswith("Kubelet"))
        new = worker.path(reference.CURRENT)
        openssl("verify", "-CAfile", self.lab.pki / "ca.crt", "-purpose", "sslclient", new)
        openssl("x509", "-in", new, "-noout", "-checkend", str(30 * 86400))
        self.assertEqual(self.requests(worker)[0]["spec"]["username"], f"system:node:{worker.name}")
