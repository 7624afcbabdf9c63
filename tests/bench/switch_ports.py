# SPDX-License-Identifier: MIT
"""How long the agent takes to get an address on ports that are closed at first, in the namespaces of tests/net."""
import importlib.util
import os
import time

import rows

LAB = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "net", "lab.py")
RUNS = 3
LACP_S = 2  # how-to/switch-ports.md
# Max Age and twice Forward Delay, by the defaults of 802.1D. The bridge here spends all of it as Forward Delay.
SPANNING_TREE_S = 50


def _behind_lacp(network, options):
    with network.Lab() as lab:
        for name in ("eth0", "eth1"):
            lab.link(name)
        lab.switch("switch", "add-bond switch lag seth0 seth1 bond_mode=balance-tcp " + options)
        lab.dnsmasq("switch")
        return lab.tool("up").await_text("\nup\n")


def _behind_spanning_tree(network):
    with network.Lab() as lab:
        lab.link("eth0")
        for words in (f"link add sbr type bridge stp_state 1 forward_delay {SPANNING_TREE_S * 50}",
                      "link set seth0 master sbr", "link set sbr up", "address add 10.77.0.1/24 dev sbr"):
            network.run("ip", "-n", lab.outside, *words.split())
        lab.dnsmasq("br")
        time.sleep(1.1)  # the kernel tells the bridge of a new carrier once in a second
        return lab.tool("up").await_text("\nup\n")


def port_rows(build):
    """Seconds from the start of the network to its address, against the time for which the port may be closed."""
    if os.geteuid():
        return [rows.Row("to an address on closed ports", "needs root")]
    os.environ["NETTOOL"] = os.path.join(build, "musl", "net", "nettool")
    spec = importlib.util.spec_from_file_location("network_lab", LAB)  # tests/cluster has a lab.py too
    network = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(network)
    result = [rows.paired(f"to an address, LACP {mode} and {rate}",
                          [_behind_lacp(network, f"lacp={mode} other_config:lacp-time={rate}") for _ in range(RUNS)],
                          [LACP_S] * RUNS, "s")
              for mode in ("active", "passive") for rate in ("fast", "slow")]
    return result + [rows.paired("to an address, spanning tree", [_behind_spanning_tree(network)],
                                 [SPANNING_TREE_S], "s")]
