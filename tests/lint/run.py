#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The lint gate: each check passes or fails as one. The compilers see every file with -Werror and
the libraries' real headers (build/host must have been built)."""
import concurrent.futures
import glob
import os
import subprocess
import sys
import time

import cache
import new_files
from testrig import tally

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
WARNINGS = ("-Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes "
            "-Wformat=2 -Wvla -Wundef -Wswitch-enum -Wwrite-strings -Wpointer-arith "
            "-Wimplicit-fallthrough -Werror").split()
COMMON = ["-std=c11", "-D_GNU_SOURCE", "-Iagent", "-Itests", "-Ibuild/generated", "-isystem",
          "build/host/sysroot/include", "-fsyntax-only", "-O1"] + WARNINGS


def sources():
    found = glob.glob("agent/**/*.c", recursive=True) + glob.glob("tests/*/*.c")
    return sorted(f for f in found if "/deps/" not in f)


def headers():
    return sorted(f for f in glob.glob("agent/**/*.h", recursive=True) if "/deps/" not in f)


def run(command, **more):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False, **more)
    return done.returncode, done.stdout.decode(errors="replace")


def each(files, command_of):
    """All files through a command, two at a time; the outputs of those that failed."""
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        results = pool.map(lambda f: run(command_of(f)), files)
    return "".join(text for status, text in results if status)


def on_changed(tool, files, command_of):
    """As each(), but without the C files that have already passed this tool."""
    def check(path):
        record = cache.record_of(tool, command_of(path), path)
        if record.exists():
            return ""
        status, output = run(command_of(path))
        if status:
            return output or f"{path}: {tool} ended with status {status}\n"
        cache.remember(record)
        return ""

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        text = "".join(pool.map(check, files))
    return bool(text), text


def gcc(path):
    return ["gcc", *COMMON, "-Wno-format-truncation", path]


def clang(path):
    # cmocka's macros and jmp_buf are the tests' own business; clang 14 has no opinion on truncation.
    return [CLANG, *COMMON, path]


def alone(path):
    return ["sh", "-c", 'printf "#include \\"%s\\"\\nextern int lint_unused;\\n" "$1" | '
            'gcc -std=c11 -D_GNU_SOURCE -Iagent -Ibuild/generated -isystem build/host/sysroot/include -fsyntax-only '
            '-Wall -Wextra -Werror -x c -', "sh", path[len("agent/"):]]


def find(*names):
    for name in names:
        if run(["sh", "-c", f"command -v {name}"])[0] == 0:
            return name
    return names[0]


CLANG = find("clang", "clang-19", "clang-14")
FORMAT = find("clang-format", "clang-format-19", "clang-format-14")


def shell_scripts():
    """All but the files of installed systems that are tests' data, and the templates that units.py checks."""
    tracked = run(["git", "ls-files", ":!tests/golden", ":!agent/units/files"])[1].split()
    scripts = []
    for path in tracked:
        if path.endswith(".sh") or path == ".ci/run":
            scripts.append(path)
        elif "." not in os.path.basename(path) and os.path.isfile(path) and os.access(path, os.X_OK):
            with open(path, "rb") as first:
                if first.readline().startswith((b"#!/bin/sh", b"#!/usr/bin/env bash")):
                    scripts.append(path)
    return scripts


def cppcheck():
    # It does not know what CLEANUP() frees; the tests find leaks with ASan.
    return run(["cppcheck", "--quiet", "--std=c11", "--error-exitcode=1", "--inline-suppr", "-j2",
                "--enable=warning,portability", "--suppress=missingIncludeSystem",
                "--suppress=unknownMacro", "--suppress=memleak", "-D_GNU_SOURCE", "-D__x86_64__", "-DCLEANUP(x)=",
                f"--cppcheck-build-dir={cache.cppcheck_directory()}",
                "-Iagent", "-Ibuild/generated", *[f for f in sources() if f.startswith("agent")]])


def on_new(files, command_of):
    text = each(files, command_of)
    return bool(text), text


CHECKS = {
    "format": lambda: run([FORMAT, "--dry-run", "-Werror", *sources(), *headers()]),
    "gcc": lambda: on_changed("gcc", sources(), gcc),
    "clang": lambda: on_changed(CLANG, sources(), clang),
    "headers-alone": lambda: on_changed("gcc", headers(), alone),
    "cppcheck": cppcheck,
    "shellcheck": lambda: run(["shellcheck", *shell_scripts()]),
    "layers": lambda: run([sys.executable, "tests/lint/layers.py"]),
    "sizes": lambda: run([sys.executable, "tests/lint/sizes.py"]),
    "role-keys": lambda: run([sys.executable, "agent/role/generate.py", "--check"]),
    "records": lambda: run([sys.executable, "agent/record/generate.py", "--check"]),
    "reference": lambda: run([sys.executable, "agent/man/pages.py", "--check"]),
    "units": lambda: run([sys.executable, "tests/lint/units.py"]),
    "texts": lambda: run([sys.executable, "tests/lint/texts.py"]),
    "python": lambda: run([sys.executable, "-m", "py_compile", *[
        f for f in run(["git", "ls-files", "*.py"])[1].split() if os.path.exists(f)]]),
    "ruff": lambda: on_new(new_files.ending(".py"), new_files.ruff),
    "mypy": lambda: on_new([f for f in new_files.ending(".py") if not f.startswith("tests/")], new_files.mypy),
    "clang-tidy": lambda: on_changed("clang-tidy", new_files.ending(".c"), lambda f: new_files.clang_tidy(f, COMMON)),
}


def main():
    os.chdir(TOP)
    for name in sys.argv[1:] or CHECKS:
        start = time.monotonic()
        status, text = CHECKS[name]()
        print(f"{name:<14} {'FAILED' if status else 'passed'} {time.monotonic() - start:4.0f} s", flush=True)
        if status or name == "sizes":
            print("\n".join("    | " + line for line in text.splitlines()[-40:]))
        tally.count(not status, bool(status))
    tally.finish()


if __name__ == "__main__":
    main()
