#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""agent/net/ in network namespaces against a real dnsmasq, and against servers that misbehave.

Needs root, ip, dnsmasq, lldpd, Open vSwitch and the nettool that `make test-programs` builds (or NETTOOL=path). Tests run
several at a time, each in namespaces of its own; words on the command line choose tests by name."""
import concurrent.futures
import os
import re
import shutil
import signal
import sys
import time

from lab import TOOL, Lab, Late, claim, claim_soon, run
from testrig import dnsmasq, tally
from testrig.wait import until

TESTS = []
OWN = "10.77.0.1"
OTHER = "10.78.0.1"
YEAR_2039 = 2177452800
TRIES = 3  # of a test that was late
# dnsmasq advertises at random times, so another link may be ready first when the default grace period of 10 s ends.
BOOT_LINK_FIRST = "grace=60000"


def test(function):
    TESTS.append(function)
    return function


def expect(process, **wanted):
    values = process.values()
    for name, value in wanted.items():
        claim(values.get(name) == value, f"{name} is {values.get(name)!r}, not {value!r}")


@test
def lease_with_every_option(lab):
    """121 before 3, 42, 26, 12, 15, 6 and 119 end in the kernel, resolv.conf and the facts."""
    lab.link("eth0", OWN + "/24", mac="52:54:00:12:34:56")
    server = lab.dnsmasq(
        "eth0", "--dhcp-host=52:54:00:12:34:56,10.77.0.77,worker-07",
        f"--dhcp-option=121,0.0.0.0/0,{OWN},10.9.0.0/16,10.77.0.2,10.10.0.0/16,0.0.0.0",
        "--dhcp-option=3,10.77.0.200", f"--dhcp-option=42,{OWN},10.77.0.3", "--dhcp-option=26,1400",
        "--dhcp-option=15,example.org", f"--dhcp-option=6,{OWN},10.77.0.4",
        "--dhcp-option=119,a.example.org,b.example.org")
    client = lab.up("mac=52:54:00:12:34:56")
    expect(client, link="eth0", mac="52:54:00:12:34:56", address="10.77.0.77/24", gateway=OWN,
           hostname="worker-07", domain="example.org", mtu="1400", dns=f"{OWN} 10.77.0.4",
           ntp=f"{OWN} 10.77.0.3", client_id="01525400123456")
    routes = lab.show("-4", "route")
    for wanted in (f"default via {OWN} dev eth0 proto dhcp src 10.77.0.77",
                   "10.9.0.0/16 via 10.77.0.2 dev eth0", "10.10.0.0/16 dev eth0 proto dhcp scope link"):
        claim(wanted in routes, f"no '{wanted}' in:\n{routes}")
    claim("10.77.0.200" not in routes, f"option 3 was not ignored:\n{routes}")
    claim("mtu 1400" in lab.show("link", "show", "eth0"), "the MTU was not set")
    claim("127.0.0.1/8" in lab.show("address", "show", "lo"), "lo is not up")
    claim(lab.resolver() == f"nameserver {OWN}\nnameserver 10.77.0.4\n"
          "search a.example.org b.example.org\noptions timeout:2 attempts:3\n",
          f"resolv.conf is {lab.resolver()!r}")
    claim("01:52:54:00:12:34:56" in open(f"{lab.folder}/leases-eth0", encoding="utf-8").read(),
          "the server does not know the client identifier of iPXE: " + server.log())
    claim("vendor class: promenade" in server.log() + server.text(), "no vendor class was sent")


@test
def own_subnet_by_the_router(lab):
    """For ports that are isolated from each other. It is no reason to refuse the other routes."""
    lab.link("eth0", OWN + "/24")
    lab.dnsmasq("eth0", f"--dhcp-option=121,10.77.0.0/24,{OWN},0.0.0.0/0,{OWN},10.9.0.0/16,10.77.0.2")
    expect(lab.up(), gateway=OWN)
    routes = lab.show("-4", "route")
    for wanted in (f"default via {OWN}", f"10.77.0.0/24 via {OWN}", "10.9.0.0/16 via 10.77.0.2"):
        claim(wanted in routes, f"no '{wanted}' in:\n{routes}")


@test
def server_for_pxe_clients_only(lab):
    lab.link("eth0", OWN + "/24")
    lab.dnsmasq("eth0", "--dhcp-vendorclass=set:pxe,PXEClient", "--dhcp-ignore=tag:!pxe")
    expect(lab.up(), gateway=OWN)


@test
def router_option_alone(lab):
    lab.link("eth0", OWN + "/24")
    lab.dnsmasq("eth0", "--dhcp-option=6")
    expect(lab.up(), gateway=OWN, dns="", mtu="0", hostname="")
    claim(f"default via {OWN} dev eth0" in lab.show("route"), "no default route")
    claim("nameserver" not in lab.resolver(), lab.resolver())


@test
def link_that_misses_its_firmware(lab):
    """Looked for at once, and again with the next try of the link; with the file it goes up at once."""
    lab.link("eth0", OWN + "/24")
    lab.dnsmasq("eth0")
    client = lab.up("mac=" + lab.mac("eth0"), "firmware=2")
    expect(client, link="eth0", firmware_looks="2")
    claim("the driver misses its firmware file" in client.log(), client.log())
    claim_soon(int(client.values()["idle_calls"]) < 18, "the link was not tried at once")


@test
def slow_carrier(lab):
    """The peer comes up after 10 s; the console says what is awaited."""
    lab.link("eth0", OWN + "/24", carrier=False)
    lab.dnsmasq("eth0")
    client = lab.tool("up", "mac=" + lab.mac("eth0"))
    client.await_text(f"waiting for carrier on eth0 (BOOTIF {lab.mac('eth0')}), 1")
    lab.carrier("eth0", True)
    client.await_text("\nup\n")
    wanted = r"\), 1\d s so far; does not give up"
    claim(re.search(wanted, client.log()), f"no '{wanted}' in:\n{client.log()}")
    claim_soon(int(client.values()["idle_calls"]) >= 10, "idle() was not called every second")


@test
def late_server(lab):
    """Carrier at once, the server 10 s later: the DISCOVERs go on."""
    lab.link("eth0", OWN + "/24")
    client = lab.tool("up", "mac=" + lab.mac("eth0"))
    client.await_text("waiting for a DHCP offer")
    lab.dnsmasq("eth0")
    client.await_text("\nup\n")
    wanted = rf"waiting for a DHCP offer on eth0 \(BOOTIF {lab.mac('eth0')}\), 1\d s so far: [2-5] DISCOVERs sent; "
    claim(re.search(wanted, client.log()), f"no '{wanted}' in:\n{client.log()}")


@test
def what_the_switch_ports_say(lab):
    """Each link names what it heard, and the line is fit for a console."""
    bridges, from_switch = "0180c200000", "c05a67769000"
    heard = {
        "eth0": (bridges + "2" + from_switch + "8809010101148000" + from_switch + "000100ff000145000000",
                 "the switch wants LACP"),
        "eth1": ("ffffffffffff" + from_switch + "810000640806", "tagged frames of VLAN 100 alone"),
        "eth2": (bridges + "0" + from_switch + "002642420300000000008000" + from_switch + "000000008000" + from_switch +
                 "80010000140002000f00", "port blocked by spanning tree for [12][0-9] s more"),
        "eth3": (bridges + "e" + from_switch + "88cc020704" + from_switch + "040707312f302f3132060200780a056c656166330000",
                 "port 1/0/12 of switch leaf3"),
        "eth4": (bridges + "e" + from_switch + "88cc020704" + from_switch + "0405051b5b324a060200780a040a3c3c3c0000",
                 "port _\\[2J of switch _<<<"),
        "eth6": ("01000ccccccd" + from_switch + "8100000a0032aaaa0300000c010b" + "00" * 50, "tagged frames of VLAN 10 alone"),
        "eth5": (bridges + "3" + from_switch + "888e02000005" + "0101000501", "the switch wants 802.1X"),
    }
    for name in heard:
        lab.link(name)
    lab.helper("talker.py", *(word for name, (frame, _) in heard.items() for word in ("s" + name, frame)))
    client = lab.tool("up")
    client.await_text("waiting for a DHCP offer")
    for name, (_, words) in heard.items():
        claim(re.search(f"{name}: {words}", client.log()), f"no '{name}: {words}' in:\n{client.log()}")
    child = run("ps", "--ppid", str(client.child.pid), "-o", "pid=").strip()
    with open(f"/proc/{child}/environ", "rb") as memory:
        claim(memory.read() == b"", "who listens to strangers has the memory of the agent, with its secrets")
    with open(f"{lab.root}/run/promenade/wire-{lab.mac('eth3')}", encoding="ascii") as kept:
        claim(kept.read() == heard["eth3"][1], "the facts of the installed OS lack the port")


@test
def switch_that_speaks_every_half_minute(lab):
    """Its VLANs are known at once all the same: the agent introduces itself."""
    lab.link("eth0")
    os.chmod(lab.folder, 0o755)  # for its user
    lab.start(lab.outside, ["lldpd", "-d", "-I", "seth0", "-M", "4", "-u", lab.folder + "/lldpd"], "lldpd")
    time.sleep(4)  # what it says when it starts
    client = lab.tool("up")
    claim_soon(client.await_text("eth0: port ") < 5, "the switch was not asked")


@test
def silent_port(lab):
    lab.link("eth0")
    client = lab.tool("up")
    client.await_text("The link is silent: is the port enabled and in a VLAN?")


def port_channel(lab, options, *words):
    """Two links in one that passes nothing without LACP. Returns the client, and what asks the switch."""
    for name in ("eth0", "eth1"):
        lab.link(name)
    ask = lab.switch("switch", "add-bond switch lag seth0 seth1 bond_mode=balance-tcp " + options)
    lab.dnsmasq("switch")
    client = lab.up("keep=600", "mac=" + lab.mac("eth1"), *words)
    expect(client, link="eth1")
    claim("seth0: disabled" in ask("bond/show"), "the switch spreads over both links:\n" + ask("bond/show"))
    return client, ask


@test
def lacp_while_a_step_blocks(lab):
    """The port stays open while the agent does something else, and is free when the agent has ended."""
    client, ask = port_channel(lab, "lacp=active other_config:lacp-time=fast")
    client.child.send_signal(signal.SIGSTOP)
    time.sleep(8)  # the switch waits for 3 s
    claim("seth1: enabled" in ask("bond/show"), ask("bond/show"))
    client.child.kill()
    sockets = ["ip", "netns", "exec", lab.inside, "cat", "/proc/net/packet"]
    until("the end of the child that speaks LACP", lambda: " 0003 " not in run(*sockets))


@test
def lacp_that_waits_to_be_spoken_to(lab):
    port_channel(lab, "lacp=passive")


@test
def lacp_after_its_speaker_has_died(lab):
    """Another one opens the port again, while the role is still awaited."""
    client, ask = port_channel(lab, "lacp=active other_config:lacp-time=fast")
    os.kill(int(run("ps", "--ppid", str(client.child.pid), "-o", "pid=")), signal.SIGKILL)
    until("a closed port", lambda: "seth1: disabled" in ask("bond/show"), 10)
    until("an open port", lambda: "seth1: enabled" in ask("bond/show"), 20)


@test
def lacp_on_a_port_that_is_still_open(lab):
    """iPXE or an earlier worker has opened it, and it closes 3 s after their last word."""
    first, ask = port_channel(lab, "lacp=active other_config:lacp-time=fast")
    first.stop()
    lab.up("keep=600", "nowhere=none", "mac=" + lab.mac("eth1"))
    time.sleep(8)
    claim("seth1: enabled" in ask("bond/show"), ask("bond/show"))


@test
def lacp_after_a_flap(lab):
    """The role is there, and the port closes with its carrier: some drivers drop that for a new MTU."""
    _, ask = port_channel(lab, "lacp=active other_config:lacp-time=fast", "nowhere=none")
    lab.carrier("eth1", False)
    time.sleep(4)  # the switch has forgotten us
    lab.carrier("eth1", True)
    until("an open port", lambda: "seth1: enabled" in ask("bond/show"), 20)
    time.sleep(4)
    claim("seth1: enabled" in ask("bond/show"), ask("bond/show"))


@test
def lacp_after_a_role_without_a_network(lab):
    """After a power cut the machine goes on with its last role before the switch is back."""
    for name in ("eth0", "eth1"):
        lab.link(name)
    client = lab.tool("up", "timeout=1000", "keep=600", "nowhere=none")
    client.await_text("error=E_TIMEOUT")
    lab.switch("switch", "add-bond switch lag seth0 seth1 bond_mode=balance-tcp lacp=active")
    lab.dnsmasq("switch")
    client.await_text("\nup\n", 40)


@test
def port_channel_over_two_switches(lab):
    """MLAG: both speak as one. The first is cut off from the rest, and its port opens all the same."""
    for name in ("eth0", "eth1"):
        lab.link(name)
    one = "lacp=active other_config:lacp-system-id=44:38:39:ff:00:01 other_config:lacp-aggregation-key=7"
    lab.switch("switch", f"add-port switch seth1 -- set port seth1 {one}",
               "add-br alone -- set bridge alone datapath_type=netdev", f"add-port alone seth0 -- set port seth0 {one}")
    lab.dnsmasq("switch")
    expect(lab.up(), link="eth1")


@test
def port_channel_without_lacp(lab):
    """Static ("mode on"): the switch answers over the link that it likes."""
    for name in ("eth0", "eth1"):
        lab.link(name)
    lab.switch("switch", "add-bond switch lag seth0 seth1 bond_mode=balance-slb lacp=off")
    lab.dnsmasq("switch")
    expect(lab.up(), gateway=OWN)


@test
def lacp_without_dhcp(lab):
    """A static address does not prove that its port is open, nor does a role from the initramfs."""
    for name in ("eth0", "eth1"):
        lab.link(name)
    ask = lab.switch("switch", "add-bond switch lag seth0 seth1 bond_mode=balance-tcp lacp=active")
    expect(lab.up("keep=600", "nowhere=none", f"ip=10.77.0.7::{OWN}:24::eth1:none"), link="eth1")
    until("an open port", lambda: "seth1: enabled" in ask("bond/show"), 20)


@test
def lacp_and_ipv6_alone(lab):
    """No DHCPv4 server says that the port is open."""
    for name in ("eth0", "eth1"):
        lab.link(name)
    lab.switch("switch", "add-bond switch lag seth0 seth1 bond_mode=balance-tcp lacp=active")
    run("ip", "-n", lab.outside, "address", "add", "fd00:77::1/64", "dev", "switch", "nodad")
    lab.start(lab.outside, dnsmasq.command(
        "--enable-ra", "--ra-param=switch,4", "--dhcp-range=::,constructor:switch,ra-only,64,10m", link="switch"), "dnsmasq")
    client = lab.up()
    claim(client.values()["address"].startswith("fd00:77::"), client.text())


@test
def spanning_tree_of_a_real_bridge(lab):
    """The DISCOVER goes out as soon as the port forwards, not at the next try of DHCP."""
    lab.link("eth0")
    run("ip", "-n", lab.outside, "link", "add", "sbr", "type", "bridge", "stp_state", "1", "forward_delay", "600")
    for words in (("seth0", "master", "sbr"), ("sbr", "up")):
        run("ip", "-n", lab.outside, "link", "set", *words)
    run("ip", "-n", lab.outside, "address", "add", OWN + "/24", "dev", "sbr")
    lab.dnsmasq("br")
    client = lab.tool("up")
    client.await_text("eth0: port blocked by spanning tree for")
    claim_soon(client.await_text("\nup\n") < 5, "the port forwards for 3 s")


@test
def timeout_says_what_was_awaited(lab):
    lab.link("eth0", carrier=False)
    client = lab.tool("up", "timeout=2000")
    claim(client.await_end() == 1, "it did not fail")
    error = client.values()["error"]
    claim(error.startswith("E_TIMEOUT no network: waited 2 s for carrier on eth0"),
          f"error is {error!r}")


@test
def offer_of_no_use_is_named(lab):
    lab.link("eth0", OWN + "/24")
    lab.dnsmasq("eth0", "--dhcp-option=1,255.0.255.0")
    lab.tool("up", "timeout=3000").await_text("an answer is of no use (DHCP reply: its subnet mask")


@test
def no_link_at_all(lab):
    client = lab.tool("up", "timeout=1500")
    claim(client.await_end() == 1, "it did not fail")
    claim("a wired link to appear" in client.values()["error"], client.text())


@test
def only_the_second_answers(lab):
    """BOOTIF has carrier but is silent: after the patience the other link will do."""
    lab.link("eth0")
    lab.link("eth1", OTHER + "/24")
    lab.dnsmasq("eth1", first="10.78.0")
    started = time.monotonic()
    client = lab.up("mac=" + lab.mac("eth0"), "grace=2000", "patience=12000")
    expect(client, link="eth1", gateway=OTHER)
    took = time.monotonic() - started
    claim(took > 11, f"taken after {took:.1f} s, before the patience was over")
    wanted = r"has a lease, which is taken if the boot link stays silent; does not give up"
    claim(re.search(wanted, client.log()), f"no '{wanted}' in:\n{client.log()}")


@test
def boot_port_that_is_open(lab):
    """Frames show that no spanning tree blocks BOOTIF's port: its silent DHCP server is awaited for the grace alone."""
    lab.link("eth0")
    lab.link("eth1", OTHER + "/24")
    lab.dnsmasq("eth1", first="10.78.0")
    lab.helper("talker.py", "seth0", "ffffffffffff" + "c05a67769000" + "0806")
    client = lab.tool("up", "mac=" + lab.mac("eth0"), "grace=3000", "patience=3600000")
    claim_soon(client.await_text("\nup\n", 60) < 10, "the patience is for ports that may be blocked")
    expect(client, link="eth1")


