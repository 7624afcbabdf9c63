apiVersion: promenade/v1
kind: Role
name: n
os: {root: {label: r}}
network:
  ethernets:
    eno1: {addresses: [10.0.100.17], routes: [{to: default, via: 10.0.100.1}]}
