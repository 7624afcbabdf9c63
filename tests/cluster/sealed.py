#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Credentials that nginx serves sealed to one machine: `promenade seal` follows its access log, machines in
namespaces of their own ask, a thief tries what thieves try. The API server is one of a few answers.

usage: sealed.py [CASE]..."""
import contextlib
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading
import time
import tty

import cases
import lab
import member
from cases import case, expect, need
from testrig import namespace, nginx, tally, x509
from testrig.wait import until
from worker import AGENT

cases.CASES.clear()  # those of member.py
CODE = re.compile(r"(\w+) asks for its (\w+); the code of its key, for 'promenade seal', is (\d{4} \d{4})")
# What a bootstrap says when it has its credential.
HAS_KEYS = "state=bootstrap .*start etcd"
# Two keys with the same code, 4448 8845.
TWINS = ("04e848da38434e9f71ce34418acce2c6f578912f222fd76c514129b6bc03f94e04"
         "579f15c60c3a3a8449ce1ddea2dfca9910038759e7a8c0efb14d0fa6ba396cb9",
         "045ec5d9e6a27780117a4433e93dc3c1f1b01820ae71aad68db4b5274bb4dab872"
         "ef7c6984a6a37cc9231c56719669055442f12ce0d3141535af4f7545504a4a19")
# The default log of nginx has User-Agent, and so the key.
NGINX = """server {{
	listen 127.0.0.1:{port} ssl;
	ssl_certificate {site}/https.crt;
	ssl_certificate_key {site}/https.key;
	root {folder}/www;
	autoindex on;
}}"""
# A machine's own /run, which ends with its boot, and its TPM $0, or none.
BOOT = """set -e
dev=$(mktemp -d)
mount -t tmpfs dev "$dev"
for name in null random urandom ${0:+tpmrm0}; do
	: >"$dev/$name"
	from=/dev/$name
	[ $name != tpmrm0 ] || from=$0
	mount --bind "$from" "$dev/$name"