@test
def other_link_before_the_end(lab):
    """A prepared machine goes on with its last role then: a lease that it has is used before."""
    lab.link("eth0")
    lab.link("eth1", OTHER + "/24")
    lab.dnsmasq("eth1", first="10.78.0")
    expect(lab.up("mac=" + lab.mac("eth0"), "grace=1000", "timeout=12000"), link="eth1")


@test
def server_that_offers_and_never_acknowledges(lab):
    """It holds the boot link no longer than one that is silent."""
    lab.link("eth0", "10.88.0.1/24")
    lab.link("eth1")
    lab.helper("dhcp_server.py", "seth0", "mute")
    lab.helper("dhcp_server.py", "seth1", "good")
    client = lab.tool("up", "mac=" + lab.mac("eth0"), "grace=1000", "patience=5000")
    claim_soon(client.await_text("\nup\n") < 9, "the other link was not asked meanwhile")
    expect(client, link="eth1")


@test
def boot_link_without_carrier(lab):
    """BOOTIF has no carrier: after the grace the other link is taken, whatever the patience."""
    lab.link("eth0", carrier=False)
    lab.link("eth1", OTHER + "/24")
    lab.dnsmasq("eth1", first="10.78.0")
    started = time.monotonic()
    expect(lab.up("mac=" + lab.mac("eth0"), "grace=3000", "patience=3600000"), link="eth1")
    took = time.monotonic() - started
    claim(took > 2.9, f"taken after {took:.1f} s")


