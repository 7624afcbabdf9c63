#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Whole boots on hardware that the other suites lack. The OS is Debian's kernel with an initramfs that mounts its
root= and says which disk that was. usage: hardware.py [NAME]..."""
import lzma
import os
import pathlib
import re
import shutil
import struct
import sys

from boot_order import QUIET, TOP, accel, artifacts, machine, make_unified_image, rig
from testrig import os_tree, tally, web
from testrig.commands import run

RELEASE = "6.99.0"  # newer than the netboot kernel, whose modules the OS therefore lacks
PARAMETERS = f"console=ttyS0 {QUIET}"
SNAKEOIL = "/usr/share/ovmf/PkKek-1-snakeoil"
INIT = b"""#!/busybox sh
/busybox mkdir -p /bin /proc /dev /mnt; /busybox --install -s /bin; export PATH=/bin
mount -t proc none /proc; mount -t devtmpfs none /dev
for module in /*.ko; do insmod $module; done
root=$(sed 's/.*root=//; s/ .*//' /proc/cmdline)
until mount -rt ext4 "$(findfs $root)" /mnt 2>/dev/null; do sleep 1; done
echo "os: $(cat /mnt/marker) by $root"
sleep 9999
"""
MODULES = "crc16 crc32c_generic mbcache jbd2 ext4 virtio_blk scsi_common scsi_mod scsi_transport_spi sd_mod sym53c8xx"


def read(path):
    return pathlib.Path(path).read_bytes()


def os_initramfs():
    entries = [rig.newc.regular("init", 0o755, INIT), rig.newc.regular("busybox", 0o755, read(f"{TOP}/build/kernel/busybox"))]
    for number, name in enumerate(MODULES.split()):
        path = next(pathlib.Path(TOP, "build/kernel/lib/modules").rglob(f"{name}.ko.xz"))
        entries.append(rig.newc.regular(f"{number:02}.ko", 0o644, lzma.decompress(read(path))))
    return rig.newc.archive(entries, 0)


def make_os(name, kernel, loader=None):
    """A disk that finds its root by label, as Ubuntu's cloud images do."""
    os_tree.write(f"{name}.tree", {
        **os_tree.DEBIAN, "marker": name, "boot/efi": None, "etc/fstab": "LABEL=cloudimg / ext4 defaults 0 0\nLABEL=UEFI /boot/efi vfat defaults 0 0\n",
        f"lib/modules/{RELEASE}/modules.dep": "kernel/fs/overlayfs/overlay.ko:\n",
        f"boot/vmlinuz-{RELEASE}": read(kernel), f"boot/initrd.img-{RELEASE}": os_initramfs(),
        "boot/grub/grub.cfg": f"menuentry 'Linux' {{\nlinux /boot/vmlinuz-{RELEASE} root=LABEL=cloudimg {PARAMETERS}\n"
                              f"initrd /boot/initrd.img-{RELEASE}\n}}\n"})
    run("sh", "-ec", f"""truncate -s 98M {name}; printf '1MiB,32MiB,U\\n33MiB,64MiB\\n' | sfdisk -q -X gpt {name}
        mformat -i {name}@@1M -T 65536 -v UEFI ::; mmd -i {name}@@1M ::EFI ::EFI/BOOT
        mke2fs -qF -t ext4 -b 4096 -L cloudimg -d {name}.tree -E offset={33 << 20} {name} 64M""")
    if loader:
        run("mcopy", "-i", f"{name}@@1M", loader, "::EFI/BOOT/BOOTX64.EFI")


