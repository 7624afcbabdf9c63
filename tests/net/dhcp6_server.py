#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""dhcp6_server.py LINK: a router and DHCPv6 server that leases fd00:77::50 for 7 s. dnsmasq's least is two minutes."""
import select
import socket
import struct
import sys


def option(code, value):
    return struct.pack("!HH", code, len(value)) + value


def read_options(rest):
    while rest:
        code, length = struct.unpack("!HH", rest[:4])
        yield code, rest[4:4 + length]
        rest = rest[4 + length:]


index = socket.if_nametoindex(sys.argv[1])
router = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
router.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
server = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
server.bind(("", 547))
server.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP,
                  socket.inet_pton(socket.AF_INET6, "ff02::1:2") + struct.pack("I", index))
address = option(5, socket.inet_pton(socket.AF_INET6, "fd00:77::50") + struct.pack("!II", 7, 7))
print("ready", flush=True)
while True:
    try:  # RFC 4861 4.2, with the flag "managed"
        router.sendto(struct.pack("!BBHBBHII", 134, 0, 0, 64, 0x80, 600, 0, 0), ("ff02::1", 0, 0, index))
    except OSError:
        pass  # no carrier yet
    if not select.select([server], [], [], 1)[0]:
        continue
    ask, client = server.recvfrom(2048)
    found = dict(read_options(ask[4:]))
    print("DECLINE" if ask[0] == 9 else ask[0], flush=True)
    server.sendto(b"\7" + ask[1:4] + option(1, found[1]) + option(2, b"\0\3server") + option(14, b"") +
                  option(3, found[3][:12] + address), client)
