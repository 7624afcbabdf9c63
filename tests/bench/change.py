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
import live_site
import rows
import system
import test_live
import test_live_system
from fleet import until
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
    with running(test_live_system.LiveCase) as lab:
        lab.follow_serve()
        lab.site.put(test_live_system.SOMAXCONN, 777)
        lab.site.put("defaults.node.kubelet.config.maxPods", 200)
        lab.site.put("defaults.node.engine.sandboxImage", lab.fleet.old.archive("pause")["image"])
        lab.site.put("defaults.node.files", [{"path": "/etc/motd", "content": "hello", "restart": ["containerd.service"]}])
        lab.site.put("apiServer.extraArgs.event-ttl", "2h")
        lab.site.save("restart")
        lab.await_rollout()
        return [rows.Row(f"a sysctl, and restarts of kubelet, containerd and the API server: {what}", str(count), aim="0", met=not count)
                for what, count in lab.count_outages().items()]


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
        result = time_rows() + count_rows()
    sys.stdout.buffer.write(pickle.dumps(result))


if __name__ == "__main__":
    main()
