# SPDX-License-Identifier: MIT
"""Runs each case in its own namespaces, on the stage."""
import concurrent.futures
import os
import pathlib
import re
import sys
import tempfile

import stage
from testrig import namespace, tally


def summary(said):
    """The failing lines and the exception of a traceback, for the one line that CI's summary has of a case."""
    places = re.findall(r'tests/(?:serve|bmc)/(\w+\.py)", line (\d+)', said)
    return " ".join([*map(":".join, places[1:]), *re.findall(r"(?m)^[\w.]*(?:Error|Expired)\b.*", said)[-1:]])


def run_case(programs, name):
    is_good, said = namespace.run_again("--inside", programs, name)
    assert is_good, f"{summary(said)}\n{said[-8000:]}"
    print(said, end="")


def main(cases):
    if sys.argv[1:2] == ["--inside"]:
        stage.enter(pathlib.Path(sys.argv[2]))
        cases[sys.argv[3]]()
        return stage.check_sanitizers()
    names = [name for name in cases if any(word in name for word in sys.argv[1:] or [""])]
    tally.require(os.geteuid() == 0, "DHCP and TFTP need root", len(names))
    with tempfile.TemporaryDirectory(prefix="serve-") as programs, concurrent.futures.ThreadPoolExecutor(4) as pool:
        stage.install(pathlib.Path(programs), os.environ.get("PROMENADE", stage.TOP / "build/host/promenade"))
        list(pool.map(lambda name: tally.call(name, run_case, programs, name), names))
    tally.finish()
