# SPDX-License-Identifier: MIT
"""A machine bootstraps its cluster, by `promenade apply --root`, with real etcd and kube-apiserver; then
the processes of its static pods go on with the same data. All in a network namespace: the ports are those
of a real control plane. Needs root."""
import base64
import fcntl
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

from testrig import namespace, x509
from testrig.disk import CLOCK, Candidate
from testrig.site import Provision, own_mac
from testrig.wait import until, within

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE / "images")]

import lab  # noqa: E402  (beside us, not installed)

TOP = HERE.parent.parent
AGENT = pathlib.Path(os.environ.get("PROMENADE_AGENT", TOP / "build/promenade"))
YEAR = 365 * 86400
ADDRESS = "192.0.2.10"
PARTS = ("ca.crt", "ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.pub", "sa.key", "etcd/ca.crt",
         "etcd/ca.key")
ROLE = """apiVersion: promenade/v1
kind: Role
name: cp1
{match}
node: {{swap: keep, installAgent: false, pinAddress: false, engine: {{name: none}},
  kubelet: {{binary: /usr/local/bin/kubelet, labels: {{example.com/rack: r7}}, taints: ["example.com/gpu=yes:NoSchedule"]}}}}
artifacts:
{artifacts}
cluster:
  action: bootstrap
  role: control-plane
  version: "{version}"
  endpoint: https://{address}:6443
  advertiseAddress: {address}
  caCertHashes: {pins}
  credential: {{url: "{credential}"}}
  exposeCAKeys: true
  images: {{etcd: "{etcd}"}}
  timeouts: {{api: 400, etcd: 200}}
{more}
"""
CONFIG = """apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: "{version}"
certificatesDir: "{pki}"
encryptionAlgorithm: ECDSA-P256
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {{advertiseAddress: 192.0.2.10}}
"""
EXTRA = """apiVersion: example.com/v1
kind: Rack
metadata: {name: r7, namespace: racks}
size: 052
---
apiVersion: v1
kind: Namespace
metadata: {name: racks, labels: {power: on, release: 1.10}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: racks.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: racks, singular: rack, kind: Rack}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, properties: {size: {type: integer}}}}
"""


def sha256(path):
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