done
mount --rbind "$dev" /dev
mount -t tmpfs run /run
status=0
"$@" || status=$?
ls /run/promenade 2>/dev/null || :
exit $status
"""


class Server:
    """nginx, and `promenade seal --follow` on its log."""

    def __init__(self, follow=True):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=member.SITE.folder))
        self.www, self.log = self.folder / "www", self.folder / "access.log"
        self.www.mkdir()
        self.lab = self.folder / "lab"
        shutil.copytree(member.SITE.folder / "out", self.lab)
        port = lab.free_ports("127.0.0.1", 1)[0]
        self.base = f"https://127.0.0.1:{port}"
        self.children = [nginx.start(self.folder, NGINX.format(folder=self.folder, port=port, site=member.SITE.folder))]
        self.said = self.folder / "said"
        if follow:
            self.follow()

    def follow(self):
        """Starts one, or one more: self.said and type() are of the last one."""
        self.said = self.folder / f"said{len(self.children)}"
        with self.said.open("w") as out:
            self.seal = subprocess.Popen([AGENT, "seal", "--follow", self.log, "--from", self.lab, "--out", self.www],
                                         stdin=subprocess.PIPE, stdout=out, stderr=out, text=True)
        self.children.append(self.seal)
        self.says("waiting for machines that ask in")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for child in self.children:
            child.terminate()
            child.wait()

    def stop_following(self):
        self.seal.terminate()
        self.seal.wait()

    def says(self, pattern):
        return until(pattern, lambda: re.search(pattern, self.said.read_text()))

    def type(self, text):
        self.seal.stdin.write(text + "\n")
        self.seal.stdin.flush()

    def ask(self, path, key=None):
        """What a thief gets, by the client certificate that a public image would hold."""
        words = ["-A", f"thief key/{key}"] if key else []
        return subprocess.run(["curl", "-sS", "--path-as-is", "--cacert", member.SITE.folder / "https.crt", *words, self.base + path],
                              capture_output=True, check=True).stdout


class Machine(member.Machine):
    """Each command is a boot: nothing in memory outlives it."""
    tpm = ""

    def promenade(self, *words):
        with (self.folder / "console").open("w") as console:
            status = subprocess.run([*namespace.new("mount"), "sh", "-c", BOOT, self.tpm, AGENT, *words], stdin=subprocess.DEVNULL,
                                    stdout=console, stderr=subprocess.STDOUT, check=False).returncode
        said = (self.folder / "console").read_text()
        need("Sanitizer" not in said, said)
        cases.no_secret(said)
        return status, said

    @contextlib.contextmanager
    def boots(self):
        """Boots meanwhile; gives the code that its console shows."""
        (self.folder / "console").write_text("")
        boot = threading.Thread(target=self.get, args=(member.OWN,))
        boot.start()
        try:
            yield until("a code", lambda: CODE.search((self.folder / "console").read_text())).group(3)
        finally:
            boot.join()

    def said(self):
        return (self.folder / "console").read_text()


class Tpm:
    """swtpm, which serves a terminal as the kernel serves /dev/tpmrm0."""

    def __enter__(self):
        self.folder = tempfile.TemporaryDirectory()
        self.ends = os.openpty()
        tty.setraw(self.ends[1])
        self.path = os.ttyname(self.ends[1])
        self.swtpm = subprocess.Popen(
            ["swtpm", "chardev", "--tpm2", "--tpmstate", f"dir={self.folder.name}", "--fd", str(self.ends[0]),
             "--flags", "not-need-init,startup-clear"], pass_fds=[self.ends[0]])
        return self

    def __exit__(self, *_):
        self.swtpm.terminate()
        self.swtpm.wait()
        for end in self.ends:
            os.close(end)
        self.folder.cleanup()


def line_of(path, key=None):
    """As nginx writes it: default format, or "common" where there is no key."""
    return (f'192.0.2.9 - - [17/Dec/2026:22:14:52 +0000] "GET {path} HTTP/1.1" 404 153'
            + (f' "-" "promenade key/{key}"' if key else "") + "\n")


def add_line(log, path, key=None):
    with log.open("a") as file:
        file.write(line_of(path, key))


def code_of(key):
    """As a console shows it."""
    code = f"{int(hashlib.sha256(bytes.fromhex(key)).hexdigest()[:8], 16) % 10**8:08}"
    return f"{code[:4]} {code[4:]}"


@case
def worker():
    """Sealed for the first key that asks; joined, the machine needs none of this any more."""
    api = member.SITE.api_server(member.OWN)
    with Server() as server:
        machine = Machine("w1", f"  action: join\n  endpoint: {api.url('')}\n  timeouts: {{api: 20}}\n"
                          f"  credential: {{url: \"{server.base}/w1.pem\"}}\n")
        status, said = machine.get(member.OWN)
        need(status == 0, said)
        name, what, code = CODE.search(said).groups()
        need((name, what) == ("w1", "credential") and "machine-key" not in said, said)
        server.says(f"w1: sealed to the key {code}")
        stolen = server.ask("/w1.pem", x509.new_public_point())
        need(stolen[0] == 4 and b"CERTIFICATE" not in stolen, stolen)
        server.says("w1: REFUSED a second key: ")
        need(server.ask("/w1.pem") == stolen, "sealed anew for a thief")
    status, said = machine.get(member.OWN)  # a new boot, a new key, and no server
    need(status == 0 and "asks for its" not in said, said)


def control_plane(server, secret):
    """A machine that would make the cluster, if it had images."""
    return Machine("cp1", "  action: bootstrap\n  role: control-plane\n  endpoint: https://192.0.2.10:6443\n"
                   f"  advertiseAddress: 192.0.2.10\n  timeouts: {{api: 15}}\n{secret.format(server.base)}\n")


@case
def code_is_compared():
    """A control plane's keys are sealed when the code of its console is typed, and to no other key."""
    with Server() as server:
        machine = control_plane(server, "  credential: {{url: \"{}/cp1.json\"}}")
        server.ask("/cp1.json", x509.new_public_point())
        server.says("cp1 asks for the control plane's keys")
        with machine.boots() as code:
            need(not any(server.www.iterdir()), "sealed without a code")
            server.type("0000 0000")
            server.says("REFUSED the code 0000 0000: no machine waits with it")
            server.type(code.replace(" ", ""))
            server.says(f"cp1: sealed to the key {code}")
        expect(machine.said(), HAS_KEYS)
        server.ask("/cp1.json", x509.new_public_point())
        server.says("cp1: REFUSED a second key: ")


@case
def many_keys_in_one_name():
    """A code that two keys have releases neither; so many keys in one name are told in one line and close it."""
    with Server() as server:
        for key in TWINS:
            server.ask("/cp1.json", key)
            server.ask("/w1.pem", key)
        server.says(r"w1: sealed to the key 4448 8845\nw1: REFUSED a second key that has the code of the first")
        server.type("4448 8845")
        server.says("REFUSED the code 4448 8845: several machines have it: type the name")
        server.type("cp1 4448 8845")
        server.says("REFUSED the code 4448 8845: several keys have it: somebody forges it")
        (server.lab / "credentials/w2.pem").write_text("")
        server.ask("/w2.pem", TWINS[0])
        for _ in range(31):
            server.ask("/w2.pem", key := x509.new_public_point())
        server.says("w2: 32 keys have asked in its name, and no code is taken for it any more")
        server.type("w2 " + code_of(key))
        server.says("REFUSED the code .*: too many keys have asked in this machine's name")
        said = server.said.read_text()
        need(said.count("cp1 asks") == said.count("w2: REFUSED") == 1, said)
        need(not (server.www / "cp1.json").exists(), "sealed to a thief")


