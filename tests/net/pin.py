#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Does the installed OS get the address that the initramfs had? With real parts: dnsmasq serves a
veth pair, the agent's own DHCP client takes a lease (nettool), the link goes down and is renamed as
udev would, step network edits a Debian 13 root, and that root's own systemd-networkd,
NetworkManager, netplan or ifupdown (with dhclient, dhcpcd or udhcpc) brings the link up.

  pin.py NETTOOL STEP_RUN [SCENARIO...]     as root; the root is made once by mmdebstrap

Each manager runs unpinned too where its default is another client identifier: that run must get
another address, or this test proves nothing. What the OS gives to the link itself must be there
after the step as it is without it (OWN).

A veth is not quite a NIC: it has a kind and no permanent MAC, so `Kind=!*` and
`PermanentMACAddress=` of systemd's .network files are put into words that fit a veth before
networkd reads them. The unchanged files are proven with a virtio NIC by the scenarios of qemu/.
"""
import concurrent.futures
import hashlib
import os
import pathlib
import re
import secrets
import shutil
import subprocess
import sys
import tempfile

from testrig import commands, container, dnsmasq, namespace, tally, wait

TOP = pathlib.Path(__file__).resolve().parents[2]
MAC = "52:54:00:12:34:56"
FIXED = "ip=192.0.2.33::192.0.2.1:255.255.255.0::eth0:off"
CONTROL_PLANE = f"""node: {{kubelet: {{binary: /usr/bin/kubelet}}}}
cluster: {{action: join, role: control-plane, version: "1.34.3", advertiseAddress: %s, endpoint: "https://192.0.2.2:6443",
  caCertHashes: ["sha256:{"1" * 64}"], credential: {{url: "https://192.0.2.1/credential"}}}}
"""
WORK = "/mnt"  # a tmpfs there, seen by nobody else
SUITE = "trixie"
PACKAGES = ("systemd dbus dhcpcd-base isc-dhcp-client udhcpc ifupdown network-manager netplan.io "
            "iproute2").split()
DHCPD = ["--dhcp-authoritative", "--dhcp-range=192.0.2.50,192.0.2.200,255.255.255.0,1h"]
# A network with IPv6 alone, on which no machine makes an address of its own.
DHCPD6 = [*DHCPD[:-1], "--enable-ra", "--ra-param=srv,4", "--dhcp-range=fd00:77::50,fd00:77::ffff,64,1h"]

NETWORKD_FIT = r"""
for file in /etc/systemd/network/*promenade*.network /etc/systemd/network/*promenade*.d/*.conf \
    /run/systemd/network/*.network; do
    [ -e "$file" ] && sed -i 's/^Kind=!\*$/Kind=veth/; s/^PermanentMACAddress=/MACAddress=/' "$file"
done
mkdir -p /run/systemd/netif/links /run/systemd/netif/leases
chown -R systemd-network: /run/systemd/netif
SYSTEMD_LOG_COLOR=0 SYSTEMD_LOG_TARGET=console exec /usr/lib/systemd/systemd-networkd
"""
IFUP = "mkdir -p /run/network; ip link set lo up; ifup -a; exec sleep 1000"
# As udev starts it for a link that is plugged in (ifup@ens3.service).
HOTPLUG = "mkdir -p /run/network; ip link set lo up; ifup --allow=hotplug ens3; exec sleep 1000"
# A veth has no permanent MAC, which is what match-device compares.
NM = "sed -i s/^match-device=mac:.*/match-device=interface-name:ens3/ " \
    "/etc/NetworkManager/conf.d/promenade.conf; " \
    "mkdir -p /run/dbus; dbus-daemon --system; exec NetworkManager --no-daemon"
NETPLAN = "/usr/libexec/netplan/generate || exit\n" + NETWORKD_FIT

NETWORKD_FILES = {"etc/systemd/network/20-wired.network":
                  "[Match]\nName=en*\n[Network]\nDHCP=yes\n"}
NETPLAN_FILES = {"etc/netplan/50-cloud-init.yaml":
                 "network:\n  version: 2\n  ethernets:\n    ens3:\n      dhcp4: true\n"}
# Some distributions have such a default.
NM_FILES = {"etc/NetworkManager/system-connections/wired.nmconnection":
            "[connection]\nid=wired\ntype=ethernet\ninterface-name=ens3\n[ipv4]\nmethod=auto\n",
            "etc/NetworkManager/conf.d/50-distribution.conf":
            "[connection]\nipv4.dhcp-client-id=duid\n"}
