# SPDX-License-Identifier: MIT
"""What the cases of run.py share: a host with one link, the command, and machines that ask as the agent does."""
import contextlib
import hashlib
import http.client
import itertools
import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import urllib.parse

import yaml
from testrig import commands, wait, x509
from testrig.commands import run

TOP = pathlib.Path(__file__).resolve().parents[2]
HOST = "10.9.0.1"
# Users run `serve` in their home directory, which other users cannot enter on Debian.
HOME = pathlib.Path("/run/operator")
WORK, AGENT = HOME / "work", "/run/bin/promenade"
DOCUMENT, LAB = WORK / "lab.yaml", WORK / "lab"
KERNEL, INITRAMFS = b"a kernel\n", b"an initramfs\n"  # 13 bytes: the policy must begin at a multiple of four
PATIENCE_S = 90  # what takes a second, on a busy machine
# With this in a document nothing is fetched.
BARE = {"archives": [], "defaults": {"cni": {"plugins": []}, "node": {"kubelet": {"binary": "/usr/bin/kubelet"}}}}
NOBODY = {"user": 65534, "group": 65534, "extra_groups": []}


def sh(script, **more):
    return run("sh", "-ec", script, **more)


def install(folder, agent):
    """The program, and beside it what comes with it."""
    folder.chmod(0o755)
    shutil.copy(agent, folder / "promenade")
    shutil.copy(TOP / "initramfs/os_image.py", folder)
    shutil.copy(TOP / "initramfs/image_files.py", folder)
    shutil.copy(TOP / "initramfs/image_frames.py", folder)
    shutil.copy(TOP / "initramfs/architectures.py", folder)
    (folder / "node-os.raw.zst").write_bytes(b"an OS\n")
    (folder / "vmlinuz").write_bytes(KERNEL)
    (folder / "initramfs.cpio.zst").write_bytes(INITRAMFS)
    sh(f"chmod -R a+rX {folder}")


def enter(programs):
    """In new namespaces. All addresses of the link's subnet are this host's, so that a client may take any. In
    /var/lib the host's own servers have their files, and skopeo has a cache."""
    os.umask(0o022)
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    os.environ["ASAN_OPTIONS"] = os.environ["UBSAN_OPTIONS"] = "log_path=/run/found/by"
    sh(f"""[ ! -e /etc/resolv.conf ] || mount --bind /dev/null /etc/resolv.conf
        mount -t tmpfs -o mode=755 none /run; mount -t tmpfs -o mode=755 none /var/lib
        mkdir -m 700 {HOME}; mkdir /run/bin {WORK}; mkdir -m 777 /run/found; mount --bind {programs} /run/bin
        cp /etc/passwd /etc/group /run; mount --bind /run/passwd /etc/passwd; mount --bind /run/group /etc/group
        echo _promenade:x:64990:64990::/:/bin/false >>/run/passwd; echo _promenade:x:64990: >>/run/group
        echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad || :
        ip link add boot type veth peer name switch; ip link set switch up
        ip address add {HOST}/24 dev boot; ip link set boot up; ip route add local 10.9.0.0/24 dev lo""")
    os.chdir(WORK)


def open_home():
    """For a case with servers of its own, or one that checks what other users can do."""
    HOME.chmod(0o755)


def check_sanitizers():
    for path in pathlib.Path("/run/found").iterdir():
        raise AssertionError(path.read_text())


def until(condition, what="a condition"):
    return wait.until(what, condition, PATIENCE_S, pause=0.05)


def has(text, *patterns):
    for pattern in patterns:
        assert re.search(pattern, text), f"no /{pattern}/ in:\n{text}"


def tree(folder=LAB):
    """What shows that a file or a folder was touched."""
    return {path: (status.st_ino, status.st_ctime_ns) for path in (folder, *folder.rglob("*")) for status in [path.lstat()]}


def processes():
    """{pid: name} of all that run beside the case."""
    found = {}
    for path in pathlib.Path("/proc").glob("[0-9]*/stat"):
        try:
            pid, name, state = re.match(r"(\d+) \((.*)\) (\S)", path.read_text()).groups()
        except (OSError, AttributeError):
            continue
        if state != "Z" and pid != "1":
            found[int(pid)] = name
    return found


def write(*machines, path=DOCUMENT, **keys):
    """Saves a document as editors do. A machine is a Machine or a map; a key with None is left out."""
    keys = {"version": "1.34.2", **BARE, **keys, "machines": [getattr(one, "entry", one) for one in machines]}
    save(json.dumps({key: value for key, value in keys.items() if value is not None}), path)


def save(text, path=DOCUMENT):
    path.with_suffix(".new").write_text(text)
    path.with_suffix(".new").rename(path)


def promenade(*words, status=0, **more):
    return commands.output(AGENT, *words, status=status, **{"timeout": PATIENCE_S, **more})