@test
def boot_link_preferred(lab):
    """Both answer, the boot link later than the other: the boot link is taken."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    other = lab.dnsmasq("eth0")
    client = lab.tool("up", "mac=" + lab.mac("eth1"), "grace=1000", "patience=3600000")
    other.await_text("DHCPACK")
    lab.dnsmasq("eth1", first="10.78.0")
    client.await_text("\nup\n")
    expect(client, link="eth1", gateway=OTHER)
    claim("10.77.0" not in lab.show("address"), "the other lease was configured too")


@test
def no_boot_link_named(lab):
    """Without BOOTIF all links are asked at once; what is no wired link is not."""
    lab.link("eth0")
    lab.link("eth1", OTHER + "/24")
    for words in (("br0", "type", "bridge"), ("dummy0", "type", "dummy")):
        run("ip", "-n", lab.inside, "link", "add", *words, check=False)
    lab.dnsmasq("eth1", first="10.78.0")
    expect(lab.up("grace=3600000", "patience=3600000"), link="eth1")
    claim("UP" not in lab.show("-br", "link", "show", "br0").split("<")[1], "the bridge was set up")


@test
def link_that_appears_later(lab):
    """The driver is loaded while the agent waits."""
    client = lab.tool("up", "mac=52:54:00:00:00:09")
    time.sleep(3)
    claim("\nup\n" not in client.text(), "up without a link")
    lab.link("eth0", OWN + "/24", mac="52:54:00:00:00:09")
    lab.dnsmasq("eth0")
    client.await_text("\nup\n")
    expect(client, link="eth0", mac="52:54:00:00:00:09")


@test
def flap_while_asking(lab):
    """Carrier that goes and comes back starts the client anew."""
    lab.link("eth0", OWN + "/24")
    client = lab.tool("up")
    client.await_text("carrier on")
    lab.carrier("eth0", False)
    client.await_text("carrier off")
    time.sleep(1)
    lab.dnsmasq("eth0")
    lab.carrier("eth0", True)
    claim_soon(client.await_text("\nup\n") < 3, "the DISCOVER did not go out at once after the carrier")


@test
def flap_that_nobody_saw(lab):
    """Carrier that went and came between two looks shows in the kernel's counter."""
    lab.link("eth0", OWN + "/24")
    client = lab.tool("up")
    time.sleep(9)  # the third DISCOVER is out, the fourth is 5 s away at least
    lab.dnsmasq("eth0")
    client.child.send_signal(signal.SIGSTOP)
    lab.carrier("eth0", False)
    time.sleep(0.2)
    lab.carrier("eth0", True)
    time.sleep(0.2)
    client.child.send_signal(signal.SIGCONT)
    claim_soon(client.await_text("\nup\n") < 3, "the DISCOVER did not go out at once")


@test
def renewal_of_a_short_lease(lab):
    """T1 of 6 s: renewed in time, and the options that changed come into effect."""
    lab.link("eth0", OWN + "/24")
    options = ["--dhcp-option=option:T1,6", "--dhcp-option=option:T2,30"]
    server = lab.dnsmasq("eth0", *options, f"--dhcp-option=6,{OWN}")
    client = lab.up("keep=600")
    before = client.values()["address"]
    server.stop()
    server = lab.dnsmasq("eth0", *options, "--dhcp-option=6,10.77.0.9", "--dhcp-option=121,10.9.0.0/16,10.77.0.2")
    server.await_text("DHCPACK(", count=2)
    until("the new name server in effect", lambda: "nameserver 10.77.0.9" in lab.resolver())
    until("the new route", lambda: "10.9.0.0/16 via 10.77.0.2" in lab.show("route"))
    claim("lost" not in client.text(), client.text())
    claim("DHCPDISCOVER" not in server.log() + server.text(), "it began anew instead of renewing")
    claim(before in lab.show("address"), "the address went")


@test
def flap_while_bound(lab):
    """After carrier came back the lease is confirmed at once, not at T1, which is 150 s away."""
    lab.link("eth0", OWN + "/24")
    server = lab.dnsmasq("eth0")
    client = lab.up("keep=600")
    said = server.log().count("DHCPACK(")
    lab.carrier("eth0", False)
    time.sleep(0.5)
    lab.carrier("eth0", True)
    server.await_text("DHCPACK(", count=said + 1)
    time.sleep(1)  # the answer has come; a client that gave the lease up would say so now
    claim("lost" not in client.text(), client.text())
    claim("10.77.0" in lab.show("address"), "the address went")


@test
def lease_that_ends(lab):
    """Nobody renews a lease of 20 s: the address goes at its end, and a new server is asked."""
    lab.link("eth0", "10.88.0.1/24")
    server = lab.helper("dhcp_server.py", "seth0", "good", "20")
    client = lab.up("keep=600")
    server.child.kill()
    client.await_text("lost=")
    claim("the lease ended, no DHCP server renewed it" in client.text(), client.text())
    claim("10.88.0.50" not in lab.show("address"), "the address is still there")
    server = lab.helper("dhcp_server.py", "seth0", "good", "3600")
    client.await_text("\nup\n", count=2)
    claim("10.88.0.50/24" in lab.show("address"), "no address after the second lease")


@test
def broadcast_renewal_has_our_address(lab):
    lab.link("eth0", "10.88.0.1/24")
    server = lab.helper("dhcp_server.py", "seth0", "good", "20")
    lab.up("keep=600")
    server.await_text("REQUEST ciaddr=10.88.0.50 requested=0.0.0.0 server=0.0.0.0")
    claim("REQUEST ciaddr=0.0.0.0 requested=10.88.0.50 server=10.88.0.1" in server.text(), server.text())


@test
def foreign_nak_and_ack(lab):
    """What a server says that was not asked is not believed."""
    lab.link("eth0", "10.88.0.1/24")
    server = lab.helper("dhcp_server.py", "seth0", "foreign")
    expect(lab.up(), address="10.88.0.50/24")
    claim_soon(server.text().count("REQUEST") == 1, "the foreign NAK was believed:\n" + server.text())


@test
def refused_twice(lab):
    lab.link("eth0", "10.88.0.1/24")
    server = lab.helper("dhcp_server.py", "seth0", "refuse")
    expect(lab.up(), address="10.88.0.50/24")
    claim(server.text().count("DISCOVER") >= 3, server.text())
    claim(server.text().count("REQUEST") >= 3, server.text())


@test
def noise_before_each_answer(lab):
    lab.link("eth0", "10.88.0.1/24")
    lab.helper("dhcp_server.py", "seth0", "noise")
    expect(lab.up(), address="10.88.0.50/24")


@test
def router_outside_of_a_host_prefix(lab):
    lab.link("eth0", "10.88.0.1/24")
    lab.helper("dhcp_server.py", "seth0", "host32")
    expect(lab.up(), address="10.88.0.50/32", gateway="10.99.0.1")
    claim("default via 10.99.0.1 dev eth0 proto dhcp src 10.88.0.50 onlink" in lab.show("route"),
          lab.show("route"))


@test
def static_address_on_a_device(lab):
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    client = lab.up(f"ip=10.78.0.7::{OTHER}:255.255.255.0:node7:eth1:none:{OTHER}:10.78.0.2:10.78.0.3")
    expect(client, link="eth1", address="10.78.0.7/24", gateway=OTHER, hostname="node7",
           dns=f"{OTHER} 10.78.0.2", ntp="10.78.0.3", client_id="")
    claim(lab.reaches(OTHER), "the server cannot be reached")
    claim(f"default via {OTHER} dev eth1 proto static" in lab.show("route"), lab.show("route"))
    claim(f"nameserver {OTHER}" in lab.resolver(), "no resolver")


@test
def static_address_on_the_boot_link(lab):
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24", carrier=False)
    client = lab.tool("up", f"ip=10.78.0.7::{OTHER}:24", "mac=" + lab.mac("eth1"))
    time.sleep(2)
    claim("\nup\n" not in client.text(), "a static address without carrier")
    lab.carrier("eth1", True)
    client.await_text("\nup\n")
    expect(client, link="eth1", address="10.78.0.7/24")


@test
def static_address_waits_for_its_link(lab):
    """It belongs on the boot link: another one with carrier is not given it, however long it takes."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24", carrier=False)
    client = lab.tool("up", f"ip=10.78.0.7::{OTHER}:24", "mac=" + lab.mac("eth1"), "grace=500",
                      "timeout=4000")
    claim(client.await_end() == 1, client.text())
    claim("carrier on eth1" in client.values()["error"], client.text())
    claim("10.78.0.7" not in lab.show("address"), lab.show("address"))


@test
def static_address_with_the_name_of_the_installed_os(lab):
    """No link here is called ens1f1: BOOTIF= says which one it is."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    client = lab.up(f"ip=10.78.0.7::{OTHER}:24::ens1f1:none", "BOOTIF=01-" + lab.mac("eth1"))
    expect(client, link="eth1", address="10.78.0.7/24")
    claim("names ens1f1; eth1 gets 10.78.0.7, because it is the boot link" in client.log(), client.log())