# ens4 is another link of the machine: what the OS says of it must go on to hold.
AUTO = {"etc/network/interfaces": "source /etc/network/interfaces.d/*\nauto lo\n"
        "iface lo inet loopback\nauto ens3\niface ens3 inet dhcp\n"
        "auto ens4\niface ens4 inet static\n  address 198.51.100.2/24\n"}
ALLOW_HOTPLUG = {"etc/network/interfaces": "auto lo\niface lo inet loopback\n"
                 "allow-hotplug ens3\niface ens3 inet dhcp\n"}
# The OS knows the NIC by a name that it does not have any more.
OLD_NAME = {"etc/network/interfaces": "source /etc/network/interfaces.d/*\nauto lo\n"
            "iface lo inet loopback\niface eth0 inet dhcp\n"}

ONLY = {"dhclient": ["udhcpc", "dhcpcd"], "dhcpcd": ["dhclient", "udhcpc"],
        "udhcpc": ["dhclient", "dhcpcd"]}

# name: (manager, files of the OS, what starts it, DHCP client left in the root, unpinned differs)
SCENARIOS = {
    "networkd": ("networkd", NETWORKD_FILES, NETWORKD_FIT, None, True),
    "networkmanager": ("networkmanager", NM_FILES, NM, None, True),
    "netplan": ("netplan", NETPLAN_FILES, NETPLAN, None, True),
    "ifupdown-dhclient": ("ifupdown", AUTO, IFUP, "dhclient", True),
    "ifupdown-dhclient-hotplug": ("ifupdown", ALLOW_HOTPLUG, HOTPLUG, "dhclient", True),
    "ifupdown-dhcpcd": ("ifupdown", AUTO, IFUP, "dhcpcd", True),
    "ifupdown-udhcpc": ("ifupdown", AUTO, IFUP, "udhcpc", False),
    "ifupdown-old-name": ("ifupdown", OLD_NAME, IFUP, "dhclient", False),
}

EXTRAS = "[Match]\nName=en*\n[Link]\nMTUBytes=1400\n[Network]\nDHCP=%s\n" \
    "Address=2001:db8:1::17/64\nIPv6AcceptRA=no\n[Route]\nDestination=10.9.0.0/16\n" \
    "Gateway=192.0.2.9\n"
NETPLAN_STATIC = """network:
  version: 2
  ethernets:
    ens3:
      addresses: [192.0.2.17/24, "2001:db8:1::17/64"]
      mtu: 1400
      routes: [{to: 10.9.0.0/16, via: 192.0.2.9}]
"""
BRIDGE = "network: {version: 2, ethernets: {ens3: {}}, bridges: {br0: " \
    "{interfaces: [ens3], addresses: [192.0.2.17/24]}}}\n"
KEYFILE = "[connection]\nid=wired\ntype=ethernet\ninterface-name=ens3\n[ethernet]\nmtu=1400\n" \
    "[ipv4]\nmethod=%s\nroute1=10.9.0.0/16,192.0.2.9\n" \
    "[ipv6]\nmethod=manual\naddress1=2001:db8:1::17/64\n"
STANZA = "auto lo\niface lo inet loopback\nsource /etc/network/interfaces.d/*\nauto ens3\n" \
    "iface ens3 inet %s\n  up ip link set ens3 mtu 1400\n" \
    "  up ip route add 10.9.0.0/16 via 192.0.2.9\n" \
    "iface ens3 inet6 static\n  address 2001:db8:1::17/64\n"
KEPT = ("2001:db8:1::17/64", "10.9.0.0/16 via 192.0.2.9 dev ens3", "mtu 1400")
STATIC = (*KEPT, "192.0.2.17/24")
DHCP_ALL = "[Match]\nName=en*\n[Network]\nDHCP=yes\n"
ADDRESS = "[Network]\nAddress=192.0.2.17/24\n"


def netplan(text):
    return {"etc/netplan/50-cloud-init.yaml": text}


def profile(text):
    return {"etc/NetworkManager/system-connections/wired.nmconnection": text}


