#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""VLANs and bonds on Debian's kernel: the netboot image in small VMs whose NICs are on ports of an Open vSwitch. A
case is good when the machine has got its role and its OS finds NICs that are down, without an address, and no bond or
VLAN but those that the role has as well. Needs root; words choose cases by name."""
import concurrent.futures
import dataclasses
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time

from testrig import dnsmasq, namespace, tally, wait, web
from testrig.commands import run

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "qemu"))
sys.dont_write_bytecode = True
import accel  # noqa: E402
import machine  # noqa: E402
import rig  # noqa: E402
import servers  # noqa: E402

ROLE = """apiVersion: promenade/v1
kind: Role
name: node-1
serial: 7
os:
  root: {label: root}
  pivot: switch-root
node:
  swap: keep
"""
# What the OS on the disk finds: the links, each with its state, and the addresses of machines.
INIT = """#!/bin/busybox sh
exec >/dev/console 2>&1
echo "left:" $(busybox ip -o link | busybox sed 's/.*: \\(.*: <[^>]*\\)>.*/\\1/') \
    $(busybox ip -o address show scope global) end
busybox poweroff -f
"""
LEFT = re.compile(r"left: lo: <\S*( \S+: <\S*)+ end")
NOT_BARE = re.compile(r" (?!lo:|eth\d: <BROADCAST,MULTICAST )([\w.]+)\S*: <(\S*)")
AT_ONCE = 2  # machines
LIMIT = 240  # seconds that a machine may take; 20 where the host is idle


@dataclasses.dataclass
class Case:
    """A machine whose server is in VLAN number."""
    number: int
    name: str
    port: str  # ovs-vsctl's words after the port's name; NUMBER is the VLAN
    words: str = ""  # of the kernel command line
    taps: int = 1  # two make a port-channel with LACP, without fallback
    says: str = ""  # a line that the console must have
    native: int = 0  # VLAN of untagged frames, which has DHCP and leads nowhere
    network: str = ""  # of the role
    min_links: bool = False  # the port-channel passes nothing until both links have joined
    stay: str = ""  # links that the OS finds with a carrier


def bond(name, parameters, members="boot, eth1"):
    """The keys of a role's network for a bond with LACP."""
    return (f"ethernets: {{boot: {{}}, eth1: {{}}}}, bonds: {{{name}: {{interfaces: [{members}], "
            f"parameters: {{mode: 802.3ad, {parameters}}}}}}}")


LACP = "bond_mode=balance-tcp lacp=active other_config:lacp-time=fast"
CASES = [
    Case(100, "heard", "trunks=NUMBER", "BOOTIF=01-MAC", says="on eth0.100 "),
    Case(200, "vlan_id", "trunks=NUMBER", "vlan_id=200 BOOTIF=01-MAC", says="on eth0.200 ", stay="eth0",
         network="ethernets: {boot: {}}, vlans: {site: {id: 200, link: boot}}"),
    Case(800, "vlan_id_static", "trunks=NUMBER", "vlan_id=800 ip=10.77.8.9::10.77.8.1:24:::none",
         says="10.77.8.9/24 on eth0.800 ", network="ethernets: {boot: {}}, vlans: {eth0.800: {id: 8, link: boot}}"),
    Case(300, "bond", f"tag=NUMBER {LACP}", "bond=bond0:eth0,eth1:mode=802.3ad,miimon=100,lacp_rate=fast ip=bond0:dhcp",
         taps=2, says="on bond0 ", network=bond("bond0", "mii-monitor-interval: 100, lacp-rate: slow")),
    Case(400, "vlan_on_bond", f"trunks=NUMBER {LACP}", "bond=bond7:eth0,eth1:mode=802.3ad,miimon=100 "
         "vlan=bond7.400:bond7 ip=bond7.400:dhcp", taps=2, says="on bond7.400 ", stay="eth0 eth1 bond7 bond7.400",
         network=bond("bond7", "mii-monitor-interval: 100") + ", vlans: {bond7.400: {id: 400, link: bond7}}"),
    Case(900, "bond_of_other_members", f"tag=NUMBER {LACP}", "bond=bond0:eth0,eth1:mode=802.3ad,miimon=100", taps=2,
         says="on bond0 ", network=bond("bond0", "mii-monitor-interval: 100", "boot")),
    Case(1000, "min_links", f"tag=4093 {LACP}", "BOOTIF=01-MAC", taps=2, says="on bond0 ", min_links=True),
    Case(500, "heard_behind_lacp", f"trunks=NUMBER {LACP}", "BOOTIF=01-MAC", taps=2, says=".500 "),
    Case(600, "native_leads_nowhere", "vlan_mode=native-untagged tag=700 trunks=NUMBER", native=700, says="on eth0.600 "),
]


