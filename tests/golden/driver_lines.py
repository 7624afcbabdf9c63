#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Is every error that Broadcom's network drivers can log one that the node checks know?

    driver_lines.py LOG_LEVEL [--show] [SUITE]

Reads each netdev_err(), dev_warn(), BNX2X_ERR() and the like in the driver sources of the kernel that is
netbooted, fills in its format, and gives the line to kmsg_judge(), as the kernel would have written it.
Either a pattern of agent/check/log/kmsg_patterns.c judges it, or driver_lines.txt lists it as harmless.

SUITE is a later Debian ("forky"): what its kernel will bring. --show prints each line with its level."""
import pathlib
import re
import subprocess
import sys

from testrig import tally

HERE = pathlib.Path(__file__).resolve().parent
ETHERNET = "drivers/net/ethernet/broadcom/"
SOURCES = {"tg3": ETHERNET + "tg3.c", "bnx2": ETHERNET + "bnx2.c", "bnx2x": ETHERNET + "bnx2x",
           "bnxt_en": ETHERNET + "bnxt", "bng_en": ETHERNET + "bnge", "bnxt_re": "drivers/infiniband/hw/bnxt_re"}
TOKEN = re.compile(r'//[^\n]*|/\*.*?\*/|"(?:[^"\\\n]|\\.)*"|\'(?:[^\'\\\n]|\\.)*\'', re.S)
STRING = re.compile(r'"((?:[^"\\\n]|\\.)*)"')
LOGS = r"(?:netdev|dev|netif|ibdev|pci|pr)_(?:warn|err|crit|alert|emerg)(?:_once|_ratelimited)?|BNX2X_ERR(?:OR)?"
MACRO = re.compile(r"^#\s*define\s+(\w+)\(((?:[^\\\n]|\\.)*)", re.M | re.S)
CONVERSION = re.compile(r"%(?:%|[-+ #0]*[\d*]*(?:\.[\d*]+)?(?:hh?|ll?|z)?([diuxXcs]|p\w*))")
ADVICE = ("no pattern knows it. Does it mean that the port is in trouble? Then add a pattern to "
          "agent/check/log/kmsg_patterns.c. If not, add the line to tests/golden/driver_lines.txt, below its reason")


def arguments(text, at):
    """Those of the call whose '(' is before at."""
    depth, start, found = 1, at, []
    while depth:
        if text[at] in "\"'":
            at = TOKEN.match(text, at).end()
            continue
        depth += (text[at] in "([{") - (text[at] in ")]}")
        if depth == 0 or (depth == 1 and text[at] == ","):
            found.append(text[start:at].strip())
            start = at + 1
        at += 1
    return found


def function_at(text, at):
    """The name of the function that has the position in its body."""
    body = text.rfind("\n{", 0, at)
    head = re.split(r"[;}]|\n\n|\n#[^\n]*", text[max(body - 800, 0):max(body, 0)])[-1]
    return (re.findall(r"(\w+)\s*\(", head) or ["?"])[0]


def fill(text, values, function):
    """The format as printf() would give it: words for strings, 1 for numbers."""
    rest = iter(values)

    def one(match):
        if not match[1]:
            return "%"
        value = next(rest, "")
        return function if value == "__func__" else "word" if match[1] == "s" else "1"
    return CONVERSION.sub(one, text)


def written(driver, call, function, text):
    """The whole line, with what the kernel puts before it."""
    if call.startswith("BNX2X_"):
        return f"bnx2x: [{function}:1(eno1)]{text}"
    if call.startswith("pr_"):
        return f"{driver}: {text}"
    device = "" if call.startswith(("dev_", "pci_")) else " bnxt_re0" if driver == "bnxt_re" else " eno1"
    return f"{'bnxt_en' if driver == 'bnxt_re' else driver} 0000:01:00.0{device}: {text}"


def lines_of(driver, folder):
    """Yields (format, function, line) for each place that logs an error or a warning."""
    top = folder / SOURCES[driver]
    texts = [TOKEN.sub(lambda m: m[0] if m[0][0] in "\"'" else " ", path.read_text(errors="replace"))
             for path in (sorted(top.rglob("*.[ch]")) if top.is_dir() else [top] if top.exists() else [])]
    # A macro around one of these logs too.
    own = {macro[1] for text in texts for macro in MACRO.finditer(text) if re.search(rf"\b(?:{LOGS})\s*\(", macro[2])}
    calls = re.compile(rf"\b({'|'.join([LOGS, *sorted(own)])})\s*\(")
    for text in texts:
        for call in calls.finditer(text):
            given = arguments(text, call.end())
            place = next((i for i, word in enumerate(given) if word.startswith('"')), None)
            if place is None or re.search(r"\b(?:fmt|format)\b", TOKEN.sub("", given[place])):
                continue  # the macro itself
            form = "".join(STRING.findall(given[place]))
            form = form.replace("\\n", " ").replace("\\t", " ").replace('\\"', '"').strip()
            function = function_at(text, call.start())
            yield form, function, written(driver, call[1], function, fill(form, given[place + 1:], function))


def read_harmless():
    """{driver: formats}. A heading is "== DRIVER...: REASON"."""
    harmless, drivers = {driver: set() for driver in SOURCES}, []
    for line in (HERE / "driver_lines.txt").read_text().splitlines():
        if line.startswith("== "):
            drivers = line[3:].partition(":")[0].split()
        elif line and not line.startswith("#"):
            for driver in drivers:
                harmless[driver].add(line)
    return harmless


def judge(tool, driver, lines):
    done = subprocess.run([tool, "bnxt_en" if driver == "bnxt_re" else driver], text=True, check=True,
                          input="".join(line + "\n" for line in lines), stdout=subprocess.PIPE)
    return done.stdout.split()


def main(words):
    show = "--show" in words
    tool, *suite = [word for word in words if word != "--show"]
    folder = pathlib.Path(subprocess.run([HERE / "driver_source.sh", *suite], check=True, text=True,
                                         stdout=subprocess.PIPE).stdout.strip())
    harmless = read_harmless()
    for driver in SOURCES:
        found = sorted(set(lines_of(driver, folder)))
        for (form, function, line), level in zip(found, judge(tool, driver, [line for _, _, line in found])):
            listed = form in harmless[driver]
            if show:
                print(f"{level:5}{'*' if listed else ' '}{driver} {function}: {form}")
            tally.add(f"{driver}, {function}(): '{form}'", listed != (level == "pass") and (
                f"driver_lines.txt lists it as harmless, but a pattern makes '{level}' of it" if listed else ADVICE))
        if not found and driver != "bng_en":  # new in Linux 6.17
            tally.add(driver, f"no line found in {folder / SOURCES[driver]}")
    tally.finish()


if __name__ == "__main__":
    main(sys.argv[1:])
