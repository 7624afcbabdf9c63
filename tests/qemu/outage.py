#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The whole `promenade serve` beside a site's own DHCP server, and a control plane with a blank disk on a tap. The boot
server is killed while iPXE loads, while the machine downloads its OS, and while it waits for a person; each time the
machine must go on. Its disk then boots without a server, and must have the document's address. Needs root.

usage: outage.py [-v]"""
import contextlib
import json
import os
import pathlib
import queue
import re
import signal
import subprocess
import sys
import threading
import time

import links  # first: it finds the modules of qemu/
import artifacts
import machine
import rig
import scenario
import sealing
import served
from testrig import commands, dnsmasq, namespace, tally
from testrig.commands import run
from verdict import Facts, Point, table

HOST, SITE, LEASED, FIXED = "10.77.0.1", "10.77.0.2", "10.77.0.150", "10.77.0.11"
DOCUMENT = """version: "1.34.2"
serve: {{image: "{image}", cmdline: "{words}"}}
archives: []
defaults:
  cni: {{plugins: {{{cni}}}}}
  artifacts:  # these do nothing: no cluster is made
  - {{{program}, path: /usr/local/bin/etcd, mode: "0755"}}
  - {{{program}, path: /usr/local/bin/kube-apiserver, mode: "0755"}}
  - {{{program}, path: /usr/local/bin/kubelet, mode: "0755"}}
