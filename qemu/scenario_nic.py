#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What the node checks read, from real kernels: Debian's with emulated NICs, whose errors are injected,
whose panics are kept by ACPI ERST, and with netdevsim's devlink.

usage: scenario_nic.py [--top DIR] [--limit SECONDS] [--list] [NAME...]
Exit status 0 when every point of every scenario holds.
"""
import argparse
import dataclasses
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

import accel
import artifacts
import machine
import rig
from testrig import tally
from verdict import Point, table

import image  # noqa: E402 (rig.py puts the builder's folder in the path)
import kernel_modules  # noqa: E402
import newc  # noqa: E402

HERE = os.path.dirname(os.path.abspath(__file__))
ANSWERS = os.path.join(rig.REPOSITORY, "build", "musl", "nic", "answers")
AGENT = os.path.join(rig.REPOSITORY, "build", "promenade")
# Answers alone on the console; a panic's own words come at any level.
ARGUMENTS = "console=ttyS0 loglevel=1 no_timer_check mitigations=off norandmaps panic=3 printk.devkmsg=on"
NATIVE_AER = "pcie_ports=native pcie_port_pm=off"

# A root port that nothing is plugged into later (else the function below reads as ones), and an e1000e.
BEHIND_A_PORT = ["-device", "pcie-root-port,id=rp1,bus=pcie.0,addr=4,chassis=1,hotplug=off",
                 "-netdev", "user,id=n1,restrict=on"]
E1000E = [*BEHIND_A_PORT, "-device", "e1000e,bus=rp1,netdev=n1,mac=52:54:00:70:72:11"]
NIC, PORT = "0000:01:00.0", "0000:00:04.0"
# A card of each: BCM5720, BCM5709, BCM57810, BCM57414.
BROADCOM = {"tg3": "165F", "bnx2": "1639", "bnx2x": "168E", "bnxt_en": "16D7"}


@dataclasses.dataclass
class Scenario:
    """One machine. points: (what, answer, pattern that it has). The answer "check" is the agent's own
    verdict, and what it has is "SUBJECT CODE LEVEL PATTERN"; SUBJECT is a PCI address or a kind."""
    name: str
    what: str
    modules: tuple
    script: str
    points: tuple
    devices: tuple = ()
    arguments: str = ""
    kind: str = "exited"  # how the machine ends
    erst: bool = False  # keeps what a panic leaves, for the next scenario with it
    needs: str = ""  # a device that not every QEMU has; without it the scenario is skipped
    tree: tuple = ()  # modules that are not inserted: the agent finds them where it looks
    files: dict = dataclasses.field(default_factory=dict)  # of an installed OS: path -> bytes


def inject(cor=0, uncor=0):
    """A shell line that injects an error at NIC: struct aer_error_inj of the kernel's aer_inject.c."""
    data = bytes([1, 0, 0, 0]) + uncor.to_bytes(4, "little") + cor.to_bytes(4, "little") + bytes(20)
    text = "".join(f"\\{byte:03o}" for byte in data)
    return f"printf '{text}' >/dev/aer_inject; sleep 2"


CHECK = "ask check promenade check --json"
LOG = f"answers log {NIC} $nic e1000e {PORT}"
COUNTERS = (f"grep -H . /sys/bus/pci/devices/{NIC}/aer_dev_correctable "
            f"/sys/bus/pci/devices/{NIC}/aer_dev_nonfatal /sys/bus/pci/devices/{NIC}/aer_dev_fatal "
            f"/sys/bus/pci/devices/{PORT}/aer_rootport_total_err_cor "
            f"/sys/bus/pci/devices/{PORT}/aer_rootport_total_err_nonfatal "
            f"/sys/bus/pci/devices/{PORT}/aer_rootport_total_err_fatal")

