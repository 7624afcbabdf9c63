#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Golden tests of steps: a case is a folder in tests/golden/steps, no C to add one.

  steps       names of the steps, in order
  role.yaml   the role; facts: `key=value` lines as `promenade facts` prints them (may be absent)
  target/     the installed OS before (may be absent); target.modes: "0600 /path" lines
  run/        the running system's root (may be absent)
  earlier.yaml  a role that the same steps, or those of earlier.steps, prepare the target by before
              it all (may be absent)
  changed/    what a person then puts over the target (may be absent)
  expected    what the steps print, then every path of the target that is another afterwards

Each case runs twice: the second run must print no change and touch nothing, which is seen by
inode, times, mode and owner of every path. Then a role that asks for nothing takes everything
back, and the target is as before. UPDATE=1 writes `expected` anew: read the diff.
"""
import os
import pathlib
import re
import shutil
import stat
import subprocess
import sys
import tempfile

from testrig import tally

HERE = pathlib.Path(__file__).resolve().parent


def snapshot(root):
    """path -> (what a person sees, what must not move on the second run)"""
    seen = {}
    for folder, dirs, files in os.walk(root):
        for name in dirs + files:
            path = pathlib.Path(folder, name)
            st = path.lstat()
            shown = "/" + str(path.relative_to(root))
            if path.is_symlink():
                text = f"{shown} -> {os.readlink(path)}\n"
            elif stat.S_ISDIR(st.st_mode):
                text = f"{shown}/\n"
            else:
                data = path.read_bytes()
                text = f"{shown} {stat.S_IMODE(st.st_mode):04o}\n" + body(data)
            seen[shown] = (text, (st.st_ino, st.st_mtime_ns, st.st_ctime_ns, st.st_mode, st.st_uid))
    return seen


# A role that takes back what others have asked for.
NOTHING = """apiVersion: promenade/v1
kind: Role
name: n
os: {root: {label: r}}
node: {swap: keep, installAgent: false, pinAddress: false}
"""


# What the agent keeps to take its changes back.
KEPT = re.compile(r"/\.[^/]*\.promenade-saved(-\d+)?$|/etc/promenade/(made(\.v2)?|written(/.*)?)$")


def body(data):
    try:
        lines = data.decode().splitlines(keepends=True)
    except UnicodeDecodeError:
        return f"    ({len(data)} bytes)\n"
    return "".join("    |" + (line if line.endswith("\n") else line + "\n    (no newline)\n")
                   for line in lines)


def changes(before, after):
    """What only step leftovers reads is left out."""
    out = []
    paths = {path for path in before.keys() | after.keys() if not KEPT.search(path)}
    if not any(path.startswith("/etc/promenade/") for path in paths):
        paths -= {"/etc/promenade"}
    for path in sorted(paths):
        if path not in after:
            out.append(f"{path} removed\n")
        elif path not in before or before[path][0] != after[path][0]:
            out.append(after[path][0])
    return "".join(out)


def copy(case, name, work):
    dest = work / name
    if (case / name).is_dir():
        shutil.copytree(case / name, dest, symlinks=True)
    else:
        dest.mkdir()
    return dest


def run(binary, case, work):
    """The text to compare with `expected`, and a list of complaints."""
    target, run_root = copy(case, "target", work), copy(case, "run", work)
    for entry in sorted(target.rglob("*")):  # whatever umask the checkout was made with
        if not entry.is_symlink():
            entry.chmod(0o755 if entry.is_dir() or os.access(entry, os.X_OK) and
                        entry.stat().st_mode & 0o100 else 0o644)
    modes = case / "target.modes"
    for line in modes.read_text().splitlines() if modes.exists() else []:
        mode, path = line.split(None, 1)
        (target / path.lstrip("/")).chmod(int(mode, 8))
    facts = case / "facts"
    if not facts.exists():
        facts = work / "facts"
        facts.write_text("")
    steps = (case / "steps").read_text().split()
    pristine = snapshot(target)
    record = target / "etc/promenade/made"  # of a role that was there before
    for line in record.read_text().splitlines() if record.exists() else []:
        pristine.pop(line.split(None, 2)[-1], None)
    if (case / "earlier.yaml").exists():
        others = case / "earlier.steps"
        subprocess.run([binary, run_root, target, case / "earlier.yaml", facts,
                        *(others.read_text().split() if others.exists() else steps)],
                       stdout=subprocess.DEVNULL, timeout=60, check=True)
    if (case / "changed").is_dir():
        shutil.copytree(case / "changed", target, symlinks=True, dirs_exist_ok=True)
    argv = [binary, run_root, target, case / "role.yaml", facts, *steps]
    before = snapshot(target)
    first = subprocess.run(argv, capture_output=True, text=True, timeout=60)
    after = snapshot(target)
    second = subprocess.run(argv, capture_output=True, text=True, timeout=60)
    again = snapshot(target)
    bad = []
    for result in (first, second):
        if result.returncode or result.stderr:
            bad.append(f"exit {result.returncode}: {result.stdout}{result.stderr}")
    if [line for line in second.stdout.splitlines()
            if line.split(": ")[1].split()[0] in ("write", "link", "remove", "make")]:
        bad.append("second run has changes:\n" + second.stdout)
    moved = [path for path in after if again.get(path) != after[path]]
    if moved or again.keys() != after.keys():
        bad.append(f"second run touched {moved or again.keys() ^ after.keys()}")
    bad += check_record(argv, target, pristine)
    by_hand = snapshot(case / "changed").keys()
    bad += take_back(binary, work, pristine, by_hand)
    return first.stdout + "\n" + changes(before, after), bad


def check_record(argv, target, pristine):
    """The first agents delete any file that a line "WORD SHA256 PATH" of the record names, so no file of the OS
    has such a line. Step leftovers converts a record without prefixes, as their successors wrote it, and
    recovers the lines that an earlier agent has dropped, unless a file's original is gone."""
    record = target / "etc/promenade/made"
    text = record.read_text() if record.exists() else ""
    bad = [f"an earlier agent would delete {path}" for path in re.findall(r"(?m)^\S+ [0-9a-f]{64} (/.*)$", text)
           if path in pristine and "promenade" not in path]
    if "leftovers" in argv and "v2 " in text:
        record.write_text(re.sub(r"(?m)^v2 ", "", text))
        subprocess.run(argv, stdout=subprocess.DEVNULL, timeout=60, check=True)
        if record.read_text() != text:
            bad.append("a record without prefixes is not converted:\n" + record.read_text())
        bad += check_recovery(argv, target, text)
    return bad