@test
def static_address_with_a_name_of_no_link(lab):
    """Without BOOTIF= the only link gets it, once the named one has had time to appear."""
    lab.link("eth0", OWN + "/24")
    client = lab.up(f"ip=10.77.0.7::{OWN}:24::enp9s0:none", "grace=1000")
    expect(client, link="eth0", address="10.77.0.7/24")
    claim("names enp9s0; any link gets 10.77.0.7, because none has that name" in client.log(), client.log())


@test
def static_address_and_bootif_of_another_link(lab):
    """The kernel numbers links as it finds them, BOOTIF= is of this boot."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    expect(lab.up(f"ip=10.78.0.7::{OTHER}:24::eth0:none", "BOOTIF=" + lab.mac("eth1")), link="eth1")


@test
def static_address_beside_dhcp_for_all(lab):
    """Tinkerbell writes ip=dhcp and the machine's own address: what names the link goes before the rest."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    lab.dnsmasq("eth0")
    mac = lab.mac("eth1")
    client = lab.up("ip=dhcp", f"ip=10.78.0.7::{OTHER}:24::{mac.replace(':', '-')}:none", "mac=" + mac)
    expect(client, link="eth1", address="10.78.0.7/24")


@test
def static_addresses_on_two_links(lab):
    """Both are in effect, with the gateway of the boot link; the routes and servers of other words too."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    client = lab.up(f"ip=10.77.0.7::{OWN}:24::eth0:none", f"ip=10.78.0.7::{OTHER}:24::eth1:none",
                    f"ip=10.78.0.8:::24::eth1:none", "ip=[fd00:78::7]:::64::eth1:none", "bootdev=eth1",
                    f"rd.route=10.5.0.0/16:{OTHER}:eth1", f"rd.route=10.6.0.0/16:{OWN}:eth0", f"rd.route=10.7.0.0/16:{OTHER}",
                    "nameserver=192.0.2.53", "nameserver=192.0.2.54", "keep=4")
    expect(client, link="eth1", address="10.78.0.7/24", gateway=OTHER, dns="192.0.2.53 192.0.2.54")
    addresses, routes = lab.show("address"), lab.show("route")
    for address in ("10.77.0.7/24", "10.78.0.7/24", "10.78.0.8/24"):
        claim(address in addresses, addresses)
    claim("fd00:78::7/64" in lab.show("-6", "address"), lab.show("-6", "address"))
    claim(routes.count("default") == 1 and f"default via {OTHER}" in routes, routes)
    claim(f"10.5.0.0/16 via {OTHER}" in routes and f"10.6.0.0/16 via {OWN}" in routes, routes)
    claim(f"10.7.0.0/16 via {OTHER} dev eth1" in routes, routes)
    client.await_end()
    turns = int(client.values()["idle_calls"])
    claim(turns < 100, f"{turns} turns in 4 s: what it does wakes it up again")


@test
def dhcp_beside_a_static_link(lab):
    """ip=LINK:dhcp is the boot link; the other one has its address as soon as it has carrier."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24", carrier=False)
    lab.dnsmasq("eth0")
    client = lab.tool("up", "ip=eth0:dhcp", "ip=10.78.0.7:::24::eth1:none", "keep=600")
    client.await_text("\nup\n")
    expect(client, link="eth0", gateway=OWN)
    lab.carrier("eth1", True)
    time.sleep(2)
    claim("10.78.0.7/24" in lab.show("address"), lab.show("address"))


@test
def two_links_by_dhcp(lab):
    """The first one named is the boot link, unless bootdev= names the other."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    lab.dnsmasq("eth0")
    lab.dnsmasq("eth1", first="10.78.0")
    expect(lab.up("ip=eth1:dhcp", "ip=eth0:dhcp"), link="eth1")
    expect(lab.up("ip=eth1:dhcp", "ip=eth0:dhcp", "bootdev=eth0"), link="eth0")


@test
def link_that_is_off(lab):
    """ip=eth0:off takes one link out, not the network."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    lab.dnsmasq("eth0")
    lab.dnsmasq("eth1", first="10.78.0")
    expect(lab.up("ip=eth0:off"), link="eth1")


@test
def link_that_is_off_has_no_ipv6(lab):
    """The kernel has taken its router by then, and would send over it."""
    lab.link("eth0", "fd00:77::1/64")
    lab.link("eth1")
    router(lab, "eth0", 4)
    lab.tool("wake").await_end()
    until("a router", lambda: "default" in lab.show("-6", "route"))
    client = lab.tool("up", "ip=eth0:off")
    client.await_text("waiting for")
    until("a bare link", lambda: not re.search("default via|fd00", lab.show("-6", "route") + lab.show("address")), 20)
    claim("on eth0" not in client.log(), client.log())


@test
def carrier_that_stays_away(lab):
    """While the agent waits for its role the cable is pulled: another link takes over."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    lab.dnsmasq("eth0")
    lab.dnsmasq("eth1", first="10.78.0")
    client = lab.tool("up", "mac=" + lab.mac("eth0"), "keep=600", "grace=2000", "patience=6000")
    client.await_text("\nup\n")
    expect(client, link="eth0")
    lab.carrier("eth0", False)
    client.await_text("\nup\n", count=2)
    expect(client, link="eth1")
    claim("lost=the network on eth0 is lost: its carrier does not come back" in client.text(), client.text())
    claim("10.77.0" not in lab.show("address"), "the old address is still there")


@test
def lease_that_leads_nowhere(lab):
    """BOOTIF's lease gives no role: the other link is asked beside it, and used when it has one."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    wrong = lab.dnsmasq("eth0", "--dhcp-option=6,10.77.0.2,10.77.0.3,10.77.0.4,10.77.0.5")
    client = lab.tool("up", "mac=" + lab.mac("eth0"), "keep=600", "nowhere=10.77.")
    client.await_text("\nup\n")
    until("the turn of the fourth name server", lambda: "nameserver 10.77.0.5" in lab.resolver())
    time.sleep(4)
    claim("10.77.0" in lab.show("address"), "the only address was given up")
    right = lab.dnsmasq("eth1", "--dhcp-option=6", first="10.78.0")
    client.await_text("\nup\n", count=2)
    expect(client, link="eth1", gateway=OTHER)
    claim("10.77.0" not in lab.show("address"), "the old address is still there")
    claim("nameserver" not in lab.resolver(), "name servers of the network that was left: " + lab.resolver())
    claim("state=left" in client.log() and "it leads nowhere" in client.log(), client.log())
    for server, name in ((wrong, "left"), (right, "used")):
        said = server.log() + server.text()
        claim(said.count("DHCPACK(") == 1, f"the server of the network that is {name}:\n{said}")


@test
def same_subnet_on_two_links(lab):
    """A BMC's network and the right one both use 10.77.0.0/24: what leaves goes by the link in use."""
    for name, last in (("eth0", 60), ("eth1", 70)):
        lab.link(name, mac=f"52:54:00:12:34:{last}")
        lab.outside, other = f"{lab.outside}-{name}", lab.outside
        run("ip", "netns", "add", lab.outside)
        run("ip", "-n", other, "link", "set", "s" + name, "netns", lab.outside)
        lab.carrier(name, True)
        run("ip", "-n", lab.outside, "address", "add", OWN + "/24", "dev", "s" + name)
        lab.dnsmasq(name, f"--dhcp-host=52:54:00:12:34:{last},10.77.0.{last}")
        lab.outside = other
    try:
        client = lab.tool("up", "mac=52:54:00:12:34:60", "keep=600", "nowhere=10.77.0.6")
        client.await_text("\nup\n", count=2)
        expect(client, link="eth1", address="10.77.0.70/24")
        claim(" dev eth1 " in lab.show("route", "get", OWN), lab.show("route"))
    finally:
        for name in ("eth0", "eth1"):
            run("ip", "netns", "del", f"{lab.outside}-{name}")


@test
def port_moved_to_another_vlan(lab):
    """A switch that knows the MAC address by now does so without a flap: another server of the link is asked."""
    lab.link("eth0")
    for name, address in (("guest", OTHER), ("right", OWN)):
        run("ip", "-n", lab.outside, "link", "add", "s" + name, "type", "bridge")
        run("ip", "-n", lab.outside, "link", "set", "s" + name, "up")
        run("ip", "-n", lab.outside, "address", "add", address + "/24", "dev", "s" + name)
        lab.dnsmasq(name, first=address[:-2])
    run("ip", "-n", lab.outside, "link", "set", "seth0", "master", "sguest")
    client = lab.tool("up", "keep=600", "nowhere=10.78.")
    client.await_text("\nup\n")
    run("ip", "-n", lab.outside, "link", "set", "seth0", "master", "sright")
    client.await_text("\nup\n", 30, count=2)
    expect(client, gateway=OWN)


