apiVersion: promenade/v1
kind: Role
name: n1
os: {root: {label: root}}
network: {ethernets: {enp0s3: {addresses: [192.0.2.17/24]}}}
