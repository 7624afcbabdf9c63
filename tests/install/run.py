#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""os.install on loop devices: the step alone, with the sanitizers and with faults, and whole boots of the release in
namespaces. Needs root; words choose tests by name."""
import bz2
import gzip
import hashlib
import http.server
import lzma
import os
import pathlib
import random
import re
import signal
import subprocess
import sys
import threading
import time
import unittest
import zlib

import disks
from disks import MIB, rig, run

TOOL = os.path.join(rig.TOP, "build/host/install/install_one")
WORK = pathlib.Path("/run/install")  # in the memory of these namespaces
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIG5vdCBhIGtleQ ops"
NOISE = random.Random(1).randbytes(24 * MIB)
SHARED = {"etc/machine-id": b"0" * 31 + b"1\n", "etc/ssh/ssh_host_ed25519_key": b"everybody's", "etc/ssh/sshd_config": b"",
          "usr/bin/cloud-init": b"", "root/.ssh/authorized_keys": b"ssh-rsa AAAAB3 builder"}
CLUSTER = """{apiVersion: promenade/v1, kind: Cluster, version: "1.34.2", endpoint: "https://192.0.2.9:6443",
defaults: {node: {engine: {name: containerd}}}, machines: [{name: node-1, match: {serial: A}},
{name: cp, role: control-plane, bootstrap: true, advertiseAddress: 192.0.2.9, match: {serial: B}}]}"""


def sha(data):
    return hashlib.sha256(data).hexdigest()


def zstd(data):
    return subprocess.run(["zstd", "-c"], input=data, capture_output=True, check=True).stdout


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


class Careless(http.server.BaseHTTPRequestHandler):
    """A server that tells no size, knows no Range, and cuts its first answer."""
    protocol_version = "HTTP/1.1"
    data, answers = b"", 0

    def do_GET(self):
        Careless.answers += 1
        self.close_connection = True
        body = b"%x\r\n%s\r\n0\r\n\r\n" % (len(self.data), self.data)
        self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" +
                         (body if Careless.answers > 1 else body[:len(body) // 2]))


class Slow(http.server.BaseHTTPRequestHandler):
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
                     lambda data: zstd(data[:half]) + zstd(data[half:]), lambda data: gzip.compress(data) + bytes(9 * MIB)):
            self.disk.fill(bytes(2 * MIB) + NOISE[:21 * MIB] + bytes(MIB))
            self.role(pack(self.image))
            self.assertRegex(self.install(), "which is blank\n$")
            self.check_whole()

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
        with http.server.HTTPServer(("127.0.0.1", 0), Careless) as server:
            Careless.data = zstd(self.image)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.role(Careless.data, url=f"'http://127.0.0.1:{server.server_port}/'")
            self.install()
            server.shutdown()
        self.assertEqual(Careless.answers, 2)
        self.check_whole()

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
        tool = "artifacts: [{url: '%s', sha256: '%s', path: /opt/tool}]"
        join = ("cluster: {action: join, endpoint: 'https://%s', caCertHashes: ['sha256:" + sha(b"") + "'], "
                f"credential: {{url: '{self.servers.base}/secret'}}}}")
        for image, more, pattern in (
                (self.image, {"url": repr(self.serve(self.image + b"x", "other"))}, "E_DIGEST"),
                (self.image, {"rest": tool % (self.servers.base + "/absent", sha(b""))}, "404"),
                (self.image, {"rest": tool % (self.servers.base + "/tool", sha(b""))}, "E_DIGEST"),
                (self.image, {"rest": join % "127.0.0.1:1"}, "not ready without"),
                (self.image, {"rest": join % f"{rig.SERVER}:{rig.PORT}"}, "not ready without"),
                (self.image[:5 * MIB + 7], {}, "ends before its last partition"),
                (zstd(self.image)[:-9000], {}, "damaged or cut short"),
                (self.image[:1100] + b"x" + self.image[1101:], {}, "damaged partition table"),
                (self.image[2 * MIB:], {}, "no disk with a GUID partition table; .*make image"),
                (self.image[:2 * MIB] + NOISE[:6 * MIB], {}, "no partition of the image holds ext4"),
                (self.image, {"root": "root: {label: old},"}, "os.root names no file system of the image"),
                (self.image, {"root": "root: {lv: vg/root},"}, "os.root names no file system of the image"),
                (self.image[:2 * MIB] + lvm_label().ljust(6 * MIB, b"\0"), {}, "on LVM; name it"),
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
            run(rig.AGENTS["loop"], "render", "--cluster", str(WORK / "lab.yaml"), "--out", str(WORK / name))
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
                self.role(self.image, keys, join)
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

    def test_sectors_of_4096(self):
        image = disks.make_image(WORK / "made", sector=4096)
        self.role(image)
        self.check_refused("sectors of 4096 bytes, and .* has 512")
        self.use(self.new_disk(24, 4096, "4k"))
        self.role(self.image)
        self.check_refused("sectors of 512 bytes, and .* has 4096")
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
                (False, "mkswap $0"),
                (False, "mkfs.ext4 -q $0; wipefs -a $0"),
                (False, "echo x | dd of=$0 bs=1k seek=24000")):
            self.disk.fill(bytes(24 * MIB))
            run("sh", "-c", command, self.disk.loop)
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
        run("wipefs", "-a", other.loop + "p1", other.loop)
        self.install()
        self.check_whole()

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

    def test_from_a_blank_disk_to_the_next_generation(self):
        image = zstd(disks.make_image(WORK / "made", 128, "btrfs", files=SHARED))
        self.use(self.new_disk(512), self.new_disk(600, name="vdb"))
        self.role(image, f"disk: {{pick: smallest}}, sshKeys: ['{KEY}'], userData: '#cloud-config'", "serial: 5")
        self.assertIn("100 % writing the image", self.boot())
        identity = self.read("etc/machine-id")
        self.assertRegex(identity, "^(?!0{31})[0-9a-f]{32}\n$")
        self.assertIsNone(self.read("etc/ssh/ssh_host_ed25519_key"))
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

    def test_an_image_of_an_installed_disk(self):
        """It has the records of a machine that nothing tells from this one."""
        image, seen = disks.make_image(WORK / "made", 24, files=SHARED), set()
        self.use(self.new_disk(24))
        for mib in (24, 25, 26):
            os.truncate(self.disk.path, 0)
            os.truncate(self.disk.path, mib * MIB)
            run("losetup", "--set-capacity", self.disk.loop)
            self.disk.reread()
            self.role(image, self.NAMED)
            self.boot()
            seen.add(self.read("etc/machine-id"))
            image = self.disk.path.read_bytes()
        self.assertEqual(len(seen), 3)

    def test_user_data_for_a_cloud_init_that_is_off(self):
        """As Ubuntu's installer leaves it."""
        off = "etc/cloud/cloud-init.disabled"
        image = disks.make_image(WORK / "made", 24, files={
            **SHARED, off: b"", "etc/cloud/cloud.cfg.d/99-installer.cfg": b"datasource_list:\n- None\n"})
        self.use(self.new_disk(24))
        self.role(image, self.NAMED + "userData: '#cloud-config'")
        self.boot()
        self.assertIsNone(self.read(off))
        self.assertIn("[NoCloud, None]", self.read("etc/cloud/cloud.cfg.d/zz-promenade-seed.cfg"))
        with self.disk.mounted() as root:
            (root / off).touch()
        self.boot()
        self.assertIsNotNone(self.read(off))

    def test_the_time_that_is_left(self):
        self.use(self.new_disk(24))
        with http.server.HTTPServer((rig.SERVER, 0), Slow) as server:
            Slow.data = disks.make_image(WORK / "made", 20)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            self.role(Slow.data, self.NAMED, url=f"'http://{rig.SERVER}:{server.server_port}/'")
            console = self.boot()
            server.shutdown()
        self.assertRegex(console, r"% writing the image, \d+ of 19456 KiB, 0:\d\d left")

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
    if os.geteuid() != 0:
        print("skipped: loop devices need root\n0 passed, 0 failed, 1 skipped")
        return 0
    rig.enter("loop")
    WORK.mkdir()
    Site.servers = rig.Servers(str(WORK))
    Site.servers.start()
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{word}*" for word in sys.argv[1:]] or None
    result = unittest.TextTestRunner(verbosity=2).run(loader.loadTestsFromModule(sys.modules[__name__]))
    bad = len(result.failures) + len(result.errors)
    print(f"{result.testsRun - bad} passed, {bad} failed, 0 skipped")
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main())
