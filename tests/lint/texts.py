#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What texts promise is there: every `make GOAL` that a text or a message names is one of `make help`,
every file that the README and agent/doc name exists, as does every section that is cited in the form
node.md#watchdog, promenade(8) has the codes of base/err.h, every step and every word of the kernel
command line, and the manual pages format without a warning. Prints FILE:LINE: what is wrong."""
import glob
import os
import re
import subprocess
import sys

from layers import MAY

# At the end of something quoted, or an indented line of its own: prose makes things too.
GOAL = re.compile(r"\bmake ([a-z][a-z-]+)(?=[`'\")]|$)|^ {4,7}make ([a-z][a-z-]+)")
PATH = re.compile(r"`((?:agent|initramfs|ipxe|cloud-init|qemu|tests)/[\w./-]+)`")
# A page of agent/doc, in a comment or a message; tests/manual checks links. Pages of other projects are cited with a folder.
CITATION = re.compile(r"(?:(?<![\w/.-])|(?<=agent/doc/))((?:how-to/)?(?!image-layout)[a-z][a-z-]*\.md)(?:#([\w-]+))?")


def tracked(*patterns):
    listed = subprocess.run(["git", "ls-files", "-co", "--exclude-standard", *patterns], check=True, text=True,
                            stdout=subprocess.PIPE).stdout.split()
    return [path for path in listed if os.path.isfile(path)]


def lines(path):
    with open(path, encoding="utf-8") as file:
        yield from enumerate(file, 1)


def check_goals():
    text = subprocess.run(["make", "-s", "help"], check=True, text=True, stdout=subprocess.PIPE).stdout
    goals = set(re.findall(r"^  make (\S+)", text, re.M))
    if not goals:
        yield "make help lists nothing"
    for path in tracked("*.md", "Makefile", "*.mk", "*.sh", "*.py", "agent/man/*.[1-9]"):
        for number, line in lines(path):
            for goal in re.findall(r"`make ([a-z][a-z-]+)", line) if path.endswith(".md") else map("".join, GOAL.findall(line)):
                if goal not in goals:
                    yield f"{path}:{number}: 'make {goal}' is not in make help"


def check_paths():
    for page in tracked("*.md"):
        for number, line in lines(page):
            for path in PATH.findall(line):
                if not os.path.exists(path):
                    yield f"{page}:{number}: '{path}' is not there"


def sections(page):
    """The titles of a page as GitHub makes anchors of them."""
    with open(page, encoding="utf-8") as file:
        titles = re.findall(r"^#+ (.*)$", file.read(), re.M)
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


def check_citations():
    pages = {os.path.relpath(page, "agent/doc"): sections(page) for page in tracked("agent/doc/*.md")}
    for path in tracked("agent/man/*.[1-9]", "*.[ch]", "*.py", "*.sh", "*.mk", "agent/*.yaml", "*.ipxe", "Makefile", "agent/deps/pins"):
        for number, line in lines(path):
            for page, section in CITATION.findall(line.replace("\\-", "-")):
                if page not in pages:
                    yield f"{path}:{number}: '{page}' is no page of agent/doc"
                elif section and section not in pages[page]:
                    yield f"{path}:{number}: agent/doc/{page} has no section '#{section}'"


def check_folders():
    with open("agent/doc/design.md", encoding="utf-8") as page:
        folders = re.findall(r"^\| `agent/(\w+)/` \|", page.read(), re.M)
    if folders != list(MAY):
        yield f"agent/doc/design.md: Layers has the folders {folders}, tests/lint/layers.py {list(MAY)}"


def check_codes():
    with open("agent/base/err.h", encoding="utf-8") as header:
        codes = re.findall(r"^\tROW\((E_\w+),", header.read(), re.M)
    with open("agent/man/promenade.8", encoding="utf-8") as page:
        section = page.read().partition(".SH ERROR CODES")[2].partition(".SH")[0]
    documented = re.findall(r"^\.B (E_\w+)$", section, re.M)
    if not codes or codes != documented:
        yield f"agent/man/promenade.8: ERROR CODES differ from err.h: {sorted(set(codes) ^ set(documented))}"


def check_names():
    """Each step and each word of the kernel command line has its paragraph."""
    with open("agent/man/promenade.8", encoding="utf-8") as page:
        text = page.read().replace("\\-", "-")
    tags = " ".join(re.findall(r"^\.TP\n\.\w+ (.*)$", text, re.M)).replace(",", " ").replace("=", " ").split()
    steps, words = set(), set()
    for path in tracked("agent/*.c"):
        with open(path, encoding="utf-8") as file:
            source = file.read()
        steps |= set(re.findall(r"struct step_ops step_\w+ = \{\s*\.name = \"(\w+)\"", source))
        words |= set(re.findall(r"\"(promenade\.(?!conf\b|efi\b)[a-z]+)=?\"", source))
    if len(steps) < 15 or len(words) < 5:
        yield f"found only the steps {sorted(steps)} and the words {sorted(words)}"
    for name in sorted((steps | words) - set(tags)):
        yield f"agent/man/promenade.8: nothing about '{name}'"


def check_manuals():
    for path in sorted(glob.glob("agent/man/*.[1-9]")):
        done = subprocess.run(["groff", "-man", "-Tutf8", "-ww", "-z", path], check=False, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if done.returncode or done.stdout:
            yield f"{path}: {done.stdout.strip() or 'groff failed'}"


def main():
    checks = (check_goals, check_paths, check_citations, check_folders, check_codes, check_names, check_manuals)
    problems = [problem for check in checks for problem in check()]
    print("\n".join(problems))
    sys.exit(1 if problems else 0)


if __name__ == "__main__":
    main()
