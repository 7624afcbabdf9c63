#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Two machines with blank disks on one private network become a cluster. Each netboots once and installs its
OS; the first bootstraps the cluster, the second joins. Nothing of Kubernetes runs on the host but kubectl.

`promenade render` makes roles and credentials of cluster.yaml.in. `promenade seal` seals them to the TPMs of
the machines; the code that the control plane's console shows is typed as a person would do it. The images
are OCI archives of real programs. After both pivots this asks as an administrator would: two Ready nodes, a pod on the worker that
answers through its Service, and DNS in a pod. Last line: N passed, N failed, N skipped."""
import argparse
import dataclasses
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import threading
import time

import artifacts
import machine
import rig
import tpm
from asker import Asker, condition, ready_words
from network import Forward, Network
from scenario import Terminal
from sealing import Sealing
from testrig import tally
from verdict import Facts, Point, table

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "tests/cluster"), str(HERE.parent / "tests/cluster/images")]
import images  # noqa: E402
import lab  # noqa: E402

# QEMU's user network hands out addresses from here, in the order of first asking.
ADDRESS, RESOLVER = "10.0.2.15", "10.0.2.3"
JOURNAL = " systemd.journald.forward_to_console=1 systemd.journald.max_level_console=info"
# Go wakes its threads by short timers and lets them spin on idle CPUs, which an emulator does slowly. With one CPU and
# coarse timers, etcd and an idle kube-apiserver take 0.35 of a host's core in the place of 0.69.
COARSE_TIMERS = " highres=off"
BEGINS, DONE = "step=cluster state=begin", "step=cluster state=done"
ON_A_WORKER = ("pause", "kube-proxy", "coredns", "flannel", "flannel-cni-plugin", "busybox")
SYSTEM = ("coredns-", "etcd-", "kube-apiserver-", "kube-controller-manager-", "kube-scheduler-", "kube-proxy-",
          "kube-flannel-ds-")
SERVICE = "web.default.svc.cluster.local"
WORDS = "served through a Service"
CLIENT = f"""until nslookup {SERVICE}; do sleep 5; done
until wget -T 60 -q -O - http://{SERVICE}/; do sleep 5; done
sleep 1000000"""
SERVER = f"mkdir /tmp/web && echo '{WORDS}' >/tmp/web/index.html && exec httpd -f -p 8080 -h /tmp/web"


def pod(name, script, node, image):
    """A pod of busybox on a node."""
    return {"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": name, "namespace": "default", "labels": {"app": name}},
            "spec": {"nodeSelector": {"kubernetes.io/hostname": node}, "terminationGracePeriodSeconds": 0,
                     "containers": [{"name": name, "image": image, "imagePullPolicy": "Never",
                                     "command": ["sh", "-c", script]}]}}


class Cluster:
    """What render made of the document, and kubectl on it."""

    def __init__(self, site, programs, port):
        self.site, self.programs, self.port = site, programs, port
        self.folder = pathlib.Path(site.top, "cluster", "rendered")
        self.archives = {a["name"]: a for a in images.make(programs, compress="none")}
        self.version = images.kubeadm_version(programs)

    def render(self):
        """Fills in the document, renders it, and serves what came of it."""
        self.sealing = Sealing(self.site, self.folder, self.document(), {node.name: node.uuid for node in NODES})

    def document(self):
        """cluster.yaml.in with this run's addresses, images and digests."""
        site = self.site
        artifacts.link(str(self.programs / "kubelet"), site.artifact("kubelet"))
        plugins = subprocess.check_output([HERE.parent / "tests/cluster/kube/build.sh", "cni"], text=True).strip()
        subprocess.run(["tar", "-C", plugins, "-czf", site.artifact("cni-default.tgz"), "."], check=True)
        lines = {}
        for name, archive in self.archives.items():
            artifacts.link(archive["path"], site.artifact(f"{name}.tar"))
            lines[name] = (f'  - {{url: "{site.servers.plain_url}/artifacts/{name}.tar", '
                           f'sha256: "{archive["sha256"]}"}}')
        text = (HERE / "cluster.yaml.in").read_text()
        for word, value in {
                "VERSION": self.version.removeprefix("v"), "ADDRESS": ADDRESS, "RESOLVER": RESOLVER,
                "URL": site.servers.url, "PLAIN": site.servers.plain_url, "IMAGE": site.serve_image("kubelet=yes"),
                "ARCHIVES": "\n".join(lines.values()),
                "WORKER_ARCHIVES": "\n".join("    " + lines[name] for name in ON_A_WORKER),
                "PAUSE": self.image("pause"), "FLANNEL": self.image("flannel"),
                "FLANNEL_CNI": self.image("flannel-cni-plugin"),
                "CONTROL_PLANE": CONTROL_PLANE.name, "CONTROL_PLANE_UUID": CONTROL_PLANE.uuid,
                "WORKER": WORKER.name, "WORKER_UUID": WORKER.uuid,
                "KUBELET_SHA256": artifacts.sha256(site.artifact("kubelet")),
                "CNI_SHA256": artifacts.sha256(site.artifact("cni-default.tgz"))}.items():
            text = text.replace(f"@{word}@", value)
        return text

    def image(self, name):
        """Name and tag of an archive's image."""
        return self.archives[name]["image"]

    def keys_served(self):
        """What of the cluster's keys is in a file that anybody on the machines' network can read."""
        pieces = [piece.encode() for piece in lab.key_pieces(self.folder)]
        roots = (self.site.boot_root, self.site.provision_root, self.site.tftp_root)
        files = [path for root in roots for path in pathlib.Path(root).rglob("*")
                 if path.is_file() and path.parent.name != "artifacts"]
        return [path.name for path in files for piece in pieces if piece in path.read_bytes()]

    def kubectl(self, *words, text=None):
        """kubectl from outside, by a forwarded port: its output."""
        done = subprocess.run(
            [self.programs / "kubectl", "--kubeconfig", self.folder / "admin.conf", "--request-timeout=60s",
             f"--server=https://127.0.0.1:{self.port}", f"--tls-server-name={ADDRESS}", *words],
            input=text, capture_output=True, text=True, timeout=180, check=False, env=lab.KUBEADM_ENV)
        if done.returncode:
            raise lab.LabError(re.sub(r"127\.0\.0\.1:\d+(->\S+)?", "the API", done.stderr.strip()))
        return done.stdout

    def objects(self, path):
        """The items of a list. Raw: kubectl's discovery would be most of the emulated server's work."""
        return json.loads(self.kubectl("get", "--raw", f"/api/v1/{path}"))["items"]


