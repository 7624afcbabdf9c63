#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The rig's own judgement, without a machine: a boot that is not good must never pass.

Facts of a good boot are written down here; each case spoils one and names the point that must turn.
"""
import argparse
import base64
import contextlib
import io
import json
import os
import re
import socket
import struct
import subprocess
import sys
import tempfile

from testrig import tally, wait

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "qemu"))
sys.dont_write_bytecode = True
import asker  # noqa: E402
import cloud_points  # noqa: E402
import machine  # noqa: E402
import network  # noqa: E402
import scenario  # noqa: E402
import servers  # noqa: E402
from verdict import Facts  # noqa: E402

ADDRESS = [{"address": machine.DEFAULT_MAC, "addr_info": [
    {"family": "inet", "local": "10.0.2.15", "prefixlen": 24}]}]
GOOD = {
    "kernel": "6.12.1-amd64",
    "modules": "6.12.1-amd64",
    "state": "running",
    "ownproc": "mounted",
    "failed": "",
    "hostname": "demo-node",
    "machineid": "0123456789abcdef0123456789abcdef",
    "swaps": "Filename\tType\tSize\tUsed\tPriority",
    "docker": "overlay2 systemd json-file 26.1.5",
    "daemonjson": '{"live-restore": true, "log-opts": {"max-file": "3"}}',
    "containerd": 'version = 2\n      snapshotter = "overlayfs"',
    "ctrplugins": "io.containerd.snapshotter.v1 overlayfs linux/amd64 ok",
    "units": "containerd.service enabled active\ndocker.service enabled active",
    "cni": "bridge: CNI bridge plugin version unknown|CNI protocol versions supported: 1.0.0",
    "addr": json.dumps(ADDRESS),
    "early": "== /run/rig/block-stat\nvda 9 9 9 9 0 0 0 0 0 0 0",
}
START = 'agent: t=16.6 msg="promenade a190276"'
EVENTS = [{"event_type": "finish", "result": "SUCCESS", "node": {"ip": "10.0.2.15"}}]

# What is spoilt: fact -> text (None: missing), and the point that must then not hold.
SPOILT = [
    ({"kernel": "6.1.0"}, "running kernel"),
    ({"modules": ""}, "module trees"),
    ({"state": "degraded"}, "systemd"),
    ({"ownproc": "unshare: mount /proc failed: Operation not permitted"}, "/proc of a user namespace"),
    ({"failed": "docker.service loaded failed failed Docker"}, "failed units"),
    ({"hostname": "localhost"}, "host name"),
    ({"machineid": "uninitialized"}, "machine-id"),
    ({"swaps": GOOD["swaps"] + "\n/dev/zram0 partition 65532 0 100"}, "swaps"),
    ({"swaps": None}, "swaps"),
    ({"docker": "vfs systemd json-file 26.1.5"}, "docker's storage driver"),
    ({"docker": "overlay2 cgroupfs json-file 26.1.5"}, "docker's cgroup driver"),
    ({"docker": "Cannot connect to the Docker daemon"}, "docker's storage driver"),
    ({"daemonjson": '{"storage-driver": "overlay2"}'}, "daemon.json keeps other keys"),
    ({"daemonjson": "{"}, "daemon.json keeps other keys"),
    ({"containerd": 'snapshotter = "native"'}, "containerd's snapshotter"),
    ({"ctrplugins": "io.containerd.snapshotter.v1 overlayfs linux/amd64 error"},
     "containerd's snapshotter"),
    ({"units": "containerd.service enabled failed\ndocker.service enabled active"},
     "containerd.service"),
    ({"cni": ""}, "CNI bridge"),
    ({"cni": GOOD["cni"].replace("bridge plugin", "tuning plugin")}, "CNI bridge"),
    ({"cni": GOOD["cni"] + "\nevil: evil"}, "CNI, not in the archive"),
    ({"addr": GOOD["addr"].replace("2.15", "2.16")}, "address before, after"),
    ({"addr": ""}, "address before, after"),
    ({"early": GOOD["early"].replace("vda 9 9 9 9 0 0 0", "vda 9 9 9 9 0 0 8")},
     "sectors written by the agent"),
    ({"early": ""}, "sectors written by the agent"),
]


def check(what, good):
    tally.add(what, not good and "does not hold")


class Site:
    """What judge() asks of a site."""

    class images:
        release = "6.12.1-amd64"

    cni_plugins = {"bridge": GOOD["cni"].split(": ", 1)[1]}

    def __init__(self, folder):
        self.folder = folder

    def artifact(self, name):
        return os.path.join(self.folder, name)


def lines_of(facts):
    """The verdict port's lines."""
    lines = [f"fact {name} 0 {base64.b64encode(text.encode()).decode()}"
             for name, text in facts.items() if text is not None]
    return lines + ["end"]


