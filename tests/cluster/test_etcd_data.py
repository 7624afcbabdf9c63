# SPDX-License-Identifier: MIT
"""etcd's data in another directory, encrypted data, and a first control plane with a blank disk."""
import base64
import contextlib
import json
import shutil
import socket
import subprocess
import threading
import unittest

import fleet
import test_etcd
from fleet import until
from test_etcd import BACKUPS, MAPS, POD
from testrig import x509

API_POD, SECRETS = "etc/kubernetes/manifests/kube-apiserver.yaml", "/api/v1/namespaces/default/secrets"
KEY = base64.b64encode(bytes(range(32))).decode()
KEY_FILE = "/srv/keys/encryption.yaml"


def key_file(name):
    providers = [{"secretbox": {"keys": [{"name": name, "secret": KEY}]}}, {"identity": {}}]
    return json.dumps({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
                       "resources": [{"resources": ["secrets"], "providers": providers}]})


def etcd_pod(data):
    return {"spec": {"containers": [{"command": ["etcd", "--data-dir=/d"], "volumeMounts": [{"name": "d", "mountPath": "/d"}]}],
                     "volumes": [{"name": "d", "hostPath": {"path": data}}]}}


class Sole(test_etcd.EtcdCase):
    MACHINES = ("cp1",)

    def newest_backup(self):
        return max((self.cp1.root / BACKUPS).glob("*.db"))

    def test_1_restored_into_another_directory(self):
        """As the Kubernetes documentation describes it: only the pod's hostPath changes."""
        cp1, peer = self.cp1, f"https://{self.cp1.address}:2380"
        self.assertNotIn("encrypt", cp1.run("etcd", "backup"))
        cp1.stop()
        subprocess.run([self.fleet.old.program("etcdutl"), "snapshot", "restore", self.newest_backup(),
                        f"--data-dir={cp1.root}/srv/etcd"], check=True, capture_output=True)
        cp1.edit(POD, "      path: /var/lib/etcd\n", "      path: /srv/etcd\n")
        shutil.rmtree(cp1.root / "var/lib/etcd")
        cp1.boot()
        self.write("restored")
        self.assertIn("a restore has left etcd's peer URL at localhost", cp1.run("etcd", "status"))
        self.assertIn(f"etcd's peer URL is now {peer}", cp1.run("etcd", "watch"))
        self.assertIn(peer, cp1.etcdctl("member", "list"))
        self.assertIn("data directory: /srv/etcd", cp1.run("etcd", "status"))
        cp1.run("etcd", "backup")
        self.fleet.api("DELETE", f"{MAPS}/restored")
        self.recover(cp1, file=f"/{BACKUPS}/{self.newest_backup().name}")
        cp1.stop()
        cp1.edit(POD, "--data-dir=/var/lib/etcd", "--data-dir=/nowhere")
        self.assertIn("cannot tell where etcd's data are", cp1.apply(status=1))
        cp1.edit(POD, "--data-dir=/nowhere", "--data-dir=/var/lib/etcd")
        cp1.boot()
        self.assertIn("restored", self.written(cp1))
        self.assertTrue(cp1.exists("srv/etcd/promenade/aside/000001/snap/db"))
        self.assertFalse(cp1.exists("var/lib/etcd"))

    def secret(self, name):
        return until("the Secret", lambda: self.fleet.request("GET", f"{SECRETS}/{name}", limit=5)[0] == 200, 60)

    def test_2_encrypted(self):
        """The key file has another path in the pod than on the host."""
        cp1 = self.cp1
        cp1.role["cluster"].pop("recover", None)
        cp1.role["node"]["files"] = [{"path": KEY_FILE, "content": key_file("one"), "mode": "0600"}]
        flag = "    - --encryption-provider-config=/keys/encryption.yaml\n"
        cp1.edit(API_POD, "    - --etcd-cafile=", f"{flag}    - --etcd-cafile=")
        cp1.edit(API_POD, "    volumeMounts:\n", "    volumeMounts:\n    - {mountPath: /keys, name: keys}\n")
        cp1.edit(API_POD, "  volumes:\n", "  volumes:\n  - {hostPath: {path: /srv/keys}, name: keys}\n")
        cp1.boot()
        cp1.await_api()
        self.fleet.api("POST", SECRETS, {"metadata": {"name": "old"}, "stringData": {"word": "first"}})
        for said in (cp1.run("etcd", "backup"), cp1.run("etcd", "status")):
            self.assertIn(f"with secretbox:one, and no backup contains the key: keep a copy of '{KEY_FILE}'", said)
            self.assertNotIn(KEY, said)
        self.assertIn(f"encryptionConfig={KEY_FILE}\nencryptionKeys=secretbox:one\n",
                      (self.fleet.folder / "backups/kubernetes-latest.txt").read_text())
        self.assertNotIn(KEY.encode(), self.newest_backup().read_bytes())
        (cp1.root / KEY_FILE[1:]).write_text(key_file("two"))
        self.assertIn(f"'{KEY_FILE}' lacks the key secretbox:one", cp1.run("etcd", "status"))
        (cp1.root / KEY_FILE[1:]).unlink()
        self.assertIn(f"'{KEY_FILE}' is missing", cp1.run("etcd", "status"))

    def test_3_new_disk_without_and_with_the_key(self):
        """The role says join, as a boot server's does once the cluster exists. The operator follows each message."""
        cp1 = self.cp1
        if "files" not in cp1.role["node"]:
            self.test_2_encrypted()
        files = cp1.role["node"].pop("files")
        self.new_disk(cp1)
        cp1.role["cluster"]["action"] = "join"
        with cp1.other_role() as role:
            role["cluster"]["timeouts"]["api"] = 1
            self.assertIn("cluster.recover", self.show(cp1.apply(status=3)))
        self.recover(cp1, **self.uploaded())
        self.assertRegex(self.show(cp1.apply()), "state=warn .*encrypted at rest with secretbox:one.*keeps its data")
        cp1.role["node"]["files"] = files
        self.recover(cp1)
        self.assertIn(f"the API server now uses '{KEY_FILE}'", cp1.boot())
        self.secret("old")
        self.new_disk(cp1)
        self.recover(cp1, **self.uploaded())
        self.assertNotIn("cannot read", cp1.boot())
        self.secret("old")
        self.fleet.api("POST", SECRETS, {"metadata": {"name": "new"}, "stringData": {"word": "second"}})
        stored = json.loads(cp1.etcdctl("get", "/registry/secrets/default/new", "-w", "json"))["kvs"][0]["value"]
        self.assertTrue(base64.b64decode(stored).startswith(b"k8s:enc:secretbox:v1:one:"))
        self.assertIn(f"path: {KEY_FILE}", cp1.read(API_POD))


