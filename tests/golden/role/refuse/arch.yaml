apiVersion: promenade/v1
kind: Role
name: a
arch: arm
