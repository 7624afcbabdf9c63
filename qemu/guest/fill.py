#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Copies a folder into an ext4 that is there already, which mke2fs -d cannot do, without a mount. Hard links become
copies; devices and extended attributes are left out. usage: fill.py IMAGE START-BYTES FOLDER"""
import os
import stat
import subprocess
import sys


def commands(top):
    """For debugfs."""
    for folder, folders, files in os.walk(top):
        yield f'cd "/{os.path.relpath(folder, top)}"'
        for name in folders + files:
            path = os.path.join(folder, name)
            status = os.lstat(path)
            if stat.S_ISLNK(status.st_mode):
                yield f'symlink "{name}" "{os.readlink(path)}"'
            elif stat.S_ISDIR(status.st_mode):
                yield f'mkdir "{name}"'
            elif stat.S_ISREG(status.st_mode):
                yield f'write "{path}" "{name}"'
            else:
                continue
            yield from inode(name, status)
    yield from inode("/", os.stat(top))


def inode(name, status):
    for field, value in (("mode", status.st_mode), ("uid", status.st_uid), ("gid", status.st_gid),
                         ("mtime", f"@{int(status.st_mtime)}")):
        yield f'set_inode_field "{name}" {field} {value}'


def main():
    image, start, top = sys.argv[1:]
    done = subprocess.run(["debugfs", "-w", "-f", "-", f"{image}?offset={start}"], input="\n".join(commands(top)) + "\n",
                          text=True, check=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
    # Its status is 0 whatever fails. The first line is its version. What is there already stays: the installer's fstab.
    errors = [line for line in done.stderr.splitlines()[1:] if "already exists" not in line]
    return "\n".join(errors) or None


if __name__ == "__main__":
    sys.exit(main())
