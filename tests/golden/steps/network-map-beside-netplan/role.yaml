apiVersion: promenade/v1
kind: Role
name: n1
os: {root: {label: root}}
network: {ethernets: {enp0s4: {addresses: [10.0.0.9/24]}}}