# name: (manager, files of the OS, what starts it, DHCP client, what `ip` must show, whether the lease
# of the initramfs is taken; None: another one, by the client identifier that a person chose)
OWN = {
    "networkd-more": ("networkd", {"etc/systemd/network/20-wired.network": EXTRAS % "ipv4"},
                      NETWORKD_FIT, None, KEPT, True),
    "networkd-drop-in": ("networkd", {
        "etc/systemd/network/20-wired.network": EXTRAS % "no",
        "etc/systemd/network/20-wired.network.d/dhcp.conf": "[Network]\nDHCP=yes\n"},
        NETWORKD_FIT, None, KEPT, True),
    "networkd-static": ("networkd", {
        "etc/systemd/network/20-wired.network":
        EXTRAS.replace("en*", "ens3") % "no" + "[Address]\nAddress=192.0.2.17/24\n"},
        NETWORKD_FIT, None, STATIC, False),
    "networkd-names": ("networkd", {  # the names sort around that of the copy of 20-wired
        "etc/systemd/network/20-wired.network": DHCP_ALL,
        "etc/systemd/network/20-wired-static.network":
        f"[Match]\nMACAddress={MAC.replace(':', '-')}\n" + ADDRESS}, NETWORKD_FIT, None,
        ("192.0.2.17/24",), False),
    "networkd-first": ("networkd", {
        "etc/systemd/network/00-all.network": DHCP_ALL + "[RoutingPolicyRule]\nFrom=10.9.0.0/16\n"
        "Table=100\n[Route]\nGateway=192.0.2.9\nTable=100\n",
        "etc/systemd/network/10-ens3.network": "[Match]\nName=ens3\n" + ADDRESS},
        NETWORKD_FIT, None, ("from 10.9.0.0/16 lookup 100",), True),
    "networkd-bridge": ("networkd", {
        "etc/systemd/network/10-br0.netdev": "[NetDev]\nName=br0\nKind=bridge\n",
        "etc/systemd/network/20-port.network":
        f"[Match]\nMACAddress={MAC}\n[Network]\nBridge=br0\n",
        "etc/systemd/network/30-br0.network": "[Match]\nName=br0\n" + ADDRESS},
        NETWORKD_FIT, None, ("192.0.2.17/24 brd 192.0.2.255 scope global br0", "master br0"),
        False),
    "networkd-identifier": ("networkd", {
        "etc/systemd/network/20-wired.network": DHCP_ALL + "[DHCPv4]\nClientIdentifier=duid\n"},
        NETWORKD_FIT, None, ("scope global dynamic ens3",), None),
    "netplan-set-name": ("netplan", netplan(
        f"network: {{ethernets: {{lan: {{match: {{macaddress: '{MAC}'}}, set-name: ens3, "
        "critical: true, dhcp4: true, dhcp4-overrides: {route-metric: 50}}}}\n"),
        NETPLAN, None, ("metric 50",), True),
    "netplan-driver": ("netplan", netplan(
        "network: {ethernets: {lan: {match: {driver: veth, name: 'ens3'}, dhcp4: true, "
        "addresses: ['2001:db8:1::17/64'], routing-policy: [{from: 10.9.0.0/16, table: 100}]}}}\n"),
        NETPLAN, None, ("2001:db8:1::17/64", "from 10.9.0.0/16 lookup 100"), True),
    "netplan-bridge-by-mac": ("netplan", netplan(
        f"network: {{ethernets: {{a: {{match: {{macaddress: '{MAC}'}}}}, ens9: {{}}}}, bridges: "
        "{br0: {interfaces: [a, ens9], addresses: [192.0.2.17/24]}}}\n"), NETPLAN, None,
        ("192.0.2.17/24 brd 192.0.2.255 scope global br0", "master br0"), False),
    "netplan-networkmanager": ("netplan", netplan(
        "network: {renderer: NetworkManager, ethernets: {ens3: {dhcp4: true, "
        "addresses: ['2001:db8:1::17/64']}}}\n"),
        "/usr/libexec/netplan/generate || exit\n" + NM, None, ("2001:db8:1::17/64",), True),
    "netplan-static": ("netplan", netplan(NETPLAN_STATIC), NETPLAN, None, STATIC, False),
    "netplan-more": ("netplan", netplan(NETPLAN_STATIC.replace("192.0.2.17/24, ", "") +
                                        "      dhcp4: true\n"), NETPLAN, None, KEPT, True),
    "netplan-bridge": ("netplan", netplan(BRIDGE), NETPLAN, None,
                       ("192.0.2.17/24 brd 192.0.2.255 scope global br0", "master br0"), False),
    "netplan-renderers": ("netplan", netplan(
        "network: {version: 2, ethernets: {ens3: {dhcp4: yes}, "
        "ens4: {renderer: NetworkManager, dhcp4: yes}}}"), NETPLAN, None, (), True),
    "networkmanager-static": ("networkmanager", profile(
        KEYFILE % "manual\naddress1=192.0.2.17/24"), NM, None, STATIC, False),
    "networkmanager-static-installer": ("networkmanager", profile(  # as RHEL's installer writes it
        (KEYFILE % "manual\naddress1=192.0.2.17/24").replace(
            "id=wired", "id=ens3\nuuid=f5c0f2a8-9a3e-4f0d-8f43-6a1d0c6c6c0e\nautoconnect-priority=-999")),
        NM, None, STATIC, False),
    "networkmanager-more": ("networkmanager", profile(
        KEYFILE % "auto"), NM, None, KEPT, True),
    "networkmanager-random-mac": ("networkmanager", {
        **profile(KEYFILE % "auto"), "etc/NetworkManager/conf.d/00-macrandomize.conf":
        "[connection]\nethernet.cloned-mac-address=stable\n"}, NM, None, KEPT, True),
    "networkmanager-any-link": ("networkmanager", profile(
        (KEYFILE % "auto").replace("interface-name=", "[match]\ninterface-name=")), NM, None, KEPT, True),
    "networkmanager-unread": ("networkmanager", {
        "etc/NetworkManager/system-connections/wired.nmconnection 644":
        KEYFILE % "manual\naddress1=192.0.2.17/24"}, NM, None, (), True),
    "networkmanager-ifupdown": ("networkmanager", {
        "etc/NetworkManager/conf.d/own.conf": "[ifupdown]\nmanaged=true\n",
        "etc/network/interfaces": "auto ens3\niface ens3 inet static\n  address 192.0.2.17\n"
        "  netmask 255.255.255.0\n"},  # its plugin ignores addresses with a prefix length
        NM, None, ("192.0.2.17/24",), False),
    "ifupdown-static": ("ifupdown", {"etc/network/interfaces":
                                     STANZA % "static\n  address 192.0.2.17/24"},
                        IFUP, "dhclient", STATIC, False),
    "ifupdown-more": ("ifupdown", {"etc/network/interfaces": STANZA % "dhcp"},
                      IFUP, "dhclient", KEPT, True),
    "ifupdown-more-pattern": ("ifupdown", {
        "etc/network/interfaces": (STANZA % "dhcp").replace("auto ens3", "auto /ens3*=lan")
                                  .replace("iface ens3", "iface lan")}, IFUP, "dhclient", KEPT, True),
    "ifupdown-more-dhcpcd": ("ifupdown", {"etc/network/interfaces": STANZA % "dhcp"},
                             IFUP, "dhcpcd", KEPT, True),
    "ifupdown-dhcpcd-block": ("ifupdown", {
        "etc/network/interfaces": STANZA % "dhcp",
        "etc/dhcpcd.conf": "duid\ninterface ens9\nstatic ip_address=198.51.100.9/24\n"},
        IFUP, "dhcpcd", KEPT, True),
    "ifupdown-identifier": ("ifupdown", {
        "etc/network/interfaces": STANZA % "dhcp",
        "etc/dhcp/dhclient.conf": "send dhcp-client-identifier \"rack2\";\n"},
        IFUP, "dhclient", KEPT, None),
}

