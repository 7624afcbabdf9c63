apiVersion: promenade/v1
kind: Role
name: n
os: {root: {label: r}}
network:
  ethernets:
    eno1:
