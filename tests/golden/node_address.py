#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Which address does a node get, by the network configuration of its installed OS?

Each case is prepared twice: as a worker, whose kubelet gets --node-ip, and as the first control plane of a
cluster, which writes its address into etcd, certificates and static pods. No Kubernetes is needed, because
the bootstrap stops where it would fetch its credential.

  node_address.py STEP_RUN [CASE...]
"""
import pathlib
import re
import subprocess
import sys
import tempfile

from testrig import tally

MAC = "52:54:00:12:34:56"  # of enp0s3, which the machine booted from; enp0s4 is another NIC
OWN_MAC = "52:54:00:aa:bb:cc"  # that the OS gives to a NIC
V4, V6 = "192.0.2.7", "2001:db8::7"  # leases
FACTS = f"""target.known=true
target.network_manager={{manager}}
nic.0.name=eth0
nic.0.mac={MAC}
nic.0.bdf=0000:00:03.0
nic.1.name=eth1
nic.1.mac=52:54:00:12:34:57
nic.1.bdf=0000:00:04.0
"""
LEASE = f"""lease.known=true
lease.link=eth0
lease.mac={MAC}
lease.address={{lease}}
lease.prefix_len={{prefix}}
lease.gateway={{gateway}}
"""
CLIENT_ID = f"lease.client_id=01{MAC.replace(':', '')}\n"
PIN = "sha256:" + "0123456789abcdef" * 4
ROLE = f"""apiVersion: promenade/v1
kind: Role
name: node-07
match: {{{{mac: "{MAC}"}}}}
node:
  pinAddress: {{pin}}
  kubelet: {{{{binary: /usr/bin/kubelet, extraArgs: {{{{{{args}}}}}}}}}}
