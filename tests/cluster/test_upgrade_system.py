# SPDX-License-Identifier: MIT
"""Upgrades with real systemd, containerd and kubelet, on the machines of system.py."""
import json
import shutil
import ssl
import unittest
import urllib.request

import fleet
import system
from fleet import until
from test_update import LOCK, NOTE, PODS
from testrig import x509
from testrig.site import Provision
from testrig.x509 import openssl

BACKUP = r"backups/cp1-\w+\.db' has \d+ MiB; restored, it has [1-9]\d\d+ keys"
# At the end of a shutdown, systemd would signal the child too.
STOPS_SLOWLY = "trap 'sleep 3; grep -q sleeping /proc/$child/status && echo in order >>/srv/stopped; exit' TERM; sleep 9999 & child=$!; wait"
PRE_STOP = {"preStop": {"exec": {"command": ["sh", "-c", "sleep 1; echo \"$WHO's hook\" >/srv/stopped"]}}}


class Upgrade(unittest.TestCase):
    def test_goes_back_and_then_succeeds(self):
        one = system.System("cp1")
        self.addCleanup(one.close)
        cp1 = one.machines["cp1"].join()
        cp1.halt()
        with cp1.other_role() as role:
            cp1.ask_for(one.new)
            role["node"]["kubelet"]["extraArgs"]["no-such-flag"] = "1"
            role["cluster"]["timeouts"]["ready"] = 10
            self.assertIn("step=upgrade state=done", cp1.boot())
            cp1.await_reboot()
        self.assertIn("state=failed", cp1.read("etc/promenade/upgrade"))
        cp1.start()
        cp1.await_version(one.old)
        cp1.halt()
        cp1.ask_for(one.new)
        self.assertIn("step=upgrade state=done", cp1.boot())
        cp1.await_settle()
        cp1.await_version(one.new)


