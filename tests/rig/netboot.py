# SPDX-License-Identifier: MIT
"""A machine for the whole agent in namespaces: PID 1, the real worker, a real DHCP server and a real
HTTPS server at the other end of a veth, and an installed OS to find, prepare and pivot into.

Two kinds of disk. "loop": a loop device with a real file system, the release binary, root. "folder":
a directory (a tmpfs) that stands for the partition, in a user namespace where no block device can be
mounted; the sanitized binary with tests/fake/boot_seams.c turns that one mount into a bind mount.

main() of a program that uses this runs itself again in the namespaces that it needs: enter()."""
import contextlib
import hashlib
import http.server
import os
import re
import shutil
import signal
import ssl
import subprocess
import tempfile
import threading
import time

from . import TOP, commands, dnsmasq, namespace, nginx, os_tree, wait, x509
from .commands import run

AGENTS = {"loop": os.path.join(TOP, "build/promenade"),
          "folder": os.path.join(TOP, "build/host/promenade-boot")}
NEW_INIT = os.path.join(TOP, "build/musl/ns/pid1")
SERVER, NETWORK, PORT = "192.0.2.1", "192.0.2", 8443
MIB = 1 << 20

TREE = {
    **os_tree.DEBIAN,
    # A variable that names itself, as in many an /etc/default/docker.
    "usr/lib/systemd/system/docker.service": "[Service]\nEnvironmentFile=-/etc/default/docker\n"
                                             "ExecStart=/usr/sbin/dockerd -H fd:// $DOCKER_OPTS\n",
    "etc/default/docker": 'DOCKER_OPTS="--dns 192.0.2.53 $DOCKER_OPTS"\n',
    "usr/lib/systemd/systemd-networkd": "#!/bin/true\n",
    f"usr/lib/modules/{os.uname().release}/modules.dep": "kernel/fs/overlayfs/overlay.ko:\n",
    **dict.fromkeys(["etc/systemd/system/multi-user.target.wants", "usr/local/sbin", "usr/local/bin"]),
}

ROLE = """apiVersion: promenade/v1
kind: Role
name: {name}
serial: {serial}
checks:
  nic: {{broadcom: ignore}}
os:
  root: {{label: {label}}}
  pivot: {pivot}
node:
  swap: disabled
  engine: {{name: docker, storageDriver: overlay2}}
  files:
    - {{path: /etc/motd, content: "prepared {serial}\\n", mode: "0644"}}
{files}
artifacts:
  - {{url: "{base}/tool", sha256: "{tool}", path: /usr/local/bin/tool, mode: "0755"}}
{artifacts}
cni:
  plugins: {{url: "{base}/cni.tgz", sha256: "{cni}", dir: /opt/cni/bin}}
"""

NGINX = """
log_format body escape=none "$request_body";
server {{
	listen {address}:{port} ssl;
	ssl_certificate {run}/server.crt; ssl_certificate_key {run}/server.key;
	root {files};
	location /events {{ return 200; }}
	location /api {{ return 403 "$request $http_authorization $http_x_system_serial_number"; }}
	# The body of a request is read only where it is passed on.
	location /kept-events {{
		access_log {run}/events.log body; proxy_pass http://127.0.0.1:81;
	}}
}}
server {{ listen {address}:8480; root {files}; sendfile on; }}
server {{ listen 127.0.0.1:81; return 200; }}
"""

