# SPDX-License-Identifier: MIT
"""The linters for files that commit fe7e4aa does not have. A file that was only moved is not new."""
import os
import subprocess

# Checks that find faults, not matters of taste.
TIDY = ["bugprone-" + name for name in (
    "branch-clone", "infinite-loop", "misplaced-widening-cast", "not-null-terminated-result", "sizeof-expression",
    "suspicious-memory-comparison", "suspicious-memset-usage", "suspicious-missing-comma", "suspicious-semicolon",
    "suspicious-string-compare", "too-small-loop-variable", "unused-return-value")] + [
    "cert-err34-c", "misc-redundant-expression", "clang-analyzer-core.*", "clang-analyzer-deadcode.*",
    "clang-analyzer-unix.API", "clang-analyzer-unix.cstring.*"]
RUFF = ["--isolated", "--no-cache", "--target-version=py311", "--select=E4,E7,E9,W,F,B"]


def ending(suffix):
    """The new files of one language. The list of old ones spares a shallow clone the history."""
    with open("tests/lint/old-files", encoding="utf-8") as table:
        rows = [line.split() for line in table if not line.startswith("#")]
    old = {f"{folder}/{name}" for folder, *names in rows for name in names}
    paths = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", f"*{suffix}"], check=True,
                           stdout=subprocess.PIPE, text=True).stdout.split("\0")
    return sorted(path for path in paths if path not in old and os.path.exists(path))


def tool(name):
    folder = subprocess.run(["tests/lint/tools.sh"], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()
    return os.path.join(folder, name)


def ruff(path):
    return [tool("ruff"), "check", "--quiet", *RUFF, path]


def mypy(path):
    # Older modules have no annotations, so what a new one imports is read but not judged.
    return ["env", "MYPYPATH=initramfs", tool("mypy"), "--cache-dir=build/mypy", "--disallow-untyped-defs", "--follow-imports=silent", path]


def clang_tidy(path, flags):
    checks = ",".join(["-*", *TIDY])
    return ["clang-tidy", "--quiet", "--warnings-as-errors=*", f"--checks={checks}", path, "--", *flags]
