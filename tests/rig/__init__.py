# SPDX-License-Identifier: MIT
"""The test rig, which all suites share. Each directory of suites has a symbolic link `testrig` to this package."""
import pathlib

TOP = pathlib.Path(__file__).resolve().parents[2]
