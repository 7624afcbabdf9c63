apiVersion: promenade/v1
kind: Role
name: worker-07
arch: arm64
os: {root: {label: root}}
