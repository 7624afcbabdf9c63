#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What promenade-node-os takes over from the previous image, and the archive of microcode."""
import argparse
import contextlib
import io
import os
import pathlib
import resource
import struct
import sys
import tempfile
import unittest

from testrig import TOP, os_tree, tally
from testrig.commands import run

sys.path += [str(TOP / "initramfs"), str(TOP / "initramfs/node-os")]
os.environ["PATH"] += ":/usr/sbin"
import build  # noqa: E402
import microcode  # noqa: E402
import node_disk  # noqa: E402

STATUS = "Package: grub-efi-arm64-signed\n\nPackage: cifs-utils\nDepends: libtalloc2 (>= 2)\n\nPackage: libtalloc2\n\nPackage: curl\n\n"


class Builder(unittest.TestCase):
    def setUp(self):
        self.work = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.out = self.work / "os.raw.zst"

    def write_image(self, files):
        tree, root, empty, disk = (self.work / name for name in ("tree", "root", "empty", "os.raw"))
        os_tree.write(tree, {f"usr/lib/sysimage/{name}": text for name, text in {"dpkg/status": STATUS, **files}.items()})
        run("mkfs.ext4", "-q", "-d", tree, root, "2M")
        empty.write_bytes(bytes(1 << 20))
        node_disk.write_disk(disk, empty, root, empty)
        run("zstd", "-q", disk)

    def choose(self, *packages, without=()):
        return build.choose(argparse.Namespace(out=self.out, previous=None, arch=None, packages=packages, without=without))

    def test_a_rebuild_keeps_the_architecture_and_the_packages(self):
        self.write_image({"extra-packages": "# a comment\nhtop\nzfs/trixie-backports\n"})
        arch, packages = self.choose()
        self.assertEqual((arch.debian, packages), ("arm64", ["htop", "zfs/trixie-backports"]))
        self.assertEqual(self.choose("htop=3,tmux", without=["zfs"])[1], ["htop=3", "tmux"])
        self.assertRaisesRegex(ValueError, "not an additional package.*curl", self.choose, without=["htop,curl"])

    def test_the_packages_of_an_earlier_release_are_inferred(self):
        self.write_image({})
        self.assertEqual(self.choose()[1], ["cifs-utils"])

    def test_any_other_file_is_replaced_with_a_warning(self):
        self.write_image({})
        for contents in (self.out.read_bytes()[:-20], b"text"):
            self.out.write_bytes(contents)
            with contextlib.redirect_stderr(io.StringIO()) as messages:
                self.assertEqual(self.choose("htop")[1], ["htop"])
            self.assertRegex(messages.getvalue(), "warning: cannot read .* as a node OS image")

    def test_a_lack_of_space_does_not_drop_the_packages(self):
        self.write_image({})
        limits = resource.getrlimit(resource.RLIMIT_FSIZE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_FSIZE, limits)
        resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, limits[1]))
        self.assertRaisesRegex(OSError, "cannot unpack", self.choose)
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)

    def test_each_microcode_update_appears_once_and_aligned(self):
        first, second = ((bytes([byte]) * 32 + struct.pack("<I", 1024)).ljust(1024, b"\0") for byte in (1, 2))
        os_tree.write(self.work, {"packages": "intel-microcode 3.1 x\nlinux 6\n", "lib/firmware/amd-ucode/a.bin": "of AMD", "lib/firmware/intel-ucode": None})
        for name, updates in (("06-01", first + second), ("06-02", second)):
            (self.work / "lib/firmware/intel-ucode" / name).write_bytes(updates)
        archive = microcode.build(self.work)
        self.assertEqual((archive.index(first + second) % 16, archive.count(second)), (0, 1))
        self.assertRegex(archive, rb"microcode-packages\0+intel-microcode 3.1\n")
        self.assertRegex(archive, rb"AuthenticAMD.bin\0+of AMD")


if __name__ == "__main__":
    tally.unittests(Builder, words=sys.argv[1:])
    tally.finish()
