#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What validate, render and serve say about clusters that cannot work, or cannot work well.

    review.py PROMENADE [--update]

tests/golden/review.txt has the cases: "== NAME", a cluster file or a role, "--", and what `validate` answers.
--update rewrites the answers: read the diff. `serve` runs in a network namespace without a route out."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from testrig import namespace, tally
from testrig.wait import until

AGENT = os.path.abspath(sys.argv[1])
CASES = pathlib.Path(__file__).resolve().with_suffix(".txt")
# Warnings about the OS and the artifacts, which these files leave out.
UNRELATED = re.compile(r"(?m)^(not fetched|(lab.yaml: )?warning: (no |with a new|Kubernetes \S+ is past)).*\n")
LAB = """version: "1.34.2"
endpoint: https://10.7.0.11:6443
archives: []
defaults: {os: {root: {label: root}}, cni: {plugins: []}, node: {kubelet: {binary: /usr/bin/kubelet}}}
serve: {kernel: kernel, initramfs: initramfs}
networking: {podCIDR: %s}
machines:
- {name: cp1, role: control-plane, bootstrap: true, advertiseAddress: 10.7.0.11, match: {serial: A}}
- {name: w1, match: {serial: B}}
"""
GOOD, TOO_SMALL, ONE_NODE, OVER_LINK = "10.244.0.0/16", "10.244.0.0/25", "10.244.0.0/24", "10.7.128.0/17"
ISOLATED = [*namespace.new("user", "net"), "sh", "-ec", """PATH=$PATH:/usr/sbin:/sbin; ip link add lan type veth peer name far
            ip address add 10.7.0.1/16 dev lan; ip link set lan up; ip link set far up; exec "$@" """, "sh"]


class Review(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("kernel", "initramfs"):
            (self.folder / name).write_text(name)

    def run_on(self, text, *words):
        (self.folder / "lab.yaml").write_text(text)
        done = subprocess.run(words, cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=60, check=False)
        return f"{UNRELATED.sub('', done.stdout)}exit {done.returncode}\n"

    def test_validate(self):
        cases = re.findall(r"(?ms)^(== [^\n]*\n)(.*?)^--\n(.*?)(?=^== |\Z)", CASES.read_text())
        self.assertTrue(cases)
        answers = [self.run_on(text, AGENT, "validate", "lab.yaml") for _, text, _ in cases]
        if "--update" in sys.argv:
            CASES.write_text("\n".join(f"{name}{text}--\n{said}" for (name, text, _), said in zip(cases, answers, strict=True)))
            return
        for (name, _, expected), said in zip(cases, answers, strict=True):
            with self.subTest(name):
                self.assertEqual(said.strip(), expected.strip())

    def refuses_only_a_new_cluster(self, *words):
        self.assertRegex(self.run_on(LAB % TOO_SMALL, *words), "(?s)lab.yaml:6:23: [^\n]*/25 is too small.*\nexit 2")
        self.assertFalse((self.folder / "lab").exists())
        self.assertRegex(self.run_on(LAB % ONE_NODE, *words), "(?s)warning: [^\n]*room for 1 of the 2 machines.*exit 0")
        self.assertRegex(self.run_on(LAB % TOO_SMALL, *words), "(?s)warning: [^\n]*is too small.*exit 0")
        self.assertIn(TOO_SMALL, (self.folder / "lab/roles/cp1.yaml").read_text())

    def test_render(self):
        self.refuses_only_a_new_cluster(AGENT, "render", "--cluster", "lab.yaml", "--out", "lab")

    def test_serve(self):
        self.refuses_only_a_new_cluster(*ISOLATED, AGENT, "serve", "--write", "lab.yaml")

    def test_serve_warns_when_the_file_is_saved(self):
        file, log = self.folder / "lab.yaml", self.folder / "log"

        def wait_for(pattern):
            until(log.read_text, lambda: re.search(pattern, log.read_text(), re.DOTALL), 30)

        file.write_text(LAB % GOOD)
        with log.open("w") as out:
            server = subprocess.Popen([*ISOLATED, AGENT, "serve", "--watch", file], stdin=subprocess.DEVNULL,
                                      stdout=out, stderr=out)
        self.addCleanup(lambda: (server.terminate(), server.wait()))
        wait_for("watching")
        self.assertNotIn("podCIDR", log.read_text())
        file.write_text(LAB % OVER_LINK)
        wait_for("10.7.0.1/16, the boot server's link.*roles are served")
        self.assertIn(OVER_LINK, (self.folder / "lab/roles/cp1.yaml").read_text())


if __name__ == "__main__":
    tally.unittests(Review)
    tally.finish()
