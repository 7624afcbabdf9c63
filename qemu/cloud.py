#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Cloud VMs become nodes by user-data alone: Debian's cloud images with the real cloud-init.

usage: cloud.py [--top DIR] [--initramfs FILE] [--limit SECONDS] [--quiet] [NAME...]
       cloud.py --list
Each scenario is one machine through its boots; see the table at the end. Last line: N passed, N failed,
N skipped, by the points of all."""
import argparse
import gzip
import json
import os
import re
import shutil
import subprocess
import sys
import time

import artifacts
import join
import rig
from asker import Asker, condition
from instance import Instance, InstanceError
from join import images, lab
from scenario import Terminal, judge_events
from testrig import tally
from verdict import Point, table

LIMIT_BYTES = 16384  # of user-data on EC2
GENERATOR = os.path.join(rig.REPOSITORY, "cloud-init", "user_data.py")
AGENT = os.path.join(rig.REPOSITORY, "build", "promenade")
OWN = "/var/lib/cloud/instance/promenade"
# All that a role of these scenarios may have touched, with its time. The network's file is cloud-init's own, which
# writes it at each boot.
WRITTEN = ("find /etc /opt /usr/local /var/lib/promenade -xdev -type f ! -path '/etc/netplan/*' "
           "-printf '%p %T@ %s\\n' | LC_ALL=C sort")

# What has to be done once more beside a pod: a CNI plugin is gone, and the engine began with another
# configuration than the role's.
SPOIL = """
rm /etc/promenade/instance /opt/cni/bin/bridge
sed -i /SystemdCgroup/d /etc/containerd/config.toml
systemctl show -p MainPID containerd
promenade first-boot || exit
timeout 200 sh -c 'while [ -n "$(systemctl list-jobs --no-legend)" ]; do sleep 1; done'
systemctl show -p MainPID containerd
"""


class Site:
    """The rig, and what the user-data of its machines is made of."""

    def __init__(self, top, options, terminal):
        self.rig, self.options, self.terminal = top, options, terminal
        artifacts.link(AGENT, top.artifact("promenade"))
        self.agent_url = f"{top.servers.plain_url}/artifacts/promenade"

    def role(self, name, kernel="4.8"):
        """Path of a rendered cloud.yaml.in."""
        with open(os.path.join(rig.HERE, "cloud.yaml.in"), encoding="utf-8") as file:
            text = file.read()
        for word, value in {
                "NAME": name, "KERNEL": kernel, "URL": self.rig.servers.url,
                "PLAIN": self.rig.servers.plain_url,
                "TOOL_SHA256": artifacts.sha256(self.rig.artifact("etcdctl")),
                "CNI_SHA256": artifacts.sha256(self.rig.artifact("cni-plugins.tgz"))}.items():
            text = text.replace(f"@{word}@", value)
        path = os.path.join(self.rig.top, f"{name}.yaml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def user_data(self, role):
        """What `make user-data` writes for a role (a path or a URL), as bytes."""
        out = os.path.join(self.rig.top, "user-data")
        subprocess.run([sys.executable, GENERATOR, f"ROLE={role}", f"AGENT={self.agent_url}",
                        f"SHA256={artifacts.sha256(self.rig.artifact('promenade'))}",
                        f"CA={os.path.join(self.rig.authority, 'ca.crt')}", f"OUT={out}"], check=True)
        with open(out, "rb") as file:
            return file.read()

    def machine(self, name, suite):
        """A machine that has not booted yet."""
        return Instance(self.rig, name, suite, self.options.limit, self.terminal)

    def requests(self, what):
        """How many answers the servers have given so far to paths that begin so."""
        return len([r for r in self.rig.servers.requests() if r["uri"].startswith(what)])


def units(facts):
    """Unit -> (result, active, sub, start, end), the times in seconds since the boot."""
    found = {}
    for line in facts.text("unittimes").splitlines():
        words = line.split()
        if len(words) == 6:
            found[words[0]] = (*words[1:4], int(words[4]) / 1e6, int(words[5]) / 1e6)
    return found


def cloud_status(facts):
    """The word behind "status:"."""
    found = re.search(r"^status: (\S+)", facts.text("cloudinit"), re.M)
    return found.group(1) if found else ""


def same(what, found, wanted):
    """A point that holds when both are equal."""
    return Point(what, str(found), str(wanted), str(found) == str(wanted))


def judge_seed(facts, wanted):
    """Where cloud-init had its data from."""
    found = facts.text("datasource").partition("[")[2].rstrip("]\n")
    return Point("seed", found, wanted, wanted in found)


def judge_order(facts, later="containerd"):
    """The agent had come to its end before that one began."""
    end = units(facts).get("promenade", (0,) * 5)[4]
    start = units(facts).get(later, (0,) * 5)[3]
    return Point(f"{later} after the agent", f"{end:.1f} s, {start:.1f} s", "later", 0 < end < start)


def judge_prepared(site, facts, name, instance_id, healed=False):
    """All that the role of cloud.yaml.in asks for. healed: cloud-init had seen a failure, and says so until the
    next boot."""
    agent = units(facts).get("promenade", ("",) * 5)
    active = units(facts).get("containerd", ("",) * 5)[1]
    failed = [line.split()[0] for line in facts.text("failed").splitlines() if line.strip()]
    failed = " ".join(name for name in failed if not (healed and name.startswith("cloud-")))
    swaps = [line.split()[0] for line in facts.swaps()]
    plugins = facts.cni()
    digest = artifacts.sha256(site.rig.artifact("etcdctl"))
    return [
        same("cloud-init status", cloud_status(facts), "error" if healed else "done"),
        same("promenade.service", " ".join(agent[:3]), "success active exited"),
        same("prepared instance", facts.text("promenade").strip(), instance_id),
        same("host name", facts.text("hostname"), name),
        Point("swaps", " ".join(swaps) or "none", "none", not swaps and "Filename" in facts.text("swaps")),
        same("containerd", active, "active"),
        same("containerd's snapshotter", facts.snapshotter(), "overlayfs"),
        Point("CNI plugins", str(len(plugins)), "as here", bool(plugins) and plugins == site.rig.cni_plugins),
        same("/usr/local/bin/etcdctl", facts.text("tools")[:12], digest[:12]),
        same("net.ipv4.ip_forward", facts.text("forward"), 1),
        same("failed units", failed or "none", "none"),
        same("reasons left", facts.text("reasons") or "none", "none"),
    ]


def judge_told(facts, events):
    """What the first run said of its work: swap had been on, the steps are listed, the webhook heard of them."""
    swaps = re.findall(r"swapoff '([^']+)'", facts.text("journal"))
    last = " ".join((facts.text("status").strip().splitlines() or [""])[-1].split()[1:3])
    points = [Point("swap that was on", " ".join(swaps), "/swapfile among it", "/swapfile" in swaps),
              same("promenade status, the last step", last, "instance done")]
    judge_events(points, events, wanted=True)
    return points


def judge_refused(facts, reason):
    """The machine says why, can be reached, and runs neither engine nor kubelet."""
    state = units(facts)
    shown = next((line.partition("(promenade: ")[2] for line in facts.text("cloudinit").splitlines()
                  if "(promenade: " in line), "")
    return [
        same("cloud-init status", cloud_status(facts), "error"),
        Point("its reason", shown[:70], reason, bool(re.search(reason, shown))),
        same("promenade.service", state.get("promenade", ("",))[0], "exit-code"),
        same("containerd", state.get("containerd", ("",) * 2)[1], "inactive"),
        same("SSH", state.get("ssh", ("",) * 2)[1], "active"),
    ]


def server_seed(site, say):
    """Debian 13, seed from a server."""
    with site.machine("cloud-server", "trixie") as vm:
        data = site.user_data(site.role("node-a"))
        data += b"#" * (LIMIT_BYTES - len(data) - 1) + b"\n"
        vm.seed("i-first", data)
        vm.boot()
        vm.settle()
        first = vm.facts()
        written = vm.ssh(WRITTEN)[1]
        say("first boot", [judge_seed(first, "http://"),
                           same("bytes of user-data", first.text("userdata"), LIMIT_BYTES),
                           *judge_prepared(site, first, "node-a", "i-first"), judge_order(first),
                           *judge_told(first, site.rig.servers.events)])

        known = site.requests("/artifacts/")
        restart(vm)
        again = vm.facts()
        say("reboot: nothing happens",
            [*judge_prepared(site, again, "node-a", "i-first"), judge_order(again),
             same("files written", changes(written, vm.ssh(WRITTEN)[1]), "none"),
             same("downloads", site.requests("/artifacts/") - known, 0)])

        bad = site.user_data(site.role("node-b")).replace(b"  swap: disabled", b"  swop: disabled")
        vm.seed("i-clone", bad)
        restart(vm)
        refused = vm.facts()
        say("a clone with a bad role", [*judge_refused(refused, "unknown key .{1,2}swop"),
                                        Point("prepared instance", refused.text("promenade")[:60], "none",
                                              refused.status("promenade") != 0)])

        vm.ssh(f"sed -i s/swop/swap/ {OWN}/role.yaml; systemctl start promenade containerd")
        say("the same with its role fixed", judge_prepared(site, vm.facts(), "node-b", "i-clone", healed=True))


def restart(vm, newest=False):
    """A reboot by its administrator, up to the end of cloud-init."""
    vm.ssh("systemctl reboot")
    vm.end()
    vm.boot(newest)
    vm.settle()


def changes(before, after):
    """Paths that differ between two listings."""
    differ = set(before.splitlines()) ^ set(after.splitlines())
    return " ".join(sorted({line.split()[0] for line in differ})) or "none"


def disk_seed(site, say):
    """Debian 12, a kernel that is too old beside a newer one, then a seed on a disk."""
    with site.machine("cloud-disk", "bookworm") as vm:
        old, new = vm.kernels()
        data = gzip.compress(site.user_data(site.role("node-c", kernel="6.2")))
        vm.seed("i-server", data)
        vm.boot()
        say(f"first boot, with {old}", [same("the machine", vm.end(vm.limit), "guest-reset")])

        # A boot loader that prefers the old one would make a machine reboot for ever.
        vm.boot()
        vm.settle()
        facts = vm.facts()
        say("the same kernel again", [judge_seed(facts, "http://"),
                                      *judge_refused(facts, "came back with the same one"),
                                      same("the machine", "goes on" if vm.running() else "ended", "goes on")])

        vm.seed("i-disk", data, disk=True)
        restart(vm, newest=True)
        facts = vm.facts()
        say(f"with {new}",
            [same("running kernel", facts.text("kernel"), new), judge_seed(facts, "/dev/vd"),
             Point("bytes of user-data", facts.text("userdata"), f"{len(data)}, gzipped",
                   facts.text("userdata") == str(len(data))),
             *judge_prepared(site, facts, "node-c", "i-disk"), judge_order(facts)])


def join_cluster(site, say):
    """Debian 13, a role by URL with which the machine joins a real control plane and runs a pod."""
    top = site.rig
    pod = images.make(lab.binaries(), ["pause", "busybox"])
    join.POD["spec"]["containers"][0]["image"] = next(a["image"] for a in pod if a["name"] == "busybox")
    shutil.rmtree(os.path.join(top.top, "lab"), ignore_errors=True)  # the last run's cluster
    with lab.Lab(os.path.join(top.top, "lab"), guests=True, keys="ECDSA-P256") as cluster:
        join.serve_role(top, cluster, pod)
        with site.machine("cloud-join", "trixie") as vm:
            vm.seed("i-join", site.user_data(f"{top.servers.url}/roles/{{uuid}}.yaml"))
            vm.boot()
            look = join.Look(cluster)
            asker = Asker(look, lambda text: site.terminal.line(None, text),
                          (lab.LabError, OSError, subprocess.TimeoutExpired))
            asker.start()
            while vm.running() and not asker.done.wait(5):
                pass
            asker.stop()
            vm.settle()
            say("a node", judge_node(cluster, look, vm.facts(), vm.text()))
            say("prepared again beside a pod", judge_again(cluster, vm))
    print("\n".join(asker.diary()))


def judge_node(cluster, look, facts, console):
    """What the cluster and the machine say of each other."""
    info = look.node.get("status", {}).get("nodeInfo", {})
    agent = units(facts).get("promenade", ("",) * 5)
    told = console + facts.text("journal")
    secret = cluster.token.split(".")[1] in told or "step=cluster" not in told
    return [
        same("cloud-init status", cloud_status(facts), "done"),
        same("promenade.service", " ".join(agent[:3]), "success active exited"),
        same("kubectl get node", f"{join.NAME} {condition(look.node).get('status')}", f"{join.NAME} True"),
        same("kubelet", info.get("kubeletVersion"), cluster.version()),
        same("a pod with an image of the role", look.pod.get("status", {}).get("phase"), "Running"),
        judge_order(facts), judge_order(facts, "kubelet"),
        same("token in console or journal", "there" if secret else "none", "none"),
    ]


def container(cluster, pod="hello"):
    """Phase, id and restarts of a pod's container."""
    status = cluster.objects("pod", pod)["status"]
    found = status.get("containerStatuses", [{}])[0]
    return f"{status['phase']} {found.get('containerID', '')[-12:]} {found.get('restartCount')}"