class Lab:
    """Works in a directory of its own, which it serves."""

    def __init__(self, name):
        self.images, self.folder = rig.find_images(), f"{TOP}/build/qemu/hardware-{name}"
        shutil.rmtree(self.folder, ignore_errors=True)
        os.makedirs(self.folder)
        os.chdir(self.folder)
        self.url = f"http://{machine.HOST_ADDRESS}:{web.Server(directory=self.folder).port}"
        run("truncate", "-s", "256M", "blank")

    def initramfs(self, keys=None):
        keys = keys or f"install: {{image: {{url: '{self.url}/new', sha256: '{artifacts.sha256('new')}'}}}}"
        role = f"{{apiVersion: promenade/v1, kind: Role, name: node, os: {{{keys}}}}}"
        image = read(self.images.initramfs)
        pathlib.Path("initramfs").write_bytes(image + bytes(-len(image) % 4) + rig.newc.archive([
            rig.newc.regular("promenade/role.yaml", 0o600, role.encode()),
            rig.newc.regular("promenade/policy/policy.conf", 0o644, b"unsigned-injected yes\n")], 0))
        return f"{self.folder}/initramfs"

    def boot(self, *story, **keys):
        """The console must show the patterns in this order."""
        spec = machine.Spec(self.folder, cpus=1, may_reboot=True, accel=accel.choose(self.images.kernel, f"{TOP}/build/qemu"), **keys)
        with machine.Machine(spec) as vm:
            outcome = vm.run(900, f"{story[-1]}|^os: |what to do: |No bootable option")
        console = read("console.log").decode(errors="replace")
        assert re.search("(?s:.*)".join(story), console), f"{outcome.detail}: see {self.folder}/console.log"
        return console

    def boot_directly(self, devices, *story, keys=None):
        """Without the virtio NIC that every machine of the rig has."""
        return self.boot(*story, firmware="none", kernel=self.images.kernel, initrd=self.initramfs(keys),
                         cmdline=f"{PARAMETERS} modprobe.blacklist=virtio_net", extra=f"-netdev user,id=own {devices}".split())


def drive(name, device):
    return f" -drive if=none,id={name},format=raw,file={name} -device {device},drive={name}"


def used_server(lab):
    """A NIC and a controller that SET=small lacks, an old OS with the same labels, and the firmware's console on ttyS1."""
    for name in ("old", "new"):
        make_os(name, lab.images.kernel)
    before = artifacts.sha256("old")
    pathlib.Path("spcr").write_bytes(struct.pack("<4x4BQ6xB21x", 1, 8, 0, 1, 0x2f8, 7))
    console = lab.boot_directly(
        "-device pcnet,netdev=own,romfile= -device lsi53c895a -device qemu-xhci -acpitable sig=SPCR,rev=2,data=spcr -serial file:ttyS1"
        + drive("old", "scsi-hd") + drive("blank", "scsi-hd"), "pcnet32", "sym53c8xx", "os: new by UUID=")
    assert "xhci" not in console and artifacts.sha256("old") == before
    assert b"step=install state=done" in read("ttyS1")


def usb(lab):
    """The deferred drivers are loaded when there is no other NIC and no other disk."""
    make_os("new", lab.images.kernel)
    lab.boot_directly("-device qemu-xhci -device usb-net,netdev=own" + drive("new", "usb-storage"),
                      "xhci_pci", "step=network state=up", "usb_storage", "step=pivot state=begin", keys="root: {label: cloudimg}")


def secure_boot(lab):
    """The netboot goes through snponly.efi. The OS's kernel has another distribution's signature."""
    def sign(source, out, key="db.key", certificate=f"{SNAKEOIL}.pem"):
        run("sbsign", "--key", key, "--cert", certificate, "--output", out, source)

    def unified(out, kernel, initramfs, parameters):
        make_unified_image(".", {".osrel": b"ID=debian\n", ".cmdline": parameters.encode(), ".initrd": initramfs, ".linux": read(kernel)}, out)
        sign(out, out)

    run("openssl", "pkey", "-in", f"{SNAKEOIL}.key", "-passin", "pass:snakeoil", "-out", "db.key")
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=other", "-keyout", "other.key", "-out", "other.crt")
    shutil.copy(lab.images.kernel, "foreign")
    run("sbattach", "--remove", "foreign")
    sign("foreign", "foreign", "other.key", "other.crt")
    unified("loader.efi", "foreign", os_initramfs(), f"root=LABEL=cloudimg {PARAMETERS}")
    make_os("new", "foreign", "loader.efi")
    unified("netboot.efi", lab.images.kernel, read(lab.initramfs()), PARAMETERS)
    sign(artifacts.ipxe_efi(), "snponly.efi")
    pathlib.Path("autoexec.ipxe").write_text(f"#!ipxe\ndhcp\nchain {lab.url}/netboot.efi\n")
    lab.boot("the firmware starts the OS .*Secure Boot", "starting Boot.*OS installed by promenade", "os: new",
             firmware="uefi", secure_boot="snakeoil", tftp=lab.folder, disk=f"{lab.folder}/blank", sets_boot_order=False)


def main():
    cases = {case.__name__: case for case in (used_server, usb, secure_boot)}
    for name in sys.argv[1:] or cases:
        tally.call(name, cases[name], Lab(name))
    tally.finish()


if __name__ == "__main__":
    main()
