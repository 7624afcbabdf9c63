# no schema: how links hang together
apiVersion: promenade/v1
kind: Role
name: n
os: {root: {label: r}}
network:
  vrfs: {dhcp4: true}
  ethernets:
    eno1: {addresses: [10.0.0.17/24], gateway4: 10.0.1.1}
    eno2: {addresses: [10.0.0.17/16], routes: [{to: default, via: 10.0.0.1}], link: eno1}
    eno3: {dhcp4: true, routes: [{to: default, via: 10.9.0.1, metric: 5}, {to: "::/0", via: "fe80::1"}]}
  bonds:
    bond0: {parameters: {mode: 802.3ad}}
    bond1: {interfaces: [eno1, eno9], parameters: {mode: lacp}}
    bond2: {interfaces: [eno1, bond2]}
    a-very-long-bond: {interfaces: [eno2]}
  vlans:
    eno1: {id: 50, link: eno7}
    vlan8: {id: 8}
  tunnels:
    - {name: eno9, type: ethernet}