class Node(Candidate):
    """One machine: a root, its role, and the agent on it."""

    def __init__(self, tests, **more):
        super().__init__(tests)
        self.host = tests.network
        (self.root / "etc/hosts").write_text("203.0.113.1 cp1\n")
        (self.root / "etc/resolv.conf").write_text("nameserver 203.0.113.53\n")
        self.write_role(**more)

    def write_role(self, **more):
        tests = self.tests
        values = {"match": tests.match, "artifacts": tests.artifacts, "version": tests.version,
                  "address": ADDRESS, "etcd": tests.etcd_image, "pins": json.dumps([tests.pin]), "credential": tests.credential,
                  "more": "", **more}
        (self.folder / "role.yaml").write_text(ROLE.format(**values))

    def start(self, agent=AGENT, **env):
        return self.begin("apply", self.folder / "role.yaml", agent=agent, **env)

    def start_inside(self):
        """The agent on "/": this root is the one that it runs on, as on a cloud VM."""
        for name, path in (("agent", AGENT), ("https.crt", self.tests.folder / "https.crt"),
                           ("role.yaml", self.folder / "role.yaml")):
            shutil.copy(path, self.root / name)
        script = ('mount --bind "$1" "$1"; cd "$1"; mkdir -p proc sys dev run tmp; mount -t proc proc proc; '
                  'mount --rbind /sys sys; mount --rbind /dev dev; '
                  'exec chroot . /agent apply --ca /https.crt /role.yaml')
        return subprocess.Popen(
            self.tests.network.inside(*namespace.new("mount"), "sh", "-ec", script, "sh", self.root),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def holds(self, path, word):
        """A file, or one of a folder, is there and has the word in it."""
        found = self.root / path
        files = found.iterdir() if found.is_dir() else [found]
        return any(file.exists() and (not word or word in file.read_bytes()) for file in files)

    def state(self):
        """Every file that matters after the pivot, with its mode and bytes."""
        return {str(p.relative_to(self.root)): (p.lstat().st_mode, p.lstat().st_mtime_ns)
                for top in ("etc", "var/lib") for p in sorted((self.root / top).rglob("*"))
                if not p.is_dir()}


class Pods:
    """What kubelet would run: the commands of the static pods, final addresses, as plain processes."""

    def __init__(self, node):
        self.node, self.processes = node, []
        self.log = (node.folder / "pods.log").open("ab")

    def command(self, name):
        text = self.node.read(f"etc/kubernetes/manifests/{name}.yaml")
        words = re.findall(r"^    - (kube-[a-z-]+|etcd|--.*)$", text, re.MULTILINE)
        words = [word.strip("'\"").replace("=/etc/", f"={self.node.root}/etc/")
                 .replace("=/var/", f"={self.node.root}/var/") for word in words]
        return [self.node.tests.bin / name, *words[1:]]

    def start(self, name):
        self.processes.append(subprocess.Popen(
            self.node.tests.network.inside(*self.command(name)), stdout=self.log, stderr=self.log,
            stdin=subprocess.DEVNULL, preexec_fn=lab.die_with_parent))

    def __enter__(self):
        self.node.tests.network.run("ip", "addr", "replace", f"{ADDRESS}/32", "dev", "lo")
        self.start("etcd")
        self.start("kube-apiserver")
        conf = self.node.root / "etc/kubernetes/admin.conf"
        until(lambda: "the static pods serve: " + lab.tail(self.node.folder / "pods.log"),
              lambda: not self.kubectl("get", "--raw", "/readyz", conf=conf, check=False).returncode, 180,
              process=self.processes[-1], pause=0.5)
        return self

    def __exit__(self, *_):
        for process in reversed(self.processes):
            process.terminate()
            process.wait()
        self.node.tests.network.run("ip", "addr", "del", f"{ADDRESS}/32", "dev", "lo")
        self.log.close()

    def kubectl(self, *words, conf=None, check=True):
        conf = conf or self.node.root / "etc/kubernetes/admin.conf"
        done = subprocess.run(
            self.node.tests.network.inside(self.node.tests.bin / "kubectl", "--kubeconfig", conf, *words),
            capture_output=True, text=True, check=False)
        if check and done.returncode:
            raise lab.LabError(f"kubectl {' '.join(map(str, words))}: {done.stderr}")
        return done

    def get(self, *words):
        return json.loads(self.kubectl("get", *words, "-o", "json").stdout)


class BootstrapCase(unittest.TestCase):
    """What a machine that bootstraps needs around it; test_bootstrap_kubeadm.py has it too."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="bootstrap."))
        cls.bin = lab.binaries().resolve()
        # It has the node's address only while the static pods run: a bootstrap comes before the installed OS, which
        # may have another address than the initramfs.
        cls.network = namespace.Host()
        with cls.network.entered():
            cls.provision = Provision(cls.folder, days=3650)
        done = subprocess.run([cls.bin / "kube-apiserver", "--version"], capture_output=True, text=True,
                              check=True)
        cls.version = done.stdout.split()[-1].removeprefix("v")
        done = subprocess.run([cls.bin / "etcd", "--version"], capture_output=True, text=True, check=True)
        cls.etcd_image = f"registry.k8s.io/etcd:{re.search('[0-9.]+', done.stdout).group()}-0"
        cls.match = f"match: {{mac: {own_mac(AGENT)}}}"
        cls.make_authorities(cls.folder / "pki")
        cls.pin = x509.pin(cls.folder / "pki/ca.crt")
        cls.secrets = [(cls.folder / "pki" / name).read_text().splitlines()[2]
                       for name in PARTS if name.endswith(".key")]
        cls.credential = cls.provision.serve("/credential/cp1.json", cls.secret_of(cls.folder / "pki"))
        cls.artifacts = "".join(
            f'- {{url: "{cls.provision.serve("/" + name, cls.bin / name)}", '
            f'sha256: {sha256(cls.bin / name)}, path: /usr/local/bin/{name}, mode: "0755"}}\n'
            for name in ("etcd", "kube-apiserver"))

    @classmethod
    def tearDownClass(cls):
        cls.provision.close()
        cls.network.close()
        shutil.rmtree(cls.folder)

    @classmethod
    def make_authorities(cls, folder):
        """kubeadm's own CAs."""
        folder.mkdir()
        config = folder.with_suffix(".yaml")
        config.write_text(CONFIG.format(version="v" + cls.version, pki=folder))
        for phase in ("ca", "front-proxy-ca", "etcd-ca", "sa"):
            subprocess.run([cls.bin / "kubeadm", "init", "phase", "certs", phase, "--config", config],
                           check=True, capture_output=True)

    @staticmethod
    def secret_of(pki):
        data = {part.replace("/", "-"): base64.b64encode((pki / part).read_bytes()).decode()
                for part in PARTS}
        return json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "cp1"}, "data": data})

    def no_secrets(self, text):
        for secret in self.secrets:
            self.assertNotIn(secret, text)
        self.assertNotIn("PRIVATE KEY", text)

    def check_root(self, node):
        """Nothing of the bootstrap is left but what kubeadm would have made, and the record."""
        self.assertEqual(sorted(p.name for p in (node.root / "var/lib/etcd").iterdir()), ["member"])
        self.assertEqual((node.root / "var/lib/etcd").stat().st_mode & 0o777, 0o700)
        self.assertFalse(node.exists("var/lib/promenade/bootstrap"))
        manifests = node.root / "etc/kubernetes/manifests"
        self.assertEqual(sorted(p.name for p in manifests.iterdir()),
                         sorted(f"{name}.yaml" for name in lab.COMPONENTS))
        self.assertEqual(manifests.stat().st_mode & 0o777, 0o700)
        with (node.root / "var/lib/etcd/member/snap/db").open("rb") as db:
            fcntl.flock(db, fcntl.LOCK_EX | fcntl.LOCK_NB)
        self.assertRegex(node.read("etc/promenade/bootstrap"), f"(?m)^caCertHash={self.pin}$")
        self.assertEqual(node.read("etc/hosts"), "203.0.113.1 cp1\n")
        self.assertEqual(node.read("etc/resolv.conf"), "nameserver 203.0.113.53\n")
        for log in (node.root / "var/log/promenade").iterdir():
            self.no_secrets(log.read_text(errors="replace"))

    def check_cluster(self, node):
        """The static pods' processes find the cluster: kubeadm's objects, and the Node held back."""
        with Pods(node) as pods:
            names = {f"{o['kind']}/{o['metadata'].get('namespace', '')}/{o['metadata']['name']}"
                     for kind in ("configmap", "daemonset", "deployment", "service", "clusterrolebinding",
                                  "rolebinding", "node")
                     for o in pods.get(kind, "-A")["items"]}
            for name in ("ConfigMap/kube-public/cluster-info", "ConfigMap/kube-system/kubeadm-config",
                         "ConfigMap/kube-system/kubelet-config", "ConfigMap/kube-system/promenade-bootstrap",
                         "DaemonSet/kube-system/kube-proxy", "Deployment/kube-system/coredns",
                         "DaemonSet/kube-flannel/kube-flannel-ds", "Service/kube-system/kube-dns",
                         "Service/default/kubernetes", "ClusterRoleBinding//kubeadm:cluster-admins",
                         "ClusterRoleBinding//kubeadm:kubelet-bootstrap", "Node//cp1"):
                self.assertIn(name, names)
            this = pods.get("node", "cp1")
            self.assertIn("node-role.kubernetes.io/control-plane", this["metadata"]["labels"])
            self.assertEqual(this["metadata"]["labels"]["example.com/rack"], "r7")
            taints = {(t["key"], t["effect"]) for t in this["spec"]["taints"]}
            self.assertLessEqual({("node-role.kubernetes.io/control-plane", "NoSchedule"),
                                  ("example.com/gpu", "NoSchedule"),
                                  ("node.kubernetes.io/not-ready", "NoSchedule")}, taints)
            ready = [c for c in this["status"]["conditions"] if c["type"] == "Ready"]
            self.assertEqual([(c["status"], c["reason"]) for c in ready], [("False", "Provisioning")])
            slices = pods.get("endpointslice", "kubernetes", "-n", "default")
            self.assertEqual([e["addresses"] for e in slices["endpoints"]], [[ADDRESS]])
            token = pods.kubectl("auth", "can-i", "*", "*").stdout.strip()
            self.assertEqual(token, "yes")

    def kill_when(self, node, path, word, running):
        process = node.start()
        try:
            # What runs then must be seen here, or "none is left" below would say nothing. And before the
            # file: a new attempt wipes the data of the last one.
            until("the moment to kill the agent", lambda: running <= set(self.servers()) and node.holds(path, word), 600,
                  process=process, pause=0.01)
        finally:
            process.kill()
        status, said = node.finish(process)
        self.assertEqual(status, -signal.SIGKILL, said)
        self.await_end()

    def await_end(self, limit=60):
        """Of the servers of an agent that was killed."""
        within(limit, lambda: not self.servers())
        self.assertEqual(self.servers(), [], "servers outlive the agent")

    def servers(self):
        """Processes in our network namespace beside the one that holds it."""
        return sorted(self.processes().values())

    def server_ids(self):
        """Name -> id of a process."""
        return {name: pid for pid, name in self.processes().items()}

    def processes(self):
        """Id -> name of all in our network namespace but the one that holds it."""
        found, ours = {}, os.readlink(f"/proc/{self.network.pid}/ns/net")
        for entry in pathlib.Path("/proc").glob("[0-9]*"):
            try:
                if os.readlink(entry / "ns/net") == ours and int(entry.name) != self.network.pid:
                    found[int(entry.name)] = (entry / "comm").read_text().strip()
            except OSError:
                pass
        return found


