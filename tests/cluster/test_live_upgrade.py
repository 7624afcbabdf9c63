# SPDX-License-Identifier: MIT
"""Upgrades of Kubernetes without a reboot. The tests only save the cluster file. UPGRADE=minor selects a minor release."""
import itertools
import os
import pathlib
import shutil
import signal
import threading
import time

import lab
import live_site
import system
import test_live
import test_live_system
import yaml
from fleet import KUBELET, sha256, until
from test_live_system import PODS
from test_upgrade_system import PRE_STOP, STOPS_SLOWLY
from testrig import commands
from testrig.disk import CLOCK

IS_MINOR = os.environ.get("UPGRADE") == "minor"
COST = "drain" if IS_MINOR else "restart"
MAPS = "/api/v1/namespaces/kube-system/configmaps"
RECORDS = [f"etc/promenade/{name}" for name in ("live-change", "turn", "upgrade", "interruptions")]


class Writer(threading.Thread):
    """Each write is tried on one API server after the other."""

    def __init__(self, fleet):
        super().__init__(daemon=True)
        self.fleet, self.written, self.lost, self.over = fleet, {}, [], threading.Event()
        fleet.api("POST", MAPS, {"metadata": {"name": "writes"}})

    def write(self, data):
        return any(self.fleet.request("PATCH", f"{MAPS}/writes", {"data": data}, at=one, limit=5)[0] == 200
                   for one in self.fleet.machines.values() if one.has_api())

    def run(self):
        for number in itertools.takewhile(lambda _: not self.over.wait(0.5), itertools.count()):
            if self.write({str(number): "written"}):
                self.written[str(number)] = "written"
            else:
                self.lost.append(time.strftime("%T"))


class SystemCase(test_live_system.LiveCase):
    """With real systemd, containerd and kubelet."""

    @classmethod
    def join(cls, *machines):
        """They must download the new images."""
        for one in machines:
            one.role["cluster"]["archives"] = cls.archives(one, cls.fleet.old)
        super().join(*machines)

    @classmethod
    def archives(cls, machine, release):
        names = ("pause", "busybox", *(lab.COMPONENTS if machine.name.startswith("cp") else ()))
        return [cls.fleet.serve(pathlib.Path(release.archive(name)["path"])) for name in names]

    def ask_for(self, release, kubelet=None):
        is_new = self.site.file["version"] != release.version
        self.site.put("version", release.version)
        self.site.put("images.etcd", release.etcd)
        for one in self.machines:
            entry = self.site.entry(one.name)
            entry["artifacts"][-1].update(kubelet or self.fleet.serve(release.program("kubelet")))
            entry["archives"] = self.archives(one, release)
        self.since, self.seen = time.time(), len(self.site.log.read_text())
        self.site.save()
        if is_new:
            self.assertRegex(self.site.plan, f"(?m)^{COST} +version")
            self.assertNotRegex(self.site.plan, "(?m)^reboot")

    def started(self):
        return list(dict.fromkeys(name for _, name, text in self.site.events(self.since) if text.startswith("applying")))

    def await_upgrade(self):
        self.await_all("the new version", lambda one: one.runs(self.fleet.new) and not any(map(one.exists, RECORDS)), 900)
        self.await_rollout()
        self.assertIn(f"v{self.fleet.new.version}", self.fleet.api("GET", f"{MAPS}/kubeadm-config")["data"]["ClusterConfiguration"])
        self.assertFalse(any(one.exists("var/lib/promenade/upgrade") for one in self.machines))
        self.assertEqual(self.count_outages()["reboots"], 0)