# The same for a role with `network:`, whatever the OS says of the link; a text behind '!' must not be
# there. The bridge stands for a bond, which this kernel may lack.
LINK = f"ens3: {{match: {{macaddress: '{MAC}'}}"
MAP_DHCP = f"network: {{ethernets: {{{LINK}, dhcp4: yes, addresses: ['2001:db8:1::17/64'], mtu: 1400, " \
    "routes: [{to: 10.9.0.0/16, via: 192.0.2.9}]}}}\n"
MAP_BRIDGE = f"network: {{ethernets: {{{LINK}}}}}, bridges: {{br0: {{interfaces: [ens3], " \
    "addresses: [192.0.2.17/24, '2001:db8:1::17/64'], parameters: {stp: no, forward-delay: 2}, " \
    "routes: [{to: default, via: 192.0.2.1, metric: 50}, {to: 10.9.0.0/16, via: 192.0.2.9}]}}}\n"
MAP_LEASE = f"network: {{ethernets: {{lo: {{addresses: [10.255.0.7/32]}}, {LINK}}}}}, bridges: {{br0: " \
    "{interfaces: [ens3], dhcp4: yes, nameservers: {search: []}}}}\n"
# As hosters have it: the route to the router stands behind the one that needs it.
MAP_ROUTER = f"network: {{ethernets: {{{LINK}, addresses: [203.0.113.5/32], " \
    "routes: [{to: 10.9.0.5/16, via: 192.0.2.1}, {to: default, via: 192.0.2.1}, {to: 192.0.2.1/32, scope: link}]}}}\n"