class Bootstrap(BootstrapCase):
    def test_bootstrap_then_static_pods_then_again(self):
        extra = self.folder / "extra.yaml"
        extra.write_text(EXTRA)
        url = self.provision.serve("/extra.yaml", extra)
        node = Node(self, more=f'  manifests: [{{url: "{url}", sha256: {sha256(extra)}}}]')
        self.assertNotIn("drop large packets", node.good())
        self.check_root(node)
        self.check_cluster(node)
        with Pods(node) as pods:
            self.assertEqual(pods.get("racks.example.com", "r7", "-n", "racks")["size"], 42)
        before = node.state()
        said = node.good()
        self.assertIn("already", said)
        after = node.state()
        self.assertEqual({p for p in before if "etcd" not in p and before[p] != after.get(p)}, set())
        self.check_other_address(node)
        self.check_other_versions(node)

    def check_other_address(self, node):
        """etcd's member, the static pods and the certificates go on to have the same one."""
        before = node.state()
        role = (node.folder / "role.yaml").read_text()
        (node.folder / "role.yaml").write_text(role.replace(f"advertiseAddress: {ADDRESS}", "advertiseAddress: 192.0.2.99"))
        self.assertRegex(node.good(), f"made with the address {ADDRESS}, and the node will have 192.0.2.99")
        after = node.state()
        self.assertEqual({p for p in before if "kubernetes/" in p and before[p] != after.get(p)}, set())

    def check_other_versions(self, node):
        """A control plane keeps its version, kubelet included, and is never held for it: member.py has more."""
        def pods():
            return {path: state for path, state in node.state().items() if "kubernetes/" in path}

        before, minor = pods(), int(self.version.split(".")[1])
        for kubelet, version in (("own", self.version), ("newer", f"1.{minor + 1}.0"), ("older", f"1.{minor - 1}.0")):
            path = self.folder / kubelet
            path.write_text(kubelet)
            url = self.provision.serve(f"/{kubelet}", path)
            node.write_role(version=version, artifacts=(
                f'{self.artifacts}- {{url: "{url}", sha256: {sha256(path)}, path: /usr/local/bin/kubelet}}\n'))
            said = node.good()
            self.assertEqual(f"asks for Kubernetes {version}, this machine keeps {self.version}" in said, kubelet != "own")
            self.assertEqual((node.read("usr/local/bin/kubelet"), pods()), ("own", before))

    def test_address_of_the_installed_os(self):
        """The initramfs has a lease, and the OS an address of another network: whatever is made has the latter."""
        lease = "198.51.100.7"
        node = Node(self)
        role = (node.folder / "role.yaml").read_text()
        (node.folder / "role.yaml").write_text(role.replace(f"  advertiseAddress: {ADDRESS}\n", ""))
        mac = re.search("mac: (.*)}", self.match).group(1)
        (node.folder / "facts").write_text(
            f"target.network_manager=netplan\nnic.0.name=eth0\nnic.0.mac={mac}\nlease.known=true\nlease.link=eth0\n"
            f"lease.mac={mac}\nlease.address={lease}\nlease.prefix_len=24\n")
        for path, text in (
                ("etc/netplan/01.yaml", "network: {version: 2, ethernets: {eno1: {}, eno2: {}}, bonds: {bond0: "
                 f"{{interfaces: [eno1, eno2], addresses: [{ADDRESS}/24]}}}}}}\n"),
                ("etc/debian_version", "13.2\n")):
            (node.root / path).parent.mkdir(exist_ok=True)
            (node.root / path).write_text(text)
        # The keys are there, and so are the programs: step_run has no network.
        for part in PARTS:
            (node.root / "etc/kubernetes/pki" / part).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(self.folder / "pki" / part, node.root / "etc/kubernetes/pki" / part)
        for name in ("etcd", "kube-apiserver"):
            shutil.copy(self.bin / name, node.root / "usr/local/bin")
        (node.folder / "run").mkdir()
        done = subprocess.run(
            self.network.inside(TOP / "build/host/golden/step_run", node.folder / "run", node.root, node.folder / "role.yaml",
                                node.folder / "facts", "network", "kubelet", "cluster"),
            capture_output=True, text=True, timeout=600)
        self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)
        self.assertIn(f"--node-ip={ADDRESS}", node.read("var/lib/kubelet/kubeadm-flags.env"))
        self.assertEqual([str(path) for path in node.root.rglob("*")
                          if path.is_file() and lease.encode() in path.read_bytes()], [])
        self.check_root(node)
        self.check_cluster(node)

    def test_killed_at_any_point(self):
        """kill -9 of the agent takes its servers along; the next run makes the cluster."""
        node = Node(self)
        both, data = {"etcd", "kube-apiserver"}, "var/lib/etcd/member"
        # What is there by then, a word in it, and the servers that run: events, for a machine's speed varies.
        points = [("etc/kubernetes/pki/ca.key", b"", set()), ("etc/kubernetes/kubelet.conf", b"", set()),
                  ("var/lib/etcd/promenade-bootstrap", b"", set()), ("var/log/promenade/etcd.log", b"", set()),
                  (f"{data}/snap/db", b"", {"etcd"}), ("var/log/promenade/kube-apiserver.log", b"", both),
                  (f"{data}/wal", b"/registry/clusterrolebindings/kubeadm:cluster-admins", both),
                  (f"{data}/wal", b"/registry/configmaps/kube-system/kubeadm-config", both)]
        for path, word, running in points:
            if path.startswith("var/log"):
                (node.root / path).unlink(missing_ok=True)
            with self.subTest(path=path, word=word):
                self.kill_when(node, path, word, running)
        node.good()
        self.check_root(node)
        self.check_cluster(node)

    def test_api_server_that_gave_up(self):
        """On a slow machine kube-apiserver ends by itself: it is started again, as kubelet would."""
        node = Node(self)
        process = node.start()
        try:
            self.wait_for(process, "etcd", node, "var/lib/etcd/member/snap/db")
            server = self.wait_for(process, "kube-apiserver", node, "var/log/promenade/kube-apiserver.log")
            etcd = self.wait_for(process, "etcd", node, "var/log/promenade/etcd.log")
            os.kill(etcd, signal.SIGSTOP)
            within(170, lambda: server not in self.processes())
            os.kill(etcd, signal.SIGCONT)
            again = self.wait_for(process, "kube-apiserver", node, "var/log/promenade/kube-apiserver.log")
            self.assertNotEqual(again, server)
        except BaseException:
            process.kill()
            raise
        status, said = node.finish(process)
        self.assertEqual(status, 0, said)
        self.check_root(node)
        self.check_cluster(node)

    def wait_for(self, process, name, node, path, limit=300):
        """Id of a server that runs and has made a file."""
        return until(f"{name} runs", lambda: node.exists(path) and self.server_ids().get(name), limit, process=process, pause=0.01)

    @staticmethod
    def undo_the_end(node):
        """As a kill right after the record leaves it."""
        shutil.rmtree(node.root / "etc/kubernetes/manifests")
        (node.root / "var/lib/etcd/promenade-bootstrap").write_text("")

    def test_killed_after_the_record(self):
        """Before every file that is written then, and before the marker goes."""
        node = Node(self)
        node.good()
        self.provision.asked.clear()
        self.undo_the_end(node)
        for name in lab.COMPONENTS:
            node.killed(FAULT_KILL_OPEN=f"1:.{name}.yaml.")
            self.assertFalse(node.exists(f"etc/kubernetes/manifests/{name}.yaml"))
        said = node.good()
        self.assertIn("static pods", said)
        self.assertNotIn("/credential/cp1.json", self.provision.asked)
        self.check_root(node)

    def test_clock_off_by_a_year(self):
        """In a running OS, whose clock is not the agent's business: nothing is made by it."""
        node = Node(self)
        node.refused("not valid yet|not yet valid", "this machine's clock", agent=CLOCK, BOOT_CLOCK=-YEAR)
        node.refused(rf"clock is 315\d+ s ahead of that of '{self.provision.url('/')}'",
                     "NTP client", agent=CLOCK, BOOT_CLOCK=YEAR)
        self.assertFalse(node.exists("etc/kubernetes/pki"))
        self.assertFalse(node.exists("var/lib/etcd"))

    def test_one_time_credential(self):
        """The second attempt takes the CA from the root: the URL would refuse."""
        node = Node(self, credential=self.provision.serve("/once.json", self.secret_of(self.folder / "pki")))
        self.kill_when(node, "var/log/promenade/etcd.log", b"", set())
        self.provision.serve("/once.json", 403)
        node.good()
        self.check_root(node)

    def test_programs_from_archives(self):
        """The very bytes of the images: etcd and kube-apiserver out of OCI archives."""
        made = json.loads(subprocess.run(
            [sys.executable, HERE / "images/images.py", "--bin", self.bin, "--out", self.folder / "images",
             "etcd", "kube-apiserver"], capture_output=True, text=True, check=True).stdout)
        archives = "".join(
            f'\n  - {{url: "{self.provision.serve("/" + i["name"] + ".tar", pathlib.Path(i["path"]))}", '
            f'sha256: {i["sha256"]}}}' for i in made)
        etcd = next(i["image"] for i in made if i["name"] == "etcd")
        # An artifact of that name is not what the static pod will run.
        other = self.folder / "other"
        other.write_text("no etcd")
        artifacts = (f'- {{url: "{self.provision.serve("/other", other)}", sha256: {sha256(other)}, '
                     'path: /usr/local/bin/etcd, mode: "0755"}')
        node = Node(self, artifacts=artifacts, etcd=etcd, more=f"  archives:{archives}")
        node.good()
        self.check_root(node)
        self.check_cluster(node)

    # What is refused, each with its reason

    def test_foreign_data(self):
        node = Node(self)
        (node.root / "var/lib/etcd/member/wal").mkdir(parents=True)
        (node.root / "var/lib/etcd/member/wal/0.wal").write_text("precious")
        node.refused("/var/lib/etcd.*no bootstrap of this agent made", "to a backup directory")
        self.assertEqual(node.read("var/lib/etcd/member/wal/0.wal"), "precious")
        self.assertFalse(node.exists("etc/kubernetes/pki"))

    def test_data_of_another_machine(self):
        node = Node(self)
        (node.root / "var/lib/etcd/member").mkdir(parents=True)
        (node.root / "var/lib/etcd/promenade-bootstrap").write_text("machine=other\nnode=cp1\n")
        node.refused("machine 'other' became a control plane", "put the disk back")
        self.assertTrue(node.exists("var/lib/etcd/member"))

    def test_record_without_data(self):
        node = Node(self)
        mac = re.search("mac: (.*)}", self.match).group(1)
        (node.root / "etc/promenade").mkdir()
        record = node.root / "etc/promenade/bootstrap"
        record.write_text(f"machine={mac}\nnode=cp1\ncaCertHash={self.pin}\n")
        node.refused("etcd's data is not in", "restore a snapshot")
        record.write_text(f"machine={mac}\nnode=cp1\ncaCertHash=sha256:{'12' * 32}\n")
        node.refused("control plane of another cluster", "caCertHashes")

    def test_on_the_running_system(self):
        """A cloud VM: no mounted root, no second control plane beside one that runs, and an address that the
        role cannot know."""
        node = Node(self)
        role = (node.folder / "role.yaml").read_text()
        (node.folder / "role.yaml").write_text(role.replace(f"  advertiseAddress: {ADDRESS}\n", ""))
        self.network.run("ip", "addr", "add", f"{ADDRESS}/32", "dev", "lo")
        self.network.run("ip", "route", "add", "default", "dev", "lo")
        with self.network.entered():
            other = socket.create_server(("127.0.0.1", 2379))
        status, said = node.finish(node.start_inside())
        other.close()
        self.assertNotEqual(status, 0, said)
        self.assertRegex(said, "port 2379 of this machine is taken: a control plane runs here already")
        status, said = node.finish(node.start_inside())
        self.network.run("ip", "route", "del", "default")
        self.assertEqual(status, 0, said)
        self.assertIn(f"--node-ip={ADDRESS}", node.read("var/lib/kubelet/kubeadm-flags.env"))
        self.check_root(node)
        self.check_cluster(node)

    def test_no_match(self):
        Node(self, match="").refused("must name its machine")

    def test_credential_of_another_cluster(self):
        node = Node(self, pins=json.dumps(["sha256:" + "12" * 32]))
        node.refused("pin|sha256:")
        self.assertFalse(node.exists("var/lib/etcd/member"))

    def test_server_that_does_not_start(self):
        """The reason is the server's own, out of its log; nothing runs on."""
        node = Node(self, artifacts=self.artifacts.replace("/usr/local/bin/kube-apiserver",
                                                           "/usr/local/bin/other"))
        node.refused("kube-apiserver.*neither among 'artifacts' nor in 'cluster.archives'")
        self.assertEqual(self.servers(), [])
        api_server = self.artifacts.splitlines(keepends=True)[1]
        node.write_role(artifacts=api_server + api_server.replace("bin/kube-apiserver,", "bin/etcd,"))
        node.refused("etcd ended by itself .*unknown flag")
        self.assertEqual(self.servers(), [])
        # A newer one than the static pod's, which could not open its data.
        node.write_role(etcd="registry.k8s.io/etcd:3.6.8-0")
        node.refused("etcd that the role brings is of version 3", "static pod will run 'registry.k8s.io/etcd:3.6")
        older = re.sub("[0-9]+(?=[.][0-9]+$)", lambda minor: str(int(minor.group()) - 1), self.version)
        node.write_role(version=older)
        node.refused(f"kube-apiserver that the role brings is of version v{self.version}", older)
        self.assertEqual(self.servers(), [])
        node.write_role()
        node.good()


if __name__ == "__main__":
    unittest.main(verbosity=2)