def read(path):
    with open(path, "rb") as file:
        return file.read()


class Switch:
    """An Open vSwitch in user space with its servers: 10.77.V.1 answers in VLAN 100 * V."""

    def __init__(self, folder):
        self.folder = folder
        self.processes = []
        os.environ.update(OVS_RUNDIR=folder, OVS_LOGDIR=folder, OVS_DBDIR=folder)
        run("ovsdb-tool", "create", f"{folder}/conf.db", "/usr/share/openvswitch/vswitch.ovsschema")
        self.start("ovsdb-server", f"{folder}/conf.db", f"--remote=punix:{folder}/db.sock")
        wait.until("the switch's database", lambda: os.path.exists(f"{folder}/db.sock"))
        self.set("--no-wait", "init")
        self.start("ovs-vswitchd", f"unix:{folder}/db.sock", "--disable-system", f"--unixctl={folder}/switch.ctl")
        self.set("add-br", "br0", "--", "set", "bridge", "br0", "datapath_type=netdev", "--",
                 "set", "port", "br0", "tag=4094")  # else this host answers without a tag

    def start(self, *words):
        with open(f"{self.folder}/{words[0]}.log", "ab") as log:
            self.processes.append(subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def set(self, *words):
        run("ovs-vsctl", f"--db=unix:{self.folder}/db.sock", "--timeout=20", *words)

    def plug(self, case):
        """The case's port and its servers. Returns the taps."""
        taps = [f"t{case.number}n{number}" for number in range(case.taps)]
        for tap in taps:
            run("ip", "tuntap", "add", tap, "mode", "tap")
            run("ip", "link", "set", tap, "up")
        words = case.port.replace("NUMBER", str(case.number)).split()
        self.set(*(["add-bond", "br0", f"lag{case.number}"] if case.taps > 1 else ["add-port", "br0"]), *taps, *words)
        self.serve(case.number)
        if case.native:
            self.serve(case.native, "--dhcp-option=3")  # no router
        if case.min_links:
            threading.Thread(target=self.await_links, args=(case,), daemon=True).start()
        return taps

    def await_links(self, case):
        """Open vSwitch has no min-links, so the port is in an empty VLAN until it reports all members."""
        show = ["ovs-appctl", "-t", f"{self.folder}/switch.ctl", "lacp/show", f"lag{case.number}"]
        while subprocess.run(show, capture_output=True, text=True, check=False).stdout.count("may_enable: true") < case.taps:
            time.sleep(1)
        self.set("set", "port", f"lag{case.number}", f"tag={case.number}")

    def serve(self, vlan, *options):
        """A host in that VLAN that has DHCP and is heard now and then."""
        host, subnet = f"v{vlan}", f"10.77.{vlan // 100}"
        self.set("add-port", "br0", host, f"tag={vlan}", "--", "set", "interface", host, "type=internal")
        run("ip", "address", "add", f"{subnet}.1/24", "dev", host)
        run("ip", "link", "set", host, "up")
        self.start(*dnsmasq.command("--no-ping", f"--dhcp-range={subnet}.50,{subnet}.99", *options, link=host,
                                    leases=f"{self.folder}/{host}.leases"))
        threading.Thread(target=self.chatter, args=(host,), daemon=True).start()

    @staticmethod
    def chatter(host):
        """What any network has: a host that asks by ARP who has an address."""
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as link:
            link.bind((host, 0x0806))
            mac = link.getsockname()[4]
            while True:
                link.send(b"\xff" * 6 + mac + bytes.fromhex("08060001080006040001") + mac + bytes(6 + 4 + 4 + 18))
                time.sleep(1)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in reversed(self.processes):
            process.kill()
            process.wait()


def serve_role(folder):
    """https://ANY-ADDRESS/CASE.yaml; returns the CA's path."""
    authority = servers.make_authority(folder)
    servers.make_certificate(folder, folder, [f"IP:10.77.{case.number // 100}.1" for case in CASES])
    os.mkdir(f"{folder}/files")
    for case in CASES:
        with open(f"{folder}/files/{case.name}.yaml", "w", encoding="ascii") as file:
            file.write(ROLE + (f"network: {{{case.network}}}\n" if case.network else ""))
    web.Server(address="", port=443, directory=f"{folder}/files", pem=f"{folder}/server.pem")
    return authority


def make_disk(path, release):
    """An OS of one program."""
    tree = path + ".tree"
    files = {"sbin/init": INIT.encode(), "bin/busybox": read(os.path.join(TOP, "build", "kernel", "busybox")),
             "etc/os-release": b"ID=debian\n", f"lib/modules/{release}/modules.dep": b"",
             "usr/lib/systemd/systemd-networkd": b"",
             "etc/systemd/system/multi-user.target.wants/systemd-networkd.service": b""}
    for name, data in files.items():
        os.makedirs(os.path.dirname(f"{tree}/{name}"), exist_ok=True)
        with open(f"{tree}/{name}", "wb") as out:
            out.write(data)
        os.chmod(f"{tree}/{name}", 0o755)
    for name in ("dev", "proc", "run", "sys", "tmp", "etc/systemd/network"):
        os.makedirs(f"{tree}/{name}")
    run("mke2fs", "-q", "-t", "ext4", "-L", "root", "-d", tree, path, "32M")


def boot(case, switch, images, chosen):
    """Returns what is wrong, or None."""
    mac = f"52:54:00:12:{case.number // 100:02x}:01"
    words = case.words.replace("MAC", mac.replace(":", "-"))
    spec = machine.Spec(
        run_dir=os.path.join(TOP, "build", "qemu", "links", case.name), firmware="none", kernel=images.kernel,
        initrd=f"{switch.folder}/initramfs", memory_mib=384, cpus=1, accel=chosen, mac=mac, taps=switch.plug(case),
        cmdline=f"console=ttyS0 quiet no_timer_check mitigations=off norandmaps {words} "
        f"promenade.role=https://10.77.{case.number // 100}.1/{case.name}.yaml")
    os.makedirs(spec.run_dir, exist_ok=True)
    spec.disk = os.path.join(spec.run_dir, "disk.qcow2")
    machine.make_overlay(f"{switch.folder}/disk", spec.disk)
    with machine.Machine(spec) as vm:
        outcome = vm.run(LIMIT, until=r"left:.* end")
    with open(f"{spec.run_dir}/console.log", encoding="utf-8", errors="replace") as file:
        lines = [line.strip() for line in file if "agent:" in line]
    print(f"{case.name}: {outcome.kind} after {outcome.seconds:.0f} s")
    if outcome.kind != "matched":
        return "\n".join([outcome.kind + " " + outcome.detail, *lines[-12:]])
    found = {name: "LOWER_UP" in flags for name, flags in NOT_BARE.findall(outcome.detail)}
    if not LEFT.search(outcome.detail) or found != dict.fromkeys(case.stay.split(), True):
        return f"the OS must find no address, and {case.stay or 'no link'} up: {outcome.detail}"
    return None if any(case.says in line for line in lines) else f"no '{case.says}' in:\n" + "\n".join(lines)


def enter():
    """Runs this program again in namespaces of its own, unless it is there."""
    namespace.enter("net", "mount")


def main():
    cases = [case for case in CASES if not sys.argv[1:] or any(word in case.name for word in sys.argv[1:])]
    tally.require(os.geteuid() == 0 and os.path.exists("/dev/net/tun"), "needs root and /dev/net/tun", len(cases))
    enter()
    images = rig.find_images(None)
    chosen = accel.choose(images.kernel, os.path.join(TOP, "build", "qemu"))
    folder = tempfile.mkdtemp(prefix="links.")
    try:
        more = rig.newc.archive([
            rig.newc.regular("init", 0o755, read(os.path.join(TOP, "build", "promenade"))),
            rig.newc.regular("promenade/policy/ca/rig.pem", 0o644, read(serve_role(folder)))], 0)
        with open(f"{folder}/initramfs", "wb") as out:
            image = read(images.initramfs)
            out.write(image + b"\0" * (-len(image) % 4) + more)  # as Rig.set_policy() has it
        make_disk(f"{folder}/disk", images.release)
        with Switch(folder) as switch, concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
            for case, wrong in zip(cases, pool.map(lambda case: boot(case, switch, images, chosen), cases)):
                tally.add(case.name, wrong)
    finally:
        shutil.rmtree(folder)
    tally.finish()


if __name__ == "__main__":
    main()
