#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The suite on real Kubernetes: make test-cluster.

Every test_*.py beside this file is a unittest module. Words choose tests by a part of their name. The
programs are built on first use (tests/cluster/kube), or KUBE_BIN names their folder; KUBE=older asks for
those of the oldest minor that still gets patches.
Last line: N passed, N failed, N skipped."""
import argparse
import importlib
import pathlib
import sys
import time

from testrig import tally

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE / "images")]

import lab  # noqa: E402  (beside us, not installed)


def chosen(words):
    """Tests whose name has one of the words; a module that does not import is a failure, not a gap."""
    return tally.load(*(importlib.import_module(path.stem) for path in sorted(HERE.glob("test_*.py"))), words=words)


def main():
    parser = argparse.ArgumentParser(description="tests on real Kubernetes")
    parser.add_argument("--list", action="store_true", help="names of the tests")
    parser.add_argument("words", nargs="*", metavar="WORD", help="only tests whose name has it")
    args = parser.parse_args()
    suite = chosen(args.words)
    if args.list:
        for test in suite:
            print(test.id())
        return
    began = time.monotonic()
    print(f"programs: {lab.binaries()} ({time.monotonic() - began:.0f} s)", flush=True)
    tally.unittests(*suite)
    tally.finish()


if __name__ == "__main__":
    main()
