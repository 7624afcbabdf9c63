# SPDX-License-Identifier: MIT
"""What must hold in an OS whose root is on volumes (guest/volumes.sh), by the words of its own programs."""
import re

from verdict import Point

# How the role names the root. The installer gives no file system a label.
ROOTS = dict.fromkeys(("lvm", "md"), {"ROOT": "lv: debian-vg/root"})
# What, the fact that says it, and a pattern.
COMMON = [
    ("the root", "mounts", r"^/dev/mapper/debian--vg-root / ext4 rw"),
    ("/var", "mounts", r"^/dev/mapper/debian--vg-var /var ext4 rw"),
    ("systemd knows the root's device", "devices", r"^dev-debian\\x2dvg-root.device +loaded +active"),
]
STACKS = {
    "lvm": [("/boot", "mounts", r"^/dev/vda1 /boot ext4 rw"),
            ("/home", "mounts", r"^/dev/mapper/debian--vg-home /home ext4 rw"),
            ("/tmp", "mounts", r"^/dev/mapper/debian--vg-tmp /tmp ext4 rw")],
    "md": [("/boot", "mounts", r"^/dev/md0 /boot ext4 rw"),
           ("the mirror of /boot", "mdstat", r"^md0 : active.*\n.*\[UU\]"),
           ("the mirror of the group", "mdstat", r"^md1 : active.*\n.*\[UU\]"),
           ("systemd knows the array's name", "devices", r"^dev-md-1.device +loaded +active")],
    "multipath": [("/boot", "mounts", r"^/dev/mapper/mpatha-part1 /boot ext4 rw"),
                  ("beneath the root", "beneath", r"^mpatha-part5\nmpatha$"),
                  ("multipathd has the first path", "paths", r"^sda mpatha active ready"),
                  ("multipathd has the second path", "paths", r"^sdb mpatha active ready")],
    "luks": [("beneath the root", "beneath", r"^vda5_crypt$"),
             ("promenade-behind.service", "behind", r"^active$")],
}
KEXEC = [
    ("the boot loader's words", "cmdline", r"^root=/dev/mapper/debian--vg-root ro rig.installed .*console=ttyS0"),
    ("the OS has said that it is up", "kexecnote", r"\Afor \S+( /dev/\S+)?\Z"),
]


def judge(stack, by_kexec, facts):
    """The points of one of STACKS."""
    waits = facts.text("timeouts")
    points = [Point("waits that timed out", waits[:60] or "none", "none", not waits)]
    for what, fact, pattern in COMMON + STACKS[stack] + (KEXEC if by_kexec else []):
        match = re.search(pattern, facts.text(fact), re.M)
        found = " ".join((match.group() if match else facts.text(fact)).split())
        points.append(Point(what, found[:70], pattern, bool(match)))
    return points