class FirstOfTwo(test_etcd.EtcdCase):
    MACHINES = ("cp1", "cp2")

    def test_new_disk(self):
        """The survivor has restarted without a quorum. A second cluster can start only while it is off."""
        cp1, cp2 = self.cp1, self.cp2
        self.write("precious")
        cp2.run("etcd", "watch")  # keeps the programs for a recovery
        del cp1.role["cluster"]["backup"]
        cp1.new_disk("etcd", "kube-apiserver")
        cp2.stop()
        cp2.start(("etcd",))
        until("cp2 listens", lambda: socket.socket().connect_ex((cp2.address, 2380)) == 0)
        self.assertRegex(self.show(cp1.apply(status=3)), "this cluster exists.*set cluster.recover .* still has its data")
        self.assertFalse(cp1.exists("var/lib/etcd") or cp1.exists(POD))
        cp2.stop()
        cp1.boot()
        cp2.start(("etcd",))
        cp1.await_api()
        for machine in (cp1, cp2):
            said = self.show(machine.run("etcd", "status", status=3))
            self.assertRegex(said, "there are two clusters.*has the data to keep")
            self.assertNotIn("etcd remove", said)
        self.assertRegex(said, r"(?m)^cp1 .* answers for another cluster$")
        self.assertIn("there are two clusters", cp2.run("etcd", "remove", "cp1", status=3))
        self.recover(cp2)
        cp1.stop()
        cp2.boot()
        self.come_back(cp1)
        self.assertIn("precious", self.written(cp1))
        self.assertTrue(cp1.exists(f"{test_etcd.ASIDE}/000001/snap/db"))
        cp1.run("etcd", "status")

    def test_recovery_left_in_the_role(self):
        """cp2 rejoins at the API port that cp1 has. Then cp1 loses its disk, and must not repeat the recovery."""
        cp1, cp2 = self.cp1, self.cp2
        cp1.run("etcd", "watch")  # keeps the programs for a recovery
        self.recover(cp1)
        cp2.stop()
        cp1.edit(API_POD, "--secure-port=6443", "--secure-port=7443")
        cp1.boot()
        cp2.role["cluster"]["endpoints"].append(f"https://{cp1.address}:7443")
        cp2.role["cluster"]["timeouts"]["api"] = 30
        self.come_back(cp2)
        self.assertEqual(self.voters(cp2), ["cp1", "cp2"])
        self.new_disk(cp1)
        self.assertRegex(cp1.apply(status=3), f"{cp2.address}:2379 has had recovery {self.recovery} already")
        self.assertFalse(cp1.exists(test_etcd.MEMBER))


