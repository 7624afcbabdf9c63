# SPDX-License-Identifier: MIT
"""cloud-init/get-agent against servers that misbehave by script."""
import contextlib
import hashlib
import importlib.machinery
import importlib.util
import io
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

import rig

sys.path.insert(0, os.path.join(rig.TOP, "tests/http"))
import server  # noqa: E402

DATA = b"#!/bin/sh\n" + b"# agent\n" * 9999
HASH = hashlib.sha256(DATA).hexdigest()


def load(folder):
    """The program as a module that works in a folder and wastes no time."""
    path = os.path.join(rig.TOP, "cloud-init/get-agent")
    loader = importlib.machinery.SourceFileLoader("get_agent", path)
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader("get_agent", loader))
    loader.exec_module(module)
    module.FOLDER, module.REASONS = folder, os.path.join(folder, "per-boot")
    module.AGENT = os.path.join(folder, "sbin/promenade")
    module.PAUSE_SECONDS = 0.01
    return module


class GetAgent(unittest.TestCase):
    """signal.alarm needs the main thread: run.py runs these first."""

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="cloud.")
        self.addCleanup(shutil.rmtree, self.folder)
        self.agent = load(self.folder)
        self.server = server.Server()

    def get(self, *answers, sha256=HASH, lines="%s\n", **constants):
        """Exit status; what was said is in self.said."""
        self.server.routes["/a?sig=s3cret"] = list(answers)
        with open(os.path.join(self.folder, "agent.url"), "w", encoding="ascii") as out:
            out.write(lines % f"{sha256} {self.server.url('/a?sig=s3cret')}")
        for name, value in constants.items():
            setattr(self.agent, name, value)
        text = io.StringIO()
        with contextlib.redirect_stderr(text):
            status = self.agent.main()
        self.said = text.getvalue()
        self.assertNotIn("s3cret", self.said + " ".join(self.reasons()))
        return status

    def reasons(self):
        folder = self.agent.REASONS
        return os.listdir(folder) if os.path.isdir(folder) else []

    def check_there(self):
        with open(self.agent.AGENT, "rb") as file:
            self.assertEqual(file.read(), DATA)
        self.assertTrue(os.access(self.agent.AGENT, os.X_OK))
        self.assertEqual(os.listdir(os.path.dirname(self.agent.AGENT)), ["promenade"])
        self.assertEqual(self.reasons(), [])

    def test_not_yet_is_asked_again(self):
        cut = server.fixed(200, DATA[:100], length=len(DATA))
        nowhere = server.fixed(302, Location="http://[x/?t=s3cret")
        self.assertEqual(self.get(server.fixed(404), server.close, server.fixed(503), cut, nowhere,
                                  server.fixed(200, DATA)), 0)
        for words in ("404", "503", "cut off"):
            self.assertIn(words, self.said)
        self.check_there()
        self.assertEqual(self.get(server.fixed(500)), 0, "it is there: nobody is asked")
        self.assertEqual(len(self.server.seen), 6)

    def test_what_a_person_must_fix_ends_it(self):
        for answer, words in ((server.fixed(403), "403"), (server.fixed(200, b"other"), "its SHA-256 is d9298a10d1b0")):
            self.assertEqual(self.get(answer), 2)
            self.assertIn(words, self.said)
            self.assertEqual([words in name for name in self.reasons()], [True])
            self.assertFalse(os.path.exists(self.agent.AGENT))
            self.assertFalse(os.path.exists(self.agent.AGENT + ".new"))

    def test_an_agent_that_does_not_run_here(self):
        for data, words in ((b"\x7fELF of another machine", "user-data has no agent for x86_64"),
                            (b"#!/bin/sh\necho unknown command >&2\nexit 2\n", "unknown command")):
            self.assertEqual(self.get(server.fixed(200, data), sha256=hashlib.sha256(data).hexdigest()), 2)
            self.assertEqual([words in name for name in self.reasons()], [True])

    def test_what_a_server_says_commands_nothing(self):
        for phrase, words in ((b"no \x1b[2J\x9b1m", r"no \x1b[2J\x9b1m"), (rb"no \033[2J\nx", r"no \033[2J\nx"),
                              (b"$(id) `id` \"'; id", "$(id) `id` \"'; id"), (b"\xe2\x80\xae", r"\x80"),
                              (b"see http://me:s3cret@h/?k=s3cret#s3cret", "see http://...@h/?..."),
                              (b"see http://h/http%253A%252F%252Fme:s3cret%2540h%253Fs3cret", "see http://h/...%2540h%253F...")):
            self.assertEqual(self.get(lambda request, phrase=phrase: request.send(
                b"HTTP/1.1 403 " + phrase + b"\r\nContent-Length: 0\r\n\r\n")), 2)
            self.assertIn(words, self.said)
            name, = self.reasons()
            self.assertNotRegex(name, r"[\\$`\"]")
            later = subprocess.run([os.path.join(self.agent.REASONS, name)], capture_output=True, check=False)
            self.assertEqual(later.stderr.decode(), name + "\n")
            self.assertTrue((name + self.said.rstrip("\n")).isprintable())

    def test_it_gives_up_in_time(self):
        self.assertEqual(self.get(server.silent, TOTAL_SECONDS=1), 3)
        self.assertEqual(["no answer" in name for name in self.reasons()], [True])

    def test_another_agent_is_replaced(self):
        os.mkdir(os.path.dirname(self.agent.AGENT))
        with open(self.agent.AGENT, "wb") as out:
            out.write(b"of last year")
        self.assertEqual(self.get(server.fixed(200, DATA)), 0)
        self.check_there()

    def test_the_agent_for_this_architecture_is_chosen(self):
        other = f"{'0' * 64} {self.server.url('/other')}"
        self.assertEqual(self.get(server.fixed(200, DATA), lines=f"{other}\n{other} riscv64\n%s {os.uname().machine}\n", TOTAL_SECONDS=5), 0)
        self.check_there()