SCENARIOS = [
    Scenario("aer", "PCI Express errors injected into an e1000e behind a root port",
             ("e1000e", "aer_inject"), "\n".join([
                 f"nic=$(netdev {NIC}); ip link set $nic up; sleep 3",
                 f"ask before {LOG}",
                 f"ask stranger-before answers log 0000:02:00.0 eth9 e1000e 0000:00:05.0",
                 inject(cor=0x1), inject(cor=0x40), f"ask corrected {LOG}",
                 inject(uncor=0x4000), f"ask nonfatal {LOG}",
                 inject(uncor=0x40000), f"ask fatal {LOG}",
                 "ask stranger answers log 0000:02:00.0 eth9 e1000e 0000:00:05.0",
                 f"ask counters {COUNTERS}", CHECK]),
             (("before", "before", r"^= 0 level 0:$"),
              ("corrected errors", "corrected", r"level 1: .*severity=Correctable.*\(2 such"),
              ("a non-fatal one", "nonfatal", r"level 4: .*\(Non-Fatal\) error .*0000:01:00\.0"),
              ("a fatal one", "fatal", r"level 4: .*such records"),
              ("another function", "stranger", r"^= 0 level 0:$"),
              ("sysfs, corrected", "counters", r"TOTAL_ERR_COR 2"),
              ("sysfs, non-fatal", "counters", r"TOTAL_ERR_NONFATAL 1"),
              ("root port, fatal", "counters", r"total_err_fatal:1"),
              ("checked: corrected", "check", f"{NIC} NIC-AER-CORRECTABLE info 2"),
              ("checked: non-fatal", "check", f"{NIC} NIC-AER-NONFATAL fail CmpltTO"),
              ("checked: fatal", "check", f"{NIC} NIC-AER-ROOT-PORT fail 1"),
              ("checked: log", "check", f"{NIC} NIC-KERNEL-LOG fail AER: Uncorrectable"),
              ("checked: the others", "check", "0000:00:03.0 NIC-AER-FATAL unknown|info|pass .")),
             devices=E1000E, arguments=NATIVE_AER),
    Scenario("ethtool", "SIOCETHTOOL of virtio, e1000e, vmxnet3 and e1000",
             ("virtio_pci", "virtio_net", "e1000e", "vmxnet3", "e1000"), "\n".join(
                 [f"nic=$(netdev {bdf}); ip link set $nic up"
                  for bdf in ("0000:00:03.0", NIC, "0000:00:07.0", "0000:00:08.0")] + ["sleep 8"] +
                 [f"nic=$(netdev {bdf}); ask {name}-{what} answers ethtool $nic {what}"
                  for bdf, name in (("0000:00:03.0", "virtio"), (NIC, "e1000e"),
                                    ("0000:00:07.0", "vmxnet3"), ("0000:00:08.0", "e1000"))
                  for what in ("drvinfo", "stats", "link", "fec", "test")]),
             (("e1000e's driver", "e1000e-drvinfo", r"driver: e1000e\n.*\n?firmware-version: \S"),
              ("its place", "e1000e-drvinfo", r"bus-info: 0000:01:00\.0"),
              ("its counters", "e1000e-stats", r"(?s)rx_packets: \d+\n.*rx_crc_errors: 0\n"),
              ("its link", "e1000e-link",
               r"speed: 1000\nduplex: full\nautoneg: on\n(common: 1000\n)?link: yes"),
              ("its FEC", "e1000e-fec", r"^= -95"),
              ("its self-test", "e1000e-test", r"^= 0\nresult: pass\n(?s:.*)Link test.*: 0"),
              ("virtio's driver", "virtio-drvinfo", r"driver: virtio_net"),
              ("its counters", "virtio-stats", r"(?s)rx_drops: 0\n.*tx_tx_timeouts: 0\n"),
              ("its link", "virtio-link", r"speed: -1\nduplex: unknown\nautoneg: off\nlink: yes"),
              ("its self-test", "virtio-test", r"^= -95"),
              ("vmxnet3's driver", "vmxnet3-drvinfo", r"driver: vmxnet3"),
              ("its counters", "vmxnet3-stats", r"drv dropped rx total: 0"),
              ("its link", "vmxnet3-link", r"speed: 1000\nduplex: full\nautoneg: off\nlink: yes"),
              ("e1000's self-test", "e1000-test", r"^= 0\nresult: pass\n"),
              ("its link", "e1000-link", r"speed: 1000\nduplex: full\nautoneg: on\n(common: 1000\n)?link: yes")),
             devices=[*E1000E, "-netdev", "user,id=n2,restrict=on",
                      "-device", "vmxnet3,netdev=n2,bus=pcie.0,addr=7", "-netdev",
                      "user,id=n3,restrict=on", "-device", "e1000,netdev=n3,bus=pcie.0,addr=8"]),
    Scenario("igb", "SIOCETHTOOL of an igb, which QEMU has since 8.0", ("igb",), "\n".join(
        ["nic=$(netdev 0000:00:07.0); ip link set $nic up; sleep 8"] +
        [f"ask {what} answers ethtool $nic {what}" for what in ("drvinfo", "stats", "link")]),
             (("its driver", "drvinfo", r"driver: igb\n"),
              ("its counters", "stats", r"rx_packets: \d+\n"),
              ("its link", "link", r"speed: 1000\nduplex: full\n")),
             devices=["-netdev", "user,id=n5,restrict=on", "-device", "igb,netdev=n5,bus=pcie.0,addr=7"],
             needs="igb"),
    Scenario("panic", "a kernel panics and ACPI ERST keeps its last words", (), "\n".join([
        "echo 'RIG BEFORE THE PANIC' >/dev/kmsg", "ask before answers died",
        "echo c >/proc/sysrq-trigger", "sleep 60"]),
             (("nothing was there", "before", r"^= 0\nrecords: 0\n"),),
             kind="panic", erst=True),
    Scenario("panic-after", "the next kernel reads, reports and removes them", (), "\n".join([
        "ask died answers died", CHECK, "ask clear answers clear", "ask again answers died"]),
             (("records", "died", r"^= 0\nrecords: [2-9]\ndeaths: 1\n"),
              ("why", "died", r"line: A panic - not syncing: sysrq triggered crash\n"),
              ("the log before", "died", r"RIG BEFORE THE PANIC: yes"),
              ("checked", "check", "machine MACHINE-PANIC warn sysrq triggered crash"),
              ("removed", "clear", r"cleared: 0"),
              ("none are left", "again", r"^= 0\nrecords: 0\n")), erst=True),
    Scenario("devlink", "netdevsim's health reporters, carrier and FEC", ("netdevsim",), "\n".join([
        "mount -t debugfs debug /sys/kernel/debug",
        "ask nobody answers devlink health",
        "echo '7 1 1' >/sys/bus/netdevsim/new_device; sleep 2",
        "ask healthy answers devlink health",
        "ask diagnosed answers devlink diagnose/netdevsim/netdevsim7/dummy",
        "echo rig >/sys/kernel/debug/netdevsim/netdevsim7/health/break_health; sleep 1",
        "ask recovered answers devlink health",
        "echo 1 >/sys/kernel/debug/netdevsim/netdevsim7/health/fail_recover",
        "echo rig >/sys/kernel/debug/netdevsim/netdevsim7/health/break_health; sleep 1",
        "ask broken answers devlink health",
        "ask absent answers devlink diagnose/netdevsim/netdevsim7/nothere",
        "ask elsewhere answers devlink diagnose/netdevsim/netdevsim8/dummy",
        "nic=$(ls /sys/bus/netdevsim/devices/netdevsim7/net)",
        "ask down cat /sys/class/net/$nic/carrier", "ip link set $nic up; sleep 1",
        "ask drvinfo answers ethtool $nic drvinfo", "ask fec answers ethtool $nic fec",
        "ask link answers ethtool $nic link", "ask up cat /sys/class/net/$nic/carrier"]),
             (("no device", "nobody", r"\A= 0\n\Z"),
              ("healthy", "healthy", r"netdevsim/netdevsim7 dummy healthy errors 0 recoveries 0\n"),
              ("the other reporter", "healthy", r"netdevsim/netdevsim7 empty healthy errors 0"),
              ("diagnosed", "diagnosed", r"^= 0\n.*: "),
              ("an error, recovered", "recovered", r"dummy healthy errors 1 recoveries 1\n"),
              ("one that stays", "broken", r"dummy error errors 2 recoveries 1\n"),
              ("no such reporter", "absent", r"^= -2 "),
              ("no such device", "elsewhere", r"^= -2 "),
              ("driver", "drvinfo", r"driver: netdevsim"),
              ("FEC", "fec", r"^= 0\nactive: "),
              ("link: it has no such answer", "link", r"^= -95"),
              ("carrier, while down", "down", r"Invalid argument"),
              ("carrier, up", "up", r"^[01]$"))),
    # QEMU's i82551 is the one NIC there whose driver, too, refuses to go up without a file (e100.c
    # e100_request_firmware()); the device ignores what is in it.
    Scenario("firmware", "a NIC whose firmware the image lacks and the installed OS has",
             ("e100", "virtio_pci", "virtio_blk", "crc32c_generic", "ext4"), "\n".join([
                 "nic=$(netdev 0000:00:07.0)", "ask refused ip link set $nic up", "ask brought answers firmware /dev/vda",
                 "ask taken ip link set $nic up", "ask flags cat /sys/class/net/$nic/flags",
                 "ask again answers firmware /dev/vda"]),
             (("without it", "refused", r"No such file or directory"),
              ("found on the disk", "brought", r"files: 1\n= 0"),
              ("the link takes it", "flags", r"^0x1.*3$"),
              ("nothing is missing now", "again", r"files: 0\n= 0")),
             devices=["-netdev", "user,id=n4,restrict=on", "-device", "i82551,netdev=n4,bus=pcie.0,addr=7"],
             files={"lib/firmware/e100/d102e_ucode.bin": bytes(134 * 4 + 3)}),
    # No QEMU can give a device Broadcom's ids; the modules' own claims to them are asked.
    Scenario("modalias", "the drivers are loaded by the PCI ids of their cards", (), "\n".join(
        [f"ask {name} answers modalias pci:v000014E4d0000{device}sv00001028sd00000001bc02sc00i00"
         for name, device in BROADCOM.items()] + ["ask loaded cut -d' ' -f1 /proc/modules"]),
             tuple((name, name, r"^= 0") for name in BROADCOM) +
             tuple((f"{name} is in", "loaded", f"^{name}$") for name in BROADCOM),
             tree=tuple(BROADCOM)),
    Scenario("foreign", "tg3 is made to claim a NIC that is none of its own", ("tg3",), "\n".join([
        "echo 8086 10d3 >/sys/bus/pci/drivers/tg3/new_id; sleep 5",
        f"ask log answers log {NIC} '' tg3 {PORT}", "ask kmsg dmesg"]),
             (("the driver's own words", "log", r"^= 0 level [34]: tg3 0000:01:00\.0: "),),
             devices=E1000E),
]


