#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Host names as the release binary, hence musl, resolves them: each name says how its name server answers
the questions for an IPv4 (A) and an IPv6 address (AAAA). One good answer is enough, whatever happens to
the other question. Runs in namespaces of its own, first without an IPv6 address, then with one. At last a
server moves to another address while it is asked.

usage: names.py [PROMENADE]"""
import concurrent.futures
import os
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

from testrig import namespace, tally, web

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
AGENT = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else os.path.join(TOP, "build/promenade")
FETCH = os.path.join(TOP, "build/host/http/fetch_tool")
# RFC 1035 4.1.1; silent: a firewall that drops the question.
CODES = {"good": 0, "none": 0, "formerr": 1, "servfail": 2, "nxdomain": 3, "notimp": 4, "refused": 5,
         "silent": None}
TYPES = {1: ("A", socket.inet_aton("127.0.0.1")), 28: ("AAAA", socket.inet_pton(socket.AF_INET6, "::1"))}
NAMES = ([f"good.{aaaa}.example" for aaaa in CODES] + [f"{a}.good.example" for a in CODES if a != "good"]
         + ["nxdomain.nxdomain.example", "none.refused.example", "silent.silent.example"])
# They are in the second domain; the server refuses to answer for the first.
SEARCH, SEARCHED = "refused.refused.example good.none.example", ("prov", "prov.boot")
# One server alone knows them (site: the first, later: the second), and the other one denies them sooner.
OF_SITE = ("site.good.none.example", "site.none.good.example", "later.good.none.example")


class NameServer:
    """At an address of the loopback link; asked: "A NAME" for each question."""

    def __init__(self, address, refuses=False):
        self.asked, self.refuses = [], refuses
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind((address, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            question, sender = self.socket.recvfrom(1500)
            labels, at = [], 12
            while question[at]:
                labels.append(question[at + 1:at + 1 + question[at]].decode())
                at += question[at] + 1
            kind, data = TYPES[struct.unpack_from("!H", question, at + 1)[0]]
            self.asked.append(f"{kind} {'.'.join(labels)}")
            if labels[0] == "prov":
                labels = labels[-3:] if len(labels) > 3 else ["nxdomain"] * 2
            if labels[0] == "moved":
                data = socket.inet_aton(f"127.0.0.{9 if self.asked.count('A moved.none.example') == 1 else 1}")
                labels[0] = "good"
            how = "refused" if self.refuses else labels[kind == "AAAA"]
            if labels[0] in ("site", "later"):
                knows = self.refuses == (labels[0] == "site")
                how = labels[1 + (kind == "AAAA")] if knows else "nxdomain"
                time.sleep(0.03 * knows)
            if how == "silent" or labels[0] == "dropped":
                continue
            answer = b""
            if how == "good":
                answer = b"\xc0\x0c" + question[at + 1:at + 5] + struct.pack("!IH", 60, len(data)) + data
            self.socket.sendto(question[:2] + struct.pack("!5H", 0x8180 | CODES[how], 1, bool(answer), 0, 0)
                               + question[12:at + 5] + answer, sender)


def resolves(name):
    """Whether the agent comes as far as the port, where nobody listens."""
    done = subprocess.run([AGENT, "validate", f"https://{name}:1/role"], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
    if "no connection" not in done.stdout and "not found by DNS" not in done.stdout:
        print(f"{name}: {done.stdout}")
    return "no connection" in done.stdout


def tells_silence():
    """Whether servers that drop the question are told from one that denies the name."""
    done = subprocess.run([AGENT, "validate", "https://dropped.silent.silent.example.:1/role"], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
    if "no name server answers" not in done.stdout:
        print(f"FAIL servers that never answer: {done.stdout}")
    return "no name server answers" in done.stdout


def follows():
    """Whether the next try asks for the name anew: its first address is that of nobody."""
    class Anything(web.Handler):
        def do_GET(self):
            self.reply(200)

    web.Server(Anything, port=8080)
    done = subprocess.run([FETCH, "retries=2", "retry_ms=200", "stream", "http://moved.none.example:8080/", "/dev/null"],
                          stdout=subprocess.PIPE, text=True, timeout=60, check=False)
    if not done.stdout.startswith("ok"):
        print(f"FAIL a server that moves: {done.stdout}")
    return done.stdout.startswith("ok")


def enter():
    """Runs this program again in namespaces, unless it is there."""
    namespace.enter("mount", "net")
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as conf:
        conf.write("nameserver 127.0.0.1\nnameserver 127.0.0.2\noptions timeout:2 attempts:3\n"
                   f"search {SEARCH}\n")
        conf.flush()
        subprocess.run(["mount", "--bind", conf.name, "/etc/resolv.conf"], check=True)


def main():
    enter()
    NameServer("127.0.0.1", refuses=True)  # one that refuses all other names does no harm
    server = NameServer("127.0.0.2")
    names = [*NAMES, *SEARCHED, *OF_SITE]
    for place in ("IPv4 alone", "IPv4 and IPv6"):
        if place != "IPv4 alone":
            for words in ("link add v0 type veth peer name v1", "link set v1 up",
                          "link set v0 up", "address add 2001:db8::1/64 dev v0 nodad"):
                subprocess.run(["ip", *words.split()], check=True)
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            results = list(pool.map(resolves, names))
        for name, found in zip(names, results):
            good = found == ("good" in name or name in SEARCHED)
            # A question that is dropped costs seconds, each time.
            if place == "IPv4 alone" and name.startswith("good."):
                good = good and f"AAAA {name}" not in server.asked
            tally.add(f"{name} with {place}", not good and ("found" if found else "not found"))
    tally.finish([follows(), tells_silence()])


if __name__ == "__main__":
    main()