BRIDGED = ("192.0.2.17/24 brd 192.0.2.255 scope global", "2001:db8:1::17/64", "master br0",
           "default via 192.0.2.1 dev br0", "metric 50", "10.9.0.0/16 via 192.0.2.9 dev br0", "!192.0.2.18")
ELSE = "192.0.2.18/24"
MAPS = {}
for _manager, _files, _script in (
        ("networkd", {"etc/systemd/network/05-own.network":
                      f"[Match]\nMACAddress={MAC}\n[Network]\nAddress={ELSE}\n"}, NETWORKD_FIT),
        ("networkmanager", profile(KEYFILE % f"manual\naddress1={ELSE}"), NM),
        ("netplan", netplan(NETPLAN_STATIC.replace("192.0.2.17/24", ELSE)), NETPLAN),
        ("ifupdown", {"etc/network/interfaces": STANZA % f"static\n  address {ELSE}"}, IFUP)):
    for _kind, _map, _shown in (("dhcp", MAP_DHCP, (*KEPT, "!192.0.2.18")), ("bridge", MAP_BRIDGE, BRIDGED),
                                ("lease", MAP_LEASE, ("10.255.0.7/32", "default via 192.0.2.1 dev br0"))):
        MAPS[f"map-{_manager}-{_kind}"] = _map
        OWN[f"map-{_manager}-{_kind}"] = (_manager, _files, _script, "dhclient", _shown, _kind != "bridge")
MAPS["map-ifupdown-router"] = MAP_ROUTER
OWN["map-ifupdown-router"] = ("ifupdown", AUTO, IFUP, "dhclient", ("default via 192.0.2.1",), False)


def run(*argv, check=True, **options):
    return subprocess.run([str(a) for a in argv], check=check, text=True, capture_output=True,
                          timeout=120, **options)


def prepare_root():
    """A Debian root, made once and never written to again (overlayfs lies over it)."""
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
    key = hashlib.sha256(" ".join([SUITE, *PACKAGES]).encode()).hexdigest()[:12]
    root = cache / "promenade" / f"pin-root-{key}"
    if root.exists():
        return root
    apt = TOP / "agent" / "deps" / "apt.sh"
    making = pathlib.Path(f"{root}.{os.getpid()}")
    making.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.NamedTemporaryFile("w", suffix=".list") as sources:
        sources.write(run("sh", apt, "sources", SUITE).stdout)
        sources.flush()
        subprocess.run(["mmdebstrap", "--quiet", "--variant=minbase",
                        "--aptopt=APT::Install-Recommends false",
                        "--keyring=" + run("sh", apt, "keyring", SUITE).stdout.strip(),
                        "--include=" + ",".join(PACKAGES), SUITE, str(making), sources.name],
                       check=True, timeout=600)
    making.rename(root)
    return root