class Node(threading.Thread):
    """One machine: boots in a thread of its own, and runs until stop()."""

    def __init__(self, name, number, **hardware):
        super().__init__(daemon=True)
        self.name, self.hardware = name, hardware
        self.mac = machine.DEFAULT_MAC[:-2] + f"{number:02x}"
        self.uuid = machine.DEFAULT_UUID[:-2] + f"{number:02x}"
        self.over = threading.Event()
        self.vm = self.outcome = None
        self.heard = lambda line: None  # called with each line of the console
        self.cut = 0  # seconds after the step cluster has begun, when the power fails

    def prepare(self, site, network, limit, terminal):
        """What start() needs."""
        self.limit, self.terminal = limit, terminal
        run_dir = os.path.join(site.top, "cluster", self.name)
        shutil.rmtree(run_dir, ignore_errors=True)
        self.tpm = tpm.Tpm(os.path.join(run_dir, "tpm"))
        self.spec = machine.Spec(
            run_dir=run_dir, disk=site.blank_disk(f"cluster-{self.name}", 16),
            accel="paced" if site.accel == "tcg" else site.accel,
            cpus=1 if site.accel == "tcg" else 2, network=network.socket, mac=self.mac, uuid=self.uuid, **self.hardware)

    def line(self, vm, text, transient):
        """A line of the console."""
        self.heard(text)
        if text.strip():
            self.terminal.line(vm, f"{self.name}: {text}", transient)

    def run(self):
        """The thread: until the verdict, then until stop()."""
        if self.cut:
            self.boot_and_cut()
        with machine.Machine(dataclasses.replace(self.spec, extra=self.tpm.plug())) as self.vm:
            self.outcome = self.vm.run(self.limit, on_line=self.line, keep_running=True)
            while self.outcome.kind == "verdict" and not self.over.is_set():
                more = self.vm.run(2, on_line=self.line, keep_running=True)
                if more.kind in ("panic", "exited"):
                    self.outcome.kind, self.outcome.detail = more.kind, more.detail

    def boot_and_cut(self):
        """A boot that ends with a power cut in the middle of the step cluster."""
        spec = dataclasses.replace(self.spec, run_dir=self.spec.run_dir + "-cut", extra=self.tpm.plug())
        with machine.Machine(spec) as self.vm:
            self.vm.run(self.limit, until=BEGINS, on_line=self.line)
            self.vm.run(self.cut, on_line=self.line)
            self.vm.kill()
        self.terminal.line(None, f"-- {self.name}: power cut")

    def stop(self):
        """Ends the machine, whatever it is at."""
        self.over.set()
        if self.ident:
            while self.is_alive() and not self.outcome:
                if self.vm:
                    self.vm.kill()
                self.join(1)
            self.join()

    def console(self, which=""):
        """All that the machine has said; "-cut": before the power cut."""
        path = pathlib.Path(self.spec.run_dir + which, "console.log")
        return path.read_text(encoding="utf-8", errors="replace") if path.exists() else ""


