#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Turns a disk image into the file that the role's `os.install.image` names: raw, with a GPT, compressed
by zstd. The same disk and the same zstd give the same bytes. Prints what is in the image, what will not
work with it, and the lines for the role. images.md is the manual."""

import argparse
import dataclasses
import hashlib
import json
import os
import pathlib
import re
import struct
import subprocess
import sys
import tarfile
import tempfile
import uuid
import zlib

sys.dont_write_bytecode = True
import architectures  # noqa: E402
import image_files  # noqa: E402
import image_frames  # noqa: E402

MIB = 1 << 20
# A machine needs as much memory to unpack as the window is large: 4 MiB. The number of threads does not
# change the bytes.
ZSTD = ("zstd", "-q", "-9", "--zstd=wlog=22", "-T0")
COMPRESSIONS = {b"\x1f\x8b": ["gzip"], b"\xfd7zXZ\0": ["xz"], b"BZh": ["bzip2"],
                b"\x28\xb5\x2f\xfd": ["zstd", "--long=31"],
                # A zstd file may begin with a skippable frame, as those of image_frames.py and pzstd do.
                **{struct.pack("<I", 0x184D2A50 + low): ["zstd", "--long=31"] for low in range(16)}}
LAYERS_MAX = 4
# qemu-img's name, offset and magic. A VHD of fixed size is a raw disk with a footer.
FORMATS = (("qcow2", 0, b"QFI\xfb"), ("vmdk", 0, b"KDMV"), ("vmdk", 0, b"# Disk DescriptorFile"),
           ("vpc", 0, b"conectix"), ("vhdx", 0, b"vhdxfile"), ("vdi", 64, b"\x7f\x10\xda\xbe"))
SUFFIXES = re.compile(r"(\.(gz|xz|bz2|zst|tar|tgz|ova|box|qcow2|vmdk|vhdx?|vdi|raw|img|bin))+$")
ESP = "c12a7328-f81f-11d2-ba4b-00a0c93ec93b"
BIOS_BOOT = "21686148-6449-6e6f-744e-656564454649"
KINDS = {ESP: "EFI system", BIOS_BOOT: "BIOS boot"}
# Types of an MBR as sfdisk's letters for those of a GPT; an extended partition has no counterpart.
MBR_TYPES = {"ef": "U", "82": "S", "8e": "V", "fd": "R", "5": None, "f": None, "85": None}
PROTECTIVE = 0xee  # the type in an MBR without which no kernel reads the GPT
GROWING = ("ext4", "xfs", "btrfs")
NODE_OS_VAR = "promenade-var"
UNPREPARABLE = "which the agent cannot prepare at netboot; use an image from agent/doc/images.md#distributions"
WHOLE_DISK = "take the distribution's cloud image (qcow2 or raw), or see agent/doc/images.md#your-own-image"


class ImageError(Exception):
    """Why the file cannot be used, and what to do."""


@dataclasses.dataclass
class Partition:
    """An entry of the GPT, in bytes, with what blkid finds there."""
    number: int
    kind: str
    name: str
    start: int
    end: int
    content: str
    label: str


def run(*command, text="", check=True):
    """The output of a program."""
    done = subprocess.run(command, input=text, capture_output=True, text=True, errors="replace", check=False)
    if check and done.returncode:
        raise ImageError(f"{command[0]} fails: {done.stderr.strip()}")
    return done.stdout


def read(path, offset, size):
    """Bytes of a file; zeros behind its end."""
    with open(path, "rb") as file:
        file.seek(offset)
        return file.read(size).ljust(size, b"\0")


def sha256(path):
    with open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def save_sparse(stream, path):
    """Most of an image is zeros, which need no room."""
    with open(path, "wb") as file:
        while piece := stream.read(MIB):
            if piece == bytes(len(piece)):
                file.seek(len(piece), os.SEEK_CUR)
            else:
                file.write(piece)
        file.truncate()


def decompress(program, path, out):
    with open(path, "rb") as file, subprocess.Popen([*program, "-dc"], stdin=file, stdout=subprocess.PIPE) as child:
        save_sparse(child.stdout, out)
    if child.returncode:
        raise ImageError(f"{program[0]} cannot unpack it: download it again")


def take_from_tar(path, out):
    """The disk is the largest member: an OVA or a Vagrant box has descriptions beside it."""
    with tarfile.open(path, "r:") as tar:
        files = [member for member in tar if member.isfile()]
        if not files or any(re.match(r"(\.?/)?(etc/|usr/|oci-layout)", member.name) for member in files):
            raise ImageError(f"it is an archive of files, without partitions and boot loader: {WHOLE_DISK}")
        disk = max(files, key=lambda member: member.size)
        print(f"taking {disk.name!r} from the archive")
        save_sparse(tar.extractfile(disk), out)


def unwrap(path, scratch):
    """The path of what is inside all compressions and archives."""
    for layer in range(LAYERS_MAX):
        head, inner = read(path, 0, 512), scratch / f"layer{layer}"
        program = next((words for magic, words in COMPRESSIONS.items() if head.startswith(magic)), None)
        if program:
            decompress(program, path, inner)
        elif head.startswith(b"ustar", 257):
            take_from_tar(path, inner)
        elif head.startswith((b"PK\3\4", b"7z\xbc\xaf", b"\x04\x22\x4d\x18")):
            raise ImageError("it is in zip, 7z or lz4: unpack it first, and take the disk that comes out")
        else:
            break
        if layer:
            path.unlink()
        path = inner
    return path


def names_other_files(path, form, head):
    """An image may name any file of this host, which would then be served to everybody. The header is
    read here first, because even `qemu-img info` opens data files and extents."""
    if form == "qcow2":  # the offset of the backing file's name; version 3's bit for a data file
        return any(head[8:16]) or (head[7] >= 3 and bool(head[79] & 4))
    if form == "vpc":  # a differencing disk
        return head[63] == 4
    if form == "vmdk":  # without a capacity the descriptor's extents count
        return (not head.startswith(b"KDMV") or not any(head[12:20]) or
                "backing-filename" in json.loads(run("qemu-img", "info", "-f", form, "--output=json", path)))
    return False


def is_cut(path, form):
    """`convert` reads what lies behind the end of these forms as zeros."""
    if form in ("qcow2", "vmdk"):  # status 3 is for leaked clusters, which do no harm
        return subprocess.run(["qemu-img", "check", "-f", form, path], capture_output=True,
                              check=False).returncode not in (0, 3)
    return form == "vdi" and any(
        extent["offset"] + extent["length"] > path.stat().st_size
        for extent in json.loads(run("qemu-img", "map", "-f", form, "--output=json", path)) if "offset" in extent)


def to_raw(path, raw):
    head = read(path, 0, 512)
    form = next((name for name, offset, magic in FORMATS if head.startswith(magic, offset)), "raw")
    if names_other_files(path, form, head):
        raise ImageError("a part of its disk is in other files (a backing file, a data file or extents). If you "
                         "trust it, make one file of them, and take that: qemu-img convert -O raw FILE whole.raw")
    if is_cut(path, form):
        raise ImageError("it is cut short or damaged: download it again")
    run("qemu-img", "convert", "-f", form, "-O", "raw", path, raw)


def probe(raw, start, end):
    """What libblkid, which the agent has too, finds in a range of bytes."""
    text = run("blkid", "-p", "-o", "export", f"--offset={start}", f"--size={end - start}", raw, check=False)
    return dict(line.split("=", 1) for line in text.splitlines() if "=" in line)


def convert_mbr(raw):
    """A GPT with the same partitions in the same places. Its GUIDs come from the disk's digest."""
    seed = uuid.UUID(sha256(raw)[:32])
    lines = ["label: gpt", f"label-id: {uuid.uuid5(seed, 'disk')}", "first-lba: 34"]
    for entry in json.loads(run("sfdisk", "--json", raw))["partitiontable"].get("partitions", []):
        number, kind = re.search(r"\d+$", entry["node"])[0], MBR_TYPES.get(entry["type"], "L")
        if (entry["start"] + entry["size"]) * 512 > raw.stat().st_size:
            raise ImageError(f"it ends before its partition {number} does: download it again")
        if kind:
            lines.append(f"p{number}: start={entry['start']}, size={entry['size']}, type={kind}, "
                         f"uuid={uuid.uuid5(seed, number)}")
    with open(raw, "r+b") as file:
        file.write(bytes(512))  # the boot code would jump into the GPT
        file.truncate(raw.stat().st_size + MIB)  # for the backup table
    run("sfdisk", "-q", "--no-reread", "--no-tell-kernel", "--wipe=never", "--wipe-partitions=never", raw,
        text="\n".join(lines) + "\n")


