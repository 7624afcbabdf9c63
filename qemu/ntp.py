# SPDX-License-Identifier: MIT
"""A time server for VMs without internet access."""
import socket
import struct
import time

NTP_EPOCH = 2208988800  # 1900 to 1970, RFC 5905


def ntp_answer(request: bytes, now: float) -> bytes | None:
    """The answer of a server of stratum 1 to a client's packet; None when it is not one."""
    if len(request) < 48 or request[0] & 7 != 3:
        return None
    stamp = struct.pack("!II", int(now) + NTP_EPOCH & 0xffffffff, int(now % 1 * (1 << 32)))
    # No warning, the client's version, mode 4; stratum 1; poll 6; precision 2^-20.
    head = bytes([request[0] & 0x38 | 4, 1, 6, 0xec]) + struct.pack("!II4s", 0, 16, b"RIG\0")
    return head + stamp + request[40:48] + stamp + stamp


def answer_ntp(listener: socket.socket) -> None:
    """Answers for ever."""
    while True:
        request, peer = listener.recvfrom(512)
        listener.sendto(ntp_answer(request, time.time()) or b"", peer)
