#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A machine netboots, joins a real control plane that runs natively here, pivots, and becomes a node.

The control plane is that of tests/cluster/lab.py. After the pivot this asks it, as an administrator
would: is the node Ready, and does a pod run on it with an image that came as an OCI archive. Last line:
N passed, N failed, N skipped."""
import argparse
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time

import artifacts
import machine
import rig
from asker import Asker, condition, ready_words
from scenario import Terminal
from testrig import tally, x509
from verdict import Facts, Point, table

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "tests/cluster"), str(HERE.parent / "tests/cluster/images")]
import images  # noqa: E402
import lab  # noqa: E402

NAME = "demo-worker"
JOIN_BEGINS = "step=cluster state=begin"
JOIN_DONE = re.compile(r'step=cluster state=done t=\S+ msg="done in (\d+) ms')
JOURNAL = " systemd.journald.forward_to_console=1 systemd.journald.max_level_console=info"
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "hello", "namespace": "default"},
       "spec": {"nodeName": NAME, "restartPolicy": "Never", "automountServiceAccountToken": False,
                "terminationGracePeriodSeconds": 0, "tolerations": [{"operator": "Exists"}],
                "containers": [{"name": "hello", "imagePullPolicy": "Never",
                                "command": ["sh", "-c", "echo hello; sleep 100000"]}]}}


def serve_role(site, cluster, archives):
    """Renders join.yaml.in; the token is a file on the provisioning server, as an operator would put it
    there for some minutes."""
    folder = pathlib.Path(site.provision_root)
    artifacts.link(str(cluster.bin / "kubelet"), site.artifact("kubelet"))
    lines = []
    for archive in archives:
        name = os.path.basename(archive["path"])
        artifacts.link(str(archive["path"]), site.artifact(name))
        lines.append(f'    - {{url: "{site.servers.plain_url}/artifacts/{name}", '
                     f'sha256: "{archive["sha256"]}"}}')
    text = (HERE / "join.yaml.in").read_text()
    for word, value in {
            "NAME": NAME, "UUID": machine.DEFAULT_UUID, "URL": site.servers.url,
            "PLAIN": site.servers.plain_url, "ENDPOINT": cluster.endpoint,
            "PIN": x509.pin(cluster.pki / "ca.crt"), "ARCHIVES": "\n".join(lines),
            "PAUSE": next(a["image"] for a in archives if a["name"] == "pause"),
            "KUBELET_SHA256": artifacts.sha256(site.artifact("kubelet")),
            "CNI_SHA256": artifacts.sha256(site.artifact("cni-plugins.tgz"))}.items():
        text = text.replace(f"@{word}@", value)
    (folder / "roles").mkdir(exist_ok=True)
    (folder / "roles" / f"{machine.DEFAULT_UUID}.yaml").write_text(text)
    (folder / "token").write_text(cluster.token + "\n")


class Look:
    """What is asked for: the node, then a pod on it."""

    def __init__(self, cluster):
        self.cluster, self.node, self.pod = cluster, {}, {}

    def __call__(self, asker):
        nodes = self.cluster.objects("nodes")["items"]
        if not nodes:
            return
        self.node = next(node for node in nodes if node["metadata"]["name"] == NAME)
        asker.note("node", ready_words(self.node))
        if condition(self.node).get("status") != "True":
            return
        if not self.pod:
            self.cluster.kubectl("create", "-f", "-", text=json.dumps(POD))
        self.pod = self.cluster.objects("pod", "hello")
        asker.note("pod", self.pod.get("status", {}).get("phase"))
        if self.pod.get("status", {}).get("phase") == "Running":
            asker.done.set()


def boot(site, cluster, options, terminal):
    """Runs the machine until the pod runs or the time is up. Returns what was seen outside and in."""
    run_dir = os.path.join(site.top, "join")
    spec = machine.Spec(run_dir=run_dir, disk=site.fresh_disk("join", "kubelet=yes"), accel=site.accel,
                        tftp=site.tftp_root, memory_mib=2048, cpus=options.cpus)
    look = Look(cluster)
    asker = Asker(look, lambda text: terminal.line(None, text),
                  (lab.LabError, OSError, subprocess.TimeoutExpired))
    deadline = time.monotonic() + options.limit
    if options.late:
        cluster.end("kube-apiserver")
    asker.start()
    with machine.Machine(spec) as vm:
        if options.late:
            vm.run(options.limit, until=JOIN_BEGINS, on_line=terminal.line)
            vm.run(options.late, on_line=terminal.line)
            terminal.line(None, "-- the API server is started")
            cluster.spawn("kube-apiserver")
        outcome = vm.run(options.limit, on_line=terminal.line, keep_running=True)
        while outcome.kind == "verdict" and not asker.done.is_set() and time.monotonic() < deadline:
            more = vm.run(5, on_line=terminal.line, keep_running=True)
            if more.kind in ("panic", "exited"):
                outcome = more
    asker.stop()
    console = pathlib.Path(run_dir, "console.log").read_text(encoding="utf-8", errors="replace")
    return look, asker, outcome, console


def judge(cluster, look, asker, outcome, console, late=0):
    """All points of the boot."""
    facts = Facts(outcome.facts)
    first = (asker.words("node") or [""])[0]
    held = "Ready=False (Provisioning)"
    ready = condition(look.node).get("status", "")
    info = look.node.get("status", {}).get("nodeInfo", {})
    label = look.node.get("metadata", {}).get("labels", {}).get("promenade.test/rig", "")
    phase = look.pod.get("status", {}).get("phase", "")
    told = "\n".join([console, *outcome.facts, *outcome.agent, facts.text("journal")])
    secret = cluster.token.split(".")[1] in told or "step=cluster" not in told
    points = [
        Point("the boot", f"{outcome.kind} {outcome.detail}".strip(), "verdict",
              outcome.kind == "verdict"),
        Point("the Node before the pivot", first, held, first == held),
        Point("kubectl get node", f"{NAME} {ready}", f"{NAME} True", ready == "True"),
        Point("kubelet", info.get("kubeletVersion", ""), cluster.version(),
              info.get("kubeletVersion") == cluster.version()),
        Point("system UUID", info.get("systemUUID", ""), machine.DEFAULT_UUID,
              info.get("systemUUID", "").lower() == machine.DEFAULT_UUID),
        Point("label of the role", label, "yes", label == "yes"),
        Point("a pod with an image of the role", phase, "Running", phase == "Running"),
        Point("token in console or facts", "there" if secret else "none", "none", not secret),
    ]
    if late:
        done = JOIN_DONE.search(console)
        waited = int(done.group(1)) if done else 0
        points.append(Point("the join waited", f"{waited} ms", f"{late * 1000} ms or more",
                            waited >= late * 1000))
    if facts.complete:
        failed = " ".join(line.split()[0] for line in facts.text("failed").splitlines() if line.strip())
        points.append(Point("failed units", failed or "none", "none", not failed))
    return points


def options_of(arguments):
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--top", help="folder of the run (build/qemu)")
    parser.add_argument("--initramfs", help="netboot this one (build/initramfs.cpio.zst)")
    parser.add_argument("--limit", type=int, default=2400, help="seconds (2400)")
    parser.add_argument("--cpus", type=int, default=2, help="of the machine (2)")
    parser.add_argument("--late", type=int, default=0, metavar="SECONDS",
                        help="the API server is off until so long after the join has begun")
    parser.add_argument("--journal", action="store_true", help="the installed OS's journal on the console")
    parser.add_argument("--quiet", action="store_true", help="no console, only the verdicts")
    return parser.parse_args(arguments)


def main(arguments=None):
    options = options_of(arguments)
    terminal = Terminal(options.quiet)
    began = time.monotonic()
    with rig.Rig(options.top, options.initramfs) as site:
        pod = images.make(lab.binaries(), ["pause", "busybox"])
        POD["spec"]["containers"][0]["image"] = next(a["image"] for a in pod if a["name"] == "busybox")
        shutil.rmtree(os.path.join(site.top, "lab"), ignore_errors=True)  # the last run's cluster
        with lab.Lab(os.path.join(site.top, "lab"), guests=True, keys="ECDSA-P256") as cluster:
            serve_role(site, cluster, pod)
            site.set_arguments("rig.stay" + (JOURNAL if options.journal else ""))
            look, asker, outcome, console = boot(site, cluster, options, terminal)
            terminal.close()
            points = judge(cluster, look, asker, outcome, console, options.late)
            print(table(points))
            print(cluster.kubectl("get", "nodes,pods", "-o", "wide", "--all-namespaces"))
    print("\n".join(asker.diary()))
    print(f"{'PASS' if all(point.good for point in points) else 'FAIL'} join ({time.monotonic() - began:.0f} s)")
    tally.finish(point.good for point in points)


if __name__ == "__main__":
    main()