class Serve:
    """The command while it runs, with its output in a file."""
    numbers = itertools.count()

    def __init__(self, *words, path=DOCUMENT, first="serving: ", **more):
        self.out, self.seen = WORK / f"said{next(self.numbers)}", 0
        with self.out.open("w") as out:
            self.process = subprocess.Popen([AGENT, "serve", *map(str, words), path], stdin=subprocess.PIPE, stdout=out,
                                            stderr=out, text=True, **more)
        if first:
            self.says(first)

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        if not error:
            self.process.terminate()
            self.ends(0)

    def said(self):
        return self.out.read_text(errors="replace")

    def says(self, pattern):
        """Waits for words behind those that were awaited last."""
        def look():
            has_ended = self.process.poll() is not None
            found = re.compile(pattern).search(self.said(), self.seen)
            assert found or not has_ended, f"has ended without /{pattern}/:\n{self.said()[-4000:]}"
            return found
        found = until(look, lambda: f"/{pattern}/ in:\n{self.said()[-4000:]}")
        self.seen = found.end()
        return found

    def ends(self, status):
        assert self.process.wait(PATIENCE_S) == status, f"exit status {self.process.returncode}:\n{self.said()[-4000:]}"

    def type(self, text):
        self.process.stdin.write(text + "\n")
        self.process.stdin.flush()

    def settle(self):
        """Returns when all requests so far have had their effect: a stranger's comes behind them."""
        stranger = Machine("stranger", 250, serial=f"mark{next(self.numbers)}.")
        stranger.role()
        self.says(f"is not in the cluster file: .*{re.escape(stranger.serial)}")

    def takes(self, *machines, **keys):
        write(*machines, **keys)
        self.says("the cluster file has changed")


class Machine:
    """Has the address 10.9.0.NUMBER, and is matched by its key `by`."""

    def __init__(self, name, number, by="mac", serial=None, **keys):
        self.name, self.address, self.key, self.lab, self.host = name, f"10.9.0.{number}", None, LAB, HOST
        self.mac, self.uuid = f"52:54:00:ab:{number >> 8:02x}:{number & 255:02x}", f"4c4c4544-0042-3510-8052-{number:012x}"
        self.serial = serial or f"CZ{number}"
        self.entry = {"name": name, "match": {by: getattr(self, by)}, **keys}

    def request(self, path, body=None, port=8443, headers=None):
        """Status and bytes. The agent says who it is only to servers of roles, over HTTPS."""
        where = {"host": self.host, "port": port, "timeout": PATIENCE_S, "source_address": (self.address, 0)}
        if port == 8443:
            trust = ssl.create_default_context(cafile=self.lab / "policy/ca/serve.pem")
            trust.verify_flags &= ~ssl.VERIFY_X509_STRICT
            server = http.client.HTTPSConnection(**where, context=trust)
            headers = {"X-RHN-Provisioning-MAC-0": f"eth0 {self.mac}", "X-System-Serial-Number": self.serial, **(headers or {})}
        else:
            server = http.client.HTTPConnection(**where)
        server.request("POST" if body else "GET", path, body, headers or {})
        answer = server.getresponse()
        found = answer.status, answer.read()
        if server.sock:  # nginx logs after it has answered: wait for its close, so that the log is in the order of requests
            with contextlib.suppress(OSError):
                server.sock.shutdown(socket.SHUT_WR)
                while server.sock.recv(4096):
                    pass
        server.close()
        return found

    def role(self):
        """By the addresses of the kernel command line that is served, in their order; None where there is none."""
        values = {"uuid": self.uuid, "mac-hexhyp": self.mac.replace(":", "-"), "serial": urllib.parse.quote(self.serial, safe="")}
        script = (self.lab / "serve/www/host/default.ipxe").read_text()
        for template in re.findall(r"https://[\d.:]+(/roles/\S+)", script):
            status, text = self.request(re.sub(r"{(.*)}", lambda found: values[found[1]], template))
            if status == 200:
                return yaml.safe_load(text)
            assert status == 404, status
        return None

    def awaits_role(self):
        return until(self.role)

    def secret(self, suffix):
        """The sealed bytes, or None."""
        self.key = self.key or x509.new_public_point()
        status, sealed = self.request(f"/sealed/{self.name}{suffix}", headers={"User-Agent": f"promenade key/{self.key}"})
        assert status in (200, 404), status
        return sealed if status == 200 else None

    def code(self):
        """As its console shows it."""
        code = f"{int(hashlib.sha256(bytes.fromhex(self.key)).hexdigest()[:8], 16) % 10**8:08}"
        return f"{code[:4]} {code[4:]}"

    def is_released(self, serve):
        """As a control plane: asks, and a person types its code."""
        assert self.secret(".json") is None
        # nginx logs a request after it has answered, and serve refuses a code that it has not read there.
        until(lambda: self.key.encode() in (self.lab / "serve/machines.jsonl").read_bytes(), "its request in the log")
        serve.type(self.code())
        serve.says(f"{self.name}: sealed to the key {self.code()}")

    def tells(self, step, text, result=None, **more):
        event = {"name": f"promenade/{step}", "description": text, **({"result": result} if result else {}), **more,
                 "node": {"uuid": self.uuid, "serial": self.serial, "mac": self.mac}}
        assert self.request("/events", json.dumps(event).encode())[0] == 204


def pair():
    """A control plane whose address the document has, and a worker."""
    return Machine("cp", 11, role="control-plane", advertiseAddress="10.9.0.11"), Machine("w1", 21)