def check_recovery(argv, target, text):
    saved = {path: "{0}/.{2}.promenade-saved".format(*path.rpartition("/"))
             for path in re.findall(r"(?m)^v2 \S+ [0-9a-f]{64} /(.*)$", text)}
    saved, bad = {path: name for path, name in saved.items() if (target / name).exists()}, []
    for has_originals in (True, False) if saved else ():
        other = shutil.copytree(target, target.with_name(f"recovery-{has_originals}"), symlinks=True)
        record = other / "etc/promenade/made"
        record.write_text(re.sub(r"(?m)^v2 .*\n", "", text))
        for name in () if has_originals else saved.values():
            (other / name).unlink()
        subprocess.run([other if word == target else word for word in argv], stdout=subprocess.DEVNULL, timeout=60, check=True)
        bad += [f"the line of /{path} is {'not ' * has_originals}recovered" for path in saved
                if (record.exists() and f" /{path}\n" in record.read_text()) != has_originals]
    return bad


def identity(seen, path):
    """The same file has the same text, inode, time, permissions and owner."""
    text, attributes = seen.get(path, ("", ()))
    return text if text.endswith("/\n") else (text, attributes[:2], attributes[3:])


def take_back(binary, work, pristine, by_hand):
    """What is another than before the first role, but for what a person has put there since, and
    for what has the program's name, which an earlier version may have left."""
    (work / "nothing.yaml").write_text(NOTHING)
    argv = [binary, work / "run", work / "target", work / "nothing.yaml", "/dev/null", "sysctl", "leftovers"]
    result = subprocess.run(argv, capture_output=True, text=True, timeout=60)
    now = snapshot(work / "target")
    odd = sorted(path for path in (pristine.keys() | now.keys()) - by_hand - {"/etc"}
                 if "promenade" not in path and
                 identity(pristine, path) != identity(now, path))
    if result.returncode or result.stderr:
        return [f"taking back: exit {result.returncode}: {result.stdout}{result.stderr}"]
    return [f"not taken back: {odd}\n{result.stdout}"] if odd else []


def main():
    if len(sys.argv) < 2:
        sys.exit("usage: steps.py STEP_RUN [CASE...]")
    binary = pathlib.Path(sys.argv[1]).resolve()
    names = sys.argv[2:] or sorted(p.name for p in (HERE / "steps").iterdir() if p.is_dir())
    for name in names:
        case = HERE / "steps" / name
        expected = case / "expected"
        with tempfile.TemporaryDirectory() as tmp:
            text, bad = run(binary, case, pathlib.Path(tmp))
        if os.environ.get("UPDATE"):
            expected.write_text(text)
        wanted = expected.read_text() if expected.exists() else ""
        if text != wanted:
            bad.append("differs from expected (UPDATE=1 writes it):\n" + diff(wanted, text))
        tally.add(f"golden/steps/{name}", bad)
    tally.finish()


def diff(wanted, got):
    import difflib
    return "".join(difflib.unified_diff(wanted.splitlines(keepends=True),
                                        got.splitlines(keepends=True), "expected", "now"))


if __name__ == "__main__":
    main()
