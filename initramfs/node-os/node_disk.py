# SPDX-License-Identifier: MIT
"""Turns the tree of the node OS into a bootable disk image, without mounting anything.

The image is compact. The agent enlarges the partitions named promenade-* while it installs them (node-os.md#disk-layout)."""

import os
import shutil
import struct
import subprocess
import tarfile
from pathlib import Path

from architectures import DEFAULT, Architecture

MIB = 1 << 20
# The agent recognizes these IDs, and replaces them when it installs the image (agent/model/disk/slots.h).
ID_PREFIX = "70726f6d-6e6f-8465-8000-0000000000"
VAR_UUID = f"{ID_PREFIX}15"
ESP_MIB = 128
VAR_MIB = 320
# A slot has 4 GiB, of which the container runtime, kubelet and the CNI plugins need a part.
ROOT_MAX_MIB = 3072
# agent/model/disk/slot_state.h
STATE_SECTOR = 1024
# The halves of a mirror have the same ID, and the one with the higher serial has the current state and kernel.
SELECT_SLOT = f"""insmod regexp
regexp --set=1:disk '^([^,]*)' "$root"
load_env --skip-sig --file "($disk){STATE_SECTOR}+1" id serial slot mirror
set own="$id"
set newest="$serial"
set root="$disk,gpt$slot"
if [ "$mirror" = 1 ]; then
  for partition in (hd*,gpt5); do
    regexp --set=1:disk '^.([^,]*)' "$partition"
    set id=none
    load_env --skip-sig --file "($disk){STATE_SECTOR}+1" id serial slot
    if [ "$id" = "$own" -a "$serial" -gt "$newest" ]; then
      set newest="$serial"
      set root="$disk,gpt$slot"
    fi
  done
fi
configfile /boot/grub/grub.cfg
"""


class Tree:
    """The tar file of the OS, and the few files of it that are needed on the build host."""

    def __init__(self, arch: Architecture, archive: Path, work: Path) -> None:
        self.arch, self.libraries = arch, f"usr/lib/{arch.machine}-linux-gnu"
        self.archive, self.work, self.root = archive, work, work / "tools"
        self.root.mkdir()
        subprocess.run(["tar", "-C", self.root, "-xf", archive, *(f"./{name}" for name in (
            self.libraries, "usr/sbin/mke2fs", "etc/mke2fs.conf", "usr/bin/grub-mkimage", "usr/lib/grub", "usr/lib/shim", "usr/lib/sysimage"))],
            check=True)
        self.uuid = (self.root / "usr/lib/sysimage/uuid").read_text().strip()

    def run(self, program: str, *arguments: str | Path) -> None:
        """Runs the OS's own binary. The host's mke2fs may be too old to read a tar file or to be reproducible."""
        libraries = self.root / self.libraries
        subprocess.run([next(libraries.glob("ld-linux*")), "--library-path", libraries, self.root / program, *arguments],
                       env={**os.environ, "MKE2FS_CONFIG": str(self.root / "etc/mke2fs.conf")}, check=True)


def split_var(tree: Tree) -> tuple[Path, Path, int]:
    """Returns the tar files of the root and of /var, and the MiB that the root needs."""
    root_path, var_path, blocks = tree.work / "root.tar", tree.work / "var.tar", 0
    with tarfile.open(tree.archive) as whole, tarfile.open(root_path, "w") as root, tarfile.open(var_path, "w") as var:
        for member in whole:
            data = whole.extractfile(member) if member.isfile() else None
            if not member.name.startswith("./var/"):
                blocks += member.size // 4096 + 1
                root.addfile(member, data)
                continue
            member.name = member.name.replace("/var/", "/", 1)
            if member.islnk():
                member.linkname = member.linkname.replace("/var/", "/", 1)
            member.pax_headers = {key: value for key, value in member.pax_headers.items() if key not in ("path", "linkpath")}
            var.addfile(member, data)
        # mmdebstrap leaves out /dev along with its device nodes.
        dev = tarfile.TarInfo("./dev")
        dev.type, dev.mode = tarfile.DIRTYPE, 0o755
        root.addfile(dev)
    return root_path, var_path, blocks * 4096 * 21 // 20 // MIB + 96


def make_ext4(tree: Tree, contents: Path, uuid: str, size_mib: int, journal_mib: int) -> Path:
    """A journal does not grow with its file system, so its size is given."""
    image = contents.with_suffix(".ext4")
    image.touch()
    tree.run("usr/sbin/mke2fs", "-q", "-t", "ext4", "-T", "default", "-b", "4096", "-m", "1", "-J", f"size={journal_mib}", "-U", uuid,
             "-E", f"hash_seed={uuid},root_owner=0:0,assume_storage_prezeroed=1", "-d", contents, image, f"{size_mib}M")
    return image


def format_esp(image: Path, size_mib: int) -> None:
    """Every region is a multiple of 4096 bytes, so the agent can convert it for such sectors by changing the boot sector."""
    subprocess.run(["mkfs.fat", "--invariant", "-C", "-F", "16", "-s", "8", "-R", "8", "-g", "8/32", image, str(size_mib * 1024)],
                   stdout=subprocess.DEVNULL, check=True)


