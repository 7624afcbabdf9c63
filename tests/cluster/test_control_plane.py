# SPDX-License-Identifier: MIT
"""A machine joins, by `promenade apply --root`, as a further control plane of a cluster that real kubeadm
made; then the processes of its static pods run, and `promenade promote` gives its etcd the vote. Every
machine is a network namespace, the ports are the usual ones. Needs root."""
import base64
import json
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import unittest

import lab
from testrig import namespace, x509
from testrig.commands import run
from testrig.disk import CLOCK, FAULT, Candidate, Disk
from testrig.site import Provision
from testrig.wait import until
from testrig.x509 import openssl

AGENT = Disk.agent
YEAR = 366 * 86400
FIRST, SECOND = "192.0.2.10", "192.0.2.11"
# A connection to an address of the own machine comes from that address, and etcd compares it with the
# certificate: each has them all.
EXTRAS = ("192.0.2.22", "192.0.2.23", "192.0.2.24")
PARTS = ("ca.crt", "ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.pub", "sa.key", "etcd/ca.crt",
         "etcd/ca.key")
ROLE = """apiVersion: promenade/v1
kind: Role
name: cp2
node: {{swap: keep, pinAddress: false, engine: {{name: none}},
  kubelet: {{binary: /usr/local/bin/kubelet, labels: {{example.com/rack: r7}}, taints: ["example.com/gpu=yes:NoSchedule"]}}}}
cluster:
  action: join
  role: control-plane
  version: "{version}"
  endpoint: https://{first}:6443
  advertiseAddress: {second}
  caCertHashes: ["{pin}"]
{secret}
  exposeCAKeys: true
  timeouts: {{api: {api}, etcd: {etcd}}}
{more}
"""
UNIT = "etc/systemd/system/promenade-promote.service"
LINK = "etc/systemd/system/multi-user.target.wants/promenade-promote.service"
NOTES, MARKER, RECORD = "etc/promenade/promote", "var/lib/etcd/promenade-join", "etc/promenade/control-plane"


def hear(process, words, limit=240):
    """Reads what a process says until a line has the words."""
    guard = threading.Timer(limit, process.kill)
    guard.start()
    said = []
    try:
        for line in process.stdout:
            said.append(line)
            if words in line:
                return
    finally:
        guard.cancel()
    raise AssertionError(f"never said '{words}': {''.join(said)}")


class Extra:
    """A further etcd member at an address of the first machine, made by etcdctl."""

    def __init__(self, tests, name, address):
        self.tests, self.name, self.address = tests, name, address
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=tests.folder))
        self.process = None
        subprocess.run(["ip", "addr", "replace", f"{address}/32", "dev", "lo"], check=True)
        self.certificate = x509.Certificate(tests.cluster.pki / "etcd/ca").issue(
            self.folder / name, ",".join(f"IP:{one}" for one in (FIRST, *EXTRAS)), extensions="extendedKeyUsage=clientAuth,serverAuth")

    def join(self):
        """Added as a learner, started, and promoted."""
        tests = self.tests
        said = tests.etcdctl("member", "add", self.name, "--learner", f"--peer-urls=https://{self.address}:2380")
        self.cluster = re.search('ETCD_INITIAL_CLUSTER="(.*)"', said).group(1)
        self.start()
        tests.addCleanup(self.leave)
        until(lambda: f"{self.name} gets a vote: {lab.tail(self.folder / 'log')}", lambda: (member := tests.member(self.name))
              and not tests.etcdctl("member", "promote", f"{member['ID']:x}", check=False).returncode, 180, pause=0.5)
        return self

    def start(self):
        pki, urls = self.tests.cluster.pki / "etcd", f"https://{self.address}"
        flags = {"name": self.name, "data-dir": self.folder / "data", "listen-client-urls": urls + ":2379",
                 "advertise-client-urls": urls + ":2379", "listen-peer-urls": urls + ":2380",
                 "initial-advertise-peer-urls": urls + ":2380", "initial-cluster": self.cluster,
                 "initial-cluster-state": "existing", "cert-file": self.certificate.crt,
                 "key-file": self.certificate.key, "trusted-ca-file": pki / "ca.crt", "client-cert-auth": "true",
                 "peer-cert-file": self.certificate.crt, "peer-key-file": self.certificate.key,
                 "peer-trusted-ca-file": pki / "ca.crt", "peer-client-cert-auth": "true"}
        with (self.folder / "log").open("ab") as log:
            self.process = subprocess.Popen(
                [self.tests.bin / "etcd", *(f"--{k}={v}" for k, v in flags.items())], stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, preexec_fn=lab.die_with_parent)

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def leave(self):
        """Out of the cluster for good; it must run, or two members might be half of them."""
        url = f"https://{self.address}:2380"
        member = next((m for m in self.tests.members() if m["peerURLs"] == [url]), None)
        if member and self.process.poll() is not None:
            self.start()
        if member:
            self.tests.etcdctl("member", "remove", f"{member['ID']:x}")
        self.stop()