def require_gpt(raw, may_convert):
    """The size of the sectors that the image is made for."""
    found = probe(raw, 0, raw.stat().st_size)
    if found.get("TYPE") in ("iso9660", "udf"):  # a hybrid one has a GPT too
        raise ImageError(f"it is an ISO, which holds an installer and no installed OS: {WHOLE_DISK}")
    if found.get("PTTYPE") == "dos":
        if not may_convert:
            raise ImageError("it has an MBR, and the agent installs only a GPT. Add MBR=convert to the command. The "
                             "disk then has no boot code for BIOS, and new PARTUUIDs: agent/doc/images.md#mbr")
        convert_mbr(raw)
    for sector in (512, 4096):
        if read(raw, sector, 8) == b"EFI PART":
            return sector
    if "TYPE" in found:
        raise ImageError(f"it is a bare {found['TYPE']}, without partitions and boot loader: {WHOLE_DISK}")
    raise ImageError(f"it has no partition table: {WHOLE_DISK}")


def read_gpt(raw, sector):
    """The bytes of the disk, and its partitions in the order of their ends (UEFI specification, 5.3)."""
    header = read(raw, sector, sector)
    length, crc, last, first, count, width, entries_crc = struct.unpack_from("<12xII12xQ32xQIII", header)
    entries = read(raw, min(first * sector, MIB), min(count * width, MIB))
    if (zlib.crc32(header[:16] + bytes(4) + header[20:length]) != crc or zlib.crc32(entries) != entries_crc
            or width != 128 or PROTECTIVE not in read(raw, 450, 60)[::16]):
        raise ImageError("its GPT is damaged: download it again")
    partitions = []
    for number, offset in enumerate(range(0, len(entries), width), 1):
        kind, start, end, name = struct.unpack_from("<16s16xQQ8x72s", entries, offset)
        if any(kind):
            start, end = start * sector, (end + 1) * sector
            found = probe(raw, start, end)
            partitions.append(Partition(number, str(uuid.UUID(bytes_le=kind)),
                                        name.decode("utf-16-le", "replace").partition("\0")[0], start, end,
                                        found.get("TYPE", ""), found.get("LABEL", "")))
    if not partitions:
        raise ImageError(f"its GPT has no partitions: {WHOLE_DISK}")
    partitions.sort(key=lambda partition: partition.end)
    size = max((last + 1) * sector, partitions[-1].end)
    if size > raw.stat().st_size:
        raise ImageError(f"it ends after {raw.stat().st_size} of its {size} bytes: download it again")
    return size, partitions