machines:
- {{name: cp-01, role: control-plane, advertiseAddress: {address}, match: {{mac: "{mac}"}}}}
"""
LIMIT = 900  # seconds for each thing that is awaited


def family(pid):
    """A process and all that it has started."""
    children = subprocess.run(["pgrep", "-P", str(pid)], stdout=subprocess.PIPE, text=True, check=False).stdout
    return [pid, *(one for child in children.split() for one in family(int(child)))]


class BootServer:
    """The command, and the operator at its terminal."""

    def __init__(self, document, terminal):
        self.document, self.terminal = document, terminal
        self.process, self.unread = None, queue.Queue()

    def start(self):
        self.unread = queue.Queue()
        self.process = subprocess.Popen([served.AGENT, "serve", self.document], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, bufsize=1)
        threading.Thread(target=self._read, args=(self.process.stdout, self.unread), daemon=True).start()
        self.await_line("switch the machines on")

    def _read(self, output, unread):
        for line in output:
            self.terminal.line(None, f"serve | {line.rstrip()}")
            unread.put(line)
        unread.put("")

    def await_line(self, text):
        while text not in (line := self.unread.get(timeout=LIMIT)):
            if not line:
                raise SystemExit(f"promenade serve has ended before it said '{text}'")

    def power_off(self):
        """No process gets the time to tidy up."""
        pids = family(self.process.pid) if self.process and self.process.poll() is None else []
        for number in (signal.SIGSTOP, signal.SIGKILL):
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, number)
        if pids:
            self.process.wait()


def plug(stack, top):
    """This host, the machine's tap, and the site's DHCP server in a namespace of its own, on one bridge."""
    for words in ("link add br0 up address 02:00:00:00:00:01 type bridge", "tuntap add m0 mode tap",
                  "link set m0 master br0 up", f"address add {HOST}/24 dev br0"):
        run("ip", *words.split())
    site = namespace.Host()
    stack.callback(site.close)
    site.plug("site", "br0", f"{SITE}/24")
    stack.callback(commands.kill, commands.start(*site.inside(*dnsmasq.command(
        "--no-ping", f"--dhcp-range={LEASED},{LEASED}", leases=top / "leases")), log=top / "dhcp.log"))


def judge_page(folder):
    """Yields what the page has of a machine that asks for the keys. The file is written each second."""
    deadline, found = time.monotonic() + 60, {}
    while found.get("code") != "RELEASE" and time.monotonic() < deadline:
        time.sleep(1)
        found = json.loads((folder / "page/rack/rack.json").read_text())["machines"][0]
    said = " ".join(found.get(key, "") for key in ("state", "code", "address", "product"))
    yield Point("the page's machine", said, wanted := f"held RELEASE {FIXED} Rig", said == wanted)
    # The installation may be among the failed tries, because the server was killed in it.
    stages, wanted = " ".join(stage[0] for stage in found["timeline"]), "^firmware iPXE kernel .*root .*downloads .*cluster$"
    yield Point("the page's timeline", stages, wanted, bool(re.search(wanted, stages)))


def netboot(vm, server, terminal):
    """Yields the points of the first boot. The machine stands still while the server is killed, so that it is hit at
    the same place on any host."""
    def until(what, pattern):
        outcome = vm.run(LIMIT, f"{pattern}|No more network devices|state=held .*E_ROLE", terminal.line)
        found = outcome.detail if outcome.kind == "matched" else outcome.kind
        return Point(what, found[-60:], pattern, bool(re.search(pattern, found)))

    def outage(what, pattern):
        vm.qmp("stop")
        server.power_off()
        vm.qmp("cont")
        point = until(what, pattern)
        server.start()
        return point

    yield until("proxy DHCP leads to the scripts", "host/default.ipxe.* ok")
    yield outage("iPXE outlasts its attempts", "^Waiting for")
    yield until("the agent's address", f"step=network state=up .*{FIXED}/24")
    yield until("the image comes", "state=progress .*writing the image")
    yield outage("the agent waits for its image", "state=(wait|retry|failed) .*artifacts/os-")
    yield until("the console's code", sealing.CODE.pattern)
    code = sealing.CODE.search("\n".join(terminal.lines))[1]
    server.await_line("type the code")
    yield from judge_page(server.document.with_suffix("") / "serve")
    yield outage("the agent waits for its credential", "state=wait .*no connection")
    server.await_line("type the code")
    print(code, file=server.process.stdin)
    server.await_line(f"sealed to the key {code}")
    yield until("the credential is opened", "step=cluster state=bootstrap .*start etcd")


def main():
    top = pathlib.Path(links.TOP, "build", "qemu-outage")
    image = served.os_image("cloud=trixie")
    if not namespace.is_entered():  # packages come from outside the namespace
        run("rm", "-rf", top / "leases", *(path for path in top.glob("lab/*") if path.name != "artifacts"))
        served.prepare_folder(top / "lab")
        artifacts.cni_archive(top / "lab/artifacts/cni")
        (top / "lab/artifacts/program").write_text("#!/bin/sh\nexit 1\n")
    links.enter()
    run("mount", "--bind", "/dev/null", "/etc/resolv.conf")
    site, terminal = rig.Site(top, None, print, "lab/artifacts", ""), scenario.Terminal("-v" not in sys.argv)
    sources = {name: f'url: "http://{HOST}:8480/artifacts/{name}", sha256: "{artifacts.sha256(site.artifact(name))}"'
               for name in ("cni", "program")}
    (top / "lab.yaml").write_text(DOCUMENT.format(image=image, words=rig.ARGUMENTS, address=FIXED,
                                                  mac=machine.DEFAULT_MAC, **sources))
    server, points = BootServer(top / "lab.yaml", terminal), []
    spec = machine.Spec(str(top / "netboot"), site.blank_disk("cp-01", 8), taps=("m0",), accel=site.accel, cpus=1,
                        memory_mib=2048)
    with contextlib.ExitStack() as stack:
        plug(stack, top)
        stack.callback(server.power_off)
        server.start()
        with machine.Machine(spec) as vm:
            for point in netboot(vm, server, terminal):
                points.append(point)
                if not point.good:
                    break
        server.power_off()
        if points[-1].good:
            points.append(Point("the site's lease", (top / "leases").read_text().split()[2], LEASED,
                                LEASED in (top / "leases").read_text()))
            spec.run_dir = str(top / "disk")
            with machine.Machine(spec) as vm:
                outcome = vm.run(LIMIT, on_line=terminal.line, keep_running=True)
            found = " ".join(Facts(outcome.facts).addresses(machine.DEFAULT_MAC))
            points.append(Point("address of the installed OS", found or outcome.kind, f"{FIXED}/24", found == f"{FIXED}/24"))
    print(table(points))
    tally.finish(point.good for point in points)


if __name__ == "__main__":
    main()
