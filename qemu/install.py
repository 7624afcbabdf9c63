#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Machines with a blank disk netboot into a prepared, running Debian, and then boot again.

The image is laid out as Debian's cloud images are (guest/image.sh) and is `serve.image` of the
document. A later boot brings its machine's first one along. Last line: N passed, N failed, N skipped."""
import argparse
import dataclasses
import pathlib
import re
import shutil
import struct
import subprocess
import time

import machine
import rig
import scenario
import served
import servers
from testrig import tally
from verdict import Facts, Point, table

VARIANT = "cloud=trixie"
DISK_GIB = 8
USER = "alice"
# cloud-init must not do the agent's work of growing. An RSA key takes an emulated CPU half a minute.
USER_DATA = """\
    userData: |
      #cloud-config
      users: [{{name: {user}, ssh_authorized_keys: ["{key}"]}}]
      growpart: {{mode: "off"}}
      resize_rootfs: false
      ssh_genkeytypes: [ed25519]
      locale: C.UTF-8"""
QUESTIONS = r"""
fact() { name=$1; shift; echo "fact $name 0 $("$@" 2>&1 | base64 -w 0)"; }
fact user id -un
fact size findmnt -bno SIZE /
fact table sfdisk --verify /dev/vda
fact hostkeys cat /etc/ssh/ssh_host_*.pub
for file in /sys/firmware/efi/efivars/Boot*; do
    name=${file##*/}
    fact "${name%%-*}" od -An -v -tx1 -j4 "$file"
done
"""
PIVOT = "step=pivot state=begin"
# The worker has died, or the agent or the firmware waits for a person.
HELD = 'state=worker |state=held .*what to do: |starting Boot.*"(UiApp|EFI Firmware Setup|EFI Internal Shell)"'


@dataclasses.dataclass
class Boot:
    """A boot of one of the two machines, which are named by their firmware."""
    firmware: str
    kind: str  # first, second, or disk: without netboot
    what: str
    until: str = ""  # the boot ends, and is good, with a console line like this

    @property
    def name(self):
        """As the command line has it."""
        return f"{self.firmware}-blank-{self.kind}"


BOOTS = [
    Boot("bios", "first", "BIOS, a blank disk; the netboot kernel stays, and cloud-init is not used"),
    Boot("bios", "second", "BIOS, the same machine again: nothing is written"),
    Boot("bios", "disk", "BIOS, netboot is off: the image's GRUB starts the OS"),
    Boot("uefi", "first", "UEFI, a blank disk; the image's own kernel by kexec, a user by cloud-init"),
    Boot("uefi", "disk", "UEFI, netboot is off: the firmware takes the agent's boot entry"),
    Boot("uefi", "second", "UEFI, netboot is on again: no step has anything to do", until=PIVOT),
]