def judge_again(cluster, vm):
    """An engine that runs is started again and loses nothing; new plugins serve the next pod."""
    before = container(cluster)
    status, said = vm.ssh(SPOIL, limit=600)
    began = re.findall(r"^MainPID=(\d+)$", said, re.M)
    later = {**join.POD, "metadata": {"name": "later", "namespace": "default"}}
    cluster.kubectl("create", "-f", "-", text=json.dumps(later))
    cluster.kubectl("wait", "--for=condition=Ready", "--timeout=170s", "pod/later", check=False)
    return [
        same("promenade first-boot", f"exit {status}", "exit 0"),
        Point("containerd's process", " ".join(began), "another one", len(set(began)) == 2),
        same("the pod that ran", container(cluster), before),
        same("a new one", container(cluster, "later").split()[0], "Running"),
    ]


SCENARIOS = {"server": server_seed, "disk": disk_seed, "join": join_cluster}


class Verdicts:
    """Prints the points of each stage as it is over, and counts."""

    def __init__(self, terminal):
        self.terminal, self.points = terminal, []

    def __call__(self, stage, points):
        self.points += points
        self.terminal.close()
        bad = [point for point in points if not point.good]
        print(f"\n== {'FAIL' if bad else 'PASS'} {stage}\n{table(points)}", flush=True)