class Cluster(SystemCase):
    """A client writes to the API, and a pod on the worker serves requests. Each case continues from the one before."""
    MACHINES = ("cp1", "cp2", "cp3", "w1")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.join(cls.cp2, cls.cp3)
        cls.writer = Writer(cls.fleet)
        cls.addClassCleanup(cls.writer.over.set)

    def assert_no_outage(self):
        self.assertEqual(({what: count for what, count in self.count_outages().items() if count}, self.writer.lost), ({}, []))

    def assert_one_rolls_back(self, cause):
        self.site.says(f"HELD: .*rolled back this change \\(.*{cause}", self.seen)
        (name,) = self.started()
        victim = self.fleet.machines[name]
        victim.await_version(self.fleet.old)
        self.assertEqual(self.site.lock(), {name: "failed"})
        self.assertNotIn("unschedulable", self.fleet.api("GET", f"/api/v1/nodes/{name}")["spec"])
        self.assertIn("revision", commands.run(self.fleet.old.program("etcdutl"), "snapshot", "status", "-wjson",
                                               victim.root / "var/lib/promenade/upgrade/snapshot.db"))
        self.assert_no_outage()

    def kill_during_the_switch(self, machine):
        """Once with the new kubelet on the disk, and once more while the next attempt has the new API server's manifest."""
        def is_new(path):
            return machine.exists(path) and f":v{self.fleet.new.version}" in machine.read(path)

        def has_new_kubelet():
            return machine.os.call("kubelet", "--version", env=system.ENV, status=None).strip().endswith(self.fleet.new.version)

        for has_switched in (has_new_kubelet, lambda: is_new("etc/kubernetes/manifests/kube-apiserver.yaml")):
            until("the switch", has_switched, 600, pause=0.1)
            machine.call("systemctl", "kill", "--signal=KILL", "promenade-update.service")
            until("the rollback", lambda: not has_new_kubelet() and not is_new("etc/kubernetes/manifests/kube-apiserver.yaml"), 600, pause=0.2)

    def test_1_a_failed_download_takes_no_lock(self):
        self.follow_serve()
        self.writer.start()
        self.ask_for(self.fleet.new, {"url": self.fleet.provision.serve("/damaged", "damaged"), "sha256": "0" * 64})
        until("each control plane tries", lambda: {name for _, name, text in self.site.events(self.since) if "download Kubernetes" in text}
              >= {"cp1", "cp2", "cp3"})
        self.assertEqual((self.site.lock(), self.started()), ({}, []))
        self.assert_no_outage()

    def test_2_a_broken_kubelet_rolls_back(self):
        script = "#!/bin/sh\nexit 1\n"
        self.ask_for(self.fleet.new, {"url": self.fleet.provision.serve("/broken", script), "sha256": sha256(script.encode())})
        self.assert_one_rolls_back("kubelet.service has exited")

    def test_3_a_broken_api_server_rolls_back_without_serve(self):
        self.site.put("apiServer.extraArgs.service-node-port-range", "none")
        self.site.put("timeouts.ready", 120)
        self.ask_for(self.fleet.new)
        victim = self.fleet.machines[until("a machine begins", self.started)[0]]
        self.site.stop()
        until("the rollback", lambda: victim.exists(RECORDS[2]) and "state=failed" in victim.read(RECORDS[2]) and "kube-apiserver" in victim.read(RECORDS[2])
              and not victim.exists(RECORDS[0]), 600, pause=1)
        victim.await_version(self.fleet.old)
        self.site.start()
        self.seen = 0
        self.assert_one_rolls_back("kube-apiserver")

    def test_4_the_cluster_upgrades(self):
        self.site.file["apiServer"]["extraArgs"].pop("service-node-port-range", None)
        self.site.file.pop("timeouts", None)
        self.ask_for(self.fleet.new)
        self.kill_during_the_switch(self.fleet.machines[until("a machine begins", self.started)[0]])
        if IS_MINOR:  # the worker's drain evicts the pod, and nothing replaces it
            until("the last control plane begins", lambda: len(self.started()) == 3, 900)
            self.client.over.set()
        self.await_upgrade()
        print(f"the upgrade took {time.time() - self.since:.0f} s", flush=True)
        self.assertEqual((sorted(self.started()[:3]), self.started()[3:]), (["cp1", "cp2", "cp3"], ["w1"]))
        self.writer.over.set()
        self.writer.join()
        self.assertLessEqual(self.writer.written.items(), self.fleet.api("GET", f"{MAPS}/writes")["data"].items())
        self.assertEqual((self.count_outages(), self.writer.lost),
                         ({"evictions": int(IS_MINOR), "reboots": 0, "container restarts": 0, "failed requests": 0}, []))


