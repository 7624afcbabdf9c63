# SPDX-License-Identifier: MIT
"""A cloud VM in seconds: Debian's own systemd and cloud-init in namespaces. Its disk is an overlay of the tree
that tree.sh makes, its NoCloud seed comes over HTTP from a server in its own network namespace, where there
is only the loopback device. A program that uses this runs itself again in a mount namespace: enter()."""
import functools
import os
import re
import shutil
import threading

from testrig import container, namespace, os_tree, wait, web, x509
from testrig.commands import run

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.dirname(os.path.dirname(HERE))
BUILD = os.environ.get("BUILD", os.path.join(TOP, "build"))
AGENT = os.path.join(BUILD, "promenade")
SUITE = os.environ.get("SUITE", "trixie")  # of Debian
NOCLOUD = {"bookworm": "nocloud-net"}.get(SUITE, "nocloud")  # over HTTP; cloud-init 24.1 made them one
SITE = "promenade.test"
LOCK = threading.Lock()
BOOT_SECONDS = 180  # for what takes 5 on an idle machine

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


class Handler(web.Files):
    """A file NAME.status beside a file replaces it by that status. The file `requests` beside the served directory has
    a line for each request: method, path, status, and what was posted."""
    body = ""

    def do_GET(self):
        status = self.translate_path(self.path) + ".status"
        if not os.path.exists(status):
            super().do_GET()
            return
        with open(status, encoding="ascii") as code:
            self.send_error(int(code.read()))

    def do_POST(self):
        self.body = self.read_body().decode(errors="replace")
        self.reply(204)

    def log_request(self, code="-", size="-"):
        with open(f"{self.directory}/../requests", "a", encoding="utf-8") as out:
            out.write(f"{self.command} {self.path} {int(code)} {self.body}\n")


def enter():
    """Runs this program again where its mounts are its own. A sentence where that cannot be."""
    if os.geteuid():
        return "only root may mount a disk and start systemd"
    if not container.cgroups():
        return "systemd needs a mounted cgroup2"
    namespace.enter("mount", "proc")
    return None


class Site:
    """What all machines have: the tree, a CA, and room for disks. Gone with the mount namespace."""

    def __init__(self):
        self.folder = folder = "/run/promenade-cloud"
        run("mount", "-t", "tmpfs", "tmpfs", "/run")
        os.mkdir(folder)
        self.tree = run(os.path.join(HERE, "tree.sh"), SUITE, timeout=900).splitlines()[-1]
        self.ca = x509.create(self.path("ca"))
        self.certificate = self.ca.issue(SITE, f"DNS:{SITE}")

    def path(self, *names):
        return os.path.join(self.folder, *names)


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
        self.site, self.name, self.os = site, name, None
        self.folder = site.path(name)
        self.root = self.path("root")
        os.makedirs(self.path("files"))
        if disk:
            run("cp", "-a", disk.path("disk"), self.path("disk"))
        container.mount_overlay(site.tree, self.folder)
        if not disk:
            self.install_stand_ins()

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def write(self, name, text):
        """A file of the machine's disk."""
        os_tree.write(self.root, {name: text})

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
        os_tree.write(self.folder, {"requests": "", "console": ""})
        self.host = namespace.Host()
        with self.host.entered():
            self.servers = [web.Server(Handler, port=port, directory=self.path("files"), pem=pem)
                            for port, pem in ((80, None), (443, self.site.certificate.pem))]
        self.os = container.Container(self.host, self.root, f"ds={NOCLOUD};s=http://{SITE}/seed/", log=self.path("console"))
        self.until(lambda: self.call("systemctl", "is-system-running") not in ("", "offline", "unknown"),
                   "systemd does not answer")

    def call(self, *words):
        """What a command inside prints, whatever its status; "" while there is no system."""
        return self.os.call(*words, status=None, timeout=BOOT_SECONDS).strip() if self.os.init() else ""

    def until(self, condition, what):
        wait.until(lambda: f"{self.name}: {what}\n{self.console()[-4000:]}", condition, BOOT_SECONDS, process=self.os.process, pause=0.1)

    def wait(self):
        """Until cloud-init has come to its end; its status, --long."""
        self.call("cloud-init", "status", "--wait")
        return self.call("cloud-init", "status", "--long")

    def kill(self):
        """A power cut; what was written stays."""
        self.os.cut_power()
        self.os = None
        for one in (*self.servers, self.host):
            one.close()

    def console(self):
        with open(self.path("console"), encoding="utf-8", errors="replace") as log:
            return log.read()

    def requests(self, pattern=""):
        """The server's log since the machine was started."""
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
        if self.os:
            self.kill()
        run("umount", self.root)
        shutil.rmtree(self.folder)
