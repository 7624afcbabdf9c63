# SPDX-License-Identifier: MIT
"""A site directory that is restored from an old backup, or lost, beside a real control plane."""
import base64
import contextlib
import json
import os
import shutil
import subprocess
import unittest

import fleet
import lab
import yaml
from fleet import until
from testrig import commands

MAPS = "/api/v1/namespaces/kube-system/configmaps"
DATABASE = ("/api/v1/namespaces/default/secrets/db", "/apis/apps/v1/namespaces/default/statefulsets/db")
SETTINGS = "/api/v1/namespaces/default/configmaps/settings"
SERVED_KEYS = ("action", "apiServer", "audit", "secrets", "recover", "update")
OUTDATED = "is older than its cluster"
POD = {"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [{"name": "db", "image": "db"}]}}
OBJECTS = [{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}, "stringData": {"password": "sesame"}},
           {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"},
            "spec": {"selector": {"matchLabels": {"app": "db"}}, "template": POD}}]


class OldSite(unittest.TestCase):
    """The tests run in the order of their names. The backup `first-day` lacks a manifest, a flag and a key of `today`."""

    @classmethod
    def setUpClass(cls):
        cls.fleet = fleet.Fleet("cp1")
        cls.addClassCleanup(cls.fleet.close)
        cls.cp1, cls.folder = cls.fleet.machines["cp1"], cls.fleet.folder
        cls.site, cls.file, cls.log = cls.folder / "out", cls.folder / "out.yaml", cls.folder / "serve.log"
        cls.cp1.join()
        (cls.folder / "image").write_text("never booted")
        (cls.folder / "db.yaml").write_text(yaml.safe_dump_all(OBJECTS))

    def save(self, color="red", **keys):
        (self.folder / "settings.yaml").write_text(json.dumps(
            {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}, "data": {"color": color}}))
        self.file.write_text(json.dumps({
            "version": self.fleet.old.version, "archives": [], "update": {"onChange": True},
            "addons": {"coreDNS": False, "kubeProxy": False, "flannel": False}, "manifests": [{"file": "settings.yaml"}],
            "serve": {"link": "br0", "kernel": "image", "initramfs": "image"},
            "defaults": {"cni": {"plugins": []}, "node": {"kubelet": {"binary": "/usr/bin/kubelet"}}},
            "machines": [{"name": "cp1", "role": "control-plane", "advertiseAddress": self.cp1.address, "match": {"serial": "cp1"}}],
            **keys}))

    def save_today(self):
        self.save("blue", manifests=[{"file": "settings.yaml"}, {"file": "db.yaml"}], apiServer={"extraArgs": {"event-ttl": "2h"}})

    def back_up(self, name):
        shutil.copytree(self.site, self.folder / name, symlinks=True)

    def restore(self, name):
        shutil.rmtree(self.site)
        shutil.copytree(self.folder / name, self.site, symlinks=True)
        (self.save_today if name == "today" else self.save)()

    def promenade(self, *words, status=0):
        return commands.output(fleet.AGENT, *words, self.file, status=status)

    @contextlib.contextmanager
    def serving(self):
        with self.log.open("w") as log, subprocess.Popen([fleet.AGENT, "serve", "--watch", self.file], stdin=subprocess.DEVNULL, stdout=log,
                                                         stderr=log, preexec_fn=lab.die_with_parent) as serve:
            try:
                self.says("watching")
                yield
            finally:
                serve.terminate()
        self.assertEqual(serve.returncode, 0, self.log.read_text())

    def says(self, text):
        until(lambda: f"'{text}' in:\n{self.log.read_text()}", lambda: text in self.log.read_text(), 60)
        return self.log.read_text()

    def offer(self):
        """Publishes the machine's role with the site's settings, beside the site's history and sealed files."""
        served, provision = self.site / "serve/https", self.fleet.provision
        cluster = yaml.safe_load((served / "roles/serial/cp1.yaml").read_text())["cluster"]
        cluster["secrets"]["url"] = provision.url("/secrets/")
        own = {key: value for key, value in self.cp1.role["cluster"].items() if key not in SERVED_KEYS}
        self.cp1.role["cluster"] = {**own, **{key: cluster[key] for key in SERVED_KEYS if key in cluster}}
        for path in (served / "history", *served.glob("secrets/*")):
            provision.serve(f"/{path.relative_to(served)}", path.read_bytes())
        return provision.serve("/roles/serial/cp1.yaml", json.dumps(self.cp1.role))

    def boot(self):
        self.cp1.stop()
        said = self.cp1.run("apply", self.offer(), agent=fleet.FAULT)
        self.cp1.start()
        self.cp1.await_api()
        said += self.cp1.run("settle")
        self.assertFalse(self.cp1.exists("etc/promenade/upgrade"), said)
        return said

    def has_database(self):
        return [self.fleet.request("GET", path)[0] for path in DATABASE] == [200, 200]

    def has_flag(self):
        return "--event-ttl=2h" in self.cp1.pod("kube-apiserver")

    def current_key(self):
        return self.cp1.read("etc/kubernetes/pki/encryption.key").split()[0]

    def assert_as_today(self):
        self.assertTrue(self.has_database() and self.has_flag())
        self.assertEqual(self.fleet.api("GET", SETTINGS)["data"], {"color": "blue"})
        self.assertEqual(self.current_key(), self.new_key)

    def test_0_an_up_to_date_site_applies_and_reverts(self):
        self.save()
        with self.serving():
            self.says("created ConfigMap settings")
        self.back_up("first-day")
        self.boot()
        type(self).new_key = base64.b64encode(os.urandom(32)).decode()
        keys = self.site / "pki/encryption.key"
        keys.write_text(f"{self.new_key}\n{keys.read_text()}")
        with self.serving():
            self.save_today()
            until("the database is created", self.has_database)
            self.save()
            self.says("pruned Secret db")
            self.save_today()
            until("the database is back", self.has_database)
            self.assertNotIn(OUTDATED, self.log.read_text())
        self.boot()
        self.assert_as_today()
        self.back_up("today")

    def test_1_an_old_backup_changes_nothing(self):
        self.restore("first-day")
        before = commands.run("find", self.site, "-printf", "%p %C@\n")
        self.assertIn(OUTDATED, self.promenade("plan"))
        self.assertEqual(commands.run("find", self.site, "-printf", "%p %C@\n"), before)
        with self.serving():
            said = self.says(OUTDATED)
            for difference in ("apiServer.extraArgs.event-ttl", "secrets.encryptionKey", "manifests: db.yaml", "manifests: settings.yaml",
                               "StatefulSet.apps db", f"promenade serve --confirm {self.file}"):
                self.assertIn(difference, said)
            self.assertNotIn("sesame", json.dumps(self.fleet.api("GET", f"{MAPS}/promenade-site")))
            until("the page warns", lambda: OUTDATED in (self.site / "serve/page/rack/rack.json").read_text())
            self.save(serve={"link": "br0", "kernel": "image", "initramfs": "image", "httpPort": 8481})
            until("an edit gets the warning again", lambda: self.log.read_text().count(OUTDATED) == 2)
        self.offer()
        self.assertIn("keeps its role", self.cp1.run("update", status=1))
        self.assertIn("keeps its role", self.boot())
        self.assert_as_today()

    def test_2_a_member_protects_itself_while_the_cluster_is_down(self):
        self.cp1.stop()
        self.restore("first-day")
        for color in ("green", "yellow", "red"):
            self.save(color)
            self.assertNotIn(OUTDATED, self.promenade("serve", "--write"))
        self.assertIn("keeps its role", self.boot())
        self.assert_as_today()

    def test_3_the_newer_backup_needs_no_confirmation(self):
        self.restore("today")
        self.assertNotIn(OUTDATED, self.promenade("serve", "--write"))
        self.offer()
        self.assertIn("asks for no reboot", self.cp1.run("update"))

    def test_4_a_cluster_without_a_revision(self):
        """Somebody has deleted it, or only an earlier release has served the cluster."""
        for name, has_history in (("first-day", True), ("first-day", False), ("today", True), ("today", False)):
            self.fleet.request("DELETE", f"{MAPS}/promenade-site")
            self.restore(name)
            if not has_history:
                (self.site / "serve/https/history").unlink()
            with self.serving():
                if name == "today":
                    until("the cluster has a revision", lambda: self.fleet.request("GET", f"{MAPS}/promenade-site")[0] == 200)
                else:
                    self.assertRegex(self.says(OUTDATED), "can prune or change ConfigMap settings, Secret db, StatefulSet")
            self.assert_as_today()
        self.assertNotIn(OUTDATED, self.log.read_text())

    def test_5_a_lost_site_is_rebuilt_after_a_start_without_it(self):
        """In the second round, that start finds no cluster, and generates CAs and keys."""
        for is_running in (True, False):
            shutil.move(self.site, self.folder / f"lost-{is_running}")
            if not is_running:
                self.cp1.stop_pod("kube-apiserver")
            said = self.promenade("serve", "--write", status=int(is_running))
            self.assertEqual("If the site directory is lost" in said, is_running, said)
            self.assertEqual((self.site / "pki").exists(), not is_running)
            shutil.copytree(self.cp1.root / "etc/kubernetes/pki", self.site / "pki", dirs_exist_ok=True)
            (self.site / "cluster-exists").touch()
            if not is_running:
                self.cp1.start_pod("kube-apiserver")
                self.cp1.await_api()
            self.file.write_text(json.dumps({**json.loads(self.file.read_text()), "audit": True,
                                             "addons": {"coreDNS": False, "kubeProxy": False, "flannel": False, "follow": True}}))
            self.assertNotIn(OUTDATED, self.promenade("serve", "--write"))
            delivered = json.loads((self.site / "credentials/cp1.json").read_text())["data"]["ca.crt"]
            self.assertEqual(base64.b64decode(delivered).decode(), self.cp1.read("etc/kubernetes/pki/ca.crt"))
            self.assertNotIn("keeps its role", self.boot())
            self.assert_as_today()

    def test_6_an_old_backup_can_recover_an_unreachable_cluster(self):
        self.cp1.etcdctl("snapshot", "save", self.cp1.root / "var/snapshot.db")
        self.restore("first-day")
        self.assertIn(OUTDATED, self.promenade("serve", "--write"))
        self.cp1.stop()
        self.cp1.bring_programs(self.fleet.old, "etcdutl")
        self.save(recover={"id": 1, "on": "cp1", "file": "/var/snapshot.db"})
        self.assertIn(OUTDATED, self.promenade("serve", "--write"))
        self.assertIn("lacks this machine's current key", self.boot() + self.boot())
        self.assertEqual(self.cp1.read("etc/promenade/recovered").strip(), "1")
        self.assertTrue(self.has_database())
        self.assertEqual(self.current_key(), self.new_key)

    def test_7_the_confirmation_reaches_a_running_server(self):
        self.restore("first-day")
        with self.serving():
            self.says(OUTDATED)
            self.promenade("serve", "--confirm")
            self.says("pruned Secret db")
            until("the page no longer warns", lambda: OUTDATED not in (self.site / "serve/page/rack/rack.json").read_text())
        self.assertEqual(self.fleet.api("GET", SETTINGS)["data"], {"color": "red"})
        self.assertNotIn("keeps its role", self.boot())
        self.assertFalse(self.has_flag())
        self.assertEqual(self.current_key(), self.new_key, "a key that may have leaked never becomes current again")
        self.restore("today")
        self.assertIn(OUTDATED, self.promenade("serve", "--write"), "the confirmation has superseded this backup")
