#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Fails the N-th effect of `promenade apply` for every N, kills it before every effect, and kills it
after every journal line. Each time: no crash and no sanitizer report, a failure names its step, and
the next run without faults ends with exactly the tree of a run that was never disturbed. boot.py then
does the like with whole boots.

usage: run.py [--every N]   N > 1 takes every N-th effect only"""
import argparse
import collections
import concurrent.futures
import hashlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile

from testrig import namespace, os_tree, tally, web

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
AGENT = os.environ.get("FAULT_AGENT", os.path.join(TOP, "build/host/promenade-fault"))

TREE = {
    **os_tree.DEBIAN,
    "etc/fstab": "UUID=1 / ext4 defaults 0 1\nUUID=2 none swap sw 0 0\n/swapfile none swap sw 0 0\n",
    "etc/initramfs-tools/conf.d/resume": "RESUME=UUID=2\n",
    "usr/lib/systemd/system/zramswap.service": "[Service]\nExecStart=/bin/true\n",
    "usr/lib/systemd/systemd": "#!/bin/true\n",
    "usr/local/bin/tool": "#!/bin/true the operator's\n",
    "etc/motd": "the operator's\n",
}

ROLE = """apiVersion: promenade/v1
kind: Role
name: node-1
serial: 7
checks:
  nic: {{broadcom: ignore}}
os:
  root: {{label: root}}
  pivot: reboot
node:
  swap: disabled
  engine: {{name: docker, storageDriver: overlay2}}
  sysctl: {{vm.max_map_count: "262144"}}
  modulesLoad: [vxlan]
  files:
    - {{path: /etc/motd, content: "prepared\\n", mode: "0644"}}
  units:
    - name: hello.service
      content: |
        [Service]
        ExecStart=/bin/true
        [Install]
        WantedBy=multi-user.target
      enable: true
artifacts:
  - {{url: "{base}/tool", sha256: "{tool}", path: /usr/local/bin/tool, mode: "0755"}}
  - {{url: "{base}/tree.tgz", sha256: "{plugins}", path: /opt/tree, unpack: true}}
cni:
  plugins: {{url: "{base}/cni.tgz", sha256: "{plugins}", dir: /opt/cni/bin}}
"""


# Takes back all that the other asks for.
NOTHING = """apiVersion: promenade/v1
kind: Role
name: node-1
serial: 8
checks:
  nic: {broadcom: ignore}
os:
  root: {label: root}
  pivot: reboot
node: {swap: keep, installAgent: false, pinAddress: false}
"""
# What stays: the name, which every role has; plugins, which others may use by now; own records.
STAYS = re.compile(r"etc/\.?host(name|s)\b|opt/cni/bin/(bridge|loopback)$|(etc|var/lib)/promenade\b")


def make_target(path):
    os_tree.write(path, TREE)
    os.symlink("/usr/lib/systemd/systemd", os.path.join(path, "sbin/init"))


class Bench:
    """One scratch folder: a role and targets in it."""

    def __init__(self, scratch):
        self.scratch = scratch
        self.recovered = set()  # of state_of()
        files = os.path.join(scratch, "files")
        os.makedirs(files)
        contents = {"tool": b"#!/bin/true\n" * 3000, "cni.tgz": os_tree.plugins_archive()}
        contents["tree.tgz"] = contents["cni.tgz"]
        for name, data in contents.items():
            with open(os.path.join(files, name), "wb") as out:
                out.write(data)
        # Stands in for the agent's own bytes: 12 MiB with sanitizers, read at every check.
        self.tool = os.path.join(files, "tool")
        self.role = os.path.join(scratch, "role.yaml")
        with open(self.role, "w", encoding="utf-8") as out:
            out.write(ROLE.format(base=web.Server(directory=files).base,
                                  tool=hashlib.sha256(contents["tool"]).hexdigest(),
                                  plugins=hashlib.sha256(contents["cni.tgz"]).hexdigest()))

    def apply(self, target, role=None, **fault):
        """(status, stderr). A mount namespace of its own keeps the machine's /run clean, and hides its kernel log."""
        env = {"PATH": os.environ["PATH"], "ASAN_OPTIONS": "detect_leaks=1:exitcode=99",
               "UBSAN_OPTIONS": "print_stacktrace=1",
               "FAULT_EXE": self.tool, **{k: str(v) for k, v in fault.items()}}
        done = subprocess.run(
            [*namespace.new("mount"), "sh", "-c",
             'mount -t tmpfs none /run && mount --bind /dev/null /dev/kmsg && exec "$@"', "sh",
             AGENT, "apply", "--root", target, role or self.role],
            env=env, stdin=subprocess.DEVNULL, capture_output=True, timeout=120, check=False)
        return done.returncode, done.stderr.decode(errors="replace")

    def fresh(self, name):
        target = os.path.join(self.scratch, name)
        shutil.rmtree(target, ignore_errors=True)
        make_target(target)
        return target


