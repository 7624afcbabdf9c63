# SPDX-License-Identifier: MIT
"""Command lines as scripts use them: the exit status, and the members and types of JSON output."""
import json
import re
import subprocess
import tempfile

from stage import AGENT, WORK, promenade, sh
from testrig.commands import run

SERIAL = "COMPAT-1"


def disguise(prefix=()):
    """Hides the hardware of the machine that runs the test, so that a corpus is valid on every machine."""
    run(*prefix, "sh", "-ec", "mount -t tmpfs none /sys/class; mkdir -p /sys/class/dmi/id /sys/class/net;"
        f"echo {SERIAL} >/sys/class/dmi/id/product_serial; mount --bind /dev/null /dev/kmsg")


def synopsis():
    """Each command of the agent, and each pair of a command and an option."""
    topic = ["all"] if "--help all" in promenade("--help") else []
    lines = " ".join(promenade("--help", *topic).partition("\nCOMMANDS\n")[0].split()).split("promenade ")[1:]
    return {f"{line.split()[0]} {option}".strip() for line in lines for option in ["", *re.findall(r"--[a-z-]+", line)]}


def members(value, path=""):
    """The path and the type of every value in a JSON document."""
    if isinstance(value, dict):
        return {found for key, one in value.items() for found in members(one, f"{path}.{key}")}
    if isinstance(value, list):
        return {found for one in value for found in members(one, f"{path}[]")}
    return {f"{path}: {type(value).__name__}"}


def answer(line):
    """Runs on a copy of the working directory, so that no command affects the next one."""
    with tempfile.TemporaryDirectory(dir=WORK.parent) as copy:
        sh(f"cp -a {WORK}/. {copy}")
        done = subprocess.run([AGENT, *line.split()], cwd=copy, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              errors="replace", timeout=90, check=False)
    found = {"status": done.returncode}
    if "--json" in line and done.stdout:
        found["members"] = sorted(members(json.loads(done.stdout)))
    return found, done.stdout[-500:] + done.stderr[-1500:]


def record(lines):
    """The answers to those lines whose command and options the release has."""
    known = synopsis()

    def is_known(command="--help", *words):
        return command.startswith("--") or {command, *(f"{command} {word}" for word in words if word.startswith("--"))} <= known
    return {line: answer(line)[0] for line in lines if is_known(*line.split())}


def check(expected):
    for line, old in expected.items():
        new, said = answer(line)
        assert new["status"] == old["status"], f"'promenade {line}' exits with {new['status']}, not {old['status']}:\n{said}"
        require_all(f"the output of 'promenade {line}'", old.get("members", ()), new.get("members", ()))


def require_all(what, old, new):
    gone = sorted(set(old) - set(new))
    assert not gone, f"gone from {what}: {', '.join(gone)}"
