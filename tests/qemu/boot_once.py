#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""The node OS's own GRUB starts the one-time entry exactly once. Each entry prints its name and powers the VM off."""
import json
import re
import sys
import tempfile
from pathlib import Path

from testrig import TOP, tally
from testrig.commands import run

sys.path += [str(TOP / name) for name in ("qemu", "agent/units")]
import embed  # noqa: E402
import machine  # noqa: E402

HOOK, DIRECTORY = "/boot/grub/promenade-once.cfg", "/lib/promenade/next-boot"
STATE_OFFSET = 512 << 10


def partition_of(disk, number):
    start = json.loads(run("sfdisk", "--json", disk))["partitiontable"]["partitions"][number - 1]["start"]
    return f"{disk}?offset={start * 512}"


def put(disk, number, path, text):
    (source := disk.with_name("file")).write_text(text)
    run("debugfs", "-w", "-f", "-", partition_of(disk, number), input=f"rm {path}\nwrite {source} {path}\n")


def block(text):
    return f"# GRUB Environment Block\n{text}\n".ljust(512, "#")


class Disks:
    def __init__(self, work):
        self.work, first = work, work / "a"
        run("zstd", "-qdf", "--sparse", (TOP / "build/node-os.raw.zst").resolve(), "-o", first)
        put(first, 3, HOOK, embed.text_of(TOP / "agent/units/files/boot-once.cfg"))
        put(first, 3, "/boot/grub/grub.cfg", f"configfile {HOOK}\necho started=proven entry\nhalt\n")
        run("debugfs", "-w", "-f", "-", partition_of(first, 5), input=f"mkdir {Path(DIRECTORY).parent}\nmkdir {DIRECTORY}\n")
        put(first, 5, f"{DIRECTORY}/entry.cfg", "echo started=once entry\nhalt\n")
        run("cp", "--sparse=always", first, work / "b")

    def set_state(self, name, text):
        with (self.work / name).open("r+b") as file:
            file.seek(STATE_OFFSET)
            file.write(block(text).encode())

    def set(self, is_mirrored, **tokens):
        for name, token in tokens.items():
            self.set_state(name, f"slot=3\nid=own\nserial=4\nmirror={is_mirrored:d}")
            put(self.work / name, 5, f"{DIRECTORY}/token", block(f"once={token}"))

    def boot(self, firmware, names, options=""):
        extra = [word for index, name in enumerate(names) for word in (
            "-drive", f"if=none,id={name},file={self.work / name},format=raw{options}", "-device", f"virtio-blk-pci,drive={name},bootindex={index}")]
        spec = machine.Spec(str(self.work / firmware), firmware=firmware, secure_boot="ms", cpus=1, memory_mib=256, sets_boot_order=False,
                            extra=extra)
        with machine.Machine(spec) as vm:
            vm.run(120, until=r"started=\w+ ")
        # SeaBIOS moves the cursor even in the middle of a word, by an escape sequence or a carriage return.
        text = re.sub(r"\x1b\[[0-9;]*H|\n", "", (self.work / firmware / "console.log").read_text(errors="replace"))
        assert (found := re.search(r"started=(\w+)", text)), text[-2000:]
        return found[1]

    def case_one_disk(self):
        for firmware in ("bios", "uefi"):
            self.set(False, a="yes")
            assert [self.boot(firmware, "a") for _ in range(2)] == ["once", "proven"], firmware

    def case_a_mirror_loses_both_tokens(self):
        for firmware in ("bios", "uefi"):
            self.set(True, a="yes", b="yes")
            assert [self.boot(firmware, names) for names in ("ab", "b")] == ["once", "proven"], firmware

    def case_the_half_with_the_newer_state_decides(self):
        self.set(True, a="no", b="yes")
        self.set_state("b", "slot=3\nid=own\nserial=6\nmirror=1")
        assert [self.boot("bios", "ab") for _ in range(2)] == ["once", "proven"]

    def case_the_disk_of_another_machine_is_left_alone(self):
        self.set(True, a="yes", b="yes")
        self.set_state("b", "slot=3\nid=other\nserial=6\nmirror=1")
        assert [self.boot("bios", names) for names in ("ab", "ab", "b")] == ["once", "proven", "once"]

    def case_a_token_that_cannot_be_cleared_does_not_count(self):
        self.set(False, a="yes")
        assert self.boot("bios", "a", ",readonly=on") == "proven"


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="boot-once-", dir="/var/tmp") as directory:
        tally.call_in_order(Disks(Path(directory)), [case for case in vars(Disks) if case.startswith("case_")])
    tally.finish()
