#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What becomes of a new network configuration in the installed OS (`promenade network`)? `promenade apply`
writes it to a Debian 13, whose own systemd then starts as PID 1 in namespaces, with the network manager of the
scenario and the agent's unit, and a router at the other end of a veth pair.

  trial.py AGENT [SCENARIO...]     as root; AGENT is build/musl/net/promenade, whose time passes faster
"""
import concurrent.futures
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import pin
from testrig import commands, container, dnsmasq, namespace, tally, wait, web, x509

SPEED = 10
SITE = "https://192.0.2.1:8443"
GOOD, BAD = "192.0.2.17", "198.51.100.17"  # the router is 192.0.2.1
DROPIN = "etc/systemd/system/promenade-network.service.d/speed.conf"
MANAGERS = {"networkd": "systemd-networkd", "netplan": "systemd-networkd", "ifupdown": "networking",
            "networkmanager": "NetworkManager"}

NETWORKD = "[Match]\nName=ens3\n[Network]\nAddress={0}/24\nGateway={1}\nLinkLocalAddressing=no\n"
PORT = "[Match]\nName=ens3\n[Network]\nBridge=br0\n"
NETPLAN = "network: {{ethernets: {{ens3: {{addresses: [{0}/24], routes: [{{to: default, via: {1}}}]}}}}}}\n"
BRIDGE = "network: {{ethernets: {{ens3: {{}}}}, bridges: {{br0: {{interfaces: [ens3], addresses: [{0}/24], " \
    "routes: [{{to: default, via: {1}}}]}}}}}}\n"
STANZA = "auto lo\niface lo inet loopback\nauto ens3\niface ens3 inet static\n  address {0}/24\n  gateway {1}\n"
KEYFILE = "[connection]\nid=wired\ntype=ethernet\ninterface-name=ens3\n[ipv4]\nmethod=manual\n" \
    "address1={0}/24,{1}\n[ipv6]\nmethod=disabled\n"
PATHS = {"networkd": "/etc/systemd/network/20-wired.network", "netplan": "/etc/netplan/50-wired.yaml",
         "ifupdown": "/etc/network/interfaces",
         "networkmanager": "/etc/NetworkManager/system-connections/wired.nmconnection"}


def text(template, address):
    return template.format(address, address.rsplit(".", 1)[0] + ".1")


def files(manager, template, address):
    return {PATHS[manager]: text(template, address)}


MAP = "network: {{version: 2, bridges: {{br0: {{interfaces: [ens3], addresses: [{0}/24], " \
    "routes: [{{to: default, via: {1}}}]}}}}, ethernets: {{ens3: {{}}}}}}\n"

# name: (manager, what the OS has, files of the role or its network, whether that is taken back)
SCENARIOS = {
    "networkd": ("networkd", files("networkd", NETWORKD, GOOD), files("networkd", NETWORKD, BAD), True),
    "networkd-good": ("networkd", files("networkd", NETWORKD, BAD), files("networkd", NETWORKD, GOOD), False),
    "networkd-bridge": ("networkd", files("networkd", NETWORKD, GOOD), {
        "/etc/systemd/network/10-br0.netdev": "[NetDev]\nName=br0\nKind=bridge\n",
        "/etc/systemd/network/10-br0.network": text(NETWORKD, BAD).replace("ens3", "br0"),
        **files("networkd", PORT, BAD)}, True),
    "netplan": ("netplan", files("netplan", NETPLAN, GOOD), files("netplan", BRIDGE, BAD), True),
    "netplan-good": ("netplan", files("netplan", NETPLAN, BAD), files("netplan", BRIDGE, GOOD), False),
    "ifupdown": ("ifupdown", files("ifupdown", STANZA, GOOD), files("ifupdown", STANZA, BAD), True),
    # ifup fails, and with it the unit that has to start it again.
    "ifupdown-fails": ("ifupdown", files("ifupdown", STANZA, GOOD), files(
        "ifupdown", STANZA + "  pre-up false\n", BAD), True),
    "networkmanager": ("networkmanager", files("networkmanager", KEYFILE, GOOD),
                       files("networkmanager", KEYFILE, BAD), True),
    "map-networkd": ("networkd", files("networkd", NETWORKD, GOOD), text(MAP, BAD), True),
    "map-ifupdown": ("ifupdown", files("ifupdown", STANZA, GOOD), text(MAP, BAD), True),
    # A NIC that the machine does not have makes ifupdown's unit fail; the name servers come back, too.
    "map-ifupdown-fails": ("ifupdown", {**files("ifupdown", STANZA, GOOD), "/etc/resolv.conf": "nameserver 192.0.2.53\n"},
                           "network: {ethernets: {eth0: {addresses: [198.51.100.17/24], gateway4: 198.51.100.1, "
                           "nameservers: {addresses: [198.51.100.53]}}}}\n", True),
    "map-netplan-good": ("netplan", files("netplan", NETPLAN, BAD), text(MAP, GOOD), False),
    # The role before had a configuration that works.
    "second-role": ("networkd", files("networkd", NETWORKD, BAD), text(MAP, BAD), True),
    # The router is off until both configurations have failed; the new one is as good as the earlier one.
    "router-off": ("networkd", files("networkd", NETWORKD, GOOD), text(MAP, GOOD), False),
    # After a power cut the router needs longer than the machine, and is there for the earlier configuration.
    "router-late": ("networkd", files("networkd", NETWORKD, GOOD), text(MAP, GOOD), False),
    # The role has no gateway, so that the server is out of reach, and a neighbour talks to the machine.
    "no-gateway": ("networkd", files("networkd", NETWORKD, GOOD),
                   f"network: {{ethernets: {{ens3: {{addresses: [{BAD}/24]}}}}}}\n", True),
    # Neither works, until a person at the console corrects the earlier one.
    "by-hand": ("networkd", files("networkd", NETWORKD, BAD), text(MAP, BAD), True),
    # A gateway answers, which no packet takes.
    "spare-gateway": ("networkd", files("networkd", NETWORKD, GOOD), text(MAP, BAD).replace(
        "routes: [", "routes: [{to: default, via: 198.51.100.2, metric: 2000}, "), True),
    # cloud-init would have configured the OS at its first start, by DHCP.
    "new-image": ("netplan", {}, text(MAP, BAD), True),
    # The role gives the NIC another name, which udev keeps; NetworkManager heeds no alternative names.
    "renamed": ("networkmanager", files("networkmanager", KEYFILE, GOOD), text(MAP, BAD).replace("ens3", "lan0"), True),
    # ifup hangs, as with a DHCP server that is off, when the earlier configuration is tried first.
    "ifupdown-hangs": ("ifupdown", {PATHS["ifupdown"]: text(STANZA, GOOD) + "  pre-up mkdir /run/once || exit 0; sleep 400\n"},
                       files("ifupdown", STANZA, BAD), True),
    # It goes while the earlier configuration is put in place, and the next role has none.
    "power-cut": ("networkmanager", files("networkmanager", KEYFILE, GOOD), text(MAP, BAD), False),
    # Without a carrier nothing is known, and nothing is done.
    "switch-off": ("networkd", files("networkd", NETWORKD, BAD), files("networkd", NETWORKD, GOOD), False),
}

ROLE = """apiVersion: promenade/v1
kind: Role
name: n1
serial: 7
checks: {nic: {broadcom: ignore, boot: ignore}}
report: {url: "https://192.0.2.1:8443/events"}
"""
NODE = "node:\n  swap: keep\n  pinAddress: false\n  files:\n"


class Site(web.Handler):
    """Gives the role, and gets the events, as the machine's own agent knows it."""
    events = []

    def do_HEAD(self):
        self.reply(404)

    def do_POST(self):
        self.events.append(json.loads(self.read_body()))
        self.reply(200)

    @classmethod
    def start(cls, work):
        """The text of its certificate."""
        certificate = x509.create(work / "site", names="IP:192.0.2.1")
        web.Server(cls, "", 8443, pem=certificate.pem)
        return certificate.text()


