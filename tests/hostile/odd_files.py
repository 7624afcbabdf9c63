#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Each file and folder of the installed OS that a step is tested with (tests/golden/steps) becomes in turn
something else: a FIFO, a file of 1 TiB, a link to itself, a device, a folder or a file, a file of 100 000
lines. The step may refuse it by name, but it must neither wait, nor crash, nor change what it then calls wrong.

usage: odd_files.py [--all] [STEP_RUN [CASE...]]   --all: each path as each kind, not only as the next one"""
import concurrent.futures
import os
import pathlib
import shutil
import stat
import subprocess
import sys
import tempfile

from testrig import tally

TOP = pathlib.Path(__file__).resolve().parent.parent.parent
CASES = TOP / "tests/golden/steps"
SECONDS = 60


def sparse(path, _):
    path.touch()
    os.truncate(path, 1 << 40)


def device(path, _):
    """Like /dev/zero."""
    os.mknod(path, stat.S_IFCHR | 0o666, os.makedev(1, 5))


def other(path, text):
    if text is None:
        path.write_text("no folder\n")
    else:
        path.mkdir()


def long(path, text):
    """Each line many times. The sanitizers' realloc() copies, so that more takes long only here."""
    if text is None:
        path.mkdir()
        for number in range(3000):
            (path / f"{number}.conf").symlink_to(f"{number}.conf")
    else:
        path.write_bytes(text * (50000 // (len(text) or 1)))


def with_nul(path, text):
    if text is None:
        path.mkdir()
    else:
        path.write_bytes(text + b"\0\n" + text)


KINDS = {
    "a FIFO": lambda path, _: os.mkfifo(path),
    "1 TiB": sparse,
    "a link to itself": lambda path, _: path.symlink_to(path.name),
    "a device": device,
    "the other": other,
    "long": long,
    "text with a NUL": with_nul,
}


def numbered(line, count):
    """The line count times, with its number for each '#'."""
    return "".join(line.replace("#", str(number)) for number in range(count)).encode()


def names(count):
    """One path in many spellings."""
    return ", ".join(f'"/etc/containerd{"/." * number}/config.toml"' for number in range(count))


# Texts that are small, but ask for much: the case, the path, the text.
GREEDY = {
    "containerd's file imports itself by 700 names":
        ("engine-containerd-imports", "etc/containerd/config.toml", f"version = 2\nimports = [{names(700)}]\n".encode()),
    "containerd's file imports each file of the disk again and again":
        ("engine-containerd-imports", "etc/containerd/config.toml",
         b"version = 2\nimports = [" + b"'/*/../*/../*/../*/../*'," * 20000 + b"]\n"),
    "a table of containerd has a name of 500 kB, and 40000 keys":
        ("engine-containerd-operator", "etc/containerd/config.toml",
         b"version = 2\n[" + b"a" * 500000 + b"]\n" + numbered("k#=1\n", 40000)),
    "a variable of 100 kB is used 1000 times":
        ("engine-docker-opts-name-themselves", "usr/lib/systemd/system/docker.service",
         b"[Service]\nEnvironment=A=" + b"x" * 100000 + b"\nExecStart=/usr/sbin/dockerd " + b"${A}" * 1000 + b"\n"),
    "a service has 5000 patterns for its variables":
        ("engine-docker-opts-name-themselves", "usr/lib/systemd/system/docker.service",
         b"[Service]\n" + b"EnvironmentFile=-/*/../*/../*/../*/../*\n" * 5000 + b"ExecStart=/usr/sbin/dockerd\n"),
    "a service has 9000 variables, and 20000 words":
        ("engine-docker-opts-name-themselves", "usr/lib/systemd/system/docker.service",
         b"[Service]\n" + numbered("Environment=v#=1\n", 9000) + b"ExecStart=/usr/sbin/dockerd" + b" $w" * 20000 + b"\n"),
    "daemon.json is nested 500000 times":
        ("engine-docker-keys", "etc/docker/daemon.json", b'{"a":' + b"[" * 500000),
    "netplan's file doubles its aliases 40 times":
        ("network-own-netplan-merged", "etc/netplan/01-base.yaml",
         b"a0: &a0 [x, x]\n" + b"".join(b"a%d: &a%d [*a%d, *a%d]\n" % (n, n, n - 1, n - 1) for n in range(1, 40)) +
         b"network: *a39\n"),
    "netplan's file is nested 300000 times":
        ("network-own-netplan-merged", "etc/netplan/01-base.yaml", b"network: " + b"[" * 300000),
    "an interfaces file has 30000 links":
        ("network-own-ifupdown", "etc/network/interfaces", numbered("auto e#\niface e# inet dhcp\n", 30000)),
    "an interfaces file sources itself by 1800 names":
        ("network-own-ifupdown", "etc/network/interfaces",
         "".join(f"source /etc/network{'/.' * (number % 500)}{'/' * (number // 500 + 1)}interfaces\n"
                 for number in range(1800)).encode()),
    "fstab has 3000 swaps": ("swap-fstab", "etc/fstab", numbered("/dev/sd# none swap sw 0 0\n", 3000)),
    "a unit is enabled with 30000 others":
        ("units", "usr/lib/systemd/system/ring@.service",
         b"[Install]\nWantedBy=a.target\n" + numbered("Also=ring@%i#.service\n", 30000)),
    "/etc/hosts has 100000 names for one address":
        ("hostname-mapped", "etc/hosts", b"127.0.1.1" + numbered(" n#", 100000) + b"\n"),
}


def problem_of(binary, case, path, put):
    with tempfile.TemporaryDirectory(prefix="odd.") as scratch:
        work = pathlib.Path(scratch)
        for name in ("target", "run"):
            if (case / name).is_dir():
                shutil.copytree(case / name, work / name, symlinks=True)
            else:
                (work / name).mkdir()
        facts = case / "facts"
        if not facts.exists():
            facts = work / "facts"
            facts.touch()
        victim = work / "target" / path
        if victim.is_dir() and not victim.is_symlink():
            text = None
            shutil.rmtree(victim)
        else:
            text = victim.read_bytes() if victim.is_file() else b""
            victim.unlink()
        put(victim, text)
        nul = put is with_nul and text is not None and path != pathlib.Path("usr/bin/kubelet")  # a program is replaced as a whole
        try:
            done = subprocess.run(
                [binary, work / "run", work / "target", case / "role.yaml", facts, *(case / "steps").read_text().split()],
                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=SECONDS,
                text=True, errors="replace", check=False)
        except subprocess.TimeoutExpired:
            return f"does not end in {SECONDS} s"
        if done.returncode not in (0, 1) or any(word in done.stdout for word in ("E_BUG", "E_VERIFY", "anitizer", "runtime error")):
            return f"exit {done.returncode}: {done.stdout[-600:]}"
        if nul and victim.is_file() and b"\0" not in victim.read_bytes():
            return f"what follows the NUL is gone: {done.stdout[-600:]}"
        return None


def rows(everything, cases):
    """Cases share most paths: each path once with each kind over all of them."""
    for what, (case, path, text) in GREEDY.items():
        if not cases or case in cases:
            yield what, CASES / case, path, lambda victim, _, text=text: victim.write_bytes(text)
    seen = set()
    for case in sorted(CASES.iterdir()):
        if cases and case.name not in cases or not (case / "target").is_dir():
            continue
        for found in sorted((case / "target").rglob("*")):
            path = found.relative_to(case / "target")
            for kind, put in KINDS.items():
                if everything or (path, kind) not in seen:
                    seen.add((path, kind))
                    yield f"{case.name}: '{path}' is {kind}", case, path, put
                    if not everything:
                        break


def main():
    tally.require(os.geteuid() == 0, "only root makes devices")
    words = [word for word in sys.argv[1:] if word != "--all"]
    binary = pathlib.Path(words[0] if words else TOP / "build/host/golden/step_run").resolve()
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for row, problem in pool.map(lambda row: (row, problem_of(binary, *row[1:])),
                                     rows("--all" in sys.argv, words[1:])):
            tally.add(row[0], problem)
    tally.finish()


if __name__ == "__main__":
    main()
