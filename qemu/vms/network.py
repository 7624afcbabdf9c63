# SPDX-License-Identifier: MIT
"""The rig's network, in a namespace of its own: a bridge for the VMs, and QEMU's user network as the way out.

Only the calling thread enters the namespace. A thread that stays outside starts the user network, which needs no privilege there."""
import concurrent.futures
import contextlib
import ctypes
import fcntl
import os
import re
import socket
import struct
import subprocess
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

import accel
import ntp

from vms import RigError, state

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454ca, 0x2, 0x1000
ROUTER_SOLICITATION, ROUTER_ADVERTISEMENT = 133, 134
CONNECT_SECONDS = 5
NOBODY = 65534
BRIDGE_MAC = "52:54:00:72:ff:01"  # by default it is that of a port, and so can change when a VM is added


def run(*words: str) -> None:
    done = subprocess.run(words, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RigError(f"'{' '.join(words)}' has failed: {done.stderr.strip()}")


def ip(words: str) -> None:
    run("ip", *words.split())


def in_background(work: Callable[..., Any], *arguments: Any) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


def listen_on_loopback(port: int) -> socket.socket:
    """Takes another port if that one is in use."""
    try:
        return socket.create_server(("127.0.0.1", port))
    except OSError:
        return socket.create_server(("127.0.0.1", 0))


def replace_resolver() -> None:
    """`serve` needs a /run that it can write. The host's resolver may be on its loopback, and its resolv.conf in /run."""
    target, own = Path(os.path.realpath("/etc/resolv.conf")), Path("/run/resolv.conf")
    run("mount", "--no-mtab", "-t", "tmpfs", "-o", "mode=755", "none", "/run")
    own.write_text(f"nameserver {state.RESOLVER}\n", encoding="ascii")
    if target.is_relative_to("/run") and target != own:
        target.parent.mkdir(parents=True, exist_ok=True)
        target.symlink_to(own)
    elif target.exists():
        run("mount", "--no-mtab", "--bind", str(own), str(target))


def answer_solicitations() -> None:
    """Says that there is no IPv6 router (RFC 4861, section 4.2). iPXE otherwise waits for one in a busy loop, which takes minutes
    on an emulated CPU. A host without IPv6 goes without."""
    with contextlib.suppress(OSError), socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as listener:
        bridge = socket.if_nametoindex("br0")
        listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, socket.inet_pton(socket.AF_INET6, "ff02::2") + struct.pack("I", bridge))
        listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        while True:
            if listener.recv(1500)[:1] == bytes([ROUTER_SOLICITATION]):
                with contextlib.suppress(OSError):  # until the bridge has its address
                    listener.sendto(struct.pack("B15x", ROUTER_ADVERTISEMENT), ("ff02::1", 0, 0, bridge))


class Network:
    def __init__(self, has_internet: bool, log: Path) -> None:
        """Moves the calling thread, and all that it starts afterwards, into the namespace."""
        outside = concurrent.futures.ThreadPoolExecutor(1)
        outside.submit(int).result()
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
            raise RigError(f"cannot create a network namespace: {os.strerror(ctypes.get_errno())}")
        replace_resolver()
        with open("/dev/net/tun", "r+b", buffering=0) as tap, open(log, "ab") as errors:
            fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", b"uplink", IFF_TAP | IFF_NO_PI))
            command = [accel.QEMU, "-machine", "none", "-nodefaults", "-no-user-config", "-display", "none",
                       "-netdev", f"user,id=user,ipv6=off,net={state.UPLINK}.0/23,host={state.HOST},dns={state.RESOLVER}",
                       "-netdev", f"tap,id=tap,fd={tap.fileno()}",
                       "-netdev", "hubport,id=out,hubid=0,netdev=user", "-netdev", "hubport,id=in,hubid=0,netdev=tap"]
            self.uplink = outside.submit(subprocess.Popen, command, stdin=subprocess.DEVNULL, stdout=errors, stderr=errors,
                                         pass_fds=[tap.fileno()]).result()
        for words in ("link set lo up", f"link add br0 up address {BRIDGE_MAC} type bridge", f"address add {state.SERVER}/24 dev br0", "link set uplink up",
                      f"address add {state.UPLINK}.15/24 dev uplink", f"route add default via {state.HOST}"):
            ip(words)
        self.set_forwarding(has_internet)
        listener = socket.socket(type=socket.SOCK_DGRAM)
        listener.bind((state.SERVER, 123))
        in_background(ntp.answer_ntp, listener)
        in_background(answer_solicitations)

    @staticmethod
    def set_forwarding(has_internet: bool) -> None:
        """A new namespace may inherit the host's setting. The user network maps one address to the host's loopback."""
        settings = Path("/proc/sys/net/ipv4")
        for name in ("ip_forward", "conf/br0/forwarding", "conf/uplink/forwarding", "conf/uplink/proxy_arp"):
            if (settings / name).read_text(encoding="ascii").strip() != str(int(has_internet)):
                (settings / name).write_text(str(int(has_internet)), encoding="ascii")
        if has_internet:
            ip(f"rule add priority 1 iif br0 to {state.RESOLVER} lookup main")
            ip(f"rule add priority 2 iif br0 to {state.UPLINK}.0/24 prohibit")

    @staticmethod
    def add_port(name: str) -> None:
        if name not in (link for _, link in socket.if_nameindex()):
            ip(f"tuntap add {name} mode tap")
        ip(f"link set {name} master br0 up")


def environment_inside() -> dict[str, str]:
    """A proxy on the host's loopback has another address there. skopeo would leave a cache in the user's home, or in
    /var/lib/containers unless it is told that it is rootless."""
    proxies = {name: re.sub(r"(?:^|(?<=[/@]))(localhost|127\.0\.0\.1)(?=[:/]|$)", state.HOST, value)
               for name, value in os.environ.items() if name.lower() == "https_proxy"}
    return {**os.environ, **proxies, "XDG_DATA_HOME": "/run", "XDG_RUNTIME_DIR": "/run", "_CONTAINERS_ROOTLESS_UID": str(os.geteuid() or NOBODY)}


def copy_stream(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


def relay(client: socket.socket, targets: list[tuple[str, int]]) -> None:
    with client:
        for target in targets:
            with contextlib.suppress(OSError), socket.create_connection(target, CONNECT_SECONDS) as server:
                server.settimeout(None)
                # A VM whose power is cut closes no connection.
                server.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
                for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL):
                    server.setsockopt(socket.IPPROTO_TCP, option, 15)
                in_background(copy_stream, client, server)
                copy_stream(server, client)
                return


def forward(listener: socket.socket, list_targets: Callable[[], list[tuple[str, int]]]) -> None:
    """Relays each connection to the first target that accepts it."""
    while True:
        with contextlib.suppress(ConnectionError):
            in_background(relay, listener.accept()[0], list_targets())
