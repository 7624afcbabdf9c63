#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The package promenade-arm64 on a clean x86-64 Debian, beside a DHCP server: each way of booting an arm64 VM, and each way of
entering its existing OS. Needs root. Words choose cases by name."""
import gzip
import pathlib
import shutil
import struct
import subprocess
import sys

import parts
from testrig import TOP, namespace, os_tree, tally
from testrig.commands import run

# isort: split
import laptop
import machine

WORK = pathlib.Path("/srv")
INIT = """#!/busybox sh
/busybox mount -t proc proc /proc; /busybox mount -t sysfs sys /sys
echo "entered $(/busybox uname -m):" $(/busybox cat /proc/cmdline; /busybox ls /sys/firmware; /busybox dmesg | /busybox grep -o 'KASLR [a-z]*')
/busybox poweroff -f
"""
MENU = "set timeout=0\nmenuentry os {\nsearch --label --set root\nlinux /boot/vmlinuz-9.0 root=LABEL=root quiet\ninitrd /boot/initrd.img-9.0\n}\n"


def zboot(kernel):
    payload = subprocess.check_output(["zstd", "-1", "--long=27"], input=kernel)
    return struct.pack("<4s4sII8x4072s", b"MZ", b"zimg", 4096, len(payload), b"zstd") + payload + struct.pack("<I", len(kernel))


def make_disk(pack):
    """An OS without the netboot kernel's modules. Its initramfs says how it was started."""
    root, disk, esp = laptop.reset(WORK / "os"), WORK / "os.raw", WORK / "esp"
    os_tree.write(root, {"init": INIT, "sbin/init": INIT, "etc/os-release": "ID=test\n", "boot/grub/grub.cfg": MENU, "lib/modules/9.0/modules.dep": "",
                         "proc/.keep": "", "sys/.keep": "", "usr/bin/.keep": ""})
    shutil.copy(parts.BUILD / "kernel/busybox", root)
    run("sh", "-ec", "chmod 755 init sbin/init; ls -d init busybox proc sys | cpio -o -H newc >boot/initrd.img-9.0", cwd=root)
    (root / "boot/vmlinuz-9.0").write_bytes(pack((parts.BUILD / "vmlinuz").read_bytes()))
    run("rm", "-f", disk, esp)
    run("truncate", "-s", "200M", disk)
    run("sfdisk", disk, input="label: gpt\n1MiB,16MiB,U\n17MiB,160MiB,L\n")
    run("mkfs.ext4", "-L", "root", "-b", "4096", "-d", root, "-E", f"offset={17 << 20}", disk, "160M")
    run("mkfs.fat", "-C", esp, "16384")
    run("mmd", "-i", esp, "::EFI", "::EFI/debian")
    run("mcopy", "-i", esp, *parts.BUILD.glob("loaders/*aa64.efi"), "::EFI/debian")
    run("mcopy", "-s", "-i", esp, root / "boot/grub", "::")
    run("dd", f"if={esp}", f"of={disk}", "bs=1M", "seek=1", "conv=notrunc")
    return disk


class Lab:
    def __init__(self):
        tree = laptop.clean_tree()
        namespace.enter("net", "mount", "proc")
        run("mount", "-t", "tmpfs", "-o", "mode=755", "work", WORK)
        self.logs = laptop.reset(TOP / "build/qemu/arm64-boots")
        laptop.start_network(self.logs)
        self.host = laptop.Laptop(tree, WORK, lambda line: print(line, flush=True))
        shutil.copy(max(parts.BUILD.glob("promenade-arm64_*.deb"), key=lambda path: path.stat().st_mtime), self.host.home)
        self.host.type("sudo apt install -y ./promenade_*.deb ./promenade-arm64_*.deb")

    def serve(self, settings="", defaults=""):
        if self.host.process:
            self.host.stop_serving()
        (self.host.home / "lab.yaml").write_text(f"serve: {{{settings}}}\ndefaults: {{{defaults}}}\nmachines: [{{name: one, match: {{mac: '{machine.DEFAULT_MAC}'}}}}]\n")
        self.host.serve("sudo promenade serve lab.yaml")

    def boot(self, name, disk, **more):
        return laptop.Server(self.logs / name, lambda line: print(f"    console: {line}", flush=True), **parts.hardware(disk, **more))

    def enters(self, name, pack, first, **more):
        with self.boot(name, make_disk(pack), **more) as console:
            console.says(first, 300)
            console.says("entered aarch64: root=LABEL=root .* acpi .*efi .*KASLR enabled", 600, "state=held")

    def case_pxe_and_kexec_of_gzip(self):
        self.serve()
        self.enters("pxe", lambda kernel: gzip.compress(kernel, 1), "Start PXE over IPv4(.|\n)*iPXE")

    def case_http_boot_and_kexec_of_zboot(self):
        self.serve()
        self.enters("http", zboot, "URI: http.*ipxe-arm64.efi", extra=machine.NO_PXE)

    def case_secure_boot_leaves_through_the_firmware(self):
        shutil.move(make_disk(bytes), self.host.home / "os-arm64.raw")
        self.serve("secureBoot: true, image: os-arm64.raw", "arch: arm64")
        run("truncate", "-s", "1G", WORK / "blank")
        with self.boot("secure", WORK / "blank", secure_boot="ms", may_reboot=True) as console:
            console.says("the firmware starts the OS from its disk instead of kexec: .*lockdown", 900, "state=held")
            console.says("entered aarch64: BOOT_IMAGE=", 300)

    def case_unified_kernel_image_and_kexec_of_a_plain_kernel(self):
        self.serve()
        self.host.type("sudo /usr/lib/promenade/uki.py --site lab --arch arm64")
        self.serve()
        self.enters("uki", bytes, "URI: http.*arm64/promenade.efi", extra=machine.NO_PXE)


if __name__ == "__main__":
    lab = Lab()
    for case in vars(Lab):
        if case.startswith("case_") and any(word in case for word in sys.argv[1:] or [""]):
            tally.call(case.removeprefix("case_"), getattr(lab, case))
    tally.finish()