CONTROL_PLANE, WORKER = NODES = Node("cp1", 1, memory_mib=4096), Node("worker1", 2, memory_mib=2048)


class Look:
    """What is asked for, in this order: the API, the first node, the second, pods, a Service, DNS."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.nodes, self.pods = {}, {}
        self.created = False
        self.answer = self.client = ""

    def __call__(self, asker):
        self.nodes = {node["metadata"]["name"]: node for node in self.cluster.objects("nodes")}
        asker.note("cluster", "the API answers from outside")
        for name, node in self.nodes.items():
            asker.note(name, ready_words(node))
        self.look_at_pods(asker)
        self.look_at_leases(asker)
        if not WORKER.ident and not self.not_ready():
            WORKER.start()  # not earlier: both would be starved
        # A node is Ready before flannel runs, and kubelet would try without pause to start pods that need it.
        if all(self.is_ready(node.name) and self.has_flannel(node.name) for node in NODES):
            self.look_at_service(asker)

    def is_ready(self, name):
        """Whether a node is Ready."""
        return condition(self.nodes.get(name, {})).get("status") == "True"

    def has_flannel(self, name):
        """Whether a node's flannel is ready."""
        return any(pod_name.startswith("kube-flannel-ds-") and item["spec"].get("nodeName") == name
                   and condition(item).get("status") == "True" for pod_name, item in self.pods.items())

    def not_ready(self):
        """The parts of the system of which no pod is ready."""
        ready = [name for name, item in self.pods.items() if condition(item).get("status") == "True"]
        return [word for word in SYSTEM if not any(name.startswith(word) for name in ready)]

    def look_at_pods(self, asker):
        """Every pod's phase and readiness."""
        self.pods = {item["metadata"]["name"]: item
                     for item in self.cluster.objects("pods")}
        for name, item in sorted(self.pods.items()):
            status = item.get("status", {})
            waits = [f"{c['name']}: {state['reason']}" for c in status.get("containerStatuses", [])
                     for state in c.get("state", {}).values() if state.get("reason")]
            waits += [f"(restart {c['restartCount']} after exit status {state.get('exitCode')})"
                      for c in status.get("containerStatuses", []) for state in c.get("lastState", {}).values()]
            ready = "ready" if condition(item).get("status") == "True" else "not ready"
            asker.note(f"pod {name} on {item['spec'].get('nodeName', 'no node')}",
                       " ".join([str(status.get("phase")), ready, *waits]))

    def look_at_leases(self, asker):
        """Who leads. A holder that has exited stops all controllers until its lease is released."""
        leases = self.cluster.kubectl("get", "--raw", "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases")
        for item in json.loads(leases)["items"]:
            if item["metadata"]["name"].startswith("kube-"):
                asker.note(f"lease {item['metadata']['name']}", item["spec"].get("holderIdentity") or "released")

    def look_at_service(self, asker):
        """Makes a server, its Service and a client on the worker, once; then what they say."""
        if not self.created:
            image = self.cluster.image("busybox")
            service = {"apiVersion": "v1", "kind": "Service",
                       "metadata": {"name": "web", "namespace": "default"},
                       "spec": {"selector": {"app": "web"}, "ports": [{"port": 80, "targetPort": 8080}]}}
            items = [service, pod("web", SERVER, WORKER.name, image),
                     pod("client", CLIENT, WORKER.name, image)]
            self.cluster.kubectl("apply", "-f", "-", text=json.dumps(
                {"apiVersion": "v1", "kind": "List", "items": items}))
            self.created = True
        if condition(self.pods.get("web", {})).get("status") == "True":
            self.answer = self.cluster.kubectl("get", "--raw",
                                               "/api/v1/namespaces/default/services/web:80/proxy/").strip()
            asker.note("the Service through the API server", self.answer)
        if condition(self.pods.get("client", {})).get("status") == "True":
            self.client = self.cluster.kubectl("logs", "client")
            asker.note("pod client says", " ".join(self.client.split()[-12:]))
        if self.answer == WORDS and WORDS in self.client and not self.not_ready():
            asker.done.set()