def options_of(arguments):
    """The command line."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("names", nargs="*", metavar="NAME")
    parser.add_argument("--list", action="store_true", help="list the scenarios")
    parser.add_argument("--top", help="folder of the run (build/qemu)")
    parser.add_argument("--initramfs", help="(build/initramfs.cpio.zst)")
    parser.add_argument("--limit", type=int, default=1500, help="seconds for one boot (1500)")
    parser.add_argument("--quiet", action="store_true", help="no console, only the verdicts")
    return parser.parse_args(arguments)


def main(arguments=None):
    options = options_of(arguments)
    if options.list:
        for name, run in SCENARIOS.items():
            print(f"{name:8} {run.__doc__}")
        return 0
    unknown = set(options.names) - set(SCENARIOS)
    if unknown:
        raise SystemExit(f"no scenario '{unknown.pop()}'; one of: {', '.join(SCENARIOS)}")
    terminal = Terminal(options.quiet)
    verdicts = Verdicts(terminal)
    with rig.Rig(options.top, options.initramfs) as top:
        site = Site(top, options, terminal)
        for name in options.names or SCENARIOS:
            began = time.monotonic()
            print(f"\n=== {name}: {SCENARIOS[name].__doc__}", flush=True)
            try:
                SCENARIOS[name](site, verdicts)
            except InstanceError as error:
                verdicts("the machine", [Point("the machine", str(error), "goes on", False)])
            print(f"{name}: {time.monotonic() - began:.0f} s", flush=True)
    tally.finish(point.good for point in verdicts.points)


if __name__ == "__main__":
    main()