@test
def cable_moved_to_another_link(lab):
    """While the network in use gives no role, nobody waits for its carrier."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24", carrier=False)
    lab.dnsmasq("eth0")
    lab.dnsmasq("eth1", first="10.78.0")
    client = lab.tool("up", "keep=600", "nowhere=10.77.")
    client.await_text("\nup\n")
    lab.carrier("eth0", False)
    lab.carrier("eth1", True)
    claim_soon(client.await_text("\nup\n", count=2) < 8, "it waited for the carrier of eth0")
    expect(client, link="eth1")


@test
def two_servers_that_refuse_each_other(lab):
    """Both are authoritative on one wire, and know their own subnet alone."""
    lab.link("eth0")
    run("ip", "-n", lab.outside, "link", "add", "sbr", "type", "bridge")
    for words in (("seth0", "master", "sbr"), ("sbr", "up")):
        run("ip", "-n", lab.outside, "link", "set", *words)
    run("ip", "-n", lab.outside, "address", "add", OWN + "/24", "dev", "sbr")
    lab.link("other", OTHER + "/24")  # its outer end is the second server's
    run("ip", "-n", lab.inside, "link", "set", "other", "netns", lab.outside)
    run("ip", "-n", lab.outside, "link", "set", "other", "master", "sbr", "up")
    lab.dnsmasq("br")
    lab.dnsmasq("other", first="10.78.0")
    claim(lab.up().values()["gateway"] in (OWN, OTHER), "no lease")


@test
def right_cable_plugged_in_later(lab):
    """The lease in use leads nowhere, and no other link has carrier yet."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24", carrier=False)
    lab.dnsmasq("eth0")
    lab.dnsmasq("eth1", first="10.78.0")
    client = lab.tool("up", "mac=" + lab.mac("eth0"), "keep=600", "nowhere=10.77.")
    client.await_text("\nup\n")
    time.sleep(3)
    lab.carrier("eth1", True)
    claim_soon(client.await_text("\nup\n", count=2) < 5, "the link was not asked when its carrier came")
    expect(client, link="eth1", gateway=OTHER)


@test
def stray_server_on_the_link(lab):
    """The first answer is from a server that leads nowhere: the other one of the same link is asked."""
    lab.link("eth0", "10.88.0.1/24")
    lab.helper("dhcp_server.py", "seth0", "stray")
    client = lab.tool("up", "keep=600", "nowhere=10.99.")
    client.await_text("\nup\n", count=2)
    expect(client, address="10.88.0.50/24")
    claim("10.99.0.50" not in lab.show("address"), "the old address is still there")


@test
def first_router_is_dead(lab):
    """Routers have their turns in the order of option 3, or 121, and the one that gives the role stays."""
    for name, first, option in (("eth0", "10.77.0", "3,{0}.9,{0}.1"),
                                ("eth1", "10.78.0", "121,0.0.0.0/0,{0}.9,0.0.0.0/0,{0}.1")):
        lab.link(name, first + ".1/24")
        lab.dnsmasq(name, "--dhcp-option=" + option.format(first), f"--dhcp-host={lab.mac(name)},{first}.60",
                    first=first)
        client = lab.tool("up", "mac=" + lab.mac(name), "keep=600", f"nowhere={first}.9")
        client.await_text(f"gateway={first}.1\n", 20)
        time.sleep(2)
        claim(re.findall("gateway=(.*)", client.text()) == [first + ".9", first + ".1"], client.text())
        claim(f"default via {first}.1 " in lab.show("route"), lab.show("route"))
        client.stop()


@test
def two_stray_servers(lab):
    """The right server is the third to answer."""
    lab.link("eth0", "10.88.0.1/24")
    lab.helper("dhcp_server.py", "seth0", "strays")
    client = lab.tool("up", "keep=600", "nowhere=10.99.")
    claim_soon(client.await_text("address=10.88.0.50/24") < 10, "it has waited for the next round")


@test
def lease_lost_beside_a_stray_server(lab):
    """The second server's lease gave the role and ends. Its next one is the first on the link."""
    lab.link("eth0", "10.88.0.1/24")
    server = lab.helper("dhcp_server.py", "seth0", "stray", "6")
    client = lab.tool("up", "keep=600", "nowhere=10.99.")
    client.await_text("address=10.88.0.50/24")
    server.stop()
    client.await_text("lost=")
    lab.helper("dhcp_server.py", "seth0", "good")
    client.await_text("address=10.88.0.50/24", 30, count=2)


@test
def stray_server_that_refuses(lab):
    """The server that always offers first never gives its lease."""
    lab.link("eth0", "10.88.0.1/24")
    lab.helper("dhcp_server.py", "seth0", "spoiler")
    expect(lab.up(), address="10.88.0.50/24")


@test
def role_over_another_link(lab):
    """The kernel reached the role server by IPv6 over a link that is not the one in use: it becomes that."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", "fd00:77::1/64", mac="52:54:00:12:34:57")
    lab.dnsmasq("eth0")
    lab.start(lab.outside, dnsmasq.command(
        "--enable-ra", "--ra-param=seth1,4", "--dhcp-range=::,constructor:seth1,ra-only,64,10m", link="seth1"), "dnsmasq")
    address = "fd00:77::5054:ff:fe12:3457"
    lab.tool("wake").await_end()
    until("an address by the router", lambda: f"{address}/64 scope global dynamic" in lab.show("address"))
    time.sleep(3)  # it is tentative at first
    client = lab.tool("up", "keep=600", "nowhere=none", "from=" + address)
    client.await_text("\nup\n", count=2)
    expect(client, link="eth1", address=address + "/64")
    claim("10.77.0" not in lab.show("address"), "the old address is still there")


@test
def all_lead_nowhere(lab):
    """Each has its turn, then the boot link's is kept: no flapping, no lease anew."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    servers = [lab.dnsmasq("eth0"), lab.dnsmasq("eth1", first="10.78.0")]
    client = lab.tool("up", "mac=" + lab.mac("eth0"), "keep=600", "nowhere=10.7")
    client.await_text("\nup\n", count=3)
    time.sleep(8)
    claim(client.text().count("\nup\n") == 3, client.text())
    expect(client, link="eth0", gateway=OWN)
    for server in servers:
        said = server.log() + server.text()
        claim(said.count("DHCPACK(") == 1, said)


@test
def static_ipv6(lab):
    lab.link("eth0", "2001:db8::1/64")
    expect(lab.up("ip=[2001:db8::7]::[2001:db8::1]:64::eth0:none"), address="2001:db8::7/64",
           gateway="2001:db8::1")
    claim(lab.reaches("2001:db8::1"), "the server cannot be reached")


@test
def static_ipv6_by_a_link_local_router(lab):
    """As hosting companies write it."""
    lab.link("eth0", "fe80::1/64")
    run("ip", "-n", lab.outside, "address", "add", "2001:db8:9::1/128", "dev", "lo")
    run("ip", "-n", lab.outside, "route", "add", "2001:db8::/64", "dev", "seth0")
    expect(lab.up("ip=[2001:db8::7]::[fe80::1]:64::eth0:none"), address="2001:db8::7/64", gateway="fe80::1")
    claim(lab.reaches("2001:db8:9::1"), lab.show("-6", "route"))


@test
def dhcp_with_servers_of_the_command_line(lab):
    """What ip=...:dhcp names goes before the lease."""
    lab.link("eth0", OWN + "/24")
    lab.dnsmasq("eth0", f"--dhcp-option=6,{OWN}")
    expect(lab.up("ip=::::node9:eth0:dhcp:192.0.2.53"), hostname="node9", dns="192.0.2.53",
           gateway=OWN)


@test
def network_off(lab):
    lab.link("eth0", OWN + "/24")
    expect(lab.up("ip=off"), known="0")
    claim("UP" not in lab.show("-br", "link", "show", "eth0").split("<")[1], "the link was set up")


@test
def router_advertisement(lab):
    """No DHCPv4 server: the kernel's address, its router and the RDNSS option do."""
    lab.link("eth0", "fd00:77::1/64")
    lab.start(lab.outside, dnsmasq.command(
        "--enable-ra", "--ra-param=seth0,4", "--dhcp-range=::,constructor:seth0,ra-only,64,10m",
        "--dhcp-option=option6:dns-server,[fd00:77::53]", link="seth0"), "dnsmasq")
    started = time.monotonic()
    client = lab.up("ra=9000")
    claim(time.monotonic() - started > 8.5, "it did not wait for DHCPv4")
    values = client.values()
    claim(values["address"].startswith("fd00:77::") and values["address"].endswith("/64"), values["address"])
    claim(values["gateway"].startswith("fe80::"), values["gateway"])
    claim(values["dns"] == "fd00:77::53", f"dns is {values['dns']!r}")
    claim("nameserver fd00:77::53" in lab.resolver(), "no resolver")


@test
def router_advertisement_asked_for(lab):
    """ip=auto6 sends no DISCOVER and waits for no grace."""
    lab.link("eth0", "fd00:77::1/64")
    lab.start(lab.outside, dnsmasq.command(
        "--enable-ra", "--ra-param=seth0,4", "--dhcp-range=::,constructor:seth0,ra-only,64,10m", link="seth0"), "dnsmasq")
    client = lab.up("ip=auto6")
    claim(client.values()["address"].startswith("fd00:77::"), "no address")
    claim("tentative" not in lab.show("-6", "address", "show", "scope", "global"),
          "taken before duplicate address detection was over")


def router(lab, name, every, *options):
    """Advertises the IPv6 prefix of that link every so many seconds; no DHCP."""
    return lab.start(lab.outside, dnsmasq.command(
        "--enable-ra", f"--ra-param=s{name},{every}", f"--dhcp-range=::,constructor:s{name},ra-only,64,10m",
        *options, link=f"s{name}"),
        "dnsmasq")


@test
def dhcp_before_a_router_after_a_late_carrier(lab):
    """The patience with DHCP begins with the carrier, not with the boot."""
    lab.link("eth0", OWN + "/24", carrier=False)
    run("ip", "-n", lab.outside, "address", "add", "fd00:77::1/64", "dev", "seth0", "nodad")
    router(lab, "eth0", 4)
    client = lab.tool("up", "ra=20000")
    client.await_text("does not give up", count=2)  # said every 10 s
    lab.carrier("eth0", True)
    time.sleep(6)  # the address of the router's prefix is usable by now
    lab.dnsmasq("eth0")
    client.await_text("\nup\n")
    expect(client, gateway=OWN)