def points_of(site, facts, kind="verdict", events=None, console=(START,), **fields):
    """Point name -> whether it holds, for a second boot."""
    boot = scenario.Scenario("x", "x", "bios", "x", **{"after": "y", **fields})
    outcome = machine.Outcome(kind, 1.0, facts=lines_of(facts))
    judged = scenario.judge(boot, site, outcome, EVENTS if events is None else events,
                            list(console))
    return {point.what: point.good for point in judged}


def test_judgement(folder):
    """Every spoilt fact turns its point, and nothing else is needed to fail the boot."""
    site = Site(folder)
    with open(site.artifact("etcdctl"), "wb") as file:
        file.write(b"tool")
    digest = scenario.rig.artifacts.sha256(site.artifact("etcdctl"))
    good = dict(GOOD, tools=f"{digest}  /usr/local/bin/etcdctl")
    points = points_of(site, good)
    check(f"good boot: {[name for name, held in points.items() if not held]}", all(points.values()))
    for changed, point in SPOILT:
        check(f"{changed} must spoil '{point}'", points_of(site, {**good, **changed})[point] is False)
    check("another tool", not points_of(site, dict(good, tools="0" * 64))["/usr/local/bin/etcdctl"])
    check("no events", not points_of(site, good, events=[])["events at the webhook"])
    bad = [dict(EVENTS[0], result="FAIL")]
    check("failed event", not points_of(site, good, events=bad)["events at the webhook"])
    for kind in ("hung", "panic", "exited"):
        check(kind, not points_of(site, good, kind=kind)["the boot"])
    check("one netboot", points_of(site, good)["netboots"])
    check("two netboots", not points_of(site, good, console=[START, START])["netboots"])
    for count in (1, 2, 3):
        held = points_of(site, good, console=[START] * count, pivot="reboot")["netboots"]
        check(f"{count} netboots with pivot reboot", held == (count == 2))
    check("said", points_of(site, good, says=("promenade a1",))["said"])
    check("not said", not points_of(site, good, says=("promenade b1",))["said"])
    check("no end", not Facts(lines_of(good)[:-1]).complete)
    cloud_points.test_cloud(site, digest, check)


class Panics:
    """A site whose machines panic so many times, each after these lines."""

    def __init__(self, panics, *lines):
        self.panics, self.lines, self.boots = panics, lines, 0

    def boot(self, *words, **_hardware):
        """One outcome."""
        self.boots += 1
        for line in self.lines:
            words[4](None, line, False)
        return machine.Outcome("panic" if self.boots <= self.panics else "verdict", 1.0)


def test_panic():
    """An emulator's panic before /init is made good by another boot; any other is the boot's end."""
    options = argparse.Namespace(quiet=True, limit=1)
    for panics, lines, boots, kind in ((1, [], 2, "verdict"), (9, [], 3, "panic"), (1, [START], 1, "panic"),
                                       (0, [START], 1, "verdict")):
        site = Panics(panics, *lines)
        with contextlib.redirect_stdout(io.StringIO()):
            outcome, said = scenario.boot(scenario.SCENARIOS[0], site, options, "disk")
        check(f"{panics} panics after {lines}: {site.boots} boots, {outcome.kind}",
              (site.boots, outcome.kind, said) == (boots, kind, lines))


def test_demo():
    """`make demo` boots the firmware that is asked for, and no other word gets it."""
    for words, name in (([], "bios-first"), (["FIRMWARE=uefi"], "uefi-first")):
        done = subprocess.run(["make", "-C", TOP, "--no-print-directory", "-n", "demo", *words],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              env={**os.environ, "MAKEFLAGS": "", "MAKELEVEL": "0"}, check=False)
        check(f"make demo {words} runs {name}", done.returncode == 0 and
              done.stdout.rstrip().endswith(f" {name}"))
        check(f"make demo {words} leaves the image alone", "--firmware uefi" not in done.stdout)


