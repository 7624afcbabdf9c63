#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Makes a unified kernel image: one .efi with kernel, initramfs, policy and command line, which UEFI starts by HTTP
Boot, from USB or from virtual media. The same parts give the same bytes, but for a signature. how-to/secure-boot.md is the
manual."""

import argparse
import os
import struct
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True  # dpkg would not remove it from the package's folder
import architectures  # noqa: E402
import contents  # noqa: E402
import newc  # noqa: E402
import policy  # noqa: E402

CMDLINE_MAX = 2047  # COMMAND_LINE_SIZE, which the kernel cuts without a word
SECTION = struct.Struct("<8sIIII12xI")  # name, size and address in memory, size and offset in the file, flags
READ_ONLY_DATA = 0x40000040


def round_up(number, unit):
    return number + -number % unit


def add_sections(stub, sections):
    """The PE file with further sections (Microsoft's "PE Format"; systemd-stub(7) has their names). What follows the
    stub's last section, symbols or a signature, is dropped: firmware and sbsign do not agree on how to hash it."""
    header = struct.unpack_from("<I", stub, 0x3c)[0] + 4
    count, optional_size = struct.unpack_from("<2xH12xH", stub, header)
    optional = header + 20
    table = optional + optional_size
    memory_unit, file_unit, image_size, headers_size = struct.unpack_from("<II16xII", stub, optional + 32)
    if table + (count + len(sections)) * SECTION.size > headers_size:
        raise contents.Error("the stub has no room for further sections: take that of Debian's systemd-boot-efi")
    old = SECTION.iter_unpack(stub[table:table + count * SECTION.size])
    image = bytearray(stub[:max(size + offset for _, _, _, size, offset, _ in old)])
    for number, (name, data) in enumerate(sections.items(), count):
        image += bytes(-len(image) % file_unit)
        address, size = round_up(image_size, memory_unit), round_up(len(data), file_unit)
        SECTION.pack_into(image, table + number * SECTION.size, name.encode(), len(data), address, size, len(image),
                          READ_ONLY_DATA)
        image += data.ljust(size, b"\0")
        image_size = round_up(address + len(data), memory_unit)
    struct.pack_into("<H12x", image, header + 2, count + len(sections))  # no time, and no symbols
    struct.pack_into("<III", image, optional + 56, image_size, headers_size, 0)  # no checksum
    struct.pack_into("<8x", image, optional + 144)  # no signature
    return bytes(image)


def read(path, remedy):
    if not path.exists():
        raise contents.Error(f"'{path}' is not there: {remedy}")
    return path.read_bytes()


def check_architecture(name, image, arch):
    header = int.from_bytes(image[0x3c:0x40], "little")
    for row in architectures.TABLE:
        if row != arch and image[header:header + 6] == b"PE\0\0" + row.pe.to_bytes(2, "little"):
            raise contents.Error(f"the {name} is for {row.name}, not for {arch.name}: correct --arch, --stock or --stub")


def served(options):
    return options.site / "serve/www" / ("" if options.arch == architectures.DEFAULT else options.arch.go)


def gather(options):
    """Kernel, initramfs and command line."""
    folder = served(options) if options.site else options.stock
    remedy = ("name the folder that 'promenade serve' has made, the document's name without .yaml" if options.site
              else "name the folder of kernel and initramfs by --stock")
    kernel, initramfs = read(folder / "vmlinuz", remedy), read(folder / "initramfs.cpio.zst", remedy)
    if (folder / "microcode.cpio").exists():
        initramfs = read(folder / "microcode.cpio", remedy) + initramfs
    words = read(folder / "cmdline", remedy).decode() if options.site else "panic=30"
    words += f" {options.cmdline}".rstrip()
    if len(words.encode()) > CMDLINE_MAX:
        raise contents.Error(f"the kernel takes a command line of {CMDLINE_MAX} bytes at most: shorten it")
    if options.policy:
        if not options.policy.is_dir():
            raise contents.Error(f"the policy '{options.policy}' is no directory")
        judge = next(options.stock.glob("init"), None)
        entries = [newc.directory("promenade", 0o700), *policy.entries("promenade/policy", str(options.policy), judge)]
        initramfs += bytes(-len(initramfs) % 4) + newc.archive(entries, 0)
        if doubt := policy.doubt(entries):
            print(f"warning: {doubt}", file=sys.stderr)
    if "promenade.role=" not in words:
        print("warning: the command line has no promenade.role=URL, so that the firmware must give the role", file=sys.stderr)
    return kernel, initramfs, words


def write(image, out, options):
    """Replaces the file at once: a server may be giving it to a machine."""
    beside = Path(f"{out}.new")
    try:
        beside.write_bytes(image)
        if options.key and subprocess.run(["sbsign", "--key", options.key, "--cert", options.cert, "--output", beside, beside],
                                          check=False).returncode:
            raise contents.Error("sbsign has failed (see above): it takes an RSA key and its certificate, both in PEM")
        beside.chmod(0o644)
        os.replace(beside, out)
    except FileNotFoundError as error:
        if error.filename == "sbsign":
            raise contents.Error("sbsign is not installed: apt install sbsigntool") from error
        raise
    finally:
        beside.unlink(missing_ok=True)


def arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--site", type=Path, metavar="DIR", help="the folder of 'promenade serve', which has all parts")
    source.add_argument("--policy", type=Path, metavar="DIR", help="for servers of your own: whom the machines trust")
    parser.add_argument("--cmdline", default="", metavar="WORDS", help="further words for the kernel")
    parser.add_argument("--key", metavar="FILE", help="signs the image for Secure Boot")
    parser.add_argument("--cert", metavar="FILE", help="the certificate of that key")
    parser.add_argument("--arch", type=architectures.find, default=architectures.TARGET, help="of the machines; default: this host's")
    parser.add_argument("--stock", type=Path, metavar="DIR",
                        help="has vmlinuz and initramfs.cpio.zst; default: this script's folder")
    parser.add_argument("--stub", type=Path, metavar="FILE", help="default: that of systemd-boot-efi")
    parser.add_argument("--out", type=Path, metavar="FILE", help="default: promenade.efi, with --site in its serve/www")
    options = parser.parse_args()
    is_native = options.arch == architectures.HOST
    options.stock = options.stock or Path(__file__).resolve().parent / ("" if is_native else options.arch.go)
    options.stub = options.stub or Path("/usr/lib/systemd/boot/efi" if is_native else options.stock / "loaders", f"linux{options.arch.efi}.efi.stub")
    if bool(options.key) != bool(options.cert):
        parser.error("a signature needs both --key and --cert")
    return options


def main():
    options = arguments()
    out = options.out or (served(options) if options.site else Path()) / "promenade.efi"
    try:
        stub = read(options.stub, "apt install systemd-boot-efi" if options.arch == architectures.HOST else f"install promenade-{options.arch.debian}, or correct --stock")
        kernel, initramfs, words = gather(options)
        check_architecture("stub", stub, options.arch)
        check_architecture("kernel", kernel, options.arch)
        write(add_sections(stub, {".osrel": b"ID=promenade\nPRETTY_NAME=Promenade\n", ".cmdline": words.encode(),
                                  ".initrd": initramfs, ".linux": kernel}), out, options)
    except (contents.Error, OSError) as error:
        sys.exit(f"uki: {error}")
    print(f"{out}: {out.stat().st_size} bytes, {'signed' if options.key else 'not signed'}, with the command line\n  {words}")
    if options.site and not options.out:
        print("'promenade serve' offers it to HTTP Boot from its next start on.")


if __name__ == "__main__":
    main()