class Machine:
    """An installed OS and its router, in the namespaces of this process."""

    def __init__(self, work, root, agent, manager):
        self.work, self.agent, self.os, self.nic = work, agent, None, "ens3"
        self.root = work / "root"
        container.mount_overlay(root, work)
        self.write({"/" + DROPIN: f"[Service]\nEnvironment=BOOT_SPEED={SPEED}\nExecStart=\n"
                    f"ExecStart=/usr/local/sbin/promenade network 192.0.2.1 {SITE}\n",
                    "/etc/promenade/ca.pem": Site.start(work), "/etc/machine-id": "",
                    "/etc/fstab": "", "/etc/network/interfaces": ""})
        if not (self.root / "usr/sbin/init").exists():
            (self.root / "usr/sbin/init").symlink_to("../lib/systemd/systemd")
        units = set(MANAGERS.values())
        pin.run("systemctl", "--root", self.root, "disable", *units, check=False)
        pin.run("systemctl", "--root", self.root, "mask", *units - {MANAGERS[manager]}, "console-getty",
                "systemd-networkd-wait-online", "systemd-udevd", "NetworkManager-wait-online", check=False)
        pin.run("systemctl", "--root", self.root, "enable", MANAGERS[manager])

    def write(self, texts):
        for path, content in texts.items():
            dest = self.root / path.lstrip("/")
            dest.parent.mkdir(parents=True, exist_ok=True)
            dest.write_text(content)
            dest.chmod(0o600 if "netplan" in path or "system-conn" in path else 0o644)

    def apply(self, texts):
        """What the agent says when it prepares this disk with files, or with a network."""
        role = self.work / "role.yaml"
        role.write_text(ROLE + (texts + NODE.replace("  files:\n", "") if isinstance(texts, str) else NODE) + "".join(
            f"    - path: {path}\n      mode: \"{'0600' if 'netplan' in path or 'system-conn' in path else '0644'}\"\n"
            "      content: |\n" + "".join(f"        {line}\n" for line in content.splitlines())
            for path, content in (texts.items() if isinstance(texts, dict) else ())))
        done = pin.run(self.agent, "apply", "--root", self.root, role, check=False)
        if done.returncode:
            raise RuntimeError(done.stdout + done.stderr)
        return done.stdout + done.stderr

    def boot(self):
        self.host = namespace.Host()
        pin.run("ip", "link", "add", "srv", "up", "type", "veth", "peer", "name", self.nic, "netns", self.host.pid)
        self.os = container.Container(self.host, self.root, "", log=self.work / "console")

    def cut_power(self):
        self.os.cut_power()
        pin.run("ip", "link", "delete", "srv")
        self.host.close()
        self.os = None

    def inside(self, *words):
        return self.host.run(*words, status=None)

    def logs(self):
        """What the network managers and the agent have said."""
        units = [f"--unit={unit}" for unit in {"promenade-network", *MANAGERS.values()}]
        return self.os.call("journalctl", "--no-pager", "-o", "cat", *units, status=None)[-8000:]

    def state(self, name):
        return (self.root / "etc/promenade/network" / name).exists()


