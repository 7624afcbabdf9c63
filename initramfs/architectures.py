#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The CPU architectures that Promenade supports, with the name that each tool has for them.

usage: architectures.py FIELD      print a field of the default architecture
       architectures.py --header   print arch.h, which defines ARCH_<FIELD> for the compiler's target"""
import sys
from typing import NamedTuple


class Architecture(NamedTuple):
    name: str  # in messages
    machine: str  # uname -m
    go: str  # Kubernetes releases and container images
    debian: str
    efi: str  # the suffix of EFI binaries
    efi_fallback: str  # the boot loader that firmware starts without a boot entry
    pxe: str  # dnsmasq's name for the UEFI client
    root_type: str  # GPT type of a root partition (Discoverable Partitions Specification)
    elf: int  # e_machine
    audit: int  # AUDIT_ARCH_*, for seccomp


TABLE = [
    Architecture(name="x86-64", machine="x86_64", go="amd64", debian="amd64", efi="x64", efi_fallback="BOOTX64.EFI",
                 pxe="X86-64_EFI", root_type="4f68bce3-e8cd-4db1-96e7-fbcaf984b709", elf=62, audit=0xC000003E),
]
DEFAULT = TABLE[0]


def header() -> str:
    lines = ["/* Generated from initramfs/architectures.py. */"]
    for row in TABLE:
        lines.append(f"#ifdef __{row.machine}__")
        for field, value in row._asdict().items():
            lines.append(f"#define ARCH_{field.upper()} " + (f'"{value}"' if isinstance(value, str) else f"{value:#x}U"))
        lines.append("#endif")
    return "\n".join([*lines, "#ifndef ARCH_NAME", '#error "add this architecture to initramfs/architectures.py"', "#endif"])


if __name__ == "__main__":
    if len(sys.argv) != 2 or sys.argv[1] not in ("--header", *Architecture._fields):
        sys.exit(__doc__)
    print(header() if sys.argv[1] == "--header" else getattr(DEFAULT, sys.argv[1]))
