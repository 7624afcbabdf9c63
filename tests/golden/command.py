#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What the command line answers, and with which exit status.

    command.py [PROMENADE] [--accept]

tests/golden/command/*.txt are transcripts: a line "$ promenade WORDS [< FILE]", what it prints (stderr
too), and "exit N". Each command runs in that folder and counts as one case. --accept writes what
is said now: read the diff. One more case: each command takes the options of its synopsis, no other."""
import difflib
import glob
import os
import re
import shlex
import subprocess
import sys

from testrig import tally

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# The words of these commands do not go through the option parser.
OWN_OPTIONS = ("init", "rig")
VALUED = ("--root", "--facts", "--out", "--ca", "--cluster", "--key", "--from", "--follow", "--before", "--with", "--limit", "--group", "--hours")
CASES = os.path.join(TOP, "tests/golden/command")


def answer(agent, line):
    """The transcript of one command."""
    words = shlex.split(line.removeprefix("$ promenade"))
    source = os.devnull
    if "<" in words:
        source = words[words.index("<") + 1]
        words = words[:words.index("<")]
    with open(source, "rb") as stdin:
        done = subprocess.run([agent, *words], stdin=stdin, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=60, check=False)
    said = re.sub(r"\b\d+ ms\b", "N ms", done.stdout.decode(errors="replace"))
    said = re.sub(r"(?m)^(kernel|nic|machine) .*\n", "", said)  # of a plan: what this machine is
    return f"{line}\n{said}exit {done.returncode}\n"


def takes(agent, command, option):
    """Whether option is taken; nothing runs, for the word behind it is taken by no command."""
    done = subprocess.run([agent, command, option, *(["x"] if option in VALUED else []), "--none"],
                          stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
    assert done.returncode == 2, done.stderr
    return "takes no '--none'" in done.stderr


def check_synopsis(agent):
    """Problems, one a line."""
    text = subprocess.run([agent, "--help", "all"], stdout=subprocess.PIPE, text=True, check=True).stdout
    synopsis, _, rest = text.partition("\nCOMMANDS\n")
    options = re.findall(r"(?m)^  (--[\w-]+)", rest.partition("\nOPTIONS\n")[2])
    lines = " ".join(synopsis.split()).split("promenade ")[1:]
    for line in lines:
        command = line.split()[0]
        for option in (o for o in options if o not in ("--help", "--version") and command not in OWN_OPTIONS):
            if takes(agent, command, option) != (option in line):
                yield f"promenade {command}: the synopsis and the program do not agree on {option}"
    if len(lines) < 9 or len(options) < 8:
        yield f"the synopsis has {len(lines)} commands and {len(options)} options"


def main():
    words = [word for word in sys.argv[1:] if word != "--accept"]
    agent = os.path.join(TOP, words[0] if words else "build/host/promenade")
    os.chdir(CASES)
    tally.add("synopsis", check_synopsis(agent))
    for path in sorted(glob.glob("*.txt")):
        with open(path, encoding="utf-8") as file:
            head, *cases = re.split(r"(?m)^(?=\$ )", file.read())
        found = [answer(agent, case.split("\n")[0]) for case in cases]
        if "--accept" in sys.argv:
            with open(path, "w", encoding="utf-8") as file:
                file.write(head + "\n".join(found))
            cases = found
        for expected, said in zip(cases, found):
            good = expected.rstrip("\n") == said.rstrip("\n")
            tally.count(good, not good)
            if not good:
                print("\n".join(difflib.unified_diff(expected.splitlines(), said.splitlines(),
                                                     path, "said now", lineterm="")))
    tally.finish()


if __name__ == "__main__":
    main()
