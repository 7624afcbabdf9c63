#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What step sysctl says of the OS's files, and what the real systemd-sysctl makes of them in a network
namespace: a warning is there where packets are not forwarded. The files are made at random, always the same.
usage: sysctl.py STEP_RUN [SEED]"""
import os
import pathlib
import random
import subprocess
import sys
import tempfile

from testrig import namespace, tally

PROGRAM = "/usr/lib/systemd/systemd-sysctl"
FOLDERS = ("etc/sysctl.d", "usr/local/lib/sysctl.d", "usr/lib/sysctl.d")
FILES = ("10-a", "50-b", "90-promenade0", "91-c", "99-d", "99-e")
LINES = """net.ipv4.ip_forward = 0
net.ipv4.ip_forward = 1
net/ipv4/ip_forward=0
-net.ipv4.ip_forward = 0
-net.ipv4.ip_forward
net.ipv4.ip_f* = 0
net.ipv4.conf.all.forwarding = 0
net.ipv4.conf.all.forwarding=1
-net.ipv4.conf.all.forwarding
net.ipv4.conf.default.forwarding = 0
net.ipv4.conf.default.forwarding = 1
net.ipv4.conf.*.forwarding = 0
net.ipv4.conf.*.forwarding = 1
# net.ipv4.ip_forward = 0
; net.ipv4.ip_forward = 0
""".splitlines()
ROLE = "apiVersion: promenade/v1\nkind: Role\nname: w\nserial: 1\nnode: {engine: {name: containerd}}\n"
BOOT = f"""
mount -t tmpfs tmpfs /usr/local/lib && mkdir /usr/local/lib/sysctl.d
for folder in {' '.join(FOLDERS)}; do mount --bind "$1/$folder" "/$folder" || exit 1; done
echo 0 >/proc/sys/net/ipv4/ip_forward
{PROGRAM} 2>/dev/null
cat /proc/sys/net/ipv4/conf/*/forwarding"""


def differs(step_run, seed, work):
    """The files and both answers, where these contradict each other."""
    chance = random.Random(seed)
    root = work / "root"
    for folder in FOLDERS:
        (root / folder).mkdir(parents=True)
    for name in chance.sample(FILES, chance.randint(1, 4)):
        text = "\n".join(chance.choices(LINES, k=chance.randint(1, 3))) + "\n"
        (root / chance.choice(FOLDERS) / f"{name}.conf").write_text(text)
    (work / "run").mkdir()
    (work / "role.yaml").write_text(ROLE)
    (work / "facts").write_text("")
    said = subprocess.run([step_run, work / "run", root, work / "role.yaml", work / "facts", "sysctl"],
                          capture_output=True, text=True, timeout=60, check=True).stdout
    found = subprocess.run([*namespace.new("net", "mount"), "sh", "-c", BOOT, "sh", root],
                           capture_output=True, text=True, timeout=60, check=True).stdout.split()
    if ("warning" in said) == ("0" in found):
        return None
    files = subprocess.run(["grep", "-r", "", "."], cwd=root, capture_output=True, text=True, check=False)
    return f"seed {seed}: forwarding {found}\n{said}{files.stdout}"


def main():
    seeds = [int(sys.argv[2])] if sys.argv[2:] else range(60)
    tally.require(os.geteuid() == 0 and os.path.exists(PROGRAM), f"needs root and {PROGRAM}")
    for seed in seeds:
        with tempfile.TemporaryDirectory() as work:
            tally.add("sysctl", differs(os.path.abspath(sys.argv[1]), seed, pathlib.Path(work)))
    tally.finish()


if __name__ == "__main__":
    main()
