#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Runs every unit test program of build/host/unit and adds up what cmocka says. A program that dies
(a sanitizer's report included) counts as a failure with its last lines shown."""
import glob
import os
import re
import subprocess

from testrig import tally

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PASSED = re.compile(r"^\[  PASSED  \] (\d+) test", re.M)
FAILED = re.compile(r"^\[  FAILED  \] (\d+) test", re.M)
WHERE = re.compile(r"^\[ +(?:ERROR|LINE) |^SUMMARY: |runtime error: |^ +#[0-4] 0x")
SKIPPED = re.compile(r"^\[  SKIPPED \] (\d+) test", re.M)


def count(pattern, text):
    return sum(int(n) for n in pattern.findall(text))


def main():
    programs = sorted(p for p in glob.glob(os.path.join(TOP, "build/host/unit/test_*"))
                      if os.access(p, os.X_OK) and not p.endswith((".d", ".o")))
    for program in programs:
        done = subprocess.run([program], cwd=TOP, stdin=subprocess.DEVNULL, capture_output=True,
                              timeout=120, check=False)
        text = (done.stdout + done.stderr).decode(errors="replace")
        good, bad = count(PASSED, text), count(FAILED, text)
        if done.returncode != 0 and bad == 0:
            bad = 1
        tally.count(good, bad, count(SKIPPED, text))
        print(f"{os.path.basename(program):<28} {good:>3} passed {bad:>3} failed")
        if bad:
            lines = text.splitlines()
            print("\n".join("    | " + line for line in lines[-40:]))
            began = [line for line in done.stdout.decode(errors="replace").splitlines() if "[ RUN " in line]
            causes = [f"exit status {done.returncode} after {began[-1] if began else 'no test'}",
                      *filter(WHERE.search, lines)]
            print("\n".join(f"FAIL {os.path.basename(program)}: {line}" for line in causes))
    tally.finish()


if __name__ == "__main__":
    main()