class Node(Candidate):
    """The second machine: a root to be prepared, and the agent that does it."""

    def __init__(self, tests):
        super().__init__(tests)
        self.host = tests.second

    def start(self, agent=AGENT, env=None, secret=None, **more):
        values = {"version": self.tests.version, "first": FIRST, "second": SECOND, "pin": self.tests.pin,
                  "secret": f"  credential: {{url: \"{self.tests.credential}\"}}", "api": 180, "etcd": 180,
                  "more": "", **more}
        if secret:
            values["secret"] = "".join(f'  {key}: {{url: "{url}"}}\n' for key, url in secret.items())
        (self.folder / "role.yaml").write_text(ROLE.format(**values))
        return self.begin("apply", self.folder / "role.yaml", agent=agent, **(env or {}))

    def killed(self, point):
        """By the fault agent, before it opens a file: N:TEXT, the N-th with TEXT in its path."""
        super().killed(env={"FAULT_KILL_OPEN": point})

    def refused(self, *patterns, **more):
        """Ends badly, with one line that has all the patterns, and has no place in etcd."""
        last = super().refused(*patterns, **more)
        self.tests.assertFalse(list(self.root.glob("etc/kubernetes/manifests/*")), last)
        self.tests.assertFalse(self.exists(RECORD), last)
        return last

    def state(self):
        """Every file that matters after the pivot, with its mode and time."""
        return {str(p.relative_to(self.root)): (p.lstat().st_mode, p.lstat().st_mtime_ns)
                for top in ("etc", "var/lib") for p in sorted((self.root / top).rglob("*"))
                if not p.is_dir() and "journal" not in p.name and "member" not in p.parts}

    def promote(self):
        """What the unit runs, with the root for /."""
        self.tests.assertIn("ExecStart=/usr/local/sbin/promenade promote\n", self.read(UNIT))
        return subprocess.Popen(self.tests.second.inside(AGENT, "promote", "--root", self.root),
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                text=True)


class Pods:
    """The commands of the static pods in the second machine's namespace."""

    def __init__(self, node):
        self.node, self.processes = node, {}

    def command(self, name):
        text = self.node.read(f"etc/kubernetes/manifests/{name}.yaml")
        words = re.findall(r"^    - (kube-apiserver|etcd|--.*)$", text, re.MULTILINE)
        words = [word.strip("'\"").replace("=/etc/", f"={self.node.root}/etc/")
                 .replace("=/var/", f"={self.node.root}/var/") for word in words]
        return [self.node.tests.bin / name, *words[1:]]

    def start(self, name):
        with (self.node.folder / f"{name}.log").open("ab") as log:
            self.processes[name] = subprocess.Popen(
                self.node.tests.second.inside(*self.command(name)), stdin=subprocess.DEVNULL, stdout=log,
                stderr=log, preexec_fn=lab.die_with_parent)

    def stop(self, name):
        process = self.processes.pop(name)
        process.terminate()
        try:
            process.wait(20)
        except subprocess.TimeoutExpired:  # an API server without etcd shuts down for minutes
            process.kill()
            process.wait()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        tests = self.node.tests
        member = tests.member("cp2")
        # While it still runs: alone, the other one would have no quorum.
        if member and "etcd" in self.processes:
            tests.etcdctl("member", "remove", f"{member['ID']:x}")
        for name in sorted(self.processes, reverse=True):  # etcd last
            self.stop(name)


