# SPDX-License-Identifier: MIT
"""Loop devices as the disks of a machine in namespaces, and small images for them. Needs root."""
import contextlib
import json
import os
import pathlib
import re
import subprocess

from testrig import netboot
from testrig.commands import run

MIB = netboot.MIB
# $1 gets what the agent looks at of the loop device $2, by the name $3. The links of partitions lead somewhere once the
# kernel has those.
SHOW = r"""
show_disk() {
    real=/sys/devices/virtual/block/$2 own=$1/sys/block/$3
    [ -d "$1/dev/real" ] || { mkdir -p "$1/dev/real"; mount -t devtmpfs none "$1/dev/real"; }
    mkdir -p "$own/device"; echo "S-$3" >"$own/serial"; cat "$real/size" >"$own/size"
    ln -sf "real/$2" "$1/dev/$3"; ln -sf "$real/diskseq" "$own"
    for n in 1 2 3 4 5 6 14; do ln -s "$real/$2p$n" "$own/$3$n"; ln -s "real/$2p$n" "$1/dev/$3$n"; done
}
"""


class Disk:
    """A file as a loop device."""

    def __init__(self, path, mib, sector=512, options=()):
        self.path = pathlib.Path(path)
        self.path.touch()
        os.truncate(path, mib * MIB)
        self.loop = run("losetup", "--find", "--show", "--partscan", f"--sector-size={sector}", *options, str(path)).strip()

    def done(self):
        run("losetup", "--detach", self.loop)
        self.path.unlink()

    def shown_as(self, name):
        """A line of the shell behind SHOW."""
        return f'show_disk "$1" {os.path.basename(self.loop)} {name}\n'

    def reread(self):
        """As at a boot. partx does it for a kernel that reads no partition tables."""
        run("blockdev", "--flushbufs", "--rereadpt", self.loop)
        subprocess.run(["partx", "--add", self.loop], capture_output=True, check=False)

    def fill(self, data):
        with open(self.path, "r+b") as file:
            file.write(data)
        self.reread()

    def table(self):
        """What sfdisk reads, which must find no fault in it."""
        said = subprocess.run(["sfdisk", "--verify", self.loop], capture_output=True, text=True, check=True)
        assert "No errors detected" in said.stdout and not said.stderr, said
        return json.loads(run("sfdisk", "--json", self.loop))["partitiontable"]

    def sectors_written(self):
        return int(pathlib.Path("/sys/block", os.path.basename(self.loop), "stat").read_text("ascii").split()[6])

    def is_free(self):
        """The kernel releases a machine's mounts some time after its last process has ended."""
        try:
            return os.close(os.open(self.loop, os.O_EXCL)) is None
        except OSError:
            return False

    def slot_state(self):
        with open(self.loop, "rb") as disk:
            return dict(re.findall(r"^(\w+)=(.*)", os.pread(disk.fileno(), 512, 512 << 10).decode(), re.M))

    @contextlib.contextmanager
    def mounted(self, number=1):
        """The file system of that partition, or with None that of the whole disk."""
        place = self.path.with_suffix(".mounted")
        place.mkdir(exist_ok=True)
        run("mount", f"{self.loop}p{number}" if number else self.loop, str(place))
        try:
            yield place
        finally:
            run("umount", str(place))
            place.rmdir()


def make_image(path, mib=8, filesystem="ext4", sector=512, files=None):
    """The bytes of a disk as cloud images have it: the root is partition 1, and the last one."""
    disk = Disk(path, mib, sector)
    run("sfdisk", "--quiet", "--no-reread", "--label=gpt", disk.loop,
        input=f"{disk.loop}p14: start=1MiB, size=1MiB, type=21686148-6449-6E6F-744E-656564454649\n"
              f"{disk.loop}p1: start=2MiB, size={mib - 3}MiB\n")
    disk.reread()
    run(f"mkfs.{filesystem}", "-q", "-L", "root", disk.loop + "p1")
    with disk.mounted() as root:
        netboot.make_tree(root)
        for name, data in (files or {}).items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_bytes(data)
    data = b"boot code" + disk.path.read_bytes()[9:]
    disk.done()
    return data


def make_folder(folder, *disks):
    """For install_one.c: a running system that has these disks, vda and vdb."""
    run("sh", "-ec", 'mkdir -p "$1"; mount -t tmpfs none "$1"; mkdir -p "$1/sys/devices"; '
        'mount --bind /sys/devices "$1/sys/devices"' + SHOW +
        "".join(disk.shown_as("vd" + letter) for disk, letter in zip(disks, "abcdef")), "sh", str(folder))


class Machine(netboot.Machine):
    """One whose disks are the test's."""

    def __init__(self, servers, *all_disks):
        self.disks = all_disks
        super().__init__(servers, "loop")
        os.mkdir(self.path("dmi"))
        pathlib.Path(self.path("dmi"), "product_uuid").write_text("4c4c4544-0042-3510-8052-b4c04f4a3132\n", "ascii")
        pathlib.Path(self.path("setup")).write_text(SHOW + "".join(
            disk.shown_as("vd" + letter) for disk, letter in zip(all_disks, "abcdef")), "ascii")

    def make_disk(self):
        self.loop = self.disks[0].loop

    def detach(self):
        pass
