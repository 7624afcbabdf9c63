#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What kexec starts of an installed OS. A case is a folder of tests/golden/kexec: target/ has the configuration of its
boot loader, `kernels` the paths of kernels and initramfs, expected what is found for the root of `facts`. A file
`uefi` gives the machine that firmware. UPDATE=1 writes `expected` anew: read the diff."""
import difflib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from testrig import tally

CASES = pathlib.Path(__file__).resolve().parent / "kexec"


def find(program, case, work):
    shutil.copytree(case / "target", work / "target")
    for path in (case / "kernels").read_text().split():
        (work / "target" / path).parent.mkdir(parents=True, exist_ok=True)
        (work / "target" / path).touch()
    (work / "run/proc/self").mkdir(parents=True)
    if (case / "uefi").exists():
        (work / "run/sys/firmware/efi").mkdir(parents=True)
    (work / "run/proc/self/mountinfo").touch()
    (work / "run/proc/cmdline").write_text("quiet panic=30 console=tty0 console=ttyS0,115200 promenade.role=https://a/b\n")
    facts = case / "facts" if (case / "facts").exists() else CASES / "facts"
    found = subprocess.run([program, work / "run", work / "target", facts], stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True, check=False).stdout
    return re.sub(r" t=[0-9.]+", "", found)


def main():
    for case in sorted(path.parent for path in CASES.glob("*/kernels")):
        with tempfile.TemporaryDirectory() as work:
            found = find(os.path.abspath(sys.argv[1]), case, pathlib.Path(work))
        if os.environ.get("UPDATE"):
            (case / "expected").write_text(found)
        wanted = (case / "expected").read_text()
        tally.add(case.name, found != wanted and "".join(difflib.unified_diff(wanted.splitlines(True), found.splitlines(True))))
    tally.finish()


if __name__ == "__main__":
    main()
