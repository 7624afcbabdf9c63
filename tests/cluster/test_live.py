# SPDX-License-Identifier: MIT
"""Live changes without a restart: the machines of fleet.py follow a running `promenade serve`. The agent's clock runs fast.
test_live_system.py has the restarts."""
import itertools
import json
import shutil
import signal

import fleet
import live_site
from fleet import until
from live_site import KEYS, LOCK, Site
from testrig import commands, os_tree, x509
from testrig.disk import CLOCK

SYSCTLS = "etc/sysctl.d/90-promenade.conf"
POLICY = "etc/promenade/source/policy.json"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
NOT_READY = {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}


class LiveCase(fleet.FleetCase):
    MACHINES = ("cp1", "w1", "w2")
    AGENT = fleet.AGENT

    @classmethod
    def setUpClass(cls):
        cls.fleet = fleet.Fleet(*cls.MACHINES)
        cls.addClassCleanup(cls.fleet.close)
        machines = cls.fleet.machines.values()
        for one in machines:
            setattr(cls, one.name, one)
        cls.site = site = Site(cls.fleet, cls.AGENT)
        cls.addClassCleanup(site.stop)
        cls.cp1.pods = ("etcd", "kube-apiserver")
        cls.cp1.bring_programs(cls.fleet.old, "etcd", "kube-apiserver")
        for one in machines:
            one.role["node"]["engine"] = {"name": "containerd"}
            site.list_machine(one)
        site.write()
        for one in machines:
            one.role = site.first_role(one)
            one.join()
            one.host.run("sh", "-ec", f"cd /; {live_site.SERIAL}", "sh", "", one.name)
            cls.fleet.api("POST", LEASES, {
                "metadata": {"name": one.name}, "spec": {"leaseDurationSeconds": 40, "renewTime": "2099-01-01T00:00:00.000000Z"}})
        (site.directory / "cluster-exists").touch()
        site.start()
        with (cls.fleet.folder / "https.crt").open("a") as trusted:
            trusted.write((site.directory / "policy/ca/serve.pem").read_text())
        for one in machines:
            cls.begin(one)

    @classmethod
    def begin(cls, machine):
        cls.netboot(machine)
        cls.update(machine)

    @classmethod
    def netboot(cls, machine):
        return machine.run("apply", cls.site.role_url(machine), agent=fleet.FAULT)

    @classmethod
    def begin_update(cls, machine, **how):
        return machine.begin("update", agent=CLOCK, BOOT_SPEED=10, **how)

    @classmethod
    def update(cls, machine, status=0):
        return machine.finish(cls.begin_update(machine), status)

    def waits(self, machine, text):
        process = self.begin_update(machine)
        said = next((line for line in process.stdout if "the update waits" in line), "")
        commands.kill(process)
        process.stdout.close()
        self.assertIn(text, said)

    def set_sysctl(self, value):
        self.site.put(["defaults", "node", "sysctl", "vm.max_map_count"], value)
        self.site.save("live +node.sysctl")
        revision = (self.site.directory / "serve/www/revision").read_text()
        until("serve announces it", lambda: revision in json.dumps(self.fleet.api("GET", LOCK)))

    def files(self, machine):
        """A netboot leaves another copy of the policy, and `apply` installs no SSH keys."""
        return os_tree.snapshot(machine.root, (*os_tree.VOLATILE, "etc/promenade/ca.pem", "root"))


