# SPDX-License-Identifier: MIT
"""A new user's world: a clean Debian 13 with the built packages, a router that gives out addresses, and one server.

It needs root, and network, mount and PID namespaces of its own. Every process ends with those."""
import re
import shutil
import socket
import subprocess
import threading
from pathlib import Path

import machine
from ntp import answer_ntp
from testrig import TOP, commands, container, dnsmasq, namespace, wait
from testrig.commands import run

HOST, ROUTER, SERVER = "10.77.0.1", "10.77.0.254", "10.77.0.100"
HOME = "home/user"


def clean_tree():
    return subprocess.check_output([TOP / "tests/package/tree.sh", "trixie"], text=True).strip()


def start_network(logs):
    for words in ("link add br0 up type bridge", f"address add {HOST}/24 dev br0", "tuntap add m0 mode tap", "link set m0 master br0 up"):
        run("ip", *words.split())
    router = namespace.Host()
    router.plug("router", "br0", f"{ROUTER}/24")
    commands.start(*router.inside(*dnsmasq.command("--no-ping", "--dhcp-ignore-clid", f"--dhcp-range={SERVER},{SERVER},12h",
                                                   f"--dhcp-option=option:ntp-server,{ROUTER}", dns=True)), log=logs / "router.log")
    with router.entered():
        listener = socket.socket(type=socket.SOCK_DGRAM)
        listener.bind((ROUTER, 123))
    threading.Thread(target=answer_ntp, args=(listener,), daemon=True).start()


class Transcript:
    """The lines of a terminal or a console."""

    def __init__(self, show):
        self.text, self.show, self.has_ended = "", show, False

    def add(self, line):
        self.text += line + "\n"
        self.show(line)

    def says(self, pattern, limit=3600, unless=r"\Z."):
        wait.within(limit, lambda: self.has_ended or re.search(f"{pattern}|{unless}", self.text), pause=0.3)
        found = re.search(pattern, self.text)
        assert found, f"no /{pattern}/ in:\n{self.text[-4000:]}"
        return found


class Laptop:
    """Runs commands as an ordinary user with an SSH key, or as root after "sudo"."""

    def __init__(self, tree, work, show):
        self.root, self.show, self.typed, self.process = work / "root", show, [], None
        self.home = self.root / HOME
        container.mount_overlay(tree, work)
        for name in ("dev", "proc", "sys"):
            run("mount", "--rbind", f"/{name}", self.root / name)
        (self.root / "etc/resolv.conf").write_text("")
        (self.home / ".ssh").mkdir(parents=True)
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "user@laptop", "-f", self.home / ".ssh/id_ed25519")
        for name in ("promenade", "promenade-node-os"):
            shutil.copy(max((TOP / "build").glob(f"{name}_*.deb"), key=lambda path: path.stat().st_mtime), self.home)
        run("chown", "-R", "1000:1000", self.home)
        self.home.chmod(0o700)

    def shell(self, line):
        """The tree becomes the root of a mount namespace, because mounts cannot be made private in a bare chroot."""
        user = "0:0" if line.startswith("sudo ") else "1000:1000"
        return (*namespace.new("mount"), "sh", "-c", f'cd {self.root} && mount --move . / && exec chroot --userspec={user} . "$@"', "sh",
                "env", "-i", "-C", f"/{HOME}", f"HOME=/{HOME}", "PATH=/usr/sbin:/usr/bin", "DEBIAN_FRONTEND=noninteractive",
                "sh", "-c", "exec " + line.removeprefix("sudo "))

    def run(self, line, **more):
        return commands.output(*self.shell(line), **more)

    def type(self, line, **more):
        self.typed.append(line)
        self.show(f"$ {line}")
        said = self.run(line, **more)
        for text in said.splitlines()[-12:]:
            self.show(text)
        return said

    def serve(self, line):
        self.typed.append(line)
        self.show(f"$ {line}")
        self.process = commands.start(*self.shell(line), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                      text=True, errors="replace", bufsize=1)
        terminal = Transcript(self.show)

        def follow():
            for text in self.process.stdout:
                terminal.add(text.rstrip())
            terminal.has_ended = True
        threading.Thread(target=follow, daemon=True).start()
        terminal.says("serving: ")
        return terminal

    def answer(self, line):
        self.show(f"> {line}")
        self.process.stdin.write(line + "\n")

    def stop_serving(self):
        self.process.terminate()
        assert self.process.wait() == 0

    def edit(self, *pairs):
        """Replaces each pattern with the text that follows it, in one save."""
        path = self.home / "lab.yaml"
        text = path.read_text()
        for old, new in zip(pairs[::2], pairs[1::2], strict=True):
            text, count = re.subn(old, new, text, flags=re.M)
            assert count == 1, f"/{old}/ is {count} times in:\n{text}"
        path.write_text(text)

    def ssh(self, script, **more):
        """The host key must stay the same from boot to boot."""
        return commands.output("ssh", "-F", "/dev/null", "-i", self.home / ".ssh/id_ed25519", "-oBatchMode=yes", "-oLogLevel=error",
                               "-oStrictHostKeyChecking=accept-new", f"-oUserKnownHostsFile={self.home}/.ssh/known_hosts",
                               "-oConnectTimeout=120", f"root@{SERVER}", script, **more)

    def await_ssh(self):
        wait.until(lambda: "a login: " + self.ssh("true", status=None), lambda: "in\n" in self.ssh("echo in", status=None), 1200, pause=5)


class Server(Transcript):
    """One boot of the VM, as a context manager."""

    def __init__(self, logs, show, survives_panic=False, **hardware):
        super().__init__(show)
        self.survives_panic = survives_panic
        self.vm = machine.Machine(machine.Spec(str(logs), taps=("m0",), **hardware))
        self.thread = threading.Thread(target=self.follow, daemon=True)

    def follow(self):
        def take(_, line, transient):
            return transient or not line.strip() or self.add(line)
        while self.vm.run(86400, on_line=take).kind == "panic" and self.survives_panic:
            pass
        self.has_ended = True

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.vm.kill()
        self.thread.join()
        self.vm.__exit__()


def reset(directory):
    shutil.rmtree(directory, ignore_errors=True)
    Path(directory).mkdir(parents=True)
    return Path(directory)
