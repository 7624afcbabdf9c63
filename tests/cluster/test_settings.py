# SPDX-License-Identifier: MIT
"""Control plane settings, encryption and encrypted backups, from the cluster file to real servers."""
import base64
import json
import ssl
import subprocess
import time
import unittest
import urllib.request

import fleet
import yaml
from fleet import HUB, until
from testrig import os_tree, web, x509

API_POD = "etc/kubernetes/manifests/kube-apiserver.yaml"
SECRETS, MAPS = "/api/v1/namespaces/default/secrets", "/api/v1/namespaces/kube-system/configmaps"
KEYS = ("apiServer", "controllerManager", "scheduler", "etcd", "audit", "secrets", "backup")


def encode(data):
    return base64.urlsafe_b64encode(data if isinstance(data, bytes) else json.dumps(data).encode()).decode().rstrip("=")


class Store(web.Files):
    def do_PUT(self):
        self.server.uploads[self.path] = self.read_body()
        self.reply(201)


class Case(unittest.TestCase):
    MACHINES = ()

    @classmethod
    def setUpClass(cls):
        cls.fleet = fleet.Fleet(*cls.MACHINES)
        cls.addClassCleanup(cls.fleet.close)
        cls.all, cls.folder = list(cls.fleet.machines.values()), cls.fleet.folder
        cls.file = {**yaml.safe_load((cls.folder / "cluster.yaml").read_text()), "credentials": {"url": cls.fleet.provision.url("/")}}

    def save(self, **keys):
        """Renders the cluster file, and gives each machine's role the keys that these tests are about."""
        self.file.update(keys)
        (self.folder / "cluster.yaml").write_text(json.dumps(self.file))
        (self.folder / "out/cluster-exists").touch()
        out = self.fleet.render("out")
        for path in out.glob("secrets/*"):
            self.fleet.provision.serve(f"/secrets/{path.name}", path.read_bytes())
        for machine in self.all:
            rendered = yaml.safe_load((out / f"roles/{machine.name}.yaml").read_text())["cluster"]
            machine.role["cluster"] = {**{key: value for key, value in machine.role["cluster"].items() if key not in KEYS},
                                       **{key: rendered[key] for key in KEYS if key in rendered}}

    def roll(self, machine):
        said = machine.boot() + machine.run("settle")
        self.assertFalse(machine.exists("etc/promenade/upgrade"), said)
        return said

    def write_secret(self, name, machine):
        self.assertEqual(self.fleet.request("POST", SECRETS, {"metadata": {"name": name}, "stringData": {"word": "sesame"}}, at=machine)[0], 201)

    def assert_readable(self, *machines):
        for machine in machines:
            machine.await_api()
            status, found = self.fleet.request("GET", SECRETS, at=machine)
            self.assertEqual(status, 200, found)
            self.assertEqual({base64.b64decode(one["data"]["word"]) for one in found["items"]}, {b"sesame"})

    def stored(self):
        return [base64.b64decode(one["value"]) for one in json.loads(self.all[0].etcdctl("get", "-w", "json", "--prefix", "/registry/secrets/"))["kvs"]]

    def assert_encrypted(self):
        self.assertEqual({(value[:18], b"sesame" in value) for value in self.stored()}, {(b"k8s:enc:secretbox:", False)})


