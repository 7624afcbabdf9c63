#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Builds the archive of CPU microcode that goes in front of the netboot image (Documentation/arch/x86/microcode.rst).

usage: microcode.py KERNEL-DIRECTORY OUT   The directory is one that debian-kernel.sh prints."""
import struct
import sys
from pathlib import Path

import newc

INTEL = "kernel/x86/microcode/GenuineIntel.bin"
AMD = "kernel/x86/microcode/AuthenticAMD.bin"
# agent/host/probe/probe_target.c
VERSIONS = "etc/microcode-packages"


def intel_updates(directory: Path) -> bytes:
    """An update for several CPU models is in the file of each (Intel SDM, volume 3A, "Microcode Update")."""
    updates: dict[bytes, None] = {}
    for path in sorted(directory.iterdir()):
        data = path.read_bytes()
        while data:
            size = struct.unpack_from("<I", data, 32)[0] or 2048
            updates[data[:size]] = None
            data = data[size:]
    return b"".join(updates)


def build(kernel: Path) -> bytes:
    firmware = kernel / "lib/firmware"
    packages = [line.split()[:2] for line in (kernel / "packages").read_text().splitlines()]
    versions = "".join(f"{name} {version}\n" for name, version in packages if name.endswith("-microcode"))
    intel = intel_updates(firmware / "intel-ucode")
    entries = [newc.regular(INTEL, 0o644, intel), newc.regular(VERSIONS, 0o644, versions.encode()),
               newc.regular(AMD, 0o644, b"".join(path.read_bytes() for path in sorted(firmware.glob("amd-ucode/*.bin"))))]
    # An Intel CPU reads its update in place, from an address that must be a multiple of 16.
    candidates = (newc.archive([newc.regular("kernel/padding", 0o644, bytes(padding)), *entries], 0) for padding in range(0, 16, 4))
    return next(archive for archive in candidates if archive.index(intel[:1024]) % 16 == 0)


def main() -> None:
    kernel, out = map(Path, sys.argv[1:])
    archive = build(kernel)
    if not out.exists() or out.read_bytes() != archive:
        beside = out.with_suffix(".new")
        beside.write_bytes(archive)
        beside.replace(out)


if __name__ == "__main__":
    main()