def netdevsim(release):
    """The module's path."""
    script = os.path.join(HERE, "nic", "netdevsim.sh")
    return subprocess.run([script, release], check=True, stdout=subprocess.PIPE,
                          text=True).stdout.strip().splitlines()[-1]


def has_device(name):
    """Whether this QEMU emulates it."""
    text = subprocess.run([accel.QEMU, "-device", "help"], check=True, stdout=subprocess.PIPE, text=True).stdout
    return f'name "{name}"' in text


def make_disk(files, path):
    """An ext4 with these files, as an installed OS has them."""
    with tempfile.TemporaryDirectory() as top:
        for name, data in files.items():
            os.makedirs(os.path.join(top, os.path.dirname(name)), exist_ok=True)
            with open(os.path.join(top, name), "wb") as file:
                file.write(data)
        subprocess.run(["/sbin/mke2fs", "-q", "-t", "ext4", "-L", "root", "-d", top, path, "32M"], check=True,
                       stdout=subprocess.DEVNULL)


def read(path):
    """The bytes of a file."""
    with open(path, "rb") as file:
        return file.read()


class Site:
    """Kernel, modules and programs for the machines."""

    def __init__(self, top):
        self.top = top
        folder = artifacts.kernel_folder()
        self.kernel = os.path.join(folder, "vmlinuz")
        self.busybox = os.path.join(folder, "busybox")
        self.release = artifacts.kernel_release(folder)
        self.scratch = tempfile.TemporaryDirectory()
        self.tree = kernel_modules.Tree(
            kernel_modules.find_tree(folder, self.release), self.scratch.name)
        self.accel = accel.choose(self.kernel, top)

    def _modules(self, wanted):
        """(name, bytes) in the order in which they can be inserted."""
        ours = {}
        if "netdevsim" in wanted:
            ours["netdevsim"] = read(netdevsim(self.release))
        needs = [name for name in wanted if name not in ours]
        for data in ours.values():
            fields = kernel_modules.section(data, b".modinfo").split(b"\0")
            depends = next((f[8:].decode() for f in fields if f.startswith(b"depends=")), "")
            needs += [name.replace("-", "_") for name in depends.split(",") if name]
        done = []

        def take(name):
            if name in done or name not in self.tree.paths:
                return
            for need in [*self.tree.depends[name], *self.tree.soft.get(name, [])]:
                take(need.replace("-", "_"))
            done.append(name)

        for name in needs:
            take(name)
        return [(name, self.tree.read(name)[2]) for name in done] + list(ours.items())

    def initramfs(self, scenario, path):
        """Writes the archive of a scenario."""
        entries = [newc.directory(name, 0o755) for name in ("dev", "proc", "sys", "tmp")]
        entries += [newc.char_device("dev/console", 0o600, 5, 1),
                    newc.regular("bin/busybox", 0o755, read(self.busybox)),
                    newc.symlink("bin/sh", "busybox"),
                    newc.regular("bin/answers", 0o755, read(ANSWERS)),
                    newc.regular("bin/promenade", 0o755, read(AGENT)),
                    newc.regular("etc/os-release", 0o644, b"ID=debian\n"),
                    newc.regular("init", 0o755, read(os.path.join(HERE, "nic", "init.sh"))),
                    newc.regular("script", 0o644, (scenario.script + "\n").encode())]
        modules = self._modules(scenario.modules)
        entries += [newc.regular(f"modules/{name}.ko", 0o644, data) for name, data in modules]
        order = "".join(f"{name}\n" for name, _ in modules)
        entries.append(newc.regular("modules/order", 0o644, order.encode()))
        if scenario.tree:
            packed, _ = image.module_entries(self.tree, self.tree.closure(scenario.tree), lambda _: 1 << 30)
            entries += [item.entry for item in packed + image.index_entries(self.tree, packed)]
        with open(path, "wb") as file:
            file.write(newc.archive(entries, 0))

    def boot(self, scenario, limit):
        """Returns the machine's end and its answers."""
        run_dir = os.path.join(self.top, scenario.name)
        shutil.rmtree(run_dir, ignore_errors=True)
        os.makedirs(run_dir)
        initrd = os.path.join(run_dir, "initramfs.cpio")
        self.initramfs(scenario, initrd)
        extra = ["-machine", "q35", *scenario.devices]
        if scenario.erst:
            kept = os.path.join(self.top, "erst.img")
            extra += ["-object", f"memory-backend-file,id=erst,mem-path={kept},size=0x10000,share=on",
                      "-device", "acpi-erst,memdev=erst"]
        if scenario.files:
            disk = os.path.join(run_dir, "disk.raw")
            make_disk(scenario.files, disk)
            extra += ["-drive", f"if=none,id=os,format=raw,file={disk}", "-device", "virtio-blk-pci,drive=os"]
        lines = []
        spec = machine.Spec(run_dir=run_dir, firmware="none", kernel=self.kernel, initrd=initrd,
                            cmdline=f"{ARGUMENTS} {scenario.arguments}", memory_mib=512, cpus=1,
                            accel=self.accel, extra=extra)
        with machine.Machine(spec) as vm:
            outcome = vm.run(limit, on_line=lambda _, line, transient: lines.append(line))
            if outcome.kind == "panic":
                # The words are kept after the first of them is printed; then it reboots.
                vm.process.wait(60)
        return outcome, answers_of(lines)


