#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`promenade serve` from outside, with the real nginx, dnsmasq, skopeo, registry and Chromium. Each case has a network, mounts
and processes of its own, which end with it. Needs root.

usage: run.py [PART OF A NAME]...   PROMENADE=FILE names another program than the build with ASan."""
import concurrent.futures
import os
import pathlib
import re
import sys
import tempfile

import adoption
import artifacts
import bootstrap
import cloud
import configuration
import downloads
import every_key
import expiry
import folder
import machines
import page
import policy_files
import process
import releases
import safekeeping
import stage
import terminal
from testrig import namespace, tally

CASES = {f"{module.__name__}.{name.removeprefix('case_')}": function
         for module in (adoption, artifacts, bootstrap, cloud, configuration, downloads, every_key, expiry,
                        folder, machines, page, policy_files, process, releases, safekeeping, terminal)
         for name, function in vars(module).items() if name.startswith("case_")}


def summary(said):
    """The failing lines and the exception of a traceback, for the one line that CI's summary has of a case."""
    places = re.findall(r'tests/serve/(\w+\.py)", line (\d+)', said)
    return " ".join([*map(":".join, places[1:]), *re.findall(r"(?m)^[\w.]*(?:Error|Expired)\b.*", said)[-1:]])


def run_case(programs, name):
    is_good, said = namespace.run_again("--inside", programs, name)
    assert is_good, f"{summary(said)}\n{said[-8000:]}"
    print(said, end="")


def main():
    if sys.argv[1:2] == ["--inside"]:
        stage.enter(pathlib.Path(sys.argv[2]))
        CASES[sys.argv[3]]()
        return stage.check_sanitizers()
    names = [name for name in CASES if any(word in name for word in sys.argv[1:] or [""])]
    tally.require(os.geteuid() == 0, "DHCP and TFTP need root", len(names))
    with tempfile.TemporaryDirectory(prefix="serve-") as programs, concurrent.futures.ThreadPoolExecutor(4) as pool:
        stage.install(pathlib.Path(programs), os.environ.get("PROMENADE", stage.TOP / "build/host/promenade"))
        list(pool.map(lambda name: tally.call(name, run_case, programs, name), names))
    tally.finish()


if __name__ == "__main__":
    main()
