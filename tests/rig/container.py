# SPDX-License-Identifier: MIT
"""A machine that boots a real OS tree in seconds: its systemd runs as PID 1 in namespaces and a cgroup. Needs root."""
import contextlib
import os
import pathlib
import tempfile

from . import commands, namespace, wait

# $1 is the root, with the file `console` beside it, and $2 has the arguments of init. The OS cannot change the host's
# modules, clock or sysctls, except those of its network namespace.
INIT = r"""
cd "$1"
mount -t proc proc proc
mount -t tmpfs -o mode=755 tmpfs run
mkdir run/net
mount --bind proc/sys/net run/net
mount --bind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount --move run/net proc/sys/net
rmdir run/net
[ ! -e proc/sysrq-trigger ] || mount --bind /dev/null proc/sysrq-trigger
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs tmpfs tmp
# Where an engine keeps images must be able to hold an overlay of its own.
mkdir -p var/lib/containerd
mount -t tmpfs tmpfs var/lib/containerd
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
for name in null zero full random urandom tty; do touch dev/$name; mount --bind /dev/$name dev/$name; done
ln -s /proc/self/fd dev/fd
ln -s fd/0 dev/stdin; ln -s fd/1 dev/stdout; ln -s fd/2 dev/stderr
touch dev/console; mount --bind "$1/../console" dev/console
exec env -i container=promenade PATH=/usr/sbin:/usr/bin:/sbin:/bin \
    setpriv --bounding-set=-sys_time,-sys_module,-sys_rawio chroot . /sbin/init $2
"""


def mount_overlay(tree, folder):
    """Mounts folder/root as a writable view of a cached OS tree. The changes are kept in folder/disk."""
    for name in ("disk", "work", "root"):
        os.makedirs(f"{folder}/{name}", exist_ok=True)
    commands.run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={tree},upperdir={folder}/disk,workdir={folder}/work",
                 f"{folder}/root")


def cgroups():
    """Where cgroup2 is mounted, or None."""
    mounts = map(str.split, pathlib.Path("/proc/self/mounts").read_text().splitlines())
    return next((words[1] for words in mounts if words[2] == "cgroup2"), None)


class Container:
    """One boot, in the network of a namespace.Host. `script` gets the arguments, prepares the mounts and executes init."""

    def __init__(self, host, *arguments, script=INIT, log=None):
        self.cgroup = pathlib.Path(tempfile.mkdtemp(prefix="promenade-", dir=cgroups()))
        self.cgroup.chmod(0o755)
        self.process = commands.start(*host.inside(
            "sh", "-ec", 'echo 0 >"$0/cgroup.procs"; exec "$@"', self.cgroup,
            *namespace.new("pid", "mount", "uts", "ipc", "cgroup"), "sh", "-ec", script, "sh", *arguments), log=log)

    def init(self):
        """The process ID of init, or None while the script runs and after the OS has stopped."""
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            for child in pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split():
                if pathlib.Path(f"/proc/{child}/comm").read_text().strip() in ("systemd", "init"):
                    return child
        return None

    def call(self, *words, **more):
        """Runs a command in the OS, like commands.output()."""
        init = wait.until("init runs", self.init, process=self.process)
        return commands.output("nsenter", "--target", init, "--all", "--root", "--wd", *words, **more)

    def cut_power(self):
        (self.cgroup / "cgroup.kill").write_text("1")
        commands.kill(self.process)
        wait.until("the processes of the OS exit", lambda: "populated 0" in (self.cgroup / "cgroup.events").read_text())
        for folder, _, _ in os.walk(self.cgroup, topdown=False):
            os.rmdir(folder)