# $1 the initramfs, $2 the agent, $3 the machine's folder, $4 "loop" or "folder". One line on stdin
# says that the NIC is there. Nothing of the host can be reached: files for /dev/kmsg and the command
# line, an empty list of swaps, the kernel's own sysctls read-only, one disk in /sys/block.
SETUP = r"""
set -e
mount --make-rprivate /
mount -t tmpfs none "$1"
cp "$2" "$1/init"
for d in proc sys dev run sysroot etc tmp out disks disks/vda promenade promenade/policy; do
    mkdir "$1/$d"
done
for name in ca client.pem keys policy.conf; do
    [ ! -e "$3/$name" ] || cp -r "$3/$name" "$1/promenade/policy/$name"
done
mount --bind "$3/out" "$1/out"
[ "$4" = loop ] || mount --rbind "$3/disk" "$1/disks/vda"
if [ -e "$3/libs" ]; then
    mkdir "$1/libs" "$1/lib64"; mount --bind "$3/libs" "$1/libs"
    cp "$3"/libs/ld-* "$1/lib64/"; ln -s libs "$1/lib"
fi
[ ! -e "$3/armed" ] || mv "$3/armed" "$1/armed"
mount -t tmpfs none "$1/dev"
for node in null zero random urandom; do
    touch "$1/dev/$node"; mount --bind /dev/$node "$1/dev/$node"
done
touch "$1/dev/kmsg" "$1/dev/console" "$1/dev/vda"
mount --bind "$3/kmsg" "$1/dev/kmsg"
mount --bind "$3/console" "$1/dev/console"
if [ "$4" = loop ]; then rm "$1/dev/vda"; mknod "$1/dev/vda" b 7 "${5#/dev/loop}"
else mount --bind "$3/superblock" "$1/dev/vda"; fi
[ ! -e "$3/tpm" ] || { touch "$1/dev/tpmrm0"; mount --bind "$(cat "$3/tpm")" "$1/dev/tpmrm0"; }
mount -t proc none "$1/proc"
mount --bind "$3/cmdline" "$1/proc/cmdline"
[ ! -e /proc/swaps ] || mount --bind "$3/swaps" "$1/proc/swaps"
mount --bind "$1/proc/sys/kernel" "$1/proc/sys/kernel"
mount -o remount,bind,ro "$1/proc/sys/kernel"
mount --bind "$3/printk" "$1/proc/sys/kernel/printk"
mount -t sysfs none "$1/sys"
mount --bind "$3/rcu" "$1/sys/kernel/rcu_expedited"
[ ! -e "$1/sys/class/tty/console/active" ] ||
    mount --bind "$3/active" "$1/sys/class/tty/console/active"
[ ! -e "$3/net" ] || mount --bind "$3/net" "$1/sys/class/net"
if [ -e "$3/dmi" ]; then # a kernel without SMBIOS has no place for it
    mkdir "$1/class"; mount --rbind "$1/sys/class" "$1/class"; mount -t tmpfs none "$1/sys/class"
    for class in net tty block; do mkdir "$1/sys/class/$class"; mount --rbind "$1/class/$class" "$1/sys/class/$class"; done
    mkdir "$1/sys/class/dmi"; cp -r "$3/dmi" "$1/sys/class/dmi/id"
fi
[ ! -e "$3/pci" ] || mount --bind "$3/pci" "$1/sys/bus/pci/devices"
if [ -e "$3/smbios" ]; then
    mount -t tmpfs none "$1/sys/firmware"; mkdir -p "$1/sys/firmware/dmi/entries/11-0"
    cp "$3/smbios" "$1/sys/firmware/dmi/entries/11-0/raw"
fi
mount -t tmpfs none "$1/sys/block"
mount -t tmpfs none "$1/sys/class/block"; ln -s ../../block/vda "$1/sys/class/block/vda"
mkdir -p "$1/sys/block/vda/device"
echo "$6" >"$1/sys/block/vda/size"; echo 0 >"$1/sys/block/vda/ro"
touch "$1/sys/block/vda/stat"
[ "$4" != loop ] || mount --bind "/sys/block/${5#/dev/}/stat" "$1/sys/block/vda/stat"
if [ -e "$3/other-disk" ]; then
    mknod "$1/dev/nvme0n1" b 7 "$(cat "$3/other-disk")"
    ln -s ../../block/nvme0n1 "$1/sys/class/block/nvme0n1"
    mkdir -p "$1/sys/block/nvme0n1/device"
    echo 131072 >"$1/sys/block/nvme0n1/size"; echo 0 >"$1/sys/block/nvme0n1/ro"
    touch "$1/sys/block/nvme0n1/stat"
    [ ! -e "$3/removable" ] || cp "$3/removable" "$1/sys/block/nvme0n1/"
fi
[ ! -e "$3/setup" ] || . "$3/setup"
[ ! -e "$3/hidden" ] || mount -t tmpfs none "$1/sys/block"
echo ready; read -r line
cd "$1"
exec setpriv --bounding-set=-sys_time,-sys_module,-sys_rawio chroot . /init
"""


