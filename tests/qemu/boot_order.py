#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A kexec that does not come up, on UEFI whose boot order has the network first and the disk second. The OS is a unified
kernel image behind systemd-boot, which hangs when the agent has started it. After a reset the agent must leave by the
firmware, so that systemd-boot starts the OS; after another one the network must be first again."""
import os
import re
import shutil
import struct
import subprocess
import sys
import tempfile
import uuid

from testrig import tally, web

sys.dont_write_bytecode = True
from behind import LIMIT, QUIET, ROLE, TOP, accel, machine, read, rig, run, tree  # noqa: E402
import artifacts  # noqa: E402

ESP = uuid.UUID("0d9f0a44-0000-4000-8000-0000000000e5")
INIT = b"""#!/busybox sh
[ -n "$SYSTEMD_UNIT_PATH" ] && echo "os: hangs after kexec" || echo "os: up by its own loader"
/busybox sleep 9999
"""
# What the console must say, in this order; the machine is reset after each line of the OS.
STORY = ("starting Boot0100", "os: hangs after kexec",
         "starting Boot0100", "did not come up", "the firmware starts the OS", "starting Boot0101", "os: up by its own loader",
         "starting Boot0100")


def node(kind, subtype, data):
    """Of a device path (UEFI 2.10, 10.3)."""
    return struct.pack("<BBH", kind, subtype, 4 + len(data)) + data


def utf16(text):
    return (text + "\0").encode("utf-16-le")


def option(name, path):
    path += node(0x7f, 0xff, b"")
    return struct.pack("<IH", 1, len(path)) + utf16(name) + path


def make_variables(path):
    """OVMF's empty store with a boot order (edk2, MdeModulePkg/Include/Guid/VariableFormat.h)."""
    mac = bytes.fromhex(machine.DEFAULT_MAC.replace(":", "")).ljust(32, b"\0")
    values = {
        "Boot0100": option("network", node(2, 1, struct.pack("<II", 0x0a0341d0, 0)) + node(1, 1, b"\0\3") +
                           node(3, 11, mac + b"\1") + node(3, 12, bytes(23))),
        "Boot0101": option("disk", node(4, 1, struct.pack("<IQQ", 1, 2048, 63 * 2048) + ESP.bytes_le + b"\2\2") +
                           node(4, 4, utf16("\\EFI\\systemd\\systemd-bootx64.efi"))),
        "BootOrder": struct.pack("<HH", 0x100, 0x101)}
    shutil.copyfile(next(filter(os.path.exists, machine.OVMF_CODE)).replace("CODE", "VARS"), path)
    with open(path, "r+b") as store:
        store.seek(100)  # behind the headers of volume and store
        for name, value in values.items():
            record = (struct.pack("<HBxI28xII", 0x55aa, 0x3f, 7, len(utf16(name)), len(value)) +
                      uuid.UUID("8be4df61-93ca-11d2-aa0d-00e098032b8c").bytes_le + utf16(name) + value)
            store.write(record + b"\xff" * (-len(record) % 4))


def make_unified_image(folder, sections, out):
    stub = artifacts.package_tree("systemd-boot-efi") + "/usr/lib/systemd/boot/efi/linuxx64.efi.stub"
    tree(folder, sections)
    at = int(re.search(r"ImageBase\s+(\w+)", subprocess.check_output(["objdump", "-p", stub], text=True))[1], 16) + (1 << 20)
    words = []
    for name, data in sections.items():
        words += ["--add-section", f"{name}={folder}/{name}", "--change-section-vma", f"{name}={at}"]
        at += len(data) + -len(data) % 4096
    run("objcopy", *words, stub, out)


