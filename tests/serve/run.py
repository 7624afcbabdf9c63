#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""`promenade serve` from outside, with the real nginx, dnsmasq, skopeo, registry and Chromium. Each case has a network, mounts
and processes of its own, which end with it. Needs root.

usage: run.py [PART OF A NAME]...   PROMENADE=FILE names another program than the build with ASan."""
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import tempfile
import time

import artifacts
import bootstrap
import expiry
import folder
import machines
import page
import process
import safekeeping
import stage
import terminal

CASES = {f"{module.__name__}.{name.removeprefix('case_')}": function
         for module in (artifacts, bootstrap, expiry, folder, machines, page, process, safekeeping, terminal)
         for name, function in vars(module).items() if name.startswith("case_")}


def run_case(programs, name):
    began = time.monotonic()
    done = subprocess.run([*stage.UNSHARE, sys.executable, __file__, "--inside", programs, name], check=False, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
    return done.returncode == 0, f"{name} {time.monotonic() - began:.0f} s\n{done.stdout[-8000:]}".rstrip()


def main():
    if sys.argv[1:2] == ["--inside"]:
        stage.enter(pathlib.Path(sys.argv[2]))
        CASES[sys.argv[3]]()
        return stage.check_sanitizers()
    names = [name for name in CASES if any(word in name for word in sys.argv[1:] or [""])]
    if os.geteuid() != 0:
        print(f"skipped: DHCP and TFTP need root\n0 passed, 0 failed, {len(names)} skipped")
        return 0
    passed = 0
    with tempfile.TemporaryDirectory(prefix="serve-") as programs, concurrent.futures.ThreadPoolExecutor(4) as pool:
        stage.install(pathlib.Path(programs), os.environ.get("PROMENADE", stage.TOP / "build/host/promenade"))
        for is_good, text in pool.map(lambda name: run_case(programs, name), names):
            passed += is_good
            print("ok  " if is_good else "FAIL", text, flush=True)
    print(f"{passed} passed, {len(names) - passed} failed, 0 skipped")
    return 0 if names and passed == len(names) else 1


if __name__ == "__main__":
    sys.exit(main())