class Three(Case):
    """The cluster starts without any settings, as one of an earlier release does."""
    MACHINES = ("cp1", "cp2", "cp3")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for machine in cls.all:
            machine.join()
        cls.server = web.Server(Store, HUB, 9443, directory=cls.folder / "issuer", pem=x509.create(cls.folder / "issuer-ca", names=f"IP:{HUB}").pem)
        cls.addClassCleanup(cls.server.close)
        cls.issuer = f"https://{HUB}:9443"
        x509.openssl("genrsa", "-out", cls.folder / "signer.key", "2048")
        modulus = bytes.fromhex(x509.openssl("rsa", "-in", cls.folder / "signer.key", "-noout", "-modulus").strip().partition("=")[2])
        os_tree.write(cls.folder / "issuer", {".well-known/openid-configuration": json.dumps({"issuer": cls.issuer, "jwks_uri": f"{cls.issuer}/keys"}),
                                              "keys": json.dumps({"keys": [{"kty": "RSA", "n": encode(modulus), "e": "AQAB"}]})})

    def assert_login(self, machine):
        signed = f"{encode({'alg': 'RS256'})}.{encode({'iss': self.issuer, 'aud': 'lab', 'sub': 'tester', 'exp': int(time.time()) + 600})}"
        signature = subprocess.run(["openssl", "dgst", "-sha256", "-sign", self.folder / "signer.key"], input=signed.encode(), capture_output=True, check=True).stdout
        request = urllib.request.Request(f"https://{machine.address}:6443/apis/authentication.k8s.io/v1/selfsubjectreviews", b"{}",
                                         {"Authorization": f"Bearer {signed}.{encode(signature)}", "Content-Type": "application/json"})
        opener = urllib.request.OpenerDirector()
        opener.add_handler(urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.folder / "out/pki/ca.crt")))

        def is_known():
            with opener.open(request) as answer:
                return f"{self.issuer}#tester" in answer.read().decode()
        until(f"the token works on {machine.name}", is_known)

    def kubeadm(self):
        return self.fleet.api("GET", f"{MAPS}/kubeadm-config")["data"]["ClusterConfiguration"]

    def test_0_encryption_is_refused_beside_keys_from_a_manual_edit(self):
        first, flag = self.all[0], "    - --encryption-provider-config=/etc/kubernetes/pki/own.yaml\n"
        self.save(encryption=True)
        first.stop()
        first.edit(API_POD, "    - --etcd-cafile=", flag + "    - --etcd-cafile=")
        self.assertIn("already encrypts with", first.apply())
        first.edit(API_POD, flag, "")

    def test_1_every_secret_stays_readable_while_encryption_is_turned_on(self):
        self.save(encryption=True, backup={"everyHours": 0}, etcd={"extraArgs": {"snapshot-count": 5000}, "peerCertSANs": ["peer.example"]}, apiServer={
            "extraArgs": {"oidc-issuer-url": self.issuer, "oidc-client-id": "lab", "oidc-ca-file": "/etc/kubernetes/oidc.crt", "event-ttl": "2h"},
            "files": [{"path": "/etc/kubernetes/oidc.crt", "file": "issuer-ca.crt"}], "certSANs": ["*.api.example"]})
        self.all[0].edit(API_POD, "    - --etcd-cafile=", "    - --delete-collection-workers=2\n    - --etcd-cafile=")
        for machine in self.all:
            self.assertNotIn("oidc", self.kubeadm())
            said = self.roll(machine)
            self.assertEqual("keeps its own values: --delete-collection-workers" in said, machine is self.all[0], said)
            self.write_secret(machine.name, machine)
            self.assert_readable(*self.all)
        self.assertEqual([value.startswith(b"k8s:enc:") for value in self.stored()], [False, False, True])
        for machine in self.all[:2]:
            machine.run("etcd", "watch")
            self.assert_readable(*self.all)
        self.assert_encrypted()

    def test_2_the_settings_hold_on_all_control_planes(self):
        for machine in self.all:
            self.assert_login(machine)
            self.assertEqual([word for word in machine.pod("etcd")[1:] if "snapshot-count" in word], ["--snapshot-count=5000"])
            for name, wanted in (("apiserver", "DNS:*.api.example"), ("etcd/peer", "DNS:peer.example")):
                self.assertIn(wanted, x509.openssl("x509", "-noout", "-text", text=machine.read(f"etc/kubernetes/pki/{name}.crt")))
        self.assertIn({"name": "oidc-client-id", "value": "lab"}, yaml.safe_load(self.kubeadm())["apiServer"]["extraArgs"])

    def test_3_a_new_disk_gets_the_files_settings(self):
        del self.file["apiServer"]["extraArgs"]["event-ttl"]
        self.save()
        third = self.all[2]
        third.new_disk()
        third.join()
        self.assertNotIn("event-ttl", third.read(API_POD))
        self.write_secret("after", third)
        self.assert_encrypted()
        self.assert_readable(third)
        self.assert_login(third)

    def test_4_an_upgrade_keeps_settings_and_edits(self):
        first = self.all[0]
        first.ask_for(self.fleet.new)
        self.roll(first)
        self.assertIn(self.fleet.new.version, first.read(API_POD))
        self.assertIn("--delete-collection-workers=2", first.read(API_POD))
        self.assertNotIn("event-ttl", first.read(API_POD))
        self.assert_login(first)

    def test_5_a_joining_machine_writes_only_with_an_agreed_key(self):
        """A role with `recover` prepares to be alone before it finds the cluster."""
        third, path = self.all[2], self.folder / "out/pki/encryption.key"
        path.write_text(base64.b64encode(bytes(32)).decode() + "\n" + path.read_text())
        self.save()
        third.new_disk()
        name = "promenade-" + fleet.sha256(base64.b64encode(bytes(32)))[:12]
        os_tree.write(third.root, {"etc/kubernetes/pki/promenade-encryption.yaml": json.dumps({"resources": [{"providers": [{"secretbox": {"keys": [{"name": name}]}}]}]})})
        third.join()
        self.write_secret("rotated", third)
        self.assert_readable(*self.all)


