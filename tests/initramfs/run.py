#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Tests of the initramfs builder: on a small made-up kernel tree, and on Debian's real one. And of
`make image`.

Last line: N passed, N failed, N skipped."""

import argparse
import os
import sys

from testrig import tally

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "..", "..", "initramfs"))

import test_boot  # noqa: E402
import test_builder  # noqa: E402
import test_debian  # noqa: E402
import test_os_image  # noqa: E402


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--kernel", default="build/kernel", metavar="DIR", help="as debian-kernel.sh made it"
    )
    parser.add_argument("--build", default="build", metavar="DIR")
    options = parser.parse_args()
    test_debian.use(options.kernel, options.build)
    tally.unittests(test_builder, test_debian, test_boot, test_os_image)
    tally.finish()


if __name__ == "__main__":
    main()