def judge_nodes(look, asker, version):
    """Both are Ready, and were held back before their pivot."""
    points = []
    for node in NODES:
        found = look.nodes.get(node.name, {})
        info = found.get("status", {}).get("nodeInfo", {})
        points += [
            Point(f"node {node.name}", ready_words(found) if found else "", "Ready=True",
                  condition(found).get("status") == "True"),
            Point(f"{node.name}: kubelet", info.get("kubeletVersion", ""), version,
                  info.get("kubeletVersion") == version),
            Point(f"{node.name}: system UUID", info.get("systemUUID", ""), node.uuid,
                  info.get("systemUUID", "").lower() == node.uuid)]
    ids = {node.get("status", {}).get("nodeInfo", {}).get("machineID") for node in look.nodes.values()}
    points.append(Point("different machine-ids", str(len(ids)), str(len(NODES)), len(ids) == len(NODES)))
    first = (asker.words(WORKER.name) or [""])[0]
    points.append(Point(f"{WORKER.name} before its pivot", first, "Ready=False (Provisioning)",
                        first == "Ready=False (Provisioning)"))
    labels = look.nodes.get(CONTROL_PLANE.name, {}).get("metadata", {}).get("labels", {})
    points.append(Point(f"{CONTROL_PLANE.name}: role label", str("node-role.kubernetes.io/control-plane"
                                                                  in labels), "True",
                        "node-role.kubernetes.io/control-plane" in labels))
    return points


def judge_machines(cluster):
    """The boots, and what must not be in their words."""
    points = []
    for node in NODES:
        outcome = node.outcome
        points.append(Point(f"{node.name}: the boot", f"{outcome.kind} {outcome.detail}".strip()
                            if outcome else "never started", "verdict",
                            bool(outcome) and outcome.kind == "verdict"))
        told = node.console() + "\n".join(outcome.facts + outcome.agent if outcome else [])
        facts = Facts(outcome.facts if outcome else [])
        told += facts.text("journal")
        there = [piece for piece in lab.key_pieces(cluster.folder) if piece in told]
        points.append(Point(f"{node.name}: keys in console or facts", str(len(there)), "0",
                            not there and DONE in told))
        installs = (node.console() + (node.console("-cut") if node.cut else "")).count("step=install state=begin")
        points.append(Point(f"{node.name}: installations", str(installs), "1", installs == 1))
        if node.cut:
            before = node.console("-cut")
            good = BEGINS in before and DONE not in before and DONE in told
            points.append(Point(f"{node.name}: power cut", f"{DONE in before}, {DONE in told}",
                                "not done before, done after", good))
        if facts.complete:
            failed = " ".join(line.split()[0] for line in facts.text("failed").splitlines()
                              if line.strip())
            points.append(Point(f"{node.name}: failed units", failed or "none", "none", not failed))
    return points


