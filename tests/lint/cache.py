# SPDX-License-Identifier: MIT
"""Remembers which C files have passed a tool, so that a new clone checks only what has changed.

A result is reused if the command, the tool's version, the libraries, the system's headers, the file and all of the project's
files that it includes are the same. Failures are never stored."""
import functools
import hashlib
import os
import pathlib
import re
import shutil
import subprocess

DIRECTORY = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "promenade/lint"
INCLUDE = re.compile(rb'^\s*#\s*include\s*["<]([^">]+)', re.M)
INCLUDE_PATH = ("agent", "tests", "build/generated")
SYSROOT = "build/host/sysroot"  # a link to a directory that is named after its contents
SYSTEM_HEADERS = ("features.h", "linux/version.h", "cmocka.h")  # their macros identify the versions of these packages


@functools.cache
def version_of(tool):
    return subprocess.run([tool, "--version"], check=True, stdout=subprocess.PIPE, text=True).stdout


@functools.cache
def results_directory():
    """There is one for each set of system headers. Those of other sets are removed."""
    source = "".join(f"#if __has_include(<{name}>)\n#include <{name}>\n#endif\n" for name in SYSTEM_HEADERS)
    macros = subprocess.run(["gcc", "-E", "-dM", "-"], input=source.encode(), check=True, stdout=subprocess.PIPE).stdout
    directory = DIRECTORY / f"passed-{hashlib.sha256(macros).hexdigest()[:16]}"
    for other in set(DIRECTORY.glob("passed*")) - {directory}:
        shutil.rmtree(other, ignore_errors=True)
    return directory


@functools.cache
def scan(path):
    """The digest of a file, and every file that one of its #include lines may mean, even in a false #if."""
    text = pathlib.Path(path).read_bytes()
    candidates = (os.path.normpath(os.path.join(directory, name.decode()))
                  for name in INCLUDE.findall(text) for directory in (os.path.dirname(path), *INCLUDE_PATH))
    return hashlib.sha256(text).hexdigest(), [name for name in candidates if os.path.isfile(name)]


def record_of(tool, command, path):
    """The file that exists if this check has passed."""
    digests, waiting = {}, [path]
    while waiting:
        if (name := waiting.pop()) not in digests:
            digests[name], included = scan(name)
            waiting += included
    key = repr((version_of(tool), os.path.realpath(SYSROOT), command, sorted(digests.items())))
    return results_directory() / hashlib.sha256(key.encode()).hexdigest()


def remember(record):
    record.parent.mkdir(parents=True, exist_ok=True)
    record.touch()


def cppcheck_directory():
    """cppcheck keeps its own results there, and reports the stored findings again."""
    directory = DIRECTORY / "-".join(version_of("cppcheck").lower().split())
    directory.mkdir(parents=True, exist_ok=True)
    return directory
