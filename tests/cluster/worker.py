# SPDX-License-Identifier: MIT
"""A machine that is made a worker here: a folder as its root, `promenade apply --root`, and an HTTPS server
that delivers what it needs."""
import contextlib
import http.server
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import tempfile
import threading
import time

import lab

TOP = pathlib.Path(__file__).resolve().parent.parent.parent
AGENT = pathlib.Path(os.environ.get("PROMENADE_AGENT", TOP / "build/host/promenade"))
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


def openssl(*words, text=None, cwd=None):
    done = subprocess.run(["openssl", *map(str, words)], input=text, text=True, capture_output=True,
                          check=False, cwd=cwd)
    if done.returncode:
        raise lab.LabError(f"openssl {words[0]}: {done.stderr}")
    return done.stdout


AUTHORITY = """[ca]
default_ca = d
[d]
database = index
new_certs_dir = .
default_md = sha256
policy = p
rand_serial = yes
[p]
organizationName = supplied
commonName = supplied
"""


def make_credential(folder, pki, node, group="system:nodes", hours=(-1, 24)):
    """What `promenade render` makes, without the CA: a client certificate, valid between those hours from now
    on, and its key."""
    work = pathlib.Path(tempfile.mkdtemp(dir=folder))
    start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + hour * 3600)) for hour in hours)
    (work / "cnf").write_text(AUTHORITY)
    (work / "ext").write_text("extendedKeyUsage=clientAuth\nkeyUsage=critical,digitalSignature\n")
    (work / "index").touch()
    openssl("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", work / "key")
    openssl("req", "-new", "-key", work / "key", "-subj", f"/O={group}/CN=system:node:{node}", "-out", work / "csr")
    openssl("ca", "-batch", "-notext", "-config", "cnf", "-cert", pki / "ca.crt", "-keyfile", pki / "ca.key",
            "-in", "csr", "-extfile", "ext", "-startdate", start, "-enddate", end, "-out", "crt", cwd=work)
    return (work / "crt").read_text() + (work / "key").read_text()


class Provision:
    """An HTTPS server with a CA of its own. answers: path -> function that gives (status, text)."""

    def __init__(self, folder, address="127.0.0.1"):
        self.folder, self.address = folder, address
        self.answers, self.asked, self.posted = {}, [], []
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days",
                "2", "-keyout", folder / "https.key", "-out", folder / "https.crt", "-subj", "/CN=prov",
                "-addext", f"subjectAltName=IP:{address}")
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                outer.posted.append(self.rfile.read(int(self.headers["Content-Length"])))
                self.do_GET()

            def do_GET(self):
                outer.asked.append(self.path)
                status, text = outer.answers.get(self.path, lambda: (404, "nothing"))()
                self.send_response(status)
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text if isinstance(text, bytes) else text.encode())

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer((address, 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(folder / "https.crt", folder / "https.key")
        self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def url(self, path):
        return f"https://{self.address}:{self.server.server_address[1]}{path}"

    def serve(self, path, *texts):
        """Answers with the texts one after the other, the last one for ever. A number is a status."""
        queue = list(texts)

        def answer():
            text = queue.pop(0) if len(queue) > 1 else queue[0]
            return (text, "") if isinstance(text, int) else (200, text)
        self.answers[path] = answer
        return self.url(path)

    def close(self):
        self.server.shutdown()
        self.server.server_close()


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


class Worker:
    """One machine: a root to be prepared, and the agent that does it."""

    def __init__(self, tests, name):
        self.tests, self.name = tests, name
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=tests.folder))
        self.root = self.folder / "root"
        self.make_root()

    def make_root(self):
        modules = f"lib/modules/{os.uname().release}"
        for sub in ("etc", "var/lib", "usr/lib/systemd/system", modules):
            (self.root / sub).mkdir(parents=True)
        (self.root / modules / "modules.dep").touch()
        (self.root / "etc/os-release").write_text("ID=debian\nVERSION_ID=13\n")

    def start(self, secret, url, agent=AGENT, env=None, **more):
        """The agent at work. secret is "credential" or "token", url where it gets that."""
        cluster = self.tests.cluster
        values = {"name": self.name, "secret": secret, "url": url, "pin": self.tests.pin,
                  "endpoint": cluster.endpoint, "endpoints": "[]", "api": 60, "certificate": 30,
                  "node": "engine: {name: none}", **more}
        return self.apply(ROLE.format(**values), agent, env)

    def apply(self, role, agent=AGENT, env=None):
        (self.folder / "role.yaml").write_text(role)
        return subprocess.Popen([agent, "apply", "--ca", self.tests.folder / "https.crt", "--root", self.root,
                                 self.folder / "role.yaml"], text=True, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={**os.environ, **(env or {})})

    def finish(self, process, limit=240):
        said = process.communicate(timeout=limit)[0]
        self.tests.assertNotIn("Sanitizer", said)
        self.tests.no_secrets(said)
        return process.returncode, said

    def join(self, secret, url, **more):
        return self.finish(self.start(secret, url, **more))

    def good(self, secret, url, **more):
        status, said = self.join(secret, url, **more)
        self.tests.assertEqual(status, 0, said)
        return said

    def refused(self, *patterns, **more):
        """Ends badly with one line that has all the patterns, and no kubelet.conf."""
        status, said = self.join(**more)
        last = said.strip().splitlines()[-1]
        self.tests.assertNotEqual(status, 0, said)
        for pattern in patterns:
            self.tests.assertRegex(last, pattern)
        self.tests.assertFalse((self.root / "etc/kubernetes/kubelet.conf").exists(), said)
        return last

    def path(self, name):
        path = self.root / name
        if path.is_symlink():
            path = self.root / str(path.readlink()).lstrip("/")
        return path

    def read(self, name):
        return self.path(name).read_text()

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
