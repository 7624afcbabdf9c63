# SPDX-License-Identifier: MIT
"""Packs the operator's policy directory. `promenade validate` checks it, with the reader that a boot uses."""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import architectures
import contents
import newc

HERE = Path(__file__).resolve().parent
# Relative to this file: in the tarball, in the package, and in the source tree.
AGENTS = ("promenade", "../../bin/promenade", "../build/init", "../build/promenade")


def validate(copy, top, judge):
    judge = judge or next((HERE / path for path in AGENTS if (HERE / path).is_file()), None)
    if not judge:
        raise contents.Error("the promenade binary, which checks the policy, is missing: install the package, or run make")
    # Under the name "init", the agent runs only as PID 1.
    emulator = architectures.emulator(judge, "promenade")
    done = subprocess.run([*emulator, judge if emulator else "promenade", "validate", copy], executable=None if emulator else os.path.abspath(judge),
                          capture_output=True, text=True, check=False)
    if done.returncode:
        raise contents.Error(done.stderr.strip().removeprefix("promenade: ").replace(str(copy), top))
    for line in done.stdout.splitlines()[1:]:
        print(line.removeprefix(f"{copy}: "), file=sys.stderr)


def copy_file(source, destination):
    if not os.path.isfile(source):
        raise contents.Error(f"policy '{source}' is neither a file nor a directory; remove it")
    shutil.copyfile(source, destination)


def entries(below, top, judge=None):
    """Archive entries of the directory top (none: an empty policy) beneath the path below. Links are followed."""
    packed = [newc.directory(below, 0o755)]
    if not top:
        return packed
    with tempfile.TemporaryDirectory() as scratch:
        copy = shutil.copytree(top, Path(scratch, "policy"), ignore=shutil.ignore_patterns(".*"), copy_function=copy_file)
        validate(copy, top, judge)
        for path in sorted(copy.rglob("*")):
            inside = str(path.relative_to(copy))
            mode = 0o600 if inside == "client.pem" else 0o644
            name = f"{below}/{inside}"
            packed.append(newc.directory(name, 0o755) if path.is_dir() else newc.regular(name, mode, path.read_bytes()))
    return packed


def doubt(entries_of_image):
    """A warning for an image that has neither a CA nor a key, or None."""
    if any("/policy/ca/" in entry.path or "/policy/keys/" in entry.path for entry in entries_of_image):
        return None
    return (
        "this image trusts no server and no signature by itself. 'promenade serve' and 'make uki' add a policy; "
        "for servers of your own put ca/NAME.pem or keys/NAME.pem into a folder and give POLICY=DIR"
    )
