# SPDX-License-Identifier: MIT
"""A control plane that joins adopts the settings of the others, or is refused before it has changed anything.
The tests run in order: cp1 gets more settings, and cp2 joins again and again. Needs root."""
import base64
import json
import os
import unittest

import fleet
from fleet import until

API_POD = "etc/kubernetes/manifests/kube-apiserver.yaml"
ETCD_POD = "etc/kubernetes/manifests/etcd.yaml"
KEYS, POLICY = "/etc/kubernetes/enc/keys.yaml", "/etc/kubernetes/audit.yaml"
SYSTEM, SECRETS = "/api/v1/namespaces/kube-system", "/api/v1/namespaces/default/secrets"
AUDIT = '{"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata", "verbs": ["create"]}]}'
FLAGS = (f"--encryption-provider-config={KEYS}", f"--audit-policy-file={POLICY}", "--audit-log-path=/var/log/audit/log",
         "--enable-admission-plugins=AlwaysPullImages", "--oidc-issuer-url=https://192.0.2.1:1", "--oidc-client-id=lab",
         "--oidc-required-claim=a=b", "--oidc-required-claim=c=d", "--service-account-issuer=https://issuer.test",
         "--feature-gates=ComponentStatusz=false,APIServingWithRoutine=false", "--runtime-config=batch/v1=false")
NO_FLAGZ = "--feature-gates=ComponentFlagz=false"
IDENTITY = {"identity": {}}
KMS = {"kms": {"apiVersion": "v2", "name": "vault", "endpoint": "unix:///var/run/kms/socket"}}
AUTHN, ADMISSION, LEVELS = "/etc/kubernetes/authn.yaml", "/etc/kubernetes/adm/all.yaml", "/etc/kubernetes/adm/pss.yaml"


def secretbox(name, byte):
    return {"secretbox": {"keys": [{"name": name, "secret": base64.b64encode(bytes([byte] * 32)).decode()}]}}


def keys(*providers):
    return json.dumps({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
                       "resources": [{"resources": ["secrets"], "providers": providers}]})


def config_file(kind, group="apiserver.config.k8s.io", **fields):
    return json.dumps({"apiVersion": f"{group}/v1", "kind": kind, **fields})


def authentication(issuer):
    return config_file("AuthenticationConfiguration", jwt=[{
        "issuer": {"url": issuer, "audiences": ["lab"]}, "claimMappings": {"username": {"claim": "sub", "prefix": ""}}}])


RIGHT_KEYS = keys(secretbox("one", 1), IDENTITY)