def enter(kind):
    """Runs this program again in namespaces of its own, unless it is there."""
    namespace.enter(*(["user"] if kind == "folder" else []), "mount", "net", "proc")
    run("mount", "-t", "tmpfs", "none", "/run")


def make_tree(path):
    os_tree.write(path, TREE)
    os.symlink("usr/lib", os.path.join(path, "lib"))
    shutil.copy(NEW_INIT, os.path.join(path, "usr/lib/systemd/systemd"))
    os.symlink("/usr/lib/systemd/systemd", os.path.join(path, "sbin/init"))
    os.symlink("/usr/lib/systemd/system/systemd-networkd.service", os.path.join(
        path, "etc/systemd/system/multi-user.target.wants/systemd-networkd.service"))


def tree_of(path):
    """A snapshot without what only the first start of the OS ends."""
    return os_tree.snapshot(path, (*os_tree.VOLATILE, "etc/promenade/network", "lost+found"))


@contextlib.contextmanager
def mounted(image, place):
    # The kernel releases a machine's mounts some time after its last process has ended.
    wait.within(20, lambda: "busy" not in commands.output("mount", "-o", "loop", image, place, status=None))
    if not os.path.ismount(place):
        run("mount", "-o", "loop", image, place)
    try:
        yield place
    finally:
        run("umount", place)


def seen_of_processes():
    """What everybody can see of the processes that run now, and what root can of their environment."""
    text = ""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        for name in ("cmdline", "environ"):
            try:
                with open(f"/proc/{pid}/{name}", errors="replace", encoding="utf-8") as file:
                    text += file.read().replace("\0", " ") + "\n"
            except OSError:
                pass  # it has ended
    return text


class Servers:
    """dnsmasq and nginx at the other end of machines' links; files/ is what nginx serves."""
    plain = f"http://{SERVER}:8480"

    def __init__(self, folder):
        self.folder = folder
        self.files = os.path.join(folder, "files")
        self.processes = {}
        os.makedirs(self.files)
        for name, data in (("tool", b"#!/bin/true\n" * 3000), ("cni.tgz", os_tree.plugins_archive())):
            with open(os.path.join(self.files, name), "wb") as out:
                out.write(data)
        self.make_certificates()
        run("ip", "link", "add", "rig", "type", "bridge")
        run("ip", "address", "add", SERVER + "/24", "dev", "rig")
        run("ip", "link", "set", "rig", "up")

    def make_certificates(self):
        week = (0, 7 * x509.DAY)
        self.ca = x509.create(f"{self.folder}/ca", subject="/CN=rig CA", valid=week)
        self.ca.issue("server", f"IP:{SERVER}", valid=week, extensions="extendedKeyUsage=serverAuth")
        os_tree.write(self.folder, {"ca/ca.pem": self.ca.text()})

    @property
    def base(self):
        return f"https://{SERVER}:{PORT}"

    def digest(self, name):
        with open(os.path.join(self.files, name), "rb") as data:
            return hashlib.sha256(data.read()).hexdigest()

    def role(self, name="role.yaml", **words):
        """Writes a role; what is not given is as the first boot has it."""
        words = {"name": "node-1", "serial": 7, "label": "root", "pivot": "switch-root", "files": "",
                 "artifacts": "", "base": self.base, "tool": self.digest("tool"),
                 "cni": self.digest("cni.tgz"), **words}
        with open(os.path.join(self.files, name), "w", encoding="utf-8") as out:
            out.write(ROLE.format(**words))

    def start(self, *names):
        if not names or "dnsmasq" in names:
            self.processes["dnsmasq"] = commands.start(*self.dnsmasq(), log=f"{self.folder}/dnsmasq.log")
        if not names or "nginx" in names:
            self.processes["nginx"] = nginx.start(
                self.folder, NGINX.format(run=self.folder, files=self.files, address=SERVER, port=PORT))

    def dnsmasq(self, *options, dns=False):
        return dnsmasq.command("--dhcp-authoritative", "--no-ping", *options,
                               f"--dhcp-range={NETWORK}.50,{NETWORK}.200,255.255.255.0,infinite",
                               link="rig", leases=f"{self.folder}/leases", dns=dns)

    def stop(self, *names):
        for name in names or list(self.processes):
            process = self.processes.pop(name, None)
            if process:
                process.kill()
                process.wait()