def make_esp(tree: Tree) -> Path:
    """Under both BIOS and UEFI, /grub/grub.cfg of this partition selects the slot."""
    top, image, lib = tree.work / "esp", tree.work / "esp.fat", tree.root / "usr/lib"
    arch = tree.arch
    (top / "grub").mkdir(parents=True)
    if arch.has_bios:
        shutil.copytree(lib / "grub/i386-pc", top / "grub/i386-pc")
    (top / "grub/grub.cfg").write_text(SELECT_SLOT)
    # Without shim's fallback binary, which would put the disk before the network in the boot order.
    for directory, shim in ((top / "EFI/debian", f"shim{arch.efi}.efi"), (top / "EFI/BOOT", arch.efi_fallback)):
        directory.mkdir(parents=True)
        shutil.copyfile(lib / f"shim/shim{arch.efi}.efi.signed", directory / shim)
        shutil.copyfile(lib / f"grub/{arch.loader}-efi-signed/grub{arch.efi}.efi.signed", directory / f"grub{arch.efi}.efi")
        (directory / "grub.cfg").write_text("configfile /grub/grub.cfg\n")
    # files/update-boot-loaders.sh
    for name, version, *_ in map(str.split, (lib / "sysimage/packages").read_text().splitlines()):
        if name in ("shim-signed", f"grub-efi-{arch.debian}-signed"):
            (top / f"EFI/debian/{name}.version").write_text(f"{version}\n")
    format_esp(image, ESP_MIB)
    for directory in sorted(path for path in top.rglob("*") if path.is_dir()):
        name = f"::{directory.relative_to(top)}"
        subprocess.run(["mmd", "-i", image, name], check=True)
        if files := sorted(path for path in directory.iterdir() if path.is_file()):
            subprocess.run(["mcopy", "-i", image, *files, name], check=True)
    return image


def write_disk(disk: Path, esp: Path, root: Path, var: Path, arch: Architecture = DEFAULT) -> None:
    """Writes the partition table and the three file systems."""
    rows = [("bios", "21686148-6449-6e6f-744e-656564454649", None), ("esp", "U", esp),
            ("promenade-a", arch.root_type, root), ("promenade-b", "L", None), ("promenade-var", "L", var)]
    sizes = [contents.stat().st_size // MIB if contents else 3 for _, _, contents in rows]
    starts = [1 + sum(sizes[:index]) for index in range(len(rows))]
    table = "".join(f"start={starts[index]}MiB, size={sizes[index]}MiB, type={kind}, uuid={ID_PREFIX}{index + 1:02}, name={name}\n"
                    for index, (name, kind, _) in enumerate(rows))
    with disk.open("wb") as out:
        out.truncate((sum(sizes) + 2) * MIB)
        subprocess.run(["sfdisk", "-q", "--no-reread", "--no-tell-kernel", disk], text=True, check=True,
                       input=f"label: gpt\nlabel-id: {ID_PREFIX}00\n{table}")
        for start, (_, _, contents) in zip(starts, rows, strict=True):
            if contents:
                out.seek(start * MIB)
                with contents.open("rb") as source:
                    shutil.copyfileobj(source, out, MIB)


def write_slot_state(disk: Path, has_raid: bool, slot_mib: int = 4096) -> None:
    """Marks the image as one with slots. has_raid says that its initramfs assembles md arrays."""
    with disk.open("r+b") as out:
        out.seek(STATE_SECTOR * 512)
        out.write(f"# GRUB Environment Block\nformat=1\nslot=3\nmib={slot_mib}\nraid={has_raid:d}\n".ljust(512, "#").encode())


def install_bios_loader(tree: Tree, disk: Path) -> None:
    """Does the work of grub-install, which needs a block device."""
    modules, core = tree.root / "usr/lib/grub/i386-pc", tree.work / "core.img"
    tree.run("usr/bin/grub-mkimage", "-O", "i386-pc", "-d", modules, "-p", "(,gpt2)/grub", "-o", core, "biosdisk", "part_gpt", "fat", "ext2")
    first, second = bytearray((modules / "boot.img").read_bytes()[:440]), bytearray(core.read_bytes())
    # The boot sector names the first sector of core.img, and that sector names the next.
    struct.pack_into("<Q", first, 92, MIB // 512)
    struct.pack_into("<Q", second, 500, MIB // 512 + 1)
    with disk.open("r+b") as out:
        out.write(first)
        out.seek(MIB)
        out.write(second)


def assemble(tree: Tree) -> Path:
    """Returns the raw disk image."""
    root, var, root_mib = split_var(tree)
    if root_mib > ROOT_MAX_MIB:
        raise ValueError(f"the packages need {root_mib} MiB, and at most {ROOT_MAX_MIB} MiB fit into a slot")
    disk = tree.work / "disk.raw"
    write_disk(disk, make_esp(tree), make_ext4(tree, root, tree.uuid, root_mib, 32),
               make_ext4(tree, var, VAR_UUID, VAR_MIB + 2 * (var.stat().st_size // MIB), 128), tree.arch)
    if tree.arch.has_bios:
        install_bios_loader(tree, disk)
    write_slot_state(disk, (tree.root / "usr/lib/sysimage/raid").exists())
    return disk