def make_disk(folder, kernel):
    """An EFI system partition, and the first bytes of a LUKS volume. The note spares the wait for other disks."""
    systemd = artifacts.package_tree("systemd-boot-efi") + "/usr/lib/systemd/boot/efi"
    initrd = [rig.newc.regular("init", 0o755, INIT), rig.newc.regular("busybox", 0o755, read(f"{TOP}/build/kernel/busybox"))]
    sections = {".osrel": b"ID=debian\n", ".cmdline": f"root=/dev/mapper/root console=ttyS0 {QUIET}".encode(),
                ".initrd": rig.newc.archive(initrd, 0), ".linux": read(kernel)}
    tree(folder, {"esp/EFI/systemd/systemd-bootx64.efi": read(f"{systemd}/systemd-bootx64.efi"),
                  "esp/promenade-kexec": f"for {machine.DEFAULT_UUID}\n".encode()})
    os.makedirs(f"{folder}/esp/EFI/Linux")
    make_unified_image(folder, sections, f"{folder}/esp/EFI/Linux/debian.efi")
    disk = f"{folder}/disk"
    run("truncate", "-s", "70M", disk)
    run("sfdisk", "-q", disk, input=f"label: gpt\nstart=1MiB, size=63MiB, type=U, uuid={ESP}\nsize=4MiB\n".encode())
    run("mformat", "-i", f"{disk}@@1M", "-T", str(63 * 2048), "::")
    run("mcopy", "-s", "-i", f"{disk}@@1M", f"{folder}/esp/EFI", f"{folder}/esp/promenade-kexec", "::")
    with open(disk, "r+b") as out:
        out.seek(64 << 20)
        out.write(b"LUKS\xba\xbe\0\1")
    return disk


def make_netboot(folder, images):
    """The folder for TFTP. That is too slow for kernel and image."""
    url = f"http://{machine.HOST_ADDRESS}:{web.Server(directory=folder).port}"
    script = f"#!ipxe\ndhcp\ninitrd {url}/image\nchain {url}/vmlinuz initrd=image console=ttyS0 {QUIET}\n"
    newc, image = rig.newc, read(images.initramfs)
    more = [newc.regular("init", 0o755, read(f"{TOP}/build/promenade")), newc.regular("promenade/role.yaml", 0o600, ROLE),
            newc.regular("promenade/policy/policy.conf", 0o644, b"unsigned-injected yes\n")]
    tree(folder, {"snponly.efi": read(artifacts.ipxe_efi()), "vmlinuz": read(images.kernel),
                  "image": image + b"\0" * (-len(image) % 4) + newc.archive(more, 0),
                  "autoexec.ipxe": script.encode()})
    return folder


def main():
    images, run_dir = rig.find_images(), f"{TOP}/build/qemu/boot-order"
    shutil.rmtree(run_dir, ignore_errors=True)
    os.makedirs(run_dir)
    make_variables(f"{run_dir}/efivars.fd")
    with tempfile.TemporaryDirectory(prefix="order.") as folder:
        spec = machine.Spec(run_dir=run_dir, disk=make_disk(folder, images.kernel), firmware="uefi", memory_mib=768, cpus=1,
                            tftp=make_netboot(f"{folder}/tftp", images), sets_boot_order=False, may_reboot=True,
                            accel=accel.choose(images.kernel, f"{TOP}/build/qemu"))
        told = []

        def hear(vm, line, _):
            told.extend(re.findall(r"starting Boot\w+|^os: .*|did not come up|the firmware starts the OS", line))
            if line.startswith("os: "):
                vm.qmp("system_reset")

        with machine.Machine(spec) as vm:
            while len(told) < len(STORY) and tuple(told) == STORY[:len(told)]:
                outcome = vm.run(LIMIT, until="starting Boot", on_line=hear)
                print(f"{outcome.kind} after {outcome.seconds:.0f} s: {outcome.detail[:60]}", flush=True)
                if outcome.kind != "matched":
                    break
    tally.add("boot order", tuple(told) != STORY and f"the console said {told}; see {run_dir}/console.log")
    tally.finish()


if __name__ == "__main__":
    main()
