#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Builds Promenade's node OS from the current Debian 13 packages, including security updates.

If the output file exists, the new image gets its architecture and its additional packages too.
It does not need root, but your user needs a range in /etc/subuid and /etc/subgid. The same packages give the same bytes."""

import argparse
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.dont_write_bytecode = True
sys.path.append(str(HERE.parent))
import architectures  # noqa: E402
import image_frames  # noqa: E402
import node_disk  # noqa: E402
import previous_image  # noqa: E402

SUITE = "trixie"
# A fixed time, so that a new commit of Promenade does not change the image.
EPOCH = "1790000000"
TOOLS = {"mmdebstrap": "mmdebstrap", "sfdisk": "fdisk", "mkfs.fat": "dosfstools", "mcopy": "mtools", "zstd": "zstd",
         "debugfs": "e2fsprogs"}
ZSTD_LEVEL = 12
# The root is never on such a volume, and the iSCSI hook would copy the initiator name into the initramfs.
UNUSED_HOOKS = ("hooks/iscsi", "hooks/lvm2", "hooks/xfs", "scripts/local-*/iscsi")
# For CDs, netboots and Debian's installer, and the unsigned copies.
UNUSED_LOADERS = ("*/gcd*.efi*", "*/grubnet*.efi*", "*/monolithic/*")


def mirror_arguments() -> list[str]:
    """A Debian host uses its own mirrors. Any other host uses mmdebstrap's defaults."""
    if "APT_SH_MIRROR" not in os.environ and not re.search(r"^ID=debian$", Path("/etc/os-release").read_text(), re.M):
        return ["--components=main,non-free-firmware"]
    apt = next(path for path in (HERE / "apt.sh", HERE.parent.parent / "agent/deps/apt.sh") if path.exists())
    return [line for line in subprocess.check_output([apt, "sources", SUITE], text=True).splitlines() if line.startswith("deb ")]


def standard_packages(arch: architectures.Architecture) -> set[str]:
    listed = re.sub("#.*", "", (HERE / "packages").read_text()).split()
    return {*listed, f"grub-efi-{arch.debian}-signed", *["grub-pc-bin", "amd64-microcode", "intel-microcode"] * (arch.machine == "x86_64")}


def install_packages(arch: architectures.Architecture, kernel: str, extra: list[str], work: Path) -> Path:
    """Returns the configured tree as a tar file."""
    mirrors = mirror_arguments()
    # In its user namespace mmdebstrap cannot enter a private home directory.
    for keyring in set(re.findall(r"signed-by=([^]]+)", " ".join(mirrors))):
        copy = shutil.copyfile(keyring, work / "keyring.gpg")
        mirrors = [line.replace(keyring, str(copy)) for line in mirrors]
    files = shutil.copytree(HERE / "files", work / "build", copy_function=shutil.copyfile)
    files.chmod(0o755)
    shutil.copyfile(HERE / "configure.sh", files / "configure.sh")
    # A version would keep the next build from getting a security update.
    (files / "extra-packages").write_text("# Named when the image was built.\n" + "".join(f"{name.partition('=')[0]}\n" for name in extra))
    packages = [*sorted(standard_packages(arch)), f"linux-image-{kernel}", *extra]
    subprocess.run([
        "mmdebstrap", "--variant=essential", f"--architectures={arch.debian}", f"--include={','.join(packages)}",
        f"--mode={'unshare' if os.geteuid() else 'root'}", "--skip=output/dev", '--aptopt=Acquire::Retries "3"',
        "--dpkgopt=force-unsafe-io",
        *(f"--dpkgopt=path-exclude=/usr/share/{name}/*" for name in ("doc", "info", "locale", "man")),
        *(f"--dpkgopt=path-include=/usr/share/doc/{name}" for name in ("*/copyright", "apt/examples/*")),
        *(f"--dpkgopt=path-exclude=/usr/share/initramfs-tools/{name}" for name in UNUSED_HOOKS),
        *(f"--dpkgopt=path-exclude=/usr/lib/grub/{name}" for name in UNUSED_LOADERS),
        # configure.sh builds the initramfs once, instead of once for each package that asks for it.
        '--essential-hook=chroot "$1" dpkg-divert --quiet --local --no-rename --add /usr/sbin/update-initramfs',
        '--essential-hook=ln -s /bin/true "$1/usr/sbin/update-initramfs"',
        f"--customize-hook=copy-in {shlex.quote(str(files))} /",
        f'--customize-hook=chroot "$1" sh /build/configure.sh {node_disk.VAR_UUID} {arch.serial}',
        SUITE, work / "tree.tar", *mirrors], stdin=subprocess.DEVNULL, stdout=sys.stderr, check=True)
    return work / "tree.tar"