def until(condition, seconds=60):
    return wait.within(seconds, condition, pause=0.2)


def judge(machine, texts, back):
    """The files, and what `ip` shows."""
    for path, content in texts.items():
        file = machine.root / path.lstrip("/")
        if (file.read_text() if file.exists() else None) != content:
            return f"{path} is {file.read_text() if file.exists() else 'missing'}"
    if not until(lambda: GOOD in machine.inside("ip", "route")):
        return "the address is not there"
    if back and "br0" in machine.inside("ip", "link"):
        return "the bridge of the configuration that was taken back is still there"
    return None


def judge_next(machine, role, before):
    """The next netboot says what has happened and leaves the earlier configuration; another one is tried."""
    said = machine.apply(role)
    if "serial 7" not in said or "was rolled back" not in said:
        return "the same role again: " + said
    if judge(machine, before, False) or machine.state("trial"):
        return "the same role is tried again: " + said
    other = {path: content.replace("198.51.100.", "203.0.113.") for path, content in role.items()} \
        if isinstance(role, dict) else role.replace("198.51.100.", "203.0.113.")
    said = machine.apply(other)
    if "was rolled back" in said or not machine.state("trial"):
        return "another configuration is not tried: " + said
    return None


def play(name, machine, before, role, back):
    """None, or what is wrong."""
    machine.write(before)
    if name == "second-role":
        machine.apply(text(MAP, GOOD))
        shutil.rmtree(machine.root / "etc/promenade/network")  # as after an answer
    if name == "renamed":
        machine.nic = "lan0"
        udevadm = machine.root / "usr/bin/udevadm"
        udevadm.write_text('#!/bin/sh\n[ "$1 $2" = "trigger --action=add" ] || exit 0\n'
                           "[ -e /etc/promenade/network/back ] && ip link set lan0 name ens3 || ip link set ens3 name lan0\n")
        udevadm.chmod(0o755)
    machine.apply(role)
    if not machine.state("trial"):
        return "no trial has begun"
    machine.boot()
    pin.run("ip", "address", "add", "192.0.2.1/24", "dev", "srv")
    if name == "new-image":
        commands.start(*dnsmasq.command("--dhcp-authoritative", f"--dhcp-range={GOOD},{GOOD}", link="srv"), log=os.devnull)
    if name in ("no-gateway", "spare-gateway"):
        pin.run("ip", "address", "add", "198.51.100.2/24", "dev", "srv")
        subprocess.Popen(["bash", "-c", f"while sleep 1; do echo >/dev/udp/{BAD}/9; done"], stderr=subprocess.DEVNULL)
    if name == "switch-off":
        pin.run("ip", "link", "set", "srv", "down")
        if until(lambda: machine.state("back"), 30):
            return "the earlier configuration comes back without a carrier"
        pin.run("ip", "link", "set", "srv", "up")
    if name == "power-cut":
        if not until(lambda: machine.state("back")):
            return "the earlier configuration does not come back"
        machine.cut_power()
        said = machine.apply("")
        machine.boot()
        return "warns of the OS's own file" if "which stays" in said else judge(machine, before, True)
    if name == "by-hand":
        if not until(lambda: machine.state("back") and BAD in machine.inside("ip", "route", "show", "dev", "ens3")):
            return "the earlier configuration does not come back"
        before = files("networkd", NETWORKD, GOOD)
        machine.write(before)
        if not until(lambda: not machine.state("back")):
            return "the two configurations do not take turns"
    if name == "router-late":
        pin.run("ip", "address", "flush", "dev", "srv")
        if not until(lambda: machine.state("back")):
            return "the earlier configuration does not come back"
        pin.run("ip", "address", "add", "192.0.2.1/24", "dev", "srv")
    if name == "router-off":
        pin.run("ip", "address", "flush", "dev", "srv")
        if not (until(lambda: machine.state("back")) and until(lambda: not machine.state("back")) and
                until(lambda: machine.state("back"))):
            return "the two configurations do not take turns"
        pin.run("ip", "address", "add", "192.0.2.1/24", "dev", "srv")
    if not until(lambda: not machine.state("trial"), 120):
        return "the trial does not end"
    if machine.state("refused") != back:
        return "it is refused" if machine.state("refused") else "it is not refused"
    if not until(lambda: [event for event in Site.events if event["name"] == "promenade/network" and
                          event["result"] == ("FAIL" if back else "SUCCESS") and
                          event.get("code") == ("FALLBACK" if back else None) and
                          f"server {SITE} answers" in event["description"]]):
        return f"no event says so: {Site.events}"
    if name == "second-role":
        return judge(machine, {}, False) or judge_third(machine, before)
    texts = dict.fromkeys(role) if back and isinstance(role, dict) else role if isinstance(role, dict) else {}
    return judge(machine, {**texts, **(before if back else {})}, back) or \
        (judge_next(machine, role, before) if back else None)


