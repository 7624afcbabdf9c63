#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Builds Promenade's node OS from the current Debian 13 packages, including security updates.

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

SUITE = "trixie"
# A fixed time, so that a new commit of Promenade does not change the image.
EPOCH = "1790000000"
TOOLS = {"mmdebstrap": "mmdebstrap", "sfdisk": "fdisk", "mkfs.fat": "dosfstools", "mcopy": "mtools", "zstd": "zstd"}


def mirror_arguments() -> list[str]:
    """A Debian host uses its own mirrors. Any other host uses mmdebstrap's defaults."""
    if "APT_SH_MIRROR" not in os.environ and not re.search(r"^ID=debian$", Path("/etc/os-release").read_text(), re.M):
        return ["--components=main,non-free-firmware"]
    apt = next(path for path in (HERE / "apt.sh", HERE.parent.parent / "agent/deps/apt.sh") if path.exists())
    return [line for line in subprocess.check_output([apt, "sources", SUITE], text=True).splitlines() if line.startswith("deb ")]


def install_packages(arch: architectures.Architecture, packages: list[str], work: Path) -> Path:
    """Returns the configured tree as a tar file."""
    mirrors = mirror_arguments()
    # In its user namespace mmdebstrap cannot enter a private home directory.
    for keyring in set(re.findall(r"signed-by=([^]]+)", " ".join(mirrors))):
        copy = shutil.copyfile(keyring, work / "keyring.gpg")
        mirrors = [line.replace(keyring, str(copy)) for line in mirrors]
    script = shutil.copyfile(HERE / "configure.sh", work / "configure.sh")
    subprocess.run([
        "mmdebstrap", "--variant=essential", f"--architectures={arch.debian}", f"--include={','.join(packages)}",
        f"--mode={'unshare' if os.geteuid() else 'root'}", "--skip=output/dev", '--aptopt=Acquire::Retries "3"',
        "--dpkgopt=force-unsafe-io",
        *(f"--dpkgopt=path-exclude=/usr/share/{name}/*" for name in ("doc", "info", "locale", "man")),
        *(f"--dpkgopt=path-include=/usr/share/doc/{name}" for name in ("*/copyright", "apt/examples/*")),
        # configure.sh builds the initramfs once, instead of once for each package that asks for it.
        '--essential-hook=chroot "$1" dpkg-divert --quiet --local --no-rename --add /usr/sbin/update-initramfs',
        '--essential-hook=ln -s /bin/true "$1/usr/sbin/update-initramfs"',
        f"--customize-hook=upload {shlex.quote(str(script))} /configure.sh",
        f'--customize-hook=chroot "$1" sh /configure.sh {node_disk.VAR_UUID} {arch.serial}',
        SUITE, work / "tree.tar", *mirrors], stdin=subprocess.DEVNULL, stdout=sys.stderr, check=True)
    return work / "tree.tar"


def build(arch: architectures.Architecture, packages: list[str], out: Path) -> None:
    with tempfile.TemporaryDirectory(prefix=".node-os-", dir=out.parent) as beside, \
            tempfile.TemporaryDirectory(prefix="node-os-", dir="/var/tmp") as scratch:
        work, part = Path(scratch), Path(beside, "image")
        work.chmod(0o755)
        os.environ["TMPDIR"] = "/var/tmp"
        tree = node_disk.Tree(arch, install_packages(arch, packages, work), work)
        image_frames.compress(node_disk.assemble(tree), part, 6)
        shutil.copyfile(tree.root / "usr/lib/sysimage/packages", f"{out}.packages")
        part.replace(out)


def main() -> None:
    parser = argparse.ArgumentParser(prog="promenade-node-os", description=__doc__)
    parser.add_argument("packages", nargs="*", metavar="PACKAGE", help="additional Debian packages")
    parser.add_argument("--out", type=Path, default=Path("node-os.raw.zst"), metavar="FILE", help="default: %(default)s")
    parser.add_argument("--arch", type=architectures.find, default=architectures.TARGET,
                        help="default: this host's; any other needs the packages qemu-user-static and arch-test")
    parser.add_argument("--kernel", metavar="RELEASE", help="as 'uname -r' prints it; default: Debian's newest")
    options = parser.parse_args()
    arch = options.arch
    os.umask(0o022)
    os.environ.update(SOURCE_DATE_EPOCH=EPOCH, LC_ALL="C.UTF-8", TZ="UTC", QEMU_CPU=arch.qemu_cpu, PATH=f"{os.environ['PATH']}:/usr/sbin:/sbin")
    if missing := [package for tool, package in TOOLS.items() if not shutil.which(tool)]:
        sys.exit(f"promenade-node-os: install these packages first: {' '.join(missing)}")
    standard = re.sub("#.*", "", (HERE / "packages").read_text()).split() + ["grub-pc-bin"] * arch.has_bios
    try:
        build(arch, [*standard, f"grub-efi-{arch.debian}-signed", f"linux-image-{options.kernel or arch.debian}", *options.packages], options.out)
    except subprocess.CalledProcessError as error:
        sys.exit(f"promenade-node-os: {Path(error.cmd[0]).name} failed; see its message above")
    except (OSError, ValueError) as error:
        sys.exit(f"promenade-node-os: {error}")
    print(f"Wrote {options.out}. To install it, replace 'nodeOS: true' in your cluster file with 'image: {options.out.resolve()}'.")


if __name__ == "__main__":
    main()