@test
def dhcp_that_answers_after_a_router(lab):
    """A machine that has only IPv6 goes over to DHCPv4 as soon as there is a server."""
    lab.link("eth0", "fd00:77::1/64")
    router(lab, "eth0", 4)
    client = lab.up("ra=2000", "keep=600")
    claim(client.values()["address"].startswith("fd00:77::"), client.text())
    run("ip", "-n", lab.outside, "address", "add", OWN + "/24", "dev", "seth0")
    lab.dnsmasq("eth0", f"--dhcp-option=6,{OWN}")
    client.await_text("\nup\n", count=2)
    expect(client, gateway=OWN, dns=OWN)
    claim("lost" not in client.text(), client.text())
    claim("fd00:77::" in lab.show("-6", "address"), "the address of the router's prefix went")


@test
def two_routers_of_which_one_leads_nowhere(lab):
    """The kernel has both as default routes: what counts is that of the link in use."""
    lab.link("eth0", "fd00:77::1/64")
    lab.link("eth1", "fd00:78::1/64")
    for name in ("eth0", "eth1"):
        router(lab, name, 4)

    def way():
        return re.search(r" dev (\w+)", lab.show("route", "get", "2001:db8::1")).group(1)

    client = lab.tool("up", "ip=auto6", "mac=" + lab.mac("eth0"), BOOT_LINK_FIRST, "keep=600", "nowhere=fd00:77:")
    client.await_text("\nup\n", count=2)
    expect(client, link="eth1")
    claim(way() == "eth1", lab.show("-6", "route"))
    expect(lab.up("ip=auto6", "mac=" + lab.mac("eth0"), BOOT_LINK_FIRST), link="eth0")
    claim(way() == "eth0", lab.show("-6", "route"))


@test
def stray_router_on_the_link(lab):
    """It was heard first, and leads nowhere."""
    lab.link("eth0", "fd00:77::1/64")
    lab.tool("wake").await_end()
    lab.show("route", "add", "default", "via", "fe80::bad", "dev", "eth0", "proto", "ra", "metric", "1000")
    router(lab, "eth0", 4)
    client = lab.tool("up", "ip=auto6", "keep=600", "nowhere=fe80::bad")
    client.await_text("gateway=fe80::bad")
    until("the other router", lambda: "fe80::bad" not in lab.show("route", "get", "2001:db8::1"), 20)


def prefix_option(first):
    """For advertise(): a prefix to make addresses of, by its first 32 bits in hex."""
    return f"030440c0{'00000e10' * 2}00000000{first}{'00' * 12}"


@test
def stray_router_with_a_prefix_of_its_own(lab):
    """The address changes with the router."""
    lab.link("eth0", "fd00:77::1/64")
    advertise(lab, options=prefix_option("fd000bad"), source="fe80::bad")
    client = lab.up("ip=auto6", "keep=600", "nowhere=fd00:bad:")
    advertise(lab, options=prefix_option("fd000077"), source="fe80::1")
    client.await_text("address=fd00:77:")
    until("its route", lambda: re.search("via fe80::1 .*src fd00:77:", lab.show("route", "get", "fd00:99::1")))


@test
def sound_routers_take_turns_with_one_address(lab):
    """Both have both prefixes, and the server is down."""
    lab.link("eth0", "fd00:77::1/64")
    for source in ("fe80::1", "fe80::2"):
        advertise(lab, options=prefix_option("fd000077") + prefix_option("fd000078"), source=source)
    client = lab.up("ip=auto6", "keep=600", "nowhere=fd00:")
    client.await_text("gateway=fe80::1")
    client.await_text("gateway=fe80::2")
    time.sleep(2)
    claim(len(set(re.findall("address=.*", client.text()))) == 1, client.text())


@test
def global_server_is_asked_from_the_global_address(lab):
    """The machine's own address is the local one, which came first."""
    lab.link("eth0", "fd00:77::1/64")
    advertise(lab, options=prefix_option("fd000077"), source="fe80::1")
    lab.up("ip=auto6", "keep=600")
    lab.show("address", "add", "2001:db8:1::5/64", "dev", "eth0", "nodad")
    for server, source in (("2001:db8:9::1", "2001:db8:1::5"), ("fd00:99::1", "fd00:77:")):
        claim(f"src {source}" in lab.show("route", "get", server), lab.show("-6", "route"))


@test
def routers_join_and_withdraw_their_names(lab):
    """Two with a server and a search domain each; then one of them says that its own have ended."""
    def names(number, lifetime):
        return advertise(lab, options=prefix_option("fd000077") + f"19030000{lifetime:08x}fd000077{number:024x}"
                         f"1f020000{lifetime:08x}0264{0x30 + number:02x}{'00' * 5}", source=f"fe80::{number}")
    lab.link("eth0", "fd00:77::1/64")
    first = names(1, 600)
    client = lab.up("ip=auto6", "keep=600")
    names(2, 600)
    until("both domains", lambda: "search d1 d2" in lab.resolver())
    time.sleep(1)
    applied = client.text().count("\nup\n")
    time.sleep(2)
    claim(client.text().count("\nup\n") == applied, "it is applied again and again")
    first.stop()
    names(1, 0)
    until("the second one's alone", lambda: lab.resolver().startswith("nameserver fd00:77::2\nsearch d2\n"))


@test
def name_server_of_a_router_that_was_heard_before(lab):
    """The kernel hands name servers on once and keeps none: a later process asks the router again."""
    lab.link("eth0", "fd00:77::1/64")
    router(lab, "eth0", 600, "--dhcp-option=option6:dns-server,[fd00:77::53]")
    lab.up("ra=1000")
    expect(lab.up("ra=1000"), dns="fd00:77::53")


@test
def name_server_of_a_router_beside_a_lease(lab):
    """DHCPv4 gives the address alone."""
    lab.link("eth0", OWN + "/24")
    run("ip", "-n", lab.outside, "address", "add", "fd00:77::1/64", "dev", "seth0", "nodad")
    router(lab, "eth0", 600, "--dhcp-option=option6:dns-server,[fd00:77::53]")
    lab.dnsmasq("eth0", "--dhcp-option=6")
    lab.up("keep=600").await_text("dns=fd00:77::53")
    claim("nameserver fd00:77::53" in lab.resolver() and "10.77.0" in lab.show("address"), lab.resolver())


@test
def name_server_on_the_link_itself(lab):
    """A link-local name server is of no use without its link."""
    lab.link("eth0", "fd00:77::1/64")
    router(lab, "eth0", 4, "--dhcp-option=option6:dns-server,[fe80::]")
    lab.up("ip=auto6")
    claim(re.match(r"nameserver fe80::[0-9a-f:]+%eth0\n", lab.resolver()), lab.resolver())


@test
def two_routers_with_name_servers(lab):
    """Each link has its own, whichever spoke last; and a change comes into effect."""
    options = "--dhcp-option=option6:dns-server,[fd00:{}::{}]"
    lab.link("eth0", "fd00:77::1/64")
    lab.link("eth1", "fd00:78::1/64")
    first = router(lab, "eth0", 4, options.format(77, 53))
    router(lab, "eth1", 4, options.format(78, 53))
    client = lab.up("ip=auto6", "mac=" + lab.mac("eth0"), BOOT_LINK_FIRST, "keep=600")
    expect(client, link="eth0", dns="fd00:77::53")
    first.stop()
    router(lab, "eth0", 4, options.format(77, 54))
    client.await_text("dns=fd00:77::54")
    claim("nameserver fd00:77::54" in lab.resolver(), lab.resolver())


@test
def prefix_that_is_given_up(lab):
    """A site that moves to new addresses still advertises the old ones, as deprecated."""
    lab.link("eth0", "fd00:77::1/64")
    run("ip", "-n", lab.outside, "address", "add", "fd00:66::1/64", "dev", "seth0", "nodad", "preferred_lft", "0")
    lab.start(lab.outside, dnsmasq.command(
        "--enable-ra", "--ra-param=seth0,4", "--dhcp-range=fd00:66::,ra-only,64,deprecated",
        "--dhcp-range=fd00:77::,ra-only,64,10m", link="seth0"), "dnsmasq")
    claim(lab.up("ip=auto6").values()["address"].startswith("fd00:77::"), lab.show("-6", "address"))


@test
def router_that_starts_late(lab):
    """The kernel has stopped to ask for one by then."""
    lab.link("eth0", "fd00:77::1/64")
    client = lab.tool("up", "ip=auto6")
    client.await_text("waiting for a router advertisement on eth0")
    time.sleep(8)
    router(lab, "eth0", 600)
    claim_soon(client.await_text("\nup\n") < 15, "no router was asked again")


@test
def router_that_falls_silent(lab):
    """Its lifetime of 20 s ends, and with it the default route; when it speaks again all is well."""
    lab.link("eth0", "fd00:77::1/64")
    silent = router(lab, "eth0", "4,20")
    client = lab.up("ip=auto6", "patience=4000", "keep=600")
    silent.stop()
    client.await_text("lost=the network on eth0 is lost: no router advertises it any more")
    router(lab, "eth0", "4,20")
    client.await_text("\nup\n", count=2)


