apiVersion: promenade/v1
kind: Role
name: worker-07
serial: 7
os:
  root: {partuuid: 0d9f0a44-0000-4000-8000-0000000000a1}
