# SPDX-License-Identifier: MIT
"""A worker joins, by `promenade apply --root`, a control plane that real kubeadm made (lab.py)."""
import base64
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest

import lab
from testrig import TOP, namespace, x509
from testrig.site import Provision
from testrig.wait import until
from testrig.x509 import openssl
from worker import AGENT, FILES, SlowDoor, Worker, make_credential

# The same agent: killed before a chosen effect, with another clock (tests/fake).
FAULT, CLOCK = TOP / "build/host/promenade-fault", TOP / "build/host/promenade-boot"
YEAR = 365 * 86400
NOT_IN_CERTIFICATE = "localhost"
PIN_NOBODY = "sha256:" + "12" * 32


POLICY = [
    {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingAdmissionPolicy", "metadata": {"name": "usages"},
     "spec": {"reinvocationPolicy": "Never", "matchConstraints": {"resourceRules": [
         {"apiGroups": ["certificates.k8s.io"], "apiVersions": ["v1"], "operations": ["CREATE"],
          "resources": ["certificatesigningrequests"]}]},
              "mutations": [{"patchType": "JSONPatch", "jsonPatch": {
                  "expression": '[JSONPatch{op: "add", path: "/spec/usages/-", value: "server auth"}]'}}]}},
    {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingAdmissionPolicyBinding",
     "metadata": {"name": "usages"}, "spec": {"policyName": "usages"}}]