def test_asker():
    """What is seen is noted once; patience covers what it names, and nothing else is swallowed."""
    answers = iter(["one", OSError("no answer\nat all"), "one", "two"])
    said = []

    def look(watch):
        answer = next(answers)
        if isinstance(answer, Exception):
            raise answer
        watch.note("it", answer)

    watch = asker.Asker(look, said.append, seconds=0)
    watch.start()
    watch.join(30)
    check(f"said: {said}", said == ["-- it: one", "-- cluster: at all", "-- it: two"])
    check("in order", watch.words("it") == ["one", "two"])
    try:
        watch.stop()
        check("the end of the answers is an error", False)
    except StopIteration:
        check("the end of the answers is an error", True)


def test_lines():
    """Console bytes in any portions give the same lines; a progress bar is transient."""
    data = b"\x1b[0;1mone\x1b[0m\r\r\ntwo 10%\rtwo 20%\rtwo done\nlast\r\n"
    wanted = [("one", False), ("two 10%", True), ("two 20%", True), ("two done", False),
              ("last", False)]
    for size in (1, 2, 3, 7, len(data)):
        lines = machine.Lines()
        found = [line for start in range(0, len(data), size)
                 for line in lines.feed(data[start:start + size])]
        check(f"lines in portions of {size}: {found}", found == wanted)


def test_servers(folder):
    """A client that has the CA is served; one without it is not; the server can be switched off."""
    provision = os.path.join(folder, "provision")
    os.makedirs(os.path.join(provision, "roles"))
    with open(os.path.join(provision, "roles", "a.yaml"), "w", encoding="ascii") as file:
        file.write("role\n")
    authority = os.path.join(folder, "ca")
    curl = ["curl", "-sS", "--max-time", "60", "-o", "/dev/null", "-w", "%{http_code}"]
    trust = ["--cacert", os.path.join(authority, "ca.crt")]

    def get(*words):
        done = subprocess.run(curl + list(words), stdout=subprocess.PIPE, text=True,
                              stderr=subprocess.DEVNULL, check=False)
        return done.stdout if done.returncode == 0 else f"curl {done.returncode}"

    with servers.Servers(os.path.join(folder, "run"), authority, folder, provision) as site:
        url = f"https://127.0.0.1:{site.ports['provision']}"
        check("role over HTTPS", get(*trust, f"{url}/roles/a.yaml") == "200")
        check("no role yet", get(*trust, f"{url}/roles/b.yaml") == "404")
        check("unknown CA", get(f"{url}/roles/a.yaml") == "curl 60")
        check("event", get(*trust, "-d", '{"name": "x"}', f"{url}/events") == "200")
        check("malformed event", get(*trust, "-d", "{", f"{url}/events") == "400")
        check("recorded", site.events == [{"name": "x"}, {"malformed": "{"}])
        site.stop("provision")
        check("switched off", get(*trust, f"{url}/roles/a.yaml") == "curl 7")
        boot = f"http://127.0.0.1:{site.ports['boot']}/provision/roles/a.yaml"
        check("boot server stays", get(boot) == "200")
        site.start("provision")
        check("on again", get(*trust, f"{url}/roles/a.yaml") == "200")


def test_scripts():
    """iPXE runs no script without its first line; a label that is not there ends a boot."""
    folder = os.path.join(TOP, "ipxe")
    for name in sorted(os.listdir(folder)):
        if name.endswith(".ipxe"):
            with open(os.path.join(folder, name), encoding="ascii") as file:
                text = file.read()
            check(f"{name}: first line", text.startswith("#!ipxe\n"))
            labels = {line[1:] for line in text.split("\n") if line.startswith(":")}
            gone = {word.split()[0] for word in text.split("goto ")[1:]} - labels
            check(f"{name}: goto {gone}", not gone)
            # Text that others choose: a space in it would begin another word for the kernel.
            text = re.findall(r"\$\{(?:\w+/)?(?:asset|domain|filename|hostname|manufacturer|password|product|"
                              r"root-path|serial|user-class|username)[:}]", text)
            check(f"{name}: {text}", not text)


