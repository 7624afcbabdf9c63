apiVersion: promenade/v1
kind: Role
name: worker-01
os:
  install:
    image: {url: "http://boot.example/os", sha256: "abababababababababababababababababababababababababababababababab"}
    mirror: {serial: a, kind: ssd}
    keepPartitions: [a]
  disks:
    - {mount: /var}
    - {filesystem: xfs}
    - {filesystem: raw, mount: /raw, disk: {pick: largest}}
    - {mount: /srv}
    - {mount: /srv/a}
