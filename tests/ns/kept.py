# SPDX-License-Identifier: MIT
"""Boots of a machine that somebody has given a second disk, with a role of his on it. Part of boot.py."""
import base64
import os
import pathlib
import shutil
import subprocess
import tty

from testrig import netboot, os_tree, x509
from testrig.commands import run

MAC = "52:54:00:12:34:56"
HUGE = str(2**64 - 1)
PINNED = f"cluster: {{action: none, caCertHashes: ['sha256:{'0' * 64}']}}\n"
TENANT = """apiVersion: promenade/v1
kind: Role
name: node-1
checks: {nic: {broadcom: ignore}}
os: {root: {label: %s}}
node: {files: [{path: /etc/motd, content: "a tenant's"}]}
"""


def put(place, path, text, owner=0):
    full = os.path.join(place, path)
    os.makedirs(os.path.dirname(full), exist_ok=True)
    with open(full, "w", encoding="ascii") as out:
        out.write(text)
    os.chown(full, owner, owner)


def put_record(place, label="data", owner=0):
    put(place, "etc/promenade/role.yaml", TENANT % label, owner)
    put(place, "etc/promenade/serial", HUGE + "\n", owner)


def put_os(place, label="data"):
    for name in ("dev", "proc", "sys", "run"):
        os.makedirs(os.path.join(place, name))
    put(place, "etc/os-release", "ID=debian\n")
    put_record(place, label)


def os_of_tenant(place):
    put_os(place)
    os.chown(place, 1000, 1000)


def folder_of_tenant(place):
    put_record(place)
    os.chown(place + "/etc/promenade", 1000, 1000)


def links(place):
    put_record(place)
    os.rename(place + "/etc/promenade", place + "/home")
    os.chown(place + "/home", 1000, 1000)
    os.symlink("/home", place + "/etc/promenade")


def links_and_pipes(place):
    os.makedirs(place + "/etc/promenade")
    os.symlink("/proc/1/environ", place + "/etc/promenade/role.yaml")
    os.mkfifo(place + "/etc/promenade/serial")


def subvolume(place):
    run("btrfs", "subvolume", "create", place + "/@")
    os_of_tenant(place + "/@")


# The file system, and what is on it: none of them can be taken for the machine's OS.
DISKS = [("ext4", lambda place: put_record(place, owner=1000)), ("xfs", put_record), ("ext2", put_os), ("vfat", None),
         ("btrfs", subvolume), ("ext4", os_of_tenant), ("ext4", folder_of_tenant), ("ext4", links),
         ("ext4", links_and_pipes), ("ext4", lambda place: put_record(place, "root"))]