def test_dhcp_text(folder):
    """A host name from DHCP adds no word to the kernel's command line: a real iPXE runs host-default.ipxe with
    the ip= that it recommends, and shows the words in place of starting the kernel."""
    with open(os.path.join(TOP, "ipxe", "host-default.ipxe"), encoding="ascii") as file:
        text = file.read()
    address = re.search(r"^#   (ip=.*)", text, re.MULTILINE).group(1)
    script = f"#!ipxe\nset base tftp://${{next-server}}\nset role R\nset args {address}\n" + text.replace(
        "\nboot ||", "\nimgstat && echo The end && sleep 99 ||")
    for name, content in (("boot.ipxe", script), ("vmlinuz", "#!ipxe\n"), ("initramfs.cpio.zst", "x")):
        with open(os.path.join(folder, name), "w", encoding="ascii") as file:
            file.write(content)
    spec = machine.Spec(os.path.join(folder, "run"), tftp=folder, hostname="a init=/bin/sh", memory_mib=64, cpus=1)
    with machine.Machine(spec) as real:
        outcome = real.run(120, until="^The end")
    with open(os.path.join(folder, "run", "console.log"), "rb") as file:
        console = machine.ANSI.sub(b"", file.read()).decode(errors="replace").replace("\r", "").replace("\n", "")
    words = re.findall(r'vmlinuz : [^"]*"([^"]*)"', console)
    check(f"iPXE: {outcome.kind}: {console[-500:]}", words)
    check(f"the kernel's words: {words}", words and words[0].split() == [
        "initrd=initrd.magic", "BOOTIF=01-" + machine.DEFAULT_MAC.replace(":", "-"), "panic=30", "promenade.role=R",
        "ip=10.0.2.15::10.0.2.2:255.255.255.0:::none:10.0.2.3"])


def test_server_gone(folder):
    """The server dies while a real iPXE loads. A disk that boots is started; a machine with a blank one stays, and goes
    on when the server is back."""
    def serve(name, content):
        with open(os.path.join(folder, name), "w", encoding="ascii") as file:
            file.write(content)

    def come_back(_, line, __):
        if line.startswith("Waiting for"):
            serve("initramfs.cpio.zst", "x")
            serve("vmlinuz", "#!ipxe\necho It goes on && sleep 99\n")

    with open(os.path.join(TOP, "ipxe", "host-default.ipxe"), encoding="ascii") as file:
        serve("boot.ipxe", "#!ipxe\nset base tftp://${next-server}\nset attempts:int32 1\n" + file.read())
    serve("blank.raw", "\0" * (1 << 20))
    scenario.rig.Site.local_disk(os.path.join(folder, "good.qcow2"))
    for disk, wanted in (("good.qcow2", scenario.rig.LOCAL_DISK_WORDS), ("blank.raw", "It goes on")):
        spec = machine.Spec(os.path.join(folder, "run"), os.path.join(folder, disk), tftp=folder, memory_mib=64, cpus=1)
        with machine.Machine(spec) as real:
            outcome = real.run(240, f"^{scenario.rig.LOCAL_DISK_WORDS}|^It goes on|No more network devices", come_back)
        check(f"{disk} without a server: {outcome.kind} {outcome.detail}", outcome.detail == wanted)


def test_signing(folder):
    """What was signed verifies; one byte more does not. Who asks for the next generation of signers accepts
    that and no older one."""
    sign = os.path.join(TOP, "ipxe", "sign.sh")
    image, keys = os.path.join(folder, "image"), os.path.join(folder, "keys")
    with open(image, "wb") as file:
        file.write(os.urandom(4096))

    def run(*words):
        return subprocess.run([sign, *words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              check=False).returncode

    check("make a CA", run("ca", keys) == 0)
    check("sign", run("sign", keys, image) == 0)
    check("verify", run("verify", keys, image) == 0)
    with open(image, "ab") as file:
        file.write(b"x")
    check("one byte more", run("verify", keys, image) == 1)

    def accepted(*generations):
        said = [subprocess.run(["openssl", "x509", "-in", os.path.join(keys, "signer.crt"), "-noout", "-checkhost",
                                f"promenade-boot-{number}"], stdout=subprocess.PIPE, check=True).stdout
                for number in generations]
        return [b"does match" in text for text in said]

    check("generation 1", accepted(1, 2) == [True, False])
    with open(os.path.join(keys, "signer.key"), "rb") as old:
        check("the next one", run("next", keys) == 0 and run("sign", keys, image) == 0)
        with open(os.path.join(keys, "signer.key"), "rb") as new:
            check("another key", old.read() != new.read())
    check("generation 2", accepted(1, 2, 3) == [True, True, False])
    os.remove(os.path.join(keys, "generation"))  # a backup may have the keys alone
    check("none is used twice", run("next", keys) == 0 and accepted(3) == [True])


class Plug:
    """A NIC on the network's socket, by hand."""

    def __init__(self, site, mac):
        self.mac = bytes([2, 0, 0, 0, 0, mac])
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(60)
        self.socket.connect(site.socket)
        self.stream = self.socket.makefile("rb")

    def send(self, target, kind, payload):
        """One frame, in two portions: a stream keeps no borders."""
        frame = target + self.mac + struct.pack("!H", kind) + payload
        data = struct.pack("!I", len(frame)) + frame
        self.socket.sendall(data[:7])
        self.socket.sendall(data[7:])

    def receive(self):
        """The next frame; None after a minute of silence."""
        try:
            return self.stream.read(struct.unpack("!I", self.stream.read(4))[0])
        except OSError:
            return None

    def close(self):
        """Unplugs."""
        self.stream.close()
        self.socket.close()


def udp(source, target, source_port, port, body):
    """An IPv4 packet; UDP has no checksum."""
    data = struct.pack("!HHHH", source_port, port, 8 + len(body), 0) + body
    head = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(data), 1, 0, 64, 17, 0) + socket.inet_aton(
        source) + socket.inet_aton(target)
    rest = 0xffff - sum(struct.unpack("!10H", head)) % 0xffff
    return head[:10] + struct.pack("!H", rest) + head[12:] + data


