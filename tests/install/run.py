#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""os.install on loop devices: the step alone, with the sanitizers and with faults, and whole boots of the release in
namespaces. Needs root; words choose tests by name."""
import bz2
import gzip
import hashlib
import lzma
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import time
import unittest.mock
import uuid
import zlib

import disks
from disks import MIB
from testrig import netboot, os_tree, tally, web, x509
from testrig.commands import run

sys.path.append(f"{netboot.TOP}/initramfs")
import image_frames  # noqa: E402

TOOL = os.path.join(netboot.TOP, "build/host/install/install_one")
WORK = pathlib.Path("/run/install")  # in the memory of these namespaces
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIG5vdCBhIGtleQ ops"
NOISE = random.Random(1).randbytes(24 * MIB)
SKIPPED = b"\x5e\x2a\x4d\x18\1\0\3\0" + bytes(0x30001)  # a frame of zstd that holds no data
SHARED = {"etc/machine-id": b"0" * 31 + b"1\n", "etc/ssh/ssh_host_ed25519_key": b"everybody's", "usr/sbin/sshd": b"",
          "usr/bin/cloud-init": b"", "root/.ssh/authorized_keys": b"ssh-rsa AAAAB3 builder"}
NAMES = {"etc/iscsi/initiatorname.iscsi": "InitiatorName=iqn.2016-04.com.open-iscsi:", "etc/nvme/hostid": "",
         "etc/nvme/hostnqn": "nqn.2014-08.org.nvmexpress:uuid:"}
CLUSTER = """{apiVersion: promenade/v1, kind: Cluster, version: "1.34.2", endpoint: "https://192.0.2.9:6443",
defaults: {node: {engine: {name: containerd}}}, machines: [{name: node-1, match: {serial: A}},
{name: cp, role: control-plane, bootstrap: true, advertiseAddress: 192.0.2.9, match: {serial: B}}]}"""


def sha(data):
    return hashlib.sha256(data).hexdigest()


def zstd(data, *options):
    return subprocess.run(["zstd", "-c", *options], input=data, capture_output=True, check=True).stdout


def patched(image, at, data):
    """The sums of its partition table stay right."""
    image = bytearray(image)
    image[at:at + len(data)] = data
    image[600:604] = zlib.crc32(image[1024:17408]).to_bytes(4, "little")
    image[528:532] = zlib.crc32(image[512:528] + bytes(4) + image[532:604]).to_bytes(4, "little")
    return bytes(image)


def md_superblock(kib):
    """Of format 0.90, which is 64 KiB before the end of a member of this size."""
    return b"".join(word.to_bytes(4, "little") for word in (0xa92b4efc, 0, 90, 0, 0, 1, 0, 1, kib - 64))


def lvm_label():
    """The first two sectors of a physical volume (lvm2, lib/label/label.h)."""
    rest = (b"\x20\0\0\0LVM2 001" + b"x" * 32).ljust(492, b"\0")
    return bytes(512) + b"LABELONE\1" + bytes(7) + (zlib.crc32(rest, 0x0a685930) ^ 0xffffffff).to_bytes(4, "little") + rest


class Careless(web.Handler):
    """A server that tells no size, knows no Range, and cuts its first answer."""
    protocol_version = "HTTP/1.1"
    data, answers = b"", 0

    def do_GET(self):
        Careless.answers += 1
        self.close_connection = True
        body = b"%x\r\n%s\r\n0\r\n\r\n" % (len(self.data), self.data)
        self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" +
                         (body if Careless.answers > 1 else body[:len(body) // 2]))


class Slow(web.Handler):
    """A server that tells no size, and sends 5 MiB a second."""
    data = b""

    def do_GET(self):
        self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        for at in range(0, len(self.data) + 1, MIB):
            piece = self.data[at:at + MIB]
            self.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))
            time.sleep(0.2)


class Site(unittest.TestCase):
    servers = None

    def serve(self, data, name="image"):
        pathlib.Path(self.servers.files, name).write_bytes(data)
        return f"{self.servers.base}/{name}"

    def new_disk(self, mib, sector=512, name="vda", folder=WORK):
        disk = disks.Disk(folder / name, mib, sector)
        self.addCleanup(disk.done)
        return disk

    def role(self, image, keys="", rest="", url=None, root=""):
        url = url or f"'{self.serve(image)}'"
        self.serve(f"apiVersion: promenade/v1\nkind: Role\nname: node-1\n{rest}\n"
                   f"os: {{{root} install: {{image: {{url: {url}, sha256: '{sha(image)}'}}, {keys}}}}}\n".encode(), "role.yaml")

    def advice(self, text):
        self.assertRegex(text, "set os.install.destroy")
        return re.search("destroy: '[0-9a-f]{16}'", text).group(0)


class Step(Site):
    @classmethod
    def setUpClass(cls):
        cls.image = disks.make_image(WORK / "made", files={"noise": NOISE[:MIB]})

    def setUp(self):
        self.use(self.new_disk(24))
        self.role(self.image)

    def use(self, *all_disks):
        self.disk = all_disks[0]
        disks.make_folder(WORK / "system", *all_disks)

    def install(self, *words, **faults):
        done = subprocess.run([TOOL, WORK / "system", f"{self.servers.files}/role.yaml", *words], text=True, timeout=120,
                              env={key: str(value) for key, value in faults.items()}, capture_output=True, check=False)
        self.assertFalse(done.stderr, done.stderr)
        return done.stdout

    def check_whole(self, image=None, generation=1):
        image, data = image or self.image, self.disk.path.read_bytes()
        self.assertIn(f"has generation {generation}", self.install("look"))
        self.assertEqual(data[:440], image[:440])
        self.assertEqual(sha(data[MIB:7 * MIB]), sha(image[MIB:7 * MIB]))
        table = self.disk.table()
        self.assertEqual(table["partitions"][0]["size"] * table["sectorsize"], 21 * MIB)

    def check_refused(self, pattern):
        """And no byte is written."""
        before = self.disk.sectors_written()
        said = self.install()
        self.assertRegex(said, pattern)
        self.assertEqual(self.disk.sectors_written(), before)
        return said

    def test_compressions(self):
        half = len(self.image) // 2
        for pack in (bytes, gzip.compress, bz2.compress, zstd, lambda data: lzma.compress(data, preset=1),
                     lambda data: zstd(data[:half]) + zstd(data[half:]), lambda data: gzip.compress(data) + bytes(9 * MIB),
                     lambda data: SKIPPED + zstd(data[:half]) + SKIPPED + zstd(data[half:]) + SKIPPED):
            self.disk.fill(bytes(2 * MIB) + NOISE[:21 * MIB] + bytes(MIB))
            self.role(pack(self.image))
            self.assertRegex(self.install(), "which is blank\n$")
            self.check_whole()

    def test_matches_across_the_end_of_the_ring(self):
        """Frames of odd lengths, with windows that the ring can hold and then with one that it cannot."""
        self.use(self.new_disk(48, name="large"))
        image = disks.make_image(WORK / "made", 44)[:8 * MIB] + NOISE[:4 * MIB - 999] * 9
        first = zstd(image[:7 * MIB + 5]) + zstd(image[7 * MIB + 5:30 * MIB + 77], "--long=22")
        self.role(first + zstd(image[30 * MIB + 77:], "--long=24"))
        self.install()
        self.assertEqual(sha(self.disk.path.read_bytes()[MIB:43 * MIB]), sha(image[MIB:43 * MIB]))

    def test_numbered_frames(self):
        """The last frame is short or whole, and in either decompressor."""
        self.use(self.new_disk(48, name="large"))
        for generation, mib in enumerate((8, 9, 16, 24, 43), 1):
            image = (disks.make_image(WORK / "made", mib)[:4 * MIB] + NOISE[:9 * MIB] + bytes(19 * MIB) + NOISE)[:mib * MIB]
            (WORK / "raw").write_bytes(image)
            image_frames.compress(WORK / "raw", WORK / "packed", 1)
            packed = (WORK / "packed").read_bytes()
            self.assertEqual(sha(zstd(packed, "-d")), sha(image))
            self.role(packed, f"generation: {generation}")
            self.install()
            self.assertEqual(sha(self.disk.path.read_bytes()[MIB:(mib - 1) * MIB]), sha(image[MIB:-MIB]))
        marks, chance = [found.start() for found in re.finditer(re.escape(packed[:8]), packed)], random.Random(1)
        damaged = [packed + b"junk", packed * 2, packed[:marks[1]] + packed[marks[2]:], packed[:marks[3]], packed[:marks[2] + 9]]
        for at in (marks[-1] - 1, *(chance.choice(marks[1:]) + chance.randrange(16) for _ in range(8))):
            damaged.append(packed[:at] + bytes([packed[at] ^ 1 << chance.randrange(8)]) + packed[at + 1:])
        damaged.append(packed[:marks[1] + 15] + b"\x40" + packed[marks[1] + 16:])  # a length that covers all later frames
        for one in damaged:
            self.role(one, "generation: 9")
            self.check_refused("nothing was written: .*(damaged or cut short|ends before)")
        (WORK / "raw").write_bytes(disks.make_image(WORK / "made", 32))
        with unittest.mock.patch("image_frames.FRAME_BYTES", 4 * MIB):
            image_frames.compress(WORK / "raw", WORK / "packed", 1)
        self.role((WORK / "packed").read_bytes(), "generation: 9")
        self.check_refused("do not hold 8 MiB")

    def test_zeros_over_old_bytes(self):
        """On a disk that makes them itself, and on one that cannot: ramfs has no holes."""
        image = disks.make_image(WORK / "made", 20)
        (WORK / "ramfs").mkdir()
        run("mount", "-t", "ramfs", "none", str(WORK / "ramfs"))
        for folder in (WORK, WORK / "ramfs"):
            self.use(self.new_disk(24, name="old", folder=folder))
            self.disk.fill(bytes(2 * MIB) + NOISE[:21 * MIB])
            self.role(zstd(image))
            self.install()
            self.assertEqual(sha(self.disk.path.read_bytes()[MIB:19 * MIB]), sha(image[MIB:19 * MIB]))

    def test_unknown_size_and_a_cut(self):
        with web.Server(Careless) as server:
            Careless.data = zstd(self.image)
            self.role(Careless.data, url=f"'{server.base}/'")
            self.install()
        self.assertEqual(Careless.answers, 2)
        self.check_whole()

    def test_a_killed_child_is_not_the_images_fault(self):
        with web.Server(Slow) as server:
            Slow.data = self.image
            self.role(self.image, url=f"'{server.base}/'")
            before = self.disk.sectors_written()
            with subprocess.Popen([TOOL, WORK / "system", f"{self.servers.files}/role.yaml"], env={},
                                  stdout=subprocess.PIPE, text=True) as tool:
                while self.disk.sectors_written() == before and tool.poll() is None:
                    time.sleep(0.01)
                os.kill(int(pathlib.Path(f"/proc/{tool.pid}/task/{tool.pid}/children").read_text("ascii").split()[0]), signal.SIGKILL)
                self.assertRegex(tool.stdout.read(), "was killed; .*memory")

    def test_a_file_far_larger_than_the_disk(self):
        os.truncate(f"{self.servers.files}/image", 1 << 40)
        self.check_refused("allowed; is that the right file")

    def test_mirrors_with_other_bytes(self):
        packed = zstd(self.image)
        wrong = [b"<html>", b"", packed[:-9000], disks.make_image(WORK / "made", sector=4096),
                 zstd(self.image[:MIB] + b"\x0d\xd0\x01\xc0" + NOISE[:7 * MIB])]  # the signature of VMFS
        urls = [self.serve(data, f"mirror{i}") for i, data in enumerate([*wrong, packed])]
        self.role(packed, url=str(urls[:-1]))
        self.assertIn("E_DIGEST", self.install())
        self.assertIn("which is blank", self.install("look"))
        self.role(packed, url=str(urls))
        self.install()
        self.check_whole()

    def test_nothing_is_destroyed_for_a_role_that_cannot_end_well(self):
        self.install()
        (WORK / "boot").write_bytes(self.image + bytes(3 * MIB))
        run("e2label", f"{WORK}/boot?offset={2 * MIB}", "boot")
        boot = patched((WORK / "boot").read_bytes(), 1152, b"T" * 32 + b"".join(
            (mib * 2048 - end).to_bytes(8, "little") for mib, end in ((8, 0), (10, 1))))
        luks = patched(boot, 8 * MIB, b"LUKS\xba\xbe\0\1")
        squashfs = patched(boot, 8 * MIB, b"hsqs" + bytes(24) + b"\4")
        tool = "artifacts: [{url: '%s', sha256: '%s', path: /opt/tool}]"
        join = ("cluster: {action: join, endpoint: 'https://%s', caCertHashes: ['sha256:" + sha(b"") + "'], "
                f"credential: {{url: '{self.servers.base}/secret'}}}}")
        for image, more, pattern in (
                (self.image, {"url": repr(self.serve(self.image + b"x", "other"))}, "E_DIGEST"),
                (self.image, {"rest": tool % (self.servers.base + "/absent", sha(b""))}, "404"),
                (self.image, {"rest": tool % (self.servers.base + "/tool", sha(b""))}, "E_DIGEST"),
                (self.image, {"rest": join % "127.0.0.1:1"}, "not ready without"),
                (self.image, {"rest": join % f"{netboot.SERVER}:{netboot.PORT}"}, "not ready without"),
                (self.image[:5 * MIB + 7], {}, "ends before its last partition"),
                (zstd(self.image)[:-9000], {}, "damaged or cut short"),
                (zstd(self.image)[:-4] + b"sum!", {}, "damaged or cut short"),
                (zstd(self.image) + b"junk", {}, "damaged or cut short"),
                (gzip.compress(self.image, 0).replace(NOISE[:8], bytes(8)), {}, "damaged or cut short"),
                (self.image[:1100] + b"x" + self.image[1101:], {}, "damaged partition table"),
                (self.image[2 * MIB:], {}, "no disk with a GUID partition table; .*make image"),
                (self.image[:2 * MIB] + NOISE[:6 * MIB], {}, "no partition of the image holds ext4"),
                (self.image, {"root": "root: {label: old},"}, "os.root names no file system of the image"),
                (self.image, {"root": "root: {lv: vg/root},"}, "os.root names no file system of the image"),
                (self.image[:2 * MIB] + lvm_label().ljust(6 * MIB, b"\0"), {}, "on LVM; name it"),
                (luks, {}, "root is a LUKS volume"),
                (patched(squashfs, 1152, uuid.UUID("4f68bce3-e8cd-4db1-96e7-fbcaf984b709").bytes_le), {}, "another kind"),
                (patched(self.image, 1024, uuid.UUID("b921b045-1df0-41c3-af44-4c6f280d3fae").bytes_le), {}, "for arm64"),
                (luks, {"root": "root: {label: inside},"}, "root is a LUKS volume"),
                (b"QFI\xfb" + NOISE[:999], {}, "qcow2.*digest into the role .E_INSTALL"),
                (zstd(disks.make_image(WORK / "made", 25)), {}, "needs 25 MiB")):
            self.role(image, "generation: 2", **more)
            self.check_refused("nothing was written: .*" + pattern)
        for generation, root in enumerate(("label: root", "disk: {serial: S-vda}, partition: 1"), 2):
            self.role(self.image, f"generation: {generation}", root=f"root: {{{root}}},")
            self.assertRegex(self.install(), "all that is on it\n$")

    def test_the_credential_is_good_before_the_old_os_goes(self):
        self.install()
        self.serve(b"ok", "readyz")
        self.addCleanup(os.remove, f"{self.servers.files}/readyz")
        (WORK / "lab.yaml").write_text(CLUSTER)
        for name in ("lab", "other"):
            run(netboot.AGENTS["loop"], "render", "--cluster", str(WORK / "lab.yaml"), "--out", str(WORK / name))
        pin = re.search("sha256:[0-9a-f]{64}", (WORK / "lab/roles/node-1.yaml").read_text()).group(0)
        injected = WORK / "system/promenade/credential"
        injected.parent.mkdir()
        for generation, role, name in ((2, "worker", "node-1.pem"), (3, "control-plane", "cp.json")):
            join = (f"cluster: {{action: join, role: {role}, version: '1.34.2', endpoint: '{self.servers.base}', "
                    f"caCertHashes: ['{pin}']}}")
            keys = f"generation: {generation}, "
            self.role(self.image, keys, join)
            if role != "worker":
                keys += self.advice(self.check_refused("etcd data"))
                self.role(self.image, keys, join.replace("join", "bootstrap") + "\nmatch: {serial: A}")
                self.check_refused("add their images")
                archive = f"{{url: '{self.servers.base}/tool', sha256: '{self.servers.digest('tool')}'}}"
                self.role(self.image, keys, join.replace("join", f"bootstrap, archives: [{archive}]") + "\nmatch: {serial: A}")
                self.check_refused("could make no cluster")
                down = join.replace(self.servers.base, self.servers.base.rpartition(":")[0] + ":1")
                for on in ("other", "node-1"):
                    recover = f"{{id: 1, 'on': {on}, url: '{self.servers.base}/a.db', sha256: '{'0' * 64}'}}"
                    self.role(self.image, keys, down.replace("join", f"join, recover: {recover}"))
                    if on == "other":
                        self.check_refused("not ready without this machine")
            injected.write_bytes((WORK / "other/credentials" / name).read_bytes())
            self.check_refused("nothing was written: .*E_TRUST")
            injected.write_bytes((WORK / "lab/credentials" / name).read_bytes())
            self.install()
            self.check_whole(generation=generation)

    def test_a_server_leaves_no_signature(self):
        """By an array of its making, the next boot would find an OS in bytes that no digest covers."""
        to_the_end = patched(self.image + bytes(16 * MIB), 1064, (24 * 2048 - 34).to_bytes(8, "little"))
        hostile = patched(to_the_end, 24 * MIB - 65536, md_superblock(24 * 1024)) + bytes(16 * MIB)
        self.role(self.image, url=repr(self.serve(hostile, "other")))
        self.assertIn("E_DIGEST", self.install())
        self.assertIn("which is blank", self.install("look"))

    def test_an_iso_leaves_the_disk_blank(self):
        """An installer's ISO has a GPT too, and its own signature in the first MiB."""
        iso = patched(self.image[:2 * MIB] + bytes(6 * MIB), 32768, b"\1CD001\1" + bytes(121) + b"\0\x08\x08\0")
        self.role(iso)
        self.assertIn("no partition of the image holds", self.install())
        self.assertIn("which is blank", self.install("look"))

    def test_an_old_signature_where_the_partition_grows_to(self):
        self.use(self.new_disk(2048, name="large"))
        with open(self.disk.loop, "r+b") as file:
            file.seek(1026 * MIB - 65536)
            file.write(md_superblock(1024 * 1024))
        self.role(self.image, "growToGiB: 1")
        self.install()
        self.assertIn("has generation 1", self.install("look"))

    def test_tables_that_the_next_boot_could_not_use(self):
        """A protective record that the kernel does not take, and partition 14 within partition 1."""
        for at, data in ((454, b"\2"), (1024 + 13 * 128 + 40, (5000).to_bytes(8, "little"))):
            with self.subTest(at):
                self.disk.fill(bytes(24 * MIB))
                self.role(patched(self.image, at, data))
                self.check_refused("partition table")

    def test_a_root_before_another_file_system(self):
        self.disk.fill(self.image)
        run("sfdisk", "-q", "--append", "--no-reread", self.disk.loop, input=",8MiB\n")
        self.disk.reread()
        run("mkfs.ext4", "-q", "-L", "var", self.disk.loop + "p2")
        self.role(self.disk.path.read_bytes())
        self.disk.fill(bytes(24 * MIB))
        self.install()
        self.assertIn("-8001-B007-", self.disk.table()["id"])

    def test_a_root_without_a_label_before_data(self):
        """With blocks of 4 KiB, a rehearsal must find the top directory beyond its first sample."""
        two = patched(self.image + bytes(3 * MIB), 1152, b"T" * 32 + b"".join(
            (mib * 2048 - end).to_bytes(8, "little") for mib, end in ((8, 0), (10, 1))))
        run("mkfs.ext4", "-q", str(WORK / "home"), "2M")
        luks = b"LUKS\xba\xbe\0\1"
        for name in ("etc", "usr"):
            (WORK / "top" / name).mkdir(parents=True)
        old = b"old".ljust(24 * MIB, b"\0")
        self.disk.fill(old)
        destroy = self.advice(self.install("look"))
        for mount, data, has_root in (("", (WORK / "home").read_bytes(), True), ("/mnt", luks, True), ("", luks, True),
                                      ("/mnt/boot", luks, False), ("", luks, False)):
            (WORK / "two").write_bytes(patched(two, 8 * MIB, data))
            run("mkfs.ext4", "-qF", "-b4096", "-M", mount, "-d", str(WORK / ("top" if has_root else "top/etc")),
                f"-Eoffset={2 * MIB}", str(WORK / "two"), "5M")
            self.disk.fill(old)
            self.role((WORK / "two").read_bytes(), destroy)
            if has_root:
                self.install()
                self.assertIn("-8001-B007-", self.disk.table()["id"], mount)
            else:
                self.check_refused("root is a LUKS volume")

    def test_the_root_is_what_has_etc_and_usr(self):
        """Of three partitions without labels, as installers make them."""
        self.use(self.new_disk(700, name="large"))
        for root, kinds in ((2, "ext4 xfs xfs"), (1, "btrfs ext4 xfs"), (1, "ext3 ext4 btrfs"), (0, "ext4 xfs luks")):
            made = disks.Disk(WORK / "made", 630)
            run("sfdisk", "-q", "--no-reread", "--label=gpt", made.loop, input="".join(
                f",{dict(xfs=300, btrfs=120).get(kind, 8)}MiB\n" for kind in kinds.split()))
            made.reread()
            for number, kind in enumerate(kinds.split(), 1):
                if kind == "luks":
                    pathlib.Path(f"{made.loop}p{number}").write_bytes(b"LUKS\xba\xbe\0\1")
                    continue
                run(f"mkfs.{kind}", "-q", f"{made.loop}p{number}")
                with made.mounted(number) as top:
                    for name in ("etc", "usr" if number == root else "lib"):
                        (top / name).mkdir()
            self.role(subprocess.check_output(["zstd", "-1c", made.path]))
            made.done()
            os.truncate(self.disk.path, 0)
            os.truncate(self.disk.path, 700 * MIB)
            self.disk.reread()
            self.install()
            self.assertIn(f"-800{root}-B007-", self.disk.table()["id"], kinds)

    def test_an_ostree_image_does_not_cost_the_old_os(self):
        self.use(self.new_disk(310, name="large"))
        self.install()
        image = self.new_disk(304, name="image")
        run("sfdisk", "-q", "--no-reread", "--label=gpt", image.loop, input="1MiB,\n")
        image.reread()
        for command in (("mkfs.ext4", "-q", "-b", "4096"), ("mkfs.xfs", "-qf")):
            run(*command, image.loop + "p1")
            with image.mounted() as root:
                run("mkdir", "-p", root / "boot", root / "ostree/deploy")
            self.role(zstd(image.path.read_bytes()), "generation: 2")
            self.check_refused("nothing was written.*ostree")

    def test_an_image_of_half_a_mirror(self):
        self.install()
        self.role(patched(self.image, 7 * MIB - 65536, md_superblock(5 * 1024)), "generation: 2")
        self.check_refused("nothing was written.*take an image")

    def test_a_bad_image_is_written_once(self):
        """The machine tries again every few minutes, which would wear the disk out."""
        for image, url, pattern in ((self.image, repr(self.serve(self.image + b"x", "other")), "E_DIGEST"),
                                    (self.image[:2 * MIB] + NOISE[:6 * MIB], None, "no partition of the image")):
            self.disk.fill(bytes(24 * MIB))
            self.role(image, url=url)
            self.assertIn(pattern, self.install())
            self.check_refused(pattern)

    def test_a_blank_disk_waits_for_the_artifacts(self):
        self.role(self.image, rest=f"cni: {{plugins: {{url: '{self.servers.base}/absent', sha256: '{sha(b'')}'}}}}")
        self.check_refused("404")

    def test_a_blank_disk_gets_nothing_of_another_architecture(self):
        def source(data):
            return f"url: '{self.serve(data, sha(data))}', sha256: '{sha(data)}'"
        arm, x86 = (b"\x7fELF".ljust(18, b"\1") + bytes([machine, 0]) + NOISE[:4076] for machine in (183, 62))
        for rest in (f"artifacts: [{{{source(arm)}, path: /opt/kubelet, mode: '0755'}}]",
                     f"cni: {{plugins: {{{source(gzip.compress(NOISE[:12 * MIB] + arm, 1))}}}}}"):
            self.role(self.image, rest=rest)
            self.check_refused("nothing was written: .*is for arm64, and this machine is x86-64")
        self.role(patched(self.image, 1024, uuid.UUID("b921b045-1df0-41c3-af44-4c6f280d3fae").bytes_le))
        self.check_refused("the image is for arm64")
        untyped = disks.make_image(WORK / "made", files={f"usr/bin/{number}": arm for number in range(50)})
        self.role(untyped, url=repr(self.serve(untyped, "os-aarch64.raw")))
        self.check_refused("the image is for arm64")
        self.role(self.image, rest=f"artifacts: [{{{source(arm)}, path: /opt/firmware}}]\ncni: {{plugins: {{{source(gzip.compress(arm + NOISE[:2 * MIB] + x86, 1))}}}}}")
        self.install()
        self.check_whole()

    def test_an_installed_os_gets_no_kubelet_of_another_architecture(self):
        root, tree = WORK / "installed", WORK / "archive"
        os_tree.write(root, os_tree.DEBIAN)
        os_tree.write(tree, {"kubelet": b"\x7fELF".ljust(18, b"\1") + bytes([183, 0]) + NOISE[:4076]})
        archive = subprocess.check_output(["tar", "-C", tree, "-cz", "kubelet"])
        (WORK / "foreign.yaml").write_text(
            "{apiVersion: promenade/v1, kind: Role, name: one, checks: {nic: {broadcom: ignore}}, node: {swap: keep, kubelet: {binary: /opt/k8s/kubelet}},"
            f" artifacts: [{{url: '{self.serve(archive, 'node-arm64.tgz')}', sha256: '{sha(archive)}', path: /opt/k8s, unpack: true}}]}}")
        said = subprocess.run([netboot.TOP / "build/host/promenade", "apply", "--root", root, WORK / "foreign.yaml"], capture_output=True, text=True, check=False)
        self.assertIn("is for arm64, and this machine is x86-64", said.stdout + said.stderr)
        self.assertFalse((root / "opt/k8s").exists())

    def test_the_node_os_is_spread_over_either_kind_of_disk(self):
        sys.path += [f"{netboot.TOP}/initramfs", f"{netboot.TOP}/initramfs/node-os"]
        import node_disk
        esp, root, var, image = (WORK / f"node-{name}" for name in ("esp", "root", "var", "disk"))
        node_disk.format_esp(esp, 32)
        run("mcopy", "-i", esp, __file__, "::file")
        for path in (root, var):
            run("mkfs.ext4", "-q", "-b", "4096", "-d", os.path.dirname(__file__), path, "9M")
        node_disk.write_disk(image, esp, root, var)
        for sector, generation in ((512, 1), (4096, 1), (4096, 2)):
            if generation == 1:
                self.use(self.new_disk(20 << 10, sector, f"node{sector}"))
            self.role(zstd(image.read_bytes()), f"generation: {generation}")
            said, table, part = self.install(), self.disk.table(), self.disk.loop + "p"
            self.assertIn(f"-000{generation}-8003-", table["id"], said)
            self.assertEqual([one["size"] * sector // MIB for one in table["partitions"]], [3, 32, 4096, 4096, 12251])
            self.assertIn("No errors", run("sfdisk", "--verify", self.disk.loop))
            self.assertIn(f"{sector} bytes per logical sector", run("fsck.fat", "-nv", part + "2"))
            self.assertEqual(run("mtype", "-i", part + "2", "::file"), pathlib.Path(__file__).read_text())
            for path, number in ((root, "3"), (var, "5")):
                run("cmp", "-n", 9 * MIB, path, part + number)

    def test_sectors_of_4096(self):
        image = disks.make_image(WORK / "made", sector=4096)
        self.role(image)
        self.check_refused("sectors of 4096 bytes, and .* has 512")
        self.use(self.new_disk(24, 4096, "4k"))
        self.role(self.image)
        self.check_refused("sectors of 512 bytes, and .* has 4096")
        run("sfdisk", "-q", self.disk.loop, input="label: gpt\n")
        self.role(image)
        self.install()
        self.check_whole(image)

    def test_what_is_blank(self):
        for is_blank, command in (
                (True, "echo label:gpt | sfdisk -q $0"),
                (True, "echo label:dos | sfdisk -q $0"),
                (True, r"tr '\0' '\377' </dev/zero | head -c 24M >$0"),
                (False, "echo , | sfdisk -q -X gpt $0"),
                (False, "echo , | sfdisk -q -X dos $0; dd if=/dev/zero of=$0 bs=4 seek=110 count=1"),
                (False, "echo , | sfdisk -q -X gpt $0; dd if=/dev/zero of=$0 bs=1M count=4"),
                (False, "mkfs.ext4 -q -E offset=1048576 $0 8M; echo label:gpt | sfdisk -q $0"),
                (False, "echo label:gpt | sfdisk -q $0; dd if=$0 of=$1 count=34; echo 8MiB, | sfdisk -q $0; dd if=$1 of=$0"),
                (False, "echo 8MiB, | sfdisk -q -X gpt $0; dd if=/dev/zero of=$0 seek=1 count=33"),
                (False, "echo label:dos | sfdisk -q $0; dd if=$0 of=$1 count=34; echo 8MiB, | sfdisk -qX gpt $0; dd if=$1 of=$0"),
                (False, r"echo label:gpt | sfdisk -q $0; printf '\203\0\0\0\0@\0\0\0@' | dd of=$0 bs=1 seek=466"),
                (False, "mkswap $0"),
                (False, "mkfs.ext4 -q $0; wipefs -a $0"),
                (False, "echo x | dd of=$0 bs=1k seek=24000")):
            self.disk.fill(bytes(24 * MIB))
            run("sh", "-c", command, self.disk.loop, str(WORK / "table"))
            self.disk.reread()
            self.assertIn("which is blank" if is_blank else "is not blank", self.install("look"), command)

    def test_what_was_added_needs_the_hash(self):
        self.role(self.image, "growToGiB: 1")
        self.use(self.new_disk(2048, name="large"))
        self.install()
        self.assertEqual(self.disk.table()["partitions"][0]["size"] * 512, 1024 * MIB)
        run("sfdisk", "-q", "--append", "--no-reread", self.disk.loop, input=",16MiB\n")
        self.disk.reread()
        self.check_refused("has generation 1")
        self.role(self.image, "generation: 2")
        self.role(self.image, "generation: 2, " + self.advice(self.check_refused("more than was installed")))
        run("mkfs.ext4", "-q", "-L", "backup", self.disk.loop + "p2")
        self.role(self.image, "generation: 2, " + self.advice(self.check_refused("of something else.*ext4 'backup'")))
        self.install()
        self.check_refused("has generation 2")
        run("mkfs.ext4", "-qF", "-L", "root", self.disk.loop + "p1", "8M")
        self.role(self.image, "generation: 3")
        self.check_refused("more than was installed")

    def test_raw_data_in_a_partition_that_was_empty(self):
        """As plain dm-crypt and some databases write it. New code of GRUB is no data."""
        self.role(patched(self.image + bytes(3 * MIB), 1152, b"T" * 32 + b"".join(
            (mib * 2048 - end).to_bytes(8, "little") for mib, end in ((8, 0), (10, 1)))), "generation: 1")
        self.install()
        self.role(self.image, "generation: 2")
        for mib, pattern in ((1, "^generation 2 onto"), (8, "more than was installed")):
            self.disk.fill(self.disk.path.read_bytes()[:mib * MIB] + NOISE[:4096])
            self.assertRegex(self.install("look"), pattern)

    def test_signatures_that_no_partition_shows(self):
        """mkfs.gfs2 leaves a partition table and the superblock of an ext4 as they are."""
        gfs2 = b"".join(word.to_bytes(4) for word in (0x01161970, 1, 0, 0, 100, 0, 1802, 1900))
        self.use(self.new_disk(40, name="large"))
        self.install()
        own = self.disk.path.read_bytes()
        self.role(self.image, "generation: 2")
        for data, at, signature, pattern in (
                (own, 65536, gfs2, "shared storage"), (own, 2 * MIB + 65536, gfs2, "shared storage"),
                (own[2 * MIB:] + bytes(2 * MIB), 65536, gfs2, "shared storage"),
                (own, 32768, b"\1CD001\1" + bytes(121) + b"\0\x08\x08\0", "more than was installed.*iso9660")):
            self.disk.fill(data[:at] + signature + data[at + len(signature):])
            self.check_refused(pattern)

    def test_a_table_within_a_partition(self):
        self.install()
        run("sfdisk", "-q", "--no-reread", "--no-tell-kernel", "--label=dos", self.disk.loop + "p14", input="8,\n")
        self.role(self.image, "generation: 2")
        self.check_refused("more than was installed.*dos")

    def test_what_has_no_uuid_counts_by_its_content(self):
        for _ in range(2):
            self.disk.fill(f"bluestore block device\n{uuid.uuid4()}\n".encode())
            self.role(self.image, self.advice(self.check_refused("is not blank")))
        self.disk.fill(bytes(MIB))
        run("sfdisk", "-q", "--no-reread", self.disk.loop, input="2048,\n")
        for _ in range(2):
            self.disk.fill(self.disk.path.read_bytes()[:MIB] + uuid.uuid4().bytes)
            self.role(self.image, self.advice(self.check_refused("of something else")))

    def test_the_hash_of_one_member_is_not_the_others(self):
        """Virtual disks often have no serial, and the members of a btrfs or an array have one UUID."""
        members = [self.new_disk(128, name=name) for name in ("first", "second")]
        run("mkfs.btrfs", "-qK", "-m", "raid1", "-d", "raid1", *(disk.loop for disk in members))
        for disk, pattern in zip(members, ("is not blank", "of something else")):
            self.use(disk)
            (WORK / "system/sys/block/vda/serial").unlink()
            self.role(self.image, self.advice(self.check_refused(pattern)))

    def test_a_hash_tree_needs_no_hash(self):
        image = patched(self.image, MIB, b"verity\0\0\1")
        for generation in (1, 2):
            self.role(image, f"generation: {generation}")
            self.install()
            self.check_whole(image, generation)

    def test_a_disk_in_use(self):
        self.install()
        self.role(self.image, "generation: 2")
        with self.disk.mounted():
            self.assertIn("EBUSY", self.install())

    def install_after(self, *command):
        """The command runs before the first effect: the disk was chosen and is about to be opened."""
        with subprocess.Popen([TOOL, WORK / "system", f"{self.servers.files}/role.yaml"], env={"FAULT_STOP_AT": "1"},
                              stdout=subprocess.PIPE, text=True) as tool:
            os.waitid(os.P_PID, tool.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            try:
                run(*command)
            finally:
                tool.send_signal(signal.SIGCONT)
            return tool.stdout.read()

    def test_another_disk_takes_the_name(self):
        other = self.new_disk(24, name="other")
        other.fill(NOISE)
        said = self.install_after("ln", "-sf", "real/" + os.path.basename(other.loop), str(WORK / "system/dev/vda"))
        self.assertEqual(sha(other.path.read_bytes()), sha(NOISE))
        self.assertIn("E_NOT_YET", said)

    def test_a_disk_changes_while_the_image_is_verified(self):
        self.install()
        self.role(self.image, "generation: 2")
        self.assertIn("more than was installed", self.install_after("mkfs.ext4", "-qF", self.disk.loop + "p1"))

    def test_beside_a_disk_of_the_same_image(self):
        other = self.new_disk(8, name="vdb")
        other.fill(self.image)
        self.use(self.disk, other)
        self.check_refused("/dev/vdb .* was made from the same image")
        self.install_after_wipefs(other, other.loop + "p1", other.loop)

    def install_after_wipefs(self, disk, *devices):
        """Follows the advice, and shows that the files of `wipefs --backup` undo it."""
        before = sha(disk.path.read_bytes())
        run("env", f"HOME={WORK}", "wipefs", "-a", "--backup", *devices)
        data = bytearray(disk.path.read_bytes())
        self.install()
        self.check_whole()
        for saved in WORK.glob("wipefs-*.bak"):
            _, device, offset = saved.stem.split("-")
            at = int(offset, 16) + (0 if disk.loop.endswith(device) else 2 * MIB)
            data[at:at + saved.stat().st_size] = saved.read_bytes()
            saved.unlink()
        self.assertEqual(sha(data), before)

    def test_shared_storage_is_wiped_by_hand(self):
        self.disk.fill(bytes(32) + b"ORCLDISK")
        self.check_refused("has shared storage on")
        self.install_after_wipefs(self.disk, self.disk.loop)

    def test_a_local_vmfs_can_be_given_up(self):
        self.disk.fill(bytes(MIB) + b"\x0d\xd0\x01\xc0")
        self.role(self.image, self.advice(self.check_refused("VMFS")))
        self.install()
        self.check_whole()

    def test_no_old_signature_stays(self):
        """Ceph's labels on a partition, and those of an earlier OSD on the whole disk."""
        label = b"bluestore block device\n"
        places = [mib * MIB for start in (0, 300) for mib in (start + 1024, start + 10240)] + [300 * MIB, 11299 * MIB]
        self.use(self.new_disk(12000, name="large"))
        run("sfdisk", "-q", "--no-reread", "--label=gpt", self.disk.loop, input="300MiB,11000MiB\n")
        with open(self.disk.path, "r+b") as file:
            for place in places:
                os.pwrite(file.fileno(), label, place)
            self.disk.reread()
            self.role(self.image, self.advice(self.install("look")))
            self.install()
            self.assertEqual([place for place in places if any(os.pread(file.fileno(), len(label), place))], [])

    def test_only_the_disk_that_was_backed_up_is_destroyed(self):
        other = self.new_disk(24, name="vdb")
        for disk in (self.disk, other):
            run("mkfs.ext4", "-q", disk.loop)
        destroy = self.advice(self.check_refused("to destroy all that is on it"))
        self.use(self.disk, other)
        self.check_refused("are not blank, nor is any other")
        before = sha(other.path.read_bytes())
        self.role(self.image, destroy)
        self.install()
        self.check_whole()
        self.assertEqual(sha(other.path.read_bytes()), before)

    def test_a_rule_knows_its_disk_without_the_first_mib(self):
        """People zero it so that the machine boots from the network."""
        self.install()
        self.disk.fill(bytes(MIB))
        self.use(self.disk, self.new_disk(30, name="vdb"))
        self.assertRegex(self.install("look"), "/dev/vda.*generation")
        self.role(self.image, "generation: 2")
        self.role(self.image, "generation: 2, " + self.advice(self.check_refused("/dev/vda")))
        self.install()
        self.check_whole(generation=2)

    def state(self, old):
        """What the next boot finds; anything else fails."""
        self.disk.reread()
        said, data = self.install("look"), self.disk.path.read_bytes()
        if "which is blank" in said:
            self.assertNotEqual(data[510:512], b"\x55\xaa", "firmware would start it")
            return "blank"
        if data == old:
            return "old"
        self.check_whole(generation=2)
        return "whole"

    def test_killed_before_the_old_signatures_are_gone(self):
        """Half of a mirror, which has another hash once its partition table is gone."""
        old = patched(self.image + bytes(16 * MIB), 24 * MIB - 65536, md_superblock(24 * 1024))
        self.disk.fill(old)
        self.role(self.image, self.advice(self.install("look")))
        self.install(FAULT_LOG=WORK / "clearing")
        for number in [at for at, name in enumerate((WORK / "clearing").read_text().split(), 1) if name == "write"][:5]:
            self.disk.fill(old)
            self.install(FAULT_KILL_AT=number)
            self.disk.reread()
            self.assertRegex(self.install("look"), "^generation 1 onto")
            note = self.disk.path.read_bytes()[:512]
            if note.startswith(b"promenade"):
                self.disk.fill(note + lvm_label()[512:].ljust(24 * MIB - 512, b"\0"))
                self.check_refused("hash is of something else")

    def test_killed_at_every_write(self):
        """And a power cut there: of the sectors that were written since the last flush, any may be on the disk."""
        self.role(disks.make_image(WORK / "made"))
        self.install()
        durable = old = self.disk.path.read_bytes()
        self.role(zstd(self.image), "generation: 2")
        self.install(FAULT_LOG=WORK / "effects")
        states, chance = [], random.Random(2)
        for number, effect in enumerate((WORK / "effects").read_text().split(), 1):
            for fault in ("FAULT_FAIL_AT", "FAULT_KILL_AT"):
                self.disk.fill(old)
                said = self.install(**{fault: number})
                if fault == "FAULT_FAIL_AT" and effect in ("write", "fsync"):
                    self.assertIn("EIO", said)
                state = self.state(old)
            states.append(state)
            if effect != "fsync":
                continue
            now = self.disk.path.read_bytes()
            for first in (now, durable, now, durable):
                self.disk.fill(first[:512] + b"".join(
                    chance.choice((now, durable))[at:at + 512] for at in range(512, len(now), 512)))
                self.state(old)
            self.install()
            self.check_whole(generation=2)
            durable = now
        self.assertRegex(" ".join(states), "^(old )+(blank ){10,}(whole ?)+$")


class Boots(Site):
    NAMED = "disk: {serial: S-vda}, "

    def use(self, *all_disks):
        self.disk = all_disks[0]
        self.machine = disks.Machine(self.servers, *all_disks)
        self.addCleanup(self.machine.done)

    def boot(self):
        boot = self.machine.boot().finish(60)
        self.assertIsNotNone(boot.verdict, boot.console[-4000:] + boot.output)
        return boot.console

    def read(self, name):
        with self.disk.mounted() as root:
            return (root / name).read_text() if (root / name).exists() else None

    def test_a_machine_without_an_os_names_the_cluster_file(self):
        self.use(self.new_disk(8))
        self.serve(b"{apiVersion: promenade/v1, kind: Role, name: a, os: {root: {label: root}}}", "role.yaml")
        boot = self.machine.boot("promenade.source=lab.yaml")
        self.assertTrue(boot.await_text("in lab.yaml to install one"), boot.console)
        boot.cut()

    def test_from_a_blank_disk_to_the_next_generation(self):
        image = zstd(disks.make_image(WORK / "made", 128, "btrfs", files=SHARED))
        self.use(self.new_disk(512), self.new_disk(600, name="vdb"))
        self.role(image, f"disk: {{pick: smallest}}, sshKeys: ['{KEY}'], userData: '#cloud-config'", "serial: 5")
        self.assertIn("100 % writing the image", self.boot())
        identity = self.read("etc/machine-id")
        self.assertRegex(identity, "^(?!0{31})[0-9a-f]{32}\n$")
        self.assertIsNone(self.read("etc/ssh/ssh_host_ed25519_key"))
        self.assertIn("ssh-keygen -A", self.read("etc/systemd/system/multi-user.target.wants/promenade-host-keys.service") or "")
        self.assertRegex(self.read("root/.ssh/authorized_keys"), f"^{KEY} .*\nssh-rsa AAAAB3 builder\n$")
        self.assertEqual(self.read("var/lib/cloud/seed/nocloud/user-data"), "#cloud-config")
        with self.disk.mounted() as root:
            self.assertGreater(os.statvfs(root).f_blocks * os.statvfs(root).f_frsize, 500 * MIB)
            (root / "etc/ssh/ssh_host_ed25519_key").write_text("own")
        written = [disk.sectors_written() for disk in self.machine.disks]
        self.boot()
        os.remove(f"{self.servers.files}/role.yaml")
        self.assertIn("role=stale", self.boot())
        self.role(image, "generation: 2", "serial: 4")
        self.assertIn("E_ROLE_SERIAL", self.boot())
        self.role(image, "generation: 2", "serial: 6\nchecks: {cpu: {min: 8000}}")
        self.assertIn("state=last-good", self.boot())
        self.assertEqual([disk.sectors_written() for disk in self.machine.disks], written)
        self.role(image, rest="serial: 6")
        self.boot()
        self.assertEqual(self.read("root/.ssh/authorized_keys"), "ssh-rsa AAAAB3 builder\n")
        self.assertEqual((self.read("etc/machine-id"), self.read("etc/ssh/ssh_host_ed25519_key")), (identity, "own"))
        self.role(image, "generation: 2", "serial: 7")
        console = self.boot()
        self.assertRegex(console, "state=approved .*type=btrfs label=root")
        self.assertNotRegex(console, "state=approved .*vdb")
        self.assertNotEqual(self.read("etc/machine-id"), identity)
        self.assertEqual(self.machine.disks[1].sectors_written(), written[1])

    def test_a_control_plane_keeps_its_disk_with_a_new_mainboard(self):
        image, board = disks.make_image(WORK / "made", 32), "4c4c4544-0042-3510-8052-000000000002"
        pin = "sha256:" + "ab" * 32
        plane = (f"match: {{uuid: {board}}}\nnode: {{engine: {{name: none}}}}\n"
                 f"cluster: {{action: join, role: control-plane, version: 1.34.3, endpoint: 'https://192.0.2.11:6443', "
                 f"advertiseAddress: 192.0.2.11, caCertHashes: ['{pin}']}}")
        self.use(self.new_disk(64))
        self.role(image, self.NAMED)
        self.boot()
        identity = self.read("etc/machine-id")
        pathlib.Path(self.machine.path("dmi"), "product_uuid").write_text(f"{board}\n", "ascii")
        self.role(image, self.NAMED, plane)
        written, boot = self.disk.sectors_written(), self.machine.boot()
        self.assertTrue(boot.await_text("does not hold control plane 'node-1'"), boot.console)
        boot.cut()
        self.assertEqual(self.disk.sectors_written(), written)
        destroy = self.advice(boot.console)
        with self.disk.mounted() as root:
            (root / "var/lib/etcd/member").mkdir(parents=True)
            (root / "etc/promenade/control-plane").write_text(
                f"machine=4c4c4544-0042-3510-8052-b4c04f4a3132\nnode=node-1\naddress=192.0.2.11\ncaCertHash={pin}\n")
        for _ in range(2):
            self.assertNotIn("state=failed", self.boot())
            self.assertIn(f"machine={board}\n", self.read("etc/promenade/control-plane"))
            self.assertEqual(self.read("etc/machine-id"), identity)
        self.role(image, self.NAMED + destroy, plane)
        boot = self.machine.boot()
        self.assertTrue(boot.await_text("state=approved"), boot.console)
        boot.cut()

    def test_the_hash_from_the_events_destroys(self):
        image = zstd(disks.make_image(WORK / "made", 310, "xfs"))
        self.use(self.new_disk(700))
        run("mkfs.ext4", "-q", "-L", "backup", self.disk.loop)
        self.role(image, self.NAMED, f"report: {{url: '{self.servers.base}/kept-events'}}")
        boot, events = self.machine.boot(), pathlib.Path(self.servers.folder, "events.log")
        self.assertTrue(boot.await_text("what to do:"), boot.console)
        for _ in range(300):
            if "os.install.destroy" not in events.read_text("utf-8"):
                boot.await_text("never", 0.1)
        boot.cut()
        for text in (boot.console, events.read_text("utf-8")):
            self.assertIn("whole disk size=700MiB type=ext4 label=backup", text)
        self.role(image, self.NAMED + self.advice(events.read_text("utf-8")))
        self.boot()
        run("xfs_repair", "-n", self.disk.loop + "p1")
        with self.disk.mounted() as root:
            self.assertGreater(os.statvfs(root).f_blocks * os.statvfs(root).f_frsize, 600 * MIB)

    def test_a_withdrawn_role_writes_no_other_disk(self):
        """Each role has its own image: the same one is refused for a second disk anyway."""
        key, role = str(WORK / "role.key"), f"{self.servers.files}/role.yaml"
        self.use(self.new_disk(24), self.new_disk(24, name="vdb"))
        os.makedirs(self.machine.path("keys"), exist_ok=True)
        x509.new_signer(key, self.machine.path("keys/a.pem"))
        self.addCleanup(os.remove, role + ".sig")
        for serial, name, expected in ((5, "vda", "step=install state=done"), (4, "vdb", "E_ROLE_SERIAL")):
            image = disks.make_image(WORK / "made", 24)
            self.role(image, f"disk: {{serial: S-{name}}}", f"serial: {serial}\nnotAfter: 2099-01-01T00:00:00Z\n"
                      "match: {uuid: 4c4c4544-0042-3510-8052-b4c04f4a3132}")
            x509.sign_file(key, role)
            self.assertIn(expected, self.boot())
        self.assertFalse(any(self.machine.disks[1].path.read_bytes()))

    def test_a_wrong_image_is_not_read_in_silence(self):
        self.use(self.new_disk(24))
        self.role(b"QFI\xfb", self.NAMED)
        os.truncate(f"{self.servers.files}/image", 4096 * MIB)  # longer than any pause between two lines of progress
        boot = self.machine.boot()
        self.assertTrue(boot.await_text("% reading the image for its digest"), boot.console)
        boot.cut()

    def test_a_disk_of_the_same_image_comes_later(self):
        image = disks.make_image(WORK / "made", 24)
        other = self.new_disk(24)
        self.use(other, self.new_disk(24, name="vdb"))
        self.role(image, "disk: {serial: S-vdb}")
        self.boot()
        other.fill(image)
        self.assertIn("/dev/vda1 is a copy of the root /dev/vdb1", self.boot())
        self.assertEqual(sha(other.path.read_bytes()), sha(image))

    def test_beside_a_disk_with_the_same_labels(self):
        other = self.new_disk(24)
        old = disks.make_image(WORK / "made", 24)
        other.fill(old)
        self.use(other, self.new_disk(24, name="vdb"))
        self.disk = self.machine.disks[1]
        fstab = "# LABEL=root\n{}\t/ ext4 defaults 0 1\nLABEL=rootless /srv ext4 noauto 0 0\n"
        menu = "\tsearch {} --set root\nlinux /vmlinuz root={} ro\n"
        self.role(disks.make_image(WORK / "made", 24, files={
            "etc/fstab": fstab.format("LABEL=root").encode(), "boot/grub/grub.cfg": menu.format("--label 'root'", "LABEL=root").encode(),
            "etc/default/grub": b'GRUB_CMDLINE_LINUX="root=LABEL=root"\n'}),
            "disk: {serial: S-vdb}")
        self.assertNotIn("image has changed", self.boot())
        spec = "UUID=" + run("blkid", "-p", "-s", "UUID", "-o", "value", self.disk.loop + "p1").strip()
        self.assertEqual((self.read("etc/fstab"), self.read("boot/grub/grub.cfg")), (fstab.format(spec), menu.format(f"--fs-uuid {spec[5:]}", spec)))
        self.assertEqual(self.read("etc/default/grub"), f'GRUB_CMDLINE_LINUX="root={spec}"\n')
        self.role(old, "disk: {serial: S-vdb}")
        self.assertRegex(self.boot(), "image has changed.*generation to 2")
        self.assertEqual(self.read("etc/fstab"), fstab.format(spec))
        self.assertEqual(sha(other.path.read_bytes()), sha(old))

    def test_an_image_of_an_installed_disk(self):
        """It has the records of a machine that nothing tells from this one."""
        image, seen = disks.make_image(WORK / "made", 24, files=SHARED), set()
        self.use(self.new_disk(24))
        for mib in (24, 25, 26):
            os.truncate(self.disk.path, 0)
            os.truncate(self.disk.path, mib * MIB)
            run("losetup", "--set-capacity", self.disk.loop)
            self.disk.reread()
            self.role(image, self.NAMED, f"serial: {99 - mib}")  # lower than the one in the image
            self.boot()
            self.assertEqual(self.read("etc/promenade/serial"), f"{99 - mib}\n")
            seen.add(self.read("etc/machine-id"))
            image = self.disk.path.read_bytes()
        self.assertEqual(len(seen), 3)

    def test_whose_the_kept_role_is(self):
        """The machine's own also without the records; the image's also when no server says so."""
        self.use(self.new_disk(24))
        self.role(disks.make_image(WORK / "made", 24), self.NAMED, "serial: 5")
        self.boot()
        image = self.disk.path.read_bytes()
        with self.disk.mounted() as root:
            run("rm", "-r", str(root / "etc/promenade/install"))
        self.role(image, self.NAMED + "generation: 2", "serial: 4")
        self.assertIn("E_ROLE_SERIAL", self.boot())
        self.use(self.new_disk(25, name="next"))
        disks.make_folder(WORK / "system", self.disk)
        run(TOOL, str(WORK / "system"), f"{self.servers.files}/role.yaml")
        os.remove(f"{self.servers.files}/role.yaml")
        boot = self.machine.boot()
        self.assertTrue(boot.await_text("it has come with the image"), boot.console)
        boot.cut()

    def test_names_for_storage_and_a_home_for_root(self):
        gone = ["var/lib/urandom/random-seed", "var/lib/wicked/duid.xml", "var/lib/wicked/lease-eth0-dhcp-ipv4.xml",
                "boot/loader/random-seed", "var/lib/dhcp/dhclient6.eth0.leases"]
        self.use(self.new_disk(24))
        self.disk.fill(disks.make_image(WORK / "made", 24, files=dict.fromkeys([*NAMES, *gone], b"everybody's")))
        with self.disk.mounted() as root:
            (root / "root").rmdir()
            (root / "etc/ssh").mkdir(exist_ok=True)
            (root / "etc/ssh/ssh_host_rsa_key").symlink_to("/gone")
        self.role(self.disk.path.read_bytes(), self.NAMED + f"sshKeys: ['{KEY}']")
        self.disk.fill(bytes(24 * MIB))
        self.boot()
        own = self.read("etc/nvme/hostid")
        self.assertEqual(f"{uuid.UUID(own.strip(), version=4)}\n", own)
        self.assertEqual([self.read(name) for name in NAMES], [prefix + own for prefix in NAMES.values()])
        self.assertEqual([name for name in gone if self.read(name)], [])
        with self.disk.mounted() as root:
            self.assertEqual([(root / name).stat().st_mode & 0o777 for name in ("root", "root/.ssh")], [0o700] * 2)
            self.assertFalse((root / "etc/ssh/ssh_host_rsa_key").is_symlink())

    def test_keys_that_sshd_does_not_take(self):
        self.use(self.new_disk(24))
        self.role(disks.make_image(WORK / "made", 24, files={
            "etc/ssh/sshd_config": b"#PermitRootLogin yes\nPermitRootLogin no\n"}), self.NAMED + f"sshKeys: ['{KEY}']")
        self.assertIn("'/etc/ssh/sshd_config' has 'PermitRootLogin no'", self.boot())
        with self.disk.mounted() as root:
            (root / "etc/ssh/sshd_config.d").mkdir()
            (root / "etc/ssh/sshd_config.d/root.conf").write_text("\tpermitrootlogin=prohibit-password")
            (root / "etc/ssh/sshd_config.d/site.conf").write_text("AuthorizedKeysFile\t/etc/ssh/keys/%u\n")
            run("chown", "-R", "1000", str(root / "root/.ssh"))
        console = self.boot()
        self.assertNotIn("PermitRootLogin", console)
        self.assertIn("site.conf' names another AuthorizedKeysFile", console)
        with self.disk.mounted() as root:
            (root / "etc/ssh/sshd_config.d/site.conf").write_text("Match User git\nAuthorizedKeysFile none\n")
            for advice in re.findall("in the image run '(.*?)'", console):
                run("sh", "-ec", advice.replace(" /", f" {root}/"))
            self.assertEqual({path.stat().st_uid for path in root.glob("root/**/*")}, {0})
        self.assertNotIn("lets nobody in", self.boot())

    def test_user_data_for_a_cloud_init_that_is_off(self):
        """As Ubuntu's installer leaves it."""
        off = "etc/cloud/cloud-init.disabled"
        image = disks.make_image(WORK / "made", 24, files={
            **SHARED, off: b"", "etc/cloud/cloud.cfg.d/99-installer.cfg": b"datasource_list:\n- None\n",
            "etc/cloud/ds-identify.cfg": b"datasource: Ec2\n"})
        self.use(self.new_disk(24))
        self.role(image, self.NAMED + "userData: '#cloud-config'")
        self.boot()
        self.assertIsNone(self.read(off))
        self.assertIsNone(self.read("etc/cloud/ds-identify.cfg"))
        self.assertRegex(self.read("etc/cloud/cloud.cfg.d/zz-promenade-seed.cfg"),
                         r"\[NoCloud, None\]\n.*fs_label: null, seedfrom: null")
        with self.disk.mounted() as root:
            (root / off).touch()
        self.boot()
        self.assertIsNotNone(self.read(off))

    def test_a_btrfs_that_was_moved_grows(self):
        first, second = self.new_disk(302, name="first"), self.new_disk(302, name="second")
        first.fill(disks.make_image(WORK / "made", 302, "btrfs"))
        run("sfdisk", "-q", "--no-reread", "--label=gpt", second.loop, input="1MiB,\n")
        second.reread()
        with first.mounted() as root:
            run("btrfs", "device", "add", second.loop + "p1", str(root))
            run("btrfs", "device", "remove", first.loop + "p1", str(root))
        self.role(zstd(second.path.read_bytes()), self.NAMED)
        self.use(self.new_disk(700))
        self.boot()
        with self.disk.mounted() as root:
            self.assertGreater(os.statvfs(root).f_blocks * os.statvfs(root).f_frsize, 650 * MIB)

    def test_an_xfs_with_too_many_groups(self):
        self.role(zstd(disks.make_image(WORK / "made", 304, "xfs")), self.NAMED)
        self.use(self.new_disk(32 << 10))
        self.assertRegex(self.boot(), r"4\d\d allocation groups.*growToGiB: 29")

    def test_the_time_that_is_left(self):
        self.use(self.new_disk(24))
        with web.Server(Slow, netboot.SERVER) as server:
            Slow.data = disks.make_image(WORK / "made", 20)
            self.role(Slow.data, self.NAMED, url=f"'{server.base}/'")
            console = self.boot()
        self.assertRegex(console, r"% writing the image, \d+ of 19456 KiB, 0:\d\d left")

    def test_a_kernel_that_cannot_be_started(self):
        """No kernel can be loaded in a namespace, and there is no firmware to fall back on."""
        image = self.new_disk(24, name="image")
        image.fill(disks.make_image(WORK / "made", 24, files={"boot/vmlinuz-5.4.0": b"x", "boot/initrd.img-5.4.0": b"x"}))
        with image.mounted() as root:
            modules = (root / "lib/modules" / os.uname().release).rename(root / "lib/modules/5.4.0")
            (modules / "modules.builtin").write_text("kernel/drivers/ata/ahci.ko\n")
            (modules / "modules.alias").write_text("alias pci:v00001000d0000005Dsv*sd*bc*sc*i* megaraid_sas\n")
        self.role(image.path.read_bytes(), self.NAMED)
        self.use(self.new_disk(32))
        setup = pathlib.Path(self.machine.path("setup"))
        common = setup.read_text("ascii")
        for device, driver, cause in (("0079", "megaraid_sas", "no driver for the root disk's controller.*megaraid_sas"),
                                      ("005D", "megaraid_sas", "kexec: "), ("0001", "ahci", "kexec: ")):
            setup.write_text(common + f"""at=$1/sys/devices/platform; mount -t tmpfs none $at; mkdir $at/driver
                echo pci:v00001000d0000{device}sv0sd0bc01sc04i00 >$at/modalias; ln -s ../{driver} $at/driver/module
                umount $1/sys/block/vda/stat; mv $1/sys/block/vda $at; ln -s ../devices/platform/vda $1/sys/block\n""", "ascii")
            boot = self.machine.boot()
            self.assertTrue(boot.await_text("what to do"), boot.console)
            self.assertIsNone(boot.finish(0).verdict)
            self.assertRegex(boot.console, "what happened: .*" + cause)

    def test_a_rule_skips_a_disk_that_is_too_small(self):
        self.use(self.new_disk(16), self.new_disk(32, name="vdb"))
        self.role(disks.make_image(WORK / "made", 24), "disk: {pick: smallest}")
        self.assertRegex(self.boot(), "generation 1 onto disk {serial: 'S-vdb'}")
        self.assertEqual(sha(self.disk.path.read_bytes()), sha(bytes(16 * MIB)))

    def test_a_rule_waits_for_a_controller(self):
        self.use(self.new_disk(24))
        self.role(disks.make_image(WORK / "made", 24))
        state = WORK / "state"
        with open(self.machine.path("setup"), "a", encoding="ascii") as setup:
            setup.write(f'at=$1/sys/class/nvme/nvme0; mkdir -p $at; touch $at/state; mount --bind {state} $at/state\n')
        state.write_text("dead\n")
        boot = self.machine.boot()
        self.assertTrue(boot.await_text("nvme0 (dead) has not started"), boot.console)
        boot.finish(0)
        state.write_text("connecting\n")
        boot = self.machine.boot()
        self.assertTrue(boot.await_text("nvme0 (connecting)"), boot.console)
        self.assertEqual(sha(self.disk.path.read_bytes()), sha(bytes(24 * MIB)))
        state.write_text("live\n")
        self.assertIsNotNone(boot.finish(60).verdict, boot.console)
        self.assertNotIn("has not started", boot.console)

    def test_a_rule_leaves_a_node_on_its_os(self):
        self.use(self.new_disk(24), self.new_disk(24, name="vdb"))
        self.disk.fill(disks.make_image(WORK / "made", 24))
        self.servers.role()
        self.boot()
        self.role(disks.make_image(WORK / "made", 24))
        self.assertIn("has a prepared OS on another disk", self.boot())
        self.assertEqual(sha(self.machine.disks[1].path.read_bytes()), sha(bytes(24 * MIB)))

    def test_a_kept_role_installs_nothing(self):
        self.role(disks.make_image(WORK / "made", 24), self.NAMED)
        role = pathlib.Path(self.servers.files, "role.yaml")
        other = self.new_disk(24, name="vdb")
        other.fill(disks.make_image(WORK / "made", 24, files={"etc/promenade/role.yaml": role.read_bytes()}))
        role.unlink()
        self.use(self.new_disk(24), other)
        self.assertIn("is not written by a role that was kept", self.boot())
        self.assertEqual(sha(self.disk.path.read_bytes()), sha(bytes(24 * MIB)))


def main():
    tally.require(os.geteuid() == 0, "loop devices need root")
    netboot.enter("loop")
    WORK.mkdir()
    Site.servers = netboot.Servers(str(WORK))
    Site.servers.start()
    tally.unittests(sys.modules[__name__], words=sys.argv[1:])
    tally.finish()


if __name__ == "__main__":
    main()
