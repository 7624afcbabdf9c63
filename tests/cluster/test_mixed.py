# SPDX-License-Identifier: MIT
"""A worker with the real agent of fe7e4aa, in a site whose next release adds a key to its role."""
import json
import shutil
import subprocess

import lab
import test_update
from fleet import HUB, until
from testrig import TOP, commands

NEXT = TOP / "build/host/promenade-next"
SOURCE = "etc/promenade/source"


class Mixed(test_update.UpdateCase):
    MACHINES = ("cp1", "w1")

    def setUp(self):
        self.old = commands.run(TOP / "tests/compat/agent.sh", "fe7e4aa").strip()
        self.site, self.document = self.fleet.folder / "out", self.fleet.folder / "out.yaml"
        self.cp1.run("update")
        self.w1.boot(agent=self.old)
        (self.fleet.folder / "image").write_text("never booted")
        self.document.write_text(json.dumps({
            "version": self.fleet.old.version, "endpoint": self.w1.role["cluster"]["endpoint"], "archives": [], "serial": 5,
            "update": {"generation": 1}, "serve": {"link": "br0", "kernel": "image", "initramfs": "image"},
            "defaults": {"cni": {"plugins": []}, "node": {**self.w1.role["node"], "future": 1}, "artifacts": self.w1.role["artifacts"]},
            "machines": [{"name": "cp1", "role": "control-plane", "bootstrap": True, "match": {"serial": "cp1"}},
                         {"name": "w1", "match": self.w1.role["match"]}]}))

    def reboots_into_next_release(self):
        w1 = self.w1
        self.assertIn(test_update.REBOOTS, w1.run("update", agent=self.old))
        self.assertEqual(self.turns(), {"w1": "worker"})
        w1.stop()
        w1.run("apply", self.site / "roles/w1.yaml", agent=NEXT)
        w1.start()
        self.assertIn("has released the reboot lock", w1.run("settle", agent=NEXT))
        self.is_free(w1)
        self.assertIn("future: 1", w1.read("etc/promenade/role.yaml"))
        self.assertIn("the role asks for no reboot", w1.run("update", agent=NEXT))

    def test_render(self):
        self.assertIn("schema/2/roles", commands.output(NEXT, "render", "--cluster", self.document, "--out", self.site))
        self.fleet.provision.serve("/roles/w1.yaml", (self.site / "roles/w1.yaml").read_text())
        self.assertIn("unknown key 'future'", self.w1.run("update", agent=self.old, status=2))
        self.fleet.provision.serve("/roles/w1.yaml", (self.site / "schema/2/roles/w1.yaml").read_text())
        self.reboots_into_next_release()

    def test_serve(self):
        log = self.fleet.folder / "serve.log"
        self.fleet.folder.chmod(0o711)
        with log.open("w") as out:
            serve = subprocess.Popen([NEXT, "serve", self.document], stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                                     preexec_fn=lab.die_with_parent)
        self.addCleanup(serve.wait)
        self.addCleanup(serve.terminate)
        until("serve has started", lambda: serve.poll() is not None or "serving: " in log.read_text())
        self.assertIsNone(serve.poll(), log.read_text())
        # What a netboot from this site leaves on the node.
        (self.w1.root / SOURCE / "request").write_text(f"url https://{HUB}:8443/roles/mac/{self.fleet.mac.replace(':', '-')}.yaml\n")
        shutil.copy(self.site / "policy/ca/serve.pem", self.w1.root / SOURCE / "ca.pem")
        self.reboots_into_next_release()
