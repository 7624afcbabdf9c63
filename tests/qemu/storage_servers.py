# SPDX-License-Identifier: MIT
"""A real iSCSI target (tgt) and a real NFS server (NFS-Ganesha), from Debian 13's packages. Needs root and a mount namespace."""
import pathlib
import sys

from testrig import TOP, commands, container, os_tree, wait
from testrig.commands import run

sys.path.append(str(TOP / "tests/cluster/images"))
import images  # noqa: E402

TARGET, EXPORT = "iqn.2026-01.example:volumes", "/export"
# A request over UDP gets no answer, and sends NFS-Ganesha into an endless loop.
GANESHA = f"""NFS_CORE_PARAM {{ Protocols = 3, 4; Enable_RQUOTA = false; Enable_UDP = false; mount_path_pseudo = true; allow_set_io_flusher_fail = true; }}
NFSV4 {{ Graceless = true; Only_Numeric_Owners = true; }}
NFS_KRB5 {{ Active_krb5 = false; }}
EXPORT {{ Export_Id = 1; Path = {EXPORT}; Pseudo = {EXPORT}; Access_Type = RW; Squash = No_Root_Squash; SecType = sys; FSAL {{ Name = VFS; }} }}
"""


def tree():
    return images.debian_tree(("tgt", "nfs-ganesha", "nfs-ganesha-vfs", "rpcbind", "netbase"))


class Servers:
    """`enter` is the start of a command that runs the rest in the servers' network namespace. LUN 1 and 2 are blank disks."""

    def __init__(self, work, enter=()):
        work.mkdir()
        container.mount_overlay(tree(), work)
        self.root, self.enter = work / "root", (*enter, "chroot", work / "root")
        os_tree.write(self.root, {"etc/ganesha.conf": GANESHA, "etc/passwd": "root:x:0:0::/:/\n_rpc:x:100:0::/:/\n", "etc/hosts": "127.0.0.1 localhost\n",
                                  **dict.fromkeys(("dev", "proc", "run/rpcbind", "run/tgtd", "var/lib/nfs/ganesha", EXPORT[1:]))})
        for link, target in (("var/run", "/run"), ("etc/mtab", "/proc/mounts")):
            run("ln", "-sfn", target, self.root / link)
        for name in ("dev", "proc"):
            run("mount", "--rbind", f"/{name}", self.root / name)
        run("mkfs.ext4", "-q", work / "export", "32M")  # NFS-Ganesha exports no tmpfs
        run("mount", "-o", "loop", work / "export", self.root / EXPORT[1:])
        self.log, self.processes = work / "log", []
        self.start("/usr/sbin/rpcbind", "-f")
        self.start("/usr/sbin/tgtd", "-f")
        wait.until(lambda: commands.tail(self.log), lambda: "State: ready" in self.tgtadm("--mode system --op show", status=None), 30)
        self.tgtadm(f"--mode target --op new --tid 1 --targetname {TARGET}")
        for lun in (1, 2):
            run("truncate", "-s", "64M", self.root / f"lun{lun}")
            self.tgtadm(f"--mode logicalunit --op new --tid 1 --lun {lun} --backing-store /lun{lun}")
        self.tgtadm("--mode target --op bind --tid 1 --initiator-address ALL")
        self.start("/usr/bin/ganesha.nfsd", "-F", "-L", "STDERR", "-f", "/etc/ganesha.conf", "-p", "/run/ganesha.pid")
        wait.until(lambda: commands.tail(self.log, 40), lambda: "NFS SERVER INITIALIZED" in self.log.read_text(), 60, process=self.processes[-1])
        assert "Could not create export" not in self.log.read_text(), commands.tail(self.log, 40)

    def start(self, *words):
        self.processes.append(commands.start(*self.enter, *words, log=self.log))

    def tgtadm(self, words, **more):
        return commands.output(*self.enter, "/usr/sbin/tgtadm", "--lld", "iscsi", *words.split(), **more)

    def read_nfs(self, name):
        path = pathlib.Path(self.root, EXPORT[1:], name)
        return path.read_text() if path.exists() else ""

    def read_iscsi(self, name):
        """From the ext4 on LUN 1."""
        return run("debugfs", "-R", f"cat /{name}", self.root / "lun1", status=None)

    def stop(self):
        for process in self.processes:
            commands.kill(process)