class Server:
    """A machine through its boots: its disk, its firmware's variables, the keys to log in with."""

    def __init__(self, site, firmware):
        self.site, self.firmware = site, firmware
        self.is_stock = firmware == "uefi"  # entered as a stock image is: by kexec, with cloud-init
        self.folder = pathlib.Path(site.top, f"{firmware}-blank")
        shutil.rmtree(self.folder, ignore_errors=True)
        self.port = servers.choose_ports(self.folder, ("ssh",))["ssh"]
        self.disk = site.blank_disk(self.folder.name, DISK_GIB)
        self.identity = None  # machine-id and host keys of the first boot
        self._serve_role()

    def _new_key(self, user):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", user, "-f", self.folder / user], check=True)
        return (self.folder / f"{user}.pub").read_text().strip()

    def _serve_role(self):
        words = {"ROOT_KEY": self._new_key("root"),
                 "MORE": USER_DATA.format(user=USER, key=self._new_key(USER)) if self.is_stock else
                 self.site.os_lines(modules=True, pivot="switch-root")}
        self.site.write(self.site.fill("install.yaml.in", **words), image=served.os_image(VARIANT))

    def ssh(self, user, script):
        """The output of a script, or why there is none."""
        options = ("BatchMode=yes", "IdentitiesOnly=yes", "StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null",
                   "LogLevel=error", "ConnectTimeout=120", "ServerAliveInterval=60")
        return subprocess.run(["ssh", "-F", "none", "-i", self.folder / user, f"-p{self.port}",
                               *(f"-o{option}" for option in options), f"{user}@127.0.0.1", script],
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False).stdout.strip()

    def boot(self, boot, limit, terminal):
        """Boots, asks, and switches off. Returns the outcome, and the name under which USER is logged in."""
        self.site.set_netboot(boot.kind != "disk")
        # Only the first boot sets the order: OVMF removes the entries that QEMU's order does not have.
        spec = machine.Spec(run_dir=str(self.folder), disk=self.disk, firmware=self.firmware, accel=self.site.accel,
                            tftp=self.site.tftp_root, ssh_port=self.port, cpus=1,
                            sets_boot_order=boot.kind == "first" or self.firmware == "bios")
        user = ""
        with machine.Machine(spec) as vm:
            outcome = vm.run(limit, f"{boot.until}|{HELD}".lstrip("|"), terminal.line, keep_running=True)
            if outcome.kind == "verdict":
                user = self.ssh(USER, "id -un") if self.is_stock else ""
                outcome.facts += self.ssh("root", QUESTIONS).splitlines()
                self.ssh("root", "systemctl poweroff")
                vm.run(180, on_line=terminal.line)
        terminal.close()
        (self.folder / "console.log").rename(self.folder / f"{boot.kind}.log")
        (self.folder / f"{boot.kind}.facts").write_text("\n".join(outcome.facts) + "\n")
        return outcome, user


def same(what, found, wanted):
    """A point that holds when both are equal."""
    return Point(what, str(found), str(wanted), found == wanted)


def judge_steps(boot, console):
    """Which steps had something to do."""
    begun = re.findall(r"step=(\S+) state=begin", "\n".join(console))
    if boot.kind == "first":
        ours = ["install", "root", "grow", "identity", "boot-entry"]
        yield same("steps", " ".join(step for step in begun if step in ours),
                   " ".join(ours if boot.firmware == "uefi" else ours[:-1]))
    else:
        yield same("steps that change something",
                   " ".join(step for step in begun if step not in ("root", "report", "pivot")) or "none", "none")
    yield same("netboots", len(list(filter(scenario.AGENT_STARTS.search, console))), int(boot.kind != "disk"))


def judge_system(boot, server, facts):
    """The OS runs, prepared, on the whole disk."""
    words = facts.text("cmdline")
    yield same("entered by", "switch_root" if "rig.grub" not in words else "GRUB" if "BOOT_IMAGE" in words else "kexec",
               "GRUB" if boot.kind == "disk" else "kexec" if server.is_stock else "switch_root")
    yield same("systemd", " ".join([facts.text("state"), *re.findall(r"^\S+", facts.text("failed"), re.M)]), "running")
    yield same("host name", facts.text("hostname"), "demo-node")
    yield same("address", " ".join(facts.addresses(machine.DEFAULT_MAC)), "10.0.2.15/24")
    yield same("containerd", " ".join(facts.unit("containerd.service")), "enabled active")
    yield Point("CNI plugins", str(len(facts.cni())), "those of the archive", facts.cni() == server.site.cni_plugins)
    yield same("login by sshKeys", facts.text("user").strip(), "root")
    gib = int(facts.text("size") or 0) / (1 << 30)
    yield Point("root file system", f"{gib:.2f} GiB", f"nearly {DISK_GIB} GiB", gib > DISK_GIB * 0.95)
    checked = " ".join(facts.text("table").splitlines()[:2])
    yield same("partition table", checked, "/dev/vda: No errors detected.")
    if boot.kind == "second":
        yield same("sectors written by the agent", facts.early_sectors_written("vda"), 0)


def seconds_to_os(console, facts):
    """From the agent's first line to the first unit of the OS, by the guest's clock, which a kexec sets back."""
    begun = re.search(r"agent: .*?\bt=([0-9.]+)", "\n".join(console))
    return float(facts.text("early").split()[-2]) - float(begun[1])