class Join(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="join."))
        cls.provision = Provision(cls.folder)
        cls.cluster = lab.Lab(cls.folder / "lab", scheduler=False, keys="ECDSA-P256").start()
        cls.pin = cls.cluster.describe()["ca_hash"]
        cls.secrets = [cls.cluster.token.split(".")[1]]

    @classmethod
    def tearDownClass(cls):
        cls.cluster.stop()
        cls.provision.close()
        shutil.rmtree(cls.folder)

    def no_secrets(self, text):
        for secret in self.secrets:
            self.assertNotIn(secret, text)
        self.assertNotIn("PRIVATE KEY", text)

    def check_no_secret_left(self, worker):
        """Not on the root - the agent's journal is there - beside the key that kubelet wants, not in what
        the agent tells of the machine, and not in what it sent to its cluster."""
        pem = worker.path(FILES[3])
        key = pem.read_text().partition("PRIVATE KEY-----\n")[2][:40]
        self.assertEqual(len(key), 40)
        told = "".join(subprocess.run([AGENT, *words], capture_output=True, text=True, check=True).stdout for words in (
            ("status", "--root", worker.root), ("status", "--json", "--root", worker.root),
            ("facts", "--root", worker.root), ("facts", "--root", worker.root, "--out", worker.folder / "capture")))
        self.assertIn("cluster", told)
        told += (worker.folder / "capture").read_text()
        for path in worker.root.rglob("*"):
            if path.is_file() and path != pem and not path.is_symlink():
                told += path.read_text(errors="replace")
        for secret in (*self.secrets, key):
            self.assertNotIn(secret, told)

    def worker(self):
        """A name per test: they share the cluster."""
        return Worker(self, re.sub("[^a-z0-9]+", "-", self._testMethodName.removeprefix("test_")))

    def token(self, *args):
        made = self.cluster.new_token(*args)
        self.secrets.append(made.split(".")[1])
        return made

    def serve_token(self, *tokens):
        return self.provision.serve(f"/token/{self._testMethodName}", *(tokens or [self.token()]))

    def serve_signed_token(self):
        """A token with which a machine can join when the controller manager has gone."""
        token = self.token()
        self.cluster.wait_cluster_info(token=token)
        return self.serve_token(token)

    def forget(self, token):
        """Deletes a token, and returns when the API server refuses it."""
        ident = token.split(".", maxsplit=1)[0]
        self.cluster.kubectl("-n", "kube-system", "delete", "secret", "bootstrap-token-" + ident)
        until("what the test awaits", lambda: self.cluster.request("/api", token=token)[0] == 401)

    @contextlib.contextmanager
    def without(self, component):
        """The cluster without one of its programs, which comes back."""
        self.cluster.end(component)
        try:
            yield
        finally:
            self.cluster.spawn(component)

    @contextlib.contextmanager
    def no_heartbeats_missed(self):
        """Nobody finds out that a Node of ours has no kubelet."""
        self.cluster.signal("kube-controller-manager", signal.SIGSTOP)
        try:
            yield
        finally:
            self.cluster.signal("kube-controller-manager", signal.SIGCONT)

    def credential(self, node, pki=None, **more):
        """A worker's credential for this cluster, by its CA or that of pki."""
        return make_credential(pki or self.cluster.pki, node, **more) + (
            self.cluster.pki / "ca.crt").read_text()

    def other_pki(self):
        """Another cluster's CA, of the same name."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        x509.create(folder / "ca", subject="/CN=kubernetes")
        return folder

    def serve_credential(self, text):
        return self.provision.serve(f"/credential/{self._testMethodName}", text)

    def check_joined(self, worker):
        """The files as kubelet and kubeadm have them, and the Node held back."""
        ca = (self.cluster.pki / "ca.crt").read_text()
        self.assertEqual(worker.read(FILES[0]), ca)
        link = worker.root / FILES[3]
        self.assertTrue(link.is_symlink())
        self.assertRegex(str(link.readlink()),
                         r"^/var/lib/kubelet/pki/kubelet-client-\d{4}(-\d\d){5}\.pem$")
        self.assertEqual(worker.path(FILES[3]).stat().st_mode & 0o777, 0o600)
        self.assertEqual((worker.root / FILES[1]).stat().st_mode & 0o777, 0o600)
        subject = openssl("x509", "-noout", "-subject", "-nameopt", "RFC2253", "-in", worker.path(FILES[3]))
        self.assertEqual(subject.strip(), f"subject=CN=system:node:{worker.name},O=system:nodes")
        openssl("verify", "-CAfile", self.cluster.pki / "ca.crt", worker.path(FILES[3]))
        node = self.cluster.objects("node", worker.name)
        ready = [c for c in node["status"]["conditions"] if c["type"] == "Ready"]
        self.assertEqual([(c["status"], c["reason"]) for c in ready], [("False", "Provisioning")])
        self.check_as_kubelet(worker)
        return node

    def check_as_kubelet(self, worker):
        """kubectl with the node's own kubelet.conf, paths as after the pivot."""
        conf = worker.read(FILES[1]).replace("/var/lib/kubelet", f"{worker.root}/var/lib/kubelet")
        conf = conf.replace("kubelet-client-current.pem", worker.path(FILES[3]).name)
        (worker.folder / "conf").write_text(conf)
        who = json.loads(self.cluster.kubectl("auth", "whoami", "-o", "json", conf=worker.folder / "conf"))
        self.assertEqual(who["status"]["userInfo"]["username"], f"system:node:{worker.name}")
        self.assertIn("system:nodes", who["status"]["userInfo"]["groups"])

    # What goes well

    @unittest.skipUnless(os.geteuid() == 0, "loop devices need root")
    def test_an_old_os_goes_only_for_a_good_token(self):
        """Step install stops at its image, which is not there, once all that is about the cluster has passed."""
        system, disk = self.folder / "system", self.folder / "disk"
        disk.write_bytes(b"data" * (1 << 20))
        loop = subprocess.check_output(["losetup", "--find", "--show", disk], text=True).strip()
        self.addCleanup(subprocess.run, ["losetup", "--detach", loop], check=True)
        for name in ("sys/block/vda/device", "dev", "promenade"):
            (system / name).mkdir(parents=True)
        (system / "sys/block/vda/size").write_text("8192")
        (system / "dev/vda").touch()

        def install(token, destroy=""):
            (system / "promenade/token").write_text(token)
            (system / "role").write_text(
                f"{{apiVersion: promenade/v1, kind: Role, name: again, cluster: {{action: join, caCertHashes: ['{self.pin}'], "
                f"endpoint: '{self.cluster.endpoint}', token: {{url: 'https://prov.example/'}}, timeouts: {{api: 10}}}}, os: "
                f"{{install: {{image: {{url: '{self.provision.url('/no-image')}', sha256: '{'ab' * 32}'}}, {destroy}}}}}}}")
            return subprocess.run([*namespace.new("mount"), "sh", "-c", 'mount --bind "$1" "$2/dev/vda" && exec "$0" "$2" "$2/role"',
                                   TOP / "build/host/install/install_one", loop, system],
                                  stdout=subprocess.PIPE, text=True, check=False).stdout

        destroy = re.search(r"destroy: '\w+'", install("")).group(0)
        self.assertRegex(install("abcdef.0123456789abcdef", destroy), "nothing was written: .*abcdef")
        self.cluster.wait_cluster_info(token=self.cluster.token)
        self.assertRegex(install(self.cluster.token, destroy), "nothing was written: .*/no-image.*404")

    def test_token(self):
        worker = self.worker()
        worker.good("token", self.serve_token(),
                    node="engine: {name: containerd}, kubelet: {binary: /usr/local/bin/kubelet, "
                    'labels: {example.com/rack: r7}, taints: ["example.com/gpu=yes:NoSchedule"]}')
        node = self.check_joined(worker)
        self.assertEqual(node["metadata"]["labels"]["kubernetes.io/hostname"], worker.name)
        self.assertEqual(node["metadata"]["labels"]["example.com/rack"], "r7")
        self.assertIn(("example.com/gpu", "yes", "NoSchedule"),
                      [(t["key"], t.get("value"), t["effect"]) for t in node["spec"]["taints"]])
        shared = self.cluster.objects("-n", "kube-system", "configmap", "kubelet-config")["data"]["kubelet"]
        for line in ("clusterDNS:", "rotateCertificates: true", "staticPodPath: /etc/kubernetes/manifests"):
            self.assertIn(line, shared)
            self.assertIn(line, worker.read(FILES[2]))
        self.check_no_secret_left(worker)

    def test_credential(self):
        worker = self.worker()
        worker.good("credential", self.serve_credential(self.credential(worker.name)))
        self.check_joined(worker)
        self.check_no_secret_left(worker)

    def test_second_run_changes_nothing(self):
        worker = self.worker()
        url = self.serve_credential(self.credential(worker.name))
        worker.good("credential", url)
        before, asked = worker.state(), len(self.provision.asked)
        said = worker.good("credential", url, endpoint=self.cluster.endpoint)
        self.assertRegex(said, "done: 0 step")
        self.assertEqual(worker.state(), before)
        self.assertEqual(len(self.provision.asked), asked)

    def test_other_endpoint_rewrites_the_conf_alone(self):
        worker = self.worker()
        worker.good("credential", self.serve_credential(self.credential(worker.name)))
        pem, asked = worker.read(FILES[3]), len(self.provision.asked)
        other = f"https://localhost:{self.cluster.port}"
        worker.good("credential", self.provision.url("/gone"), endpoint=other)
        self.assertIn(f"server: {self.cluster.endpoint}", worker.read(FILES[1]))  # the cluster still has this one
        conf = worker.root / FILES[1]
        conf.write_text(conf.read_text().replace(self.cluster.endpoint, "https://127.0.0.1:1"))
        worker.good("credential", self.provision.url("/gone"), endpoint=other)
        self.assertIn(f"server: {other}", worker.read(FILES[1]))
        self.assertEqual((worker.read(FILES[3]), len(self.provision.asked)), (pem, asked))

    def test_labels_and_taints_of_a_node_that_is_there(self):
        """A node labels itself; it may not taint itself, and says who must."""
        worker, marks = self.worker(), "engine: {name: none}, kubelet: {binary: /usr/local/bin/kubelet, "
        url = self.serve_credential(self.credential(worker.name))
        worker.good("credential", url)
        (worker.root / "etc/promenade/cluster").unlink()
        worker.good("credential", url, node=marks + "labels: {example.com/rack: r8}}")
        self.assertEqual(self.check_joined(worker)["metadata"]["labels"]["example.com/rack"], "r8")
        (worker.root / "etc/promenade/cluster").unlink()
        node = marks + 'taints: ["example.com/gpu=yes:NoSchedule"]}'
        status, said = worker.join("credential", url, node=node)
        self.assertNotEqual(status, 0)
        self.assertRegex(said.strip().splitlines()[-1],
                         f"may not taint itself: run 'kubectl taint nodes {worker.name}'")
        self.cluster.kubectl("taint", "node", worker.name, "example.com/gpu=yes:NoSchedule")
        worker.good("credential", url, node=node)

    def test_other_version(self):
        """kubelet is never newer than the API server; a worker that has joined keeps its own, offline too."""
        worker, minor = self.worker(), int(self.cluster.version().split(".")[1])
        url = self.serve_credential(self.credential(worker.name))
        older, newer = f"1.{minor - 1}.3", f"1.{minor + 1}.0"

        def of(version):
            return f'{self.cluster.endpoint}\n  version: "{version}"'

        worker.refused(f"{newer} and the API server's 1.{minor}: kubelet must not be newer", secret="credential", url=url,
                       endpoint=of(newer))
        worker.good("credential", url, endpoint=of(older))
        self.check_joined(worker)
        with self.without("kube-apiserver"):
            said = worker.good("credential", url, endpoint=of(newer), api=5)
        self.cluster.wait("kube-apiserver", "/readyz")
        self.assertIn(f"the role asks for Kubernetes {newer}, this machine keeps {older}", said)

    def test_failover(self):
        worker = self.worker()
        dead = f"https://127.0.0.1:{lab.free_ports('127.0.0.1', 1)[0]}"
        worker.good("token", self.serve_token(), endpoint=dead, endpoints=f'["{self.cluster.endpoint}"]')
        self.assertIn(f"server: {dead}", worker.read(FILES[1]))

    # What must be waited for

    def test_expired_token_is_fetched_again(self):
        worker, old = self.worker(), self.token()
        self.cluster.wait_cluster_info(token=old)
        self.forget(old)
        self.cluster.wait_cluster_info(token=old, signed=False)
        worker.good("token", self.serve_token(old, self.token()))
        self.check_joined(worker)

    def test_token_that_expires_on_the_way(self):
        """cluster-info is signed by it yet, and the API server says Unauthorized."""
        worker, old = self.worker(), self.token()
        self.cluster.wait_cluster_info(token=old)
        with self.without("kube-controller-manager"):
            self.forget(old)
            url = self.serve_token(old, self.token())
            process = worker.start("token", url, api=120, certificate=120)
            until("what the test awaits", lambda: self.provision.asked.count(f"/token/{self._testMethodName}") > 1)
        status, said = worker.finish(process)
        self.assertEqual(status, 0, said)
        self.check_joined(worker)

    def knocks(self, count):
        """Takes the API server's place and hangs up, as a load balancer without servers does, until somebody
        came so often."""
        with socket.create_server((self.cluster.address, self.cluster.port)) as door:
            door.settimeout(120)
            for _ in range(count):
                door.accept()[0].close()

    def test_api_down_for_a_while(self):
        """By token and by credential: the API server is away when they come, and then it starts."""
        workers = [Worker(self, "down-token"), Worker(self, "down-credential")]
        urls = [self.serve_token(), self.serve_credential(self.credential("down-credential"))]
        with self.without("kube-apiserver"):
            processes = [worker.start(kind, url, api=300, certificate=120)
                         for worker, kind, url in zip(workers, ("token", "credential"), urls)]
            self.knocks(6)
            self.assertEqual([Worker.outcome(process) for process in processes if process.poll() is not None], [])
        self.cluster.wait("kube-apiserver", "/readyz")
        for worker, process in zip(workers, processes):
            status, said = worker.finish(process)
            self.assertEqual(status, 0, said)
            self.check_joined(worker)

    def test_slow_api(self):
        worker, door = self.worker(), SlowDoor(self.cluster.port, 1)
        self.addCleanup(door.close)
        worker.good("token", self.serve_token(), endpoint=door.url(), api=300, certificate=120)
        self.assertEqual(self.cluster.objects("node", worker.name)["metadata"]["name"], worker.name)

    def test_api_that_hangs(self):
        """Stopped in its tracks while machines ask, and back after a while."""
        worker = self.worker()
        url = self.serve_credential(self.credential(worker.name))
        self.cluster.signal("kube-apiserver", signal.SIGSTOP)
        try:
            process = worker.start("credential", url, api=300)
            until("what the test awaits", lambda: f"/credential/{self._testMethodName}" in self.provision.asked)
            time.sleep(3)  # so long at least, however late the question comes
        finally:
            self.cluster.signal("kube-apiserver", signal.SIGCONT)
        status, said = worker.finish(process)
        self.assertEqual(status, 0, said)
        self.check_joined(worker)

    def test_server_not_ready_yet(self):
        worker = self.worker()
        text = self.credential(worker.name)
        worker.good("credential", self.provision.serve("/credential/late", 404, 503, text))
        self.check_joined(worker)

    # Why a request stays pending

    def refuse_pending(self, *patterns):
        return self.worker().refused(*patterns, secret="token", url=self.serve_token(), certificate=8)

    def test_pending_without_binding(self):
        text = self.cluster.kubectl("get", "clusterrolebinding", "kubeadm:node-autoapprove-bootstrap", "-o",
                                    "yaml")
        self.cluster.kubectl("delete", "clusterrolebinding", "kubeadm:node-autoapprove-bootstrap")
        try:
            self.refuse_pending("node-autoapprove-bootstrap", "kubectl certificate approve node-csr-")
        finally:
            self.cluster.kubectl("create", "-f", "-", text=re.sub(r"\n  (uid|resourceVersion):.*", "", text))

    def test_pending_because_it_was_changed(self):
        """An admission policy adds a usage, and the approver compares all of them."""
        kinds = self.cluster.request("/apis/admissionregistration.k8s.io/v1")[1].get("resources", [])
        if "mutatingadmissionpolicies" not in [kind["name"] for kind in kinds]:
            self.skipTest("this Kubernetes changes objects by webhooks alone")
        self.cluster.kubectl("create", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": "List", "items": POLICY}))
        request = (TOP / "tests/unit/kubeadm-pki/kubelet/request.pem").read_bytes()
        probe = json.dumps({
            "apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": "probe"},
            "spec": {"signerName": "kubernetes.io/kube-apiserver-client", "usages": ["client auth"],
                     "request": base64.b64encode(request).decode()}})

        def is_changed():
            return "server auth" in self.cluster.kubectl("create", "--dry-run=server", "-o", "json", "-f", "-", text=probe)
        try:
            until("what the test awaits", is_changed)
            self.refuse_pending("was changed on its way into the cluster", "admission webhook",
                                "kubectl certificate approve node-csr-")
        finally:
            self.cluster.kubectl("delete", "mutatingadmissionpolicybinding,mutatingadmissionpolicy", "--all")
            until("what the test awaits", lambda: not is_changed())  # the others need requests as they are

    def test_without_controller_manager(self):
        """Nobody answers the requests of three machines; a person approves one and denies another."""
        said = {"approve": "is approved, but was not signed.*cluster-signing-key-file",
                "deny": "was denied: KubectlDeny",
                "": "although it may be approved: kube-controller-manager is not running"}
        url = self.serve_signed_token()
        with self.without("kube-controller-manager"):
            workers = {verb: Worker(self, "csr-" + (verb or "nobody")) for verb in said}
            processes = {verb: worker.start("token", url, certificate=45) for verb, worker in workers.items()}
            # Both before kubectl is slow: a worker takes its request back when its time is over.
            requests = {verb: self.request_of(workers[verb]) for verb in ("approve", "deny")}
            for verb, request in requests.items():
                self.cluster.kubectl("certificate", verb, request)
            for verb, worker in workers.items():
                status, text = worker.finish(processes[verb])
                self.assertNotEqual(status, 0, text)
                self.assertRegex(text.strip().splitlines()[-1], said[verb])

    def requests_of(self, worker):
        listed = self.cluster.request("/apis/certificates.k8s.io/v1/certificatesigningrequests")[1]["items"]
        names = [item["metadata"]["name"] for item in listed]
        return [name for name in names if name.startswith(f"node-csr-{worker.name}-")]

    def request_of(self, worker):
        until("what the test awaits", lambda: self.requests_of(worker))
        return self.requests_of(worker)[0]

    # What is refused

    def test_token_of_nobody(self):
        self.secrets.append("0123456789abcdef")
        self.worker().refused("not signed for token abcdef", "kubeadm token create", secret="token",
                              url=self.serve_token("abcdef.0123456789abcdef"), api=15)

    def test_token_is_no_token(self):
        self.worker().refused("bootstrap token", secret="token", url=self.serve_token("<html>"))

    def test_wrong_pin(self):
        self.worker().refused(self.pin, secret="token", url=self.serve_token(), pin=PIN_NOBODY)

    def test_credential_with_wrong_pin(self):
        worker = self.worker()
        worker.refused(self.pin, secret="credential", pin=PIN_NOBODY,
                       url=self.serve_credential(self.credential(worker.name)))

    def test_credential_of_another_node(self):
        self.worker().refused("is for 'system:node:w9'", "its own credential", secret="credential",
                              url=self.serve_credential(self.credential("w9")))

    def test_credential_without_group(self):
        worker = self.worker()
        worker.refused("system:nodes", secret="credential",
                       url=self.serve_credential(self.credential(worker.name, group="nodes")))

    def test_credential_expired(self):
        worker = self.worker()
        worker.refused("expired", secret="credential",
                       url=self.serve_credential(self.credential(worker.name, hours=(-48, -24))))

    def test_credential_by_another_ca(self):
        worker = self.worker()
        worker.refused("credential of", secret="credential",
                       url=self.serve_credential(self.credential(worker.name, pki=self.other_pki())))

    def test_credential_used_already(self):
        self.worker().refused("HTTP 410", "make a new credential", secret="credential",
                              url=self.provision.serve("/credential/used", 410))

    def test_api_server_of_another_ca(self):
        """The name leads to somebody else's server: its certificate is not by the CA that is pinned."""
        other = self.provision.url("")
        worker = self.worker()
        worker.refused("not by the cluster's CA", "caCertHashes", secret="credential", endpoint=other, api=15,
                       url=self.serve_credential(self.credential(worker.name)))

    def test_clock_off_by_a_year(self):
        """No time server, a dead battery: the words name the clock. A machine that has joined boots with a
        clock that is behind, and one that is ahead takes nothing away."""
        worker = self.worker()
        url = self.serve_credential(self.credential(worker.name))
        for years, words in ((-1, "is not valid yet"), (1, "has expired")):
            worker.refused(words, "this machine's clock", secret="credential", url=url, agent=CLOCK,
                           env={"BOOT_CLOCK": str(years * YEAR)})
        worker.good("credential", url)
        before, asked = worker.state(), len(self.provision.asked)
        said = worker.good("credential", url, agent=CLOCK, env={"BOOT_CLOCK": str(-YEAR)})
        self.assertRegex(said, "done: 0 step")
        status, said = worker.join("credential", url, agent=CLOCK, env={"BOOT_CLOCK": str(YEAR)})
        self.assertNotEqual(status, 0, said)
        self.assertIn("this machine's clock", said)
        self.assertEqual((worker.state(), len(self.provision.asked)), (before, asked))

    # Names and other lives

    def make_node(self, name, uuid, ready="True"):
        self.cluster.kubectl("create", "-f", "-", text=json.dumps(
            {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}}))
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        info = {key: "x" for key in ("machineID", "bootID", "kernelVersion", "osImage", "kubeletVersion",
                                     "containerRuntimeVersion", "kubeProxyVersion", "operatingSystem",
                                     "architecture")}
        status = {"nodeInfo": {**info, "systemUUID": uuid}, "conditions": [
            {"type": "Ready", "status": ready, "reason": "KubeletReady", "message": "x",
             "lastHeartbeatTime": now, "lastTransitionTime": now}]}
        self.cluster.kubectl("patch", "node", name, "--subresource=status", "--type=strategic", "-p",
                             json.dumps({"status": status}))

    def test_name_of_a_ready_node_elsewhere(self):
        worker = self.worker()
        urls = {"credential": self.serve_credential(self.credential(worker.name)), "token": self.serve_signed_token()}
        with self.no_heartbeats_missed():
            self.make_node(worker.name, "11111111-2222-3333-4444-555555555555")
            for secret, url in urls.items():
                worker.refused("is Ready on another machine", "11111111-2222",
                               f"kubectl delete node {worker.name}", secret=secret, url=url)
        self.assertFalse((worker.root / "var/lib/kubelet/pki").exists())
        self.assertEqual(self.requests_of(worker), [], "a certificate was asked for in that name")

    def test_node_that_is_not_ready_is_taken_over(self):
        worker = self.worker()
        self.make_node(worker.name, "11111111-2222-3333-4444-555555555555", ready="False")
        worker.good("credential", self.serve_credential(self.credential(worker.name)))
        self.check_joined(worker)

    def test_own_node_that_is_ready_yet(self):
        """A machine that was reset: its Node is Ready until the controllers miss its heartbeat."""
        uuid = pathlib.Path("/sys/class/dmi/id/product_uuid")
        if not uuid.exists():
            self.check_without_uuid()
            return
        worker = self.worker()
        with self.no_heartbeats_missed():
            self.make_node(worker.name, uuid.read_text().strip().upper())
            worker.good("credential", self.serve_credential(self.credential(worker.name)))
        self.check_joined(worker)

    def check_without_uuid(self):
        """A machine without DMI cannot say that the Node is its own."""
        worker = self.worker()
        with self.no_heartbeats_missed():
            self.make_node(worker.name, "")
            worker.refused("is Ready on another machine .system UUID unknown", secret="credential",
                           url=self.serve_credential(self.credential(worker.name)))

    def put_stale(self, worker, pem, ca):
        pki = worker.root / "var/lib/kubelet/pki"
        pki.mkdir(parents=True)
        (worker.root / "etc/kubernetes/pki").mkdir(parents=True)
        (worker.root / FILES[0]).write_text(ca)
        (worker.root / FILES[1]).write_text("apiVersion: v1\nkind: Config\n")
        (pki / "kubelet-client-2020-01-01-00-00-00.pem").write_text(pem)
        (pki / "kubelet.crt").write_text("old")
        (worker.root / FILES[3]).symlink_to("/var/lib/kubelet/pki/kubelet-client-2020-01-01-00-00-00.pem")

    def check_wiped(self, worker, why):
        said = worker.good("credential", self.serve_credential(self.credential(worker.name)))
        self.assertRegex(said, "remove what an earlier membership left: .*" + why)
        self.check_joined(worker)
        self.assertEqual(sorted(p.name for p in (worker.root / "var/lib/kubelet/pki").iterdir()),
                         [worker.path(FILES[3]).name, "kubelet-client-current.pem"])

    def test_stale_of_another_name(self):
        worker = self.worker()
        self.put_stale(worker, self.credential("w0"), (self.cluster.pki / "ca.crt").read_text())
        self.check_wiped(worker, "is for 'system:node:w0'")

    def test_stale_of_another_cluster(self):
        worker, pki = self.worker(), self.other_pki()
        self.put_stale(worker, self.credential(worker.name, pki=pki), (pki / "ca.crt").read_text())
        self.check_wiped(worker, "sha256:")

    def test_a_member_stays_until_the_other_cluster_answers(self):
        """A boot server that has lost its site directory serves roles with a new CA for the same endpoint."""
        worker, pki = self.worker(), self.other_pki()
        worker.good("credential", self.serve_credential(self.credential(worker.name)))
        before = worker.state()
        other = {"secret": "credential", "url": self.provision.serve("/credential/other", 404), "pin": x509.pin(pki / "ca.crt"), "api": 1,
                 "node": "engine: {name: none}, files: [{path: /etc/motd, content: new}]"}
        for endpoint, wanted, text in ((self.cluster.endpoint, 1, "pins another CA than that of the cluster at its endpoint"),
                                       (f"https://{NOT_IN_CERTIFICATE}:{self.cluster.port}", 1, "pins another CA"),
                                       ("https://127.0.0.1:1", 3, "stays in its cluster until")):
            status, said = worker.join(**other, endpoint=endpoint)
            self.assertEqual((status, worker.state()), (wanted, before), said)
            self.assertIn(text, said)
        self.provision.serve("/version", json.dumps({"gitVersion": self.cluster.version()}))
        said = worker.join(**other, endpoint=self.provision.url(""))[1]
        self.assertTrue(worker.exists("etc/motd"), f"a server with another CA answers: {said}")

    def test_stale_garbage(self):
        worker = self.worker()
        self.put_stale(worker, "no certificate\n", (self.cluster.pki / "ca.crt").read_text())
        self.check_wiped(worker, "")

    # Killed

    def before_the_join(self, whole):
        """A machine of which all is done but the join."""
        start = whole.copy()
        for name in ("etc/kubernetes", "var/lib/kubelet"):
            shutil.rmtree(start.root / name)
        (start.root / "etc/promenade/cluster").unlink()
        return start

    def test_killed_before_every_effect(self):
        """kill -9 before each change that the join makes of the root, each on a root of its own: kubelet.conf is
        there with all that it names or not at all, and the next run ends where an undisturbed one does."""
        whole, log = self.worker(), self.folder / "effects"
        url = self.serve_credential(self.credential(whole.name))
        whole.good("credential", url)
        start, expected = self.before_the_join(whole), whole.shape()
        start.copy().good("credential", url, agent=FAULT, env={"FAULT_LOG": str(log)})
        count = len(log.read_text().splitlines())
        self.assertGreater(count, 30)
        for at in range(1, count + 1):
            with self.subTest(at=at, of=count):
                worker = start.copy()
                log.unlink()
                process = worker.start("credential", url, agent=FAULT, env={"FAULT_KILL_AT": str(at), "FAULT_LOG": str(log)})
                status = worker.finish(process)[0]
                # On a busy host one run has had an effect less than another.
                ends_before = count - 3 < len(log.read_text().splitlines()) < at
                self.assertEqual(status, 0 if ends_before else -signal.SIGKILL)
                left = worker.shape()
                if FILES[1] in left:
                    self.assertEqual([name for name in FILES if left[name] != expected[name]], [])
                worker.good("credential", url)
                self.assertEqual(worker.shape(), expected)
                shutil.rmtree(worker.folder)
        self.check_joined(whole)

    def test_killed_while_it_asks_for_a_certificate(self):
        """The key was in memory alone: the next run asks anew, and the old request harms nobody."""
        worker, url = self.worker(), self.serve_signed_token()
        with self.without("kube-controller-manager"):
            process = worker.start("token", url, certificate=120)
            old = self.request_of(worker)
            process.kill()
            worker.finish(process)
        worker.good("token", url, certificate=120)
        self.check_joined(worker)
        self.assertEqual(len(set(self.requests_of(worker)) - {old}), 1)


if __name__ == "__main__":
    os.sys.exit(unittest.main())
