# SPDX-License-Identifier: MIT
"""A machine that is made a worker here: a folder as its root, `promenade apply --root`, and an HTTPS server
that delivers what it needs."""
import contextlib
import re
import shutil
import socket
import subprocess
import threading
import time

from testrig import namespace, x509
from testrig.disk import Candidate, Disk

AGENT = Disk.agent
ROLE = """apiVersion: promenade/v1
kind: Role
name: {name}
node: {{swap: keep, installAgent: false, pinAddress: false, {node}}}
cluster:
  action: join
  endpoint: {endpoint}
  endpoints: {endpoints}
  caCertHashes: ["{pin}"]
  {secret}: {{url: "{url}"}}
  timeouts: {{api: {api}, certificate: {certificate}}}
"""
FILES = ("etc/kubernetes/pki/ca.crt", "etc/kubernetes/kubelet.conf", "var/lib/kubelet/config.yaml",
         "var/lib/kubelet/pki/kubelet-client-current.pem")


def make_credential(pki, node, group="system:nodes", hours=(-1, 24)):
    """What `promenade render` makes, without the CA: a client certificate, valid between those hours from now
    on, and its key."""
    key = x509.new_key()
    return x509.certify(key, f"/O={group}/CN=system:node:{node}", x509.Certificate(pki / "ca"), [hour * 3600 for hour in hours],
                        "extendedKeyUsage=clientAuth\nkeyUsage=critical,digitalSignature") + key


class SlowDoor:
    """A way to a server on this host on which every part of an answer takes its time."""

    def __init__(self, port, seconds):
        self.port, self.seconds = port, seconds
        self.listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self.accept, daemon=True).start()

    def url(self):
        return f"https://127.0.0.1:{self.listener.getsockname()[1]}"

    def accept(self):
        with contextlib.suppress(OSError):  # closed
            while True:
                near, far = self.listener.accept()[0], socket.create_connection(("127.0.0.1", self.port))
                threading.Thread(target=self.carry, args=(near, far, 0), daemon=True).start()
                threading.Thread(target=self.carry, args=(far, near, self.seconds), daemon=True).start()

    @staticmethod
    def carry(source, sink, seconds):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                time.sleep(seconds)
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)

    def close(self):
        self.listener.close()


class Worker(Candidate):
    """One machine: a root to be prepared, and the agent that does it."""

    def __init__(self, tests, name):
        super().__init__(tests)
        self.name = name

    def inside(self, *words):
        """Workers run side by side, and each needs its own /run for its machine key."""
        return super().inside(*namespace.new("mount"), "sh", "-ec", 'mount -t tmpfs run /run; exec "$@"', "sh", *words)

    def start(self, secret, url, agent=AGENT, env=None, **more):
        """The agent at work. secret is "credential" or "token", url where it gets that."""
        cluster = self.tests.cluster
        values = {"name": self.name, "secret": secret, "url": url, "pin": self.tests.pin,
                  "endpoint": cluster.endpoint, "endpoints": "[]", "api": 60, "certificate": 30,
                  "node": "engine: {name: none}", **more}
        return self.apply(ROLE.format(**values), agent, env)

    def apply(self, role, agent=AGENT, env=None):
        (self.folder / "role.yaml").write_text(role)
        return self.begin("apply", self.folder / "role.yaml", agent=agent, **(env or {}))

    def join(self, secret, url, **more):
        return self.finish(self.start(secret, url, **more))

    def refused(self, *patterns, **more):
        """Ends badly with one line that has all the patterns, and no kubelet.conf."""
        last = super().refused(*patterns, **more)
        self.tests.assertFalse(self.exists("etc/kubernetes/kubelet.conf"), last)
        return last

    def state(self):
        """Every file with its mode, time and bytes."""
        return {str(p.relative_to(self.root)): (p.lstat().st_mode, p.lstat().st_mtime_ns,
                                                p.read_bytes() if p.is_file() and not p.is_symlink()
                                                else str(p.readlink()) if p.is_symlink() else "")
                for p in sorted(self.root.rglob("*")) if "promenade" not in p.parts}

    def shape(self):
        """Every file with its mode and bytes; kubelet's certificate without the time in its name."""
        def plain(text):
            return re.sub(r"kubelet-client-\d{4}(-\d\d){5}", "kubelet-client-TIME", str(text))
        return {plain(path): (state[0], plain(state[2]) if isinstance(state[2], str) else state[2])
                for path, state in self.state().items()}

    def copy(self):
        """Another machine of the same name, as far as this one."""
        new = Worker(self.tests, self.name)
        shutil.rmtree(new.root)
        subprocess.run(["cp", "-a", self.root, new.root], check=True)
        return new
