#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What a boot renews and keeps on the disk of a control plane, without Kubernetes. test_certificates.py has the rest.

The tests run in a network and a mount namespace. Last line: N passed, N failed, N skipped."""
import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import yaml
from aging import SIGNERS, Certificates
from testrig import TOP, namespace, os_tree, tally, x509
from testrig.x509 import DAY, openssl

AGENT = TOP / "build/host/promenade-boot"  # its clock can be set: tests/fake/boot_seams.c
ENDPOINT = "https://192.0.2.11:6443"
API_POD = "etc/kubernetes/manifests/kube-apiserver.yaml"
ETCD_POD = "etc/kubernetes/manifests/etcd.yaml"
KEYS = "/etc/kubernetes/pki/encryption.yaml"
LOCAL_CONFIGS = ("kubelet.conf", "controller-manager.conf", "scheduler.conf")
ADDED_USER = "users:\n- {name: monitor, user: {token: abc}}\n"
DOCUMENT = """version: "1.34.3"
endpoint: {endpoint}
timeouts: {{api: 2, etcd: 2}}
defaults: {{node: {{swap: keep, pinAddress: false, engine: {{name: none}}, kubelet: {{binary: /usr/bin/kubelet}}}}}}
machines:
- {{name: cp1, role: control-plane, bootstrap: true, advertiseAddress: 192.0.2.11, match: {{serial: A1}}}}
{more}
"""


class Disk(unittest.TestCase):
    """Each test begins with the disk as a bootstrap leaves it."""

    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="renewal."))
        self.addCleanup(shutil.rmtree, self.folder)
        self.root, self.out = self.folder / "root", self.folder / "out"
        self.certificates = Certificates(self.root)
        self.render()
        pin = x509.pin(self.out / "pki/ca.crt")
        os_tree.write(self.root, {
            **os_tree.MINIMAL, "usr/bin/kubelet": "", "var/lib/etcd/member/wal/0.wal": "",
            "var/lib/kubelet/config.yaml": (self.out / "review/kubelet-config.yaml").read_text(),
            "etc/promenade/bootstrap": f"machine=A1\nnode=cp1\naddress=192.0.2.11\ncaCertHash={pin}\n"})
        shutil.copytree(self.out / "review/cp1/etc", self.root / "etc", dirs_exist_ok=True)
        shutil.copytree(self.out / "pki", self.root / "etc/kubernetes/pki")
        self.boot()

    def agent(self, *words, day=0, status=0):
        done = subprocess.run([AGENT, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env={**os.environ, "FAULT_EXE": "/bin/true", "BOOT_CLOCK": str(day * DAY)},
                              text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        self.assertNotIn("PRIVATE KEY", done.stdout)
        return done.stdout

    def render(self, endpoint=ENDPOINT, more=""):
        (self.folder / "lab.yaml").write_text(DOCUMENT.format(endpoint=endpoint, more=more))
        self.agent("render", "--cluster", self.folder / "lab.yaml", "--out", self.out)

    def boot(self, **how):
        return self.agent("apply", "--root", self.root, self.out / "roles/cp1.yaml", **how)

    def command(self, *words, **how):
        return self.agent(*words, "--root", self.root, **how)

    def edit(self, path, old, new):
        text = (self.root / path).read_text()
        self.assertIn(old, text)
        (self.root / path).write_text(text.replace(old, new))

    def test_renews_from_half_of_the_life(self):
        before = self.certificates.all()
        self.boot(day=182)
        self.assertEqual(self.certificates.all(), before)
        self.boot(day=183)
        self.assertEqual({self.certificates.days_left(name) for name in SIGNERS}, {183 + 365})

    def test_renews_after_the_expiry(self):
        self.boot(day=500)
        self.assertEqual({self.certificates.days_left(name) for name in SIGNERS}, {500 + 365})
        self.assertNotIn("expired", self.command("certificates", day=500))

    def test_keeps_names_subjects_and_keys(self):
        more = {"pki/apiserver": {"vpn.example.test", "*.example.test", "198.51.100.7"}, "pki/etcd/peer": {"etcd.example.test"}}
        subjects = {"admin.conf": "/O=system:masters/O=auditors/CN=kubernetes-admin",
                    "pki/apiserver-kubelet-client": "/O=system:masters/CN=kube-apiserver-kubelet-client"}
        for seconds in (20 * DAY, -60):
            for name in (*more, *subjects):
                self.certificates.sign(name, seconds, more.get(name, ()), subjects.get(name))
            names = {name: self.certificates.names(name) for name in more}
            key = self.certificates.key("pki/etcd/peer")
            self.boot()
            self.assertEqual({self.certificates.days_left(name) for name in SIGNERS}, {365})
            self.assertEqual({name: self.certificates.names(name) for name in more}, names)
            self.assertEqual({name: self.certificates.subject(name) for name in subjects}, subjects)
            self.assertEqual(self.certificates.key("pki/etcd/peer"), key)
        self.assertNotIn("state=change", self.boot())

    def test_lost_certificate_gets_the_names_of_the_pods(self):
        self.edit(API_POD, "    - --allow-privileged", "    - --external-hostname=api.example.test\n    - --allow-privileged")
        self.edit(ETCD_POD, "--advertise-client-urls=", "--advertise-client-urls=https://[fd00::5]:2379,")
        for name in ("apiserver", "etcd/server"):
            (self.root / f"etc/kubernetes/pki/{name}.crt").unlink()
        self.boot()
        self.assertIn("api.example.test", self.certificates.names("pki/apiserver"))
        self.assertIn("FD00:0:0:0:0:0:0:5", self.certificates.names("pki/etcd/server"))

    def test_renews_the_super_admin_of_kubeadm(self):
        self.assertFalse((self.root / "etc/kubernetes/super-admin.conf").exists())
        shutil.copy(self.root / "etc/kubernetes/admin.conf", self.root / "etc/kubernetes/super-admin.conf")
        self.certificates.sign("super-admin.conf", 9 * DAY, subject="/O=system:masters/CN=kubernetes-super-admin")
        self.boot()
        self.assertEqual(self.certificates.days_left("super-admin.conf"), 365)
        self.assertEqual(self.certificates.subject("super-admin.conf"), "/O=system:masters/CN=kubernetes-super-admin")

    def test_takeover_keeps_the_port(self):
        self.edit(API_POD, "6443", "8443")
        for name in (*LOCAL_CONFIGS, "admin.conf"):
            self.edit(f"etc/kubernetes/{name}", ":6443", ":8443")
        self.edit("etc/kubernetes/scheduler.conf", "192.0.2.11", "127.0.0.1")
        shutil.rmtree(self.root / "etc/promenade")
        self.render("https://192.0.2.11:8443")
        self.edit("../out/roles/cp1.yaml", "action: bootstrap", "action: join")
        for day in (0, 200):
            self.boot(day=day)
            self.assertEqual([self.certificates.server(name) for name in LOCAL_CONFIGS],
                             ["https://192.0.2.11:8443", "https://192.0.2.11:8443", "https://127.0.0.1:8443"])
        self.assertEqual(self.certificates.days_left("scheduler.conf"), 565)

    def servers(self):
        return {self.certificates.server(name) for name in LOCAL_CONFIGS}

    def test_keeps_the_servers_of_local_kubeconfigs(self):
        for name in LOCAL_CONFIGS:
            self.edit(f"etc/kubernetes/{name}", "server: https://192.0.2.11", "tls-server-name: cp1\n    server: https://127.0.0.1")
        self.boot(day=200)
        self.assertEqual(self.servers(), {"https://127.0.0.1:6443"})
        self.assertIn("127.0.0.1", self.certificates.names("pki/apiserver"))
        self.edit(API_POD, "    - --allow-privileged", "    - --bind-address=198.51.100.4\n    - --allow-privileged")
        for name in LOCAL_CONFIGS:
            self.edit(f"etc/kubernetes/{name}", "127.0.0.1", "198.51.100.4")
        self.boot(day=400)
        self.assertEqual(self.servers(), {"https://198.51.100.4:6443"})
        self.assertIn("198.51.100.4", self.certificates.names("pki/apiserver"))

    def test_keeps_port_and_endpoint_while_the_pod_is_moved_away(self):
        self.edit(API_POD, "- --secure-port=6443", "- --secure-port\n    - '8443'")
        self.render("https://api.lab.internal:6443")
        self.boot()
        (self.root / API_POD).rename(self.root / "kube-apiserver.yaml")
        self.assertIn("renewed 10", self.command("certificates", "renew", day=1))
        self.assertEqual((self.servers(), self.certificates.server("admin.conf")), ({"https://192.0.2.11:8443"}, ENDPOINT))

    def test_keeps_names_under_a_new_ca(self):
        self.certificates.sign("pki/etcd/peer", 300 * DAY, ["etcd.example.test"], "/CN=other")
        x509.create(self.certificates.top / "pki/etcd/ca", subject="/CN=new", valid=(0, 999 * DAY))
        self.command("certificates", "renew")
        self.assertIn("etcd.example.test", self.certificates.names("pki/etcd/peer"))
        self.assertEqual(self.certificates.subject("pki/etcd/peer"), "/CN=cp1")

    def test_keeps_owners_and_modes(self):
        modes = {"admin.conf": (0o644, 0o640), "scheduler.conf": (0o400, 0o400), "pki/apiserver.crt": (0o600, 0o600)}
        owner = 1002 if "4294967295" in pathlib.Path("/proc/self/uid_map").read_text() else 0  # no other ID is mapped
        for name, (before, _) in modes.items():
            os.chown(self.certificates.top / name, owner, owner)
            (self.certificates.top / name).chmod(before)
        self.assertIn("renewed 10", self.command("certificates", "renew", day=1))
        for name, (_, after) in modes.items():
            found = (self.certificates.top / name).stat()
            self.assertEqual((found.st_uid, found.st_gid, found.st_mode & 0o777), (owner, owner, after), name)

    def assert_warns_first(self, said, text):
        self.assertRegex(said, f"step=settings state=warn .*{re.escape(text)}")
        self.assertNotIn("state=begin", said[:said.index("step=settings state=warn")])

    def test_keeps_the_networks(self):
        names, pod = self.certificates.names("pki/apiserver"), (self.root / API_POD).read_text()
        for key, value, running in (("serviceCIDR", "10.112.0.0/12", "10.96.0.0/12"), ("podCIDR", "10.32.0.0/12", "10.244.0.0/16"),
                                    ("dnsDomain", "lab.internal", "cluster.local")):
            self.render(more=f"networking: {{{key}: {value}}}")
            self.assert_warns_first(self.boot(), f"networking.{key} stays {running} (not {value})")
            (self.root / "etc/kubernetes/pki/apiserver.crt").unlink()
            self.command("certificates", "renew")
            self.assertEqual(self.certificates.names("pki/apiserver"), names)
            self.assertEqual((self.root / API_POD).read_text(), pod)
        self.render()
        self.assertNotIn("step=settings", self.boot())

    def test_keeps_the_endpoint(self):
        names = self.certificates.names("pki/apiserver")
        self.render("https://api.lab.internal:6443", "resolveEndpoint: true")
        for _ in range(2):
            self.assert_warns_first(self.boot(), f"the endpoint stays {ENDPOINT}")
            self.assertEqual(self.certificates.server("admin.conf"), ENDPOINT)
            self.assertEqual(self.certificates.names("pki/apiserver"), names | {"api.lab.internal"})
            self.assertEqual(re.findall(r"(.*)\t# promenade: a control", (self.root / "etc/hosts").read_text()),
                             ["192.0.2.11\tapi.lab.internal"])

    def test_keeps_the_endpoint_without_admin_conf(self):
        (self.certificates.top / "admin.conf").unlink()
        self.render("https://api.lab.internal:6443")
        self.assert_warns_first(self.boot(), f"the endpoint stays {ENDPOINT}")
        self.assertEqual(self.certificates.server("admin.conf"), ENDPOINT)

    def test_kept_endpoint_keeps_its_virtual_address(self):
        self.edit("etc/kubernetes/admin.conf", "192.0.2.11", "192.0.2.100")
        self.render("https://192.0.2.100:6443", "virtualAddress: {address: 192.0.2.100, routerId: 7}")
        self.boot()
        for more, held in (("virtualAddress: {address: 192.0.2.101}", ["192.0.2.100", "192.0.2.101"]), ("", ["192.0.2.100"])):
            self.render("https://192.0.2.101:6443", more)
            self.assert_warns_first(self.boot(), "the endpoint stays https://192.0.2.100:6443")
            config = (self.root / "etc/keepalived/promenade.conf").read_text()
            self.assertEqual(re.findall(r"192\S+", config), held)
            self.assertIn("virtual_router_id 7\n", config)
            self.assertTrue((self.root / "etc/systemd/system/promenade-address.service").exists())

    def test_loopback_is_no_endpoint(self):
        self.edit("etc/kubernetes/admin.conf", "192.0.2.11", "127.0.0.1")
        self.assertNotIn("step=settings", self.boot(day=200))
        self.assertEqual(self.certificates.server("admin.conf"), "https://127.0.0.1:6443")
        self.assertEqual(self.certificates.days_left("admin.conf"), 565)
        self.assertIn("127.0.0.1", self.certificates.names("pki/apiserver"))

    def test_keeps_the_port_of_a_proxy(self):
        proxies = ["https://192.0.2.11:16443", "https://169.254.20.1:7445", "https://[fd00::1]:8443"]
        for name, proxy in zip(LOCAL_CONFIGS, proxies, strict=True):
            self.edit(f"etc/kubernetes/{name}", ENDPOINT, proxy)
        self.boot(day=200)
        self.assertEqual([self.certificates.server(name) for name in LOCAL_CONFIGS], proxies)
        self.assertEqual(self.certificates.days_left("scheduler.conf"), 565)
        self.assertIn("169.254.20.1", self.certificates.names("pki/apiserver"))

    def test_renews_with_a_role_of_an_unknown_version(self):
        self.edit("../out/roles/cp1.yaml", "1.34.3", "1.99.0")
        self.assertIn("keeps 1.34.3", self.boot())
        self.command("certificates", "renew", day=10)
        self.assertEqual(self.certificates.days_left("admin.conf"), 375)
        self.edit(API_POD, "v1.34.3", "v1.99.0")
        self.boot(day=200)
        self.assertEqual(self.certificates.days_left("admin.conf"), 565)

    def test_role_without_a_cluster_after_kubeadm_reset(self):
        role = self.out / "roles/cp1.yaml"
        role.write_text(json.dumps({key: value for key, value in yaml.safe_load(role.read_text()).items() if key != "cluster"}))
        for path in ("var/lib/etcd/member", "etc/kubernetes/manifests", "etc/kubernetes/pki"):
            self.assertIn("this machine is a control plane", self.boot(status=1))
            shutil.rmtree(self.root / path)
        self.boot()

    def test_warns_without_a_timer(self):
        self.edit("../out/roles/cp1.yaml", "swap: keep", "swap: keep\n  installAgent: false")
        self.assertRegex(self.boot(), "state=warn .*only a netboot renews")

    def test_extended_ca_reaches_credentials_and_keeps_names(self):
        self.certificates.sign("pki/apiserver", -60, ["vpn.example.test"])
        pem = openssl("x509", "-in", self.out / "pki/ca.crt", "-key", self.out / "pki/ca.key", "-days", 5000)
        for folder in (self.out, self.root / "etc/kubernetes"):
            (folder / "pki/ca.crt").write_text(pem)
        self.render()
        self.assertIn(base64.b64encode(pem.encode()).decode(), (self.out / "credentials/cp1.json").read_text())
        self.boot()
        self.assertIn("vpn.example.test", self.certificates.names("pki/apiserver"))
        self.assertIn(base64.b64encode(pem.encode()).decode(), (self.root / "etc/kubernetes/scheduler.conf").read_text())
        self.assertEqual(self.certificates.days_left("pki/apiserver"), 365)

    def test_site_admin_keeps_its_edits(self):
        self.edit("../out/admin.conf", "    server:", "    proxy-url: socks5://localhost:1080\n    server:")
        self.agent("render", "--cluster", self.folder / "lab.yaml", "--out", self.out, day=200)
        site = Certificates(self.root)
        site.top = self.out
        self.assertEqual(site.days_left("admin.conf"), 565)
        self.assertEqual(site.show("admin.conf", "-pubkey"), openssl("pkey", "-pubout", text=site.key("admin.conf")))
        self.assertIn("proxy-url: socks5://localhost:1080\n", (self.out / "admin.conf").read_text())

    def test_kept_endpoint_still_resolves(self):
        self.edit("etc/kubernetes/admin.conf", "192.0.2.11", "old.lab.internal")
        self.render("https://old.lab.internal:6443", "resolveEndpoint: true")
        self.boot()
        for more in ("resolveEndpoint: true", "", ""):
            self.render("https://new.lab.internal:6443", more)
            self.assert_warns_first(self.boot(), "the endpoint stays https://old.lab.internal:6443")
            self.assertIn("192.0.2.11\told.lab.internal\t", (self.root / "etc/hosts").read_text())

    def test_status_shows_the_earliest_expiry(self):
        self.certificates.sign("scheduler.conf", 200 * DAY + 60)
        self.assertRegex(self.command("status"), r"valid .*'scheduler.conf' expires on \S+, in 200 day")
        self.assertRegex(self.command("status", day=120), "warn .*'scheduler.conf' .* in 80 day.*certificates renew")
        shown = json.loads(self.command("status", "--json", day=201))["certificates"]
        self.assertEqual((shown["name"], shown["ca"], shown["state"]), ("scheduler.conf", False, "warn"))
        self.assertIn("expired on", shown["message"])

    def test_warns_a_year_before_a_ca_expires(self):
        self.assertNotIn("the CA '", self.boot(day=3280))
        self.assertRegex(self.boot(day=3290), "state=warn .*the CA 'pki/ca' expires on")
        self.boot(day=3500)
        self.assertNotIn("state=change", self.boot(day=3600))  # no certificate can outlive its CA
        self.assertRegex(self.command("status", day=3600), "warn .*the CA 'pki/ca'")
        self.assertIn("nothing was renewed", self.command("certificates", "renew", day=3600))
        self.certificates.sign("admin.conf", DAY)
        self.assertRegex(self.command("status", day=3700), "warn .*the CA 'pki/ca' expired on")

    def test_keeps_a_certificate_of_another_issuer(self):
        own = x509.create(self.folder / "company").issue(self.certificates.top / "pki/apiserver", valid=(-60, 100 * DAY))
        before = own.text(), self.certificates.key("pki/apiserver")
        for said in (self.boot(), self.command("certificates", "renew", day=1)):
            self.assertRegex(said, "state=warn .*apiserver.crt' is not from the cluster's CA")
        self.assertEqual((own.text(), self.certificates.key("pki/apiserver")), before)
        self.assertRegex(self.command("status", day=50), "warn .*apiserver.crt.*renew it yourself")
        self.assertNotIn("not from the cluster's CA", self.boot(day=101))
        self.assertEqual(self.certificates.days_left("pki/apiserver"), 101 + 365)
        self.assertEqual((self.certificates.top / "pki/apiserver.replaced.pem").read_text(), f"{before[1]}\n{before[0]}")

    def test_kubeconfigs_keep_trusting_the_other_issuer(self):
        company = x509.create(self.folder / "company")
        company.issue(self.certificates.top / "pki/apiserver", valid=(-60, 300 * DAY))
        ours = (self.out / "pki/ca.crt").read_bytes()
        both = base64.b64encode(ours + company.text().encode()).decode()
        for name in LOCAL_CONFIGS:
            self.edit(f"etc/kubernetes/{name}", base64.b64encode(ours).decode(), both)
        (self.root / "etc/both.pem").write_bytes(base64.b64decode(both))
        self.edit("etc/kubernetes/kubelet.conf", f"-data: {both}", ": /etc/both.pem")
        (self.certificates.top / "admin.conf").unlink()
        self.boot(day=200)
        self.assertEqual(self.certificates.days_left("scheduler.conf"), 565)
        for name in (*LOCAL_CONFIGS, "admin.conf"):
            self.assertIn(both, (self.certificates.top / name).read_text())

    def test_keeps_a_peer_certificate_that_etcd_trusts(self):
        own = x509.create(self.certificates.top / "pki/etcd/company").issue(self.certificates.top / "pki/etcd/peer", valid=(-60, 100 * DAY))
        before, flag = own.text(), "--peer-trusted-ca-file=/etc/kubernetes/pki/etcd/"
        self.edit(ETCD_POD, flag + "ca.crt", flag + "company.crt")
        self.assertRegex(self.boot(), "state=warn .*peer.crt' is not from the cluster's CA")
        self.assertEqual(own.text(), before)

    def check_ca_rotation(self, subject):
        ca = x509.create(self.certificates.top / "pki/ca", subject=subject)
        self.edit("etc/kubernetes/admin.conf", "users:\n", ADDED_USER)
        self.assertRegex(self.boot(day=200), "state=warn .*cannot renew its certificates.*caCertHashes")
        self.edit("../out/roles/cp1.yaml", x509.pin(self.out / "pki/ca.crt"), x509.pin(ca.crt))
        self.boot(day=200)
        self.assertEqual(self.certificates.days_left("pki/apiserver"), 565)
        for name in ("pki/apiserver", "pki/apiserver-kubelet-client", "admin.conf"):
            openssl("verify", "-CAfile", ca.crt, text=self.certificates.pem(name))
        for part in (ADDED_USER, base64.b64encode(ca.text().encode()).decode()):
            self.assertIn(part, (self.certificates.top / "admin.conf").read_text())

    def test_renews_after_a_ca_rotation(self):
        self.check_ca_rotation("/CN=kubernetes")

    def test_renews_after_a_rotation_to_another_subject(self):
        (self.certificates.top / "scheduler.conf").unlink()
        self.check_ca_rotation("/CN=new")

    def test_kubeconfig_keeps_added_users(self):
        self.edit("etc/kubernetes/admin.conf", "users:\n", ADDED_USER)
        self.boot(day=200)
        self.assertEqual(self.certificates.days_left("admin.conf"), 565)
        self.assertIn(ADDED_USER, (self.certificates.top / "admin.conf").read_text())

    def prepare_takeover(self):
        shutil.rmtree(self.root / "etc/promenade")
        self.edit("../out/roles/cp1.yaml", "action: bootstrap", "action: join")

    def test_reports_the_certificate_that_the_pod_names(self):
        self.prepare_takeover()
        self.certificates.sign("pki/apiserver", 5 * DAY + 60)
        for suffix in ("crt", "key"):
            (self.certificates.top / f"pki/apiserver.{suffix}").rename(self.certificates.top / f"pki/own.{suffix}")
        self.edit(API_POD, "pki/apiserver.", "pki/own.")
        self.boot()
        self.assertRegex(self.command("status"), "warn .*'/etc/kubernetes/pki/own.crt' .* in 5 day.*renew it yourself")

    def refused(self, pattern):
        before = os_tree.snapshot(self.root / "etc")
        self.assertRegex(self.boot(status=1), pattern)
        self.assertEqual(os_tree.snapshot(self.root / "etc"), before)

    def test_takeover_names_its_obstacle(self):
        self.prepare_takeover()
        self.edit(ETCD_POD, "--name=cp1", "--name=etcd1")
        self.refused("named 'etcd1' and its Node 'cp1'. Put the Node's name into --name")
        (self.root / ETCD_POD).unlink()
        shutil.rmtree(self.root / "var/lib/etcd")
        self.edit(API_POD, "https://127.0.0.1:2379", "https://192.0.2.5:2379,https://192.0.2.6:2379")
        self.refused("its etcd is external")

    def test_reports_a_static_pod_that_was_moved_away(self):
        (self.root / ETCD_POD).rename(self.root / "etcd.yaml")
        self.assertRegex(self.boot(), f"state=warn .*'/{ETCD_POD}' is missing")
        (self.root / "var/lib/etcd").rename(self.root / "var/lib/etcd-restored")
        self.refused("put back etcd's static pod")

    def test_keeps_the_encryption_keys_in_use(self):
        file, role = self.root / KEYS[1:], self.out / "roles/cp1.yaml"
        plain = yaml.safe_load(role.read_text())
        first, second, third = (f"kind: EncryptionConfiguration # {number}\n" for number in range(3))

        def deliver(*texts):
            role.write_text(json.dumps({**plain, "node": {**plain["node"], "files": [{"path": KEYS, "content": text} for text in texts]}}))
            return self.boot()

        self.edit(API_POD, "=/etc/kubernetes/pki/promenade-encryption.yaml", f"={KEYS}")
        deliver(first)
        file.write_text(second)
        self.refused("encryption keys in .* were edited")
        deliver(second)
        deliver(third)
        file.write_text("")
        deliver(third)
        self.assertRegex(deliver(), "state=warn .*the static pod of kube-apiserver uses it")
        self.assertEqual(file.read_text(), third)

    def test_render_warns_of_lost_cas(self):
        words = ("render", "--cluster", self.folder / "lab.yaml", "--out")
        shutil.rmtree(self.out / "pki")
        self.assertIn("these roles are for a new cluster", self.agent(*words, self.out))
        self.assertNotIn("for a new cluster", self.agent(*words, self.folder / "new"))

    def test_resolver_follows_the_os(self):
        config = self.root / "var/lib/kubelet/config.yaml"
        self.assertNotIn("resolvConf", config.read_text())
        os_tree.write(self.root, {"usr/lib/systemd/system/systemd-resolved.service": "[Service]\n", "etc/systemd/system/sysinit.target.wants": None})
        (self.root / "etc/systemd/system/sysinit.target.wants/systemd-resolved.service").symlink_to("/usr/lib/systemd/system/systemd-resolved.service")
        (self.root / "etc/resolv.conf").symlink_to("../run/systemd/resolve/stub-resolv.conf")
        self.boot()
        self.assertIn("resolvConf: /run/systemd/resolve/resolv.conf", config.read_text())

    def test_says_why_it_cannot_renew(self):
        (self.root / "etc/kubernetes/pki/etcd/ca.key").unlink()
        before = self.certificates.all()
        self.assertIn("a CA or its key", self.command("certificates", "renew", status=1))
        self.assertRegex(self.command("etcd", "watch", day=300, status=1), "step=certificates state=failed .*a CA or its key")
        self.assertEqual(self.certificates.all(), before)


def main():
    namespace.enter("net", "mount")
    subprocess.run(["sh", "-ec", ("mount -t tmpfs none /run; mount -t tmpfs none /sys/class;"
                                  "mkdir -p /sys/class/dmi/id /sys/class/net; echo A1 >/sys/class/dmi/id/product_serial")],
                   check=True)
    tally.unittests(sys.modules[__name__], words=sys.argv[1:])
    tally.finish()


if __name__ == "__main__":
    main()