def find_os(raw, partitions):
    """The last partition with an OS, and its listing; None for both if the OS may be somewhere that cannot be read."""
    may_be_hidden = False
    for partition in reversed(partitions):
        if partition.content not in GROWING:
            may_be_hidden |= partition.content in ("LVM2_member", "ext3")
            continue
        try:
            listing = image_files.list_directories(raw, partition.content, partition.start, partition.end)
        except FileNotFoundError:
            raise ImageError(f"its {partition.content} cannot be inspected: apt install "
                             f"{image_files.PACKAGES[partition.content]}") from None
        if "deploy" in listing["/ostree"]:
            raise ImageError(f"its root holds ostree deployments (Fedora CoreOS, bootc), {UNPREPARABLE}")
        if listing["/usr/bin"]:
            return partition, listing
        may_be_hidden |= not listing[""] or bool(listing[""] & {"etc", "nix"})  # /usr may be a file system of its own
    if not may_be_hidden:
        raise ImageError(f"it holds no OS on ext4, xfs, btrfs or LVM: {WHOLE_DISK}")
    return None, None


def root_warnings(listing, arch):
    programs = listing["/usr/bin"] | listing["/usr/sbin"] | listing["/usr/local/bin"]
    kernels = (listing["/lib/modules"] | listing["/usr/lib/modules"]) - {".", ".."}
    loaders = " ".join(name for folder in ("/lib", "/usr/lib", "/lib64", "/usr/lib64") for name in listing[folder] if name.startswith("ld-"))
    found = [row for row in architectures.TABLE if row.machine in loaders.replace("-", "_")]
    if found and arch not in found:
        raise ImageError(f"the OS is for {found[0].name}: take the image for {arch.debian}; or, for {found[0].name} machines, "
                         f"set 'arch: {found[0].go}' in the cluster file's defaults, or add ARCH={found[0].go} to 'make image'")
    if not programs & {"containerd", "dockerd"}:
        yield "the OS has neither containerd nor Docker: agent/doc/images.md#containerd"
    if "cloud-init" not in programs:
        yield "the OS has no cloud-init, so os.install.userData has no effect: use sshKeys"
    if kernels and all(re.search(rf"-(cloud-{arch.debian}|kvm)$", name) for name in kernels):
        yield "the OS's kernel has drivers for virtual machines only: agent/doc/images.md#drivers"
    elif listing["scsi"] and (missing := sorted({"megaraid", "mpt3sas", "smartpqi"} - listing["scsi"])):
        yield f"the OS's kernel has no modules for common RAID controllers ({', '.join(missing)}): agent/doc/images.md#drivers"


