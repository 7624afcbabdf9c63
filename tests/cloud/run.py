#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""cloud-init/: what it generates, and whole boots with Debian's own systemd and cloud-init. Those need
root, and are skipped with the reason where there is none. usage: run.py [TEST-NAME...]"""
import concurrent.futures
import sys
import unittest

from testrig import tally

sys.dont_write_bytecode = True
import rig  # noqa: E402
import test_boots  # noqa: E402
import test_cluster_file  # noqa: E402
import test_get_agent  # noqa: E402
import test_instance  # noqa: E402
import test_own_data  # noqa: E402
import test_user_data  # noqa: E402


def run(test):
    """These tests have no class fixtures, so each can run in any thread."""
    def once():
        result = test.run(unittest.TestResult())
        assert result.wasSuccessful(), "".join(text for _, text in result.failures + result.errors)
        for _, reason in result.skipped:
            raise unittest.SkipTest(reason)
    tally.call(test.id(), once)


def main():
    why_not = rig.enter()
    if why_not:
        for each in (test_user_data.Schema, test_boots.Boots, test_own_data.OwnData):
            each.setUp = lambda test: test.skipTest(why_not)
    for test in tally.load(test_get_agent.GetAgent, words=sys.argv[1:]):
        run(test)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(run, tally.load(test_boots.Boots, test_own_data.OwnData, test_instance.Instance, test_cluster_file.ClusterFile,
                                      test_user_data.UserData, test_user_data.Schema, words=sys.argv[1:])))
    tally.finish()


if __name__ == "__main__":
    main()