class Timers(unittest.TestCase):
    """The test serves roles, and is the netboot of a machine that has rebooted. systemd starts all else."""

    def setUp(self):
        self.fleet = system.System("cp1", "w1")
        self.addCleanup(self.fleet.close)
        self.folder = folder = self.fleet.folder / "roles"
        folder.mkdir()
        for name in ("signer", "client"):
            x509.create(folder / name)
        self.roles = Provision(folder, fleet.HUB)
        self.addCleanup(self.roles.close)
        self.roles.server.context.load_verify_locations(folder / "client.crt")
        self.roles.server.context.verify_mode = ssl.CERT_REQUIRED
        for machine in self.fleet.machines.values():
            machine.role.update(serial=1, notAfter="2099-01-01T00:00:00Z", report={"url": self.fleet.provision.serve("/events", "")})
            machine.role["cluster"]["update"] = {"everyMinutes": 1}
            self.leave_policy(machine, self.publish(machine))
            self.netboot(machine)
            machine.await_version(self.fleet.old)

    def leave_policy(self, machine, url):
        """`promenade apply` takes no policy. These are the files that a netboot leaves of its own (tests/ns/kept.py)."""
        source = machine.root / "etc/promenade/source"
        (source / "keys").mkdir(parents=True)
        (source / "request").write_text(f"url {url}\n")
        (source / "policy.conf").write_text("require-signature yes\n")
        (source / "keys/all.pem").write_text(openssl("pkey", "-pubout", "-in", self.folder / "signer.key"))
        (source / "client.pem").write_text("".join((self.folder / name).read_text() for name in ("client.crt", "client.key")))
        shutil.copy(self.folder / "https.crt", source / "ca.pem")
        shutil.copy(self.fleet.folder / "https.crt", source.parent / "ca.pem")

    def publish(self, machine, key="signer.key"):
        role = self.folder / f"{machine.name}.yaml"
        role.write_text(json.dumps(machine.role))
        openssl("dgst", "-sha256", "-sign", self.folder / key, "-out", self.folder / "sig", role)
        self.roles.serve(f"/{role.name}.sig", (self.folder / "sig").read_bytes())
        return self.roles.serve(f"/{role.name}", role.read_text())

    def netboot(self, machine):
        """A role from a file leaves the policy as it is."""
        machine.run("apply", self.folder / f"{machine.name}.yaml", agent=system.AGENT)
        machine.start()

    def told(self, machine):
        events = map(json.loads, self.fleet.provision.posted)
        return "\n".join(event["description"] for event in events if event["node"]["hostname"] == machine.name)

    def awaits(self, machine, text):
        try:
            until(text, lambda: text in self.told(machine), 300)
        except AssertionError:
            self.fail(f"{machine.name} has not told '{text}':\n{machine.call('journalctl', '-n', '40', '-u', 'promenade-*')}")

    def is_cordoned(self, machine):
        return self.fleet.get(f"/api/v1/nodes/{machine.name}").get("spec", {}).get("unschedulable")

    def follows(self, machine):
        """The worker is the only schedulable node, and keeps its pod."""
        keeps_pod = machine.name == "w1"
        if keeps_pod:
            self.awaits(machine, "they are not evicted")
        else:
            until(f"{machine.name} is cordoned", lambda: self.is_cordoned(machine), 300)
        self.assertEqual(list(self.fleet.api("GET", LOCK)["data"]), [machine.name])
        machine.await_reboot()
        if keeps_pod:
            self.assertFalse(self.is_cordoned(machine))
            self.assertEqual([machine.read("srv/stopped"), machine.read("srv/seen")], 2 * ["the pod's hook\nin order\n"])
        self.assertIn(f"it reboots for Kubernetes {self.fleet.new.version}", self.told(machine))
        self.netboot(machine)
        self.awaits(machine, f"this machine is on Kubernetes {self.fleet.new.version}")
        machine.await_version(self.fleet.new)
        self.assertNotIn("unschedulable", self.fleet.api("GET", f"/api/v1/nodes/{machine.name}")["spec"])
        self.assertFalse(machine.exists(NOTE))
        if keeps_pod:
            until("the container runs again", lambda: [(one["ready"], one["restartCount"]) for one in self.fleet.api(
                "GET", f"{PODS}/on-w1")["status"]["containerStatuses"]] == [(True, 1)])
        else:
            self.assertEqual(self.fleet.request("GET", f"{PODS}/on-{machine.name}")[0], 404)

    def start_pod(self, machine, image, **container):
        """It takes five seconds to end, in which the test sees the cordon."""
        name = f"on-{machine.name}"
        until("the pod is taken", lambda: self.fleet.request("POST", PODS, {"metadata": {"name": name}, "spec": {
            "nodeName": machine.name, "hostNetwork": True, "volumes": [{"name": "srv", "hostPath": {"path": "/srv"}}],
            "containers": [{"name": "a", "image": self.fleet.old.archive(image)["image"], "imagePullPolicy": "Never",
                            "lifecycle": {"preStop": {"sleep": {"seconds": 5}}}, **container}]}})[0] == 201)
        until(f"{name} runs", lambda: self.fleet.api("GET", f"{PODS}/{name}")["status"]["phase"] == "Running")

    def drop_programs(self, machine):
        """After this only the pod has etcd and etcdutl. A netboot brings the archives again."""
        for archive in machine.root.glob("var/lib/promenade/images/*.tar"):
            archive.unlink()
        self.assertFalse(list(machine.root.glob("var/lib/promenade/etcd/programs/*")))

    def test_fleet_follows_its_roles(self):
        cp1, w1 = self.fleet.machines.values()
        with self.assertRaises(OSError):  # without a client certificate
            urllib.request.urlopen(self.publish(w1), context=ssl.create_default_context(cafile=self.folder / "https.crt"))
        self.start_pod(cp1, "pause")
        self.start_pod(w1, "busybox", command=["sh", "-c", STOPS_SLOWLY], volumeMounts=[{"name": "srv", "mountPath": "/srv"}],
                       env=[{"name": "WHO", "value": "the pod"}], lifecycle=PRE_STOP)
        # With the systemd cgroup driver, a container is such a scope, which must not be stopped before the pods are.
        w1.call("systemd-run", "-pKillMode=none", "systemd-run", "--scope", "--unit=cri-containerd-probe", "sh", "-c",
                "trap 'cat /srv/stopped >/srv/seen; exit' TERM; sleep 9999 & wait")
        self.drop_programs(cp1)
        for machine in (cp1, w1):
            machine.ask_for(self.fleet.new)
            machine.role["serial"] += 1
        self.publish(cp1, key="client.key")
        self.publish(w1)
        self.awaits(cp1, "the signature is by no key of the policy")
        self.awaits(w1, "the update waits")
        self.assertFalse(cp1.exists(NOTE) or self.is_cordoned(cp1) or self.is_cordoned(w1))

        self.publish(cp1)
        self.follows(cp1)
        self.assertRegex(self.told(cp1), f"(?s){BACKUP}.*it reboots.*has released the reboot lock.*workers may follow")
        self.follows(w1)
        self.assertFalse(self.fleet.api("GET", LOCK).get("data"))

        # The timer of etcd would wait for ten minutes, and its command for the next backup to be due.
        shutil.rmtree(cp1.root / "var/lib/promenade/etcd")
        self.drop_programs(cp1)
        self.fleet.provision.posted.clear()
        drop_in = cp1.root / "etc/systemd/system/promenade-etcd.timer.d/soon.conf"
        drop_in.parent.mkdir()
        drop_in.write_text("[Timer]\nOnActiveSec=1\nRandomizedDelaySec=0\nAccuracySec=1\n")
        cp1.call("systemctl", "daemon-reload")
        self.awaits(cp1, "restored")
        self.assertRegex(self.told(cp1), BACKUP)
        for machine in (cp1, w1):
            self.assertEqual(machine.call("systemctl", "list-units", "--failed", "--no-legend", "promenade-*"), "")
