#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What a saved change costs on real parts, and how long it takes to reach 40 machines. Needs root.

The 40 machines run the real agent against the real `promenade serve`, nginx, etcd and kube-apiserver. systemd and kubelet are
simulated: a restart succeeds at once, and the Node's Lease is renewed two seconds later.

usage: change.py PAIRS   Writes the pickled rows to standard output."""
import contextlib
import datetime
import os
import pathlib
import pickle
import re
import shutil
import sys
import threading
import time

import kubernetes  # noqa: F401  (first: it finds the modules of tests/cluster)

# isort: split
import lab
import live_site
import rows
import system
import test_live
import test_live_system
import test_live_upgrade
from fleet import KUBELET, until
from live_site import KEYS
from testrig import commands

MACHINES, KUBELET_START_S = 40, 2


@contextlib.contextmanager
def running(case):
    try:
        case.setUpClass()
        yield case()
    finally:
        case.doClassCleanups()


def count_rows():
    with running(test_live_system.LiveCase) as case:
        case.follow_serve()
        case.site.put(test_live_system.SOMAXCONN, 777)
        case.site.put("defaults.node.kubelet.config.maxPods", 200)
        case.site.put("defaults.node.engine.sandboxImage", case.fleet.old.archive("pause")["image"])
        case.site.put("defaults.node.files", [{"path": "/etc/motd", "content": "hello", "restart": ["containerd.service"]}])
        case.site.put("apiServer.extraArgs.event-ttl", "2h")
        case.site.save("restart")
        case.await_rollout()
        return [rows.Row(f"a sysctl, and restarts of kubelet, containerd and the API server: {what}", str(count), aim="0", met=not count)
                for what, count in case.count_outages().items()]


class Patch(test_live_upgrade.SystemCase):
    """Three control planes and a worker with real systemd, containerd and kubelet."""
    MACHINES = ("cp1", "cp2", "cp3", "w1")

    def ours(self):
        self.follow_serve()
        self.ask_for(self.fleet.new)
        self.await_upgrade()
        return time.time() - self.since

    def theirs(self):
        """As in "Upgrading kubeadm clusters". The files are in place beforehand, and the preflight checks need a registry."""
        new = self.fleet.new
        for one in self.machines:
            for name in ("kubeadm", "kubelet"):
                shutil.copy(new.program(name), one.root / "root")
            for name in lab.COMPONENTS if one is not self.w1 else ():
                shutil.copy(new.archive(name)["path"], one.root / "root/image.tar")
                one.call("ctr", "-n", "k8s.io", "images", "import", "/root/image.tar")
        shutil.copy(new.program("kubectl"), self.cp1.root / "root")
        kubectl = ("/root/kubectl", "--kubeconfig=/etc/kubernetes/admin.conf")
        began = time.time()
        for one in self.machines:
            one.call("/root/kubeadm", "upgrade", *(("apply", "--yes", f"v{new.version}") if one is self.cp1 else ("node",)), "--skip-phases=preflight")
            self.cp1.call(*kubectl, "drain", one.name, "--ignore-daemonsets", "--force")
            one.call("sh", "-ec", f"mv /root/kubelet /{KUBELET}; systemctl daemon-reload; systemctl restart kubelet")
            self.cp1.call(*kubectl, "uncordon", one.name)
        self.await_all("the new version", lambda one: one.runs(new))
        return time.time() - began


def patch_rows(pairs):
    def measure(upgrade):
        with running(Patch) as cluster:
            cluster.join(cluster.cp2, cluster.cp3)
            seconds = upgrade(cluster)
            sizes = {one.name: cluster.fleet.new.program("kubelet").stat().st_size + sum(
                pathlib.Path(cluster.fleet.new.archive(name)["path"]).stat().st_size for name in lab.COMPONENTS if one is not cluster.w1 and name != "etcd")
                for one in (cluster.cp1, cluster.w1)}
            print(f"bench: patch, {upgrade.__name__}: {seconds:.0f} s")
            return seconds, cluster.count_outages(), sizes
    found = [(measure(Patch.theirs), measure(Patch.ours)) for _ in range(pairs)]
    (_, other, _), (_, outages, sizes) = found[-1]
    what = "a patch upgrade of four machines"
    return [rows.paired(f"{what}: time, against kubeadm", [ours[0] for _, ours in found], [theirs[0] for theirs, _ in found], "s", aim=0.3),
            *(rows.Row(f"{what}: {name}", str(outages[name]), str(other[name]), aim="0", met=not outages[name]) for name in ("reboots", "evictions")),
            *(rows.Row(f"{what}: size of the new files of {name}", f"{size / 1e6:.0f} MB") for name, size in sizes.items())]


class Rack(test_live.LiveCase):
    MACHINES = ("cp1", *(f"w{number}" for number in range(1, MACHINES)))
    AGENT = system.AGENT

    @classmethod
    def begin(cls, machine):
        """The machine's own thread for kubelet would write its status every second."""
        live_site.simulate_systemd(machine)
        machine.run("apply", cls.site.role_url(machine), agent=system.AGENT)
        shutil.copy(cls.site.directory / "policy/ca/serve.pem", machine.root / "etc/promenade/ca.pem")
        until("the Node is Ready", lambda: "'True'" in str(cls.fleet.api("GET", f"/api/v1/nodes/{machine.name}")["status"].get("conditions")))
        machine.kubelet[1].set()
        machine.agent_process = live_site.start_in_root(machine, "/usr/local/sbin/promenade", "update", "--watch")
        cls.addClassCleanup(commands.kill, machine.agent_process)

    def be_kubelets(self, over):
        seen = {}
        while not over.wait(0.2):
            for one in self.fleet.machines.values():
                log = one.root / "systemctl.log"
                written = log.stat().st_mtime
                if seen.get(one.name) != written and time.time() > written + KUBELET_START_S:
                    seen[one.name] = written
                    now = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
                    self.fleet.api("PATCH", f"{test_live.LEASES}/{one.name}", {"spec": {"renewTime": now, "leaseDurationSeconds": 86400}})

    def await_applied(self, since):
        def look():
            events = self.site.events(since)
            return len({name for _, name, text in events if text.startswith("applied")}) == MACHINES and events
        return until(lambda: "\n".join(map(str, self.site.events(since)[-20:])), look, 1200, pause=2)

    def measure(self, answer):
        """Seconds from the save until the first machine starts and the last is done, and the longest pause between two turns."""
        since = self.site.save(answer)
        events = self.await_applied(since)
        starts, ends = ([when for when, _, text in events if text.startswith(word)] for word in ("applying", "applied"))
        return starts[0] - since, ends[-1] - since, max(start - end for start, end in zip(starts[1:], ends, strict=False))

    def memory_mib(self):
        """The agent and its child, without sharing the binary with other machines."""
        pid = self.w1.agent_process.pid
        pids = [pid, *pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
        return sum(int(re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{one}/status").read_text())[1]) for one in pids) / 1024


def limited(what, value, limit, unit):
    return rows.Row(f"{MACHINES} machines: {what}", f"{value:.1f} {unit}", f"{limit} {unit}", f"{value / limit:.2f}x", "1x", value <= limit)


def time_rows():
    with running(Rack) as rack:
        over = threading.Event()
        threading.Thread(target=rack.be_kubelets, args=(over,), daemon=True).start()
        rack.await_applied(0)
        keys = rack.site.file["defaults"]["os"]["install"]["sshKeys"]
        keys.append(rack.site.keys["cem"])
        first_s, key_s, _ = rack.measure("live")
        removed = keys.pop(0)
        since = rack.site.save("live")
        until("the key is gone", lambda: not any(removed in one.read(KEYS) for one in rack.fleet.machines.values()))
        removal_s = time.time() - since
        rack.await_applied(since)
        rack.site.put("defaults.node.kubelet.config.maxPods", 200)
        _, kubelet_s, idle_s = rack.measure("restart")
        memory = rack.memory_mib()
        over.set()
        reboots = sum("reboot" in one.read("systemctl.log") for one in rack.fleet.machines.values())
        return [limited("the first one starts", first_s, 10, "s"), limited("a new SSH key has passed on all", key_s, 60, "s"),
                limited("a removed SSH key is gone from all", removal_s, 60, "s"), limited("a kubelet setting has passed on all", kubelet_s, 600, "s"),
                limited("longest pause between two turns", idle_s, 5, "s"), limited("memory on a node", memory, 10, "MiB"),
                rows.Row(f"{MACHINES} machines: reboots", str(reboots), aim="0", met=not reboots)]


def main():
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    with contextlib.redirect_stdout(sys.stderr):
        result = time_rows() + count_rows() + patch_rows(int(sys.argv[1]))
    sys.stdout.buffer.write(pickle.dumps(result))


if __name__ == "__main__":
    main()