def build(arch: architectures.Architecture, kernel: str, extra: list[str], out: Path) -> None:
    with tempfile.TemporaryDirectory(prefix=".node-os-", dir=out.parent) as beside, \
            tempfile.TemporaryDirectory(prefix="node-os-", dir="/var/tmp") as scratch:
        work, part = Path(scratch), Path(beside, "image")
        work.chmod(0o755)
        os.environ["TMPDIR"] = "/var/tmp"
        tree = node_disk.Tree(arch, install_packages(arch, kernel, extra, work), work)
        image_frames.compress(node_disk.assemble(tree), part, ZSTD_LEVEL)
        shutil.copyfile(tree.root / "usr/lib/sysimage/packages", f"{out}.packages")
        part.replace(out)


def read_previous(options: argparse.Namespace) -> previous_image.Choices:
    if options.previous:
        return previous_image.read(options.previous)
    try:
        if options.out.is_file() and options.out.stat().st_size:
            if not os.access(options.out, os.R_OK):
                raise ValueError(f"cannot read '{options.out}': Permission denied")
            return previous_image.read(options.out)
    except ValueError as error:
        print(f"promenade-node-os: warning: {error}\nNo additional packages are taken from that file, which is replaced.", file=sys.stderr)
    return previous_image.Choices(architectures.TARGET, set())


def by_name(words: list[str]) -> dict[str, str]:
    """A word is one or more of NAME, NAME=VERSION and NAME/SUITE. Of two for one package, the later counts."""
    return {re.split("[=/]", package)[0]: package for word in words for package in word.replace(",", " ").split()}


def choose(options: argparse.Namespace) -> tuple[architectures.Architecture, list[str]]:
    """Returns the architecture and the additional packages."""
    previous = read_previous(options)
    packages = by_name([*previous.packages - standard_packages(previous.arch), *options.packages])
    for name in by_name(options.without):
        if not packages.pop(name, None):
            raise ValueError(f"--without: not an additional package of the previous image: {name}")
    return options.arch or previous.arch, sorted(packages.values())


def main() -> None:
    parser = argparse.ArgumentParser(prog="promenade-node-os", description=__doc__)
    parser.add_argument("packages", nargs="*", metavar="PACKAGE", help="additional Debian packages")
    parser.add_argument("--out", type=Path, default=Path("node-os.raw.zst"), metavar="FILE", help="default: %(default)s")
    parser.add_argument("--from", type=Path, dest="previous", metavar="FILE", help="the previous image; default: the output file")
    parser.add_argument("--without", action="append", default=[], metavar="PACKAGE", help="leave out an additional package of the previous image")
    parser.add_argument("--arch", type=architectures.find,
                        help="default: the previous image's, or else this host's; any other needs the packages qemu-user-static and arch-test")
    parser.add_argument("--kernel", metavar="RELEASE", help="as 'uname -r' prints it; default: Debian's newest")
    options = parser.parse_args()
    os.umask(0o022)
    os.environ.update(SOURCE_DATE_EPOCH=EPOCH, LC_ALL="C.UTF-8", TZ="UTC", PATH=f"{os.environ['PATH']}:/usr/sbin:/sbin")
    if missing := [package for tool, package in TOOLS.items() if not shutil.which(tool)]:
        sys.exit(f"promenade-node-os: install these packages first: {' '.join(missing)}")
    try:
        arch, extra = choose(options)
        os.environ["QEMU_CPU"] = arch.qemu_cpu
        print(f"Building the node OS for {arch.name}. Additional packages: {' '.join(extra) or 'none'}", file=sys.stderr)
        build(arch, options.kernel or arch.debian, extra, options.out)
    except subprocess.CalledProcessError as error:
        sys.exit(f"promenade-node-os: {Path(error.cmd[0]).name} failed; see its message above")
    except (OSError, ValueError) as error:
        sys.exit(f"promenade-node-os: {error}")
    print(f"Wrote {options.out}. Machines get it once your cluster file has 'image: {options.out.resolve()}' instead of 'nodeOS: true'.")


if __name__ == "__main__":
    main()