def answers_of(lines):
    """Name -> text of what came between marks."""
    answers, name = {}, None
    for line in lines:
        mark = re.fullmatch(r"@@ (\S+)", line)
        if mark:
            name = None if mark.group(1) in ("end", "done") else mark.group(1)
            if name:
                answers[name] = ""
        elif name:
            answers[name] += line + "\n"
    return answers


def verdict_of(text, wanted):
    """(what the agent says of a subject's code, whether it is what is wanted)."""
    subject, code, level, pattern = wanted.split(" ", 3)
    try:
        subjects = json.loads(text)["subjects"]
    except (ValueError, KeyError):
        return text, False
    for one in subjects:
        if subject not in (one["kind"], one.get("bdf"), one["name"]):
            continue
        for check in one["checks"]:
            if check["code"] == code:
                return (f"{check['level']}: {check['evidence']}", check["level"] in level.split("|")
                        and bool(re.search(pattern, check["evidence"])))
    return "not there", False


def judge(scenario, outcome, answers):
    """All points of a scenario."""
    points = [Point("the machine", f"{outcome.kind} {outcome.detail}"[:60], scenario.kind,
                    outcome.kind == scenario.kind)]
    for what, name, wanted in scenario.points:
        text = answers.get(name, "none")
        good = bool(re.search(wanted, text, re.M))
        if name == "check":
            text, good = verdict_of(text, wanted)
        points.append(Point(what, " ".join(text.split())[:70], wanted.replace("\n", " "), good))
    return points