def warnings(raw, partitions, arch):
    """What will not work, as far as it shows without a mount. Raises ImageError if the OS cannot become a node."""
    last = partitions[-1]
    if not any(partition.kind == ESP for partition in partitions):
        yield "there is no EFI system partition: a machine with UEFI starts this OS only by netboot"
    if arch.has_bios and not any(read(raw, 0, 440)):
        yield "there is no boot code for BIOS: a machine with BIOS starts this OS only by netboot"
    if any(partition.name == "USR-A" for partition in partitions):
        raise ImageError(f"this is Flatcar, {UNPREPARABLE}")
    root, listing = find_os(raw, partitions)
    if last.content == "LVM2_member":
        yield (f"the last partition, {last.number}, belongs to LVM, whose volumes the agent does not grow: name "
               "the root, as in os.root: {lv: VG/LV}, or take an image without LVM")
    elif last.content not in GROWING:
        yield (f"the last partition, {last.number}, holds {last.content or 'no file system'}, so that no file "
               "system grows: take an image whose root is last")
    elif not root:
        yield "no OS was found where this host's tools can look: try the image on a machine without data first"
    elif root is not last and last.name != NODE_OS_VAR:
        yield f"the last partition, {last.number}, holds no OS. It is the one that grows: name the root in os.root"
    if root:
        yield from root_warnings(listing, arch)


def mib(size):
    return f"{-(-size // MIB)} MiB"


def show(sector, partitions):
    print(f"{'partition':>9} {'start':>10} {'size':>10}  {'content':<12} label")
    for entry in partitions:
        grows = "(grows)" if entry is partitions[-1] and entry.content in GROWING else ""
        content = KINDS.get(entry.kind, entry.content) or "-"
        print(f"{entry.number:9} {mib(entry.start):>10} {mib(entry.end - entry.start):>10}  {content:<12} "
              f"{entry.label or '-'} {grows}".rstrip())
    if partitions[-1].name == NODE_OS_VAR:
        print("This is a node OS. It needs a disk of at least 13 GiB.", flush=True)
        return
    least = partitions[-1].end + (1 << 20)  # as gpt_least_bytes() of the agent
    print(f"It needs a disk of at least {mib(least)} with sectors of {sector} bytes.", flush=True)


def make(source, out, may_convert, arch, is_one_frame):
    """Writes out, whole or not at all. Returns the warnings."""
    if out.exists() and out.samefile(source):
        raise ImageError("the result would replace it: add NAME=another to the command")
    out.parent.mkdir(parents=True, exist_ok=True)
    # Not in /tmp, which may be memory. The paths are absolute, so that qemu-img takes none for a protocol.
    with tempfile.TemporaryDirectory(prefix="image-", dir=out.parent.absolute()) as folder:
        scratch = pathlib.Path(folder)
        raw = scratch / "raw"
        to_raw(unwrap(source.absolute(), scratch), raw)
        sector = require_gpt(raw, may_convert)
        size, partitions = read_gpt(raw, sector)
        os.truncate(raw, size)  # what a format has added behind the backup table
        show(sector, partitions)
        warned = list(warnings(raw, partitions, arch))
        if is_one_frame:
            run(*ZSTD, "-o", scratch / "packed", raw)
        else:
            run("zstd", "--version")  # names the package if it is missing
            image_frames.compress(raw, scratch / "packed", 9)
        os.replace(scratch / "packed", out)
        return warned


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", metavar="FILE", type=pathlib.Path)
    parser.add_argument("--out", default="build", metavar="DIR", type=pathlib.Path)
    parser.add_argument("--name", help="of the result, without .raw.zst (that of FILE)")
    parser.add_argument("--arch", type=architectures.find, default=architectures.TARGET, help="of the machines; default: this host's")
    parser.add_argument("--mbr", choices=("refuse", "convert"), default="refuse")
    parser.add_argument("--one-frame", action="store_true", help="reproduce the digest of an earlier release; slower to install")
    options = parser.parse_args()
    if re.match("https?:/", str(options.source)):
        parser.error("FROM is a URL: download the file first, and compare it with its published checksum")
    os.environ["PATH"] += ":/usr/sbin:/sbin"  # blkid, sfdisk and debugfs, for a user who is not root
    name = re.sub(r"[^A-Za-z0-9._+-]", "-", options.name or SUFFIXES.sub("", options.source.name))
    out = options.out / f"{name}.raw.zst"
    try:
        warned = make(options.source, out, options.mbr == "convert", options.arch, options.one_frame)
    except (ImageError, OSError, tarfile.TarError) as error:
        print(f"image: convert '{options.source}': {error}", file=sys.stderr)
        return 1
    for warning in warned:
        print(f"warning: {warning}")
    print(f"""Copy {out} ({mib(out.stat().st_size)}) to your web server. In the role, with its URL:

os:
  install:
    image:
      url: "http://boot.example/promenade/{out.name}"
      sha256: "{sha256(out)}\"""")
    return 0


if __name__ == "__main__":
    sys.exit(main())
