#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`promenade apply` on an installed OS in which files are FIFOs, sockets or devices: it must neither
wait for one nor stop for it. Where that OS has SELinux, it is told to label what was written.

usage: special.py [PROMENADE]   (default: the host build's, with sanitizers)"""
import os
import socket
import stat
import subprocess
import sys
import tempfile

from testrig import namespace, tally

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
AGENT = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else os.path.join(TOP, "build/host/promenade")

TREE = {
    "etc/os-release": 'ID=debian\nVERSION_ID="13"\n',
    "etc/selinux/config": "SELINUX=enforcing\n",
    "etc/systemd/system/docker.service": "[Service]\nEnvironmentFile=/etc/default/docker\n"
                                         "ExecStart=/usr/sbin/dockerd $DOCKER_OPTS\n",
    "usr/lib/systemd/systemd": "#!/bin/true\n",
    "usr/sbin/dockerd": "#!/bin/true\n",
}
DIRECTORIES = ["proc", "sys", "dev", "run", "tmp", "etc/systemd/network"]
# What the steps read, change or add to.
SPECIAL = ["etc/default/docker", "etc/docker/daemon.json", "etc/fstab", "etc/hostname", "etc/hosts",
           "etc/initramfs-tools/conf.d/resume", "etc/promenade/made", "etc/promenade/serial",
           "etc/sysctl.conf", "etc/sysctl.d/50-site.conf", "etc/systemd/network/50-site.network",
           "etc/systemd/system/docker.service.d/50-site.conf", "etc/systemd/zram-generator.conf",
           "var/lib/dpkg/status", "var/lib/promenade/journal"]

ROLE = """apiVersion: promenade/v1
kind: Role
name: node-1
serial: 7
checks:
  nic: {broadcom: ignore}
os:
  root: {label: root}
  pivot: reboot
node:
  swap: disabled
  pinAddress: false
  installAgent: false
  engine: {name: docker, storageDriver: overlay2}
  sysctl: {vm.max_map_count: "262144"}
"""


def fifo(path):
    os.mkfifo(path)


def listening(path):
    """A path of a socket is short: the folder is entered."""
    os.chdir(os.path.dirname(path))
    with socket.socket(socket.AF_UNIX) as made:
        made.bind(os.path.basename(path))
    os.chdir("/")


def device(path):
    """Like /dev/full: each write fails, each read gives zeros for ever."""
    os.mknod(path, stat.S_IFCHR | 0o600, os.makedev(1, 7))


def problem_of(make):
    with tempfile.TemporaryDirectory(prefix="special.") as scratch:
        target, role = os.path.join(scratch, "root"), os.path.join(scratch, "role.yaml")
        for name in DIRECTORIES + [os.path.dirname(name) for name in [*TREE, *SPECIAL]]:
            os.makedirs(os.path.join(target, name), exist_ok=True)
        for path, text in [(os.path.join(target, name), text) for name, text in TREE.items()] + [(role, ROLE)]:
            with open(path, "w", encoding="ascii") as out:
                out.write(text)
            os.chmod(path, 0o755)
        for name in SPECIAL:
            make(os.path.join(target, name))
        try:
            done = subprocess.run(
                [*namespace.new("mount"), "sh", "-c",
                 'mount -t tmpfs none /run && exec "$@"', "sh", AGENT, "apply", "--root", target, role],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                errors="replace", timeout=60, check=False)
        except subprocess.TimeoutExpired as error:
            return "it waits: " + (error.stdout or b"").decode(errors="replace")[-600:]
        if done.returncode:
            return f"exit {done.returncode}: {done.stdout[-600:]}"
        if "'/var/lib/promenade/journal': it is a FIFO, a socket or a device" not in done.stdout:
            return "not a word about the journal: " + done.stdout[-600:]
        if not os.path.exists(os.path.join(target, ".autorelabel")):
            return "nothing labels the new files: " + done.stdout[-600:]
        return None


def main():
    tally.require(os.geteuid() == 0, "only root makes devices and namespaces")
    for make in (fifo, listening, device):
        tally.add(make.__name__, problem_of(make))
    tally.finish()


if __name__ == "__main__":
    main()