"""
CLUSTER = f"""cluster:
  action: bootstrap
  role: control-plane
  version: "1.36.2"
  endpoint: https://api.example:6443
  credential: {{{{url: "https://prov.example/node-07.json"}}}}
  exposeCAKeys: true
  caCertHashes: ["{PIN}"]
{{more}}"""

# What a control plane says where the OS's address is not certain.
LIKELY = f"made with the address {V4}, but the installed OS may get another one"
UNKNOWN = "neither a lease nor the installed OS's network configuration tells it; add cluster.advertiseAddress"


def networkd(*files):
    return {f"etc/systemd/network/{at}.network": text for at, text in enumerate(files, 10)}


def netplan(ethernets, more=""):
    return {"etc/netplan/50-cloud-init.yaml": f"network: {{version: 2, ethernets: {{{ethernets}}}{more}}}\n"}


def keyfiles(*files):
    return {f"etc/NetworkManager/system-connections/{at}.nmconnection": f"[connection]\nid={at}\n{text}"
            for at, text in enumerate(files)}


def interfaces(text):
    return {"etc/network/interfaces": "auto lo\niface lo inet loopback\n" + text}


def network(ethernets):
    return {"network": f"network: {{ethernets: {{{ethernets}}}}}\n"}


NIC = "[Match]\nName=enp0s3\n[Network]\n"
ETHERNET = "type=ethernet\ninterface-name=enp0s3\n"
BOND = ", bonds: {{bond0: {{interfaces: [enp0s3, enp0s4], {}}}}}"
VLAN = ", vlans: {{vlan10: {{id: 10, link: enp0s3, {}}}}}"
STORAGE = network("enp0s4: {addresses: [10.0.0.17/24]}")

# name: (manager, files of the OS, --node-ip or None, what the control plane says: "" for that address, settings)
CASES = {
    # The OS asks for DHCP as the initramfs did.
    "dhcp-networkd": ("networkd", networkd("[Match]\nName=en*\n[Network]\nDHCP=yes\n"), V4),
    "dhcp-netplan": ("netplan", netplan("enp0s3: {dhcp4: true}"), V4),
    "dhcp-networkmanager": ("networkmanager", {}, V4),
    "dhcp-ifupdown": ("ifupdown", interfaces("allow-hotplug enp0s3\niface enp0s3 inet dhcp\n"), V4),
    # It asks with another client identifier.
    "unpinned-networkd": ("networkd", networkd("[Match]\nName=en*\n[Network]\nDHCP=yes\n"), None, LIKELY, {"pin": "false"}),
    "unpinned-netplan": ("netplan", netplan("enp0s3: {dhcp4: true}"), None, LIKELY, {"pin": "false"}),
    "unpinned-networkmanager": ("networkmanager", {}, None, LIKELY, {"pin": "false"}),
    "unpinned-static": ("networkd", networkd(NIC + "Address=192.0.2.17/24\n"), "192.0.2.17", "", {"pin": "false"}),
    # A DHCP server sees another machine, because the OS gives the NIC another MAC.
    "mac-networkd": ("networkd", networkd(NIC + f"DHCP=yes\n[Link]\nMACAddress={OWN_MAC}\n"), None, LIKELY),
    "mac-netplan": ("netplan", netplan(f"enp0s3: {{dhcp4: true, macaddress: '{OWN_MAC}'}}"), None, LIKELY),
    "mac-networkmanager": ("networkmanager", keyfiles(
        ETHERNET + f"[ethernet]\ncloned-mac-address={OWN_MAC}\n[ipv4]\nmethod=auto\n"), None, LIKELY),
    "mac-preserved": ("networkmanager", keyfiles(
        ETHERNET + "[ethernet]\ncloned-mac-address=preserve\n[ipv4]\nmethod=auto\n"), V4),
    "mac-rhel-8": ("networkmanager", {"etc/sysconfig/network-scripts/ifcfg-enp0s3":
                                      f"DEVICE=enp0s3\nBOOTPROTO=dhcp\nONBOOT=yes\nMACADDR={OWN_MAC}\n"}, None, LIKELY),
    "mac-ifupdown": ("ifupdown", interfaces(f"auto enp0s3\niface enp0s3 inet dhcp\n  hwaddress ether {OWN_MAC}\n"), None, LIKELY),
    "mac-same": ("ifupdown", interfaces(f"auto enp0s3\niface enp0s3 inet dhcp\n  hwaddress ether {MAC}\n"), V4),
    # What the managers make of several files and lines.
    "address-taken-back": ("networkd", {
        **networkd(NIC + "Address=192.0.2.16/24\n"),
        "etc/systemd/network/10.network.d/new.conf": "[Network]\nAddress=\nAddress=192.0.2.18/24\n"}, "192.0.2.18"),
    "masked-file": ("networkd", {
        "usr/lib/systemd/network/05-vendor.network": "[Match]\nName=en*\n[Network]\nDHCP=yes\n",
        "etc/systemd/network/05-vendor.network": "", **networkd(NIC + "Address=192.0.2.17/24\n")}, "192.0.2.17"),
    "names-add-up": ("networkd", networkd("[Match]\nName=enp0s4\nName=enp0s3\n[Network]\nDHCP=yes\n"), V4),
    "two-profiles": ("networkmanager", keyfiles(
        ETHERNET + "[ipv4]\nmethod=auto\n",
        ETHERNET + "autoconnect-priority=10\n[ipv4]\nmethod=manual\naddress1=192.0.2.17/24\n"), None, LIKELY),
    "continued-lines": ("ifupdown", interfaces(
        "auto \\\n  enp0s3\niface enp0s3 inet \\\n  static\n  address \\\n  192.0.2.17/24\n"), "192.0.2.17"),
    "vrf": ("netplan", netplan("enp0s3: {dhcp4: true}", ", vrfs: {mgmt: {table: 10, interfaces: [enp0s3]}}"), V4),
    # A fixed address of the same network.
    "same-networkd": ("networkd", networkd("[Match]\nName=en*\n[Network]\nAddress=192.0.2.17/24\n"), "192.0.2.17"),
    "same-netplan": ("netplan", netplan("enp0s3: {addresses: [192.0.2.17/24]}"), "192.0.2.17"),
    "same-networkmanager": ("networkmanager", keyfiles(
        ETHERNET + "[ipv4]\nmethod=manual\naddress1=192.0.2.17/24,192.0.2.1\n"), "192.0.2.17"),
    "same-ifupdown": ("ifupdown", interfaces("auto enp0s3\niface enp0s3 inet static\n  address 192.0.2.17/24\n"), "192.0.2.17"),
    # Of another network, or on another NIC.
    "other-by-mac": ("networkd", networkd(f"[Match]\nMACAddress={MAC}\n[Network]\nAddress=10.0.0.17/24\n"), "10.0.0.17"),
    "other-old-name": ("netplan", netplan("eth0: {addresses: [10.0.0.17/24]}"), "10.0.0.17"),
    "other-nic-too": ("netplan", netplan("enp0s3: {dhcp4: true}, enp0s4: {addresses: [10.0.0.17/24]}"), V4),
    "other-nic-alone": ("netplan", netplan("enp0s3: {optional: true}, enp0s4: {addresses: [10.0.0.17/24]}"), None, UNKNOWN),
    # Bonds, VLANs and bridges above the NIC.
    "bond-static": ("netplan", netplan("enp0s3: {}, enp0s4: {}", BOND.format("addresses: [10.0.0.17/24]")), "10.0.0.17"),
    "bond-dhcp": ("netplan", netplan("enp0s3: {}, enp0s4: {}", BOND.format("dhcp4: true")), None, UNKNOWN),
    "bond-dhcp-networkd": ("networkd", networkd(
        "[Match]\nName=eth0 eth1\n[Network]\nBond=bond0\n", "[Match]\nName=bond0\n[Network]\nDHCP=yes\n"), None, UNKNOWN),
    "bond-networkmanager": ("networkmanager", keyfiles(
        "type=bond\ninterface-name=bond0\n[ipv4]\nmethod=manual\naddress1=10.0.0.17/24\n",
        ETHERNET + "master=bond0\nslave-type=bond\n"), "10.0.0.17"),
    "vlan-static": ("netplan", netplan("enp0s3: {}", VLAN.format("addresses: [10.0.0.17/24]")), "10.0.0.17"),
    "vlan-dhcp": ("netplan", netplan("enp0s3: {}", VLAN.format("dhcp4: true")), None, UNKNOWN),
    "vlan-dhcp-networkd": ("networkd", networkd(
        NIC + "VLAN=vlan10\nLinkLocalAddressing=no\n", "[Match]\nName=vlan10\n[Network]\nDHCP=ipv4\n"), None, UNKNOWN),
    "vlan-dhcp-ifupdown": ("ifupdown", interfaces(
        "iface enp0s3 inet manual\nauto enp0s3.10\niface enp0s3.10 inet dhcp\n"), None, UNKNOWN),
    "bridge-of-proxmox": ("ifupdown", interfaces(
        "iface enp0s3 inet manual\nauto vmbr0\niface vmbr0 inet static\n  address 192.0.2.17/24\n  bridge-ports enp0s3\n"),
        "192.0.2.17"),
    "bridge-dhcp": ("ifupdown", interfaces(
        "iface enp0s3 inet manual\nauto br0\niface br0 inet dhcp\n  bridge_ports enp0s3\n"), None, UNKNOWN),
    # The OS has no address of the lease's family.
    "ipv6-netplan": ("netplan", netplan("enp0s3: {dhcp6: true}"), None, UNKNOWN),
    "ipv6-networkd": ("networkd", networkd("[Match]\nName=en*\n[Network]\nDHCP=ipv6\nIPv6AcceptRA=yes\n"), None, UNKNOWN),
    "ipv6-networkmanager": ("networkmanager", keyfiles(ETHERNET + "[ipv4]\nmethod=disabled\n[ipv6]\nmethod=auto\n"), None, UNKNOWN),
    "ipv6-ifupdown": ("ifupdown", interfaces("auto enp0s3\niface enp0s3 inet6 static\n  address 2001:db8::17/64\n"), None, UNKNOWN),
    "ipv4-after-ipv6": ("networkd", networkd(NIC + "Address=192.0.2.17/24\n"), None, UNKNOWN, {"lease": V6}),
    "ipv6-in-both": ("networkd", networkd(NIC + "Address=2001:db8::17/64\n"), "2001:db8::17", "", {"lease": V6}),
    # Two families: the lease's counts.
    "dual-static": ("netplan", netplan('enp0s3: {addresses: ["2001:db8::17/64", 192.0.2.17/24]}'), "192.0.2.17"),
    "dual-dhcp": ("netplan", netplan('enp0s3: {dhcp4: true, addresses: ["2001:db8::17/64"]}'), V4),
    # Nothing is known of how the OS sets up its links.
    "no-manager": ("none", {}, None, LIKELY),
    # It is not clear which link is the one that booted.
    "two-static": ("netplan", netplan("eth0: {addresses: [10.0.0.17/24]}, eth1: {addresses: [10.1.0.17/24]}"), None, UNKNOWN),
    "dhcp-or-static": ("netplan", netplan("eth0: {dhcp4: true}, eth1: {addresses: [10.1.0.17/24]}"), None, LIKELY),
    # The role's map names another NIC alone.
    "beside-netplan": ("netplan", netplan("all: {match: {name: 'en*'}, dhcp4: true}"), V4, "", STORAGE),
    "beside-networkmanager": ("networkmanager", {}, V4, "", STORAGE),
    "beside-ifupdown": ("ifupdown", interfaces("auto enp0s3\niface enp0s3 inet dhcp\n"), V4, "", STORAGE),
    "beside-static": ("networkd", networkd(NIC + "Address=192.0.2.17/24\n"), "192.0.2.17", "", STORAGE),
    "beside-nothing": ("networkd", {}, None, UNKNOWN, STORAGE),
    # The map has the main table by its number, or the other family alone.
    "map-main-table": ("networkd", {}, "10.0.0.17", "", network(
        "boot: {addresses: [192.0.2.17/24]}, "
        "enp0s4: {addresses: [10.0.0.17/24], routes: [{to: default, via: 10.0.0.1, table: 254}]}")),
    "map-ipv6-alone": ("networkd", {}, "2001:db8::17", "", network("boot: {addresses: ['2001:db8::17/64']}")),
    # What the managers leave out, and what else YAML has.
    "backup-ifupdown": ("ifupdown", {
        **interfaces("source-directory interfaces.d\nauto enp0s3\n"),
        "etc/network/interfaces.d/a.old": "iface enp0s3 inet static\n  address 192.0.2.18/24\n",
        "etc/network/interfaces.d/b": "iface enp0s3 inet static\n  address 192.0.2.17/24\n"}, "192.0.2.17"),
    "backup-rhel-8": ("networkmanager", {"etc/sysconfig/network-scripts/ifcfg-enp0s3.bak":
                                         "DEVICE=enp0s3\nONBOOT=yes\nIPADDR=192.0.2.18\n"}, V4),
    "netplan-list": ("netplan", {"etc/netplan/50.yaml": "network: [a]\n"}, V4),
    "netplan-alias": ("netplan", netplan("enp0s4: &a {addresses: [192.0.2.17/24]}, enp0s3: *a"), "192.0.2.17"),
    "netplan-alias-in-itself": ("netplan", netplan("enp0s4: &a {b: *a, c: *a}"), V4),
    # Distributions, installers and clouds.
    "debian-11": ("networkd", {  # what its systemd brings for containers
        "usr/lib/systemd/network/80-container-ve.network": "[Match]\nName=ve-*\nDriver=veth\n[Network]\nAddress=0.0.0.0/28\n",
        "usr/lib/systemd/network/80-container-host0.network":
        "[Match]\nVirtualization=container\nName=host0\n[Network]\nDHCP=yes\n"}, V4),
    "flatcar": ("networkd", {
        "usr/lib/systemd/network/zz-default.network": "[Match]\nName=*\nType=!loopback bridge tunnel vxlan wireguard\n"
        "Driver=!veth dummy\n[Network]\nDHCP=yes\nKeepConfiguration=dhcp-on-stop\n"}, V4),
    "ubuntu-cloud": ("netplan", netplan(f"ens3: {{dhcp4: true, match: {{macaddress: '{MAC}'}}, set-name: ens3}}"), V4),
    "maas-bond": ("netplan", netplan(
        f"eno1: {{match: {{macaddress: '{MAC}'}}, set-name: eno1}}, eno2: {{match: {{macaddress: '52:54:00:12:34:57'}}}}",
        f", bonds: {{bond0: {{interfaces: [eno1, eno2], macaddress: '{MAC}', addresses: [10.20.0.17/22]}}}}"), "10.20.0.17"),
    "rhel-8-bond": ("networkmanager", {
        "etc/sysconfig/network-scripts/ifcfg-bond0": "DEVICE=bond0\nTYPE=Bond\nONBOOT=yes\nBOOTPROTO=none\nIPADDR=10.20.0.17\n",
        "etc/sysconfig/network-scripts/ifcfg-ens1": "DEVICE=ens1\nTYPE=Ethernet\nONBOOT=yes\nMASTER=bond0\nSLAVE=yes\n"},
        "10.20.0.17"),
    "rhel-9-vlan": ("networkmanager", keyfiles(
        ETHERNET + "[ipv4]\nmethod=disabled\n", "type=vlan\ninterface-name=enp0s3.10\n[ipv4]\nmethod=auto\n"), None, UNKNOWN),
    "proxmox-vlan": ("ifupdown", interfaces(
        "iface eno1 inet manual\nauto vmbr0\niface vmbr0 inet manual\n  bridge-ports eno1\n  bridge-vlan-aware yes\n"
        "auto vmbr0.50\niface vmbr0.50 inet static\n  address 10.50.0.17/24\n"), "10.50.0.17"),
    "hetzner": ("ifupdown", interfaces(
        "auto enp0s3\niface enp0s3 inet static\n  address 203.0.113.5\n  netmask 255.255.255.255\n"
        "  pointopoint 203.0.113.1\niface enp0s3 inet6 static\n  address 2001:db8:5::2/64\n"), "203.0.113.5"),
    "bgp-on-the-host": ("netplan", netplan(
        "lo: {addresses: [10.255.0.17/32]}, enp0s3: {link-local: [ipv6]}, enp0s4: {link-local: [ipv6]}"), "10.255.0.17"),
    # The role has the network: the default route that counts says which link is the node's.
    "map-metrics": ("networkd", {}, "10.0.0.17", "", network(
        "boot: {addresses: [192.0.2.17/24], routes: [{to: default, via: 192.0.2.1, metric: 200}]}, "
        "enp0s4: {addresses: [10.0.0.17/24], routes: [{to: default, via: 10.0.0.1, metric: 100}]}")),
    "map-dhcp-metric": ("networkd", {}, V4, "", network(
        "boot: {dhcp4: true, dhcp4-overrides: {route-metric: 10}}, "
        "enp0s4: {addresses: [10.0.0.17/24], routes: [{to: default, via: 10.0.0.1, metric: 500}]}")),
    "map-unreachable": ("networkd", {}, V4, "", network(
        "boot: {dhcp4: true}, enp0s4: {addresses: [10.0.0.17/24], routes: [{to: 0.0.0.0/0, type: unreachable, metric: 9999}]}")),
    "map-storage-alone": ("networkd", networkd(NIC + "DHCP=yes\n"), V4, "", STORAGE),
    # Somebody names the address.
    "role-node-ip": ("netplan", netplan("eth0: {dhcp4: true}, eth1: {addresses: [10.1.0.17/24]}"),
                     "10.1.0.17", "", {"args": "node-ip: 10.1.0.17"}),
    "role-two-families": ("networkd", {}, "10.1.0.17,2001:db8::17", ", at 10.1.0.17", {"args": 'node-ip: "10.1.0.17,2001:db8::17"'}),
    "role-any": ("netplan", netplan("enp0s3: {addresses: [10.0.0.17/24]}"), "0.0.0.0", ", at 10.0.0.17", {"args": "node-ip: 0.0.0.0"}),
    "advertise-address": ("netplan", netplan("enp0s3: {dhcp4: true}, enp0s4: {addresses: [10.0.0.17/24]}"),
                          V4, ", at 10.0.0.17", {"more": "  advertiseAddress: 10.0.0.17\n"}),
    "person-node-ip": ("netplan", {**netplan("enp0s3: {dhcp4: true}, enp0s4: {addresses: [10.0.0.17/24]}"),
                                   "etc/debian_version": "13.2\n",
                                   "etc/default/kubelet": "#KUBELET_EXTRA_ARGS=--node-ip=10.9.9.9\n"
                                                          'KUBELET_EXTRA_ARGS="--v=2 --node-ip=10.0.0.17"\n'}, "10.0.0.17"),
    "person-drop-in": ("netplan", {**netplan("enp0s3: {dhcp4: true}, enp0s4: {addresses: [10.0.0.17/24]}"),
                                   "usr/lib/systemd/system/kubelet.service":
                                   "[Service]\nExecStart=/usr/bin/kubelet $KUBELET_EXTRA_ARGS\n[Install]\nWantedBy=multi-user.target\n",
                                   "etc/systemd/system/kubelet.service.d/20-ip.conf":
                                   '[Service]\nEnvironment="KUBELET_EXTRA_ARGS=--v=2 --node-ip=10.0.0.17"\n'}, "10.0.0.17"),
    # The address of a control plane stays the one that it was made with.
    "recorded": ("networkd", {
        **networkd(NIC + "Address=10.0.0.18/24\n"), "var/lib/etcd/member/snap/db": "",
        "etc/promenade/bootstrap": f"machine={MAC}\nnode=node-07\naddress=10.0.0.17\ncaCertHash={PIN}\n"},
        "10.0.0.18", "made with the address 10.0.0.17, and the node will have 10.0.0.18"),
    "recorded-no-network": ("networkd", {
        "var/lib/etcd/member/snap/db": "",
        "etc/promenade/bootstrap": f"machine={MAC}\nnode=node-07\naddress=10.0.0.17\ncaCertHash={PIN}\n"},
        None, "static pods", {"lease": None}),
}


def prepare(binary, case, cluster):
    """What the steps say, and kubelet's --node-ip."""
    manager, files, _, _, more = case
    lease = more.get("lease", V4)
    with tempfile.TemporaryDirectory() as tmp:
        work = pathlib.Path(tmp)
        for path, text in {"run/none": "", "root/none": "", **{f"root/{path}": text for path, text in files.items()}}.items():
            (work / path).parent.mkdir(parents=True, exist_ok=True)
            (work / path).write_text(text)
            (work / path).chmod(0o600)  # NetworkManager ignores a profile that others may read
        (work / "facts").write_text((FACTS + LEASE).format(
            manager=manager, lease=lease, prefix=64 if lease == V6 else 24,
            gateway="fe80::1" if lease == V6 else "192.0.2.1") + ("" if lease == V6 else CLIENT_ID)
            if lease else FACTS.format(manager=manager))
        (work / "role.yaml").write_text((ROLE + (CLUSTER if cluster else "")).format(
            pin=more.get("pin", "true"), args=more.get("args", ""), more=more.get("more", "")) + more.get("network", ""))
        steps = ["network", "kubelet", *(["cluster"] if cluster else [])]
        said = subprocess.run([binary, work / "run", work / "root", work / "role.yaml", work / "facts", *steps],
                              capture_output=True, text=True, timeout=60)
        flags = work / "root/var/lib/kubelet/kubeadm-flags.env"
        found = re.search('--node-ip=([^ "]*)', flags.read_text()) if flags.exists() else None
        return said.stdout + said.stderr, found and found.group(1)


def complaints(binary, case):
    """Why a case fails."""
    _, _, wanted, plane, more = case
    said, address = prepare(binary, case, False)
    if address != wanted:
        yield f"kubelet gets {address}, not {wanted}: {said}"
    said, address = prepare(binary, case, True)
    if (plane or f", at {wanted}\n") not in said:
        yield f"the control plane does not say '{plane or wanted}': {said}"
    if (not plane or more.get("lease", V4) is None) and "this control plane" in said:
        yield f"a warning of a certain address: {said}"
    if "more" in more and f", at {address}\n" not in said:
        yield f"kubelet gets {address}: {said}"
    if ("args" in more or "more" in more) and "add node-ip" in said:
        yield f"advice that was followed: {said}"


def main():
    if len(sys.argv) < 2:
        sys.exit("usage: node_address.py STEP_RUN [CASE...]")
    for name in sys.argv[2:] or CASES:
        case = CASES[name] + ("", {})[len(CASES[name]) - 3:]
        tally.add(name, complaints(sys.argv[1], case))
    tally.finish()


if __name__ == "__main__":
    main()
