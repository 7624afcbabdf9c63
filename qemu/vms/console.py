# SPDX-License-Identifier: MIT
"""A VM's serial console. Its output is read from the log, so any number of people can watch."""
import contextlib
import os
import select
import sys
import termios
import tty
from collections.abc import Iterator

from vms.state import Rig

ESCAPE = b"\x1d"  # Ctrl-]
HISTORY_BYTES = 4096


@contextlib.contextmanager
def raw_terminal() -> Iterator[None]:
    before = termios.tcgetattr(0)
    tty.setraw(0)
    try:
        yield
    finally:
        termios.tcsetattr(0, termios.TCSADRAIN, before)


def attach(rig: Rig, name: str) -> None:
    """Without a terminal, it prints the whole console of this boot, types standard input, and returns at the end of that."""
    rig.ask("type", name=name, text="")
    path, is_terminal = rig.logs / name / "console.log", os.isatty(0)
    inode, offset = 0, 0
    if is_terminal:
        print(f"The console of {name}. Press Ctrl-] to leave.", flush=True)
    with raw_terminal() if is_terminal else contextlib.nullcontext():
        while True:
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as log:
                status = os.fstat(log.fileno())
                if status.st_ino != inode or status.st_size < offset:  # each power-on starts a new file
                    offset = max(0, status.st_size - HISTORY_BYTES) if is_terminal and not inode else 0
                    inode = status.st_ino
                log.seek(offset)
                offset += sys.stdout.buffer.write(log.read())
                sys.stdout.flush()
            if not select.select([0], [], [], 0.05)[0]:
                continue
            data = os.read(0, 1024)
            text, escape, _ = data.partition(ESCAPE)
            rig.ask("type", name=name, text=text.decode("latin-1"))
            if escape or not data:
                break
    print()