class ControlPlane(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="control-plane."))
        cls.bin = lab.binaries().resolve()
        first, cls.second = namespace.Host(), namespace.Host()
        cls.addClassCleanup(first.close)
        cls.addClassCleanup(cls.second.close)
        cls.enterClassContext(first.entered())
        run("sh", "-ec", f"ip link add br0 up type bridge; ip address add {FIRST}/24 dev br0")
        cls.second.plug("wire", "br0", f"{SECOND}/24")
        cls.provision = Provision(cls.folder, FIRST)
        cls.cluster = lab.Lab(cls.folder / "lab", cls.bin, address=FIRST, scheduler=False, keys="ECDSA-P256",
                              sans=("api.example", *EXTRAS), usual_ports=True).start()
        cls.pin = cls.cluster.describe()["ca_hash"]
        cls.version = cls.cluster.version().removeprefix("v")
        cls.secrets = [cls.cluster.token.split(".")[1], cls.cluster.certificate_key]
        cls.secrets += [(cls.cluster.pki / name).read_text().splitlines()[2] for name in PARTS
                        if name.endswith(".key")]
        data = {part.replace("/", "-"): base64.b64encode((cls.cluster.pki / part).read_bytes()).decode()
                for part in PARTS}
        cls.credential = cls.provision.serve("/credential/cp2.json", json.dumps(
            {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "cp2"}, "data": data}))

    @classmethod
    def tearDownClass(cls):
        cls.cluster.stop()
        cls.provision.close()
        shutil.rmtree(cls.folder)

    def setUp(self):
        self.addCleanup(self.clean)

    def clean(self):
        """The cluster as it was before the test."""
        for member in self.members():
            if member.get("name") != "cp1":
                self.etcdctl("member", "remove", f"{member['ID']:x}")
        self.cluster.kubectl("delete", "node", "cp2", "--ignore-not-found")

    def no_secrets(self, text):
        for secret in self.secrets:
            self.assertNotIn(secret, text)
        self.assertNotIn("PRIVATE KEY", text)

    def etcdctl(self, *words, check=True, limit=180):
        """Its output; tried again while etcd wants its voters connected for 5 s. check: else its result."""
        pki, tries = self.cluster.pki / "etcd", []

        def succeeds():
            tries.append(subprocess.run(
                [self.bin / "etcdctl", f"--endpoints=https://{FIRST}:2379", f"--cacert={pki}/ca.crt",
                 f"--cert={pki}/healthcheck-client.crt", f"--key={pki}/healthcheck-client.key",
                 "--command-timeout=20s", *words], capture_output=True, text=True, check=False))
            return not check or not tries[-1].returncode
        until(lambda: f"etcdctl {' '.join(words)}: {tries[-1].stderr}", succeeds, limit, pause=0.5)
        return tries[-1].stdout if check else tries[-1]

    def members(self):
        return json.loads(self.etcdctl("member", "list", "-w", "json"))["members"]

    def member(self, name):
        return next((m for m in self.members() if m.get("name") == name), None)

    def second_kubectl(self, *words, check=True):
        """kubectl of the second machine, at its own API server."""
        return self.cluster.kubectl("--server", f"https://{SECOND}:6443", *words, check=check)

    # What is looked at

    @staticmethod
    def initial_cluster(node):
        return set(re.search("--initial-cluster=(.*)\n", node.read(
            "etc/kubernetes/manifests/etcd.yaml")).group(1).split(","))

    def check_files(self, node):
        """What kubeadm would have written, and the promotion."""
        manifests = node.root / "etc/kubernetes/manifests"
        self.assertEqual(sorted(p.name for p in manifests.iterdir()),
                         sorted(f"{name}.yaml" for name in lab.COMPONENTS))
        etcd = node.read("etc/kubernetes/manifests/etcd.yaml")
        self.assertEqual(self.initial_cluster(node), {f"cp1=https://{FIRST}:2380", f"cp2=https://{SECOND}:2380"})
        self.assertIn("--initial-cluster-state=existing\n", etcd)
        said = self.cluster.run("kubeadm", "certs", "check-expiration", "--cert-dir",
                                node.root / "etc/kubernetes/pki")
        for name in ("apiserver", "apiserver-etcd-client", "apiserver-kubelet-client", "etcd-healthcheck-client",
                     "etcd-peer", "etcd-server", "front-proxy-client"):
            self.assertRegex(said, rf"(?m)^{name} .* 36[345]d .* no *$")
        names = openssl("x509", "-noout", "-ext", "subjectAltName", "-in",
                        node.root / "etc/kubernetes/pki/apiserver.crt")
        for name in ("DNS:cp2", "DNS:api.example", f"IP Address:{SECOND}", f"IP Address:{FIRST}",
                     "IP Address:10.96.0.1"):
            self.assertIn(name, names)
        for name in ("admin", "controller-manager", "scheduler", "kubelet"):
            self.assertTrue(node.exists(f"etc/kubernetes/{name}.conf"))
        shared = self.cluster.objects("-n", "kube-system", "configmap", "kubelet-config")["data"]["kubelet"]
        for line in ("clusterDNS:", "rotateCertificates: true", "staticPodPath: /etc/kubernetes/manifests"):
            self.assertIn(line, shared)
            self.assertIn(line, node.read("var/lib/kubelet/config.yaml"))
        self.assertEqual((node.root / "var/lib/etcd").stat().st_mode & 0o777, 0o700)
        self.assertIn("WantedBy=multi-user.target\n", node.read(UNIT))
        self.assertEqual(str((node.root / LINK).readlink()), "../promenade-promote.service")
        self.assertIn(f"caCertHash={self.pin}\n", node.read(RECORD))
        for path in (NOTES, MARKER, RECORD, "var/lib/promenade/journal"):
            self.no_secrets(node.read(path))

    def check_node(self):
        this = self.cluster.objects("node", "cp2")
        self.assertIn("node-role.kubernetes.io/control-plane", this["metadata"]["labels"])
        self.assertEqual(this["metadata"]["labels"]["example.com/rack"], "r7")
        taints = {(t["key"], t["effect"]) for t in this["spec"]["taints"]}
        self.assertLessEqual({("node-role.kubernetes.io/control-plane", "NoSchedule"),
                              ("example.com/gpu", "NoSchedule")}, taints)
        ready = [c for c in this["status"]["conditions"] if c["type"] == "Ready"]
        self.assertEqual([(c["status"], c["reason"]) for c in ready], [("False", "Provisioning")])

    def check_learner(self):
        """One unstarted learner at our address, beside the one voter."""
        members = self.members()
        self.assertEqual(len(members), 2, members)
        new = next(m for m in members if m.get("name") != "cp1")
        self.assertEqual((new["peerURLs"], new.get("isLearner")), ([f"https://{SECOND}:2380"], True))

    def check_joined(self, node):
        self.check_files(node)
        self.check_node()
        self.check_learner()

    # What goes well

    def test_join_start_promote(self):
        """The whole way, until both API servers say the same."""
        node = Node(self)
        node.good()
        self.check_joined(node)
        with Pods(node) as pods:
            promotion = node.promote()
            hear(promotion, "has not started yet")
            pods.start("kube-apiserver")
            pods.start("etcd")
            said = promotion.communicate(timeout=240)[0]
            self.assertEqual(promotion.returncode, 0, said)
            self.assertFalse(self.member("cp2").get("isLearner"))
            for path in (UNIT, LINK, NOTES, MARKER):
                self.assertFalse(node.exists(path), path)
            self.wait_second(pods)
            self.compare_servers()
            said = node.good()
            self.assertRegex(said, "done: 0 step")

    def wait_second(self, pods):
        """The static pod's API server, which kubelet starts again when it ends."""
        def serves():
            if pods.processes["kube-apiserver"].poll() is not None:
                pods.start("kube-apiserver")
            return self.second_kubectl("get", "--raw", "/readyz", check=False) == "ok"
        until(lambda: lab.tail(pods.node.folder / "kube-apiserver.log"), serves, 240, pause=0.5)

    def compare_servers(self):
        self.cluster.kubectl("create", "configmap", "by-first", "--from-literal=a=1")
        self.second_kubectl("create", "configmap", "by-second", "--from-literal=a=2")
        self.addCleanup(self.cluster.kubectl, "delete", "configmap", "by-first", "by-second")
        for kind in ("configmaps,secrets,roles,rolebindings,serviceaccounts", "clusterrolebindings", "nodes"):
            seen = [sorted((o["kind"], o["metadata"]["name"], o["metadata"]["uid"]) for o in json.loads(
                ask("get", kind, "-A", "-o", "json"))["items"])
                for ask in (self.cluster.kubectl, self.second_kubectl)]
            self.assertEqual(seen[0], seen[1])
            self.assertTrue(seen[0])

    def test_second_run_changes_nothing(self):
        node = Node(self)
        node.good()
        before, asked = node.state(), len(self.provision.asked)
        members = self.members()
        said = node.good()
        self.assertRegex(said, "done: 0 step")
        self.assertEqual(node.state(), before)
        self.assertEqual(self.members(), members)
        self.assertEqual(len(self.provision.asked), asked)

    def test_boots_while_the_cluster_is_down(self):
        node = Node(self)
        node.good()
        for name in ("kube-apiserver", "etcd"):
            self.cluster.end(name)
        try:
            self.assertRegex(node.good(), "done: 0 step")
        finally:
            self.cluster.spawn("etcd")
            self.cluster.spawn("kube-apiserver")
            self.cluster.wait("kube-apiserver", "/readyz")

    def by_token(self, key=None):
        token = self.cluster.new_token()
        self.secrets.append(token.split(".")[1])
        self.cluster.wait_cluster_info()
        return {"token": self.provision.serve(f"/token/{self._testMethodName}", token),
                "certificateKey": self.provision.serve(f"/key/{self._testMethodName}",
                                                       key or self.cluster.certificate_key)}

    def test_token_and_uploaded_keys(self):
        node = Node(self)
        node.good(secret=self.by_token())
        self.check_joined(node)

    def test_wrong_certificate_key(self):
        Node(self).refused("kubeadm-certs", "certificateKey", secret=self.by_token("ab" * 32))

    def test_uploaded_keys_are_gone(self):
        secret = self.by_token()
        self.cluster.kubectl("-n", "kube-system", "delete", "secret", "kubeadm-certs")
        try:
            Node(self).refused("two hours", "upload-certs --upload-certs", secret=secret)
        finally:
            self.cluster.phase("upload-certs", "--upload-certs", "--kubeconfig", self.cluster.admin_conf)

    def test_api_down_for_a_while(self):
        node = Node(self)
        self.cluster.end("kube-apiserver")
        process = node.start(api=300)
        hear(process, "state=wait")
        self.cluster.spawn("kube-apiserver")
        self.cluster.wait("kube-apiserver", "/readyz")
        status, said = node.finish(process)
        self.assertEqual(status, 0, said)
        self.check_joined(node)

    def test_etcd_by_its_pods(self):
        """kubeadm's annotation leads to etcd where nothing answers beside the API servers."""
        found = next(self.cluster.folder.glob("manifests/**/etcd.yaml"))
        pod = re.sub(r"advertise-client-urls: \S+", f"advertise-client-urls: https://{FIRST}:2379",
                     found.read_text())
        (self.folder / "pod.yaml").write_text(pod)
        self.cluster.kubectl("create", "-f", self.folder / "pod.yaml")
        self.addCleanup(self.cluster.kubectl, "-n", "kube-system", "delete", "pod", "etcd", "--force",
                        "--grace-period=0")
        node = Node(self)
        node.good()
        self.check_joined(node)

    # Killed

    def lines(self, node):
        return len(node.read("var/lib/promenade/journal").splitlines())

    def test_killed_at_every_journal_line(self):
        node = Node(self)
        node.good(agent=FAULT)
        count, killed = self.lines(node), 0
        self.clean()
        node = Node(self)
        for line in range(1, count + 1):
            status, said = node.finish(node.start(agent=FAULT, env={"FAULT_KILL_LINE": str(line)}))
            self.assertIn(status, (0, -signal.SIGKILL, 128 + signal.SIGKILL), said)
            killed += status != 0
            if status == 0:
                break
        self.assertGreater(killed, 8)
        node.good()
        self.check_joined(node)

    def at_the_join(self):
        """A machine of which all is done but the join."""
        node = Node(self)
        node.good(agent=FAULT)
        lines = node.read("var/lib/promenade/journal").splitlines()
        begin = next(i for i, line in enumerate(lines, 1) if "step=cluster state=begin" in line)
        self.clean()
        node = Node(self)
        node.finish(node.start(agent=FAULT, env={"FAULT_KILL_LINE": str(begin)}))
        self.assertFalse(node.exists("etc/kubernetes/pki"))
        return node

    def copy(self, node):
        new = Node(self)
        shutil.rmtree(new.root)
        subprocess.run(["cp", "-a", node.root, new.root], check=True)
        return new

    def test_killed_at_effects_of_the_join(self):
        """Before one change in ten of all that the join makes of the root, each on a root of its own."""
        start, log = self.at_the_join(), self.folder / "effects"
        self.copy(start).good(agent=FAULT, env={"FAULT_LOG": str(log)})
        count, killed = len(log.read_text().splitlines()), 0
        for at in range(count - 2, 0, -max(1, count // 10)):
            self.clean()
            with self.subTest(at=at, of=count):
                node = self.copy(start)
                status, said = node.finish(node.start(agent=FAULT, env={"FAULT_KILL_AT": str(at)}))
                self.assertIn(status, (-signal.SIGKILL, 128 + signal.SIGKILL), said)
                killed += 1
                node.good()
                self.check_joined(node)
        self.assertGreaterEqual(killed, 10)

    def test_killed_after_it_was_added(self):
        """The learner is there, and nothing on the disk says which it is."""
        node = Node(self)
        node.killed("2:.promenade-join.")
        self.assertNotIn("member=", node.read(MARKER))
        before = self.members()
        self.assertEqual(len(before), 2)
        node.good()
        self.assertEqual(self.members(), before)
        self.check_joined(node)

    def test_killed_before_the_record_and_booted(self):
        """Its etcd runs and votes by then; the agent knows it for its own all the same."""
        node = Node(self)
        node.killed("1:.control-plane.")
        self.assertFalse(node.exists(RECORD))
        with Pods(node) as pods:
            pods.start("etcd")
            self.promoted(node)
            before = self.members()
            node.good()
            self.assertEqual(self.members(), before)
            self.assertTrue(node.exists(RECORD))
            self.promoted(node)
            for path in (UNIT, LINK, NOTES, MARKER):
                self.assertFalse(node.exists(path), path)
            self.assertRegex(node.good(), "done: 0 step")

    def promoted(self, node):
        promotion = node.promote()
        said = promotion.communicate(timeout=240)[0]
        self.assertEqual(promotion.returncode, 0, said)

    # etcd's other members

    def test_stale_member_of_the_name(self):
        stale = Extra(self, "cp2", "192.0.2.22").join()
        node = Node(self)
        node.refused("member 'cp2'", "runs at https://192.0.2.22:2379", "correct the role's name")
        Extra(self, "cp3", "192.0.2.23").join()
        stale.stop()
        node.good()
        self.check_beside_third(node)

    def check_beside_third(self, node):
        self.assertEqual(sorted(m.get("name", "") for m in self.members()), ["", "cp1", "cp3"])
        self.assertEqual(self.initial_cluster(node), {
            f"cp1=https://{FIRST}:2380", "cp3=https://192.0.2.23:2380", f"cp2=https://{SECOND}:2380"})

    def test_stale_member_at_the_address(self):
        """The machine was installed anew: etcd had it as a voter that ran."""
        node = Node(self)
        node.good()
        with Pods(node) as pods:
            pods.start("etcd")
            self.promoted(node)
            Extra(self, "cp3", "192.0.2.23").join()
            pods.stop("etcd")
            again = Node(self)
            again.good()
            self.check_beside_third(again)

    def test_second_learner(self):
        self.etcdctl("member", "add", "other", "--learner", "--peer-urls=https://192.0.2.33:2380")
        other = next(m for m in self.members() if m.get("isLearner"))
        node = Node(self)
        node.refused("one learner at a time", f"{other['ID']:x}", "192.0.2.33", "promenade etcd remove", etcd=15)
        process = node.start()
        hear(process, "to get its vote")
        self.etcdctl("member", "remove", f"{other['ID']:x}")
        status, said = node.finish(process)
        self.assertEqual(status, 0, said)
        self.check_joined(node)

    def test_a_voter_is_down(self):
        Extra(self, "cp3", "192.0.2.23").join()
        third = Extra(self, "cp4", "192.0.2.24").join()
        third.stop()
        node = Node(self)
        node.refused("voter 'cp4'", etcd=12)
        third.start()
        node.good()
        self.check_files_of_four(node)

    def check_files_of_four(self, node):
        self.assertEqual(self.initial_cluster(node), {f"{name}=https://{address}:2380" for name, address in (
            ("cp1", FIRST), ("cp2", SECOND), ("cp3", "192.0.2.23"), ("cp4", "192.0.2.24"))})
        self.assertEqual(node.read(NOTES).count("endpoint="), 3)

    def test_data_wiped_by_a_removal(self):
        """Removed by somebody between the join and its end: joined anew, with clean data."""
        node = Node(self)
        node.good()
        (node.root / RECORD).unlink()
        (node.root / "var/lib/etcd/member/wal").mkdir(parents=True)
        self.etcdctl("member", "remove", re.search("member=(.*)", node.read(MARKER)).group(1))
        node.good()
        self.check_joined(node)
        self.assertFalse(node.exists("var/lib/etcd/member"))

    def test_removed_before_the_promotion(self):
        node = Node(self)
        node.good()
        self.etcdctl("member", "remove", re.search("member=(.*)", node.read(MARKER)).group(1))
        promotion = node.promote()
        said = promotion.communicate(timeout=240)[0]
        self.assertNotIn(promotion.returncode, (0, 3), said)
        self.assertIn("somebody removed 'cp2'", said)
        self.assertIn("join anew", node.good())
        self.check_joined(node)

    def test_promotion_gives_up_and_stays(self):
        """etcd never starts: the unit is tried again, by systemd and at the next boot."""
        node = Node(self)
        node.good()
        (node.root / NOTES).write_text(re.sub("timeout=.*", "timeout=3", node.read(NOTES)))
        promotion = node.promote()
        said = promotion.communicate(timeout=240)[0]
        self.assertEqual(promotion.returncode, 3, said)
        self.assertIn("has not started yet", said)
        for path in (UNIT, LINK, NOTES, MARKER):
            self.assertTrue(node.exists(path), path)

    # What is refused, each with its reason

    def test_foreign_data(self):
        node = Node(self)
        (node.root / "var/lib/etcd/member/wal").mkdir(parents=True)
        (node.root / "var/lib/etcd/member/wal/0.wal").write_text("precious")
        node.refused("/var/lib/etcd.*no join of this agent made")
        self.assertEqual(node.read("var/lib/etcd/member/wal/0.wal"), "precious")
        self.assertFalse(node.exists("etc/kubernetes/pki"))

    def test_data_gone_after_the_join(self):
        node = Node(self)
        node.good()
        shutil.rmtree(node.root / "var/lib/etcd")
        status, said = node.finish(node.start())
        self.assertNotEqual(status, 0)
        self.assertRegex(said.strip().splitlines()[-1], f"etcd's data is not in.*remove '/{RECORD}'")

    def test_role_that_does_not_fit(self):
        Node(self).refused("podSubnet is '10.244.0.0/16'", "cluster.networking.podCIDR: '10.9.0.0/16'",
                           more="  networking: {podCIDR: 10.9.0.0/16}")

    def test_ca_of_another_cluster(self):
        Node(self).refused("pin|sha256:", pin="sha256:" + "12" * 32)

    def test_name_of_a_ready_node(self):
        self.cluster.kubectl("create", "-f", "-", text=json.dumps(
            {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "cp2"}}))
        self.cluster.kubectl("patch", "node", "cp2", "--subresource=status", "-p", json.dumps(
            {"status": {"conditions": [{"type": "Ready", "status": "True", "reason": "KubeletReady"}],
                        "nodeInfo": {"systemUUID": "00000000-0000-0000-0000-000000000001"},
                        "addresses": [{"type": "InternalIP", "address": "192.0.2.99"}]}}))
        Node(self).refused("node 'cp2' is Ready on another machine", "kubectl delete node cp2")
        # It may be booting, and is a member of etcd: the name is not free.
        self.cluster.kubectl("patch", "node", "cp2", "--subresource=status", "-p", json.dumps(
            {"status": {"conditions": [{"type": "Ready", "status": "Unknown", "reason": "NodeStatusUnknown"}]}}))
        Node(self).refused("node 'cp2' is not Ready on another machine", "kubectl delete node cp2")

    def test_clock_off_by_a_year(self):
        """Said by name, wherever it shows; what was done by a right clock before is of use after."""
        node = Node(self)
        node.refused("valid yet", "by this machine's clock", agent=CLOCK, env={"BOOT_CLOCK": str(-YEAR)})
        node.killed("1:.promenade-join.")  # with the keys on its root: nobody but the cluster is asked then
        node.refused(f"https://{FIRST}:6443.*expired", "by this machine's clock", agent=CLOCK,
                     env={"BOOT_CLOCK": str(YEAR)})
        self.assertEqual(len(self.members()), 1)
        node.good()
        self.check_joined(node)

    # Later boots

    def test_certificates_are_renewed(self):
        """Missing, expiring and of another CA: those alone are made anew, without network."""
        node = Node(self)
        node.good()
        pki = node.root / "etc/kubernetes/pki"
        (pki / "apiserver-etcd-client.crt").unlink()
        (pki / "front-proxy-client.crt").write_text(x509.certify(
            (pki / "front-proxy-client.key").read_text(), "/CN=front-proxy-client", x509.Certificate(pki / "front-proxy-ca"),
            (0, 5 * x509.DAY), "extendedKeyUsage=clientAuth"))
        before, asked = node.state(), len(self.provision.asked)
        node.good()
        after = node.state()
        changed = {name for name in before.keys() | after.keys() if before.get(name) != after.get(name)}
        self.assertEqual({name for name in changed if "kubernetes" in name}, {
            f"etc/kubernetes/pki/{name}" for name in (
                "apiserver-etcd-client.crt", "apiserver-etcd-client.key", "front-proxy-client.crt")})
        openssl("x509", "-checkend", str(300 * 86400), "-noout", "-in", pki / "front-proxy-client.crt")
        self.assertEqual(len(self.provision.asked), asked)
        self.assertRegex(node.good(), "done: 0 step")


if __name__ == "__main__":
    unittest.main(verbosity=2)
