#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Prints the seconds from the start of the agent as PID 1 to its accepted role, for each of some boots in the
namespaces of tests/ns. A program of its own, because it enters them.

usage: to_role.py PROMENADE"""
import sys
import tempfile
import time

from testrig import netboot

BOOTS = 9


def main():
    netboot.enter("loop")
    netboot.AGENTS["loop"] = netboot.NEW_INIT = sys.argv[1]  # no boot gets as far as the OS's init
    with tempfile.TemporaryDirectory() as folder:
        servers = netboot.Servers(folder)
        servers.start()
        servers.role(label="absent")
        machine = netboot.Machine(servers, "loop")
        try:
            for _ in range(BOOTS):
                time.sleep(1.1)  # the kernel tells the bridge of a new carrier once in a second
                boot = machine.boot()
                started = time.monotonic()
                if not boot.await_text("state=accepted"):
                    raise SystemExit(f"bench: the machine got no role:\n{boot.console}")
                print(time.monotonic() - started)
                boot.cut()
        finally:
            machine.done()
            servers.stop()


if __name__ == "__main__":
    main()
