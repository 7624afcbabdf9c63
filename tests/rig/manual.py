# SPDX-License-Identifier: MIT
"""Reads the manual, so that tests run what it tells users to type."""
import pathlib
import re
import textwrap

from . import TOP

DOC = pathlib.Path(TOP, "agent/doc")
FENCED = re.compile(r"(?ms)^ *```(\w*)\n(.*?)^ *```$")


def read(page, section=None):
    text = (DOC / page).read_text()
    return text.split(f"\n## {section}\n")[1].split("\n## ")[0] if section else text


def blocks(page, section=None, languages=None):
    return [textwrap.dedent(body) for language, body in FENCED.findall(read(page, section)) if not languages or language in languages]


def commands(page, section=None):
    """The lines of its shell blocks."""
    return "".join(blocks(page, section, ["sh"])).replace("\\\n", "").splitlines()


def anchors(page):
    """As GitHub derives them from the headings."""
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in re.findall(r"(?m)^#+ (.*)", FENCED.sub("", read(page)))}


def tutorial():
    """The commands that start the boot server, the line that adopts a machine, and the commands for the running cluster."""
    lines = commands("tutorial.md")
    (adopt,) = blocks("tutorial.md", languages=["text"])
    return lines[:3], adopt.strip(), lines[3:]