def judge(cluster, look, asker):
    """All points."""
    missing = look.not_ready()
    web = look.pods.get("web", {})
    served = sorted(path.name for path in pathlib.Path(cluster.site.provision_root, "credentials").iterdir())
    return judge_machines(cluster) + judge_nodes(look, asker, cluster.version) + [
        Point("credentials that are served", " ".join(served), "cp1.json worker1.pem", served == ["cp1.json", "worker1.pem"]),
        Point("keys in what is served", " ".join(cluster.keys_served()) or "none", "none", not cluster.keys_served()),
        Point("pods of the system", "not ready: " + " ".join(missing) if missing else "ready", "ready",
              not missing),
        Point("pod on the worker", f"{web.get('spec', {}).get('nodeName')} "
              f"{web.get('status', {}).get('phase')}", f"{WORKER.name} Running",
              web.get("spec", {}).get("nodeName") == WORKER.name
              and web.get("status", {}).get("phase") == "Running"),
        Point("Service, through the API server", look.answer, WORDS, look.answer == WORDS),
        Point("DNS and Service in a pod", " ".join(look.client.split()[-4:]), WORDS,
              WORDS in look.client and SERVICE in look.client)]


def options_of(arguments):
    """The command line."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--top", help="folder of the run (build/qemu)")
    parser.add_argument("--initramfs", help="netboot this one (build/initramfs.cpio.zst)")
    parser.add_argument("--limit", type=int, default=5400, help="seconds (5400)")
    parser.add_argument("--cut", type=int, default=0, metavar="SECONDS",
                        help="the power fails so long after the bootstrap has begun")
    parser.add_argument("--journal", action="store_true", help="the installed OSes' journals as well")
    parser.add_argument("--quiet", action="store_true", help="no consoles, only the verdicts")
    return parser.parse_args(arguments)


def watch(cluster, options, terminal):
    """From the first boot until all is seen, a machine has died, or the time is up."""
    look = Look(cluster)
    asker = Asker(look, lambda text: terminal.line(None, text),
                  (lab.LabError, OSError, subprocess.TimeoutExpired), seconds=30)
    deadline = time.monotonic() + options.limit
    CONTROL_PLANE.start()
    asker.start()
    try:
        while time.monotonic() < deadline and not any(n.ident and not n.is_alive() for n in NODES):
            asker.join(2)
            if not asker.is_alive() and (asker.error or all(node.outcome for node in NODES)):
                break
        said = cluster.kubectl("get", "nodes,pods,services", "-o", "wide", "--all-namespaces")
    except lab.LabError as error:
        said = str(error)
    finally:
        for node in NODES:
            node.stop()
        asker.stop()
        terminal.close()
    return look, asker, said


def main(arguments=None):
    options = options_of(arguments)
    terminal = Terminal(options.quiet)
    began = time.monotonic()
    port = lab.free_ports("127.0.0.1", 1)[0]
    with rig.Rig(options.top, options.initramfs) as site, \
            Network(os.path.join(site.top, "cluster", "network"), site.tftp_root,
                    forwards=[Forward(port, ADDRESS, 6443)]) as network:
        cluster = Cluster(site, lab.binaries(), port)
        cluster.render()
        site.set_arguments("rig.stay promenade.ntp=10.0.2.2" + COARSE_TIMERS * (site.accel == "tcg")
                           + JOURNAL * options.journal)
        for node in NODES:
            node.prepare(site, network, options.limit, terminal)
        CONTROL_PLANE.cut = options.cut
        CONTROL_PLANE.heard = cluster.sealing.hear
        look, asker, said = watch(cluster, options, terminal)
        cluster.sealing.end()
        points = judge(cluster, look, asker)
    print(said)
    print("\n".join(asker.diary()))
    print(table(points))
    print(f"{'PASS' if all(point.good for point in points) else 'FAIL'} cluster ({time.monotonic() - began:.0f} s)")
    tally.finish(point.good for point in points)


if __name__ == "__main__":
    main()
