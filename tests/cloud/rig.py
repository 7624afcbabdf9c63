# SPDX-License-Identifier: MIT
"""A cloud VM in seconds: Debian's own systemd and cloud-init in namespaces. Its disk is an overlay of the tree
that tree.sh makes, its NoCloud seed comes over HTTP from server.py in its own network namespace, where there
is only the loopback device. A program that uses this runs itself again in a mount namespace: enter()."""
import functools
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.dirname(os.path.dirname(HERE))
BUILD = os.environ.get("BUILD", os.path.join(TOP, "build"))
AGENT = os.path.join(BUILD, "promenade")
SUITE = os.environ.get("SUITE", "trixie")  # of Debian
NOCLOUD = {"bookworm": "nocloud-net"}.get(SUITE, "nocloud")  # over HTTP; cloud-init 24.1 made them one
SITE = "promenade.test"
LOCK = threading.Lock()
BOOT_SECONDS = 180  # for what takes 5 on an idle machine

# $1 the machine's folder, $2 server.py, $3 a Python, then the words of the kernel's command line.
NETWORK = r"""
set -e
ip link set lo up
rm -f "$1/listening"
"$3" "$2" "$1" >"$1/server.log" 2>&1 </dev/null &
until [ -e "$1/listening" ]; do kill -0 $!; sleep 0.05; done
echo 0 >"$4/cgroup.procs"
root=$1/root words=$5
exec unshare --pid --fork --mount --uts --ipc --cgroup --kill-child=SIGKILL sh -c "$6" sh "$root" "$words"
"""
# Nothing of the host can be changed: no module, no clock, no sysctl but those of the network namespace.
INIT = r"""
set -e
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

# What an image may have and a start of which must be seen: name -> further lines of the unit.
STAND_INS = {"containerd": "", "kubelet": "After=containerd.service\n",
             "docker": "Requires=docker.socket\nAfter=docker.socket\n"}
UNIT = """[Unit]
{more}[Service]
ExecStart=/bin/sleep infinity
[Install]
WantedBy=multi-user.target
"""
SOCKET = "[Socket]\nListenStream=/run/docker.sock\n[Install]\nWantedBy=sockets.target\n"


def run(*words, seconds=BOOT_SECONDS, **more):
    """Output of a command that must succeed."""
    done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", timeout=seconds, check=False, **more)
    if done.returncode:
        raise RuntimeError(f"{' '.join(words)}: exit status {done.returncode}: {done.stdout.strip()}")
    return done.stdout


def enter():
    """Runs this program again where its mounts are its own. A sentence where that cannot be."""
    if os.geteuid():
        return "only root may mount a disk and start systemd"
    if os.environ.get("CLOUD_RIG"):
        return None
    probe = "mount -t cgroup2 none /mnt && mkdir /mnt/promenade-probe && rmdir /mnt/promenade-probe"
    done = subprocess.run(["unshare", "--mount", "--pid", "--net", "--fork", "sh", "-c", probe], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)
    if done.returncode:
        return f"no machine in namespaces here: {done.stdout.strip()}"
    os.execvpe("unshare", ["unshare", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child=SIGKILL",
                           sys.executable, *sys.argv],
               {**os.environ, "CLOUD_RIG": "1"})


class Site:
    """What all machines have: the tree, a CA, a cgroup, and room for disks. Gone with the mount namespace."""

    def __init__(self):
        self.folder = folder = "/run/promenade-cloud"
        run("mount", "-t", "tmpfs", "tmpfs", "/run")
        os.mkdir(folder)
        self.tree = run(os.path.join(HERE, "tree.sh"), SUITE, seconds=900).splitlines()[-1]
        self.cgroups = self.path("cgroup")
        os.mkdir(self.cgroups)
        run("mount", "-t", "cgroup2", "none", self.cgroups)
        self.make_certificates()

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def make_certificates(self):
        new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
               "-days", "7"]
        run(*new, "-subj", "/CN=site CA", "-keyout", self.path("ca.key"), "-out", self.path("ca.pem"),
            "-addext", "keyUsage=critical,keyCertSign")
        run(*new, "-subj", f"/CN={SITE}", "-keyout", self.path("key.pem"), "-out", self.path("crt.pem"),
            "-CA", self.path("ca.pem"), "-CAkey", self.path("ca.key"), "-addext", f"subjectAltName=DNS:{SITE}",
            "-addext", "basicConstraints=critical,CA:FALSE")


@functools.lru_cache(maxsize=None)
def made_site():
    return Site()


def site():
    """The one that all tests share."""
    with LOCK:
        return made_site()


class Machine:
    """A disk and the site around it; boot() as often as wanted."""

    def __init__(self, site, name, disk=None):
        self.site, self.name, self.process, self.cgroup = site, name, None, None
        self.folder = site.path(name)
        self.root = self.path("root")
        for part in ("files", "root", "work"):
            os.makedirs(self.path(part))
        if disk:
            run("cp", "-a", disk.path("disk"), self.path("disk"))
        else:
            os.mkdir(self.path("disk"))
        run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={site.tree},upperdir={self.path('disk')},"
            f"workdir={self.path('work')}", self.root)
        with open(self.path("server.pem"), "w", encoding="ascii") as out:
            for part in ("key.pem", "crt.pem"):
                with open(site.path(part), encoding="ascii") as text:
                    out.write(text.read())
        if not disk:
            self.install_stand_ins()

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def write(self, name, text):
        """A file of the machine's disk."""
        path = os.path.join(self.root, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as out:
            out.write(text)

    def read(self, name):
        with open(os.path.join(self.root, name), encoding="utf-8") as file:
            return file.read()

    def serve(self, name, text):
        with open(self.path("files", name), "w", encoding="utf-8") as out:
            out.write(text)

    def install_stand_ins(self):
        for name, more in STAND_INS.items():
            self.write(f"etc/systemd/system/{name}.service", UNIT.format(more=more))
        self.write("etc/systemd/system/docker.socket", SOCKET)
        self.write("etc/hosts", f"127.0.0.1 localhost {SITE}\n")
        run("systemctl", "--root", self.root, "enable", "docker.socket", *STAND_INS)
        run("systemctl", "--root", self.root, "mask", "console-getty")
        self.write("etc/cloud/cloud.cfg.d/90-rig.cfg", "locale: false\n")  # the tree has none

    def seed(self, **words):
        """As `make seed`: what the machine finds at its next boot."""
        run(os.path.join(TOP, "cloud-init/seed.sh"), f"OUT={self.path('files/seed')}",
            *[f"{name}={value}" for name, value in words.items()])

    def boot(self):
        """Starts it; wait() for the end of cloud-init."""
        self.cgroup = tempfile.mkdtemp(prefix="promenade-", dir=self.site.cgroups)
        open(self.path("requests"), "w", encoding="ascii").close()
        with open(self.path("console"), "wb") as console:
            self.process = subprocess.Popen(
                ["unshare", "--net", "sh", "-c", NETWORK, "sh", self.folder, os.path.join(HERE, "server.py"),
                 sys.executable, self.cgroup, f"ds={NOCLOUD};s=http://{SITE}/seed/", INIT],
                stdin=subprocess.DEVNULL, stdout=console, stderr=console, start_new_session=True)
        self.until(lambda: self.call("systemctl", "is-system-running") not in ("", "offline", "unknown"),
                   "systemd does not answer")

    def init(self):
        """Process id of its init, or None."""
        try:
            with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children", encoding="ascii") as file:
                children = file.read().split()
            for child in children:
                with open(f"/proc/{child}/comm", encoding="ascii") as file:
                    if file.read().strip() in ("systemd", "init"):
                        return child
        except (FileNotFoundError, ProcessLookupError):
            pass  # a program that comes before init has ended
        return None

    def call(self, *words):
        """What a command inside prints, whatever its status; "" while there is no system."""
        init = self.init()
        if not init:
            return ""
        done = subprocess.run(["nsenter", "--target", init, "--all", "--root", "--wd", *words], text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              errors="replace", timeout=BOOT_SECONDS, check=False)
        return done.stdout.strip()

    def until(self, condition, what):
        end = time.monotonic() + BOOT_SECONDS
        while not condition():
            if time.monotonic() > end or self.process.poll() is not None:
                raise RuntimeError(f"{self.name}: {what}\n{self.console()[-4000:]}")
            time.sleep(0.1)

    def wait(self):
        """Until cloud-init has come to its end; its status, --long."""
        self.call("cloud-init", "status", "--wait")
        return self.call("cloud-init", "status", "--long")

    def kill(self):
        """A power cut; what was written stays."""
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.process = None
        for _ in range(200):
            for folder, _, _ in os.walk(self.cgroup, topdown=False):
                try:
                    os.rmdir(folder)
                except OSError:  # its processes are still being ended
                    time.sleep(0.05)
            if not os.path.exists(self.cgroup):
                return

    def console(self):
        with open(self.path("console"), encoding="utf-8", errors="replace") as log:
            return log.read()

    def requests(self, pattern=""):
        """Lines of server.py since the machine was started."""
        with open(self.path("requests"), encoding="utf-8") as log:
            return [line for line in log.read().splitlines() if re.search(pattern, line)]

    def times(self, unit):
        """Start and end of a unit's main process, microseconds after the host's boot; 0: not yet."""
        text = self.call("systemctl", "show", "--timestamp=us", "-p", "ExecMainStartTimestampMonotonic", "-p",
                         "ExecMainExitTimestampMonotonic", unit)
        found = dict(line.split("=") for line in text.splitlines())
        return [int(found[f"ExecMain{what}TimestampMonotonic"]) for what in ("Start", "Exit")]

    def is_active(self, unit):
        return self.call("systemctl", "is-active", unit)

    def remove(self):
        if self.process:
            self.kill()
        run("umount", self.root)
        shutil.rmtree(self.folder)