class Listeners(unittest.TestCase):
    """What keeps a blank first control plane from bootstrapping. Its etcd fails, so no cluster is needed."""

    @classmethod
    def setUpClass(cls):
        cls.fleet = fleet.Fleet("cp1")
        cls.addClassCleanup(cls.fleet.close)
        cls.cp1 = cp1 = cls.fleet.machines["cp1"]
        for name in ("etcd", "kube-apiserver"):
            cp1.bring(name, cls.fleet.provision.serve(f"/{name}", "no program"), fleet.sha256(b"no program"))
        cls.fleet.render("other")
        (cls.fleet.folder / "hosts").write_text(f"{cp1.address} api.example\n{fleet.HUB} api.example\n")
        subprocess.run(cp1.inside("mount", "--bind", cls.fleet.folder / "hosts", "/etc/hosts"), check=True)
        cp1.role["cluster"].update(endpoint="https://api.example:7443", endpoints=[], timeouts={"api": 1})

    def certificate(self, ca):
        """It has expired, and has none of the server's names."""
        return x509.server_context(x509.Certificate(self.fleet.folder / ca).issue(self.fleet.folder / "old", "", valid=(-60, -1)).pem)

    @contextlib.contextmanager
    def listener(self, port, ca=None):
        """Without a CA it accepts connections and never answers."""
        def shake_hands(context):
            with contextlib.suppress(OSError):
                while True:
                    with server.accept()[0] as client, contextlib.suppress(OSError):
                        context.wrap_socket(client, server_side=True).close()

        with socket.create_server((fleet.HUB, port)) as server:
            if ca:
                threading.Thread(target=shake_hands, args=(self.certificate(ca),), daemon=True).start()
            try:
                yield
            finally:
                server.shutdown(socket.SHUT_RDWR)

    def test_expired_certificate_at_the_second_address_of_the_endpoint(self):
        for port, ca in ((7443, "out/pki/ca"), (2379, "out/pki/etcd/ca"), (2380, "out/pki/etcd/ca")):
            with self.subTest(port=port), self.listener(port, ca):
                said = self.cp1.apply(status=3)
                self.assertIn(f"https://{fleet.HUB}:{port} has a certificate of the cluster's CA", said)

    def test_silent_etcd(self):
        with self.listener(2379):
            self.assertRegex(self.cp1.apply(status=3), "accepts connections without answering.*still has its data")

    def test_data_directory_of_an_earlier_cluster(self):
        """The pod's directory is not mounted, and the default one is from before a restore."""
        cp1 = self.cp1
        self.addCleanup(cp1.make_disk)
        (cp1.root / POD).parent.mkdir(parents=True, exist_ok=True)
        (cp1.root / POD).write_text(json.dumps(etcd_pod("/srv/etcd")))
        (cp1.root / test_etcd.MEMBER).mkdir(parents=True, exist_ok=True)
        self.assertIn("has been a control plane, with etcd's data in '/srv/etcd'", cp1.apply(status=1))
        self.assertTrue(cp1.exists(test_etcd.MEMBER))

    def test_recovery_with_two_directories_and_no_pod(self):
        self.addCleanup(self.cp1.make_disk)
        for name in ("etcd", "etcd-restored"):
            (self.cp1.root / f"var/lib/{name}/member").mkdir(parents=True, exist_ok=True)
        with self.cp1.other_role() as role:
            role["cluster"]["recover"] = {"id": 1, "on": "cp1"}
            self.assertRegex(self.cp1.apply(status=2), "static pod is missing, and both .*/etcd-restored/member")

    def test_pod_range_that_is_too_small(self):
        self.cp1.make_disk()
        with self.cp1.other_role() as role:
            role["cluster"]["networking"] = {"podCIDR": "10.244.0.0/25"}
            self.assertIn("10.244.0.0/25 is too small", self.cp1.apply(status=2))
        self.assertFalse(self.cp1.exists("var/lib/etcd"))

    def test_keys_that_serve_withholds(self):
        self.cp1.make_disk()
        with self.cp1.other_role() as role:
            role["node"]["installAgent"] = False
            del role["cluster"]["credential"]
            self.assertIn("remove node.installAgent to rejoin it", self.cp1.apply(status=2))
        self.assertFalse(self.cp1.exists("var/lib/etcd"))

    def bootstraps(self):
        """Whether a boot gets as far as starting etcd, and what it says."""
        said = self.cp1.apply(status=None)
        return "start etcd and kube-apiserver" in said, said

    def test_keys_that_remain_on_the_disk(self):
        """The machine has lost its record and its data, and no other control plane answers."""
        cp1 = self.cp1
        cp1.make_disk()
        self.addCleanup(cp1.make_disk)
        shutil.copytree(self.fleet.folder / "out/pki", cp1.root / "etc/kubernetes/pki")
        shutil.copy(self.fleet.folder / "out/admin.conf", cp1.root / "etc/kubernetes")
        with cp1.other_role() as role:
            role["node"]["installAgent"] = False
            del role["cluster"]["credential"]
            for _ in range(2):  # the operator has put these files there, and the first attempt is interrupted
                self.assertTrue(*self.bootstraps())
            shutil.rmtree(cp1.root / "var/lib/etcd")
            self.assertIn("remove node.installAgent to rejoin it", cp1.apply(status=2))
        (cp1.root / POD).parent.mkdir(exist_ok=True)
        (cp1.root / POD).write_text(json.dumps(etcd_pod("/var/lib/etcd")))
        self.assertRegex(cp1.apply(status=1), f"has been a control plane.*move '/{POD}' to a backup directory")
        (cp1.root / "etc/kubernetes/pki/sa.key").unlink()  # so the keys are fetched again
        self.assertIn("has been a control plane", cp1.apply(status=1))
        self.assertFalse(cp1.exists("var/lib/etcd"))
        (cp1.root / POD).rename(cp1.root / "etcd.yaml")
        self.assertTrue(*self.bootstraps())

    def test_endpoint_that_is_not_in_dns(self):
        self.cp1.make_disk()
        with self.cp1.other_role() as role:
            role["cluster"]["endpoint"] = "https://api.invalid:6443"
            began, said = self.bootstraps()
        self.assertTrue(began, said)
        self.assertRegex(said, "state=warn .*'api.invalid' does not resolve")
        self.assertNotIn("does not resolve", self.bootstraps()[1])

    def test_another_cluster_does_not_count(self):
        with self.listener(7443, "other/pki/ca"), self.listener(2380, "other/pki/etcd/ca"):
            self.assertIn("start etcd and kube-apiserver", self.cp1.apply(status=None))


class Rejoin(test_etcd.EtcdCase):
    MACHINES = ("cp1", "cp2", "cp3")

    def test_keeps_the_directory_of_its_pod(self):
        """The default directory still has the data from before a restore. The operator follows the advice for lost data."""
        cp3 = self.cp3
        cp3.stop()
        cp3.edit(POD, "      path: /var/lib/etcd\n", "      path: /var/lib/etcd-restored\n")
        stale = (cp3.root / "var/lib/etcd/member/snap/db").read_bytes()
        self.assertIn("/etc/promenade/control-plane", cp3.apply(status=1))
        (cp3.root / "etc/promenade/control-plane").unlink()
        self.come_back(cp3)
        self.assertEqual(self.voters(cp3), ["cp1", "cp2", "cp3"])
        self.assertTrue(cp3.exists("var/lib/etcd-restored/member/snap/db"))
        self.assertEqual((cp3.root / "var/lib/etcd/member/snap/db").read_bytes(), stale)
