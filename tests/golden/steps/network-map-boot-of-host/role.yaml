apiVersion: promenade/v1
kind: Role
name: worker-07
serial: 1
os: {root: {label: root}}
network:
  ethernets:
    boot: {}
  vlans:
    mgmt: {id: 100, link: boot, dhcp4: true}
