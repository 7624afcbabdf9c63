#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A machine is upgraded from the minor before the newest: by netboots, with its own systemd, containerd and kubelet.

worker: it joins a control plane that runs natively here. Its next role has a flag that kubelet does not know, so it
goes back and reboots by itself; the role after that is good. Four boots.
control-plane: it makes a cluster, and the cluster document gets the new version. Two boots.
recovery: with a new disk it restores the snapshot of a cluster that has run natively here; after a power cut it
recovers from its own data. Two boots, without an upgrade.
Last line: N passed, N failed, N skipped."""
import argparse
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import time

import artifacts
import machine
import rig
from asker import condition
from cluster import ADDRESS, COARSE_TIMERS, JOURNAL, pod
from scenario import Terminal
from sealing import AGENT
from testrig import tally, x509
from verdict import Point, table

import fleet  # of tests/cluster, where cluster has found them
import lab

NAME = "node1"
BRIDGE = {"cniVersion": "0.4.0", "name": "rig", "plugins": [
    {"type": "bridge", "bridge": "cni0", "isGateway": True,
     "ipam": {"type": "host-local", "ranges": [[{"subnet": "10.85.0.0/16"}]]}}]}
MAPS = "/api/v1/namespaces/default/configmaps"
TIMEOUTS = {"api": 3600, "certificate": 1200, "etcd": 1200, "ready": 3600}


class Upgrade:
    """The machine, and an operator who watches it. A kind of machine adds get() and points()."""

    def __init__(self, site, options):
        self.site, self.limit, self.terminal = site, options.limit, Terminal(options.quiet)
        self.old, self.new = fleet.Release("previous"), fleet.Release("newest")
        self.folder, self.stack, self.vm = pathlib.Path(site.top, "upgrade"), contextlib.ExitStack(), None
        self.role_path = pathlib.Path(site.provision_root, "roles", f"{machine.DEFAULT_UUID}.yaml")
        self.role_path.parent.mkdir()
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir()

    def serve(self, path):
        digest = artifacts.sha256(path)
        artifacts.link(str(path), self.site.artifact(digest))
        return {"url": f"{self.site.plain_url}/artifacts/{digest}", "sha256": digest}

    def archives(self, release, *names):
        return [self.serve(release.archive(name)["path"]) for name in names]

    def node_keys(self, release, **flags):
        """What a role and the defaults of a cluster document have in common. The intervals are for an emulated CPU."""
        return {"os": {"root": {"label": "root"}}, "report": {"url": f"{self.site.servers.url}/events"},
                "node": {"swap": "disabled", "sysctl": {"net.ipv4.ip_forward": 1}, "modulesLoad": ["overlay", "br_netfilter"],
                         "engine": {"name": "containerd", "sandboxImage": release.archive("pause")["image"]},
                         "kubelet": {"binary": f"/{fleet.KUBELET}", "extraArgs": {"housekeeping-interval": "60s", **flags}}},
                "artifacts": [{**self.serve(release.program("kubelet")), "path": f"/{fleet.KUBELET}", "mode": "0755"}],
                "cni": {"plugins": {**self.serve(self.site.artifact("cni-plugins.tgz")), "dir": "/opt/cni/bin"},
                        "config": {"name": "10-bridge.conflist", "content": json.dumps(BRIDGE)}}}

    def switch_on(self, emulation="tcg", **hardware):
        self.vm = self.stack.enter_context(machine.Machine(machine.Spec(
            str(self.folder), self.site.fresh_disk("upgrade", "kubelet=yes"), tftp=self.site.tftp_root,
            accel=emulation if self.site.accel == "tcg" else self.site.accel,
            cpus=1 if self.site.accel == "tcg" else 2, may_reboot=True, **hardware)))

    def reboot(self):
        self.vm.qmp("send-key", keys=[{"type": "qcode", "data": key} for key in ("ctrl", "alt", "delete")])

    def until(self, what, look, wanted):
        """A point: the machine runs until look() gives a text that has the pattern."""
        deadline, found = time.monotonic() + self.limit, ""
        while time.monotonic() < deadline and self.vm.run(3, on_line=self.terminal.line).kind == "hung":
            with contextlib.suppress(lab.LabError, OSError, KeyError, subprocess.TimeoutExpired):
                found = look()
            if match := re.search(wanted, found):
                self.terminal.line(None, f"-- {what}: {match.group()}")
                return Point(what, match.group()[:70], wanted, True)
        return Point(what, found[-70:], wanted, False)

    def reports(self, what, step, wanted):
        """As until(), for what the step reports from now on."""
        known = len(self.site.events())
        return self.until(what, lambda: "\n".join(event["description"] for event in self.site.events()[known:]
                                                  if event["name"].endswith(step)), wanted)

    def node(self):
        status = (node := self.get(f"/api/v1/nodes/{NAME}"))["status"]
        return f"Ready={condition(node).get('status')} {status['nodeInfo']['kubeletVersion']} {status['nodeInfo']['bootID']}"

    def is_ready(self, what, release):
        return self.until(what, self.node, f"Ready=True v{release.version}")

    def containers(self, namespace):
        return " ".join(f"{one['image']}#{one['restartCount']}"
                        for item in self.get(f"/api/v1/namespaces/{namespace}/pods")["items"]
                        for one in item["status"].get("containerStatuses", []) if one["ready"])


class Worker(Upgrade):
    def get(self, path):
        status, found = self.cluster.request(path)
        return found if status == 200 else {}

    def give_role(self, release, ready=TIMEOUTS["ready"], **flags):
        self.role_path.write_text(json.dumps({
            "apiVersion": "promenade/v1", "kind": "Role", "name": NAME, "match": {"uuid": machine.DEFAULT_UUID},
            **self.node_keys(release, **flags),
            "cluster": {"action": "join", "version": release.version, "endpoint": self.cluster.endpoint,
                        "caCertHashes": [x509.pin(self.cluster.pki / "ca.crt")], "timeouts": {**TIMEOUTS, "ready": ready},
                        "token": {"url": f"{self.site.servers.url}/token"},
                        "archives": self.archives(release, "pause", "busybox")}}, indent=1))

    def points(self):
        old, new = self.old, self.new
        self.cluster = self.stack.enter_context(
            lab.Lab(self.folder / "lab", new.folders[0], guests=True, keys="ECDSA-P256", scheduler=False))
        pathlib.Path(self.site.provision_root, "token").write_text(self.cluster.token)
        self.give_role(old)
        self.switch_on(memory_mib=2048)
        yield self.is_ready("it joins", old)
        sleeper = pod("sleeper", "sleep 1000000", NAME, old.archive("busybox")["image"])
        sleeper["spec"].update(nodeName=NAME, automountServiceAccountToken=False, tolerations=[{"operator": "Exists"}])
        self.cluster.kubectl("create", "-f", "-", text=json.dumps(sleeper))
        yield self.until("a pod runs", lambda: self.containers("default"), "busybox:1#0")

        self.give_role(new, ready=30, **{"no-such-flag": "1"})
        self.reboot()
        yield self.reports("a bad role fails", "settle", "reboots into its previous version: kubelet has not reported")
        yield self.reports("it reboots by itself", "version", f"this machine keeps {old.version}, kubelet included: it rolled back")
        yield self.until("the pod runs again", lambda: self.containers("default"), "busybox:1#1")
        yield self.is_ready("the node is back", old)

        self.give_role(new)
        self.reboot()
        yield self.reports("a good role settles", "settle", f"this machine is on Kubernetes {new.version}")
        yield self.is_ready("the node is upgraded", new)
        yield self.until("the pod runs on it", lambda: self.containers("default"), "busybox:1#2")


class ControlPlane(Upgrade):
    def kubectl(self, *words):
        done = subprocess.run(
            [self.new.program("kubectl"), "--kubeconfig", self.folder / "out/admin.conf", "--request-timeout=20s",
             f"--server=https://127.0.0.1:{self.port}", f"--tls-server-name={ADDRESS}", *words],
            capture_output=True, text=True, timeout=120, check=False, env=lab.KUBEADM_ENV)
        if done.returncode:
            raise lab.LabError(done.stderr)
        return done.stdout

    def get(self, path):
        return json.loads(self.kubectl("get", "--raw", path))

    def give_role(self, release, **keys):
        """Probes and leases are those of cluster.yaml.in."""
        (self.folder / "cluster.yaml").write_text(json.dumps({
            "apiVersion": "promenade/v1", "kind": "Cluster", "version": release.version, "exposeCAKeys": True,
            "endpoint": f"https://{ADDRESS}:6443", "credentials": {"url": f"{self.site.servers.url}/credentials/"},
            "images": {"etcd": release.etcd}, "addons": {"flannel": False, "coreDNS": False},
            "archives": self.archives(release, "pause", "kube-proxy", *lab.COMPONENTS),
            "timeouts": TIMEOUTS, "probes": {"factor": 12}, "defaults": self.node_keys(release),
            "leases": {"durationSeconds": 630, "renewDeadlineSeconds": 600, "retryPeriodSeconds": 30},
            "machines": [{"name": NAME, "role": "control-plane", "bootstrap": True, "advertiseAddress": ADDRESS,
                          "match": {"uuid": machine.DEFAULT_UUID}}], **keys}, indent=1))
        subprocess.run([AGENT, "render", "--cluster", self.folder / "cluster.yaml", "--out", self.folder / "out"],
                       check=True, stdout=subprocess.DEVNULL)
        shutil.copy(self.folder / f"out/roles/{NAME}.yaml", self.role_path)

    def first_boot(self):
        self.port = lab.free_ports("127.0.0.1", 1)[0]
        served = pathlib.Path(self.site.provision_root, "credentials")
        served.mkdir()
        shutil.copyfile(self.folder / f"out/credentials/{NAME}.json", served / f"{NAME}.json")
        self.switch_on("paced", memory_mib=4096)
        self.vm.qmp("human-monitor-command", **{"command-line": f"hostfwd_add n0 tcp:127.0.0.1:{self.port}-:6443"})

    def points(self):
        old, new = self.old, self.new
        self.give_role(old)
        self.first_boot()
        yield self.is_ready("it makes a cluster", old)
        yield self.until("kube-proxy runs", lambda: self.containers("kube-system"), f"kube-proxy:v{old.version}")

        self.give_role(new)
        self.reboot()
        yield self.reports("the upgrade settles", "settle", f"this machine is on Kubernetes {new.version}, as all")
        yield self.is_ready("the node is upgraded", new)
        for name in (*lab.COMPONENTS, "kube-proxy"):
            yield self.until(f"{name} runs", lambda: self.containers("kube-system"), new.archive(name)["image"])


class Recovery(ControlPlane):
    def lose_cluster(self):
        """All that is left of it are a snapshot and the folder pki. Returns the keys of cluster.recover."""
        os.environ["UPGRADE"] = "minor"
        snapshot = pathlib.Path(self.site.provision_root, "snapshot.db")
        with contextlib.closing(fleet.Fleet("cp1")) as lost:
            cp1 = lost.machines["cp1"].join()
            lost.api("POST", MAPS, {"metadata": {"name": "before"}})
            cp1.run("etcd", "backup")
            shutil.copyfile(next(cp1.root.glob("var/lib/promenade/etcd/backups/*.db")), snapshot)
            shutil.copytree(lost.folder / "out/pki", self.folder / "out/pki")
        return {"url": f"{self.site.servers.url}/snapshot.db", "sha256": artifacts.sha256(snapshot)}

    def names(self):
        return " ".join(item["metadata"]["name"] for item in self.get(MAPS)["items"])

    def revision(self):
        return self.get(MAPS)["metadata"]["resourceVersion"]

    def points(self):
        self.give_role(self.old, recover={"id": 1, "on": NAME, **self.lose_cluster()})
        self.first_boot()
        yield self.until("the snapshot is back", self.names, "before")
        yield self.until("its revision is raised", self.revision, r"^1\d{9}$")
        yield self.is_ready("the new node works", self.old)

        self.give_role(self.old, recover={"id": 2, "on": NAME})
        self.kubectl("create", "configmap", "last")
        self.vm.qmp("system_reset")
        yield self.until("it recovers as a survivor", self.revision, r"^2\d{9}$")
        yield self.until("no write is lost", self.names, "before .*last")


def main():
    kinds = {"worker": Worker, "control-plane": ControlPlane, "recovery": Recovery}
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("kind", choices=kinds)
    parser.add_argument("--top", help="folder of the run (build/qemu)")
    parser.add_argument("--limit", type=int, default=2400, help="seconds for each point (2400)")
    parser.add_argument("--journal", action="store_true", help="the installed OS's journal on the console")
    parser.add_argument("--quiet", action="store_true", help="no console, only the verdicts")
    options = parser.parse_args()
    points = []
    with rig.Rig(options.top) as site:
        site.set_arguments("rig.stay promenade.ntp=10.0.2.2" + COARSE_TIMERS * (site.accel == "tcg") + JOURNAL * options.journal)
        upgrade = kinds[options.kind](site, options)
        with upgrade.stack:
            for point in upgrade.points():
                points.append(point)
                if not point.good:
                    break
    print(table(points))
    tally.finish(point.good for point in points)


if __name__ == "__main__":
    main()
