apiVersion: promenade/v1
kind: Role
name: worker-07
arch: amd64
os: {root: {label: root}}
