#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""kube/etcd/etcd against a real etcd, and against scripted members for what a real one will not do. The real one is
Debian's (grpc-gateway v1) or, with ETCD=newest, the one that tests/cluster/kube builds (v2).

usage: etcd.py [CASE]..."""
import base64
import json
import os
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request

import cases
import lab
from cases import case, expect, need, reply, server, tool

QUICK = ["connect_ms=30000", "request_ms=30000", "deadline_ms=90000", "retry_ms=50", "retry_cap_ms=500"]
# One round, for what would be tried again until the deadline: it ends with the answer, however late. A
# member that has lost its quorum gives none for 7 s (server/config ReqTimeout).
ONCE = ["deadline_ms=0"]
SITE = None
PROCESSES = []


class Member:
    """A real etcd of its own data directory."""

    def __init__(self, binary, name, *more):
        self.binary, self.name, self.more = binary, name, more
        self.folder = tempfile.mkdtemp(dir=SITE.folder)
        client, peer = lab.free_ports("127.0.0.1", 2)
        self.client, self.peer = f"https://127.0.0.1:{client}", f"https://127.0.0.1:{peer}"
        self.process = None

    def start(self, cluster="", state="new"):
        key, cert = SITE.ok.key, SITE.ok.crt
        words = [self.binary, "--name", self.name, "--data-dir", self.folder + "/data",
                 "--listen-client-urls", self.client, "--advertise-client-urls", self.client,
                 "--listen-peer-urls", self.peer, "--initial-advertise-peer-urls", self.peer,
                 "--initial-cluster", cluster or f"{self.name}={self.peer}", "--initial-cluster-state", state,
                 "--cert-file", cert, "--key-file", key, "--trusted-ca-file", SITE.ca_file,
                 "--client-cert-auth=true", "--peer-cert-file", cert, "--peer-key-file", key,
                 "--peer-trusted-ca-file", SITE.ca_file, "--peer-client-cert-auth=true", *self.more]
        with open(self.folder + "/log", "ab") as log:
            self.process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            cwd=self.folder)
        PROCESSES.append(self.process)
        return self

    def check_alive(self):
        """Fails with the last line of the log if etcd has exited by itself."""
        if self.process in PROCESSES and self.process.poll() is not None:
            with open(self.folder + "/log", errors="replace") as log:
                need(False, f"etcd '{self.name}' has exited: {''.join(log.readlines()[-1:])}")

    def stop(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        self.process.wait(120)
        PROCESSES.remove(self.process)


def call(members, *words, options=(), client=None):
    members = members if isinstance(members, list) else [members]
    ends = [m if isinstance(m, str) else m.client for m in members]
    text = tool(*QUICK, "ca=" + SITE.ca_file, "client=" + (client or SITE.client_file),
                *["endpoint=" + end for end in ends], *options, "etcd", *words, seconds=150)
    for member in members:
        if isinstance(member, Member):
            member.check_alive()
    return text


def up(member):
    """Waits until it serves."""
    expect(call(member, "wait", "0", "90000"), r"^ok ")
    return member


def post(member, path, body):
    """A call that the agent does not make, by the gateway."""
    context = ssl.create_default_context(cafile=SITE.ca_file)
    context.load_cert_chain(SITE.client_file)
    with urllib.request.urlopen(member.client + path, json.dumps(body).encode(), 60, context=context) as answer:
        return json.load(answer)


def real(function):
    """A case that takes the path of the real etcd."""
    def run():
        binary = str(lab.binaries() / "etcd") if os.environ.get("ETCD") == "newest" else shutil.which("etcd")
        need(binary, "no real etcd is here; agent/deps/need.sh test installs Debian's")
        function(binary)
    run.__name__ = function.__name__
    return case(run)


# Real members.

@real
def alone(binary):
    one = up(Member(binary, "one").start())
    expect(call(one, "status"), r"^status \d+\.\d+\.\d+ leader=1 trouble=''\nok ")
    expect(call(one, "health"), r"^ok ")
    one.stop()


@real
def learner(binary):
    one, two = up(Member(binary, "one").start()), Member(binary, "two")
    text = call(one, "add", two.peer)
    ident = text.split()[1]
    expect(text, rf"^id {ident}\n", rf"member {ident} '' learner {two.peer} -\n", r"'one' voter", r"\nok ")
    # the same once more: what was added and never started is taken up
    expect(call(one, "add", two.peer), rf"^id {ident}\n")
    expect(call(one, "add", "https://127.0.0.1:1", options=ONCE),
           r"^E_NOT_YET add learner .*too many learner members in cluster; another member is joining")
    expect(call(one, "promote", ident, options=ONCE), r"^E_NOT_YET promote etcd member .*in sync with leader; it "
           "still copies")
    expect(call(one, "promote", "1234"), r"^E_NOT_FOUND promote etcd member 1234.*no such member")
    expect(call(one, "health"), r"^ok ")
    two.start(f"one={one.peer},two={two.peer}", "existing")
    # the learner is asked first, and sends us on to a voter
    expect(call([two, one], "promote", ident), r"^ok ")
    expect(call(one, "promote", ident), r"^ok ")
    expect(call(one, "list"), rf"member {ident} 'two' voter {two.peer} {two.client}\n")
    expect(call([one, two], "wait", "6000", "60000"), r"^ok ")
    expect(call(one, "add", two.peer), rf"^E_EXISTS add learner .*'{two.peer}' is taken by member 'two'")
    # half of two voters is no quorum
    two.stop()
    expect(call(one, "health", options=ONCE), r"^E_NOT_YET check etcd's health: .*voter 'one' has no leader|"
           r"E_(NET|NOT_YET|TIMEOUT) check etcd's health: ")
    expect(call(one, "add", "https://127.0.0.1:1", options=ONCE), r"^E_(NOT_YET|TIMEOUT) add learner ")
    two.start(f"one={one.peer},two={two.peer}", "existing")
    expect(call([two, one], "wait", "6000", "60000"), r"^ok ")
    expect(call(one, "remove", ident), r"^ok ")
    expect(call(one, "remove", ident), r"^ok ")
    expect(call(one, "list"), r"^member [0-9a-f]+ 'one' voter \S+ \S+\nok ")
    one.stop()


@real
def strangers(binary):
    one = up(Member(binary, "one").start())
    expect(call(one, "list", client=SITE.stranger_file, options=ONCE), r"^E_(TLS|NET) list etcd's members: ")
    text = tool(*QUICK, *ONCE, "ca=" + SITE.ca_file, "endpoint=" + one.client, "etcd", "list")
    expect(text, r"^E_(TLS|NET) .*credential")
    one.stop()


@real
def full(binary):
    one = up(Member(binary, "one", "--quota-backend-bytes", "600000").start())
    value = base64.b64encode(b"x" * 120000).decode()
    try:
        for number in range(20):
            post(one, "/v3/kv/put", {"key": base64.b64encode(b"%d" % number).decode(), "value": value})
        need(False, "its database is never full")
    except urllib.error.HTTPError:
        pass
    expect(call(one, "health"), r"^E_NOT_YET .*(has the alarm NOSPACE; fix its cause|says: .*NOSPACE)")
    ident = int(call(one, "list").split()[1], 16)
    post(one, "/v3/maintenance/alarm", {"action": "DEACTIVATE", "memberID": str(ident), "alarm": "NOSPACE"})
    expect(call(one, "health"), r"^ok ")
    one.stop()


@real
def hangs(binary):
    """A member that is stopped in its tracks, and another that is well."""
    one, two = Member(binary, "one"), Member(binary, "two")
    three = Member(binary, "three")
    cluster = ",".join(f"{m.name}={m.peer}" for m in (one, two, three))
    for member in (one, two, three):
        member.start(cluster)
    expect(call([one, two, three], "wait", "1000", "60000"), r"^ok ")
    one.process.send_signal(signal.SIGSTOP)
    try:
        expect(call([one, two, three], "list", options=["request_ms=8000"]), r"^member (.*\n)*ok ")
        expect(call([two, three], "health", options=[*ONCE, "request_ms=8000"]), r"^E_TIMEOUT .*voter 'one'")
    finally:
        one.process.send_signal(signal.SIGCONT)
    for member in (one, two, three):
        member.stop()


# Scripted members.

def scripted(routes):
    return SITE.serve(routes, "mutual").url("")


def refusal(code, message, number=9, old=True):
    body = {"message": message, "code": number}
    return reply(code, {"error": message, **body} if old else {**body, "details": []})


@case
def words():
    """Both makes of the gateway; what is waited for is waited for."""
    table = [
        (412, "etcdserver: member ID already exist", r"^E_EXISTS "),
        (412, "etcdserver: re-configuration failed due to not enough started members",
         r"^E_CONFLICT .*start the members that are down"),
        (404, "etcdserver: member not found", r"^E_NOT_FOUND "),
        (429, "etcdserver: mvcc: database space exceeded", r"^E_TOO_BIG "),
        (403, "etcdserver: permission denied", r"^E_FORBIDDEN "),
        (400, "proto: syntax error", r"^E_INVALID "),
        (401, "unknown", r"^E_UNAUTHORIZED "),
    ]
    for old in (True, False):
        for code, message, pattern in table:
            where = scripted({"/v3/cluster/member/list": refusal(code, message, old=old)})
            expect(call(where, "list"), pattern)
        for code, message in ((503, "etcdserver: unhealthy cluster"), (500, "context deadline exceeded"),
                              (412, "etcdserver: can only promote a learner member which is in sync with leader"),
                              (503, "etcdserver: rpc not supported for learner"), (503, "etcdserver: no leader"),
                              (412, "etcdserver: too many learner members in cluster"), (503, "connection closed")):
            where = scripted({"/v3/cluster/member/promote": [refusal(code, message, old=old), reply(200, {})]})
            expect(call(where, "promote", "1"), r"^ok ")
        where = scripted({"/v3/cluster/member/promote": refusal(412, "etcdserver: can only promote a learner member",
                                                               old=old)})
        expect(call(where, "promote", "1"), r"^ok ")


@case
def numbers():
    where = SITE.serve({"/v3/cluster/member/promote": reply(200, {}), "/v3/cluster/member/list": reply(200, {
        "members": [{"ID": "18446744073709551615", "name": "big", "peerURLs": ["p"]}, {"ID": 7, "isLearner": True}]})},
                       "mutual")
    expect(call(where.url(""), "list"), r"^member ffffffffffffffff 'big' voter p -\nmember 7 '' learner - -\nok ")
    expect(call(where.url(""), "promote", "ffffffffffffffff"), r"^ok ")
    need(json.loads(where.seen[-1].body) == {"ID": "18446744073709551615"}, where.seen[-1].body)


@case
def odd_answers():
    for body in (b"", b"ok", b"[]", b"{}", b"null", b'{"members":[]}', b'{"members":{}}', b'{"members":[7]}',
                 b'{"members":[{}]}', b'{"members":[{"ID":"0"}]}', b'{"members":[{"ID":"-1"}]}',
                 b'{"members":[{"ID":-1}]}', b'{"members":[{"ID":"18446744073709551616"}]}',
                 b'{"members":[{"ID":"1","ID":"2"}]}', b'{"members":[{"ID":"1","peerURLs":"x"}]}',
                 b'{"members":[{"ID":"1","peerURLs":[7]}]}', b'{"members":[{"ID":"1","name":"' + b"n" * 300 + b'"}]}',
                 b'{"a":' + b"[" * 100000 + b"]" * 100000 + b"}"):
        where = scripted({"/v3/cluster/member/list": server.fixed(200, body)})
        text = call(where, "list")
        expect(text, r"^E_FORMAT list etcd's members: ")
        need(len(text.splitlines()) == 1, text)
    many = {"members": [{"ID": str(i + 1)} for i in range(65)]}
    expect(call(scripted({"/v3/cluster/member/list": reply(200, many)}), "list"), r"^E_TOO_BIG ")
    expect(call(scripted({"/v3/cluster/member/list": server.endless(b" " * 65536, 0, b"HTTP/1.1 200 OK\r\n\r\n")}),
                "list"), r"^E_TOO_BIG ")
    for body in (b"{}", b'{"version":"3.5.0"}', b'{"version":"' + b"3" * 99 + b'","header":{"member_id":"1"}}',
                 b'{"version":"3.5.0","header":{"member_id":"1"},"leader":"x"}'):
        where = scripted({"/v3/maintenance/status": server.fixed(200, body)})
        expect(call(where, "status"), r"^E_FORMAT ")


def main():
    global SITE
    with tempfile.TemporaryDirectory() as folder:
        SITE = cases.Site(os.path.join(folder, "site"))
        try:
            cases.run_all(sys.argv[1:], 3)
        finally:
            for process in list(PROCESSES):  # of cases that failed
                process.kill()
                process.wait()


if __name__ == "__main__":
    main()