class Boot:
    """One boot: what came of it. verdict is what the new init wrote, a dictionary, or None."""

    def __init__(self, machine, words, fault):
        self.machine, self.verdict, self.status = machine, None, None
        self.console, self.effects = "", []
        self.link = f"m{machine.number}"
        self.started = time.monotonic()
        env = {"PATH": os.environ["PATH"], "ASAN_OPTIONS": "detect_leaks=0:exitcode=99",
               "UBSAN_OPTIONS": "print_stacktrace=1", **{k: str(v) for k, v in fault.items()}}
        self.env = env
        machine.prepare(words, bool(fault))
        self.reader = os.open(machine.path("console"), os.O_RDONLY | os.O_NONBLOCK)
        # A writer of our own: without one, a reader sees the end whenever nobody writes.
        self.writer = os.open(machine.path("console"), os.O_WRONLY)
        self.process = subprocess.Popen(
            [*namespace.new("mount", "pid", "net", "uts", "ipc"),
             "sh", "-c", SETUP, "sh", machine.path("root"), machine.agent, machine.folder,
             machine.kind, machine.loop or "", str(machine.sectors)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=env)
        line = self.process.stdout.readline()
        if line != b"ready\n":
            raise RuntimeError((line + self.process.stdout.read()).decode())
        self.plug()

    def plug(self):
        run("ip", "link", "add", self.link, "type", "veth", "peer", "name", "eth0", "netns",
            str(self.process.pid), "address", self.machine.mac)
        run("ip", "link", "set", self.link, "master", "rig", "up")
        self.process.stdin.write(b"go\n")
        self.process.stdin.flush()

    def read(self):
        try:
            while True:
                self.console += os.read(self.reader, 65536).decode(errors="replace")
        except BlockingIOError:
            pass

    def ended(self):
        self.read()
        return self.process.poll() is not None

    def await_text(self, text, seconds=120, times=1):
        """Waits until the console has text so many times; False when the machine ended or the time did."""
        def has_text():
            self.read()
            return self.console.count(text) >= times
        return wait.within(seconds, has_text, self.process, pause=0.01)

    def children(self):
        """Host pids of PID 1 and its children: the worker, and what workers before it left."""
        def of(pid):
            with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as out:
                return [int(n) for n in out.read().split()]
        init = of(self.process.pid)
        return init + (of(init[0]) if init else [])

    def show_status(self, *words):
        """What `promenade status` prints in the machine now."""
        link = self.machine.path("out/promenade")  # as "init" the program would be PID 1
        if not os.path.islink(link):
            os.symlink("/init", link)
        env = {**self.env, "LSAN_OPTIONS": "detect_leaks=0"}
        return run("nsenter", "-t", str(self.children()[0]), "-m", "-p", "-r", "-w", "/out/promenade", "status",
                   *words, env=env)

    def kill_worker(self):
        """False when there is none at this very moment."""
        found = False
        try:
            for pid in self.children()[1:]:
                os.kill(pid, signal.SIGKILL)
                found = True
        except (FileNotFoundError, ProcessLookupError):
            pass
        return found

    def cut(self):
        """The power is gone: everything ends at this instant."""
        self.process.kill()
        self.finish(5)

    def finish(self, seconds=180):
        """Waits for the end (the new init's, a reboot's) and takes the verdict."""
        wait.within(seconds, self.ended, pause=0.02)
        if self.process.poll() is None:
            self.process.kill()
        else:
            self.status = self.process.returncode
        self.output = self.process.communicate()[0].decode(errors="replace")
        self.seconds = time.monotonic() - self.started
        self.read()
        os.close(self.reader)
        os.close(self.writer)
        subprocess.run(["ip", "link", "del", self.link], stderr=subprocess.DEVNULL, check=False)
        found = re.search(r"^verdict begin\r?\n(.*)^verdict end", self.console, re.M | re.S)
        if found:
            self.verdict = {}
            for line in found.group(1).splitlines():
                key, _, value = line.strip().partition(" ")
                self.verdict.setdefault(key, []).append(value)
        self.machine.collect(self)
        return self


class Machine:
    """A disk with an installed OS on it, and boots of it."""
    numbers = iter(range(1, 1000))

    def __init__(self, servers, kind, filesystem="ext4", extra=None):
        self.number = next(self.numbers)
        self.servers, self.kind, self.filesystem = servers, kind, filesystem
        self.agent = AGENTS[kind]
        self.mac = "52:54:00:12:34:56"  # one machine is up at a time; its MAC is in its files
        self.folder = tempfile.mkdtemp(prefix="machine.", dir=servers.folder)
        self.running = None  # the last boot
        self.query = ""  # of its role's URL
        self.loop, self.sectors = None, 64 * MIB // 512
        for name in ("root", "out", "tree"):
            os.mkdir(self.path(name))
        shutil.copytree(os.path.join(servers.folder, "ca"), self.path("ca"))
        for name, text in (("kmsg", ""), ("swaps", "Filename Type Size Used Priority\n"),
                           ("printk", "1 4 1 7\n"), ("active", "console\n"), ("rcu", "0\n"),
                           ("policy.conf", f"role-server {SERVER}\n")):
            with open(self.path(name), "w", encoding="ascii") as out:
                out.write(text)
        shutil.copy(os.path.join(servers.files, "tool"), self.path("out/agent"))
        os.mkfifo(self.path("console"))
        make_tree(self.path("tree"))
        os_tree.write(self.path("tree"), extra or {})
        if kind == "loop":
            self.make_disk()
        else:
            self.make_folder()

    def path(self, name):
        return os.path.join(self.folder, name)

    def make_disk(self):
        image = self.path("image")
        size = 64 * MIB if self.filesystem == "ext4" else 320 * MIB
        self.sectors = size // 512
        with open(image, "wb") as out:
            out.truncate(size)
        # The file system is made as installers make it: by its own tool, then filled.
        run(f"mkfs.{self.filesystem}", "-q", *(["-f"] if self.filesystem != "ext4" else []), "-L",
            "root", image)
        with self.mounted() as place:
            run("cp", "-a", self.path("tree") + "/.", place)
        self.loop = run("losetup", "--find", "--show", image).strip()

    def make_folder(self):
        os.mkdir(self.path("disk"))
        # The source's name is what the mount table shows of the partition.
        run("mount", "-t", "tmpfs", "-o", "mode=0755", "/dev/vda", self.path("disk"))
        run("cp", "-a", self.path("tree") + "/.", self.path("disk"))
        with open(self.path("superblock"), "wb") as out:
            out.truncate(4 * MIB)
        run("mkfs.ext4", "-q", "-L", "root", self.path("superblock"))

        # The sanitized agent is linked dynamically.
        os.mkdir(self.path("libs"))
        for library in re.findall(r"(/\S+) \(0x", run("ldd", self.agent)):
            shutil.copy(library, self.path("libs"))

    def add_disk(self, image):
        """A second disk, which is found before the first; returns what detaches it."""
        loop = run("losetup", "--find", "--show", image).strip()
        with open(self.path("other-disk"), "w", encoding="ascii") as out:
            out.write(loop.removeprefix("/dev/loop"))
        return lambda: run("losetup", "--detach", loop)

    def hide_disk(self):
        """Its controller takes its time in the next boot, until show_disk()."""
        open(self.path("hidden"), "w", encoding="ascii").close()

    def show_disk(self, boot):
        os.remove(self.path("hidden"))
        run("nsenter", "-t", str(boot.children()[0]), "-m", "umount", self.path("root/sys/block"))
        with open(f"/sys/block/{os.path.basename(self.loop)}/uevent", "w", encoding="ascii") as out:
            out.write("add")

    def sectors_written(self):
        """What the kernel wrote to the disk so far (Documentation/block/stat.rst, field 7)."""
        with open(f"/sys/block/{os.path.basename(self.loop)}/stat", encoding="ascii") as out:
            return int(out.read().split()[6])

    def mounted(self):
        """A context in which the image's file system is at a path; read and write."""
        return mounted(self.path("image"), self.path("root"))

    def tree(self):
        if self.kind == "folder":
            return tree_of(self.path("disk"))
        with self.mounted() as place:
            return tree_of(place)

    def texts(self):
        """path -> mode, text of each file of the installed OS."""
        def look(top):
            found = {}
            for folder, _, files in os.walk(top):
                for path in (os.path.join(folder, name) for name in files):
                    if not os.path.islink(path):
                        with open(path, encoding="utf-8", errors="replace") as file:
                            found[os.path.relpath(path, top)] = (os.stat(path).st_mode & 0o777, file.read())
            return found
        if self.kind == "folder":
            return look(self.path("disk"))
        with self.mounted() as place:
            return look(place)

    def prepare(self, words, faulty):
        with open(self.path("cmdline"), "w", encoding="ascii") as out:
            out.write("quiet " + " ".join(words) + "\n")
        open(self.path("kmsg"), "w", encoding="ascii").close()
        if faulty:
            open(self.path("armed"), "w", encoding="ascii").close()
        effects = self.path("out/effects")
        if os.path.exists(effects):
            os.remove(effects)

    def boot(self, *words, **fault):
        """Starts a boot with the usual role URL and further words."""
        url = f"promenade.role={self.servers.base}/role.yaml{self.query}"
        self.running = Boot(self, [url, "promenade.rolewait=3", *words], fault)
        return self.running

    def collect(self, boot):
        effects = self.path("out/effects")
        if os.path.exists(effects):
            with open(effects, encoding="ascii") as out:
                boot.effects = out.read().split()

    def snapshot(self, boot):
        """The disk as it is on the platter in this moment, then the power is gone. Stopped first, so
        that only the kernel writes; a copy during which it did is made again."""
        for pid in boot.children():
            os.kill(pid, signal.SIGSTOP)
        stat = f"/sys/block/{os.path.basename(self.loop)}/stat"
        before = None
        while before != open(stat, encoding="ascii").read():
            before = open(stat, encoding="ascii").read()
            run("cp", "--sparse=always", self.path("image"), self.path("image.cut"))
        boot.cut()
        self.detach()
        os.replace(self.path("image.cut"), self.path("image"))
        self.loop = run("losetup", "--find", "--show", self.path("image")).strip()

    def detach(self):
        if not self.loop:
            return
        # The mounts of a killed namespace go away a moment after it, and the device with them; its
        # number may be another machine's by then, so it is asked for once.
        subprocess.run(["losetup", "--detach", self.loop], stderr=subprocess.DEVNULL, check=False)
        file = f"/sys/block/{os.path.basename(self.loop)}/loop/backing_file"
        wait.within(60, lambda: self.folder not in commands.tail(file))
        self.loop = None

    def done(self):
        # A test that failed half-way left it up; the next machine has the same address.
        if self.running and self.running.verdict is None and self.running.process.poll() is None:
            self.running.cut()
        self.detach()
        if self.kind == "folder":
            run("umount", self.path("disk"))
        shutil.rmtree(self.folder)
