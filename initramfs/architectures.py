#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The CPU architectures that Promenade supports, with the name that each tool has for them.

usage: architectures.py FIELD [NAME]   print a field of that architecture; default: $PROMENADE_ARCH, or else this host's
       architectures.py --header       print arch.h, which has the table, and ARCH_<FIELD> for the compiler's target"""
import os
import platform
import sys
from pathlib import Path
from typing import NamedTuple


class Architecture(NamedTuple):
    name: str  # in messages
    machine: str  # uname -m
    go: str  # Kubernetes releases, container images and the key `arch`
    debian: str
    loader: str  # iPXE's ${buildarch} and GRUB's $grub_cpu under UEFI
    efi: str  # the suffix of EFI binaries
    efi_fallback: str  # the boot loader that firmware starts without a boot entry
    pxe: str  # dnsmasq's name for the UEFI client
    dhcp_pxe: str  # DHCP option 93 of that client
    dhcp_http: str  # the same for HTTP Boot
    root_type: str  # GPT type of a root partition (Discoverable Partitions Specification)
    elf: int  # e_machine
    pe: int  # the machine type of EFI binaries, including the kernel
    audit: int  # AUDIT_ARCH_*, for seccomp
    has_bios: bool
    serial: str  # the usual serial console; "" if the kernel learns it from the firmware
    qemu_cpu: str  # a CPU that is fast to emulate


TABLE = [
    Architecture(name="x86-64", machine="x86_64", go="amd64", debian="amd64", loader="x86_64", efi="x64", efi_fallback="BOOTX64.EFI",
                 pxe="X86-64_EFI", dhcp_pxe="7", dhcp_http="16", root_type="4f68bce3-e8cd-4db1-96e7-fbcaf984b709", elf=62,
                 pe=0x8664, audit=0xC000003E, has_bios=True, serial="ttyS0,115200", qemu_cpu="max"),
    Architecture(name="arm64", machine="aarch64", go="arm64", debian="arm64", loader="arm64", efi="aa64", efi_fallback="BOOTAA64.EFI",
                 pxe="ARM64_EFI", dhcp_pxe="11", dhcp_http="19", root_type="b921b045-1df0-41c3-af44-4c6f280d3fae", elf=183,
                 pe=0xAA64, audit=0xC00000B7, has_bios=False, serial="", qemu_cpu="neoverse-n1"),
]
# The architecture of the URLs and files in a site directory that name none.
DEFAULT = TABLE[0]


def find(word: str) -> Architecture:
    for row in TABLE:
        if word.lower() in (row.name, row.machine, row.go):
            return row
    sys.exit(f"unknown architecture '{word}': use {' or '.join(row.go for row in TABLE)}")


HOST = find(platform.machine())
TARGET = find(os.environ.get("PROMENADE_ARCH") or HOST.go)


def emulator(binary: str | Path, name: str = "") -> list[str]:
    """The words that go before a static binary to run it on this host, with `name` as its argv[0]. A native binary needs none."""
    with Path(binary).open("rb") as file:
        head = file.read(20)
    for row in TABLE:
        if row != HOST and head[:4] == b"\x7fELF" and int.from_bytes(head[18:], "little") == row.elf:
            return [f"qemu-{row.machine}-static", "-cpu", row.qemu_cpu, "-0", name or str(binary)]
    return []


def literal(value: object) -> str:
    return f'"{value}"' if isinstance(value, str) else f"{value:#x}U"


def header() -> str:
    members = (f"{'const char *' if isinstance(value, str) else 'unsigned int '}{field};" for field, value in DEFAULT._asdict().items())
    lines = ["/* Generated from initramfs/architectures.py. */", f"#define ARCH_COUNT {len(TABLE)}U", f"#define ARCH_MEMBERS {' '.join(members)}",
             "#define ARCH_ROWS " + ", ".join("{" + ", ".join(map(literal, row)) + "}" for row in TABLE),
             f"#define ARCH_CHOICES {literal(' or '.join(row.go for row in TABLE))}"]
    for index, row in enumerate(TABLE):
        lines += [f"#ifdef __{row.machine}__", f"#define ARCH_INDEX {index}", f"#define ARCH_USER_AGENT {literal(f' ({row.machine})' if index else '')}",
                  *(f"#define ARCH_{field.upper()} {literal(value)}" for field, value in row._asdict().items()), "#endif"]
    return "\n".join([*lines, "#ifndef ARCH_NAME", '#error "add this architecture to initramfs/architectures.py"', "#endif"])


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3) or sys.argv[1] not in ("--header", *Architecture._fields):
        sys.exit(__doc__)
    print(header() if sys.argv[1] == "--header" else getattr(find(sys.argv[2]) if sys.argv[2:] else TARGET, sys.argv[1]))