class Rig:
    """A server's and a machine's network namespace, joined by a veth pair."""

    def __init__(self, work, root, dhcpd=DHCPD):
        self.work = work
        self.host = namespace.Host()
        self.processes = [self.host.holder]
        run("ip", "link", "add", "srv", "type", "veth", "peer", "name", "eth0", "address", MAC,
            "netns", self.host.pid)
        self.inside("ip", "link", "add", "ens4", "type", "veth", "peer", "name", "ens4peer")
        run("ip", "address", "add", "192.0.2.1/24", "dev", "srv")
        run("ip", "address", "add", "fd00:77::1/64", "dev", "srv", "nodad")
        run("ip", "link", "set", "srv", "up")
        self.leases = work / "leases"
        self.dhcpd = commands.start(*dnsmasq.command(*dhcpd, link="srv", leases=self.leases), log=work / "dnsmasq.log")
        self.processes.append(self.dhcpd)
        self.root = work / "root"
        (work / "run").mkdir()
        container.mount_overlay(root, work)

    def close(self):
        for process in reversed(self.processes):
            process.kill()
            process.wait()
        run("ip", "link", "delete", "srv", check=False)
        run("umount", "--recursive", "--lazy", self.root, check=False)

    def inside(self, *argv, **options):
        return run(*self.host.inside(*argv), **options)

    def initramfs(self, nettool, arguments):
        """What the agent's network layer says it has, then the link down as before the pivot."""
        said = self.inside(nettool, self.work / "run", "up", "mac=" + MAC, "timeout=90000",
                           *arguments).stdout
        facts = dict(line.split("=", 1) for line in said.splitlines() if "=" in line)
        self.inside("ip", "address", "flush", "dev", "eth0")
        self.inside("ip", "link", "set", "eth0", "down")
        self.inside("ip", "link", "set", "eth0", "name", "ens3")
        return facts

    def pin(self, step_run, manager, facts, more=""):
        address, prefix_len = facts["address"].split("/")
        lines = [f"target.network_manager={manager}", "lease.known=true", "lease.link=eth0",
                 f"lease.mac={MAC}", f"lease.address={address}", f"lease.prefix_len={prefix_len}",
                 f"lease.gateway={facts['gateway']}"]
        if facts["client_id"]:
            lines.append(f"lease.client_id={facts['client_id']}")
        (self.work / "facts").write_text("\n".join(lines) + "\n")
        (self.work / "role").write_text("apiVersion: promenade/v1\nkind: Role\nname: n1\n"
                                        "os:\n  root: {label: root}\n" + more)
        return run(step_run, "/", self.root, self.work / "role", self.work / "facts",
                   "network").stdout

    def start_os(self, script):
        """The root's own manager, with what a container manager would mount for it: sysfs read-only
        is the documented sign that no udev is to be waited for."""
        prelude = ('cd "$1" && mount -t proc proc proc && mount -t sysfs -o ro sysfs sys && '
                   'mount -t tmpfs tmpfs run && mount --bind /dev dev && '
                   'exec chroot . /bin/sh -c "$2"')
        self.processes.append(commands.start(*self.host.inside(
            *namespace.new("mount", "pid"), "sh", "-c", prelude, "sh", self.root, script), log=self.work / "os.log"))

    def wait_address(self, link, family="-4", seconds=90):
        found = wait.within(seconds, lambda: re.search(r"inet6? (\S+)/\d+ ", self.inside(
            "ip", family, "-o", "address", "show", "dev", link, "scope", "global").stdout), pause=0.2)
        return found and found[1]

    def shown(self):
        return "".join(self.inside("ip", *words).stdout for words in (
            ["address"], ["route"], ["-6", "route"], ["rule"]))

    def wait_shown(self, texts, seconds=60):
        """Those of the texts that `ip` does not show in time."""
        def missing():
            shown = self.shown()
            return [text for text in texts if (text.lstrip("!") in shown) == text.startswith("!")]
        return [] if wait.within(seconds, lambda: not missing(), pause=0.2) else missing()

    def leased(self):
        """address -> client identifier, as dnsmasq wrote them down."""
        rows = [line.split() for line in self.leases.read_text().splitlines()]
        return {row[2]: row[4] for row in rows if len(row) == 5 and row[1] == MAC}


def set_up_os(rig, files, client):
    (rig.root / "etc/machine-id").write_text(secrets.token_hex(16) + "\n")  # as PID 1 would
    for path, text in files.items():
        path, _, mode = path.partition(" ")
        dest = rig.root / path
        dest.parent.mkdir(parents=True, exist_ok=True)
        dest.write_text(text)
        dest.chmod(int(mode or ("644" if "etc/systemd/" in path else "600"), 8))
    for name in ONLY.get(client, []):
        for folder in ("usr/sbin", "usr/bin"):
            (rig.root / folder / name).unlink(missing_ok=True)


