#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Gets a lease and a boot file's name as firmware does, and prints them as JSON. It shares no code with the agent.

    firmware.py LINK MAC bios|uefi|uefi9|http|uefi-arm64|http-arm64 [ipxe|virtualbox|plain]      plain: no file is awaited

LINK has no address, and has the leased one afterwards."""
import json
import os
import socket
import struct
import subprocess
import sys
import time

# Option 175 has iPXE's features: HTTP is 19, and bzImage 24.
IPXE = {name: {77: b"iPXE", 175: b"".join(bytes([feature, 1, 1]) for feature in features)}
        for name, features in (("ipxe", (19, 21, 24, 33)), ("virtualbox", (19, 21, 33)))}
ARCHITECTURES = {"bios": 0, "uefi": 7, "uefi9": 9, "http": 16, "uefi-arm64": 11, "http-arm64": 19}
DISCOVER, OFFER, REQUEST, ACK = 1, 2, 3, 5


def pack(options):
    return b"".join(bytes([code, len(value)]) + value for code, value in options.items()) + b"\xff"


def unpack(data):
    found = {}
    while data and data[0] != 255:
        size = 2 + data[1] if data[0] else 1
        found[data[0]], data = data[2:size], data[size:]
    return found


class Answer:
    def __init__(self, data):
        self.options = unpack(data[240:])
        self.address, self.next = socket.inet_ntoa(data[16:20]), socket.inet_ntoa(data[20:24])
        self.file = self.options.get(67, data[108:236]).split(b"\0")[0].decode()

    def addresses(self, code):
        value = self.options.get(code, b"")
        return [socket.inet_ntoa(value[at:at + 4]) for at in range(0, len(value), 4)]


def main(link, mac, kind, more=""):
    vendor = b"HTTPClient" if kind.startswith("http") else b"PXEClient"
    always = {55: bytes([1, 3, 6, 43, 60, 67]), 60: vendor + b":Arch:%05d:UNDI:003001" % ARCHITECTURES[kind],
              93: struct.pack(">H", ARCHITECTURES[kind]), **IPXE.get(more, {})}
    asker = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    asker.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
    asker.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, link.encode())
    asker.bind(("", 68))
    asker.settimeout(1)

    def ask(options, is_wanted, to=("255.255.255.255", 67), own="0.0.0.0"):
        xid, end = os.urandom(4), time.monotonic() + 40
        packet = struct.pack(">4B4sHH4s12x16s192x4B", 1, 1, 6, 0, xid, 0, 0x8000 * (to[1] == 67), socket.inet_aton(own),
                             bytes.fromhex(mac.replace(":", "")), 99, 130, 83, 99) + pack({**options, **always})
        while time.monotonic() < end:
            asker.sendto(packet, to)
            try:
                while True:
                    data = asker.recv(2048)
                    if data[4:8] == xid and is_wanted(Answer(data)):
                        return Answer(data)
            except TimeoutError:
                pass
        sys.exit(f"no answer to {options} from {to}")

    subprocess.run(["ip", "-4", "address", "flush", "dev", link], check=True)
    offer = ask({53: bytes([DISCOVER])}, lambda answer: answer.address != "0.0.0.0")
    boot = offer if more == "plain" else ask(
        {53: bytes([DISCOVER])}, lambda answer: answer.options.get(60) == vendor or (answer.file and not kind.startswith("http")))
    lease = ask({53: bytes([REQUEST]), 50: socket.inet_aton(offer.address), 54: offer.options[54]},
                lambda answer: answer.options[53] == bytes([ACK]))
    subprocess.run(["ip", "address", "add", f"{lease.address}/{lease.addresses(1)[0]}", "dev", link], check=True)
    for router in lease.addresses(3):
        subprocess.run(["ip", "route", "replace", "default", "via", router], check=True)
    # HTTP Boot knows no port 4011.
    if not boot.file and not kind.startswith("http") and more != "plain":
        menu = unpack(boot.options.get(43, b"")).get(9)
        boot = ask({53: bytes([REQUEST]), **({43: pack({71: menu[:2] + bytes(2)})} if menu else {})},
                   lambda answer: answer.file, (boot.addresses(54)[0], 4011), lease.address)
    print(json.dumps({"address": lease.address, "routers": lease.addresses(3), "dns": lease.addresses(6),
                      "file": boot.file if "://" in boot.file else f"{boot.next}:{boot.file}"}))


main(*sys.argv[1:])