class One(Case):
    MACHINES = ("cp1",)

    def test_1_a_secret_is_readable_after_a_recovery_onto_a_new_disk(self):
        only = self.all[0]
        store = web.Server(Store, HUB, 9443, pem=self.folder / "https.pem")
        self.addCleanup(store.close)
        store.uploads = {}
        self.save(backup={"url": f"https://{HUB}:9443/", "encrypt": True}, scheduler={"extraArgs": {"v": 1}})
        only.join()
        self.write_secret("old", only)
        self.assert_encrypted()
        for number in range(6):  # more than one encrypted piece
            self.fleet.api("POST", MAPS, {"metadata": {"name": f"large-{number}"}, "data": {"key": "x" * 900000}})
        only.run("etcd", "backup")
        (snapshot,) = (data for name, data in store.uploads.items() if name.endswith(".db.enc"))
        self.assertNotIn(b"kubeadm-config", snapshot)
        only.new_disk("etcd", "etcdutl", "kube-apiserver")
        for data in (snapshot[:31 + (4 << 20) + 81], snapshot):
            only.role["cluster"]["recover"] = {"id": 1, "on": "cp1", "sha256": fleet.sha256(data), "url": self.fleet.provision.serve("/snapshot", data)}
            self.assertEqual("encrypted snapshot is damaged" in only.apply(status=int(data != snapshot)), data != snapshot)
        only.start()
        self.assert_readable(only)
        self.assertIn("--v=1", only.pod("kube-scheduler"))

    def test_2_a_rotation_rewrites_the_secrets(self):
        before, path = self.stored()[0][:44], self.folder / "out/pki/encryption.key"
        path.write_text(base64.b64encode(bytes(32)).decode() + "\r\n" + path.read_text())
        self.save(backup={"everyHours": 0})
        self.assertIn("all Secrets are encrypted", self.roll(self.all[0]))
        self.assertNotEqual(self.stored()[0][:44], before)
        self.assert_readable(*self.all)

    def test_3_neither_a_change_nor_a_rollback_loses_a_key(self):
        only, path = self.all[0], "/etc/kubernetes/own.yaml"
        config = yaml.safe_load(only.read("etc/kubernetes/pki/promenade-encryption.yaml"))
        needed = config["resources"][0]["providers"]
        own = {"aescbc": {"keys": [{"name": "own", "secret": base64.b64encode(bytes(range(32))).decode()}]}}
        for providers in ([own], [own, *needed]):
            config["resources"][0]["providers"] = providers
            (self.folder / "own.yaml").write_text(json.dumps(config))
            self.save(scheduler={"extraArgs": {"no-such-flag": 1}},
                      apiServer={"extraArgs": {"encryption-provider-config": path}, "files": [{"path": path, "file": "own.yaml"}]})
            only.role["cluster"]["timeouts"]["ready"] = 3
            self.assertEqual("etcd's data still need" in only.boot(status=None), len(providers) == 1)
            self.assert_readable(only)
        self.write_secret("during-the-trial", only)
        self.assertIn("reboots with the previous ones", only.run("settle", status=None))
        self.assertIn("keeps the previous settings", only.boot())
        self.assertIn("--v=1", only.pod("kube-scheduler"))
        self.assert_readable(only)

    def test_4_settings_that_lock_kubelet_out_are_rolled_back(self):
        only = self.all[0]
        self.file["apiServer"]["extraArgs"]["authorization-mode"] = "RBAC"
        self.save(scheduler={})
        only.role["cluster"]["timeouts"]["ready"] = 15
        only.boot()
        only.await_api()
        self.assertIn("kubelet's access", only.run("settle", status=None))
        self.assertIn("Node,RBAC", only.read(API_POD))
