#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""role + facts -> plan, as text. A case is a folder of tests/golden/plan: role.yaml, facts, and
expected: what `promenade plan --facts facts role.yaml` prints, then "exit N". "--accept" rewrites
what is expected, for a person to review. An os.root that a message advises is followed: it must do.
So must the hash of a disk, as os.install.destroy."""
import difflib
import os
import re
import subprocess
import sys

from testrig import tally

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
CASES = os.path.join(TOP, "tests/golden/plan")
ADVICE = re.compile(r"(?:set os\.root to| or) (\{.*?\})(?= or \{|$)", re.M)
HASH = re.compile(r"(/dev/\S+\)) has the hash ('\w+')")


def plan(agent, folder, role, text=""):
    done = subprocess.run([agent, "plan", "--facts", "facts", role], cwd=folder, input=text.encode(),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)
    return done.stdout.decode(errors="replace") + f"exit {done.returncode}\n"


def run_case(agent, folder):
    found = plan(agent, folder, "role.yaml")
    for root in ADVICE.findall(found):
        with open(os.path.join(folder, "role.yaml"), encoding="utf-8") as role:
            followed = plan(agent, folder, "-", re.sub(r"root: \{.*\}", f"root: {root}", role.read()))
        if not followed.endswith("exit 0\n"):
            found += f"os.root {root}: {followed}"
    for disk, digest in HASH.findall(found) if "set os.install.destroy" in found else []:
        with open(os.path.join(folder, "role.yaml"), encoding="utf-8") as role:
            text = re.sub(r" *destroy: .*\n", "", role.read()).replace("install:", f"install:\n    destroy: {digest}")
        if f"{disk}, in the place of all" not in (followed := plan(agent, folder, "-", text)):
            found += f"os.install.destroy {digest}: {followed}"
    return found


def main():
    words = [w for w in sys.argv[1:] if w != "--accept"]
    agent = os.path.join(TOP, words[0] if words else "build/host/promenade")
    for name in sorted(os.listdir(CASES)):
        folder = os.path.join(CASES, name)
        found = run_case(agent, folder)
        path = os.path.join(folder, "expected")
        if "--accept" in sys.argv:
            with open(path, "w", encoding="utf-8") as out:
                out.write(found)
        with open(path, encoding="utf-8") as text:
            expected = text.read()
        tally.add(name, "".join(difflib.unified_diff(expected.splitlines(True), found.splitlines(True), "expected", "found")))
    tally.finish()


if __name__ == "__main__":
    main()
