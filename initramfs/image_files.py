# SPDX-License-Identifier: MIT
"""Lists directories of an ext4, xfs or btrfs inside a disk image, without mounting it."""
import pathlib
import re
import subprocess

DIRECTORIES = ("", "/usr/bin", "/usr/sbin", "/usr/local/bin", "/lib", "/usr/lib", "/lib/modules", "/usr/lib/modules", "/ostree")
PACKAGES = {"ext4": "e2fsprogs", "xfs": "xfsprogs", "btrfs": "btrfs-progs"}
Listing = dict[str, set[str]]


def output(*command: str | pathlib.Path) -> str:
    """A missing directory makes these programs fail, which is no error here."""
    return subprocess.run(command, capture_output=True, text=True, errors="replace", check=False).stdout


def list_btrfs(volume: pathlib.Path) -> Listing:
    """The root may be a subvolume or a snapshot: the shallowest directory that has an OS counts."""
    empty = volume.parent / "restored"
    empty.mkdir(exist_ok=True)
    said = output("btrfs", "restore", "--dry-run", "-vv", "--symlink", "--snapshots", "--ignore-errors", volume, empty)
    paths = re.findall(f"^(?:Restoring |SYMLINK: '){re.escape(str(empty))}(/[^'\n]*)", said, re.M)
    roots = (found[1] for path in paths if (found := re.fullmatch("(.*)/(?:usr/bin|ostree/deploy)", path)))
    root = min(roots, key=lambda path: path.count("/"), default="")
    entries = [path.rpartition("/") for path in paths]
    return {directory: {name for parent, _, name in entries if parent == root + directory} for directory in DIRECTORIES}


def list_directories(raw: pathlib.Path, kind: str, start: int, end: int) -> Listing:
    """The names in each of DIRECTORIES. The top directory, "", is empty if the file system cannot be read."""
    if kind == "ext4":
        return {directory: set(re.findall(r"(?m)^/[1-9]\d*/\d+/\d+/\d+/([^/]*)",
                                          output("debugfs", "-c", "-R", f"ls -p {directory}/.", f"{raw}?offset={start}")))
                for directory in DIRECTORIES}
    volume = raw.with_name("volume")  # the other programs take no offset
    if subprocess.call(["dd", f"if={raw}", f"of={volume}", "bs=1M", f"skip={start}", f"count={end - start}",
                        "iflag=skip_bytes,count_bytes", "conv=sparse", "status=none"]):
        raise OSError(f"cannot copy the {kind} to inspect it")
    if kind == "btrfs":
        return list_btrfs(volume)
    return {directory: set(re.findall(r"0x[0-9a-f]{8} +\d+ (\S+)", output("xfs_db", "-r", "-f", "-c", f"ls {directory or '/'}", volume)))
            for directory in DIRECTORIES}
