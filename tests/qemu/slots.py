#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Whole boots of the node OS without a cluster. Needs root. usage: slots.py rollback|bios|uefi|bench

A VM ends when it reboots, so each boot that follows shows that the machine has restarted by itself."""
import json
import pathlib
import re
import sys
import time

from testrig import TOP, namespace, tally, wait
from testrig.commands import run

sys.path.append(str(TOP / "qemu"))
import accel  # noqa: E402
import laptop  # noqa: E402
import machine  # noqa: E402
import slot_images  # noqa: E402

WORK = pathlib.Path("/srv")
# These do not depend on the firmware.
ONLY_UEFI = ("case_a_boot_from_diverged_halves_uses_one", "case_a_netboot_reports_the_pulled_disk")


class Lab:
    def __init__(self, name, install, firmware="bios", os_keys="", **image):
        tree = laptop.clean_tree()
        namespace.enter("net", "mount", "proc")
        run("mount", "-t", "tmpfs", "-o", "mode=755", "work", WORK)
        self.logs, self.firmware = laptop.reset(TOP / f"build/qemu/slots-{name}"), firmware
        laptop.start_network(self.logs)
        self.host = host = laptop.Laptop(tree, WORK, lambda line: print(line, flush=True))
        host.type("sudo apt install -y ./promenade_*.deb")
        host.type("promenade new")
        host.edit("^version:(.|\n)*?^serve:$", "serve:\n  runtime: false\n  cmdline: console=ttyS0 quiet no_timer_check mitigations=off norandmaps")
        host.edit("nodeOS: .*", "image: " + slot_images.make(host.home / "first.raw", slot_mib=1200, **image))
        host.edit("^    install:$", f"    {os_keys}\n    install:\n      {install}")
        host.edit(r"^machines:.*", f"machines: [{{name: one, match: {{mac: '{machine.DEFAULT_MAC}'}}}}]")
        self.serve()

    def serve(self):
        self.terminal = self.host.serve("sudo promenade serve lab.yaml")

    def boot(self, disks, netboot=True, first=""):
        extra = []
        for name in disks:
            if not (WORK / name).exists():
                run("truncate", "-s", "3900M", WORK / name)
            extra += ["-drive", f"if=none,id={name},file={WORK / name},format=raw,discard=unmap,detect-zeroes=unmap",
                      "-device", f"virtio-blk-pci,drive={name},serial=disk-{name},addr={ord(name) - 80:x}" + ("" if netboot else f",bootindex={0 if name == first else ord(name)}")]
        return laptop.Server(self.logs, lambda line: print(f"    console: {line}", flush=True), survives_panic=True, firmware=self.firmware, cpus=1,
                             accel=accel.choose(TOP / "build/vmlinuz", TOP / "build/qemu"), sets_boot_order=netboot, watchdog=True, extra=extra)

    def shows(self, script, pattern):
        wait.until(lambda: f"/{pattern}/ in {self.host.ssh(script, status=None)}", lambda: re.search(pattern, self.host.ssh(script, status=None)), 600, pause=8)

    def page_shows(self, key, pattern):
        def view():
            return json.loads(self.host.run("sudo cat lab/serve/page/rack/rack.json"))["machines"][0]
        wait.until(view, lambda: re.search(pattern, str(view().get(key, ""))), 400, pause=1)

    def update(self, disks):
        slot_images.serve(self.host, self.terminal, "second")
        with self.boot(disks) as console:
            console.says("on trial", 900, "state=failed")
            self.shows("promenade status", "works with its new OS")  # the terminal shows a degraded mirror instead
            self.shows("cat /usr/lib/variant /var/data; pgrep -c promenade-guard; sync", r"^seconddata\n(.*\n)*0\n")


class Rollback(Lab):
    def case_install(self):
        with self.boot("a") as console:
            console.says("state=switch", 900, "state=held")
            self.shows("echo data >/var/data; sync; cat /usr/lib/variant", "first")
            self.page_shows("os", r"Debian GNU/Linux 13.*, kernel 6.*, image \w{16}")

    def case_update(self):
        self.update("a")

    def roll_back(self, name, files, seen, reason):
        slot_images.serve(self.host, self.terminal, name, files)
        with self.boot("a") as console:
            console.says("kexec into .* on trial", 900, "state=failed")
            wait.until("the machine restarts", lambda: console.has_ended, 600, pause=1)
            console.says(seen, 1)
        self.host.stop_serving()
        with self.boot("a", netboot=False):
            self.shows("cat /usr/lib/variant /var/data; promenade status; sync", f"^seconddata(.|\n)*rolled back.*{reason}")
        self.serve()

    def case_panic(self):
        self.roll_back("panics", slot_images.PANICS, "Rebooting in 30 seconds", "panicked or hung")

    def case_hang(self):
        self.roll_back("hangs", slot_images.HANGS, "has not passed its trial in time", "panicked or hung")

    def case_frozen_kernel(self):
        self.roll_back("freezes", slot_images.FREEZES, "end Kernel panic", "panicked or hung")

    def case_no_network(self):
        self.host.edit("trialSeconds: .*", "trialSeconds: 150")
        self.roll_back("offline", slot_images.NO_NETWORK, "reboot: Restarting", "no network")


class Mirror(Lab):
    def await_complete(self):
        self.shows("echo 900000 >/proc/sys/dev/raid/speed_limit_min; grep -c UU /proc/mdstat; sync", "^3\n")

    def case_install(self):
        with self.boot("ab") as console:
            console.says("state=switch", 900, "state=held")
            self.await_complete()
            self.host.ssh("echo data >/var/data; promenade report-os; sync")
            self.page_shows("mirror", "complete")
            if self.firmware == "uefi":
                self.shows("grep -la p.r.o.m.e.n.a.d.e /sys/firmware/efi/efivars/Boot0* | wc -l", "^2\n")

    def check_loaders(self, variant):
        """Each loader of a variant has its name in it."""
        read = f"for file in /mnt/EFI/*/*.[eE][fF][iI]; do dd if=$file bs=1 skip={slot_images.NAME_OFFSET} count={len(variant)} status=none; done"
        self.shows(f"for disk in a b; do mount -o ro /dev/vd${{disk}}2 /mnt && {read}; umount /mnt; done", f"^({variant}){{8}}$")

    def case_update_with_a_disk_missing(self):
        self.update("a")
        with self.boot("ab"):
            self.await_complete()
            self.shows("cat /usr/lib/variant /var/data", "^seconddata\n$")
            self.check_loaders("second")

    def run_alone(self, disk, data):
        with self.boot(disk, netboot=False):
            self.shows("cat /usr/lib/variant /var/data; grep -o BOOT_IMAGE /proc/cmdline; promenade status", f"^second{data}BOOT_IMAGE(.|\n)*is degraded")
            self.host.ssh(f"echo {disk} >>/var/data; sync")

    def case_either_disk_boots_without_the_server(self):
        self.host.stop_serving()
        for disk in "ab":
            self.run_alone(disk, "data\n")

    def case_a_boot_from_diverged_halves_uses_one(self):
        before = {disk: run("cksum", WORK / disk) for disk in "ab"}
        with self.boot("ab", netboot=False) as console:
            console.says("Debian GNU/Linux 13", 600)
            self.host.await_ssh()
            said = self.host.ssh("for mount in / /var; do ls /sys/dev/block/$(mountpoint -d $mount)/slaves; done; cat /var/data; sync")
            assert (used := re.fullmatch(r"vd([ab])4\nvd(?:\1)5\ndata\n([ab])\n", said)), said
        other = "ab".replace(used[2], "")
        assert run("cksum", WORK / other) == before[other], "both halves were written"

    def case_diverged_halves_need_approval(self):
        self.serve()
        before = run("cksum", WORK / "a", WORK / "b")
        with self.boot("ab") as console:
            discard = console.says(r"have run separately.*'(\w{16})' for disk-a", 600, "state=switch")[1]
            assert run("cksum", WORK / "a", WORK / "b") == before
            self.host.edit("^  os:$", f"  os:\n    erase: ['{discard}']")
            self.await_complete()
            self.shows("cat /var/data", "^data\nb\n$")

    def case_a_netboot_reports_the_pulled_disk(self):
        with self.boot("a"):
            self.page_shows("text", "the mirror is degraded")
            self.shows("cat /var/data; sync", "^data\nb\n$")

    def case_a_replacement_boots(self):
        (WORK / "b").unlink()
        with self.boot("ac"):
            self.await_complete()
        self.host.stop_serving()
        self.run_alone("c", "data\nb\n")


def bench():
    """Prints the seconds from power-on until sshd answers, with and without an update."""
    def away(variant):
        began = time.monotonic()
        with lab.boot("a"):
            wait.until("sshd answers", lambda: lab.host.ssh("cat /usr/lib/variant; sync", status=None) == variant, 1200, pause=1)
            return time.monotonic() - began
    lab = Lab("bench", "generation: 1")
    away("first")
    reboot = away("first")
    slot_images.serve(lab.host, lab.terminal, "second")
    update = away("second")
    lab.host.stop_serving()
    wait.until("serve has ended", lambda: lab.terminal.has_ended, 60)
    print(json.dumps([update, reboot]))


def main():
    name = sys.argv[1]
    if name == "bench":
        bench()
        return
    lab = Rollback(name, "trialSeconds: 90") if name == "rollback" else Mirror(name, "mirror: true", name)
    tally.call_in_order(lab, [case for case in vars(type(lab)) if case.startswith("case_") and (name == "uefi" or case not in ONLY_UEFI)])
    tally.finish()


if __name__ == "__main__":
    main()
