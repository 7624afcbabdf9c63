# SPDX-License-Identifier: MIT
"""Linux namespaces for a command, for the running program, or for a host that several commands share.

A kind is one of net, mount, pid, uts, ipc and cgroup. "proc" is a PID namespace with its own /proc. "user" maps the
caller to root, which users other than root always need."""
import contextlib
import ctypes
import os
import subprocess
import sys

from .commands import LIBC, kill, run, start

CLONE_NEWNET = 0x40000000
OPTIONS = {"user": ["--map-root-user"], "pid": ["--pid", "--fork", "--kill-child"],
           "proc": ["--pid", "--fork", "--kill-child", "--mount-proc"]}
ENTERED = "TESTRIG_ENTERED"
PROGRAM = os.path.abspath(sys.argv[0])


def new(*kinds):
    """The arguments that go before a command to run it in new namespaces."""
    kinds = dict.fromkeys(["user", *kinds] if os.geteuid() else kinds)
    return ["unshare", *(option for kind in kinds for option in OPTIONS.get(kind, [f"--{kind}"]))]


def is_entered():
    return os.environ.get(ENTERED) == PROGRAM


def enter(*kinds):
    """Executes this program again in new namespaces, unless it already runs there. Loopback is up."""
    if not is_entered():
        os.execvpe("unshare", [*new(*kinds), sys.executable, *sys.argv], {**os.environ, ENTERED: PROGRAM})
    if "net" in kinds:
        run("ip", "link", "set", "lo", "up", env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"})


def run_again(*arguments, timeout=None, **variables):
    """Runs this program with other arguments and with a network, mounts and processes of its own, which end with it.
    Returns whether it has succeeded, and its output."""
    done = subprocess.run([*new("net", "mount", "proc"), "sh", "-ec", 'PATH=$PATH:/usr/sbin:/sbin ip link set lo up; exec "$@"',
                           "sh", sys.executable, PROGRAM, *arguments], env={**os.environ, **variables}, timeout=timeout,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", check=False)
    return done.returncode == 0, done.stdout


def join_network(file):
    if LIBC.setns(file.fileno(), CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "setns")


class Host:
    """A network namespace, and others of the given kinds, that a sleeping process keeps alive. Needs root."""

    def __init__(self, *kinds):
        self.kinds = ("net", *kinds)
        self.holder = start(*new(*self.kinds), "sh", "-ec", "ip link set lo up; echo ready; exec sleep infinity",
                            stdout=subprocess.PIPE)
        self.pid = self.holder.pid
        with self.holder.stdout:
            if self.holder.stdout.readline() != b"ready\n":
                raise AssertionError("cannot create a network namespace: this test needs root and the package iproute2")

    def inside(self, *words):
        """The arguments of a command on this host."""
        return ["nsenter", f"--target={self.pid}", *(f"--{kind}" for kind in self.kinds), "--", *map(str, words)]

    def run(self, *words, **more):
        return run(*self.inside(*words), **more)

    def plug(self, link, bridge, address):
        """Connects this host's eth0, with that address, to a bridge in the caller's network."""
        run("ip", "link", "add", link, "master", bridge, "up", "type", "veth", "peer", "name", "eth0", "netns", self.pid)
        self.run("sh", "-ec", f"ip address add {address} dev eth0; ip link set eth0 up")

    @contextlib.contextmanager
    def entered(self):
        """Moves the calling thread into this network. Its sockets, threads and child processes stay there."""
        with open("/proc/thread-self/ns/net", "rb") as home, open(f"/proc/{self.pid}/ns/net", "rb") as network:
            join_network(network)
            try:
                yield
            finally:
                join_network(home)

    def close(self):
        kill(self.holder)
