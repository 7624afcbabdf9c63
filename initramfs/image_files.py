# SPDX-License-Identifier: MIT
"""Lists directories of an ext4, xfs or btrfs inside a disk image, without mounting it."""
import pathlib
import re
import subprocess
from collections.abc import Callable

DIRECTORIES = ("", "/usr/bin", "/usr/sbin", "/usr/local/bin", "/lib", "/usr/lib", "/lib64", "/usr/lib64", "/lib/modules", "/usr/lib/modules", "/ostree")
PACKAGES = {"ext4": "e2fsprogs", "xfs": "xfsprogs", "btrfs": "btrfs-progs"}
Listing = dict[str, set[str]]
Lister = Callable[[str], set[str]]


def output(*command: str | pathlib.Path) -> str:
    """A missing directory makes these programs fail, which is no error here."""
    return subprocess.run(command, capture_output=True, text=True, errors="replace", check=False).stdout


def open_btrfs(volume: pathlib.Path) -> Lister:
    """The root may be a subvolume or a snapshot: the shallowest directory that has an OS counts."""
    empty = volume.parent / "restored"
    empty.mkdir(exist_ok=True)
    said = output("btrfs", "restore", "--dry-run", "-vv", "--symlink", "--snapshots", "--ignore-errors", volume, empty)
    paths = re.findall(f"^(?:Restoring |SYMLINK: '){re.escape(str(empty))}(/[^'\n]*)", said, re.M)
    roots = (found[1] for path in paths if (found := re.fullmatch("(.*)/(?:usr/bin|ostree/deploy)", path)))
    root = min(roots, key=lambda path: path.count("/"), default="")
    entries = [path.rpartition("/") for path in paths]
    return lambda directory: {name for parent, _, name in entries if parent == root + directory}


def open_file_system(raw: pathlib.Path, kind: str, start: int, end: int) -> Lister:
    if kind == "ext4":
        return lambda directory: set(re.findall(r"(?m)^/[1-9]\d*/\d+/\d+/\d+/([^/]*)",
                                                output("debugfs", "-c", "-R", f"ls -p {directory}/.", f"{raw}?offset={start}")))
    volume = raw.with_name("volume")  # the other programs take no offset
    if subprocess.call(["dd", f"if={raw}", f"of={volume}", "bs=1M", f"skip={start}", f"count={end - start}",
                        "iflag=skip_bytes,count_bytes", "conv=sparse", "status=none"]):
        raise OSError(f"cannot copy the {kind} to inspect it")
    if kind == "btrfs":
        return open_btrfs(volume)
    return lambda directory: set(re.findall(r"0x[0-9a-f]{8} +\d+ (\S+)", output("xfs_db", "-r", "-f", "-c", f"ls {directory or '/'}", volume)))


def list_directories(raw: pathlib.Path, kind: str, start: int, end: int) -> Listing:
    """The names in each of DIRECTORIES, and under "scsi" the SCSI drivers of all kernels.

    The top directory, "", is empty if the file system cannot be read."""
    names = open_file_system(raw, kind, start, end)
    listing = {directory: names(directory) for directory in DIRECTORIES}
    listing["scsi"] = {name for top in ("/lib/modules", "/usr/lib/modules") for release in listing[top]
                       if re.fullmatch(r"\d[\w.+~-]*", release) for name in names(f"{top}/{release}/kernel/drivers/scsi")}
    return listing