def dhcp_discover(mac):
    """RFC 2131, with the one option that it needs."""
    return struct.pack("!BBBBIHH16x16s192xI", 1, 1, 6, 0, 7, 0, 0x8000, mac, 0x63825363) + b"\x35\x01\x01\xff"


def test_network(folder):
    """Frames reach whom they are for, the time is told, and QEMU's user network gives addresses."""
    everybody = b"\xff" * 6
    with network.Network(folder, clock=lambda: 1700000000.25) as site:
        plugs = [Plug(site, number) for number in (1, 2, 3)]
        first, second, third = plugs
        wait.within(60, lambda: len(site.ports) >= 4)  # three, and the user network
        first.send(everybody, 0x88b5, b"to all")
        got = [plug.receive() for plug in (second, third)]
        check("to all", all(frame == everybody + first.mac + b"\x88\xb5to all" for frame in got))
        second.send(first.mac, 0x88b5, b"to one")
        check("to one", first.receive() == first.mac + second.mac + b"\x88\xb5to one")
        question = bytes([0x23]) + bytes(39) + b"ourNonce"
        first.send(second.mac, 0x800, udp("10.0.2.15", "10.0.2.2", 5000, 123, question))
        frame = first.receive() or bytes(90)
        answer = frame[42:]
        check("NTP: addresses", frame[:14] == first.mac + second.mac + b"\x08\x00" and
              frame[26:38] == socket.inet_aton("10.0.2.2") + socket.inet_aton("10.0.2.15") +
              struct.pack("!HH", 123, 5000))
        check("NTP: IP checksum", sum(struct.unpack("!10H", frame[14:34])) % 0xffff == 0)
        check("NTP: version 4, server, stratum 1", answer[:2] == b"\x24\x01")
        check("NTP: origin", answer[24:32] == b"ourNonce")
        check("NTP: time", struct.unpack("!II", answer[40:48]) == (1700000000 + 2208988800, 1 << 30))
        third.send(everybody, 0x800, udp("0.0.0.0", "255.255.255.255", 68, 67,
                                         dhcp_discover(third.mac)))
        offer = third.receive() or b""
        check("DHCP", offer[34:38] == b"\0\x43\0\x44" and offer[58:62] == socket.inet_aton("10.0.2.15"))
        # A packet to a neighbour is not the user network's, nor the third one's.
        check("the question", (second.receive() or b"")[6:12] == third.mac)
        check("the offer, a broadcast", (second.receive() or b"")[34:38] == b"\0\x43\0\x44")
        first.send(second.mac, 0x800, udp("10.0.2.15", "10.0.2.16", 5000, 9, b"to one"))
        check("a neighbour", (second.receive() or b"").endswith(b"to one"))
        second.close()
        first.send(everybody, 0x88b5, b"after one has gone")
        check("after one has gone", (third.receive() or b"").endswith(b"gone"))
        first.close()
        third.close()
    check("the socket is gone", not os.path.exists(site.socket))


def main():
    """Runs all; the last line counts."""
    with tempfile.TemporaryDirectory(prefix="rig-") as folder:
        for name, test in (("judge", test_judgement), ("servers", test_servers),
                           ("sign", test_signing), ("network", test_network), ("dhcp", test_dhcp_text),
                           ("gone", test_server_gone)):
            os.makedirs(os.path.join(folder, name))
            test(os.path.join(folder, name))
    test_asker()
    test_demo()
    test_panic()
    test_lines()
    test_scripts()
    tally.finish()


if __name__ == "__main__":
    main()