class KeptRoles:
    def make_data(self, kind, fill):
        """An image of a data disk."""
        data = self.machine.path("data")
        with open(data, "wb") as out:
            out.truncate((64 if kind in ("ext2", "ext4", "vfat") else 320) * netboot.MIB)
        run(f"mkfs.{kind}", *(["-q"] if kind != "vfat" else []), "-n" if kind == "vfat" else "-L", "data", data)
        if fill:
            with netboot.mounted(data, self.machine.path("root")) as place:
                fill(place)
        return data

    def server_is_off(self):
        self.servers.stop("nginx")
        self.addCleanup(self.servers.start, "nginx")

    def check_stale(self, boot):
        self.check_prepared(boot)
        self.assertRegex(boot.console, "role=stale: .*serial 7")
        self.assertEqual(boot.verdict["motd"], ["prepared 7"])

    def test_a_site_from_an_old_backup_rolls_nothing_back(self):
        def boot_from_site(serial, history, name="node-1"):
            self.servers.role(serial=serial)
            role = pathlib.Path(self.servers.files, "role.yaml")
            text = role.read_text().replace("node-1", name) + PINNED
            os_tree.write(self.servers.files, {"history": history, "roles/serial/node.yaml": text})
            role.unlink()
            boot = self.boot(f"promenade.role={self.servers.base}/roles/serial/node.yaml").finish()
            self.check_prepared(boot)
            self.assertEqual("is older than the cluster" in boot.console, boot.verdict["motd"] != [f"prepared {serial}"], boot.console)
            return boot.verdict["motd"]

        self.assertEqual(boot_from_site(7, "base=10\nrevision=20\n"), ["prepared 7"])
        self.assertEqual(boot_from_site(8, "base=10\nrevision=30\n", name="former"), ["prepared 7"])
        self.assertEqual(boot_from_site(8, "base=40\n"), ["prepared 8"])

    def test_data_disk_decides_nothing(self):
        """A tenant writes a role and the highest serial to a disk that pods use."""
        self.prepare()
        detach = self.machine.add_disk(self.make_data("ext4", put_os))
        boot = self.boot().finish()
        detach()
        self.check_prepared(boot)
        self.assertRegex(boot.console, "step=role state=accepted .*serial 7")
        self.server_is_off()
        for kind, fill in DISKS:
            with self.subTest(kind=kind, fill=getattr(fill, "__name__", "")):
                detach = self.machine.add_disk(self.make_data(kind, fill))
                try:
                    self.check_stale(self.boot().finish())
                finally:
                    detach()
        self.check_tree()

    def test_data_disk_that_is_removable(self):
        self.prepare()
        self.server_is_off()
        self.addCleanup(self.machine.add_disk(self.make_data("ext4", put_os)))
        put(self.machine.folder, "removable", "1\n")
        self.check_stale(self.boot().finish())

    def test_data_disk_with_an_os_waits_for_a_server(self):
        """Whoever has a whole disk can make an OS there, and nothing proves the machine's own role."""
        self.prepare()
        self.servers.stop("nginx")
        self.addCleanup(self.machine.add_disk(self.make_data("ext4", put_os)))
        boot = self.boot()
        self.assertTrue(boot.await_text("nothing proves which one"), boot.console)
        self.servers.start("nginx")
        self.check_prepared(boot.finish())
        self.assertRegex(boot.console, "step=role state=accepted .*serial 7")

    def test_data_disk_with_an_os_against_a_tpm(self):
        """The unsigned role came over HTTPS, and the machine's TPM proves it."""
        if not shutil.which("swtpm"):
            self.skipTest("no swtpm here")
        ends = os.openpty()
        tty.setraw(ends[1])
        tpm = subprocess.Popen(["swtpm", "chardev", "--tpm2", "--tpmstate", f"dir={self.machine.folder}", "--fd",
                                str(ends[0]), "--flags", "not-need-init,startup-clear"], pass_fds=[ends[0]])
        self.addCleanup(lambda: (tpm.terminate(), tpm.wait(), os.close(ends[0]), os.close(ends[1])))
        put(self.machine.folder, "tpm", os.ttyname(ends[1]))
        self.check_prepared(self.boot().finish())
        self.server_is_off()
        self.addCleanup(self.machine.add_disk(self.make_data("ext4", put_os)))
        self.check_stale(self.boot().finish())

    def sign(self, key, *more):
        """The server's role, signed for this machine."""
        role = os.path.join(self.servers.files, "role.yaml")
        with open(role, "a", encoding="ascii") as out:
            out.write("notAfter: 2099-01-01T00:00:00Z\n" + "".join(more))
        run("openssl", "dgst", "-sha256", "-sign", key, "-out", role + ".sig", role)
        self.addCleanup(lambda: os.path.exists(role + ".sig") and os.remove(role + ".sig"))
        return role

    def test_source_is_left_for_updates(self):
        """No cluster answers, but that step comes later."""
        put(self.machine.folder, "policy.conf", f"role-server {netboot.SERVER}\nunsigned-http yes\n")
        os.mkdir(self.machine.path("keys"))
        run("sh", "-ec", 'openssl ecparam -name prime256v1 -genkey | openssl ec -pubout -out "$0"', self.machine.path("keys/a.pem"))
        with open(os.path.join(self.servers.files, "role.yaml"), "r+", encoding="ascii") as out:
            text = out.read().replace("\nnode:\n", "\nnode:\n  kubelet: {binary: /usr/local/bin/tool}\n")
            out.seek(0)
            out.write(text + f"cluster: {{action: join, endpoint: 'https://{netboot.SERVER}:1', update: {{}}, "
                      f"caCertHashes: ['sha256:{64 * '0'}']}}\n")
        self.machine.query = "?arch={arch}"
        boot = self.boot()
        self.assertTrue(boot.await_text("step=timer state=done", 30), boot.console)
        boot.cut()
        left = {path.removeprefix("etc/promenade/source/"): found for path, found in self.machine.texts().items() if "/source/" in path}
        self.assertEqual({mode for mode, _ in left.values()}, {0o600})
        self.assertIn(f"url {self.servers.base}/role.yaml?arch={os.uname().machine}\n", left["request"][1])
        self.assertRegex(left["policy.conf"][1], f"(?s)unsigned-http yes.*role-server {netboot.SERVER}")
        for copy, original in (("ca.pem", "ca/ca.pem"), ("keys/all.pem", "keys/a.pem")):
            with open(self.machine.path(original), encoding="ascii") as text:
                self.assertIn(text.read(), left[copy][1])

    def test_data_disk_with_signed_roles(self):
        """The image requires signatures. The tenant has old roles of this machine and those of its neighbours."""
        key, keys = self.machine.path("key"), self.machine.path("keys")
        os.mkdir(keys)
        x509.new_signer(key, keys + "/site.pem")
        put(self.machine.folder, "policy.conf", "require-signature yes\n")
        # A NIC that `match` knows; the links of the rig have no hardware.
        put(self.machine.folder, "net/eth0/address", MAC + "\n")
        put(self.machine.folder, "net/eth0/flags", "0x1002\n")
        os.mkdir(self.machine.path("net/eth0/device"))
        stolen = []
        for serial, label, mac in ((3, "data", MAC), (9, "data", "52:54:00:00:00:01"), (7, "root", MAC)):
            self.servers.role(serial=serial, label=label)
            role = self.sign(key, f'match: {{mac: "{mac}"}}\n')
            with open(role, "rb") as text, open(role + ".sig", "rb") as signature:
                stolen.append((text.read(), signature.read()))
        boot = self.boot().finish()
        self.check_prepared(boot)
        self.assertRegex(boot.console, "step=role state=accepted .*signed, serial 7")
        self.server_is_off()
        for text, signature in stolen:
            def fill(place, text=text, signature=signature):
                put_os(place)
                put(place, "etc/promenade/role.yaml", text.decode())
                put(place, "etc/promenade/proof", "signature " + base64.b64encode(signature).decode() + "\n")
            detach = self.machine.add_disk(self.make_data("ext4", fill))
            self.check_stale(self.boot().finish())
            detach()
        # Without its signature the machine's own role is not applied, but its OS is known.
        with self.machine.mounted() as root:
            os.remove(root + "/etc/promenade/proof")
        self.check_entered(self.boot().finish(), "")
