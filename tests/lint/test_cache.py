#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The lint cache reuses a result only while nothing that the result depends on has changed."""
import contextlib
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

import cache
from testrig import os_tree, tally


class Cache(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.chdir(self.folder))
        self.enterContext(mock.patch.object(cache, "DIRECTORY", self.folder / "cache"))
        os_tree.write(self.folder, {"agent/a/one.c": '#include "own.h"\n', "agent/a/own.h": "# include <b/deep.h>\n",
                                    "agent/b/deep.h": '#include "a/own.h"\n', "agent/b/other.h": ""})
        cache.remember(self.record())

    def record(self, flag="-Wall"):
        """As a new run of the linter computes it."""
        cache.scan.cache_clear()
        cache.results_directory.cache_clear()
        return cache.record_of("gcc", ["gcc", flag], "agent/a/one.c")

    def test_an_unrelated_header_keeps_the_result(self):
        os_tree.write(self.folder, {"agent/b/other.h": "int changed;\n"})
        self.assertTrue(self.record().exists())

    def test_an_indirectly_included_header_invalidates_it(self):
        os_tree.write(self.folder, {"agent/b/deep.h": "int changed;\n"})
        self.assertFalse(self.record().exists())

    def test_another_flag_invalidates_it(self):
        self.assertFalse(self.record("-Wextra").exists())

    def test_other_system_headers_remove_it(self):
        record = self.record()
        with mock.patch.object(cache, "SYSTEM_HEADERS", ("features.h",)):
            self.assertFalse(self.record().exists())
        self.assertFalse(record.exists())


if __name__ == "__main__":
    tally.unittests(sys.modules[__name__])
    tally.finish()
