#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Logs of a boot server, and the lines that `promenade serve` shows for them.

    rack.py RACK_LINES [--update]

RACK_LINES is the built rack_lines.c. Each rack/NAME.jsonl is a log for NAME.yaml or else lab.yaml, and NAME.txt what it
must print. --update writes that: read the diff.

real-boot.jsonl is the log of `make demo`. real-cluster.jsonl is that of `promenade serve` for a control plane in QEMU: it
installs its blank disk, is held for a wrong sha256 until the document is corrected, gets its keys by the page, and
becomes Ready. The requests for artifacts and the server's own DHCP requests are left out. The lines with "look" and "api"
are added; the last "api" has the condition that the real API server gave."""
import difflib
import pathlib
import re
import subprocess
import sys

from testrig import tally

CASES = pathlib.Path(__file__).resolve().parent / "rack"


def spread(said):
    """With a line for each cause and machine of the page's data."""
    return re.sub(r'(?=\{"(name|state|model)": )|(?="(causes|nics|strangers|machines)": \[\{)', "\n  ", said).replace(" \n", "\n")


def main():
    for log in sorted(CASES.glob("*.jsonl")):
        document = next(path for path in (log.with_suffix(".yaml"), CASES / "lab.yaml") if path.exists())
        said = subprocess.run([sys.argv[1], document], input=log.read_bytes(), stdout=subprocess.PIPE, check=True).stdout.decode()
        said = spread(said)
        if "--update" in sys.argv:
            log.with_suffix(".txt").write_text(said)
        differences = "".join(difflib.unified_diff(log.with_suffix(".txt").read_text().splitlines(True), said.splitlines(True)))
        tally.add(log.stem, differences)
    tally.finish()


if __name__ == "__main__":
    main()
