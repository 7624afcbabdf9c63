# SPDX-License-Identifier: MIT
"""Compresses a disk image into numbered zstd frames, which the agent decompresses in parallel (install.md#image-format)."""
import os
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

# agent/fetch/unpack/unpack_frames.c
FRAME_BYTES = 8 << 20
MARK_MAGIC = 0x184D2A5B


def compress(raw: Path, out: Path, level: int) -> None:
    def run_zstd(data: bytes) -> bytes:
        return subprocess.check_output(["zstd", "-qc", f"-{level}", "--zstd=wlog=22", "--single-thread"], input=data)

    def make_frame(offset: int) -> bytes:
        data = os.pread(source.fileno(), FRAME_BYTES, offset)
        return zero_frame if data == zeros else run_zstd(data)

    zeros = bytes(FRAME_BYTES)
    zero_frame, offsets = run_zstd(zeros), range(0, raw.stat().st_size, FRAME_BYTES)
    with raw.open("rb") as source, out.open("wb") as target, ThreadPoolExecutor(min(os.cpu_count() or 1, 8)) as pool:
        for number, frame in enumerate(pool.map(make_frame, offsets)):
            if len(offsets) > 1:
                target.write(struct.pack("<4I", MARK_MAGIC, 8, number, len(frame)))
            target.write(frame)