@case
def keys_of_the_past():
    """A key that has asked before the start is not the first; what was released stays so for a new follower."""
    with Server(follow=False) as server:
        lost, key, thief = (x509.new_public_point() for _ in range(3))
        add_line(server.log, "/w1.pem", lost)
        server.follow()
        need(not any(server.www.iterdir()), "sealed to a key that may be lost")
        add_line(server.log, "/w1.pem", key)
        server.says(f"w1: sealed to the key {code_of(key)}")
        server.stop_following()
        server.follow()
        add_line(server.log, "/w1.pem", thief)
        server.says("w1: REFUSED a second key")
        first = server.said
        server.follow()
        (server.lab / "credentials/w2.pem").write_text("")
        add_line(server.log, "/w2.pem", key)
        time.sleep(3)
        said = first.read_text() + server.said.read_text()
        need(said.count("w2: sealed") == 1, said)


@case
def log_moves():
    """Lines come in parts; the log is rotated, and cut; a format that has no keys is named once."""
    with Server() as server:
        for name in ("w2", "w3", "w4"):
            (server.lab / f"credentials/{name}.pem").write_text("")
        text = line_of("/w1.pem", key := x509.new_public_point())
        with server.log.open("a") as log:
            log.write(text[:-40])
            log.flush()
            time.sleep(1.5)
            need("sealed" not in server.said.read_text(), "half a line was taken")
            log.write(text[-40:])
        server.says("w1: sealed to the key " + code_of(key))
        old = server.log.rename(server.folder / "access.log.1")
        add_line(old, "/w2.pem", key)
        add_line(server.log, "/w3.pem", key)
        server.says("w2: sealed.*\nw3: sealed")
        server.log.write_text("")
        time.sleep(1.5)  # until it is seen; a log that is as long again by then looks like the old one
        add_line(server.log, "/w4.pem", key)
        server.says("w4: sealed")
        add_line(server.log, "/w1.pem")
        add_line(server.log, "/w2.pem")
        server.says("w1: the log does not say with which key .* log format 'combined'")
        time.sleep(1.5)
        need("w2: the log" not in server.said.read_text(), "said twice")


@case
def worker_becomes_control_plane():
    """A key that nobody has compared, sealed to by hand or for the first who asked, gets no CA keys later."""
    with Server() as server:
        first, by_hand = x509.new_public_point(), x509.new_public_point()
        for name in ("w1", "w2"):
            (server.lab / f"credentials/{name}.pem").write_text("")
        subprocess.run([AGENT, "seal", "w2", by_hand, "--from", server.lab, "--out", server.www], check=True,
                       stdout=subprocess.DEVNULL)
        add_line(server.log, "/w1.pem", first)
        server.says("w1: sealed")
        for name, key in (("w1", first), ("w2", by_hand)):
            shutil.copy(server.lab / "credentials/cp1.json", server.lab / f"credentials/{name}.json")
            add_line(server.log, f"/{name}.json", key)
            server.says(f"{name} asks for the control plane's keys")
        need(not list(server.www.glob("*.json")), "sealed without a code")


