# SPDX-License-Identifier: MIT
"""Reads what a node OS image was built with, so that a rebuild keeps it."""

import json
import re
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

import architectures

# Messages of zstd, sfdisk and debugfs that say nothing about the file's contents.
HOST_FAILURE = "(?i)no space left|quota exceeded|file too large|input/output error|write error|memory"


class Choices(NamedTuple):
    arch: architectures.Architecture
    packages: set[str]


def find_leaves(status: str) -> set[str]:
    """The packages in dpkg's status file that neither Debian nor another package requires."""
    needed = {name for line in re.findall(r"^(?:Pre-)?Depends: (.*)", status, re.M) for name in re.findall(r"(?:^|[,|] )([^\s,:]+)", line)}
    optional = [entry for entry in status.split("\n\n") if not re.search(r"^(Essential: yes|Priority: required)$", entry, re.M)]
    names = {name for entry in optional for name in re.findall(r"^Package: (\S+)", entry, re.M)}
    return {name for name in names - needed if not re.match(r"linux-image-|grub-(efi-\w+-signed|pc-bin)$", name)}


def read(image: Path) -> Choices:
    """Raises ValueError if the file is not a node OS image, and OSError if it may be one but cannot be examined."""
    image.open("rb").close()
    with tempfile.TemporaryDirectory(prefix="node-os-", dir="/var/tmp") as scratch:
        raw = Path(scratch, "image")

        def run(*words: str | Path) -> str:
            done = subprocess.run(words, capture_output=True, text=True, errors="replace", check=False)
            if done.returncode < 0 or (done.returncode and re.search(HOST_FAILURE, done.stderr.replace(str(image.resolve()), ""))):
                raise OSError(f"cannot unpack '{image}' in /var/tmp: {done.stderr.strip() or f'{words[0]} was killed'}. "
                              "Free 5 GB there, or choose a new name for --out and name all packages again")
            if done.returncode:
                raise ValueError(f"cannot read '{image}' as a node OS image: {done.stderr.strip()}")
            return done.stdout

        run("zstd", "-qdf", "--sparse", "-o", raw, "--", image.resolve())
        partitions = json.loads(run("sfdisk", "--json", raw))["partitiontable"].get("partitions", [])
        start = next((one["start"] * 512 for one in partitions if one.get("name") == "promenade-a"), 0)
        status, extra = (run("debugfs", "-R", f"cat /usr/lib/sysimage/{name}", f"{raw}?offset={start}") for name in ("dpkg/status", "extra-packages"))
    for arch in architectures.TABLE:
        if f"Package: grub-efi-{arch.debian}-signed\n" in status:
            # The images of earlier releases do not list their additional packages.
            return Choices(arch, set(re.sub("#.*", "", extra).split()) if extra else find_leaves(status))
    raise ValueError(f"'{image}' is not a node OS image")