@test
def router_that_does_not_forward(lab):
    """A server that advertises itself and answers its neighbours as a host: the kernel drops its default route
    then, for up to 10 minutes. It is there still."""
    lab.link("eth0", "fd00:77::1/64")
    router(lab, "eth0", 600)
    client = lab.up("ip=auto6", "patience=8000", "keep=600")
    gateway = client.values()["gateway"]
    lladdr = run("ip", "netns", "exec", lab.outside, "cat", "/sys/class/net/seth0/address").strip()
    monitor = lab.start(lab.inside, ["ip", "-6", "monitor", "route"], "monitor")
    for _ in range(2):
        time.sleep(1)
        lab.show("neighbour", "change", gateway, "lladdr", lladdr, "dev", "eth0", "nud", "probe", "router")
        time.sleep(9)
    claim("Deleted default" in monitor.text(), monitor.text())
    claim("lost" not in client.text(), client.text())
    claim("proto ra" in lab.show("-6", "route", "show", "default"), monitor.text())


def advertise(lab, flags=0, options="", source="::"):
    """A router on eth0 that says what dnsmasq cannot; options are in hex (RFC 4861 4.2)."""
    if source != "::":
        run("ip", "-n", lab.outside, "address", "replace", source + "/64", "dev", "seth0", "nodad")
    return lab.start(lab.outside, ["python3", "-c", f"""import contextlib, socket, time
out = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
out.bind(('{source}', 0, 0, socket.if_nametoindex('seth0')))
out.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
out.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_LOOP, 0)
while not time.sleep(0.5):
    with contextlib.suppress(OSError):
        out.sendto(bytes.fromhex('8600000040{flags:02x}0708{'00' * 8}{options}'),
                   ('ff02::1', 0, 0, socket.if_nametoindex('seth0')))"""], "router")


def dhcp6(lab, ranges, *options):
    """Advertises a prefix from which machines make no address of their own, and leases addresses of it."""
    return lab.start(lab.outside, dnsmasq.command(
        "--enable-ra", "--ra-param=seth0,4", "--log-dhcp", f"--dhcp-range={ranges}", *options, link="seth0",
        leases=f"{lab.folder}/leases6"), "dnsmasq")


@test
def addresses_by_dhcp6_alone(lab):
    """The routers say so; the prefix of the link is theirs, and the lease is renewed."""
    lab.link("eth0", "fd00:77::1/64")
    server = dhcp6(lab, "fd00:77::50,fd00:77::50,64,2m", "--dhcp-option=option6:dns-server,[fd00:77::53]",
                   "--dhcp-option=option6:domain-search,a.example,b.example",
                   "--dhcp-option=option6:ntp-server,[fd00:77::7b]")
    client = lab.up("keep=600")
    expect(client, address="fd00:77::50/128", dns="fd00:77::53", ntp="fd00:77::7b")
    claim(client.values()["gateway"].startswith("fe80::"), "no router")
    claim("search a.example b.example" in lab.resolver(), lab.resolver())
    claim(lab.reaches("fd00:77::1"), "the prefix is not on the link")
    server.await_text("DHCPREBIND", seconds=90)
    claim("lost" not in client.text(), client.text())


@test
def dhcp6_lease_that_ends_while_a_step_blocks(lab):
    """An address that has run out is no duplicate: a server gives a declined one to nobody for a day."""
    lab.link("eth0", "fe80::1/64")
    server = lab.helper("dhcp6_server.py", "seth0")
    client = lab.up("ip=dhcp6", "keep=600")
    client.child.send_signal(signal.SIGSTOP)
    until("the end of the lease", lambda: "fd00:77::50" not in lab.show("address"))
    client.child.send_signal(signal.SIGCONT)
    until("the address again", lambda: "fd00:77::50" in lab.show("address"))
    claim("DECLINE" not in server.text(), client.log())


@test
def servers_by_dhcp6(lab):
    """Addresses are the machine's own; only DHCPv6 knows the name servers."""
    lab.link("eth0", "fd00:77::1/64")
    dhcp6(lab, "::,constructor:seth0,ra-stateless,64,10m", "--dhcp-option=option6:ntp-server,[fd00:77::7b]")
    client = lab.up("ip=auto6")
    claim(client.values()["address"].endswith("/64"), client.text())
    expect(client, ntp="fd00:77::7b")


@test
def ipv6_alone_on_request(lab):
    """ip=dhcp6 asks no DHCPv4 server, though there is one."""
    lab.link("eth0", OWN + "/24")
    run("ip", "-n", lab.outside, "address", "add", "fd00:77::1/64", "dev", "seth0", "nodad")
    server = lab.dnsmasq("eth0")
    router(lab, "eth0", 4)
    client = lab.up("ip=dhcp6")
    claim(client.values()["address"].startswith("fd00:77::"), client.text())
    claim("DHCPDISCOVER" not in server.log() + server.text(), server.log())


@test
def dhcp6_that_no_router_names(lab):
    """The router has neither the flag for DHCPv6 nor a prefix; firmware and dracut ask all the same."""
    lab.link("eth0", "fd00:77::1/64")
    lab.start(lab.outside, dnsmasq.command(
        "--interface=seth0", "--dhcp-range=fd00:77::50,fd00:77::50,64", leases=f"{lab.folder}/leases6"), "dnsmasq")
    advertise(lab)
    claim(lab.up(seconds=30).values()["address"].startswith("fd00:77::50/"), "no address by DHCPv6")


@test
def router_with_a_route_and_a_name_server_beside_dhcp6(lab):
    """Either of the two name servers may be the one that answers."""
    lab.link("eth0", "fd00:77::1/64")
    lab.start(lab.outside, dnsmasq.command(
        "--interface=seth0", "--dhcp-range=fd00:77::50,fd00:77::50,64",
        "--dhcp-option=option6:dns-server,[fd00:77::9]", leases=f"{lab.folder}/leases6"), "dnsmasq")
    setting = lab.root + "/proc/sys/net/ipv6/conf/eth0/accept_ra_rt_info_max_plen"
    os.makedirs(os.path.dirname(setting))
    run("touch", setting)
    advertise(lab, 0x80, "1903000000000708fd000077000000000000000000000001")
    lab.tool("up", "keep=600").await_text("dns=fd00:77::9 fd00:77::1\n", 30)
    claim(run("cat", setting).strip() == "128", "the kernel is not told to take a router's routes")


@test
def dhcp6_server_for_others(lab):
    """It ignores this machine, whose own address will do."""
    lab.link("eth0", "fd00:77::1/64")
    dhcp6(lab, "::50,::99,constructor:seth0,slaac,64,1h", "--dhcp-ignore=tag:!known")
    claim(lab.up().values()["address"].endswith("/64"), "no address of its own")


@test
def neighbours_by_the_router_alone(lab):
    """Isolated ports: the prefix is not on the link."""
    lab.link("eth0", "fd00:77::1/64")
    dhcp6(lab, "::,constructor:seth0,ra-only,off-link,64,10m")
    claim(lab.up("ip=auto6").values()["gateway"].startswith("fe80::"), "no router")
    claim(" via fe80::" in lab.show("route", "get", "fd00:77::5"), lab.show("-6", "route"))


@test
def dhcp6_server_without_an_address(lab):
    """It answers, and has none for this machine until an operator adds it."""
    lab.link("eth0", "fd00:77::1/64")
    server = dhcp6(lab, "fd00:77::,static,64,2m")
    client = lab.tool("up")
    client.await_text("the DHCPv6 server refused: 'no addresses available'")
    server.stop()
    dhcp6(lab, "fd00:77::50,fd00:77::50,64,2m")
    client.await_text("\nup\n")
    expect(client, address="fd00:77::50/128")


@test
def ipv6_before_a_slow_dhcp_server(lab):
    """The role can be asked for at once; who would tell others the node's address waits for the lease."""
    lab.link("eth0", "fd00:77::1/64")
    run("ip", "-n", lab.outside, "address", "add", OWN + "/24", "dev", "seth0")
    router(lab, "eth0", 4)
    client = lab.up("keep=600")
    claim(client.values()["address"].startswith("fd00:77::"), client.text())
    claim_soon(client.values()["lease_due"] == "1", client.text() + client.log())
    lab.dnsmasq("eth0")  # only now, so that its lease cannot overtake a late router advertisement
    client.await_text("\nup\n", count=2)
    expect(client, gateway=OWN)


@test
def dhcp_says_that_ipv6_will_do(lab):
    """Option 108: no IPv4 address is taken or waited for, unless there is no IPv6."""
    lab.link("eth0", OWN + "/24")
    lab.dnsmasq("eth0", "--dhcp-option=108,0:0:7:8")
    expect(lab.up(), gateway=OWN)
    run("ip", "-n", lab.outside, "address", "add", "fd00:77::1/64", "dev", "seth0", "nodad")
    router(lab, "eth0", 4)
    until("no address", lambda: re.search(r"fd00:77::(?!.*tentative)", lab.show("-6", "address")))
    client = lab.up("keep=20")
    expect(client, lease_due="0")
    claim(client.values()["address"].startswith("fd00:77::"), client.text())
    client.await_end()
    claim(client.text().count("\nup\n") == 1, client.text())


@test
def ipv6_that_should_do_and_does_not(lab):
    """Option 108, and the role's server has IPv4 alone."""
    lab.link("eth0", OWN + "/24")
    run("ip", "-n", lab.outside, "address", "add", "fd00:77::1/64", "dev", "seth0", "nodad")
    router(lab, "eth0", 4)
    lab.dnsmasq("eth0", "--dhcp-option=108,00:00:07:08")
    lab.tool("wake").await_end()
    until("no address", lambda: re.search(r"fd00:77::(?!.*tentative)", lab.show("-6", "address")))
    client = lab.tool("up", "keep=600", "nowhere=fd00:")
    client.await_text("address=fd00:77::", 30)
    client.await_text("address=10.77.0.", 30)