@case
def log_is_a_pipe():
    """As syslog writes it: its writer may come later. What it serves must be readable under any umask."""
    with Server(follow=False) as server:
        pipe, out = server.folder / "pipe", server.folder / "out"
        os.mkfifo(pipe)
        with subprocess.Popen([AGENT, "seal", "--follow", pipe, "--from", server.lab, "--out", out], umask=0o077,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as seal:
            time.sleep(1)
            with pipe.open("w") as log:
                seal.stdout.readline()
                log.write(line_of("/w1.pem", x509.new_public_point()))
                log.flush()
                expect(seal.stdout.readline(), "w1: sealed")
        need(seal.returncode == 0 and out.stat().st_mode & 0o777 == 0o755, oct(out.stat().st_mode))


@case
def thief_reads_all():
    """Who reaches the server reads every file that it has, and what he guesses, and gets no key."""
    with Server() as server:
        shutil.copytree(server.lab / "roles", server.www / "roles")
        server.ask("/w1.pem", x509.new_public_point())
        server.ask("/cp1.json", key := x509.new_public_point())
        server.says("cp1 asks")
        server.type(code_of(key))
        server.says("(?s)w1: sealed.*cp1: sealed")
        found, todo = {}, ["/", "/../lab/credentials/cp1.json", "/roles/..%2f..%2flab/pki/ca.key", "/credentials/cp1.json"]
        while todo:
            path = todo.pop()
            found[path] = server.ask(path)
            if path.endswith("/"):
                todo += [path + name for name in re.findall(r'href="([^."][^"]*)"', found[path].decode())]
        need({"/cp1.json", "/w1.pem", "/roles/cp1.yaml"} <= found.keys(), found.keys())
        pieces = [piece.encode() for piece in lab.key_pieces(server.lab)]
        need(len(pieces) > 7 and pieces[-1] in (server.lab / "credentials/cp1.json").read_bytes(), pieces)
        need(not [path for path, text in found.items() for piece in pieces if piece in text], "a key is served")


@case
def no_secrets():
    """The wrong folder is named at once, not by silence."""
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([AGENT, "seal", "--follow", "/dev/null", "--from", folder], capture_output=True, text=True,
                              check=False)
        need(done.returncode == 1 and not os.listdir(folder), done)
        expect(done.stderr, f"open '{folder}/credentials', which 'promenade render' makes .*: No such file")
        os.mkdir(folder + "/credentials")
        for out in (folder, folder + "/credentials"):  # the web server would serve them
            done = subprocess.run([AGENT, "seal", "w1", x509.new_public_point(), "--from", folder, "--out", out], capture_output=True,
                                  text=True, check=False)
            expect(done.stderr, f"'{out}' holds the secrets: name another directory by --out")


@case
def tpm_keeps_the_key():
    """A sealed credential still opens after another boot, with another disk, and on no other machine."""
    need(shutil.which("swtpm"), "no swtpm here")
    with Server() as server, Tpm() as tpm, Tpm() as other:
        first, second, stranger = (control_plane(server, "  credential: {{url: \"{}/cp1.json\"}}") for _ in range(3))
        first.tpm = second.tpm = tpm.path
        stranger.tpm = other.path
        with first.boots() as code:
            server.says("cp1 asks for the control plane's keys")
            server.type(code)
            server.says(f"cp1: sealed to the key {code}")
        expect(first.said(), r"\(in the TPM\)", HAS_KEYS)
        server.stop_following()
        expect(second.get(member.OWN)[1], HAS_KEYS)
        expect(stranger.get(member.OWN)[1], "(?s)in the TPM.*does not open with this machine's key: .*'promenade seal cp1 KEY'")


@case
def unsealed():
    """A control plane refuses keys that anybody can fetch, unless its role accepts that."""
    with Server(follow=False) as server:
        shutil.copy(server.lab / "credentials/cp1.json", server.www)
        (server.www / "cp1.json").chmod(0o644)
        machine = control_plane(server, "  credential: {{url: \"{}/cp1.json\"}}")
        expect(machine.get(member.OWN)[1], "cp1.json is not sealed to this machine")
        machine.cluster += "  exposeCAKeys: true\n"
        expect(machine.get(member.OWN)[1], HAS_KEYS)


@case
def token_and_certificate_key():
    """They lead to the same keys. By hand: the key is in the header of the request."""
    api = member.SITE.api_server(member.OWN)
    with Server(follow=False) as server:
        (server.lab / "credentials/cp2.token").write_text(cases.TOKEN)
        (server.lab / "credentials/cp2.certificateKey").write_text("5e" * 32)
        machine = Machine("cp2", f"  action: join\n  role: control-plane\n  endpoint: {api.url('')}\n"
                          f"  advertiseAddress: 192.0.2.11\n  timeouts: {{api: 15}}\n"
                          f"  token: {{url: \"{server.base}/cp2.token\"}}\n"
                          f"  certificateKey: {{url: \"{server.base}/cp2.certificateKey\"}}\n")
        (server.www / "cp2.certificateKey").write_text("5e" * 32)
        expect(machine.get(member.OWN)[1], "certificateKey from .* is not sealed to this machine")
        (server.www / "cp2.certificateKey").unlink()
        server.log.write_text("")
        with machine.boots() as code:
            key = until("a key", lambda: re.search("key/([0-9a-f]{130})", server.log.read_text())).group(1)
            words = ["--from", server.lab, "--out", server.www]
            said = subprocess.run([AGENT, "seal", "cp2", key, *words], capture_output=True, text=True, check=True).stdout
            need(said == f"cp2: sealed to the key {code}\n", said)
        expect(machine.said(), "kube-public/cluster-info cannot be read")  # asked for by the token
        need(subprocess.run([AGENT, "seal", "cp3", key, *words], capture_output=True, check=False).returncode == 1, "cp3")


def main():
    tally.require(os.geteuid() == 0, "needs root", len(cases.CASES))
    member.ROLE = member.ROLE.replace("installAgent: false, ", "")
    member.main()


if __name__ == "__main__":
    main()
