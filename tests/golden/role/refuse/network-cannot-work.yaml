# no schema: it has no rule for this
apiVersion: promenade/v1
kind: Role
name: n
os: {root: {label: r}}
network:
  ethernets:
    eno1: {dhcp4: true}
    eno2: {addresses: [10.0.1.5/24]}
    eno3: {addresses: [10.0.100.0/24, 10.0.2.255/24, 10.0.3.0/31, 10.0.4.0/32, 10.1.1.0/16]}
  bonds:
    bond0: {interfaces: [eno1, eno2], mtu: 1500, parameters: {mode: 802.3ad}}
  vlans:
    vlan7: {id: 7, link: eno1}
    vlan8: {id: 8, link: bond0, mtu: 9000}
    vlan9: {id: 9, link: bond0, addresses: [10.0.9.17/24], routes: [{to: default, via: 10.0.9.17}]}
