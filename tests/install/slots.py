#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""OS updates, data disks and kept partitions, in whole boots on loop devices. Needs root; words choose tests by name.

The power is cut at a few writes, or with EVERY=1 at all of them."""
import functools
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

import disks
import small_os
from run import NOISE, TOOL, WORK, Site, sha
from testrig import netboot, os_tree, tally, wait
from testrig.commands import run

image_of = functools.cache(small_os.make)
SETTLE = "online; promenade settle"
ETCD = "disks: [{mount: /var/lib/etcd}],"
EVERY = "EVERY" in os.environ


class Node(Site):
    def setUp(self):
        self.disk = self.new_disk(360)
        self.use()

    def use(self, *others):
        self.machine = disks.Machine(self.servers, self.disk, *others)
        self.addCleanup(self.machine.done)

    def ask(self, variant, keys="", more="", rest=""):
        image = image_of(variant) if isinstance(variant, str) else variant
        self.role(image, f"disk: {{serial: S-vda}}, trialSeconds: 10, {keys}", f"node: {{installAgent: true}}\n{rest}", root=f"pivot: switch-root, {more}")

    def released(self):
        wait.until("the disks are unmounted", lambda: all(disk.is_free() for disk in self.machine.disks), 60, pause=0.02)

    def boot(self, pattern):
        boot = self.machine.boot().finish(120)
        self.released()
        self.assertTrue(re.search(pattern, boot.console, re.S), f"no /{pattern}/ in {boot.console[-5000:]}{boot.output}")
        return boot.console

    def held(self, text):
        boot = self.machine.boot()
        self.assertTrue(boot.await_text(text), boot.console[-4000:])
        boot.cut()
        self.released()
        return boot.console

    def put(self, number, files):
        with self.disk.mounted(number) as top:
            os_tree.write(top, files)

    def read(self, number, name):
        with self.disk.mounted(number) as top:
            return (top / name).read_text() if (top / name).exists() else None

    def on_disk(self, disk, name):
        (WORK / "data").mkdir(exist_ok=True)
        return run("unshare", "-m", "sh", "-c", f"mount {disk.loop} {WORK}/data && cat {WORK}/data/{name}")

    def state(self):
        return self.disk.slot_state()

    def install(self, script="", **keys):
        self.ask("one", **keys)
        self.boot("running one")
        self.put(5, {"boot.sh": script, "data": "kept"})


class Updates(Node):
    def test_two_updates_keep_the_identity_and_the_data(self):
        cni = f"cni: {{plugins: {{url: '{self.servers.base}/cni.tgz', sha256: '{self.servers.digest('cni.tgz')}', dir: /opt/cni/bin}}}}"
        cni += f"\nartifacts: [{{url: '{self.servers.base}/cni.tgz', sha256: '{self.servers.digest('cni.tgz')}', path: /opt/tree, unpack: true}}]"
        self.install(SETTLE + "; sleep 2; pidof promenade-guard || echo unguarded", rest=cni)
        files = {name: name for name in ("etc/ssh/ssh_host_rsa_key", "etc/kubernetes/pki/key", "opt/volumes/a", "data/b", "root/.bashrc", "usr/local/c")}
        self.put(3, {**files, "etc/by-hand": "lost"})
        files |= {name: self.read(3, name) for name in ("etc/machine-id", "etc/hostname")}
        for variant, slot in (("two", 4), ("three", 3)):
            self.ask(variant, rest=cni)
            self.boot(f"running {variant}.*works with its new OS.*unguarded")
            self.assertEqual(self.state()["slot"], str(slot))
            self.assertEqual({name: self.read(slot, name) for name in files}, files)
            self.assertEqual([self.read(slot, name) for name in ("etc/by-hand", "usr/local/of-image")], [None, variant])
            uuids = [run("blkid", "-p", "-sUUID", "-ovalue", f"{self.disk.loop}p{number}") for number in (slot, 7 - slot)]
            self.assertNotEqual(*uuids)
            self.assertEqual(self.read(slot, "boot/grub/grub.cfg"), f"root=UUID={uuids[0]}")
            run("e2fsck", "-fn", f"{self.disk.loop}p{slot}")
        os.remove(f"{self.servers.files}/role.yaml")
        self.assertNotIn("step=cni state=begin", self.boot("role=stale.*running three"))
        self.ask("one", "generation: 2")
        self.boot("running one")
        self.assertIsNone(self.read(5, "data"))

    def test_an_image_that_was_downloaded_beforehand_needs_no_server(self):
        """An artifact puts it where `promenade update` does."""
        self.install(SETTLE)
        image = image_of("two")
        download = f"artifacts: [{{url: '{self.serve(image)}', sha256: '{sha(image)}', path: /var/lib/promenade/next-boot/os-image, mode: '0600'}}]"
        self.ask("two", "keepImage: true", rest=download)
        self.boot("running one")
        self.ask("two", rest=download)
        os.remove(f"{self.servers.files}/image")
        self.boot("running two.*works with its new OS")

    def test_a_hang_is_rolled_back_once_without_the_server(self):
        self.install("grep -q one /usr/lib/variant || sleep 999; " + SETTLE)
        self.ask("two")
        self.boot("running two")
        self.assertIn("has not passed its trial", pathlib.Path(self.machine.path("kmsg")).read_text())
        os.remove(f"{self.servers.files}/role.yaml")
        self.boot("running one.*rolled back the update.*hung")
        self.ask("two")
        self.boot("keeps its OS: the OS update was rolled back.*running one")
        self.ask("one", more="root: {disk: {serial: S-vda}, partition: 4},")
        self.held("is the idle slot")
        self.ask("one")
        self.assertNotIn("rolled back", self.boot("running one"))

    def test_no_network_and_a_linked_directory(self):
        self.install("cat /usr/local/linked; promenade settle")
        self.put(3, {"usr/local/linked": "through the link"})
        with self.disk.mounted(3) as top:
            (top / "usr/local").rename(top / "local")
            (top / "usr/local").symlink_to("../local")
        self.ask("two")
        self.boot("running two.*through the link.*reboots into its previous OS")
        self.boot("running one.*rolled back the update.*no network")

    def test_images_that_are_not_written(self):
        self.install(SETTLE)
        self.ask("two", "keepImage: true")
        self.boot("running one")
        self.ask(disks.make_image(WORK / "made"))
        self.boot("running one.*rolled back.*only the node OS and images built like it")
        self.ask("two")
        self.serve(image_of("three"))
        self.boot("running one.*rolled back")
        self.assertNotIn(' TYPE="', run("blkid", "-p", self.disk.loop + "p4", status=None))

    def test_images_that_cannot_be_mirrored(self):
        self.use(self.new_disk(360, name="vdb"))
        for image, text in ((image_of("one", False), "initramfs cannot assemble"), (disks.make_image(WORK / "made"), "only the node OS")):
            self.ask(image, "mirror: true")
            self.held(text)
            self.assertEqual([disk.path.stat().st_blocks for disk in self.machine.disks], [0, 0])


class Data(Node):
    def test_data_moves_to_a_disk_and_survives_an_update_and_a_reinstallation(self):
        small, large, raw = (self.new_disk(mib, name=name) for mib, name in ((40, "vdb"), (320, "vdc"), (90, "vdd")))
        rules = "disks: [{filesystem: raw}, {disk: {pick: smallest}, mount: /var/lib/etcd}, {disk: {pick: largest}, mount: /srv/a, filesystem: xfs}],"
        self.use(small, large, raw)
        self.install(SETTLE + "; touch /srv/a/x /var/lib/etcd/x")
        self.put(5, {"lib/etcd/member/db": "etcd"})
        self.put(3, {"srv/a/file": "volume"})
        self.ask("two", more=rules)
        self.boot("running two.*/srv/a/x: Operation not permitted.*etcd/x: Operation not permitted")
        self.assertIsNone(self.read(5, "lib/etcd/member/db"))
        fstab = self.read(4, "etc/fstab")
        self.assertRegex(fstab, "/var/lib/etcd ext4 .*required-by=kubelet.*\n.*/srv/a xfs ")
        self.ask("one", "generation: 2", rules)
        self.boot("running one")
        self.assertEqual(self.read(3, "etc/fstab").splitlines()[1:], fstab.splitlines()[1:])  # /var is new
        self.assertEqual((self.on_disk(small, "member/db"), self.on_disk(large, "file"), raw.path.stat().st_blocks), ("etcd", "volume", 0))

    def test_links_to_a_data_disk_survive_an_update(self):
        self.use(self.new_disk(40, name="vdb"))
        rule = "disks: [{mount: /var/mnt}],"
        self.install(more=rule)
        with self.disk.mounted(3) as top:
            (top / "srv").rmdir()
            for name in ("data", "srv"):
                (top / name).symlink_to("/var/mnt")
        self.ask("two", more=rule)
        self.boot("running two")
        with self.disk.mounted(4) as top:
            self.assertEqual([os.readlink(top / name) for name in ("data", "srv")], ["/var/mnt"] * 2)

    def test_a_damaged_disk_is_not_mounted(self):
        data = self.new_disk(40, name="vdb")
        self.use(data)
        self.install(more=ETCD)
        with self.disk.mounted(3) as top:
            small_os.add_program(top, "/sbin/e2fsck", "sbin/e2fsck")
        with open(self.machine.path("setup"), "a") as setup:  # e2fsck's chroot does not have the mount that the link leads to
            setup.write(f'cp -a --remove-destination {data.loop} "$1/dev/vdb"\n')
        run("debugfs", "-w", "-f", "-", data.loop, input="mkdir member\nwrite /etc/passwd member/db\nunlink member\nssv state 2\n")
        self.assertNotIn("step=disks state=done", self.held("the disk for '/var/lib/etcd' cannot be used"))

    def test_a_used_disk_needs_approval(self):
        used = self.new_disk(40, name="vdb")
        run("mkfs.ext4", "-q", "-L", "backup", used.loop)
        self.use(used)
        before = sha(used.path.read_bytes())
        self.ask("one", more=ETCD)
        approval = re.search(r"add ('\w+') to os.erase", self.held("to os.erase"))[1]
        self.assertEqual(sha(used.path.read_bytes()), before)
        self.install(more=f"{ETCD} erase: [{approval}],")
        self.assertIn("step=disks state=already", self.boot("running one"))

    def test_an_unparsed_claim_protects_its_disk_and_survives(self):
        blank = self.new_disk(40, name="vdb")
        self.use(blank)
        self.install(more="disks: [{filesystem: raw}],")
        line = self.read(3, "etc/promenade/disks").replace("raw", "reserved-for-ceph")
        self.put(3, {"etc/promenade/disks": line})
        self.ask("one", more=ETCD)
        self.held("/dev/vdb may be reserved by a line of /etc/promenade/disks")
        self.assertEqual(blank.path.stat().st_blocks, 0)
        self.ask("one", more="disks: [{mount: /var/lib/etcd, disk: {serial: S-vdb}}],")
        self.boot("running one")
        self.assertRegex(self.read(3, "etc/promenade/disks"), f"^used .* /var/lib/etcd\n{re.escape(line)}$")

    def test_a_spare_replaces_a_missing_disk_only_by_name(self):
        first, spare = self.new_disk(40, name="vdb"), self.new_disk(40, name="vdc")
        self.use(first)
        self.install("touch /var/mnt/x", more="disks: [{mount: /var/mnt}],")
        self.use(first, spare)
        with open(self.machine.path("setup"), "a") as setup:
            setup.write('rm -r "$1/sys/block/vdb"\n')
        self.boot("the disk for '/var/mnt' is missing.*running one.*Operation not permitted")
        self.assertEqual(spare.path.stat().st_blocks, 0)
        self.ask("one", more="disks: [{mount: /var/mnt, disk: {serial: S-vdc}}],")
        self.boot("running one")
        self.assertIn(run("blkid", "-p", "-sUUID", "-ovalue", spare.loop).strip(), self.read(3, "etc/fstab"))


class Cuts(Node):
    def save(self, name):
        for disk in self.machine.disks:
            written = None
            while written != disk.sectors_written():
                written = disk.sectors_written()
                run("cp", disk.path, f"{disk.path}.{name}")

    def restore(self, name):
        for disk in self.machine.disks:
            disk.reread()
            run("cp", f"{disk.path}.{name}", disk.path)
            disk.reread()

    def cuts(self):
        """Stops a boot before each system call. Yields with each state that the disks had then, without the page cache."""
        boot, written, count, saved = self.machine.boot(FAULT_WHO="worker", FAULT_STOP_AT=0), None, 0, []
        while not boot.ended():
            try:
                worker = boot.children()[1]
                is_stopped = ") T " in pathlib.Path(f"/proc/{worker}/stat").read_text()
            except (OSError, IndexError):
                is_stopped = False
            if not is_stopped:
                time.sleep(0.001)
                continue
            if written != (written := [disk.sectors_written() for disk in self.machine.disks]):
                count += 1
                if EVERY or count % 25 == 3:
                    self.save(count)
                    saved.append(count)
            os.kill(worker, signal.SIGCONT)
        self.assertTrue(boot.finish().verdict is not None and "state=failed" not in boot.console and saved, boot.console)
        self.released()
        print(f"{len(saved)} of {count} states", flush=True)
        for number in saved:
            self.restore(number)
            for disk in self.machine.disks:
                os.remove(f"{disk.path}.{number}")
            yield number

    def use(self, *others):
        super().use(*others)
        self.machine.agent = str(netboot.TOP / "build/musl/promenade-fault")

    def check_proven(self, identity):
        """What a boot from the disk would start."""
        self.assertEqual((self.state()["slot"], self.read(3, "usr/lib/variant"), self.read(3, "etc/machine-id"), self.read(5, "data")),
                         ("3", "one", identity, "kept"))

    def test_update(self):
        self.install("cat /etc/machine-id /var/data")
        identity = self.read(3, "etc/machine-id")
        self.ask("two")
        for _ in self.cuts():
            self.check_proven(identity)
            self.boot(f"running {'one' if self.state()['phase'] == '2' else 'two'}\n{identity}kept")

    def test_rollback(self):
        self.install()
        identity = self.read(3, "etc/machine-id")
        self.ask("two")
        self.boot("running two")
        for _ in self.cuts():
            self.check_proven(identity)
            self.boot("keeps its OS.*running one")

    def test_verdict(self):
        self.install("online; FAULT_LOG=/var/effects promenade settle")
        self.ask("two")
        self.save("before")
        self.boot("works with its new OS")
        effects = self.read(5, "effects").split()
        numbers = [number for number, name in enumerate(effects, 1) if name in ("write", "fsync", "unlinkat")]
        for number in numbers if EVERY else numbers[-1:]:
            self.restore("before")
            self.put(5, {"boot.sh": f"online; FAULT_KILL_AT={number} promenade settle"})
            self.boot("running two")
            self.put(5, {"boot.sh": SETTLE + " && cat /var/data"})
            self.boot("running two\nkept" if self.state()["slot"] == "4" else "running one.*rolled back.*kept")

    def test_data_disk(self):
        data = self.new_disk(40, name="vdb")
        self.use(data)
        self.install()
        self.put(5, {"lib/etcd/db": "etcd"})
        self.ask("one", more=ETCD)
        for _ in self.cuts():
            self.assertEqual(self.on_disk(data, "db") if "etcd" in self.read(3, "etc/fstab") else self.read(5, "lib/etcd/db"), "etcd")
            self.assertNotIn("state=failed", self.boot("running one"))
            self.assertEqual((self.on_disk(data, "db"), self.read(5, "lib/etcd/db")), ("etcd", None))

    def test_kept_partition(self):
        def install(**faults):
            return subprocess.run([TOOL, WORK / "system", f"{self.servers.files}/role.yaml"], text=True, env=faults, capture_output=True, check=False).stdout
        self.disk = self.new_disk(1030, name="large")
        self.use()
        disks.make_folder(WORK / "system", self.disk)
        image, keep = disks.make_image(WORK / "made"), "generation: 2, keepPartitions: ['vol*']"
        self.role(image, "growToGiB: 1")
        install()
        run("sfdisk", "-q", "--append", "--no-reread", self.disk.loop, input="name=volumes\n")
        self.disk.reread()
        pathlib.Path(self.disk.loop + "p2").write_bytes(NOISE[:3 << 20])
        partitions = self.disk.table()["partitions"]
        self.role(image, "generation: 2, keepPartitions: [Volumes]")
        self.assertIn("keeps NOTHING, and does not match 'root', 'volumes'", install())
        self.role(image_of("one", slot_mib=341), keep)
        self.assertIn("keepPartitions begins at 1026 MiB", install())
        self.role(image, keep)
        self.save("before")
        install(FAULT_LOG=f"{WORK}/effects")
        for number in range(1, len((WORK / "effects").read_text().split()) + 1):
            self.restore("before")
            install(FAULT_KILL_AT=str(number))
            self.disk.reread()
            said = install()
            self.assertIn("has generation 2", install(), said)
            self.assertEqual(self.disk.table()["partitions"], partitions)
            self.assertEqual(sha(pathlib.Path(self.disk.loop + "p2").read_bytes()[:3 << 20]), sha(NOISE[:3 << 20]))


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
