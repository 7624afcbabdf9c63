#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""A whole boot from a port that racks have: tagged frames alone, behind a port-channel with LACP and without
fallback, into a Debian whose role has the bond. Nothing on the kernel command line is about the network. Needs root.

usage: port.py [-v] [--bond]     --bond: the command line has the role's bond, which the OS takes over without a flap"""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading

import links  # first: it finds the modules of qemu/
import accel
import rig
import scenario
from machine import DEFAULT_MAC
from testrig import tally
from testrig.commands import run
from verdict import Facts, Point, table

VLAN = 100
NETWORK = f"""network:
  ethernets:
    boot: {{}}
    other: {{match: {{macaddress: "{DEFAULT_MAC[:-1]}2"}}}}
  bonds:
    bond0: {{interfaces: [boot, other], parameters: {{mode: 802.3ad, mii-monitor-interval: 100, lacp-rate: fast}}}}
  vlans:
    bond0.{VLAN}: {{id: {VLAN}, link: bond0, dhcp4: true}}
"""
# With ignore_loglevel the console shows what becomes of the members.
BOND = "bond=bond0:eth0,eth1:mode=802.3ad,miimon=100,lacp_rate=fast ignore_loglevel" if "--bond" in sys.argv else ""


def plug(switch):
    """The machine's two ports, and the site in its VLAN: QEMU's user network, where 10.0.2.2 is this host."""
    for tap in ("m0", "m1", "site"):
        run("ip", "tuntap", "add", tap, "mode", "tap")
        run("ip", "link", "set", tap, "up")
    switch.set("add-bond", "br0", "lag", "m0", "m1", f"trunks={VLAN}", *links.LACP.split())
    switch.set("add-port", "br0", "site", f"tag={VLAN}")
    switch.start(accel.QEMU, "-machine", "none", "-nodefaults", "-no-user-config", "-display", "none",
                 "-netdev", "user,id=user", "-netdev", "hubport,id=inside,hubid=0,netdev=user",
                 "-netdev", "tap,id=tap,ifname=site,script=no,downscript=no,vnet_hdr=off",
                 "-netdev", "hubport,id=outside,hubid=0,netdev=tap")
    switch.set("add-port", "br0", "host", f"tag={VLAN}", "--", "set", "interface", "host", "type=internal")
    run("ip", "link", "set", "host", "up")
    threading.Thread(target=switch.chatter, args=("host",), daemon=True).start()
    return "m0", "m1"


def judge(site, outcome, console):
    """Points of the boot."""
    points = [Point("the boot", f"{outcome.kind} {outcome.detail}".strip(), "verdict", outcome.kind == "verdict")]
    facts = Facts(outcome.facts)
    if not facts.complete:
        return points
    scenario.judge_system(points, facts, site.images)
    before = scenario.address_before([], console)
    after = {link["ifname"]: [one["local"] for one in link["addr_info"] if one["family"] == "inet"]
             for link in json.loads(facts.text("addr"))}
    found = after.get(f"bond0.{VLAN}", [])
    points.append(Point("address before, after", f"{before}, {found}", "the same", bool(before) and found == [before]))
    others = [name for name in after if name.startswith("en") and after[name]]
    points.append(Point("other links with an address", " ".join(others) or "none", "none", not others))
    members = [link["ifname"] for link in json.loads(facts.text("addr")) if link.get("master") == "bond0"]
    points.append(Point("members", " ".join(members), "two, named by udev", [name[:2] for name in members] == ["en"] * 2))
    if BOND:
        log = "\n".join(console)
        flaps = re.findall(r"Releasing|link status definitely down", log)
        joins = log.count("Enslaving")
        points.append(Point("members joined, left", f"{joins}, {len(flaps)}", "2, 0", joins == 2 and not flaps))
    return points


def main():
    """Boots."""
    links.enter()
    top, folder = os.path.join(links.TOP, "build", "qemu-port"), tempfile.mkdtemp(prefix="port.")
    with links.Switch(folder) as switch, rig.Rig(top) as site:
        site.serve_role()
        role = os.path.join(site.provision_root, "roles", f"{rig.machine.DEFAULT_UUID}.yaml")
        with open(role, "a", encoding="utf-8") as file:
            file.write(NETWORK)
        terminal = scenario.Terminal("-v" not in sys.argv)
        outcome = site.boot(
            "port", site.fresh_disk("port"), "none", 900, terminal.line, taps=plug(switch), kernel=site.images.kernel,
            initrd=os.path.join(site.boot_root, "boot", "initramfs.cpio.zst"),
            cmdline=f"{rig.ARGUMENTS} panic=30 {BOND} promenade.role={site.servers.url}/roles/{{uuid}}.yaml")
        points = judge(site, outcome, terminal.lines)
        if outcome.kind != "verdict":
            print(subprocess.run(["ovs-appctl", "-t", "ovs-vswitchd", "lacp/show"], capture_output=True, text=True,
                                 check=False).stdout)
    shutil.rmtree(folder)
    print(table(points))
    tally.finish(point.good for point in points)


if __name__ == "__main__":
    main()
