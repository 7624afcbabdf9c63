# SPDX-License-Identifier: MIT
"""A private network for several machines, without root: a switch, QEMU's user network, a time server.

The machines are connected to a Unix socket each (QEMU's -netdev stream: a frame is four bytes of length,
big-endian, and the frame; net/stream.c). A QEMU without a machine joins the same socket with its user
network, which brings DHCP, TFTP, the way to the host (10.0.2.2) and forwarded ports.

It is a switch and not a hub, because the user network takes every IP packet for itself, also one that is
between two machines (libslirp: slirp_input() does not look at the Ethernet address). NTP is answered
here: port 123 of the host needs root."""
import dataclasses
import os
import selectors
import socket
import struct
import subprocess
import threading
import time

import accel
from ntp import ntp_answer
from testrig import commands, wait

ETHERNET = struct.Struct("!6s6sH")
NTP_PORT = 123
LIMIT = 1 << 18  # of what is waiting for a machine that does not read: then frames are lost


@dataclasses.dataclass
class Forward:
    """A port of the host's loopback that leads to a machine."""
    host_port: int
    address: str
    port: int


def checksum(data):
    """RFC 1071."""
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    total = (total >> 16) + (total & 0xffff)
    return ~(total + (total >> 16)) & 0xffff


def ntp_frame(frame, now):
    """The frame that answers an NTP question over IPv4, whoever was asked; None: it is none."""
    if len(frame) < 14 + 20 + 8 or frame[12:14] != b"\x08\x00" or frame[23] != socket.IPPROTO_UDP:
        return None
    udp = 14 + (frame[14] & 15) * 4
    if len(frame) < udp + 8 or struct.unpack_from("!H", frame, udp + 2)[0] != NTP_PORT:
        return None
    body = ntp_answer(frame[udp + 8:], now)
    if body is None:
        return None
    source, target = frame[26:30], frame[30:34]
    # No UDP checksum: RFC 768 allows that over IPv4.
    datagram = struct.pack("!HHHH", NTP_PORT, struct.unpack_from("!H", frame, udp)[0], 8 + len(body), 0)
    ip = struct.pack("!BBHHHBBH4s4s", 0x45, 0, 28 + len(body), 0, 0, 64, socket.IPPROTO_UDP, 0, target,
                     source)
    ip = ip[:10] + struct.pack("!H", checksum(ip)) + ip[12:]
    return frame[6:12] + frame[:6] + b"\x08\x00" + ip + datagram + body


class _Port:
    """One connection: cuts the stream into frames, keeps what cannot be sent yet."""

    def __init__(self, connection):
        connection.setblocking(False)
        self.connection = connection
        self.received = bytearray()
        self.waiting = bytearray()

    def frames(self):
        """Reads what is there; yields whole frames. ConnectionError when the other side has gone."""
        data = self.connection.recv(1 << 18)
        if not data:
            raise ConnectionError
        self.received += data
        begin = 0
        while len(self.received) - begin >= 4:
            end = begin + 4 + int.from_bytes(self.received[begin:begin + 4], "big")
            if len(self.received) < end:
                break
            yield bytes(self.received[begin + 4:end])
            begin = end
        del self.received[:begin]

    def send(self, frame):
        """Queues a frame; a full queue loses it, as a switch does."""
        if len(self.waiting) < LIMIT:
            self.waiting += len(frame).to_bytes(4, "big") + frame

    def flush(self):
        """Sends what the other side takes now."""
        while self.waiting:
            try:
                del self.waiting[:self.connection.send(self.waiting)]
            except BlockingIOError:
                return


class Network:
    """The network. A context manager; socket is what machine.Spec.network takes."""

    def __init__(self, folder, tftp=None, boot_file="boot.ipxe", forwards=(), clock=time.time):
        os.makedirs(folder, exist_ok=True)
        self.folder = folder
        self.socket = os.path.join(folder, "switch")
        self.tftp, self.boot_file, self.forwards, self.clock = tftp, boot_file, forwards, clock
        self.ports, self.learned = set(), {}
        self.selector = selectors.DefaultSelector()
        self.ended = threading.Event()
        self.user_network = None

    def __enter__(self):
        if os.path.exists(self.socket):
            os.remove(self.socket)
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(self.socket)
        self.listener.listen(8)
        self.listener.setblocking(False)
        self.selector.register(self.listener, selectors.EVENT_READ)
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()
        self._start_user_network()
        return self

    def __exit__(self, *_):
        self.user_network.kill()
        self.user_network.wait()
        self.ended.set()
        self.thread.join()
        for port in self.ports:
            port.connection.close()
        self.listener.close()
        self.selector.close()
        os.remove(self.socket)

    def _start_user_network(self):
        user = "user,id=user"
        if self.tftp:
            user += f",tftp={self.tftp},bootfile={self.boot_file}"
        for forward in self.forwards:
            user += f",hostfwd=tcp:127.0.0.1:{forward.host_port}-{forward.address}:{forward.port}"
        command = [accel.QEMU, "-machine", "none", "-nodefaults", "-no-user-config", "-display", "none",
                   "-netdev", user, "-netdev", "hubport,id=inside,hubid=0,netdev=user",
                   "-netdev", f"stream,id=switch,server=off,addr.type=unix,addr.path={self.socket}",
                   "-netdev", "hubport,id=outside,hubid=0,netdev=switch"]
        with open(os.path.join(self.folder, "user-network.log"), "wb") as log:
            self.user_network = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait.until(lambda: "the user network starts: " + commands.tail(os.path.join(self.folder, "user-network.log")),
                   lambda: self.ports, 60, process=self.user_network)

    def _run(self):
        while not self.ended.is_set():
            for key, _ in self.selector.select(0.2):
                if key.fileobj is self.listener:
                    self._connect()
                else:
                    self._serve(key.data)
            for port in self.ports:
                events = selectors.EVENT_READ | (selectors.EVENT_WRITE if port.waiting else 0)
                if self.selector.get_key(port.connection).events != events:
                    self.selector.modify(port.connection, events, port)

    def _connect(self):
        port = _Port(self.listener.accept()[0])
        self.selector.register(port.connection, selectors.EVENT_READ, port)
        self.ports.add(port)

    def _drop(self, port):
        self.selector.unregister(port.connection)
        port.connection.close()
        self.ports.discard(port)
        self.learned = {mac: where for mac, where in self.learned.items() if where is not port}

    def _serve(self, port):
        if port not in self.ports:  # dropped in this round
            return
        try:
            port.flush()
            for frame in port.frames():
                self._switch(port, frame)
        except BlockingIOError:
            pass
        except OSError:
            self._drop(port)
        for other in list(self.ports):
            try:
                other.flush()
            except OSError:
                self._drop(other)

    def _switch(self, origin, frame):
        if len(frame) < ETHERNET.size:
            return
        target, source, _ = ETHERNET.unpack_from(frame)
        self.learned[source] = origin
        answer = ntp_frame(frame, self.clock())
        if answer:
            origin.send(answer)
        elif target in self.learned:
            if self.learned[target] is not origin:
                self.learned[target].send(frame)
        else:
            for port in self.ports:
                if port is not origin:
                    port.send(frame)