class OnlyNode(SystemCase):
    """For a minor release."""
    MACHINES = ("cp1",)

    @classmethod
    def setUpClass(cls):
        cls.w1 = None
        super().setUpClass()

    @classmethod
    def join(cls, first, _):
        super().join(first)

    @classmethod
    def start_pod(cls):
        until("the pod is taken", lambda: cls.fleet.request("POST", PODS, {"metadata": {"name": "web"}, "spec": {
            "nodeName": "cp1", "hostNetwork": True, "volumes": [{"name": "srv", "hostPath": {"path": "/srv"}}],
            "containers": [{"name": "a", "image": cls.fleet.old.archive("busybox")["image"], "imagePullPolicy": "Never", "lifecycle": PRE_STOP,
                            "env": [{"name": "WHO", "value": "the pod"}], "volumeMounts": [{"name": "srv", "mountPath": "/srv"}],
                            "command": ["sh", "-c", STOPS_SLOWLY]}]}})[0] == 201)
        cls.pod, cls.client = cls.fleet.api("GET", f"{PODS}/web")["metadata"]["uid"], test_live_system.Client("")

    def test_the_containers_stop_before_the_new_kubelet_starts(self):
        self.follow_serve()
        self.ask_for(self.fleet.new)
        until("the new kubelet", lambda: self.cp1.os.call("kubelet", "--version", env=system.ENV, status=None).strip().endswith(self.fleet.new.version), 300)
        self.assertEqual(self.cp1.read("srv/stopped"), "the pod's hook\nin order\n")
        self.await_upgrade()
        until("the container runs again", lambda: self.count_outages() == {"evictions": 0, "reboots": 0, "container restarts": 1, "failed requests": 0})


class Worker(test_live.LiveCase):
    """A worker of fleet.py goes back and forth between two patch releases. Its kubelet reports what its file says."""
    MACHINES = ("cp1", "w1")

    def update_in_root(self, **env):
        process = live_site.start_in_root(self.w1, "/agent", "update", env={**os.environ, "BOOT_SPEED": "20", **env})
        while process.poll() is None:
            self.fleet.request("PATCH", "/api/v1/nodes/w1/status", {"status": {"nodeInfo": {"kubeletVersion": self.w1.read(KUBELET)}}})
            time.sleep(0.05)
        return process.returncode

    def settle(self):
        self.w1.finish(self.w1.begin("settle", agent=CLOCK, BOOT_SPEED=10))

    def setUp(self):
        w1 = self.w1
        live_site.simulate_systemd(w1)
        shutil.copy(CLOCK, w1.root / "agent")
        shutil.copy(self.site.directory / "policy/ca/serve.pem", w1.root / "etc/promenade/ca.pem")
        config = yaml.safe_load(self.fleet.api("GET", f"{MAPS}/kubeadm-config")["data"]["ClusterConfiguration"])
        self.fleet.api("PATCH", f"{MAPS}/kubeadm-config", {"data": {"ClusterConfiguration": yaml.dump({**config, "kubernetesVersion": f"v{self.fleet.new.version}"})}})
        w1.stop()

    def change_version(self, release, kill_at, cuts_power):
        """After the kill, the agent is started again. Returns False if it had finished before that effect."""
        w1 = self.w1
        w1.ask_for(release)
        self.site.entry("w1")["artifacts"] = w1.role["artifacts"]
        self.site.put("version", release.version)
        self.site.save("restart +version")
        status = self.update_in_root(FAULT_KILL_AT=str(kill_at))
        if cuts_power:
            shutil.rmtree(w1.root / "run/promenade", ignore_errors=True)
            w1.start()
            self.settle()
            w1.stop()
        again = self.update_in_root()
        self.settle()
        self.assertEqual((again, w1.read(KUBELET), list(filter(w1.exists, RECORDS)), self.site.lock()),
                         (0, f"v{release.version}", [], {}), f"effect {kill_at}:\n{commands.tail(w1.folder / 'update.log', 40)}")
        self.assertIn(release.version, w1.read("etc/promenade/role.yaml"))
        self.assertNotIn("reboot", w1.read("systemctl.log"))
        return status == -signal.SIGKILL


class ThereAndBack(Worker):
    def test_with_and_without_an_interruption(self):
        self.assertFalse(self.change_version(self.fleet.new, 10**6, cuts_power=False))
        self.assertTrue(self.change_version(self.fleet.old, 250, cuts_power=True))


class Killed(Worker):
    def test_at_each_effect(self):
        """FIRST=N skips the effects before the Nth."""
        for number, release in enumerate(itertools.cycle((self.fleet.new, self.fleet.old)), int(os.environ.get("FIRST", "1"))):
            if not self.change_version(release, number, cuts_power=number % 3 == 0):
                break
        self.assertGreater(number, 60)