def state_of(target):
    """A tree as a value. The journal and the stamps of artifacts hold times, so it tells only whether they are empty."""
    found = set()
    for key, seen in os_tree.snapshot(target, ()).items():
        status = os.lstat(os.path.join(target, key))
        found.add((key, (*seen[:2], status.st_size > 0) if key.startswith(os_tree.VOLATILE) else seen, status.st_nlink))
    return frozenset(found)


def judge(bench, name, expected, fault):
    """Problems of one disturbed run and the run after it; empty when all is well."""
    target = bench.fresh(name)
    status, text = bench.apply(target, **fault)
    problems = []
    killed = "FAULT_FAIL_AT" not in fault
    if "Sanitizer" in text or "runtime error" in text or status == 99:
        problems.append("sanitizer: " + text[-1500:])
    elif status < 0 and not (killed and status == -signal.SIGKILL):
        problems.append(f"died by signal {-status}")
    elif status > 0 and not killed and not re.search(r"promenade: \w+", text):
        problems.append("no step named: " + text[-300:])
    # Most faults leave a tree that another one has left before, and from which the next run is known to recover.
    left = state_of(target)
    if "FAULT_KILL_LINE" in fault or left not in bench.recovered:
        status, text = bench.apply(target)
        if status != 0:
            problems.append(f"the next run fails with {status}: {text[-600:]}")
        elif odd := os_tree.difference(os_tree.snapshot(target), expected):
            problems.append("another tree: " + odd[:600])
        else:
            bench.recovered.add(left)
    shutil.rmtree(target, ignore_errors=True)
    return problems


def take_back(bench):
    """Problems when a later role asks for nothing: the OS is as it was, to the inode."""
    target = bench.fresh("back")

    def look():
        return {key: (seen, seen[0] == "file" and os.lstat(os.path.join(target, key)).st_ino)
                for key, seen in os_tree.snapshot(target).items() if not STAYS.match(key)}

    before = look()
    nothing = os.path.join(bench.scratch, "nothing.yaml")
    with open(nothing, "w", encoding="utf-8") as out:
        out.write(NOTHING)
    for role in (bench.role, nothing):
        status, text = bench.apply(target, role)
        if status != 0:
            return [f"taking back fails with {status}: {text[-600:]}"]
    after = look()
    return [f"not taken back: {key}: {after.get(key)} not {before.get(key)}"
            for key in sorted(before.keys() | after.keys()) if before.get(key) != after.get(key)]


def boots(count, every):
    """The shares of boot.py run beside each other."""
    program = os.path.join(TOP, "tests/fault/boot.py")
    shares = [subprocess.Popen([sys.executable, program, f"{i * every}/{count * every}"], stdin=subprocess.DEVNULL,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
              for i in range(count)]
    for share in shares:
        tally.merge("whole boots", share.communicate()[0].decode(errors="replace"))


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--every", type=int, default=1)
    every = parser.parse_args().every
    # Memory: thousands of fsyncs of a disk that others write to would only cost time.
    memory = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None
    with tempfile.TemporaryDirectory(prefix="fault.", dir=memory) as scratch:
        bench = Bench(scratch)
        target = bench.fresh("clean")
        log = os.path.join(scratch, "effects")
        status, text = bench.apply(target, FAULT_LOG=log)
        if status != 0:
            tally.add("the undisturbed run", f"exit status {status}: {text}")
            tally.finish()
        expected = os_tree.snapshot(target)
        with open(log, encoding="utf-8") as names:
            effects = names.read().split()
        with open(os.path.join(target, "var/lib/promenade/journal"), encoding="utf-8") as journal:
            lines = 2 * len(journal.readlines())
        again, text = bench.apply(target, FAULT_LOG=log + ".again")
        print(f"{len(effects)} effects: {dict(collections.Counter(effects).most_common(8))}")
        tally.add("take-back", take_back(bench))
        jobs = [("second-run", None)]
        jobs += [(f"fail-{n}-{effects[n - 1]}", {"FAULT_FAIL_AT": n})
                 for n in range(1, len(effects) + 1, every)]
        jobs += [(f"kill-{n}-{effects[n - 1]}", {"FAULT_KILL_AT": n})
                 for n in range(1, len(effects) + 1, every)]
        jobs += [(f"line-{n}", {"FAULT_KILL_LINE": n}) for n in range(1, lines + 1)]
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            def work(job):
                name, fault = job
                if fault is None:
                    return name, [] if again == 0 and os_tree.snapshot(target) == expected else [
                        f"the second run changed something or failed ({again}): {text[-500:]}"]
                return name, judge(bench, name, expected, fault)
            for name, problems in pool.map(work, jobs):
                tally.add(name, problems)
        print(f"{len(bench.recovered)} different trees were left behind")
    boots(2, every)
    tally.finish()


if __name__ == "__main__":
    main()