def attempt(name, tools, root, mode):
    """None, or what is wrong. mode: pinned, fixed (address by ip=), advertised (by a control plane), ipv6 (DHCPv6 alone) or unpinned."""
    manager, files, script, client, _ = SCENARIOS[name]
    with tempfile.TemporaryDirectory(dir=WORK) as tmp:
        rig = Rig(pathlib.Path(tmp), root, DHCPD6 if mode == "ipv6" else DHCPD)
        try:
            facts = rig.initramfs(tools[0], [FIXED] if mode == "fixed" else [])
            before = facts["address"].split("/")[0]
            set_up_os(rig, files, client)
            said = rig.pin(tools[1], manager, facts, CONTROL_PLANE % before if mode == "advertised" else "") if mode != "unpinned" else ""
            if mode == "advertised":
                rig.dhcpd.kill()
            rig.start_os(script)
            after = rig.wait_address("ens3", "-6" if mode == "ipv6" else "-4")
            leased = rig.leased()
            wrong = judge(mode, before, after, leased)
            if not wrong and files is AUTO and rig.wait_address("ens4") != "198.51.100.2":
                wrong = "the other link of the machine lost its own address"
            if wrong:
                log = (rig.work / "os.log").read_text()[-3000:]
                return f"{wrong}\nleases: {leased}\n{said}{log}"
            print(f"    {name} {mode}: {before} -> {after}, leases {leased}")
            return None
        finally:
            rig.close()


def attempt_own(name, tools, root):
    """None, or what is wrong with what the OS gives to the link itself."""
    manager, files, script, client, shown, leases = OWN[name]
    with tempfile.TemporaryDirectory(dir=WORK) as tmp:
        rig = Rig(pathlib.Path(tmp), root)
        try:
            facts = rig.initramfs(tools[0], [])
            set_up_os(rig, files, client)
            said = rig.pin(tools[1], manager, facts, MAPS.get(name, ""))
            rig.start_os(script)
            missing = rig.wait_shown((*shown, facts["address"]) if leases else shown)
            leased = list(rig.leased().values())
            if missing or ("01:" + MAC not in leased) or len(leased) != (2 if leases is None else 1) or \
                    bool(leases) != (facts["address"] in rig.shown()):
                log = (rig.work / "os.log").read_text()[-3000:]
                return f"not there: {missing}; leases: {leased}\n{rig.shown()}{said}{log}"
            print(f"    {name}: {', '.join(shown)}{' and the lease' if leases else ''}")
            return None
        finally:
            rig.close()


def judge(mode, before, after, leased):
    if mode == "unpinned":
        return None if after and after != before else \
            f"unpinned it got {after} too: this scenario proves nothing"
    if after != before:
        return f"the initramfs had {before}, the OS has {after}"
    if mode == "ipv6":
        return None
    if mode == "fixed":
        return f"a lease was taken: {leased}" if leased else None
    if list(leased.values()) != ["01:" + MAC]:
        return "not one lease with the client identifier 01 and the MAC"
    return None


def modes(name):
    if name in OWN:
        return ["own"]
    return ["pinned", "fixed"] + (["advertised"] if name in ("networkd", "netplan") else []) + (["unpinned"] if SCENARIOS[name][4] else []) + (
        ["ipv6"] if SCENARIOS[name][0] != "ifupdown" else [])


def one(tools, root, name, mode):
    """One start of the OS, in namespaces of its own."""
    run("mount", "-t", "tmpfs", "tmpfs", WORK)
    wrong = attempt_own(name, tools, root) if name in OWN else attempt(name, tools, root, mode)
    if wrong:
        print(f"FAIL net/pin {name} {mode}: {wrong}")
    sys.exit(1 if wrong else 0)


def start(tools, root, name, mode):
    """Everything that is started within dies with these namespaces."""
    is_good, said = namespace.run_again("--one", root, *tools, name, mode, timeout=600)
    print(said, end="", flush=True)
    return is_good


def main():
    words = sys.argv[1:]
    if words and words[0] == "--one":
        one(words[2:4], pathlib.Path(words[1]), *words[4:])
    if len(words) < 2:
        sys.exit("usage: pin.py NETTOOL STEP_RUN [SCENARIO...]")
    cases = [(name, mode) for name in words[2:] or [*SCENARIOS, *OWN] for mode in modes(name)]
    missing = [tool for tool in ("dnsmasq", "mmdebstrap", "ip") if not shutil.which(tool)]
    tally.require(os.geteuid() == 0 and not missing, f"needs root and {missing}", len(cases))
    root = prepare_root()
    tools = [os.path.abspath(word) for word in words[:2]]
    # Each waits most of its time: for DHCP, and for addresses to be probed.
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        tally.finish(pool.map(lambda case: start(tools, root, *case), cases))


if __name__ == "__main__":
    main()