def judge_third(machine, before):
    """A role without a network gives back what the OS had before the first one."""
    machine.apply("")
    return judge(machine, before, False)


def attempt(name, agent, root):
    """None, or what is wrong."""
    manager, before, role, back = SCENARIOS[name]
    with tempfile.TemporaryDirectory(dir=pin.WORK, ignore_cleanup_errors=True) as tmp:
        machine = Machine(pathlib.Path(tmp), root, agent, manager)
        try:
            wrong = play(name, machine, before, role, back)
            if machine.os and (os.environ.get("SHOW") or wrong):
                print(machine.inside("ip", "address"), machine.inside("ip", "route"), machine.logs())
            return wrong
        finally:
            if machine.os:
                machine.cut_power()


def one(agent, root, name):
    pin.run("mount", "-t", "tmpfs", "tmpfs", pin.WORK)
    pin.run("mount", "-t", "tmpfs", "tmpfs", "/run")
    wrong = attempt(name, agent, root)
    print(f"FAIL net/trial {name}: {wrong}" if wrong else f"    {name}", flush=True)
    os._exit(1 if wrong else 0)  # exit(3) would clean OpenSSL up while the server's threads use it


def start(agent, root, name):
    is_good, said = namespace.run_again("--one", root, agent, name, timeout=300)
    print(said, end="", flush=True)
    return is_good


def main():
    words = sys.argv[1:]
    if words and words[0] == "--one":
        one(words[2], pathlib.Path(words[1]), words[3])
    if not words:
        sys.exit("usage: trial.py AGENT [SCENARIO...]")
    names = words[1:] or list(SCENARIOS)
    missing = [tool for tool in ("mmdebstrap", "ip", "systemctl") if not shutil.which(tool)]
    tally.require(os.geteuid() == 0 and not missing, f"needs root and {missing}", len(names))
    root = pin.prepare_root()
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        tally.finish(pool.map(lambda name: start(os.path.abspath(words[0]), root, name), names))


if __name__ == "__main__":
    main()
