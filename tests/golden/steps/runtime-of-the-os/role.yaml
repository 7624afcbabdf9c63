apiVersion: promenade/v1
kind: Role
name: worker-07
os:
  root: {label: root}
node:
  engine: {name: containerd}
  runtime:
    containerd: {url: "https://prov.example/containerd", sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
    runc: {url: "https://prov.example/runc", sha256: "0000000000000000000000000000000000000000000000000000000000000000"}