def judge_identity(boot, server, facts):
    """It is made once, and is not the image's."""
    identity = machine_id, keys = facts.text("machineid"), re.findall(r"AAAA\S+", facts.text("hostkeys"))
    if boot.kind != "first":
        yield Point("machine-id and host keys", machine_id, "those of the first boot", identity == server.identity)
        return
    server.identity = identity
    baked = pathlib.Path(rig.guest_disk(VARIANT, "image=yes"), "identity").read_text()
    yield Point("machine-id", machine_id, "not the image's", len(machine_id) == 32 and machine_id not in baked)
    yield Point("host keys", str(len(keys)), "none of the image's",
                bool(keys) and "AAAA" in baked and not any(key in baked for key in keys))


def judge_firmware(boot, facts):
    """The boot entries, by what their device paths hold: the loader's name, or the card's address."""
    def entries(variable):
        for number, in struct.iter_unpack("<H", bytes.fromhex(facts.text(variable))):
            option = bytes.fromhex(facts.text(f"Boot{number:04X}"))
            yield ("shim" if r"\efi\debian\shimx64.efi".encode("utf-16-le") in option.lower() else
                   "network" if bytes.fromhex(machine.DEFAULT_MAC.replace(":", "")) in option else "other")
    order = " ".join(entries("BootOrder"))
    yield Point("boot order", order, "shim once, behind the network",
                order.startswith("network") and order.count("shim") == 1)
    yield same("started by the entry", " ".join(entries("BootCurrent")), "shim" if boot.kind == "disk" else "network")


def run(boot, server, options):
    """One boot: its points."""
    for _ in range(scenario.ATTEMPTS):
        terminal = scenario.Terminal(options.quiet)
        outcome, user = server.boot(boot, options.limit, terminal)
        if outcome.kind != "panic" or any(map(scenario.AGENT_STARTS.search, terminal.lines)):
            break
    wanted, found = boot.until or "verdict", f"{outcome.kind} {outcome.detail}".strip()
    yield Point("the boot", found, wanted, wanted in found if boot.until else wanted == found)
    yield from judge_steps(boot, terminal.lines)
    facts = Facts(outcome.facts)
    if not facts.complete:
        return
    yield from judge_system(boot, server, facts)
    yield from judge_identity(boot, server, facts)
    if boot.kind == "first" and not server.is_stock:
        yield Point("from /init to the installed OS", f"{seconds_to_os(terminal.lines, facts):.1f} s", "any", True)
    if server.is_stock:
        yield same("login by userData", user, USER)
    if boot.firmware == "uefi":
        yield from judge_firmware(boot, facts)


def main():
    known = [boot.name for boot in BOOTS]
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("names", nargs="*", metavar="NAME", default=known, help=", ".join(known) + " (all)")
    parser.add_argument("--top", help="folder of the run (build/qemu)")
    parser.add_argument("--initramfs", help="netboot this one (build/initramfs.cpio.zst)")
    parser.add_argument("--limit", type=int, default=900, help="seconds for one boot (900)")
    parser.add_argument("--quiet", action="store_true", help="no console, only the verdicts")
    options = parser.parse_args()
    if set(options.names) - set(known):
        parser.error(f"NAME is one of: {', '.join(known)}")
    chosen = [boot for boot in BOOTS if boot.name in options.names or
              (boot.kind == "first" and any(name.startswith(boot.firmware) for name in options.names))]
    with served.Served(options.top, options.initramfs) as site:
        site.set_arguments("rig.stay")
        for boot in chosen:
            print(f"\n== {boot.name}: {boot.what}", flush=True)
            if boot.kind == "first":
                server = Server(site, boot.firmware)
            elif not server.identity:
                tally.add(boot.name, "the first boot has not come up")
                continue
            started = time.monotonic()
            points = list(run(boot, server, options))
            good = all(point.good for point in points)
            tally.count(good, not good)
            print(f"{table(points)}\n{'PASS' if good else 'FAIL'} {boot.name} "
                  f"({time.monotonic() - started:.0f} s; {server.folder}/{boot.kind}.log)", flush=True)
    tally.finish()


if __name__ == "__main__":
    main()
