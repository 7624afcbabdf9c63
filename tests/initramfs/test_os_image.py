# SPDX-License-Identifier: MIT
"""`make image` on disks of 8 MiB, which the real programs make and pack."""

import hashlib
import pathlib
import re
import struct
import subprocess
import tempfile
import unittest

import yaml

TOP = pathlib.Path(__file__).resolve().parents[2]
# disk FILE LABEL makes an ESP and, behind it, a root with the files of the folder tree.
PRELUDE = r"""
PATH=$PATH:/usr/sbin:/sbin
disk() {
    rm -f $1; truncate -s 8M $1
    printf 'p2: start=1MiB, size=1MiB, type=U\np1: start=2MiB, size=5MiB\n' | sfdisk -q --no-tell-kernel -X $2 $1
    mke2fs -qF -t ext4 -L root -d tree -E offset=2097152 $1 5M
    printf code | put $1 0
}
put() { dd of=$1 bs=64K seek=$2 oflag=seek_bytes conv=notrunc status=none; }
"""


class OsImage(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.sh("mkdir -p tree/usr/bin tree/usr/lib/modules/6.1-amd64; ln -s usr/lib tree/lib;"
                "touch tree/usr/bin/containerd tree/usr/bin/cloud-init; disk good gpt")

    def sh(self, script):
        done = subprocess.run(["sh", "-ec", PRELUDE + script], cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, f"{script}: {done.stderr}")
        return done.stdout

    def image(self, name, *words, status=0):
        done = subprocess.run([TOP / "initramfs/os_image.py", name, *words], cwd=self.folder, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        self.assertNotIn("Traceback", done.stdout)
        return done.stdout

    def digest(self, *words):
        return re.search(r'sha256: "(\w+)"', self.image(*words))[1]

    def test_the_goal_prints_the_layout_and_the_role(self):
        said = self.sh(f"cp good 'my os.img'; MAKEFLAGS= make -sC '{TOP}' image FROM=\"$PWD/my os.img\" BUILD=$PWD/out")
        self.sh("zstd -dc --memory=8MB out/my-os.raw.zst | cmp - good")
        self.assertRegex(said, r"2 +1 MiB +1 MiB +EFI system +-\n +1 +2 MiB +5 MiB +ext4 +root \(grows\)\n"
                         ".* 8 MiB with sectors of 512 bytes")
        self.assertNotIn("warning", said)
        self.assertEqual(yaml.safe_load(said.partition("\n\n")[2])["os"]["install"]["image"]["sha256"],
                         hashlib.sha256((self.folder / "out/my-os.raw.zst").read_bytes()).hexdigest())

    def test_every_wrapping_gives_the_same_bytes(self):
        wanted = self.digest("good")
        forms = ("qcow2 -c", "qcow2 -o compat=0.10", "vmdk", "vpc", "vpc -o subformat=fixed", "vhdx", "vdi")
        for script in [f"qemu-img convert -O {form} good in" for form in forms] + [
                "gzip <good >in", "bzip2 <good >in", "zstd --long=28 <good >in", "tar -Sc good | xz -0 >in",
                "qemu-img convert -O vmdk -o subformat=streamOptimized good d; echo >d.ovf; tar -cf in d.ovf d"]:
            with self.subTest(script):
                self.sh(script)
                self.assertEqual(self.digest("in"), wanted)

    def test_its_own_output_is_accepted(self):
        self.sh("qemu-img resize -q -f raw good 20M; sfdisk -q --no-tell-kernel --relocate gpt-bak-std good")
        self.assertEqual(self.digest("good"), self.digest("build/good.raw.zst", "--name", "again"))

    def test_sectors_of_4096_bytes(self):
        self.sh(r"truncate -s 16M in; printf 'g\nn\n1\n512\n1791\nw\n' | fdisk -b 4096 in;"
                "mke2fs -qF -t ext4 -d tree -E offset=2097152 in 5M")
        self.assertRegex(self.image("in"), r"1 +2 MiB +5 MiB +ext4.*\n.* 8 MiB with sectors of 4096 bytes")

    def test_other_files_are_not_read_and_the_advice_works(self):
        wanted = self.digest("good")
        for script in ("qemu-img create -f qcow2 -F raw -b $PWD/good in",
                       "qemu-img convert -O qcow2 -o data_file=$PWD/data good in",
                       "qemu-img convert -O vmdk -o subformat=monolithicFlat good in",
                       "qemu-img convert -O vmdk good base; qemu-img create -f vmdk -F vmdk -b $PWD/base in"):
            with self.subTest(script):
                self.sh(script)
                self.sh(re.search("qemu-img convert .*", self.image("in", status=1))[0].replace("FILE", "in"))
                self.assertEqual(self.digest("whole.raw"), wanted)

    def test_a_descriptor_behind_a_vmdk_header_is_not_followed(self):
        descriptor = f'CID=1\nparentCID=ffffffff\ncreateType="monolithicFlat"\nRW 16384 FLAT "{self.folder}/good" 0\n'
        header = struct.pack("<4sIIQQQQ", b"KDMV", 1, 0, 0, 128, 1, 1)
        (self.folder / "in").write_bytes(header.ljust(512, b"\0") + descriptor.encode().ljust(512, b"\0"))
        self.assertIn("in other files", self.image("in", status=1))

    def test_what_is_no_disk_is_refused_and_leaves_nothing(self):
        for script, words in (
                (r"cp good in; printf '\1CD001\1' | put in 32768", "an ISO"),
                ("mke2fs -qF -t ext4 in 4M", "a bare ext4"),
                ("tar -C tree -czf in .", "an archive of files"),
                ("echo '<html>404' >in", "no partition table"),
                (": >in", "no partition table"),
                ("truncate -s 8M in; echo label: gpt | sfdisk -q --no-tell-kernel in", "no partitions"),
                ("head -c 4M good >in", "ends after 4194304 of its 8388608 bytes"),
                ("qemu-img convert -O qcow2 good in; truncate -s -128K in", "cut short or damaged"),
                ("qemu-img convert -O vmdk good in; truncate -s -128K in", "cut short or damaged"),
                ("qemu-img convert -O vdi good in; truncate -s -128K in", "cut short or damaged"),
                ("python3 -m zipfile -c in good", "unpack it first"),
                ("gzip <good | head -c 2000 >in", "gzip cannot unpack"),
                ("cp good in; echo x | put in 1100", "GPT is damaged"),
                ("cp good in; head -c 512 /dev/zero | put in 0", "GPT is damaged"),
                (":", "No such file")):
            with self.subTest(script):
                self.sh(f"rm -f in; {script}")
                self.assertIn(words, self.image("in", status=1))
                self.assertEqual(self.sh("ls -A build"), "")

    def test_the_source_is_not_replaced(self):
        self.image("good")
        self.assertIn("NAME=", self.image("build/good.raw.zst", status=1))
        self.image("build/good.raw.zst", "--name=another")

    def test_an_mbr_is_converted_on_request(self):
        self.sh("disk in dos; truncate -s 7M in")
        self.assertIn("MBR=convert", self.image("in", status=1))
        said = self.image("in", "--mbr=convert")
        self.assertRegex(said, r"(?s)2 +1 MiB +1 MiB +EFI system.* 1 +2 MiB +5 MiB +ext4.*no boot code for BIOS")
        self.assertIn(self.digest("in", "--mbr=convert"), said)
        self.assertIn("No errors", self.sh("zstd -qd build/in.raw.zst -o out; cmp -i 1M -n 6M in out; sfdisk -V out"))

    def test_warnings(self):
        self.sh("mv tree kept")
        for script, words in (
                ("sfdisk --no-tell-kernel --delete in 2", "no EFI system partition"),
                ("head -c 440 /dev/zero | put in 0", "no boot code for BIOS"),
                ("echo 7MiB,512KiB | sfdisk --no-tell-kernel -a in; truncate -s 512K swap; mkswap swap; put in 7M <swap", "holds swap"),
                ("rm tree/usr/bin/containerd; disk in gpt", "neither containerd nor Docker"),
                ("rm tree/usr/bin/cloud-init; disk in gpt", "no cloud-init"),
                ("mkdir -p tree/lib/modules/6.8-generic/kernel/drivers/scsi/virtio; disk in gpt", "RAID controllers (megaraid"),
                ("mv tree/lib/modules/* tree/lib/modules/6.1-cloud-amd64; disk in gpt", "virtual machines only")):
            with self.subTest(script):
                self.sh(f"rm -rf tree; cp -a kept tree; cp good in; {script}")
                self.assertEqual([words in line for line in re.findall("warning: .*", self.image("in"))], [True])

    def test_what_cannot_become_a_node(self):
        for script, words in (("cp good in; sfdisk --no-tell-kernel --part-label in 2 USR-A", "Flatcar"),
                              ("touch tree/lib/ld-linux-aarch64.so.1; disk in gpt", "arm64"),
                              ("rm -r tree/usr; disk in gpt", "holds no OS"),
                              ("mkdir -p tree/ostree/deploy; disk in gpt", "ostree")):
            self.sh(script)
            self.assertIn(words, self.image("in", status=1))
            self.assertEqual(list(self.folder.glob("build/*")), [])

    def test_xfs_and_btrfs(self):
        for top, below, words, status in (("usr", "bin", "no cloud-init", 0), ("ostree", "deploy", "ostree", 1)):
            (self.folder / "proto").write_text(f"-\n0 0\nd--755 0 0\n{top} d--755 0 0\n{below} d--755 0 0\n"
                                               "containerd ---755 0 0 proto\n$\n$\n$\n")
            for mkfs in ("mkfs.xfs -p proto", f"mkfs.btrfs --rootdir {top}"):
                self.sh(f"install -D proto {top}/@/{top}/{below}/containerd; rm -f in fs; truncate -s 300M fs; {mkfs} fs;"
                        "dd if=fs of=in bs=1M seek=1 conv=sparse; truncate -s 302M in;"
                        "echo 1MiB,300MiB | sfdisk -q --no-tell-kernel -W never -X gpt in")
                said = self.image("in", status=status)
                self.assertIn(words, said)
                self.assertNotIn("neither containerd", said)

    def test_a_root_on_lvm(self):
        self.sh("truncate -s 8M in; echo start=1MiB, type=V | sfdisk -q --no-tell-kernel -X gpt in;"
                f"'{TOP}/qemu/guest/lvm.py' in 1 vg root=4")
        self.assertIn("os.root: {lv: VG/LV}", self.image("in"))
