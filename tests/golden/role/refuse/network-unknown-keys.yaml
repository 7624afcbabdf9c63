# no schema: it has no rule for this
apiVersion: promenade/v1
kind: Role
name: n
os: {root: {label: r}}
network:
  ethernets:
    eno1: {match: {mac: "52:54:00:12:34:56"}, link-local: []}
    eno2: {vlans: {vlan7: {id: 7, link: eno2}}}
  bonds:
    bond0: {slaves: [eno1], parameters: {miimon: 100, link-local: []}}
    vlans:
      vlan8: {id: 8, link: bond0}
