# SPDX-License-Identifier: MIT
"""What the suites of this folder share: cases as functions, certificates, the tool under test, and a
token that must show nowhere."""
import json
import os
import re
import subprocess
import sys

from testrig import tally

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(TOP, "tests/http"))
import server  # noqa: E402

TOOL = os.path.join(TOP, "build/host/cluster/call_tool")
TOKEN = "abcdef.s3cr3tt0ken01234"
CASES = []


class Failed(Exception):
    pass


def case(function):
    CASES.append(function)
    return function


def need(condition, what):
    if not condition:
        raise Failed(what)


def expect(text, *patterns):
    for pattern in patterns:
        need(re.search(pattern, text), f"said {text!r}, expected /{pattern}/")


def no_secret(text):
    """Neither the token nor a half of it, nor any line of a private key."""
    need("s3cr3t" not in text, f"the token shows: {text!r}")
    need("PRIVATE KEY" not in text, f"a key shows: {text!r}")


def tool(*words, seconds=150, leaks=1):
    done = subprocess.run([TOOL, *words], stdout=subprocess.PIPE, stdin=subprocess.DEVNULL,
                          stderr=subprocess.STDOUT, timeout=seconds, check=False,
                          env={**os.environ, "ASAN_OPTIONS": f"detect_leaks={leaks}"})
    text = done.stdout.decode(errors="replace")
    need(done.returncode == 0, f"exit status {done.returncode}: {text}")
    need("Sanitizer" not in text and "runtime error" not in text, text)
    no_secret(text)
    return text


def reply(status, value, **more):
    """A JSON answer."""
    body = json.dumps(value).encode()
    return lambda request: request.reply(status, body, Content_Type="application/json", **more)


class Site(server.Certificates):
    def __init__(self, folder):
        os.makedirs(folder)
        super().__init__(folder)
        self.token_file = self.write("token", TOKEN + "\n")

    def write(self, name, data):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(data if isinstance(data, str) else json.dumps(data))
        return path

    def serve(self, routes, which="ok"):
        where = server.Server(self.contexts[which])
        where.routes.update(routes)
        return where


def run_all(wanted, threads=4):
    """Runs the cases and exits."""
    tally.call_all(CASES, wanted, threads)
    tally.finish()