@test
def network_after_the_end_of_the_wait(lab):
    """A prepared machine that waited in vain goes on asking beside its other work."""
    lab.link("eth0", OWN + "/24", carrier=False)
    lab.dnsmasq("eth0")
    client = lab.tool("up", "timeout=2000", "keep=600")
    client.await_text("error=E_TIMEOUT no network: waited 2 s for carrier on eth0")
    lab.carrier("eth0", True)
    client.await_text("\nup\n")
    expect(client, gateway=OWN)


@test
def worker_that_starts_again(lab):
    """A second net_up() of another process finds the links as the first left them."""
    lab.link("eth0", OWN + "/24")
    lab.dnsmasq("eth0")
    first = lab.up().values()["address"]
    run("ip", "-n", lab.inside, "address", "add", "10.66.0.1/24", "dev", "eth0")
    second = lab.up().values()["address"]
    claim(first == second, f"{first} became {second}")
    claim(lab.show("-4", "address", "show", "eth0").count("inet ") == 1, "a stale address stayed")


@test
def links_are_woken(lab):
    """All are up at once, without a wait; net_up() takes it from there."""
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", carrier=False)
    lab.dnsmasq("eth0")
    claim(lab.tool("wake").await_end() == 0, "it failed")
    for name in ("eth0", "eth1"):
        claim("UP" in lab.show("-br", "link", "show", name).split("<")[1], f"{name} is not up")
    expect(lab.up(), link="eth0")


@test
def dhcp_offers_no_address_where_ipv6_will_do(lab):
    """Option 108 as RFC 8925 has it, with 0.0.0.0. There is no IPv6, so the agent asks without the option."""
    lab.link("eth0", "10.88.0.1/24")
    client = lab.tool("up")
    time.sleep(1)  # the offer is the first frame of a port that opens late
    lab.helper("dhcp_server.py", "seth0", "ipv6").await_text("DISCOVER")
    claim(client.await_text("\nup\n", 20) > 3, "IPv6 had no time")
    expect(client, address="10.88.0.50/24")


@test
def down_leaves_nothing(lab):
    lab.link("eth0", OWN + "/24")
    lab.link("eth1", OTHER + "/24")
    lab.dnsmasq("eth0", "--dhcp-option=121,0.0.0.0/0,10.77.0.1,10.9.0.0/16,10.77.0.2")
    lab.up("mac=" + lab.mac("eth0"))
    run("ip", "-n", lab.inside, "address", "add", "2001:db8::9/64", "dev", "eth1")
    claim(lab.tool("down").await_end() == 0, "it failed")
    left = lab.show("-br", "address").splitlines()
    for line in left:
        if line.startswith("eth"):
            words = line.split()
            claim(words[1] == "DOWN" and len(words) == 2, f"left: {line}")
    for family in ("-4", "-6"):
        routes = lab.show(family, "route", "show", "table", "all")
        claim("eth" not in routes, f"routes are left:\n{routes}")


def sync(lab, *words):
    client = lab.tool("sync", *words)
    client.await_end()
    return client


def time_lab(lab, *modes):
    """Servers 10.77.0.1, .2, ... with those modes; returns their addresses."""
    lab.link("eth0", OWN + "/24")
    servers = []
    for number, mode in enumerate(modes, 1):
        address = f"10.77.0.{number}"
        if number > 1:
            run("ip", "-n", lab.outside, "address", "add", address + "/24", "dev", "seth0")
        lab.helper("sntp_server.py", address, *mode.split())
        servers.append(address)
    lab.up(f"ip=10.77.0.9:::24::eth0:none")
    return servers


def floor():
    return str(int(time.time()) - 86400)


@test
def time_of_a_good_server(lab):
    servers = time_lab(lab, f"good {int(time.time()) + 1000}")
    before = time.time()
    client = sync(lab, floor(), *servers)
    expect(client, server="10.77.0.1", stratum="2", stepped="1")
    skew = int(client.values()["skew_ms"])
    claim_soon(980000 < skew < 1001000, f"skew is {skew} ms")
    stepped = float(client.values()["clock_settime"].split(",")[1])
    claim(before - 1 < stepped - skew / 1000 < time.time() + 1, f"set to {stepped}")


@test
def time_that_is_right_already(lab):
    servers = time_lab(lab, "good")
    # A busy host delays question or answer by more than the 50 ms now and then.
    clients = [sync(lab, floor(), *servers) for _ in range(5)]
    claim(any("stepped=0" in c.text() and "clock_settime" not in c.text() for c in clients),
          "the clock was set: " + clients[0].text())


@test
def lying_refusing_and_good_server(lab):
    """A date before the floor, a kiss-o'-death: the third server is believed."""
    servers = time_lab(lab, "good 86400", "kiss", f"good {int(time.time()) + 50}")
    expect(sync(lab, floor(), *servers), server="10.77.0.3", stepped="1")


@test
def servers_that_are_no_use(lab):
    servers = time_lab(lab, f"good {int(time.time()) + 16 * 31557600}", "kiss", "unsync")
    client = sync(lab, floor(), *servers)
    error = client.values().get("error", "")
    for part in ("10.77.0.1: it says 20", "not credible", "10.77.0.2: it refuses (kiss-o'-death RATE)",
                 "10.77.0.3: it is not synchronised", "option 42"):
        claim(part in error, f"no '{part}' in {error!r}")
    claim("clock_settime" not in client.text(), "the clock was set")


@test
def a_refusing_server_is_asked_once(lab):
    lab.link("eth0", OWN + "/24")
    server = lab.helper("sntp_server.py", OWN, "kiss")
    lab.up("ip=10.77.0.9:::24::eth0:none")
    sync(lab, floor(), OWN)
    claim(server.text().count("asked") == 1, server.text())


@test
def spoofed_short_and_unsure(lab):
    """A wrong origin timestamp is passed over; short and unsure answers are no time."""
    servers = time_lab(lab, "unsure", "short", f"spoof {int(time.time()) + 60}")
    started = time.monotonic()
    client = sync(lab, floor(), *servers)
    expect(client, server="10.77.0.3")
    claim(int(client.values()["skew_ms"]) < 61000, "the spoofed answer was believed")
    claim_soon(time.monotonic() - started < 8, "bounded waits took too long")


@test
def silent_and_closed_servers(lab):
    servers = time_lab(lab, "silent")
    started = time.monotonic()
    client = sync(lab, floor(), *servers, "10.77.0.1:", "not-a-name.invalid")
    error = client.values().get("error", "")
    claim("10.77.0.1: no answer" in error and "is not resolved" in error, error)
    claim_soon(time.monotonic() - started < 20, "longer than its bound")


@test
def silent_servers_cost_one_wait(lab):
    """All are asked at once: seven that a firewall hides delay the eighth no more than one does."""
    servers = time_lab(lab, f"good {int(time.time()) + 1000}")
    started = time.monotonic()
    expect(sync(lab, floor(), *(f"10.77.0.{n}" for n in range(90, 97)), *servers), server="10.77.0.1", stepped="1")
    claim_soon(time.monotonic() - started < 4, "the waits add up")


@test
def the_order_of_servers_counts(lab):
    """The second one is quicker, and wrong."""
    now = int(time.time())
    servers = time_lab(lab, f"slow {now + 1000}", f"good {now + 90000}")
    expect(sync(lab, floor(), *servers), server="10.77.0.1", stepped="1")


@test
def era_after_2036(lab):
    """NTP seconds have wrapped; with a floor of 2039 the date is 2039 again."""
    servers = time_lab(lab, f"good {YEAR_2039 + 5000}")
    client = sync(lab, str(YEAR_2039), *servers)
    expect(client, stepped="1")
    second = float(client.values()["clock_settime"].split(",")[1])
    claim_soon(abs(second - YEAR_2039 - 5000) < 2, f"set to {second}")


@test
def clock_floor(lab):
    now = int(time.time())
    for seconds, change, is_set in ((now + 3600, "1", True), (now - 3600, "0", False),
                                    (now - 16 * 31557600, "2", True), (now - 14 * 31557600, "0", False)):
        client = lab.tool("floor", str(seconds))
        claim(client.await_end() == 0, client.text())
        expect(client, change=change)
        claim((f"clock_settime=0,{seconds}.000" in client.text()) == is_set, client.text())


def run_one(function):
    for tries_left in reversed(range(TRIES)):
        try:
            with Lab() as lab:
                return function(lab)
        except Late:
            if not tries_left:
                raise


def lacking():
    """Why nothing can run here, or None."""
    if os.geteuid() != 0:
        return "needs root for network namespaces"
    for program in ("ip", "dnsmasq", "ovs-vswitchd", "lldpd"):
        if not shutil.which(program):
            return f"needs {program}"
    if not os.access(TOOL, os.X_OK):
        sys.exit(f"tests/net/run.py: no {TOOL}; run `make test-programs` first")
    return None


def main():
    chosen = [t for t in TESTS if len(sys.argv) == 1 or t.__name__ in sys.argv[1:]]
    why = lacking()
    tally.require(not why, why, len(chosen))
    # They wait more than they work; the slow ones start first as written above.
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda function: tally.call(function.__name__, run_one, function), chosen))
    tally.finish()


if __name__ == "__main__":
    main()
