# SPDX-License-Identifier: MIT
"""For each key whose cost depends on update.onChange, the effect that `plan` names is the one that happens.

A control plane and a worker run `promenade update` against a running `promenade serve`. The test reads the effect from what they
leave behind: calls of systemctl, an evicted pod, static pods and the stored role. test_live_system.py has a real systemd."""
import copy
import os
import re
import shutil

import live_site
import test_live
from fleet import sha256, until
from live_site import LOCK
from testrig import commands, key_values, os_tree
from testrig.disk import CLOCK

PODS = "/api/v1/namespaces/default/pods"
ROLE = "etc/promenade/role.yaml"
# etcd's data is not among them, because etcd keeps running.
RESTORED = ("etc", "run", "root", "var/lib/kubelet", "var/lib/promenade", "systemctl.log")


class EveryKey(test_live.LiveCase):
    MACHINES = ("cp1", "w1")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.fleet.api("POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "default"}})
        archive = os_tree.plugins_archive()
        cls.archive_url, cls.next_digest = cls.fleet.provision.serve("/containerd-static-2.1.0-a.tgz", archive), sha256(archive)
        cls.saved = copy.deepcopy(cls.site.file)
        for entry in cls.saved["machines"]:
            del entry["archives"]
        for one in cls.fleet.machines.values():
            live_site.simulate_systemd(one)
            shutil.copy(CLOCK, one.root / "agent")
            shutil.copy(cls.fleet.folder / "https.crt", one.root / "etc/promenade/ca.pem")
            (one.root / "run").mkdir(exist_ok=True)
            commands.run("tar", "-C", one.root, "-cf", one.folder / "saved.tar", *RESTORED)

    def with_served_files(self, value):
        """Points a source at an archive that the test serves, because an update downloads its files before it takes the lock.

        A source outside a list keeps a wrong SHA-256, so that setting the right one is a change of that key."""
        if value == [key_values.SOURCE]:
            return [{"url": self.archive_url, "sha256": self.next_digest}]
        return {**value, "url": self.archive_url} if value == key_values.SOURCE else value

    def save(self, file):
        if file != self.site.file:
            self.site.file = copy.deepcopy(file)
            self.site.save()

    def restore(self, machine):
        with self.fleet.lock:
            commands.run("rm", "-rf", *RESTORED, cwd=machine.root)
            commands.run("tar", "-C", machine.root, "-xf", machine.folder / "saved.tar")
        self.fleet.api("PATCH", LOCK, {"data": None})
        self.fleet.api("PATCH", f"/api/v1/nodes/{machine.name}", {"spec": {"unschedulable": None, "taints": None}})

    def served_role(self, machine):
        return (self.site.directory / f"serve/https/roles/serial/{machine.name}.yaml").read_text()

    def observe(self, machine):
        """Nothing restarts a static pod here, so the agent is stopped once it has written one."""
        def static_pods():
            return {path.name: path.read_bytes() for path in (machine.root / "etc/kubernetes/manifests").glob("*.yaml")}

        self.fleet.request("POST", PODS, {"metadata": {"name": machine.name}, "spec": {
            "nodeName": machine.name, "terminationGracePeriodSeconds": 0, "containers": [{"name": "a", "image": "a"}]}})
        self.fleet.api("GET", f"{PODS}/{machine.name}")
        pods, role = static_pods(), machine.read(ROLE)
        (machine.folder / "update.log").write_text("")
        process = live_site.start_in_root(machine, "/agent", "update", env={**os.environ, "BOOT_SPEED": "20"})
        until("the update ends", lambda: process.poll() is not None or static_pods() != pods, 100, pause=0.05)
        commands.kill(process)
        calls = machine.read("systemctl.log")
        if "reboot" in calls:
            return "reboot"
        if static_pods() != pods:
            return "drain" if self.is_evicted(machine) else "restart"
        if process.returncode:
            return f"exit status {process.returncode}"
        if self.is_evicted(machine):
            return "drain"
        if re.search(r"\b(restart|stop) -- (?!promenade-)", calls):
            return "restart"
        return "none" if machine.read(ROLE) == role else "live"

    def is_evicted(self, machine):
        return self.fleet.request("GET", f"{PODS}/{machine.name}")[0] == 404

    def check_key(self, place, path, schema, kind):
        file = copy.deepcopy(self.saved)
        context = key_values.context_of(path) if not path.startswith("os.install") else {}
        if path == "node.kubelet.image":
            context = {**context, "artifacts": None}
        for key, inner in context.items():
            key_values.put(file, place, key, self.with_served_files(inner))
        self.save(file)
        roles = {one: self.served_role(one) for one in self.fleet.machines.values()}
        # A member refuses an older etcd.
        value = f"mirror.example/{self.fleet.old.etcd}" if path == "images.etcd" else key_values.other_value(path, schema, kind)
        if path.endswith(".sha256"):
            value = self.next_digest
        key_values.put(file, place, path, value)
        if file == self.site.file:
            key_values.put(file, place, path, schema.get("default", not value))
        self.save(file)
        line = key_values.line_of(self.site.plan, path)
        self.assertTrue(line, self.site.plan)
        for machine, role in roles.items():
            self.restore(machine)
            if context:  # as if a boot had applied it
                machine.write(ROLE, role)
            effect = self.observe(machine)
            print(f"{path}: {line[1]}; {machine.name}: {effect}", flush=True)
            self.assertIn(effect, key_values.promised_costs(line, key_values.rebooted_by(self.site.plan), machine.name),
                          f"{machine.name}: {line[0]}\n{commands.tail(machine.folder / 'update.log')}")
            self.restore(machine)

    def check_all(self, keys, place):
        self.assertTrue(keys)
        for key in keys:
            with self.subTest(key=key[0]):
                self.check_key(place, *key)

    def test_keys_of_the_cluster(self):
        self.check_all(key_values.cluster_keys_of_on_change(), lambda file: file)

    def test_keys_of_a_machine(self):
        self.check_all(key_values.machine_keys_of_on_change(), lambda file: file["machines"][-1])