class Rollouts(LiveCase):
    def follow(self):
        for one in self.fleet.machines.values():
            self.update(one)
        self.assertEqual(self.site.lock(), {})

    def test_1_a_reboot_afterwards_leaves_the_same_files(self):
        w1, disks = self.w1, self.w1.folder
        commands.run("cp", "-a", w1.root, disks / "before")
        self.site.put("registries", [{"host": "images.example", "mirrors": ["https://mirror.example"]}])
        self.site.put("update.everyMinutes", 20)
        self.set_sysctl(1000)
        self.assertIn("without a reboot", self.update(w1))
        self.assertIn("vm.max_map_count = 1000", w1.read(SYSCTLS))
        self.site.put("registries", None)
        self.set_sysctl(1001)
        self.follow()
        self.assertFalse(w1.exists("etc/containerd/certs.d/images.example/hosts.toml"))
        self.netboot(w1)
        live = self.files(w1)
        w1.root.rename(disks / "live")
        (disks / "before").rename(w1.root)
        self.netboot(w1)
        alone = self.files(w1)
        # The live change has also installed the unit that ends a turn after a power cut.
        self.assertEqual({path for path in live | alone if live.get(path) != alone.get(path) and "settle" not in path}, set())
        self.update(w1)

    def test_2_a_paused_rollout_does_not_delay_the_removal_of_a_key(self):
        self.fleet.api("PATCH", LOCK, {"data": {"maintenance": "paused"}})
        self.site.file["defaults"]["os"]["install"]["sshKeys"] = [self.site.keys["ann"], self.site.keys["cem"]]
        self.set_sysctl(1002)
        self.waits(self.w1, "held by maintenance")
        self.assertEqual([name for name, key in self.site.keys.items() if key in self.w1.read(KEYS)], ["ann", "cem"])
        self.assertNotIn("1002", self.w1.read(SYSCTLS))
        self.fleet.api("PATCH", LOCK, {"data": {"maintenance": None}})
        self.follow()
        until("the page", lambda: sorted(self.site.page()["rollouts"][0]["done"]) == sorted(self.MACHINES))
        self.assertEqual(sorted(self.site.page()["rollouts"][0]["keys"]), ["node.sysctl.vm.max_map_count", "os.install.sshKeys"])

    def test_3_the_others_follow_only_while_the_first_is_ready(self):
        self.set_sysctl(1003)
        self.update(self.w1)
        self.w1.stop()
        self.fleet.api("PATCH", "/api/v1/nodes/w1/status", NOT_READY)
        self.waits(self.w2, "w1 has this change and is not Ready")
        self.w1.start()
        self.follow()

    def test_4_a_machine_that_breaks_rolls_back_and_stops_the_others(self):
        self.set_sysctl(1004)
        process = self.begin_update(self.w1)
        until("the change", lambda: "1004" in self.w1.read(SYSCTLS), pause=0.01)
        process.send_signal(signal.SIGSTOP)
        self.w1.stop()
        self.fleet.api("PATCH", "/api/v1/nodes/w1/status", NOT_READY)
        process.send_signal(signal.SIGCONT)
        until("the rollback", lambda: "1003" in self.w1.read(SYSCTLS))
        self.w1.start()
        self.assertIn("rolled back this change (the Node is not Ready", self.w1.finish(process, 1))
        self.site.says("w1 .*HELD: .*the Node is not Ready")
        self.waits(self.w2, "the rollout has stopped, because w1")
        self.netboot(self.w1)
        self.assertIn("1003", self.w1.read(SYSCTLS))
        self.assertEqual(self.site.lock(), {"w1": "failed"})
        self.set_sysctl(1005)
        self.update(self.w1)
        self.follow()
        self.assertIn("1005", self.w1.read(SYSCTLS))
        self.assertFalse(self.w1.exists("etc/promenade/upgrade") or self.w1.exists("etc/promenade/role-of-version.yaml"))

    def test_5_labels_and_taints(self):
        def marks(name):
            node = self.fleet.api("GET", f"/api/v1/nodes/{name}")
            return ({key: value for key, value in node["metadata"]["labels"].items() if "/" not in key},
                    {one["key"] for one in node["spec"].get("taints", []) if not one["key"].startswith("node.kubernetes.io")})

        kubelet = self.site.entry("w1")["node"]["kubelet"]
        self.fleet.api("PATCH", "/api/v1/nodes/w1", {"metadata": {"labels": {"team": "theirs"}}, "spec": {"taints": [{"key": "own", "effect": "NoSchedule"}]}})
        kubelet.update(labels={"rack": "a", "team": "ours"}, taints=["gpu=yes:NoExecute"])
        self.site.put("schedulableControlPlanes", False)
        self.site.save("live +node.kubelet.taints .*regardless of their disruption budgets", "live +schedulableControlPlanes")
        self.site.says("Node w1: the label team is left alone")
        self.assertEqual((marks("w1"), marks("cp1")), (({"rack": "a", "team": "theirs"}, {"own", "gpu"}), ({}, {"node-role.kubernetes.io/control-plane"})))
        del kubelet["labels"], kubelet["taints"]
        self.site.put("schedulableControlPlanes", True)
        self.site.save()
        until("they are gone", lambda: (marks("w1"), marks("cp1")) == (({"team": "theirs"}, {"own"}), ({}, set())))

    def test_6_an_unknown_key_is_never_applied(self):
        self.set_sysctl(1006)
        served = self.site.directory / "serve/https/roles/serial/w1.yaml"
        served.write_text(served.read_text() + "somethingOfTheFuture: true\n")
        self.assertIn("reboot the machine yourself", self.update(self.w1))
        self.assertNotIn("1006", self.w1.read(SYSCTLS))
        self.set_sysctl(1007)
        self.update(self.w1)
        self.follow()

    def test_7_a_new_policy_needs_the_consent_of_the_present_one(self):
        folder, policy = self.fleet.folder, self.site.directory / "policy"
        for name in ("first", "second"):
            x509.create(folder / name)
        (policy / "policy.conf").write_text("require-signature yes\n")
        self.site.stop()
        self.site.start("--key", folder / "first.key")
        self.update(self.w1)
        first = self.w1.read(POLICY)
        self.assertTrue(json.loads(first)["requireSignature"])
        shutil.copy(policy / "keys/serve.pem", folder / "first.pem")

        self.site.stop()
        self.site.start("--key", folder / "second.key")
        shutil.copy(policy / "keys/serve.pem", folder / "second.pem")
        self.assertIn("by no key of the policy", self.update(self.w1, None))
        self.assertEqual(self.w1.read(POLICY), first)

        self.site.stop()
        self.site.start("--key", folder / "first.key")
        start = len(self.site.log.read_text())
        shutil.copy(folder / "second.pem", policy / "keys")
        self.site.says("its roles are served", start)
        self.update(self.w1)
        self.site.stop()
        self.site.start("--key", folder / "second.key")
        self.update(self.w1)
        self.assertNotIn((folder / "first.pem").read_text(), json.loads(self.w1.read(POLICY))["keys"])


class Killed(LiveCase):
    def test_at_each_effect(self):
        """Then the agent is started again, in the same boot or after a power cut."""
        w1 = self.w1
        for number in itertools.count(1):
            self.set_sysctl(2000 + number)
            process = self.begin_update(w1, FAULT_KILL_AT=number)
            w1.finish(process, None)
            with self.subTest(effect=number):
                if number % 2:
                    w1.stop()
                    w1.start()
                    w1.finish(w1.begin("settle", agent=CLOCK, BOOT_SPEED=10))
                self.update(w1)
                self.assertIn(f"= {2000 + number}\n", w1.read(SYSCTLS))
                self.assertIn(str(2000 + number), w1.read("etc/promenade/role.yaml"))
                self.assertEqual([name for name in ("live-change", "turn", "upgrade", "interruptions") if w1.exists(f"etc/promenade/{name}")], [])
                self.assertEqual(self.site.lock(), {})
            if process.returncode != -signal.SIGKILL:
                break
        self.assertGreater(number, 30)