class Settings(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.fleet = fleet.Fleet("cp1", "cp2")
        cls.addClassCleanup(cls.fleet.close)
        cls.cp1, cls.cp2 = cls.fleet.machines.values()
        cls.cp1.pods = cls.cp2.pods = ("etcd", "kube-apiserver")
        cls.cp1.join()
        cls.plain = cls.cp1.read(API_POD)

    def run_cp1_with(self, *flags, port=6443):
        """Restarts its API server with these flags after the default ones."""
        last = "    - --tls-private-key-file=/etc/kubernetes/pki/apiserver.key\n"
        pod = self.plain.replace(last, last + "".join(f"    - {flag}\n" for flag in flags))
        (self.cp1.root / API_POD).write_text(pod.replace("6443", str(port)))
        self.cp1.stop_pod("kube-apiserver")
        self.cp1.start_pod("kube-apiserver")
        if port == 6443:
            until("cp1 serves", lambda: self.fleet.request("GET", "/api/v1/nodes/cp1", at=self.cp1)[0] == 200)

    def deliver(self, text):
        """As the refusal advises."""
        others = [one for one in self.cp2.role["artifacts"] if one["path"] != KEYS]
        digest = fleet.sha256(text.encode())
        self.cp2.role["artifacts"] = [*others, {"url": self.fleet.provision.serve(f"/{digest}", text), "sha256": digest,
                                                "path": KEYS, "mode": "0600"}]
        self.cp2.role["node"]["files"] = [{"path": POLICY, "content": AUDIT}]

    def refused(self, *patterns):
        self.cp2.new_disk()
        self.fleet.request("DELETE", "/api/v1/nodes/cp2")
        members = self.cp1.etcdctl("member", "list")
        said = self.cp2.apply(status=None)
        for pattern in ("state=failed", *patterns):
            self.assertRegex(said, pattern)
        self.assertEqual(self.cp1.etcdctl("member", "list"), members)
        self.assertEqual(self.fleet.request("GET", "/api/v1/nodes/cp2")[0], 404)
        self.assertFalse(self.cp2.exists("etc/kubernetes/pki/ca.key") or self.cp2.exists(API_POD))

    def remove_cp2(self):
        line = next(line for line in self.cp1.etcdctl("member", "list").splitlines() if self.cp2.address in line)
        until("etcd removes cp2", lambda: self.cp1.etcdctl("member", "remove", line.split(",")[0], check=False))
        self.cp2.stop()

    def test_1_networks_without_kubeadm_config(self):
        config = self.fleet.api("GET", f"{SYSTEM}/configmaps/kubeadm-config")
        self.fleet.api("DELETE", f"{SYSTEM}/configmaps/kubeadm-config")
        self.addCleanup(self.fleet.api, "POST", f"{SYSTEM}/configmaps",
                        {"metadata": {"name": "kubeadm-config"}, "data": config["data"]})
        for key, value, runs in (("serviceCIDR", "10.96.0.0/16", "10.96.0.0/12"), ("podCIDR", "10.9.0.0/16", "10.244.0.0/16"),
                                 ("dnsDomain", "lab.test", "cluster.local")):
            with self.cp2.other_role() as role:
                role["cluster"]["networking"] = {key: value}
                self.refused(f"is '{runs}'.*networking.{key}: '{value}'")

    def test_1_dual_stack(self):
        self.addCleanup(self.run_cp1_with)
        self.run_cp1_with("--service-cluster-ip-range=10.96.0.0/12,fd00:96::/108")
        self.refused("serviceSubnet is '10.96.0.0/12,fd00:96::/108'.*set networking.serviceCIDR")

    def test_1_etcd_settings(self):
        """The data disk has outlived the OS, and the operator follows the advice."""
        cp2, path = self.cp2, f"{SYSTEM}/configmaps/kubeadm-config"
        data = self.fleet.api("GET", path)["data"]
        self.addCleanup(self.fleet.api, "PATCH", path, {"data": data})
        self.fleet.api("PATCH", path, {"data": {"ClusterConfiguration": data["ClusterConfiguration"].replace(
            "    dataDir: /var/lib/etcd", "    dataDir: /data/etcd/\n"
            "    extraArgs: [{name: quota-backend-bytes, value: '8589934592'}, {name: name, value: cp1}]")}})
        cp2.new_disk()
        (cp2.root / "data/etcd/member").mkdir(parents=True)
        self.assertIn("move '/data/etcd/member' to a backup directory", cp2.apply(status=None))
        self.assertFalse(cp2.exists("etc/kubernetes/pki/ca.key"))
        (cp2.root / "data/etcd/member").rename(cp2.root / "data/old")
        cp2.join()
        self.assertTrue(cp2.exists("data/etcd/member/snap/db"))
        self.assertEqual(os.listdir(cp2.root / "var/lib/etcd"), [])
        self.assertRegex(cp2.read(ETCD_POD), "(?s)--name=cp2.*--quota-backend-bytes=8589934592")
        self.remove_cp2()
        cp2.new_disk()
        (cp2.root / "etc/fstab").write_text("nas:/export /data nfs defaults 0 0\n")
        self.assertIn("is not adopted, because its file system is not mounted", cp2.apply())
        self.assertNotIn("/data", cp2.read(ETCD_POD))

    def test_2_another_port_and_nothing_else(self):
        self.run_cp1_with(port=8443)
        self.cp2.new_disk()
        with self.cp2.other_role() as role:
            role["cluster"].update(endpoint="https://192.0.2.11:8443", endpoints=[])
            self.assertRegex(self.cp2.apply(), r"kube-apiserver adopts the cluster's settings: --secure-port\W*\n")
        self.assertNotIn("6443", self.cp2.read(API_POD))
        for name in ("kubelet", "controller-manager", "scheduler"):
            self.assertRegex(self.cp2.read(f"etc/kubernetes/{name}.conf"), "server: .*:8443")

    def test_2_files_that_are_stale_or_incomplete(self):
        files = {ADMISSION: config_file("AdmissionConfiguration", plugins=[{"name": "PodSecurity", "path": "pss.yaml"}]),
                 AUTHN: authentication("https://192.0.2.1:1"),
                 LEVELS: config_file("PodSecurityConfiguration", "pod-security.admission.config.k8s.io")}
        for path, text in files.items():
            (self.cp1.root / path[1:]).parent.mkdir(exist_ok=True)
            (self.cp1.root / path[1:]).write_text(text)
        self.run_cp1_with(f"--admission-control-config-file={ADMISSION}", f"--authentication-config={AUTHN}")
        with self.cp2.other_role() as role:
            role["node"]["files"] = given = [{"path": path, "content": text} for path, text in files.items()]
            levels = given.pop()
            self.refused(f"--admission-control-config-file, and this machine lacks its file '{LEVELS}'")
            given.append(levels)
            given[1]["content"] = authentication("https://192.0.2.1:2")
            self.refused(f"'{AUTHN}' .--authentication-config. differs .*192.0.2.11:6443")
            given[1]["content"] = files[AUTHN]
            self.assertIn("settings: --admission-control-config-file --authentication-config", self.cp2.apply())

    def test_3_edited_static_pod(self):
        for path, text in ((KEYS, RIGHT_KEYS), (POLICY, AUDIT)):
            (self.cp1.root / path[1:]).parent.mkdir(exist_ok=True)
            (self.cp1.root / path[1:]).write_text(text)
        self.run_cp1_with(*FLAGS)
        self.fleet.api("POST", SECRETS, {"metadata": {"name": "old"}, "stringData": {"word": "first"}})
        self.refused(f"192.0.2.11:6443 has --audit-policy-file.*'{POLICY}'.*the component's 'files'",
                     f"also lacks '{KEYS}', for --encryption-provider-config")
        self.deliver(keys(secretbox("one", 2), IDENTITY))
        self.refused(f"'{KEYS}'.*another SHA-256")
        self.deliver(RIGHT_KEYS)
        self.cp2.join()
        self.assertEqual(self.fleet.request("GET", f"{SECRETS}/old", at=self.cp2)[1]["data"], {"word": "Zmlyc3Q="})
        self.assertEqual(self.fleet.request("POST", SECRETS, {"metadata": {"name": "new"}}, at=self.cp2)[0], 201)
        stored = json.loads(self.cp1.etcdctl("get", "-w", "json", "/registry/secrets/default/new"))["kvs"][0]["value"]
        self.assertRegex(base64.b64decode(stored), b"^k8s:enc:secretbox:v1:one:")
        self.assertIn('"name":"new"', self.cp2.read("var/log/audit/log"))
        self.assertEqual(self.flags_of(self.cp2), self.flags_of(self.cp1))
        self.assertNotIn("lacks the key", self.cp2.run("etcd", "status"))
        (self.cp2.root / KEYS[1:]).write_text(keys(secretbox("one", 2), IDENTITY))
        self.assertIn("its key of that name has a different secret", self.cp2.run("etcd", "status"))
        self.check_lost_key_file()

    def check_lost_key_file(self):
        """What status says here is what a backup and a recovery say."""
        cp2, file, pod = self.cp2, self.cp2.root / KEYS[1:], self.cp2.read(API_POD)
        file.write_text("")  # as kubelet leaves it for a hostPath of type FileOrCreate
        self.assertIn(f"'{KEYS}' is missing or is not an EncryptionConfiguration", cp2.run("etcd", "status"))
        cp2.edit(API_POD, f"    - {FLAGS[0]}\n", "")
        file.write_text(json.dumps({**json.loads(RIGHT_KEYS), "apiVersion": "v1", "kind": "EncryptionConfig"}))
        self.assertIn(f"Add that flag for '{KEYS}'", cp2.run("etcd", "status"))
        for name, text in (("new", keys(secretbox("two", 2), secretbox("one", 1))), ("old", RIGHT_KEYS)):
            file.with_name(name).write_text(text)
        file.unlink()
        self.assertRegex(cp2.run("etcd", "status"), "Both '.*/enc/(new|old)' and '.*/enc/(new|old)' have those keys")
        file.write_text(RIGHT_KEYS)
        (cp2.root / API_POD).write_text(pod)

    def flags_of(self, machine):
        text = self.fleet.request("GET", "/flagz", at=machine)[1]
        text = text.replace(os.fspath(machine.root), "").replace(machine.address, "ADDRESS")
        return [line.translate({ord(delimiter): None for delimiter in ":= "}) for line in text.splitlines()
                if not line.startswith("watch-cache-sizes")]  # its order is random

    def test_4_joining_anew_keeps_edits_and_catches_up(self):
        self.remove_cp2()
        self.cp2.edit(API_POD, "    - --etcd-cafile=", "    - --v=1\n    - --etcd-cafile=")
        edited = self.cp2.read(API_POD)
        self.run_cp1_with(*FLAGS, "--anonymous-auth=false")
        self.assertRegex(self.cp2.apply(), r"adopts the cluster's settings: --anonymous-auth\W*\n")
        self.assertRegex(self.cp2.read(API_POD), "(?s)--v=1.*--anonymous-auth=false")
        kept, = (self.cp2.root / "etc/kubernetes/tmp/replaced-by-join").iterdir()
        self.assertEqual(kept.read_text(), edited)

    def test_5_servers_that_tell_nothing(self):
        self.run_cp1_with(FLAGS[0], NO_FLAGZ)
        self.refused("no mirror pod and no /flagz", "uses encryption at rest .the API server at.*apiServer.extraArgs")
        self.run_cp1_with(NO_FLAGZ)  # now only etcd shows it
        self.refused("secrets/default/new' in etcd needs the provider secretbox with the key one.*apiServer.extraArgs")
        config = self.fleet.api("GET", f"{SYSTEM}/configmaps/kubeadm-config")["data"]["ClusterConfiguration"]
        self.fleet.api("PATCH", f"{SYSTEM}/configmaps/kubeadm-config", {"data": {"ClusterConfiguration": config.replace(
            "apiServer: {}", f"apiServer: {{extraArgs: [{{name: encryption-provider-config, value: {KEYS}}}]}}")}})
        self.deliver(keys(secretbox("two", 1), IDENTITY))
        self.refused("needs the provider secretbox with the key one.*exact copy")
        self.deliver(keys(secretbox("one", 2), IDENTITY))
        self.refused("needs the provider secretbox with the key one.*exact copy")
        self.deliver(keys(IDENTITY, secretbox("one", 1)))
        self.refused("would store new Secrets unencrypted")
        self.deliver(keys(KMS, secretbox("one", 1), IDENTITY))
        for name in ("etcd", "kube-scheduler"):  # cp1's API server is not ready, so only a mirror pod leads to etcd
            self.fleet.api("POST", f"{SYSTEM}/pods", {
                "metadata": {"name": f"{name}-cp1", "labels": {"component": name, "tier": "control-plane"}, "annotations": {
                    "kubernetes.io/config.mirror": "1",
                    "kubeadm.kubernetes.io/etcd.advertise-client-urls": "https://192.0.2.11:2379"}},
                "spec": {"nodeName": "cp1", "containers": [{"name": "a", "image": "a", "args": ["--profiling=false"]}]}})
        said = self.cp2.apply()
        self.assertRegex(said, "state=warn .*KMS plugin 'vault' is not adopted.*unix:///var/run/kms/socket")
        self.assertRegex(said, "state=warn .*encrypts new Secrets with kms:vault, which the cluster's newest Secret does not")
        self.assertRegex(self.cp2.read(API_POD), "(?s)mountPath: /var/run/kms\n.* path: /var/run/kms\n")
        self.assertIn(FLAGS[0], self.cp2.read(API_POD))
        self.assertIn("--profiling=false", self.cp2.read("etc/kubernetes/manifests/kube-scheduler.yaml"))

    def test_6_no_api_server(self):
        self.cp1.stop()
        self.cp2.new_disk()
        self.cp2.role["cluster"]["timeouts"]["api"] = 1
        self.assertRegex(self.cp2.apply(status=3), "no API server works.*If there are none.*'recover'")


if __name__ == "__main__":
    unittest.main()
