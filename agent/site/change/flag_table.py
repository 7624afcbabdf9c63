#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Records the flags of real binaries in flag_table.c, and keeps what that file says about other minor versions.

usage: flag_table.py DIRECTORY...   Each directory has some of kube-apiserver, kube-controller-manager, kube-scheduler, etcd, kubelet."""
import os
import pathlib
import re
import select
import struct
import subprocess
import sys
import textwrap

TABLE = pathlib.Path(__file__).with_suffix(".c")
PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet")
NEWEST = 99
SENTINEL = "end-of-the-probe"
Releases = dict[int, tuple[int, set[str]]]  # minor: (patch, flags)


def output(binary: pathlib.Path, *arguments: str) -> str:
    return subprocess.run([binary, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout


def version_of(binary: pathlib.Path) -> tuple[int, int]:
    minor, patch = re.findall(r"\b(?:v1|3)\.(\d+)\.(\d+)", output(binary, "--version"))[0]
    return int(minor), int(patch)


def accepts(binary: pathlib.Path, name: str) -> bool:
    """Parsing stops at the first unknown flag. That is SENTINEL at the latest, so the component never starts."""
    said = output(binary, f"--{name}=0", f"--{SENTINEL}")
    return not re.search(f"(unknown flag: -|not defined: )-{name}(?![a-z0-9-])", said)


def candidates(pid: int, is_pflag: bool) -> set[str]:
    """The names in all structs of a process that have the layout of pflag.Flag, or of Go's flag.Flag."""
    text, interface, boolean = rb".{10}\0{6}", rb"(?:(?!..\0{6}).{6}\0\0){2}", rb"[\0\x01]\0{7}"
    # After the length of Name: [Shorthand] Usage Value DefValue [Changed NoOptDefVal Deprecated Hidden]
    fields = b".{8}%b(%b)%b%b%b" % (boolean, text, interface, text, boolean + 2 * text + boolean) if is_pflag else b"(%b)%b%b" % (text, interface, text)
    shape = re.compile(rb"[\x01-\x7f]\0{7}(?=%b)" % fields, re.DOTALL)
    names = set()
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        def string(header: bytes) -> bytes:
            address, size = struct.unpack("QQ", header)
            try:
                return os.pread(memory.fileno(), size, address)
            except (OSError, OverflowError):
                return b"?"
        for first, end in re.findall(r"(?m)^(\w+)-(\w+) rw", pathlib.Path(f"/proc/{pid}/maps").read_text()):
            data = os.pread(memory.fileno(), int(end, 16) - int(first, 16), int(first, 16))
            for match in shape.finditer(data, 8):
                name = string(data[match.start() - 8:match.end()])
                if re.fullmatch(rb"[a-z][a-z0-9_-]*", name) and re.match(rb"$|[!-~]+ ", string(match[1])):
                    names.add(name.decode().replace("_", "-"))
    return names


def flags_of(binary: pathlib.Path) -> set[str]:
    """--help omits hidden and deprecated flags, so search the memory of the process while its output blocks on a full pipe."""
    with subprocess.Popen([binary, "--help"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, pipesize=4096) as child:
        assert child.stdout
        select.select([child.stdout], [], [])
        found = candidates(child.pid, binary.name != "etcd")
        listed = set(re.findall(r"(?m)^ {2,6}(?:-\w, )?--([a-z][a-z0-9-]*)(?: |$)", child.stdout.read()))
    if len(listed & found) < 0.9 * len(listed) or accepts(binary, SENTINEL):
        sys.exit(f"{binary}: this script does not understand its flags")
    return (listed & found) | {name for name in listed ^ found if accepts(binary, name)}


def read_table() -> dict[str, Releases]:
    text = TABLE.read_text()
    table: dict[str, Releases] = {program: {} for program in PROGRAMS}
    for program, minor, patch in re.findall(r'\{"([a-z-]+)", (\d+), (\d+)\}', text):
        table[program][int(minor)] = (int(patch), set())
    for program, first, last, names in re.findall(r'\{"([a-z-]+)", (\d+), (\d+),([^}]+)\}', text):
        for minor, (_, flags) in table[program].items():
            if int(first) <= minor <= int(last):
                flags.update(re.findall(r"[a-z0-9-]+", names))
    return table


def rows(program: str, releases: Releases) -> list[str]:
    """A flag lasts until the first recorded minor version that lacks it."""
    spans: dict[tuple[int, int], list[str]] = {}
    since: dict[str, int] = {}
    for minor, (_, flags) in [*sorted(releases.items()), (NEWEST + 1, (0, set()))]:
        for name in sorted(since.keys() - flags):
            spans.setdefault((since.pop(name), minor - 1), []).append(name)
        since = dict.fromkeys(flags, minor) | since
    lines = []
    for (first, last), names in sorted(spans.items()):
        # C11 guarantees only string literals of 4095 bytes.
        for part in textwrap.wrap(" ".join(names), 4000, break_on_hyphens=False):
            text = "\n\t\t".join(f'"{line} "' for line in textwrap.wrap(part, 140, break_on_hyphens=False))
            lines.append(f'\t{{"{program}", {first}, {last}, {text}}},\n')
    return lines


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    table = read_table()
    for directory in sys.argv[1:]:
        binaries = [path for program in PROGRAMS if (path := pathlib.Path(directory, program).resolve()).exists()]
        if not binaries:
            sys.exit(f"{directory}: none of the binaries is there")
        for binary in binaries:
            minor, patch = version_of(binary)
            if patch >= table[binary.name].get(minor, (0,))[0]:
                table[binary.name][minor] = (patch, flags_of(binary))
    releases = [" ".join(f'{{"{program}",\0{minor},\0{patch}}},' for minor, (patch, _) in sorted(table[program].items())) for program in PROGRAMS]
    TABLE.write_text("".join([
        "/* SPDX-License-Identifier: MIT */\n/* Generated from real binaries by flag_table.py; do not edit. */\n/* clang-format off */\n",
        '#include "site/change/flags.h"\n\nconst struct flag_release flag_releases[] = {\n',
        *("\t" + line.replace("\0", " ") + "\n" for text in releases for line in textwrap.wrap(text, 140, break_on_hyphens=False)),
        "\t{.program = NULL}};\n\nconst struct flag_span flag_spans[] = {\n",
        *(line for program in PROGRAMS for line in rows(program, table[program])), "\t{.program = NULL}};\n"]))


if __name__ == "__main__":
    main()