def main(arguments):
    """Boots."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--top", default=os.path.join(rig.REPOSITORY, "build", "qemu-nic"))
    parser.add_argument("--limit", type=int, default=300, help="seconds a machine (300)")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("names", nargs="*")
    options = parser.parse_args(arguments)
    if options.list:
        print("\n".join(f"{one.name:<14} {one.what}" for one in SCENARIOS))
        return 0
    unknown = set(options.names) - {one.name for one in SCENARIOS}
    if unknown:
        parser.error(f"no scenario '{unknown.pop()}'")
    os.makedirs(options.top, exist_ok=True)
    kept = os.path.join(options.top, "erst.img")
    if os.path.exists(kept):
        os.remove(kept)
    site = Site(options.top)
    results = []
    for scenario in SCENARIOS:
        if options.names and scenario.name not in options.names:
            continue
        if scenario.needs and not has_device(scenario.needs):
            tally.skip(scenario.name, f"this QEMU has no {scenario.needs}", len(scenario.points) + 1)
            continue
        outcome, answers = site.boot(scenario, options.limit)
        points = judge(scenario, outcome, answers)
        results += [point.good for point in points]
        print(f"\n{scenario.name}: {scenario.what}, {outcome.seconds:.0f} s\n{table(points)}",
              flush=True)
    tally.finish(results)


if __name__ == "__main__":
    main(sys.argv[1:])
